//! What a diagnosis knows of the cluster's past, and how that changes its advice.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Cause, CauseKind, Cure, CureAction, CureStep, DiagnosisInput, HostAction};
use crate::facts::profile::Profile;
use crate::health::causes::RepairCommand;
use crate::units::{Invocation, MemberName, Sha256, quorate};

#[derive(Debug, Clone, Default)]
pub(crate) struct RunHistory {
    /// Another run that holds the cluster.
    pub under_way: Option<String>,
    /// Each member's profile when it was last healthy.
    pub healthy: BTreeMap<MemberName, Profile>,
    pub failed: Option<FailedCommand>,
    pub left: Option<LeftByRun>,
}

/// A state that only the latest runs explain.
#[derive(Debug, Clone)]
pub(crate) enum LeftByRun {
    PartlyDestroyed { finish: Invocation },
    Destroyed { backup: Option<String> },
    PartlyRecovered { finish: RepairCommand, survivor: MemberName },
}

/// The last run that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FailedCommand {
    pub args: Vec<String>,
    pub reason: String,
    /// The [`situation`] that it left.
    pub situation: Sha256,
}

/// Returns a digest that changes with the spec, the causes, or anything in the profile of a member that is down.
pub(crate) fn situation(
    cluster: &crate::spec::model::Cluster,
    inventory: &crate::facts::inventory::Inventory,
    causes: &[Cause],
) -> Sha256 {
    let kinds: Vec<_> = causes.iter().map(|cause| (cause.kind, &cause.members)).collect();
    let members = causes.iter().flat_map(|cause| &cause.members).filter_map(|name| inventory.member(name));
    let down = members.filter(|view| view.etcd.known().is_none());
    let profiles: Vec<_> = down.filter_map(|view| Some(&view.host.known()?.vitals.profile)).collect();
    let addresses: Vec<_> = cluster.members.iter().map(|member| &member.address).collect();
    let parts = (&cluster.version, &cluster.settings, addresses, kinds, profiles);
    Sha256::of(&serde_json::to_vec(&parts).unwrap_or_default())
}

/// A command that has failed would fail again, unless a step before it changes something.
pub(super) fn avoid_repetition(input: &DiagnosisInput<'_>, causes: &mut [Cause]) {
    let Some(failed) = &input.history.failed else { return };
    if failed.situation != situation(input.cluster, input.inventory, causes) {
        return;
    }
    let repeated = CureAction::Command { args: failed.args.clone() };
    let plain_apply = CureStep::apply([]).action;
    let was_apply = failed.args.first().is_some_and(|command| command == "apply");
    for cause in causes {
        // A replacement that has failed after the removal goes on without its option.
        let continues = was_apply && cause.kind == CauseKind::NotAdded;
        for cure in &mut cause.cures {
            if cure
                .steps
                .first()
                .is_some_and(|step| step.action == repeated || (continues && step.action == plain_apply))
            {
                let text = format!("remove what made the last attempt fail ({})", failed.reason);
                cure.steps.insert(0, CureStep::on_hosts(HostAction::ReadLog, &cause.members, text));
            }
        }
    }
}

/// Another run may have stopped the members on purpose, so nothing is to be cured while it lasts.
pub(super) fn wait_for_run(history: &RunHistory, causes: &mut [Cause]) {
    let Some(run) = &history.under_way else { return };
    let wait = Cure::of([CureStep::command(quorate!("status"))])
        .when(format!("wait for run {run}, which holds the cluster. Once it has ended"));
    for cause in causes {
        cause.cures = vec![wait.clone()];
    }
}
