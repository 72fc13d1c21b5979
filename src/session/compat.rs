//! Exported items that only earlier releases need.

use super::base::context::Session;
use super::base::error::{Explanation, SessionError};
use super::commands::clean::{Cleaning, FoundLeftover};
use super::observation::observe::Live;
use crate::units::{MemberName, Minor, renamed_methods};

renamed_methods! {
    impl Session {
        fn approve_of(&self, live: &Live) -> Vec<MemberName> => self.accept_baseline(live);
        fn in_a_hurry(self) -> Self => self.with_short_timeout();
        fn patience(&self) -> String => self.describe_timeouts();
        fn go_until(&mut self, minor: Option<Minor>) => self.stop_at_minor(minor);
    }
    impl Cleaning {
        fn to_go(&self) -> impl Iterator<Item = &FoundLeftover> => self.removable();
    }
    impl SessionError {
        fn told(&self) -> Explanation => self.explain();
    }
}

crate::units::renamed!(super: StoredIds as Shelves);
