//! Execute: performs a plan, step by step. It decides nothing, except to stop, and to roll a member back as the plan
//! says.
//!
//! [`engine::Engine`] is a state machine without I/O: (plan, journal so far) -> the next directive. The journal's
//! entries are its only input, so every start is a resume. A thin driver performs the directive: it writes the intent,
//! acts, judges gates on fresh observations, writes what came of it, and tells the view.

pub mod availability;
mod by_hand;
pub(crate) mod clock;
mod compare;
mod compare_keys;
mod downgrade;
pub(crate) mod driver;
mod effects;
pub mod engine;
pub(crate) mod environment;
mod error;
pub mod event;
mod first_write;
pub mod gates;
mod live;
pub mod locks;
mod logs;
mod looks;
pub mod member;
mod outstanding;
mod put_back;
mod raft_snapshots;
mod readd;
mod repair;
pub(crate) mod replace;
mod restore;
mod settings;
mod take_backup;
#[cfg(test)]
mod tests;
mod v2_keys;
pub mod wait;
pub mod world;

pub use crate::journal;
pub use driver::StopSignal;
pub use effects::NONE_CAME_UP;
pub use error::ExecuteError;
pub use live::{Controller, execute};
