//! Decides what happens to each option of one source (a command line or a config file) under another version, from
//! knowledge alone.

use std::collections::BTreeMap;

use crate::knowledge::{ConfigRuleKind, Flag, FlagKind, FlagState, Knowledge, Replacement};
use crate::observe::inventory::MemberFacts;
use crate::units::{GoDuration, Version, without_secrets};

/// The option that enables and disables features by name.
pub const FEATURE_GATES: &str = "feature-gates";

/// One option as it is set in its source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    pub name: String,
    pub value: String,
    /// False if a later option in the same source, or another source, overrides it.
    pub effective: bool,
}

/// What happens to an option.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fate {
    Stays,
    /// The option is replaced by these, or removed if there are none.
    Becomes(Vec<(String, String)>),
    /// Why an option that the version does not accept cannot be rewritten.
    Unfit(String),
}

impl Fate {
    /// Whether the option is replaced or removed.
    pub fn changes(&self) -> bool {
        matches!(self, Self::Becomes(_))
    }
}

/// The inputs for deciding on the options of one source.
pub struct Question<'a> {
    pub knowledge: &'a Knowledge,
    pub to: &'a Version,
    /// Returns the value that the spec declares for an option.
    pub declared: &'a dyn Fn(&str) -> Option<&'a str>,
    /// Whether an option in this source is left alone because it already has no effect.
    pub ignored_today: &'a dyn Fn(&str) -> bool,
    /// Returns where else an option is set, because setting it here too would conflict.
    pub elsewhere: &'a dyn Fn(&str) -> Option<String>,
}

pub fn decide(settings: &[Setting], question: &Question<'_>) -> Vec<Fate> {
    let mut gates = Vec::new();
    let mut fates: Vec<Fate> = settings
        .iter()
        .enumerate()
        .map(|(place, setting)| one((place, setting), settings, question, &mut gates))
        .collect();
    merge_gates(settings, &gates, question, &mut fates);
    for place in 0..fates.len() {
        if let Err(why) = no_conflict(place, settings, question, &mut fates) {
            fates[place] = Fate::Unfit(why);
        }
    }
    fates
}

/// A feature gate that replaces an option.
struct Gate {
    place: usize,
    name: String,
    value: String,
}

fn one((place, setting): (usize, &Setting), all: &[Setting], question: &Question<'_>, gates: &mut Vec<Gate>) -> Fate {
    let (knowledge, to) = (question.knowledge, question.to);
    let FlagState::Absent { comes_with, instead, .. } = knowledge.flag_state(&setting.name, to) else {
        if let Some(fate) = under_its_new_name(place, setting, question, gates) {
            return fate;
        }
        let declared = (question.declared)(&setting.name).filter(|_| setting.effective);
        let becomes = match declared {
            Some(declared) => Some(as_declared(&setting.name, &setting.value, declared)),
            None if setting.effective => substitute_value(&setting.name, &setting.value, to, knowledge),
            None => None,
        };
        return becomes
            .filter(|value| *value != setting.value)
            .map_or(Fate::Stays, |value| Fate::Becomes(vec![(setting.name.clone(), value)]));
    };
    if (question.ignored_today)(&setting.name) {
        return Fate::Stays;
    }
    if !setting.effective {
        return Fate::Becomes(Vec::new());
    }
    let kind = knowledge.flag(&setting.name).map(|flag| flag.kind);
    let value = plain(&setting.value, kind);
    if let Some(first) = comes_with {
        let older = older_form(&setting.name, &value, to, knowledge).into_iter().collect::<Option<Vec<_>>>();
        let older =
            older.map(|parts| parts.into_iter().map(|(name, value)| as_wanted(name, value, question)).collect());
        let why = || format!("{} was only added in {first}", setting.name);
        return older.map_or_else(|| Fate::Unfit(why()), Fate::Becomes);
    }
    // An empty value counts as unset.
    if value.is_empty() {
        return Fate::Becomes(Vec::new());
    }
    match instead {
        Some(Replacement::Renamed { to }) => {
            Fate::Becomes(vec![as_wanted(to.clone(), zero(setting, to, value, knowledge), question)])
        }
        Some(Replacement::FeatureGate { gate }) => {
            gates.push(Gate { place, name: gate.clone(), value });
            Fate::Becomes(Vec::new())
        }
        Some(Replacement::Options { set, when_value }) if when_value.as_ref().is_none_or(|when| *when == value) => {
            let set = set.iter().map(|(name, becomes)| (name.clone(), becomes.replace("{value}", &value)));
            // The option that keeps the value comes first, so that only the name changes.
            let (mut kept, others): (Vec<_>, Vec<_>) = set.partition(|(_, becomes)| *becomes == value);
            kept.extend(others);
            Fate::Becomes(kept)
        }
        Some(Replacement::Url(url)) => {
            let is_here = |name: &str| all.iter().any(|set| set.effective && set.name == name && !set.value.is_empty());
            Fate::Becomes(url.options(&value, |name| is_here(name) || (question.elsewhere)(name).is_some()))
        }
        Some(Replacement::Options { .. } | Replacement::Remove) => Fate::Becomes(Vec::new()),
        None => Fate::Unfit(format!("{} has no known replacement", setting.name)),
    }
}

/// Returns the equivalent of a value that `version` rejects, if there is one.
pub(crate) fn substitute_value(name: &str, value: &str, version: &Version, knowledge: &Knowledge) -> Option<String> {
    knowledge.config_rules(version).find_map(|rule| match &rule.rule {
        ConfigRuleKind::ValueRefused { option, values, instead }
            if option == name && values.iter().any(|refused| refused == value) =>
        {
            instead.clone()
        }
        _ => None,
    })
}

/// Handles an option that this version knows under two names, or also as a feature gate. If the spec declares the newer
/// form, it replaces the older one, because etcd exits if both are set.
fn under_its_new_name(place: usize, setting: &Setting, question: &Question<'_>, gates: &mut Vec<Gate>) -> Option<Fate> {
    let flag = question.knowledge.flag(&setting.name).filter(|_| setting.effective)?;
    match flag.replacement.as_ref()? {
        Replacement::Renamed { to } if is_known(to, question) => {
            let declared = (question.declared)(to)?;
            Some(Fate::Becomes(vec![(to.clone(), declared.to_owned())]))
        }
        Replacement::FeatureGate { gate } if is_known(FEATURE_GATES, question) => {
            let mut declared = crate::settings::gates((question.declared)(FEATURE_GATES)?);
            declared.find(|(name, _)| name == gate)?;
            gates.push(Gate { place, name: gate.clone(), value: plain(&setting.value, Some(flag.kind)) });
            Some(Fate::Becomes(Vec::new()))
        }
        _ => None,
    }
}

fn is_known(name: &str, question: &Question<'_>) -> bool {
    question.knowledge.has_flag(name, question.to)
}

/// Returns the option with the value that the spec declares, if any.
fn as_wanted(name: String, value: String, question: &Question<'_>) -> (String, String) {
    let value =
        (question.declared)(&name).map_or_else(|| value.clone(), |declared| as_declared(&name, &value, declared));
    (name, value)
}

/// Returns a member's value for an option, also under its earlier or later name. `feature-gates` is only found under
/// its own name.
#[must_use]
pub fn live<'f>(facts: &'f MemberFacts, name: &str, knowledge: &Knowledge) -> Option<&'f str> {
    let is_older = |flag: &&Flag| matches!(&flag.replacement, Some(Replacement::Renamed { to }) if to == name);
    let older = || knowledge.flags().iter().filter(is_older).find_map(|flag| facts.option(&flag.name));
    let own = facts.option(name).or_else(older).map(|option| option.value.as_str());
    own.or_else(|| newer(facts, name, knowledge).map(|(_, value)| value))
}

/// Returns the name and value of the option or feature gate that replaces an option that the member does not set.
fn newer<'f>(facts: &'f MemberFacts, name: &str, knowledge: &Knowledge) -> Option<(String, &'f str)> {
    match knowledge.flag(name)?.replacement.as_ref()? {
        Replacement::Renamed { to } => Some((to.clone(), facts.option(to)?.value.as_str())),
        Replacement::FeatureGate { gate } => {
            let mut set = gates(&facts.option(FEATURE_GATES)?.value);
            set.find(|(name, _)| name == gate).map(|(name, value)| (name.to_owned(), value))
        }
        Replacement::Options { .. } | Replacement::Url(_) | Replacement::Remove => None,
    }
}

/// Returns the declared options under the names that the member uses, where a version knows both names. etcd exits if
/// both are set.
pub fn by_live_names(
    declared: &BTreeMap<String, String>,
    facts: &MemberFacts,
    to: &Version,
    knowledge: &Knowledge,
) -> BTreeMap<String, String> {
    let is_known = |name: &str| knowledge.has_flag(name, to);
    let mut all = BTreeMap::new();
    let mut of_gates: Vec<String> = Vec::new();
    for (name, value) in declared {
        let newer = newer(facts, name, knowledge).filter(|_| facts.option(name).is_none());
        let is_gate = matches!(
            knowledge.flag(name).and_then(|flag| flag.replacement.as_ref()),
            Some(Replacement::FeatureGate { .. })
        );
        match newer {
            Some((gate, _)) if is_gate && is_known(FEATURE_GATES) => of_gates.push(format!("{gate}={value}")),
            Some((other, _)) if !is_gate && is_known(&other) => drop(all.insert(other, value.clone())),
            _ => drop(all.insert(name.clone(), value.clone())),
        }
    }
    if !of_gates.is_empty() {
        of_gates.extend(all.remove(FEATURE_GATES));
        all.insert(FEATURE_GATES.to_owned(), of_gates.join(","));
    }
    all
}

/// Returns an older version's equivalents of an option that it does not have yet, one for each part. `None` means that
/// a part has no equivalent.
pub fn older_form(name: &str, value: &str, to: &Version, knowledge: &Knowledge) -> Vec<Option<(String, String)>> {
    let is_known = |flag: &&Flag| !matches!(knowledge.flag_state(&flag.name, to), FlagState::Absent { .. });
    let known = || knowledge.flags().iter().filter(is_known);
    if name != FEATURE_GATES {
        let had = known().find(|flag| matches!(&flag.replacement, Some(Replacement::Renamed { to }) if to == name));
        return vec![had.map(|flag| (flag.name.clone(), value.to_owned()))];
    }
    let of_gate = |(name, value): (&str, &str)| {
        let switches =
            |flag: &&Flag| matches!(&flag.replacement, Some(Replacement::FeatureGate { gate }) if gate == name);
        Some((known().find(switches)?.name.clone(), value.to_owned()))
    };
    gates(value).map(of_gate).collect()
}

/// Parses the names and values of `feature-gates`: `A=true,B=false`.
pub fn gates(value: &str) -> impl Iterator<Item = (&str, &str)> {
    value.split(',').filter_map(|pair| pair.split_once('=')).map(|(name, value)| (name.trim(), value.trim()))
}

/// Returns the new value of an option that the spec declares. In `feature-gates`, only the declared gates change,
/// because the others may replace options that the user set.
fn as_declared(name: &str, live: &str, declared: &str) -> String {
    if name != FEATURE_GATES {
        return if is_same(live, declared) || live == without_secrets(declared) { live } else { declared }.to_owned();
    }
    let mut all: Vec<(&str, &str)> = gates(live).collect();
    if gates(declared).all(|gate| all.contains(&gate)) {
        return live.to_owned();
    }
    for (gate, value) in gates(declared) {
        match all.iter_mut().find(|(name, _)| *name == gate) {
            Some(known) => known.1 = value,
            None => all.push((gate, value)),
        }
    }
    all.iter().map(|(gate, value)| format!("{gate}={value}")).collect::<Vec<_>>().join(",")
}

/// Whether two values are equivalent. A duration can be written in many ways.
pub fn is_same(one: &str, other: &str) -> bool {
    one == other || GoDuration::parse(one).is_some_and(|span| GoDuration::parse(other) == Some(span))
}

/// Whether an option has the value that the spec declares.
#[must_use]
pub fn is_as_declared(name: &str, live: Option<&str>, declared: &str) -> bool {
    live.is_some_and(|live| as_declared(name, live, declared) == live)
}

/// Preserves the special meaning of a 0 under the option's new name.
fn zero(setting: &Setting, to: &str, value: String, knowledge: &Knowledge) -> String {
    let meant = |name: &str| knowledge.flag(name).and_then(|flag| flag.zero_means.clone());
    match meant(&setting.name) {
        Some(meaning) if value.trim() == "0" && meant(to).as_ref() != Some(&meaning) => meaning,
        _ => value,
    }
}

/// Normalizes a boolean as Go and YAML read it.
fn plain(value: &str, kind: Option<FlagKind>) -> String {
    if kind != Some(FlagKind::Bool) {
        return value.to_owned();
    }
    match value.to_ascii_lowercase().as_str() {
        "1" | "t" | "true" | "yes" | "on" => "true".to_owned(),
        "0" | "f" | "false" | "no" | "off" => "false".to_owned(),
        _ => value.to_owned(),
    }
}

/// Merges all gates into one option, at the position of the existing `feature-gates` or otherwise of the first option
/// that becomes a gate.
fn merge_gates(settings: &[Setting], gates: &[Gate], question: &Question<'_>, fates: &mut [Fate]) {
    let Some(first) = gates.first() else { return };
    if let Some(other) = (question.elsewhere)(FEATURE_GATES) {
        for gate in gates {
            fates[gate.place] =
                Fate::Unfit(format!("{FEATURE_GATES} is already set {other}, and can only be set in one place"));
        }
        return;
    }
    let there = settings.iter().rposition(|setting| setting.effective && setting.name == FEATURE_GATES);
    let live = there.map_or("", |place| settings[place].value.as_str());
    let declared = (question.declared)(FEATURE_GATES);
    let wanted = declared.map_or_else(|| live.to_owned(), |declared| as_declared(FEATURE_GATES, live, declared));
    let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
    let mut merged: Vec<(String, String)> = crate::settings::gates(&wanted).map(owned).collect();
    let is_declared = |gate: &str| declared.into_iter().flat_map(crate::settings::gates).any(|(name, _)| name == gate);
    for gate in gates {
        match merged.iter().find(|(name, _)| *name == gate.name) {
            None => merged.push((gate.name.clone(), gate.value.clone())),
            Some((_, value)) if plain(value, Some(FlagKind::Bool)) == gate.value || is_declared(&gate.name) => {}
            Some((_, value)) => {
                fates[gate.place] = Fate::Unfit(format!("{FEATURE_GATES} already sets {}={value}", gate.name));
            }
        }
    }
    if !merged.iter().map(|(name, value)| (name.as_str(), value.as_str())).eq(crate::settings::gates(live)) {
        let text: Vec<String> = merged.iter().map(|(name, value)| format!("{name}={value}")).collect();
        fates[there.unwrap_or(first.place)] = Fate::Becomes(vec![(FEATURE_GATES.to_owned(), text.join(","))]);
    }
}

/// Checks that an option's replacements do not conflict with other options, and drops duplicates.
fn no_conflict(place: usize, settings: &[Setting], question: &Question<'_>, fates: &mut [Fate]) -> Result<(), String> {
    let Fate::Becomes(new) = fates[place].clone() else { return Ok(()) };
    let mut kept = Vec::new();
    for (name, value) in new {
        let state = question.knowledge.flag_state(&name, question.to);
        if matches!(state, FlagState::Absent { .. } | FlagState::Unknown) {
            return Err(format!("its replacement {name} is not known to {} either", question.to));
        }
        let others = settings.iter().zip(fates.iter()).enumerate().filter(|(other, _)| *other != place);
        let set_beside: Vec<String> = others
            .filter(|(_, (setting, _))| setting.effective)
            .flat_map(|(other, (setting, fate))| match fate {
                Fate::Stays | Fate::Unfit(_) if setting.name == name => vec![setting.value.clone()],
                // If two options get the same replacement, only the first is kept.
                Fate::Becomes(others) if other < place => {
                    others.iter().filter(|(other, _)| *other == name).map(|(_, value)| value.clone()).collect()
                }
                _ => Vec::new(),
            })
            .collect();
        let kind = question.knowledge.flag(&name).map(|flag| flag.kind);
        if let Some(other) = set_beside.iter().find(|other| plain(other, kind) != value) {
            return Err(format!("{name} is also set, to \"{other}\""));
        }
        if let Some(other) = (question.elsewhere)(&name) {
            return Err(format!("its replacement {name} is already set {other}"));
        }
        if set_beside.is_empty() {
            kept.push((name, value));
        }
    }
    fates[place] = Fate::Becomes(kept);
    Ok(())
}
