//! Options that both versions know, in a config file of which they read different keys: etcd passes over the others without a word.

use crate::knowledge::Knowledge;
use crate::observe::inventory::{MemberFacts, OptionSource};
use crate::plan::findings::{Findings, Words};
use crate::plan::options::place;
use crate::plan::survey::Surveyed;
use crate::settings::line_to_write;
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
        let Some(flag) = knowledge.flag(&option.name).filter(|flag| flag.versions.contains(to)) else { continue };
        let reads = |version| flag.key() == key && flag.is_read_from_config(version);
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
        match flag.guards.as_ref().zip(fix) {
            Some((guards, fix)) => {
                let must = format!("who is let in does not change unasked. {guards}");
                findings.refuse("option-that-guards", Some(member.view), Words { seen, must, fix }, None);
            }
            None => findings.warn("option-without-effect", Some(&member.view.name), seen, None),
        }
    }
}
