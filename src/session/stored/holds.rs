//! Reads, sets and clears the pauses and reservations that postpone maintenance.

use super::parts::ClusterHistory;
use crate::facts::holds::{Hold, Pause, Reservation, ReservedProcess};
use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::session::base::{SessionError, controller};
use crate::state::MaintenanceRecord;
use crate::units::{MemberName, Span, Timestamp};

impl ClusterHistory<'_> {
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

    /// Like [`Self::stored_holds`], without a reservation whose member is back. Under the lock, that one is deleted.
    pub(in crate::session) fn current_holds(&self, inventory: &Inventory) -> Result<Vec<Hold>, SessionError> {
        let survey = Survey::from_inventory(inventory);
        let mut holds = self.stored_holds()?;
        let before = holds.len();
        holds.retain(|hold| !matches!(hold, Hold::Reservation(reservation) if reservation.is_fulfilled(&survey)));
        if holds.len() < before && self.lock.is_some() {
            self.state.delete_record(&self.cluster.name, MaintenanceRecord::Reservation)?;
        }
        Ok(holds)
    }

    /// Requires the lock, under which the caller has found no other reservation.
    pub(in crate::session) fn reserve(
        &self,
        member: &MemberName,
        duration: Span,
        process: Option<ReservedProcess>,
    ) -> Result<Reservation, SessionError> {
        let until = Timestamp::now() + duration.duration();
        let reservation = Reservation { member: member.clone(), who: controller().who, until, process };
        self.lock.ok_or(SessionError::NotLocked)?.check()?;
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
}
