//! What every planner is given, and what it builds its result with.

pub mod basis;
pub(crate) mod cures;
pub(super) mod draft;
pub(crate) mod estimate;
pub(crate) mod findings;
pub(super) mod hold;
pub(super) mod input;
pub mod layout;
pub(crate) mod managed_files;
pub(crate) mod releases;
pub(crate) mod transition;
