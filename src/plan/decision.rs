//! The last step of every planner: the runtime reviews the plan, whichever command has made it.

use super::checks::runtimes::planner;
use super::input::Input;
use super::model::{Plan, Refusal};
use super::prepare_stop::StopConditions;
use super::rollback::Rollback;
use crate::units::MemberName;

/// What a planner returns.
pub(crate) trait Decision: Sized {
    fn plan_mut(&mut self) -> Option<&mut Plan>;

    fn reviewed(mut self, input: &Input<'_>) -> Result<Self, Vec<Refusal>> {
        if let Some(plan) = self.plan_mut() {
            planner(&input.cluster.runtime).review(plan, input.cluster, input.inventory)?;
        }
        Ok(self)
    }
}

impl Decision for Plan {
    fn plan_mut(&mut self) -> Option<&mut Plan> {
        Some(self)
    }
}

impl Decision for Option<Plan> {
    fn plan_mut(&mut self) -> Option<&mut Plan> {
        self.as_mut()
    }
}

impl Decision for Rollback {
    fn plan_mut(&mut self) -> Option<&mut Plan> {
        match self {
            Self::Plan(plan) => Some(plan),
            Self::Nothing(_) | Self::Choices(_) => None,
        }
    }
}

macro_rules! without_plan {
    ($($answer:ty),+) => {
        $(impl Decision for $answer {
            fn plan_mut(&mut self) -> Option<&mut Plan> {
                None
            }
        })+
    };
}

without_plan!((), MemberName, StopConditions, Vec<String>);
