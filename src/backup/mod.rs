//! Takes a backup of one cluster, verifies it, stores it, and prunes older ones. For a restore, it opens a stored
//! backup or a plain snapshot file and determines what it contains.
//!
//! The input is a [`Request`]: an open host and an etcd client for the source member, what to back up, and where the
//! tools are. The output is a directory `DIR/ID` on the controller with `snapshot.db` and/or `v2.tar.gz`, and a
//! `manifest.json` that records what was taken and which checks were made. The directory gets its final name only after
//! all checks have passed, so a failure or crash leaves nothing that could be mistaken for a backup. A
//! `Repository` adds buckets, compression, encryption and signatures.
//!
//! The comparisons are valid while the cluster accepts writes: the v3 key space is compared at one revision, and the v2
//! key space by the rules of [`v2_compare`]. This module never stops, changes or restores the cluster itself.
//!
//! On 3.0 to 3.2, a v2 backup also needs the v3 snapshot. `etcdctl backup` omits `member/snap/db`, and 3.1.17+ and 3.2
//! panic if they find a `.snap` without a db ("recovering backend from snapshot error"; observed with 3.1.20 and 3.2.32
//! after 10,000 entries, with and without v3 keys). With the db of a v3 snapshot taken after that `.snap` was written,
//! both start and have all v2 and v3 keys.

mod error;
mod formats;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzzing;
pub(crate) mod log;
mod log_error;
mod origin;
mod pruning;
mod rename;
mod repository;
mod restoring;
mod stores;
mod taking;
#[cfg(test)]
mod tests;

pub use error::BackupError;
pub(crate) use formats::directory::PartDir;
pub use formats::directory::remove_orphan;
pub(crate) use formats::identities::Identities;
pub(crate) use formats::kept_file::KeptFile;
pub use formats::listing::find;
#[cfg(test)]
pub use formats::listing::list;
pub(crate) use formats::manifest::snapshot_in;
pub use formats::manifest::{Listing, Manifest, StoredBackup, has_manifest};
pub(crate) use formats::opened::{BackupFile, Opened, PlainCopy};
#[cfg(any(test, feature = "sim"))]
pub use formats::pack::Packed;
pub(crate) use formats::rebuilt::error as database_error;
pub use formats::removed::removed_members;
pub(crate) use formats::scope::{BackupScope, Owner};
pub(crate) use formats::signing::load_signing_key;
pub use formats::surplus::Pruning;
pub(crate) use formats::trust::RecorderKeys;
pub(crate) use formats::trust::Trust;
pub(crate) use formats::{retention, saved_keys, undo_points};
pub(crate) use origin::Sifted;
pub(crate) use pruning::why_not_counted;
pub(crate) use rename::rename;
pub(crate) use repository::{Occasion, PendingBackup, Repository};
pub use restoring::assemble::{Assembled, Assembly, assemble};
pub(crate) use restoring::draft::{DataFiles, copy_database, lone_cluster, test_start};
pub(crate) use restoring::examine::{ExamineBy, Examined, ExaminedV3, examine};
pub(crate) use restoring::export::{export, export_files};
pub(crate) use restoring::key_scan::scan_keys;
pub(crate) use restoring::open::open_path;
pub use restoring::packed_set;
pub(crate) use restoring::shrink::{Shrunk, fit_quota};
pub(crate) use restoring::snapshot_file::{open_unverified, verify_file};
pub(crate) use restoring::unleased::without_leased_keys;
pub(crate) use stores::branch_store::BranchStore;
pub use taking::relay::relay_if_asked;
pub(crate) use taking::request::Purpose;
pub use taking::request::{Progress, Request, Source, Tools, TrialListens, V2Part, V3Compare, V3Part};
pub(crate) use taking::stopped::{LeftDatabase, StoppedRequest};
pub(crate) use taking::v2::LeftV2Log;
pub use taking::v2_compare;
pub(crate) use taking::v3_compare::LiveMember;
pub(crate) use taking::witnesses::MemberHashes;
