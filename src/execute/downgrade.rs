//! Enables (`downgrade validate`, `enable`) or cancels (`cancel`) a downgrade by one minor version.
//!
//! Both operations can be repeated after a crash, because they rely on the members' status before and after the call.
//! The call is tried on one member after another until one accepts it. It goes through raft, so it does not matter
//! which.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;

use crate::etcd::{EtcdAdmin, EtcdError};
use crate::execute::ExecuteError;
use crate::execute::effects::{Performer, done, skipped};
use crate::journal::{Detail, EffectResult};
use crate::knowledge::Feature;
use crate::plan::model::{Action, DowngradeOrder, Step};
use crate::units::{Advised, Hinted, MemberName, Minor, Version};

/// The interval between polls of the members' status.
const PAUSE: Duration = Duration::from_millis(100);

/// How long to wait for a call to show in the members' status before trying another member.
const SHOWS_WITHIN: Duration = Duration::from_secs(3);

/// The versions and downgrade target that one member reports.
struct Told {
    server: Version,
    cluster: Option<Version>,
    down_to: Option<Minor>,
}

pub async fn enable(performer: &Performer<'_>, step: &Step) -> Result<EffectResult, ExecuteError> {
    let Action::EnableDowngrade(order) = &step.action else {
        return Err(ExecuteError::WrongStep { step: step.id });
    };
    let answers = look(performer).await?;
    match told(&answers) {
        Some(to) if to == order.to => return Ok(skipped(&format!("the downgrade to {to} is already enabled"))),
        // All members have completed the previous downgrade. The leader would cancel it within seconds, so it is safe
        // to cancel here.
        Some(before) if is_over(&answers, before, performer.world.members.len()) => {
            if let Err(failed) = cancel_at_last(performer, before, order).await? {
                return Ok(failed);
            }
        }
        Some(other) => return Ok(told_elsewhere(other, order)),
        None => {}
    }
    let begun = performer.world.clock.stopwatch();
    let mut last: Option<EtcdError> = None;
    for client in callers(performer, &answers) {
        let called = async {
            client.downgrade_validate(order.to).await?;
            client.downgrade_enable(order.to).await
        };
        // The call may have succeeded even if its response was lost.
        last = called.await.err();
        if shows(performer, Some(order.to)).await? {
            return Ok(done(Detail::DowngradeEnabled { to: order.to }));
        }
        if begun.elapsed() > order.within.duration() {
            break;
        }
    }
    Ok(match last {
        Some(error) => {
            let Advised { seen: reason, advice: todo } = error.advised();
            EffectResult::Failed {
                reason: format!("cannot enable the downgrade to {}: {reason}", order.to),
                log: Vec::new(),
                todo,
                cause: None,
            }
        }
        None => EffectResult::Failed {
            reason: format!("etcd accepted the downgrade to {}, but no member reports it in its status", order.to),
            log: Vec::new(),
            todo: Vec::new(),
            cause: None,
        },
    })
}

pub async fn cancel(performer: &Performer<'_>, step: &Step) -> Result<EffectResult, ExecuteError> {
    let Action::CancelDowngrade(order) = &step.action else {
        return Err(ExecuteError::WrongStep { step: step.id });
    };
    match told(&look(performer).await?) {
        None => return Ok(skipped("no downgrade is enabled any more")),
        Some(to) if to == order.to => {}
        Some(other) => return Ok(told_elsewhere(other, order)),
    }
    Ok(match cancel_at_last(performer, order.to, order).await? {
        Ok(()) => done(Detail::DowngradeCancelled { to: order.to }),
        Err(failed) => failed,
    })
}

/// Cancels the downgrade and waits until the members' status confirms it, because etcd reports success even if the
/// cancel failed.
async fn cancel_at_last(
    performer: &Performer<'_>,
    to: Minor,
    order: &DowngradeOrder,
) -> Result<Result<(), EffectResult>, ExecuteError> {
    let begun = performer.world.clock.stopwatch();
    let mut last = None;
    while begun.elapsed() < order.within.duration() {
        let answers = look(performer).await?;
        for client in callers(performer, &answers) {
            last = client.downgrade_cancel().await.err();
            if shows(performer, None).await? {
                return Ok(Ok(()));
            }
        }
        performer.world.clock.sleep(PAUSE).await;
    }
    let said = last.map_or_else(|| "etcd reports success".to_owned(), |error| error.to_string());
    let reason = format!(
        "cannot cancel the downgrade to {to}: after {}, members still report it as enabled ({said})",
        order.within
    );
    let todo = vec![
        "search the leader's log for \"failed to cancel downgrade\"; this step stopped no member, and all members \
         are serving"
            .to_owned(),
    ];
    Ok(Err(EffectResult::Failed { reason, log: Vec::new(), todo, cause: None }))
}

fn told_elsewhere(other: Minor, order: &DowngradeOrder) -> EffectResult {
    EffectResult::Refused {
        reason: format!("another client has enabled a downgrade to {other}, but this plan is for {}", order.to),
        todo: vec!["find out who enabled it and why, then run `quorate plan` to see the options".to_owned()],
    }
}

/// Returns the status of every member that responds. Fails if none does.
async fn look(performer: &Performer<'_>) -> Result<BTreeMap<MemberName, Told>, ExecuteError> {
    let each = performer.world.clients().into_iter().map(async |(name, client)| {
        let both = async { Ok::<_, EtcdError>((client.version().await?, client.status().await?)) };
        let answer = both.await.map(|(version, status)| Told {
            server: version.server,
            cluster: version.cluster,
            down_to: status.downgrade_to,
        });
        (name, answer)
    });
    let (mut answers, mut why) = (BTreeMap::new(), None);
    for (name, answer) in join_all(each).await {
        match answer {
            Ok(told) => {
                answers.insert(name, told);
            }
            Err(error) => why = Some(error),
        }
    }
    match why {
        Some(error) if answers.is_empty() => Err(error.into()),
        _ => Ok(answers),
    }
}

fn told(answers: &BTreeMap<MemberName, Told>) -> Option<Minor> {
    answers.values().find_map(|state| state.down_to)
}

/// Returns whether all members and the cluster version have reached the downgrade target.
fn is_over(answers: &BTreeMap<MemberName, Told>, to: Minor, members: usize) -> bool {
    let is_there = |told: &Told| told.server.minor() == to && told.cluster.as_ref().map(Version::minor) == Some(to);
    answers.len() == members && answers.values().all(is_there)
}

/// Returns clients for the members that support the Downgrade RPC.
fn callers<'a>(performer: &Performer<'a>, answers: &BTreeMap<MemberName, Told>) -> Vec<&'a dyn EtcdAdmin> {
    let knows = |told: &Told| performer.world.knowledge.features(&told.server).has(Feature::DowngradeApi);
    let mut clients = performer.world.clients();
    answers.iter().filter(|(_, told)| knows(told)).filter_map(|(name, _)| clients.remove(name)).collect()
}

/// Waits until all responding members report `wanted` as the downgrade target. Returns false on timeout.
async fn shows(performer: &Performer<'_>, wanted: Option<Minor>) -> Result<bool, ExecuteError> {
    let begun = performer.world.clock.stopwatch();
    loop {
        let answers = look(performer).await?;
        let tell = |told: &&Told| performer.world.knowledge.features(&told.server).has(Feature::DowngradeApi);
        let mut telling = answers.values().filter(tell).peekable();
        if telling.peek().is_some() && telling.all(|told| told.down_to == wanted) {
            return Ok(true);
        }
        if begun.elapsed() > SHOWS_WITHIN {
            return Ok(false);
        }
        performer.world.clock.sleep(PAUSE).await;
    }
}
