//! The names that many files of this module import.

pub(super) use crate::drift::{Check, Input};
pub(super) use crate::facts::survey::{MemberState, Survey, SurveyedMember};
pub(super) use crate::health::{Judged, NotMade, Problem, one};
pub(super) use crate::units::{ClusterName, MemberName, Version};
