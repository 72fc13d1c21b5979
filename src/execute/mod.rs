//! Executes a plan step by step. The executor makes no decisions, except to stop, or to roll back a member as the plan
//! specifies.
//!
//! [`engine::Engine`] is a state machine without I/O that maps the plan and the journal so far to the next directive.
//! Journal entries are its only input, so starting and resuming are the same. A thin driver performs each directive: it
//! journals the intent, acts, evaluates gates on fresh observations, journals the outcome, and reports to the view.

mod auth;
pub mod availability;
pub(crate) mod clock;
mod compare;
mod compare_keys;
mod compat;
pub(crate) mod data_swap;
mod defrag;
mod downgrade;
pub(crate) mod driver;
mod effects;
pub mod engine;
pub(crate) mod environment;
mod error;
pub mod event;
mod first_write;
pub mod gates;
mod heartbeat;
mod live;
pub mod locks;
mod log_watch;
mod logs;
mod manual_recovery;
pub mod member;
mod membership;
mod nudge;
mod observer;
mod peer_ports;
mod pending;
mod raft_snapshots;
mod repair;
mod restore;
pub(crate) mod restore_keys;
mod rollback;
mod rollback_point;
mod settings;
mod stale_voters;
mod take_backup;
#[cfg(test)]
mod tests;
mod tools;
mod v2_keys;
mod votes;
pub mod wait;
pub mod world;

pub use driver::StopSignal;
pub use effects::NONE_CAME_UP;
pub use error::ExecuteError;
pub use live::Controller;
pub use live::execute;
pub(crate) use live::prepare_stop::prepare_stop;
pub(crate) use live::signing::sign;
pub(crate) use live::veto::ask_hooks;

pub use crate::journal;
