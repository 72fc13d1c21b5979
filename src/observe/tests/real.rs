//! Observes real clusters of plain processes on this machine. Needs `QUORATE_TEST_ETCD`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::etcd::testing::{eventually, free_port, release};
use crate::facts::inventory::{Observed, OptionSource};
use crate::host::Host;
use crate::knowledge::Knowledge;
use crate::observe::{
    FileCache, Observation, ObserveOptions, QuickOptions, combine_observations, observe_member, quick,
};
use crate::spec::model::{
    Availability, BackupPolicy, Become, ClientAccess, Cluster, Connection, Member, OnFailure, PreReleases, Process,
    RollbackPoints, Rollout, Runtime, SettingsPolicy, Toggle, Verify,
};
use crate::units::{Bytes, MemberName, Span, Timestamp, Version};

const TIMEOUT: Duration = Duration::from_secs(60);

async fn observe(
    cluster: &Cluster,
    hosts: &BTreeMap<MemberName, Result<Host, String>>,
    options: &ObserveOptions<'_>,
) -> Observation {
    let each = cluster.members.iter().map(async |member| {
        let host = hosts[&member.name].clone().map_err(crate::facts::inventory::Unobserved::no_answer);
        observe_member(crate::observe::Purpose::Plan, cluster, member, &host, &[], options).await
    });
    let observations = futures_util::future::join_all(each).await;
    let mut observation = combine_observations(cluster, observations, options).await;
    observation.compare_hashes(options.knowledge).await;
    observation
}

/// Three members in one directory, in the layout of the process runtime. They are killed on drop.
struct Lab {
    dir: tempfile::TempDir,
    cluster: Cluster,
    processes: BTreeMap<MemberName, Child>,
    knowledge: Knowledge,
    seen_files: FileCache,
}

/// Spawns a command, retrying while the binary is busy. Another test that forks during the copy briefly holds it open.
pub(crate) fn spawn(command: &mut Command) -> Child {
    for _ in 0..100 {
        match command.spawn() {
            Err(error) if error.kind() == std::io::ErrorKind::ExecutableFileBusy => {
                std::thread::sleep(Duration::from_millis(20));
            }
            spawned => return spawned.unwrap(),
        }
    }
    panic!("{command:?} is still busy after 2 s");
}

impl Drop for Lab {
    fn drop(&mut self) {
        for process in self.processes.values_mut() {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

fn ports(count: usize) -> Vec<u16> {
    (0..count).map(|_| free_port()).collect()
}

/// How members are configured.
#[derive(Clone, Copy, PartialEq)]
enum Way {
    Arguments,
    ConfigFile,
    Tls,
}

impl Lab {
    fn start(version: &str, release: &Path, way: Way) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        if way == Way::Tls {
            certificates(&root);
        }
        let names = ["m1", "m2", "m3"];
        let ports = ports(6);
        let scheme = if way == Way::Tls { "https" } else { "http" };
        let url = |scheme: &str, port: u16| format!("{scheme}://127.0.0.1:{port}");
        let all: Vec<String> = (0..3).map(|at| format!("{}={}", names[at], url("http", ports[at + 3]))).collect();
        let mut processes = BTreeMap::new();
        let mut members = Vec::new();
        for (at, name) in names.into_iter().enumerate() {
            let home = root.join(name);
            std::fs::create_dir(&home).unwrap();
            let client = url(scheme, ports[at]);
            let peer = url("http", ports[at + 3]);
            let mut options = vec![
                ("name", name.to_owned()),
                ("data-dir", home.join("data").display().to_string()),
                ("listen-client-urls", client.clone()),
                ("advertise-client-urls", client),
                ("listen-peer-urls", peer.clone()),
                ("initial-advertise-peer-urls", peer),
                ("initial-cluster", all.join(",")),
            ];
            if way == Way::Tls {
                for (option, file) in
                    [("cert-file", "server.crt"), ("key-file", "server.key"), ("trusted-ca-file", "ca.crt")]
                {
                    options.push((option, root.join(file).display().to_string()));
                }
                options.push(("client-cert-auth", "true".to_owned()));
            }
            let args: Vec<String> = match way {
                Way::ConfigFile => {
                    let text: String = options.iter().map(|(name, value)| format!("{name}: {value:?}\n")).collect();
                    std::fs::write(home.join("etcd.yml"), text).unwrap();
                    vec!["--config-file".to_owned(), home.join("etcd.yml").display().to_string()]
                }
                _ => options.iter().map(|(name, value)| format!("--{name}={value}")).collect(),
            };
            std::fs::copy(release.join("etcd"), home.join("etcd")).unwrap();
            std::fs::write(home.join("args"), args.join("\n")).unwrap();
            let log = std::fs::File::create(home.join("etcd.log")).unwrap();
            let mut command = Command::new(home.join("etcd"));
            command.args(&args).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
            let process = spawn(&mut command);
            std::fs::write(home.join("pid"), process.id().to_string()).unwrap();
            processes.insert(name.parse().unwrap(), process);
            members.push(member(name));
        }
        let cluster = cluster(version, members, &root);
        let knowledge = Knowledge::embedded().unwrap();
        let seen_files = FileCache::default();
        Self { dir, cluster, processes, knowledge, seen_files }
    }

    fn options(&self) -> ObserveOptions<'_> {
        ObserveOptions {
            knowledge: &self.knowledge,
            seen_files: &self.seen_files,
            now: Timestamp::now(),
            nonce: "0123456789abcdef".to_owned(),
            // Much longer than an observation takes, because other tests run concurrently.
            probe_deadline: Duration::from_secs(60),
            etcd_deadline: Duration::from_secs(5),
        }
    }

    async fn hosts(&self) -> BTreeMap<MemberName, Result<Host, String>> {
        let mut hosts = BTreeMap::new();
        for member in &self.cluster.members {
            let host = Host::connect(&member.connection, self.dir.path()).await.map_err(|error| error.to_string());
            hosts.insert(member.name.clone(), host);
        }
        hosts
    }

    /// Polls until all members are healthy and have a leader, and the cluster version is decided.
    async fn settled(&self) -> Observation {
        eventually("a settled cluster", TIMEOUT, async || {
            let observation = observe(&self.cluster, &self.hosts().await, &self.options()).await;
            for member in &observation.inventory.members {
                match &member.etcd {
                    Observed::Unknown { why: reasons } => return Err(reasons.clone()),
                    Observed::Known(facts) => {
                        if let Some(reason) = &facts.unhealthy {
                            return Err(format!("{}: {reason}", member.name));
                        }
                        if facts.leader.is_none()
                            || facts.cluster_version.is_none()
                            || facts.members.iter().any(|listed| listed.name.is_empty())
                        {
                            return Err(format!("{}: {facts:?}", member.name));
                        }
                    }
                }
            }
            Ok(observation)
        })
        .await
    }
}

fn member(name: &str) -> Member {
    Member {
        name: name.parse().unwrap(),
        address: "127.0.0.1".to_owned(),
        connection: Connection::Local { become_: Become::No },
        client_url: None,
        peer_url: None,
        data_dir: None,
        unit: None,
        container: None,
        paths: Default::default(),
        unlisted: None,
    }
}

fn cluster(version: &str, members: Vec<Member>, root: &Path) -> Cluster {
    Cluster {
        identity: None,
        absent: Vec::new(),
        name: "real".parse().unwrap(),
        version: version.parse().unwrap(),
        via: BTreeMap::new(),
        tools: Default::default(),
        requires_sandbox: false,
        allows_no_sandbox: false,
        accepted: Default::default(),
        hooks: Vec::new(),
        updates_kubeadm: false,
        backup_signers: Vec::new(),
        maintenance: None,
        members,
        runtime: Runtime::Process(Process { dir: root.display().to_string() }),
        releases: Vec::new(),
        client: ClientAccess::default(),
        settings: BTreeMap::new(),
        rollout: Rollout {
            awaits_evidence: false,
            allow_downtime: false,
            min_members: None,
            soak: Span::default(),
            rung_soak: Span::default(),
            hold_before: None,
            holds_after_first_member: false,
            on_failure: OnFailure::Halt,
            ready_timeout: Span::from_secs(60),
            reboot_timeout: None,
            link_timeout: None,
            removes_unlisted: false,
            stop_timeout: Span::from_secs(60),
            version_timeout: Span::from_secs(60),
            catch_up_timeout: Span::from_secs(60),
            gate_timeout: Span::from_secs(60),
            v2_settle: Span::default(),
            compare_hashes: Toggle::On,
            settings: SettingsPolicy::Keep,
            v2_content: crate::spec::model::V2Content::Keep,
            users: crate::spec::model::Users::MayChange,
            pre_releases: PreReleases::Refuse,
            availability: Availability::default(),
        },
        shared_state: None,
        backup: BackupPolicy {
            include_keys: false,
            include_files: Vec::new(),
            retention: Default::default(),
            dir: PathBuf::from("/nowhere"),
            s3: None,
            encrypt_to: Vec::new(),
            allows_plain: false,
            withheld_dir: Default::default(),
            declines_keys: false,
            keep: 1,
            verify: Verify::Hash,
        },
        certificates: None,
        auth: None,
        rollback_points: RollbackPoints { enabled: Toggle::Off, max_size: Bytes(0) },
    }
}

fn certificates(root: &Path) {
    let script = "cd \"$1\" && \
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 30 -subj /CN=ca \
            -addext basicConstraints=critical,CA:TRUE -keyout ca.key -out ca.crt && \
        openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=m1 -keyout server.key -out server.csr && \
        printf 'subjectAltName=DNS:m1.example,IP:127.0.0.1\\nextendedKeyUsage=serverAuth,clientAuth\\n' >ext && \
        openssl x509 -req -in server.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 30 -extfile ext -out server.crt";
    let output = Command::new("sh").args(["-c", script, "sh"]).arg(root).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

async fn looks_at(version: &str, way: Way) {
    let release = release(version);
    let lab = Lab::start(version, &release, way);
    let observation = lab.settled().await;
    check_round_trips(&lab, way).await;
    let expected: Version = version.parse().unwrap();
    let is_v3 = expected.minor().major() >= 3;
    for member in &observation.inventory.members {
        let host = member.host.known().unwrap();
        assert_eq!(host.notes, Vec::<String>::new());
        let facts = host.member.as_ref().unwrap();
        let home = lab.dir.path().canonicalize().unwrap().join(member.name.as_str());
        assert_eq!(facts.option("name").unwrap().value, member.name.as_str());
        assert_eq!(facts.data_dir.path, home.join("data").display().to_string());
        assert!(facts.data_dir.has_member && facts.data_dir.size.0 > 0);
        assert_eq!(facts.binary.version.as_ref(), Some(&expected));
        assert_eq!(facts.next_start, None);
        let process = host.processes.iter().find(|process| process.is_declared_member).unwrap();
        assert_eq!(process.exe_sha256, facts.binary.sha256);
        assert!(host.processes.len() >= 3);
        let etcd = member.etcd.known().unwrap();
        assert_eq!(etcd.server_version, expected);
        assert_eq!(etcd.members.len(), 3);
        assert_eq!(etcd.v3_keys, is_v3.then_some(0));
        assert_eq!(etcd.hash_kv.is_some(), expected.minor() >= "3.3".parse().unwrap());
        assert!(!etcd.auth_enabled.unwrap_or(false));
        match way {
            Way::ConfigFile => {
                assert!(matches!(facts.option("name").unwrap().source, OptionSource::ConfigFile { .. }));
            }
            Way::Tls => {
                let certificate = &facts.certificates[0];
                assert_eq!((certificate.problem.as_ref(), certificate.valid_now), (None, true));
                assert_eq!(
                    (certificate.dns_names[0].as_str(), certificate.ip_addresses[0].as_str()),
                    ("m1.example", "127.0.0.1")
                );
            }
            Way::Arguments => {}
        }
    }
    let mut lab = lab;
    check_file_cache(&mut lab, &observation).await;
    check_killed_member(lab, &observation).await;
}

/// One probe is enough. Only the certificates for the etcd connection need a second round trip.
async fn check_round_trips(lab: &Lab, way: Way) {
    let hosts = lab.hosts().await;
    let start = std::time::Instant::now();
    observe(&lab.cluster, &hosts, &lab.options()).await;
    println!("observed three local members in {:?}", start.elapsed());
    for host in hosts.values() {
        let round_trips = host.as_ref().unwrap().round_trips();
        assert_eq!(round_trips, if way == Way::Tls { 2 } else { 1 });
    }
}

/// The next observation uses the cache instead of reading the binaries again, except for one that was touched.
async fn check_file_cache(lab: &mut Lab, before: &Observation) {
    let version = before.inventory.members[0].etcd.known().unwrap().server_version.to_string();
    let kept = String::from_utf8(before.seen_files.text()).unwrap();
    assert!(kept.contains(&version) && !kept.contains("2.9.99"), "{kept}");
    // Put a false version into the cache, to show where each result comes from.
    lab.seen_files = FileCache::read(kept.replace(&version, "2.9.99").as_bytes());
    let touched = lab.dir.path().join("m1/etcd");
    Command::new("touch").args(["-c", "-d", "2020-01-02"]).arg(&touched).status().unwrap();
    let again = observe(&lab.cluster, &lab.hosts().await, &lab.options()).await;
    lab.seen_files = FileCache::default();
    for (earlier, now) in before.inventory.members.iter().zip(&again.inventory.members) {
        let binary = |view: &crate::facts::inventory::MemberView| {
            let host = view.host.known().unwrap();
            let process = host.processes.iter().find(|process| process.is_declared_member).unwrap();
            let file = host.member.as_ref().unwrap().binary.clone();
            (file.version.unwrap().to_string(), file.sha256, process.exe_sha256)
        };
        let (reported, sha256, runs) = binary(now);
        assert_eq!(reported, if now.name.as_str() == "m1" { version.as_str() } else { "2.9.99" }, "{}", now.name);
        assert_eq!((sha256, runs), (binary(earlier).1, binary(earlier).2));
    }
}

/// Kills one member. The others still respond, and the dead one is reported with a reason.
async fn check_killed_member(mut lab: Lab, before: &Observation) {
    let gone: MemberName = "m2".parse().unwrap();
    let mut process = lab.processes.remove(&gone).unwrap();
    process.kill().unwrap();
    process.wait().unwrap();
    let last_versions: BTreeMap<MemberName, Version> = before
        .inventory
        .members
        .iter()
        .map(|member| (member.name.clone(), member.etcd.known().unwrap().server_version.clone()))
        .collect();
    let options = QuickOptions {
        knowledge: &lab.knowledge,
        health: Toggle::Off,
        deadline: Duration::from_secs(2),
        last_versions: &last_versions,
    };
    for (name, observed) in quick(&before.clients, &options).await {
        assert_eq!(observed.known().is_some(), name != gone, "{name}: {observed:?}");
    }
    let observation = observe(&lab.cluster, &lab.hosts().await, &lab.options()).await;
    let view = observation.inventory.member(&gone).unwrap();
    assert_eq!(view.etcd.why(), Some("m2 is not running on its host"));
    let host = view.host.known().unwrap();
    assert_eq!(host.managed.as_ref().unwrap().pid, None);
    // A stopped member is known as well as a running one, from the arguments that it would be started with.
    let running = before.inventory.member(&gone).unwrap().host.known().unwrap();
    assert_eq!(host.member.as_ref().unwrap().options_sha256, running.member.as_ref().unwrap().options_sha256);
    // Its WAL identifies its cluster.
    let cluster = before.inventory.member(&gone).unwrap().etcd.known().unwrap().cluster_id;
    assert_eq!(host.member.as_ref().unwrap().data_dir.cluster_id, Some(cluster));
}

macro_rules! looks_at {
    ($($name:ident: $version:literal, $way:ident;)+) => {
        $(#[tokio::test(flavor = "multi_thread")]
        #[ignore = "needs etcd"]
        async fn $name() {
            looks_at($version, Way::$way).await;
        })+
    };
}

looks_at! {
    sees_a_cluster_of_2_1: "2.1.1", Arguments;
    sees_a_cluster_of_2_2: "2.2.5", Arguments;
    sees_a_cluster_of_3_1: "3.1.20", Arguments;
    sees_a_cluster_of_3_1_with_tls: "3.1.20", Tls;
    sees_a_cluster_of_3_2_with_a_config_file: "3.2.32", ConfigFile;
    sees_a_cluster_of_3_4: "3.4.23", Arguments;
    sees_a_cluster_of_3_6_with_tls: "3.6.14", Tls;
    sees_a_cluster_of_3_7: "3.7.1", ConfigFile;
}

#[tokio::test]
async fn unreachable_host_is_a_fact() {
    let knowledge = Knowledge::embedded().unwrap();
    let cluster = cluster("3.1.20", vec![member("m1")], Path::new("/nowhere"));
    let options = ObserveOptions {
        knowledge: &knowledge,
        seen_files: &FileCache::default(),
        now: Timestamp::EPOCH,
        nonce: "n".to_owned(),
        probe_deadline: Duration::from_secs(5),
        etcd_deadline: Duration::from_secs(1),
    };
    let hosts = BTreeMap::from([("m1".parse().unwrap(), Err("no route to host".to_owned()))]);
    let observation = observe(&cluster, &hosts, &options).await;
    assert_eq!(observation.inventory.taken_at, Timestamp::EPOCH);
    assert_eq!(observation.inventory.members[0].host.why(), Some("no route to host"));
    assert!(observation.clients.is_empty());
}
