//! Exported items that only earlier releases need.

use crate::drift::Drift;
use crate::drift::baseline::Baseline;
use crate::drift::status::Status;
use crate::health::catalogue::Check;
use crate::units::renamed_methods;

renamed_methods! {
    impl Baseline {
        fn knows_of(&self, run: &str) -> bool => self.is_after_run(run);
    }
    impl Check {
        fn that_may_be_ignored() -> impl Iterator<Item = &'static str> => Self::ignorable_names();
        const fn may_pass(self) -> bool => self.may_be_transient();
    }
    impl Drift {
        fn is_blind(&self) -> bool => self.no_host_reached();
    }
    impl Status {
        fn is_well(&self) -> bool => self.is_healthy();
        fn is_blind(&self) -> bool => self.no_host_reached();
    }
}

crate::units::renamed!(super: Baseline as AsLeft, CheckResult as Made);
