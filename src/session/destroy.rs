//! Plans the destruction of a cluster, and records that it is gone.

use crate::plan::Input;
use crate::plan::destroy::{self, Request};
use crate::plan::model::Refusal;
use crate::plan::rules::PlanRule;
use crate::session::plan::{Live, Planned};
use crate::session::releases::get;
use crate::session::{Events, Session, SessionError};
use crate::spec::model::Toggle;

impl Session {
    /// Observes the cluster, fetches the release for the final backup, and plans.
    pub(crate) async fn plan_destroy(&self, skips_backup: bool, events: Events<'_>) -> Result<Planned, SessionError> {
        let mut live = self.observe(Toggle::Off).await?;
        let (request, creation) = (Request { skips_backup, begun: self.begun_destruction() }, self.creation());
        let decide = |live: &Live| {
            let (releases, missing_releases) = (&live.found.pins(), &live.found.missing);
            destroy::plan(&Input { releases, missing_releases, ..self.input(live, creation) }, &request)
        };
        // Download nothing for a plan that takes no backup, or that would be refused for other reasons.
        let mut refusals = match decide(&live) {
            Ok(plan) => return Ok(Planned { plan, live }),
            Err(refusals) => refusals,
        };
        refusals.retain(|refusal| !refusal.is(PlanRule::ReleaseAvailable));
        if !refusals.is_empty() {
            return Err(SessionError::Refused(refusals));
        }
        live.found = get(self, &live, destroy::wanted_releases(&live.observation.inventory), events).await?;
        live.count_hidden_v2_keys().await;
        let mut plan = decide(&live).map_err(SessionError::Refused)?;
        self.add_test_restore_releases(&mut plan, &mut live, events).await?;
        Ok(Planned { plan, live })
    }

    /// Replaces the hints about missing members if an interrupted `destroy` has moved them aside.
    pub(super) fn with_destroy_hint(&self, mut refusals: Vec<Refusal>) -> Vec<Refusal> {
        if self.begun_destruction().is_some() {
            let rules = [PlanRule::MemberFound, PlanRule::MemberHasData, PlanRule::CreatedOnce, PlanRule::HostsEmpty];
            for refusal in refusals.iter_mut().filter(|refusal| rules.iter().any(|rule| refusal.is(*rule))) {
                refusal.fix = "the cluster is partly destroyed. Finish that with `quorate destroy`, then create or \
                               restore it"
                    .to_owned();
            }
        }
        refusals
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
