//! The names that many files of this module import.

pub(super) use crate::facts::inventory::{EtcdFacts, HostFacts, Inventory, MemberFacts, MemberView};
pub(super) use crate::facts::settings::SettingsChange;
pub(super) use crate::facts::survey::{MemberState, Survey, SurveyedMember};
pub(super) use crate::knowledge::{Feature, Knowledge};
pub(super) use crate::plan::draft::{Draft, Projected};
pub(super) use crate::plan::estimate;
pub(super) use crate::plan::findings::{Finding, Findings};
pub(super) use crate::plan::input::Input;
pub(super) use crate::plan::model::{Action, BinaryChange, Gate, Kind, Plan, Refusal, ReleasePin, Step, Undo};
pub(super) use crate::plan::rules::PlanRule;
pub(super) use crate::plan::transition::Transition;
pub(super) use crate::plan::{releases, transition};
pub(super) use crate::spec::model::{Cluster, SettingsPolicy, Toggle};
pub(super) use crate::units::{Bytes, MemberName, Minor, Sha256, Span, Version};
