//! Repairs the hosts without restarting a member: their programs, modes and disabled units.

use crate::execute::effects::{Performer, done, skipped};
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::journal::Detail;
use crate::plan::model::{BinaryRepair, HostRepair, ToolChange, ToolSource};
use crate::runtime::{Digest, Keep, MemberNow, Swap, SwapState};

/// Replaces the binary that a package or a person has installed.
pub async fn repair_binary(performer: &Performer<'_>, repair: &BinaryRepair, observer: &mut Observer<'_>) -> Performed {
    if repair.is_down {
        end_crash_loop(performer, repair).await?;
    }
    let swap = Swap::to_staged(&repair.path, &repair.staged, repair.old_sha256, repair.new_sha256);
    let installer = performer.world.member(&repair.member)?.runtime.installer();
    // A package can install its file again. The release is in the store already, so a copy gets a name of its own there.
    let runtime = &performer.world.cluster.runtime;
    let store = runtime.store();
    let keep = runtime.is_managed().then_some(Keep { store: &store, version: &repair.to });
    let state = installer.commit_swap(&installer.prepare_swap(&swap, keep.as_ref()).await?).await?;
    observer.record_binary(&repair.member, repair.new_sha256);
    Ok(match state {
        SwapState::Swapped => done(Detail::Swapped { path: repair.path.clone(), version: repair.to.clone() }),
        SwapState::Already => skipped("the binary has already been repaired"),
    })
}

/// Stops systemd from restarting the old binary, and resets the unit's failures. No gate is needed, because that binary cannot
/// serve. A process of any other binary may be serving, and is left alone.
async fn end_crash_loop(performer: &Performer<'_>, repair: &BinaryRepair) -> Result<(), ExecuteError> {
    let member = performer.world.member(&repair.member)?;
    if let MemberNow::Running(now) = member.runtime.is_running(Digest::Compute).await?
        && now.exe_sha256.is_some_and(|digest| digest != repair.old_sha256)
    {
        return Ok(());
    }
    performer.world.stop(&repair.member).await
}

/// Replaces the `etcdctl` and `etcdutl` beside the members' binaries.
///
/// Takes one file at a time, because members may share a directory.
pub(super) async fn replace_tools(performer: &Performer<'_>, tools: &[ToolChange]) -> Performed {
    for tool in tools {
        let host = performer.world.member(&tool.member)?.host;
        match &tool.source {
            ToolSource::Staged { path, sha256, .. } => host.install_tool(&tool.path, path, *sha256).await?,
            ToolSource::Previous => host.restore_tool(&tool.path).await?,
        }
    }
    Ok(done(Detail::Nothing))
}

pub(super) async fn repair_host(performer: &Performer<'_>, repair: &HostRepair) -> Performed {
    let member = performer.world.member(&repair.member)?;
    for change in &repair.modes {
        member.host.set_mode(&change.path, &change.to).await?;
    }
    if repair.enables.is_some() {
        member.runtime.enable().await?;
    }
    Ok(done(Detail::Nothing))
}
