//! Fixtures that the tests of several modules build plans from: names, versions, releases and a declared cluster. All
//! describe one cluster, `prod`, with members m1, m2, … on 10.0.0.11, 10.0.0.12, ….

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::facts::inventory::{
    BinaryFacts, DataDirFacts, ListedMember, MemberFacts, OptionFact, OptionSource, SnapFile,
};
use crate::knowledge::Knowledge;
use crate::plan::commands::apply::{self, ApplyRequest};
use crate::plan::commands::decision::Decision as _;
use crate::plan::model::{PinnedBinary, Plan, Refusal, ReleasePin};
use crate::plan::preconditions::needs::{Gathered, Need, NoPlan, PlanResult, ProofVerdict};
use crate::plan::{Input, MissingRelease};
use crate::spec::model::{Availability, *};
use crate::units::{Bytes, MemberId, MemberName, RaftIndex, Sha256, Span, Version};

pub static KNOWLEDGE: LazyLock<Knowledge> = LazyLock::new(|| Knowledge::embedded().unwrap());

pub const NAMES: [&str; 3] = ["m1", "m2", "m3"];

pub fn name(text: &str) -> MemberName {
    text.parse().unwrap()
}

pub fn version(text: &str) -> Version {
    text.parse().unwrap()
}

/// Returns the digest of a release's `etcd` binary.
pub fn etcd_digest(release: &str) -> Sha256 {
    Sha256::of(format!("etcd {release}").as_bytes())
}

pub fn member_id(number: usize) -> MemberId {
    MemberId(0xa1b2_c300 + number as u64)
}

pub fn pin(release: &str, arch: &str) -> ReleasePin {
    let program =
        |program: &str, digest, size| (program.to_owned(), PinnedBinary { sha256: digest, size: Bytes(size) });
    ReleasePin {
        version: version(release),
        arch: arch.to_owned(),
        source: format!("https://mirror.example/etcd-v{release}-linux-{arch}.tar.gz"),
        archive_sha256: Some(Sha256::of(format!("{release} {arch}").as_bytes())),
        checked: crate::units::Verification::Sums,
        binaries: [
            program("etcd", etcd_digest(release), 17_301_504),
            program("etcdctl", Sha256::of(format!("etcdctl {release}").as_bytes()), 14_680_064),
        ]
        .into(),
    }
}

/// Returns the address of member `number`. Member 1 is 10.0.0.11, and high numbers carry into 10.0.1.0.
pub fn address(number: usize) -> String {
    format!("10.0.{}.{}", (10 + number) / 256, (10 + number) % 256)
}

/// Returns a spec for adopted members that are reached over SSH and run by systemd.
pub fn cluster(declared: &str, names: &[String]) -> Cluster {
    let member = |(number, name): (usize, &String)| {
        let address = address(number + 1);
        Member {
            name: name.parse().unwrap(),
            connection: Connection::Ssh(Ssh {
                destination: address.clone(),
                user: Some("deploy".to_owned()),
                port: None,
                identity_file: None,
                config_file: None,
                known_hosts_file: None,
                connect_timeout: Span::from_secs(10),
                reconnect_for: Span::from_secs(30),
                become_password: None,
                dials_directly: false,
                uses_master: false,
                become_: Become::Sudo,
            }),
            address,
            client_url: None,
            peer_url: None,
            data_dir: None,
            unit: None,
            container: None,
            paths: Default::default(),
            unlisted: None,
        }
    };
    Cluster {
        identity: None,
        absent: Vec::new(),
        name: "prod".parse().unwrap(),
        version: version(declared),
        via: BTreeMap::new(),
        tools: Default::default(),
        requires_sandbox: false,
        allows_no_sandbox: false,
        accepted: Default::default(),
        hooks: Vec::new(),
        updates_kubeadm: false,
        backup_signers: Vec::new(),
        maintenance: None,
        members: names.iter().enumerate().map(member).collect(),
        runtime: Runtime::Systemd(Systemd {
            unit: "etcd.service".to_owned(),
            ownership: Ownership::Adopted,
            bin_dir: "/usr/local/bin".to_owned(),
            user: "etcd".to_owned(),
            store_dir: crate::spec::model::store_dir(),
        }),
        releases: vec![ReleaseSource::Upstream],
        client: ClientAccess::default(),
        settings: BTreeMap::new(),
        rollout: Rollout {
            allow_downtime: false,
            min_members: None,
            soak: Span::from_secs(10),
            awaits_evidence: false,
            rung_soak: Span::default(),
            hold_before: None,
            holds_after_first_member: false,
            on_failure: OnFailure::RollbackMember,
            ready_timeout: Span::from_secs(600),
            reboot_timeout: None,
            link_timeout: None,
            removes_unlisted: false,
            stop_timeout: Span::from_secs(60),
            version_timeout: Span::from_secs(60),
            catch_up_timeout: Span::from_secs(600),
            gate_timeout: Span::from_secs(60),
            v2_settle: Span::from_secs(120),
            compare_hashes: Toggle::On,
            settings: SettingsPolicy::Keep,
            v2_content: crate::spec::model::V2Content::Keep,
            users: crate::spec::model::Users::MayChange,
            pre_releases: PreReleases::Refuse,
            availability: Availability::default(),
        },
        shared_state: None,
        backup: BackupPolicy {
            retention: Default::default(),
            dir: "/srv/prod/.quorate/backups".into(),
            s3: None,
            encrypt_to: Vec::new(),
            allows_plain: false,
            withheld_dir: Default::default(),
            declines_keys: false,
            include_keys: false,
            include_files: Vec::new(),
            keep: 7,
            verify: Verify::Restore,
        },
        certificates: None,
        auth: None,
        rollback_points: RollbackPoints { enabled: Toggle::On, max_size: Bytes::mebi(20 * 1024) },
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

/// Calls a planner until it decides or asks for a proof, as a session does. The inventory already has every fact, and the
/// releases of `input` are those that a download would find. Also returns the needs that were met.
pub fn gathering<T>(
    input: &Input<'_>,
    verdicts: BTreeMap<MemberName, ProofVerdict>,
    planner: impl Fn(&Input<'_>, &Gathered) -> PlanResult<T>,
) -> (PlanResult<T>, Vec<Need>) {
    let mut gathered = Gathered { controller_arch: "amd64".to_owned(), verdicts, ..Gathered::default() };
    loop {
        let needs = match planner(&Input { releases: &[], missing_releases: &[], ..*input }, &gathered) {
            Err(NoPlan::Needs(needs)) if !matches!(needs[0], Need::Proof(..)) => needs,
            outcome => return (outcome, gathered.met),
        };
        for need in needs {
            assert!(!gathered.met.contains(&need), "the planner asks for {need:?} again");
            if let Need::Release(version, arch) = &need {
                match input.releases.iter().find(|pin| pin.version == *version && pin.arch == *arch) {
                    Some(pin) => gathered.releases.push(pin.clone()),
                    None => gathered.missing.push(missing_release(input, version, arch)),
                }
            }
            gathered.met.push(need);
        }
    }
}

fn missing_release(input: &Input<'_>, version: &Version, arch: &str) -> MissingRelease {
    let given = input.missing_releases.iter().find(|missing| missing.version == *version && missing.arch == arch);
    given.cloned().unwrap_or_else(|| MissingRelease {
        version: version.clone(),
        arch: arch.to_owned(),
        reason: format!("no source has {}", version.minor()),
        was_rejected: false,
        took: Default::default(),
    })
}

/// Plans an `apply` without options, for a cluster without a history.
pub fn plan_apply(input: &Input<'_>) -> Result<Plan, Vec<Refusal>> {
    let request = ApplyRequest {
        replace: &[],
        history: &Default::default(),
        is_partly_destroyed: false,
        certificates: None,
        past: &Default::default(),
    };
    match gathering(input, BTreeMap::new(), |input, gathered| apply::plan(input, &request, gathered)).0 {
        Ok(plan) => plan.reviewed(input),
        Err(NoPlan::Refused(refusals)) => Err(refusals),
        Err(NoPlan::Needs(needs)) => panic!("`apply` asks for {needs:?}"),
    }
}
