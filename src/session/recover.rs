//! Plans the recovery from a lost quorum.

use crate::journal::{Effect, Entry, Line};
use crate::observe::{Purpose, wal};
use crate::plan::Input;
use crate::plan::membership::recover::{self, Request};
use crate::plan::model::{Kind, MembershipOperation};
use crate::plan::rules::PlanRule;
use crate::session::membership::Scope;
use crate::session::plan::{Live, Planned};
use crate::session::records::{changing_runs, has_succeeded};
use crate::session::releases::get;
use crate::session::{Events, Session, SessionError};
use crate::spec::model::Toggle;
use crate::units::MemberName;

impl Session {
    /// Observes the cluster and the logs of its members, fetches the survivor's release, and plans.
    pub(crate) async fn plan_recovery(
        &self,
        from: Option<MemberName>,
        lost: Vec<MemberName>,
        events: Events<'_>,
    ) -> Result<Planned, SessionError> {
        let mut live = self.observe_in(Purpose::Plan, Scope::Membership, Toggle::Off).await?;
        self.observe_new_members(&mut live.observation, &live.hosts).await;
        let logs = wal::log_ends(&live.observation.inventory, &live.hosts).await;
        let (request, creation) = (Request { from, lost, logs, forced: self.forced_member() }, self.creation());
        let decide = |live: &Live| {
            let (releases, missing_releases) = (&live.found.pins(), &live.found.missing);
            recover::plan(&Input { releases, missing_releases, ..self.input(live, creation) }, &request)
        };
        // Download nothing for a plan that would be refused for other reasons.
        let mut refusals = decide(&live).err().unwrap_or_default();
        refusals.retain(|refusal| !refusal.is(PlanRule::ReleaseAvailable));
        if !refusals.is_empty() {
            return Err(SessionError::Refused(refusals));
        }
        let wanted = recover::wanted_releases(&self.input(&live, creation), &request);
        live.found = get(self, &live, wanted, events).await?;
        let mut plan = decide(&live).map_err(SessionError::Refused)?;
        self.add_test_restore_releases(&mut plan, &mut live, events).await?;
        Ok(Planned { plan, live })
    }

    /// Returns the member whose forced start was attempted, if the latest runs are unfinished recoveries.
    fn forced_member(&self) -> Option<MemberName> {
        let runs = changing_runs(&self.state, &self.cluster.name).ok()?.filter_map(|(_, run)| run.ok());
        let mut unfinished = runs
            .filter(|run| !run.journal.lines.is_empty())
            .take_while(|run| !has_succeeded(run) && run.plan.as_ref().is_ok_and(|plan| plan.kind == Kind::Recover));
        let forced = |line: &Line| match &line.entry {
            Entry::Intent { effect: Effect::Membership { member, operation: MembershipOperation::Force }, .. } => {
                Some(member.clone())
            }
            _ => None,
        };
        unfinished.find_map(|run| run.journal.lines.iter().find_map(forced))
    }
}
