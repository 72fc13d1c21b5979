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

pub(crate) use base::context::{Events, Session, check_declared, knowledge_of};
pub use base::error::SessionError;
pub(crate) use base::locks::{LockFor, LockWait};
pub use base::locks::{is_here, run_under_way};
pub use base::rules::{CommandRule, RULES};
pub(crate) use change::apply::Change;
pub use change::run::Ran;
pub(crate) use change::{frontend, upgrade_path};
pub use commands::backup::BackupSummary;
pub(crate) use commands::backup::{BackupFor, take_backup};
pub use commands::clean::{Cleaning, Place};
pub(crate) use commands::export::{Exported, export};
pub(crate) use commands::import::{Imported, NamedSet, import_any, import_stateful_set};
pub(crate) use commands::latest::{LATEST, find_latest};
pub(crate) use commands::migrate::Migrated;
pub(crate) use commands::reboot::{RebootScope, plan_reboot};
pub(crate) use commands::restore::{RestoreRequest, restore_cluster};
pub(crate) use commands::rollback::{RollbackPlanned, plan_rollback};
pub(crate) use commands::sources::RestoreOrigin;
pub use commands::stored_ids::StoredIds;
pub(crate) use commands::{
    change_log, clean, copy, destroy, doctor, drift, fleet, follow, maintain, missing_parts, prepare_stop, recover,
    refresh, rehearse, restore_keys, search_changes, state_clusters, unlisted,
};
pub(crate) use observation::identity;
pub(crate) use observation::observer::{Existence, Observer};
pub(crate) use planning::certificates::{ClientSubject, issue_client};
pub use planning::plan::Planned;
pub(crate) use planning::plan::check_declares;
pub(crate) use planning::planner::{Caller, Planner};
pub(crate) use planning::spec_check::{SpecCheck, where_saved_stops};
pub(crate) use stored::origin::doubts_about;
pub(crate) use stored::parts::{BackupAccess, BackupStore, ClusterHistory};
#[cfg(any(test, feature = "sim"))]
pub(crate) use stored::past_changes::changes;
pub use stored::records::{BrokenBackup, Recorded, Records, kept_backups, restored_at, rungs_before, unexpected_lines};
