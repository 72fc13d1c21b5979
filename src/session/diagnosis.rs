//! Gives refused plans and failed runs the advice of the diagnosis.

use time::OffsetDateTime;

use crate::diagnosis::{self, Cause};
use crate::observe::Purpose;
use crate::session::prelude::*;

impl Session {
    pub(super) fn diagnose(&self, inventory: &Inventory) -> Vec<Cause> {
        diagnosis::diagnose(&diagnosis::Input {
            cluster: &self.cluster,
            inventory: &inventory.only(|name| !self.is_absent(name)),
            knowledge: &self.modules.knowledge,
            last_seen: &self.baseline().map(|baseline| baseline.last_seen()).unwrap_or_default(),
            now: OffsetDateTime::now_utc(),
        })
    }

    /// For commands that need a healthy cluster. One that repairs it knows better what stands in its own way.
    pub(super) fn with_diagnosis(&self, mut error: SessionError, live: &Live) -> SessionError {
        if let SessionError::Refused(refusals) = &mut error {
            diagnosis::advise_refusals(&self.diagnose(&live.observation.inventory), refusals);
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
