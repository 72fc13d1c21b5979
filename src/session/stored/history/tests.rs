use crate::journal::{EffectResult, Ending, Entry};
use crate::plan::Creation;
use crate::plan::model::{Action, ClusterOp, FirstMemberHold, Kind, Plan, StageSubject, StepId};
use crate::plan::tests::builders::healthy;
use crate::session::base::Session;
use crate::session::stored::parts::ClusterHistory;
use crate::units::Sha256;
use crate::view::testing::fixtures::{creation, paused_upgrade};

struct Runs {
    dir: tempfile::TempDir,
    plan: Plan,
}

impl Runs {
    fn new() -> Self {
        Self { dir: tempfile::tempdir().unwrap(), plan: paused_upgrade() }
    }

    fn session(&self) -> Session {
        Session::of_saved(&Plan { state_dir: self.dir.path().to_owned(), ..self.plan.clone() }).unwrap()
    }

    fn run(&self, id: &str, plan: &Plan, ending: Option<Ending>) {
        self.run_steps(id, plan, &[], ending);
    }

    fn run_steps(&self, id: &str, plan: &Plan, done: &[StepId], ending: Option<Ending>) {
        let run = self.session().state.begin_run_as(id, plan).unwrap();
        let mut journal = run.journal().unwrap();
        let cluster = plan.cluster.to_string();
        let who = String::new();
        let controller = String::new();
        let plan = Sha256([0; 32]);
        journal
            .append(Entry::RunStarted {
                run: id.to_owned(),
                cluster,
                plan,
                who,
                controller,
                pid: 1,
                accepted: Vec::new(),
            })
            .unwrap();
        for &step in done {
            journal.append(Entry::StepDone { step, leader: None, waited_ms: 0 }).unwrap();
        }
        if let Some(ending) = ending {
            journal.append(Entry::RunEnded { ending }).unwrap();
        }
    }

    fn paused(&self) -> Ending {
        let last = self.plan.steps().filter(|step| matches!(step.action, Action::Member(_))).last().unwrap();
        Ending::Held { before: last.id }
    }
}

#[test]
fn only_a_paused_latest_run_lets_the_next_one_continue() {
    let runs = Runs::new();
    assert!(ClusterHistory::new(&runs.session()).paused_at().is_none());
    runs.run("20260101T000000Z-a", &runs.plan, Some(runs.paused()));
    assert!(ClusterHistory::new(&runs.session()).paused_at().is_some());
    let endings = [Some(Ending::Interrupted { signal: "SIGINT".to_owned() }), Some(Ending::Succeeded), None];
    for (day, ending) in (2..).zip(endings) {
        runs.run(&format!("2026010{day}T000000Z-a"), &runs.plan, ending);
        assert!(ClusterHistory::new(&runs.session()).paused_at().is_none());
    }
    runs.run("20260109T000000Z-a", &runs.plan, Some(runs.paused()));
    assert!(ClusterHistory::new(&runs.session()).paused_at().is_some());
}

#[test]
fn a_pass_that_paused_after_its_first_member_is_remembered_until_a_run_finishes_it() {
    let mut runs = Runs::new();
    runs.plan.declared.rollout.holds_after_first_member = true;
    let paused = || ClusterHistory::new(&runs.session()).unfinished_pass().map(|pass| pass.paused);
    let first = Plan { hold_after: Some(FirstMemberHold::Pauses), ..runs.plan.clone() };
    runs.run_steps("20260101T000000Z-a", &first, &[StepId(4)], None);
    assert_eq!(paused(), None);

    runs.run_steps("20260102T000000Z-a", &first, &[StepId(4)], Some(Ending::Held { before: StepId(5) }));
    let interlude = Plan { stages: vec![StageSubject::Clients], ..runs.plan.clone() };
    runs.run("20260103T000000Z-a", &interlude, Some(Ending::Succeeded));
    let after_first = paused().unwrap();
    assert_eq!(after_first.done.len(), 1);

    let rest = Plan { hold_after: Some(FirstMemberHold::Continues(after_first)), ..runs.plan.clone() };
    runs.run_steps("20260104T000000Z-a", &rest, &[StepId(5)], None);
    let after_second = paused().unwrap();
    assert_eq!((after_second.run.as_str(), after_second.done.len()), ("20260102T000000Z-a", 2));

    runs.run_steps("20260105T000000Z-a", &rest, &[StepId(6)], Some(Ending::Succeeded));
    assert_eq!(paused(), None);
}

#[test]
fn work_counts_as_interrupted_until_a_run_succeeds() {
    let runs = Runs::new();
    assert!(!ClusterHistory::new(&runs.session()).was_interrupted());
    let endings = [(None, true), (Some(Ending::Succeeded), false), (Some(runs.paused()), true)];
    for (day, (ending, is_interrupted)) in (1..).zip(endings) {
        runs.run(&format!("2026010{day}T000000Z-a"), &runs.plan, ending);
        assert_eq!(ClusterHistory::new(&runs.session()).was_interrupted(), is_interrupted, "{day}");
    }
}

#[test]
fn a_creation_counts_as_interrupted_until_a_run_succeeds() {
    let runs = Runs::new();
    let plan_of_kind = |kind| Plan { kind, ..runs.plan.clone() };
    let creation = || ClusterHistory::new(&runs.session()).creation();
    assert_eq!(creation(), Creation::NotKnown);
    runs.run("20260101T000000Z-a", &plan_of_kind(Kind::Create), None);
    assert_eq!(creation(), Creation::CutOff);
    let failed = || Ending::Interrupted { signal: "SIGINT".to_owned() };
    runs.run("20260102T000000Z-a", &plan_of_kind(Kind::Upgrade), Some(failed()));
    runs.run("20260103T000000Z-a", &plan_of_kind(Kind::Backup), Some(Ending::Succeeded));
    assert_eq!(creation(), Creation::CutOff);
    runs.run("20260104T000000Z-a", &plan_of_kind(Kind::Upgrade), Some(Ending::Succeeded));
    runs.run("20260105T000000Z-a", &plan_of_kind(Kind::Upgrade), Some(failed()));
    assert_eq!(creation(), Creation::Done);
}

#[test]
fn an_unreadable_run_may_mean_that_the_cluster_has_served() {
    let runs = Runs::new();
    let create = Plan { kind: Kind::Create, ..runs.plan.clone() };
    runs.run("20260101T000000Z-a", &create, Some(Ending::Succeeded));
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::Done);
    let journal = runs.dir.path().join("runs/20260101T000000Z-a/journal.jsonl");
    std::fs::write(&journal, "}{\n{}\n").unwrap();
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::NotReadable);
    runs.run("20260102T000000Z-a", &create, None);
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::NotReadable);
    // An unreadable run does not affect another cluster.
    let other = Plan { cluster: "other".parse().unwrap(), ..runs.plan.clone() };
    let declared = crate::spec::model::Cluster { name: other.cluster.clone(), ..other.declared.clone() };
    let session = Session::of_saved(&Plan { state_dir: runs.dir.path().to_owned(), declared, ..other }).unwrap();
    assert_eq!(ClusterHistory::new(&session).creation(), Creation::NotKnown);
}

#[test]
#[ignore = "full suite"]
fn many_backup_runs_do_not_hide_earlier_runs() {
    let runs = Runs::new();
    runs.run("20260101T000000Z-a", &runs.plan, Some(runs.paused()));
    let backup = Plan { kind: Kind::Backup, ..runs.plan.clone() };
    for number in 0..300 {
        runs.run(&format!("20260102T000000Z-{number}"), &backup, Some(Ending::Succeeded));
    }
    assert!(ClusterHistory::new(&runs.session()).paused_at().is_some());
    runs.run("20260101T000000Z-0", &Plan { kind: Kind::Create, ..runs.plan.clone() }, Some(Ending::Succeeded));
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::Done);
}

#[test]
fn a_creation_is_done_once_the_cluster_is_seen_serving() {
    let runs = Runs::new();
    let create = Plan { kind: Kind::Create, ..runs.plan.clone() };
    runs.run("20260101T000000Z-a", &create, None);
    runs.run("20260102T000000Z-a", &create, None);
    let serving = healthy("3.1.20").inventory;
    let mut down = serving.clone();
    for member in &mut down.members {
        member.etcd = crate::facts::inventory::Observed::Unknown { why: "it is not running".to_owned() };
    }
    ClusterHistory::new(&runs.session()).record_if_serving(&down);
    let mut others = serving.clone();
    for member in &mut others.members {
        if let crate::facts::inventory::Observed::Known(host) = &mut member.host {
            host.member = None;
        }
    }
    ClusterHistory::new(&runs.session()).record_if_serving(&others);
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::CutOff);
    ClusterHistory::new(&runs.session()).record_if_serving(&serving);
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::Done);
}

#[test]
fn a_creation_is_done_once_its_members_served_together() {
    let runs = Runs::new();
    let create = Plan { cluster: runs.plan.cluster.clone(), ..creation() };
    let starts =
        create.steps().find(|step| matches!(step.action, Action::Cluster(ClusterOp::StartTogether { .. }))).unwrap().id;
    runs.run("20260101T000000Z-a", &create, None);
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::CutOff);
    let run = runs.session().state.begin_run_as("20260102T000000Z-a", &create).unwrap();
    let mut journal = run.journal().unwrap();
    let id = "20260102T000000Z-a".to_owned();
    let cluster = create.cluster.to_string();
    let who = String::new();
    let controller = String::new();
    let plan = Sha256([0; 32]);
    journal
        .append(Entry::RunStarted { run: id, cluster, plan, who, controller, pid: 1, accepted: Vec::new() })
        .unwrap();
    // Started members may have served, unless all were seen to exit.
    let effect = crate::journal::OperationRef::new(Some(0), create.step(starts).unwrap().operation(Some(0)).unwrap());
    journal.append(Entry::Intent { step: starts, effect: effect.clone() }).unwrap();
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::Started);
    let cause = Some(crate::journal::FailureCause::AllMembersExited);
    let result = EffectResult::Failed { reason: "m1".to_owned(), log: Vec::new(), todo: Vec::new(), cause };
    journal.append(Entry::Outcome { step: starts, effect, result, took_ms: 1 }).unwrap();
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::CutOff);
    journal.append(Entry::StepDone { step: starts, leader: None, waited_ms: 1 }).unwrap();
    assert_eq!(ClusterHistory::new(&runs.session()).creation(), Creation::Done);
}

#[test]
fn backups_and_runs_of_other_clusters_are_skipped() {
    let runs = Runs::new();
    runs.run("20260101T000000Z-a", &runs.plan, Some(runs.paused()));
    let other = Plan { cluster: "other".parse().unwrap(), ..runs.plan.clone() };
    let backup = Plan { kind: Kind::Backup, ..runs.plan.clone() };
    runs.run("20260102T000000Z-a", &other, Some(Ending::Succeeded));
    runs.run("20260103T000000Z-a", &backup, Some(Ending::Succeeded));
    assert!(ClusterHistory::new(&runs.session()).paused_at().is_some());
    // The newer run is unreadable, so the older one no longer counts.
    std::fs::write(runs.dir.path().join("runs/20260103T000000Z-a/plan.json"), "{").unwrap();
    assert!(ClusterHistory::new(&runs.session()).paused_at().is_none());
}
