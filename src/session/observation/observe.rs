//! Connects to the hosts and observes the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::connect::{HostLocks, Hosts};
use super::connector::NeedsFiles;
use super::lookups;
use super::observer::{Existence, Observer};
use crate::artifact::{Platform, Release};
use crate::backup::BackupError;
use crate::backup::saved_keys::SavedKeys;
use crate::drift::Baseline;
use crate::erased::{CollectMap, join_all};
use crate::etcd::Record;
use crate::execute::world::RestoreWorld;
use crate::facts::inventory::{Device, Holds, HostFacts, Inventory, MemberView, PlaceHere};
use crate::facts::survey::Survey;

use super::hashes::LargeData;
use crate::health::address::Locator;
use crate::health::identity::{Evidence, moved};
use crate::host::Host;
use crate::observe::{
    FileCache, Observation, ObserveOptions, Purpose, addresses, combine_observations, links, observe_member, progress,
};
use crate::plan::changes::membership;
use crate::plan::preconditions::identity::Intent;
use crate::plan::preconditions::needs::Gathered;
use crate::session::base::{Session, SessionError};
use crate::spec::model::{Cluster, Connection, Toggle};
use crate::state::{Holder, new_id};
use crate::units::{Bytes, MemberName, Problem, Span, Timestamp, fix, quorate};

/// The timeouts for each round trip to a host during an observation, and for each etcd request.
pub(in crate::session) const PROBE_DEADLINE: Span = Span::from_secs(30);

/// Which members an observation covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::session) enum Scope {
    Present,
    /// Also the absent members.
    Membership,
}

/// Open connections, and the observation made over them.
pub struct Live {
    pub(in crate::session) hosts: Hosts,
    pub(in crate::session) observation: Observation,
    /// What the planner has asked for.
    pub(in crate::session) gathered: Gathered,
    /// What the observation was compared with.
    pub(in crate::session) evidence: Evidence,
    /// What the command would do, which decides how sure the cluster's identity must be.
    pub(in crate::session) intent: Intent,
    /// The local copies of the gathered releases.
    pub(in crate::session) releases: Vec<Release>,
    /// The releases from archives that run on the controller in place of those from images.
    pub(in crate::session) archives: Vec<Release>,
    /// The backup to restore, if any.
    pub(in crate::session) restore: Option<RestoreWorld>,
    /// What the store has beyond the survivor of a recovery.
    pub(in crate::session) newer_data: Option<crate::backup::Opened>,
    pub(in crate::session) key_writes: Option<std::sync::Arc<crate::execute::interfaces::environment::KeyWrites>>,
    pub(in crate::session) keys_from_history: Option<FromHistory>,
    pub(in crate::session) locks: HostLocks,
    pub(in crate::session) scope: Scope,
    /// What a restore writes on empty hosts first.
    pub(in crate::session) installations: crate::facts::setup::ClusterSetup,
    /// The other clusters on the hosts that the plan reboots, each with its locks.
    pub(in crate::session) neighbors: Vec<OpenNeighbor>,
}

impl Live {
    /// Returns why the releases that could not be fetched are missing.
    pub(in crate::session) fn missing_releases(&self) -> Vec<String> {
        self.gathered.missing.iter().map(|missing| missing.reason.clone()).collect()
    }

    /// Returns the connection and the facts of each host in `inventory` that has both.
    pub(in crate::session) fn observed_hosts(&self, inventory: &Inventory) -> BTreeMap<MemberName, (Host, HostFacts)> {
        let with_host = |view: &MemberView| {
            let host = self.hosts.get(&view.name)?.as_ref().ok()?;
            Some((view.name.clone(), (host.clone(), view.host.known()?.clone())))
        };
        inventory.members.iter().filter_map(with_host).collect_map()
    }

    /// Returns the number of round trips to each host so far, by label.
    pub fn round_trips(&self) -> Vec<(String, u64)> {
        let counts = self.hosts.values().flatten().map(|host| (host.label().to_owned(), host.round_trips()));
        Vec::from_iter(counts.collect::<BTreeSet<_>>())
    }

    /// The controller may have been suspended since it took the locks, as while a prompt waited.
    pub(in crate::session) async fn require_not_overtaken(&self) -> Result<(), SessionError> {
        self.locks.held.require_not_overtaken().await.map_err(|why| {
            let fix = fix!("nothing was changed. Run ", quorate!("status"), " to see what the cluster needs now");
            SessionError::HostsNotLocked(Problem::observed(why).fix(fix))
        })
    }

    /// Releases the locks and closes all connections.
    pub async fn close(self) {
        for neighbor in self.neighbors {
            Box::pin(neighbor.live.close()).await;
        }
        self.locks.held.release().await;
        for host in self.hosts.into_values().flatten() {
            host.close().await;
        }
    }
}

impl Observer<'_> {
    pub(in crate::session) async fn observe(&self, hashes: Toggle) -> Result<Live, SessionError> {
        self.observe_with(NeedsFiles::No, Purpose::Plan, Scope::Present, hashes).await
    }

    /// Like [`Self::observe`] without hashes, for a command that does not simply change members.
    pub(in crate::session) async fn observe_to(&self, intent: Intent) -> Result<Live, SessionError> {
        Ok(Live { intent, ..Box::pin(self.observe(Toggle::Off)).await? })
    }

    /// Observes for a command that only reads the cluster.
    pub(in crate::session) async fn check(&self) -> Result<Live, SessionError> {
        self.observe_with(NeedsFiles::No, Purpose::Check, Scope::Present, Toggle::Off).await
    }

    /// Observes for a command that stops members or reads their files.
    pub(in crate::session) async fn observe_hosts(&self, scope: Scope, hashes: Toggle) -> Result<Live, SessionError> {
        self.observe_with(NeedsFiles::Yes, Purpose::Plan, scope, hashes).await
    }

    pub(in crate::session) async fn observe_with(
        &self,
        needs_files: NeedsFiles,
        purpose: Purpose,
        scope: Scope,
        hashes: Toggle,
    ) -> Result<Live, SessionError> {
        // Its future is too large for the stacks of all its callers.
        Box::pin(self.connect_and_observe(needs_files, purpose, scope, hashes)).await
    }

    async fn connect_and_observe(
        &self,
        needs_files: NeedsFiles,
        purpose: Purpose,
        scope: Scope,
        hashes: Toggle,
    ) -> Result<Live, SessionError> {
        let cluster = if scope == Scope::Membership { self.cluster.with_absent() } else { self.cluster.clone() };
        let seen_files = FileCache::read(&self.state.seen_files());
        let nonce = new_id();
        let options = || self.observe_options(&seen_files, &nonce);
        let earlier = self.history.baseline();
        let last_seen = earlier.as_ref().map(Baseline::last_seen).unwrap_or_default();
        let peers = links::expected_peers(self.cluster, &last_seen);
        tracing::debug!("connecting to the hosts and observing each one");
        let observe_on = async |connection: &Connection, host: &Host| {
            let host = Ok(host.clone());
            let options = options();
            let on_host = cluster.members.iter().filter(|member| member.connection == *connection);
            join_all(on_host.map(|member| observe_member(purpose, &cluster, member, &host, &peers, &options))).await
        };
        let (hosts, locks, observations) = self.connector().connect(&cluster, needs_files, observe_on).await?;
        let mut observations: Vec<_> = observations.into_iter().flatten().collect();
        let options = options();
        if Box::pin(self.expire_earlier_timers(&cluster, &hosts, &locks, &options)).await? {
            observations.clear();
        }
        let is_observed = |name: &MemberName| observations.iter().any(|observed| observed.view.name == *name);
        let remaining = cluster.members.iter().filter(|member| !is_observed(&member.name));
        let each = remaining.filter_map(|member| {
            Some(observe_member(purpose, &cluster, member, hosts.get(&member.name)?, &[], &options))
        });
        let later = join_all(each).await;
        observations.extend(later);
        let mut observation = combine_observations(&cluster, observations, &options).await;
        if hashes == Toggle::On {
            // A run compares a large database in a step of its own, after the approval.
            Box::pin(self.add_hashes(&mut observation, LargeData::AsRecorded)).await;
        }
        observation.inventory.places_here = self.local_disks();
        tracing::debug!("observed all hosts and members");
        self.remember_files(&seen_files, &observation);
        observation.inventory.listed_elsewhere = moved::listed_elsewhere(self.cluster, &observation.inventory);
        let mut evidence = self.first_evidence(earlier.as_ref(), &observation.inventory);
        Box::pin(self.identify(&mut observation, &mut evidence)).await;
        self.history.record_if_serving(&observation.inventory);
        self.history.ignore_destroyed_data(&mut observation.inventory, self.existence == Existence::New);
        let baseline = self.history.remember_new_members(&observation.inventory, &evidence);
        if purpose == Purpose::Plan {
            self.history.check_records_are_its_own(&baseline)?;
        }
        observation.inventory.addresses = baseline.addresses();
        self.look_up_addresses(&mut observation.inventory, &hosts).await;
        Box::pin(self.look_up_moved_data(&mut observation, &hosts)).await;
        // The handshakes take three round trips, so they run beside the other lookups.
        let before_lookups = observation.inventory.clone();
        let (trials, ()) = tokio::join!(Box::pin(super::peer_trials::run(&before_lookups, &hosts)), async {
            Box::pin(links::complete(self.cluster, &mut observation.inventory, &hosts, &peers, &options)).await;
            Box::pin(progress::look_up(&mut observation)).await;
            Box::pin(lookups::tools(self.cluster, &mut observation.inventory.members, &hosts)).await;
        });
        super::peer_trials::record(&mut observation.inventory, trials);
        tracing::debug!("tried the links between the members");
        let gathered = Gathered { controller_arch: Platform::of_controller().arch, ..Gathered::default() };
        Ok(Live {
            hosts,
            observation,
            gathered,
            evidence,
            intent: Intent::Change,
            releases: Vec::new(),
            archives: Vec::new(),
            restore: None,
            newer_data: None,
            key_writes: None,
            keys_from_history: None,
            installations: Default::default(),
            locks,
            scope,
            neighbors: Vec::new(),
        })
    }

    async fn look_up_addresses(&self, inventory: &mut Inventory, hosts: &Hosts) {
        let locator = Locator { cluster: self.cluster, inventory };
        let survey = Survey::from_inventory(inventory);
        let each = survey.members.iter().filter_map(|member| {
            let name = member.view.name.clone();
            let (old, new) = match locator.mismatch(member) {
                Some(mismatch) => (mismatch.live, mismatch.declared),
                None => locator.new_address(member).map(|moved| (moved.from, moved.to))?,
            };
            let host = hosts.get(&name)?.as_ref().ok()?;
            Some(async move { (name, addresses::on_host(host, &old, &new).await) })
        });
        for (name, on_host) in join_all(each).await {
            inventory.addresses.entry(name).or_default().on_host = on_host;
        }
    }

    async fn look_up_moved_data(&self, observation: &mut Observation, hosts: &Hosts) {
        let locator = Locator { cluster: self.cluster, inventory: &observation.inventory };
        let survey = Survey::from_inventory(&observation.inventory);
        let leader = survey.serving_in_cluster().find(|(_, etcd)| etcd.leader == Some(etcd.member_id));
        let Some(leader) = leader.and_then(|(view, _)| observation.clients.get(&view.name)) else { return };
        let absent = survey.members.iter().filter(|member| member.etcd().is_none_or(|etcd| etcd.leader.is_none()));
        let each = absent.filter(|member| locator.new_address(member).is_some()).map(async |member| {
            let name = member.view.name.clone();
            let host = hosts.get(&name)?.as_ref().ok()?;
            let facts = member.facts().filter(|facts| facts.data_dir.has_member)?;
            Some((name, addresses::moved_data(host, facts, locator.entry(member)?.id, leader).await?))
        });
        for (name, data) in join_all(each).await.into_iter().flatten() {
            observation.inventory.addresses.entry(name).or_default().moved_data = Some(data);
        }
    }

    /// Observes the members of `cluster` that have a connection in `hosts`.
    pub(in crate::session) async fn observe_again(
        &self,
        purpose: Purpose,
        cluster: &Cluster,
        hosts: &Hosts,
    ) -> Observation {
        let seen_files = FileCache::read(&self.state.seen_files());
        let options = self.observe_options(&seen_files, &new_id());
        let members = cluster.members.iter().filter_map(|member| Some((member, hosts.get(&member.name)?)));
        let each = members.map(|(member, host)| observe_member(purpose, cluster, member, host, &[], &options));
        let observation = combine_observations(cluster, join_all(each).await, &options).await;
        self.remember_files(&seen_files, &observation);
        observation
    }

    /// Observes the empty hosts of an adopted cluster again. Which paths and certificates matter there, and how to reach
    /// the new member, is known only once the existing members have been observed.
    pub(in crate::session) async fn observe_new_members(&self, observation: &mut Observation, hosts: &Hosts) {
        let seen_files = FileCache::default();
        let options = self.observe_options(&seen_files, &new_id());
        let is_new = |member: &&crate::spec::model::Member| {
            let host = observation.inventory.member(&member.name).and_then(|view| view.host.known());
            host.is_some_and(|host| host.member.is_none())
        };
        let each = self.cluster.members.iter().filter(is_new).map(async |new| {
            let cluster = membership::derived_cluster(self.cluster, &observation.inventory, new, options.knowledge)?;
            Some(
                observe_member(Purpose::Plan, &cluster, cluster.members.first()?, hosts.get(&new.name)?, &[], &options)
                    .await,
            )
        });
        let observed = join_all(each).await;
        for member in observed.into_iter().flatten() {
            let name = member.view.name.clone();
            observation.clients.remove(&name);
            observation.clients.extend(member.client.map(|client| (name.clone(), client)));
            if let Some(view) = observation.inventory.members.iter_mut().find(|view| view.name == name) {
                *view = member.view;
            }
        }
    }

    pub(in crate::session) fn is_absent(&self, name: &MemberName) -> bool {
        self.cluster.absent.iter().any(|absent| absent.name == *name)
    }

    /// Narrows `live` to the present members.
    pub(in crate::session) fn drop_absent(&self, live: &mut Live) {
        live.scope = Scope::Present;
        for absent in &self.cluster.absent {
            live.observation.inventory.members.retain(|view| view.name != absent.name);
            live.observation.clients.remove(&absent.name);
            live.hosts.remove(&absent.name);
        }
        // A lock ends with its connection, and the run must not take that for a lost one.
        let is_connected = |label: &str| live.hosts.values().flatten().any(|host| host.label() == label);
        if !self.cluster.absent.is_empty() && self.connector().locks_each_host() {
            live.locks.held.keep_hosts(is_connected);
        }
    }

    /// Caches the file digests, so that the next observation need not read the files again.
    fn remember_files(&self, before: &FileCache, observation: &Observation) {
        let next = before.clone().with(&observation.seen_files);
        if next != *before {
            self.state.save_seen_files(&next.text());
        }
    }

    fn observe_options<'a>(&'a self, seen_files: &'a FileCache, nonce: &str) -> ObserveOptions<'a> {
        ObserveOptions {
            knowledge: &self.modules.knowledge,
            seen_files,
            now: Timestamp::now(),
            nonce: nonce.to_owned(),
            probe_deadline: PROBE_DEADLINE.duration(),
            etcd_deadline: self.etcd_timeout.duration(),
        }
    }

    /// Returns the local directories for backups and test restores. One that cannot be checked is omitted, and any
    /// problem appears when it is used.
    fn local_disks(&self) -> Vec<PlaceHere> {
        let policy = &self.cluster.backup;
        let scratch = self.state.lasting_scratch_dir().ok();
        let mut disks = Vec::new();
        if policy.store().is_none() {
            disks.extend(local_disk(Holds::Backups, &policy.dir));
        }
        if let Some(scratch) = scratch {
            // Any backup but a plain local one is also written to the scratch directory.
            if policy.store().is_some() || policy.compresses() || !policy.encrypt_to.is_empty() {
                disks.extend(local_disk(Holds::Backups, &scratch));
            }
            disks.extend(local_disk(Holds::Trials, &scratch));
        }
        disks
    }

    pub(in crate::session) async fn observe_without_locks(&self, cluster: &Cluster) -> Inventory {
        let hosts = self.connect_without_locks(cluster).await;
        Box::pin(self.observe_again(Purpose::Check, cluster, &hosts)).await.inventory
    }
}

/// The directory may not exist yet, so this uses its nearest existing ancestor.
fn local_disk(holds: Holds, path: &Path) -> Option<PlaceHere> {
    let existing = path.ancestors().find(|dir| dir.is_dir())?;
    let stats = rustix::fs::statvfs(existing).ok()?;
    let dir = existing.metadata().ok()?;
    Some(PlaceHere {
        holds,
        path: path.display().to_string(),
        free: Bytes(stats.f_bavail.saturating_mul(stats.f_frsize)),
        device: Device(dir.dev()),
    })
}

/// Returns the run that holds a host lock, such as one that uses a different state directory.
pub(in crate::session) fn run_on_hosts(inventory: &Inventory) -> Option<String> {
    let hosts = inventory.members.iter().filter_map(|view| view.host.known());
    hosts.filter_map(|host| Holder::read(host.held_by.as_ref()?)?.run).next()
}

/// Another cluster, which stays locked until the reboot has ended.
pub(in crate::session) struct OpenNeighbor {
    pub session: Session,
    pub live: Live,
}

/// Keys from the cluster's own history, which a compaction can remove before the restore has finished.
pub(in crate::session) struct FromHistory {
    pub(in crate::session) file: SavedKeys,
    pub(in crate::session) records: Vec<Record>,
}

impl FromHistory {
    pub(in crate::session) fn save(&self) -> Result<(), BackupError> {
        self.file.save(self.records.clone())
    }
}
