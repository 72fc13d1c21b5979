//! Creating new clusters, and what blocks it.

use insta::assert_snapshot;

use super::builders::*;
use crate::facts::inventory::{
    CertificateFacts, DataDirFacts, Device, Elsewhere, FailureKind, ManagedProcess, MemberFacts, Observed, Unobserved,
};
use crate::plan::Creation;
use crate::plan::model::{Action, ClusterOp, Kind};
use crate::spec::model::Runtime;
use crate::units::Bytes;

#[test]
fn on_empty_hosts_by_systemd() {
    assert_snapshot!(empty_hosts("3.5.37").planned());
}

/// Quorate does not generate certificates, so missing ones are refused before any member is created.
#[test]
fn declared_certificates_must_exist_before_creation() {
    let with = |problem: Option<&str>| {
        empty_hosts("3.5.37").host("m2", |host| {
            let problem = problem.map(str::to_owned);
            host.certificates_without_member = vec![CertificateFacts { problem, ..certificate("cert-file", &[]) }];
        })
    };
    with(None).planned();
    assert_snapshot!(with(Some("it does not exist")).refused("certificate-readable"));
}

#[test]
fn on_empty_hosts_as_processes() {
    assert_snapshot!(empty_hosts("3.2.32").processes().planned());
}

#[test]
fn host_name_listens_on_all_addresses() {
    let named = empty_hosts("3.5.37").declared(|cluster| cluster.members[0].address = "db1.example".to_owned());
    let plan = named.plan().unwrap();
    let args = plan.steps().find_map(|step| match &step.action {
        Action::Cluster(ClusterOp::CreateMember(create)) if create.member.as_str() == "m1" => Some(create.args.clone()),
        _ => None,
    });
    let args = args.unwrap();
    assert!(args.contains(&"--listen-client-urls=http://0.0.0.0:2379".to_owned()), "{args:?}");
    assert!(args.contains(&"--listen-peer-urls=http://0.0.0.0:2380".to_owned()), "{args:?}");
    assert!(args.contains(&"--initial-advertise-peer-urls=http://db1.example:2380".to_owned()), "{args:?}");
}

#[test]
fn an_option_that_the_version_does_not_know() {
    let unknown = empty_hosts("3.5.37").setting("enable-v3demo", "true");
    assert_snapshot!(unknown.refused("option-removed"));
}

#[test]
fn an_option_with_a_value_that_etcd_refuses() {
    let refused = |option: &str, value: &str, rule: &str| empty_hosts("3.5.37").setting(option, value).refused(rule);
    let days = refused("auto-compaction-retention", "1d", "auto-compaction-retention-form");
    assert!(days.contains("`settings` declares auto-compaction-retention = \"1d\"") && days.contains("24h"), "{days}");
    refused("log-level", "warning", "log-level-known-3.5");
    let older = empty_hosts("3.2.32").setting("auto-compaction-retention", "1h");
    older.refused("auto-compaction-retention-whole");
    // The hint must not suggest a later replacement to a version that has neither option.
    let early = empty_hosts("3.4.45").setting("experimental-compact-hash-check-enabled", "true");
    assert!(early.refused("option-removed").contains("remove it until the cluster runs 3.5"));
    refused("election-timeout", "300", "election-timeout-fits-heartbeat");
    refused("heartbeat-interval", "300", "election-timeout-fits-heartbeat");
    refused("listen-metrics-urls", "http://metrics:2381", "listen-metrics-urls-are-ips");
    refused("logger", "capnslog", "logger-not-capnslog");
    let good = [("auto-compaction-retention", "72h"), ("log-level", "WARN"), ("tls-min-version", "TLS1.2")];
    let good = good.into_iter().fold(empty_hosts("3.5.37"), |hosts, (option, value)| hosts.setting(option, value));
    good.plan().unwrap();
}

/// etcd would silently ignore the certificates.
#[test]
fn certificates_with_http_urls() {
    let at = |scheme: &'static str| {
        empty_hosts("3.5.37").declared(move |cluster| {
            for (member, scheme) in cluster.members.iter_mut().zip([scheme, "", ""]) {
                member.client_url = (!scheme.is_empty()).then(|| format!("{scheme}://{}:2379", member.address));
            }
        })
    };
    let with = |hosts: Situation| hosts.setting("cert-file", "/pki/m.crt").setting("key-file", "/pki/m.key");
    at("http").plan().unwrap();
    let clear = with(at("http")).refused("certificates-fit-urls");
    assert!(clear.contains("has no effect with http://"), "{clear}");
    with(at("https")).plan().unwrap();
    at("https").refused("certificates-fit-urls");
}

/// The replacement has a different name and a different value.
#[test]
fn declared_option_with_a_replacement() {
    let refused = |option: &str, value: &str| empty_hosts("3.5.37").setting(option, value).refused("option-removed");
    assert!(refused("debug", "true").contains("declare log-level = \"debug\" instead"));
    assert!(refused("log-output", "stdout").contains("declare log-outputs = \"stdout\" instead"));
    assert!(refused("debug", "false").contains("remove it"));
    empty_hosts("3.5.37").setting("ca-file", "").plan().expect("an empty value counts as unset");
}

#[test]
fn existing_unit() {
    let unit = healthy("3.5.37").inventory.members[2].host.known().unwrap().unit.clone();
    assert_snapshot!(empty_hosts("3.5.37").host("m3", |host| host.unit = unit).refused("hosts-empty"));
}

#[test]
fn existing_data_directory() {
    let left = empty_hosts("3.5.37").host("m3", |host| host.data_without_member = Some(data_dir()));
    assert_snapshot!(left.refused("hosts-empty"));
}

/// The old member is stopped, and is not at any location that the spec names.
#[test]
fn an_old_member_is_elsewhere() {
    let elsewhere = Elsewhere {
        units: vec!["/etc/systemd/system/kv.service".to_owned()],
        data: vec!["/srv/kv".to_owned()],
        ..Elsewhere::default()
    };
    let old = empty_hosts("3.5.37").host("m3", |host| host.elsewhere = elsewhere.clone());
    assert_snapshot!(old.refused("hosts-empty"));
    let timed_out = Elsewhere { unfinished: true, ..Elsewhere::default() };
    let plan = empty_hosts("3.5.37").host("m3", |host| host.elsewhere = timed_out.clone()).plan().unwrap();
    assert!(plan.warnings.iter().any(|note| note.rule == "hosts-empty" && note.observed.contains("timed out")));
}

/// An existing binary at the new member's path is not overwritten, and is reported before anything is created.
#[test]
fn existing_binary_at_the_target_path() {
    let with_binary = |version: &str| {
        let mut binary = healthy(version).inventory.members[2].host.known().unwrap().member.clone().unwrap().binary;
        binary.path = "/usr/local/bin/etcd".to_owned();
        empty_hosts("3.5.37").host("m3", |host| host.binary_without_member = Some(binary.clone()))
    };
    assert_snapshot!(with_binary("3.4.23").refused("hosts-empty"));
    assert_eq!(with_binary("3.5.37").plan().unwrap().kind, Kind::Create);
}

#[test]
fn empty_data_directory_does_not_block() {
    let empty = DataDirFacts { has_member: false, ..data_dir() };
    let plan = empty_hosts("3.5.37").host("m3", |host| host.data_without_member = Some(empty)).plan().unwrap();
    assert_eq!(plan.kind, Kind::Create);
}

/// After a reboot, the mounted disk would hide the new data.
#[test]
fn the_disk_for_the_data_is_not_mounted() {
    let beside = DataDirFacts { has_member: false, unmounted: Some("/var/lib".to_owned()), ..data_dir() };
    let without = empty_hosts("3.5.37").host("m3", |host| host.data_without_member = Some(beside));
    assert_snapshot!(without.refused("data-disk-mounted"));
}

#[test]
fn no_space_for_the_first_wal_file() {
    let empty = |free| Some(DataDirFacts { has_member: false, free, device: Some(Device(0x803)), ..data_dir() });
    let with = |free| empty_hosts("3.5.37").host("m3", |host| host.data_without_member = empty(free));
    assert_snapshot!(with(Bytes::mebi(150)).refused("disk-data"));
    assert_eq!(with(Bytes::mebi(200)).plan().unwrap().kind, Kind::Create);
}

#[test]
fn existing_process() {
    let mut process = healthy("3.5.37").inventory.members[2].host.known().unwrap().processes[0].clone();
    process.is_declared_member = false;
    assert_snapshot!(empty_hosts("3.5.37").host("m3", |host| host.processes.push(process)).refused("hosts-empty"));
}

#[test]
fn a_host_is_unreachable() {
    assert_snapshot!(empty_hosts("3.5.37").unreachable("m3").refused("host-reachable"));
}

#[test]
fn adopt_on_empty_hosts() {
    let mut nothing = empty_hosts("3.5.37");
    nothing.cluster.runtime = healthy("3.5.37").cluster.runtime;
    assert_snapshot!(nothing.refused("nothing-to-adopt"));
}

/// Returns a cluster in which the named members were created but not started.
pub(super) fn created(members: &[&str], has_data: bool) -> Situation {
    let mut empty = empty_hosts("3.5.37");
    let plan = empty.plan().unwrap();
    // The state directory records the interrupted run.
    empty.creation = if has_data { Creation::NotKnown } else { Creation::CutOff };
    let running = healthy("3.5.37").inventory;
    let unit = healthy("3.5.37").inventory.members[0].host.known().unwrap().unit.clone();
    plan.steps().fold(empty, |created, step| match &step.action {
        Action::Cluster(ClusterOp::CreateMember(create)) if members.contains(&create.member.as_str()) => {
            created.host(create.member.as_str(), |host| {
                host.unit.clone_from(&unit);
                let template = running.member(&create.member).unwrap().host.known().unwrap();
                let mut facts: MemberFacts = template.member.clone().unwrap();
                facts.args.clone_from(&create.args);
                facts.data_dir.has_member = has_data;
                host.member = Some(facts);
            })
        }
        _ => created,
    })
}

#[test]
fn creation_interrupted_while_creating_members() {
    assert_snapshot!(created(&["m1"], false).planned());
}

#[test]
fn creation_interrupted_before_the_start() {
    assert_snapshot!(created(&NAMES, false).planned());
}

#[test]
fn corrected_creation_continues_while_systemd_retries_a_member() {
    let processes = healthy("3.5.37").inventory.members[0].host.known().unwrap().processes.clone();
    let between_attempts = created(&NAMES, false)
        .setting("snapshot-count", "5000")
        .unit("m1", |unit| "activating".clone_into(&mut unit.active_state));
    let during_attempt = between_attempts.clone().host("m1", |host| host.processes = processes);
    assert_eq!(during_attempt.plan().unwrap(), between_attempts.plan().unwrap());
    // A member that is active or has written data is not recreated.
    assert!(during_attempt.clone().unit("m1", |unit| "active".clone_into(&mut unit.active_state)).plan().is_err());
    assert!(during_attempt.facts("m1", |facts| facts.data_dir.has_member = true).plan().is_err());
}

#[test]
fn a_created_cluster_that_is_down_is_started_and_not_created() {
    let down = created(&NAMES, true);
    assert_ne!(down.plan().unwrap().kind, Kind::Create);
    assert_snapshot!(down.planned());
}

/// The spec has a typo in the directory, or was moved, and the intended cluster is serving on that port.
#[test]
fn port_of_a_new_member_is_in_use() {
    let taken = empty_hosts("3.5.37").host("m3", |host| host.listening.extend([22, 2379]));
    assert_snapshot!(taken.refused("ports-free"));
    let not_started = created(&NAMES, false).host("m2", |host| host.listening.extend([2380]));
    not_started.refused("ports-free");
    // A member with data is not new, so a port conflict is left for its start to report.
    assert!(created(&NAMES, true).host("m2", |host| host.listening.extend([2380])).plan().is_ok());
}

/// The hosts went down before or during a downgrade, and only running members can report its progress.
#[test]
fn stopped_cluster_above_the_declared_minor_is_started_unchanged() {
    let above = |declared: &str| {
        let newer = created(&NAMES, true).every_facts(|facts| facts.binary.version = Some(version("3.6.18")));
        newer.to(declared)
    };
    let plan = above("3.5.37").plan().unwrap();
    let actions: Vec<&Action> = plan.steps().map(|step| &step.action).collect();
    assert!(
        matches!(actions.as_slice(), [Action::Cluster(ClusterOp::StartTogether { members, .. })] if members.len() == 3),
        "{actions:?}"
    );
    assert_eq!((plan.kind, plan.summary.to), (Kind::Start, version("3.6.18")));
    assert!(plan.warnings.iter().any(|warning| warning.rule == "members-above"));
    assert_eq!(above("3.4.45").starts_first(&NAMES).summary.to, version("3.6.18"));
    let refusals = above("3.4.45").exiting_at_start().plan().unwrap_err();
    assert!(refusals.iter().any(|refusal| refusal.rule == "cluster-answers"), "{refusals:?}");
}

#[test]
fn stopped_cluster_with_two_minors_is_started_unchanged() {
    let newer: crate::units::Version = "3.6.18".parse().unwrap();
    let mixed = |situation: Situation| {
        situation.host("m1", |host| host.member.as_mut().unwrap().binary.version = Some(newer.clone()))
    };
    for declared in ["3.5.37", "3.6.18", "3.7.5"] {
        let plan = mixed(created(&NAMES, true)).to(declared).plan().unwrap();
        assert_eq!((plan.kind, plan.summary.to.to_string().as_str()), (Kind::Start, "3.5.37"), "{declared}");
    }
    assert_snapshot!(mixed(created(&NAMES, true)).to("3.6.18").planned());
    // No run leaves members on three minor versions.
    let oldest = "3.4.23".parse::<crate::units::Version>().unwrap();
    mixed(created(&NAMES, true))
        .host("m2", |host| host.member.as_mut().unwrap().binary.version = Some(oldest))
        .exiting_at_start()
        .refused("cluster-answers");
}

/// Several members started empty could form a new cluster in place of the old one.
#[test]
fn a_member_that_lost_its_data_while_all_are_down_is_not_started_empty() {
    let mut lost = created(&NAMES, true).host("m2", |host| {
        host.member.as_mut().unwrap().data_dir.has_member = false;
    });
    lost.starts_first(&["m1", "m3"]);
    assert_snapshot!(lost.clone().exiting_at_start().refused("member-found"));
    // A creation that was interrupted during the first start leaves the same state.
    lost.creation = Creation::CutOff;
    assert!(
        lost.plan()
            .unwrap()
            .steps()
            .any(|step| matches!(step.action, Action::Cluster(ClusterOp::StartTogether { .. })))
    );
    lost.creation = Creation::Started;
    lost.plan().unwrap();
    // No run has observed the cluster since, but the other members' data shows that it has served.
    lost.facts("m1", |facts| facts.data_dir.has_served = true).starts_first(&["m1", "m3"]);
}

/// An unmounted disk looks the same as one that never had data.
#[test]
fn a_cluster_that_has_served_is_not_created_again() {
    let with = |mut situation: Situation, creation| {
        situation.creation = creation;
        situation
    };
    for situation in [empty_hosts("3.5.37"), created(&NAMES, false)] {
        situation.plan().unwrap();
        with(situation.clone(), Creation::CutOff).plan().unwrap();
        with(situation.clone(), Creation::Started).refused("created-once");
        with(situation, Creation::Done).refused("created-once");
    }
    assert_snapshot!(with(created(&NAMES, false), Creation::Done).refused("created-once"));
    // The members exist with no record of their creation, so either the state or the data is lost.
    with(created(&NAMES, false), Creation::NotKnown).refused("created-once");
    with(created(&["m1"], false), Creation::NotKnown).refused("created-once");
    with(empty_hosts("3.5.37"), Creation::NotReadable).refused("created-once");
    // All members were renamed in the spec, and there is no state.
    let beside = |token: &str| {
        let others = vec![("old-1".to_owned(), token.to_owned()), ("old-2".to_owned(), token.to_owned())];
        empty_hosts("3.5.37").every_host(|host| host.beside.clone_from(&others))
    };
    assert!(beside("quorate-prod-20260101T000000").refused("created-once").contains("were the members renamed?"));
    for other in ["quorate-prod-b-20260101T000000", "quorate-product-20260101T000000", "etcd-cluster"] {
        beside(other).plan().unwrap();
    }
    // Without state, the rollback points show that the cluster has served.
    let completed = super::rollback::completed("3.1.20", "3.2.32").inventory;
    let points = &completed.members[0].host.known().unwrap().member.as_ref().unwrap().data_dir.rollback_points;
    assert!(!points.is_empty());
    created(&NAMES, false).facts("m2", |facts| facts.data_dir.rollback_points = points.clone()).refused("created-once");
}

#[test]
fn a_created_cluster_that_is_down_and_a_higher_version() {
    let down = created(&NAMES, true).to("3.6.18");
    assert_eq!(down.starts_first(&NAMES).summary.to, version("3.5.37"));
    assert_snapshot!(down.exiting_at_start().refused("cluster-answers"));
}

#[test]
fn absent_member_while_others_have_data() {
    let partial = created(&["m1", "m2"], true);
    partial.starts_first(&["m1", "m2"]);
    assert_snapshot!(partial.exiting_at_start().refused("member-found"));
}

#[test]
fn absent_member_while_another_is_unresponsive() {
    let process = healthy("3.5.37").inventory.members[0].host.known().unwrap().processes[0].clone();
    let mut running = created(&["m1"], true).host("m1", |host| host.processes.push(process));
    running.view("m1").etcd = Observed::Unknown { why: "http://10.0.0.11:2379: no response within 5s".to_owned() };
    assert!(running.plan().is_err());
}

#[test]
fn unresponsive_members_are_not_started_again() {
    let process = healthy("3.5.37").inventory.members[0].host.known().unwrap().processes[0].clone();
    let mut running = created(&NAMES, true).every_host(|host| host.processes.push(process.clone()));
    for view in &mut running.inventory.members {
        view.etcd = Observed::Unknown { why: "its certificate is not trusted".to_owned() };
    }
    assert_snapshot!(running.refused_by(&["member-answers"; 3]));
}

#[test]
fn existing_member_directory_blocks_a_process_member() {
    let mut taken = empty_hosts("3.2.32").processes();
    assert!(matches!(taken.cluster.runtime, Runtime::Process(_)));
    taken = taken.host("m3", |host| {
        host.managed = Some(ManagedProcess { dir: "/home/me/etcd/m3".to_owned(), pid: None });
    });
    assert_snapshot!(taken.refused("hosts-empty"));
}

/// Returns a new cluster in which m1 failed to start because its port was in use. The others have quorum.
fn one_never_served(client_urls: &[&str]) -> Situation {
    let plan = empty_hosts("3.5.37").plan().unwrap();
    let args = plan.steps().find_map(|step| match &step.action {
        Action::Cluster(ClusterOp::CreateMember(create)) if create.member.as_str() == "m1" => Some(create.args.clone()),
        _ => None,
    });
    let created = healthy("3.5.37").managed().down("m1").facts("m1", |facts| {
        facts.args = args.clone().unwrap();
        facts.data_dir.has_member = false;
    });
    created.every_etcd(|etcd| {
        let listed = etcd.members.iter_mut().find(|listed| listed.name == "m1").unwrap();
        listed.client_urls = client_urls.iter().map(|&url| url.to_owned()).collect();
        etcd.leader = Some(member_id(2));
    })
}

#[test]
fn a_created_member_that_never_served_is_started() {
    assert_snapshot!(one_never_served(&[]).planned());
}

#[test]
fn a_created_member_whose_port_is_still_taken_is_not_started() {
    one_never_served(&[]).host("m1", |host| host.listening.extend([2380])).refused("ports-free");
    assert!(one_never_served(&[]).host("m2", |host| host.listening.extend([2380])).plan().is_ok());
}

/// A new cluster reports etcd's minimum cluster version until all members have served. That is not an upgrade in
/// progress.
#[test]
fn new_cluster_with_an_unstarted_member_is_not_an_upgrade() {
    let text = one_never_served(&[]).every_etcd(|etcd| etcd.cluster_version = Some(version("3.0.0"))).planned();
    assert!(text.starts_with("Cluster prod: 3.5.37\n") && !text.contains("point of no return"), "{text}");
}

#[test]
fn a_created_member_that_did_serve_and_has_lost_its_data_is_not_started() {
    one_never_served(&["http://10.0.0.11:2379"]).refused("member-has-data");
}

/// They may be serving other clients, so a plan to start all members would wait in vain.
#[test]
fn members_that_cannot_be_queried_are_not_treated_as_down() {
    let mut situation = healthy("3.5.37").processes().down("m3");
    for member in ["m1", "m2"] {
        situation
            .view(member)
            .set_unobserved(Unobserved::not_asked(FailureKind::NotAsked, "its certificate cannot be read"));
    }
    let refusals = situation.plan().unwrap_err();
    assert_eq!(refusals.iter().filter(|refusal| refusal.rule == "member-asked").count(), 2, "{refusals:?}");
}
