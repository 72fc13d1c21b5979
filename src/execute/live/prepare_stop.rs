//! Prepares a member for a stop that is no step of a run of its own cluster.

use std::time::Duration;

use super::environment;
use crate::clock::TimedWait;
use crate::execute::effects::member::transfer_leadership;
use crate::execute::effects::stale_voters::{self, Cleared, NotCleared};
use crate::execute::gates::judge;
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::world::World;
use crate::plan::model::{Gate, HandOver, StepId, StopConditions};
use crate::units::MemberName;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Waits for the gates, makes the log safe for a restart, moves leadership away, and checks the gates again. Returns the leader.
pub(crate) async fn prepare_stop(
    world: &World,
    conditions: &StopConditions,
    timeout: Duration,
) -> Result<Option<MemberName>, ExecuteError> {
    let StopConditions { member, gates, hand_over } = conditions;
    let cannot_stop =
        |why| ExecuteError::CannotStop { cluster: world.cluster.name.clone(), member: member.clone(), why };
    world.locks.check().await.map_err(cannot_stop)?;
    let leader = await_gates(world, gates, timeout).await.map_err(cannot_stop)?;
    let environment = environment(world);
    let mut observer = Observer::new(&environment);
    let observation = observer.observation(&[], false).await;
    let cleared = stale_voters::clear_logs(&environment, &|_| (), StepId(0), &observation, |name| name == member).await;
    let cleared = cleared.map_err(|NotCleared(reason)| cannot_stop(reason))?;
    let can_transfer = *hand_over == Some(HandOver::MoveLeader);
    if cleared == Cleared::NotNeeded && (leader.as_ref() != Some(member) || !can_transfer) {
        return Ok(leader);
    }
    if can_transfer {
        transfer_leadership(&environment, member, HandOver::MoveLeader, false, &mut observer).await?;
    }
    match await_gates(world, gates, timeout).await.map_err(cannot_stop)? {
        Some(leader) if can_transfer && leader == *member => {
            Err(cannot_stop("it has become the leader again".to_owned()))
        }
        leader => Ok(leader),
    }
}

/// Returns the leader once the gates pass, or why they have not passed in time.
pub(super) async fn await_gates(
    world: &World,
    gates: &[Gate],
    timeout: Duration,
) -> Result<Option<MemberName>, String> {
    let environment = environment(world);
    let wait = TimedWait::up_to(timeout).every(POLL_INTERVAL);
    let mut observer = Observer::new(&environment);
    loop {
        let observation = observer.observation(gates, true).await;
        let unmet = judge(gates, &observation, Duration::ZERO).waiting;
        if unmet.is_empty() {
            return Ok(observation.leader().cloned());
        }
        if !wait.pause().await {
            return Err(unmet.join("; "));
        }
    }
}
