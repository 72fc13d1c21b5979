//! The names that many files of this module import.

pub(super) use crate::execute::event::Event;
pub(super) use crate::journal::{Effect, EffectResult, Entry, Line};
pub(super) use crate::plan::model::{Action, Plan, StepId};
pub(super) use crate::units::escape::escape;
pub(super) use crate::units::{MemberName, Version};
pub(super) use crate::view::again::Again;
pub(super) use crate::view::output::Output;
pub(super) use crate::view::progress::summary::RunSummary;
pub(super) use crate::view::terminal::page::{Page, Style, Tone, cell};
pub(super) use crate::view::terminal::words::{count, grouped};
