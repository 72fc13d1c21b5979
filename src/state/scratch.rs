//! Each process has its own directory for temporary files, which does not outlast it. They may be plain copies of data whose
//! backups are encrypted, and they need names, because etcd and its tools open them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use parking_lot::Mutex;
use tempfile::TempDir;

const PREFIX: &str = "process-";

/// Waits for the end of its input, which comes even if this process is killed. The temporary etcd ends at the same moment, and may
/// still create a file.
const JANITOR: &str = r#"trap '' HUP INT TERM; read -r _; rm -rf -- "$0"; sleep 1; rm -rf -- "$0""#;

/// The directories of this process, by their parents.
static OWN: Mutex<BTreeMap<PathBuf, ProcessDir>> = Mutex::new(BTreeMap::new());

struct ProcessDir {
    dir: TempDir,
    /// It shows other processes that the directory is in use.
    _lock: File,
    janitor: Child,
}

impl ProcessDir {
    fn create(parent: &Path) -> io::Result<Self> {
        // Otherwise another process could take the directory for an abandoned one before it is locked.
        let parent_lock = File::open(parent)?;
        parent_lock.lock()?;
        remove_abandoned(parent);
        let dir = tempfile::Builder::new()
            .prefix(PREFIX)
            .permissions(fs::Permissions::from_mode(0o700))
            .tempdir_in(parent)?;
        let lock = File::open(dir.path())?;
        lock.lock_shared()?;
        let mut janitor = Command::new("/bin/sh");
        janitor.args(["-c", JANITOR]).arg(dir.path()).current_dir("/").process_group(0);
        let janitor = janitor.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        Ok(Self { dir, _lock: lock, janitor })
    }
}

/// Returns this process's directory in `parent`.
pub(super) fn own_dir(parent: &Path) -> io::Result<PathBuf> {
    let mut own = OWN.lock();
    if let Some(existing) = own.get(parent).filter(|existing| existing.dir.path().is_dir()) {
        return Ok(existing.dir.path().to_owned());
    }
    let created = ProcessDir::create(parent)?;
    let path = created.dir.path().to_owned();
    own.insert(parent.to_owned(), created);
    Ok(path)
}

/// Whether this is the directory of a process that still runs.
pub(crate) fn is_in_use(path: &Path) -> bool {
    is_of_process(path) && File::open(path).is_ok_and(|dir| dir.try_lock().is_err())
}

fn is_of_process(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(PREFIX.as_bytes()))
}

/// A janitor dies with its process in a power cut, or when a whole container is killed.
fn remove_abandoned(parent: &Path) {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten().map(|entry| entry.path());
    for path in entries.filter(|path| is_of_process(path) && !is_in_use(path)) {
        // `clean` reports what stays.
        let _ = fs::remove_dir_all(path);
    }
}

/// Removes this process's directories. Call it before the process exits.
pub(crate) fn remove_all() {
    for ProcessDir { dir, mut janitor, .. } in std::mem::take(&mut *OWN.lock()).into_values() {
        // A rehearsal's directory has already gone with its clone.
        let is_gone = dir.close().err().is_none_or(|error| error.kind() == io::ErrorKind::NotFound);
        if is_gone && janitor.kill().is_ok() {
            let _ = janitor.wait();
        }
    }
}
