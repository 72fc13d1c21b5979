//! Plans the destruction of a cluster, and records that it is gone.

use crate::plan::commands::destroy::{self, DestroyOptions, DestroyRequest};
use crate::plan::preconditions::checks::external::HostCommand;
use crate::plan::preconditions::identity::Intent;
use crate::session::base::context::{Events, Session};
use crate::session::base::error::SessionError;
use crate::session::planning::plan::Planned;

impl Session {
    /// Observes the cluster, fetches the release for the final backup, and plans.
    pub(crate) async fn plan_destroy(
        &self,
        options: DestroyOptions,
        events: Events<'_>,
    ) -> Result<Planned, SessionError> {
        self.check_supports(HostCommand::Destroy)?;
        let mut live = self.observe_to(Intent::Change).await?;
        // A copy gets a final backup only if it has others.
        if live.observation.inventory.own_record().is_some_and(|own| own.is_copy()) {
            Box::pin(self.consult_backups(&mut live)).await;
        }
        let former_names = self.baseline().unwrap_or_default().former_names;
        let request = DestroyRequest { options, begun: self.begun_destruction(), former_names };
        let plan = self.decide(&mut live, events, |input, gathered| destroy::decide(input, &request, gathered)).await?;
        Ok(Planned { plan, live })
    }

    /// Allows a new cluster under this name. Call it once no member is left. It has no effect unless `destroy` is the
    /// reason for that, because hosts also look empty if they were reinstalled or the spec has wrong addresses.
    pub(crate) fn forget_destroyed(&self) -> Result<(), SessionError> {
        if self.was_destroyed_last() {
            self.state.unmark_served(&self.cluster.name)?;
        }
        Ok(())
    }
}
