//! Checks what must hold after a controller has vanished or lost its link.

use crate::hosts::Slot;
use crate::quorate::Ran;
use crate::spec::Presence;
use crate::steps::{Cut, Signal};
use crate::walk::Walk;
use crate::{Checked, FailureKind, shell};

/// A minute, and time for a busy machine.
const SECONDS_TO_COME_BACK: u64 = 90;

impl Walk<'_> {
    /// Returns the members that must outlast an absent controller. With faults, a run may have reasons to leave one down.
    pub fn members_to_outlast(&self, command: &str, cut: Option<Cut>) -> Vec<Slot> {
        if command != "apply" || self.faults > 0 || !cut.is_some_and(|cut| cut.signal.is_absence()) {
            return Vec::new();
        }
        let stays = |slot: &Slot| self.spec.members[slot.index()].presence == Presence::Present;
        Slot::all().filter(stays).filter(|slot| self.client.healthy_endpoint(*slot).is_some()).collect()
    }

    pub fn check_absence(&self, members: &[Slot], ran: &Ran) -> Checked {
        if members.is_empty() || ran.says("downtime") {
            return Ok(());
        }
        if ran.signal == Some(Signal::LoseLink) && !ran.succeeded() {
            return Err(FailureKind::LeftDown.because("a run has not waited out its lost link"));
        }
        if ran.signal != Some(Signal::Vanish) {
            return Ok(());
        }
        let is_down = |slot: &&Slot| self.is_member(**slot) && self.client.healthy_endpoint(**slot).is_none();
        shell::retry(SECONDS_TO_COME_BACK, || members.iter().find(is_down).map_or(Ok(()), Err))
            .map_err(|slot| FailureKind::LeftDown.because(format!("{slot} stays down without its controller")))
    }

    /// Returns `false` for a member that a run has removed in order to add it again.
    fn is_member(&self, slot: Slot) -> bool {
        let listed = Slot::all().find_map(|other| self.client.member_list(other));
        listed.is_none_or(|listed| listed.iter().any(|member| member.name == slot.to_string()))
    }
}
