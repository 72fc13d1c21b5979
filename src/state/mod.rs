//! The state that quorate keeps on the controller between runs: plans, journals, backups and downloads.
//!
//! By default it is a directory (mode 0700) next to the spec. Files have mode 0600 and are replaced atomically, except
//! that journals are appended and fsynced line by line. A shared state keeps the records and locks in an object
//! store, and only downloads and temporary files in the directory. Both reach their files through a `Folder`.

mod clusters;
mod format_1;
mod holder;
mod journal_file;
mod local;
mod lock;
mod maintenance;
mod migrate;
pub(crate) mod plan_file;
mod runs;
mod scratch;
mod shared;
mod store;

#[cfg(any(test, feature = "fuzz"))]
pub use journal_file::ReadBack;
#[cfg(any(test, feature = "fuzz"))]
pub use journal_file::read_journal;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

pub use holder::Holder;
pub use journal_file::JournalFile;
pub use lock::{LockSeen, StateLock};
pub(crate) use maintenance::MaintenanceRecord;
pub use runs::{RunHead, StoredRun, ids_in};
pub(crate) use runs::{final_backup_id, run_of_backup, second_backup_id};
pub(crate) use scratch::{is_in_use as is_scratch_in_use, remove_all as remove_scratch};

use self::local::LocalStore;
use self::shared::{SharedJournal, SharedStore};
use self::store::RunStore;
use crate::atomic_file::{self, WriteMode};
use crate::git_ignore;
use crate::plan::model::Plan;
use crate::spec::model::{SharedState, ToolSettings};
use crate::store::{Bucket, Folder, FolderError, StoreError, create_private_dir};
use crate::units::{Bytes, ClusterName, Fix, Hinted, Timestamp, fix, quorate};

const ID_SECOND: &str = "%Y%m%dT%H%M%SZ";

#[derive(Debug, thiserror::Error)]
pub enum StateError {
    #[error("{path}: {action}: {reason}")]
    Io { path: PathBuf, action: &'static str, reason: io::Error, fix: &'static str },
    #[error("{path}:{line}: {reason}")]
    Journal { path: PathBuf, line: u64, reason: String },
    #[error("{}: run {id:?} does not exist", dir.display())]
    NoRun { id: String, dir: PathBuf },
    #[error(
        "{}: the state is locked: {}",
        path.display(),
        holder.as_ref().map_or_else(|| "holder not yet known".to_owned(), ToString::to_string)
    )]
    Locked { path: PathBuf, holder: Option<Box<Holder>> },
    #[error(
        "{}: the state was locked from another machine and never released: {holder}",
        path.display()
    )]
    LockedElsewhere { path: PathBuf, holder: Box<Holder> },
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("{}: the state is locked: {holder}", path.display())]
    Leased { path: PathBuf, holder: Box<Holder>, expires_in: u64 },
    #[error(
        "{}: lost the lock on the state: {}",
        path.display(),
        to.as_ref().map_or_else(|| "it expired or was removed".to_owned(), |to| format!("it is now held by {to}"))
    )]
    LockLost { path: PathBuf, to: Option<Box<Holder>> },
    #[error("{}: the store does not honor {header}, so its locks would not keep two runs apart", path.display())]
    ConditionsIgnored { path: PathBuf, header: &'static str },
    #[error(
        "{} has {runs} {} of this cluster that {} lacks",
        dir.display(),
        if *runs == 1 { "run" } else { "runs" },
        shared.display()
    )]
    NotMigrated { dir: PathBuf, runs: usize, shared: PathBuf },
}

impl Hinted for StateError {
    fn fixes(&self) -> Vec<Fix> {
        let fix: Fix = match self {
            Self::Io { fix, .. } => Fix::from(*fix),
            Self::Journal { .. } => {
                fix!("leave the file as it is for investigation; run ", quorate!("plan"), " to see what to do next")
            }
            Self::NoRun { .. } => fix!("run ", quorate!("runs"), " to list the runs"),
            Self::Locked { .. } => {
                fix!(
                    "wait for that command to finish (-lock-timeout=10m does), or stop it safely with Ctrl-C; \
                     the lock is released when it exits, even after kill -9"
                )
            }
            Self::LockedElsewhere { .. } => {
                fix!(
                    "check on that machine whether the process is still running; if it is not, run ",
                    quorate!("unlock")
                )
            }
            Self::Store(error) => return error.fixes(),
            Self::Leased { expires_in, .. } => {
                return vec![fix!(
                    "wait for that command to finish (-lock-timeout=10m does). If it was killed, its lock \
                     expires within {expires_in} s, or run ",
                    quorate!("unlock")
                )];
            }
            Self::LockLost { .. } => fix!("run the command again"),
            Self::ConditionsIgnored { .. } => {
                fix!(
                    "use a store with conditional writes (If-None-Match and If-Match), or upgrade this one. It \
                     can still hold backups"
                )
            }
            Self::NotMigrated { .. } => {
                fix!("run ", quorate!("state", "migrate"), " to copy the local state to the store")
            }
        };
        vec![fix]
    }
}

impl From<FolderError> for StateError {
    fn from(error: FolderError) -> Self {
        match error {
            FolderError::Unreadable { path, reason } => Self::io(&path, "cannot be read")(match reason.kind() {
                io::ErrorKind::InvalidInput => io::Error::other("not a regular file"),
                io::ErrorKind::FileTooLarge => reason.kind().into(),
                _ => reason,
            }),
            FolderError::File { path, action, reason } => Self::io(&path, action)(reason),
            FolderError::Bucket(error) => Self::Store(error),
        }
    }
}

impl StateError {
    /// Returns whether a run can no longer prove that it holds the lock, although it can still journal locally.
    pub(crate) fn is_lost_lock(&self) -> bool {
        matches!(self, Self::Store(_) | Self::LockLost { .. })
    }

    /// Returns whether another command holds the lock.
    pub(crate) fn is_locked(&self) -> bool {
        matches!(self, Self::Locked { .. } | Self::LockedElsewhere { .. } | Self::Leased { .. })
    }

    fn io(path: &Path, action: &'static str) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |reason| Self::Io {
            path,
            action,
            reason,
            fix: "make the state directory writable, with free disk space; quorate makes no change that it cannot \
                 record",
        }
    }
}

const CACHE: &str = "cache";
/// The folder with the rehearsals of each cluster.
pub(crate) const REHEARSALS: &str = "rehearsals";
/// What the key of a baseline has before and after the cluster's name.
const BASELINE: (&str, &str) = ("as-left-", ".json");
const SEEN_FILES: &str = "seen-files.json";
/// The read limit for an object.
const MAX_OBJECT_BYTES: Bytes = Bytes::mebi(64);

/// The read limit for a cached file. An entry takes about 250 bytes, and a host has at most 48.
const MAX_CACHE_FILE_BYTES: Bytes = Bytes::mebi(4);

/// The state of all clusters, or of one.
#[derive(Debug, Clone)]
pub struct State {
    dir: PathBuf,
    /// The directory, which a shared state also has.
    local: LocalStore,
    files: Arc<dyn Folder>,
    store: Arc<dyn RunStore>,
    /// The cluster whose lock this state uses.
    cluster: Option<ClusterName>,
}

/// The directory of one run.
#[derive(Debug)]
pub struct Run {
    pub id: String,
    pub dir: PathBuf,
    shared: Option<SharedJournal>,
}

impl State {
    /// Returns the state in a directory. The directory is created on the first write, so read-only commands need no
    /// write access.
    pub fn at(dir: &Path) -> Self {
        Self::new(dir, None)
    }

    /// Returns the state that a spec declares. Nothing is read or contacted yet.
    pub(crate) fn from_settings(settings: &ToolSettings) -> Self {
        Self::new(&settings.state_dir, settings.shared_state.as_ref())
    }

    pub(crate) fn new(dir: &Path, shared: Option<&SharedState>) -> Self {
        let local = LocalStore::at(dir);
        let (files, store): (Arc<dyn Folder>, Arc<dyn RunStore>) = match shared {
            Some(shared) => (Arc::new(Bucket::at(&shared.location)), Arc::new(SharedStore::new(shared, dir))),
            None => (Arc::new(local.files.clone()), Arc::new(local.clone())),
        };
        Self { dir: dir.to_owned(), local, files, store, cluster: None }
    }

    /// Returns the state with one cluster's own lock and scratch directory, so that other clusters can be changed at
    /// the same time.
    pub(crate) fn for_cluster(&self, cluster: &ClusterName) -> Self {
        Self { store: self.store.for_cluster(cluster), cluster: Some(cluster.clone()), ..self.clone() }
    }

    /// Like [`Self::for_cluster`], except that the only one of `declared` clusters locks a whole local state.
    pub(crate) fn for_one_of(self, cluster: &ClusterName, declared: usize) -> Self {
        if declared > 1 || self.is_shared() { self.for_cluster(cluster) } else { self }
    }

    pub(crate) fn is_shared(&self) -> bool {
        !self.files.is_local()
    }

    /// Returns whether a directory is a local state, as opposed to missing or the local part of a shared one.
    pub(crate) fn is_local_in(dir: &Path) -> bool {
        dir.is_dir() && !dir.join(shared::LOCAL_FOLDER).exists()
    }

    /// Returns the directory or URL that holds the records.
    pub(crate) fn location(&self) -> PathBuf {
        self.files.path()
    }

    /// Reads an object, or returns `None` if it does not exist. A key is a relative path.
    pub(crate) fn get_object(&self, key: &str) -> Result<Option<Vec<u8>>, StateError> {
        Ok(self.files.read(key, MAX_OBJECT_BYTES)?)
    }

    /// Replaces an object atomically. This needs no lock.
    pub(crate) fn put_object(&self, key: &str, bytes: &[u8]) -> Result<(), StateError> {
        if !self.is_shared() {
            // The folder would create the directory too, but not hide it from git.
            make_private_dir(self.dir.join(key).parent().unwrap_or(&self.dir))?;
        }
        Ok(self.files.write(key, bytes.to_vec())?)
    }

    pub(crate) fn delete_object(&self, key: &str) -> Result<(), StateError> {
        Ok(self.files.remove(key)?)
    }

    /// Returns the keys of all objects below a folder, sorted.
    pub(crate) fn list_objects(&self, folder: &str) -> Result<Vec<String>, StateError> {
        let folder = folder.trim_end_matches('/');
        let keys = self.files.child(folder).files()?.into_keys().map(|key| format!("{folder}/{key}"));
        // A hidden file may be the unfinished part of another.
        Ok(keys.filter(|key| !key[folder.len()..].contains("/.")).collect())
    }

    /// Returns the directory on this machine.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the directory for downloaded releases, which may not exist.
    pub fn cache_dir(&self) -> PathBuf {
        self.dir.join(CACHE)
    }

    /// Like [`Self::cache_dir`], but creates the directory if needed.
    pub fn make_cache_dir(&self) -> Result<PathBuf, StateError> {
        self.private(CACHE)
    }

    /// Returns what earlier observations cached about files on the hosts. Empty if it cannot be read.
    pub fn seen_files(&self) -> Vec<u8> {
        let local = self.local.read_cached(&self.seen_files_name());
        if !local.is_empty() || !self.is_shared() {
            return local;
        }
        // A job with a fresh directory would otherwise read every binary again.
        self.files.read(&self.seen_files_name(), MAX_CACHE_FILE_BYTES).ok().flatten().unwrap_or_default()
    }

    /// The cache is keyed by member name, which other clusters use too.
    fn seen_files_name(&self) -> String {
        self.cluster.as_ref().map_or_else(|| SEEN_FILES.to_owned(), |cluster| format!("seen-files-{cluster}.json"))
    }

    /// Saves the file cache for the next observation. Losing it only costs time, and concurrent writes are safe.
    pub fn save_seen_files(&self, text: &[u8]) {
        self.local.write_cached(&self.seen_files_name(), text);
        if self.is_shared()
            && let Err(error) = self.put_object(&self.seen_files_name(), text)
        {
            tracing::debug!(%error, "cannot share the file cache");
        }
    }

    /// Returns a cluster's drift baseline: its members' startup options as last approved. Empty if it cannot be read.
    pub fn baseline(&self, cluster: &ClusterName) -> Vec<u8> {
        self.store.read_baseline(&baseline_key(cluster))
    }

    /// Saves a cluster's drift baseline.
    pub fn save_baseline(&self, cluster: &ClusterName, text: &[u8]) {
        self.store.write_baseline(&baseline_key(cluster), text);
    }

    /// Returns the path of the key with which this machine signs change logs. It is never in a bucket.
    pub(crate) fn recorder_key_path(&self) -> Result<PathBuf, StateError> {
        Ok(self.private("keys")?.join("recorder"))
    }

    /// Returns the directory for short-lived SSH sockets. The code that connects creates it.
    pub fn socket_dir(&self) -> PathBuf {
        self.dir.join("sockets")
    }

    /// Returns the directory for temporary files. It is removed when this process ends, even by a kill.
    pub fn scratch_dir(&self) -> Result<PathBuf, StateError> {
        let parent = self.private("scratch")?;
        scratch::own_dir(&parent).map_err(StateError::io(&parent, "cannot be written"))
    }

    /// Returns the directory for files that have no name, or that the next command needs.
    pub fn lasting_scratch_dir(&self) -> Result<PathBuf, StateError> {
        self.private(&self.cluster.as_ref().map_or_else(|| "scratch".to_owned(), |name| format!("scratch/{name}")))
    }

    /// Returns the directory that holds the data directories built from v2 backups, until they are installed on their
    /// hosts.
    pub fn restores_dir(&self, cluster: &ClusterName) -> Result<PathBuf, StateError> {
        Ok(self.private("restores")?.join(cluster.as_str()))
    }

    /// Starts a run by creating its directory and saving the plan in it.
    #[cfg(test)]
    pub fn begin_run(&self, plan: &Plan) -> Result<Run, StateError> {
        self.begin_run_as(&self.next_run_id()?, plan)
    }

    /// Returns an ID that sorts after all stored runs, even if two runs start in the same millisecond or the clock went
    /// backward. The order matters because the latest run determines which backup a rollback uses.
    pub fn next_run_id(&self) -> Result<String, StateError> {
        let now = Timestamp::now();
        let last = self.run_ids()?.iter().filter_map(|id| time_of_id(id)).max();
        let after = last.map(Timestamp::next_millisecond);
        Ok(id_of(after.map_or(now, |after| now.max(after))))
    }

    /// Like [`Self::begin_run`], with an ID that was allocated earlier so that the run's locks can name it.
    pub fn begin_run_as(&self, id: &str, plan: &Plan) -> Result<Run, StateError> {
        let text = serde_json::to_vec_pretty(plan).map_err(|error| StateError::Io {
            path: self.location().join(runs::run_key(id, runs::PLAN)),
            action: "cannot be written",
            reason: io::Error::other(error),
            fix: "report this bug: a plan always serializes",
        })?;
        self.store.begin_run(id, &RunHead { cluster: plan.cluster.clone(), kind: plan.kind }, &text)
    }

    fn private(&self, name: &str) -> Result<PathBuf, StateError> {
        if self.is_shared() {
            make_private_dir(&self.dir.join(shared::LOCAL_FOLDER))?;
        }
        let dir = self.dir.join(name);
        make_private_dir(&dir)?;
        Ok(dir)
    }
}

impl Run {
    pub fn journal(&self) -> Result<JournalFile, StateError> {
        Ok(JournalFile::create(&self.dir.join(runs::JOURNAL))?.shared_through(self.shared.clone()))
    }
}

fn baseline_key(cluster: &ClusterName) -> String {
    format!("{}{cluster}{}", BASELINE.0, BASELINE.1)
}

/// Returns an ID that sorts by creation time, to the millisecond.
pub fn new_id() -> String {
    id_of(Timestamp::now())
}

/// Formats a readable timestamp, followed by eight hexadecimal digits: three for the millisecond and five random ones.
fn id_of(now: Timestamp) -> String {
    let stamp = now.utc().strftime(ID_SECOND);
    let mut random = [0u8; 4];
    // Without system randomness, the process ID still distinguishes two IDs from the same millisecond.
    if getrandom::fill(&mut random).is_err() {
        random = std::process::id().to_be_bytes();
    }
    let random = u32::from_be_bytes(random) & 0xf_ffff;
    format!("{stamp}-{:03x}{random:05x}", now.utc().millisecond())
}

/// Parses the time of an ID from [`id_of`]. If the three digits are not milliseconds, the result is up to four seconds
/// late.
fn time_of_id(id: &str) -> Option<Timestamp> {
    let (stamp, digits) = id.split_once('-')?;
    let second = Timestamp::from_utc(jiff::civil::DateTime::strptime(ID_SECOND, stamp).ok()?);
    let millisecond = u64::from_str_radix(digits.get(..3)?, 16).ok()?;
    Some(second + Duration::from_millis(millisecond))
}

pub(crate) fn make_private_dir(dir: &Path) -> Result<(), StateError> {
    private_dir(dir).map_err(StateError::io(dir, "cannot be created"))
}

/// A directory that the user has made may hold other files too, so only what is created here is hidden from git.
fn private_dir(dir: &Path) -> io::Result<()> {
    let topmost_new = dir.ancestors().take_while(|dir| !dir.as_os_str().is_empty() && !dir.exists()).last();
    create_private_dir(dir)?;
    let is_default = |dir: &&Path| dir.parent().is_some_and(|spec| crate::spec::default_state_dir(spec) == *dir);
    let own = dir.ancestors().find(is_default).or(topmost_new.filter(|new| !git_ignore::is_hidden(new)));
    if let Some(Err(error)) = own.map(git_ignore::hide_dir) {
        tracing::debug!(%error, "cannot write .gitignore");
    }
    Ok(())
}

/// Writes a file atomically, with mode 0600.
pub fn write_private(path: &Path, content: &[u8]) -> Result<(), StateError> {
    atomic_file::write(path, content, WriteMode::Private).map_err(StateError::io(path, "cannot be written"))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::units::timestamp::time;

    #[test]
    fn an_id_shows_its_second_and_sorts_by_millisecond() {
        let at = |millisecond| id_of(time("2026-11-30T21:23:55Z") + Duration::from_millis(millisecond));
        assert!(at(0).starts_with("20261130T212355Z-000"));
        assert!(at(9) < at(10) && at(99) < at(100) && at(999) < at(1000));
        assert_eq!(time_of_id(&at(999)), Some(time("2026-11-30T21:23:55.999Z")));
    }

    #[test]
    fn run_ids_stay_ordered_when_the_clock_goes_backward() {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        let plan = crate::view::testing::fixtures::upgrade();
        // An ID in the format without milliseconds, from a clock that was years ahead.
        state.begin_run_as("20991231T235959Z-ffffffff", &plan).unwrap();
        let started: Vec<String> = (0..20).map(|_| state.begin_run(&plan).unwrap().id).collect();
        let mut ids = state.run_ids().unwrap();
        assert_eq!(ids.remove(0), "20991231T235959Z-ffffffff");
        assert_eq!(ids, started);
        ids.dedup();
        assert_eq!(ids.len(), 20);
    }

    #[test]
    fn foreign_directory_names_do_not_block_the_next_run() {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        for name in ["zzz", "zzz-1", "99999999T999999Z-00000000", "99991231T235959Z-fff00000", "20260101T000000Z-", "-"]
        {
            fs::create_dir_all(dir.path().join("runs").join(name)).unwrap();
            state.next_run_id().unwrap();
        }
    }

    #[test]
    fn a_run_never_reuses_the_directory_of_another() {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        let plan = crate::view::testing::fixtures::upgrade();
        let run = state.begin_run_as("r1", &plan).unwrap();
        assert!(matches!(state.begin_run_as("r1", &plan), Err(StateError::Io { .. })));
        assert_eq!(state.run(&run.id).unwrap().plan, Ok(plan));
    }

    #[test]
    fn the_file_cache_is_written_atomically() {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        assert_eq!(state.seen_files(), b"");
        state.save_seen_files(b"one");
        state.save_seen_files(b"two");
        assert_eq!(state.seen_files(), b"two");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
        State::at(&dir.path().join(SEEN_FILES).join("not a directory")).save_seen_files(b"lost");
    }

    #[test]
    fn state_is_private() {
        use std::os::unix::fs::PermissionsExt as _;
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(&dir.path().join("state"));
        assert_eq!((state.run_ids().unwrap().len(), state.dir().exists()), (0, false), "reading creates nothing");
        let cache = state.make_cache_dir().unwrap();
        assert_eq!(fs::metadata(cache).unwrap().permissions().mode() & 0o777, 0o700);
        let file = dir.path().join("x.json");
        write_private(&file, b"{}").unwrap();
        assert_eq!(fs::metadata(file).unwrap().permissions().mode() & 0o777, 0o600);
    }
}
