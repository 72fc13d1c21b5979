//! Opens what a command needs and calls the other modules in order: spec, knowledge, connections, observe, releases,
//! plan, execute.
//!
//! Takes the spec's location and inputs, and returns plans, outcomes, backups or a [`SessionError`]. It makes no
//! decisions of its own, and prints nothing.

mod base;
mod change;
mod commands;
mod observation;
mod planning;
mod stored;

pub(crate) use base::context::{Events, Session, SpecCheck, check_cluster, check_declared, knowledge_of};
pub use base::error::SessionError;
pub(crate) use base::lock_wait;
pub use base::locks::{is_here, run_under_way};
pub use base::rules::{CommandRule, RULES};
pub use change::run::Ran;
pub(crate) use change::{frontend, upgrade_path};
pub use commands::backup::BackupSummary;
pub use commands::clean::{Cleaning, Place};
pub(crate) use commands::export::Exported;
pub(crate) use commands::import::{Imported, import_any};
pub(crate) use commands::import_stateful_set::{NamedSet, import_stateful_set};
pub(crate) use commands::latest::LATEST;
pub(crate) use commands::migrate::Migrated;
pub(crate) use commands::reboot::RebootScope;
pub(crate) use commands::restore::RestoreRequest;
pub(crate) use commands::rollback::{RollbackExtras, RollbackPlanned};
pub(crate) use commands::sources::RestoreOrigin;
pub use commands::stored_ids::StoredIds;
pub(crate) use commands::{
    change_log, fleet, follow, maintain, rehearse, restore_keys, search_changes, state_clusters,
};
pub(crate) use observation::identity;
pub(crate) use planning::certificates::ClientSubject;
pub use planning::plan::Planned;
#[cfg(any(test, feature = "sim"))]
pub(crate) use stored::history::outcome_after;
pub(crate) use stored::origin::doubts_about;
#[cfg(any(test, feature = "sim"))]
pub(crate) use stored::past_changes::changes;
pub use stored::records::{BrokenBackup, Recorded, Records, kept_backups, restored_at, rungs_before, unexpected_lines};
