//! The refusal for a declared version that is below the live one and that etcd cannot downgrade to.

use crate::facts::survey::Survey;
use crate::knowledge::Knowledge;
use crate::plan::base::findings::Findings;
use crate::plan::preconditions::path::target::describe_versions;
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::{Fix, Minor, Problem, Version, fix, mention, quorate};

/// Refuses the downgrade and lists the remaining options.
pub fn refuse(cluster: &Cluster, live: Minor, survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    let to = &cluster.version;
    let lowest = knowledge.lowest_by_downgrade(live);
    let etcd_limit = match lowest {
        Some(lowest) => format!("etcd can downgrade a {live} cluster only as far as {lowest}"),
        None => format!("etcd cannot downgrade a {live} cluster"),
    };
    let declare = match lowest {
        Some(lowest) => format!("declare a {lowest} release to downgrade that far, or a {live} release"),
        None => format!("declare a {live} release"),
    };
    // Cite the rollback source of the rung that would have to be reversed.
    let rung = knowledge.rungs().iter().find(|rung| rung.from == to.minor());
    let source = rung.and_then(|rung| rung.rollback.fact.sources.first());
    findings.rule(PlanRule::NoStepDown).source(source.map(ToString::to_string).as_deref()).refuse(
        Problem::observed(format!(
            "the spec declares {to}, but the cluster version is {live} ({})",
            describe_versions(survey)
        ))
        .expected(format!("{etcd_limit}; an older binary would refuse to start, or start and misbehave"))
        .fix(fix!("{declare}; otherwise ", alternatives(to))),
    );
}

/// Describes the commands that can return to `to` without a downgrade, and their cost.
pub fn alternatives(to: &Version) -> Fix {
    fix!(
        "run ",
        quorate!("rollback", "-to", to),
        " to see which rollbacks are still possible, or ",
        quorate!("restore", "BACKUP"),
        format!(" to restore a backup taken on {}. That stops all members and loses all later writes (", to.minor()),
        mention!("backup", "list"),
        " lists the backups)"
    )
}
