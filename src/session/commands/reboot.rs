//! Gathers what the planner of a reboot needs.

use crate::erased::{CollectMap as _, join_all};
use crate::plan::commands::reboot::{self, Boots, RebootRequest, Turn};
use crate::plan::model::Plan;
use crate::plan::preconditions::checks::external::HostCommand;
use crate::plan::steps::first_member;
use crate::runtime::boot;
use crate::session::base::context::{Events, Session};
use crate::session::base::error::SessionError;
use crate::session::observation::observe::Live;
use crate::session::planning::plan::Planned;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RebootScope {
    AllHosts,
    IfRequired,
    /// Like `IfRequired`, for `maintain`.
    Unattended,
}

impl Session {
    /// Returns `None` if no host asks for a reboot.
    pub(crate) async fn plan_reboot(
        &self,
        scope: RebootScope,
        events: Events<'_>,
    ) -> Result<Option<Planned>, SessionError> {
        self.check_supports(HostCommand::Reboot)?;
        let mut live = self.observe(self.cluster.rollout.compare_hashes).await?;
        let boots = self.observe_boots(&live).await;
        let plan = self.decide_reboot(&mut live, &boots, scope, events).await;
        let plan = plan.map_err(|error| self.with_diagnosis(error, &live))?;
        let Some(mut plan) = plan else { return Ok(None) };
        first_member::attach(&mut plan, self.unfinished_pass());
        self.add_pending_work(&mut plan, &live);
        Ok(Some(Planned { plan: self.with_adjusted_estimates(plan), live }))
    }

    pub(in crate::session) async fn decide_reboot(
        &self,
        live: &mut Live,
        boots: &Boots,
        scope: RebootScope,
        events: Events<'_>,
    ) -> Result<Option<Plan>, SessionError> {
        let is_unattended = scope == RebootScope::Unattended;
        // `maintain` has finished what earlier runs owe in a run of its own.
        let earlier = if is_unattended { Vec::new() } else { self.unfinished_reboots()? };
        let request =
            RebootRequest { if_required: scope != RebootScope::AllHosts, boots, earlier: &earlier, neighbors: &[] };
        let mut rebooted = boots.clone();
        rebooted.retain(|name, _| request.turn(name) == Turn::Reboot);
        let neighbors = &Box::pin(self.open_neighbors(live, &rebooted, is_unattended)).await?;
        let request = RebootRequest { neighbors, ..request };
        self.decide(live, events, |input, gathered| reboot::decide(input, &request, gathered)).await
    }

    /// Leaves out the hosts that could not be observed.
    pub(in crate::session) async fn observe_boots(&self, live: &Live) -> Boots {
        let each = live.observation.inventory.members.iter().map(async |view| {
            let host = live.hosts.get(&view.name)?.as_ref().ok()?;
            let facts = boot::check(host, &self.cluster.runtime_of(&view.name), view.host.known()?).await;
            Some((view.name.clone(), facts.map_err(|error| error.to_string())))
        });
        join_all(each).await.into_iter().flatten().collect_map()
    }
}
