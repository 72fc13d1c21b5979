//! Disarms the NOSPACE alarm that a member's change has raised, once that change is rolled back.

use std::time::Duration;

use crate::execute::effects::Performer;
use crate::execute::gates::alarm::Change;
use crate::execute::gates::observer::Observer;
use crate::plan::model::Step;
use crate::units::Hinted;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Reports a failure instead of returning it, because the rollback itself has worked. The gates after it then find the alarm.
pub async fn disarm(performer: &Performer<'_>, step: &Step, observer: &mut Observer<'_>) {
    let world = performer.world;
    let Some(change) = Change::of(step, |name| world.member(name).ok()?.facts, world.knowledge) else { return };
    let name = change.member;
    let Ok(member) = world.member(name) else { return };
    let wait = world.clock.wait_up_to(world.cluster.rollout.ready_timeout.duration()).every(POLL_INTERVAL);
    loop {
        let observation = observer.observation(&[], true).await;
        let mut failure = None;
        if let Some(alarm) = change.raised_alarm(&observation) {
            match member.client.disarm_no_space(alarm.member_id).await {
                Ok(()) => {
                    return performer.notice(format!("the NOSPACE alarm that the change of {name} raised is disarmed"));
                }
                Err(error) => failure = Some(error),
            }
        } else if !change.may_have_alarm(&observation) {
            return;
        }
        if !wait.pause().await {
            if let Some(error) = failure {
                performer.notice(error.problem().context(format!("the NOSPACE alarm of {name} cannot be disarmed")));
            }
            return;
        }
    }
}
