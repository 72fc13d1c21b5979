//! Exported items that only earlier releases need.

#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::FileCache as SeenFiles;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::MemberObservation as Look;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::combine_observations as conclude;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::observe_member as look_at;
