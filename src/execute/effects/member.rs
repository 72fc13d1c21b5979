//! The operations on one member: save its binary, transfer leadership, stop it, copy its data, swap the binary and
//! start it.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::OptionFuture;

use crate::erased::join_all;
use crate::execute::effects::pending::PendingResponses;
use crate::execute::effects::restart_timer::StopGuard;
use crate::execute::effects::{Performer, done, failed, restart_timer, settings, skipped, stale_voters};
use crate::execute::gates::observer::Observer;
use crate::execute::gates::{GateObservation, QUORUM_LAG, is_healthy, runs_older};
use crate::execute::interfaces::environment::{Environment, MemberHandle};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::facts::settings::SettingsChange;
use crate::journal::{Detail, EffectResult};
use crate::knowledge::fatal_message;
use crate::plan::model::{Action, BinaryChange, HandOver, MemberAction, Step};
use crate::runtime::SentTurn;
use crate::runtime::{
    COPY_DEADLINE, Death, Digest, Exit, Keep, MemberNow, PreparedSwap, Room, StartOutcome, StopOutcome, Swap, SwapState,
};
use crate::units::{Bytes, MemberId, MemberName, Span, Version, fix, quorate};

/// The timeout for a leadership transfer.
pub const LEADER_TRANSFER_TIMEOUT: Duration = Duration::from_secs(10);

/// The slowest copy rate that is waited for, in bytes per second, and the minimum copy timeout.
const MIN_COPY_RATE: u64 = 5 * 1024 * 1024;
const MIN_COPY_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the timeout for copying this many bytes on one disk.
pub fn copy_timeout(size: Bytes) -> Duration {
    MIN_COPY_TIMEOUT.saturating_add(Duration::from_secs(size.0 / MIN_COPY_RATE))
}

/// Saves the old binaries and stages the new ones next to them, on all members in parallel.
pub(in crate::execute) async fn prepare(
    performer: &mut Performer<'_>,
    step: &Step,
    members: &[MemberName],
) -> Performed {
    let changes: Vec<BinarySwap<'_>> = performer
        .plan
        .steps()
        .filter_map(BinarySwap::from_step)
        .filter(|change| members.contains(change.member))
        .collect();
    let shared: &Performer<'_> = performer;
    let what = "binaries to be saved and staged";
    let pending =
        PendingResponses::new(shared.events, step.id, what, COPY_DEADLINE, changes.iter().map(|change| change.member));
    let each = changes
        .into_iter()
        .map(async |change| (change, pending.track(change.member, prepare_one(shared, change)).await));
    let each = join_all(each).await;
    let mut kept = Vec::new();
    for (change, prepared) in each {
        let (path, swap) = prepared?;
        if let Some(package) = swap.as_ref().and_then(|swap| swap.package.as_ref()) {
            performer.notice(format!(
                "{} on {} belongs to the package {package}, whose next update will overwrite it",
                change.binary.path, change.member
            ));
        }
        if let Some(target) = swap.as_ref().and_then(|swap| swap.unrecorded_label.as_ref()) {
            performer.warn_of_relabeling(change.member, target);
        }
        if let Some(swap) = swap {
            performer.prepared.insert(change.member.clone(), swap);
        }
        kept.push((change.member.clone(), path));
        performer.world.member(change.member)?.host.be_ready();
    }
    crate::execute::effects::rollback_point::prepare(performer, step.id, members).await;
    Ok(done(Detail::Prepared { kept }))
}

/// A binary that a plan step changes.
#[derive(Clone, Copy)]
struct BinarySwap<'p> {
    member: &'p MemberName,
    from: &'p Version,
    to: &'p Version,
    binary: &'p BinaryChange,
    settings: Option<&'p SettingsChange>,
}

impl<'p> BinarySwap<'p> {
    fn from_step(step: &'p Step) -> Option<Self> {
        match &step.action {
            Action::Member(action) if action.from != action.to || action.binary.old_sha256.is_some() => Some(Self {
                member: &action.member,
                from: &action.from,
                to: &action.to,
                binary: &action.binary,
                settings: action.settings.as_ref(),
            }),
            Action::ReplaceData(action) | Action::RevertData(action) => {
                let binary = action.replacement.binary.as_ref()?;
                let settings = action.replacement.settings.as_ref();
                Some(Self { member: &action.member, from: &action.from, to: &action.to, binary, settings })
            }
            _ => None,
        }
    }
}

async fn prepare_one(
    performer: &Performer<'_>,
    change: BinarySwap<'_>,
) -> Result<(String, Option<PreparedSwap>), ExecuteError> {
    let member = performer.world.member(change.member)?;
    if let Some(settings_change) = change.settings {
        settings::stage(performer, change.member, change.from, change.to, settings_change).await?;
    }
    let old = change.binary.old_sha256.ok_or_else(|| ExecuteError::OldBinaryGone { member: change.member.clone() })?;
    let store = performer.world.cluster.runtime.store();
    let file = member.facts.map(|facts| &facts.binary);
    if file.is_some_and(|file| file.sha256 == Some(old)) {
        let fingerprint = file.and_then(|file| file.print.as_deref());
        let staged = performer.staged.get(&(change.member.clone(), change.to.clone()));
        let swap = Swap::to_staged(&change.binary.path, &change.binary.staged, old, change.binary.new_sha256)
            .with_fingerprints(fingerprint, staged.map(String::as_str));
        let keep = Keep { store: &store, version: change.from };
        let prepared = member.runtime.installer().prepare_swap(&swap, Some(&keep)).await?;
        if let Some(kept) = prepared.kept.clone() {
            return Ok((kept, Some(prepared)));
        }
    }
    // The file was replaced while the member was running, so only the process still has the old binary.
    let source = running_file(performer, change.member).await?;
    let kept = member.runtime.installer().keep_binary(&source, old, &store, change.from).await?;
    Ok((kept, None))
}

async fn running_file(performer: &Performer<'_>, name: &MemberName) -> Result<String, ExecuteError> {
    let member = performer.world.member(name)?;
    match member.runtime.is_running(Digest::Skip).await? {
        MemberNow::Running(now) => Ok(format!("/proc/{}/exe", now.pid)),
        MemberNow::Stopped => Err(ExecuteError::OldBinaryGone { member: name.clone() }),
    }
}

/// Transfers leadership away from the member, if it is the leader and its version supports that.
pub(in crate::execute) async fn transfer_leadership(
    world: &Environment<'_>,
    member: &MemberName,
    how: HandOver,
    tolerates_no_space: bool,
    observer: &mut Observer<'_>,
) -> Performed {
    if how != HandOver::MoveLeader {
        let leads = observer.fresh(false).await.leader() == Some(member);
        return Ok(skipped(match how {
            _ if !leads => "it is not the leader",
            HandOver::AtStop => "it transfers leadership by itself when it is stopped",
            HandOver::None | HandOver::MoveLeader => {
                "this version cannot transfer leadership, so an election will follow"
            }
        }));
    }
    let started = world.clock.stopwatch();
    let mut pause = Duration::from_millis(5);
    let mut requested: Option<MemberName> = None;
    let mut leads = false;
    while started.elapsed() < LEADER_TRANSFER_TIMEOUT {
        let observation = observer.observation(&[], false).await;
        leads = observation.leader() == Some(member);
        match (observation.leader(), &requested) {
            (Some(leader), None) if leader == member => {
                let (successor, id) = transferee(member, &observation, observer, tolerates_no_space)?;
                world.member(member)?.client.move_leader(id).await?;
                requested = Some(successor);
                continue;
            }
            (Some(leader), Some(successor)) if leader != member => {
                return Ok(done(Detail::HandedOver { to: successor.clone() }));
            }
            (Some(leader), None) if leader != member => return Ok(skipped("it is not the leader")),
            // Either the transfer is still pending, or no leader is visible and it may be this member.
            _ => {}
        }
        world.clock.sleep(pause).await;
        pause = (pause * 2).min(Duration::from_millis(200));
    }
    Err(transfer_failure(member, requested.is_some(), leads))
}

/// `leads` says whether all members agreed on this member as their leader in the end.
pub(in crate::execute) fn transfer_failure(member: &MemberName, was_requested: bool, leads: bool) -> ExecuteError {
    let member = member.clone();
    let waited = LEADER_TRANSFER_TIMEOUT;
    match (was_requested, leads) {
        (_, true) => ExecuteError::StillLeads { member, waited },
        (true, false) => ExecuteError::NoAgreedLeader { member, waited },
        (false, false) => ExecuteError::LeaderNotSeen { member, waited },
    }
}

/// Picks the transferee: a healthy voter that is close enough to the leader.
fn transferee(
    member: &MemberName,
    observation: &GateObservation,
    observer: &Observer<'_>,
    tolerates_no_space: bool,
) -> Result<(MemberName, MemberId), ExecuteError> {
    let leader_index = observer.raft_index(member).unwrap_or_default();
    let candidate = observation.members.iter().find_map(|(name, observed)| {
        let facts = observed.known()?;
        let index = facts.raft_applied_index.or(facts.raft_index)?;
        let near = leader_index.0.saturating_sub(index.0) <= QUORUM_LAG.0;
        (name != member && near && !facts.is_learner && is_healthy(facts, tolerates_no_space))
            .then_some((name.clone(), facts.member_id))
    });
    candidate.ok_or_else(|| ExecuteError::NoHeir { member: member.clone() })
}

/// A member may be evicted before its turn, and its hook must not remove it then either.
async fn disarm_scripts_of_all(performer: &Performer<'_>) -> Result<(), ExecuteError> {
    for step in performer.plan.steps() {
        if let Action::Member(action) = &step.action
            && let Ok(member) = performer.world.member(&action.member)
        {
            member.runtime.disarm_scripts().await?;
        }
    }
    Ok(())
}

/// Stops a member with SIGTERM, after closing quorate's own connections to it.
pub(in crate::execute) async fn stop_member(
    performer: &mut Performer<'_>,
    step: &Step,
    action: &MemberAction,
    timeout: Span,
    room: Room,
    observer: &mut Observer<'_>,
) -> Performed {
    let member = performer.world.member(&action.member)?;
    performer.sent_turn = None;
    observer.fresh(false).await;
    if let Some(runs) = observer.version(&action.member) {
        if *runs == action.to && !action.keeps_its_binary() && runs_target_binary(member, action).await? {
            let why = format!("{} already runs {} from the declared binary", action.member, action.to);
            return Ok(EffectResult::AlreadyDone { why });
        }
        if let Some(refused) = refuse_if_unexpected_version(action, runs) {
            return Ok(refused);
        }
    }
    if let Some(refused) = refuse_if_reverted(&performer.swapped, &action.member, |member| observer.version(member)) {
        return Ok(refused);
    }
    if performer.stopped_at.is_empty() {
        disarm_scripts_of_all(performer).await?;
    }
    let sends_turn = performer.sent_after_stop(action).is_some();
    if !sends_turn && let StopGuard::Refused(refused) = restart_timer::arm_for_turn(performer, action, None).await? {
        return Ok(refused);
    }
    if let Some(refused) = observer.confirm_readiness(&step.before).await {
        return Ok(refused);
    }
    let away = member.disconnect().await;
    observer.forget(&action.member);
    performer.stopped_at.insert(action.member.clone(), performer.timestamp());
    if sends_turn {
        // The host may have all of the turn even if its first response is lost.
        performer.sent_turn = Some(SentTurn::default());
        let turn = performer.turn_request(action, (timeout, room), observer)?;
        match restart_timer::arm_for_turn(performer, action, Some(&turn)).await? {
            StopGuard::Cleared(sent) => performer.sent_turn = sent,
            StopGuard::Refused(refused) => {
                performer.sent_turn = None;
                performer.stopped_at.remove(&action.member);
                return Ok(refused);
            }
        }
    }
    let stopped = match OptionFuture::from(performer.sent_turn.as_mut().map(SentTurn::stopped)).await.flatten() {
        Some(stopped) => stopped,
        None => member.runtime.stop(timeout.duration(), room).await,
    };
    drop(away);
    match stopped? {
        StopOutcome::Stopped { took, exit } => {
            if let Some(exit) = exit.filter(|exit| !exit.is_clean()) {
                performer.notice(format!("{} did not exit cleanly when it was asked to stop: {exit}", action.member));
            }
            Ok(done(Detail::Stopped { took_ms: u64::try_from(took.as_millis()).unwrap_or(u64::MAX) }))
        }
        StopOutcome::AlreadyStopped => Ok(skipped("it was not running")),
        StopOutcome::StillAlive { pid, waited, suspended } => {
            Err(ExecuteError::WouldNotStop { member: action.member.clone(), pid, waited, suspended })
        }
    }
}

/// Refuses to stop the next member if one that this run has already changed now runs another version, for example
/// because a configuration management tool reverted it. Continuing might make a rollback impossible.
fn refuse_if_reverted<'v>(
    changed: &BTreeMap<MemberName, Version>,
    next: &MemberName,
    version: impl Fn(&MemberName) -> Option<&'v Version>,
) -> Option<EffectResult> {
    let mut others = changed.iter().filter(|(member, _)| *member != next);
    let (member, to, runs) = others.find_map(|(member, to)| {
        let runs = version(member)?;
        (runs != to).then_some((member, to, runs))
    })?;
    Some(EffectResult::refusal(
        format!("{}, so {next} was not stopped", runs_older(member, runs)),
        vec![fix!(
            "find out what changed it (Puppet, Chef, a package or a colleague), make that install {to} instead, and \
             then continue"
        )],
    ))
}

/// Refuses to stop a member whose binary was replaced since the plan was made. Its old binary may not have been saved,
/// and the planned version may no longer be the next rung for it.
pub fn refuse_if_unexpected_version(action: &MemberAction, runs: &Version) -> Option<EffectResult> {
    let MemberAction { member, from, to, .. } = action;
    (runs != from && runs != to).then(|| {
        EffectResult::refusal(
            format!(
                "{member} was not stopped because its binary was replaced outside this run: it now runs {runs}, \
                 but the plan changes it from {from} to {to}"
            ),
            vec![fix!(
                "find out who replaced it and why, then run ",
                quorate!("plan"),
                " to see the options for the version that {member} now runs"
            )],
        )
    })
}

/// Returns whether both the process and its file on disk are already the new binary, because another party or a reboot
/// has completed the change since the plan was made.
async fn runs_target_binary(member: &MemberHandle<'_>, action: &MemberAction) -> Result<bool, ExecuteError> {
    let MemberNow::Running(now) = member.runtime.is_running(Digest::Compute).await? else {
        return Ok(false);
    };
    let is_its_file = now.exe == action.binary.path && !now.exe_replaced;
    Ok(is_its_file && now.exe_sha256 == Some(action.binary.new_sha256))
}

/// Replaces the old binary with the new one in a single rename.
pub(in crate::execute) async fn swap(
    performer: &mut Performer<'_>,
    action: &MemberAction,
    observer: &mut Observer<'_>,
) -> Performed {
    let state = match OptionFuture::from(performer.sent_turn.as_mut().map(SentTurn::swapped)).await.flatten() {
        Some(state) => {
            performer.prepared.remove(&action.member);
            state.inspect(|_| observer.record_binary(&action.member, action.binary.new_sha256))?
        }
        None => install_binary(performer, &action.member, &action.binary, observer).await?,
    };
    performer.swapped.insert(action.member.clone(), action.to.clone());
    match state {
        SwapState::Swapped => {
            Ok(done(Detail::Swapped { path: action.binary.path.clone(), version: action.to.clone() }))
        }
        SwapState::Already => Ok(skipped("the new binary is already in place")),
    }
}

/// Commits the swap that this run has prepared, or else makes all of it.
pub(super) async fn install_binary(
    performer: &mut Performer<'_>,
    name: &MemberName,
    binary: &BinaryChange,
    observer: &mut Observer<'_>,
) -> Result<SwapState, ExecuteError> {
    let installer = performer.world.member(name)?.runtime.installer();
    let old = binary.old_sha256.unwrap_or(binary.new_sha256);
    let state = match performer.prepared.remove(name) {
        Some(prepared) => installer.commit_swap(&prepared).await?,
        None => installer.swap_binary(&Swap::to_staged(&binary.path, &binary.staged, old, binary.new_sha256)).await?,
    };
    observer.record_binary(name, binary.new_sha256);
    Ok(state)
}

/// Starts a member, and detects an immediate crash.
pub(in crate::execute) async fn start_member(
    performer: &Performer<'_>,
    action: &MemberAction,
    timeout: Span,
    observer: &mut Observer<'_>,
) -> Performed {
    let member = performer.world.member(&action.member)?;
    observer.forget(&action.member);
    if action.corrects_voters {
        stale_voters::correct_snapshot(performer, &action.member).await?;
    }
    let watch = member.runtime.start_watch(timeout.duration());
    let start = member.runtime.start(watch);
    // Only a member that has been down for a while is far enough behind to get a snapshot.
    let outcome = match action.only_starts() {
        true => {
            crate::execute::effects::nudge::while_starting(performer.world, &action.member, &action.to, start).await
        }
        false => start.await,
    };
    report_start(action, outcome?, observer)
}

/// Like [`start_member`], unless the host has been sent the start already.
pub(super) async fn start_in_turn(
    performer: &mut Performer<'_>,
    action: &MemberAction,
    timeout: Span,
    observer: &mut Observer<'_>,
) -> Performed {
    observer.forget(&action.member);
    match performer.sent_turn.take().unwrap_or_default().started().await {
        Some(outcome) => report_start(action, outcome?, observer),
        None => start_member(performer, action, timeout, observer).await,
    }
}

fn report_start(action: &MemberAction, outcome: StartOutcome, observer: &mut Observer<'_>) -> Performed {
    match outcome {
        StartOutcome::Running(started) => {
            // Waiting will not make this process run the binary that is now at its path.
            if started.exe_replaced {
                let reason = format!(
                    "{} is already running (pid {}) from a binary that has since been replaced: its host was \
                     rebooted, or it was started outside this run, before the new binary was in place",
                    action.member, started.pid
                );
                return Ok(failed(reason, Vec::new()));
            }
            observer.record_started(&action.member, &started);
            Ok(done(Detail::Started { pid: started.pid }))
        }
        StartOutcome::Died(death) => Ok(EffectResult::failed(&describe_death(&action.member, &death), death.log)),
    }
}

/// Describes in one sentence how a member died.
pub fn describe_death(member: &MemberName, death: &Death) -> String {
    // What a killed process has logged is not the cause.
    let was_killed = matches!(death.exit, Some(Exit::Signal(9) | Exit::OutOfMemory));
    if let Some(fatal) = fatal_message(&death.log)
        && !was_killed
    {
        return format!("{member} exits at startup: {fatal}");
    }
    let exit = death.exit.map_or_else(
        // It may have been waiting for something that never happened.
        || "did not start".to_owned(),
        |exit| format!("exited right after it started: {exit}"),
    );
    let unit = death.unit.as_ref().map_or_else(String::new, |unit| match unit.result.as_str() {
        "success" => format!(" (systemd: {}, {})", unit.active, unit.sub),
        result => format!(" (systemd: {result})"),
    });
    let details = if death.said.is_empty() { String::new() } else { format!("; {}", death.said.join("; ")) };
    format!("{member} {exit}{unit}{details}")
}

/// Appends the message with which etcd exited, if the log has one.
pub(in crate::execute) fn with_fatal_message(text: String, log: &[String]) -> String {
    fatal_message(log).map_or_else(|| text.clone(), |fatal| format!("{text}: {fatal}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates a configuration management tool that restored the old binary and restarted the member.
    #[test]
    fn a_reverted_member_blocks_the_next_one() {
        let name = |text: &str| text.parse::<MemberName>().unwrap();
        let old = Version::new(3, 1, 20);
        let new = Version::new(3, 2, 32);
        let taken = BTreeMap::from([(name("m2"), new.clone())]);
        let refusal = |version: Option<&Version>| refuse_if_reverted(&taken, &name("m1"), |_| version);
        assert!(refusal(Some(&new)).is_none());
        assert!(refusal(None).is_none(), "an unresponsive member is handled elsewhere");
        let Some(EffectResult::Refused { reason, .. }) = refusal(Some(&old)) else { panic!() };
        assert_eq!(reason, format!("{}, so m1 was not stopped", runs_older(&name("m2"), &old)));
        // The current member may still run its old version.
        assert!(refuse_if_reverted(&taken, &name("m2"), |_| Some(&old)).is_none());
    }
}
