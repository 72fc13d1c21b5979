//! Where a plan shows the pause after the first member.

use crate::plan::model::{FirstMemberHold, Plan, Rung, StepId};
use crate::units::{MemberName, listed};

/// Returns the line about the pause and the step that follows it, if they are in this rung of `stage`.
pub(super) fn pause_line(stage: &Plan, rung: &Rung) -> Option<(StepId, String)> {
    let hold = stage.hold_after.as_ref()?;
    let (first_turn, _) = *stage.turns().first()?;
    let position = rung.steps.iter().position(|step| step.id == first_turn)?;
    match hold {
        FirstMemberHold::Pauses => {
            let next = rung.steps.get(position + 1)?;
            Some((next.id, "the run pauses here, after the first member (hold_after)".to_owned()))
        }
        FirstMemberHold::Continues(paused) => {
            let done: Vec<MemberName> = paused.done.iter().cloned().collect();
            Some((first_turn, format!("run {} paused; this run continues after {}", paused.run, listed(&done))))
        }
    }
}
