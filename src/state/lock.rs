//! The state lock: an flock, which is released when its holder exits, even after kill -9. The file also holds a record
//! of the holder, for display. A record without the flock was left by a holder that died.
//!
//! A command locks either the whole directory, or one cluster. The latter holds the directory's flock in shared mode,
//! so the two exclude each other.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use crate::state::holder::Holder;
use crate::state::store::HeldLock;
use crate::state::{State, StateError, make_private_dir};
use crate::units::ClusterName;

const NAME: &str = "lock";
/// The folder with a lock file for each cluster.
const CLUSTER_LOCKS: &str = "locks";

/// A holder that was just killed may take a moment to exit.
const MAX_ATTEMPTS: u32 = 10;
/// The delay between attempts to take the lock.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The maximum number of bytes read from the lock file.
const MAX_BYTES: u64 = 8 * 1024;

/// The held lock. Dropping it releases the lock.
#[derive(Debug)]
pub struct StateLock {
    pub(super) held: Box<dyn HeldLock>,
    pub holder: Holder,
    /// The previous holder, if it died without releasing the lock.
    pub left_by: Option<Holder>,
}

/// The current state of the lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LockSeen {
    Free,
    /// A live process holds the lock. The holder is unknown until it has written its record.
    Held(Option<Holder>),
    /// No process on this machine holds the lock, but a holder's record was never cleared.
    Left(Holder),
}

impl State {
    /// Takes the lock. Fails if another process holds it, or if a local record names a holder on another machine, because
    /// not every file system shares locks between machines.
    pub fn lock(&self, holder: Holder) -> Result<StateLock, StateError> {
        self.store.lock(holder)
    }

    /// Returns the state of the lock without keeping it.
    pub fn lock_status(&self) -> Result<LockSeen, StateError> {
        self.store.lock_status()
    }

    /// Fails if a live process holds the lock.
    pub(crate) fn check_unlocked(&self) -> Result<(), StateError> {
        let LockSeen::Held(holder) = self.lock_status()? else { return Ok(()) };
        Err(StateError::Locked { path: self.location(), holder: holder.map(Box::new) })
    }

    /// Returns each lock that is not free, with the state that it belongs to.
    pub(crate) fn locks(&self) -> Result<Vec<(Self, LockSeen)>, StateError> {
        let clusters = if self.cluster.is_none() { self.store.locked_clusters()? } else { Vec::new() };
        let mut locks = Vec::new();
        for state in std::iter::once(self.clone()).chain(clusters.iter().map(|cluster| self.for_cluster(cluster))) {
            let seen = state.lock_status()?;
            if seen != LockSeen::Free {
                locks.push((state, seen));
            }
        }
        Ok(locks)
    }

    /// Removes a stale holder's record. Returns false if the lock is now held, or the record has changed.
    pub fn clear_lock(&self, expected: &Holder) -> Result<bool, StateError> {
        self.store.clear_lock(expected)
    }
}

impl StateLock {
    /// Records the active run, since one holder may perform several runs in sequence.
    pub fn note_run(&self, run: &str) -> Result<(), StateError> {
        if self.holder.run.as_deref() == Some(run) {
            return Ok(());
        }
        let holder = Holder { run: Some(run.to_owned()), ..self.holder.clone() };
        self.held.record(&holder)
    }

    /// Fails if the lock has expired and was taken by another command.
    pub(crate) fn check(&self) -> Result<(), StateError> {
        self.held.check()
    }
}

#[derive(Debug)]
struct FileLock {
    file: File,
    path: PathBuf,
    /// The directory's lock file, if `file` is that of a cluster.
    _shared: Option<File>,
}

impl HeldLock for FileLock {
    fn record(&self, holder: &Holder) -> Result<(), StateError> {
        write(&self.file, &self.path, &holder.line())
    }

    fn check(&self) -> Result<(), StateError> {
        Ok(())
    }
}

pub(super) fn take(dir: &Path, cluster: Option<&ClusterName>, holder: Holder) -> Result<StateLock, StateError> {
    let check_is_here = |path: &Path, left: Option<&Holder>| match left {
        Some(left) if !left.is_of_machine(&holder.controller) => {
            Err(StateError::LockedElsewhere { path: path.to_owned(), holder: Box::new(left.clone()) })
        }
        _ => Ok(()),
    };
    let acquire = |path: &Path, mode: FlockOperation| {
        make_private_dir(path.parent().unwrap_or(dir))?;
        let file = open(path)?;
        if !try_flock(&file, path, mode)? {
            let of_a_cluster = || cluster_records(dir).into_iter().map(|(_, holder)| holder).find(Holder::is_running);
            let holder = read(&file).or_else(|| if cluster.is_none() { of_a_cluster() } else { None });
            return Err(StateError::Locked { path: path.to_owned(), holder: holder.map(Box::new) });
        }
        let left_by = read(&file);
        check_is_here(path, left_by.as_ref())?;
        Ok((file, left_by))
    };
    let whole = dir.join(NAME);
    let path = path_of(dir, cluster);
    let mut shared = None;
    let mut left_whole = None;
    if cluster.is_some() {
        let (file, left_by) = acquire(&whole, FlockOperation::NonBlockingLockShared)?;
        if left_by.is_some() {
            write(&file, &whole, "")?;
        }
        shared = Some(file);
        left_whole = left_by;
    }
    let (file, left_by) = acquire(&path, FlockOperation::NonBlockingLockExclusive)?;
    if cluster.is_none() {
        for (other, left) in cluster_records(dir) {
            check_is_here(&path_of(dir, Some(&other)), Some(&left))?;
        }
    }
    write(&file, &path, &holder.line())?;
    Ok(StateLock { held: Box::new(FileLock { file, path, _shared: shared }), holder, left_by: left_by.or(left_whole) })
}

/// Returns the cluster's lock, or if that is free, the directory's.
pub(super) fn status(dir: &Path, cluster: Option<&ClusterName>) -> Result<LockSeen, StateError> {
    for path in paths_of(dir, cluster) {
        // Open read-only, so that read access is enough.
        let file = File::open(&path).map_err(StateError::io(&path, "cannot be opened"))?;
        // Waiting for its own lock would only delay this process.
        let is_own = read(&file).is_some_and(|holder| holder.pid == std::process::id());
        let attempts = if is_own { 1 } else { MAX_ATTEMPTS };
        if !flock_within(&file, &path, FlockOperation::NonBlockingLockShared, attempts)? {
            return Ok(LockSeen::Held(read(&file)));
        }
        if let Some(left) = read(&file) {
            return Ok(LockSeen::Left(left));
        }
    }
    Ok(LockSeen::Free)
}

pub(super) fn clear(dir: &Path, cluster: Option<&ClusterName>, expected: &Holder) -> Result<bool, StateError> {
    for path in paths_of(dir, cluster) {
        let file = open(&path)?;
        if try_flock(&file, &path, FlockOperation::NonBlockingLockExclusive)? && read(&file).as_ref() == Some(expected)
        {
            return write(&file, &path, "").map(|()| true);
        }
    }
    Ok(false)
}

/// Returns the holders that the clusters' lock files name, whether they are running or not.
pub(super) fn cluster_records(dir: &Path) -> Vec<(ClusterName, Holder)> {
    let entries = std::fs::read_dir(dir.join(CLUSTER_LOCKS)).into_iter().flatten().flatten();
    let record = |entry: std::fs::DirEntry| {
        let cluster = entry.file_name().to_str()?.parse().ok()?;
        Some((cluster, read(&File::open(entry.path()).ok()?)?))
    };
    entries.filter(|entry| entry.path().is_file()).filter_map(record).collect()
}

fn path_of(dir: &Path, cluster: Option<&ClusterName>) -> PathBuf {
    cluster.map_or_else(|| dir.join(NAME), |cluster| dir.join(CLUSTER_LOCKS).join(cluster.as_str()))
}

/// Returns the existing lock files that cover a cluster, its own first.
fn paths_of(dir: &Path, cluster: Option<&ClusterName>) -> impl Iterator<Item = PathBuf> + use<> {
    let own = cluster.map(|cluster| path_of(dir, Some(cluster)));
    own.into_iter().chain([dir.join(NAME)]).filter(|path| path.exists())
}

impl Drop for FileLock {
    fn drop(&mut self) {
        // If this fails, the next holder treats the record as stale, which is correct.
        let _ = write(&self.file, &self.path, "");
    }
}

fn open(path: &Path) -> Result<File, StateError> {
    OpenOptions::new()
        .create(true)
        .truncate(false)
        .read(true)
        .write(true)
        .mode(0o600)
        .open(path)
        .map_err(StateError::io(path, "cannot be opened"))
}

/// Takes the flock. Returns false if another process holds it.
fn try_flock(file: &File, path: &Path, mode: FlockOperation) -> Result<bool, StateError> {
    flock_within(file, path, mode, MAX_ATTEMPTS)
}

fn flock_within(file: &File, path: &Path, mode: FlockOperation, attempts: u32) -> Result<bool, StateError> {
    for attempt in 1.. {
        match flock(file, mode) {
            Ok(()) => return Ok(true),
            Err(Errno::INTR) => {}
            Err(Errno::WOULDBLOCK) if attempt >= attempts => return Ok(false),
            Err(Errno::WOULDBLOCK) => std::thread::sleep(RETRY_DELAY),
            Err(errno) => {
                return Err(StateError::Io {
                    path: path.to_owned(),
                    action: "cannot be locked",
                    reason: io::Error::from(errno),
                    fix: "put the state directory on a file system that supports locks (`state \"local\" { path = … }`)",
                });
            }
        }
    }
    Ok(false)
}

fn read(mut file: &File) -> Option<Holder> {
    use std::io::Seek as _;
    let mut text = String::new();
    file.rewind().ok()?;
    file.take(MAX_BYTES).read_to_string(&mut text).ok()?;
    Holder::read(&text)
}

fn write(file: &File, path: &Path, line: &str) -> Result<(), StateError> {
    let text = if line.is_empty() { String::new() } else { format!("{line}\n") };
    file.write_all_at(text.as_bytes(), 0)
        .and_then(|()| file.set_len(text.len() as u64))
        .and_then(|()| file.sync_data())
        .map_err(StateError::io(path, "cannot be written"))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;
    use crate::units::Hinted;

    fn state() -> (tempfile::TempDir, State) {
        let dir = tempfile::tempdir().unwrap();
        let state = State::at(&dir.path().join("state"));
        make_private_dir(state.dir()).unwrap();
        (dir, state)
    }

    #[test]
    fn the_record_names_the_active_run() {
        let (_dir, state) = state();
        let lock = state.lock(Holder { run: Some("first".to_owned()), ..holder("alice") }).unwrap();
        lock.note_run("second").unwrap();
        let LockSeen::Held(Some(current)) = state.lock_status().unwrap() else { panic!("the lock should be held") };
        assert_eq!((current.run.as_deref(), current.who.as_str()), (Some("second"), "alice"));
    }

    fn holder(who: &str) -> Holder {
        Holder::this_process(who, "ops1", "apply", Some("r1"))
    }

    #[test]
    fn a_second_lock_fails_and_names_the_holder() {
        let (_dir, state) = state();
        assert_eq!(state.lock_status().unwrap(), LockSeen::Free);
        let lock = state.lock(holder("alice")).unwrap();
        assert_eq!(lock.left_by, None);
        let error = state.lock(holder("bob")).unwrap_err();
        assert!(matches!(&error, StateError::Locked { holder: Some(held), .. } if held.who == "alice"), "{error:?}");
        let text = error.with_fixes();
        for word in ["alice on ops1", "quorate apply", "since 20", "run r1", "do: "] {
            assert!(text.contains(word), "{word:?} is not in {text}");
        }
        assert!(matches!(state.lock_status().unwrap(), LockSeen::Held(Some(held)) if held.who == "alice"));
        assert!(!state.clear_lock(&lock.holder).unwrap(), "a live holder keeps the lock");
        drop(lock);
        assert_eq!(state.lock_status().unwrap(), LockSeen::Free);
        state.lock(holder("bob")).unwrap();
    }

    #[test]
    fn clusters_are_locked_separately_but_exclude_the_whole_state() {
        let (_dir, state) = state();
        let [a, b] = ["a", "b"].map(|name| state.for_cluster(&name.parse().unwrap()));
        let held_by = |error| match error {
            StateError::Locked { holder: Some(holder), .. } => holder.who,
            other => panic!("{other:?}"),
        };
        let of_a = a.lock(holder("alice")).unwrap();
        assert_eq!(b.lock_status().unwrap(), LockSeen::Free);
        drop(b.lock(holder("bob")).unwrap());
        assert_eq!(held_by(a.lock(holder("bob")).unwrap_err()), "alice");
        assert_eq!(held_by(state.lock(holder("bob")).unwrap_err()), "alice");
        let locks: Vec<LockSeen> = state.locks().unwrap().into_iter().map(|(_, seen)| seen).collect();
        assert_eq!(locks, [LockSeen::Held(Some(of_a.holder.clone()))]);
        drop(of_a);
        let _whole = state.lock(holder("carol")).unwrap();
        assert_eq!(held_by(b.lock(holder("bob")).unwrap_err()), "carol");
    }

    #[test]
    fn a_stale_lock_is_taken_over() {
        let (_dir, state) = state();
        std::fs::write(state.dir().join(NAME), holder("alice").line() + "\n").unwrap();
        assert!(matches!(state.lock_status().unwrap(), LockSeen::Left(left) if left.who == "alice"));
        let lock = state.lock(holder("bob")).unwrap();
        assert_eq!(lock.left_by.as_ref().map(|left| left.who.as_str()), Some("alice"));
    }

    #[test]
    fn a_holder_on_another_machine_must_be_cleared_manually() {
        let (_dir, state) = state();
        let remote = Holder { controller: "ops2".to_owned(), ..holder("alice") };
        std::fs::write(state.dir().join(NAME), remote.line()).unwrap();
        let error = state.lock(holder("bob")).unwrap_err();
        assert!(matches!(error, StateError::LockedElsewhere { .. }), "{error:?}");
        assert!(error.with_fixes().contains("quorate unlock"), "{error}");
        assert!(!state.clear_lock(&holder("carol")).unwrap(), "only the record that was shown is cleared");
        assert!(state.clear_lock(&remote).unwrap());
        state.lock(holder("bob")).unwrap();
    }

    #[test]
    fn the_file_is_private_and_garbage_in_it_does_no_harm() {
        let (_dir, state) = state();
        drop(state.lock(holder("alice")).unwrap());
        let path = state.dir().join(NAME);
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        std::fs::write(&path, vec![0xff; 100_000]).unwrap();
        let lock = state.lock(holder("alice")).unwrap();
        assert_eq!(read(&File::open(&path).unwrap()), Some(lock.holder.clone()));
    }
}
