//! Declared settings that the declared version has made obsolete.
//!
//! A spec that describes a running cluster may declare options that a later etcd renames or removes. With `settings =
//! "rewrite"` the upgrade rewrites those options on the members, so the declaration must not block the upgrade or count
//! as drift afterward. A declaration is ignored only while every member matches it, in its old or new form. It never
//! causes a change, and a removed option that the members do not have is still refused as a mistake.

use std::borrow::Cow;

use crate::facts::inventory::{Inventory, MemberFacts, OptionFact, OptionSource};
use crate::knowledge::{Check, FlagState, Knowledge, Replacement};
use crate::settings::{FEATURE_GATES, is_as_declared, live, substitute_value};
use crate::spec::model::{Cluster, SettingsPolicy};
use crate::units::Version;

/// A declared setting that is ignored.
pub struct ObsoleteSetting {
    pub option: String,
    pub value: String,
    /// The options that take its place, with their values.
    pub successors: Vec<(String, String)>,
}

/// Returns whether `version` has removed the option, or replaced this value with another.
pub fn is_obsolete(option: &str, value: &str, version: &Version, knowledge: &Knowledge) -> bool {
    matches!(knowledge.flag_state(option, version), FlagState::Absent { gone_after: Some(_), comes_with: None, .. })
        || substitute_value(option, value, version, knowledge).is_some()
}

/// A spec from which the obsolete settings were taken out.
pub struct PrunedSpec<'c> {
    pub cluster: Cow<'c, Cluster>,
    pub obsolete: Vec<ObsoleteSetting>,
}

pub fn without_obsolete_settings<'c>(
    cluster: &'c Cluster,
    inventory: &Inventory,
    knowledge: &Knowledge,
) -> PrunedSpec<'c> {
    let mut current = Cow::Borrowed(cluster);
    let mut obsolete = Vec::new();
    let members = || inventory.members.iter().filter_map(|view| view.host.known()?.member.as_ref());
    let first = if cluster.rollout.settings == SettingsPolicy::Rewrite { members().next() } else { None };
    let Some(first) = first else {
        return PrunedSpec { cluster: current, obsolete };
    };
    let version = &cluster.version;
    for (option, value) in &cluster.settings {
        let is_obsolete = is_obsolete(option, value, version, knowledge);
        let is_unread = |facts| is_no_longer_read(facts, option, value, version, knowledge);
        let is_settled = |facts| is_unread(facts) || (is_obsolete && agrees(facts, option, value, version, knowledge));
        if !members().all(is_settled) {
            continue;
        }
        current.to_mut().settings.remove(option);
        let successors =
            if is_unread(first) { Vec::new() } else { successors(first, option, value, version, knowledge) };
        obsolete.push(ObsoleteSetting { option: option.clone(), value: value.clone(), successors });
    }
    PrunedSpec { cluster: current, obsolete }
}

/// Returns whether the setting is in the member's config file, where earlier versions read it but `version` does not.
fn is_no_longer_read(facts: &MemberFacts, option: &str, value: &str, version: &Version, knowledge: &Knowledge) -> bool {
    let Some(flag) = knowledge.flag(option).filter(|flag| flag.not_in_config.is_some()) else { return false };
    let is_entry = |entry: &OptionFact| {
        entry.name == option && entry.value == value && matches!(entry.source, OptionSource::ConfigFile { .. })
    };
    let reads = |release: &&Version| flag.versions.contains(release) && flag.is_read_from_config(release);
    let last_to_read = knowledge.rungs().iter().filter_map(|rung| knowledge.latest(rung.to)).filter(reads).max();
    flag.versions.contains(version)
        && last_to_read.is_some_and(|last| last.minor() < version.minor())
        && facts.options.iter().any(is_entry)
}

/// Returns whether the member runs with the setting, or with its replacement in `version`.
fn agrees(facts: &MemberFacts, option: &str, value: &str, version: &Version, knowledge: &Knowledge) -> bool {
    let has = |name: &str, value: &str| is_as_declared(name, live(facts, name, knowledge), value);
    // The v2 API is disabled in a separate restart, while the old version still recognizes the option.
    let enables_v2 = v2_api_option(knowledge) == Some(option) && value != "false";
    if has(option, value) || enables_v2 {
        return true;
    }
    match successors(facts, option, value, version, knowledge).as_slice() {
        [] => facts.binary.version.as_ref().is_some_and(|installed| !knowledge.has_flag(option, installed)),
        successors => successors.iter().all(|(name, value)| has(name, value)),
    }
}

/// Returns the options that replace the setting in `version`, or none if it was simply removed.
fn successors(
    facts: &MemberFacts,
    option: &str,
    value: &str,
    version: &Version,
    knowledge: &Knowledge,
) -> Vec<(String, String)> {
    let name = option.to_owned();
    let value = value.to_owned();
    match knowledge.flag_state(option, version) {
        FlagState::Absent { .. } if value.trim().is_empty() => Vec::new(),
        FlagState::Absent { instead, .. } => {
            let set = OptionFact { name, value, source: OptionSource::Argument, effective: true };
            newer_form(&set, instead, facts)
        }
        _ => substitute_value(option, &value, version, knowledge).map(|value| (name, value)).into_iter().collect(),
    }
}

/// Returns the options that replace a removed option in a newer version.
pub fn newer_form(option: &OptionFact, instead: Option<&Replacement>, facts: &MemberFacts) -> Vec<(String, String)> {
    match instead {
        Some(Replacement::Renamed { to }) => vec![(to.clone(), option.value.clone())],
        Some(Replacement::FeatureGate { gate }) => {
            vec![(FEATURE_GATES.to_owned(), format!("{gate}={}", option.value))]
        }
        Some(Replacement::Options { set, when_value })
            if when_value.as_ref().is_none_or(|when| *when == option.value) =>
        {
            set.iter().map(|(name, value)| (name.clone(), value.replace("{value}", &option.value))).collect()
        }
        Some(Replacement::Url(url)) => {
            url.options(&option.value, |name| facts.option(name).is_some_and(|set| !set.value.is_empty()))
        }
        Some(Replacement::Options { .. } | Replacement::Remove) | None => Vec::new(),
    }
}

/// Returns the option that enables the v2 API: the one that v2 users had to set when the API became off by default.
pub fn v2_api_option(knowledge: &Knowledge) -> Option<&str> {
    let all = knowledge.rungs().iter().flat_map(|rung| &rung.requirements);
    all.map(|requirement| &requirement.check).find_map(|check| match check {
        Check::V2UsersSetOption { option } => Some(option.as_str()),
        _ => None,
    })
}
