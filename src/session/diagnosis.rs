//! Gives refused plans and failed runs the advice of the diagnosis.

use time::OffsetDateTime;

use crate::drift::Finding;
use crate::facts::inventory::Inventory;
use crate::health::causes::{
    Cause, Cure, CureStep, {self},
};
use crate::journal::Ending;
use crate::observe::Purpose;
use crate::plan::cures::advise_refusals;
use crate::plan::model::Plan;
use crate::session::drift::run_on_hosts;
use crate::session::observe::Live;
use crate::session::{Session, SessionError, run_under_way};

impl Session {
    pub(super) fn diagnose(&self, inventory: &Inventory) -> Vec<Cause> {
        let baseline = self.baseline().unwrap_or_default();
        causes::diagnose(&causes::DiagnosisInput {
            cluster: &self.cluster,
            inventory: &inventory.only(|name| !self.is_absent(name)),
            knowledge: &self.modules.knowledge,
            last_seen: &baseline.last_seen(),
            last_cluster_id: baseline.cluster_id,
            now: OffsetDateTime::now_utc(),
        })
    }

    /// Replaces the cures while another run holds the cluster, because that run may have stopped the members on purpose.
    pub(super) fn advise_waiting(&self, inventory: &Inventory, causes: &mut [Cause], findings: &mut [Finding]) {
        if self.lock.is_some() || causes.is_empty() {
            return;
        }
        let Some(run) = run_under_way(&self.state).unwrap_or_default().or_else(|| run_on_hosts(inventory)) else {
            return;
        };
        let wait = Cure::of([CureStep::command(&["status"])])
            .when(format!("wait for run {run}, which holds the cluster. Once it has ended"));
        causes.iter_mut().for_each(|cause| cause.cures = vec![wait.clone()]);
        for finding in findings {
            if let Some(cause) = finding.cause(causes) {
                finding.todo = cause.hint();
            }
        }
    }

    /// For commands that need a healthy cluster. One that repairs it knows better what stands in its own way.
    pub(super) fn with_diagnosis(&self, mut error: SessionError, live: &Live) -> SessionError {
        if let SessionError::Refused(refusals) = &mut error {
            let mut causes = self.diagnose(&live.observation.inventory);
            self.advise_waiting(&live.observation.inventory, &mut causes, &mut []);
            advise_refusals(&causes, refusals);
        }
        error
    }

    /// Observes the cluster that a failed run has left, and puts the cures of its causes before the run's own hints.
    pub(super) async fn diagnose_failure(&self, plan: &Plan, live: &Live, ending: &mut Ending) {
        let Ending::Failed { todo, .. } = ending else { return };
        if !plan.kind.is_phase_of_apply() && !plan.kind.is_maintenance() {
            return;
        }
        let observation = self.observe_again(Purpose::Check, &self.cluster, &live.hosts).await;
        let mut causes = self.diagnose(&observation.inventory);
        causes.retain(Cause::explains_failed_run);
        if causes.iter().any(Cause::needs_other_command) {
            todo.clear();
        }
        todo.splice(..0, causes.iter().map(Cause::hint));
    }
}
