//! Through etcd's API alone, the only safe change is to remove a member that is gone.

use super::changes::{Changes, MemberChange};
use crate::facts::survey::Survey;
use crate::plan::model::Refusal;
use crate::plan::preconditions::checks::external::{refusal, refusal_with};

pub fn refusals(survey: &Survey<'_>, changes: &Changes<'_>) -> Vec<Refusal> {
    let refuse = |change: &MemberChange<'_>| {
        let name = change.name();
        if change.joins {
            return Some(refusal(format!("{name} would be replaced")));
        }
        let sign = sign_of_life(survey, changes, change)?;
        let observed = format!("{name} is declared absent, but {sign}");
        Some(refusal_with(observed, "stop it for good with the tool that runs the cluster, then apply again"))
    };
    changes.all.iter().filter_map(refuse).collect()
}

/// A member that this machine cannot reach may still serve the others.
fn sign_of_life(survey: &Survey<'_>, changes: &Changes<'_>, change: &MemberChange<'_>) -> Option<&'static str> {
    let id = change.entry?.id;
    let mut metrics = survey.serving_in_cluster().filter_map(|(_, etcd)| etcd.metrics.as_ref());
    if change.member.etcd().is_some() || changes.leader_id == Some(id) {
        Some("it is still running")
    } else if metrics.any(|metrics| metrics.active_peers.values().any(|ids| ids.contains(&id))) {
        Some("other members are still connected to it")
    } else if !change.member.view.failure.kind.is_unresponsive() {
        Some("it cannot be queried, and may be running")
    } else {
        None
    }
}
