//! The names that many files of this module import.

pub(super) use crate::etcd::EtcdError;
pub(super) use crate::execute::ExecuteError;
pub(super) use crate::execute::effects::{Performed, Performer, done, skipped};
pub(super) use crate::execute::environment::Environment;
pub(super) use crate::execute::event::Event;
pub(super) use crate::execute::gates::GateObservation;
pub(super) use crate::execute::observer::Observer;
pub(super) use crate::journal::{Detail, EffectResult};
pub(super) use crate::plan::model::{Action, Gate, MemberAction, Plan, Step, StepId};
pub(super) use crate::units::{Bytes, Hinted, MemberId, MemberName, Version};
