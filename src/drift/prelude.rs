//! The names that many files of this module import.

pub(super) use crate::drift::judge::{FindingText, Judged, one};
pub(super) use crate::drift::{Check, Input};
pub(super) use crate::plan::survey::{MemberState, Survey, SurveyedMember};
pub(super) use crate::units::{ClusterName, MemberName, Version};
