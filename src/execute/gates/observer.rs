//! Takes the observations on which gates are evaluated. They consist of etcd's own responses, plus the process state of
//! the members being changed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::votes::Extent;
use super::watched::Watched;
use crate::clock::Stopwatch;
use crate::execute::gates::{GateObservation, judge, votes};
use crate::execute::interfaces::environment::{Environment, MemberHandle};
use crate::facts::inventory::{Alarm, Observed};
use crate::journal::EffectResult;
use crate::observe::QuickOptions;
use crate::plan::model::Gate;
use crate::runtime::{Digest, MemberNow, Started};
use crate::spec::model::Toggle;
use crate::units::{MemberName, RaftIndex, Sha256, Version};

/// The timeout for one member's responses in one observation.
const OBSERVATION_TIMEOUT: Duration = Duration::from_secs(3);

/// How often a host is asked whether an unresponsive process is still running.
const PROCESS_POLL_INTERVAL: Duration = Duration::from_millis(300);

/// An observation can be reused for this long after its last response, and for as long again as it has taken, up to the limit.
/// The responses of a new one could be that old anyway.
const MIN_REUSE_AGE: Duration = Duration::from_millis(150);
const MAX_REUSE_AGE: Duration = Duration::from_secs(1);

/// How long the observation before a stop stays valid. After that, the gates are checked again.
const MAX_READINESS_AGE: Duration = Duration::from_secs(30);

/// When the last observation was taken.
struct ObservationTime<'a> {
    started: Stopwatch<'a>,
    ended: Stopwatch<'a>,
    includes_health: bool,
    /// It has the links and the progress of every voter.
    includes_votes: bool,
}

impl ObservationTime<'_> {
    /// Returns whether the observation can be reused. If it took longer than its timeout, the controller was suspended
    /// during it.
    fn is_fresh(&self) -> bool {
        let took = self.started.age().saturating_sub(self.ended.age());
        self.ended.age() < (MIN_REUSE_AGE + took).min(MAX_REUSE_AGE) && took < OBSERVATION_TIMEOUT
    }
}

/// The member whose host is currently being asked about a process, and the timeout of that request.
#[derive(Clone, Default)]
pub struct PendingHost(Arc<Mutex<Option<(MemberName, Duration)>>>);

impl PendingHost {
    pub fn now(&self) -> Option<(MemberName, Duration)> {
        self.0.lock().clone()
    }

    fn set(&self, pending: Option<(MemberName, Duration)>) {
        *self.0.lock() = pending;
    }
}

/// Takes observations, and caches what does not need to be queried again.
pub struct Observer<'a> {
    world: &'a Environment<'a>,
    versions: BTreeMap<MemberName, Version>,
    /// Why a member was unhealthy at its last health check, and the alarms that may explain that.
    health: BTreeMap<MemberName, (Option<crate::facts::inventory::IllHealth>, Vec<Alarm>)>,
    running: BTreeMap<MemberName, Sha256>,
    /// The digests of the binaries that this run has installed.
    files: BTreeMap<MemberName, Sha256>,
    process_checked_at: BTreeMap<MemberName, Stopwatch<'a>>,
    pending_host: PendingHost,
    watched: Watched,
    /// When an observation last lacked a member that the one before it had.
    lost_member_at: Option<Stopwatch<'a>>,
    last: GateObservation,
    /// `None` if an effect has happened since the last observation.
    observed_at: Option<ObservationTime<'a>>,
    /// When the observation began on which the gates before the current step have passed.
    pub ready_at: Option<Stopwatch<'a>>,
}

impl<'a> Observer<'a> {
    pub fn new(world: &'a Environment<'a>) -> Self {
        Self {
            world,
            versions: BTreeMap::new(),
            health: BTreeMap::new(),
            running: BTreeMap::new(),
            files: BTreeMap::new(),
            process_checked_at: BTreeMap::new(),
            pending_host: PendingHost::default(),
            watched: Watched::default(),
            lost_member_at: None,
            last: GateObservation::default(),
            observed_at: None,
            ready_at: None,
        }
    }

    /// Returns the last observation if it is fresh and nothing has happened since, or takes a new one. Only for gates
    /// that do not check processes.
    pub async fn fresh(&mut self, ask_health: bool) -> GateObservation {
        match &self.observed_at {
            Some(observed_at) if observed_at.is_fresh() && (observed_at.includes_health || !ask_health) => {
                self.last.clone()
            }
            _ => self.observation(&[], ask_health).await,
        }
    }

    /// Like [`Self::fresh`] with a health check, and with what `gates` need to count votes.
    pub async fn fresh_for(&mut self, gates: &[Gate]) -> GateObservation {
        let Some(observed_at) = self.observed_at.as_ref().filter(|at| at.is_fresh() && at.includes_health) else {
            return self.observation(gates, true).await;
        };
        let mut observation = self.last.clone();
        if observed_at.includes_votes && judge(gates, &observation, Duration::MAX).passes() {
            return observation;
        }
        observation.progress = None;
        observation.broken_links.clear();
        if self.count_votes(gates, &mut observation).await.is_some()
            && let Some(observed_at) = &mut self.observed_at
        {
            observed_at.ended = self.world.clock.stopwatch();
        }
        observation
    }

    /// Ends the watch of the members that the run has started.
    pub fn end_watch(&mut self) {
        self.watched = Watched::default();
    }

    pub fn is_readiness_outdated(&self) -> bool {
        let is_before_a_loss = |at: Stopwatch<'_>| self.lost_member_at.is_some_and(|lost| lost.age() < at.age());
        self.ready_at.is_some_and(|at| at.age() > MAX_READINESS_AGE || is_before_a_loss(at))
    }

    /// Call this right before a member is disrupted, because its preparation may have been slow. Returns a refusal if the gates
    /// no longer pass.
    pub async fn confirm_readiness(&mut self, gates: &[Gate]) -> Option<EffectResult> {
        if !self.is_readiness_outdated() {
            return None;
        }
        let judgement = judge(gates, &self.observation(gates, true).await, Duration::MAX);
        let reason = format!("no longer ready for the step: {}", judgement.waiting.join("; "));
        (!judgement.passes()).then(|| EffectResult::refusal(reason, Vec::new()))
    }

    /// Counting votes takes further requests, so it is done only once the gates would otherwise pass. Returns `None` if it was not.
    async fn count_votes(&mut self, gates: &[Gate], observation: &mut GateObservation) -> Option<Extent> {
        if gates.is_empty() || !judge(gates, observation, Duration::MAX).passes() {
            return None;
        }
        let needs_all = |gate: &Gate| match gate {
            Gate::Settled { .. } => true,
            // A long soak would try the links again at every poll.
            Gate::CaughtUp { .. } => !gates.iter().any(Gate::is_fixed_wait),
            Gate::ClusterVersion { .. } => !self.watched.is_empty(),
            _ => false,
        };
        let extent = if gates.iter().any(needs_all) { Extent::AllVoters } else { Extent::Needed };
        let metrics = Box::pin(votes::gather(self.world, (gates, extent), observation)).await;
        self.watched.update(self.world, gates, &metrics, observation).await;
        Some(extent)
    }

    /// Returns a handle that shows which host an observation in progress is waiting for.
    pub fn pending_host(&self) -> PendingHost {
        self.pending_host.clone()
    }

    /// Returns a member's last observed raft index.
    pub fn raft_index(&self, member: &MemberName) -> Option<RaftIndex> {
        let facts = self.last.members.get(member)?.known()?;
        facts.raft_applied_index.or(facts.raft_index)
    }

    /// Returns a member's last observed version.
    pub fn version(&self, member: &MemberName) -> Option<&Version> {
        self.last.members.get(member)?.known().map(|facts| &facts.server_version)
    }

    /// Discards the cached process state of a member that was stopped or started.
    pub fn forget(&mut self, member: &MemberName) {
        self.running.remove(member);
        self.process_checked_at.remove(member);
        self.versions.remove(member);
        self.watched.forget(member);
        self.observed_at = None;
    }

    /// Records the verified digest of the binary that a member is started from.
    pub fn record_binary(&mut self, member: &MemberName, digest: Sha256) {
        self.files.insert(member.clone(), digest);
    }

    /// Discards the digest of a binary that was replaced outside the run.
    pub(in crate::execute) fn forget_binary(&mut self, member: &MemberName) {
        self.files.remove(member);
    }

    /// Records the process of a member that was just started. If it runs the verified binary, its digest need not be
    /// queried again.
    pub fn record_started(&mut self, member: &MemberName, started: &Started) {
        self.watched.record_start(member, started.pid);
        let Some(digest) = self.files.get(member).copied() else { return };
        let Ok(handle) = self.world.member(member) else { return };
        if !started.exe_replaced && started.exe == handle.site.binary {
            self.running.insert(member.clone(), digest);
        }
    }

    /// Takes a new observation of all members.
    pub async fn observation(&mut self, gates: &[Gate], ask_health: bool) -> GateObservation {
        let started = self.world.clock.stopwatch();
        // With an expected version, all requests to a member that has just started are sent at once.
        for gate in gates {
            if let Gate::RunsVersion { member, version, .. } = gate {
                self.versions.entry(member.clone()).or_insert_with(|| version.clone());
            }
        }
        let options = QuickOptions {
            knowledge: self.world.knowledge,
            health: if ask_health { Toggle::On } else { Toggle::Off },
            deadline: OBSERVATION_TIMEOUT,
            last_versions: &self.versions,
        };
        let responses = self.world.observer.observe(&options).await;
        let mut observation = GateObservation::default();
        for (name, mut observed) in responses {
            self.update_cache(&name, &mut observed, ask_health);
            observation.members.insert(name, observed);
        }
        if self.last.responding().any(|(name, _)| observation.facts(name).is_none()) {
            self.lost_member_at = Some(started);
        }
        self.check_processes(gates, &mut observation).await;
        observation.running = self.running.clone();
        observation.restarted.clone_from(&self.watched.restarted);
        let includes_votes = self.count_votes(gates, &mut observation).await == Some(Extent::AllVoters);
        self.last = observation.clone();
        let ended = self.world.clock.stopwatch();
        self.observed_at = Some(ObservationTime { started, ended, includes_health: ask_health, includes_votes });
        observation
    }

    /// Updates the cache. An observation without a health check inherits the last reported health.
    fn update_cache(
        &mut self,
        name: &MemberName,
        observed: &mut Observed<crate::facts::inventory::EtcdFacts>,
        includes_health: bool,
    ) {
        match observed {
            Observed::Known(facts) => {
                self.versions.insert(name.clone(), facts.server_version.clone());
                if includes_health {
                    self.health.insert(name.clone(), (facts.unhealthy.clone(), facts.alarms.clone()));
                } else if let Some((Some(reason), alarms)) = self.health.get(name) {
                    facts.unhealthy = Some(reason.clone());
                    // Before 3.4, the status of a member does not list alarms.
                    if facts.alarms.is_empty() {
                        facts.alarms.clone_from(alarms);
                    }
                }
            }
            Observed::Unknown { .. } => {
                self.health.remove(name);
                self.versions.remove(name);
            }
        }
    }

    /// Checks the process of each member that a gate is about, if its binary is not known yet or it does not respond.
    async fn check_processes(&mut self, gates: &[Gate], observation: &mut GateObservation) {
        for gate in gates {
            let Gate::RunsVersion { member, .. } = gate else { continue };
            let responds = observation.members.get(member).is_some_and(|observed| observed.known().is_some());
            if responds && self.running.contains_key(member) {
                continue;
            }
            if self.process_checked_at.get(member).is_some_and(|at| at.elapsed() < PROCESS_POLL_INTERVAL) {
                continue;
            }
            self.process_checked_at.insert(member.clone(), self.world.clock.stopwatch());
            let Ok(handle) = self.world.member(member) else { continue };
            self.pending_host.set(Some((member.clone(), handle.host.answers_within())));
            let process = self.running_digest(member, handle).await;
            self.pending_host.set(None);
            match process {
                Process::Runs(digest) => {
                    self.running.insert(member.clone(), digest);
                }
                Process::Gone => {
                    self.running.remove(member);
                    observation.dead.insert(member.clone());
                }
                Process::Unknown => {}
            }
        }
    }

    /// Returns the digest of a member's running binary. Hashing it takes about 100 ms, so that is skipped if the
    /// process runs the verified file and the file has not been replaced since it started.
    async fn running_digest(&self, member: &MemberName, handle: &MemberHandle<'_>) -> Process {
        let known = self.files.get(member).copied();
        let wanted = if known.is_some() { Digest::Skip } else { Digest::Compute };
        let now = match handle.runtime.is_running(wanted).await {
            Ok(MemberNow::Running(now)) => now,
            Ok(MemberNow::Stopped) => return Process::Gone,
            // The host does not respond, so the process state is unknown.
            Err(_) => return Process::Unknown,
        };
        if let Some(digest) = known
            && !now.exe_replaced
            && now.exe == handle.site.binary
        {
            return Process::Runs(digest);
        }
        if let Some(digest) = now.exe_sha256 {
            return Process::Runs(digest);
        }
        match handle.runtime.is_running(Digest::Compute).await {
            Ok(MemberNow::Running(now)) => now.exe_sha256.map_or(Process::Unknown, Process::Runs),
            Ok(MemberNow::Stopped) => Process::Gone,
            Err(_) => Process::Unknown,
        }
    }
}

/// The known state of a process.
enum Process {
    Runs(Sha256),
    Gone,
    Unknown,
}
