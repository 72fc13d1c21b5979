//! Operations on one member on its host, for both systemd units and plain processes.
//!
//! The input is a [`Host`](crate::host::Host), a [`Site`] (the member's location on it) and a request. The output is a
//! typed result, or a [`RuntimeError`] that names the host, the problem and a hint. Each operation is one small
//! idempotent script (`scripts/*.sh`), and takes one round trip where possible, because clients wait during a member's
//! stop, swap and start. Digests and copies are made while the member is still running.
//!
//! This module never decides whether or when to do something, never talks to etcd, never sends SIGKILL, and never
//! replaces a file or directory that it cannot identify.

pub(crate) mod activity;
mod bare;
mod binary;
pub(crate) mod boot;
mod certificates;
mod container;
mod copy_progress;
mod data_aside;
pub(crate) mod data_move;
pub(crate) mod data_patch;
mod data_swap;
pub(crate) mod database_file;
mod definition;
mod error;
mod external;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzzing;
pub(crate) mod hook;
mod image;
pub(crate) mod installation;
mod installer;
pub(crate) mod kubeadm;
mod leftovers;
mod log;
mod marker;
mod member_host;
mod member_runtime;
mod package;
mod peer_port;
mod process;
mod raft_snapshot;
mod response;
pub(crate) mod restart_timer;
mod restore;
mod rollback_point;
mod scripts;
mod service;
mod settings;
pub(crate) mod setup;
mod stage;
mod stateful_set;
mod static_pod;
pub(crate) mod stored_data;
mod systemd;
mod templates;
#[cfg(test)]
mod tests;
pub(crate) mod tools;
mod trial;
mod turn;

pub use binary::{
    COPY_DEADLINE, Keep, PreparedSwap, Swap, SwapBack, SwapState, commit_swap, discard_swap, find_kept, keep_binary,
    prepare_swap, swap_back,
};
pub(crate) use certificates::{
    PemTarget, inspect_key, read_certificate_files, read_certificates, read_key, write_certificates, write_key,
};
pub use copy_progress::CopyProgress;
pub(crate) use data_aside::{Aside, find_retired};
pub use data_aside::{DataState, inspect_data, set_data_aside};
pub use data_swap::{
    DataPaths, Replaced, StagedCopy, mark_replacement, replace_data, stage_rollback_point, unmark_replacement,
};
pub(crate) use database_file::database_is_missing;
pub use error::{Refusal, RuntimeError};
pub(crate) use image::{ImageDownload, download_programs, pull_image};
pub(crate) use installer::Installer;
#[cfg(any(test, feature = "sim"))]
pub(crate) use installer::StageProgress;
pub use leftovers::{leftovers, remove_leftovers};
pub use log::{LOG_DEADLINE, LogCursor, LogLines};
pub(crate) use marker::set_marker;
pub(crate) use member_host::MemberHost;
pub(crate) use member_runtime::{MemberRuntime, RetiredService, member_runtime};
pub(crate) use package::owning_package;
pub(crate) use peer_port::{Listener, PortState};
pub use raft_snapshot::{RaftSnapshot, newest_raft_snapshot};
pub use restore::{RestoreFrom, RestoreRequest, StagedRestore, restore_beside};
pub(crate) use rollback_point::{
    CopyRequest, FLUSH_DEADLINE, RollbackPoint, abandon_points, copy_ahead, copy_data_dir, discard_copy_ahead,
    flush_rollback_point, preload_copy, seal_rollback_point,
};
pub(crate) use service::{
    Death, Digest, Exit, MemberNow, ProcessNow, Room, START_WATCH, StartOutcome, Started, StopOutcome,
};
use settings::discard_settings;
pub use settings::{KeepSettings, SettingsState, place_settings, restore_settings, stage_settings};
pub use stage::{PREFLIGHT_DEADLINE, Preflight, PreflightOutcome, Program, Staged, preflight, stage};
pub(crate) use trial::TrialOutcome;
pub(crate) use turn::{SentTurn, TurnRequest};

pub(crate) use crate::site::{
    CreateSpec, KnownPaths, Leftover, LeftoverKind, Service, Site, Templates, Trial, TrialProgram, layout, member_args,
    staged_path,
};
