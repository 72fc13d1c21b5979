//! What the state and the store have on record. No member is contacted.

mod baseline;
pub(super) mod history;
mod holds;
pub(super) mod origin;
pub(super) mod parts;
pub(super) mod past_changes;
mod recorder_keys;
pub(super) mod records;
pub(super) mod rehearsals;
mod setup;

pub(super) use origin::{doubts_about, require_signing_key};
pub(super) use parts::{BackupAccess, BackupStore, ClusterHistory, StoreRole};
pub(super) use records::{Records, changing_runs, has_succeeded, kept_backups, needed_runs_of, stored_scope};
pub(super) use rehearsals::Phase;
pub(super) use setup::{StoredSetup, public_setup, stored_setup};
