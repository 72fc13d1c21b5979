//! Restores from each kind of backup, onto existing members or empty hosts, and after an interrupted attempt.

use std::collections::BTreeSet;

use std::path::Path;

use insta::assert_snapshot;

use super::builders::*;
use crate::execute::engine::effects;
use crate::journal::Effect;
use crate::plan::model::{
    Action, Gate, Plan, Proof, Refusal, Replacement, ReplacementPhase, RestoreSource, SavedV2, SavedV3, SnapshotFile,
};
use crate::plan::restore::{Begin, RestoreInput, plan};
use crate::plan::{Creation, Input};
use crate::runtime::Templates;
use crate::units::{Bytes, Revision, Sha256};
use crate::view::{Style, refusals_text};

pub(super) const RUN: &str = "20260103T000000Z-0badcafe";

/// Returns a backup taken on the given version, with v3 keys if that version has them.
pub(super) fn backup(of: &str) -> RestoreSource {
    let of = version(of);
    RestoreSource {
        id: "20260101T020304Z-5eed5eed".to_owned(),
        path: "/srv/quorate/.quorate/backups/20260101T020304Z-5eed5eed".into(),
        cluster: "prod".parse().unwrap(),
        cluster_id: None,
        taken_at: "2026-01-01T02:03:04Z".to_owned(),
        member: name("m2"),
        proof: Proof::Trial,
        v3: (of >= version("3.0.0")).then(|| SavedV3 {
            size: Bytes::mebi(20),
            revision: Revision(12_000),
            keys: Some((2_400, Sha256::of(b"keys"))),
            hash_kv: None,
            alarms: BTreeSet::new(),
            told_down_to: None,
            kubernetes: false,
        }),
        snapshot_file: None,
        bump_revision: None,
        v2: None,
        version: of,
    }
}

pub(super) fn with_v2(of: &str) -> RestoreSource {
    let v2 = SavedV2 { size: Bytes::mebi(2), keys: Some((310, Sha256::of(b"v2 keys"))) };
    RestoreSource { v2: Some(v2), ..backup(of) }
}

/// A restore request in a situation. By default the controller has no packed data directories.
pub(super) struct Wanted {
    pub(super) situation: Situation,
    backup: RestoreSource,
    pub(super) begin: Begin,
    packed: bool,
}

pub(super) fn restore(situation: Situation, backup: RestoreSource) -> Wanted {
    Wanted { situation, backup, begin: Begin::GoOn, packed: false }
}

impl Wanted {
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
            packed: &|_| self.packed,
        })
    }

    fn planned(&self) -> String {
        match self.plan() {
            Ok(plan) => told(&plan),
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
    pub(super) fn cut_off(mut self, phase: ReplacementPhase) -> Self {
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

/// Returns the steps' action types, as named in a saved plan.
fn verbs(plan: &Plan) -> Vec<String> {
    let kind = |action: &Action| serde_json::to_value(action).unwrap()["type"].as_str().unwrap().to_owned();
    plan.steps().map(|step| kind(&step.action)).collect()
}

/// Removes every trace of the member from its host.
fn absent(mut situation: Situation, member: &str) -> Situation {
    let nobody = empty_hosts("3.5.33").view(member).etcd.clone();
    situation.view(member).etcd = nobody;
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
fn from_a_v2_backup() {
    assert_snapshot!(restore(healthy("2.1.3"), with_v2("2.1.3")).planned());
}

#[test]
fn on_empty_hosts() {
    assert_snapshot!(restore(empty_hosts("3.5.33"), backup("3.5.33")).planned());
}

#[test]
fn one_host_is_new() {
    let situation = absent(healthy("3.5.33").managed(), "m3");
    let plan = restore(situation, backup("3.5.33")).plan().unwrap();
    let made: Vec<_> = plan
        .steps()
        .filter_map(|step| match &step.action {
            Action::CreateMember(create) => Some(create.member.clone()),
            _ => None,
        })
        .collect();
    assert_eq!(made, [name("m3")]);
    let replaced = plan.steps().filter(|step| matches!(step.action, Action::ReplaceData(_))).count();
    assert_eq!(replaced, 3);
}

#[test]
fn a_host_is_new_and_quorate_makes_no_members() {
    assert_snapshot!(restore(absent(healthy("3.5.33"), "m3"), backup("3.5.33")).refused("member-found"));
}

#[test]
fn a_host_that_is_not_reached() {
    assert_snapshot!(restore(healthy("3.5.33").unreachable("m3"), backup("3.5.33")).refused("host-reachable"));
}

#[test]
fn all_members_are_down() {
    let down = NAMES.iter().fold(healthy("3.2.32"), |down, member| down.down(member));
    let plan = restore(down, backup("3.2.32")).plan().unwrap();
    assert_eq!(plan.summary.from, Some(version("3.2.32")));
    assert!(verbs(&plan).contains(&"stop-all".to_owned()), "a member may be started between plan and apply");
}

#[test]
fn a_version_that_must_not_have_it() {
    assert_snapshot!(restore(healthy("3.6.14").to("3.5.33"), backup("3.6.14")).refused("restore-known"));
    restore(healthy("3.7.1").to("3.6.14"), backup("3.7.1")).refused("restore-known");
    restore(healthy("3.3.27"), with_v2("3.2.32")).refused("restore-known");
    restore(healthy("2.1.3"), with_v2("2.2.5")).refused("restore-known");
}

#[test]
fn too_little_room() {
    let full = healthy("3.2.32").facts("m1", |facts| facts.data_dir.free = Bytes::mebi(100));
    assert_snapshot!(restore(full, backup("3.2.32")).refused("room-for-restore"));
}

#[test]
fn what_another_clusters_backup_costs_is_no_number_of_revisions() {
    let lost = |situation: Situation, cluster: &str| {
        let source = RestoreSource { cluster: cluster.parse().unwrap(), ..backup("3.2.32") };
        let plan = restore(situation, source).plan().unwrap();
        let note = plan.warnings.iter().find(|note| note.rule == "restore-loses-writes").unwrap();
        note.text.clone()
    };
    let foreign = lost(healthy("3.2.32"), "staging");
    assert_eq!(foreign, "all current data is replaced by the data of cluster staging");
    let down = healthy("3.2.32").down("m1").down("m2").down("m3");
    assert_eq!(lost(down, "staging"), foreign);
    assert!(lost(healthy("3.2.32"), "prod").contains("revisions"));
    // On empty hosts, nothing is replaced.
    assert!(lost(empty_hosts("3.5.33"), "staging").contains("since 2026-01-01"));
}

#[test]
fn a_backup_that_was_not_tried_says_so() {
    let source = RestoreSource { proof: Proof::Manifest, ..backup("3.2.32") };
    let plan = restore(healthy("3.2.32"), source).plan().unwrap();
    assert!(plan.warnings.iter().any(|note| note.rule == "backup-not-tried"), "{:?}", plan.warnings);
}

#[test]
fn cut_off_while_data_was_replaced_it_goes_on_under_the_same_id() {
    let wanted = restore(healthy("3.2.32"), backup("3.2.32")).cut_off(ReplacementPhase::Replacing);
    let plan = wanted.plan().unwrap();
    assert_eq!(plan.replacement().unwrap().id.as_deref(), Some(RUN));
    for step in plan.steps() {
        match &step.action {
            Action::LayRestored(action) => assert_eq!(action.id.as_deref(), Some(RUN)),
            Action::ReplaceData(action) => assert_eq!(action.id.as_deref(), Some(RUN)),
            _ => {}
        }
    }
}

/// The controller died after all members got their restored data, and their hosts started them. Later client writes
/// must be kept.
#[test]
fn restored_data_that_is_in_place_is_not_replaced_again() {
    let in_place = |members: &[&str]| {
        let mut wanted = restore(healthy("3.2.32"), backup("3.2.32")).cut_off(ReplacementPhase::Replacing);
        for member in members {
            wanted.situation = wanted.situation.facts(member, |facts| {
                facts.data_dir.set_aside = vec![RUN.to_owned()];
                facts.data_dir.ran_since = true;
            });
        }
        wanted
    };
    let only_started = ["mark-replacement", "start-together", "finish", "compare-restored", "end-replacement"];
    assert_eq!(verbs(&in_place(&NAMES).plan().unwrap()), only_started);
    assert_snapshot!(in_place(&["m1", "m2"]).refused("served-meanwhile"));
    let mut anew = in_place(&["m1", "m2"]);
    anew.begin = Begin::Anew;
    assert_eq!(anew.plan().unwrap().replacement().unwrap().over.as_deref(), Some(RUN));
    // The run was interrupted between the two renames, and the host started the member empty. Its restored data is
    // still staged.
    let mut between = in_place(&NAMES);
    between.situation = between.situation.facts("m3", |facts| facts.data_dir.laid_ready = vec![RUN.to_owned()]);
    between.refused("served-meanwhile");
    assert!(verbs(&in_place(&["m1"]).plan().unwrap()).contains(&"lay-restored".to_owned()));
}

#[test]
fn cut_off_while_members_were_started_nothing_is_replaced_again() {
    let wanted = restore(healthy("3.2.32"), backup("3.2.32")).cut_off(ReplacementPhase::Starting);
    assert_eq!(verbs(&wanted.plan().unwrap()), ["start-together", "finish", "compare-restored", "end-replacement"]);
}

#[test]
fn whatever_phase_members_are_started_in_they_are_only_started() {
    for phase in [ReplacementPhase::Starting, ReplacementPhase::Joining] {
        let mut wanted = restore(healthy("3.1.20"), with_v2("3.1.20")).cut_off(phase);
        // Nothing is staged any more, so neither the packed data nor disk space for it is needed.
        wanted.situation = wanted.situation.facts("m1", |facts| facts.data_dir.free = Bytes::mebi(1));
        let plan = wanted.plan().unwrap();
        assert_eq!(verbs(&plan), ["start-together", "finish", "compare-restored", "end-replacement"]);
        wanted.situation = absent(wanted.situation, "m3");
        wanted.refused("member-found");
    }
}

#[test]
fn a_note_that_speaks_of_other_folders_is_not_acted_on() {
    let elsewhere = |change: fn(&mut Replacement)| {
        let mut wanted = restore(healthy("3.2.32"), backup("3.2.32")).cut_off(ReplacementPhase::Replacing);
        for member in NAMES {
            wanted.situation = wanted.situation.facts(member, |facts| {
                let mut note: Replacement = serde_json::from_str(facts.data_dir.replacing.as_deref().unwrap()).unwrap();
                change(&mut note);
                facts.data_dir.replacing = Some(serde_json::to_string(&note).unwrap());
            });
        }
        wanted
    };
    let m2 = |note: &mut Replacement| note.members.get_mut(&name("m2")).unwrap().data_dir = "/etc".to_owned();
    assert_snapshot!(elsewhere(m2).refused("replacement-note"));
    let wal = |note: &mut Replacement| note.members.get_mut(&name("m3")).unwrap().wal_dir = Some("/home".to_owned());
    elsewhere(wal).refused("replacement-note");
    let fewer = |note: &mut Replacement| drop(note.members.remove(&name("m1")));
    elsewhere(fewer).refused("replacement-note");
    let mut anew = elsewhere(m2);
    anew.begin = Begin::Anew;
    assert!(anew.plan().is_ok(), "-anew ignores the marker's content");
    let hostile = |note: &mut Replacement| note.source = "x; rm -rf /".to_owned();
    let told = elsewhere(hostile).refused("replacement-under-way");
    assert!(told.contains("`quorate restore BACKUP`"), "{told}");
}

#[test]
fn a_wal_directory_goes_along_where_it_is_told_apart_from_the_data() {
    let with_wal = |wal: &str| {
        let wal = wal.to_owned();
        restore(healthy("3.2.32").facts("m1", |facts| facts.data_dir.wal_dir = Some(wal.clone())), backup("3.2.32"))
    };
    let laid = |wal: &str| {
        let plan = with_wal(wal).plan().unwrap();
        plan.replacement().unwrap().members[&name("m1")].wal_dir.clone()
    };
    assert_eq!(laid("/wal").as_deref(), Some("/wal"));
    assert_eq!(laid("/var/lib/etcd/member/wal"), None);
    assert_snapshot!(with_wal("/var/lib/etcd/wal").refused("wal-dir"));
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
fn a_member_that_is_not_declared_is_told_of() {
    let situation = healthy("3.2.32").every_etcd(|etcd| {
        let mut fourth = etcd.members[0].clone();
        fourth.name = "m4".to_owned();
        etcd.members.push(fourth);
    });
    let plan = restore(situation, backup("3.2.32")).plan().unwrap();
    assert!(plan.warnings.iter().any(|note| note.rule == "member-not-declared"), "{:?}", plan.warnings);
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
fn a_restored_cluster_is_not_taken_down_any_more() {
    let mut source = backup("3.6.14");
    source.v3.as_mut().unwrap().told_down_to = Some("3.5".parse().unwrap());
    let plan = restore(healthy("3.6.14"), source).plan().unwrap();
    let place = |wanted: fn(&Action) -> bool| plan.steps().position(|step| wanted(&step.action)).unwrap();
    let cancel = place(|action| matches!(action, Action::CancelDowngrade(order) if !order.fact.is_empty()));
    assert_eq!(cancel, place(|action| matches!(action, Action::StartTogether { .. })) + 1);
    assert_eq!(cancel + 1, place(|action| matches!(action, Action::Finish { .. })));
    let without = restore(healthy("3.6.14"), backup("3.6.14")).plan().unwrap();
    assert!(without.steps().all(|step| !matches!(step.action, Action::CancelDowngrade(_))));
}

/// Otherwise two clusters would be serving.
#[test]
fn members_that_are_not_declared_and_have_a_quorum_end_a_restore_before_it_begins() {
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
fn what_finishes_a_restore_names_its_backup() {
    let mut wanted = restore(healthy("3.2.32"), backup("3.2.32"));
    assert_eq!(
        wanted.plan().unwrap().finished_by(),
        ["restore", "/srv/quorate/.quorate/backups/20260101T020304Z-5eed5eed"]
    );
    wanted.situation.cluster.backup.dir = "/srv/quorate/.quorate/backups".into();
    assert_eq!(wanted.plan().unwrap().finished_by(), ["restore", "20260101T020304Z-5eed5eed"]);
}

#[test]
fn cut_off_without_what_was_packed_a_v2_restore_begins_again() {
    let mut wanted = restore(healthy("3.1.20"), with_v2("3.1.20")).cut_off(ReplacementPhase::Replacing);
    assert_eq!(wanted.plan().unwrap().replacement().unwrap().id, None);
    wanted.packed = true;
    assert_eq!(wanted.plan().unwrap().replacement().unwrap().id.as_deref(), Some(RUN));
}

#[test]
fn another_backup_waits_until_the_first_is_finished_or_given_up() {
    let mut wanted = restore(healthy("3.2.32"), backup("3.2.32")).cut_off(ReplacementPhase::Starting);
    wanted.backup.id = "20260102T000000Z-00000000".to_owned();
    assert_snapshot!(wanted.refused("replacement-under-way"));
    wanted.begin = Begin::Anew;
    let plan = wanted.plan().unwrap();
    assert_eq!(plan.replacement().unwrap().id, None);
    assert!(verbs(&plan).contains(&"replace-data".to_owned()));
}

#[test]
fn nothing_else_is_planned_while_a_restore_is_under_way() {
    let wanted = restore(healthy("3.2.32"), backup("3.2.32")).cut_off(ReplacementPhase::Replacing);
    assert_snapshot!(wanted.situation.refused("replacement-under-way"));
}

#[test]
fn everything_that_takes_time_is_done_while_all_members_run() {
    for source in [backup("3.1.20"), with_v2("3.1.20")] {
        let plan = restore(healthy("3.2.32").to("3.1.20"), source).plan().unwrap();
        let effects: Vec<Effect> = plan.steps().flat_map(effects).collect();
        let at = |wanted: &Effect| effects.iter().position(|effect| effect == wanted);
        let stop = at(&Effect::StopAll).unwrap();
        for early in [Effect::Preflight, Effect::Prepare, Effect::LayRestored] {
            assert!(at(&early).unwrap() < stop, "{early:?}");
        }
        assert!(at(&Effect::AssembleData).is_none_or(|made| made < at(&Effect::LayRestored).unwrap()));
        let after: Vec<&Effect> = effects[stop..].iter().collect();
        let starts = after.iter().position(|effect| **effect == Effect::StartTogether).unwrap();
        let replaced = after[..starts].iter().filter(|effect| matches!(effect, Effect::ReplaceData { .. })).count();
        assert_eq!(replaced, 3, "no member is started before all data is replaced");
        assert!(after[starts..].iter().all(|effect| !matches!(effect, Effect::ReplaceData { .. })));
    }
}

#[test]
fn the_same_input_gives_the_same_plan() {
    let digest = |begin| {
        let wanted = Wanted { begin, ..restore(healthy("3.2.32"), backup("3.2.32")) };
        wanted.plan().unwrap().digest()
    };
    assert_eq!(digest(Begin::GoOn), digest(Begin::GoOn));
    assert_eq!(digest(Begin::GoOn), digest(Begin::Anew), "-anew makes no difference if no restore is in progress");
}

/// Returns a plain snapshot file from a Kubernetes cluster.
fn kubernetes_snapshot(of: &str, bump_revision: Option<u64>) -> RestoreSource {
    let source = backup(of);
    RestoreSource {
        id: "snapshot-0123456789abcdef".to_owned(),
        path: "/var/backups/my etcd.db".into(),
        snapshot_file: Some(SnapshotFile { minor: Some(source.version.minor()) }),
        v3: source.v3.clone().map(|v3| SavedV3 { kubernetes: true, ..v3 }),
        bump_revision,
        ..source
    }
}

fn revision_warning(wanted: &Wanted) -> Option<String> {
    wanted.plan().unwrap().warnings.into_iter().find(|note| note.rule == "revisions-go-back").map(|note| note.text)
}

#[test]
fn a_bump_is_recommended_for_kubernetes_only_where_it_would_work() {
    let warning = |version, bump| revision_warning(&restore(healthy(version), kubernetes_snapshot(version, bump)));
    let recommended = warning("3.5.33", None).unwrap();
    assert!(recommended.contains("Kubernetes") && recommended.ends_with("-bump-revision=1000000000"), "{recommended}");
    assert_eq!(warning("3.5.33", Some(1_000_000_000)), None);
    assert!(warning("3.5.33", Some(1)).unwrap().contains("a bump of 1 is too small"));
    let too_old = warning("3.4.23", None).unwrap();
    assert!(too_old.contains("restart the API servers") && !too_old.contains("-bump-revision"), "{too_old}");
    assert!(!revision_warning(&restore(healthy("3.5.33"), backup("3.5.33"))).unwrap().contains("Kubernetes"));
}

#[test]
fn a_bump_that_cannot_be_performed_is_refused() {
    let refusal = |version, source| {
        let source = RestoreSource { bump_revision: Some(1000), ..source };
        let refusals = restore(healthy(version), source).plan().unwrap_err();
        refusals.into_iter().find(|refusal| refusal.rule == "bump-revision-supported").unwrap()
    };
    let too_old = refusal("3.4.23", backup("3.4.23"));
    assert!(too_old.seen.contains("3.4.23 cannot bump") && too_old.fix.contains("3.4.27"), "{too_old:?}");
    assert!(refusal("3.5.33", with_v2("3.5.33")).fix.contains("5eed5eed/snapshot.db"));
    assert!(refusal("2.2.5", with_v2("2.2.5")).seen.contains("only v2 keys"));
}

#[test]
fn a_resumed_restore_keeps_the_bump_that_it_began_with() {
    let resumed = |began, asked| {
        let wanted = restore(healthy("3.5.33"), kubernetes_snapshot("3.5.33", began));
        Wanted { backup: kubernetes_snapshot("3.5.33", asked), ..wanted.cut_off(ReplacementPhase::Replacing) }
    };
    for asked in [None, Some(7)] {
        let plan = resumed(Some(7), asked).plan().unwrap();
        assert_eq!(plan.finished_by(), ["restore", "-bump-revision=7", "/var/backups/my etcd.db"]);
    }
    assert!(resumed(Some(7), Some(8)).refused("replacement-under-way").contains("started with -bump-revision=7"));
    assert!(resumed(None, Some(8)).refused("replacement-under-way").contains("started without -bump-revision"));
    assert!(!revision_warning(&resumed(None, None)).unwrap().contains("-bump-revision"));
    let plan = Wanted { begin: Begin::Anew, ..resumed(Some(7), Some(8)) }.plan().unwrap();
    assert_eq!(plan.replacement().unwrap().bump_revision, Some(8));
}
