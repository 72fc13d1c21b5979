//! Rollbacks while versions are mixed, after completion, and after an interrupted rollback.

mod interrupted;
mod points;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use insta::assert_snapshot;
use proptest::prelude::*;

use super::builders::*;
use crate::facts::inventory::*;
use crate::plan::commands::backup;
use crate::plan::commands::rollback::{
    BackupTaken, LastRun, Rollback, RollbackInput, RollbackMethod, RollbackRequest, plan as plan_rollback,
};
use crate::plan::model::{
    Action, ClusterOp, Kind, Plan, Refusal, ReleasePin, Replacement, ReplacementKind, ReplacementPhase, Step, TurnOp,
};
use crate::plan::{Creation, Input};
use crate::runtime::Templates;
use crate::units::timestamp::time;
use crate::units::{ClusterId, MemberId, RaftIndex, Revision, Version};
use crate::view::{Again, Style, choices_text, refusals_text};

/// A situation and a rollback request.
#[derive(Clone)]
pub struct RollbackCase {
    situation: Situation,
    last: Option<LastRun>,
    backups: BTreeMap<Version, BackupTaken>,
    asked: RollbackRequest,
    is_unproved: bool,
    releases: Vec<ReleasePin>,
}

pub fn rollback_of(case: Situation) -> RollbackCase {
    RollbackCase {
        situation: case,
        last: None,
        backups: BTreeMap::new(),
        asked: RollbackRequest::default(),
        is_unproved: false,
        releases: Vec::new(),
    }
}

fn taken() -> BackupTaken {
    BackupTaken {
        id: "20260102T030000Z-aaaaaaaa".to_owned(),
        dir: "/srv/prod/.quorate/backups/20260102T030000Z-aaaaaaaa".to_owned(),
        taken_at: time("2026-01-02T03:00:05.000Z"),
        revision: Some(Revision(17_900)),
    }
}

impl RollbackCase {
    pub fn by_points(mut self) -> Self {
        self.asked.by = RollbackMethod::Points;
        self
    }

    fn to(mut self, release: &str) -> Self {
        self.asked.to = Some(version(release));
        self
    }

    /// Records the upgrade run in the state.
    pub(super) fn after_run(mut self, from: &str, to: &str) -> Self {
        let binaries =
            self.situation.inventory.members.iter().map(|view| (view.name.clone(), etcd_digest(from))).collect();
        self.last = Some(LastRun { from: version(from), to: version(to), binaries, backup: Some(taken()) });
        self
    }

    /// Records a backup taken on that version.
    pub(super) fn backed_up_on(mut self, release: &str) -> Self {
        self.backups.insert(version(release), taken());
        self
    }

    pub(super) fn result(&self) -> Result<Rollback, Vec<Refusal>> {
        let input = Input {
            cluster: &self.situation.cluster,
            state_dir: Path::new("/srv/prod/.quorate"),
            modules_dir: None,
            templates: &Templates::default(),
            inventory: &self.situation.inventory,
            knowledge: &KNOWLEDGE,
            releases: &self.releases,
            missing_releases: &[],
            held: None,
            creation: Creation::NotKnown,
            cut_off: false,
            until: None,
        };
        let runs = self.last.as_slice();
        let backups = &self.backups;
        plan_rollback(&RollbackInput {
            skips_backup: false,
            input,
            runs,
            backups,
            asked: &self.asked,
            is_unproved: self.is_unproved,
        })
    }

    #[track_caller]
    pub fn plan(&self) -> Plan {
        match self.result() {
            Ok(Rollback::Plan(plan)) => *plan,
            Ok(other) => panic!("{other:?}"),
            Err(refusals) => panic!("{}", refusals_text("prod", &refusals, Style::plain(100))),
        }
    }

    #[track_caller]
    pub fn planned(&self) -> String {
        render_plan(&self.plan())
    }

    #[track_caller]
    fn nothing(&self) -> String {
        match self.result() {
            Ok(Rollback::Nothing(why)) => why,
            other => panic!("{other:?}"),
        }
    }

    #[track_caller]
    fn choices(&self) -> String {
        match self.result() {
            Ok(Rollback::Choices(choices)) => {
                let again = |words: &[&str]| Again {
                    words: ["quorate"].iter().chain(words).map(|&word| word.to_owned()).collect(),
                    untold: Vec::new(),
                };
                choices_text(&choices, &again, Style::plain(100))
            }
            other => panic!("{other:?}"),
        }
    }

    #[track_caller]
    pub(super) fn refused(&self, rules: &[&str]) -> String {
        let refusals = match self.result() {
            Ok(other) => panic!("{other:?}"),
            Err(refusals) => refusals,
        };
        let text = refusals_text("prod", &refusals, Style::plain(100));
        let actual: Vec<&str> = refusals.iter().map(|refusal| refusal.rule.as_str()).collect();
        assert_eq!(actual, rules, "{text}");
        text
    }
}

/// Returns a cluster in which m1 and m3 are upgraded, and every host has kept the old binary.
pub fn mixed(from: &str, to: &str) -> Situation {
    kept(healthy(from).to(to), from).runs("m1", to).runs("m3", to)
}

pub(super) fn kept(situation: Situation, release: &str) -> Situation {
    situation.every_host(|host| {
        host.staged.insert(version(release), etcd_digest(release));
    })
}

/// Returns a fully upgraded cluster in which each member has a rollback point. m2 was stopped last.
pub fn completed(from: &str, to: &str) -> Situation {
    points(kept(healthy(to), from), from, &[("m1", 21, 24_000), ("m3", 22, 24_100), ("m2", 23, 24_200)])
}

/// Adds rollback points, each given as the member, the second at which it was taken, and the raft index.
pub(super) fn points(mut situation: Situation, release: &str, taken: &[(&str, u32, u64)]) -> Situation {
    for (member, second, index) in taken {
        situation = situation.facts(member, |facts| {
            let run = "20260102T030000Z-aaaaaaaa";
            facts.data_dir.rollback_points.push(RollbackPointFacts {
                path: format!("{}.quorate-{run}-v{release}", facts.data_dir.path),
                wal_path: facts.data_dir.wal_dir.as_ref().map(|wal| format!("{wal}.quorate-{run}-v{release}")),
                member: name(member),
                run: run.to_owned(),
                version: version(release),
                taken_at: time(&format!("2026-01-02T03:01:{second:02}.000Z")),
                raft_index: Some(RaftIndex(*index)),
                cluster_id: Some(ClusterId(0xc0ff_ee00)),
                member_id: None,
                listed: BTreeSet::new(),
                peer_urls: Vec::new(),
                given_up: None,
                changed_since: false,
                files: 3,
                files_then: Some(3),
            });
        });
    }
    situation
}

/// Simulates a run interrupted in `phase`, with marker files on these members.
fn interrupted(situation: Situation, phase: ReplacementPhase, members: &[&str]) -> Situation {
    let plan = rollback_of(situation.clone()).by_points().plan();
    let note =
        Replacement { id: Some("20260102T040000Z-bbbbbbbb".to_owned()), phase, ..plan.replacement().unwrap().clone() };
    with_marker_file(situation, &note, members)
}

pub(super) fn with_marker_file(mut situation: Situation, note: &Replacement, members: &[&str]) -> Situation {
    let text = serde_json::to_string(note).unwrap();
    for member in members {
        situation = situation.facts(member, |facts| facts.data_dir.replacing = Some(text.clone()));
    }
    situation
}

fn all_down(situation: Situation) -> Situation {
    NAMES.iter().fold(situation, |situation, member| situation.down(member))
}

const POINTS_ROLLBACK_STEPS: [&str; 15] = [
    "preflight",
    "ready",
    "prepare",
    "stop-all",
    "mark",
    "replace",
    "replace",
    "replace",
    "mark",
    "start-together",
    "mark",
    "start",
    "finish",
    "compare",
    "end",
];

/// Leaves out the steps that keep today's data, which have their own test.
fn shape(plan: &Plan) -> Vec<&'static str> {
    let word = |step: &Step| match &step.action {
        Action::Cluster(ClusterOp::Preflight { .. }) => "preflight",
        Action::Cluster(ClusterOp::ReadyData { .. }) => "ready",
        Action::Cluster(ClusterOp::Prepare { .. }) => "prepare",
        Action::Cluster(ClusterOp::StopAll { .. }) => "stop-all",
        Action::Cluster(ClusterOp::MarkReplacement(_)) => "mark",
        Action::ReplaceData(_) | Action::RevertData(_) => "replace",
        Action::Cluster(ClusterOp::StartTogether { .. }) => "start-together",
        Action::Member(_) => "start",
        Action::Finish { .. } => "finish",
        Action::Cluster(ClusterOp::CompareData { .. }) => "compare",
        Action::Cluster(ClusterOp::EndReplacement { .. }) => "end",
        other => panic!("{other:?}"),
    };
    let keeps_data = |step: &&Step| {
        matches!(
            step.action,
            Action::Cluster(ClusterOp::Backup(_) | ClusterOp::CarryOver(_) | ClusterOp::FinalBackup(_))
        )
    };
    plan.steps().filter(|step| !keeps_data(step)).map(word).collect()
}

#[test]
fn two_of_three_are_rolled_back() {
    assert_snapshot!(rollback_of(mixed("3.1.20", "3.2.32")).planned());
}

#[test]
fn leader_goes_last_with_an_election_if_it_cannot_transfer() {
    // m2 is the leader and is upgraded; m1 is not upgraded.
    let case = kept(healthy("2.1.3").to("2.2.5"), "2.1.3").runs("m2", "2.2.5").runs("m3", "2.2.5");
    assert_snapshot!(rollback_of(case).planned());
}

#[test]
fn a_member_that_is_down_on_the_new_binary_goes_first() {
    let case = mixed("3.1.20", "3.2.32").stopped_with_new_binary("m3");
    assert_snapshot!(rollback_of(case).planned());
}

#[test]
fn first_rolled_back_member_restores_quorum() {
    let case = mixed("3.1.20", "3.2.32").stopped_with_new_binary("m1").stopped_with_new_binary("m3").without_leader();
    let plan = rollback_of(case.clone()).plan();
    let changed: Vec<&str> = plan.steps().filter_map(member_of).map(|action| action.member.as_str()).collect();
    assert_eq!(changed, ["m1", "m3"]);
    // With four of five members down, one more is not enough for quorum.
    let five = kept(with_members("3.1.20", 5).to("3.2.32"), "3.1.20");
    let five = ["m1", "m3", "m4", "m5"].iter().fold(five, |five, member| five.stopped_with_new_binary(member));
    rollback_of(five.without_leader()).refused(&["one-leader"]);
    // No member is down, so the missing leader is unexplained.
    rollback_of(
        mixed("3.1.20", "3.2.32")
            .without_leader()
            .etcd("m1", |etcd| etcd.unhealthy = None)
            .etcd("m3", |etcd| etcd.unhealthy = None),
    )
    .refused(&["one-leader"]);
}

#[test]
fn unresponsive_member_is_stopped_and_rolled_back() {
    let mut case = mixed("3.1.20", "3.2.32");
    case.view("m3").etcd = Observed::Unknown { why: "connection refused".to_owned() };
    let plan = rollback_of(case).plan();
    let first = plan.steps().find_map(member_of).unwrap();
    assert_eq!(first.member.as_str(), "m3");
    assert!(matches!(first.operations[..], [TurnOp::Stop { .. }, TurnOp::SwapBinary, TurnOp::Start { .. }]));
}

pub(super) fn member_of(step: &Step) -> Option<&crate::plan::model::MemberAction> {
    match &step.action {
        Action::Member(action) => Some(action),
        _ => None,
    }
}

#[test]
fn stopped_member_is_started_even_with_nothing_to_roll_back() {
    let plan = rollback_of(kept(healthy("3.1.20"), "3.1.20").down("m1")).plan();
    let changed: Vec<(&str, usize)> =
        plan.steps().filter_map(member_of).map(|action| (action.member.as_str(), action.operations.len())).collect();
    assert_eq!(changed, [("m1", 1)]);
}

#[test]
fn a_member_that_is_down_on_the_old_binary_is_only_started() {
    let case = kept(healthy("3.1.20").to("3.2.32"), "3.1.20").runs("m3", "3.2.32").down("m1");
    let plan = rollback_of(case).plan();
    let changed: Vec<(&str, usize)> =
        plan.steps().filter_map(member_of).map(|action| (action.member.as_str(), action.operations.len())).collect();
    assert_eq!(changed, [("m1", 1), ("m3", 4)]);
}

#[test]
fn patch_rolls_back_regardless_of_the_cluster_version() {
    let case = kept(healthy("3.2.32"), "3.2.30");
    let plan = rollback_of(case.clone()).after_run("3.2.30", "3.2.32").plan();
    assert_eq!(plan.kind, Kind::Rollback);
    assert_eq!(plan.steps().filter_map(member_of).count(), 3);
    // Without state, the previous version 3.2.30 is unknown.
    assert!(rollback_of(case.clone()).nothing().contains("-to VERSION"));
    assert_eq!(rollback_of(case).to("3.2.30").plan().steps().filter_map(member_of).count(), 3);
}

#[test]
fn nothing_to_roll_back() {
    assert!(rollback_of(healthy("3.1.20")).nothing().contains("all members run 3.1.20"));
    assert!(rollback_of(healthy("3.1.20")).after_run("3.1.20", "3.2.32").nothing().contains("already run 3.1.20"));
    assert!(rollback_of(healthy("3.1.20")).to("3.1.20").nothing().contains("already run 3.1.20"));
}

#[test]
fn the_cluster_version_may_move_at_any_moment() {
    let case = kept(NAMES.iter().fold(healthy("3.1.20"), |case, member| case.runs(member, "3.2.32")), "3.1.20");
    assert_snapshot!(
        rollback_of(case.clone()).after_run("3.1.20", "3.2.32").refused(&["cluster-version-about-to-move"])
    );
    // The cluster version cannot advance while a member is down.
    let plan = rollback_of(case.down("m1")).after_run("3.1.20", "3.2.32").plan();
    assert_eq!(plan.steps().filter_map(member_of).count(), 3);
}

/// An undeclared member on the old version holds the cluster version back, so the hint must not suggest waiting.
#[test]
fn an_undeclared_member_that_keeps_the_cluster_version_is_named() {
    let case = kept(NAMES.iter().fold(healthy("3.1.20"), |case, member| case.runs(member, "3.2.32")), "3.1.20");
    let text = rollback_of(case.also_listed(|_| {})).after_run("3.1.20", "3.2.32").refused(&["member-declared"]);
    assert!(text.contains("m4"), "{text}");
}

/// Without the upgrade's state, a kept binary is compared with the running ones.
#[test]
fn unverified_kept_binary_causes_a_warning() {
    let case = mixed("3.1.20", "3.2.32");
    let warned = |case: Situation| {
        let warnings = rollback_of(case).plan().warnings;
        warnings.iter().filter(|warning| warning.rule == "old-binary-kept").count()
    };
    assert_eq!(warned(case.clone()), 0);
    let other = crate::units::Sha256::of(b"changed");
    let changed = case.host("m1", |host| host.staged.values_mut().for_each(|digest| *digest = other));
    assert_eq!(warned(changed.clone()), 1);
    assert!(
        rollback_of(changed)
            .after_run("3.1.20", "3.2.32")
            .plan()
            .warnings
            .iter()
            .all(|note| note.rule != "old-binary-kept")
    );
}

/// The members were upgraded by hand, so the release substitutes for the binary that was not kept.
#[test]
fn members_that_were_upgraded_by_hand_get_the_release() {
    let case = mixed("3.1.20", "3.2.32").host("m1", |host| host.staged.clear());
    rollback_of(case.clone()).refused(&["old-binary-kept"]);
    let mut with_release = rollback_of(case);
    with_release.releases = vec![pin("3.1.20", "amd64")];
    assert_snapshot!(with_release.planned());
    let plan = with_release.plan();
    assert_eq!(plan.releases, [pin("3.1.20", "amd64")]);
    let staged = plan.steps().find_map(|step| match &step.action {
        Action::Cluster(ClusterOp::Stage { members, .. }) => Some(members.clone()),
        _ => None,
    });
    assert_eq!(staged.unwrap(), [name("m1")]);
}

/// The .sha256 file next to the binary records its digest when it was kept.
#[test]
fn modified_kept_binary_is_refused_even_without_state() {
    let case = mixed("3.1.20", "3.2.32").host("m1", |host| host.kept_as = host.staged.clone());
    assert!(rollback_of(case.clone()).plan().warnings.iter().all(|note| note.rule != "old-binary-kept"));
    let other = crate::units::Sha256::of(b"changed");
    let changed = case.host("m1", |host| host.staged.values_mut().for_each(|digest| *digest = other));
    assert_snapshot!(rollback_of(changed).refused(&["old-binary-kept"]));
}

/// The member's disk died while versions were mixed and it was re-added, so its point belongs to the removed member.
#[test]
fn point_of_a_replaced_member_refuses_the_rollback() {
    let ids = |ids: [u64; 3]| ids.map(MemberId).into();
    let point = |member: &'static str, id: u64, listed: [u64; 3]| {
        move |case: Situation| {
            case.facts(member, |facts| {
                for point in &mut facts.data_dir.rollback_points {
                    point.member_id = Some(MemberId(id));
                    point.listed = ids(listed);
                }
            })
        }
    };
    // The point of m2 was taken last.
    let case = point("m1", 1, [1, 2, 3])(point("m2", 2, [1, 2, 9])(completed("3.1.20", "3.2.32")));
    let whole = point("m3", 9, [1, 2, 9])(case.clone());
    rollback_of(whole).after_run("3.1.20", "3.2.32").by_points().plan();
    let replaced = point("m3", 3, [1, 2, 3])(case);
    assert_snapshot!(rollback_of(replaced).after_run("3.1.20", "3.2.32").by_points().refused(&["rollback-points"]));
}

/// Rolling back past newer points abandons them. They must never substitute for points that a later upgrade did not
/// take.
#[test]
fn abandoned_points_are_never_used() {
    let case = points(completed("3.1.20", "3.2.32"), "3.2.32", &[("m1", 31, 30_000), ("m3", 32, 30_100)]);
    let case = points(case, "3.0.17", &[("m1", 11, 900)]);
    let plan = rollback_of(case.clone()).to("3.1.20").by_points().plan();
    let given_up = |member: &str| &plan.replacement().unwrap().members[&name(member)].given_up;
    assert!(given_up("m2").is_empty());
    let point = case.inventory.members[0].host.known().unwrap().member.as_ref().unwrap();
    let later = point.data_dir.rollback_points.iter().find(|point| point.version == version("3.2.32")).unwrap();
    assert_eq!(*given_up("m1"), std::slice::from_ref(&later.path));

    let marked = completed("3.1.20", "3.2.32").facts("m3", |facts| {
        facts.data_dir.rollback_points[0].given_up = Some("20260103T000000Z-cccccccc".to_owned());
    });
    assert_snapshot!(rollback_of(marked).after_run("3.1.20", "3.2.32").by_points().refused(&["rollback-points"]));
}

proptest! {
    /// For any members and indexes, exactly a quorum starts first and includes the longest log, and each member appears
    /// once. All are stopped and marked before any data is replaced, and all data is replaced before any starts.
    #[test]
    fn the_one_safe_order(indexes in proptest::collection::vec(1u64..1000, 3..8)) {
        let names: Vec<String> = (1..=indexes.len()).map(|number| format!("m{number}")).collect();
        let taken: Vec<(&str, u32, u64)> =
            names.iter().zip(&indexes).enumerate().map(|(at, (name, index))| (name.as_str(), 10 + at as u32, *index)).collect();
        let case = points(kept(with_members("3.2.32", indexes.len()), "3.1.20"), "3.1.20", &taken);
        let plan = rollback_of(case).by_points().plan();
        let replacement = plan.replacement().unwrap();
        prop_assert_eq!(replacement.first.len(), indexes.len() / 2 + 1);
        let longest = indexes.iter().max().unwrap();
        let holds_it = |member: &crate::units::MemberName| taken.iter().any(|(name, _, index)| *name == member.as_str() && index == longest);
        prop_assert!(replacement.first.iter().any(holds_it));
        let mut all: Vec<_> = replacement.first.iter().chain(&replacement.then).map(ToString::to_string).collect();
        all.sort();
        prop_assert_eq!(&all, &names);
        let shape = shape(&plan);
        let at = |word: &str| shape.iter().position(|seen| *seen == word).unwrap();
        let last = |word: &str| shape.iter().rposition(|seen| *seen == word).unwrap();
        prop_assert!(at("ready") < at("stop-all") && at("stop-all") < at("mark") && at("mark") < at("replace"));
        let marks: Vec<usize> = (0..shape.len()).filter(|place| shape[*place] == "mark").collect();
        let [_, starting, joining] = marks[..] else { panic!("{marks:?}") };
        prop_assert!(last("replace") < starting && starting < at("start-together"));
        prop_assert!(at("start-together") < joining && joining < at("start") && last("start") < at("compare") && at("compare") < at("end"));
        prop_assert_eq!(shape.iter().filter(|word| **word == "replace").count(), indexes.len());
        prop_assert_eq!(shape.iter().filter(|word| **word == "start").count(), replacement.then.len());
    }
}
