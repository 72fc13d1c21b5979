//! Recovering from a lost quorum.

use super::builders::*;
use super::membership_changes::{outline, warns};
use crate::facts::identity::{BranchBasis, DataVerdict, Identification, IdentityVerdict, KnownBackup};
use crate::facts::inventory::NextStart;
use crate::facts::log_end::LogEnd;
use crate::plan::commands::recover;
use crate::plan::commands::recover::{RecoveryRequest, StartFirst};
use crate::plan::model::{Action, ClusterOp, Plan, Refusal};
use crate::plan::preconditions::needs::{Gathered, Need, NoPlan, PlanResult, Proof, ProofVerdict};
use crate::testing::member_id;
use crate::units::{ClusterId, Problem, RaftIndex, Revision};
use crate::view::{Style, decision_text, plan_text};

const ALL_STEPS_FROM_M1: &str = "stop m1, copy m1, stop m2, stop m3, force m1, retire m2, retire m3, backup m1, create m2, join m2, create m3, join m3";

fn cluster_id() -> ClusterId {
    healthy("3.5.37").inventory.members[0].etcd.known().unwrap().cluster_id
}

/// A request with the commit index in the WAL of each numbered member.
fn with_logs(commits: &[(usize, u64)]) -> RecoveryRequest {
    let log = |&(number, commit): &(usize, u64)| {
        let commit = RaftIndex(commit);
        let cluster_id = cluster_id();
        (name(&format!("m{number}")), LogEnd { member_id: member_id(number), cluster_id, commit, last: commit })
    };
    RecoveryRequest { logs: commits.iter().map(log).collect(), ..RecoveryRequest::default() }
}

fn lost(members: &[&str]) -> RecoveryRequest {
    RecoveryRequest { lost: members.iter().map(|member| name(member)).collect(), ..RecoveryRequest::default() }
}

fn all_down() -> Situation {
    healthy("3.5.37").managed().down("m1").down("m2").down("m3")
}

#[track_caller]
fn proof(outcome: PlanResult) -> (crate::units::MemberName, Proof) {
    let Err(NoPlan::Needs(needs)) = &outcome else { panic!("nothing is asked for: {outcome:?}") };
    let [Need::Proof(name, proof)] = needs.as_slice() else { panic!("{needs:?} is not one proof") };
    (name.clone(), proof.clone())
}

impl Situation {
    /// Plans, and passes each proof that the request has no verdict for.
    pub(crate) fn recovery(&self, request: &RecoveryRequest) -> Result<Plan, Vec<Refusal>> {
        let mut request = request.clone();
        loop {
            match self.decide(&request) {
                Ok(plan) => return Ok(plan),
                Err(NoPlan::Refused(refusals)) => return Err(refusals),
                Err(needs) => match proof(Err(needs)) {
                    (name, Proof::Trial(_)) => request.verdicts.insert(name, ProofVerdict::Served),
                    (name, Proof::ReadOnly(_)) => request.verdicts.insert(name, ProofVerdict::Intact),
                },
            };
        }
    }

    fn decide(&self, request: &RecoveryRequest) -> PlanResult {
        self.gathering(None, request.verdicts.clone(), |input, gathered| recover::decide(input, request, gathered)).0
    }

    #[track_caller]
    fn not_recovered(&self, request: &RecoveryRequest) -> String {
        let refusals = self.recovery(request).unwrap_err();
        refusals.iter().map(|refusal| refusal.rule.as_str()).collect::<Vec<_>>().join(", ")
    }
}

#[test]
fn the_others_keep_their_data_until_the_newest_log_is_forced() {
    let plan = all_down().recovery(&with_logs(&[(1, 90), (2, 80), (3, 70)])).unwrap();
    assert_eq!(outline(&plan), ALL_STEPS_FROM_M1);
    let finished_by = plan.finishing_arguments();
    assert!(finished_by[0] == "recover" && finished_by.contains(&"-from=m1".to_owned()), "{finished_by:?}");
    assert!(asks(&plan, "quorum-has-data"), "starting them would lose nothing");
    let plan = all_down().recovery(&with_logs(&[(1, 80), (3, 90)])).unwrap();
    assert_eq!(plan.survivor().unwrap(), &name("m3"));
}

#[test]
fn an_older_survivor_is_told_what_it_lacks() {
    let request = RecoveryRequest { from: Some(name("m1")), ..with_logs(&[(1, 80), (3, 90)]) };
    let text = unwrapped(&plan_text(&all_down().recovery(&request).unwrap(), Style::plain(100)));
    assert!(text.contains("m3 has committed 10 more entries. How far m2 got is unknown"), "{text}");
}

#[test]
fn unreachable_members_that_could_be_a_quorum_must_be_named() {
    let situation = healthy("3.5.37").managed().without_leader().unreachable("m2").unreachable("m3");
    let refusals = situation.recovery(&RecoveryRequest::default()).unwrap_err();
    assert!(refusals[0].joined_fix().contains("`quorate recover -lost=m2 -lost=m3`"), "{refusals:?}");
    assert_eq!(situation.not_recovered(&lost(&["m2", "m9"])), "member-declared");
    let plan = situation.recovery(&lost(&["m2", "m3"])).unwrap();
    assert_eq!(outline(&plan), "stop m1, copy m1, force m1, backup m1");
    assert!(warns(&plan, "lost-members"));
}

#[test]
fn an_old_host_is_not_forgotten_when_the_address_changes() {
    let moved = healthy("3.5.37").managed().without_leader().off_its_host("m2").off_its_host("m3");
    assert!(moved.recovery(&RecoveryRequest::default()).is_ok(), "the declared hosts were checked");
    let moved = moved.declared(|cluster| {
        cluster.members[1].address = "10.0.9.2".to_owned();
        cluster.members[2].address = "10.0.9.3".to_owned();
    });
    assert_eq!(moved.not_recovered(&RecoveryRequest::default()), "quorum-lost");
    let plan = moved.recovery(&lost(&["m2", "m3"])).unwrap();
    assert_eq!(outline(&plan), "stop m1, copy m1, force m1, backup m1, create m2, join m2, create m3, join m3");
}

#[test]
fn a_member_that_joined_since_the_survivor_started_counts_for_the_quorum() {
    let list = |count: usize| {
        let entries: Vec<String> =
            (1..=count).map(|number| format!("m{number}=http://10.0.0.1{number}:2380")).collect();
        entries.join(",")
    };
    let half = || {
        let half = with_members("3.5.37", 4).managed().silent("m1").silent("m2").down("m3").down("m4");
        half.option("m1", "initial-cluster", &list(3))
    };
    let request = with_logs(&[(1, 90), (2, 80)]);
    assert_eq!(half().not_recovered(&request), "quorum-lost", "m4 may never have joined");

    let updated = half().facts("m1", |facts| {
        let mut options = facts.options.clone();
        options.iter_mut().find(|option| option.name == "initial-cluster").unwrap().value = list(4);
        facts.next_start = Some(NextStart { args: facts.args.clone(), options });
    });
    assert_eq!(updated.recovery(&request).unwrap().survivor(), Some(&name("m1")));
}

#[test]
fn unsafe_recoveries_are_refused() {
    let plain = RecoveryRequest::default();
    let from_m1 = RecoveryRequest { from: Some(name("m1")), ..RecoveryRequest::default() };
    let alone = || healthy("3.5.37").managed().without_leader().down("m2").down("m3");
    assert_eq!(healthy("3.5.37").down("m3").not_recovered(&plain), "quorum-lost");
    assert_eq!(all_down().not_recovered(&plain), "survivor-found");
    assert_eq!(alone().alarm("CORRUPT", 1).not_recovered(&from_m1), "survivor-found");
    assert_eq!(alone().option("m1", "force-new-cluster", "true").not_recovered(&plain), "no-forced-cluster");
    let mut two_clusters = with_logs(&[(1, 90), (2, 95)]);
    two_clusters.logs.get_mut(&name("m2")).unwrap().cluster_id = ClusterId(0xbad);
    assert_eq!(all_down().not_recovered(&two_clusters), "data-of-one-cluster");
}

#[test]
fn an_interrupted_recovery_keeps_its_survivor() {
    let request = RecoveryRequest { forced: Some(name("m1")), ..with_logs(&[(1, 80), (2, 90)]) };
    assert_eq!(outline(&all_down().recovery(&request).unwrap()), ALL_STEPS_FROM_M1);
    let serving = || {
        let alone = healthy("3.5.37").managed().down("m2").down("m3").unlisted("m2").unlisted("m3");
        alone.etcd("m1", |etcd| etcd.leader = Some(member_id(1)))
    };
    let rest = "backup m1, retire m2, retire m3, create m2, join m2, create m3, join m3";
    assert_eq!(outline(&serving().recovery(&request).unwrap()), rest);
    let still_forced = serving().option("m1", "force-new-cluster", "true");
    assert_eq!(outline(&still_forced.recovery(&request).unwrap()), ALL_STEPS_FROM_M1);
    assert_eq!(still_forced.rules_against(&["m2", "m3"]), ["no-forced-cluster"]);
}

#[test]
fn an_interrupted_recovery_waits_for_the_host_of_its_survivor() {
    let situation = all_down().unreachable("m1");
    let request = RecoveryRequest { forced: Some(name("m1")), ..with_logs(&[(2, 10), (3, 10)]) };
    assert_eq!(situation.not_recovered(&request), "host-reachable");
    let plan = situation.recovery(&RecoveryRequest { lost: vec![name("m1")], ..request }).unwrap();
    assert_eq!(plan.survivor().unwrap(), &name("m2"));
}

#[test]
fn a_full_database_does_not_prevent_a_recovery() {
    let full = all_down().facts("m1", |facts| facts.data_dir.db_size = Some(crate::units::Bytes::mebi(2049)));
    let plan = full.recovery(&with_logs(&[(1, 90)])).unwrap();
    assert_eq!(outline(&plan), ALL_STEPS_FROM_M1);
    assert!(warns(&plan, "quota-room") && plan.tolerates_no_space());
}

fn failing(members: &[&str], request: RecoveryRequest) -> RecoveryRequest {
    let exited = |member: &&str| (name(member), ProofVerdict::Exited { fatal: Some("bad page".to_owned()) });
    RecoveryRequest { verdicts: members.iter().map(exited).collect(), ..request }
}

#[test]
fn candidates_are_proven_in_the_order_of_their_logs() {
    let logs = || with_logs(&[(1, 80), (2, 90), (3, 70)]);
    let (first, Proof::Trial(trial)) = proof(all_down().decide(&logs())) else { panic!() };
    assert_eq!(first, name("m2"));
    assert!(trial.copies_data && trial.arguments.contains(&"--force-new-cluster=true".to_owned()));
    let plan = all_down().recovery(&failing(&["m2"], logs())).unwrap();
    assert_eq!(outline(&plan), ALL_STEPS_FROM_M1);
    let text = unwrapped(&plan_text(&plan, Style::plain(100)));
    assert!(text.contains("m2: it is not the survivor: a copy of its data exits at startup: bad page"), "{text}");
    assert!(text.contains("m2 has committed 10 more entries"), "{text}");
    assert_eq!(all_down().not_recovered(&failing(&["m1", "m2", "m3"], logs())), "survivor-found");
}

#[test]
fn an_older_log_is_not_chosen_without_evidence_against_the_newer() {
    let mut slow = with_logs(&[(1, 80), (2, 90)]);
    slow.verdicts.insert(name("m2"), ProofVerdict::TimedOut);
    assert_eq!(all_down().not_recovered(&slow), "survivor-found");
    let forced = failing(&["m2"], RecoveryRequest { forced: Some(name("m2")), ..with_logs(&[(1, 80), (2, 90)]) });
    assert!(all_down().recovery(&forced).unwrap_err()[0].joined_fix().contains("`quorate recover -from=m1`"));
}

#[test]
fn a_running_learner_is_never_the_survivor() {
    let situation = healthy("3.5.37").managed().without_leader().down("m1").down("m2");
    let plan = situation.etcd("m3", |etcd| etcd.is_learner = true).recovery(&with_logs(&[(1, 1)])).unwrap();
    assert_eq!(plan.survivor().unwrap(), &name("m1"));
}

#[test]
fn data_is_checked_in_place_if_a_copy_does_not_fit() {
    let with_free = |mebi| all_down().facts("m1", move |facts| facts.data_dir.free = crate::units::Bytes::mebi(mebi));
    let request = with_logs(&[(1, 90)]);
    assert!(matches!(proof(with_free(70).decide(&request)), (_, Proof::ReadOnly(_))));
    let plan = with_free(70).recovery(&request).unwrap();
    assert_eq!(outline(&plan), ALL_STEPS_FROM_M1.replace("copy m1, ", "back up m1, "));
    assert!(!asks(&plan, "survivor-not-copied") && warns(&plan, "survivor-found"));
    let plan = with_store(with_free(70), Err(Problem::observed("timed out"))).recovery(&request).unwrap();
    assert!(asks(&plan, "survivor-not-copied"));
    assert_eq!(with_free(10).not_recovered(&request), "disk-data");
}

#[test]
fn data_that_was_moved_aside_is_used_only_if_no_member_has_any() {
    let retired =
        |request: RecoveryRequest| RecoveryRequest { retired: [(name("m3"), "run-7".to_owned())].into(), ..request };
    let from_m3 = |request: RecoveryRequest| RecoveryRequest { from: Some(name("m3")), ..retired(request) };
    let damaged = || failing(&["m1"], with_logs(&[(1, 90)]));
    assert!(
        all_down().recovery(&retired(damaged())).unwrap_err()[0].joined_fix().contains("`quorate recover -from=m3`")
    );
    let plan = all_down().recovery(&from_m3(damaged())).unwrap();
    assert_eq!(outline(&plan), "move back m3");
    assert_eq!(plan.finishing_arguments(), ["recover", "-from=m3"]);
    assert_eq!(all_down().not_recovered(&from_m3(with_logs(&[(1, 90)]))), "survivor-found");
}

fn asks(plan: &Plan, rule: &str) -> bool {
    plan.open_decisions().any(|note| note.rule == rule)
}

#[test]
fn a_quorum_that_passes_its_proofs_is_a_decision() {
    let logs = || with_logs(&[(1, 90), (2, 80), (3, 70)]);
    let is_asked = |request: RecoveryRequest| asks(&all_down().recovery(&request).unwrap(), "quorum-has-data");
    assert!(is_asked(logs()));
    assert!(is_asked(RecoveryRequest { from: Some(name("m3")), ..logs() }));
    assert!(is_asked(failing(&["m2"], logs())));
    assert!(!is_asked(failing(&["m2", "m3"], logs())));
    assert!(!is_asked(with_logs(&[(1, 90)])));
    assert!(!is_asked(RecoveryRequest { forced: Some(name("m1")), ..logs() }));
    let partitioned = healthy("3.5.37").managed().without_leader();
    assert!(asks(&partitioned.recovery(&RecoveryRequest::default()).unwrap(), "quorum-has-data"));
}

#[test]
fn a_stopped_quorum_is_started_and_recovered_only_if_that_fails() {
    let request = |start| RecoveryRequest { start, ..with_logs(&[(1, 90), (2, 80), (3, 70)]) };
    let start = all_down().recovery(&request(StartFirst::Due)).unwrap();
    assert!(start.survivor().is_none() && start.open_decisions().next().is_none(), "{}", outline(&start));
    assert!(matches!(start.steps().next().unwrap().action, Action::Cluster(ClusterOp::StartTogether { .. })));
    let recovery = all_down().recovery(&request(StartFirst::Failed)).unwrap();
    assert!(recovery.survivor().is_some() && !asks(&recovery, "quorum-has-data"));
}

/// The end of a change log.
pub(crate) fn logged(revision: u64) -> KnownBackup {
    let taken_at = crate::health::causes::tests::NOW;
    KnownBackup {
        id: "base".to_owned(),
        taken_at,
        served_until: taken_at,
        cluster_id: cluster_id(),
        revision: Some(Revision(revision)),
        record: None,
        is_scheduled: true,
        raft_index: Default::default(),
        precedes_restore: false,
        flaw: None,
        interval: None,
        is_moment: true,
    }
}

pub(super) fn with_store(mut situation: Situation, backups: Result<Vec<KnownBackup>, Problem>) -> Situation {
    situation.inventory.identity = Some(Box::new(Identification {
        record: None,
        identity: IdentityVerdict::Own,
        data: DataVerdict::Kept,
        backups: Some(backups),
        branch_basis: BranchBasis::OnlyBranch,
        other_branches: Vec::new(),
        rivals: Vec::new(),
        returned: Vec::new(),
    }));
    situation
}

/// Returns whether stored data is opened for a stopped m1 that has committed entry 90, and the decision if that fails.
fn with_newer_data(backups: Result<Vec<KnownBackup>, Problem>, revision: Option<u64>) -> (bool, Option<String>) {
    let request = RecoveryRequest { from: Some(name("m1")), ..with_logs(&[(1, 90)]) };

    let verdicts = [(name("m1"), ProofVerdict::Served)].into();
    let is_opened = std::cell::Cell::new(false);
    let (plan, _) = with_store(all_down(), backups).gathering(None, verdicts, |input, gathered| {
        is_opened.set(gathered.met.contains(&Need::StoredData("base".to_owned())));
        let gathered = Gathered {
            database_revisions: revision.map(|revision| (name("m1"), Revision(revision))).into_iter().collect(),
            unopened: [("base".to_owned(), Problem::observed("no key"))].into(),
            controller_arch: gathered.controller_arch.clone(),
            met: gathered.met.clone(),
            releases: gathered.releases.clone(),
            verdicts: gathered.verdicts.clone(),
            ..Gathered::default()
        };
        recover::decide(input, &request, &gathered)
    });
    let plan = plan.unwrap();
    let decision = plan.open_decisions().find(|note| note.rule == "log-is-newer");
    (is_opened.get(), decision.map(|note| decision_text(&plan, &note.rule)))
}

#[test]
fn stored_data_that_is_further_is_opened_and_a_decision_only_if_that_fails() {
    let log = || Ok(vec![logged(50)]);
    assert_eq!(with_newer_data(log(), Some(50)), (false, None));
    let (is_opened, decision) = with_newer_data(log(), Some(40));
    assert!(is_opened && decision.unwrap().contains("no key"));
    assert!(with_newer_data(log(), None).0);
    assert!(with_newer_data(Err(Problem::observed("timed out")), Some(50)).1.unwrap().contains("timed out"));

    let with_later_entries = KnownBackup { is_moment: false, raft_index: RaftIndex(95), ..logged(50) };
    assert_eq!(with_newer_data(Ok(vec![with_later_entries]), Some(50)), (true, None));
    let of_another_cluster = KnownBackup { cluster_id: ClusterId(1), ..logged(50) };
    assert_eq!(with_newer_data(Ok(vec![of_another_cluster]), None), (false, None));
}
