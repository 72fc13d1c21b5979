//! Adds and removes members. Every request to change the member list is preceded by a fresh check of the step's gates,
//! and its result is read from the member list, because etcd may apply a request that it reports as failed.

mod join;
mod leave;
pub(in crate::execute) mod peer_urls;
pub(in crate::execute) mod readd;
mod recover;

use std::time::Duration;

use crate::etcd::{EtcdError, MemberRequest};
use crate::execute::effects::member::{LEADER_TRANSFER_TIMEOUT, transfer_failure};
use crate::execute::effects::stale_voters::{self, NotCleared};
use crate::execute::effects::{Performer, done, peer_ports, settings, skipped};
use crate::execute::gates::observer::Observer;
use crate::execute::gates::{GateObservation, judge};
use crate::execute::interfaces::environment::MemberHandle;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::facts::inventory::ListedMember;
use crate::journal::{Detail, EffectResult};
use crate::plan::model::{Gate, Joining, MembershipChange, Retirement, Step};
use crate::plan::steps::upgrade::CAUGHT_UP_ENTRIES;
use crate::runtime::{DataPaths, RetiredService};
use crate::units::{Hinted, MemberId, MemberName};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// One effect on one member.
pub(super) struct Task<'t, 'w> {
    performer: &'t Performer<'w>,
    step: &'t Step,
    name: &'t MemberName,
    /// The other voters, which carry out the change.
    peers: Vec<MemberName>,
    /// etcd 2.3 has no gRPC API, and a re-add goes through such members.
    uses_v2_api: bool,
}

impl<'t, 'w> Task<'t, 'w> {
    pub(super) fn new(performer: &'t Performer<'w>, step: &'t Step, name: &'t MemberName) -> Self {
        let voters = step.before.iter().find_map(|gate| match gate {
            Gate::Voters { members, .. } | Gate::Serving { members, .. } => Some(members.clone()),
            _ => None,
        });
        Self { performer, step, name, peers: voters.unwrap_or_default(), uses_v2_api: false }
    }

    pub(super) async fn change(&self, change: &MembershipChange, observer: &mut Observer<'_>) -> Performed {
        let Self { performer, name, .. } = *self;
        match change {
            MembershipChange::CheckPeers { peer_urls, peers } => {
                peer_ports::check(performer, name, peer_urls, peers).await
            }
            MembershipChange::Remove { id, .. } => self.leave(*id, observer).await,
            MembershipChange::Retire(retirement) => {
                let aside = self.retire(retirement, performer.plan.adds(name), observer).await?;
                Ok(done(Detail::Retired { aside }))
            }
            MembershipChange::Join(joining) => {
                self.add(&joining.peer_urls, joining.as_learner, &self.step.before, observer).await
            }
            MembershipChange::SetInitialCluster(change) | MembershipChange::SetUrls(change) => {
                let version = &performer.plan.summary.to;
                settings::install(performer, name, version, version, change).await
            }
            MembershipChange::Certify(files) => {
                let certificates = performer.world.certificates.ok_or(ExecuteError::CaChanged)?;
                certificates.certify(performer.run, name, files).await.map(|()| done(Detail::Nothing))
            }
            MembershipChange::UpdatePeerUrls { change, is_listening } => {
                self.correct_urls(change, *is_listening, observer).await
            }
            MembershipChange::DisarmCorrupt { members } => self.disarm_corrupt(members).await,
            MembershipChange::Trial(trial) => self.trial(trial, observer).await,
            MembershipChange::Suspend(_) => {
                let result = self.suspend(observer).await;
                Ok(self.resume_if_failed(result, observer).await)
            }
            MembershipChange::CopyAside { size } => {
                let result = self.copy_data(*size).await;
                Ok(self.resume_if_failed(result, observer).await)
            }
            MembershipChange::BackUpData => {
                let result = self.back_up_data().await;
                Ok(self.resume_if_failed(result, observer).await)
            }
            MembershipChange::ForceNewCluster { arguments, .. } => self.force(arguments, observer).await,
            MembershipChange::MoveBack { run } => self.move_back(run, observer).await,
            MembershipChange::Hold => Ok(done(Detail::Nothing)),
        }
    }

    pub(super) async fn start_added(&self, joining: &Joining, observer: &mut Observer<'_>) -> Performed {
        let result = self.start(joining, observer).await;
        Ok(self.undo_if_failed(result, joining, observer).await)
    }

    pub(super) async fn promote_added(&self, joining: &Joining, observer: &mut Observer<'_>) -> Performed {
        let result = self.promote(joining, observer).await;
        Ok(self.undo_if_failed(result, joining, observer).await)
    }

    pub(super) async fn stop_survivor(&self, observer: &mut Observer<'_>) -> Performed {
        let result = self.stop(observer).await.map(|()| done(Detail::Nothing));
        Ok(self.resume_if_failed(result, observer).await)
    }

    fn member(&self) -> Result<&'w MemberHandle<'w>, ExecuteError> {
        self.performer.world.member(self.name)
    }

    pub(super) async fn transfer_leadership(&self, to: &MemberName, observer: &mut Observer<'_>) -> Performed {
        let mut wait = self.performer.world.clock.wait_up_to(LEADER_TRANSFER_TIMEOUT).every(POLL_INTERVAL);
        let mut result = skipped("it is not the leader");
        let mut leads = false;
        while wait.next_attempt().await {
            let observation = observer.observation(&[], false).await;
            leads = observation.leader() == Some(self.name);
            match (observation.leader(), observation.members.get(to).and_then(|observed| observed.known())) {
                (Some(leader), _) if leader != self.name => return Ok(result),
                (Some(_), Some(transferee)) => {
                    self.member()?.client.move_leader(transferee.member_id).await?;
                    result = done(Detail::HandedOver { to: to.clone() });
                }
                _ => {}
            }
        }
        Err(transfer_failure(self.name, matches!(result, EffectResult::Done { .. }), leads))
    }

    /// Repeats `request` while `gates` pass, until the member list of every peer satisfies `is_done`. etcd refuses
    /// changes for a few seconds after a member has connected.
    async fn change_list(
        &self,
        request: MemberRequest<'_>,
        gates: &[Gate],
        is_done: impl Fn(&[ListedMember]) -> bool,
        observer: &mut Observer<'_>,
    ) -> Result<GateObservation, ExecuteError> {
        let world = self.performer.world;
        let started = world.clock.stopwatch();
        let timeout = world.cluster.rollout.gate_timeout.duration();
        let mut obstacle = String::new();
        let mut is_accepted = false;
        loop {
            // A voter that is added to a cluster of one suspends its quorum, so a health check would time out.
            let observation = observer.observation(if is_accepted { &[] } else { gates }, !is_accepted).await;
            let lists = self.peers.iter().filter_map(|peer| observation.members.get(peer)?.known());
            let applied = lists.filter(|facts| is_done(&facts.members)).count();
            if applied == self.peers.len() {
                return Ok(observation);
            }
            if started.elapsed() > timeout {
                return Err(ExecuteError::ListUnchanged { member: self.name.clone(), waited: timeout, obstacle });
            }
            let judgement = judge(gates, &observation, Duration::ZERO);
            let through = observation.leader_of_others(self.name).or(self.peers.first());
            if !judgement.passes() {
                obstacle = judgement.waiting.join("; ");
            } else if matches!(request, MemberRequest::Promote(_)) && !self.has_caught_up(&observation).await? {
                // etcd still promotes a learner that has died since it caught up, and the cluster may then lack quorum.
                obstacle = format!("{} no longer responds, or has fallen behind", self.name);
            } else if let Some(through) = through
                && applied == 0
                && !is_accepted
            {
                let client = world.member(through)?.client;
                let sent =
                    if self.uses_v2_api { client.v2_change_members(request) } else { client.change_members(request) };
                match sent.await {
                    Ok(()) => {
                        is_accepted = true;
                        "etcd accepted it, but a member has not applied it".clone_into(&mut obstacle);
                        continue;
                    }
                    Err(error @ EtcdError::Denied { .. }) => return Err(error.into()),
                    Err(error) => obstacle = error.problem().observed,
                }
            }
            world.clock.sleep(POLL_INTERVAL).await;
        }
    }

    /// Observes until `obstacle` finds none. Fails with the last one if the gate timeout passes first.
    async fn wait_for(
        &self,
        obstacle: impl Fn(&GateObservation) -> Option<String>,
        observer: &mut Observer<'_>,
    ) -> Result<GateObservation, ExecuteError> {
        let world = self.performer.world;
        let timeout = world.cluster.rollout.gate_timeout.duration();
        let wait = world.clock.wait_up_to(timeout).every(POLL_INTERVAL);
        loop {
            let observation = observer.observation(&[], true).await;
            let Some(reasons) = obstacle(&observation) else { return Ok(observation) };
            if !wait.pause().await {
                return Err(ExecuteError::OthersUnwell { member: self.name.clone(), reasons, waited: timeout });
            }
        }
    }

    /// Returns the gate that all other voters are healthy and have a leader.
    fn peers_serve(&self) -> [Gate; 1] {
        [Gate::Serving { members: self.peers.clone(), within: self.performer.world.cluster.rollout.gate_timeout }]
    }

    async fn has_caught_up(&self, observation: &GateObservation) -> Result<bool, ExecuteError> {
        let within = self.performer.world.cluster.rollout.catch_up_timeout;
        let caught_up = [Gate::CaughtUp { member: self.name.clone(), entries: CAUGHT_UP_ENTRIES, within }];
        // A learner cannot authenticate clients, so it may not report its index. etcd then decides alone.
        Ok(match observation.members.get(self.name).and_then(|observed| observed.known()) {
            Some(_) => judge(&caught_up, observation, Duration::ZERO).passes(),
            None => self.member()?.client.version().await.is_ok(),
        })
    }

    async fn remove(&self, id: MemberId, gates: &[Gate], observer: &mut Observer<'_>) -> Result<(), ExecuteError> {
        let is_gone = |list: &[ListedMember]| list.iter().all(|listed| listed.id != id);
        self.change_list(MemberRequest::Remove(id), gates, is_gone, observer).await.map(drop)
    }

    async fn stop(&self, observer: &mut Observer<'_>) -> Result<(), ExecuteError> {
        let _away = self.member()?.disconnect().await;
        observer.forget(self.name);
        self.performer.world.stop(self.name).await
    }

    /// Stops a member that is started again at once. Returns a failure instead if its log is not safe for that.
    async fn stop_for_restart(&self, observer: &mut Observer<'_>) -> Result<Option<EffectResult>, ExecuteError> {
        match self.clear_log(observer).await {
            Ok(()) => self.stop(observer).await.map(|()| None),
            Err(NotCleared(reason)) => Ok(Some(EffectResult::failed(&reason, Vec::new()))),
        }
    }

    /// Makes the log safe for the member's next start, if the member serves.
    async fn clear_log(&self, observer: &mut Observer<'_>) -> Result<(), NotCleared> {
        let observation = observer.observation(&[], false).await;
        let performer = self.performer;
        let is_this_member = |name: &MemberName| name == self.name;
        stale_voters::clear_logs(performer.world, performer.events, self.step.id, &observation, is_this_member)
            .await
            .map(drop)
    }

    /// Returns the paths that things were moved to.
    async fn retire(
        &self,
        retirement: &Retirement,
        rejoins: bool,
        observer: &mut Observer<'_>,
    ) -> Result<Vec<String>, ExecuteError> {
        self.stop(observer).await?;
        let paths = DataPaths { data: &retirement.data_dir, wal: retirement.wal_dir.as_deref() };
        let service = match (retirement.keeps_service, rejoins) {
            (false, _) => RetiredService::MovedAside,
            (true, false) => RetiredService::Kept,
            (true, true) => RetiredService::Reused,
        };
        Ok(self.member()?.runtime.retire(paths, service, self.performer.run).await?)
    }
}

/// Returns what keeps the gates from passing, once they have been watched for `elapsed`.
fn blocked_by(gates: &[Gate], observation: &GateObservation, elapsed: Duration) -> Option<String> {
    let judgement = judge(gates, observation, elapsed);
    (!judgement.passes()).then(|| judgement.waiting.join("; "))
}
