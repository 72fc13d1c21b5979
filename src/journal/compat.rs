//! Exported items that only earlier releases need.

use crate::journal::{Effect, Entry};
use crate::units::renamed_methods;

renamed_methods! {
    impl Entry {
        fn is_kept_at_once(&self) -> bool => self.needs_sync();
    }
    impl Effect {
        fn may_be_left_off(&self) -> bool => self.can_be_abandoned();
    }
}

crate::units::renamed!(super: stop_signal as asked_to_stop_by);
