//! The simulated runtime: a member's process and its binary.

use std::time::Duration;

use async_trait::async_trait;

use crate::clock::millis;
use crate::host::Sent;
use crate::plan::model::{ClusterOp, Operation, TurnOp};
use crate::runtime::restart_timer::TimerRequest;
use crate::runtime::{
    CreateSpec, Death, Digest, Exit, Installer, Keep, LogCursor, LogLines, MemberNow, MemberRuntime, Preflight,
    PreflightOutcome, PreparedSwap, ProcessNow, Program, Refusal, Room, RuntimeError, START_WATCH, StageProgress,
    Staged, StartOutcome, Started, StopOutcome, Swap, SwapBack, SwapState, Templates, Trial, TrialOutcome, staged_path,
};
use crate::runtime::{SentTurn, TurnRequest};
use crate::sim::bridge::{ActiveRun, SimMember};
use crate::sim::controller::Command;
use crate::sim::mutation::Mutation;
use crate::sim::render::BINARY;
use crate::sim::world::{MemberNo, ReleaseNo, World};
use crate::units::{Sha256, Version};

fn process(world: &World, no: MemberNo) -> Option<ProcessNow> {
    let member = &world.members[no];
    member.process.as_ref().map(|process| ProcessNow {
        pid: process.pid,
        started: u64::from(process.pid),
        exe: BINARY.to_owned(),
        exe_replaced: member.binary != Some(process.release),
        exe_sha256: Some(world.releases[process.release].digest),
    })
}

/// The arguments that one start gets in addition to the member's own.
#[derive(Clone, Copy)]
enum ExtraArgs<'a> {
    None,
    InDropIn,
    Once(&'a [String]),
}

impl ActiveRun<'_> {
    fn is_stopping_one(&self) -> bool {
        matches!(self.effect(), Some(Operation::Turn(_, TurnOp::Stop { .. })))
    }

    /// Whether a mutation makes the current effect's stops and starts report success without acting.
    fn is_faked(&self) -> bool {
        self.is_rolling_back() && self.sim.mutated(Mutation::PutBackSwallowed)
    }

    /// The invariants that must hold when a step stops its member.
    fn check_planned_stop(&mut self, no: MemberNo) {
        if !self.is_stopping_one() {
            return;
        }
        let Some(action) = self.member_action() else { return };
        let world = &mut self.sim.world;
        let Some(to) = world.release(&action.to) else { return };
        if world.members[no].process.is_none() {
            return;
        }
        world.check_stop(no, to, &self.hand, &self.observed);
        if self.hand.command == Command::Apply {
            world.check_downgrade_order(no, to, action.settings.as_ref());
        }
    }

    /// Sends SIGTERM. Returns the process that received it.
    fn terminate(&mut self, no: MemberNo, room: Room) -> Result<Option<u32>, Refusal> {
        let is_member_step = self.member_action().is_some();
        let world = &mut self.sim.world;
        let pid = world.members[no].process.as_ref().map(|process| process.pid);
        if pid.is_some() {
            if room != Room::Whatever && world.disk_is_full(no) {
                return Err(Refusal::NoSpace);
            }
            if is_member_step {
                world.check_only_one(no);
            }
            world.terminate(no);
        }
        world.members[no].cancel_restart();
        world.invariants.down_by_us[no] = true;
        if is_member_step {
            self.hand.touched[no] = true;
            self.hand.finished[no] = false;
        }
        self.note_stop(no);
        self.aborts.note_stop(no, pid.is_some(), self.sim.world.members[no].next_pid);
        Ok(pid)
    }

    /// Starts the member. Returns whether it was already running.
    fn launch(&mut self, no: MemberNo) -> bool {
        self.disarm_at_start(no);
        let undoes_stop_all = matches!(self.effect(), Some(Operation::Cluster(ClusterOp::StopAll { .. })));
        if self.is_faked() || (undoes_stop_all && self.sim.mutated(Mutation::StopAllHalfway)) {
            return false;
        }
        let world = &mut self.sim.world;
        if self.notes.saw_no_leader {
            world.excuse(no);
        }
        if !undoes_stop_all {
            world.check_start(no);
        }
        let was_running = world.members[no].process.is_some();
        world.start(no);
        self.aborts.note_start(no);
        was_running
    }
}

impl SimMember<'_> {
    /// `more` are arguments for this process only.
    async fn start_with(&self, more: ExtraArgs<'_>, watch: Duration) -> Result<StartOutcome, RuntimeError> {
        let no = self.no;
        let is_supervised = self.is_supervised;
        let launched = self.command("start", |run| match more {
            ExtraArgs::InDropIn if run.sim.world.members[no].next_start_args.is_empty() => Err(Refusal::Failed),
            ExtraArgs::InDropIn => Ok(run.launch(no)),
            ExtraArgs::None => {
                run.sim.world.members[no].next_start_args.clear();
                Ok(run.launch(no))
            }
            ExtraArgs::Once(more) => {
                run.sim.world.members[no].next_start_args = more.to_vec();
                let was_running = run.launch(no);
                run.sim.world.members[no].next_start_args.clear();
                Ok(was_running)
            }
        });
        let was_running = launched.await?;
        let is_over = |world: &World| {
            let member = &world.members[no];
            member.process.is_none() || if is_supervised { world.is_ready(no) } else { was_running }
        };
        self.bridge.wait_until(millis(watch), is_over).await;
        self.end_wait("start").await?;
        Ok(self.bridge.world(|world| match process(world, no) {
            Some(ProcessNow { pid, exe, exe_replaced, .. }) => StartOutcome::Running(Started {
                pid,
                exe,
                exe_replaced,
                // systemd does not report this.
                already: was_running && !is_supervised,
            }),
            None => {
                StartOutcome::Died(Death { exit: Some(Exit::Code(1)), said: Vec::new(), log: Vec::new(), unit: None })
            }
        }))
    }
}

#[async_trait(?Send)]
impl MemberRuntime for SimMember<'_> {
    fn installer(&self) -> &dyn Installer {
        self
    }

    fn has_service_account(&self) -> bool {
        self.is_supervised
    }

    fn start_watch(&self, ready_timeout: Duration) -> Duration {
        if self.is_supervised { ready_timeout } else { START_WATCH }
    }

    async fn is_running(&self, digest: Digest) -> Result<MemberNow, RuntimeError> {
        let no = self.no;
        let now = self.query("status", |run| {
            if run.effect.is_none() && run.sim.mutated(Mutation::WakesUnobserving) {
                return None;
            }
            let mut now = process(&run.sim.world, no)?;
            if digest == Digest::Skip || (run.is_stopping_one() && run.sim.mutated(Mutation::DoneAgain)) {
                now.exe_sha256 = None;
            }
            Some(now)
        });
        Ok(now.await?.map_or(MemberNow::Stopped, MemberNow::Running))
    }

    async fn stop(&self, timeout: Duration, room: Room) -> Result<StopOutcome, RuntimeError> {
        let no = self.no;
        self.bridge.with(|run| {
            run.check_planned_stop(no);
            run.check_membership_stop(no);
        });
        let signaled = self.command("stop", |run| if run.is_faked() { Ok(None) } else { run.terminate(no, room) });
        let Some(pid) = signaled.await? else { return Ok(StopOutcome::AlreadyStopped) };
        let is_gone = self.bridge.wait_until(millis(timeout), |world| world.members[no].process.is_none()).await;
        self.end_wait("stop").await?;
        if !is_gone {
            self.bridge.world(|world| world.excuse(no));
            return Ok(StopOutcome::StillAlive { pid, waited: timeout, suspended: false });
        }
        self.bridge.with(|run| run.notes.stopped.push(no));
        Ok(StopOutcome::Stopped { exit: None, took: Duration::ZERO })
    }

    async fn start(&self, watch: Duration) -> Result<StartOutcome, RuntimeError> {
        self.start_with(ExtraArgs::None, watch).await
    }

    async fn arm_timer(&self, request: &TimerRequest<'_>) -> Result<(), RuntimeError> {
        self.arm(request).await
    }

    fn takes_whole_turns(&self) -> bool {
        self.bridge.with(|run| run.sim.scenario.is_far)
    }

    /// While the controller is in contact, its own calls stand for the parts of the turn.
    async fn send_turn(&self, timer: &TimerRequest<'_>, turn: &TurnRequest<'_>) -> Result<SentTurn, RuntimeError> {
        self.arm(timer).await?;
        self.bridge.world(|world| world.accept_turn(self.no, turn));
        Ok(SentTurn::default())
    }

    async fn start_joining(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError> {
        let no = self.no;
        if !self.is_supervised {
            return self.start_with(ExtraArgs::Once(more), watch).await;
        }
        self.change("write the drop-in", |world| {
            world.members[no].next_start_args = more.to_vec();
            Ok(())
        })
        .await?;
        self.start_with(ExtraArgs::InDropIn, watch).await
    }

    async fn start_retired(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError> {
        let no = self.no;
        self.command("create the data directory", |run| {
            let creates = !run.sim.mutated(Mutation::DataDirAssumed);
            run.sim.world.members[no].has_data_dir |= creates;
            Ok(())
        })
        .await?;
        self.start_joining(more, watch).await
    }

    async fn start_once(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError> {
        self.bridge.with(|run| run.check_copied(self.no));
        self.start_with(ExtraArgs::Once(more), watch).await
    }

    async fn end_joining(&self) -> Result<(), RuntimeError> {
        let no = self.no;
        self.change("remove the drop-in", |world| {
            world.members[no].next_start_args.clear();
            Ok(())
        })
        .await
    }

    /// The model has no other services.
    async fn start_dependents(&self) -> Result<(), RuntimeError> {
        Ok(())
    }

    /// Simulated members log nothing.
    async fn read_log(&self, _cursor: &str, _limit: u32) -> Result<LogLines, RuntimeError> {
        Ok(LogLines { lines: Vec::new(), cursor: LogCursor(String::new()) })
    }

    async fn create(&self, spec: &CreateSpec, _templates: &Templates) -> Result<(), RuntimeError> {
        let no = self.no;
        let is_supervised = self.is_supervised;
        self.change("create", |world| world.create(no, spec, is_supervised)).await
    }

    async fn retire(
        &self,
        _at: crate::runtime::DataPaths<'_>,
        service: crate::runtime::RetiredService,
        id: &str,
    ) -> Result<Vec<String>, RuntimeError> {
        let no = self.no;
        let retired = self.command("retire", |run| {
            run.sim.world.check_retirement(no);
            run.sim.world.retire(no, id)
        });
        let had_data = retired.await?;
        self.change("finish the retirement", |world| {
            world.members[no].has_data_dir |= had_data;
            if service == crate::runtime::RetiredService::MovedAside {
                world.members[no].remove_service();
            }
            Ok(())
        })
        .await?;
        Ok(Vec::new())
    }

    async fn try_start(&self, trial: &Trial, _timeout: Duration) -> Result<TrialOutcome, RuntimeError> {
        let no = self.no;
        self.query("trial start", |run| run.sim.world.trial(no, trial.copies_data && trial.staged_by.is_none())).await
    }

    async fn disable(&self) -> Result<(), RuntimeError> {
        let no = self.no;
        self.change("disable", |world| {
            world.members[no].unit_enabled = false;
            Ok(())
        })
        .await
    }

    async fn enable(&self) -> Result<(), RuntimeError> {
        let no = self.no;
        let is_supervised = self.is_supervised;
        self.change("enable", |world| {
            world.members[no].unit_enabled = is_supervised;
            Ok(())
        })
        .await
    }
}

#[async_trait(?Send)]
impl Installer for SimMember<'_> {
    async fn stage(
        &self,
        store: &str,
        version: &Version,
        programs: &[Program],
        _progress: StageProgress<'_>,
    ) -> Result<Vec<Staged>, RuntimeError> {
        let no = self.no;
        self.change("stage", |world| {
            let release = world.release(version).ok_or(Refusal::Missing)?;
            world.need_space(no)?;
            world.members[no].put_in_store(release);
            Ok(())
        })
        .await?;
        let staged = |program: &Program| Staged {
            path: staged_path(store, version, &program.name),
            sent: Sent::AlreadyThere,
            print: String::new(),
        };
        Ok(programs.iter().map(staged).collect())
    }

    async fn preflight(&self, _request: &Preflight) -> Result<PreflightOutcome, RuntimeError> {
        Ok(if self.query("preflight", |run| run.sim.world.preflight_rejects).await? {
            PreflightOutcome::Rejected { code: 2, complaint: "flag provided but not defined".to_owned() }
        } else {
            PreflightOutcome::Accepted { ran_as: "etcd".to_owned() }
        })
    }

    /// The executor only keeps the binary of a running process this way.
    async fn keep_binary(
        &self,
        _source: &str,
        digest: Sha256,
        store: &str,
        version: &Version,
    ) -> Result<String, RuntimeError> {
        let no = self.no;
        let copied = self.change("save the old binary", |world| {
            let old = world.members[no].runs().filter(|runs| world.releases[*runs].digest == digest);
            world.keep(no, old.ok_or(Refusal::Digest)?)
        });
        copied.await?;
        Ok(staged_path(store, version, "etcd"))
    }

    async fn find_kept(&self, digest: Sha256, store: &str, version: &Version) -> Result<Option<String>, RuntimeError> {
        let no = self.no;
        let is_kept = self.query("find a saved binary", |run| {
            let world = &run.sim.world;
            world.release_of(digest).is_some_and(|release| world.members[no].has_in_store(release))
        });
        Ok(is_kept.await?.then(|| staged_path(store, version, "etcd")))
    }

    async fn prepare_swap(&self, swap: &Swap, keep: Option<&Keep<'_>>) -> Result<PreparedSwap, RuntimeError> {
        let no = self.no;
        let already = self.change("prepare the swap", |world| {
            let new = world.release_of(swap.new).ok_or(Refusal::Missing)?;
            world.members[no].prepared = None;
            if world.members[no].binary == Some(new) {
                return Ok(true);
            }
            let old = world.release_of(swap.old).filter(|old| world.members[no].binary == Some(*old));
            let old = old.ok_or(Refusal::Digest)?;
            if keep.is_some() {
                world.keep(no, old)?;
            }
            if !world.members[no].has_in_store(new) {
                return Err(Refusal::Missing);
            }
            world.need_space(no)?;
            world.members[no].prepared = Some(new);
            Ok(false)
        });
        let already = already.await?;
        Ok(PreparedSwap {
            swap: swap.clone(),
            package: None,
            kept: if already { None } else { keep.map(|keep| staged_path(keep.store, keep.version, "etcd")) },
            already,
            old_fingerprint: String::new(),
            new_fingerprint: String::new(),
            unrecorded_label: None,
        })
    }

    async fn commit_swap(&self, prepared: &PreparedSwap) -> Result<SwapState, RuntimeError> {
        if prepared.already {
            return Ok(SwapState::Already);
        }
        let no = self.no;
        self.change("swap the binary", |world| {
            let old = world.release_of(prepared.swap.old);
            let new = world.release_of(prepared.swap.new);
            let member = &mut world.members[no];
            if member.binary == new {
                member.prepared = None;
                return Ok(SwapState::Already);
            }
            if member.binary != old {
                return Err(Refusal::Digest);
            }
            if member.prepared != new {
                return Err(Refusal::NotPrepared);
            }
            member.binary = member.prepared.take();
            Ok(SwapState::Swapped)
        })
        .await
    }

    async fn discard_swap(&self, _path: &str) -> Result<(), RuntimeError> {
        let no = self.no;
        self.change("discard a prepared swap", |world| {
            world.members[no].prepared = None;
            Ok(())
        })
        .await
    }

    async fn swap_back(&self, back: &SwapBack) -> Result<SwapState, RuntimeError> {
        let no = self.no;
        self.change("restore the old binary", |world| {
            let old = world.release_of(back.old);
            let new = world.release_of(back.new);
            let member = &mut world.members[no];
            member.prepared = None;
            if member.binary == old {
                return Ok(SwapState::Already);
            }
            if member.binary != new || !old.is_some_and(|old| member.has_in_store(old)) {
                return Err(Refusal::Digest);
            }
            world.check_binary_rollback(no, old, None);
            world.need_space(no).inspect_err(|_| world.excuse(no))?;
            world.members[no].binary = old;
            Ok(SwapState::Swapped)
        })
        .await
    }
}

impl World {
    /// Keeps a binary in the member's store. Returns whether it had to be copied.
    fn keep(&mut self, no: MemberNo, release: ReleaseNo) -> Result<bool, Refusal> {
        if self.members[no].has_in_store(release) {
            return Ok(false);
        }
        self.need_space(no)?;
        self.members[no].put_in_store(release);
        Ok(true)
    }
}
