//! The simulated host: how commands reach it or fail to, and a member's settings and data on it.

use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::BoxFuture;

use crate::facts::inventory::V2Entries;
use crate::facts::settings::FileEdit;
use crate::knowledge::RestoreMeans;
use crate::observe::wal::WalTail;
use crate::plan::model::Action;
use crate::runtime::restart_timer::{TimerOrder, TimerState};
use crate::runtime::{
    Aside, CopyProgress, CopyRequest, DataPaths, DataState, KeepSettings, Listener, MemberHost, PortState,
    RaftSnapshot, Refusal, Replaced, RestoreRequest, RollbackPoint, RuntimeError, SettingsState, Site, StagedCopy,
    StagedRestore, Trial, TrialOutcome, TrialProgram,
};
use crate::sim::bridge::{ActiveRun, SimMember};
use crate::sim::member::Point;
use crate::sim::member_list;
use crate::sim::mutation::Mutation;
use crate::sim::raft::{Data, UNDECIDED};
use crate::sim::replacement_files::{point_path, run_number};
use crate::sim::scenario::DATA_SIZE;
use crate::sim::world::{MemberNo, World};
use crate::units::{Bytes, RaftIndex, Sha256};

/// A command on an unreachable host fails after this time.
pub const CONNECT_TIMEOUT: u64 = 3000;

impl World {
    pub fn need_space(&self, no: MemberNo) -> Result<(), Refusal> {
        if self.disk_is_full(no) { Err(Refusal::NoSpace) } else { Ok(()) }
    }

    pub fn take_point(&mut self, no: MemberNo, request: &CopyRequest) -> Result<RollbackPoint, Refusal> {
        self.need_space(no)?;
        let point = Point {
            version: self.release(&request.version).ok_or(Refusal::Missing)?,
            run: run_number(&request.run),
            taken_at: self.now,
            raft_index: request.raft_index,
            data: self.members[no].data.clone(),
            abandoned: false,
        };
        let path = point_path(&self.releases, &point);
        self.members[no].points.push(point);
        Ok(RollbackPoint { path, wal_path: None, size: DATA_SIZE, copied: true })
    }
}

impl<'a> SimMember<'a> {
    /// Runs one command on a host. It takes time, and either the command or its response may be lost.
    pub async fn command<T: Send>(
        &self,
        operation: &'static str,
        act: impl FnOnce(&mut ActiveRun<'a>) -> Result<T, Refusal> + Send,
    ) -> Result<T, RuntimeError> {
        self.bridge.with(|run| run.maybe_freeze(self.no));
        self.command_outside_fence(operation, |run| run.behind_fence(self.no, act)).await
    }

    pub async fn command_outside_fence<T: Send>(
        &self,
        operation: &'static str,
        act: impl FnOnce(&mut ActiveRun<'a>) -> Result<T, Refusal> + Send,
    ) -> Result<T, RuntimeError> {
        let no = self.no;
        self.bridge.instruction().await;
        self.connect(operation).await?;
        let result = self.bridge.with(|run| run.behind_lock(operation, act));
        let is_lost = self.bridge.world(|world| {
            let Some(span) = world.loses_next[no].take() else { return false };
            world.cut_until[no] = world.now + span;
            true
        });
        if is_lost {
            return Err(self.connection_lost(operation));
        }
        self.bridge.pass_between(2, 150).await;
        self.bridge.instruction().await;
        result.map_err(|refusal| self.refused(operation, refusal))
    }

    /// A command that needs only the world.
    pub async fn change<T: Send>(
        &self,
        operation: &'static str,
        act: impl FnOnce(&mut World) -> Result<T, Refusal> + Send,
    ) -> Result<T, RuntimeError> {
        self.command(operation, |run| act(&mut run.sim.world)).await
    }

    /// A command that changes nothing. It is not an instruction: a crash here is the same as a crash at the next one.
    pub async fn query<T>(
        &self,
        operation: &'static str,
        read: impl FnOnce(&ActiveRun<'a>) -> T + Send,
    ) -> Result<T, RuntimeError> {
        self.connect(operation).await?;
        Ok(self.bridge.with(|run| read(run)))
    }

    /// Ends a command that has waited on the host.
    pub async fn end_wait(&self, operation: &'static str) -> Result<(), RuntimeError> {
        self.bridge.instruction().await;
        self.check_reachable(operation)
    }

    async fn connect(&self, operation: &'static str) -> Result<(), RuntimeError> {
        if self.check_reachable(operation).is_ok() {
            self.bridge.pass_between(2, 150).await;
        } else {
            self.bridge.pass(CONNECT_TIMEOUT).await;
        }
        self.check_reachable(operation)
    }

    fn check_reachable(&self, operation: &'static str) -> Result<(), RuntimeError> {
        if self.bridge.world(|world| world.reachable(self.no)) { Ok(()) } else { Err(self.connection_lost(operation)) }
    }

    fn connection_lost(&self, operation: &'static str) -> RuntimeError {
        self.bridge.with(|run| {
            run.observed.members[self.no].may_be_up = true;
            if run.effect.is_some() {
                run.sim.world.excuse(self.no);
            }
        });
        RuntimeError::Answer {
            host: self.label.to_owned(),
            operation,
            reason: "the connection was lost".to_owned(),
            stderr: String::new(),
        }
    }

    fn refused(&self, operation: &'static str, refusal: Refusal) -> RuntimeError {
        RuntimeError::Refused { host: self.label.to_owned(), operation, refusal, seen: "simulated".to_owned() }
    }

    /// Fails the seed, because a plan needs something that the model cannot do.
    pub fn not_modeled(&self, operation: &'static str) -> RuntimeError {
        self.bridge.world(|world| world.violate("modeled", format!("the model lacks the operation `{operation}`")));
        self.refused(operation, Refusal::Failed)
    }
}

#[async_trait(?Send)]
impl MemberHost for SimMember<'_> {
    /// The model does not keep staged files.
    async fn discard_settings(&self, _edit: &FileEdit) -> Result<(), RuntimeError> {
        Ok(())
    }

    async fn listen(&self, _etcd: &str, _address: &str, _port: &str) -> Result<Option<Listener>, RuntimeError> {
        Ok(None)
    }

    async fn stop_listening(&self, _listener: Listener) -> Result<(), RuntimeError> {
        Ok(())
    }

    fn label(&self) -> &str {
        self.label
    }

    fn answers_within(&self) -> Duration {
        Duration::from_millis(CONNECT_TIMEOUT)
    }

    fn be_ready(&self) {}

    fn has_timer(&self) -> bool {
        self.bridge.with(|run| run.fenced[self.no])
    }

    fn is_fenced_off(&self) -> bool {
        self.bridge.with(|run| run.fenced_off[self.no])
    }

    async fn settle_timer(&self, order: TimerOrder) -> Result<TimerState, RuntimeError> {
        self.settle(order).await
    }

    async fn stage_settings(&self, edit: &FileEdit, keep: &KeepSettings) -> Result<SettingsState, RuntimeError> {
        let no = self.no;
        self.change("prepare the settings", |world| {
            Ok(world.edited_settings(no, edit, Some(keep))?.map_or(SettingsState::Already, |_| SettingsState::Ready))
        })
        .await
    }

    async fn place_settings(&self, edit: &FileEdit, keep: &KeepSettings) -> Result<SettingsState, RuntimeError> {
        let no = self.no;
        self.change("change the settings", |world| world.place_settings(no, edit, Some(keep))).await
    }

    async fn restore_settings(&self, back: &FileEdit, _kept: &str) -> Result<SettingsState, RuntimeError> {
        let no = self.no;
        self.command("revert the settings", |run| {
            if run.sim.mutated(Mutation::SettingsStay) {
                return Ok(SettingsState::Changed);
            }
            let world = &mut run.sim.world;
            world.place_settings(no, back, None).inspect_err(|_| world.excuse(no))
        })
        .await
    }

    /// A simulated copy takes no time, as with reflinks.
    async fn copy_ahead(
        &self,
        _site: &Site,
        _request: &CopyRequest,
        _deadline: Duration,
        _progress: CopyProgress<'_>,
    ) -> Result<bool, RuntimeError> {
        Ok(false)
    }

    async fn preload_copy(&self, _site: &Site) -> Result<bool, RuntimeError> {
        Ok(false)
    }

    async fn discard_copy_ahead(&self, _site: &Site) -> Result<(), RuntimeError> {
        Ok(())
    }

    async fn copy_data_dir(
        &self,
        _site: &Site,
        request: &CopyRequest,
        _deadline: Duration,
        _progress: CopyProgress<'_>,
    ) -> Result<RollbackPoint, RuntimeError> {
        let no = self.no;
        let copying = self.command("copy the data directory", |run| {
            Self::prolong_script(run, no);
            let careless = run.sim.mutated(Mutation::CopyWhileItRuns);
            let world = &mut run.sim.world;
            if world.members[no].process.is_some() && !careless {
                return Err(Refusal::Busy);
            }
            world.take_point(no, request)
        });
        let point = copying.await?;
        self.await_script().await;
        Ok(point)
    }

    /// Simulated disks lose nothing.
    fn flush_rollback_point(&self, _point: &RollbackPoint) -> BoxFuture<'static, Result<(), RuntimeError>> {
        Box::pin(async { Ok(()) })
    }

    fn seal_rollback_point(&self, _point: &RollbackPoint) -> BoxFuture<'static, Result<(), RuntimeError>> {
        Box::pin(async { Ok(()) })
    }

    async fn abandon_points(&self, _run: &str, points: &[String]) -> Result<(), RuntimeError> {
        if points.is_empty() {
            return Ok(());
        }
        let no = self.no;
        self.change("abandon rollback points", |world| {
            world.abandon_points(no, points);
            Ok(())
        })
        .await
    }

    async fn stage_rollback_point(
        &self,
        _to: DataPaths<'_>,
        id: &str,
        point: DataPaths<'_>,
        _deadline: Duration,
        _progress: CopyProgress<'_>,
    ) -> Result<StagedCopy, RuntimeError> {
        let no = self.no;
        self.change("stage a copy", |world| world.stage_point(no, id, point.data)).await?;
        Ok(StagedCopy { size: DATA_SIZE, copied: true })
    }

    async fn restore_beside(
        &self,
        site: &Site,
        request: &RestoreRequest<'_>,
        _progress: CopyProgress<'_>,
    ) -> Result<StagedRestore, RuntimeError> {
        let no = self.no;
        let id = request.id;

        self.command("restore", |run| {
            let Some(Action::LayRestored(action)) = run.effect.as_ref().map(|(step, _)| &step.action) else {
                return Err(Refusal::Failed);
            };
            let sim = &mut *run.sim;
            let saved = sim.saved.ok_or(Refusal::Missing)?;
            let mut data = if action.means == RestoreMeans::ForceNewCluster {
                // Its log holds the cluster version.
                Data::restored(&saved, *sim.packed.get(id).ok_or(Refusal::Missing)?, saved.cluster_version)
            } else {
                Data::restored(&saved, run_number(id), UNDECIDED)
            };

            if no == 0 && sim.mutated(Mutation::RestoresAnother) {
                data.log[0].digest ^= 1;
            }
            sim.world.stage_restored(no, id, data)
        })
        .await?;
        Ok(StagedRestore {
            path: format!("{}.quorate-in-{id}", site.data_dir),
            size: DATA_SIZE,
            left: Vec::new(),
            already: false,
        })
    }

    async fn mark_replacement(&self, at: DataPaths<'_>, note: &str) -> Result<String, RuntimeError> {
        let no = self.no;
        self.change("write the marker", |world| {
            world.need_space(no)?;
            world.mark(no, serde_json::from_str(note).map_err(|_| Refusal::Failed)?);
            Ok(format!("{}.quorate-replacing", at.data))
        })
        .await
    }

    /// Two renames, with a possible failure between them.
    async fn replace_data(&self, at: DataPaths<'_>, id: &str) -> Result<Replaced, RuntimeError> {
        let no = self.no;
        let moved = self.command("move the data aside", |run| {
            if run.sim.mutated(Mutation::ReplaceSwallowed) {
                return Ok(false);
            }
            let is_deleted = run.sim.mutated(Mutation::ReplacedDeleted);
            let world = &mut run.sim.world;
            world.check_not_joined(no, id);
            let moved = world.move_aside(no, id)?;
            if is_deleted {
                world.members[no].replacement.aside.iter_mut().for_each(|(_, data)| data.log.truncate(1));
            }
            Ok(moved)
        });
        let replaced = moved.await?;
        if replaced {
            self.change("move the data in", |world| world.move_in(no, id)).await?;
        }
        Ok(Replaced { aside: format!("{}.quorate-replaced-{id}", at.data), replaced })
    }

    async fn unmark_replacement(&self, _at: DataPaths<'_>) -> Result<(), RuntimeError> {
        let no = self.no;
        self.change("remove the marker", |world| {
            world.unmark(no);
            Ok(())
        })
        .await
    }

    async fn inspect_data(&self, _at: DataPaths<'_>, _id: &str) -> Result<DataState, RuntimeError> {
        let no = self.no;
        let holds_data = self.query("inspect the data", |run| run.sim.world.members[no].has_data).await?;
        Ok(DataState { holds_data, has_database: holds_data, set_aside: false, ready: false })
    }

    async fn set_data_aside(&self, _at: DataPaths<'_>, _id: &str) -> Result<Option<String>, RuntimeError> {
        Err(self.not_modeled("empty the data of a re-added member"))
    }

    async fn move_back(&self, _site: &Site, from: Aside<'_>, id: &str) -> Result<(), RuntimeError> {
        let Aside::Copied { run, .. } = from else { return Err(self.not_modeled("move retired data back")) };
        let no = self.no;
        self.change("move the data back", |world| {
            let member = &mut world.members[no];
            let copy = member.points.iter().position(|point| point.run == run_number(run)).ok_or(Refusal::Missing)?;
            if member.process.is_some() {
                return Err(Refusal::Busy);
            }
            let rewritten = std::mem::replace(&mut member.data, member.points.remove(copy).data);
            member.replacement.aside.push((id.to_owned(), rewritten));
            Ok(())
        })
        .await
    }

    async fn try_program(
        &self,
        _site: &Site,
        _trial: (&Trial, &TrialProgram),
        _timeout: Duration,
    ) -> Result<TrialOutcome, RuntimeError> {
        let no = self.no;
        self.query("trial start", |run| run.sim.world.trial(no, false)).await
    }

    async fn database_is_missing(&self, _site: &Site) -> Result<bool, RuntimeError> {
        let no = self.no;
        self.query("find the database file", |run| !run.sim.world.members[no].has_data).await
    }

    async fn newest_raft_snapshot(&self, _site: &Site) -> Result<Option<RaftSnapshot>, RuntimeError> {
        let no = self.no;
        self.query("find the newest raft snapshot", |run| {
            let world = &run.sim.world;
            let index = RaftIndex(world.members[no].data.snapshot? as u64 * world.scale);
            Some(RaftSnapshot { index, v2_key: None })
        })
        .await
    }

    async fn sync_database_dir(&self, _site: &Site) -> Result<(), RuntimeError> {
        unreachable!("the model cannot defragment")
    }

    async fn install_tool(&self, _path: &str, _staged: &str, _digest: Sha256) -> Result<(), RuntimeError> {
        unreachable!("the model's hosts have no tools")
    }

    async fn restore_tool(&self, _path: &str) -> Result<(), RuntimeError> {
        unreachable!("the model's hosts have no tools")
    }

    async fn set_mode(&self, _path: &str, _mode: &str) -> Result<(), RuntimeError> {
        unreachable!("the model's files have no modes")
    }

    async fn correct_raft_snapshot(&self, _site: &Site, _run: &str) -> Result<Option<String>, RuntimeError> {
        unreachable!("the model's raft always has the listed voters")
    }

    /// The model has no WAL files, so no log is ever proven clean.
    async fn wal_v2_entries(&self, _tail: &WalTail<'_>, _limit: Bytes) -> Option<V2Entries> {
        None
    }

    async fn probe_port(&self, address: &str, _port: &str) -> Result<PortState, RuntimeError> {
        let from = self.no;
        self.query("probe a port", |run| {
            let world = &run.sim.world;
            let is_second = |no| member_list::moved_peer_url(no).contains(&format!("/{address}:"));
            let to = (0..world.members.len()).find(|&no| member_list::address(no) == address || is_second(no));
            match to.filter(|&to| world.members[to].boots_at.is_none() && world.connected(from, to)) {
                Some(to) if world.members[to].process.is_some() => PortState::Open,
                Some(_) => PortState::Closed,
                None => PortState::Unreachable,
            }
        })
        .await
    }
}
