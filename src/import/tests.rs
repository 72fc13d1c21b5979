//! Tests the steps from an observation to the next request, and to a valid spec.

use insta::assert_snapshot;
use proptest::prelude::*;

use super::text::quoted;
use super::*;
use crate::facts::inventory::{EtcdProcess, Launcher};
use crate::plan::tests::builders::*;
use crate::spec::model::{Cluster, Connection, Runtime};
use crate::spec::{Inputs, load};
use crate::units::{ClusterId, Hinted};

fn target(text: &str) -> Target {
    text.parse().unwrap()
}

fn request(targets: &[&str]) -> ImportRequest {
    ImportRequest {
        dials_directly: false,
        uses_master: false,
        cluster: "prod".parse().unwrap(),
        reach: Reach::Ssh {
            user: Some("deploy".to_owned()),
            become_sudo: BecomeSudo::Yes,
            config_file: None,
            identity_file: None,
        },
        run_by: RunBy::Unit("etcd.service".to_owned()),
        targets: targets.iter().map(|text| target(text)).collect(),
        release_url: None,
        etcd_user: None,
        certificates: Vec::new(),
    }
}

fn named() -> ImportRequest {
    request(&["m1=10.0.0.11", "m2=10.0.0.12", "m3=10.0.0.13"])
}

/// Returns the cluster that a spec declares.
#[track_caller]
fn declared(text: &str) -> Cluster {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("a.hcl"), text).unwrap();
    match load(dir.path(), &Inputs::default()) {
        Ok(mut loaded) => loaded.spec.clusters.remove(0),
        Err(errors) => panic!("{text}\n{errors:?}"),
    }
}

#[track_caller]
fn text(situation: &Situation, request: &ImportRequest) -> String {
    write_spec(request, &situation.inventory, &KNOWLEDGE).unwrap()
}

fn follow(request: &ImportRequest, inventory: &Inventory) -> Result<Option<ImportRequest>, Obstacles> {
    next_request(request, inventory, request.targets.len())
}

#[test]
fn hosts_use_ssh_syntax() {
    let whole = target("m1=deploy@10.0.0.11:2222");
    assert_eq!((whole.name.unwrap().as_str(), whole.destination.as_str()), ("m1", "10.0.0.11"));
    assert_eq!((whole.user.as_deref(), whole.port), (Some("deploy"), Some(2222)));
    assert_eq!(target("db-1.example").destination, "db-1.example");
    assert_eq!((target("[fd00::1]:22").destination.as_str(), target("[fd00::1]:22").port), ("fd00::1", Some(22)));
    assert_eq!((target("fd00::1").destination.as_str(), target("fd00::1").port), ("fd00::1", None));
    for invalid in
        ["", "=", "m1=", "-oProxyCommand=x", "m1=-x", "a@-x", "host:0", "host:x", "[::1", "a b", "$(x)", "m1=@h"]
    {
        assert!(invalid.parse::<Target>().is_err(), "{invalid}");
    }
}

#[test]
fn endpoint_url_names_its_host() {
    for (url, host) in [
        ("http://10.0.0.11:2379", "10.0.0.11"),
        ("https://db-1.example/", "db-1.example"),
        ("https://[fd00::1]:2379", "fd00::1"),
        ("http://[fd00::1]", "fd00::1"),
        ("m1=http://10.0.0.11:2379/", "10.0.0.11"),
    ] {
        let target = target(url);
        assert_eq!((target.destination.as_str(), target.port), (host, None), "{url}");
    }
    for invalid in ["http://", "http:///v2/keys", "http://10.0.0.11:2379/v2/keys", "https://:2379"] {
        assert!(invalid.parse::<Target>().is_err(), "{invalid}");
    }
    let port = "[fd00::1]:2379".parse::<Target>().unwrap_err().to_string();
    assert!(port.contains("is an etcd port") && port.ends_with("http://[fd00::1]:2379"), "{port}");
}

#[test]
fn every_member_uses_the_master_if_the_import_does() {
    let request = ImportRequest { uses_master: true, ..request(&["10.0.0.11", "m2=root@10.0.0.12:2222"]) };
    let cluster = declared(&draft(&request, "/tmp/state"));
    assert!(cluster.members.iter().all(|member| member.ssh().is_some_and(|ssh| ssh.uses_master)));
}

#[test]
fn draft_is_a_valid_spec_with_connections() {
    let cluster = declared(&draft(&request(&["10.0.0.11", "m2=root@10.0.0.12:2222"]), "/tmp/state"));
    let names: Vec<&str> = cluster.members.iter().map(|member| member.name.as_str()).collect();
    assert_eq!(names, ["host-1", "m2"]);
    let Connection::Ssh(ssh) = &cluster.members[1].connection else { panic!("{cluster:?}") };
    assert_eq!((ssh.user.as_deref(), ssh.port), (Some("root"), Some(2222)));
    let folder = ImportRequest {
        reach: Reach::Local,
        run_by: RunBy::Folder("/srv/x".to_owned()),
        targets: vec![Target::here(name("m1")), Target::here(name("m2"))],
        ..named()
    };
    assert_eq!(declared(&draft(&folder, "/tmp/state")).members.len(), 2);
}

#[test]
fn first_observation_discovers_names_and_other_members() {
    let mut one = healthy("3.5.33");
    one.inventory.members.truncate(1);
    one.inventory.members[0].name = name("host-1");
    let next = follow(&request(&["ops@10.0.0.11"]), &one.inventory).unwrap().unwrap();
    let named: Vec<_> = next
        .targets
        .iter()
        .map(|target| (target.name.clone().unwrap().to_string(), target.destination.as_str()))
        .collect();
    let wanted = [("m1", "10.0.0.11"), ("m2", "10.0.0.12"), ("m3", "10.0.0.13")];
    assert_eq!(named, wanted.map(|(name, host)| (name.to_owned(), host)));
    // They are reached in the same way as the first.
    assert!(next.targets.iter().all(|target| target.user.as_deref() == Some("ops")));
    assert_eq!(follow(&next, &healthy("3.5.33").inventory), Ok(None));
}

#[test]
fn the_unit_that_runs_an_etcd_is_found() {
    let elsewhere = healthy("3.5.33").every_host(|host| {
        host.member = None;
        host.processes[0].unit = Some("etcd-main.service".to_owned());
        host.processes[0].is_declared_member = false;
    });
    let next = follow(&named(), &elsewhere.inventory).unwrap().unwrap();
    assert_eq!(next.run_by, RunBy::Unit("etcd-main.service".to_owned()));
    let several = elsewhere.host("m2", |host| {
        let other = EtcdProcess { pid: 900, unit: Some("other.service".to_owned()), ..host.processes[0].clone() };
        host.processes.push(other);
    });
    let error = follow(&named(), &several.inventory).unwrap_err();
    assert!(error.to_string().contains("10.0.0.12: several etcd processes are running"), "{error}");
    assert!(error.to_string().contains("-unit=etcd-main.service or -unit=other.service"), "{error}");
}

#[test]
fn member_in_a_container_is_not_adopted() {
    let contained = healthy("3.5.33").every_host(|host| {
        host.member = None;
        let process = &mut host.processes[0];
        process.unit = None;
        process.in_container = true;
        process.is_declared_member = false;
    });
    let error = write_spec(&named(), &contained.inventory, &KNOWLEDGE).unwrap_err().with_fixes();
    assert!(error.contains("10.0.0.12: process 700 runs /usr/bin/etcd in a container"), "{error}");
    assert!(error.contains("\n  do: have a systemd unit, a Compose file"), "{error}");
}

/// No member runs, and m1 has stopped containers, each with its name and perhaps its Compose file.
fn with_stopped_containers(containers: &[(&str, Option<&str>)]) -> Situation {
    let launcher = |&(name, file): &(&str, Option<&str>)| Launcher {
        pid: None,
        unit: None,
        compose: file.map(|file| (file.to_owned(), name.to_owned())),
        name: name.to_owned(),
        published: Vec::new(),
    };
    let down = healthy("3.5.33").down("m1").down("m2").down("m3");
    down.every_host(|host| (host.member, host.unit) = (None, None))
        .host("m1", |host| host.launch.launchers = containers.iter().map(launcher).collect())
}

fn runtime_block(situation: &Situation) -> String {
    follow(&named(), &situation.inventory).unwrap().unwrap_or_else(named).run_by.spec_block()
}

#[test]
fn a_stopped_container_shows_what_starts_the_members() {
    assert!(runtime_block(&with_stopped_containers(&[("db", None)])).contains("name = \"db\""));
    let services = with_stopped_containers(&[("e2", Some("/srv/c.yml")), ("e1", Some("/srv/c.yml"))]);
    assert!(runtime_block(&services).contains("compose_file = \"/srv/c.yml\""));
    assert_eq!(follow(&named(), &services.inventory).unwrap().unwrap().targets[0].container.as_deref(), Some("e1"));
    let by_unit = with_stopped_containers(&[("", None)])
        .host("m1", |host| host.launch.launchers[0].unit = Some("etcd.service".to_owned()));
    assert_eq!(runtime_block(&by_unit), "  runtime \"container\" {\n    unit = \"etcd.service\"\n  }\n");
}

#[test]
fn a_stopped_container_that_may_be_a_leftover_is_not_adopted() {
    let several = with_stopped_containers(&[("backup", None), ("db", None)]);
    let error = follow(&named(), &several.inventory).unwrap_err();
    assert!(error.to_string().contains("any of backup, db could be the member"), "{error}");
    for mut other in [healthy("3.5.33"), healthy("3.5.33").down("m2")] {
        let mut situation = with_stopped_containers(&[("db", None)]);
        *situation.view("m2") = other.view("m2").clone();
        assert!(runtime_block(&situation).contains("runtime \"systemd\""));
    }
}

/// Each member runs under its own unit, and none of these units was observed. A template unit has an instance for any
/// name.
fn under_units(units: [&str; 3]) -> Situation {
    let mut situation = healthy("3.5.33");
    for (member, unit) in ["m1", "m2", "m3"].into_iter().zip(units) {
        situation = situation.host(member, |host| {
            if !unit.contains('@') {
                host.member = None;
            }
            host.processes[0].unit = Some(unit.to_owned());
            host.processes[0].is_declared_member = false;
        });
    }
    situation
}

/// Like [`under_units`], once the right units are observed.
fn observed_under_units(units: [&str; 3]) -> Situation {
    let mut situation = healthy("3.5.33");
    for (member, unit) in ["m1", "m2", "m3"].into_iter().zip(units) {
        situation = situation.host(member, |host| {
            host.processes[0].unit = Some(unit.to_owned());
            host.unit.as_mut().unwrap().name = unit.to_owned();
        });
    }
    situation
}

#[test]
fn members_with_different_units_each_declare_theirs() {
    for (units, default_unit) in [
        (["etcd-two.service", "etcd-a.service", "etcd-a.service"], "etcd-a.service"),
        (["etcd@m1.service", "etcd@m2.service", "etcd@m3.service"], "etcd@m1.service"),
    ] {
        let next = follow(&named(), &under_units(units).inventory).unwrap().unwrap();
        assert_eq!(next.run_by, RunBy::Unit(default_unit.to_owned()));
        let drafted = declared(&draft(&next, "/tmp/state"));
        let observed = observed_under_units(units);
        assert_eq!(follow(&next, &observed.inventory), Ok(None));
        let text = text(&observed, &next);
        let cluster = declared(&text);
        for (member, unit) in cluster.members.iter().zip(units) {
            assert_eq!(member.unit.as_deref(), Some(unit));
            for cluster in [&drafted, &cluster] {
                let Runtime::Systemd(systemd) = cluster.runtime_of(&member.name) else { panic!("{cluster:?}") };
                assert_eq!(systemd.unit, unit);
            }
        }
        assert!(Situation { cluster, ..observed }.plan().unwrap().is_empty());
        assert_snapshot!(format!("members_under_{}", default_unit.replace(['@', '.'], "_")), text);
    }
}

#[test]
fn hosts_of_different_clusters_are_refused() {
    let two = healthy("3.5.33").etcd("m3", |etcd| etcd.cluster_id = ClusterId(5));
    let error = follow(&named(), &two.inventory).unwrap_err().with_fixes();
    assert!(error.contains("10.0.0.11 and deploy@10.0.0.13 run members of different clusters"), "{error}");
}

/// The host was named only by its address. It is the member that the others list at that address, not an additional
/// one.
#[test]
fn unnamed_unreachable_host_is_not_an_extra_member() {
    let unreachable = healthy("3.5.33").unreachable("m3");
    let next = follow(&request(&["10.0.0.11", "10.0.0.12", "10.0.0.13"]), &unreachable.inventory).unwrap().unwrap();
    let names: Vec<&str> = next.targets.iter().map(|target| target.name.as_ref().unwrap().as_str()).collect();
    assert_eq!(names, ["m1", "m2", "m3"]);
    let text = write_spec(&next, &unreachable.inventory, &KNOWLEDGE).unwrap();
    assert!(text.contains("# Not checked: its host is unreachable.\n  member \"m3\""), "{text}");
}

/// As on Kubernetes hosts, where a separate etcd for events runs next to the main one.
#[test]
fn endpoint_selects_among_several_etcds_on_a_host() {
    let two = healthy("3.5.33").every_host(|host| {
        let mut events = host.processes[0].clone();
        events.pid = 900;
        events.unit = Some("etcd-events.service".to_owned());
        events.listen_client_urls = Some("https://10.0.0.11:2381, http://127.0.0.1:12379/".to_owned());
        events.is_declared_member = false;
        host.processes.push(events);
    });
    let run_by = |two: &Situation, port: &str| {
        let targets = ["11", "12", "13"].map(|host| format!("http://10.0.0.{host}{port}"));
        let next = follow(&request(&targets.each_ref().map(String::as_str)), &two.inventory).unwrap().unwrap();
        next.run_by
    };
    // The unit that was observed first serves a different port.
    let main = RunBy::Unit("etcd.service".to_owned());
    let events = RunBy::Unit("etcd-events.service".to_owned());
    assert_eq!([run_by(&two, ":2381"), run_by(&two, ":12379")], [events.clone(), events.clone()]);
    assert_eq!([run_by(&two, ":2379"), run_by(&two, "")], [main.clone(), main]);
    let elsewhere = two.every_host(|host| {
        host.member = None;
        host.processes[0].unit = Some("etcd-main.service".to_owned());
        host.processes[0].is_declared_member = false;
    });
    assert_eq!(run_by(&elsewhere, ":2381"), events);
    let error = follow(&named(), &elsewhere.inventory).unwrap_err();
    assert!(error.to_string().contains("-unit=etcd-events.service or -unit=etcd-main.service"), "{error}");
}

/// A plan for the imported spec finishes the upgrade.
#[test]
fn members_of_two_versions_are_in_the_middle_of_an_upgrade() {
    let mixed = healthy("3.1.20").runs("m1", "3.2.32");
    let text = write_spec(&named(), &mixed.inventory, &KNOWLEDGE).unwrap();
    assert!(text.contains("An upgrade is in progress: m1 runs 3.2.32, m2 runs 3.1.20, m3 runs 3.1.20."), "{text}");
    assert!(text.contains("version = \"3.2.32\" # the newest version that a member runs"), "{text}");
}

#[test]
fn a_spec_needs_one_member_that_can_be_observed() {
    let situation = healthy("3.5.33").unreachable("m1").unreachable("m2").unreachable("m3");
    let error = follow(&named(), &situation.inventory).unwrap_err();
    assert!(error.to_string().contains("no route to host"), "{error}");
    let elsewhere = ImportRequest { reach: Reach::Local, targets: vec![Target::unnamed_here()], ..named() };
    let mut one = healthy("3.5.33");
    one.inventory.members.truncate(1);
    assert!(follow(&elsewhere, &one.inventory).unwrap_err().with_fixes().contains("on another host"));
}

#[test]
fn stopped_and_unstarted_members_are_marked() {
    let broken = healthy("3.5.33").also_listed(|fourth| fourth.name.clear()).down("m3");
    assert_eq!(follow(&named(), &broken.inventory), Ok(None));
    let text = text(&broken, &named());
    assert_eq!(declared(&text).members.len(), 3);
    assert!(text.contains("# Not checked: it does not respond") && text.contains("but never started"), "{text}");
}

#[test]
fn a_stopped_member_leads_to_the_others_by_its_options() {
    let list = "m1=http://10.0.0.11:2380,old=http://10.0.0.19:2380,m2=http://10.0.0.12:2380";
    let mut situation = healthy("3.5.33").down("m1").option("m1", "name", "m1").option("m1", "initial-cluster", list);
    let names = |request: &ImportRequest| request.targets.iter().map(|it| it.label(0)).collect::<Vec<_>>();
    let alone = situation.inventory.only(|name| name.as_str() == "m1");
    let second = super::next_request(&request(&["10.0.0.11"]), &alone, 1).unwrap().unwrap();
    assert_eq!(names(&second), ["m1", "m2", "old"]);
    // m2 has the real list.
    situation = situation.unreachable("m3");
    let third = super::next_request(&second, &situation.inventory, 1).unwrap().unwrap();
    assert_eq!(names(&third), ["m1", "m2", "m3"]);
    let recycled = situation.facts("m1", |facts| facts.data_dir.cluster_id = Some(ClusterId(5)));
    assert!(super::next_request(&second, &recycled.inventory, 1).is_err());
}

#[test]
fn a_spec_of_a_cluster_with_plain_flags() {
    let situation = healthy("3.5.33")
        .option("m1", "quota-backend-bytes", "8589934592")
        .option("m2", "quota-backend-bytes", "8589934592")
        .option("m3", "quota-backend-bytes", "8589934592")
        .option("m1", "heartbeat-interval", "200");
    let text = text(&situation, &named());
    assert_snapshot!(text);
    let cluster = declared(&text);
    assert_eq!(cluster.settings.len(), 1);
    // A plan for the imported spec, on the same observation, is empty.
    let again = Situation { cluster, ..situation };
    assert!(again.plan().unwrap().is_empty());
}

#[test]
fn a_spec_of_a_cluster_with_tls_by_other_names() {
    let mut situation = healthy("3.2.32").every_etcd(|etcd| {
        for listed in &mut etcd.members {
            listed.peer_urls = vec![format!("https://{}.internal:12380", listed.name)];
            listed.client_urls = vec![format!("https://{}.internal:2379", listed.name)];
        }
    });
    situation = situation.every_facts(|facts| {
        facts.certificates = vec![certificate("cert-file", &["10.0.0.11"])];
        facts.config_file = Some("/etc/etcd/etcd.yml".to_owned());
    });
    let text = text(&situation, &request(&["m1=10.0.0.11", "m2=root@10.0.0.12:2222", "m3=10.0.0.13"]));
    assert_snapshot!(text);
    let cluster = declared(&text);
    assert_eq!(cluster.members[0].client_url.as_deref(), Some("https://m1.internal:2379"));
    let Connection::Ssh(ssh) = &cluster.members[1].connection else { panic!("{cluster:?}") };
    assert_eq!((ssh.destination.as_str(), ssh.user.as_deref(), ssh.port), ("10.0.0.12", Some("root"), Some(2222)));
}

#[test]
fn load_balancer_is_not_a_member_address() {
    let situation = healthy("3.2.32").every_etcd(|etcd| {
        for listed in &mut etcd.members {
            listed.client_urls = vec!["https://etcd.example.com:2379".to_owned()];
        }
    });
    let text = text(&situation, &request(&["m1=10.0.0.11", "m2=10.0.0.12", "m3=10.0.0.13"]));
    assert!(declared(&text).members.iter().all(|member| member.client_url.is_none()), "{text}");
}

/// Text from a host is never interpreted as HCL in the spec.
#[test]
fn hostile_values_stay_values() {
    let hostile = "x\" }\n${file(\"/etc/passwd\")} %{ if true }\\";
    let situation = healthy("3.5.33").every_facts(|facts| {
        facts.data_dir.path = "/var/lib/${etcd}\"".to_owned();
        facts.binary.path = format!("/usr/bin/{hostile}\u{202e}");
        facts.options.push(argument("peer-cert-allowed-cn", "%{ if true }${x}\"\\"));
        facts.options.push(argument("not-an-option", hostile));
    });
    let cluster = declared(&text(&situation, &named()));
    assert_eq!(cluster.settings["peer-cert-allowed-cn"], "%{ if true }${x}\"\\");
    assert_eq!(cluster.settings.len(), 1);
    assert_eq!(cluster.members[0].data_dir.as_deref(), Some("/var/lib/${etcd}\""));
}

/// Every 3.4 that was configured from a list of all options sets `debug`, which 3.5 does not know.
#[test]
fn a_default_that_a_later_version_does_not_know_is_not_declared() {
    let mut situation = healthy("3.4.23");
    for member in ["m1", "m2", "m3"] {
        let options = [argument("debug", "false"), argument("snapshot-count", "100000")];
        situation = situation.facts(member, |facts| facts.options.extend(options));
    }
    let settings = declared(&text(&situation, &named())).settings;
    assert_eq!(settings.into_keys().collect::<Vec<_>>(), ["snapshot-count"]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn quoted_text_round_trips(text in "[ -~äé]{0,20}[$%]?[{]?[ -~]{0,20}") {
        // The spec refuses a value that looks like an unexpanded shell variable.
        prop_assume!(!text.strip_prefix('$').is_some_and(|rest| rest.starts_with(char::is_uppercase)));
        let member = "member \"m1\" { address = \"10.0.0.11\" }";
        let settings = format!("settings = {{ log-level = {} }}", quoted(&text));
        let cluster = declared(&format!("cluster \"prod\" {{\n  version = \"3.5.33\"\n  {settings}\n  {member}\n}}\n"));
        prop_assert_eq!(&cluster.settings["log-level"], &text);
    }
}

/// Members that quorate started over SSH as plain processes under `/srv/e`. systemd may assign them to sshd's unit.
fn plain_processes() -> Situation {
    healthy("3.5.33").every_host(|host| {
        host.member = None;
        host.unit = None;
        let process = &mut host.processes[0];
        let home = format!("/srv/e/{}", process.name.as_ref().unwrap());
        process.exe = format!("{home}/etcd");
        process.data_dir = Some(format!("{home}/data"));
        process.unit = Some("ssh.service".to_owned());
        process.is_declared_member = false;
    })
}

#[test]
fn plain_processes_are_found_by_their_directory() {
    let next =
        follow(&request(&["10.0.0.11", "own=10.0.0.12", "10.0.0.13"]), &plain_processes().inventory).unwrap().unwrap();
    assert_eq!(next.run_by, RunBy::Folder("/srv/e".to_owned()));
    let names: Vec<&str> = next.targets.iter().map(|target| target.name.as_ref().unwrap().as_str()).collect();
    assert_eq!(names, ["m1", "own", "m3"]);
    let mixed = plain_processes().host("m3", |host| {
        host.processes[0].data_dir = Some("/data".to_owned());
        host.processes[0].unit = Some("etcd-main.service".to_owned());
    });
    let error = follow(&named(), &mixed.inventory).unwrap_err();
    assert!(error.to_string().contains("-process=/srv/e or -unit=etcd-main.service"), "{error}");
}

#[test]
fn process_started_by_hand_is_reported_and_not_attributed_to_sshd() {
    for unit in [None, Some("ssh.service"), Some("user@1000.service")] {
        let by_hand = plain_processes().every_host(|host| {
            host.processes[0].exe = "/usr/bin/etcd".to_owned();
            host.processes[0].unit = unit.map(str::to_owned);
        });
        let error = write_spec(&named(), &by_hand.inventory, &KNOWLEDGE).unwrap_err().with_fixes();
        assert!(error.contains("process 700 runs /usr/bin/etcd, but has no dedicated systemd unit"), "{error}");
    }
}

#[test]
fn members_on_one_machine_are_reached_as_the_first_is() {
    let mut one = healthy("3.5.33").every_etcd(|etcd| {
        for (listed, port) in etcd.members.iter_mut().zip(["12380", "22380", "32380"]) {
            listed.peer_urls = vec![format!("http://127.0.0.1:{port}")];
            listed.client_urls = vec![format!("http://127.0.0.1:{}", port.replace("80", "79"))];
        }
    });
    for member in ["m1", "m2", "m3"] {
        one = one.facts(member, |facts| facts.data_dir.path = format!("/srv/e/{member}/data"));
    }
    let whole = one.inventory.clone();
    one.inventory.members.truncate(1);
    let folder = ImportRequest { run_by: RunBy::Folder("/srv/e".to_owned()), ..request(&["m1=ops@test-box:2222"]) };
    let next = follow(&folder, &one.inventory).unwrap().unwrap();
    assert!(
        next.targets.iter().all(|target| target.destination == "test-box" && target.port == Some(2222)),
        "{next:?}"
    );
    assert_eq!(declared(&draft(&next, "/tmp/state")).members.len(), 3);
    let text = write_spec(&next, &whole, &KNOWLEDGE).unwrap();
    assert_snapshot!(text);
    assert_eq!(declared(&text).members.len(), 3);
}

#[test]
fn client_block_follows_the_command_line() {
    let certificates = vec![("cert", "/pki/client.crt".to_owned()), ("key", "/pki/client.key".to_owned())];
    let request = ImportRequest { certificates, etcd_user: Some("root".to_owned()), ..named() };
    let block = "  client {\n    cert = \"/pki/client.crt\"\n    key = \"/pki/client.key\"\n    user = \"root\"\n    password = var.etcd_password\n  }\n";
    assert_eq!(super::text::client(&request), block);
}

/// Options from etcd's sample configuration and from common installers.
const COMMON_OPTIONS: &str = "--enable-v2=true --proxy-failure-wait=1000 --discovery-fallback=proxy --logger=capnslog \
                              --log-output=stderr --experimental-initial-corrupt-check=true --snapshot-count=5000";

#[test]
fn raising_the_version_and_allowing_rewrites_is_enough() {
    let found = healthy("3.4.45").v2_data(0, crate::units::Bytes(1)).started_with(COMMON_OPTIONS);
    let text = text(&found, &named());
    let cluster = declared(&text);
    assert_eq!(cluster.settings.keys().collect::<Vec<_>>(), ["snapshot-count"]);
    assert!(text.contains("#   discovery-fallback, enable-v2, "), "{text}");
    let imported = Situation { cluster, ..found };
    assert!(imported.plan().unwrap().is_empty());
    let plan = imported.with_rewrites().to("3.7.1").by(&["3.5.37", "3.6.18"]).plan().unwrap();
    assert_eq!(plan.later.last().unwrap().to.to_string(), "3.7.1");
}

fn without_root(situation: Situation) -> Situation {
    situation
        .every_host(|host| (host.unprivileged, host.store_read_only) = (true, true))
        .every_facts(|facts| facts.environment_unread = true)
}

#[test]
fn what_the_account_could_not_read_is_omitted() {
    let source = crate::facts::inventory::OptionSource::Environment;
    let mut found = healthy("3.5.33").started_with("--max-txn-ops=256");
    for member in ["m1", "m2", "m3"] {
        found = found.option_from(member, "snapshot-count", "5000", source.clone());
    }
    let found = found.facts("m2", |facts| facts.options.retain(|option| option.name != "data-dir"));
    let found = found.option("m3", "data-dir", "relative");
    assert_eq!(missing_permissions(&found.inventory), None);

    let found = without_root(found);
    let text = text(&found, &named());
    let cluster = declared(&text);
    assert_eq!(cluster.settings.keys().collect::<Vec<_>>(), ["max-txn-ops"]);
    let data_dirs: Vec<_> = cluster.members.iter().map(|member| member.data_dir.as_deref()).collect();
    assert_eq!(data_dirs, [Some("/var/lib/etcd"), None, None]);
    assert!(!text.contains("store_dir"), "{text}");
    assert!(missing_permissions(&found.inventory).unwrap().contains("become = \"sudo\""));
}

#[test]
fn a_store_that_root_cannot_write_to_is_moved() {
    let found = healthy("3.5.33").every_host(|host| host.store_read_only = true);
    assert_eq!(declared(&text(&found, &named())).runtime.store(), "/opt/quorate");
}

#[test]
fn hints_name_only_import_options_that_were_not_given() {
    let error = |found: &Situation, request: &ImportRequest| {
        write_spec(request, &found.inventory, &KNOWLEDGE).unwrap_err().with_fixes()
    };
    let denied = "user name is empty".to_owned();
    let with_auth = healthy("3.5.33").every_etcd(|etcd| {
        etcd.denied = Some(denied.clone());
        etcd.denied_hints = vec!["set `user` in the `client` block".into()];
    });
    let advice = error(&with_auth, &named());
    assert!(advice.contains("-etcd-user=root") && !advice.contains("`client` block"), "{advice}");
    let advice = error(&with_auth, &ImportRequest { etcd_user: Some("ann".to_owned()), ..named() });
    assert!(advice.contains("\"ann\" exists") && !advice.contains("-etcd-user"), "{advice}");

    let unreadable = healthy("3.5.33").every_host(|host| {
        host.member = None;
        host.notes.push("the config file /etc/etcd.yml cannot be read".to_owned());
    });
    let advice = error(&unreadable, &named());
    assert!(advice.contains("/etc/etcd.yml cannot be read") && !advice.contains("-sudo"), "{advice}");
    let unreadable = without_root(unreadable);
    assert!(error(&unreadable, &named()).ends_with("import again with -sudo, or log in as root"));
    assert!(error(&unreadable, &ImportRequest { reach: Reach::Local, ..named() }).ends_with("run the import as root"));

    // /proc is mounted with hidepid.
    let hidden = without_root(healthy("3.5.33").down("m1").unit("m1", |unit| unit.active_state = "active".to_owned()));
    let advice = error(&hidden, &named());
    assert!(advice.contains("-sudo") && !advice.contains("systemctl start"), "{advice}");
}
