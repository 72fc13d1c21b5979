//! Takes a member's rollback point. A large one is copied while the member still runs, and brought up to date after its stop.

use std::cell::Cell;

use futures_util::future::OptionFuture;

use crate::execute::effects::flushes::UnflushedPoint;
use crate::execute::effects::member::copy_timeout;
use crate::execute::effects::{Performer, done};
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::journal::Detail;
use crate::plan::model::{Action, ClusterOp, MemberAction, Operation, Plan, Step, StepId, TurnOp};
use crate::runtime::SentTurn;
use crate::runtime::{CopyRequest, FLUSH_DEADLINE, Room};
use crate::units::{Bytes, Hinted, MemberName};

/// A smaller database is copied in about the time that comparing it takes.
const MIN_SIZE_AHEAD: Bytes = Bytes(128 << 20);

/// Returns whether copying or reading a member's data keeps its disk busy for long.
pub(in crate::execute) fn is_large(plan: &Plan) -> bool {
    plan.summary.db_size.is_some_and(|size| size >= MIN_SIZE_AHEAD)
}

/// How far the copy of a running member's data is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::execute) enum CopyAhead {
    /// It is due, or may be unfinished.
    Pending,
    /// It has failed, or would not help on that host.
    Skipped,
    OnDisk,
    /// It is in the host's page cache too, so reading it leaves the disk idle.
    InMemory,
}

impl CopyAhead {
    fn is_complete(self) -> bool {
        matches!(self, Self::OnDisk | Self::InMemory)
    }
}

/// Copies the data of these members ahead. If a backup comes before the first stop, leaves the copies for that step to overlap.
pub(super) async fn prepare(performer: &mut Performer<'_>, step: StepId, members: &[MemberName]) {
    if !is_large(performer.plan) {
        return;
    }
    for name in members {
        if planned_copy(performer.plan, name).is_some() {
            performer.copied_ahead.insert(name.clone(), CopyAhead::Pending);
        }
    }
    let later = performer.plan.steps().skip_while(|later| later.id != step);
    let mut before_first_stop = later.take_while(|later| later.action.disrupts().is_none());
    if !before_first_stop.any(|later| matches!(later.action, Action::Cluster(ClusterOp::Backup(_)))) {
        let copied = copy_pending(performer, step, None, &Cell::new(false)).await;
        performer.copied_ahead.extend(copied);
    }
}

fn planned_copy<'p>(plan: &'p Plan, name: &MemberName) -> Option<(&'p MemberAction, Bytes)> {
    plan.operations().find_map(|operation| match operation {
        Operation::Turn(action, TurnOp::CopyDataDir { size, .. })
            if action.member == *name && action.data_move.is_none() =>
        {
            Some((action, *size))
        }
        _ => None,
    })
}

/// Makes the pending copies one at a time, because a member with a busy disk responds slowly. `busy` comes last, and none
/// begins once `is_abandoned` is set. A failure only lengthens that member's downtime.
pub(super) async fn copy_pending(
    performer: &Performer<'_>,
    step: StepId,
    busy: Option<&MemberName>,
    is_abandoned: &Cell<bool>,
) -> Vec<(MemberName, CopyAhead)> {
    let pending = performer.copied_ahead.iter().filter(|(_, copy)| **copy == CopyAhead::Pending);
    let (last, first): (Vec<_>, Vec<_>) = pending.map(|(name, _)| name).partition(|name| busy == Some(*name));
    let mut copied = Vec::new();
    for name in first.into_iter().chain(last) {
        if is_abandoned.get() {
            break;
        }
        let copy = copy_ahead(performer, step, name).await.unwrap_or_else(|error| {
            performer.notice(
                error
                    .problem()
                    .context(format!("the data of {name} will be copied while it is stopped, because this failed")),
            );
            CopyAhead::Skipped
        });
        copied.push((name.clone(), copy));
    }
    copied
}

async fn copy_ahead(performer: &Performer<'_>, step: StepId, name: &MemberName) -> Result<CopyAhead, ExecuteError> {
    let Some((action, size)) = planned_copy(performer.plan, name) else { return Ok(CopyAhead::Skipped) };
    let member = performer.world.member(name)?;
    // The copy is also flushed.
    let timeout = copy_timeout(size) * 2;
    let what = format!("copying the data of {name} ahead of its stop");
    // Each member has one line of progress in a step, and the backup may have this member's.
    let progress = performer.copy_progress(step, None, &what, size, timeout);
    let is_copied = member.host.copy_ahead(member.site, &request(performer, action), timeout, &progress).await?;
    Ok(if is_copied { CopyAhead::OnDisk } else { CopyAhead::Skipped })
}

fn has_copy_ahead(performer: &Performer<'_>, name: &MemberName) -> bool {
    performer.copied_ahead.get(name).is_some_and(|copy| copy.is_complete())
}

/// Returns the disk space that a member needs when it is stopped.
pub(super) fn room_at_stop(performer: &Performer<'_>, action: &MemberAction) -> Room {
    let copies = action.operations.iter().any(|operation| matches!(operation, TurnOp::CopyDataDir { .. }));
    if copies && !has_copy_ahead(performer, &action.member) { Room::ForCopy } else { Room::ForStart }
}

/// Brings the copy of the step's member back into memory, because minutes may have passed since it was made. Call it before the
/// step's gates, so that their observation is still fresh at the stop.
pub(in crate::execute) async fn preload(performer: &mut Performer<'_>, step: &Step) {
    let Some(name) = step.action.disrupts() else { return };
    let Ok(member) = performer.world.member(name) else { return };
    if !has_copy_ahead(performer, name) {
        return;
    }
    (performer.events)(Event::slow_operation(step.id, "reading the copy of its data", Some(FLUSH_DEADLINE)));
    match member.host.preload_copy(member.site).await {
        Ok(true) => {
            performer.copied_ahead.insert(name.clone(), CopyAhead::InMemory);
        }
        Ok(false) => {}
        Err(error) => tracing::debug!(%error, "the copy will be read from the disk"),
    }
}

/// Removes the copies of the members whose turn never came.
pub(in crate::execute) async fn discard_unused(performer: &mut Performer<'_>) {
    for name in std::mem::take(&mut performer.copied_ahead).into_keys() {
        let Ok(member) = performer.world.member(&name) else { continue };
        if let Err(error) = member.host.discard_copy_ahead(member.site).await {
            performer.notice(error.problem().context(format!("cannot remove the unused copy of the data of {name}")));
        }
    }
}

/// Copies the data of a stopped member.
pub(in crate::execute) async fn take(
    performer: &mut Performer<'_>,
    step: StepId,
    action: &MemberAction,
    size: Bytes,
    observer: &Observer<'_>,
) -> Performed {
    let member = performer.world.member(&action.member)?;
    let request = CopyRequest { raft_index: observer.raft_index(&action.member), ..request(performer, action) };
    let timeout = copy_timeout(size);
    let progress = performer.copy_progress(step, Some(&action.member), "copying its data", size, timeout);
    let point = match OptionFuture::from(performer.sent_turn.as_mut().map(SentTurn::copied)).await.flatten() {
        Some(point) => point?,
        None => member.host.copy_data_dir(member.site, &request, timeout, &progress).await?,
    };
    let is_in_memory = performer.copied_ahead.remove(&action.member) == Some(CopyAhead::InMemory);
    let detail = Detail::RollbackPoint { path: point.path.clone(), size: point.size, raft_index: request.raft_index };
    performer.flushes.add(UnflushedPoint { member: action.member.clone(), point, is_in_memory });
    Ok(done(detail))
}

pub(super) fn request(performer: &Performer<'_>, action: &MemberAction) -> CopyRequest {
    let basis = &performer.plan.basis;
    let listed = basis.member_list.iter().find(|listed| listed.name == action.member.as_str());
    CopyRequest {
        member: action.member.clone(),
        run: performer.run.to_owned(),
        version: action.from.clone(),
        raft_index: None,
        cluster_id: basis.cluster_id,
        member_id: basis.members.get(&action.member).and_then(|member| member.member_id),
        listed: basis.member_list.iter().map(|listed| listed.id).collect(),
        peer_urls: listed.map(|listed| listed.peer_urls.clone()).unwrap_or_default(),
        taken_at: performer.stopped_at.get(&action.member).copied().unwrap_or_else(|| performer.timestamp()),
    }
}
