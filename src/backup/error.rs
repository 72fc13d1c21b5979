//! Backup errors. Each message names the check that failed, and the values on both sides.

use std::path::PathBuf;

use super::log_error::LogError;
use crate::etcd::EtcdError;
use crate::etcd::snapshot::SnapshotFileError;
use crate::host::HostError;
use crate::store::{FolderError, StoreError};
use crate::units::{ClusterId, Fix, Hinted, MemberName, Revision, Version, fix, mention};

#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{}: the backup has v2 keys, so its leased keys cannot be left out", path.display())]
    LeasedKeysInV2 { path: PathBuf },
    #[error(transparent)]
    Etcd(#[from] EtcdError),
    #[error(transparent)]
    Host(#[from] HostError),
    #[error(transparent)]
    SnapshotFile(#[from] SnapshotFileError),
    #[error("{path}: {reason}")]
    File { path: PathBuf, reason: String },
    #[error("{path}: {reason}")]
    Damaged { path: PathBuf, reason: String },
    #[error("nothing more was pruned, because backup {id}, which was to stay, is damaged: {reason}")]
    StayingDamaged { id: String, reason: String },
    #[error("{path} is not a usable etcd snapshot: {reason}")]
    NotASnapshot { path: PathBuf, reason: String },
    #[error("{path}: a backup with that name already exists")]
    AlreadyThere { path: PathBuf },
    #[error("\"{id}\" is not a valid backup name: use letters, digits, '-', '_' and '.'")]
    Id { id: String },
    #[error("the request includes nothing to back up")]
    Nothing,
    #[error("there is no known etcdctl on {host} to take the v2 backup with")]
    NoHostTool { host: String },
    #[error("{member} belongs to cluster {found}, but the backup is for cluster {expected}")]
    AnotherCluster { member: String, found: ClusterId, expected: ClusterId },
    #[error("{member} is at revision {found}, but the backup must include revision {wanted}")]
    TooOld { member: String, found: Revision, wanted: Revision },
    #[error("{program} does not run on this machine: {reason}")]
    CannotRun { program: PathBuf, reason: String },
    #[error("{program} is etcd {found}, but the test restore was planned with {expected}")]
    WrongRelease { program: PathBuf, found: String, expected: Version },
    #[error("`{command}` failed ({status}): {said}")]
    Tool { command: String, status: String, said: String },
    #[error("the restored copy did not start under etcd {version}: {reason}\n{log}")]
    TrialStart { version: Version, reason: String, log: String },
    #[error("the restored copy differs from the live cluster: {what}: restored {restored}, live {live}")]
    Differs { what: &'static str, restored: String, live: String },
    #[error("{source_member} has other data than {majority} and a further member, which agree")]
    Outvoted { source_member: MemberName, majority: MemberName },
    #[error("the restored v2 keys differ from the live ones: {problem}")]
    V2Differs { problem: String },
    #[error("the v2 backup is not usable: {problem}")]
    Archive { problem: String },
    #[error("the restored copy denied access: {said}")]
    AuthInTrial { said: String },
    #[error("there is no backup {which} in {dir}; available: {there}")]
    NoSuch { which: String, dir: PathBuf, there: String },
    #[error("{path}: {reason}")]
    NoPath { path: PathBuf, reason: String },
    #[error("cannot assemble a cluster from the v2 backup: {member} under etcd {version}: {reason}\n{log}")]
    Assembly { member: MemberName, version: Version, reason: String, log: String },
    #[error("gave up after {attempts} attempts: each time, the cluster {meanwhile}")]
    TooBusy { attempts: u32, meanwhile: &'static str },
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("cannot read an age identity from {origin}: {reason}")]
    Identity { origin: String, reason: String },
    #[error("{path} is encrypted to {recipients}, and no age key was given")]
    NoIdentity { path: PathBuf, recipients: String },
    #[error("{path} is not encrypted to any of the given age keys")]
    WrongIdentity { path: PathBuf },
    #[error("cannot write {path}: {reason}")]
    Export { path: PathBuf, reason: String },
    #[error(transparent)]
    Log(#[from] LogError),
}

impl Hinted for BackupError {
    fn fixes(&self) -> Vec<Fix> {
        let fix: Fix = match self {
            Self::Etcd(error) => return error.fixes(),
            Self::Host(error) => return error.fixes(),
            Self::Store(error) => return error.fixes(),
            Self::Log(error) => return error.fixes(),
            Self::LeasedKeysInV2 { path } => fix!(
                "write its snapshot to a file with ",
                mention!("backup", "export", "-out=snapshot.db", path.display()),
                ", and restore that file"
            ),
            Self::Identity { .. } => fix!("use a file that age-keygen wrote, without a passphrase"),
            Self::NoIdentity { .. } => {
                fix!(
                    "pass the private key with -age-key=FILE, or set QUORATE_AGE_IDENTITY_FILE or \
                     QUORATE_AGE_IDENTITY"
                )
            }
            Self::WrongIdentity { .. } => {
                fix!("use the private key of one of the recipients in the backup's manifest.json")
            }
            Self::File { .. } => fix!("check that the backup directory exists, is writable and has enough disk space"),
            Self::Export { .. } => fix!("give -out a new file name, in a writable directory with enough disk space"),
            Self::Damaged { .. } => {
                fix!("use another backup (see ", mention!("backup", "list"), "), and find out what changed this one")
            }
            Self::StayingDamaged { .. } => fix!(
                "find out what changed it, and run ",
                mention!("backup", "verify", "all"),
                ". The next pruning keeps another backup in its place"
            ),
            Self::NotASnapshot { .. } => {
                fix!(
                    "use a file that `etcdctl snapshot save` wrote, or the member/snap/db of a stopped member. It may be \
                     compressed with gzip, zstd or zip"
                )
            }
            Self::NoHostTool { .. } => fix!("stage the release first"),
            Self::TooOld { member, .. } => {
                return vec![fix!("check that {member} follows the leader, then try again")];
            }
            Self::CannotRun { .. } => {
                fix!(
                    "set verify = \"hash\" in the `backup` block (no test restore), or run quorate on the same \
                     platform as the members"
                )
            }
            Self::AuthInTrial { .. } => {
                fix!(
                    "in the `client` block, set the `user` and `password` that were valid when the backup was \
                     taken, or set verify = \"hash\" in the `backup` block (no test restore)"
                )
            }
            Self::NoSuch { .. } => fix!(
                "pass an ID that ",
                mention!("backup", "list"),
                " shows, or the path of a backup directory or snapshot file"
            ),
            Self::NoPath { .. } => fix!("pass a backup ID, or the path of a backup directory or snapshot file"),
            Self::TooBusy { .. } => fix!("try again when it is less busy"),
            _ => return Vec::new(),
        };
        vec![fix]
    }
}

impl From<FolderError> for BackupError {
    fn from(error: FolderError) -> Self {
        match error {
            FolderError::Unreadable { path, reason } | FolderError::File { path, reason, .. } => {
                Self::file(path, &reason)
            }
            FolderError::Bucket(error) => Self::Store(error),
        }
    }
}

impl BackupError {
    /// Converts an error from a restored copy, which has the users from the time of the backup.
    pub(super) fn from_restored_copy(error: EtcdError) -> Self {
        match error {
            EtcdError::Denied { .. } => Self::AuthInTrial { said: error.problem().observed },
            other => Self::Etcd(other),
        }
    }

    pub(crate) fn file(path: impl Into<PathBuf>, error: &std::io::Error) -> Self {
        Self::File { path: path.into(), reason: error.to_string() }
    }

    pub(crate) fn not_a_snapshot(path: impl Into<PathBuf>, reason: &impl std::fmt::Display) -> Self {
        Self::NotASnapshot { path: path.into(), reason: reason.to_string() }
    }

    /// Returns the error for a backup that was once complete.
    pub(super) fn damaged(path: impl Into<PathBuf>, error: &std::io::Error) -> Self {
        Self::Damaged { path: path.into(), reason: error.to_string() }
    }
}
