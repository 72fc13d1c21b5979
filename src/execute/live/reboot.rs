//! Reboots the host of a stopped member, and looks after the other clusters on it.

use std::time::Duration;

use super::prepare_stop::{await_gates, prepare_stop};
use crate::clock::TimedWait;
use crate::execute::effects::done;
use crate::execute::interfaces::environment::Turn;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::live::world::World;
use crate::facts::boot::BootObstacle;
use crate::host::Host;
use crate::host::HostError;
use crate::journal::{Detail, EffectResult, FailureCause};
use crate::plan::model::{Neighbor, Reboot};
use crate::runtime::{RuntimeError, boot};
use crate::units::{Fix, MemberName};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How long systemd gets to start the other units, such as a container engine. One that hangs must not hold up the member.
const MAX_BOOT_WAIT: Duration = Duration::from_secs(120);

/// How long a stopped member waits for its host, if that has become busy since the stop.
const MAX_BUSY_WAIT: Duration = Duration::from_secs(60);

pub(super) async fn reboot(world: &World, turn: &Turn<'_>, reboot: &Reboot) -> Performed {
    let name = turn.member;
    let host = &world.member(turn.member)?.host;
    // A hook may have changed the host since the plan checked it.
    let next_boot = boot::check(host, &world.cluster.runtime_of(name), &world.observe_host(name).await?).await?;
    if let Some(obstacle) = next_boot.obstacles.iter().find(|obstacle| !obstacle.is_temporary()) {
        return Ok(not_rebooted(name, obstacle));
    }
    for neighbor in &reboot.neighbors {
        let other = world_of(world, neighbor)?;
        let timeout = other.cluster.rollout.gate_timeout.duration();
        let what = format!("cluster {} to be able to do without this host", neighbor.cluster);
        turn.wait_for(what, timeout, prepare_stop(other, &neighbor.stop, timeout)).await?;
        other.member(&neighbor.stop.member)?.client.close().await;
    }

    let requesting = request(host, &reboot.boot_id);
    if let Some(obstacle) = turn.wait_for(format!("the host of {name} to be idle"), MAX_BUSY_WAIT, requesting).await? {
        return Ok(not_rebooted(name, &obstacle));
    }
    // The reboot ends the member's restart timer.
    host.set_fence(None);
    let timeout = reboot.timeout.duration();
    let restarting = tokio::time::timeout(timeout, await_new_boot(host, &reboot.boot_id));
    let Ok(boot_id) = turn.wait_for(format!("the host of {name} to reboot"), timeout, restarting).await else {
        return Ok(timed_out(host, name, reboot).await);
    };
    turn.wait_for(format!("the host of {name} to finish booting"), MAX_BOOT_WAIT, await_end_of_boot(host)).await;
    if let Err(error) = world.locks.take_again(host).await {
        return Ok(EffectResult::from_error(&error, Vec::new()));
    }
    Ok(done(Detail::Rebooted { boot_id }))
}

/// Returns what keeps the host busy for too long. It fails only if the host refuses, because a reboot ends the connection in
/// all kinds of ways.
async fn request(host: &Host, boot_id: &str) -> Result<Option<BootObstacle>, RuntimeError> {
    let wait = TimedWait::up_to(MAX_BUSY_WAIT).every(POLL_INTERVAL);
    loop {
        match boot::request_reboot(host, boot_id).await {
            Ok(Some(_)) if wait.pause().await => {}
            Ok(obstacle) => return Ok(obstacle),
            Err(refusal @ (RuntimeError::Refused { .. } | RuntimeError::Host(HostError::Overtaken { .. }))) => {
                return Err(refusal);
            }
            Err(_) => return Ok(None),
        }
    }
}

/// Returns the new boot ID.
async fn await_new_boot(host: &Host, old_boot_id: &str) -> String {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        match boot::status(host).await {
            Ok(status) if status.boot_id != old_boot_id => return status.boot_id,
            Ok(_) | Err(_) => {}
        }
    }
}

fn not_rebooted(name: &MemberName, obstacle: &BootObstacle) -> EffectResult {
    failure(format!("the host of {name} was not rebooted: {obstacle}"), obstacle.hint(), None)
}

async fn await_end_of_boot(host: &Host) {
    let mut wait = TimedWait::up_to(MAX_BOOT_WAIT).every(POLL_INTERVAL);
    while wait.next_attempt().await && !boot::status(host).await.is_ok_and(|status| !status.is_booting) {}
}

async fn timed_out(host: &Host, name: &MemberName, reboot: &Reboot) -> EffectResult {
    let reason = format!("the host of {name} has not rebooted within {}", reboot.timeout);
    let hint = "check its console. If it is only slow, raise reboot_timeout in the `rollout` block".to_owned();
    match boot::status(host).await {
        Ok(_) => failure(reason, hint, None),
        Err(error) => failure(format!("{reason}: {error}"), hint, Some(FailureCause::CannotStart)),
    }
}

pub(super) async fn await_neighbors(world: &World, turn: &Turn<'_>, neighbors: &[Neighbor]) -> Performed {
    for neighbor in neighbors {
        let other = world_of(world, neighbor)?;
        let cluster = &neighbor.cluster;
        let timeout = other.cluster.rollout.ready_timeout.duration();
        let healthy = await_gates(other, &neighbor.stop.gates, timeout);
        if let Err(why) = turn.wait_for(format!("cluster {cluster} to be healthy again"), timeout, healthy).await {
            let reason = format!("cluster {cluster} is not healthy after the reboot: {why}");
            return Ok(failure(reason, format!("repair cluster {cluster}"), None));
        }
        if let Err(error) = other.locks.take_again(&other.member(&neighbor.stop.member)?.host).await {
            return Ok(EffectResult::from_error(&error, Vec::new()));
        }
    }
    Ok(done(Detail::Nothing))
}

fn world_of<'w>(world: &'w World, neighbor: &Neighbor) -> Result<&'w World, ExecuteError> {
    let other = world.neighbors.iter().find(|other| other.cluster.name == neighbor.cluster);
    other.ok_or_else(|| ExecuteError::UnknownMember { member: neighbor.stop.member.clone() })
}

fn failure(reason: String, hint: impl Into<Fix>, cause: Option<FailureCause>) -> EffectResult {
    EffectResult::failure(reason, Vec::new(), vec![hint.into()], cause)
}
