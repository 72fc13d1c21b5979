//! Takes a member's rollback point. A large one is copied while the member still runs, and brought up to date after its stop.

use crate::execute::effects::member::copy_timeout;
use crate::execute::effects::{Performer, done};
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::journal::Detail;
use crate::plan::model::{MemberAction, Operation, Plan, Step, StepId, Work};
use crate::runtime::{CopyRequest, FLUSH_DEADLINE, Room};
use crate::units::{Bytes, Hinted, MemberName};

/// A smaller database is copied in about the time that comparing it takes.
const MIN_SIZE_AHEAD: Bytes = Bytes(128 << 20);

/// Returns whether copying or reading a member's data keeps its disk busy for long.
pub(in crate::execute) fn is_large(plan: &Plan) -> bool {
    plan.summary.db_size.is_some_and(|size| size >= MIN_SIZE_AHEAD)
}

/// Copies the data of these members ahead, one at a time, because a member with a busy disk responds slowly. A failure only
/// lengthens that member's downtime.
pub(in crate::execute) async fn copy_ahead(
    performer: &mut Performer<'_>,
    step: StepId,
    members: &[MemberName],
) -> Result<(), ExecuteError> {
    let plan = performer.plan;
    if !is_large(plan) {
        return Ok(());
    }
    for work in plan.all_work() {
        let Work::ChangeMember(action) = work else { continue };
        let size_of = |operation: &Operation| {
            if let Operation::CopyDataDir { size, .. } = operation { Some(*size) } else { None }
        };
        if !members.contains(&action.member) {
            continue;
        }
        let Some(size) = action.operations.iter().find_map(size_of) else { continue };
        // The copy is also flushed.
        let member = performer.world.member(&action.member)?;
        let timeout = copy_timeout(size) * 2;
        let progress =
            performer.copy_progress(step, &action.member, "copying its data ahead of its stop", size, timeout);
        performer.copied_ahead.insert(action.member.clone(), false);
        match member.host.copy_ahead(member.site, &request(performer, action), timeout, &progress).await {
            Ok(is_copied) => {
                performer.copied_ahead.insert(action.member.clone(), is_copied);
            }
            Err(error) => performer.notice(format!(
                "the data of {} will be copied while it is stopped, because this failed: {}",
                action.member,
                error.with_inline_hints()
            )),
        }
    }
    Ok(())
}

/// Returns the disk space that a member needs when it is stopped.
pub(super) fn room_at_stop(performer: &Performer<'_>, action: &MemberAction) -> Room {
    let copies = action.operations.iter().any(|operation| matches!(operation, Operation::CopyDataDir { .. }));
    if copies && performer.copied_ahead.get(&action.member) != Some(&true) { Room::ForCopy } else { Room::ForStart }
}

/// Brings the copy of the step's member back into memory, because minutes may have passed since it was made. Call it before the
/// step's gates, so that their observation is still fresh at the stop.
pub(in crate::execute) async fn preload(performer: &Performer<'_>, step: &Step) {
    let name = step.action.disrupts().filter(|name| performer.copied_ahead.get(*name) == Some(&true));
    let Some(Ok(member)) = name.map(|name| performer.world.member(name)) else { return };
    (performer.events)(Event::slow_operation(step.id, "reading the copy of its data", Some(FLUSH_DEADLINE)));
    if let Err(error) = member.host.preload_copy(member.site).await {
        tracing::debug!(%error, "the copy will be read from the disk");
    }
}

/// Removes the copies of the members whose turn never came.
pub(in crate::execute) async fn discard_unused(performer: &mut Performer<'_>) {
    for name in std::mem::take(&mut performer.copied_ahead).into_keys() {
        let Ok(member) = performer.world.member(&name) else { continue };
        if let Err(error) = member.host.discard_copy_ahead(member.site).await {
            performer
                .notice(format!("cannot remove the unused copy of the data of {name}: {}", error.with_inline_hints()));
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
    let progress = performer.copy_progress(step, &action.member, "copying its data", size, timeout);
    let point = member.host.copy_data_dir(member.site, &request, timeout, &progress).await?;
    performer.copied_ahead.remove(&action.member);
    let detail = Detail::RollbackPoint { path: point.path.clone(), size: point.size, raft_index: request.raft_index };
    performer.keep_unflushed(&action.member, point);
    Ok(done(detail))
}

fn request(performer: &Performer<'_>, action: &MemberAction) -> CopyRequest {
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
        taken_at: performer.stopped_at.get(&action.member).cloned().unwrap_or_else(|| performer.timestamp()),
    }
}
