//! The fake cluster as `observe` reports it while it is healthy.

use std::collections::{BTreeMap, BTreeSet};

use super::{KNOWLEDGE, address, etcd_digest, member_id, name, version};
use crate::facts::inventory::*;
use crate::knowledge::Feature;
use crate::units::{Bytes, ClusterId, RaftIndex, RaftTerm, Revision, Sha256, Timestamp};

const OBSERVED_AT: Timestamp = Timestamp::from_utc(jiff::civil::datetime(2026, 1, 2, 3, 4, 5, 0));

/// Returns one adopted member for each release. m2 is the leader, if it exists.
pub fn inventory(running: &[&str]) -> Inventory {
    let listed = (1..=running.len()).map(listed).collect();
    Inventory {
        has_compared_snapshots: false,
        places_here: Vec::new(),
        addresses: Default::default(),
        progress: None,
        running_absent: Vec::new(),
        kubeadm: None,
        listed_elsewhere: Default::default(),
        identity: None,
        auth: None,
        taken_at: OBSERVED_AT,
        members: running.iter().zip(1..).map(|(running, number)| member_view(number, &listed, running)).collect(),
    }
}

/// Returns declared hosts with no trace of etcd.
pub fn empty_inventory(count: usize) -> Inventory {
    let mut inventory = inventory(&vec!["3.5.33"; count]);
    for view in &mut inventory.members {
        view.etcd = not_listening();
        if let Observed::Known(host) = &mut view.host {
            host.member = None;
            host.unit = None;
            host.processes.clear();
        }
    }
    inventory
}

pub fn not_listening() -> Observed<EtcdFacts> {
    Observed::Unknown { why: "nothing listens on http://127.0.0.1:2379".to_owned() }
}

pub fn member_view(number: usize, listed: &ListedMembers, running: &str) -> MemberView {
    MemberView {
        name: name(&format!("m{number}")),
        host_label: format!("deploy@{}", address(number)),
        failure: Failure::default(),
        pod: None,
        is_external: false,
        host: Observed::Known(host_facts(number, running)),
        etcd: Observed::Known(etcd_facts(number, listed, running)),
    }
}

pub fn host_facts(number: usize, running: &str) -> HostFacts {
    HostFacts {
        machine_id: None,
        pod: None,
        etcd_manifests: Vec::new(),
        launch: Default::default(),
        client_certificate: None,
        hostname: format!("db{number}"),
        arch: "amd64".to_owned(),
        systemd: true,
        processes: vec![etcd_process(number, running)],
        unit: Some(unit_facts()),
        managed: None,
        beside: Vec::new(),
        member: Some(member_facts(number, running)),
        store_read_only: false,
        unprivileged: false,
        store_free: Some(Bytes::mebi(8 * 1024)),
        store_device: None,
        scratch_free: None,
        scratch_device: None,
        staged: BTreeMap::new(),
        data_without_member: None,
        binary_without_member: None,
        certificates_without_member: Vec::new(),
        elsewhere: Elsewhere::default(),
        kept_as: BTreeMap::new(),
        kept_settings: Vec::new(),
        listening: BTreeSet::new(),
        ended: None,
        crash: None,
        vitals: Vitals { clock_seconds_ahead: Some(0), ..Default::default() },
        held_by: None,
        notes: Vec::new(),
    }
}

pub fn etcd_process(number: usize, running: &str) -> EtcdProcess {
    EtcdProcess {
        pid: 700,
        started: 4321,
        exe: "/usr/bin/etcd".to_owned(),
        suspended: false,
        exe_replaced: false,
        exe_sha256: Some(etcd_digest(running)),
        unit: Some("etcd.service".to_owned()),
        in_container: false,
        user: "etcd".to_owned(),
        data_dir: Some("/var/lib/etcd".to_owned()),
        name: Some(format!("m{number}")),
        listen_client_urls: Some(format!("http://10.0.0.1{number}:2379")),
        is_declared_member: true,
    }
}

pub fn etcd_facts(number: usize, listed: &ListedMembers, running: &str) -> EtcdFacts {
    let running = version(running);
    let features = KNOWLEDGE.features(&running);
    let v3 = features.has(Feature::V3Api);
    let hash = HashKv { revision: Revision(18_231), hash: 0x51a7_0b1e, compact_revision: Revision(17_000) };
    EtcdFacts {
        member_id: member_id(number),
        cluster_id: ClusterId(0xc0ff_ee00),
        cluster_version: Some(format!("{}.0", running.minor()).parse().unwrap()),
        storage_version: features
            .has(Feature::StorageVersion)
            .then(|| format!("{}.0", running.minor()).parse().unwrap()),
        downgrade_to: None,
        unhealthy: None,
        leader: Some(member_id(listed.len().min(2))),
        raft_term: Some(RaftTerm(7)),
        raft_index: Some(RaftIndex(24_310)),
        raft_applied_index: None,
        revision: v3.then_some(Revision(18_231)),
        db_size: v3.then(|| Bytes::mebi(41)),
        db_size_in_use: None,
        is_learner: false,
        members: listed.clone(),
        alarms: Vec::new(),
        v2_others: Vec::new(),
        v2_keys: features.has(Feature::V2Api).then_some(if v3 { 0 } else { 1_204 }),
        v2_size: None,
        v3_keys: v3.then_some(12_000),
        hash_kv: features.has(Feature::HashKv).then_some(hash),
        watch_streams: None,
        auth_enabled: Some(false),
        denied: None,
        denied_hints: Vec::new(),
        metrics: Some(Default::default()),
        server_version: running,
    }
}

pub fn unit_facts() -> UnitFacts {
    UnitFacts {
        takes_along: Vec::new(),
        name: "etcd.service".to_owned(),
        load_state: "loaded".to_owned(),
        active_state: "active".to_owned(),
        sub_state: "running".to_owned(),
        file_state: "enabled".to_owned(),
        main_pid: Some(700),
        need_daemon_reload: false,
        drop_ins: Vec::new(),
        timeout_stop_us: Some(90_000_000),
        sha256: Some(Sha256::of(b"unit")),
    }
}

pub fn listed(number: usize) -> ListedMember {
    ListedMember {
        id: member_id(number),
        name: format!("m{number}"),
        peer_urls: vec![format!("http://{}:2380", address(number))],
        client_urls: vec![format!("http://{}:2379", address(number))],
        is_learner: false,
    }
}

/// Returns the facts that `observe` would report for an adopted member.
pub fn member_facts(number: usize, running: &str) -> MemberFacts {
    let options = [
        ("name", format!("m{number}")),
        ("data-dir", "/var/lib/etcd".to_owned()),
        ("listen-client-urls", format!("http://{}:2379", address(number))),
        ("advertise-client-urls", format!("http://{}:2379", address(number))),
        ("listen-peer-urls", format!("http://{}:2380", address(number))),
        ("initial-advertise-peer-urls", format!("http://{}:2380", address(number))),
    ];
    MemberFacts {
        container: None,
        binary: BinaryFacts {
            path: "/usr/bin/etcd".to_owned(),
            read_only: false,
            with_etcdctl: false,
            tools: None,
            package: None,
            link_target: None,
            version: Some(version(running)),
            sha256: Some(etcd_digest(running)),
            print: None,
            size: Some(Bytes(17_000_000)),
            mode: "755".to_owned(),
            unseen: false,
            free: Some(Bytes::mebi(8 * 1024)),
            device: None,
        },
        args: options.iter().map(|(name, value)| format!("--{name}={value}")).collect(),
        options: options.into_iter().map(|(name, value)| argument(name, &value)).collect(),
        config_file: None,
        started_by_other: false,
        restart: Default::default(),
        environment_unread: false,
        options_sha256: Sha256::of(b"options"),
        data_dir: data_dir(),
        certificates: Vec::new(),
        next_start: None,
        files: Vec::new(),
    }
}

pub fn data_dir() -> DataDirFacts {
    DataDirFacts {
        is_blank: false,
        marker: None,
        snapshot_members: None,
        path: "/var/lib/etcd".to_owned(),
        has_member: true,
        owner: "etcd:etcd".to_owned(),
        mode: "700".to_owned(),
        size: Bytes::mebi(169),
        db_size: Some(Bytes::mebi(41)),
        newest_snap: Some(SnapFile { size: Bytes(12_000), index: RaftIndex(20_002), v2_keys: false }),
        log_begins: None,
        log_ends: None,
        lacks_log: false,
        wal_dir: None,
        wal_size: None,
        wal_room: None,
        log_size: None,
        v2_hidden: Vec::new(),
        v2_left: None,
        wal_v2_entries: None,
        has_served: false,
        free: Bytes::mebi(20 * 1024),
        device: None,
        beside: None,
        file_system: "ext4".to_owned(),
        rollback_points: Vec::new(),
        replacing: None,
        ran_since: false,
        not_put_in_place: false,
        is_mount_point: false,
        set_aside: Vec::new(),
        laid_ready: Vec::new(),
        unmounted: None,
        member_id: None,
        cluster_id: None,
    }
}

pub fn argument(name: &str, value: &str) -> OptionFact {
    OptionFact { name: name.to_owned(), value: value.to_owned(), source: OptionSource::Argument, effective: true }
}
