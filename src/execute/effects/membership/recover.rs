//! Turns the survivor of a lost quorum into a cluster of one. Until it has served as one, a failure returns every member to where
//! it was.

use super::{POLL_INTERVAL, Task};
use crate::etcd::MemberRequest;
use crate::execute::effects::member::{copy_timeout, describe_death};
use crate::execute::effects::{done, failed, skipped, stale_voters};
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::environment::{SurvivorEditError, SurvivorMoment};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::facts::inventory::{Alarm, EtcdFacts};
use crate::journal::{Detail, EffectResult, FailureCause};
use crate::plan::model::{FinalBackup, LeftData, MembershipChange, Suspension};
use crate::runtime::{Aside, CopyRequest, DataPaths, RuntimeError, START_WATCH, StartOutcome};
use crate::units::{Bytes, MemberId, MemberName, fix, listed, quorate};

/// How a forced start ended.
enum Forced {
    /// It is a cluster of one, or may have served as one. Going back could then lose writes.
    Kept(EffectResult),
    /// It has exited without having served. Its log may be rewritten.
    Exited(EffectResult),
    NotStarted(EffectResult),
}

impl Task<'_, '_> {
    /// Stops the member. The survivor is the first, and is left running if quorum has returned since the plan was made.
    pub(super) async fn suspend(&self, observer: &mut Observer<'_>) -> Performed {
        let started = self.performer.world.clock.stopwatch();
        if !self.is_survivor(self.name) {
            self.member()?.runtime.disable().await?;
        } else if let Some(name) = member_with_quorum(observer).await {
            let reason = format!("the cluster has quorum again, according to {name}, so nothing was changed");
            return Ok(EffectResult::refusal(reason, vec![fix!("check it with ", quorate!("status"))]));
        }
        self.stop(observer).await?;
        Ok(done(Detail::Stopped { took_ms: crate::clock::millis(started.elapsed()) }))
    }

    fn is_survivor(&self, name: &MemberName) -> bool {
        self.performer.plan.survivor() == Some(name)
    }

    pub(super) async fn copy_data(&self, size: Bytes) -> Performed {
        let member = self.member()?;
        let performer = self.performer;
        let basis = &performer.plan.basis;
        let own = basis.members.get(self.name);
        let listed = basis.member_list.iter().find(|listed| listed.name == self.name.as_str());
        let request = CopyRequest {
            member: self.name.clone(),
            run: performer.run.to_owned(),
            version: performer.plan.summary.to.clone(),
            raft_index: None,
            cluster_id: performer.plan.cluster_id(),
            member_id: own.and_then(|own| own.member_id.or(own.data_of_member)),
            listed: basis.member_list.iter().map(|listed| listed.id).collect(),
            peer_urls: listed.map(|listed| listed.peer_urls.clone()).unwrap_or_default(),
            taken_at: performer.timestamp(),
        };
        let timeout = copy_timeout(size);
        let progress = performer.copy_progress(self.step.id, Some(self.name), "copying its data", size, timeout);
        let copy = member.host.copy_data_dir(member.site, &request, timeout, &progress).await?;
        member.host.flush_rollback_point(&copy).await?;
        Ok(done(Detail::CopiedAside { path: copy.path, size: copy.size }))
    }

    /// Takes the place of the copy on a host that has no space for one.
    pub(super) async fn back_up_data(&self) -> Performed {
        let performer = self.performer;
        let order = FinalBackup { of: LeftData::Survivor, version: performer.plan.summary.to.clone() };
        let taken = performer.world.backups.take_final(&performer.turn(self.step, self.name), &order, None).await?;
        Ok(match taken {
            Some(backup) => done(backup.detail.unwrap_or(Detail::Nothing)),
            None => failed(
                format!("the database of {} cannot be read", self.name),
                vec![fix!("choose another member with -from")],
            ),
        })
    }

    /// Starts the member with `arguments`. Whatever happens, its next start is without them.
    pub(super) async fn force(&self, arguments: &[String], observer: &mut Observer<'_>) -> Performed {
        let mut forced = self.start_alone(arguments, observer).await;
        // A static pod stops with the end of that start, which is before the restart could do this.
        if let Ok(Forced::Kept(result @ EffectResult::Done { .. })) = &mut forced
            && let Err(stale_voters::NotCleared(reason)) = self.clear_log(observer).await
        {
            *result = EffectResult::failed(&reason, Vec::new());
        }
        let ended = self.member()?.runtime.end_joining().await;
        let forced = forced?;
        ended?;
        let copies = |change: &MembershipChange| matches!(change, MembershipChange::CopyAside { .. });
        let (mut result, is_reverted) = match forced {
            Forced::Kept(result) => return Ok(result),
            Forced::NotStarted(result) => (result, true),
            Forced::Exited(mut result) => {
                let has_copy = self.performer.plan.has_membership_change(self.name, copies);
                let reverted = self.revert(has_copy, observer).await;
                if let Err(error) = &reverted {
                    add_to_reason(&mut result, &format!("returning to its copy also failed: {error}"));
                }
                (result, has_copy && reverted.is_ok())
            }
        };
        // Started on a rewritten log, the survivor could be a cluster of one next to the others.
        self.resume(|name| is_reverted || name != self.name, &mut result, observer).await;
        if let EffectResult::Failed { cause, .. } = &mut result {
            *cause = is_reverted.then_some(FailureCause::Undone);
        }
        Ok(result)
    }

    async fn start_alone(&self, arguments: &[String], observer: &mut Observer<'_>) -> Result<Forced, ExecuteError> {
        let member = self.member()?;
        let world = self.performer.world;
        // A reboot may have started it again.
        self.stop(observer).await?;
        let paths = DataPaths { data: &member.site.data_dir, wal: member.site.wal_dir.as_deref() };
        if !member.host.inspect_data(paths, self.performer.run).await?.holds_data {
            let reason = format!("{} no longer has data in {}, so it was not started", self.name, paths.data);
            let todo = vec![fix!("check that its disk is mounted")];
            return Ok(Forced::NotStarted(failed(reason, todo)));
        }
        // A forced start cannot remove a stale voter.
        if let Err(error) = stale_voters::correct_snapshot(self.performer, self.name).await {
            return Ok(Forced::NotStarted(EffectResult::from_error(&error, Vec::new())));
        }
        if let Some(failure) = self.edit_survivor().await {
            return Ok(Forced::Exited(failure));
        }
        let timeout = world.cluster.rollout.ready_timeout.duration();
        let wait = world.clock.wait_up_to(timeout).every(POLL_INTERVAL);
        let what = format!("starting {} as a cluster of one", self.name);
        (self.performer.events)(Event::slow_operation(self.step.id, what, Some(timeout)));
        let cursor = member.runtime.log_cursor().await.ok();
        let pid = match member.runtime.start_once(arguments, member.runtime.start_watch(timeout)).await {
            Ok(StartOutcome::Running(process)) => process.pid,
            Ok(StartOutcome::Died(death)) => {
                return Ok(Forced::Exited(EffectResult::failed(&describe_death(self.name, &death), death.log)));
            }
            Err(error @ RuntimeError::Refused { .. }) => {
                return Ok(Forced::Exited(EffectResult::from_error(&error, Vec::new())));
            }
            Err(error) => return Err(error.into()),
        };
        let mut process = None;
        let mut has_served = false;
        loop {
            let observation = observer.observation(&[], false).await;
            let facts = observation.members.get(self.name).and_then(|observed| observed.known());
            if let Some(facts) = facts.filter(|facts| facts.leader == Some(facts.member_id)) {
                has_served = true;
                // Some releases leave learners in the list. A failed request is repeated by the next round.
                match facts.members.iter().find(|listed| listed.id != facts.member_id) {
                    Some(other) => drop(member.client.change_members(MemberRequest::Remove(other.id)).await),
                    None => {
                        let is_of_other = |alarm: &&Alarm| alarm.member != facts.member_id;
                        for alarm in facts.alarms.iter().filter(is_of_other) {
                            self.disarm(alarm).await?;
                        }
                        return Ok(Forced::Kept(done(Detail::Started { pid })));
                    }
                }
            }
            let has_exited = self.has_exited(&mut process).await?;
            if has_exited || !wait.pause().await {
                let failure = self.not_serving(has_exited, wait.elapsed(), cursor).await?;
                return Ok(if has_exited && !has_served { Forced::Exited(failure) } else { Forced::Kept(failure) });
            }
        }
    }

    /// Ends any restart loop, and returns the survivor to the copy of its data if it has one.
    async fn revert(&self, has_copy: bool, observer: &mut Observer<'_>) -> Result<(), ExecuteError> {
        let member = self.member()?;
        let performer = self.performer;
        // A reboot must not start it between two renames, or on a log that may be rewritten.
        member.runtime.disable().await?;
        self.stop(observer).await?;
        if has_copy {
            let copy = Aside::Copied { run: performer.run, version: &performer.plan.summary.to };
            member.host.move_back(member.site, copy, performer.run).await?;
        }
        Ok(())
    }

    /// Undoes the suspensions if a step before the forced start has failed.
    pub(super) async fn resume_if_failed(&self, result: Performed, observer: &mut Observer<'_>) -> EffectResult {
        let mut result = result.unwrap_or_else(|error| EffectResult::from_error(&error, Vec::new()));
        if matches!(result, EffectResult::Failed { .. }) {
            self.resume(|_| true, &mut result, observer).await;
        }
        result
    }

    /// Enables and starts the wanted members that were suspended up to this step, and adds the outcome to the failure.
    async fn resume(
        &self,
        is_wanted: impl Fn(&MemberName) -> bool,
        failure: &mut EffectResult,
        observer: &mut Observer<'_>,
    ) {
        let mut started = Vec::new();
        for step in self.performer.plan.steps().take_while(|step| step.id <= self.step.id) {
            let Some((name, MembershipChange::Suspend(suspension))) = step.membership_change() else { continue };
            if !is_wanted(name) {
                continue;
            }
            observer.forget(name);
            match self.resume_one(name, *suspension).await {
                Ok(Some(StartOutcome::Running(_))) => started.push(name.as_str()),
                Ok(Some(StartOutcome::Died(_))) => {
                    add_to_reason(failure, &format!("{name} is down, because it exits when it is started again"))
                }
                Ok(None) => {}
                Err(error) => add_to_reason(failure, &format!("starting {name} again also failed: {error}")),
            }
        }
        let started =
            if started.is_empty() { String::new() } else { format!(", and {} started again", listed(started)) };
        add_to_reason(failure, &format!("the other members keep their data{started}"));
    }

    /// Returns how its start ended, if it is one that ran. Without quorum it does not get ready, so that is not awaited.
    async fn resume_one(
        &self,
        name: &MemberName,
        suspension: Suspension,
    ) -> Result<Option<StartOutcome>, ExecuteError> {
        let member = self.performer.world.member(name)?;
        let paths = DataPaths { data: &member.site.data_dir, wal: member.site.wal_dir.as_deref() };
        if suspension == Suspension::default() || !member.host.inspect_data(paths, self.performer.run).await?.holds_data
        {
            return Ok(None);
        }
        if suspension.enables_again {
            member.runtime.enable().await?;
        }
        Ok(if suspension.starts_again { Some(member.runtime.start(START_WATCH).await?) } else { None })
    }

    /// Restarts the member with its own configuration, so that not even its process keeps the option.
    pub(in crate::execute::effects) async fn restart(
        &self,
        bump: Option<u64>,
        observer: &mut Observer<'_>,
    ) -> Performed {
        // An earlier run may have disabled it.
        self.member()?.runtime.enable().await?;
        match self.stop_for_restart(observer).await? {
            Some(failure) => Ok(failure),
            None => {
                if bump.is_some() && !self.performer.is_survivor_bumped.get() {
                    self.bump_revision().await;
                }
                self.start_with(&[]).await
            }
        }
    }

    /// Gives the survivor all that clients hold before any of them can reach it. Returns a failure if it must not be started.
    async fn edit_survivor(&self) -> Option<EffectResult> {
        match self.edit(SurvivorMoment::BeforeStart).await {
            Ok(()) => None,
            Err(SurvivorEditError::Skipped(error)) => {
                self.performer.notice(format!("{} starts with its own users and raft log: {error}", self.name));
                None
            }
            Err(SurvivorEditError::Failed(error)) => Some(EffectResult::from_error(&error, Vec::new())),
        }
    }

    /// The forced start has applied the whole log, and the database is closed now. A failure must not keep the cluster down.
    async fn bump_revision(&self) {
        if let Err(SurvivorEditError::Skipped(error) | SurvivorEditError::Failed(error)) =
            self.edit(SurvivorMoment::AfterStart).await
        {
            self.performer.notice(format!(
                "restart every client that watches or is logged in, because the revision could not be bumped: {error}"
            ));
        }
    }

    async fn edit(&self, moment: SurvivorMoment) -> Result<(), SurvivorEditError> {
        let performer = self.performer;
        if performer.plan.raft_reached.is_none() {
            return Ok(());
        }
        let turn = performer.turn(self.step, self.name);
        let edited = performer.world.older_data.edit_survivor(&turn, performer.plan.revision_bump(), moment).await?;
        if edited.is_bumped {
            performer.is_survivor_bumped.set(true);
            performer.notice(format!("the revision is bumped to {}", edited.revision));
        }
        Ok(())
    }

    /// Brings back what `run` has moved aside. The member stays stopped and disabled.
    pub(super) async fn move_back(&self, run: &str, observer: &mut Observer<'_>) -> Performed {
        let member = self.member()?;
        if member.facts.is_some() {
            member.runtime.disable().await?;
            self.stop(observer).await?;
        }
        let from = Aside::Retired { run, files: &member.runtime.own_files() };
        member.host.move_back(member.site, from, self.performer.run).await?;
        Ok(done(Detail::Nothing))
    }

    /// Disarms the CORRUPT alarms of these members, which have left. etcd keeps an alarm when its member is removed.
    pub(super) async fn disarm_corrupt(&self, members: &[MemberId]) -> Performed {
        let mut alarms = self.member()?.client.alarms().await?;
        alarms.retain(|alarm| alarm.kind == Alarm::CORRUPT && members.contains(&alarm.member));
        for alarm in &alarms {
            self.disarm(alarm).await?;
        }
        Ok(if alarms.is_empty() { skipped("no such alarm is active") } else { done(Detail::Nothing) })
    }

    async fn disarm(&self, alarm: &Alarm) -> Result<(), ExecuteError> {
        let client = self.member()?.client;
        match alarm.kind.as_str() {
            Alarm::CORRUPT => client.disarm_corrupt(alarm.member).await?,
            Alarm::NO_SPACE => client.disarm_no_space(alarm.member).await?,
            _ => {}
        }
        Ok(())
    }
}

/// Returns a member that serves with a quorum of several.
async fn member_with_quorum(observer: &mut Observer<'_>) -> Option<MemberName> {
    // Without quorum a health check takes seconds, so it is only made if some member sees a leader. A member that is alone in its
    // list was forced by an earlier run.
    let has_leader = |facts: &EtcdFacts| facts.leader.is_some() && facts.members.len() > 1;
    if !observer.observation(&[], false).await.responding().any(|(_, facts)| has_leader(facts)) {
        return None;
    }
    let serves = |facts: &EtcdFacts| has_leader(facts) && (facts.unhealthy.is_none() || !facts.alarms.is_empty());
    observer.observation(&[], true).await.responding().find(|(_, facts)| serves(facts)).map(|(name, _)| name.clone())
}

fn add_to_reason(failure: &mut EffectResult, text: &str) {
    if let EffectResult::Failed { reason, .. } = failure {
        *reason = format!("{reason}; {text}");
    }
}
