//! Observes and plans for a membership change, which also involves absent members and members that do not exist yet.

use futures_util::future::join_all;

use crate::observe::{Observation, ObserveOptions, observe_member};
use crate::plan::model::Plan;
use crate::plan::rules::PlanRule;
use crate::plan::{Input, membership};
use crate::session::connect::Hosts;
use crate::session::plan::Live;
use crate::session::releases::get;
use crate::session::{Events, Session, SessionError};
use crate::units::MemberName;

/// Which members an observation covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Present,
    /// Also the absent members.
    Membership,
}

impl Session {
    /// Returns the plan of the membership change. If there is none, narrows `live` to the present members.
    pub(super) async fn plan_membership(
        &self,
        live: &mut Live,
        replace: &[MemberName],
        events: Events<'_>,
    ) -> Result<Option<Plan>, SessionError> {
        let (creation, cut_off) = (self.creation(), self.membership_history().is_interrupted);
        let paused = self.paused_at();
        let held = paused.as_ref();
        let Some(first) = membership::plan(&Input { cut_off, ..self.input(live, creation) }, replace) else {
            self.drop_absent(live);
            return Ok(None);
        };
        self.observe_new_members(&mut live.observation, &live.hosts).await;
        // Download nothing for a plan that would be refused for other reasons.
        let first = membership::plan(&Input { cut_off, ..self.input(live, creation) }, replace).unwrap_or(first);
        let mut refusals = first.err().unwrap_or_default();
        refusals.retain(|refusal| !refusal.is(PlanRule::ReleaseAvailable));
        if !refusals.is_empty() {
            return Err(SessionError::Refused(refusals));
        }
        let wanted = membership::wanted_releases(&Input { cut_off, ..self.input(live, creation) }, replace);
        live.found = get(self, live, wanted, events).await?;
        live.count_hidden_v2_keys().await;
        let pins = live.found.pins();
        let input = Input {
            releases: &pins,
            missing_releases: &live.found.missing,
            cut_off,
            held,
            ..self.input(live, creation)
        };
        let mut plan = membership::plan(&input, replace).transpose().map_err(SessionError::Refused)?;
        if let Some(plan) = &mut plan {
            self.add_test_restore_releases(plan, live, events).await?;
        }
        Ok(plan)
    }

    /// Narrows `live` to the present members.
    pub(super) fn drop_absent(&self, live: &mut Live) {
        live.scope = Scope::Present;
        for absent in &self.cluster.absent {
            live.observation.inventory.members.retain(|view| view.name != absent.name);
            live.observation.clients.remove(&absent.name);
            live.hosts.remove(&absent.name);
        }
    }

    /// Observes the empty hosts of an adopted cluster again. Which paths and certificates matter there, and how to reach
    /// the new member, is known only once the existing members have been observed.
    pub(super) async fn observe_new_members(&self, observation: &mut Observation, hosts: &Hosts) {
        let seen_files = crate::observe::FileCache::default();
        let options: ObserveOptions<'_> =
            self.observe_options(&seen_files, &crate::state::new_id(), crate::spec::model::Toggle::Off);
        let each = self.cluster.members.iter().map(async |new| {
            let cluster = membership::derived_cluster(&self.cluster, &observation.inventory, new, options.knowledge)?;
            Some(observe_member(&cluster, cluster.members.first()?, hosts.get(&new.name)?, &options).await)
        });
        let observed = join_all(each).await;
        for member in observed.into_iter().flatten() {
            let name = member.view.name.clone();
            observation.clients.remove(&name);
            observation.clients.extend(member.client.map(|client| (name.clone(), client)));
            if let Some(view) = observation.inventory.members.iter_mut().find(|view| view.name == name) {
                *view = member.view;
            }
        }
    }
}
