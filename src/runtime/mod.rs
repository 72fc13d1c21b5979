//! Operations on one member on its host, for both systemd units and plain processes.
//!
//! The input is a [`Host`](crate::host::Host), a [`Site`] (the member's location on it) and a request. The output is a
//! typed result, or a [`RuntimeError`] that names the host, the problem and a hint. Each operation is one small
//! idempotent script (`scripts/*.sh`), and takes one round trip where possible, because clients wait during a member's
//! stop, swap and start. Digests and copies are made while the member is still running.
//!
//! This module never decides whether or when to do something, never talks to etcd, never sends SIGKILL, and never
//! replaces a file or directory that it cannot identify.

mod binary;
mod certificates;
mod container;
mod copy_progress;
mod create;
mod create_spec;
mod database_file;
mod definition;
mod error;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzzing;
mod image;
mod installer;
mod leftovers;
mod log;
mod member_host;
mod member_runtime;
mod move_back;
mod package;
mod peer_port;
mod process;
mod raft_snapshot;
mod readd;
mod replace;
mod response;
mod restore;
mod rollback_point;
mod scripts;
mod service;
mod settings;
mod site;
mod stage;
mod static_pod;
mod systemd;
#[cfg(test)]
mod tests;
mod trial;

pub use binary::{
    COPY_DEADLINE, Keep, Kept, PreparedSwap, Swap, SwapBack, SwapState, SwapTarget, commit_swap, discard_swap,
    find_kept, keep_binary, prepare_swap, swap_back, swap_binary,
};
pub(crate) use certificates::{
    PemTarget, read_certificate_files, read_certificates, read_key, write_certificates, write_key,
};
pub use container::ContainerSite;
pub use copy_progress::CopyProgress;
pub use create::{create, remove_created};
pub use create_spec::{CopiedFile, CopiedService, CreateSpec, UnitTemplate, member_args};
pub(crate) use database_file::database_is_missing;
pub use error::{Refusal, RuntimeError};
pub use image::ImageSite;
pub(crate) use image::{ImageDownload, download_programs, pull_image};
pub(crate) use installer::Installer;
#[cfg(any(test, feature = "sim"))]
pub(crate) use installer::StageProgress;
pub use leftovers::{Leftover, LeftoverKind, Removed, leftovers, remove_leftovers};
pub use log::{LOG_DEADLINE, LogCursor, LogLines, log_cursor, log_lines_since};
pub(crate) use member_host::MemberHost;
pub(crate) use member_runtime::{KnownPaths, Layout, MemberRuntime, RetiredService, layout, member_runtime};
pub(crate) use move_back::{Aside, find_retired};
pub(crate) use package::owning_package;
pub(crate) use peer_port::{Listener, PortState};
pub use raft_snapshot::{RaftSnapshot, newest_raft_snapshot};
pub use readd::{DataState, end_joining, inspect_data, set_data_aside, start_joining};
pub use replace::{
    DataPaths, Replaced, StagedCopy, mark_replacement, replace_data, stage_rollback_point, unmark_replacement,
};
pub use restore::{
    FIRST_LOG, Identity, RestoreFrom, RestoreRequest, StagedRestore, needed as room_for_restore, restore_beside,
};
pub use rollback_point::{
    CopyRequest, FLUSH_DEADLINE, RollbackPoint, abandon_points, copy_data_dir, flush_rollback_point,
    seal_rollback_point,
};
pub(crate) use service::START_WATCH;
pub use service::{
    Death, Digest, Exit, MemberNow, ProcessNow, Room, StartOutcome, Started, StopOutcome, UnitState, is_running, start,
    stop,
};
pub use settings::{KeepSettings, SettingsState, place_settings, restore_settings, stage_settings};
pub use site::{Service, Site, staged_path, store_dir};
pub use stage::{PREFLIGHT_DEADLINE, Preflight, PreflightOutcome, Program, Staged, check_staged, preflight, stage};
pub(crate) use static_pod::render_manifest;
pub use systemd::{Templates, render_unit};
pub(crate) use trial::TrialOutcome;
pub use trial::{Trial, TrialProgram};

#[doc(hidden)]
#[deprecated = "renamed"]
pub use self::{
    DataState as InPlace, StagedCopy as Laid, StagedRestore as LaidReady, abandon_points as give_up_points,
    inspect_data as look_at_data, restore_settings as put_settings_back, stage_rollback_point as lay_ready,
    stage_settings as ready_settings,
};
