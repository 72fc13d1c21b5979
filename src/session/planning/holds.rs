//! Reads, sets and clears the pauses and reservations that postpone maintenance.

use crate::erased::try_join_all;
use crate::execute::ExecuteError;
use crate::facts::holds::{Hold, Pause, Reservation};
use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::plan::commands::pending_work;
use crate::plan::model::Plan;
use crate::plan::preconditions::checks::restart::doubt_about_next_start;
use crate::runtime::activity;
use crate::session::base::context::Session;
use crate::session::base::error::SessionError;
use crate::session::base::locks::controller;
use crate::session::observation::observe::Live;
use crate::state::MaintenanceRecord;
use crate::units::{MemberName, Span, Timestamp};

impl Session {
    /// Replaces an earlier pause of the same member, or of the cluster. It takes no lock, so that it works during a run.
    pub(crate) fn pause(
        &self,
        member: Option<MemberName>,
        reason: &str,
        duration: Option<Span>,
    ) -> Result<Pause, SessionError> {
        self.state.check_migrated(&self.cluster.name)?;
        let since = Timestamp::now();
        let until = duration.map(|duration| since + duration.duration());
        let pause = Pause { member, reason: reason.to_owned(), who: controller().who, since, until };
        self.state.write_record(&self.cluster.name, MaintenanceRecord::Pause(pause.member.as_ref()), &pause)?;
        Ok(pause)
    }

    pub(crate) fn resume(&self, member: Option<&MemberName>) -> Result<(), SessionError> {
        Ok(self.state.delete_record(&self.cluster.name, MaintenanceRecord::Pause(member))?)
    }

    /// Returns the pauses and the reservation in the state.
    pub(crate) fn stored_holds(&self) -> Result<Vec<Hold>, SessionError> {
        Ok(self.state.holds(&self.cluster.name)?)
    }

    /// Requires the lock, under which the caller has found no other reservation.
    pub(in crate::session) fn reserve(&self, member: &MemberName, duration: Span) -> Result<Reservation, SessionError> {
        let until = Timestamp::now() + duration.duration();
        let reservation = Reservation { member: member.clone(), who: controller().who, until };
        self.lock.as_ref().ok_or(SessionError::NotLocked)?.check()?;
        self.state.write_record(&self.cluster.name, MaintenanceRecord::Reservation, &reservation)?;
        Ok(reservation)
    }

    /// Ends the reservation if it is this member's. Requires the lock.
    pub(crate) fn release(&self, member: &MemberName) -> Result<(), SessionError> {
        let is_own = |hold: &Hold| matches!(hold, Hold::Reservation(reservation) if reservation.member == *member);
        if self.stored_holds()?.iter().any(is_own) {
            self.state.delete_record(&self.cluster.name, MaintenanceRecord::Reservation)?;
        }
        Ok(())
    }

    /// Returns the holds in the state and on the hosts.
    pub(in crate::session) async fn observe_holds(&self, live: &Live) -> Result<Vec<Hold>, SessionError> {
        let inventory = &live.observation.inventory;
        let mut holds = self.stored_holds()?;
        holds.extend(inventory.pause_files());
        let lookups = inventory.members.iter().filter_map(|view| {
            let host = live.hosts.get(&view.name)?.as_ref().ok()?;
            Some(activity::data_user(host, &view.name, view.host.known()?))
        });
        let data_users = try_join_all(lookups).await.map_err(ExecuteError::from)?;
        holds.extend(data_users.into_iter().flatten());
        Ok(holds)
    }

    /// Returns the members whose next start would use a unit or options that no person has accepted.
    pub(in crate::session) fn edited_members(&self, inventory: &Inventory) -> Vec<MemberName> {
        let baseline = self.baseline().unwrap_or_default();
        let survey = Survey::from_inventory(inventory);
        let edited = survey
            .members
            .iter()
            .filter(|member| baseline.has_pending_edit(member, &self.drift, &self.modules.knowledge));
        edited.map(|member| member.view.name.clone()).collect()
    }

    /// Returns why another cluster's `maintain` must not reboot the host of this member.
    pub(in crate::session) async fn objection_to_reboot(
        &self,
        live: &Live,
        name: &MemberName,
    ) -> Result<Option<String>, SessionError> {
        let inventory = &live.observation.inventory;
        let hold = self.observe_holds(live).await?.iter().find(|hold| hold.covers(name)).map(Hold::to_string);
        let doubt = Survey::from_inventory(inventory).member(name).and_then(doubt_about_next_start);
        let is_edited = self.edited_members(inventory).contains(name);
        Ok(hold
            .or(doubt)
            .or_else(|| is_edited.then(|| "its unit may have been edited since the last apply".to_owned())))
    }

    /// Makes a plan that disrupts members heed the reservation, and finish the turns that earlier runs have left.
    pub(in crate::session) fn add_pending_work(&self, plan: &mut Plan, live: &Live) {
        // Most plans of a fleet are empty, and then only a hook could be owed.
        if plan.is_empty() && self.cluster.hooks.is_empty() {
            return;
        }
        let holds = self.stored_holds().unwrap_or_default();
        let owed = self.owed().unwrap_or_default().unwrap_or_default();
        pending_work::add(plan, &self.plain_input(&live.observation.inventory), &holds, &owed);
    }
}
