//! Decides whether a member's change has raised NOSPACE, so that rolling it back and disarming the alarm restores writes.

use crate::execute::engine::can_roll_back;
use crate::execute::gates::{GateObservation, Judgement};
use crate::facts::inventory::{Alarm, MemberFacts};
use crate::health::capacity::{QUOTA_OPTION, has_room_for_any_write};
use crate::knowledge::Knowledge;
use crate::plan::model::{Action, Gate, Step};
use crate::plan::preconditions::checks::quota;
use crate::units::{Bytes, MemberId, MemberName};

/// A member's change that a rollback can undo, in a cluster that had no alarm when it began.
pub struct Change<'a> {
    step: &'a Step,
    pub member: &'a MemberName,
    /// The quota that a rollback gives the member. `None` if its options disable the quota.
    previous_quota: Option<Bytes>,
}

/// A NOSPACE alarm that the member would not have raised without its change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RaisedAlarm {
    pub member_id: MemberId,
    db_size: Bytes,
}

impl<'a> Change<'a> {
    /// `facts_of` returns a member's facts from before the run.
    pub fn of<'f>(
        step: &'a Step,
        facts_of: impl FnOnce(&MemberName) -> Option<&'f MemberFacts>,
        knowledge: &Knowledge,
    ) -> Option<Self> {
        let Action::Member(action) = &step.action else { return None };
        // Only this gate proves that no alarm was active.
        let had_no_alarm = step.before.iter().any(|gate| matches!(gate, Gate::AllHealthy { .. }));
        let is_undone_in_place = can_roll_back(action) && action.readd.is_none() && action.data_move.is_none();
        if !had_no_alarm || !is_undone_in_place || !knowledge.has_flag(QUOTA_OPTION, &action.from) {
            return None;
        }
        let previous_quota = quota::at_next_start(facts_of(&action.member)?, &action.from, knowledge);
        Some(Self { step, member: &action.member, previous_quota })
    }

    /// Returns the member's NOSPACE alarm, unless its database is too large for the previous quota as well.
    pub fn raised_alarm(&self, observation: &GateObservation) -> Option<RaisedAlarm> {
        let own = observation.facts(self.member)?;
        let db_size = own.db_size?;
        let is_active = alarms(observation).any(|alarm| is_no_space_of(own.member_id, alarm));
        let had_room = self.previous_quota.is_none_or(|quota| has_room_for_any_write(db_size, quota));
        (is_active && had_room).then_some(RaisedAlarm { member_id: own.member_id, db_size })
    }

    /// Returns whether NOSPACE is active, and the member cannot yet be asked whether the alarm is its own.
    pub fn may_have_alarm(&self, observation: &GateObservation) -> bool {
        observation.facts(self.member).is_none() && alarms(observation).any(|alarm| alarm.kind == Alarm::NO_SPACE)
    }

    /// Returns the failure of the step, if that alarm is the only one. It blames only this member, although the alarm makes
    /// all members report themselves unhealthy.
    pub fn failure(&self, observation: &GateObservation) -> Option<Judgement> {
        let RaisedAlarm { member_id, db_size } = self.raised_alarm(observation)?;
        if !alarms(observation).all(|alarm| is_no_space_of(member_id, alarm)) {
            return None;
        }
        let member = self.member;
        let previous = match self.previous_quota {
            Some(quota) => format!("its previous quota of {quota}"),
            None => "its previous options".to_owned(),
        };
        let mut judgement = Judgement { cluster_version: observation.cluster_version(), ..Judgement::default() };
        judgement.blame(
            member,
            format!(
                "the change made {member} raise NOSPACE, which stops all writes. Its {QUOTA_OPTION} is now too small \
                 for its database of {db_size} and the clients' writes, which had room under {previous}"
            ),
        );
        judgement.unwell.clone_from(&judgement.culprits);
        Some(judgement)
    }

    /// Returns the gates that must pass before the member is stopped again: those of its first stop, apart from the alarm.
    pub fn gates_for_rollback(&self) -> Vec<Gate> {
        let tolerant = |gate: &Gate| match *gate {
            Gate::AllHealthy { within } => Gate::AllServe { within },
            _ => gate.clone(),
        };
        self.step.before.iter().map(tolerant).collect()
    }
}

fn alarms(observation: &GateObservation) -> impl Iterator<Item = &Alarm> {
    observation.responding().flat_map(|(_, facts)| &facts.alarms)
}

fn is_no_space_of(member: MemberId, alarm: &Alarm) -> bool {
    alarm.member == member && alarm.kind == Alarm::NO_SPACE
}
