//! Checks that etcd would start with the options declared in the spec, using only the flags and config rules in
//! `modules/etcd`.

use std::collections::BTreeMap;

use crate::knowledge::{ConfigRule, Effect, FlagState, Knowledge, Replacement};
use crate::plan::base::findings::Findings;
use crate::plan::preconditions::checks::values::{WrongValue, wrong_values};
use crate::plan::rules::PlanRule;
use crate::settings::{FEATURE_GATES, older_form};
use crate::spec::is_reserved_option;
use crate::spec::model::Cluster;
use crate::units::{Problem, Version};

/// A declared option that would keep a version from starting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InvalidSetting {
    pub option: String,
    /// The option, with its value if the value is the problem.
    pub seen: String,
    /// The rule name, for `explain`.
    pub rule: crate::units::RuleId,
    pub must: String,
    pub fix: String,
    /// It is invalid only beside the default of an option that is not declared, which an existing member may have set.
    pub assumes_default: bool,
}

impl InvalidSetting {
    fn refuse(self, findings: &mut Findings) {
        let seen = format!("`settings` declares {}", self.seen);
        findings.rule(self.rule).refuse(Problem::new(self.must, seen).fix(self.fix));
    }
}

/// Returns the declared options that would make `version` exit at startup, or reject every write.
pub fn invalid_settings(
    settings: &BTreeMap<String, String>,
    version: &Version,
    knowledge: &Knowledge,
) -> Vec<InvalidSetting> {
    let unknown = settings.iter().filter_map(|(option, value)| unknown_setting(option, value, version, knowledge));
    let mut invalid_settings: Vec<InvalidSetting> = unknown.collect();
    let is_fatal = |rule: &&ConfigRule| matches!(rule.effect, Effect::Exits | Effect::RejectsWrites);
    for rule in knowledge.config_rules(version).filter(is_fatal) {
        invalid_settings.extend(violations(rule, settings));
    }
    invalid_settings
}

/// Returns the violations of `rule` by a member that has only these options, as flags.
fn violations(rule: &ConfigRule, settings: &BTreeMap<String, String>) -> Vec<InvalidSetting> {
    if !rule.looks_at.covers(false) {
        return Vec::new();
    }
    // An empty value counts as unset.
    let value = |option: &str| settings.get(option).map(String::as_str).filter(|value| !value.is_empty());
    let invalid = |WrongValue { option, why, other }: WrongValue<'_>| {
        let shown = value(option).map(|value| format!(" = \"{value}\"")).unwrap_or_default();
        let why = why.map(|why| format!(": {why}")).unwrap_or_default();
        InvalidSetting {
            option: option.to_owned(),
            seen: format!("{option}{shown}{why}"),
            rule: (&rule.fact).into(),
            must: rule.fact.what.clone(),
            fix: rule.fact.fix.clone().unwrap_or_else(|| "correct or remove the option".to_owned()),
            assumes_default: other.is_some_and(|other| !settings.contains_key(other)),
        }
    };
    // Quorate sets the reserved options itself.
    let is_left_to_spec = |wrong: &WrongValue<'_>| !wrong.other.is_some_and(is_reserved_option);
    wrong_values(rule, value).into_iter().filter(is_left_to_spec).map(invalid).collect()
}

/// Checks all declared options, because a new member starts with all of them.
pub fn check_all(cluster: &Cluster, knowledge: &Knowledge, findings: &mut Findings) {
    for invalid in invalid_settings(&cluster.settings, &cluster.version, knowledge) {
        invalid.refuse(findings);
    }
    for rule in knowledge.config_rules(&cluster.version).filter(|rule| rule.effect == Effect::TakesAnother) {
        for InvalidSetting { seen, must, fix, .. } in violations(rule, &cluster.settings) {
            findings.fact(&rule.fact).warn(Problem::observed(format!("`settings` declares {seen}. {must}")).fix(fix));
        }
    }
}

/// Refuses a declared option that `version` does not recognize.
pub fn refuse_setting(option: &str, value: &str, version: &Version, knowledge: &Knowledge, findings: &mut Findings) {
    if let Some(invalid) = unknown_setting(option, value, version, knowledge) {
        invalid.refuse(findings);
    }
}

/// Returns the problem and the hint for a declared option that `version` does not recognize, or `None` if it does.
fn unknown_setting(option: &str, value: &str, version: &Version, knowledge: &Knowledge) -> Option<InvalidSetting> {
    // An empty value counts as unset.
    if knowledge.has_flag(option, version) || value.is_empty() {
        return None;
    }
    let (since, fix) = match knowledge.flag_state(option, version) {
        FlagState::Absent { gone_after, comes_with, instead, .. } => {
            let since = match (gone_after, &comes_with) {
                (Some(last), _) => format!(" (last supported in {last})"),
                (None, Some(first)) => format!(" (added in {first})"),
                (None, None) => String::new(),
            };
            let is_known = |name: &str| knowledge.has_flag(name, version);
            let newer = match instead {
                Some(Replacement::Renamed { to }) if is_known(to) => Some(format!("{to} = \"{value}\"")),
                Some(Replacement::FeatureGate { gate }) if is_known(FEATURE_GATES) => {
                    Some(format!("{FEATURE_GATES} = \"{gate}={value}\""))
                }
                Some(Replacement::Options { set, when_value })
                    if when_value.as_ref().is_none_or(|when| when == value)
                        && set.keys().all(|name| is_known(name)) =>
                {
                    let set = set
                        .iter()
                        .map(|(name, template)| format!("{name} = \"{}\"", template.replace("{value}", value)));
                    Some(set.collect::<Vec<_>>().join(" and "))
                }
                _ => None,
            };
            let older = || {
                let parts: Option<Vec<_>> = older_form(option, value, version, knowledge).into_iter().collect();
                parts?.first().map(|(name, value)| format!("{name} = \"{value}\""))
            };
            let instead = newer.or_else(|| if comes_with.is_some() { older() } else { None });
            let fix = match (instead, comes_with) {
                (Some(instead), _) => format!("declare {instead} instead"),
                (None, Some(first)) => format!("remove it until the cluster runs {first}"),
                (None, None) => "remove it".to_owned(),
            };
            (since, fix)
        }
        _ => (String::new(), "correct its name, or remove it".to_owned()),
    };
    let must = format!("{version} does not recognize this option{since} and would exit with code 2");
    let rule = PlanRule::OptionRemoved.into();
    Some(InvalidSetting { option: option.to_owned(), seen: option.to_owned(), rule, must, fix, assumes_default: false })
}
