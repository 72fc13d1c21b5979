//! A member that did not come up gets back the binary and the files that it had.

use std::time::Duration;

use crate::execute::ExecuteError;
use crate::execute::effects::{Performer, skipped};
use crate::execute::gates::no_way_back;
use crate::execute::looks::Looks;
use crate::execute::member::{runs_another, start_member};
use crate::execute::readd;
use crate::execute::settings;
use crate::journal::EffectResult;
use crate::knowledge::FlagState;
use crate::observe::inventory::OptionSource;
use crate::plan::model::{MemberAction, Operation};
use crate::runtime::{Digest, MemberNow, Room, StopOutcome, SwapBack};
use crate::units::{Hinted, MemberName};

/// The old binary again, running: whatever the failed attempt left.
pub async fn put_back(
    performer: &mut Performer<'_>,
    action: &MemberAction,
    looks: &mut Looks<'_>,
) -> Result<EffectResult, ExecuteError> {
    let member = performer.world.member(&action.member)?;
    if action.keeps_its_binary() {
        return with_old_settings(performer, action, looks).await;
    }
    let old = action.binary.old_sha256.ok_or_else(|| ExecuteError::OldBinaryGone { member: action.member.clone() })?;
    let runs = looks.version(&action.member).cloned();
    looks.forget(&action.member);
    if let MemberNow::Running(now) = member.runtime.is_running(Digest::Compute).await?
        && now.exe_sha256 == Some(old)
    {
        // Started by a reboot in the moment before the swap: its file is the new one already.
        // It serves: what keeps the file from its place is told, and is no failure of this.
        match put_binary_back(performer, action, looks).await {
            Ok(()) | Err(ExecuteError::OldBinaryGone { .. }) => {}
            Err(error) => performer.notice(format!(
                "{} runs its old binary, and what it is started from next could not be put back: {error}",
                action.member,
                error = error.with_inline_hints()
            )),
        }
        bring_along(performer, &action.member).await;
        return Ok(skipped("it runs its old binary"));
    }
    if let Some(refused) = runs.and_then(|runs| runs_another(action, &runs)) {
        return Ok(refused);
    }
    stop_to_put_back(performer, &action.member).await?;
    // Asked only now: without this member the cluster version cannot move any more.
    if let Some(error) = refuses_old(performer, action, looks).await {
        let ready = performer.world.cluster.rollout.ready_timeout;
        start_member(performer, action, ready, looks).await?;
        return Err(error);
    }
    if action.readd.is_some() {
        if action.from > action.to {
            return go_on(performer, action, looks).await;
        }
        if readd::is_touched(performer, action).await? {
            let result = readd::put_back(performer, action, looks).await;
            if let Err(error @ ExecuteError::NotHeldBack { .. }) = result {
                let ready = performer.world.cluster.rollout.ready_timeout;
                start_member(performer, action, ready, looks).await?;
                return Err(error);
            }
            return result;
        }
    }
    put_binary_back(performer, action, looks).await?;
    let ready = performer.world.cluster.rollout.ready_timeout;
    start_member(performer, action, ready, looks).await
}

/// Somebody else started the member: what systemd had stopped with it is down still.
async fn bring_along(performer: &Performer<'_>, name: &MemberName) {
    let Ok(member) = performer.world.member(name) else { return };
    if let Err(error) = member.runtime.start_dependents().await {
        performer.notice(format!(
            "services that were stopped with {name} may be down still: {error}",
            error = error.with_inline_hints()
        ));
    }
}

/// Whatever room its disk has: it is to come up with what it had.
async fn stop_to_put_back(performer: &Performer<'_>, name: &MemberName) -> Result<(), ExecuteError> {
    let member = performer.world.member(name)?;
    let away = member.let_go().await;
    let timeout = performer.world.cluster.rollout.stop_timeout;
    let stopped = member.runtime.stop(timeout.duration(), Room::Whatever).await;
    drop(away);
    match stopped? {
        StopOutcome::StillAlive { pid, waited, suspended } => {
            Err(ExecuteError::WouldNotStop { member: name.clone(), pid, waited, suspended })
        }
        StopOutcome::Stopped { .. } | StopOutcome::AlreadyStopped { .. } => Ok(()),
    }
}

/// A member that was restarted for other options alone: started again with those that it had.
async fn with_old_settings(
    performer: &mut Performer<'_>,
    action: &MemberAction,
    looks: &mut Looks<'_>,
) -> Result<EffectResult, ExecuteError> {
    if let Some(option) = unknown_old_argument(performer, action)? {
        let (member, version) = (&action.member, &action.to);
        return Ok(EffectResult::Refused {
            reason: format!(
                "the previous settings of {member} have --{option}, and etcd {version} does not start with it"
            ),
            todo: vec![format!("check the log of {member} to see why it is not healthy")],
        });
    }
    looks.forget(&action.member);
    stop_to_put_back(performer, &action.member).await?;
    settings::put_back(performer, action).await?;
    let ready = performer.world.cluster.rollout.ready_timeout;
    start_member(performer, action, ready, looks).await
}

/// An argument in the member's previous settings that its binary rejects. An interrupted run can leave a stopped member with its new
/// binary and the settings of the old one. The step that repairs these settings must not be rolled back.
fn unknown_old_argument<'a>(performer: &Performer<'a>, action: &MemberAction) -> Result<Option<&'a str>, ExecuteError> {
    let facts = performer.world.member(&action.member)?.facts;
    let facts = facts.filter(|_| action.only_starts() && action.operations.contains(&Operation::RewriteSettings));
    let rejected = facts.into_iter().flat_map(|facts| &facts.options).find(|option| {
        option.source == OptionSource::Argument
            && matches!(performer.world.knowledge.flag_state(&option.name, &action.to), FlagState::Absent { .. })
    });
    Ok(rejected.map(|option| option.name.as_str()))
}

/// For a leader to answer again before it is given up: connections that were cut are made anew, and an election ends.
const LEADER_PATIENCE: Duration = Duration::from_secs(10);

/// Between two looks at who leads.
const LEADER_PAUSE: Duration = Duration::from_millis(200);

/// Why the old binary would not stay up, or could not be relied on to.
async fn refuses_old(performer: &Performer<'_>, action: &MemberAction, looks: &mut Looks<'_>) -> Option<ExecuteError> {
    let begun = performer.world.clock.stopwatch();
    loop {
        match no_way_back(action, &looks.look(&[], false).await) {
            Some(ExecuteError::WayBackNotKnown { .. }) if begun.elapsed() < LEADER_PATIENCE => {
                performer.world.clock.sleep(LEADER_PAUSE).await;
            }
            refused => return refused,
        }
    }
}

/// Of a step that was to re-add it: it goes on with what it ran, if the cluster still has it as it was.
async fn go_on(
    performer: &mut Performer<'_>,
    action: &MemberAction,
    looks: &mut Looks<'_>,
) -> Result<EffectResult, ExecuteError> {
    if !readd::may_go_on(action, looks).await? {
        return Err(ExecuteError::HasLeft { member: action.member.clone() });
    }
    put_binary_back(performer, action, looks).await?;
    let ready = performer.world.cluster.rollout.ready_timeout;
    let started = start_member(performer, action, ready, looks).await?;
    readd::forget(performer, action).await?;
    Ok(started)
}

/// The binary that it had, in its place; what the failed attempt made ready goes.
pub(super) async fn put_binary_back(
    performer: &mut Performer<'_>,
    action: &MemberAction,
    looks: &mut Looks<'_>,
) -> Result<(), ExecuteError> {
    let member = performer.world.member(&action.member)?;
    let old = action.binary.old_sha256.ok_or_else(|| ExecuteError::OldBinaryGone { member: action.member.clone() })?;
    performer.prepared.remove(&action.member);
    performer.taken.remove(&action.member);
    let store = performer.world.cluster.runtime.store();
    let kept = member
        .runtime
        .installer()
        .find_kept(old, &store, &action.from)
        .await?
        .ok_or_else(|| ExecuteError::OldBinaryGone { member: action.member.clone() })?;
    let back = SwapBack {
        path: action.binary.path.clone(),
        kept,
        old_target: member.facts.and_then(|facts| facts.binary.link_target.clone()),
        old,
        new: action.binary.new_sha256,
    };
    // Up: the files first. Down: the binary. So what is cut off between the two is the newer binary with the older files,
    // which the next look knows what to do about.
    let files_first = action.from <= action.to;
    if files_first {
        settings::put_back(performer, action).await?;
    }
    member.runtime.installer().swap_back(&back).await?;
    if !files_first {
        settings::put_back(performer, action).await?;
    }
    looks.note_file(&action.member, old);
    Ok(())
}
