//! A config file of which two versions read different keys: etcd passes over the others without a word, and no flag parser reads it.

use crate::knowledge::{ConfigRule, ConfigRuleKind, Knowledge};
use crate::observe::inventory::{MemberFacts, OptionFact, OptionSource};
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::checks::options::place;
use crate::plan::rules::PlanRule;
use crate::plan::survey::Surveyed;
use crate::settings::{line_to_write, type_wanted};
use crate::spec::model::Cluster;
use crate::units::Version;

/// Tells of entries that have no effect, lose it, or get one; refuses the last two where the entry decides who is let in. `facts` are
/// those that the member is started with on `to`.
pub fn check(
    cluster: &Cluster,
    (member, facts): (&Surveyed<'_>, &MemberFacts),
    (present, to): (&Version, &Version),
    knowledge: &Knowledge,
    findings: &mut Findings,
) {
    for option in facts.options.iter().filter(|option| !option.value.is_empty()) {
        let OptionSource::ConfigFile { key, .. } = &option.source else { continue };
        newly_read(option, member, (present, to), knowledge, findings);
        let flag = knowledge.flag(&option.name).filter(|flag| flag.versions.contains(to));
        let guards = match flag {
            Some(flag) => flag.guards.as_deref(),
            None => [present, to].into_iter().find_map(|version| guarded_by(key, version, knowledge)),
        };
        if flag.is_none() && guards.is_none() {
            continue;
        }
        let reads = |version| match flag {
            Some(flag) => flag.key() == key && flag.is_read_from_config(version),
            None => guarded_by(key, version, knowledge).is_some(),
        };
        let (what, fix) = match (reads(present), reads(to)) {
            (true, true) => continue,
            (false, true) if cluster.settings.contains_key(&option.name) => continue,
            (false, false) if facts.option(&option.name).is_some() => continue,
            (false, true) => (
                format!("{present} ignores it, and with {to} it takes effect"),
                Some(format!(
                    "take it out, which needs no restart; once {to} runs, see whom it would lock out, and set it again"
                )),
            ),
            (true, false) => (
                format!("{present} reads it, and {to} ignores it there"),
                Some(
                    "start the member by arguments instead of its config file; or take it out, to do without it"
                        .to_owned(),
                ),
            ),
            (false, false) => {
                let line = line_to_write(&option.name, &option.value, to, knowledge);
                (line.map_or_else(|why| why, |line| format!("etcd ignores it there: it reads {line}")), None)
            }
        };
        let seen = format!("{} is set {}; {what}", option.name, place(option, member));
        match guards.zip(fix) {
            Some((guards, fix)) => {
                let must = format!("who is let in does not change unasked. {guards}");
                findings.refuse(PlanRule::OptionThatGuards, Some(member.view), Words { seen, must, fix }, None);
            }
            None => findings.warn(PlanRule::OptionWithoutEffect, Some(&member.view.name), seen, None),
        }
    }
}

/// What a key that is no option's guards in a version.
fn guarded_by<'k>(key: &str, version: &'k Version, knowledge: &'k Knowledge) -> Option<&'k str> {
    knowledge.config_rules(version).find_map(|rule| match &rule.rule {
        ConfigRuleKind::ConfigKeysGuard { keys } if keys.iter().any(|known| known == key) => {
            Some(rule.fact.what.as_str())
        }
        _ => None,
    })
}

/// That a member runs with an entry says nothing of its type where its version passes it over.
fn newly_read(
    option: &OptionFact,
    member: &Surveyed<'_>,
    (present, to): (&Version, &Version),
    knowledge: &Knowledge,
    findings: &mut Findings,
) {
    let OptionSource::ConfigFile { key, yaml_type } = &option.source else { return };
    let of_key = |key: &str| knowledge.flags().iter().find(|flag| flag.key() == key);
    let above = || Some((of_key(key.rsplit_once('.')?.0)?, "map"));
    let Some((flag, is)) = of_key(key).map(|flag| (flag, yaml_type.as_str())).or_else(above) else { return };
    let reads = |version| flag.versions.contains(version) && flag.is_read_from_config(version);
    let Some(wanted) = type_wanted(flag, is, to, knowledge).filter(|_| reads(to) && !reads(present)) else { return };
    let line = line_to_write(&flag.name, &option.value, to, knowledge).ok().filter(|_| flag.key() == key);
    findings.refuse(
        PlanRule::ConfigValueType,
        Some(member.view),
        Words {
            seen: format!("{} is of type {is}, set {}; {present} ignores it", flag.key(), place(option, member)),
            must: format!("{to} reads it, and ends at its start unless it is {wanted}"),
            fix: format!(
                "write {}, or take it out; the member need not be restarted for that",
                line.unwrap_or_else(|| format!("it as {wanted}"))
            ),
        },
        None,
    );
}

/// Those of these keys that stand in a member's config file with nothing behind them.
pub fn without_value<'f>(facts: &'f MemberFacts, keys: &'f [String]) -> impl Iterator<Item = &'f String> {
    facts.options.iter().filter_map(|option| match &option.source {
        OptionSource::ConfigFile { key, yaml_type } if yaml_type == "null" && keys.contains(key) => Some(key),
        _ => None,
    })
}

/// The switch that a rule of the version to come turns off for a member that has it on with `from`.
pub fn goes_off<'r>(rule: &'r ConfigRule, facts: &MemberFacts, from: &Version) -> Option<&'r str> {
    let ConfigRuleKind::OffInConfigFile { option } = &rule.rule else { return None };
    let is_named = facts.options.iter().any(|set| {
        set.name == *option && matches!(&set.source, OptionSource::ConfigFile { yaml_type, .. } if yaml_type != "null")
    });
    (facts.config_file.is_some() && !is_named && !rule.versions.contains(from)).then_some(option)
}
