//! Adding, removing and replacing members.

use super::builders::*;
use crate::facts::inventory::{Device, IllHealth, Observed, OptionFact};
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::formats::options::Sources;
use crate::plan::changes::membership;
use crate::plan::model::{Action, ClusterOp, Gate, MembershipChange, Plan, Refusal, TurnOp};
use crate::plan::preconditions::needs::{Gathered, NoPlan};
use crate::plan::{Held, Input};
use crate::spec::model::HoldPoint;
use crate::units::{Bytes, option_variable};
use crate::view::{Style, plan_text};

impl Situation {
    /// Takes the member out of the member list, and off its host.
    pub(super) fn not_created(self, member: &str) -> Self {
        self.unlisted(member).off_its_host(member)
    }

    pub(super) fn off_its_host(self, member: &str) -> Self {
        let mut situation = self.host(member, |host| {
            host.member = None;
            host.unit = None;
            host.processes.clear();
        });
        situation.view(member).etcd = Observed::Unknown { why: "nothing listens".to_owned() };
        situation
    }

    pub(super) fn unlisted(self, member: &str) -> Self {
        self.every_etcd(|etcd| etcd.members.retain(|listed| listed.name != member))
    }

    pub(crate) fn absent(self, member: &str) -> Self {
        self.declared(|cluster| {
            let index = cluster.members.iter().position(|declared| declared.name.as_str() == member).unwrap();
            cluster.absent.push(cluster.members.remove(index));
        })
    }

    fn membership(&self, replace: &[&str]) -> Option<Result<Plan, Vec<Refusal>>> {
        self.membership_after(None, replace)
    }

    fn membership_after(&self, held: Option<&Held>, replace: &[&str]) -> Option<Result<Plan, Vec<Refusal>>> {
        let replace: Vec<_> = replace.iter().map(|member| name(member)).collect();
        let decide = |input: &Input<'_>, gathered: &Gathered| membership::decide(input, &replace, gathered);
        match self.gathering(held, Default::default(), decide).0 {
            Ok(changed) => changed.map(|changed| Ok(changed.plan)),
            Err(NoPlan::Refused(refusals)) => Some(Err(refusals)),
            Err(NoPlan::Needs(needs)) => panic!("{needs:?} cannot be met"),
        }
    }

    #[track_caller]
    fn changed(&self, replace: &[&str]) -> Plan {
        self.membership(replace).expect("a membership change").unwrap()
    }

    #[track_caller]
    pub(super) fn rules_against(&self, replace: &[&str]) -> Vec<String> {
        self.membership(replace).unwrap().unwrap_err().into_iter().map(|refusal| refusal.rule.to_string()).collect()
    }
}

/// The steps that change something, and the backup.
pub(super) fn outline(plan: &Plan) -> String {
    let steps = plan.steps().filter_map(|step| match &step.action {
        Action::Cluster(ClusterOp::Backup(backup)) => Some(format!("backup {}", backup.member)),
        Action::Cluster(ClusterOp::CreateMember(create)) => Some(format!("create {}", create.member)),
        Action::Membership(action) => match action.change {
            MembershipChange::CheckPeers { .. } | MembershipChange::SetInitialCluster(_) => None,
            MembershipChange::Trial(_) => None,
            MembershipChange::Hold => Some("pause".to_owned()),
            MembershipChange::Suspend(_) => Some(format!("stop {}", action.member)),
            MembershipChange::MoveBack { .. } => Some(format!("move back {}", action.member)),
            MembershipChange::DisarmCorrupt { .. } => Some("disarm".to_owned()),
            MembershipChange::BackUpData => Some(format!("back up {}", action.member)),
            MembershipChange::CopyAside { .. } => Some(format!("copy {}", action.member)),
            MembershipChange::ForceNewCluster { .. } => Some(format!("force {}", action.member)),
            MembershipChange::Remove { .. } => Some(format!("remove {}", action.member)),
            MembershipChange::Retire(_) => Some(format!("retire {}", action.member)),
            MembershipChange::Certify(_) => Some(format!("certify {}", action.member)),
            MembershipChange::SetUrls(_) => Some(format!("set URLs {}", action.member)),
            MembershipChange::UpdatePeerUrls { .. } => Some(format!("update {}", action.member)),
            MembershipChange::Join(_) => Some(format!("join {}", action.member)),
        },
        _ => None,
    });
    steps.collect::<Vec<_>>().join(", ")
}

fn argument_of(plan: &Plan, member: &str, option: &str) -> String {
    let args = &plan.creation_of(&name(member)).unwrap().args;
    args.iter().find_map(|arg| arg.strip_prefix(&format!("--{option}="))).unwrap().to_owned()
}

pub(super) fn warns(plan: &Plan, rule: &str) -> bool {
    plan.warnings.iter().any(|warning| warning.rule == rule)
}

#[test]
fn an_unchanged_membership_is_left_to_the_regular_planner() {
    assert!(healthy("3.5.37").down("m3").membership(&[]).is_none());
    assert!(with_members("3.5.37", 4).not_created("m4").absent("m4").membership(&[]).is_none());
}

#[test]
fn each_new_member_lists_only_those_that_joined_before_it() {
    let plan = with_members("3.5.37", 5).managed().not_created("m4").not_created("m5").changed(&[]);
    assert_eq!(outline(&plan), "backup m2, create m4, join m4, create m5, join m5");
    assert_eq!(argument_of(&plan, "m4", "initial-cluster").split(',').count(), 4);
    assert_eq!(argument_of(&plan, "m5", "initial-cluster").split(',').count(), 5);
    assert_eq!(argument_of(&plan, "m5", "initial-cluster-state"), "existing");
    assert!(!warns(&plan, "odd-voters"));
}

#[test]
fn a_new_member_of_an_adopted_cluster_is_derived_from_the_others() {
    let plan = with_members("3.5.37", 4)
        .option("m1", "listen-metrics-urls", "http://10.0.0.11:2381,http://10.0.0.111:2381")
        .option("m1", "log-outputs", "/var/log/m1.log")
        .option("m1", "auth-token", "jwt,pub-key=/etc/m1.pub")
        .option("m2", "auth-token", "jwt,pub-key=/etc/m1.pub")
        .not_created("m4")
        .changed(&[]);
    assert_eq!(argument_of(&plan, "m4", "listen-metrics-urls"), "http://10.0.0.14:2381,http://10.0.0.111:2381");
    assert_eq!(argument_of(&plan, "m4", "log-outputs"), "/var/log/m4.log");
    assert_eq!(argument_of(&plan, "m4", "auth-token"), "jwt,pub-key=/etc/m1.pub");
    assert!(warns(&plan, "odd-voters"));
}

#[test]
fn declared_paths_of_a_new_container_are_checked_on_its_host() {
    use crate::facts::inventory::{ContainerFacts, Engine, Mount};
    let container = ContainerFacts {
        engine: Engine::Docker,
        image: "a/etcd:3.5.37".to_owned(),
        file_kind: crate::facts::settings::SettingsKind::ContainerUnit,
        mounts: vec![Mount { inner: "/certs".to_owned(), host: "/etc/ssl/etcd".to_owned() }],
        name: None,
        ports: None,
        project: None,
        env_file: None,
    };
    let Situation { cluster, inventory, .. } = with_members("3.5.37", 4)
        .every_facts(|facts| facts.container = Some(container.clone()))
        .setting("cert-file", "/certs/server.crt")
        .not_created("m4");
    let derived =
        crate::plan::changes::membership::derived_cluster(&cluster, &inventory, &cluster.members[3], &KNOWLEDGE);
    assert_eq!(derived.unwrap().settings["cert-file"], "/etc/ssl/etcd/server.crt");
}

#[test]
fn dead_members_leave_first_and_the_leader_last() {
    let situation =
        with_members("3.5.37", 6).not_created("m6").absent("m2").absent("m3").absent("m5").unreachable("m5");
    let plan = situation.changed(&[]);
    assert_eq!(outline(&plan), "backup m1, remove m5, create m6, join m6, remove m3, retire m3, remove m2, retire m2");
    assert!(warns(&plan, "member-retired"));
    let text = unwrapped(&plan_text(&plan, Style::plain(100)));
    assert!(text.contains("Plan: 1 member to add, 3 members to remove."), "{text}");
}

#[test]
fn a_removal_waits_for_all_other_voters() {
    let plan = healthy("3.5.37").absent("m3").changed(&[]);
    let removal = plan.steps().find(|step| matches!(step.action, Action::Membership(_))).unwrap();
    let [Gate::Voters { members, peer_urls, .. }] = removal.before.as_slice() else { panic!("{removal:?}") };
    assert_eq!((members.as_slice(), peer_urls.len()), ([name("m1"), name("m2")].as_slice(), 3));
}

#[test]
fn a_replacement_is_finished_by_the_same_command() {
    let plan = healthy("3.5.37").managed().down("m3").changed(&["m3"]);
    assert_eq!(outline(&plan), "backup m2, remove m3, retire m3, create m3, join m3");
    let (applied, _) = healthy("3.5.37").managed().down("m3").apply(&["m3"]);
    assert_eq!(applied.unwrap().finishing_arguments(), ["apply", "-replace=m3"]);
}

#[test]
fn a_half_added_member_is_rebuilt_only_after_an_interrupted_run() {
    let learner = healthy("3.5.37").managed().every_etcd(|etcd| etcd.members[2].is_learner = true);
    assert!(learner.membership(&[]).is_none());
    assert_eq!(outline(&learner.interrupted().changed(&[])), "backup m2, remove m3, retire m3, create m3, join m3");
    let removed = healthy("3.5.37").managed().down("m3").unlisted("m3");
    assert!(removed.membership(&[]).is_none());
    assert_eq!(outline(&removed.interrupted().changed(&[])), "backup m2, retire m3, create m3, join m3");
}

#[test]
fn a_member_that_never_started_is_found_by_its_declared_url() {
    let half_added = || {
        let situation = with_members("3.5.37", 4).not_created("m4");
        let url = situation.cluster.peer_url(&situation.cluster.members[3]);
        situation.every_etcd(|etcd| {
            etcd.members.push(crate::facts::inventory::ListedMember {
                id: crate::units::MemberId(u64::MAX),
                name: String::new(),
                peer_urls: vec![url.clone()],
                client_urls: Vec::new(),
                is_learner: true,
            });
        })
    };
    assert_eq!(outline(&half_added().interrupted().changed(&[])), "backup m2, remove m4, create m4, join m4");
    assert_eq!(outline(&half_added().absent("m4").unreachable("m4").changed(&[])), "backup m2, remove m4");
}

#[test]
fn an_adopted_member_without_data_is_still_disabled() {
    let emptied = || healthy("3.5.37").down("m3").facts("m3", |facts| facts.data_dir.has_member = false).absent("m3");
    assert_eq!(outline(&emptied().changed(&[])), "backup m2, remove m3, retire m3");
    let disabled = emptied().unlisted("m3").unit("m3", |unit| unit.file_state = "disabled".to_owned());
    assert!(disabled.membership(&[]).is_none());
}

#[test]
fn a_stopped_member_of_two_is_started_without_allow_downtime() {
    let plan = with_members("3.5.37", 2).down("m1").without_leader().plan().unwrap();
    assert!(plan.steps().any(|step| matches!(step.action, Action::Cluster(ClusterOp::StartTogether { .. }))));
}

#[test]
fn a_host_that_now_serves_another_cluster_is_left_alone() {
    let situation = with_members("3.5.37", 4).in_other_cluster("m4");
    assert!(situation.rules_against(&["m4"]).contains(&"one-cluster".to_owned()));
    assert_eq!(outline(&situation.absent("m4").changed(&[])), "backup m2, remove m4");
}

#[test]
fn members_change_before_the_version() {
    let situation = with_members("3.4.45", 4).not_created("m4").absent("m1").to("3.5.37");
    let plan =
        Situation { releases: vec![pin("3.4.45", "amd64"), pin("3.5.37", "amd64")], ..situation }.apply(&[]).0.unwrap();
    assert_eq!(plan.creation_of(&name("m4")).unwrap().version, version("3.4.45"));
    let upgraded = plan.later[0].rung.steps.iter().filter_map(|step| match &step.action {
        Action::Member(action) => Some(action.member.as_str()),
        _ => None,
    });
    assert_eq!(upgraded.collect::<Vec<_>>(), ["m3", "m4", "m2"]);
    assert_eq!(*plan.goal(), version("3.5.37"));
}

#[test]
fn a_leader_that_cannot_be_queried_is_removed_with_an_election() {
    let plan = healthy("3.5.37").managed().unreachable("m2").absent("m2").changed(&[]);
    assert!(outline(&plan).ends_with("remove m2"), "{}", outline(&plan));
    assert!(plan.warnings.iter().any(|warning| warning.observed.contains("Writes wait for an election")));
}

#[test]
fn unsafe_changes_are_refused() {
    let managed = |release| healthy(release).managed();
    assert_eq!(managed("3.5.37").down("m1").down("m3").rules_against(&["m3"]), ["membership-quorum"]);
    assert_eq!(managed("3.5.37").rules_against(&["m1", "m2", "m3"]), ["membership-quorum"]);
    assert_eq!(managed("3.5.37").down("m1").absent("m3").rules_against(&[]), ["members-healthy"]);
    assert_eq!(managed("3.5.37").unreachable("m3").rules_against(&["m3"]), ["host-reachable"]);
    assert_eq!(managed("3.5.37").rules_against(&["m9"]), ["member-declared"]);
    assert_eq!(managed("2.3.8").absent("m3").rules_against(&[]), ["membership-supported"]);
    assert_eq!(managed("3.2.32").not_created("m1").not_created("m3").rules_against(&[]), ["membership-supported"]);
}

#[test]
fn a_member_that_waits_for_an_absent_voter_names_it() {
    let waiting = |situation: Situation| {
        let mut situation = situation.absent("m1");
        situation.view("m2").etcd = Observed::Unknown { why: "nothing listens".to_owned() };
        situation
    };
    let refusals = waiting(with_members("3.4.45", 2).down("m1")).membership(&[]).unwrap().unwrap_err();
    let [refusal] = refusals.as_slice() else { panic!("{refusals:?}") };
    assert_eq!(refusal.rule, "membership-quorum");
    assert!(refusal.joined_fix().to_string().starts_with("start m1 on its host"), "{}", refusal.joined_fix());
    // The regular planner starts declared members.
    assert!(waiting(healthy("3.4.45").down("m1").down("m3")).membership(&[]).is_none());
    assert!(with_members("3.4.45", 2).down("m1").down("m2").absent("m1").membership(&[]).is_none());
}

const PACKAGED_UNIT: &str = "[Service]\nEnvironment=ETCD_NAME=%H\nEnvironmentFile=-/etc/default/%H\n\
                             ExecStartPre=/usr/lib/etcd/check\nExecStart=/usr/bin/etcd $DAEMON_ARGS\n";

/// Three members with a packaged unit and an environment file each, and an empty host for m4.
fn packaged() -> Situation {
    (1..=3).fold(with_members("3.5.37", 4).not_created("m4"), |situation, number| {
        let member = format!("m{number}");
        let ip = address(number);
        let variables = format!(
            "# {member} at {ip}\n# set up like m1\nETCD_DATA_DIR=/var/lib/etcd\nETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380\n\
             ETCD_ADVERTISE_CLIENT_URLS=http://{ip}:2379\nETCD_INITIAL_CLUSTER_STATE=new\n"
        );
        let assigned = variables.lines().filter_map(|line| line.split_once('=')).chain([("ETCD_NAME", member.as_str())]);
        let environment = assigned.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let file = |path: &str, kind, text: &str| SettingsFile { path: path.to_owned(), kind, text: text.to_owned() };
        situation.facts(&member, |facts| {
            facts.args.clear();
            facts.options = Sources { args: Vec::new(), environment }.options(None, &KNOWLEDGE);
            facts.files = vec![
                file("/usr/lib/systemd/system/etcd.service", SettingsKind::Unit, PACKAGED_UNIT),
                file("/usr/lib/systemd/system/service.d/all.conf", SettingsKind::Unit, "[Service]\nNice=1\n"),
                file(&format!("/etc/default/{member}"), SettingsKind::Environment, &variables),
            ];
        })
    })
}

/// Moves each member's options from its arguments to an environment file.
pub(super) fn with_environment_files(situation: Situation, path: &str) -> Situation {
    situation.every_facts(|facts| {
        let assignment = |option: &OptionFact| (option_variable(&option.name), option.value.clone());
        let mut environment: Vec<(String, String)> = facts.options.iter().map(assignment).collect();
        environment.push(("ETCD_INITIAL_CLUSTER_STATE".to_owned(), "new".to_owned()));
        let lines: Vec<String> = environment.iter().map(|(name, value)| format!("{name}={value}\n")).collect();
        let unit = format!("[Service]\nEnvironmentFile={path}\nExecStart=/usr/bin/etcd\n");
        facts.args.clear();
        facts.options =
            Sources { args: Vec::new(), environment: environment.into_iter().collect() }.options(None, &KNOWLEDGE);
        facts.files = vec![
            SettingsFile { path: "/etc/systemd/system/etcd.service".to_owned(), kind: SettingsKind::Unit, text: unit },
            SettingsFile { path: path.to_owned(), kind: SettingsKind::Environment, text: lines.concat() },
        ];
    })
}

/// Three members whose `cert-file` is given by their number, and an empty host for m4.
fn with_certificates(path: impl Fn(usize) -> String) -> Situation {
    let url = Some("https://10.0.0.14:2379".to_owned());
    let situation = with_members("3.5.37", 4).not_created("m4").declared(|cluster| cluster.members[3].client_url = url);
    (1..=3).fold(situation, |situation, number| {
        let member = format!("m{number}");
        situation.option(&member, "cert-file", &path(number)).option(&member, "key-file", "/etc/ssl/key.pem")
    })
}

#[test]
fn a_path_that_follows_the_host_name_is_shown_as_derived() {
    let plan = with_certificates(|number| format!("/etc/ssl/etcd/member-db{number}.pem")).changed(&[]);
    assert_eq!(argument_of(&plan, "m4", "cert-file"), "/etc/ssl/etcd/member-db4.pem");
    let text = unwrapped(&render_plan(&plan));
    assert!(
        text.contains("follow those of m1: cert-file /etc/ssl/etcd/member-db4.pem (by its host's short name)"),
        "{text}"
    );
}

#[test]
fn a_borrowed_path_is_named_and_can_be_declared() {
    let situation = with_certificates(|number| format!("/etc/ssl/rack-{}.pem", number * 7));
    let text = unwrapped(&render_plan(&situation.changed(&[])));
    assert!(text.contains("cert-file /etc/ssl/rack-7.pem is borrowed from m1"), "{text}");
    assert!(text.contains("set paths = { cert-file = "), "{text}");

    let own = [("cert-file".to_owned(), "/etc/ssl/rack-2.pem".to_owned())];
    let plan = situation.declared(|cluster| cluster.members[3].paths = own.into()).changed(&[]);
    assert_eq!(argument_of(&plan, "m4", "cert-file"), "/etc/ssl/rack-2.pem");
    assert!(!render_plan(&plan).contains("borrowed"));
}

#[test]
fn a_missing_certificate_says_where_its_path_is_from_and_creates_no_root() {
    let situation = with_certificates(|number| format!("/etc/ssl/db{number}.pem"))
        .every_host(|host| host.processes.iter_mut().for_each(|process| "root".clone_into(&mut process.user)))
        .host("m4", |host| {
            let mut missing = certificate("cert-file", &[]);
            "/etc/ssl/db4.pem".clone_into(&mut missing.path);
            missing.problem = Some("it does not exist".to_owned());
            host.certificates_without_member = vec![missing];
        });
    let fix = situation.membership(&[]).unwrap().unwrap_err()[0].joined_fix().to_string();
    assert!(fix.contains("/etc/ssl/db4.pem follows that of m1") && !fix.contains("useradd"), "{fix}");
}

#[test]
fn a_new_member_gets_the_files_of_a_packaged_one() {
    let plan = packaged().changed(&[]);
    let create = plan.creation_of(&name("m4")).unwrap();
    let unit = create.unit_file.as_deref().unwrap();
    for part in ["ETCD_NAME=m4", "EnvironmentFile=-/etc/default/%H", "$DAEMON_ARGS"] {
        assert!(unit.contains(part), "{part} in {unit}: {:?}", plan.warnings);
    }
    let files = &create.spec.copied.as_ref().unwrap().files;
    assert!(files.iter().all(|file| !file.path.ends_with("all.conf")), "{files:?}");
    let variables = &files.iter().find(|file| file.path == "/etc/default/m4").unwrap().text;
    for line in [
        "# m4 at 10.0.0.14",
        "# set up like m1",
        "ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380",
        "ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.14:2379",
        "ETCD_INITIAL_CLUSTER_STATE=existing",
    ] {
        assert!(variables.lines().any(|own| own == line), "{line} in {variables}");
    }
    let text = unwrapped(&render_plan(&plan));
    assert!(text.contains("/etc/default/m4 # m4 at"), "{text}");
    assert!(text.contains("copied unit refers to: ExecStartPre=/usr/lib/etcd/check"), "{text}");
}

#[test]
fn files_that_cannot_be_copied_fall_back_to_the_template() {
    for (situation, why) in [
        (packaged().facts("m1", |facts| facts.files.truncate(2)), "may be a secret"),
        (packaged().facts("m1", |facts| facts.files[2].text.push_str("HTTP_PROXY=http://u:p@proxy\n")), "a secret"),
        (packaged().facts("m1", |facts| facts.started_by_other = true), "through a script"),
        (packaged().option("m1", "discovery-srv", "example.com"), "sets discovery-srv"),
    ] {
        let plan = situation.changed(&[]);
        assert_eq!(plan.creation_of(&name("m4")).unwrap().spec.copied, None);
        let is_explained = plan.warnings.iter().any(|note| note.rule == "member-files" && note.observed.contains(why));
        assert!(is_explained, "{why}: {:?}", plan.warnings);
    }
}

#[test]
fn the_forecast_has_the_paths_of_a_new_member() {
    let situation = with_members("3.4.45", 4).managed().not_created("m4").to("3.5.37");
    let situation = situation.declared(|cluster| cluster.members[3].data_dir = Some("/srv/new".to_owned()));
    let plan =
        Situation { releases: vec![pin("3.4.45", "amd64"), pin("3.5.37", "amd64")], ..situation }.apply(&[]).0.unwrap();
    let upgrade = plan.later[0].rung.steps.iter().find_map(|step| match &step.action {
        Action::Member(action) if action.member == name("m4") => Some(action),
        _ => None,
    });
    let upgrade = upgrade.unwrap();
    assert_eq!(upgrade.binary.path, plan.creation_of(&name("m4")).unwrap().binary_path);
    let copies_own_data =
        |operation: &TurnOp| matches!(operation, TurnOp::CopyDataDir { from, .. } if from == "/srv/new");
    assert!(upgrade.operations.iter().any(copies_own_data), "{upgrade:?}");
}

#[test]
fn a_corrupt_member_leaves_before_its_alarm_is_disarmed() {
    let corrupt = healthy("3.5.37").managed().alarm("CORRUPT", 3);
    let corrupt = corrupt.every_etcd(|etcd| etcd.unhealthy = Some(IllHealth::Reported("ALARM CORRUPT".to_owned())));
    assert_eq!(outline(&corrupt.changed(&["m3"])), "remove m3, retire m3, disarm, backup m2, create m3, join m3");
    assert_eq!(corrupt.rules_against(&["m1"]), ["no-alarm"]);
    let interrupted = corrupt.down("m3").unlisted("m3").interrupted();
    assert_eq!(outline(&interrupted.changed(&[])), "retire m3, disarm, backup m2, create m3, join m3");
}

#[test]
fn a_dead_member_leaves_before_one_that_only_reports_an_alarm() {
    let alarmed = healthy("3.5.37").managed().down("m3").alarm("CORRUPT", 3);
    let plan = alarmed
        .every_etcd(|etcd| etcd.unhealthy = Some(IllHealth::Reported("ALARM CORRUPT".to_owned())))
        .changed(&["m1", "m3"]);
    assert!(outline(&plan).starts_with("remove m3, retire m3, remove m1"), "{}", outline(&plan));
}

#[test]
fn a_replacement_is_not_repeated_before_the_upgrade_that_follows_it() {
    use membership::RunOutcome::{Failed, Succeeded, Unfinished};
    let upgrading = || healthy("3.4.45").managed().to("3.5.37").by(&["3.4.45"]);
    let replacement = upgrading().apply(&["m1"]).0.unwrap();
    let upgrade = upgrading().plan().unwrap();
    let is_done = |now: Situation, outcome| {
        let runs = [(&upgrade, outcome), (&replacement, Succeeded)];
        let history = membership::History::from_runs(&now.cluster, runs.into_iter());
        let crate::plan::changes::membership::Replacements { done, left } =
            history.split_done(&[name("m1"), name("m2")], &now.inventory);
        assert!(left.contains(&name("m2")));
        done == [name("m1")]
    };
    assert!(is_done(upgrading().down("m3"), Unfinished));
    assert!(is_done(upgrading().down("m1"), Unfinished), "the upgrade has stopped it");
    assert!(is_done(upgrading(), Failed));
    assert!(!is_done(upgrading().down("m1"), Failed), "it does not start");
    assert!(!is_done(upgrading().alarm("CORRUPT", 1), Unfinished));
    assert!(!is_done(upgrading(), Succeeded), "that apply is over");
    assert!(!is_done(upgrading().setting("snapshot-count", "9"), Unfinished), "this is another apply");
}

#[test]
fn an_outdated_initial_cluster_is_rewritten_where_that_is_allowed() {
    let list = "m1=http://10.0.0.11:2380,m2=http://10.0.0.12:2380";
    let shrunk = || healthy("3.5.37").started_with("--snapshot-count=9").absent("m3");
    let written = |plan: &Plan| {
        let edits = plan.steps().filter_map(|step| match &step.action {
            Action::Membership(action) => match &action.change {
                MembershipChange::SetInitialCluster(change) => Some(change.args.join(" ")),
                _ => None,
            },
            _ => None,
        });
        let has_both = |args: &String| args.contains(list) && args.contains("--initial-cluster-state=existing");
        edits.filter(has_both).count()
    };
    assert_eq!(written(&shrunk().with_rewrites().changed(&[])), 2);
    let kept = shrunk().changed(&[]);
    assert_eq!(written(&kept), 0);
    assert!(kept.warnings.iter().any(|warning| warning.observed.contains(&format!("initial-cluster={list} "))));
}

#[test]
fn a_member_is_replaced_under_a_no_space_alarm() {
    let full = healthy("3.5.37").managed().down("m3").alarm("NOSPACE", 1);
    let plan =
        full.every_etcd(|etcd| etcd.unhealthy = Some(IllHealth::Reported("ALARM NOSPACE".to_owned()))).changed(&["m3"]);
    assert!(warns(&plan, "quota-room") && plan.tolerates_no_space());
    assert!(!healthy("3.5.37").managed().down("m3").changed(&["m3"]).tolerates_no_space());
}

#[test]
fn every_join_is_tried_before_anything_changes() {
    let plan = with_members("3.5.37", 4).managed().not_created("m4").changed(&["m3"]);
    let is_trial = |change: &MembershipChange| matches!(change, MembershipChange::Trial(_));
    let first: Vec<_> =
        plan.steps().filter_map(|step| step.membership_change()).take_while(|(_, change)| is_trial(change)).collect();
    assert_eq!(first.iter().map(|(member, _)| member.as_str()).collect::<Vec<_>>(), ["m3", "m4"]);
    let MembershipChange::Trial(trial) = first[1].1 else { panic!() };
    let last = |option: &str| trial.arguments.iter().rev().find_map(|argument| argument.strip_prefix(option)).unwrap();
    assert!(
        last("--listen-client-urls=").split(',').chain([last("--listen-peer-urls=")]).all(|url| url.ends_with(":0"))
    );
    assert!(last("--initial-cluster=").starts_with("m4=") && !last("--initial-cluster=").contains(','));
}

#[test]
fn a_member_without_disk_space_for_the_data_is_not_removed() {
    let full = healthy("3.5.37").managed().down("m3").facts("m3", |facts| {
        facts.data_dir.free = Bytes::mebi(100);
        facts.data_dir.device = Some(Device(0x803));
    });
    assert_eq!(full.rules_against(&["m3"]), ["disk-data"]);
}

#[test]
fn a_removed_client_url_comes_first_in_the_plan() {
    let plan = with_members("3.5.37", 4).managed().not_created("m4").absent("m1").changed(&[]);
    let text = unwrapped(&plan_text(&plan, Style::plain(100)));
    let (first, _) = text.split_once("+ member").unwrap();
    let (lost, needed) = first.split_once("They need these endpoints:").unwrap();
    let url = |member: &str| {
        plan.declared.client_url(
            plan.declared.with_absent().members.iter().find(|declared| declared.name.as_str() == member).unwrap(),
        )
    };
    assert!(lost.contains(&url("m1")) && !needed.contains(&url("m1")), "{text}");
    assert!(["m2", "m3", "m4"].iter().all(|member| needed.contains(&url(member))), "{text}");
    assert!(!warns(&healthy("3.5.37").managed().changed(&["m3"]), "client-urls"));
}

#[test]
fn the_run_pauses_once_between_the_additions_and_the_removals() {
    let holding = |situation: Situation| {
        situation.managed().absent("m1").declared(|cluster| cluster.rollout.hold_before = Some(HoldPoint::Remove))
    };
    let plan = holding(with_members("3.5.37", 4).not_created("m4")).changed(&[]);
    assert!(outline(&plan).ends_with("join m4, pause, remove m1, retire m1"), "{}", outline(&plan));
    let pause =
        plan.steps().find(|step| matches!(step.membership_change(), Some((_, MembershipChange::Hold)))).unwrap();
    let held = Held::from_run("run-1", &plan, pause.id).unwrap();
    let added = holding(with_members("3.5.37", 4));
    assert!(outline(&added.changed(&[])).contains("pause"), "an interrupted run has not paused");
    assert!(!outline(&added.membership_after(Some(&held), &[]).unwrap().unwrap()).contains("pause"));
}

#[test]
fn removing_the_last_member_on_the_old_minor_is_a_point_of_no_return() {
    let mixed = || healthy("3.4.45").managed().to("3.5.37").by(&["3.4.45"]).runs("m2", "3.5.37").runs("m3", "3.5.37");
    let ends_upgrade = |plan: &Plan| plan.warnings.iter().any(|note| note.rule == "removal-ends-upgrade");
    let joins_on = |plan: &Plan, member| plan.creation_of(&name(member)).unwrap().version.to_string();

    let replacement = mixed().changed(&["m1"]);
    assert!(ends_upgrade(&replacement));
    assert_eq!(joins_on(&replacement, "m1"), "3.5.37");
    assert!(ends_upgrade(&mixed().absent("m1").changed(&[])));
    assert!(mixed().apply(&["m1"]).0.unwrap().later.is_empty(), "no upgrade is left");

    let replacement = mixed().changed(&["m2"]);
    assert!(!ends_upgrade(&replacement));
    assert_eq!(joins_on(&replacement, "m2"), "3.4.45");
}

#[test]
fn a_spec_from_before_tls_creates_no_member_beside_peers_that_use_it() {
    let secured = || {
        healthy("3.5.37").managed().every_facts(|facts| {
            facts.options.retain(|option| option.name != "initial-advertise-peer-urls");
            facts.options.push(argument("initial-advertise-peer-urls", "https://10.0.0.11:2380"));
        })
    };
    for refused in [secured().membership(&["m2"]), secured().not_created("m3").membership(&[])] {
        let refusals = refused.unwrap().unwrap_err();
        assert!(refusals.iter().any(|refusal| refusal.joined_fix().contains("`certificates` block")), "{refusals:?}");
    }
}
