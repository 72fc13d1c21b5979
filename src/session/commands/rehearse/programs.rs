//! Gives a clone its programs. If only a host has supplied any of them, the whole clone runs in a sandbox.

use std::collections::BTreeSet;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use super::worker::{Job, STATE};
use super::{RehearseError, derive, pki};
use crate::artifact::{Platform, Release};
use crate::execute::event::Event;
use crate::plan::preconditions::provenance::{Provenance, SandboxGap};
use crate::sandbox::{self, Access, Sandbox};
use crate::session::base::{Events, SessionError};
use crate::session::observation::{Live, Observer};
use crate::session::planning::{obtain, upstream_archive};
use crate::state::{make_private_dir, write_private};
use crate::units::{Verification, Version, shell_word, shell_words};

const TOOL_SCRIPT: &str = include_str!("tool.sh");

/// The releases that a clone runs.
pub(super) struct Programs {
    releases: Vec<Release>,
    is_confined: bool,
}

/// Fetches the releases for this machine.
pub(super) async fn clone_programs(
    observer: &Observer<'_>,
    live: &Live,
    versions: BTreeSet<Version>,
    events: Events<'_>,
) -> Result<Programs, SessionError> {
    let arch = Platform::of_controller().arch;
    let wanted = versions.into_iter().map(|version| (version, arch.clone())).collect();
    let (obtained, missing) = obtain(observer, live, wanted, events).await?;
    if !missing.is_empty() {
        return Err(SessionError::NoTools { missing: missing.into_iter().map(|release| release.reason).collect() });
    }
    let mut releases: Vec<Release> = obtained.iter().map(|release| release.for_controller().clone()).collect();
    for release in releases.iter_mut().filter(|release| release.checked == Verification::Image) {
        if !matches!(Sandbox::best().await, Sandbox::Namespaces { .. })
            && let Some(archive) = upstream_archive(observer, release).await?
        {
            *release = archive;
        }
    }
    let from_host = releases.iter().filter(|release| release.checked == Verification::Image);
    let from_host: Vec<&Version> = from_host.map(|release| &release.version).collect();
    let is_confined = !from_host.is_empty() && matches!(Sandbox::best().await, Sandbox::Namespaces { .. });
    if !is_confined {
        let mut provenance = Provenance::default();
        provenance.exposed.extend(from_host.iter().map(|version| ((*version).clone(), SandboxGap::NoMounts)));
        for warning in provenance.check_runs(observer.cluster, from_host).map_err(SessionError::Refused)? {
            events(Event::notice(format!("{} ({})", warning.observed, warning.rule)));
        }
    }
    Ok(Programs { releases, is_confined })
}

impl Programs {
    /// Links the releases into the clone's directory. A check gets the tools of the `live` version.
    pub(super) fn link(&self, dir: &Path, live: &Version) -> Result<(), RehearseError> {
        make_private_dir(&dir.join(derive::RELEASES))?;
        make_private_dir(&dir.join("bin"))?;
        for release in &self.releases {
            let link = dir.join(derive::RELEASES).join(release.version.to_string());
            symlink(&release.dir, &link).map_err(RehearseError::file(&link))?;
        }
        let Some(release) = self.releases.iter().find(|release| release.version == *live) else { return Ok(()) };
        for (name, binary) in &release.binaries {
            let tool = dir.join("bin").join(name);
            if self.is_confined && release.checked == Verification::Image {
                write_private(&tool, confined_tool(&binary.path, dir).as_bytes())?;
                let executable = std::fs::Permissions::from_mode(0o700);
                std::fs::set_permissions(&tool, executable).map_err(RehearseError::file(&tool))?;
            } else {
                symlink(&binary.path, &tool).map_err(RehearseError::file(&tool))?;
            }
        }
        Ok(())
    }

    /// Limits the worker of `job` to its inputs and its own directories, if a host has supplied a program.
    pub(super) fn confine(&self, job: &mut Job) -> Result<(), RehearseError> {
        if !self.is_confined {
            return Ok(());
        }
        let resolved = |path: &Path| path.canonicalize().map_err(RehearseError::file(path));
        let backup = resolved(Path::new(&job.backup))?;
        job.backup = backup.display().to_string();
        job.modules_dir = job.modules_dir.as_deref().map(resolved).transpose()?;
        let program = std::env::current_exe().map_err(RehearseError::file(Path::new("quorate")))?;
        // The rest of the directory is read-only, because the user runs its scripts.
        let mut read = vec![job.dir.clone(), backup, program];
        read.extend(job.modules_dir.clone());
        read.extend(self.releases.iter().map(|release| release.dir.clone()));
        let write: Vec<PathBuf> = [derive::MEMBERS, derive::BACKUPS, STATE].map(|name| job.dir.join(name)).into();
        for dir in &write {
            make_private_dir(dir)?;
        }
        job.confinement = Some(Access { read, write, network: true, has_peers: true });
        Ok(())
    }
}

/// Returns a script that runs `program` with only the clone's network, client certificate and `ETCDCTL_*` variables.
fn confined_tool(program: &Path, dir: &Path) -> String {
    let mut read = vec![program.to_owned()];
    read.extend([pki::CA, pki::CLIENT[0], pki::CLIENT[1]].map(|name| dir.join(name)));
    let mut words = Sandbox::NESTED.prefix(&Access { read, write: Vec::new(), network: true, has_peers: true });
    words.push(program.into());
    let words: Vec<String> = words.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    format!("#!/bin/sh\nPATH={}\nset -- {} \"$@\"\n{TOOL_SCRIPT}", shell_word(sandbox::PATH), shell_words(&words))
}
