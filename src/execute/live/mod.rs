//! Connects the driver to real hosts, etcd members, files and time.

mod backup_tools;
mod backups;

mod certificates;
mod final_backup;
pub(super) mod hooks;
pub(super) mod issuing;
mod kubeadm;
mod links;
pub mod locks;
mod member_files;
mod objections;
pub(crate) mod older_data;
pub(crate) mod prepare_stop;
pub mod probe;
mod reboot;
pub(super) mod setup;
pub(crate) mod signing;
pub mod world;

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;

use crate::clock::{Clock, SystemClock, millis};
use crate::erased::CollectMap as _;
use crate::etcd::{Comparison, KeyDigest, PageMismatch, SnapshotDb, compare_members};
use crate::etcd::{KeysHash, ReplicaProgress, SnapshotSpace, hash_replicas};
use crate::execute::driver::{RunRecords, StopSignal, drive};
use crate::execute::effects::member::copy_timeout;
use crate::execute::interfaces::environment::{
    Environment, Events, HostWork, JournalWriter, LinkState, Links, MemberHandle, MovingMember, Observer, Turn,
    TurnMoment,
};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::execute::live::probe::Watcher;
use crate::execute::live::world::{MemberWorld, World};
use crate::facts::inventory::{EtcdFacts, HostFacts, Observed};
use crate::facts::kubeadm::KubeadmChange;

use crate::journal::{Ending, Entry, Line};
use crate::knowledge::Feature;
use crate::observe::{FileCache, ObserveOptions, Purpose, QuickOptions, observe_member, quick};
use crate::plan::model::{HookCall, Kind, Neighbor, Plan, Reboot, Step};
use crate::runtime::data_move::MoveSite;
use crate::runtime::database_file;
use crate::runtime::installation::MemberInstallation;
use crate::runtime::{Site, member_runtime};
use crate::state::{JournalFile, Run, StateError, new_id};
use crate::units::Bytes;
use crate::units::{Hinted, MemberId, MemberName, Revision, Timestamp};

/// The user and host that execute the run, for the journal.
#[derive(Debug, Clone)]
pub struct Controller {
    pub who: String,
    pub host: String,
}

/// Executes a plan and returns its outcome.
pub async fn execute(
    plan: &Plan,
    world: &World,
    run: &Run,
    controller: &Controller,
    stop: StopSignal,
    events: Events<'_>,
) -> Result<Ending, ExecuteError> {
    let new_sites = new_sites(plan, world);
    let environment = Environment { moving: moving(plan, world, &new_sites)?, ..environment(world) };
    let started = Entry::RunStarted {
        run: run.id.clone(),
        cluster: plan.cluster.to_string(),
        plan: plan.id(),
        who: controller.who.clone(),
        controller: controller.host.clone(),
        pid: std::process::id(),
        accepted: plan.request.accepted.iter().cloned().collect(),
    };
    let mut journal = run.journal()?;
    let mut watcher = Watcher::begin(plan, world);
    let records = RunRecords { id: &run.id, started, journal: &mut journal, watcher: &mut watcher, events };
    let ending = drive(plan, &environment, records, stop).await;
    if let Some((problem, file)) = journal.not_uploaded() {
        let file = file.display();
        let text =
            format!("the end of the journal is only in {file}, until the next run from here uploads it: {problem}");
        events(Event::notice(text));
    }
    ending
}

fn environment(world: &World) -> Environment<'_> {
    Environment {
        cluster: &world.cluster,
        knowledge: &world.knowledge,
        members: world.members.iter().map(|(name, member)| (name.clone(), handle(member, &member.site))).collect_map(),
        release_dirs: &world.release_dirs,
        moving: BTreeMap::new(),
        clock: &SystemClock,
        observer: world,
        backups: world,
        older_data: world,
        key_writes: world.key_writes.as_deref(),
        certificates: if world.authority.is_some() { Some(world) } else { None },
        host_work: Some(world),
    }
}

/// Returns where each member is once the plan has moved its data.
fn new_sites(plan: &Plan, world: &World) -> BTreeMap<MemberName, Site> {
    let mut sites = BTreeMap::new();
    if plan.kind != Kind::MoveData {
        return sites;
    }
    for (name, member) in &world.members {
        let mut site = member.site.clone();
        if let Some(planned) = plan.move_of(name) {
            site.data_dir.clone_from(&planned.target.data_dir);
            site.wal_dir.clone_from(&planned.target.wal_dir);
        }
        sites.insert(name.clone(), site);
    }
    sites
}

fn moving<'a>(
    plan: &Plan,
    world: &'a World,
    sites: &'a BTreeMap<MemberName, Site>,
) -> Result<BTreeMap<MemberName, MovingMember<'a>>, ExecuteError> {
    let size = plan.moves().iter().map(|planned| planned.size).chain(plan.summary.db_size).max().unwrap_or_default();
    let mut all = BTreeMap::new();
    for (name, site) in sites {
        let member = world.member(name)?;
        let runtime = world.cluster.runtime_of(name);
        let unit = runtime.unit().map(str::to_owned);
        let mover = Box::new(MoveSite {
            host: member.host.clone(),
            store: runtime.store(),
            unit,
            timeout: copy_timeout(size) * 2,
        });
        all.insert(name.clone(), MovingMember { mover, at_target: handle(member, site), phase: Default::default() });
    }
    Ok(all)
}

fn handle<'a>(member: &'a MemberWorld, site: &'a Site) -> MemberHandle<'a> {
    MemberHandle {
        runtime: member_runtime(&member.host, site),
        host: &member.host,
        client: &member.client,
        arch: &member.arch,
        site,
        facts: member.facts.as_ref(),
        user: member.user.as_deref(),
        quiet: member.quiet.clone(),
    }
}

#[async_trait(?Send)]
impl Observer for World {
    async fn observe(&self, options: &QuickOptions<'_>) -> Vec<(MemberName, Observed<EtcdFacts>)> {
        quick(&self.clients(), options).await
    }

    async fn compare_pages(
        &self,
        reference: &MemberName,
        others: &[&MemberName],
    ) -> Result<Comparison<KeyDigest, PageMismatch>, ExecuteError> {
        let mut clients = Vec::new();
        for name in others {
            clients.push(&self.member(name)?.client);
        }
        Ok(compare_members(&self.member(reference)?.client, &clients).await?)
    }

    async fn connect_as_peer(&self, from: &MemberName, url: &str) -> Result<(), String> {
        links::connect_as_peer(self, from, url).await.map_err(|error| error.problem().observed)
    }

    async fn links(&self, members: &[(&MemberName, &EtcdFacts)]) -> Links {
        links::observe(self, members).await
    }

    async fn check_locks(&self) -> Result<(), String> {
        self.locks.check().await
    }

    fn have_locks_lapsed(&self) -> bool {
        self.locks.have_lapsed()
    }

    async fn is_link_steady(&self) -> bool {
        self.locks.are_steady().await
    }

    fn is_link_silent(&self) -> bool {
        self.locks.are_silent()
    }

    async fn restore_link(&self) -> LinkState {
        self.locks.restore().await
    }
}

#[async_trait(?Send)]
impl HostWork for World {
    async fn run_hook(&self, turn: &Turn<'_>, call: &HookCall) -> Performed {
        hooks::run(self, turn, call).await
    }

    async fn reboot(&self, turn: &Turn<'_>, reboot: &Reboot) -> Performed {
        reboot::reboot(self, turn, reboot).await
    }

    async fn await_neighbors(&self, turn: &Turn<'_>, neighbors: &[Neighbor]) -> Performed {
        reboot::await_neighbors(self, turn, neighbors).await
    }

    async fn hash_snapshots(
        &self,
        members: &[&MemberName],
        (revision, size): (Revision, Bytes),
        progress: ReplicaProgress<'_>,
    ) -> Result<Vec<Option<KeysHash>>, ExecuteError> {
        let mut clients = Vec::new();
        for name in members {
            clients.push(&self.member(name)?.client);
        }
        let space = SnapshotSpace { dir: &self.scratch_dir, size, reserved: Bytes(0) };
        Ok(hash_replicas(&clients, revision, space, progress).await.into_iter().collect::<Result<_, _>>()?)
    }

    async fn served_id(&self, member: &MemberName) -> Result<MemberId, ExecuteError> {
        let client = &self.member(member)?.client;
        let version = client.version().await?.server;
        Ok(match self.knowledge.features(&version).has(Feature::V3Api) {
            true => client.status().await?.member_id,
            false => client.v2_status().await?.member_id,
        })
    }

    async fn stored_learners(&self, turn: &Turn<'_>, among: &[MemberId]) -> Result<Vec<MemberId>, ExecuteError> {
        // No request shows the member list that a database has.
        let member = self.member(turn.member)?;
        let fetch = async |pages| database_file::read_pages(&member.host, &member.site, pages).await;
        let read = |db: &SnapshotDb| {
            let mut learners = Vec::new();
            for &id in among {
                if db.is_learner(id)? {
                    learners.push(id);
                }
            }
            Ok(learners)
        };
        Ok(member.client.read_sparse_snapshot(fetch, read).await?)
    }

    async fn uninstall(&self, turn: &Turn<'_>) -> Result<bool, ExecuteError> {
        let member = self.member(turn.member)?;
        let installation = MemberInstallation::on(&member.host, &self.cluster, turn.member);
        if let Some(facts) = &member.facts {
            installation.remove_container(facts).await?;
        }
        Ok(installation.remove_copy(&member.site, turn.run).await?)
    }

    async fn update_kubeadm(&self, changes: &[KubeadmChange]) -> Performed {
        kubeadm::update(self, changes).await
    }

    async fn find_objection(
        &self,
        plan: &Plan,
        step: &Step,
        moment: TurnMoment,
    ) -> Result<Option<String>, ExecuteError> {
        objections::find(self, plan, step, moment).await
    }
}

impl World {
    /// Observes a member's host, as a plan would.
    async fn observe_host(&self, name: &MemberName) -> Result<HostFacts, ExecuteError> {
        let declared = self.cluster.members.iter().find(|member| member.name == *name);
        let declared = declared.ok_or_else(|| ExecuteError::UnknownMember { member: name.clone() })?;
        let options = ObserveOptions {
            knowledge: &self.knowledge,
            seen_files: &FileCache::default(),
            now: Timestamp::now(),
            nonce: new_id(),
            probe_deadline: Duration::from_secs(30),
            etcd_deadline: Duration::from_secs(1),
        };
        let host = Ok(self.member(name)?.host.clone());
        match observe_member(Purpose::Check, &self.cluster, declared, &host, &[], &options).await.view.host {
            Observed::Known(facts) => Ok(facts),
            Observed::Unknown { why } => Err(ExecuteError::HostUnobserved { member: name.clone(), why }),
        }
    }
}

impl Turn<'_> {
    /// Awaits `work`, and reports what it is waiting for meanwhile.
    async fn wait_for<T>(&self, what: String, timeout: Duration, work: impl Future<Output = T>) -> T {
        let clock: &dyn Clock = &SystemClock;
        let started = std::time::Instant::now();
        let report = || {
            let waited_ms = millis(started.elapsed());
            let bound_ms = millis(timeout);
            (self.events)(Event::Waiting {
                step: self.step,
                for_what: vec![what.clone()],
                waited_ms,
                bound_ms,
                soaking: false,
            });
        };
        clock.report_while(Duration::from_secs(1), work, report).await
    }
}

impl JournalWriter for JournalFile {
    fn append(&mut self, entry: Entry) -> Result<Line, StateError> {
        JournalFile::append(self, entry)
    }
}
