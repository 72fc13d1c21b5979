//! Exported items that only earlier releases need.

use crate::knowledge::Knowledge;
use crate::knowledge::log::LogLevel;
use crate::knowledge::release::ReleaseStatus;
use crate::knowledge::rung::Rung;
use crate::units::{Minor, Version, renamed_methods};

renamed_methods! {
    impl LogLevel {
        fn of(line: &str) -> Self => Self::from_line(line);
    }
    impl Knowledge {
        fn ends_v2_content(&self, from: Minor, to: &Version) -> bool => self.path_rejects_v2_content(from, to);
        fn standing(&self, version: &Version) -> ReleaseStatus<'_> => self.release_status(version);
    }
    impl Rung {
        fn borne_by(&self) -> Option<&str> => self.compatibility_option();
    }
}

crate::units::renamed!(super: HazardCure as Cure, ReleaseStatus as ReleaseStanding, RollbackMethod as WayBack, StopTimeout as StopBound);
