//! Decides how much of a member's turn its host is sent at the stop. Each later operation then only reads its response.

use super::member::copy_timeout;
use super::{Performer, rollback_point};
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::error::ExecuteError;
use crate::plan::model::{MemberAction, Operation, TurnOp};
use crate::runtime::{CopyRequest, Room, TurnRequest};
use crate::units::Span;

impl Performer<'_> {
    /// Returns the position of the last operation that the host gets together with this one.
    pub(in crate::execute) fn last_sent_with(&self, operation: Operation<'_>) -> Option<usize> {
        let Operation::Turn(action, TurnOp::Stop { .. }) = operation else { return None };
        let stop = action.operations.iter().position(is_stop)?;
        Some(stop + self.sent_after_stop(action)?.len())
    }

    /// Returns `None` if even the stop is sent alone. A large copy reports its progress, and outlasts any round trip.
    pub(super) fn sent_after_stop<'t>(&self, action: &'t MemberAction) -> Option<&'t [TurnOp]> {
        let is_plain = action.data_move.is_none() && !action.corrects_voters && !rollback_point::is_large(self.plan);
        let takes_turns = self.world.member(&action.member).ok()?.runtime.takes_whole_turns();
        if !is_plain || !takes_turns || !self.plan.has_timer_for(action) {
            return None;
        }
        let later = &action.operations[action.operations.iter().position(is_stop)? + 1..];
        let needs_no_controller = |operation: &&TurnOp| match operation {
            TurnOp::CopyDataDir { .. } | TurnOp::Start { .. } => true,
            TurnOp::SwapBinary => self.prepared.get(&action.member).is_some_and(|swap| !swap.already),
            _ => false,
        };
        Some(&later[..later.iter().take_while(needs_no_controller).count()])
    }

    pub(super) fn turn_request(
        &self,
        action: &MemberAction,
        (timeout, room): (Span, Room),
        observer: &Observer<'_>,
    ) -> Result<TurnRequest<'_>, ExecuteError> {
        let mut request = TurnRequest { stop: (timeout.duration(), room), copy: None, swap: None, start: None };
        for operation in self.sent_after_stop(action).unwrap_or_default() {
            match operation {
                TurnOp::CopyDataDir { size, .. } => {
                    let raft_index = observer.raft_index(&action.member);
                    let copy = CopyRequest { raft_index, ..rollback_point::request(self, action) };
                    request.copy = Some((copy, copy_timeout(*size)));
                }
                TurnOp::SwapBinary => request.swap = self.prepared.get(&action.member),
                TurnOp::Start { timeout } => {
                    request.start = Some(self.world.member(&action.member)?.runtime.start_watch(timeout.duration()));
                }
                _ => {}
            }
        }
        Ok(request)
    }
}

fn is_stop(operation: &TurnOp) -> bool {
    matches!(operation, TurnOp::Stop { .. })
}
