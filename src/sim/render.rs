//! Renders the model as the product would observe it: an `Inventory` for the planner, and responses for the gates. Both
//! show the true state of everything that is reachable, and the rest is unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use crate::facts::inventory::{
    Alarm, BinaryFacts, DataDirFacts, Device, EtcdFacts, EtcdProcess, HashKv, HostFacts, Inventory, ListedMember,
    ListedMembers, MemberFacts, MemberView, NextStart, Observed, RollbackPointFacts, SnapFile, UnitFacts,
};
use crate::facts::log_end::LogEnd;
use crate::sim::member::{Declared, Member, Point};
use crate::sim::member_list::{Roster, address, member_id};
use crate::sim::raft::UNDECIDED;
use crate::sim::replacement_files::{point_path, run_id};
use crate::sim::scenario::DATA_SIZE;
use crate::sim::settings::{CONFIG_FILE, bypasses_config_file};
use crate::sim::world::{MemberNo, World};
use crate::spec::model::{Cluster, Runtime};
use crate::testing;
use crate::units::{Bytes, ClusterId, MemberId, MemberName, RaftIndex, RaftTerm, Revision, Sha256, Timestamp, Version};

/// The first id for members that are added externally.
const ADDED: u64 = 0xdead_0000;

pub const ARCH: &str = "amd64";
pub const BINARY: &str = "/usr/bin/etcd";
pub const DATA_DIR: &str = "/var/lib/etcd";

/// Supplies the facts that the model does not have.
static TEMPLATE: LazyLock<Inventory> = LazyLock::new(|| testing::inventory(&[TEMPLATE_RELEASE]));
const TEMPLATE_RELEASE: &str = "3.5.33";

/// Caches what does not change between observations.
#[derive(Default)]
pub struct Renderer {
    listed: Option<((crate::sim::invariants::Listed, Roster), ListedMembers)>,
}

fn unreachable_reason(world: &World, no: MemberNo) -> String {
    if world.reachable(no) { "nothing listens on its client port".to_owned() } else { "no route to host".to_owned() }
}

fn listed(world: &World, list: &Roster) -> ListedMembers {
    let own = world.members.iter().enumerate().filter_map(|(no, member)| {
        let seat = list.seats[no]?;
        Some(ListedMember {
            id: member_id(no, seat.serial),
            name: if seat.has_started { member.name.to_string() } else { String::new() },
            peer_urls: vec![format!(
                "http://10.{}.0.{}:2380",
                if seat.is_moved { 2 } else { u8::from(world.moved[no]) },
                11 + no
            )],
            client_urls: seat.has_started.then(|| format!("http://{}:2379", address(no))).into_iter().collect(),
            is_learner: seat.is_learner,
        })
    });
    let added = |number: usize, is_learner: bool| ListedMember {
        id: MemberId(ADDED + number as u64 + if is_learner { 100 } else { 0 }),
        name: String::new(),
        peer_urls: vec![format!("http://10.9.9.{number}:2380")],
        client_urls: Vec::new(),
        is_learner,
    };
    let voters = (0..world.added_voters).map(|number| added(number, false));
    let learners = (0..world.added_learners).map(|number| added(number, true));
    own.chain(voters).chain(learners).collect()
}

/// Returns whether a write can commit, which is etcd's health check. None can if exactly a quorum is running and one of
/// its members is still catching up.
fn gets_writes_through(world: &World) -> bool {
    let data = world.leader().map(|leader| &world.members[leader].data);
    !world.invariants.replacing.is_open || data.is_some_and(|data| data.applied().term == data.term)
}

fn unhealthy(world: &World, no: MemberNo) -> Option<String> {
    let by_alarm = world.members[no].runs().is_some_and(|release| world.releases[release].false_on_alarm);
    if !world.is_healthy(no) || !gets_writes_through(world) || (world.alarm.is_some() && by_alarm) {
        return Some("{\"health\":\"false\"}".to_owned());
    }
    None
}

fn alarms(world: &World) -> Vec<Alarm> {
    let alarm = world.alarm.map(|(no, kind)| Alarm { member: world.members[no].id, kind: kind.to_owned() });
    alarm.into_iter().collect()
}

/// Updates the facts that a member reports and that can change.
fn refresh(world: &World, no: MemberNo, facts: &mut EtcdFacts) {
    let member = &world.members[no];
    let (Some(node), Some(release)) = (member.node(), member.runs().map(|release| &world.releases[release])) else {
        return;
    };
    let applied = member.data.applied();
    let index = RaftIndex(member.data.commit as u64 * world.scale);
    facts.leader = node.leader.map(|leader| world.members[leader].id);
    facts.raft_term = Some(RaftTerm(u64::from(member.data.term)));
    facts.raft_index = Some(index);
    facts.raft_applied_index = release.applied_index.then_some(index);
    facts.revision = release.v3.then_some(Revision(applied.revision));
    facts.unhealthy = unhealthy(world, no).map(crate::facts::inventory::IllHealth::Reported);
    if facts.server_version != release.version {
        facts.server_version = release.version.clone();
    }
    let minor = Some(applied.cluster_version).filter(|minor| *minor != UNDECIDED);
    if facts.cluster_version.as_ref().map(Version::minor) != minor {
        facts.cluster_version = minor.map(|minor| Version::new(minor.major(), minor.number(), 0));
    }
    let storage = if release.storage_version { member.data.storage } else { None };
    if facts.storage_version.as_ref().map(Version::minor) != storage {
        facts.storage_version = storage.map(|minor| Version::new(minor.major(), minor.number(), 0));
    }
    facts.downgrade_to = if release.downgrade_api { applied.downgrade } else { None };
    if facts.alarms.len() != usize::from(world.alarm.is_some()) {
        facts.alarms = alarms(world);
    }
}

fn etcd(world: &World, no: MemberNo, members: &ListedMembers) -> EtcdFacts {
    let member = &world.members[no];
    let release = &world.releases[member.runs().unwrap_or(0)];
    let mut facts = EtcdFacts {
        member_id: member.id,
        cluster_id: cluster_id(member.data.cluster),
        is_learner: world.seat_in(&member.data.applied().list, no).is_some_and(|seat| seat.is_learner),
        hash_kv: None,
        ..testing::etcd_facts(no + 1, members, &release.version.to_string())
    };
    refresh(world, no, &mut facts);
    facts
}

impl Renderer {
    /// The member list that a member has applied.
    fn members(&mut self, world: &World, no: MemberNo) -> ListedMembers {
        let now = (world.listed(), world.members[no].data.applied().list);
        if let Some((then, members)) = &self.listed
            && *then == now
        {
            return members.clone();
        }
        let members = listed(world, &now.1);
        self.listed = Some((now, members.clone()));
        members
    }

    /// What a member reports about itself.
    pub fn answer(&mut self, world: &World, no: MemberNo) -> Observed<EtcdFacts> {
        if world.responds(no) {
            Observed::Known(etcd(world, no, &self.members(world, no)))
        } else {
            Observed::Unknown { why: unreachable_reason(world, no) }
        }
    }

    /// Observes all declared hosts and members, including the absent ones, for a plan.
    pub fn inventory(&mut self, world: &World, cluster: &Cluster) -> Inventory {
        let hashes = hashes(world, cluster);
        let view = |no: MemberNo| {
            let member = &world.members[no];
            let etcd = if world.responds(no) {
                let mut facts = etcd(world, no, &self.members(world, no));
                facts.hash_kv = hashes.get(no).copied().flatten();
                Observed::Known(facts)
            } else {
                Observed::Unknown { why: unreachable_reason(world, no) }
            };
            let host = if world.reachable(no) {
                Observed::Known(host(world, no, &cluster.runtime))
            } else {
                Observed::Unknown { why: "no route to host".to_owned() }
            };
            MemberView {
                name: member.name.clone(),
                host_label: format!("host of {}", member.name),
                host,
                etcd,
                ..TEMPLATE.members[0].clone()
            }
        };
        let declared = cluster.members.iter().chain(&cluster.absent);
        Inventory {
            taken_at: Timestamp::EPOCH,
            members: declared.filter_map(|member| number_of(world, &member.name)).map(view).collect(),
            ..testing::inventory(&[])
        }
    }
}

/// Returns the host at the address that the spec gives a member.
pub fn number_of(world: &World, name: &MemberName) -> Option<MemberNo> {
    world.members.iter().position(|member| member.name == *name && member.declared != Declared::No)
}

/// Returns the end of the log of each declared member that has data and does not respond.
pub fn log_ends(world: &World) -> BTreeMap<MemberName, LogEnd> {
    let is_read = |no: &MemberNo| world.reachable(*no) && !world.responds(*no) && world.members[*no].has_data;
    let end = |no: MemberNo| {
        let Member { name, id, data, .. } = &world.members[no];
        let index = |entries: usize| RaftIndex(entries as u64 * world.scale);
        let commit = index(data.commit);
        let last = index(data.log.len());
        (name.clone(), LogEnd { member_id: *id, cluster_id: cluster_id(data.cluster), commit, last })
    };
    world.present().filter(is_read).map(end).collect()
}

/// Returns every member's `HashKV` at a common revision, if the spec enables the comparison.
fn hashes(world: &World, cluster: &Cluster) -> Vec<Option<HashKv>> {
    let all: Vec<MemberNo> = (0..world.members.len()).filter(|&no| world.responds(no)).collect();
    let able = |no: &MemberNo| world.members[*no].runs().is_some_and(|release| world.releases[release].hash_kv);
    if cluster.rollout.compare_hashes == crate::spec::model::Toggle::Off || !all.iter().all(able) {
        return Vec::new();
    }
    let lowest = all.iter().map(|&no| world.members[no].data.applied().revision).min().unwrap_or(1);
    let hash = |no: MemberNo| {
        let digest = world.members[no].data.digest_at(lowest)?;
        if !world.responds(no) {
            return None;
        }
        Some(HashKv { revision: Revision(lowest), hash: fold(digest), compact_revision: Revision(0) })
    };
    (0..world.members.len()).map(hash).collect()
}

/// Folds a digest to the 32 bits of etcd's hash.
pub fn fold(digest: u64) -> u32 {
    u32::try_from((digest ^ (digest >> 32)) & u64::from(u32::MAX)).unwrap_or(0)
}

fn host(world: &World, no: MemberNo, runtime: &Runtime) -> HostFacts {
    let member = &world.members[no];
    let systemd = matches!(runtime, Runtime::Systemd(_));
    let process = member.process.as_ref().map(|process| EtcdProcess {
        pid: process.pid,
        started: u64::from(process.pid),
        exe_replaced: member.binary != Some(process.release),
        exe_sha256: Some(world.releases[process.release].digest),
        unit: systemd.then(|| "etcd.service".to_owned()),
        name: Some(member.name.to_string()),
        listen_client_urls: None,
        ..testing::etcd_process(no + 1, TEMPLATE_RELEASE)
    });
    let in_store = world.releases.iter().enumerate().filter(|(release, _)| member.has_in_store(*release));
    HostFacts {
        systemd,
        unit: systemd.then(|| unit(member)),
        processes: process.into_iter().collect(),
        member: member.has_service.then(|| facts(world, no)),
        store_free: Some(free(world, no)),
        store_device: Some(DISK),
        scratch_free: Some(free(world, no)),
        scratch_device: Some(DISK),
        staged: in_store.map(|(_, release)| (release.version.clone(), release.digest)).collect::<BTreeMap<_, _>>(),
        kept_settings: member.settings.kept.clone(),
        vitals: Default::default(),
        ..testing::host_facts(no + 1, TEMPLATE_RELEASE)
    }
}

/// Each host has one disk.
const DISK: Device = Device(1);

fn free(world: &World, no: MemberNo) -> Bytes {
    if world.disk_is_full(no) { Bytes(0) } else { Bytes::mebi(20 * 1024) }
}

fn unit(member: &Member) -> UnitFacts {
    let enabled = member.unit_enabled;
    let active = member.process.is_some();
    UnitFacts {
        load_state: if member.has_service { "loaded" } else { "not-found" }.to_owned(),
        active_state: if active { "active" } else { "inactive" }.to_owned(),
        sub_state: if active { "running" } else { "dead" }.to_owned(),
        file_state: if enabled { "enabled" } else { "disabled" }.to_owned(),
        main_pid: active.then_some(700),
        ..testing::unit_facts()
    }
}

/// Returns the id of a cluster. Each restore creates a new one.
fn cluster_id(number: u32) -> ClusterId {
    ClusterId(0xc0ff_ee00 + u64::from(number))
}

fn point_facts(world: &World, member: &Member, point: &Point) -> RollbackPointFacts {
    RollbackPointFacts {
        path: point_path(&world.releases, point),
        wal_path: None,
        member: member.name.clone(),
        run: run_id(point.run),
        version: world.releases[point.version].version.clone(),
        taken_at: Timestamp::from_unix_millis(point.taken_at),
        raft_index: point.raft_index,
        cluster_id: Some(cluster_id(point.data.cluster)),
        member_id: None,
        listed: BTreeSet::new(),
        peer_urls: Vec::new(),
        given_up: point.abandoned.then(|| "a rollback".to_owned()),
        changed_since: false,
        files: 3,
        files_then: Some(3),
    }
}

fn facts(world: &World, no: MemberNo) -> MemberFacts {
    let member = &world.members[no];
    let binary = member.binary.map(|release| &world.releases[release]);
    let of_drop_in = if world.shows_join_options { member.next_start_args.as_slice() } else { &[] };
    let extra = member.process.as_ref().map_or(of_drop_in, |process| &process.extra_args);
    let template = testing::member_facts(no + 1, TEMPLATE_RELEASE);
    MemberFacts {
        binary: BinaryFacts {
            version: binary.map(|release| release.version.clone()),
            sha256: binary.map(|release| release.digest),
            free: Some(free(world, no)),
            device: Some(DISK),
            ..template.binary
        },
        options: member.settings.options(extra),
        config_file: (member.settings.is_config_file && !bypasses_config_file(extra)).then(|| CONFIG_FILE.to_owned()),
        args: [member.settings.args().as_slice(), extra].concat(),
        options_sha256: Sha256::of(member.settings.text.as_bytes()),
        data_dir: DataDirFacts {
            has_member: member.has_data,
            size: DATA_SIZE,
            newest_snap: Some(SnapFile { size: world.v2_size, index: RaftIndex(1), v2_keys: false }),
            free: free(world, no),
            device: Some(DISK),
            rollback_points: member.points.iter().map(|point| point_facts(world, member, point)).collect(),
            // A marker contains only strings, numbers, lists and maps with string keys, so it always serializes.
            replacing: member.replacement.marker.as_ref().and_then(|marker| serde_json::to_string(marker).ok()),
            ran_since: member.replacement.ran_since,
            set_aside: member.replacement.aside.iter().map(|(id, _)| id.clone()).collect(),
            laid_ready: member.replacement.staged.iter().map(|(id, _)| id.clone()).collect(),
            ..template.data_dir
        },
        next_start: (extra != of_drop_in)
            .then(|| NextStart { args: member.settings.args(), options: member.settings.options(&[]) }),
        files: member.settings.files(),
        ..template
    }
}
