//! State: what quorate keeps on the controller between runs: runs with their plan and journal, backups, downloads.
//!
//! A folder (0700) beside the spec. Files are 0600, written whole and renamed, or, for a journal, appended and fsynced
//! line by line. This room stores and reads back; it knows nothing of what the lines mean to a run.

mod holder;
mod journal_file;
mod lock;
mod runs;

use std::fs;
use std::io::{self, Read as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use time::format_description::BorrowedFormatItem;
use time::macros::format_description;
use time::{OffsetDateTime, PrimitiveDateTime};

pub use holder::Holder;
pub use journal_file::{JournalFile, ReadBack, read_journal};
pub use lock::{LockSeen, StateLock};
pub use runs::{RunHead, StoredRun, ids_in};

use crate::atomic_file::{self, Kind};
use crate::plan::model::Plan;
use crate::units::{ClusterName, Hinted};

/// How ids and names of folders say a second.
const ID_SECOND: &[BorrowedFormatItem<'_>] = format_description!("[year][month][day]T[hour][minute][second]Z");

#[derive(Debug, thiserror::Error)]
pub enum StateError {
    #[error("{path}: {action}: {reason}")]
    Io { path: PathBuf, action: &'static str, reason: io::Error, fix: &'static str },
    #[error("{path}:{line}: {reason}")]
    Journal { path: PathBuf, line: u64, reason: String },
    #[error("{}: there is no run {id:?}", dir.display())]
    NoRun { id: String, dir: PathBuf },
    #[error(
        "{}: the state is in use: {}",
        path.display(),
        holder.as_ref().map_or_else(|| "by whom is not known yet".to_owned(), ToString::to_string)
    )]
    Locked { path: PathBuf, holder: Option<Box<Holder>> },
    #[error(
        "{}: the state was in use on another machine, and nobody there has given it back: {holder}",
        path.display()
    )]
    LockedElsewhere { path: PathBuf, holder: Box<Holder> },
}

impl Hinted for StateError {
    fn hints(&self) -> Vec<String> {
        let hint: &str = match self {
            Self::Io { fix, .. } => fix,
            Self::Journal { .. } => {
                "leave the file as it is for whoever looks into it; what is to be done next shows `quorate plan`"
            }
            Self::NoRun { .. } => "see which there are: `quorate runs`",
            Self::Locked { .. } => {
                "wait until that has ended, or end it there (Ctrl-C brings it to a safe end); \
         the lock goes with its holder, also after kill -9"
            }
            Self::LockedElsewhere { .. } => {
                "whether that still \
         goes on cannot be seen from here: look there; if it does not, take its record away: `quorate unlock`"
            }
        };
        vec![hint.to_owned()]
    }
}

impl StateError {
    fn io(path: &Path, action: &'static str) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |reason| Self::Io {
            path,
            action,
            reason,
            fix: "make the state directory writable, with room on its disk; nothing is done that cannot be recorded",
        }
    }
}

const CACHE: &str = "cache";
const SEEN_FILES: &str = "seen-files.json";
/// Before the name of a cluster.
const AS_LEFT: &str = "as-left-";

/// Most bytes of it: a file takes some 250, and there are at most 48 a host.
const MOST_NOTED: u64 = 4 * 1024 * 1024;

/// The state directory.
#[derive(Debug, Clone)]
pub struct State {
    dir: PathBuf,
}

/// One run's folder.
#[derive(Debug)]
pub struct Run {
    pub id: String,
    pub dir: PathBuf,
}

impl State {
    /// The state in a folder. What has to be kept makes the folder: who only looks can do so where nothing can be written.
    pub fn at(dir: &Path) -> Self {
        Self { dir: dir.to_owned() }
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Where downloaded releases are kept; it need not be there.
    pub fn cache_dir(&self) -> PathBuf {
        self.dir.join(CACHE)
    }

    /// The same, made where it is not there.
    pub fn make_cache_dir(&self) -> Result<PathBuf, StateError> {
        self.private(CACHE)
    }

    /// What the looks before have read of files on hosts, as they left it; nothing where that cannot be read.
    pub fn seen_files(&self) -> Vec<u8> {
        self.noted(SEEN_FILES)
    }

    /// For the next look. To lose it costs time, nothing else; several commands may do this at once.
    pub fn keep_seen_files(&self, text: &[u8]) {
        self.note(SEEN_FILES, text);
    }

    /// What the members of a cluster were started with when somebody last approved of it; nothing where that cannot be read.
    pub fn as_left(&self, cluster: &ClusterName) -> Vec<u8> {
        self.noted(&format!("{AS_LEFT}{cluster}.json"))
    }

    /// For the looks for drift.
    pub fn keep_as_left(&self, cluster: &ClusterName, text: &[u8]) {
        self.note(&format!("{AS_LEFT}{cluster}.json"), text);
    }

    fn noted(&self, name: &str) -> Vec<u8> {
        let read = fs::File::open(self.dir.join(name)).and_then(|file| {
            let mut text = Vec::new();
            file.take(MOST_NOTED).read_to_end(&mut text).map(|_| text)
        });
        read.unwrap_or_default()
    }

    /// Whole or not at all. Who only looks may do so where nothing can be written.
    fn note(&self, name: &str, text: &[u8]) {
        let keep = || -> io::Result<()> {
            private_dir(&self.dir)?;
            atomic_file::write(&self.dir.join(name), text, Kind::Cache)
        };
        if let Err(error) = keep() {
            tracing::debug!(%error, name, "a note is not kept");
        }
    }

    /// Where the sockets of SSH connections are: short-lived. Who connects makes it.
    pub fn socket_dir(&self) -> PathBuf {
        self.dir.join("sockets")
    }

    /// Where trial restores run: emptied after each.
    pub fn scratch_dir(&self) -> Result<PathBuf, StateError> {
        self.private("scratch")
    }

    /// Where data directories that are made of v2 backups wait until they are in place on their hosts.
    pub fn restores_dir(&self, cluster: &ClusterName) -> Result<PathBuf, StateError> {
        Ok(self.private("restores")?.join(cluster.as_str()))
    }

    /// Begins a run: its folder, with the plan in it.
    pub fn begin_run(&self, plan: &Plan) -> Result<Run, StateError> {
        self.begin_run_as(&self.next_run_id()?, plan)
    }

    /// An id for the next run. It sorts behind those of all runs that are kept here, also where two begin within one
    /// millisecond or the clock went back: what the last run was decides on which backup is the way back.
    pub fn next_run_id(&self) -> Result<String, StateError> {
        let now = OffsetDateTime::now_utc();
        let last = self.run_ids()?.iter().filter_map(|id| time_of_id(id)).max();
        let after = last.and_then(|last| last.checked_add(time::Duration::milliseconds(1)));
        Ok(id_of(after.map_or(now, |after| now.max(after))))
    }

    /// The same, under an id that was made before: the locks of a run name it.
    pub fn begin_run_as(&self, id: &str, plan: &Plan) -> Result<Run, StateError> {
        let id = id.to_owned();
        let dir = self.private("runs")?.join(&id);
        fs::DirBuilder::new().mode(0o700).create(&dir).map_err(StateError::io(&dir, "cannot be created"))?;
        let text = serde_json::to_vec_pretty(plan).map_err(|error| StateError::Io {
            path: dir.join("plan.json"),
            action: "cannot be written",
            reason: io::Error::other(error),
            fix: "report this: a plan always serializes",
        })?;
        write_private(&dir.join("plan.json"), &text)?;
        sync_names(&self.dir.join("runs")).map_err(StateError::io(&dir, "cannot be put on the disk"))?;
        Ok(Run { id, dir })
    }

    fn private(&self, name: &str) -> Result<PathBuf, StateError> {
        let dir = self.dir.join(name);
        make_private_dir(&dir)?;
        Ok(dir)
    }
}

impl Run {
    pub fn journal(&self) -> Result<JournalFile, StateError> {
        JournalFile::create(&self.dir.join("journal.jsonl"))
    }
}

/// An id that sorts by the time at which it was made, to the millisecond.
pub fn new_id() -> String {
    id_of(OffsetDateTime::now_utc())
}

/// The second for people, then eight hexadecimal digits: three of the millisecond, five that are random.
fn id_of(now: OffsetDateTime) -> String {
    let stamp = now.format(ID_SECOND).unwrap_or_else(|_| now.unix_timestamp().to_string());
    let mut random = [0u8; 4];
    // Without randomness from the system the process id still tells two of one millisecond apart.
    if getrandom::fill(&mut random).is_err() {
        random = std::process::id().to_be_bytes();
    }
    let random = u32::from_be_bytes(random) & 0xf_ffff;
    format!("{stamp}-{:03x}{random:05x}", now.millisecond())
}

/// The time of an id, as [`id_of`] writes it. Where those three digits say something else it is up to four seconds late.
fn time_of_id(id: &str) -> Option<OffsetDateTime> {
    let (stamp, digits) = id.split_once('-')?;
    let second = PrimitiveDateTime::parse(stamp, ID_SECOND).ok()?.assume_utc();
    let millisecond = i64::from_str_radix(digits.get(..3)?, 16).ok()?;
    second.checked_add(time::Duration::milliseconds(millisecond))
}

/// Now, as people and other programs read it.
pub fn timestamp() -> String {
    stamp_of(OffsetDateTime::now_utc())
}

/// A moment in UTC, always with three digits of a second, so that columns stay where they are.
pub fn stamp_of(now: OffsetDateTime) -> String {
    now.format(format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:3]Z"))
        .unwrap_or_else(|_| now.unix_timestamp().to_string())
}

pub(crate) fn make_private_dir(dir: &Path) -> Result<(), StateError> {
    private_dir(dir).map_err(StateError::io(dir, "cannot be created"))
}

fn private_dir(dir: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

/// Writes a file whole, 0600, by way of a part file and a rename.
pub fn write_private(path: &Path, content: &[u8]) -> Result<(), StateError> {
    atomic_file::write(path, content, Kind::Private).map_err(StateError::io(path, "cannot be written"))
}

/// Puts the names in a folder on the disk: after a loss of power, a file that is there and has no name is lost.
fn sync_names(dir: &Path) -> io::Result<()> {
    fs::File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_says_its_second_and_sorts_by_its_millisecond() {
        let at = |millisecond| {
            id_of(time::macros::datetime!(2026-11-30 21:23:55 UTC) + time::Duration::milliseconds(millisecond))
        };
        assert!(at(0).starts_with("20261130T212355Z-000"));
        assert!(at(9) < at(10) && at(99) < at(100) && at(999) < at(1000));
        assert_eq!(time_of_id(&at(999)), Some(time::macros::datetime!(2026-11-30 21:23:55.999 UTC)));
    }

    #[test]
    fn runs_follow_each_other_by_their_ids_also_when_the_clock_goes_back() {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        let plan = crate::view::testing::fixtures::upgrade();
        // One from a time when the clock went ahead by years, of the format without milliseconds.
        state.begin_run_as("20991231T235959Z-ffffffff", &plan).unwrap();
        let begun: Vec<String> = (0..20).map(|_| state.begin_run(&plan).unwrap().id).collect();
        let mut ids = state.run_ids().unwrap();
        assert_eq!(ids.remove(0), "20991231T235959Z-ffffffff");
        assert_eq!(ids, begun);
        ids.dedup();
        assert_eq!(ids.len(), 20);
    }

    #[test]
    fn names_that_are_no_ids_of_ours_do_not_stop_the_next_run() {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        for name in ["zzz", "zzz-1", "99999999T999999Z-00000000", "99991231T235959Z-fff00000", "20260101T000000Z-", "-"]
        {
            std::fs::create_dir_all(dir.path().join("runs").join(name)).unwrap();
            state.next_run_id().unwrap();
        }
    }

    #[test]
    fn a_run_is_never_begun_in_the_folder_of_another() {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        let plan = crate::view::testing::fixtures::upgrade();
        let run = state.begin_run_as("r1", &plan).unwrap();
        assert!(matches!(state.begin_run_as("r1", &plan), Err(StateError::Io { .. })));
        assert_eq!(state.run(&run.id).unwrap().plan, Ok(plan));
    }

    #[test]
    fn what_looks_keep_is_whole_or_not_there() {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(dir.path());
        assert_eq!(state.seen_files(), b"");
        state.keep_seen_files(b"one");
        state.keep_seen_files(b"two");
        assert_eq!(state.seen_files(), b"two");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
        State::at(&dir.path().join(SEEN_FILES).join("no folder")).keep_seen_files(b"lost");
    }

    #[test]
    fn state_is_private() {
        use std::os::unix::fs::PermissionsExt as _;
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(&dir.path().join("state"));
        assert_eq!((state.run_ids().unwrap().len(), state.dir().exists()), (0, false), "who only looks makes nothing");
        let cache = state.make_cache_dir().unwrap();
        assert_eq!(fs::metadata(cache).unwrap().permissions().mode() & 0o777, 0o700);
        let file = dir.path().join("x.json");
        write_private(&file, b"{}").unwrap();
        assert_eq!(fs::metadata(file).unwrap().permissions().mode() & 0o777, 0o600);
    }
}
