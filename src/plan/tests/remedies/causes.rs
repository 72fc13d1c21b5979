//! A cause for each check of `drift`. A new check does not compile until it has one.

use std::sync::Arc;

use super::{Drifted, by_hand};
use crate::drift::tests::{DriftScenario, scenario};
use crate::drift::{Baseline, Check, LastRun, RunOutcome};
use crate::facts::auth::AuthFacts;
use crate::facts::inventory::*;
use crate::facts::log_damage::{DamagedPart, LogDamage};
use crate::facts::pod::{MemberPod, PodTrouble, PodTroubleKind};
use crate::facts::tools::{ToolFile, Tools};
use crate::health::identity::tests as identity;
use crate::plan::changes::certificates::tests as certificates;
use crate::plan::commands::rebuild::outlook::RestoreOutlook;
use crate::plan::commands::unattended::Owed;
use crate::plan::tests::builders::*;
use crate::spec::model::*;
use crate::units::timestamp::time;
use crate::units::{Age, Bytes, ClusterId, MemberId, Problem, Sha256};

/// Whether [`cause`] is one that `apply` must remove, for a check that it repairs or reverts.
pub(super) fn is_repairable(check: Check) -> bool {
    // These are adopted, or the members decide it by themselves.
    !matches!(check, Check::UnitUnchanged | Check::ManifestUnchanged | Check::ClusterVersionFollows)
}

pub(super) fn cause(check: Check) -> Drifted {
    let other_build = Some(Sha256::of(b"built by somebody"));
    match check {
        Check::VersionAsDeclared => healthy("3.5.33").to("3.5.37").into(),
        Check::OneVersion => healthy("3.5.33").to("3.5.37").runs("m1", "3.5.37").into(),
        Check::ClusterVersionFollows => adopted().cluster_at("3.4").into(),
        Check::RunFinished => with(healthy("3.5.33").to("3.5.37").runs("m1", "3.5.37"), |case| {
            case.memory.last_run = Ok(Some(LastRun { id: "20260101T000000Z-a".to_owned(), outcome: RunOutcome::Held }));
        }),
        Check::ReleaseExposure => with(healthy("3.5.33"), |case| case.policy.releases = ExposurePolicy::Warn),
        Check::ToolsAsDeclared => {
            let tool = || ToolFile::Binary { version: Some(version("3.5.33")), has_previous: false };
            let tools = Some(Ok(Tools { etcdctl: tool(), etcdutl: ToolFile::Wrapper }));
            let outdated = adopted().every_facts(|facts| facts.binary.tools.clone_from(&tools));
            outdated.declared(|cluster| cluster.tools = ToolPolicy::Update).into()
        }

        Check::SettingsAsDeclared => editable().setting("snapshot-count", "5000").into(),
        Check::OptionsUnchanged => by_hand(editable(), |it| it.started_with("--unsafe-no-fsync=true")),
        Check::NextStart => at_next_start("snapshot-count", "7").into(),
        Check::OptionsAtNextStart => at_next_start("debug", "true").into(),
        Check::DataAtNextStart => at_next_start("data-dir", "/srv/other").into(),
        Check::NoForcedCluster => adopted().option("m1", "force-new-cluster", "true").into(),
        Check::DataDirAsDeclared => {
            adopted().declared(|cluster| cluster.members[0].data_dir = Some("/srv/etcd".to_owned())).into()
        }
        Check::UrlsAsDeclared => {
            adopted().declared(|cluster| cluster.members[0].peer_url = Some("http://10.0.0.11:2390".to_owned())).into()
        }
        Check::PeerUrlListed | Check::PeerUrlsUnchanged => by_hand(adopted(), |it| {
            it.every_etcd(|etcd| etcd.members[1].peer_urls = vec!["http://10.0.0.99:2380".to_owned()])
        }),

        Check::UnitUnchanged => {
            let with_digest = |it: Situation, byte| it.unit("m2", |unit| unit.sha256 = Some(Sha256([byte; 32])));
            by_hand(with_digest(adopted(), 1), |it| with_digest(it, 2))
        }
        Check::ManifestUnchanged => {
            let with_digest = |it: Situation, byte| {
                it.every_host(|host| host.pod.as_mut().unwrap().sha256 = Some(Sha256([byte; 32])))
            };
            by_hand(with_digest(static_pods(), 1), |it| with_digest(it, 2))
        }
        Check::UnitEnabled => editable().unit("m1", |unit| unit.file_state = "disabled".to_owned()).into(),
        Check::UnitLoaded => adopted().unit("m1", |unit| unit.load_state = "masked".to_owned()).into(),
        Check::UnitReloaded => adopted().unit("m1", |unit| unit.need_daemon_reload = true).into(),
        Check::MemberInUnit => adopted().host("m1", |host| host.processes[0].unit = None).into(),
        Check::MemberInFolder => adopted().processes().host("m2", |host| host.processes.clear()).into(),
        Check::ModesAsCreated => created().facts("m1", |facts| facts.data_dir.mode = "777".to_owned()).into(),
        Check::BinaryOfRelease => created()
            .host("m3", |host| host.processes[0].exe_sha256 = other_build)
            .facts("m3", |facts| facts.binary.sha256 = other_build)
            .into(),
        Check::BinaryOnDisk => healthy("3.5.33").to("3.5.37").binary_swapped("m2").to("3.5.33").into(),
        Check::StartPermitted => {
            let denied = DeniedFile {
                path: "/usr/bin/etcd".to_owned(),
                needs: Permission::Run,
                account: "etcd".to_owned(),
                owner: "root".to_owned(),
                mode: "700".to_owned(),
            };
            adopted().facts("m1", |facts| facts.restart.denied = vec![denied]).into()
        }
        Check::MemberRestartable => adopted().host("m1", |host| host.store_read_only = true).into(),
        Check::DiskData => adopted().facts("m2", |facts| facts.data_dir.free = Bytes(0)).into(),
        Check::Clocks => adopted()
            .every_host(|host| host.vitals.clock_seconds_ahead = Some(0))
            .host("m1", |host| host.vitals.clock_seconds_ahead = Some(600))
            .into(),
        Check::ProxySparesPeers => adopted()
            .host("m1", |host| {
                host.vitals.cut_off_by_proxy = vec!["http://10.0.0.12:2380".to_owned()];
                host.vitals.surroundings.proxies.set("HTTP_PROXY", "proxy:3128");
                host.vitals.surroundings.next_proxies.set("HTTP_PROXY", "proxy:3128");
            })
            .into(),

        Check::ClusterCreated => empty_hosts("3.5.37").into(),
        Check::HostReachable => adopted().unreachable("m3").into(),
        Check::MemberRunning => adopted().down("m3").into(),
        Check::MemberFound => adopted().down("m1").host("m1", |host| host.member = None).into(),
        Check::MemberHasData => adopted().down("m1").facts("m1", |facts| facts.data_dir.has_member = false).into(),
        Check::LogThere => adopted().down("m1").facts("m1", |facts| facts.data_dir.lacks_log = true).into(),
        Check::MemberAnswers => adopted().hidden("m1", FailureKind::NoAnswer).into(),
        Check::MemberAsked => adopted().hidden("m1", FailureKind::NotAsked).into(),
        Check::LetIn => adopted().etcd("m1", |etcd| etcd.denied = Some("permission denied".to_owned())).into(),
        Check::MembersHealthy => {
            adopted().etcd("m1", |etcd| etcd.unhealthy = Some(IllHealth::Reported("false".to_owned()))).into()
        }
        Check::OneLeader | Check::MemberReplicates => adopted().etcd("m1", |etcd| etcd.leader = None).into(),
        Check::PeerLinks => adopted().cut("m1", "m3").into(),
        Check::LeaderStable => {
            let started_at = u64::try_from(time("2026-01-02T03:00:00Z").unix_seconds()).ok();
            let elected = |it: Situation, member| {
                it.metrics(member, |metrics| (metrics.leader_changes, metrics.started_at) = (50, started_at))
            };
            NAMES.into_iter().fold(adopted(), elected).into()
        }
        Check::RaftVoters => {
            let mut members = adopted().progress().members;
            members.counted.insert(MemberId(0xdead), false);
            let stale = Some(Observed::Known(Arc::new(members)));
            adopted().facts("m3", |facts| facts.data_dir.snapshot_members = stale).into()
        }

        Check::MemberDeclared => adopted().also_listed(|_| ()).into(),
        Check::NoLearner => adopted().learner().into(),
        Check::MemberStarted => adopted().also_listed(|fourth| fourth.name.clear()).into(),
        Check::MemberNamesUnique => adopted().also_listed(|fourth| fourth.name = "m1".to_owned()).into(),
        Check::MemberListed => adopted().every_etcd(|etcd| etcd.members.retain(|listed| listed.name != "m3")).into(),
        Check::MemberListAgreed => adopted().etcd("m1", |etcd| etcd.members.truncate(2)).into(),
        Check::MemberNamed => adopted().every_etcd(|etcd| etcd.members[0].name = "db-a".to_owned()).into(),
        Check::OneCluster => adopted().etcd("m1", |etcd| etcd.cluster_id = ClusterId(7)).into(),
        Check::ClusterIdentity => identity::on_hosts_of_another_cluster().into(),
        Check::DataKept => identity::emptied().into(),

        Check::NoAlarm => adopted().alarm("NOSPACE", 2).into(),
        Check::QuotaRoom => adopted().every_etcd(|etcd| etcd.db_size = Some(Bytes::mebi(2040))).into(),
        Check::Fragmentation => adopted()
            .etcd("m1", |etcd| (etcd.db_size, etcd.db_size_in_use) = (Some(Bytes::mebi(1000)), Some(Bytes::mebi(400))))
            .into(),
        Check::DataEqual => with(adopted().etcd("m1", |etcd| etcd.hash_kv.as_mut().unwrap().hash = 1), |case| {
            case.policy.compare_hashes = Toggle::On;
        }),
        Check::ReplacementUnderWay => {
            adopted().facts("m1", |facts| facts.data_dir.replacing = Some("torn".to_owned())).into()
        }

        Check::AuthAsDeclared => {
            let enabled =
                Auth { enabled: false, roles: [("app".to_owned(), Default::default())].into(), ..Auth::default() };
            with_accounts(AuthFacts::default(), enabled).into()
        }
        Check::AuthUndeclared => {
            let mut live = AuthFacts::default();
            live.accounts.users.insert("guest".to_owned(), Default::default());
            with_accounts(live, Auth::default()).into()
        }
        Check::CertificateLasts => {
            with_certificate(|own| own.validity.as_mut().unwrap().not_after = time("2026-01-20T00:00:00Z"))
        }
        Check::CertificateValid => with_certificate(|own| {
            own.validity.as_mut().unwrap().not_after = time("2026-01-01T00:00:00Z");
            own.valid_now = false;
        }),
        Check::CertificateReadable => with_certificate(|own| own.problem = Some("it does not exist".to_owned())),
        Check::CertificatesAsDeclared => {
            let observed = certificates::of_another_ca();
            let declared = adopted().declared(|cluster| cluster.certificates = Some(observed.policy.clone()));
            Drifted { certificates: Some(Ok(observed)), ..declared.into() }
        }
        Check::CaAtNextStart => adopted()
            .host("m1", |host| {
                host.vitals.peer_identity =
                    Some(PeerIdentity { certificate: "/pki/peer.crt".to_owned(), ..Default::default() });
                host.vitals.rejected_by = vec![name("m2"), name("m3")];
            })
            .into(),
        Check::KubeadmCaKey => {
            let ca = CertificateFacts {
                path: "/etc/kubernetes/pki/etcd/ca.crt".to_owned(),
                ..certificate("trusted-ca-file", &[])
            };
            static_pods()
                .every_facts(|facts| facts.certificates = vec![ca.clone()])
                .every_host(|host| host.pod.as_mut().unwrap().ca_key = CaKeyState::Differs)
                .into()
        }
        Check::PodReady => with_pod(|pod| {
            pod.trouble = Some(PodTrouble { kind: PodTroubleKind::Missing, evidence: "it was deleted".to_owned() });
        }),
        Check::PodTemplate => with_pod(|pod| pod.set.is_taken_over = true),

        Check::BaselineIntact => with(adopted(), |case| case.memory.as_left = Some(Baseline::parse(b"{"))),
        Check::NothingOwed => Drifted { owed: vec![Owed::UnreadableRun { run: "r1".to_owned() }], ..adopted().into() },
        Check::BackupRecent => with(adopted(), |case| case.policy.backup = Some(Age::from_days(1))),
        Check::RestorePossible => {
            let outlook = RestoreOutlook { in_place: vec![Problem::observed("it is too old")], ..Default::default() };
            let scheduled = with(adopted(), |case| case.policy.backup = Some(Age::from_days(1)));
            Drifted { restore: Some(outlook), ..scheduled }
        }
        Check::LogCurrent => with(adopted(), |case| case.memory.log_until = Some(Ok(time("2025-12-01T00:00:00Z")))),
        Check::LogIntact => with(adopted(), |case| {
            case.memory.log_until = Some(Ok(time("2026-01-02T03:04:00Z")));
            let part = DamagedPart::Backup { id: "b1".to_owned() };
            case.memory.log_damage = Some(vec![LogDamage { part, lost: None }]);
        }),
        Check::EncryptionChosen => {
            let bucket = StoreLocation {
                kind: StoreKind::S3,
                bucket: "backups".to_owned(),
                prefix: String::new(),
                region: None,
                endpoint: None,
            };
            adopted().declared(|cluster| cluster.backup.s3 = Some(bucket)).into()
        }
    }
}

fn adopted() -> Situation {
    healthy("3.5.37")
}

/// An adopted cluster whose options `apply` may edit.
pub(super) fn editable() -> Situation {
    adopted().started_with("").with_rewrites()
}

fn created() -> Situation {
    adopted().managed().with_rewrites()
}

fn static_pods() -> Situation {
    let manifest = StaticPod::KUBEADM_MANIFEST.to_owned();
    let pod = PodFacts { manifest: manifest.clone(), by_kubeadm: true, kubelet_runs: true, ..PodFacts::default() };
    let runtime = Runtime::StaticPod(StaticPod { manifest, managed: false, store_dir: store_dir() });
    adopted().declared(|cluster| cluster.runtime = runtime).every_host(|host| {
        host.unit = None;
        host.pod = Some(pod.clone());
    })
}

fn with(situation: Situation, change: impl FnOnce(&mut DriftScenario)) -> Drifted {
    let mut case = scenario(situation);
    change(&mut case);
    case.into()
}

fn at_next_start(option: &str, value: &str) -> Situation {
    adopted().facts("m1", |facts| {
        let mut options = facts.options.clone();
        options.retain(|set| set.name != option);
        options.push(argument(option, value));
        facts.next_start = Some(NextStart { args: Vec::new(), options });
    })
}

fn with_accounts(live: AuthFacts, declared: Auth) -> Situation {
    let mut situation = adopted().with_a_user().declared(|cluster| cluster.auth = Some(declared));
    situation.inventory.auth = Some(Observed::Known(live));
    situation
}

fn with_certificate(change: impl FnOnce(&mut CertificateFacts)) -> Drifted {
    let mut own = certificate("cert-file", &["10.0.0.11"]);
    change(&mut own);
    adopted().facts("m1", |facts| facts.certificates = vec![own]).into()
}

fn with_pod(change: impl FnOnce(&mut MemberPod)) -> Drifted {
    let set = StatefulSet {
        context: Some("prod".into()),
        namespace: "db".into(),
        name: "kv".into(),
        container: None,
        uid: None,
        helper_image: None,
    };
    let mut situation = adopted().declared(|cluster| cluster.runtime = Runtime::StatefulSet(set));
    let mut pod = MemberPod::default();
    change(&mut pod);
    situation.view("m1").pod = Some(Box::new(pod));
    situation.into()
}
