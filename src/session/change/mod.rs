//! The path of every change: approve a plan, execute it, and go on to its later stages.

pub(super) mod apply;
mod clients;
pub(crate) mod frontend;
mod passwords;
mod restore_run;
pub(super) mod run;
mod setup_records;
pub(crate) mod upgrade_path;

pub(super) use apply::Change;
pub(super) use clients::note_former_client_urls;
pub(super) use frontend::{ApplyProgress, Frontend};
pub(super) use run::Executor;
