//! Tests that run on this machine without root. A shell named `etcd` stands in for etcd, so its exe is the member's own
//! file, as with the real binary. Real etcd is used if `QUORATE_TEST_ETCD` names a directory that contains
//! VERSION/etcd.

mod binary;
mod copy;
mod data_swap;
mod leftovers;
mod process;
mod real;
mod restore;
mod settings;
mod stage;
mod systemd;

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::host::Host;
use crate::runtime::{CreateSpec, KnownPaths, MemberNow, RuntimeError, Site, Templates, member_runtime};
use crate::spec::model::{Become, Connection, Process};
use crate::units::Sha256;

/// A script for the stand-in, which logs that it is serving and exits on SIGTERM.
const SERVES: &str =
    "echo serving; exec 0</dev/null; trap 'echo bye; trap - TERM; kill -TERM $$' TERM; while :; do sleep 0.02; done";

struct Fixture {
    dir: TempDir,
    host: Host,
}

impl Fixture {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let host = Host::connect(&Connection::Local { become_: Become::No }, dir.path()).await.unwrap();
        Self { dir, host }
    }

    fn path(&self, name: &str) -> PathBuf {
        // If the temporary directory is behind a symbolic link, /proc shows the real path.
        self.dir.path().canonicalize().unwrap().join(name)
    }

    fn text(&self, name: &str) -> String {
        self.path(name).to_str().unwrap().to_owned()
    }

    fn runtime(&self) -> Process {
        Process { dir: self.text("run") }
    }

    fn site(&self) -> Site {
        crate::site::Layout::site(&self.runtime(), &"m1".parse().unwrap(), KnownPaths::default()).unwrap()
    }

    /// Creates a member whose `etcd` is a shell that runs `script`.
    fn stand_in(&self, script: &str) -> Site {
        let home = self.path("run/m1");
        fs::create_dir_all(home.join("data/member/snap")).unwrap();
        fs::create_dir_all(home.join("data/member/wal")).unwrap();
        program(&home.join("etcd"), "");
        fs::write(home.join("args"), format!("-c\n{script}\n")).unwrap();
        self.site()
    }
}

/// Writes a real executable: a copy of the shell with `mark` appended, so that each build differs.
fn program(path: &Path, mark: &str) -> Sha256 {
    let mut bytes = fs::read(fs::canonicalize("/bin/sh").unwrap()).unwrap();
    bytes.extend_from_slice(mark.as_bytes());
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, &bytes).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    digest_of(path)
}

fn digest_of(path: &Path) -> Sha256 {
    Sha256::of(&fs::read(path).unwrap())
}

fn is_root() -> bool {
    use std::os::unix::fs::MetadataExt as _;
    fs::metadata("/proc/self").unwrap().uid() == 0
}

/// Waits for a condition, with a timeout.
async fn until<T>(what: &str, mut poll: impl AsyncFnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(20);
    let mut tick = tokio::time::interval(Duration::from_millis(5));
    loop {
        if let Some(value) = poll().await {
            return value;
        }
        assert!(Instant::now() < deadline, "timed out after 20 s waiting until {what}");
        tick.tick().await;
    }
}

async fn stopped(host: &Host, site: &Site) {
    let state = async || member_runtime(host, site).is_running(crate::runtime::Digest::Skip).await.unwrap();
    until("the member has exited", async || (state().await == MemberNow::Stopped).then_some(())).await;
}

/// A small in-memory file system that is unmounted on drop.
struct SmallDisk {
    path: PathBuf,
}

impl SmallDisk {
    fn mount(path: &Path, size: &str) -> Self {
        fs::create_dir_all(path).unwrap();
        let options = format!("size={size}");
        let status =
            std::process::Command::new("mount").args(["-t", "tmpfs", "-o", &options, "none"]).arg(path).status();
        assert!(status.unwrap().success());
        Self { path: path.to_owned() }
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = std::process::Command::new("umount").arg("-l").arg(&self.path).status();
    }
}

async fn create(host: &Host, spec: &CreateSpec, templates: &Templates) -> Result<Site, RuntimeError> {
    let site = spec.locate()?;
    member_runtime(host, &site).create(spec, templates).await?;
    Ok(site)
}
