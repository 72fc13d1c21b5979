//! The names that many files of this module import.

pub(super) use crate::execute::event::Event;
pub(super) use crate::facts::inventory::Inventory;
pub(super) use crate::journal::{Ending, Entry};
pub(super) use crate::plan::model::Plan;
pub(super) use crate::session::observe::Live;
pub(super) use crate::session::{Events, Session, SessionError};
pub(super) use crate::spec::model::{Cluster, Toggle};
pub(super) use crate::units::{ClusterName, Hinted, MemberName, Version};
