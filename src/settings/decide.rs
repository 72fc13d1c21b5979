//! Decides what happens to each option of one source (a command line or a config file) under another version, from
//! knowledge alone.

use std::collections::BTreeMap;

use crate::facts::inventory::{MemberFacts, OptionFact};
use crate::knowledge::{ConfigRuleKind, Flag, FlagKind, FlagState, Knowledge, Replacement};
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
pub enum Decision {
    Stays,
    /// The option is replaced by these, or removed if there are none.
    Becomes(Vec<(String, String)>),
    /// Why an option that the version does not accept cannot be rewritten.
    Unfit(String),
}

impl Decision {
    /// Whether the option is replaced or removed.
    pub fn is_change(&self) -> bool {
        matches!(self, Self::Becomes(_))
    }
}

/// The inputs for deciding on the options of one source.
pub struct Context<'a> {
    pub knowledge: &'a Knowledge,
    pub to: &'a Version,
    /// Returns the value that the spec declares for an option.
    pub declared: &'a dyn Fn(&str) -> Option<&'a str>,
    /// Whether an option in this source is left alone because it already has no effect.
    pub ignored_today: &'a dyn Fn(&str) -> bool,
    /// Returns where else an option is set, because setting it here too would conflict.
    pub elsewhere: &'a dyn Fn(&str) -> Option<String>,
}

pub fn decide(settings: &[Setting], context: &Context<'_>) -> Vec<Decision> {
    let mut gates = Vec::new();
    let mut decisions: Vec<Decision> = settings
        .iter()
        .enumerate()
        .map(|(index, setting)| decide_one((index, setting), settings, context, &mut gates))
        .collect();
    merge_gates(settings, &gates, context, &mut decisions);
    remove_unwanted(settings, context, &mut decisions);
    for index in 0..decisions.len() {
        if let Err(why) = check_conflicts(index, settings, context, &mut decisions) {
            decisions[index] = Decision::Unfit(why);
        }
    }
    decisions
}

/// Removes the options that are declared empty. An overridden occurrence goes too, because it would take effect.
fn remove_unwanted(settings: &[Setting], context: &Context<'_>, decisions: &mut [Decision]) {
    let is_unwanted = |name: &str| (context.declared)(name) == Some("");
    for (setting, decision) in settings.iter().zip(decisions) {
        match decision {
            Decision::Becomes(new) => new.retain(|(name, value)| !is_unwanted(name) && !value.is_empty()),
            _ if is_unwanted(&setting.name) && !setting.value.is_empty() => *decision = Decision::Becomes(Vec::new()),
            Decision::Stays | Decision::Unfit(_) => {}
        }
    }
}

/// A feature gate that replaces an option.
struct Gate {
    index: usize,
    name: String,
    value: String,
}

fn decide_one(
    (index, setting): (usize, &Setting),
    all: &[Setting],
    context: &Context<'_>,
    gates: &mut Vec<Gate>,
) -> Decision {
    let knowledge = context.knowledge;
    let to = context.to;
    let FlagState::Absent { comes_with, instead, .. } = knowledge.flag_state(&setting.name, to) else {
        if let Some(decision) = migrate_to_declared_name(index, setting, context, gates) {
            return decision;
        }
        let declared = if setting.effective { (context.declared)(&setting.name) } else { None };
        let new_value = match declared {
            Some(declared) => Some(as_declared(&setting.name, &setting.value, declared)),
            None if setting.effective => substitute_value(&setting.name, &setting.value, to, knowledge),
            None => None,
        };
        return new_value
            .filter(|value| *value != setting.value)
            .map_or(Decision::Stays, |value| Decision::Becomes(vec![(setting.name.clone(), value)]));
    };
    if (context.ignored_today)(&setting.name) {
        return Decision::Stays;
    }
    if !setting.effective {
        return Decision::Becomes(Vec::new());
    }
    let kind = knowledge.flag(&setting.name).map(|flag| flag.kind);
    let value = normalize_bool(&setting.value, kind);
    if let Some(first) = comes_with {
        let older = older_form(&setting.name, &value, to, knowledge).into_iter().collect::<Option<Vec<_>>>();
        let older = older
            .map(|parts| parts.into_iter().map(|(name, value)| with_declared_value(name, value, context)).collect());
        let why = || format!("{} was only added in {first}", setting.name);
        return older.map_or_else(|| Decision::Unfit(why()), Decision::Becomes);
    }
    // An empty value counts as unset.
    if value.is_empty() {
        return Decision::Becomes(Vec::new());
    }
    match instead {
        Some(Replacement::Renamed { to }) => Decision::Becomes(vec![with_declared_value(
            to.clone(),
            preserve_zero_meaning(setting, to, value, knowledge),
            context,
        )]),
        Some(Replacement::FeatureGate { gate }) => {
            gates.push(Gate { index, name: gate.clone(), value });
            Decision::Becomes(Vec::new())
        }
        Some(Replacement::Options { set, when_value }) if when_value.as_ref().is_none_or(|when| *when == value) => {
            let set = set.iter().map(|(name, new_value)| (name.clone(), new_value.replace("{value}", &value)));
            // The option that keeps the value comes first, so that only the name changes.
            let (mut kept, others): (Vec<_>, Vec<_>) = set.partition(|(_, new_value)| *new_value == value);
            kept.extend(others);
            Decision::Becomes(kept)
        }
        Some(Replacement::Url(url)) => {
            let is_set_here =
                |name: &str| all.iter().any(|set| set.effective && set.name == name && !set.value.is_empty());
            Decision::Becomes(url.options(&value, |name| is_set_here(name) || (context.elsewhere)(name).is_some()))
        }
        Some(Replacement::Options { .. } | Replacement::Remove) => Decision::Becomes(Vec::new()),
        None => Decision::Unfit(format!("{} has no known replacement", setting.name)),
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
fn migrate_to_declared_name(
    index: usize,
    setting: &Setting,
    context: &Context<'_>,
    gates: &mut Vec<Gate>,
) -> Option<Decision> {
    if !setting.effective {
        return None;
    }
    let flag = context.knowledge.flag(&setting.name)?;
    match flag.replacement.as_ref()? {
        Replacement::Renamed { to } if is_known(to, context) => {
            let declared = (context.declared)(to)?;
            Some(Decision::Becomes(vec![(to.clone(), declared.to_owned())]))
        }
        Replacement::FeatureGate { gate } if is_known(FEATURE_GATES, context) => {
            let mut declared = crate::settings::gates((context.declared)(FEATURE_GATES)?);
            declared.find(|(name, _)| name == gate)?;
            gates.push(Gate { index, name: gate.clone(), value: normalize_bool(&setting.value, Some(flag.kind)) });
            Some(Decision::Becomes(Vec::new()))
        }
        _ => None,
    }
}

fn is_known(name: &str, context: &Context<'_>) -> bool {
    context.knowledge.has_flag(name, context.to)
}

/// Returns the option with the value that the spec declares, if any.
fn with_declared_value(name: String, value: String, context: &Context<'_>) -> (String, String) {
    let value =
        (context.declared)(&name).map_or_else(|| value.clone(), |declared| as_declared(&name, &value, declared));
    (name, value)
}

/// Returns a member's value for an option, also under its earlier or later name. `feature-gates` is only found under
/// its own name.
pub fn live<'f>(facts: &'f MemberFacts, name: &str, knowledge: &Knowledge) -> Option<&'f str> {
    live_among(&facts.options, name, knowledge)
}

pub(crate) fn live_among<'f>(options: &'f [OptionFact], name: &str, knowledge: &Knowledge) -> Option<&'f str> {
    let is_older = |flag: &&Flag| matches!(&flag.replacement, Some(Replacement::Renamed { to }) if to == name);
    let older = || knowledge.flags().iter().filter(is_older).find_map(|flag| value_of(options, &flag.name));
    value_of(options, name).or_else(older).or_else(|| newer(options, name, knowledge).map(|(_, value)| value))
}

fn value_of<'f>(options: &'f [OptionFact], name: &str) -> Option<&'f str> {
    options.iter().find(|option| option.name == name && option.effective).map(|option| option.value.as_str())
}

/// Returns the name and value of the option or feature gate that replaces an option that the member does not set.
fn newer<'f>(options: &'f [OptionFact], name: &str, knowledge: &Knowledge) -> Option<(String, &'f str)> {
    match knowledge.flag(name)?.replacement.as_ref()? {
        Replacement::Renamed { to } => Some((to.clone(), value_of(options, to)?)),
        Replacement::FeatureGate { gate } => {
            let mut set = gates(value_of(options, FEATURE_GATES)?);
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
    let mut gate_values: Vec<String> = Vec::new();
    for (name, value) in declared {
        let newer = if facts.option(name).is_none() { newer(&facts.options, name, knowledge) } else { None };
        let is_gate = matches!(
            knowledge.flag(name).and_then(|flag| flag.replacement.as_ref()),
            Some(Replacement::FeatureGate { .. })
        );
        match newer {
            Some((gate, _)) if is_gate && is_known(FEATURE_GATES) => gate_values.push(format!("{gate}={value}")),
            Some((other, _)) if !is_gate && is_known(&other) => drop(all.insert(other, value.clone())),
            _ => drop(all.insert(name.clone(), value.clone())),
        }
    }
    if !gate_values.is_empty() {
        gate_values.extend(all.remove(FEATURE_GATES));
        all.insert(FEATURE_GATES.to_owned(), gate_values.join(","));
    }
    all
}

/// Returns an older version's equivalents of an option that it does not have yet, one for each part. `None` means that
/// a part has no equivalent.
pub fn older_form(name: &str, value: &str, to: &Version, knowledge: &Knowledge) -> Vec<Option<(String, String)>> {
    let is_known = |flag: &&Flag| !matches!(knowledge.flag_state(&flag.name, to), FlagState::Absent { .. });
    let known = || knowledge.flags().iter().filter(is_known);
    if name != FEATURE_GATES {
        let old_flag =
            known().find(|flag| matches!(&flag.replacement, Some(Replacement::Renamed { to }) if to == name));
        return vec![old_flag.map(|flag| (flag.name.clone(), value.to_owned()))];
    }
    let flag_for_gate = |(name, value): (&str, &str)| {
        let sets_gate =
            |flag: &&Flag| matches!(&flag.replacement, Some(Replacement::FeatureGate { gate }) if gate == name);
        Some((known().find(sets_gate)?.name.clone(), value.to_owned()))
    };
    gates(value).map(flag_for_gate).collect()
}

/// Parses the names and values of `feature-gates`: `A=true,B=false`.
pub fn gates(value: &str) -> impl Iterator<Item = (&str, &str)> {
    value.split(',').filter_map(|pair| pair.split_once('=')).map(|(name, value)| (name.trim(), value.trim()))
}

/// Returns the new value of an option that the spec declares. In `feature-gates`, only the declared gates change,
/// because the others may replace options that the user set.
fn as_declared(name: &str, live: &str, declared: &str) -> String {
    if name != FEATURE_GATES || declared.is_empty() {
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
    all.retain(|(_, value)| !value.is_empty());
    all.iter().map(|(gate, value)| format!("{gate}={value}")).collect::<Vec<_>>().join(",")
}

/// Whether two values are equivalent. A duration can be written in many ways.
pub fn is_same(one: &str, other: &str) -> bool {
    one == other || GoDuration::parse(one).is_some_and(|duration| GoDuration::parse(other) == Some(duration))
}

/// Whether an option has the value that the spec declares. An empty one means that the option is not set.
pub fn is_as_declared(name: &str, live: Option<&str>, declared: &str) -> bool {
    live.map_or(declared.is_empty(), |live| as_declared(name, live, declared) == live)
}

/// Whether `version` would behave the same without the option.
pub(crate) fn is_default(option: &OptionFact, version: &Version, knowledge: &Knowledge) -> bool {
    let Some(flag) = knowledge.flag(&option.name) else { return false };
    flag.default(version).is_some_and(|default| is_same(default, &normalize_bool(&option.value, Some(flag.kind))))
}

/// Preserves the special meaning of a 0 under the option's new name.
fn preserve_zero_meaning(setting: &Setting, to: &str, value: String, knowledge: &Knowledge) -> String {
    let zero_meaning = |name: &str| knowledge.flag(name).and_then(|flag| flag.zero_means.clone());
    match zero_meaning(&setting.name) {
        Some(meaning) if value.trim() == "0" && zero_meaning(to).as_ref() != Some(&meaning) => meaning,
        _ => value,
    }
}

/// Normalizes a boolean as Go and YAML read it.
fn normalize_bool(value: &str, kind: Option<FlagKind>) -> String {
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
fn merge_gates(settings: &[Setting], gates: &[Gate], context: &Context<'_>, decisions: &mut [Decision]) {
    let Some(first) = gates.first() else { return };
    if let Some(other) = (context.elsewhere)(FEATURE_GATES) {
        for gate in gates {
            decisions[gate.index] =
                Decision::Unfit(format!("{FEATURE_GATES} is already set {other}, and can only be set in one place"));
        }
        return;
    }
    let existing = settings.iter().rposition(|setting| setting.effective && setting.name == FEATURE_GATES);
    let live = existing.map_or("", |index| settings[index].value.as_str());
    let declared = (context.declared)(FEATURE_GATES);
    let wanted = declared.map_or_else(|| live.to_owned(), |declared| as_declared(FEATURE_GATES, live, declared));
    let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
    let mut merged: Vec<(String, String)> = crate::settings::gates(&wanted).map(owned).collect();
    let is_declared = |gate: &str| declared.into_iter().flat_map(crate::settings::gates).any(|(name, _)| name == gate);
    for gate in gates {
        match merged.iter().find(|(name, _)| *name == gate.name) {
            None => merged.push((gate.name.clone(), gate.value.clone())),
            Some((_, value))
                if normalize_bool(value, Some(FlagKind::Bool)) == gate.value || is_declared(&gate.name) => {}
            Some((_, value)) => {
                decisions[gate.index] = Decision::Unfit(format!("{FEATURE_GATES} already sets {}={value}", gate.name));
            }
        }
    }
    if !merged.iter().map(|(name, value)| (name.as_str(), value.as_str())).eq(crate::settings::gates(live)) {
        let text: Vec<String> = merged.iter().map(|(name, value)| format!("{name}={value}")).collect();
        decisions[existing.unwrap_or(first.index)] =
            Decision::Becomes(vec![(FEATURE_GATES.to_owned(), text.join(","))]);
    }
}

/// Checks that an option's replacements do not conflict with other options, and drops duplicates.
fn check_conflicts(
    index: usize,
    settings: &[Setting],
    context: &Context<'_>,
    decisions: &mut [Decision],
) -> Result<(), String> {
    let Decision::Becomes(new) = decisions[index].clone() else { return Ok(()) };
    let mut kept = Vec::new();
    for (name, value) in new {
        let state = context.knowledge.flag_state(&name, context.to);
        if matches!(state, FlagState::Absent { .. } | FlagState::Unknown) {
            return Err(format!("its replacement {name} is not known to {} either", context.to));
        }
        let others = settings.iter().zip(decisions.iter()).enumerate().filter(|(other, _)| *other != index);
        let other_values: Vec<String> = others
            .filter(|(_, (setting, _))| setting.effective)
            .flat_map(|(other, (setting, decision))| match decision {
                Decision::Stays | Decision::Unfit(_) if setting.name == name => vec![setting.value.clone()],
                // If two options get the same replacement, only the first is kept.
                Decision::Becomes(others) if other < index => {
                    others.iter().filter(|(other, _)| *other == name).map(|(_, value)| value.clone()).collect()
                }
                _ => Vec::new(),
            })
            .collect();
        let kind = context.knowledge.flag(&name).map(|flag| flag.kind);
        if let Some(other) = other_values.iter().find(|other| normalize_bool(other, kind) != value) {
            return Err(format!("{name} is also set, to \"{other}\""));
        }
        if let Some(other) = (context.elsewhere)(&name) {
            return Err(format!("its replacement {name} is already set {other}"));
        }
        if other_values.is_empty() {
            kept.push((name, value));
        }
    }
    decisions[index] = Decision::Becomes(kept);
    Ok(())
}
