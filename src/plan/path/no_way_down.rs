//! No way down: what is said where a version below the live one is declared, and etcd has no way that leads there.

use crate::knowledge::Knowledge;
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::path::target::who_runs_what;
use crate::plan::rules::PlanRule;
use crate::plan::survey::Survey;
use crate::spec::model::Cluster;
use crate::units::{Minor, Version};

/// Refuses the step, and names every way that is left.
pub fn refuse(cluster: &Cluster, live: Minor, (survey, knowledge): (&Survey<'_>, &Knowledge), findings: &mut Findings) {
    let to = &cluster.version;
    let lowest = knowledge.lowest_by_downgrade(live);
    let by_itself = match lowest {
        Some(lowest) => format!("etcd takes a {live} cluster down to {lowest} by itself, and no further"),
        None => format!("etcd does not take a {live} cluster down by itself"),
    };
    let declare = match lowest {
        Some(lowest) => format!("declare a release of {lowest}, to go down that far, or one of {live}"),
        None => format!("declare a {live} release"),
    };
    // What the rung that would have to be gone down says of the way back.
    let rung = knowledge.rungs().iter().find(|rung| rung.from == to.minor());
    let source = rung.and_then(|rung| rung.rollback.fact.sources.first());
    findings.refuse(
        PlanRule::NoStepDown,
        None,
        Words {
            seen: format!("{to} is declared; the cluster is at {live} ({})", who_runs_what(survey)),
            must: format!("{by_itself}; an older binary would refuse to start, or start and be wrong"),
            fix: format!("{declare}; else {}", other_ways(to)),
        },
        source.map(ToString::to_string).as_deref(),
    );
}

/// What is left where etcd has no way down to a version: by which commands, and what it costs.
pub fn other_ways(to: &Version) -> String {
    format!(
        "`quorate rollback -to {to}` says which ways back are left, and `quorate restore BACKUP` puts back what was backed up on {}: \
         all members stop for that, and every write since is lost (`quorate backup list` shows what there is)",
        to.minor()
    )
}
