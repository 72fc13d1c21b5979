//! Exported items that only earlier releases need.

#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::{
    FileCache as SeenFiles, MemberObservation as Look, combine_observations as conclude, observe_member as look_at,
};
