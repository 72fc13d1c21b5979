//! Plans a rolling restart or a defragmentation.

use crate::plan::Input;
use crate::plan::maintenance::{self, Job};
use crate::plan::rules::PlanRule;
use crate::session::plan::{Live, Planned};
use crate::session::releases::get;
use crate::session::{Events, Session, SessionError};

impl Session {
    /// Observes the cluster, fetches the running release, and plans the job.
    pub(crate) async fn plan_maintenance(&self, job: Job, events: Events<'_>) -> Result<Planned, SessionError> {
        let mut live = self.observe(self.cluster.rollout.compare_hashes).await?;
        let creation = self.creation();
        let decide = |live: &Live| {
            let (releases, missing_releases) = (&live.found.pins(), &live.found.missing);
            maintenance::plan(&Input { releases, missing_releases, ..self.input(live, creation) }, job)
        };
        // Download nothing for a plan that would be refused for other reasons.
        let mut refusals = decide(&live).err().unwrap_or_default();
        refusals.retain(|refusal| !refusal.is(PlanRule::ReleaseAvailable));
        if !refusals.is_empty() {
            return Err(SessionError::Refused(refusals));
        }
        live.found = get(self, &live, maintenance::wanted_releases(&live.observation.inventory), events).await?;
        live.count_hidden_v2_keys().await;
        let mut plan = decide(&live).map_err(SessionError::Refused)?;
        self.add_test_restore_releases(&mut plan, &mut live, events).await?;
        Ok(Planned { plan: self.with_adjusted_estimates(plan), live })
    }
}
