//! Decides whether a run pauses before the point of no return, or continues because it already paused there.

use crate::plan::model::{Action, GoesOn, Operation, Plan, Step, StepId};
use crate::plan::path::target::Transition;
use crate::plan::survey::Survey;
use crate::units::{ClusterId, MemberName, Version};

/// A cluster's latest run, which paused at the hold. The member that it paused before must be the only one left.
/// Otherwise members have changed since, and the user has not approved continuing from that state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Held {
    pub run: String,
    cluster_id: Option<ClusterId>,
    member: MemberName,
    from: Version,
    to: Version,
}

impl Held {
    /// Describes a run of `plan` that paused before the given step.
    pub fn from_run(run: &str, plan: &Plan, before: StepId) -> Option<Self> {
        let Action::Member(action) = &plan.step(before)?.action else {
            return None;
        };
        Some(Self {
            run: run.to_owned(),
            cluster_id: plan.basis.cluster_id,
            member: action.member.clone(),
            from: action.from.clone(),
            to: action.to.clone(),
        })
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `from_run`"]
    pub fn of(run: &str, plan: &Plan, before: StepId) -> Option<Self> {
        Self::from_run(run, plan, before)
    }

    fn matches_remaining_member(&self, survey: &Survey<'_>, way: &Transition) -> bool {
        let same_cluster = survey.cluster_id() == self.cluster_id;
        let same_member = way.left.len() == 1 && way.left.contains(&self.member);
        same_cluster && same_member && way.from == self.from && way.to == self.to
    }
}

/// Returns why a run of these steps skips the hold, or `None` if it pauses there.
pub fn skip_reason(held: Option<&Held>, survey: &Survey<'_>, way: &Transition, steps: &[Step]) -> Option<GoesOn> {
    if let Some(held) = held.filter(|held| held.matches_remaining_member(survey, way)) {
        return Some(GoesOn::WasHeld { run: held.run.clone() });
    }
    let stops = |step: &Step| match &step.action {
        Action::Member(action) => action.operations.iter().any(|operation| matches!(operation, Operation::Stop { .. })),
        _ => false,
    };
    // No member has to be stopped, and starting a stopped member needs no approval.
    (!steps.iter().any(stops)).then_some(GoesOn::OnlyStarts)
}
