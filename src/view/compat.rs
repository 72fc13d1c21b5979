//! Exported items that only earlier releases need.

use crate::units::renamed_methods;
use crate::view::again::Again;
use crate::view::progress::availability::CompletedRungs;
use crate::view::progress::reporter::Reporter;
use crate::view::terminal::page::Style;

renamed_methods! {
    impl Again {
        fn in_words(&self) -> String => self.inline();
        fn told_in(&self, advice: &str) -> String => self.complete_hint(advice);
        fn rest(&self) -> String => self.hidden_options_note();
    }
    impl Reporter {
        fn goes_on_after(&self, completed: CompletedRungs) => self.set_completed_rungs(completed);
    }
    impl Style {
        const fn in_whole_lines(self) -> Self => self.unwrapped();
    }
}

#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::AbortReport as LastWords;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::CompletedRungs as Climbed;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::ProgressFormat as Face;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::ReportInput as ReportOf;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::active_run_text as under_way_text;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::check_log_text as look_text;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::stale_lock_text as left_by_text;
