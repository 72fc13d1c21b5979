//! The directory for one connection's control socket. It is private, short enough for a socket path, and removed by a
//! later run if it is left behind.

use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;

use super::framing::RemoteProcess;
use super::plain_path::is_plain;

/// File names inside the directory.
pub(super) const SOCKET: &str = "master";
pub(super) const LOG: &str = "log";
pub(super) const JUMP_LOG: &str = "jump-log";
/// The file that identifies the directory's owner: a copy of the controller's `/proc/PID/stat`.
const OWNER: &str = "owner";

const PREFIX: &str = "quorate-ssh-";

/// A Unix socket path is limited to 107 bytes, and ssh first creates its socket under a name that is 17 bytes longer.
const MAX_SOCKET_PATH: usize = 107 - 17;

/// A directory that has had no owner file for this long is abandoned.
const OWNERLESS_TIMEOUT: Duration = Duration::from_secs(60);

/// The maximum amount of ssh's log that is read to explain an error.
const LOG_LIMIT: usize = 64 * 1024;

/// Returns the end of ssh's log, or nothing if there is no log.
pub(super) fn read_log(path: &Path) -> Vec<u8> {
    let mut bytes = std::fs::read(path).unwrap_or_default();
    let from = bytes.len().saturating_sub(LOG_LIMIT);
    bytes.split_off(from)
}

/// Creates a new directory (0700) in `parent`. Falls back to the system's temporary directory if `parent` is not
/// writable, or its path is too long for a socket or has special characters. Directories that dead controllers left
/// there are removed first.
pub(super) fn create(parent: &Path) -> io::Result<TempDir> {
    create_below(parent).or_else(|_| create_below(&std::env::temp_dir())).or_else(|_| create_in(Path::new("/tmp")))
}

fn create_below(parent: &Path) -> io::Result<TempDir> {
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(parent)?;
    let parent = parent.canonicalize()?;
    let length = parent.as_os_str().len() + 1 + PREFIX.len() + 6 + 1 + SOCKET.len();
    if length > MAX_SOCKET_PATH {
        return Err(io::Error::other("its path is too long for a socket"));
    }
    if !is_plain(&parent) {
        return Err(io::Error::other("ssh would not read its path literally"));
    }
    create_in(&parent)
}

fn create_in(parent: &Path) -> io::Result<TempDir> {
    sweep(parent);
    let dir = tempfile::Builder::new()
        .prefix(PREFIX)
        .rand_bytes(6)
        .permissions(std::fs::Permissions::from_mode(0o700))
        .tempdir_in(parent)?;
    std::fs::write(dir.path().join(OWNER), std::fs::read("/proc/self/stat").unwrap_or_default())?;
    Ok(dir)
}

/// Removes this user's directories whose SSH master is gone. Errors are ignored, because the directories are only
/// clutter.
fn sweep(parent: &Path) {
    let Ok(entries) = std::fs::read_dir(parent) else { return };
    let own = std::fs::metadata("/proc/self").map(|meta| meta.uid()).ok();
    for entry in entries.flatten() {
        let ours = entry.file_name().to_string_lossy().starts_with(PREFIX)
            && entry.metadata().is_ok_and(|meta| meta.is_dir() && own.is_none_or(|uid| uid == meta.uid()));
        if ours && is_dead(&entry.path()) {
            let _ = std::fs::remove_dir_all(entry.path());
        }
    }
}

/// Whether no master responds there and the controller that created it has exited. A live controller's ssh may still be
/// connecting.
fn is_dead(dir: &Path) -> bool {
    // The owner first, so that a sweep of many clusters does not wake all its masters for each new connection.
    !owner_is_alive(dir) && UnixStream::connect(dir.join(SOCKET)).is_err()
}

fn owner_is_alive(dir: &Path) -> bool {
    let process = |path: &Path| std::fs::read_to_string(path).ok().and_then(|stat| RemoteProcess::parse(stat.trim()));
    let Some(owner) = process(&dir.join(OWNER)) else {
        // The owner file may be about to be written.
        let age = std::fs::metadata(dir).and_then(|meta| meta.modified()).map(|created| created.elapsed());
        return !matches!(age, Ok(Ok(age)) if age > OWNERLESS_TIMEOUT);
    };
    process(Path::new(&format!("/proc/{}/stat", owner.pid))).is_some_and(|now| now.started == owner.started)
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixListener;

    use super::*;

    #[test]
    fn only_directories_of_dead_controllers_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let make_dir = |name: &str| {
            let path = parent.path().join(name);
            std::fs::create_dir(&path).unwrap();
            path
        };
        let dead = make_dir("quorate-ssh-dead");
        let alive = make_dir("quorate-ssh-alive");
        let starting = make_dir("quorate-ssh-new");
        let foreign = make_dir("other");
        drop(UnixListener::bind(dead.join(SOCKET)).unwrap());
        drop(UnixListener::bind(foreign.join(SOCKET)).unwrap());
        std::fs::copy("/proc/self/stat", starting.join(OWNER)).unwrap();
        // A PID that has since been reused.
        let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
        let (kept, started) = stat.trim().rsplit_once(") ").unwrap();
        let mut fields: Vec<&str> = started.split(' ').collect();
        fields[19] = "1";
        std::fs::write(dead.join(OWNER), format!("{kept}) {}", fields.join(" "))).unwrap();
        let _master = UnixListener::bind(alive.join(SOCKET)).unwrap();
        let fresh = create(parent.path()).unwrap();
        assert!(!dead.exists());
        assert!(alive.exists() && starting.exists() && foreign.exists() && fresh.path().exists());
        assert_eq!(fresh.path().metadata().unwrap().mode() & 0o777, 0o700);
    }

    #[test]
    fn a_long_state_directory_still_gets_a_short_socket() {
        let parent = tempfile::tempdir().unwrap();
        let long = parent.path().join("x".repeat(120));
        let created = create(&long).unwrap();
        assert!(created.path().join(SOCKET).as_os_str().len() <= MAX_SOCKET_PATH);
        assert!(UnixListener::bind(created.path().join(SOCKET)).is_ok());
    }

    #[test]
    fn unwritable_parent_falls_back_to_the_temp_dir() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("file");
        std::fs::write(&file, "").unwrap();
        let created = create(&file.join("sockets")).unwrap();
        assert!(UnixListener::bind(created.path().join(SOCKET)).is_ok());
    }
}
