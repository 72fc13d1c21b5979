//! What a run's backups and test restores have in common.

use std::path::{Path, PathBuf};

use crate::artifact::Platform;
use crate::backup::{Purpose, StoredBackup, Tools, TrialListens};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::world::World;
use crate::journal::Detail;
use crate::knowledge::Feature;
use crate::observe::declared_login;
use crate::plan::model::{Kind, Plan};
use crate::units::{Span, Version};

/// Returns the release for a test restore, with the login that the members accept.
pub(super) fn local_tools<'w>(world: &'w World, version: &'w Version) -> Result<Tools<'w>, ExecuteError> {
    let of_members = || world.members.values().find_map(|member| member.client.login().cloned());
    Ok(Tools {
        version,
        host_etcdctl: None,
        local_release_dir: local_release(world, version, &Platform::of_controller().arch)?,
        listens_on: listens_on(world, version),
        login: declared_login(&world.cluster).or_else(of_members),
    })
}

/// The release for the controller's architecture, on which the test restore runs, or else that for `arch`.
pub(super) fn local_release<'w>(world: &'w World, version: &Version, arch: &str) -> Result<&'w Path, ExecuteError> {
    [Platform::of_controller().arch, arch.to_owned()]
        .into_iter()
        .map(|arch| (version.clone(), arch))
        .find_map(|key| world.archive_dirs.get(&key).or_else(|| world.release_dirs.get(&key)))
        .map(PathBuf::as_path)
        .ok_or_else(|| ExecuteError::NoRelease { version: version.clone(), arch: arch.to_owned() })
}

/// Returns where a test restore listens with this version.
pub(super) fn listens_on(world: &World, version: &Version) -> TrialListens {
    if world.knowledge.features(version).has(Feature::UnixClientSockets) {
        TrialListens::UnixSocket
    } else {
        TrialListens::Loopback
    }
}

pub(super) fn purpose_of(plan: &Plan, interval: Option<Span>) -> Purpose {
    match plan.kind {
        Kind::Backup => Purpose::Requested { interval },
        Kind::Restore | Kind::RestoreKeys => Purpose::Restore,
        Kind::Rollback if plan.has_final_backup() => Purpose::Restore,
        _ => Purpose::Change,
    }
}

/// Describes a backup for the journal.
pub(super) fn detail_of(StoredBackup { path, manifest }: &StoredBackup) -> Detail {
    Detail::Backup {
        id: manifest.id.clone(),
        dir: path.display().to_string(),
        size: manifest.size(),
        revision: manifest.v3.as_ref().map(|v3| v3.revision),
        checks: manifest.checks.iter().map(ToString::to_string).collect(),
        disagreement: manifest.disagreement.clone(),
    }
}
