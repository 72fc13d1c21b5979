//! Performs the effects that the engine asks for, by dispatching each to the module that implements it.

mod auth;
mod carry_over;
mod compare;
mod compare_keys;
mod creation;
mod data_move;
pub(crate) mod data_swap;
mod defrag;
mod downgrade;
mod early_checks;
mod flushes;
mod keys;
pub(super) mod log_watch;
pub(super) mod logs;
pub mod member;
pub(super) mod membership;
mod nudge;
mod peer_ports;
mod pending;
mod raft_snapshots;
mod raised_alarm;
mod repair;
pub(super) mod restart_timer;
mod restore;
mod rollback;
pub(super) mod rollback_point;
mod sent_turn;
mod settings;
mod staging;
pub(super) mod stale_voters;
mod stored_members;
mod take_backup;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::backup::MemberHashes;
use crate::clock::millis;
use crate::execute::effects::log_watch::LogWatch;
use crate::execute::effects::logs::Logs;
use crate::execute::effects::membership::readd::Readd;
use crate::execute::effects::membership::{Task, peer_urls};
use crate::execute::effects::rollback::roll_back;
use crate::execute::engine::can_roll_back;
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::environment::{EditedData, Environment, Events, HostWork, StoredBackup, Turn};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::journal::{Detail, EffectResult};
use crate::plan::model::{Action, ClusterOp, HandOver, MemberAction, Operation, Plan, Step, StepId, TurnOp};
use crate::plan::rules::PlanRule;
use crate::runtime::SentTurn;
use crate::runtime::{PreflightOutcome, PreparedSwap};
use crate::units::{Bytes, Fix, Hinted, MemberName, Problem, Timestamp, Version, one_line};

/// Performs effects. It keeps state between them only to speed up later ones, so a resumed run does not need it.
pub struct Performer<'a> {
    pub(super) plan: &'a Plan,
    pub(super) world: &'a Environment<'a>,
    pub(super) run: &'a str,
    pub(super) events: Events<'a>,
    /// The prepared swaps, which need only a rename.
    pub(super) prepared: BTreeMap<MemberName, PreparedSwap>,
    /// The fingerprint of each staged binary when its digest was verified, by member and version.
    pub(super) staged: BTreeMap<(MemberName, Version), String>,
    /// The preflight results obtained right after the release was staged on each host.
    preflighted: BTreeMap<MemberName, (PreflightOutcome, u32)>,
    /// The members that may have a copy of their data from before their stop.
    copied_ahead: BTreeMap<MemberName, rollback_point::CopyAhead>,
    flushes: flushes::Flushes,
    /// The members whose new binary this run has installed, with its version.
    pub(super) swapped: BTreeMap<MemberName, Version>,
    /// When each member was asked to stop. The cluster continued without it from then on.
    pub(super) stopped_at: BTreeMap<MemberName, Timestamp>,
    logs: Logs,
    early_backup: Option<take_backup::EarlyBackup<'a>>,

    /// What the backup's verification has found in the snapshots of the members.
    backup_hashes: MemberHashes,
    early_checks: early_checks::EarlyChecks<'a>,
    /// The current member's turn, if its host was sent all of it at the stop.
    sent_turn: Option<SentTurn>,
    /// What this run has made of the older data so far.
    edited: Option<EditedData>,
    is_survivor_bumped: std::cell::Cell<bool>,
    /// The members that were running when all were stopped.
    stopped_together: Vec<MemberName>,
    /// The backup that a final one completes.
    first_backup: Option<StoredBackup>,
    /// Names the backup of the data that the run has replaced, for its last lines.
    undo_hints: Vec<Problem>,
}

impl<'a> Performer<'a> {
    pub fn new(plan: &'a Plan, world: &'a Environment<'a>, run: &'a str, events: Events<'a>) -> Self {
        Self {
            plan,
            world,
            run,
            events,
            prepared: BTreeMap::new(),
            swapped: BTreeMap::new(),
            staged: BTreeMap::new(),
            preflighted: BTreeMap::new(),
            copied_ahead: BTreeMap::new(),
            flushes: flushes::Flushes::default(),
            stopped_at: BTreeMap::new(),
            logs: Logs::default(),
            early_backup: None,
            backup_hashes: MemberHashes::new(),
            early_checks: early_checks::EarlyChecks::default(),
            sent_turn: None,
            edited: None,
            is_survivor_bumped: false.into(),
            stopped_together: Vec::new(),
            first_backup: None,
            undo_hints: Vec::new(),
        }
    }

    /// Reports the lines logged during the run that are neither expected nor harmless.
    pub async fn report_unexpected_log_lines(&self) {
        self.logs.report_unexpected(self.world, self.plan, self.events).await;
    }

    /// Reports what the user needs to know once the run is over.
    pub fn report_consequences(&self, has_succeeded: bool) {
        if let Some(note) = self.plan.warnings.iter().find(|note| has_succeeded && note.is(PlanRule::RevisionsGoBack)) {
            self.notice(Problem::observed("the revision has gone back").fixes(note.fixes.clone()));
        }
        for hint in &self.undo_hints {
            self.notice(hint.clone());
        }
    }

    /// Returns a watch of what the members have logged since the run's first effect.
    pub(super) async fn watch_logs(&mut self) -> LogWatch {
        self.logs.mark(self.world).await;
        LogWatch::new(self.logs.cursors())
    }

    /// Removes the binaries, settings files and data that were staged for members whose turn never came. Call it at the end of a
    /// run.
    pub async fn clean_up(&mut self) {
        self.early_backup = None;
        self.first_backup = None;
        rollback_point::discard_unused(self).await;
        data_move::discard_unused(self).await;
        for name in std::mem::take(&mut self.prepared).into_keys() {
            let Ok(member) = self.world.member(&name) else { continue };
            if let Err(error) = member.runtime.installer().discard_swap(&member.site.binary).await {
                let binary = &member.site.binary;
                self.notice(
                    error.problem().context(format!("cannot remove the new binary that was staged next to {binary}")),
                );
            }
            for edit in settings::changes(self.plan, &name).flat_map(|change| &change.files) {
                if let Err(error) = member.host.discard_settings(edit).await {
                    self.notice(error.problem().context(format!("cannot remove the staged {}", edit.path)));
                }
            }
        }
    }

    /// Shortens the downtime of the step's member. Call it before the step's gates.
    pub async fn warm_up(&mut self, step: &Step) {
        match &step.action {
            Action::Member(turn) if turn.data_move.is_some() => data_move::catch_up(self, step).await,
            _ => rollback_point::preload(self, step).await,
        }
    }

    /// Performs an effect and returns its result. Errors become results too, and the engine decides what they mean.
    pub async fn perform(
        &mut self,
        step: &Step,
        operation: Operation<'_>,
        observer: &mut Observer<'_>,
    ) -> EffectResult {
        self.logs.mark(self.world).await;
        if let Operation::Turn(turn, TurnOp::Start { .. } | TurnOp::StartJoining { .. }) = operation {
            self.logs.expect(&turn.member);
        }
        if let Some(result) = self.early_checks.take(step.id) {
            return result;
        }
        if let Operation::RollBack(_) = operation {
            self.sent_turn = None;
            // The run has failed, and no other member may stand in the way of this one's return.
            observer.end_watch();
        }
        let result = self.dispatch(step, operation, observer).await;
        result.unwrap_or_else(|error| EffectResult::from_error(&error, Vec::new()))
    }

    async fn dispatch(&mut self, step: &Step, operation: Operation<'_>, observer: &mut Observer<'_>) -> Performed {
        match operation {
            Operation::Cluster(operation) => self.operate_on_cluster(step, operation, observer).await,
            Operation::Turn(turn, operation) => match &turn.data_move {
                Some(planned) => data_move::perform(self, step, turn, planned, operation, observer).await,
                None => self.operate(step, turn, operation, observer).await,
            },
            Operation::RollBack(turn) => match &turn.data_move {
                Some(planned) => data_move::roll_back(self, step, turn, planned, observer).await,
                None if can_roll_back(turn) => {
                    let result = roll_back(self, turn, observer).await?;
                    if result.is_success() {
                        raised_alarm::disarm(self, step, observer).await;
                    }
                    Ok(result)
                }
                // A hook or a reboot has failed, in a step that changes nothing of the member.
                None => member::start_member(self, turn, self.plan.declared.rollout.ready_timeout, observer).await,
            },
            Operation::HandOver(member, how) => self.hand_over(member, how, observer).await,
            Operation::Hook(member, call) => {
                self.on_host(member, observer)?.run_hook(&self.turn(step, member), call).await
            }
            Operation::Defragment(action) => match observer.confirm_readiness(&step.before).await {
                Some(refused) => Ok(refused),
                None => defrag::defragment(self, step, action, observer).await,
            },
            Operation::Membership(member, change) => Task::new(self, step, member).change(change, observer).await,
            Operation::TransferLeadership { from, to } => {
                Task::new(self, step, from).transfer_leadership(to, observer).await
            }
            Operation::StartAdded(member, joining) => {
                Task::new(self, step, member).start_added(joining, observer).await
            }
            Operation::Promote(member, joining) => Task::new(self, step, member).promote_added(joining, observer).await,
            Operation::StopSurvivor(member) => Task::new(self, step, member).stop_survivor(observer).await,
            Operation::RestartSurvivor(member, bump) => Task::new(self, step, member).restart(bump, observer).await,
            Operation::AssembleData(action) => restore::assemble_all(self, action).await,
            Operation::LayRestored(action) => restore::stage_all(self, step, action).await,
            Operation::ReplaceData(action) => data_swap::replace(self, action).await,
            Operation::RevertData(action) => data_swap::revert(self, action).await,
            Operation::ReplaceBinary(action) => data_swap::replace_binary(self, action, observer).await,
        }
    }

    async fn operate_on_cluster(
        &mut self,
        step: &Step,
        operation: &ClusterOp,
        observer: &mut Observer<'_>,
    ) -> Performed {
        match operation {
            ClusterOp::Prepare { members } => member::prepare(self, step, members).await,
            ClusterOp::PrepareMoves { moves, unfinished, .. } => {
                data_move::prepare(self, step, moves, unfinished).await
            }
            ClusterOp::EditKubeadmConfig { changes } => self.host_work()?.update_kubeadm(changes).await,
            ClusterOp::RewriteMemberList => stored_members::rewrite(self, step).await,
            ClusterOp::ReplaceTools { tools } => repair::replace_tools(self, tools).await,
            ClusterOp::Compact { revision, within } => defrag::compact(self, step, *revision, *within).await,
            ClusterOp::DisarmNoSpace { quotas } => defrag::disarm(self, quotas).await,
            ClusterOp::Certificates(action) => {
                self.world.certificates.ok_or(ExecuteError::CaChanged)?.apply(self.run, action).await?;
                Ok(done(Detail::Nothing))
            }
            ClusterOp::Stage { version, members, folder, programs } => {
                self.stage(step, version, members, folder, programs).await
            }
            ClusterOp::Preflight { version, members } => self.preflight(step, version, members).await,
            ClusterOp::Backup(action) => take_backup::take(self, step, action).await,
            ClusterOp::CompareData { moment } => compare::compare(self, step.id, *moment).await,
            ClusterOp::RepairBinary(action) => repair::repair_binary(self, action, observer).await,
            ClusterOp::RepairHost(action) => repair::repair_host(self, action).await,
            ClusterOp::FirstWrite(write) => keys::first_write(self, write).await,
            ClusterOp::DeleteV2Keys { through, hidden, .. } => keys::delete_v2(self, through, hidden).await,
            ClusterOp::Auth(action) => auth::change(self, action).await,
            ClusterOp::RestoreKeys(_) => keys::restore(self).await,
            ClusterOp::TakeRaftSnapshots(wanted) => raft_snapshots::take(self, step, wanted).await,
            ClusterOp::EnableDowngrade(order) => downgrade::enable(self, order).await,
            ClusterOp::CancelDowngrade(order) => downgrade::cancel(self, order).await,
            ClusterOp::ReadyData { id, members } => data_swap::stage_all_data(self, step, id.as_deref(), members).await,
            ClusterOp::CompareRestored { backup, former_members } => {
                let compare = async || restore::compare(self, backup, former_members).await;
                compare::across_elections(self.world, compare).await
            }
            ClusterOp::StopAll { members, timeout } => data_swap::stop_all(self, members, *timeout, observer).await,
            ClusterOp::CarryOver(order) => carry_over::carry_over(self, step, order).await,
            ClusterOp::FinalBackup(order) => carry_over::back_up_left_data(self, step, order).await,
            ClusterOp::MarkReplacement(replacement) => data_swap::mark(self, step, replacement).await,
            ClusterOp::EndReplacement { members, .. } => data_swap::end(self, members).await,
            ClusterOp::InstallMember(action) => {
                self.world.backups.install(self.run, action).await.map(|()| done(Detail::Nothing))
            }
            ClusterOp::UninstallMember { member } => {
                let has_writes = self.host_work()?.uninstall(&self.turn(step, member)).await?;
                self.notice(match has_writes {
                    true => {
                        format!("the data of {member} may have writes that no backup has, so it stays, unencrypted")
                    }
                    false => format!("the data of {member} had taken no writes, and is deleted"),
                });
                Ok(done(Detail::Nothing))
            }
            ClusterOp::CreateMember(action) => self.create(action).await,
            ClusterOp::StartTogether { members, corrected } => self.start_together(members, corrected, observer).await,
        }
    }

    fn host_work(&self) -> Result<&'a dyn HostWork, ExecuteError> {
        self.world.host_work.ok_or(ExecuteError::NoHosts)
    }

    /// Like [`Self::host_work`], for work that may do anything to the member.
    fn on_host(&self, member: &MemberName, observer: &mut Observer<'_>) -> Result<&'a dyn HostWork, ExecuteError> {
        observer.forget(member);
        self.host_work()
    }

    fn turn<'t>(&'t self, step: &Step, member: &'t MemberName) -> Turn<'t> {
        Turn { plan: self.plan, run: self.run, step: step.id, member, events: self.events }
    }

    /// Returns the turn of a step that concerns all members.
    fn turn_of_all<'t>(&'t self, step: &Step) -> Result<Turn<'t>, ExecuteError> {
        Ok(self.turn(step, self.world.members.keys().next().ok_or(ExecuteError::NoMembers)?))
    }

    pub(super) fn timestamp(&self) -> Timestamp {
        self.world.clock.wall().into()
    }

    pub(super) fn notice(&self, notice: impl Into<Problem>) {
        let notice = notice.into();
        (self.events)(Event::notice(Problem { observed: one_line(&notice.observed), ..notice }));
    }

    fn warn_of_relabeling(&self, member: &MemberName, path: &str) {
        self.notice(format!(
            "a relabeling would change the SELinux label of {path} on {member}. Record it with `semanage fcontext`"
        ));
    }

    /// Returns a callback that reports the progress of a copy on a member's host.
    pub(super) fn copy_progress(
        &self,
        step: StepId,
        member: Option<&MemberName>,
        what: &str,
        size: Bytes,
        timeout: Duration,
    ) -> impl Fn(Bytes) + Send + Sync + use<'a> {
        let events = self.events;
        let member = member.cloned();
        let what = what.to_owned();
        move |done| {
            events(Event::Progress {
                step,
                member: member.clone(),
                what: what.clone(),
                done,
                total: Some(size),
                bound_ms: Some(millis(timeout)),
                stall_ms: None,
            });
        }
    }

    pub(super) async fn hand_over(&self, name: &MemberName, how: HandOver, observer: &mut Observer<'_>) -> Performed {
        member::transfer_leadership(self.world, name, how, self.plan.tolerates_no_space(), observer).await
    }

    async fn operate(
        &mut self,
        step: &Step,
        action: &MemberAction,
        operation: &TurnOp,
        observer: &mut Observer<'_>,
    ) -> Performed {
        let name = &action.member;
        self.world.member(name)?.host.be_ready();
        match operation {
            TurnOp::HandOver { how } => self.hand_over(name, *how, observer).await,
            TurnOp::Stop { timeout } => {
                let room = rollback_point::room_at_stop(self, action);
                member::stop_member(self, step, action, *timeout, room, observer).await
            }
            TurnOp::CopyDataDir { size, .. } => rollback_point::take(self, step.id, action, *size, observer).await,
            TurnOp::SwapBinary => member::swap(self, action, observer).await,
            TurnOp::UpdatePeerUrls(change) => peer_urls::update(self, step, name, change, observer).await,
            TurnOp::CheckPeerUrls { urls } => peer_urls::check_after_restart(self, name, urls).await,
            TurnOp::RewriteSettings => settings::rewrite(self, action).await,
            TurnOp::Start { timeout } => member::start_in_turn(self, action, *timeout, observer).await,
            TurnOp::LeaveCluster => Readd::new(self, action)?.leave(observer).await,
            TurnOp::JoinCluster => Readd::new(self, action)?.join(observer).await,
            TurnOp::SetDataAside => Readd::new(self, action)?.set_aside().await,
            TurnOp::StartJoining { .. } => Readd::new(self, action)?.start(observer).await,
            TurnOp::Hook(call) => self.on_host(name, observer)?.run_hook(&self.turn(step, name), call).await,
            TurnOp::Reboot(reboot) => self.on_host(name, observer)?.reboot(&self.turn(step, name), reboot).await,
            TurnOp::AwaitNeighbors { neighbors } => {
                self.on_host(name, observer)?.await_neighbors(&self.turn(step, name), neighbors).await
            }
        }
    }
}

pub(super) fn done(detail: Detail) -> EffectResult {
    EffectResult::Done { detail }
}

pub(super) fn skipped(why: &str) -> EffectResult {
    EffectResult::Skipped { why: why.to_owned() }
}

/// Returns a failure that has no lines of a log to show.
pub(super) fn failed(reason: String, fixes: Vec<Fix>) -> EffectResult {
    EffectResult::failure(reason, Vec::new(), fixes, None)
}
