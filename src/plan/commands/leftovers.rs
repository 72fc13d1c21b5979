//! Decides which past runs are still needed, and so which of their backups, rollback points and binaries must be kept.
//! Performs no I/O.

use std::collections::{BTreeMap, BTreeSet};

use crate::plan::model::{Action, ClusterOp, Kind, Plan, TurnOp};
use crate::site::{Leftover, LeftoverKind};
use crate::units::{MemberName, Version};

/// A past run of one cluster, to the extent that it is readable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastRun {
    pub id: String,
    pub did: RunEffect,
    /// The version before the run.
    pub from: Option<Version>,
    /// The backup that the run restores.
    pub restores: Option<String>,
    pub succeeded: bool,
}

/// What a run did, or was planned to do, to its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunEffect {
    /// The run changed binaries or data, or may have, so it can be rolled back.
    Change,
    /// The run only started, restarted or defragmented members. It has no rollback and does not affect the rollback of the
    /// previous run.
    Start,
    Nothing,
    /// The run is unreadable and is assumed to have changed the cluster.
    NotKnown,
}

impl RunEffect {
    fn from_plan(plan: &Plan) -> Self {
        let is_start = |operation: &TurnOp| matches!(operation, TurnOp::Start { .. } | TurnOp::RewriteSettings);
        let only_starts = |action: &Action| match action {
            Action::Member(action) => action.operations.iter().all(is_start),
            Action::Cluster(
                ClusterOp::DisarmNoSpace { .. }
                | ClusterOp::StartTogether { .. }
                | ClusterOp::CompareData { .. }
                | ClusterOp::Backup(_)
                | ClusterOp::FirstWrite(_)
                | ClusterOp::Stage { .. }
                | ClusterOp::RepairBinary(_)
                | ClusterOp::InstallMember(_)
                | ClusterOp::TakeRaftSnapshots(_),
            )
            | Action::EndTurn { .. }
            | Action::NotifyClients { .. }
            | Action::Finish { .. } => true,
            _ => false,
        };
        let cancels =
            |action: &Action| matches!(action, Action::Cluster(ClusterOp::EndReplacement { gives_up: Some(_), .. }));
        match plan.kind {
            Kind::Restart | Kind::Reboot | Kind::Defrag | Kind::Certificates | Kind::Urls => Self::Start,
            Kind::Backup
            | Kind::NothingToDo
            | Kind::RestoreKeys
            | Kind::Auth
            | Kind::Tools
            | Kind::RepairHosts
            | Kind::Install
            | Kind::InstallMissing => Self::Nothing,
            // The canceled replacement had not changed anything yet.
            _ if plan.steps().all(|step| cancels(&step.action)) => Self::Nothing,
            _ if plan.steps().all(|step| only_starts(&step.action)) => Self::Start,
            _ => Self::Change,
        }
    }
}

impl PastRun {
    pub fn new(id: &str, plan: Option<&Plan>, succeeded: bool) -> Self {
        let from = plan.and_then(|plan| plan.summary.from.clone());
        let restores = plan.and_then(Plan::restored_from).map(|backup| backup.id.clone());
        let did = plan.map_or(RunEffect::NotKnown, RunEffect::from_plan);
        Self { id: id.to_owned(), did, from, restores, succeeded }
    }
}

/// The IDs of the runs that may still be needed, with the reason for each.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NeededRuns {
    pub why: BTreeMap<String, String>,
    /// The versions before those runs, which a rollback would return to.
    pub versions: BTreeSet<Version>,
}

/// Returns the runs that belong to the last change: the latest successful run, the unsuccessful runs before it that it
/// continued, and all unsuccessful runs after it, with the backups that those restore. Consumes no more of
/// `newest_first` than necessary.
pub fn needed_runs(newest_first: impl IntoIterator<Item = PastRun>) -> NeededRuns {
    let mut needed = NeededRuns::default();
    let mut last_change: Option<String> = None;
    for run in newest_first {
        let why = match (&last_change, run.did) {
            // It does not matter whether a start finished an interrupted run, because the earlier runs are kept either
            // way.
            (_, RunEffect::Nothing | RunEffect::Start) => continue,
            (Some(_), _) if run.succeeded => break,
            (_, RunEffect::NotKnown) => "its run is unreadable and may still have to be continued".to_owned(),
            (None, _) if run.succeeded => {
                last_change = Some(run.id.clone());
                "needed to roll back the last run that changed the cluster".to_owned()
            }
            (Some(last), _) => format!("needed to roll back run {last}, which finished this run's work"),
            (None, _) => "its run has not finished".to_owned(),
        };
        if !run.succeeded
            && last_change.is_none()
            && let Some(backup) = run.restores
        {
            needed.why.insert(backup, format!("run {} is restoring it and has not finished", run.id));
        }
        needed.why.insert(run.id, why);
        needed.versions.extend(run.from);
    }
    needed
}

/// How much to clean up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// Only what is no longer needed.
    Usual,
    /// Also what a rollback of the last upgrade would need, and replaced data that no backup covers.
    All,
}

/// The facts that decide which leftovers are kept.
#[derive(Debug)]
pub struct CleanupFacts<'a> {
    pub needed: &'a NeededRuns,
    /// The IDs of this cluster's runs in this state directory. Any other run belongs to another state directory or
    /// cluster name.
    pub own: &'a BTreeSet<String>,
    /// The running and declared versions.
    pub versions: &'a BTreeSet<Version>,
    /// The members whose data is being replaced. Everything needed to finish that is kept on all hosts.
    pub being_replaced: &'a BTreeSet<MemberName>,
    /// Members run, or may run, different versions. Rollback data is then kept regardless of `extent`.
    pub is_mixed: bool,
    /// The members whose host has another etcd that may use the same store.
    pub shared_store: &'a BTreeSet<MemberName>,
    /// The paths of replaced data that may have writes which no backup has.
    pub sole_copies: &'a BTreeSet<String>,
    pub extent: Extent,
}

/// Returns the reason to keep a leftover, or `None` if it can be removed.
pub fn why_kept(member: &MemberName, leftover: &Leftover, known: &CleanupFacts<'_>) -> Option<String> {
    let keeps_rollback_data = known.extent == Extent::Usual || known.is_mixed;
    let run_reason = |run: &str| {
        let foreign_run = || {
            "belongs to a run from another state directory or cluster name, so it may still be needed there".to_owned()
        };
        let why = known.needed.why.get(run).cloned().or_else(|| (!known.own.contains(run)).then(foreign_run));
        if keeps_rollback_data { why } else { None }
    };
    if let Some(first) = known.being_replaced.first()
        && !matches!(
            leftover.kind,
            LeftoverKind::Part | LeftoverKind::Trial | LeftoverKind::Note | LeftoverKind::Unknown
        )
    {
        return Some(format!("the data of {first} is being replaced; finish that first"));
    }
    if keeps_rollback_data && known.sole_copies.contains(&leftover.path) {
        return Some("it may have writes that no backup has".to_owned());
    }
    match &leftover.kind {
        LeftoverKind::UsedRelease => Some("a member runs from it".to_owned()),
        LeftoverKind::Release { version } if known.versions.contains(version) => {
            Some("the running or declared version".to_owned())
        }
        LeftoverKind::Release { version } if known.needed.versions.contains(version) && keeps_rollback_data => {
            Some("the version before the last upgrade, needed for a rollback".to_owned())
        }
        LeftoverKind::Release { .. } if known.shared_store.contains(member) && keeps_rollback_data => {
            Some("another etcd on this host may need it".to_owned())
        }
        LeftoverKind::Release { .. } | LeftoverKind::Part | LeftoverKind::Trial => None,
        // Without a marker file, the next restore stages its data again. A host that was not observed may have one.
        LeftoverKind::Incoming { .. } if !known.is_mixed => None,
        LeftoverKind::RollbackPoint { run, .. } | LeftoverKind::Replaced { run } | LeftoverKind::Incoming { run } => {
            run_reason(run)
        }
        LeftoverKind::Note => Some("marks a data replacement in progress".to_owned()),
        LeftoverKind::Unknown => {
            Some("named like a quorate file, but this version of quorate does not recognize it".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::Bytes;

    fn run(id: &str, did: RunEffect, succeeded: bool) -> PastRun {
        let from = Some("3.1.20".parse().unwrap());
        PastRun { id: id.to_owned(), did, from, restores: None, succeeded }
    }

    fn ids(newest_first: &[PastRun]) -> Vec<String> {
        needed_runs(newest_first.iter().cloned()).why.into_keys().collect()
    }

    #[test]
    fn the_last_upgrade_with_all_its_attempts_is_needed() {
        let runs = [
            run("f", RunEffect::Nothing, true),
            run("e", RunEffect::Change, true),
            run("d", RunEffect::Change, false),
            run("c", RunEffect::Nothing, false),
            run("b", RunEffect::Change, true),
            run("a", RunEffect::Change, false),
        ];
        assert_eq!(ids(&runs), ["d", "e"]);
        let mut read = 0;
        needed_runs(runs.into_iter().inspect(|_| read += 1));
        assert_eq!(read, 5, "only the necessary runs are read");
    }

    /// The next `apply` restarts members that died. The upgrade before it still counts as the last change.
    #[test]
    fn start_only_runs_keep_the_previous_rollback() {
        let start = |id, succeeded| run(id, RunEffect::Start, succeeded);
        let change = |id, succeeded| run(id, RunEffect::Change, succeeded);
        assert_eq!(ids(&[start("d", true), start("c", true), change("b", true), change("a", true)]), ["b"]);
        // The same holds in the middle of a rung.
        assert_eq!(ids(&[start("d", true), start("c", true), change("b", false), change("a", true)]), ["a", "b"]);
        let effect_of = |plan: &Plan| PastRun::new("x", Some(plan), true).did;
        assert_eq!(effect_of(&crate::view::testing::fixtures::upgrade()), RunEffect::Change);
        assert_eq!(effect_of(&crate::view::testing::fixtures::creation()), RunEffect::Change);
        let down = crate::plan::tests::builders::healthy("3.2.32").down("m3").plan().unwrap();
        assert!(!down.is_empty());
        assert_eq!(effect_of(&down), RunEffect::Start, "{down:?}");
    }

    #[test]
    fn unfinished_runs_and_the_previous_change_are_needed() {
        use RunEffect::Change;
        assert_eq!(ids(&[run("d", Change, false), run("c", Change, true), run("b", Change, true)]), ["c", "d"]);
        assert_eq!(ids(&[run("b", Change, false), run("a", Change, false)]), ["a", "b"]);
        let unreadable = PastRun::new("x", None, false);
        assert_eq!(ids(std::slice::from_ref(&unreadable)), ["x"]);
        let why = &needed_runs([unreadable, run("a", Change, true)]).why["x"];
        assert_eq!(why, "its run is unreadable and may still have to be continued");
        assert_eq!(ids(&[]), Vec::<String>::new());
    }

    #[test]
    fn a_backup_is_needed_until_its_restore_has_finished() {
        let restore =
            |id: &str, succeeded| PastRun { restores: Some("old".to_owned()), ..run(id, RunEffect::Change, succeeded) };
        let upgrade = run("b", RunEffect::Change, true);
        assert_eq!(ids(&[restore("c", false), upgrade.clone()]), ["b", "c", "old"]);
        assert_eq!(ids(&[restore("d", true), restore("c", false), upgrade]), ["c", "d"]);
    }

    fn kept(kind: LeftoverKind, extent: Extent, is_mixed: bool) -> Option<String> {
        let needed = needed_runs([run("r1", RunEffect::Change, true)]);
        let m1: MemberName = "m1".parse().unwrap();
        let versions = BTreeSet::from(["3.2.32".parse().unwrap()]);
        let none = BTreeSet::new();
        let own = BTreeSet::from(["r0".to_owned(), "r1".to_owned()]);
        let known = CleanupFacts {
            needed: &needed,
            own: &own,
            versions: &versions,
            being_replaced: &none,
            is_mixed,
            shared_store: &none,
            sole_copies: &BTreeSet::new(),
            extent,
        };
        why_kept(&m1, &Leftover { kind, size: Bytes(1), path: "/x".to_owned() }, &known)
    }

    #[test]
    fn rollback_data_is_kept_unless_cleaning_all() {
        let point = |id: &str| LeftoverKind::RollbackPoint { run: id.to_owned(), version: "3.1.20".parse().unwrap() };
        let release = |version: &str| LeftoverKind::Release { version: version.parse().unwrap() };
        for (kind, usual, all) in [
            (point("r1"), true, false),
            (point("r0"), false, false),
            (release("3.1.20"), true, false),
            (release("3.2.32"), true, true),
            (release("3.0.17"), false, false),
            (LeftoverKind::UsedRelease, true, true),
            (LeftoverKind::Part, false, false),
            (LeftoverKind::Trial, false, false),
            (LeftoverKind::Note, true, true),
            (LeftoverKind::Unknown, true, true),
            (LeftoverKind::Replaced { run: "r1".to_owned() }, true, false),
            (LeftoverKind::Incoming { run: "r0".to_owned() }, false, false),
        ] {
            let kept = |extent, is_mixed| kept(kind.clone(), extent, is_mixed).is_some();
            assert_eq!(kept(Extent::Usual, false), usual, "{kind:?}");
            assert_eq!(kept(Extent::All, false), all, "{kind:?}, all");
            // Rollback data is kept in the middle of a rung.
            assert_eq!(kept(Extent::All, true), usual, "{kind:?}, all, while versions are mixed");
        }
    }

    #[test]
    fn staged_data_without_a_marker_file_is_removed() {
        let staged = || LeftoverKind::Incoming { run: "r1".to_owned() };
        assert_eq!(kept(staged(), Extent::Usual, false), None);
        assert!(kept(staged(), Extent::Usual, true).is_some());
    }

    #[test]
    fn leftovers_of_foreign_runs_are_kept_unless_cleaning_all() {
        let point = LeftoverKind::RollbackPoint { run: "theirs".to_owned(), version: "3.1.20".parse().unwrap() };
        assert!(kept(point.clone(), Extent::Usual, false).unwrap().contains("another state"));
        assert_eq!(kept(point, Extent::All, false), None);
    }

    #[test]
    fn files_needed_to_finish_a_replacement_are_kept() {
        let m1: MemberName = "m1".parse().unwrap();
        let none = BTreeSet::new();
        let m1s = BTreeSet::from([m1.clone()]);
        let needed = NeededRuns::default();
        let versions = BTreeSet::new();
        let own = BTreeSet::from(["r0".to_owned(), "r1".to_owned()]);
        let known = CleanupFacts {
            needed: &needed,
            own: &own,
            versions: &versions,
            being_replaced: &m1s,
            is_mixed: false,
            shared_store: &none,
            sole_copies: &BTreeSet::new(),
            extent: Extent::All,
        };
        let left = |kind| Leftover { kind, size: Bytes(1), path: "/x".to_owned() };
        let m2: MemberName = "m2".parse().unwrap();
        for kind in [
            LeftoverKind::Incoming { run: "r".to_owned() },
            LeftoverKind::Replaced { run: "r".to_owned() },
            LeftoverKind::Release { version: "3.1.20".parse().unwrap() },
        ] {
            assert!(why_kept(&m1, &left(kind.clone()), &known).is_some());
            // Finishing the replacement needs these on the other hosts too.
            assert!(why_kept(&m2, &left(kind), &known).is_some());
        }
        assert_eq!(why_kept(&m1, &left(LeftoverKind::Part), &known), None);
        assert_eq!(why_kept(&m1, &left(LeftoverKind::Trial), &known), None);
        let shared = CleanupFacts { being_replaced: &none, shared_store: &m1s, extent: Extent::Usual, ..known };
        let release = LeftoverKind::Release { version: "3.0.17".parse().unwrap() };
        assert!(why_kept(&m1, &left(release), &shared).is_some());
    }
}
