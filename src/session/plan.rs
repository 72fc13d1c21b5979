//! Observes the cluster and plans, or checks that a saved plan still matches the cluster.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use futures_util::future::join_all;
use time::OffsetDateTime;

use crate::artifact::{Platform, warm_up};
use crate::execute::world::RestoreWorld;
use crate::journal::Entry;
use crate::observe::inventory::{Device, Holds, Inventory, MemberView, PlaceHere};
use crate::observe::{
    FileCache, Observation, ObserveOptions, Purpose, combine_observations, observe_member_for, peer_names, v2_left, wal,
};
use crate::plan::model::{Kind, Note, Plan};
use crate::plan::rules::PlanRule;
use crate::plan::summary::pace::{self, StepTook};
use crate::plan::{Creation, Input, basis, plan, refused_creation, replacing, wanted_releases};
use crate::session::connect::Hosts;
use crate::session::locks::HostLocks;
use crate::session::membership::Scope;
use crate::session::records::{changing_runs, has_succeeded};
use crate::session::releases::{FetchedReleases, get};
use crate::session::{Events, Session, SessionError, packages};
use crate::spec::model::{Cluster, Toggle};
use crate::state::{StoredRun, new_id};
use crate::units::{Bytes, MemberName, Span};

/// The timeouts for each round trip to a host during an observation, and for each etcd request.
const PROBE_DEADLINE: Span = Span::from_secs(30);
pub(super) const ETCD_DEADLINE: Span = Span::from_secs(5);

/// The number of past runs of the same kind that are used to estimate step durations.
const MAX_PAST_RUNS: usize = 3;
/// The number of recent runs to search for them. It is much higher because backups are frequent.
const MAX_RUNS_SEARCHED: usize = 50;

/// Open connections, and the observation made over them.
pub struct Live {
    pub(super) hosts: Hosts,
    pub(super) observation: Observation,
    pub(super) found: FetchedReleases,
    /// The backup to restore, if any.
    pub(super) restore: Option<RestoreWorld>,
    pub(super) locks: HostLocks,
    pub(super) scope: Scope,
}

/// A plan, with the connections and observation that it was made from.
pub struct Planned {
    pub plan: Plan,
    pub live: Live,
}

impl Live {
    /// Returns the number of round trips to each host so far, by label.
    pub fn round_trips(&self) -> Vec<(String, u64)> {
        let mut counts: Vec<(String, u64)> = self
            .hosts
            .values()
            .filter_map(|host| host.as_ref().ok())
            .map(|host| (host.label().to_owned(), host.round_trips()))
            .collect();
        counts.sort();
        counts.dedup();
        counts
    }

    /// Completes the count of v2 keys before a backup is planned. This reads the members' WALs, so other commands skip it.
    pub(super) async fn count_hidden_v2_keys(&mut self) {
        v2_left::look_up_hidden(&mut self.observation, &self.hosts, (&new_id(), PROBE_DEADLINE.duration())).await;
    }

    /// Releases the locks and closes all connections.
    pub async fn close(self) {
        self.locks.held.release().await;
        for host in self.hosts.into_values().flatten() {
            host.close().await;
        }
    }
}

impl Session {
    /// Observes the cluster, fetches the required releases, and plans.
    pub async fn plan(&self, events: Events<'_>) -> Result<Planned, SessionError> {
        self.plan_replacing(&[], events).await
    }

    /// Like [`Self::plan`], but also replaces these members.
    pub(crate) async fn plan_replacing(
        &self,
        replace: &[MemberName],
        events: Events<'_>,
    ) -> Result<Planned, SessionError> {
        self.state.check_migrated(&self.cluster.name)?;
        // Most hosts have the controller's platform, so read its cached release while connecting.
        let cache = self.state.cache_dir();
        let platform = Platform::of_controller();
        let (live, ()) = tokio::join!(
            self.observe_in(Purpose::Plan, Scope::Membership, self.cluster.rollout.compare_hashes),
            warm_up(&self.cluster.releases, &self.cluster.version, &platform, &cache),
        );
        let mut live = live?;
        let (done, replace) = self.membership_history().split_done(replace, &live.observation.inventory);
        let mut plan = match &self.cluster.certificates {
            Some(policy) => self.plan_with_certificates(policy, &mut live, &replace, events).await?,
            None => self.plan_observed(&mut live, &replace, events).await?,
        };
        plan.warnings.extend(done.into_iter().map(|name| Note {
            rule: PlanRule::ReplacedOnce.name().to_owned(),
            text: format!("{name} is not replaced again, because the apply that this plan finishes has replaced it"),
            member: Some(name),
            source: None,
        }));
        Ok(Planned { plan, live })
    }

    /// Plans the changes of members, version and settings.
    pub(super) async fn plan_observed(
        &self,
        live: &mut Live,
        replace: &[MemberName],
        events: Events<'_>,
    ) -> Result<Plan, SessionError> {
        if let Some(plan) = self.plan_membership(live, replace, events).await? {
            return Ok(plan);
        }
        let members = &mut live.observation.inventory.members;
        let changes =
            |view: &MemberView| view.etcd.known().is_some_and(|etcd| etcd.server_version != self.cluster.version);
        if members.iter().any(changes) {
            peer_names::look_up(&self.cluster, members, &live.hosts, (&new_id(), PROBE_DEADLINE.duration())).await;
        }
        packages::look_up(&self.cluster, members, &live.hosts, PROBE_DEADLINE.duration()).await;
        let lowest = members.iter().filter_map(|view| view.etcd.known()).map(|etcd| etcd.server_version.minor()).min();
        let (knowledge, declared) = (&self.modules.knowledge, &self.cluster.version);
        let ends_v2_content = lowest.is_some_and(|lowest| knowledge.path_rejects_v2_content(lowest, declared));
        if ends_v2_content {
            v2_left::look_up(&mut live.observation, &live.hosts, (&new_id(), PROBE_DEADLINE.duration())).await;
        }
        if lowest.is_some_and(|lowest| knowledge.next_rung_rejects_v2_entries(lowest, declared)) {
            wal::look_up(&mut live.observation, &live.hosts).await;
        }
        let (held, creation) = (self.paused_at(), self.creation());
        let decide = |live: &Live, found: &FetchedReleases| {
            plan(&Input {
                releases: &found.pins(),
                missing_releases: &found.missing,
                held: held.as_ref(),
                ..self.input(live, creation)
            })
        };
        // Download nothing for a plan that is empty, or that would be refused for other reasons.
        let first = decide(live, &FetchedReleases::default());
        let wanted = wanted_releases(&self.cluster, &live.observation.inventory, knowledge);
        let refusals = match first {
            Ok(plan) if plan.releases_needed() => Vec::new(),
            Ok(plan) => return Ok(self.with_adjusted_estimates(plan)),
            Err(refusals) => refusals.into_iter().filter(|refusal| !refusal.is(PlanRule::ReleaseAvailable)).collect(),
        };
        if !refusals.is_empty() {
            return match self.back_to_declared(live, events).await? {
                Some(plan) => Ok(self.with_adjusted_estimates(plan)),
                None => Err(SessionError::Refused(self.with_destroy_hint(refusals))),
            };
        }
        tracing::debug!("fetching the releases");
        let found = get(self, live, wanted, events).await?;
        if !ends_v2_content {
            live.count_hidden_v2_keys().await;
        }
        tracing::debug!("planning");
        match decide(live, &found) {
            Ok(mut plan) => {
                live.found = found;
                self.add_test_restore_releases(&mut plan, live, events).await?;
                Ok(self.with_adjusted_estimates(plan))
            }
            Err(refusals) => Err(SessionError::Refused(refusals)),
        }
    }

    /// Adjusts the estimates using recent runs of the same kind. Unreadable runs are skipped.
    pub(super) fn with_adjusted_estimates(&self, mut plan: Plan) -> Plan {
        if plan.is_empty() {
            return plan;
        }
        let ids = self.state.run_ids().unwrap_or_default();
        let runs = ids.iter().rev().take(MAX_RUNS_SEARCHED).filter_map(|id| self.state.run(id).ok());
        let is_similar = |past: &Plan| past.cluster == plan.cluster && past.kind == plan.kind;
        let similar = runs.filter(|run| run.plan.as_ref().is_ok_and(is_similar)).take(MAX_PAST_RUNS);
        let past: Vec<StepTook> = similar.flat_map(|run| run.steps_took()).collect();
        pace::correct(&mut plan, &past);
        plan
    }

    /// Observes the cluster for a saved plan, and refuses the plan if its basis has changed.
    pub async fn reopen(&self, saved: &Plan, events: Events<'_>) -> Result<Live, SessionError> {
        if saved.declared != self.cluster.sealed() {
            return Err(SessionError::Stale(vec!["the spec has changed since the plan was made".to_owned()]));
        }
        let scope = if saved.kind == Kind::Membership { Scope::Membership } else { Scope::Present };
        let mut live = self.observe_in(Purpose::Plan, scope, Toggle::Off).await?;
        if scope == Scope::Membership {
            self.observe_new_members(&mut live.observation, &live.hosts).await;
        }
        let differences = changed_since(saved, &live.observation.inventory);
        if !differences.is_empty() {
            return Err(SessionError::Stale(differences));
        }
        if let Some(run) = self.applied_by(saved)? {
            return Err(SessionError::Stale(vec![format!("run {run} has already applied this plan")]));
        }
        if saved.kind == Kind::Create {
            self.check_still_absent(&live)?;
        }
        let wanted = saved.releases.iter().map(|pin| (pin.version.clone(), pin.arch.clone()));
        live.found = get(self, &live, wanted, events).await?;
        let now = live.found.pins();
        let changed: Vec<String> = saved
            .releases
            .iter()
            .filter(|pin| {
                !now.iter().any(|other| {
                    other.version == pin.version
                        && other.arch == pin.arch
                        && other.binaries == pin.binaries
                        && (pin.image().is_none()
                            || (&other.source, other.archive_sha256) == (&pin.source, pin.archive_sha256))
                })
            })
            .map(|pin| {
                format!(
                    "etcd {} for {} no longer matches the planned release ({})",
                    pin.version,
                    pin.arch,
                    live.found.missing.join("; ")
                )
            })
            .collect();
        if !changed.is_empty() {
            return Err(SessionError::Stale(changed));
        }
        // The plan may have been made on a controller of another architecture.
        self.add_test_restore_releases(&mut saved.clone(), &mut live, events).await?;
        Ok(live)
    }

    /// Returns the run that already applied this plan. The basis alone is not enough, because the cluster may be back
    /// at the same versions with different data.
    fn applied_by(&self, saved: &Plan) -> Result<Option<String>, SessionError> {
        let digest = saved.digest();
        let applied_plan = |run: &StoredRun| {
            let started = run.journal.lines.first().map(|line| &line.entry);
            // An earlier release may have serialized the same plan differently, and so recorded another digest.
            let same = matches!(started, Some(Entry::RunStarted { plan, .. }) if *plan == digest)
                || run.plan.as_ref() == Ok(saved);
            same && has_succeeded(run)
        };
        let mut runs = changing_runs(&self.state, &self.cluster.name)?;
        Ok(runs.find_map(|(id, run)| run.ok().filter(applied_plan).map(|_| id)))
    }

    /// Checks that the cluster is still absent, and does not just appear so because a disk is missing.
    fn check_still_absent(&self, live: &Live) -> Result<(), SessionError> {
        let refusals = refused_creation(&self.input(live, self.creation()));
        if refusals.is_empty() { Ok(()) } else { Err(SessionError::Refused(refusals)) }
    }

    /// Returns the planner's input, without any releases.
    pub(super) fn input<'a>(&'a self, live: &'a Live, creation: Creation) -> Input<'a> {
        Input {
            cluster: &self.cluster,
            state_dir: self.state.dir(),
            modules_dir: self.modules.dir.as_deref(),
            templates: &self.modules.templates,
            inventory: &live.observation.inventory,
            knowledge: &self.modules.knowledge,
            releases: &[],
            missing_releases: &[],
            held: None,
            creation,
            cut_off: self.was_interrupted(),
            until: self.until,
        }
    }

    /// Returns the facts in the plan's basis that have changed, such as while the user was deciding whether to approve
    /// it. Observes again over the open connections.
    pub async fn changed_since(&self, plan: &Plan, live: &Live) -> Vec<String> {
        let cluster = self.cluster.with_absent();
        let mut observation = self.observe_again(Purpose::Plan, &cluster, &live.hosts).await;
        if live.scope == Scope::Membership {
            self.observe_new_members(&mut observation, &live.hosts).await;
        }
        changed_since(plan, &observation.inventory)
    }

    /// Observes the members of `cluster` that have a connection in `hosts`.
    pub(super) async fn observe_again(&self, purpose: Purpose, cluster: &Cluster, hosts: &Hosts) -> Observation {
        let seen_files = FileCache::read(&self.state.seen_files());
        let options = self.observe_options(&seen_files, &new_id(), Toggle::Off);
        let members = cluster.members.iter().filter_map(|member| Some((member, hosts.get(&member.name)?)));
        let each = members.map(|(member, host)| observe_member_for(purpose, cluster, member, host, &options));
        let observation = combine_observations(cluster, join_all(each).await, &options).await;
        self.remember_files(&seen_files, &observation);
        observation
    }

    /// Caches the file digests, so that the next observation need not read the files again.
    fn remember_files(&self, before: &FileCache, observation: &Observation) {
        let next = before.clone().with(&observation.seen_files);
        if next != *before {
            self.state.save_seen_files(&next.text());
        }
    }

    pub(super) fn observe_options<'a>(
        &'a self,
        seen_files: &'a FileCache,
        nonce: &str,
        hashes: Toggle,
    ) -> ObserveOptions<'a> {
        ObserveOptions {
            knowledge: &self.modules.knowledge,
            seen_files,
            now: OffsetDateTime::now_utc(),
            nonce: nonce.to_owned(),
            probe_deadline: PROBE_DEADLINE.duration(),
            etcd_deadline: self.etcd_timeout.duration(),
            hashes,
        }
    }

    pub(super) async fn observe(&self, hashes: Toggle) -> Result<Live, SessionError> {
        self.observe_in(Purpose::Plan, Scope::Present, hashes).await
    }

    pub(super) async fn observe_in(
        &self,
        purpose: Purpose,
        scope: Scope,
        hashes: Toggle,
    ) -> Result<Live, SessionError> {
        let cluster = if scope == Scope::Membership { self.cluster.with_absent() } else { self.cluster.clone() };
        let seen_files = FileCache::read(&self.state.seen_files());
        let nonce = new_id();
        let options = || self.observe_options(&seen_files, &nonce, hashes);
        tracing::debug!("connecting to the hosts and observing each one");
        let (hosts, locks, observations) = self
            .connect(&cluster, async |connection, host| {
                let (host, options) = (Ok(host.clone()), options());
                let on_host = cluster.members.iter().filter(|member| member.connection == *connection);
                join_all(on_host.map(|member| observe_member_for(purpose, &cluster, member, &host, &options))).await
            })
            .await?;
        let mut observations: Vec<_> = observations.into_iter().flatten().collect();
        let options = options();
        for member in &cluster.members {
            if let Some(unreached @ Err(_)) = hosts.get(&member.name) {
                observations.push(observe_member_for(purpose, &cluster, member, unreached, &options).await);
            }
        }
        let mut observation = combine_observations(&cluster, observations, &options).await;
        observation.inventory.places_here = self.local_disks();
        tracing::debug!("observed all hosts and members");
        self.remember_files(&seen_files, &observation);
        self.record_if_serving(&observation.inventory);
        self.ignore_destroyed_data(&mut observation.inventory);
        self.remember_new_members(&observation.inventory);
        Ok(Live { hosts, observation, found: FetchedReleases::default(), restore: None, locks, scope })
    }

    /// Returns the local directories for backups and test restores. One that cannot be checked is omitted, and any
    /// problem appears when it is used.
    fn local_disks(&self) -> Vec<PlaceHere> {
        let (policy, scratch) = (&self.cluster.backup, self.state.scratch_dir().ok());
        let stored = policy.s3.is_none().then(|| policy.dir.clone());
        // A backup for a bucket or with encryption is first taken in the scratch directory.
        let plain = scratch.clone().filter(|_| policy.s3.is_some() || !policy.encrypt_to.is_empty());
        let backups = stored.into_iter().chain(plain).map(|dir| (Holds::Backups, dir));
        backups
            .chain(scratch.map(|dir| (Holds::Trials, dir)))
            .filter_map(|(holds, path)| local_disk(holds, &path))
            .collect()
    }
}

fn changed_since(plan: &Plan, inventory: &Inventory) -> Vec<String> {
    let mut differences = basis::differences(&plan.basis, &basis::from_inventory(inventory));
    differences.extend(replacing::differs(plan, inventory));
    differences
}

/// The directory may not exist yet, so this uses its nearest existing ancestor.
fn local_disk(holds: Holds, path: &Path) -> Option<PlaceHere> {
    let existing = path.ancestors().find(|dir| dir.is_dir())?;
    let (stats, dir) = (rustix::fs::statvfs(existing).ok()?, existing.metadata().ok()?);
    Some(PlaceHere {
        holds,
        path: path.display().to_string(),
        free: Bytes(stats.f_bavail.saturating_mul(stats.f_frsize)),
        device: Device(dir.dev()),
    })
}
