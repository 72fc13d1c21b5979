//! The parameters of the actions that reclaim database space.

use serde::{Deserialize, Serialize};

use crate::plan::model::{HandOver, Role};
use crate::units::{Bytes, MemberName, Span};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DefragAction {
    pub member: MemberName,
    pub role: Role,
    /// How leadership moves away first. `None` in a cluster of one.
    pub hand_over: Option<HandOver>,
    /// The size of the database file at planning time.
    pub db_size: Bytes,
    /// The part of it that holds data, if the version reports that.
    pub in_use: Option<Bytes>,
    /// The timeout for the defragmentation.
    pub within: Span,
}
