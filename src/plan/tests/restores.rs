//! Restores from each kind of backup, onto existing members or empty hosts, and after an interrupted attempt.

use std::collections::BTreeSet;
use std::path::Path;

use insta::assert_snapshot;

use super::builders::*;
use crate::journal::OperationRef;
use crate::plan::commands::restore::{Begin, RestoreInput, plan};
use crate::plan::model::{
    Action, Gate, Plan, Proof, Refusal, Replacement, ReplacementPhase, RestoreSource, SavedV2, SavedV3, SnapshotFile,
};
use crate::plan::model::{ClusterOp, RestoreChoices};
use crate::plan::{Creation, Input};
use crate::runtime::Templates;
use crate::units::timestamp::time;
use crate::units::{Bytes, Revision, Sha256};
use crate::view::{Style, decision_text, refusals_text};

pub(super) const RUN: &str = "20260103T000000Z-0badcafe";

/// Returns a backup taken on the given version, with v3 keys if that version has them.
pub(super) fn backup(taken_on: &str) -> RestoreSource {
    let taken_on = version(taken_on);
    RestoreSource {
        id: "20260101T020304Z-5eed5eed".to_owned(),
        path: "/srv/quorate/.quorate/backups/20260101T020304Z-5eed5eed".into(),
        cluster: "prod".parse().unwrap(),
        cluster_id: None,
        taken_at: time("2026-01-01T02:03:04Z"),
        member: name("m2"),
        proof: Proof::Trial,
        v3: (taken_on >= version("3.0.0")).then(|| SavedV3 {
            size: Bytes::mebi(20),
            revision: Revision(12_000),
            keys: Some((2_400, Sha256::of(b"keys"))),
            hash_kv: None,
            alarms: BTreeSet::new(),
            told_down_to: None,
            kubernetes: false,
            without_history: false,
            has_authentication: false,
            highest_revision: Revision(0),
            without_no_space_alarm: false,
        }),
        snapshot_file: None,
        why_foreign: None,
        bump_revision: None,
        v2: None,
        version: taken_on,
    }
}

pub(super) fn with_v2(taken_on: &str) -> RestoreSource {
    let v2 = SavedV2 { size: Bytes::mebi(2), keys: Some((310, Sha256::of(b"v2 keys"))) };
    RestoreSource { v2: Some(v2), ..backup(taken_on) }
}

/// A restore request in a situation. By default the controller has no packed data directories.
pub(super) struct RestoreCase {
    pub(super) situation: Situation,
    backup: RestoreSource,
    pub(super) begin: Begin,
    packed: bool,
    pub(super) choices: RestoreChoices,
    pub(super) has_leases: bool,
}

pub(super) fn restore(situation: Situation, backup: RestoreSource) -> RestoreCase {
    RestoreCase {
        situation,
        backup,
        begin: Begin::GoOn,
        packed: false,
        choices: RestoreChoices::default(),
        has_leases: false,
    }
}

impl RestoreCase {
    pub(super) fn plan(&self) -> Result<Plan, Vec<Refusal>> {
        plan(&RestoreInput {
            input: Input {
                cluster: &self.situation.cluster,
                state_dir: Path::new("/srv/quorate/.quorate"),
                modules_dir: None,
                templates: &Templates::default(),
                inventory: &self.situation.inventory,
                knowledge: &KNOWLEDGE,
                releases: &self.situation.releases,
                missing_releases: &self.situation.missing,
                held: None,
                creation: Creation::NotKnown,
                cut_off: false,
                until: None,
            },
            backup: &self.backup,
            begin: self.begin,
            choices: RestoreChoices { bump_revision: self.backup.bump_revision, ..self.choices },
            omits_leased_keys: false,
            is_copy: false,
            has_leases: self.has_leases,
            packed: &|_| self.packed,
        })
    }

    fn planned(&self) -> String {
        match self.plan() {
            Ok(plan) => render_plan(&plan),
            Err(refusals) => panic!("{}", refusals_text("prod", &refusals, Style::plain(100))),
        }
    }

    #[track_caller]
    pub(super) fn refused(&self, rule: &str) -> String {
        let refusals = self.plan().expect_err("expected a refusal, but got a plan");
        assert!(refusals.iter().any(|refusal| refusal.rule == rule), "{refusals:?}");
        refusals_text("prod", &refusals, Style::plain(100))
    }

    /// Simulates an interrupted run of this plan: all members are down and have a marker file in `phase`.
    pub(super) fn interrupted(mut self, phase: ReplacementPhase) -> Self {
        let plan = self.plan().unwrap();
        let note = plan.replacement().cloned().unwrap();
        let note = Replacement { id: Some(RUN.to_owned()), phase, ..note };
        let text = serde_json::to_string(&note).unwrap();
        for member in NAMES {
            self.situation = self.situation.down(member).facts(member, |facts| {
                facts.data_dir.replacing = Some(text.clone());
            });
        }
        self
    }
}

impl Situation {
    /// The cluster after a restore into its own version was interrupted in `phase`.
    pub(crate) fn restoring(self, phase: ReplacementPhase) -> Self {
        let backup = backup(&self.cluster.version.to_string());
        restore(self, backup).interrupted(phase).situation
    }
}

/// Returns the steps' action types, as named in a saved plan.
fn action_types(plan: &Plan) -> Vec<String> {
    let kind = |action: &Action| serde_json::to_value(action).unwrap()["type"].as_str().unwrap().to_owned();
    plan.steps().map(|step| kind(&step.action)).collect()
}

/// Removes every trace of the member from its host.
fn absent(mut situation: Situation, member: &str) -> Situation {
    let not_listening = empty_hosts("3.5.37").view(member).etcd.clone();
    situation.view(member).etcd = not_listening;
    situation.host(member, |host| {
        host.member = None;
        host.unit = None;
        host.processes.clear();
    })
}

#[test]
fn from_a_snapshot() {
    assert_snapshot!(restore(healthy("3.2.32"), backup("3.2.32")).planned());
}

#[test]
fn back_to_the_version_before_an_upgrade() {
    assert_snapshot!(restore(healthy("3.2.32").to("3.1.20"), backup("3.1.20")).planned());
}

#[test]
fn from_v2_and_v3_together() {
    assert_snapshot!(restore(healthy("3.1.20"), with_v2("3.1.20")).planned());
}

#[test]
fn many_records_lengthen_the_estimate_for_each_start_of_etcd() {
    for (defers_test_restore, seconds) in [(false, 50), (true, 100)] {
        let mut plan = restore(healthy("3.2.32"), backup("3.2.32")).plan().unwrap();
        for action in plan.actions_mut() {
            if let Action::LayRestored(action) = action {
                action.tests_restore = defers_test_restore;
            }
        }
        let before = plan.summary.estimate.duration();
        crate::plan::base::estimate::add_indexing(&mut plan, 10_000_000);
        assert_eq!((plan.summary.estimate.duration() - before).as_secs(), seconds);
    }
}

#[test]
fn from_a_v2_backup() {
    assert_snapshot!(restore(healthy("2.1.3"), with_v2("2.1.3")).planned());
}

#[test]
fn on_empty_hosts() {
    assert_snapshot!(restore(empty_hosts("3.5.37"), backup("3.5.37")).planned());
}

#[test]
fn one_host_is_new() {
    let situation = absent(healthy("3.5.37").managed(), "m3");
    let plan = restore(situation, backup("3.5.37")).plan().unwrap();
    let made: Vec<_> = plan
        .steps()
        .filter_map(|step| match &step.action {
            Action::Cluster(ClusterOp::CreateMember(create)) => Some(create.member.clone()),
            _ => None,
        })
        .collect();
    assert_eq!(made, [name("m3")]);
    let replaced = plan.steps().filter(|step| step.action.data_replacement().is_some()).count();
    assert_eq!(replaced, 3);
}

#[test]
fn a_new_member_cannot_have_tls_that_the_others_lack() {
    let situation = absent(healthy("3.5.37").managed(), "m3")
        .declared(|cluster| cluster.members[2].peer_url = Some("https://10.0.0.13:2380".to_owned()));
    let refusals = restore(situation, backup("3.5.37")).plan().unwrap_err();
    assert!(refusals.iter().any(|refusal| refusal.joined_fix().contains("the spec from before TLS")), "{refusals:?}");
}

#[test]
fn the_member_list_gets_the_peer_url_at_which_a_member_listens() {
    let advertised = "http://10.0.0.11:2380";
    let listed = "http://10.0.0.11:12380";
    for listener in [advertised, listed] {
        let situation = healthy("3.5.37")
            .option("m1", "name", "m1")
            .option("m1", "initial-advertise-peer-urls", advertised)
            .option("m1", "listen-peer-urls", listener)
            .every_etcd(|etcd| etcd.members[0].peer_urls = vec![listed.to_owned()]);
        let plan = restore(situation, backup("3.5.37")).plan().unwrap();
        let restored = plan.steps().find_map(|step| match &step.action {
            Action::LayRestored(action) => action.members.get(&name("m1")),
            _ => None,
        });
        assert_eq!(restored.unwrap().peer_urls, [listener]);
    }
}

#[test]
fn empty_host_with_adopted_members() {
    assert_snapshot!(restore(absent(healthy("3.5.37"), "m3"), backup("3.5.37")).refused("member-found"));
}

#[test]
fn unreachable_host() {
    assert_snapshot!(restore(healthy("3.5.37").unreachable("m3"), backup("3.5.37")).refused("host-reachable"));
}

#[test]
fn all_members_are_down() {
    let down = NAMES.iter().fold(healthy("3.2.32"), |down, member| down.down(member));
    let plan = restore(down, backup("3.2.32")).plan().unwrap();
    assert_eq!(plan.summary.from, Some(version("3.2.32")));
    assert!(action_types(&plan).contains(&"stop-all".to_owned()), "a member may be started between plan and apply");
}

#[test]
fn unsupported_target_version() {
    assert_snapshot!(restore(healthy("3.6.18").to("3.5.37"), backup("3.6.18")).refused("restore-known"));
    restore(healthy("3.7.5").to("3.6.18"), backup("3.7.5")).refused("restore-known");
    restore(healthy("3.3.27"), with_v2("3.2.32")).refused("restore-known");
    restore(healthy("2.1.3"), with_v2("2.2.5")).refused("restore-known");
}

#[test]
fn not_enough_disk_space() {
    let full = healthy("3.2.32").facts("m1", |facts| facts.data_dir.free = Bytes::mebi(100));
    assert_snapshot!(restore(full, backup("3.2.32")).refused("room-for-restore"));
}

fn decisions(case: &RestoreCase) -> Vec<String> {
    case.plan().unwrap().open_rules().iter().map(ToString::to_string).collect()
}

#[test]
fn an_ordinary_restore_backs_up_keeps_what_clients_hold_and_asks_nothing() {
    let case = RestoreCase { has_leases: true, ..restore(healthy("3.5.37"), backup("3.5.37")) };
    let plan = case.plan().unwrap();
    assert!(decisions(&case).is_empty() && plan.backup_member().is_some());
    assert_eq!(plan.revision_bump(), Some(10_000_000));
    assert!(plan.carry.is_some_and(|carry| carry.leases && carry.users && carry.source.is_some()));

    let choices =
        RestoreChoices { skips_backup: true, restores_leases: true, restores_users: true, bump_revision: None };
    let plan = RestoreCase { choices, ..case }.plan().unwrap();
    assert!(plan.backup_member().is_none() && plan.carry.is_none());
}

#[test]
fn what_cannot_be_kept_is_a_decision() {
    let with_auth = healthy("3.5.37").every_etcd(|etcd| etcd.auth_enabled = Some(true));
    let case = RestoreCase { has_leases: true, ..restore(with_auth, with_v2("3.5.37")) };
    let case = RestoreCase { choices: RestoreChoices { skips_backup: true, ..case.choices }, ..case };
    assert_eq!(decisions(&case), ["locks-go-back", "revisions-go-back", "users-go-back"]);
    let has_v2_keys = healthy("3.5.37").v2_data(3, Bytes(1));
    assert_eq!(decisions(&restore(has_v2_keys, backup("3.5.37"))), ["v2-keys-not-in-backup"]);
}

#[test]
fn a_foreign_backup_is_a_decision_unless_the_hosts_are_empty() {
    let foreign =
        |situation| restore(situation, RestoreSource { cluster: "staging".parse().unwrap(), ..backup("3.5.37") });
    assert_eq!(decisions(&foreign(healthy("3.5.37"))), ["data-of-another-cluster"]);
    assert_eq!(decisions(&foreign(healthy("3.5.37").down("m1").down("m2").down("m3"))), ["data-of-another-cluster"]);
    assert!(decisions(&foreign(empty_hosts("3.5.37"))).is_empty());

    let counts_revisions = |case: RestoreCase| {
        let warnings = case.plan().unwrap().warnings;
        warnings.iter().any(|note| note.rule == "restore-loses-writes" && note.observed.contains("revisions"))
    };
    assert!(counts_revisions(restore(healthy("3.5.37"), backup("3.5.37"))));
    assert!(!counts_revisions(foreign(healthy("3.5.37"))));
}

#[test]
fn backup_without_a_test_restore_warns() {
    let source = RestoreSource { proof: Proof::Manifest, ..backup("3.2.32") };
    let plan = restore(healthy("3.2.32"), source).plan().unwrap();
    assert!(plan.warnings.iter().any(|note| note.rule == "backup-not-tried"), "{:?}", plan.warnings);
}

#[test]
fn interrupted_replacement_resumes_with_the_same_id() {
    let case = restore(healthy("3.2.32"), backup("3.2.32")).interrupted(ReplacementPhase::Replacing);
    let plan = case.plan().unwrap();
    assert_eq!(plan.replacement().unwrap().id.as_deref(), Some(RUN));
    for step in plan.steps() {
        match &step.action {
            Action::LayRestored(action) => assert_eq!(action.id.as_deref(), Some(RUN)),
            Action::ReplaceData(action) | Action::RevertData(action) => assert_eq!(action.id.as_deref(), Some(RUN)),
            _ => {}
        }
    }
}

/// The controller died after all members got their restored data, and their hosts started them. Later client writes
/// must be kept.
#[test]
fn restored_data_that_is_in_place_is_not_replaced_again() {
    let in_place = |members: &[&str]| {
        let mut case = restore(healthy("3.2.32"), backup("3.2.32")).interrupted(ReplacementPhase::Replacing);
        for member in members {
            case.situation = case.situation.facts(member, |facts| {
                facts.data_dir.set_aside = vec![RUN.to_owned()];
                facts.data_dir.ran_since = true;
            });
        }
        case
    };
    let only_started =
        ["mark-replacement", "start-together", "finish", "compare-restored", "final-backup", "end-replacement"];
    assert_eq!(action_types(&in_place(&NAMES).plan().unwrap()), only_started);
    assert_snapshot!(in_place(&["m1", "m2"]).refused("served-meanwhile"));
    let mut from_scratch = in_place(&["m1", "m2"]);
    from_scratch.begin = Begin::Anew;
    assert_eq!(from_scratch.plan().unwrap().replacement().unwrap().over.as_deref(), Some(RUN));
    // The run was interrupted between the two renames, and the host started the member empty. Its restored data is
    // still staged.
    let mut between = in_place(&NAMES);
    between.situation = between.situation.facts("m3", |facts| facts.data_dir.laid_ready = vec![RUN.to_owned()]);
    between.refused("served-meanwhile");
    assert!(action_types(&in_place(&["m1"]).plan().unwrap()).contains(&"lay-restored".to_owned()));
}

#[test]
fn writes_to_the_previous_data_are_not_discarded_unasked() {
    let mut case = restore(healthy("3.2.32"), backup("3.2.32")).interrupted(ReplacementPhase::Replacing);
    for member in ["m2", "m3"] {
        case.situation = case.situation.facts(member, |facts| facts.data_dir.ran_since = true);
    }
    assert!(case.refused("served-meanwhile").contains("-undo-restore"));
    case.begin = Begin::Anew;
    assert_eq!(case.plan().unwrap().replacement().unwrap().id, None);
}

#[test]
fn interrupted_start_replaces_nothing_again() {
    let case = restore(healthy("3.2.32"), backup("3.2.32")).interrupted(ReplacementPhase::Starting);
    assert_eq!(
        action_types(&case.plan().unwrap()),
        ["start-together", "finish", "compare-restored", "final-backup", "end-replacement"]
    );
}

#[test]
fn later_phases_only_start_members() {
    for phase in [ReplacementPhase::Starting, ReplacementPhase::Joining] {
        let mut case = restore(healthy("3.1.20"), with_v2("3.1.20")).interrupted(phase);
        // Nothing is staged any more, so neither the packed data nor disk space for it is needed.
        case.situation = case.situation.facts("m1", |facts| facts.data_dir.free = Bytes::mebi(1));
        let plan = case.plan().unwrap();
        assert_eq!(
            action_types(&plan),
            ["start-together", "finish", "compare-restored", "final-backup", "end-replacement"]
        );
        case.situation = absent(case.situation, "m3");
        case.refused("member-found");
    }
}

#[test]
fn marker_with_other_directories_is_refused() {
    let elsewhere = |change: fn(&mut Replacement)| {
        let mut case = restore(healthy("3.2.32"), backup("3.2.32")).interrupted(ReplacementPhase::Replacing);
        for member in NAMES {
            case.situation = case.situation.facts(member, |facts| {
                let mut note: Replacement = serde_json::from_str(facts.data_dir.replacing.as_deref().unwrap()).unwrap();
                change(&mut note);
                facts.data_dir.replacing = Some(serde_json::to_string(&note).unwrap());
            });
        }
        case
    };
    let m2 = |note: &mut Replacement| note.members.get_mut(&name("m2")).unwrap().data_dir = "/etc".to_owned();
    assert_snapshot!(elsewhere(m2).refused("replacement-note"));
    let wal = |note: &mut Replacement| note.members.get_mut(&name("m3")).unwrap().wal_dir = Some("/home".to_owned());
    elsewhere(wal).refused("replacement-note");
    let fewer = |note: &mut Replacement| drop(note.members.remove(&name("m1")));
    elsewhere(fewer).refused("replacement-note");
    let mut from_scratch = elsewhere(m2);
    from_scratch.begin = Begin::Anew;
    assert!(from_scratch.plan().is_ok(), "-from-scratch ignores the marker's content");
    let hostile = |note: &mut Replacement| note.source = "x; rm -rf /".to_owned();
    let text = elsewhere(hostile).refused("replacement-under-way");
    assert!(text.contains("quorate restore BACKUP"), "{text}");
}

#[test]
fn external_wal_directory_is_replaced_too() {
    let with_wal = |wal: &str| {
        let wal = wal.to_owned();
        restore(healthy("3.2.32").facts("m1", |facts| facts.data_dir.wal_dir = Some(wal.clone())), backup("3.2.32"))
    };
    let planned_wal_dir = |wal: &str| {
        let plan = with_wal(wal).plan().unwrap();
        plan.replacement().unwrap().members[&name("m1")].wal_dir.clone()
    };
    assert_eq!(planned_wal_dir("/wal").as_deref(), Some("/wal"));
    assert_eq!(planned_wal_dir("/var/lib/etcd/member/wal"), None);
    assert_eq!(planned_wal_dir("/var/lib/etcd/wal").as_deref(), Some("/var/lib/etcd/wal"));
}

#[test]
fn a_host_that_would_not_start_its_member_again_is_found_before_any_stop() {
    let masked = healthy("3.2.32").host("m1", |host| {
        if let Some(unit) = &mut host.unit {
            unit.load_state = "masked".to_owned();
        }
    });
    restore(masked, backup("3.2.32")).refused("unit-loaded");
}

#[test]
fn undeclared_member_is_a_decision() {
    let situation = healthy("3.2.32").every_etcd(|etcd| {
        let mut fourth = etcd.members[0].clone();
        fourth.name = "m4".to_owned();
        etcd.members.push(fourth);
    });
    assert_eq!(decisions(&restore(situation, backup("3.2.32"))), ["old-members-stopped"]);
}

#[test]
fn a_backup_of_a_full_cluster_is_restored_with_its_alarm() {
    let mut source = backup("3.4.23");
    source.v3.as_mut().unwrap().alarms = ["NOSPACE".to_owned()].into();
    let plan = restore(healthy("3.4.23"), source).plan().unwrap();
    assert!(plan.warnings.iter().any(|note| note.rule == "backup-holds-alarm"), "{:?}", plan.warnings);
    let waits =
        |plan: &Plan| plan.steps().flat_map(|step| &step.after).any(|gate| matches!(gate, Gate::AllServe { .. }));
    assert!(waits(&plan));
    let not_tried = RestoreSource { proof: Proof::Manifest, ..backup("3.4.23") };
    assert!(waits(&restore(healthy("3.4.23"), not_tried).plan().unwrap()));
    assert!(!waits(&restore(healthy("3.4.23"), backup("3.4.23")).plan().unwrap()));
}

/// A backup taken during a downgrade records that the downgrade is enabled.
#[test]
fn restore_cancels_a_recorded_downgrade() {
    let mut source = backup("3.6.18");
    source.v3.as_mut().unwrap().told_down_to = Some("3.5".parse().unwrap());
    let plan = restore(healthy("3.6.18"), source).plan().unwrap();
    let index_of = |is_match: fn(&Action) -> bool| plan.steps().position(|step| is_match(&step.action)).unwrap();
    let cancel = index_of(
        |action| matches!(action, Action::Cluster(ClusterOp::CancelDowngrade(order)) if !order.fact.is_empty()),
    );
    assert_eq!(cancel, index_of(|action| matches!(action, Action::Cluster(ClusterOp::StartTogether { .. }))) + 1);
    assert_eq!(cancel + 1, index_of(|action| matches!(action, Action::Finish { .. })));
    let without = restore(healthy("3.6.18"), backup("3.6.18")).plan().unwrap();
    assert!(without.steps().all(|step| !matches!(step.action, Action::Cluster(ClusterOp::CancelDowngrade(_)))));
}

/// Otherwise two clusters would be serving.
#[test]
fn undeclared_quorum_refuses_the_restore() {
    let situation = healthy("3.2.32").every_etcd(|etcd| {
        let others = ["m4", "m5", "m6", "m7"].map(|name| {
            let mut other = etcd.members[0].clone();
            other.name = name.to_owned();
            other
        });
        etcd.members.extend(others);
    });
    assert_snapshot!(restore(situation, backup("3.2.32")).refused("member-not-declared"));
}

#[test]
fn finish_command_names_the_backup() {
    let mut case = restore(healthy("3.5.37"), backup("3.5.37"));
    assert_eq!(
        case.plan().unwrap().finishing_arguments(),
        ["restore", "/srv/quorate/.quorate/backups/20260101T020304Z-5eed5eed"]
    );
    case.situation.cluster.backup.dir = "/srv/quorate/.quorate/backups".into();
    assert_eq!(case.plan().unwrap().finishing_arguments(), ["restore", "20260101T020304Z-5eed5eed"]);
}

#[test]
fn interrupted_v2_restore_starts_over_without_packed_data() {
    let mut case = restore(healthy("3.1.20"), with_v2("3.1.20")).interrupted(ReplacementPhase::Replacing);
    assert_eq!(case.plan().unwrap().replacement().unwrap().id, None);
    case.packed = true;
    assert_eq!(case.plan().unwrap().replacement().unwrap().id.as_deref(), Some(RUN));
}

#[test]
fn another_backup_is_refused_until_the_first_is_finished_or_abandoned() {
    let mut case = restore(healthy("3.2.32"), backup("3.2.32")).interrupted(ReplacementPhase::Starting);
    case.backup.id = "20260102T000000Z-00000000".to_owned();
    assert_snapshot!(case.refused("replacement-under-way"));
    case.begin = Begin::Anew;
    let plan = case.plan().unwrap();
    assert_eq!(plan.replacement().unwrap().id, None);
    assert!(action_types(&plan).contains(&"replace-data".to_owned()));
}

#[test]
fn nothing_else_is_planned_during_a_restore() {
    let case = restore(healthy("3.2.32"), backup("3.2.32")).interrupted(ReplacementPhase::Replacing);
    assert_snapshot!(case.situation.refused("replacement-under-way"));
}

#[test]
fn slow_steps_run_while_all_members_are_up() {
    for source in [backup("3.1.20"), with_v2("3.1.20")] {
        let plan = restore(healthy("3.2.32").to("3.1.20"), source).plan().unwrap();
        let effects: Vec<String> =
            plan.operations().map(|operation| OperationRef::new(None, operation).effect).collect();
        let at = |expected: &str| effects.iter().position(|effect| effect == expected);
        let stop = at("stop-all").unwrap();
        for early in ["preflight", "prepare", "lay-restored"] {
            assert!(at(early).unwrap() < stop, "{early}");
        }
        assert!(at("assemble-data").is_none_or(|made| made < at("lay-restored").unwrap()));
        let starts = at("start-together").unwrap();
        let replaced = effects[stop..starts].iter().filter(|effect| *effect == "replace-data").count();
        assert_eq!(replaced, 3, "no member is started before all data is replaced");
        assert!(effects[starts..].iter().all(|effect| effect != "replace-data"));
    }
}

#[test]
fn the_same_input_gives_the_same_plan() {
    let digest = |begin| {
        let case = RestoreCase { begin, ..restore(healthy("3.2.32"), backup("3.2.32")) };
        Plan { request: Default::default(), ..case.plan().unwrap() }.digest()
    };
    assert_eq!(digest(Begin::GoOn), digest(Begin::GoOn));
    assert_eq!(
        digest(Begin::GoOn),
        digest(Begin::Anew),
        "-from-scratch makes no difference if no restore is in progress"
    );
}

/// Returns a plain snapshot file from a Kubernetes cluster.
fn kubernetes_snapshot(taken_on: &str, bump_revision: Option<u64>) -> RestoreSource {
    let source = backup(taken_on);
    RestoreSource {
        id: "snapshot-0123456789abcdef".to_owned(),
        path: "/var/backups/my etcd.db".into(),
        snapshot_file: Some(SnapshotFile { is_database: false, minor: Some(source.version.minor()) }),
        v3: source.v3.clone().map(|v3| SavedV3 { kubernetes: true, ..v3 }),
        bump_revision,
        ..source
    }
}

fn revision_warning(case: &RestoreCase) -> Option<String> {
    let plan = case.plan().unwrap();
    plan.decisions().find(|note| note.rule == "revisions-go-back").map(|note| decision_text(&plan, &note.rule))
}

#[test]
fn kubernetes_data_is_bumped_unless_0_is_given() {
    let warning = |version, bump| revision_warning(&restore(healthy(version), kubernetes_snapshot(version, bump)));
    let plan = |version, bump| restore(healthy(version), kubernetes_snapshot(version, bump)).plan().unwrap();
    assert_eq!(plan("3.5.37", None).replacement().unwrap().bump_revision, Some(1_000_000_000));
    assert_eq!(warning("3.5.37", None), None);
    assert_eq!(plan("3.5.37", Some(0)).replacement().unwrap().bump_revision, None);
    assert_eq!(plan("3.5.37", Some(0)).approving_arguments()[2], "-bump-revision=0");
    assert_eq!(plan("3.4.23", None).replacement().unwrap().bump_revision, Some(1_000_000_000));
    assert_eq!(warning("3.5.37", Some(1_000_000_000)), None);
    let too_small = restore(healthy("3.5.37"), kubernetes_snapshot("3.5.37", Some(1)));
    assert!(too_small.refused("bump-revision-supported").contains("too small"));
    assert!(warning("3.5.37", Some(0)).unwrap().contains("restart the API servers"));
}

#[test]
fn the_bump_of_a_stopped_cluster_passes_the_highest_revision_on_record() {
    let down = NAMES.iter().fold(healthy("3.5.37"), |down, member| down.down(member));
    let mut source = kubernetes_snapshot("3.5.37", None);
    source.v3.as_mut().unwrap().highest_revision = Revision(2_000_000_253);
    let plan = restore(down, source).plan().unwrap();
    assert_eq!(plan.replacement().unwrap().bump_revision, Some(3_000_000_000));
}

#[test]
fn a_bump_that_cannot_be_performed_is_refused() {
    let refusal = |version, source| {
        let source = RestoreSource { bump_revision: Some(1000), ..source };
        let refusals = restore(healthy(version), source).plan().unwrap_err();
        refusals.into_iter().find(|refusal| refusal.rule == "bump-revision-supported").unwrap()
    };

    let has_v2 = refusal("3.5.37", with_v2("3.5.37"));
    assert!(
        has_v2.joined_fix().contains("backup export -out=snapshot.db") && has_v2.joined_fix().contains("5eed5eed"),
        "{has_v2:?}"
    );
    assert!(refusal("2.2.5", with_v2("2.2.5")).observed.contains("only v2 keys"));
}

#[test]
fn resumed_restore_keeps_its_original_bump() {
    let resumed = |original, asked| {
        let case = restore(healthy("3.5.37"), kubernetes_snapshot("3.5.37", original));
        RestoreCase { backup: kubernetes_snapshot("3.5.37", asked), ..case.interrupted(ReplacementPhase::Replacing) }
    };
    for asked in [None, Some(7000)] {
        let plan = resumed(Some(7000), asked).plan().unwrap();
        assert_eq!(plan.revision_bump(), Some(7000));
    }
    assert!(
        resumed(Some(7000), Some(8000)).refused("replacement-under-way").contains("started with -bump-revision=7000")
    );
    assert!(resumed(Some(0), Some(8000)).refused("replacement-under-way").contains("started without -bump-revision"));
    assert_eq!(resumed(Some(0), Some(0)).plan().unwrap().replacement().unwrap().bump_revision, None);
    assert_eq!(revision_warning(&resumed(Some(0), None)), None, "the first run has asked");
    let plan = RestoreCase { begin: Begin::Anew, ..resumed(Some(7000), Some(8000)) }.plan().unwrap();
    assert_eq!(plan.replacement().unwrap().bump_revision, Some(8000));
}
