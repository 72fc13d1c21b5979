//! Replaces the data of a whole cluster at the user's request: stops all members, replaces each member's data, and
//! starts them again. Each effect can be repeated, whatever an earlier run left.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::erased::join_all;
use crate::execute::effects::member::{copy_timeout, install_binary};
use crate::execute::effects::{Performer, done, failed, settings, skipped};
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::environment::EditedData;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::journal::{Detail, EffectResult};
use crate::plan::model::{Gate, MemberReplacement, Plan, ReplaceAction, Replacement, ReplacementPhase, Step, StepId};
use crate::plan::rules::PlanRule;
use crate::runtime::{Aside, DataPaths, Digest, MemberNow, Room, START_WATCH, StagedCopy, StopOutcome, SwapState};
use crate::units::{Bytes, Fix, Hinted, MemberName, Problem, Span};

/// Stages copies of the rollback points on all hosts in parallel, while the members are running.
pub async fn stage_all_data(
    performer: &mut Performer<'_>,
    step: &Step,
    id: Option<&str>,
    members: &BTreeMap<MemberName, MemberReplacement>,
) -> Performed {
    let id = replacement_id(performer, id);
    let each = members.iter().map(async |(name, member)| stage_data(performer, step.id, id, name, member).await);
    let mut size = 0;
    let mut already = 0;
    for staged in join_all(each).await {
        let Some(staged) = staged? else { continue };
        size += staged.size.0;
        already += u32::from(!staged.copied);
    }
    if performer.plan.carry_over().is_some() {
        let older_data = performer.world.older_data;
        let turn = performer.turn_of_all(step)?;
        let edited = older_data.draft_points(&turn, id).await?;
        older_data.install_draft(&turn, id).await?;
        performer.edited = Some(edited);
    }
    Ok(done(Detail::DataReady { size: Bytes(size), already }))
}

async fn stage_data(
    performer: &Performer<'_>,
    step: StepId,
    id: &str,
    name: &MemberName,
    replacement: &MemberReplacement,
) -> Result<Option<StagedCopy>, ExecuteError> {
    let Some(point) = &replacement.copy_of else { return Ok(None) };
    let point = DataPaths { data: &point.data, wal: point.wal.as_deref() };
    let host = performer.world.member(name)?.host;
    let timeout = copy_timeout(replacement.size);
    let progress = performer.copy_progress(step, Some(name), "copying its rollback point", replacement.size, timeout);
    Ok(Some(host.stage_rollback_point(paths(replacement), id, point, timeout, &progress).await?))
}

/// How long the leader is given to notice that its peers are gone. If it still considers them connected, it tries for
/// seven seconds to transfer leadership to one of them (`TransferLeadership`, 3.1 and later).
const PEER_LOSS_DELAY: Duration = Duration::from_millis(300);

/// Stops the followers in parallel, and the leader a moment later. If it were stopped with them, it would try for
/// seconds to transfer leadership. If any member does not stop, the others are restarted, because no data has been
/// replaced yet.
pub async fn stop_all(
    performer: &mut Performer<'_>,
    members: &[MemberName],
    timeout: Span,
    observer: &mut Observer<'_>,
) -> Performed {
    if !performer.plan.kind.may_stop_all() {
        return Err(ExecuteError::MayNotStopAll);
    }
    let finishes = performer.plan.replacement().is_some_and(|replacement| replacement.id.is_some());
    if finishes && let Some(reason) = quorum_started_since_plan(performer.plan, running(performer, members).await?) {
        return Ok(EffectResult::refusal(reason, vec![Fix::from(DATA_LOSS_HINT)]));
    }

    let observation = observer.observation(&[], false).await;
    let leader = observation.leader().cloned();
    if let Some(refused) = check_bump_suffices(performer, leader.as_ref()).await? {
        return Ok(refused);
    }
    for name in members {
        performer.world.member(name)?.client.close().await;
        observer.forget(name);
    }
    let started_at = performer.world.clock.stopwatch();
    let (last, first): (Vec<_>, Vec<_>) = members.iter().partition(|name| leader.as_ref() == Some(*name));
    let mut outcomes: Vec<(&MemberName, Result<StopOutcome, ExecuteError>)> = Vec::new();
    let is_stopped = |outcome: &Result<StopOutcome, ExecuteError>| {
        matches!(outcome, Ok(StopOutcome::Stopped { .. } | StopOutcome::AlreadyStopped))
    };
    for wave in [first, last] {
        if !outcomes.iter().all(|(_, outcome)| is_stopped(outcome)) {
            break;
        }
        if !outcomes.is_empty() {
            performer.world.clock.sleep(PEER_LOSS_DELAY).await;
        }
        let each = wave.iter().map(async |name| (*name, stop_one(performer, name, timeout).await));
        outcomes.extend(join_all(each).await);
    }
    let mut stopped = Vec::new();
    let mut errors = Vec::new();
    for (name, outcome) in outcomes {
        match outcome {
            Ok(StopOutcome::Stopped { .. }) => stopped.push(name),
            Ok(StopOutcome::AlreadyStopped) => {}
            Ok(StopOutcome::StillAlive { pid, waited, suspended }) => {
                errors.push(
                    ExecuteError::WouldNotStop { member: name.clone(), pid, waited, suspended }.to_string().into(),
                );
            }
            Err(error) => errors.push(error.problem().context(name)),
        }
    }
    if errors.is_empty() {
        performer.stopped_together.extend(stopped.into_iter().cloned());
        let took_ms = u64::try_from(started_at.elapsed().as_millis()).unwrap_or(u64::MAX);
        return Ok(done(Detail::AllStopped { took_ms }));
    }
    errors.extend(restart_stopped(performer, &stopped).await);
    let Problem { observed, fixes, .. } = Problem::merge(&errors);
    Ok(failed(observed, fixes))
}

/// Clients have gone on writing since the user chose the bump.
async fn check_bump_suffices(
    performer: &Performer<'_>,
    leader: Option<&MemberName>,
) -> Result<Option<EffectResult>, ExecuteError> {
    let is_resumed = performer.plan.replacement().is_some_and(|replacement| replacement.id.is_some());
    let is_given = performer.plan.request.choices.bump_revision.is_some();
    let bumped = performer.edited.filter(|edited| edited.is_bumped && is_given && !is_resumed);
    let (Some(EditedData { revision: bumped, .. }), Some(leader)) = (bumped, leader) else { return Ok(None) };
    let Ok(status) = performer.world.member(leader)?.client.status().await else { return Ok(None) };
    Ok((status.revision >= bumped).then(|| {
        let reason =
            format!("the cluster has reached revision {}, but the bump only leads to {bumped}", status.revision);
        EffectResult::refusal(
            reason,
            vec![Fix::from("leave out -bump-revision, or give a larger one. No member was stopped")],
        )
    }))
}

async fn running(performer: &Performer<'_>, members: &[MemberName]) -> Result<usize, ExecuteError> {
    let each = members.iter().map(async |name| {
        let member = performer.world.member(name)?;
        Ok::<_, ExecuteError>(matches!(member.runtime.is_running(Digest::Skip).await?, MemberNow::Running(_)))
    });
    let each: Vec<bool> = join_all(each).await.into_iter().collect::<Result<_, _>>()?;
    Ok(each.into_iter().filter(|runs| *runs).count())
}

pub const DATA_LOSS_HINT: &str = "decide whether it is acceptable to lose what clients have written since";

/// Returns a reason to refuse if this plan finishes an interrupted replacement and was made without a quorum, but a
/// quorum is running now. The members may have acknowledged writes since then, and the user has not agreed to lose
/// them.
pub fn quorum_started_since_plan(plan: &Plan, running: usize) -> Option<String> {
    let replacement = plan.replacement().filter(|replacement| replacement.id.is_some())?;
    let quorum = replacement.members.len() / 2 + 1;
    let served_then = plan.basis.members.values().filter(|member| member.member_id.is_some()).count();
    let is_warned = plan.warnings.iter().any(|warning| warning.is(PlanRule::WritesLost));
    (running >= quorum && served_then < quorum && !is_warned).then(|| {
        format!(
            "{running} members that were down when the plan was made are now running, and may have accepted writes \
             since"
        )
    })
}

async fn stop_one(performer: &Performer<'_>, name: &MemberName, timeout: Span) -> Result<StopOutcome, ExecuteError> {
    let member = performer.world.member(name)?;

    // If the disk has filled up since the data was staged, the member would not start again with any data.
    Ok(member.runtime.stop(timeout.duration(), Room::ForStart).await?)
}

/// Restarts the stopped members, and returns one sentence about each.
pub(super) async fn restart_stopped(performer: &Performer<'_>, stopped: &[&MemberName]) -> Vec<Problem> {
    let each = stopped.iter().map(async |name| {
        let started = match performer.world.member(name) {
            Ok(member) => member.runtime.start(START_WATCH).await.map_err(ExecuteError::from),
            Err(error) => Err(error),
        };
        match started {
            Ok(_) => Problem::observed(format!("{name} was restarted")),
            Err(error) => error.problem().context(format!("{name} could not be restarted")),
        }
    });
    join_all(each).await
}

/// Returns the members that must not be running when this marker is written. The marker records that the first quorum
/// has served without the members that its gates do not count. If a host started one of them on its own, it and a
/// quorum member may have elected a leader that lacks the newest copy's data. If that is detected here, the next run
/// starts over with fresh copies.
pub fn must_not_run_yet<'p>(step: &'p Step, replacement: &'p Replacement) -> impl Iterator<Item = &'p MemberName> {
    let is_counted = move |name: &MemberName| {
        step.before.iter().any(|gate| matches!(gate, Gate::Serving { members, .. } if members.contains(name)))
    };
    let joins = replacement.phase == ReplacementPhase::Joining;
    replacement.then.iter().filter(move |name| joins && !is_counted(name))
}

pub fn runs_too_early(member: &MemberName, pid: u32) -> String {
    format!(
        "{member} is already running (pid {pid}): its host started it before the members with the newest data were \
         serving"
    )
}

async fn find_early_members(
    performer: &Performer<'_>,
    step: &Step,
    replacement: &Replacement,
) -> Result<Vec<String>, ExecuteError> {
    let mut found = Vec::new();
    for name in must_not_run_yet(step, replacement) {
        let member = performer.world.member(name)?;
        if let MemberNow::Running(now) = member.runtime.is_running(Digest::Skip).await? {
            found.push(runs_too_early(name, now.pid));
        }
    }
    Ok(found)
}

/// Writes the marker file on all hosts in parallel, so that any one host shows that a replacement is in progress.
pub async fn mark(performer: &Performer<'_>, step: &Step, replacement: &Replacement) -> Performed {
    let errors = find_early_members(performer, step, replacement).await?;
    if !errors.is_empty() {
        return Ok(failed(errors.join("; "), Vec::new()));
    }
    let replacement = Replacement {
        id: Some(replacement_id(performer, replacement.id.as_deref()).to_owned()),
        has_holdings: replacement.has_holdings || performer.edited.is_some_and(|edited| edited.has_other_holdings),
        restores_leases: performer.plan.request.choices.restores_leases,
        restores_users: performer.plan.request.choices.restores_users,
        ..replacement.clone()
    };
    let marker =
        serde_json::to_string(&replacement).map_err(|error| ExecuteError::Note { reason: error.to_string() })?;
    // If a run was interrupted while removing the markers, do not mark a finished host again, because the mark on its
    // data was removed too.
    let is_cleanup_only = !performer.plan.steps().any(|step| step.action.data_replacement().is_some());
    let had_none = |name: &MemberName| {
        performer.plan.basis.members.get(name).is_some_and(|observed| observed.replacing_sha256.is_none())
    };
    let to_mark = replacement.members.iter().filter(|(name, _)| !(is_cleanup_only && had_none(name)));
    let each = to_mark.map(async |(name, member)| {
        let host = performer.world.member(name)?.host;
        Ok::<_, ExecuteError>(host.mark_replacement(paths(member), &marker).await?)
    });
    for marked in join_all(each).await {
        marked?;
    }
    Ok(done(Detail::Nothing))
}

/// Replaces one member's data, using renames on its host.
pub async fn replace(performer: &Performer<'_>, action: &ReplaceAction) -> Performed {
    let id = replacement_id(performer, action.id.as_deref());
    let host = performer.world.member(&action.member)?.host;
    host.abandon_points(id, &action.replacement.given_up).await?;
    let replaced = host.replace_data(paths(&action.replacement), id).await?;
    if replaced.replaced {
        return Ok(done(Detail::Replaced { aside: replaced.aside }));
    }
    Ok(skipped(&format!("the data is already in place; the previous data is at {}", replaced.aside)))
}

/// Returns one member to the data that an unfinished restore has moved aside, if it has got that far.
pub async fn revert(performer: &Performer<'_>, action: &ReplaceAction) -> Performed {
    let member = performer.world.member(&action.member)?;
    let previous = Aside::Retired { run: replacement_id(performer, action.id.as_deref()), files: &[] };
    member.host.move_back(member.site, previous, performer.run).await?;
    Ok(done(Detail::Nothing))
}

/// Installs the binary that matches the data.
pub async fn replace_binary(
    performer: &mut Performer<'_>,
    action: &ReplaceAction,
    observer: &mut Observer<'_>,
) -> Performed {
    if let Some(change) = &action.replacement.settings {
        settings::install(performer, &action.member, &action.from, &action.to, change).await?;
    }
    let Some(binary) = &action.replacement.binary else {
        return Ok(skipped("it is already in place"));
    };
    match install_binary(performer, &action.member, binary, observer).await? {
        SwapState::Swapped => Ok(done(Detail::Swapped { path: binary.path.clone(), version: action.to.clone() })),
        SwapState::Already => Ok(skipped("it is already in place")),
    }
}

/// Removes the marker files and any unused copies.
pub async fn end(performer: &Performer<'_>, members: &BTreeMap<MemberName, MemberReplacement>) -> Performed {
    let each = members.iter().map(async |(name, member)| {
        let host = performer.world.member(name)?.host;
        Ok::<_, ExecuteError>(host.unmark_replacement(paths(member)).await?)
    });
    for unmarked in join_all(each).await {
        unmarked?;
    }
    Ok(done(Detail::Nothing))
}

/// Returns the ID of the run that started the replacement, which is this run unless the plan names another.
pub(super) fn replacement_id<'a>(performer: &Performer<'a>, id: Option<&'a str>) -> &'a str {
    id.unwrap_or(performer.run)
}

fn paths(member: &MemberReplacement) -> DataPaths<'_> {
    DataPaths { data: &member.data_dir, wal: member.wal_dir.as_deref() }
}
