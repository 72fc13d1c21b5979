//! What a diagnosis knows of the cluster's past, and how that changes its advice.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Cause, CauseKind, Cure, CureAction, CureStep, HostAction, Symptom, healthy_profile};
use crate::facts::inventory::Inventory;
use crate::facts::profile::{Facet, Profile};
use crate::facts::survey::Survey;
use crate::health::causes::RepairCommand;
use crate::spec::model::Cluster;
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
    /// All members were healthy afterwards, so their health does not show that its error is gone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub left_healthy: bool,
}

impl FailedCommand {
    pub fn new(args: Vec<String>, reason: String, cluster: &Cluster, inventory: &Inventory, causes: &[Cause]) -> Self {
        let survey = Survey::from_inventory(inventory);
        let left_healthy = survey.members.iter().all(|member| healthy_profile(&survey, member).is_some());
        Self { args, reason, situation: situation(cluster, inventory, causes), left_healthy }
    }

    /// Whether a step of a cure for this kind of cause would run the command again. `args` also has what the plan has chosen and
    /// what the user has accepted.
    fn is_repeated_by(&self, step: &CureStep, kind: CauseKind) -> bool {
        let CureAction::Command { args } = &step.action else { return false };
        let (Some((command, options)), Some((failed, failed_options))) = (args.split_first(), self.args.split_first())
        else {
            return false;
        };
        if command != failed {
            return false;
        }
        match command.as_str() {
            // A replacement that has failed after the removal goes on without its option.
            "apply" if options.is_empty() => {
                kind == CauseKind::NotAdded || failed_options.iter().all(|option| !option.starts_with("-replace="))
            }
            // Another stored backup is other advice. Any other way to name the data may mean the same as before.
            "restore" => {
                let is_other_backup = |arg: &String| {
                    arg.starts_with(|first: char| first.is_ascii_digit()) && !failed_options.contains(arg)
                };
                kind == CauseKind::UnfinishedRun || !options.iter().any(is_other_backup)
            }
            _ => options.iter().all(|option| failed_options.contains(option)),
        }
    }
}

/// Returns a digest that changes with the spec, the causes, or the setup of a member that is down.
fn situation(cluster: &Cluster, inventory: &Inventory, causes: &[Cause]) -> Sha256 {
    let lasting = causes.iter().filter(|cause| is_found_again(cause.kind));
    let kinds: Vec<_> = lasting.map(|cause| (cause.kind, &cause.members)).collect();
    let mut down = Vec::new();
    for view in cluster.members.iter().filter_map(|member| inventory.member(&member.name)) {
        if view.etcd.known().is_none() {
            let mut profile = view.host.known().map(|host| host.vitals.profile.clone()).unwrap_or_default();
            // These come and go with the process of a member that restarts in a loop.
            profile.forget(&[Facet::Limit, Facet::Environment]);
            down.push((&view.name, profile));
        }
    }
    let addresses: Vec<_> = cluster.members.iter().map(|member| &member.address).collect();
    let parts = (&cluster.version, &cluster.settings, addresses, kinds, down);
    Sha256::of(&serde_json::to_vec(&parts).unwrap_or_default())
}

/// Whether every observation of an unchanged cluster finds the cause. Some depend on the moment, and others on lookups that are
/// not made at the end of a run.
fn is_found_again(kind: CauseKind) -> bool {
    use CauseKind as Kind;
    let depends_on_moment = kind.is_unexplained()
        || matches!(kind, Kind::Stopped | Kind::NoLeader | Kind::NotReplicating | Kind::RepeatedElections);
    let is_about_history = [Symptom::NoCluster, Symptom::WrongCluster, Symptom::DataLost]
        .into_iter()
        .any(|symptom| kind.explains(symptom));
    let needs_lookup = matches!(kind, Kind::DataDiffers | Kind::SpecOutdated | Kind::StaleVoters | Kind::CaNotLoaded);
    !(depends_on_moment || is_about_history || needs_lookup)
}

/// A command that has failed would fail again, unless something changes first.
pub(crate) fn avoid_repetition(cluster: &Cluster, inventory: &Inventory, failed: &FailedCommand, causes: &mut [Cause]) {
    if failed.situation != situation(cluster, inventory, causes) {
        return;
    }
    let down = cluster.members.iter().map(|member| &member.name);
    let down: Vec<&MemberName> =
        down.filter(|name| inventory.member(name).is_some_and(|view| view.etcd.known().is_none())).collect();
    let lists_backups = CureStep::command(quorate!("backup", "list"));
    for cause in causes {
        let members = if cause.members.is_empty() { down.clone() } else { cause.members.iter().collect() };
        let text = format!("remove what made the last attempt fail ({})", failed.reason);
        let remove_error = CureStep::on_hosts(HostAction::ReadLog, members, text);
        for Cure { steps, .. } in cause.cures.iter_mut().filter(|cure| !cure.steps.contains(&remove_error)) {
            let Some(position) = steps.iter().position(|step| failed.is_repeated_by(step, cause.kind)) else {
                continue;
            };
            if steps[..position].iter().all(|step| *step == lists_backups) {
                steps.insert(0, remove_error.clone());
            } else if steps[position].purpose.is_none() {
                // The steps before it may be what the last attempt lacked.
                steps[position] =
                    steps[position].clone().for_purpose(&format!("again (it has failed: {})", failed.reason));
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
