//! Performs the effects that the engine asks for, by dispatching each to the module that implements it.

mod auth;
mod compare;
mod compare_keys;
mod creation;
mod data_move;
pub(crate) mod data_swap;
mod defrag;
mod downgrade;
mod first_write;
mod flushes;
pub(super) mod log_watch;
pub(super) mod logs;
pub mod member;
pub(super) mod membership;
mod nudge;
mod peer_ports;
mod pending;
mod raft_snapshots;
mod repair;
pub(super) mod restart_timer;
mod restore;
pub(crate) mod restore_keys;
mod rollback;
pub(super) mod rollback_point;
mod settings;
mod staging;
pub(super) mod stale_voters;
mod stored_members;
mod take_backup;
mod tools;
mod v2_keys;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::backup::ExaminedV3;
use crate::clock::millis;
use crate::execute::effects::log_watch::LogWatch;
use crate::execute::effects::logs::Logs;
use crate::execute::effects::membership::peer_urls;
use crate::execute::effects::membership::readd::Readd;
use crate::execute::effects::rollback::roll_back;
use crate::execute::engine::can_roll_back;
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::environment::{Environment, RevisionBump, Turn};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::journal::{Detail, Effect, EffectResult};
use crate::plan::model::{HandOver, MemberAction, Operation, Plan, Step, StepId, Work};
use crate::runtime::{PreflightOutcome, PreparedSwap};
use crate::units::{Bytes, Hinted, MemberName, Problem, Timestamp, Version, one_line};

/// Performs effects. It keeps state between them only to speed up later ones, so a resumed run does not need it.
pub struct Performer<'a> {
    pub(super) plan: &'a Plan,
    pub(super) world: &'a Environment<'a>,
    pub(super) run: &'a str,
    pub(super) events: &'a (dyn Fn(Event) + Send + Sync),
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

    /// What the test restore of this run has found.
    test_restored: Option<ExaminedV3>,
    /// This run has given the restored data today's leases or users.
    has_carried: bool,
    /// The revision that this run has bumped the restored data to. A nightly job may have replaced the file since.
    bumped_to: Option<crate::units::Revision>,
}

impl<'a> Performer<'a> {
    pub fn new(
        plan: &'a Plan,
        world: &'a Environment<'a>,
        run: &'a str,
        events: &'a (dyn Fn(Event) + Send + Sync),
    ) -> Self {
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
            test_restored: None,
            has_carried: false,
            bumped_to: None,
        }
    }

    /// Reports the lines logged during the run that are neither expected nor harmless.
    pub async fn report_unexpected_log_lines(&self) {
        self.logs.report_unexpected(self.world, self.plan, self.events).await;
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
        match self.plan.work(&step.action) {
            Work::MoveData(..) => data_move::catch_up(self, step).await,
            _ => rollback_point::preload(self, step).await,
        }
    }

    /// Performs an effect and returns its result. Errors become results too, and the engine decides what they mean.
    pub async fn perform(&mut self, step: &Step, effect: &Effect, observer: &mut Observer<'_>) -> EffectResult {
        self.logs.mark(self.world).await;
        if let Effect::Operate { member, operation: Operation::Start { .. } | Operation::StartJoining { .. } } = effect
        {
            self.logs.expect(member);
        }
        let result = self.dispatch(step, effect, observer).await;
        result.unwrap_or_else(|error| EffectResult::from_error(&error, Vec::new()))
    }

    /// The effect matters only for work that has several.
    async fn dispatch(&mut self, step: &Step, effect: &Effect, observer: &mut Observer<'_>) -> Performed {
        match self.plan.work(&step.action) {
            Work::PrepareSwaps(members) => member::prepare(self, step, members).await,
            Work::ChangeMember(turn) => self.change_member(step, turn, effect, observer).await,
            Work::PrepareMoves(_) => data_move::prepare(self, step).await,
            Work::MoveData(turn, planned) => data_move::perform(self, step, turn, planned, effect, observer).await,
            Work::EndTurn(..) | Work::NotifyClients(..) => match effect {
                Effect::Operate { member, operation } => self.work_on_host(step, member, operation, observer).await,
                _ => Err(step.mismatch()),
            },
            Work::EditKubeadmConfig(changes) => {
                self.world.host_work.ok_or(step.mismatch())?.update_kubeadm(changes).await
            }
            Work::RewriteMemberList => stored_members::rewrite(self, step).await,
            Work::ReplaceTools(changes) => tools::replace(self, changes).await,
            Work::Compact(revision, within) => defrag::compact(self, step, revision, within).await,
            Work::Defragment(action) => match effect {
                Effect::Operate { member, operation: Operation::HandOver { how } } => {
                    self.hand_over(member, *how, observer).await
                }
                Effect::Operate { member, operation } => self.work_on_host(step, member, operation, observer).await,
                _ => match observer.confirm_readiness(&step.before).await {
                    Some(refused) => Ok(refused),
                    None => defrag::defragment(self, step, action, observer).await,
                },
            },
            Work::DisarmNoSpace(quotas) => defrag::disarm(self, step, quotas).await,
            Work::Certificates(action) => {
                self.world.certificates.ok_or(step.mismatch())?.apply(self.run, action).await?;
                Ok(done(Detail::Nothing))
            }
            Work::Stage { version, members, dir, programs } => self.stage(step, version, members, dir, programs).await,
            Work::Preflight(version, members) => self.preflight(step, version, members).await,
            Work::Backup(action) => take_backup::take(self, step, action).await,
            Work::CompareData(_) => {
                let compare = async || compare::compare(self.world, (self.events, step.id), self.plan).await;
                compare::across_elections(self.world, compare).await
            }
            Work::RepairBinary(action) => repair::repair_binary(self, action, observer).await,
            Work::FirstWrite(write) => first_write::write(self, step, write).await,
            Work::DeleteV2Keys { through, hidden, .. } => v2_keys::delete(self, through, hidden).await,
            Work::Auth(action) => auth::change(self, action).await,
            Work::RestoreKeys(_) => restore_keys::write(self, step).await,
            Work::TakeRaftSnapshots(wanted) => raft_snapshots::take(self, step, wanted).await,
            Work::EnableDowngrade(order) => downgrade::enable(self, order).await,
            Work::CancelDowngrade(order) => downgrade::cancel(self, order).await,
            Work::ReadyData(id, members) => data_swap::stage_all_data(self, step, id, members).await,
            Work::LayRestored(action) => match effect {
                Effect::AssembleData => restore::assemble_all(self, action).await,
                _ => restore::stage_all(self, step, action).await,
            },
            Work::CompareRestored(backup) => {
                compare::across_elections(self.world, async || restore::compare(self, backup).await).await
            }
            Work::StopAll(members, timeout) => data_swap::stop_all(self, step, members, timeout, observer).await,
            Work::MarkReplacement(replacement) => data_swap::mark(self, step, replacement).await,
            Work::ReplaceData(action) => match effect {
                Effect::ReplaceBinary { .. } => data_swap::replace_binary(self, action, observer).await,
                _ => data_swap::replace(self, action).await,
            },
            Work::RevertData(action) => match effect {
                Effect::ReplaceBinary { .. } => data_swap::replace_binary(self, action, observer).await,
                _ => data_swap::revert(self, action).await,
            },
            Work::EndReplacement(members) => data_swap::end(self, step, members).await,
            Work::InstallMember(action) => {
                self.world.backups.install(self.run, action).await.map(|()| done(Detail::Nothing))
            }
            Work::CreateMember(action) => self.create(action).await,
            Work::StartTogether(members) => data_swap::start(self, step, members, observer).await,
            Work::Membership(action) => match effect {
                Effect::Membership { operation, .. } => {
                    membership::perform(self, step, action, *operation, observer).await
                }
                _ => Err(step.mismatch()),
            },
            Work::Finish(..) => Err(step.mismatch()),
        }
    }

    async fn change_member(
        &mut self,
        step: &Step,
        turn: &MemberAction,
        effect: &Effect,
        observer: &mut Observer<'_>,
    ) -> Performed {
        match effect {
            Effect::Operate { operation, .. } => self.operate(step, turn, operation, observer).await,
            Effect::PutBack { .. } if can_roll_back(turn) => roll_back(self, turn, observer).await,
            // A hook or a reboot has failed, in a step that changes nothing of the member.
            Effect::PutBack { .. } => {
                member::start_member(self, turn, self.plan.declared.rollout.ready_timeout, observer).await
            }
            _ => Err(step.mismatch()),
        }
    }

    fn turn<'t>(&'t self, step: &Step, member: &'t MemberName) -> Turn<'t> {
        Turn { plan: self.plan, run: self.run, step: step.id, member, events: self.events }
    }

    /// `source` is the member whose host has the database.
    async fn bump_revision(
        &self,
        step: &Step,
        source: &MemberName,
        order: &RevisionBump<'_>,
    ) -> Result<(), ExecuteError> {
        let turn = self.turn(step, source);
        let revision = self.world.host_work.ok_or(step.mismatch())?.bump_revision(&turn, order).await?;
        self.notice(format!("the revision is bumped to {revision}"));
        Ok(())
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
        member: &MemberName,
        what: &str,
        size: Bytes,
        timeout: Duration,
    ) -> impl Fn(Bytes) + Send + Sync + use<'a> {
        let events = self.events;
        let member = member.clone();
        let what = what.to_owned();
        move |done| {
            events(Event::Progress {
                step,
                member: Some(member.clone()),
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

    async fn work_on_host(
        &self,
        step: &Step,
        member: &MemberName,
        operation: &Operation,
        observer: &mut Observer<'_>,
    ) -> Performed {
        let turn = self.turn(step, member);
        observer.forget(member);
        match (self.world.host_work, operation) {
            (Some(work), Operation::Hook(call)) => work.run_hook(&turn, call).await,
            (Some(work), Operation::Reboot(reboot)) => work.reboot(&turn, reboot).await,
            (Some(work), Operation::AwaitNeighbors { neighbors }) => work.await_neighbors(&turn, neighbors).await,
            _ => Err(step.mismatch()),
        }
    }

    async fn operate(
        &mut self,
        step: &Step,
        action: &MemberAction,
        operation: &Operation,
        observer: &mut Observer<'_>,
    ) -> Performed {
        self.world.member(&action.member)?.host.be_ready();
        match operation {
            Operation::HandOver { how } => self.hand_over(&action.member, *how, observer).await,
            Operation::Stop { timeout } => {
                let room = rollback_point::room_at_stop(self, action);
                member::stop_member(self, step, action, *timeout, room, observer).await
            }
            Operation::CopyDataDir { size, .. } => rollback_point::take(self, step.id, action, *size, observer).await,
            Operation::SwapBinary => member::swap(self, action, observer).await,
            Operation::UpdatePeerUrls(change) => {
                peer_urls::update(self, step.id, &action.member, change, observer).await
            }
            Operation::CheckPeerUrls { urls } => peer_urls::check_after_restart(self, &action.member, urls).await,
            Operation::RewriteSettings => settings::rewrite(self, action).await,
            Operation::Start { timeout } => member::start_member(self, action, *timeout, observer).await,
            Operation::LeaveCluster => Readd::new(self, action)?.leave(observer).await,
            Operation::JoinCluster => Readd::new(self, action)?.join(observer).await,
            Operation::SetDataAside => Readd::new(self, action)?.set_aside().await,
            Operation::StartJoining { .. } => Readd::new(self, action)?.start(observer).await,
            Operation::Hook(_) | Operation::Reboot(_) | Operation::AwaitNeighbors { .. } => {
                self.work_on_host(step, &action.member, operation, observer).await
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
