//! Judges the values of options by the config rules in `modules/etcd`. The options may be declared ones or a member's.

use crate::facts::urls::host_of;
use crate::knowledge::{Condition, ConfigRule, ConfigRuleKind};
use crate::settings::{FEATURE_GATES, gates};
use crate::spec::Takes;
use crate::units::Span;

const HEARTBEAT: &str = "heartbeat-interval";
const ELECTION: &str = "election-timeout";

/// etcd's defaults in milliseconds, which are the same in all versions.
const DEFAULT_HEARTBEAT: u64 = 100;
const DEFAULT_ELECTION: u64 = 1000;

pub struct WrongValue<'r> {
    pub option: &'r str,
    /// `None` if the value makes the problem obvious.
    pub why: Option<String>,
    /// Another option, with whose right value this one would be valid.
    pub other: Option<&'r str>,
}

impl<'r> WrongValue<'r> {
    fn of(option: &'r str) -> Self {
        Self { option, why: None, other: None }
    }

    fn because(option: &'r str, why: String) -> Self {
        Self { option, why: Some(why), other: None }
    }

    fn beside(self, other: &'r str) -> Self {
        Self { other: Some(other), ..self }
    }
}

/// Returns the options whose values violate `rule`. An option for which `value` returns `None` has its default.
pub fn wrong_values<'r, 'v>(rule: &'r ConfigRule, value: impl Fn(&str) -> Option<&'v str>) -> Vec<WrongValue<'r>> {
    if !rule.applies(&value) {
        return Vec::new();
    }
    let options = Options(&value);
    match &rule.rule {
        ConfigRuleKind::UrlHostsAreIps { options: names } => options.wrong_hosts(names, |host| {
            (host != "localhost" && host.parse::<std::net::IpAddr>().is_err())
                .then(|| format!("\"{host}\" is not an IP address"))
        }),
        ConfigRuleKind::UrlsHaveHosts { options: names } => {
            options.wrong_hosts(names, |host| host.is_empty().then(|| "a URL has no host".to_owned()))
        }
        ConfigRuleKind::AboveZero { options: names } => {
            let is_positive = |value: &str| !value.starts_with('-') && !value.trim_matches('0').is_empty();
            let wrong = names.iter().filter(|option| value(option).is_some_and(|value| !is_positive(value)));
            wrong.map(|option| WrongValue::of(option)).collect()
        }
        _ => options.wrong_value(rule).into_iter().collect(),
    }
}

struct Options<'f, 'v>(&'f dyn Fn(&str) -> Option<&'v str>);

impl<'v> Options<'_, 'v> {
    fn get(&self, option: &str) -> Option<&'v str> {
        (self.0)(option)
    }

    fn non_empty(&self, option: &str) -> Option<&'v str> {
        self.get(option).filter(|value| !value.is_empty())
    }

    fn number(&self, option: &str) -> Option<u64> {
        self.get(option)?.parse().ok()
    }

    /// Returns `None` if the list is not set. Like etcd, this keeps the spaces around an entry.
    fn list(&self, option: &str) -> Option<Vec<&'v str>> {
        Some(self.non_empty(option)?.split(',').collect())
    }

    /// Returns the option that turns on `switch`, which is a boolean option or a feature gate.
    fn turned_on_by<'r>(&self, switch: &'r str) -> Option<&'r str> {
        let is_on = |value: &str| Condition::IsOn.is_met_by(value);
        if self.get(switch).is_some_and(is_on) {
            return Some(switch);
        }
        gates(self.get(FEATURE_GATES)?).any(|(gate, value)| gate == switch && is_on(value)).then_some(FEATURE_GATES)
    }

    /// Judges a rule that is violated at most once.
    fn wrong_value<'r>(&self, rule: &'r ConfigRule) -> Option<WrongValue<'r>> {
        match &rule.rule {
            ConfigRuleKind::ValueRefused { option, values, .. } => {
                contains(values, self.get(option)?).then(|| WrongValue::of(option))
            }
            ConfigRuleKind::ValueOneOf { option, values, any_case } => {
                let value = self.get(option)?;
                let matches = |allowed: &String| allowed == value || *any_case && allowed.eq_ignore_ascii_case(value);
                (!values.iter().any(matches)).then(|| self.in_conflict(option, rule))
            }
            ConfigRuleKind::NumberOrDuration { option, only_whole } => {
                // etcd reads an empty retention as 0.
                let value = self.non_empty(option)?;
                let is_valid = is_whole(value) || !only_whole && Takes::Duration.refuses(value).is_none();
                (!is_valid).then(|| self.in_conflict(option, rule))
            }
            ConfigRuleKind::AtMost { option, limit } => (self.number(option)? > *limit).then(|| WrongValue::of(option)),
            ConfigRuleKind::Above { option, limit } => {
                (1..=*limit).contains(&self.number(option)?).then(|| WrongValue::of(option))
            }
            ConfigRuleKind::Unset { option } => self.non_empty(option).map(|_| self.in_conflict(option, rule)),
            ConfigRuleKind::Needs { option, needs } => self.non_empty(option).and_then(|_| self.lacks(option, needs)),
            ConfigRuleKind::AtMostOneOf { options } => {
                // etcd's sample config file sets some of them to empty values.
                let mut set = options.iter().filter(|option| self.non_empty(option).is_some());
                let (first, second) = set.next().zip(set.next())?;
                Some(WrongValue::because(first, format!("{second} is set too")))
            }
            ConfigRuleKind::NumberNeeds { option, needs } => {
                self.number(option).filter(|number| *number > 0).and_then(|_| self.lacks(option, needs))
            }
            ConfigRuleKind::SwitchNeeds { switches, needs } => {
                let option = switches.iter().find_map(|switch| self.turned_on_by(switch))?;
                // The first is the option. Declared feature gates are added to a member's own.
                let other = needs.first()?;
                let is_met = needs.iter().any(|switch| self.turned_on_by(switch).is_some());
                (!is_met).then(|| WrongValue::of(option).beside(other))
            }
            ConfigRuleKind::EntriesKnown { option, entries } => {
                let unknown = self.list(option)?.into_iter().filter(|entry| !contains(entries, entry));
                let unknown: Vec<String> = unknown.map(|entry| format!("\"{entry}\"")).collect();
                (!unknown.is_empty())
                    .then(|| WrongValue::because(option, format!("etcd does not know {}", unknown.join(", "))))
            }
            ConfigRuleKind::HasOneOf { option, entries } => {
                let has_one = self.list(option)?.into_iter().any(|entry| contains(entries, entry));
                (!has_one).then(|| WrongValue::of(option))
            }
            ConfigRuleKind::BeginsWith { option, entries } => {
                (!contains(entries, self.list(option)?.first()?)).then(|| WrongValue::of(option))
            }
            ConfigRuleKind::OnlyEntry { option, entry } => {
                let list = self.list(option)?;
                (list.contains(&entry.as_str()) && list.iter().any(|other| other != entry))
                    .then(|| WrongValue::of(option))
            }
            ConfigRuleKind::OneFile { option, streams } => {
                let list = self.list(option).unwrap_or_default();
                let files = list.iter().filter(|entry| !contains(streams, entry)).count();
                // etcd accepts several streams without a file.
                let is_wrong = files > 1 || (files == 0 && list.len() <= 1);
                let switch = rule.when.keys().next().unwrap_or(option);
                is_wrong.then(|| WrongValue::because(switch, format!("{option} names {files} files")).beside(option))
            }
            ConfigRuleKind::ElectionTimeout { heartbeats, at_most } => self.election_timeout(*heartbeats, *at_most),
            ConfigRuleKind::FeatureGatesKnown { gates: known } => {
                let set = gates(self.get(FEATURE_GATES)?).map(|(gate, _)| gate);
                let unknown: Vec<&str> = set.filter(|gate| !contains(known, gate)).collect();
                (!unknown.is_empty()).then(|| WrongValue::because(FEATURE_GATES, unknown.join(", ")))
            }
            _ => None,
        }
    }

    /// Reports `option` together with the option that makes the rule apply, if there is one.
    fn in_conflict<'r>(&self, option: &'r str, rule: &ConfigRule) -> WrongValue<'r> {
        let why = rule.when.keys().find_map(|other| Some(format!("{other} is \"{}\"", self.non_empty(other)?)));
        WrongValue { option, why, other: None }
    }

    fn lacks<'r>(&self, option: &'r str, needs: &'r str) -> Option<WrongValue<'r>> {
        let is_missing = self.non_empty(needs).is_none();
        is_missing.then(|| WrongValue::because(option, format!("{needs} is not set")).beside(needs))
    }

    fn election_timeout(&self, heartbeats: u32, at_most: Span) -> Option<WrongValue<'static>> {
        let heartbeat = self.number(HEARTBEAT).unwrap_or(DEFAULT_HEARTBEAT);
        let election = self.number(ELECTION).unwrap_or(DEFAULT_ELECTION);
        if u128::from(election) > at_most.duration().as_millis() {
            return Some(WrongValue::because(ELECTION, format!("{ELECTION} {election} ms is more than {at_most}")));
        }
        if election >= heartbeat.saturating_mul(u64::from(heartbeats)) {
            return None;
        }
        let (option, other) =
            if self.number(ELECTION).is_some() { (ELECTION, HEARTBEAT) } else { (HEARTBEAT, ELECTION) };
        let why = format!("{ELECTION} {election} ms is less than {heartbeats} heartbeats of {heartbeat} ms");
        Some(WrongValue::because(option, why).beside(other))
    }

    fn wrong_hosts<'r>(&self, options: &'r [String], wrong: impl Fn(&str) -> Option<String>) -> Vec<WrongValue<'r>> {
        let mut found = Vec::new();
        for option in options {
            let urls = self.list(option).unwrap_or_default().into_iter().map(str::trim).filter(|url| !url.is_empty());
            found.extend(urls.filter_map(host_of).filter_map(&wrong).map(|why| WrongValue::because(option, why)));
        }
        found
    }
}

fn contains(entries: &[String], entry: &str) -> bool {
    entries.iter().any(|known| known == entry)
}

fn is_whole(value: &str) -> bool {
    Takes::Whole { below_zero: false }.refuses(value).is_none()
}
