//! Gives refused plans and failed runs the advice of the diagnosis. The planner tries that advice first, for which only
//! hosts and the state are read.

use super::hashes::LargeData;
use super::observe::{Live, run_on_hosts};
use super::observer::Observer;
use crate::diff::certificates::Observed;
use crate::facts::inventory::Inventory;
use crate::health::causes::{self, Cause, FailedCommand, RunHistory};
use crate::journal::Ending;
use crate::observe::Purpose;
use crate::plan::Input;
use crate::plan::base::cures::{advise_refusals, refuse_if_partly_destroyed};
use crate::plan::commands::apply::{ApplyRequest, Past};
use crate::plan::commands::cure_trial::AdvicePlanner;
use crate::plan::model::{Action, ClusterOp, Note, Plan, Refusal};
use crate::plan::rules::PlanRule;
use crate::session::base::{SessionError, run_under_way};
use crate::units::{Fix, Minor, Timestamp};

impl Observer<'_> {
    pub(in crate::session) fn diagnose(&self, inventory: &Inventory) -> Vec<Cause> {
        let baseline = self.history.baseline().unwrap_or_default();
        causes::diagnose(&causes::DiagnosisInput {
            cluster: self.cluster,
            inventory: &inventory.only(|name| !self.is_absent(name)),
            knowledge: &self.modules.knowledge,
            last_seen: &baseline.last_seen(),
            last_cluster_id: baseline.cluster_id,
            history: &self.run_history(inventory),
            now: Timestamp::now(),
        })
    }

    pub(in crate::session) fn run_history(&self, inventory: &Inventory) -> RunHistory {
        let under_way = match self.lock {
            Some(_) => None,
            None => run_under_way(self.state).unwrap_or_default().or_else(|| run_on_hosts(inventory)),
        };
        let baseline = self.history.baseline().unwrap_or_default();
        let are_all_voting =
            inventory.members.iter().all(|view| view.etcd.known().is_some_and(|etcd| !etcd.is_learner));
        let left = if are_all_voting { None } else { self.history.left_by_run() };
        RunHistory { under_way, healthy: baseline.healthy, failed: baseline.failed, left }
    }

    /// For commands that need a healthy cluster. One that repairs it knows better what stands in its own way.
    pub(in crate::session) fn with_diagnosis(&self, mut error: SessionError, live: &Live) -> SessionError {
        if let SessionError::Refused(refusals) = &mut error {
            let causes = self.diagnose(&live.observation.inventory);
            advise_refusals(&causes, refusals);
        }
        error
    }

    pub(in crate::session) fn require_not_partly_destroyed(&self, live: &Live) -> Result<(), Vec<Refusal>> {
        if self.history.begun_destruction().is_none() {
            return Ok(());
        }
        refuse_if_partly_destroyed(&self.diagnose(&live.observation.inventory))
    }

    /// Only `apply` may bring such a cluster back.
    pub(in crate::session) fn warn_if_partly_destroyed(&self, plan: &mut Plan, live: &Live) {
        for refusal in self.require_not_partly_destroyed(live).err().into_iter().flatten() {
            plan.warnings.push(Note::warning(PlanRule::DestroyFinished, refusal.under(())));
        }
    }

    /// Observes the cluster that a failed run has left, and records that so that `status` does not repeat the command. The cures of
    /// its causes go before the run's own hints.
    pub(in crate::session) async fn diagnose_failure(
        &self,
        plan: &Plan,
        live: &Live,
        until: Option<Minor>,
        ending: &mut Ending,
    ) {
        // Without a link or the locks, every host would look dead.
        if plan.kind.only_reads() || live.locks.held.are_lost() {
            return;
        }
        if *ending == Ending::Succeeded {
            self.history.remember_failure(None);
        }
        let Ending::Failed { reason, step, .. } = ending else { return };
        let mut observation = self.observe_again(Purpose::Check, self.cluster, &live.hosts).await;
        let action = step.and_then(|step| plan.step(step)).map(|step| &step.action);
        if matches!(action, Some(Action::Cluster(ClusterOp::CompareData { .. }))) {
            // This also replaces the recorded comparison, by which the members may still agree.
            Box::pin(self.add_hashes(&mut observation, LargeData::Now)).await;
        }
        let mut causes = self.diagnose(&observation.inventory);
        let failed = FailedCommand::new(
            plan.finishing_arguments(),
            reason.clone(),
            self.cluster,
            &observation.inventory,
            &causes,
        );
        self.history.remember_failure(Some(failed));
        // The other runs have stopped members on purpose, and only their own hints say how to go on.
        if !plan.kind.is_phase_of_apply() && !plan.kind.is_maintenance() {
            return;
        }
        self.revise_advice(&observation.inventory, None, until, &mut causes);
        causes.retain(Cause::explains_failed_run);
        let mut fixes: Vec<Fix> = causes.iter().map(Cause::fix).collect();
        if !causes.iter().any(Cause::needs_other_command) {
            fixes.extend(ending.fixes());
        }
        ending.set_fixes(fixes);
    }

    /// The input of a planner, without releases and without what earlier runs have left.
    pub(in crate::session) fn plain_input<'a>(&'a self, inventory: &'a Inventory) -> Input<'a> {
        Input {
            cluster: self.cluster,
            state_dir: self.state.dir(),
            modules_dir: self.modules.dir.as_deref(),
            templates: &self.modules.templates,
            inventory,
            knowledge: &self.modules.knowledge,
            releases: &[],
            missing_releases: &[],
            held: None,
            creation: crate::plan::Creation::NotKnown,
            cut_off: false,
            until: None,
        }
    }

    pub(in crate::session) fn revise_advice(
        &self,
        inventory: &Inventory,
        certificates: Option<&Observed>,
        until: Option<Minor>,
        causes: &mut [Cause],
    ) {
        if causes.is_empty() {
            return;
        }
        let held = self.history.paused_at();
        let input = Input {
            held: held.as_ref(),
            creation: self.history.creation(),
            cut_off: self.history.was_interrupted(),
            until,
            ..self.plain_input(inventory)
        };
        let apply = ApplyRequest {
            replace: &[],
            history: &self.history.membership_history(),
            is_partly_destroyed: self.history.begun_destruction().is_some(),
            certificates,
            past: &Past::default(),
        };

        AdvicePlanner { input, apply, forced: self.history.forced_member() }.revise(causes);
    }
}
