//! Exported items that only earlier releases need.

use crate::plan::base::hold::Held;
use crate::plan::model::{Plan, StepId};
use crate::units::renamed_methods;

renamed_methods! {
    impl Held {
        fn of(run: &str, plan: &Plan, before: StepId) -> Option<Self> => Self::from_run(run, plan, before);
    }
}

crate::units::renamed!(super: InvalidSetting as Slip);

/// Saves and loads plans.
pub mod file {
    pub use crate::state::plan_file::*;
}

#[doc(hidden)]
pub mod replacing {
    pub use crate::plan::preconditions::data_swap::*;
}
