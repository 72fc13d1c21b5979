//! Turns the survivor of a lost quorum into a cluster of one.

use super::{POLL_INTERVAL, Task};
use crate::etcd::MemberRequest;
use crate::execute::ExecuteError;
use crate::execute::effects::{done, skipped};
use crate::execute::event::Event;
use crate::execute::member::{copy_timeout, describe_death};
use crate::execute::observer::Observer;
use crate::journal::{Detail, EffectResult};
use crate::observe::inventory::{Alarm, EtcdFacts};
use crate::runtime::{CopyRequest, DataPaths, Digest, MemberNow, StartOutcome};
use crate::units::{Bytes, MemberId};

/// The number of log lines that are shown if the forced start fails.
const LOG_LINES: u32 = 20;

impl Task<'_, '_> {
    /// Stops the survivor, unless quorum has returned since the plan was made.
    pub(super) async fn stop_survivor(&self, observer: &mut Observer<'_>) -> Result<EffectResult, ExecuteError> {
        // Without quorum a health check takes seconds, so it is only made if some member sees a leader. A member that is
        // alone in its list was forced by an earlier run.
        let has_leader = |facts: &EtcdFacts| facts.leader.is_some() && facts.members.len() > 1;
        if observer.observation(&[], false).await.responding().any(|(_, facts)| has_leader(facts)) {
            let observation = observer.observation(&[], true).await;
            let serves =
                |facts: &EtcdFacts| has_leader(facts) && (facts.unhealthy.is_none() || !facts.alarms.is_empty());
            if let Some((name, _)) = observation.responding().find(|(_, facts)| serves(facts)) {
                let reason = format!("the cluster has quorum again, according to {name}, so nothing was changed");
                return Ok(EffectResult::Refused { reason, todo: vec!["check it with `quorate status`".to_owned()] });
            }
        }
        let started = self.performer.world.clock.stopwatch();
        self.stop(observer).await?;
        Ok(done(Detail::Stopped { took_ms: crate::execute::wait::millis(started.elapsed()) }))
    }

    pub(super) async fn copy_data(&self, size: Bytes) -> Result<EffectResult, ExecuteError> {
        let (member, performer) = (self.member()?, self.performer);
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
        let progress = performer.copy_progress(self.step.id, self.name, "copying its data", size, timeout);
        let copy = member.host.copy_data_dir(member.site, &request, timeout, &progress).await?;
        member.host.flush_rollback_point(&copy).await?;
        Ok(done(Detail::CopiedAside { path: copy.path, size: copy.size }))
    }

    /// Starts the member with `arguments`. Whatever happens, its next start is without them.
    pub(super) async fn force(
        &self,
        arguments: &[String],
        observer: &mut Observer<'_>,
    ) -> Result<EffectResult, ExecuteError> {
        let member = self.member()?;
        // A reboot may have started it again.
        self.stop(observer).await?;
        let paths = DataPaths { data: &member.site.data_dir, wal: member.site.wal_dir.as_deref() };
        if !member.host.inspect_data(paths, self.performer.run).await?.holds_data {
            let reason = format!("{} no longer has data in {}, so it was not started", self.name, paths.data);
            return Ok(EffectResult::Refused { reason, todo: vec!["check that its disk is mounted".to_owned()] });
        }
        let result = self.start_alone(arguments, observer).await;
        let ended = member.runtime.end_joining().await;
        let mut result = result?;
        ended?;
        if let EffectResult::Failed { todo, .. } = &mut result {
            todo.push(
                "if its data is damaged, move the *.quorate-replaced-* paths of another member back and run `quorate \
                 recover -from=NAME`, or run `quorate restore BACKUP`"
                    .to_owned(),
            );
        }
        Ok(result)
    }

    async fn start_alone(
        &self,
        arguments: &[String],
        observer: &mut Observer<'_>,
    ) -> Result<EffectResult, ExecuteError> {
        let (member, world) = (self.member()?, self.performer.world);
        let (started, timeout) = (world.clock.stopwatch(), world.cluster.rollout.ready_timeout.duration());
        let what = format!("starting {} as a cluster of one", self.name);
        (self.performer.events)(Event::slow_operation(self.step.id, what, Some(timeout)));
        let cursor = member.runtime.log_cursor().await?;
        let pid = match member.runtime.start_once(arguments, member.runtime.start_watch(timeout)).await? {
            StartOutcome::Running(process) => process.pid,
            StartOutcome::Died(death) => {
                return Ok(EffectResult::failed(&describe_death(self.name, &death), death.log));
            }
        };
        loop {
            let observation = observer.observation(&[], false).await;
            let facts = observation.members.get(self.name).and_then(|observed| observed.known());
            if let Some(facts) = facts.filter(|facts| facts.leader == Some(facts.member_id)) {
                // Some releases leave learners in the list. A failed request is repeated by the next round.
                match facts.members.iter().find(|listed| listed.id != facts.member_id) {
                    Some(other) => drop(member.client.change_members(MemberRequest::Remove(other.id)).await),
                    None => {
                        let is_of_other = |alarm: &&Alarm| alarm.member != facts.member_id;
                        for alarm in facts.alarms.iter().filter(is_of_other) {
                            self.disarm(alarm).await?;
                        }
                        return Ok(done(Detail::Started { pid }));
                    }
                }
            }
            let has_exited = matches!(member.runtime.is_running(Digest::Skip).await?, MemberNow::Stopped { .. });
            if has_exited || started.elapsed() > timeout {
                let log = member.runtime.log_lines_since(&cursor, LOG_LINES).await.map(|log| log.lines);
                let how = if has_exited { "exited before it became" } else { "did not become" };
                let reason = format!("{} {how} a cluster of one", self.name);
                return Ok(EffectResult::failed(&reason, log.unwrap_or_default()));
            }
            world.clock.sleep(POLL_INTERVAL).await;
        }
    }

    /// Restarts the member with its own configuration, so that not even its process keeps the option.
    pub(super) async fn restart(&self, observer: &mut Observer<'_>) -> Result<EffectResult, ExecuteError> {
        self.stop(observer).await?;
        self.start_with(&[]).await
    }

    /// Disarms the CORRUPT alarms of these members, which have left. etcd keeps an alarm when its member is removed.
    pub(super) async fn disarm_corrupt(&self, members: &[MemberId]) -> Result<EffectResult, ExecuteError> {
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
