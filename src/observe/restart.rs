//! Finds conditions that affect a member's restart and that no option shows. Pure functions of the probe's output.

use crate::observe::answer::{Answer, Process};
use crate::observe::inventory::{DataDirFacts, DeniedFile, Permission, RestartFacts};
use crate::observe::member::Setup;

/// The start time is only accurate to two seconds, and a wrapper script may write the config file before it starts
/// etcd.
const MOST_SECONDS_TO_READ: u64 = 3;

/// Returns the restart facts. `config` and `data` are the paths that the member's options name.
pub fn facts(answer: &Answer, setup: &Setup, config: Option<&str>, data: &DataDirFacts) -> RestartFacts {
    let process = answer.processes.iter().find(|process| Some(process.pid) == setup.pid);
    let written = config.and_then(|path| answer.file("config", path)?.written_at);
    let times = written.zip(process.and_then(|process| process.started_at));
    // A unit may run its command as root regardless of its `User=`.
    let is_root = process.is_some_and(|process| process.user == "root");

    RestartFacts {
        config_is_newer: times.is_some_and(|(written, started)| written.saturating_sub(started) > MOST_SECONDS_TO_READ),
        open_elsewhere: process.filter(|_| config.is_some()).and_then(|process| open_elsewhere(answer, process, data)),
        denied: if is_root { Vec::new() } else { denied(answer, setup, config) },
    }
}

/// Returns an open data file outside the configured directories. It compares inodes, because links and mounts give a
/// file many paths.
fn open_elsewhere(answer: &Answer, process: &Process, data: &DataDirFacts) -> Option<String> {
    let folders = std::iter::once(&data.path).chain(&data.wal_dir).map(|path| answer.data.get(path));
    let folders = folders.collect::<Option<Vec<_>>>()?;
    let is_there = |inode: &String| folders.iter().any(|folder| folder.inodes.contains(inode));
    process.open_data.iter().find(|(inode, _)| !is_there(inode)).map(|(_, path)| path.clone())
}

fn denied(answer: &Answer, setup: &Setup, config: Option<&str>) -> Vec<DeniedFile> {
    let of = |path: &str, needs, account: &Option<String>, owner: &str, mode: &str| {
        let (path, owner, mode) = (path.to_owned(), owner.to_owned(), mode.to_owned());
        Some(DeniedFile { path, needs, account: account.clone()?, owner, mode })
    };
    let binary = setup.binary.as_deref().and_then(|path| {
        let file = answer.binaries.get(path)?;
        of(path, Permission::Run, &file.denied, &file.owner, &file.mode)
    });
    let config = config.and_then(|path| {
        let file = answer.file("config", path)?;
        of(path, Permission::Read, &file.denied, &file.owner, &file.mode)
    });
    binary.into_iter().chain(config).collect()
}
