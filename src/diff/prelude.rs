//! The names that many files of this module import.

pub(super) use crate::facts::inventory::{Inventory, MemberFacts};
pub(super) use crate::facts::survey::{MemberState, Survey, SurveyedMember};
pub(super) use crate::health::{Judged, NotMade, Problem, one};
pub(super) use crate::knowledge::Knowledge;
pub(super) use crate::spec::model::{Cluster, SettingsPolicy};
pub(super) use crate::units::{MemberName, Version};
