//! etcd reads a retention without a unit as hours or as revisions, depending on the mode of compaction.

use crate::facts::inventory::MemberFacts;
use crate::facts::survey::Survey;
use crate::plan::base::findings::Findings;
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::Problem;

pub const MODE: &str = "auto-compaction-mode";
pub const RETENTION: &str = "auto-compaction-retention";
const BY_REVISION: &str = "revision";

pub fn counts_revisions(facts: &MemberFacts) -> bool {
    facts.option(MODE).is_some_and(|mode| mode.value == BY_REVISION)
}

/// Refuses to turn the hours of an undeclared retention into as many revisions, which would discard nearly all history.
pub fn check(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    if cluster.settings.get(MODE).is_none_or(|mode| mode != BY_REVISION) || cluster.settings.contains_key(RETENTION) {
        return;
    }
    let members = survey.members.iter().filter_map(|member| member.facts());
    let mut by_time = members.filter(|facts| !counts_revisions(facts));
    let Some(hours) = by_time.find_map(|facts| facts.option(RETENTION)?.value.parse::<u64>().ok().filter(|it| *it > 0))
    else {
        return;
    };
    findings.rule(PlanRule::SettingsAsDeclared).refuse(
        Problem::observed(format!(
            "the members have {RETENTION} = \"{hours}\", which counts hours now, and would count revisions with the declared {MODE}"
        ))
        .expected("history is discarded only as the spec says")
        .fix(format!("also declare {RETENTION}, as the number of revisions to keep")),
    );
}
