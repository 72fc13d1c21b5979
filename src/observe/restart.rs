//! Finds conditions that affect a member's restart and that no option shows. Pure functions of the probe's output.

use crate::facts::inventory::Untried;
use crate::facts::inventory::{DataDirFacts, DeniedFile, MemberFacts, PeerIdentity, Permission, RestartFacts};
use crate::facts::peer_identity::shown_to_peers;
use crate::observe::member::{CERTIFICATES, Setup};
use crate::observe::probe_output::{ProbeOutput, Process};
use crate::pki::Certificate;

/// The start time is only accurate to two seconds, and a wrapper script may write the config file before it starts
/// etcd.
const MAX_CONFIG_READ_SECONDS: u64 = 3;

/// Returns the restart facts. `config` and `data` are the paths that the member's options name.
pub fn facts(output: &ProbeOutput, setup: &Setup, config: Option<&str>, data: &DataDirFacts) -> RestartFacts {
    let process = output.processes.iter().find(|process| Some(process.pid) == setup.pid);
    let written = config.and_then(|path| output.file("config", path)?.written_at);
    let times = written.zip(process.and_then(|process| process.started_at));
    // A unit may run its command as root regardless of its `User=`.
    let is_root = process.is_some_and(|process| process.user == "root");

    RestartFacts {
        config_is_newer: times
            .is_some_and(|(written, started)| written.saturating_sub(started) > MAX_CONFIG_READ_SECONDS),
        open_elsewhere: if config.is_some() {
            process.and_then(|process| open_elsewhere(output, process, data))
        } else {
            None
        },
        denied: if is_root {
            Vec::from_iter(binary_that_root_cannot_run(output, setup))
        } else {
            denied(output, setup, config).into_iter().chain(unwritable_data(output, process, data)).collect()
        },
    }
}

fn binary_that_root_cannot_run(output: &ProbeOutput, setup: &Setup) -> Option<DeniedFile> {
    let path = setup.binary.as_ref()?;
    let file = output.binaries.get(path)?;
    let is_executable = u32::from_str_radix(&file.mode, 8).ok()? & 0o111 != 0;
    (!is_executable).then(|| DeniedFile {
        path: path.clone(),
        needs: Permission::Run,
        account: "root".to_owned(),
        owner: file.owner.clone(),
        mode: file.mode.clone(),
    })
}

fn unwritable_data(output: &ProbeOutput, process: Option<&Process>, data: &DataDirFacts) -> Option<DeniedFile> {
    let file = output.data.get(&data.path)?.unwritable.as_ref()?;
    // The unit's account may only start a container, and systemd itself gives a dynamic account its data.
    let is_used = process?.user == file.account && !super::missing_parts::has_dynamic_account(output);
    is_used.then(|| file.clone())
}

/// Returns the files with which the member connects to its peers, unless they have a fault of their own.
pub(super) fn peer_identity(output: &ProbeOutput, setup: &Setup, facts: &MemberFacts) -> Option<PeerIdentity> {
    let certificate = shown_to_peers(&facts.certificates).filter(|it| it.problem.is_none() && it.valid_now)?;
    let (_, key_option) = CERTIFICATES.into_iter().find(|(option, _)| *option == certificate.option)?;
    let key = setup.host_path(&facts.option(key_option)?.value);
    Some(PeerIdentity {
        certificate: certificate.path.clone(),
        chain: Certificate::all_in(&String::from_utf8_lossy(&output.file("cert", &certificate.path)?.content)),
        key,
    })
}

pub(super) fn has_loaded_peer_authorities(output: &ProbeOutput, setup: &Setup, facts: &MemberFacts) -> bool {
    let process = output.processes.iter().find(|process| Some(process.pid) == setup.pid);
    let file = facts.certificates.iter().find(|file| file.option == "peer-trusted-ca-file");
    let changed = file.and_then(|file| output.file("cert", &file.path)?.changed_at);
    let times = changed.zip(process.and_then(|process| process.started_at));
    times.is_some_and(|(changed, started)| changed.saturating_sub(started) <= MAX_CONFIG_READ_SECONDS)
}

/// Returns the checks of the member's files that could not be made.
pub(super) fn untried(output: &ProbeOutput, setup: &Setup, facts: &MemberFacts) -> Vec<Untried> {
    let lacks_tool = output.files.values().any(|file| file.is_access_untried)
        || output.binaries.values().any(|binary| binary.is_access_untried);
    let mut untried = Vec::from_iter(lacks_tool.then_some(Untried::Access));
    for (option, key_option) in CERTIFICATES {
        let is_sound = facts.certificates.iter().any(|file| file.option == option && file.problem.is_none());
        let Some(key) = facts.option(key_option).filter(|key| is_sound && !key.value.is_empty()) else { continue };
        let path = setup.host_path(&key.value);
        if output.file("key", &path).and_then(|file| file.public_key()).is_none() {
            untried.push(Untried::Key { path });
        }
    }
    untried
}

/// Returns an open data file outside the configured directories. It compares inodes, because links and mounts give a
/// file many paths.
fn open_elsewhere(output: &ProbeOutput, process: &Process, data: &DataDirFacts) -> Option<String> {
    let dirs = std::iter::once(&data.path).chain(&data.wal_dir).map(|path| output.data.get(path));
    let dirs = dirs.collect::<Option<Vec<_>>>()?;
    let is_inside = |inode: &String| dirs.iter().any(|dir| dir.inodes.contains(inode));
    process.open_data.iter().find(|(inode, _)| !is_inside(inode)).map(|(_, path)| path.clone())
}

fn denied(output: &ProbeOutput, setup: &Setup, config: Option<&str>) -> Vec<DeniedFile> {
    let denied_file = |path: &str, needs, account: &Option<String>, owner: &str, mode: &str| {
        let path = path.to_owned();
        let owner = owner.to_owned();
        let mode = mode.to_owned();
        Some(DeniedFile { path, needs, account: account.clone()?, owner, mode })
    };
    let binary = setup.binary.as_deref().and_then(|path| {
        let file = output.binaries.get(path)?;
        denied_file(path, Permission::Run, &file.denied, &file.owner, &file.mode)
    });
    let config = config.and_then(|path| {
        let file = output.file("config", path)?;
        denied_file(path, Permission::Read, &file.denied, &file.owner, &file.mode)
    });
    binary.into_iter().chain(config).collect()
}
