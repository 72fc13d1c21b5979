//! Plans a rollback to the members' previous version, from the inventory, the knowledge, the last run and the user's
//! request. The result is a plan, a list of options with their costs, nothing to do, or refusals.
//!
//! Until the cluster version advances, the old binaries are swapped back one member at a time and nothing is lost.
//! After that, both remaining options lose writes: the rollback points of all members, or a restore. The user has to
//! choose. The live cluster determines which case applies. The last run only supplies the previous version and its
//! backup.

mod binaries;
mod choices;
mod from_points;
mod points;
mod steps;
mod swap_back;
pub(crate) mod undo_restore;

use std::collections::{BTreeMap, BTreeSet};

use binaries::MemberVersions;
pub use choices::{Choices, PointSet};

use crate::facts::survey::{Survey, SurveyedMember};
use crate::knowledge::Rung;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::changes::{going_back, readd};
use crate::plan::model::Command;
pub use crate::plan::model::RollbackMethod;
use crate::plan::model::{Plan, Refusal, ReplacementKind};
use crate::plan::preconditions::checks::{health, own_data, safe_start};
use crate::plan::preconditions::data_swap::{self, Notes};
use crate::plan::preconditions::needs::{Gathered, Need, PlanResult};
use crate::plan::preconditions::past_changes::PastChanges;
pub use crate::plan::preconditions::past_changes::{BackupTaken, LastRun};
use crate::plan::rules::PlanRule;
use crate::units::{Fix, Minor, Problem, Version, fix, quorate};

/// The rollback that the user requested.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RollbackRequest {
    /// The version to roll back to, if it is ambiguous.
    pub to: Option<Version>,
    pub by: RollbackMethod,
}

/// The result of planning a rollback.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Rollback {
    Plan(Box<Plan>),
    /// There is nothing to do, for the reason in this sentence.
    Nothing(String),
    /// The cluster version has advanced. Every option loses writes, so the user has to choose.
    Choices(Box<Choices>),
}

impl From<Plan> for Rollback {
    fn from(plan: Plan) -> Self {
        Self::Plan(Box::new(plan))
    }
}

/// The inputs of a rollback plan.
#[derive(Clone, Copy)]
pub struct RollbackInput<'a> {
    pub input: Input<'a>,
    /// The runs that changed the members' version, newest first, back to the one that started from the requested
    /// version.
    pub runs: &'a [LastRun],
    /// The newest backup for each etcd version.
    pub backups: &'a BTreeMap<Version, BackupTaken>,
    pub asked: &'a RollbackRequest,
    /// The latest run was an unfinished rollback. It still has to be verified, even if all members are rolled back.
    pub is_unproved: bool,
    /// The data that the rollback points replace is only moved aside.
    pub skips_backup: bool,
}

impl<'a> RollbackInput<'a> {
    fn last(&self) -> Option<&'a LastRun> {
        self.runs.first()
    }

    /// Returns the last run that moved members off `version`.
    fn last_run_from(&self, version: &Version) -> Option<&'a LastRun> {
        self.runs.iter().find(|run| run.from == *version)
    }
}

/// Returns whether the spec implies a lossless rollback: it declares the release that some members still run, others
/// run a newer one, and the cluster version has not advanced.
pub fn is_declared(input: &Input<'_>) -> bool {
    let survey = Survey::from_inventory(input.inventory);
    let to = &input.cluster.version;
    let runs = |is_wanted: fn(&Version, &Version) -> bool| {
        survey.serving().any(|(_, etcd)| is_wanted(&etcd.server_version, to))
    };
    cluster_version(&survey) == Some(to.minor()) && runs(Version::eq) && runs(Version::gt)
}

/// Like [`plan`]. It needs releases only if the old binaries were not kept.
pub(crate) fn decide(input: &Input<'_>, asked: &RollbackRequest, gathered: &Gathered) -> PlanResult<Rollback> {
    gathered.require([Need::PastChanges(asked.to.clone())])?;
    let PastChanges { runs, backups, is_unverified } = &gathered.past;
    let from = RollbackInput {
        input: *input,
        runs,
        backups,
        asked,
        is_unproved: *is_unverified,
        skips_backup: gathered.watchers.choices.skips_backup,
    };
    let mut rollback = match plan(&from) {
        Err(refusals)
            if refusals
                .iter()
                .all(|refusal| refusal.is(PlanRule::OldBinaryKept) || refusal.is(PlanRule::ReleaseAvailable)) =>
        {
            let mut wanted = BTreeSet::new();
            if refusals.iter().any(|refusal| refusal.is(PlanRule::OldBinaryKept)) {
                wanted.extend(wanted_releases(&from));
            }
            if refusals.iter().any(|refusal| refusal.is(PlanRule::ReleaseAvailable)) {
                let survey = Survey::from_inventory(input.inventory);
                let running = survey.serving_in_cluster().map(|(_, etcd)| etcd.server_version.clone()).max();
                wanted.extend(crate::plan::base::releases::for_each_host(input.inventory, running.as_slice()));
            }
            let with_releases = |input: &Input<'_>| plan(&RollbackInput { input: *input, ..from });
            gathered.with_releases(input, &wanted, with_releases)??
        }
        first => first?,
    };
    if let Rollback::Plan(plan) = &mut rollback {
        plan.request.command = Command::Rollback { to: asked.to.clone(), method: asked.by };
        going_back::review(plan, input)?;
        going_back::revisions::attach(plan, input, &gathered.watchers)?;
        crate::plan::changes::tools::add_to_rollback(plan, input.inventory);
        crate::plan::steps::hooks::attach(plan);
    }
    Ok(rollback)
}

/// Plans the rollback, or returns every reason to refuse.
pub fn plan(from: &RollbackInput<'_>) -> Result<Rollback, Vec<Refusal>> {
    let survey = Survey::from_inventory(from.input.inventory);
    match data_swap::notes(from.input.inventory) {
        Notes::None => {}
        Notes::One(note) if note.kind == ReplacementKind::Rollback => return from_points::finish(from, &survey, &note),
        Notes::One(note) if note.kind == ReplacementKind::Readd && from.asked.by != RollbackMethod::Cancel => {
            return readd::finish(&from.input, &note).map(Rollback::from);
        }
        Notes::One(note) if note.kind == ReplacementKind::Restore && from.asked.by == RollbackMethod::Cancel => {
            return from_points::cancel(from, &survey, &note, Findings::default());
        }
        Notes::One(_) | Notes::Wrong(_) => return Err(data_swap::refusals(from.input.inventory)),
    }
    if from.asked.by == RollbackMethod::Cancel {
        let mut why = "there is no rollback in progress to cancel".to_owned();
        // A restore stops the members before it writes its marker files.
        if survey.stopped().next().is_some() {
            why.push_str(&format!(". Members are stopped: start them with {}", quorate!("apply")));
        }
        return Ok(Rollback::Nothing(why));
    }
    let mut findings = Findings::default();
    // A member of another cluster is never rolled back with the others, by any method, because it does not share their
    // history.
    let is_one_cluster = health::one_cluster(&survey, &mut findings);
    if is_one_cluster && from.asked.by == RollbackMethod::Swap {
        own_data::check_data_cluster_ids(&survey, &mut findings);
        safe_start::check(&survey, &mut findings);
    } else {
        survey.members.iter().for_each(|member| safe_start::check_force_new_cluster(member, &mut findings));
    }
    if is_one_cluster && refuse_during_downgrade(from, &survey, &mut findings) {
        return Err(findings.refusals);
    }
    let Some(versions) = MemberVersions::from_survey(&survey, &mut findings) else {
        return Err(findings.refusals);
    };
    let to = match target(from, &survey, &versions, &mut findings) {
        Target::To(to) => to,
        Target::Nothing(why) => return Ok(Rollback::Nothing(why)),
        Target::Refused => return Err(findings.refusals),
    };
    match situation(from, &survey, &versions, &to, &mut findings) {
        Some(Situation::Mixed) => swap_back::plan(from, &survey, &versions, &to, findings),
        Some(Situation::Completed { rung }) if from.asked.by != RollbackMethod::Points => {
            Ok(Rollback::Choices(Box::new(choices::collect(from, &survey, &versions, &to, rung))))
        }
        Some(Situation::Completed { .. } | Situation::Down) => {
            from_points::begin(from, &survey, &versions, &to, findings)
        }
        None => Err(findings.refusals),
    }
}

/// Returns the releases to fetch because a host did not keep the old binary, by version and architecture.
pub fn wanted_releases(from: &RollbackInput<'_>) -> BTreeSet<(Version, String)> {
    let survey = Survey::from_inventory(from.input.inventory);
    let mut findings = Findings::default();
    let Some(versions) = MemberVersions::from_survey(&survey, &mut findings) else { return BTreeSet::new() };
    let Target::To(to) = target(from, &survey, &versions, &mut findings) else { return BTreeSet::new() };
    let changed = survey.members.iter().filter(|member| !binaries::is_on(member, &to));
    let hosts = changed.filter_map(SurveyedMember::host).filter(|host| !host.staged.contains_key(&to));
    hosts.map(|host| (to.clone(), host.arch.clone())).collect()
}

/// Refuses a rollback during an unfinished downgrade, because reverting that is an upgrade. The downgrade is detected
/// from etcd's downgrade state, or from the last run, because a leader on the older version may have cleared that state
/// early.
fn refuse_during_downgrade(from: &RollbackInput<'_>, survey: &Survey<'_>, findings: &mut Findings) -> bool {
    let by_last_run = from.last().filter(|last| last.goes_down()).map(|last| last.to.minor());
    let Some(to) = survey.downgrade_to().or(by_last_run) else { return false };
    if cluster_version(survey).is_some_and(|live| live > to && survey.downgrade_to().is_none()) {
        return false;
    }
    let above: Vec<&Version> =
        survey.serving().map(|(_, etcd)| &etcd.server_version).filter(|running| running.minor() > to).collect();
    let Some(newest) = above.iter().max() else { return false };
    let lower = from.last().map(|last| &last.to).filter(|version| version.minor() == to);
    let lower = lower.map_or_else(|| format!("to a {to} release"), |version| format!("= \"{version}\""));
    findings.rule(PlanRule::DowngradeUnderWay).refuse(
        Problem::observed(format!(
            "a downgrade to {to} is in progress, and {} of {} members still run {newest}",
            above.len(),
            survey.members.len()
        ))
        .expected("a downgrade must be finished or canceled by declaring a version in the spec")
        .fix(fix!(
            "to cancel it without losing data, set version = \"{newest}\" and run ",
            quorate!("apply"),
            "; to finish it, set version {lower} and run ",
            quorate!("apply")
        )),
    );
    true
}

enum Target {
    To(Version),
    Nothing(String),
    Refused,
}

/// Returns the version to roll back to: the requested one, otherwise the oldest in a mixed cluster, otherwise the
/// version before the last run, otherwise that of the rollback points.
fn target(from: &RollbackInput<'_>, survey: &Survey<'_>, versions: &MemberVersions, findings: &mut Findings) -> Target {
    let newest = &versions.newest;
    if let Some(asked) = &from.asked.to {
        if asked > newest {
            findings.rule(PlanRule::RollbackTarget).refuse(
                Problem::observed(format!("-to {asked} is newer than {newest}, the newest version that a member runs"))
                    .expected("the target of a rollback must be an older version")
                    .fix(format!("to upgrade, declare version = \"{asked}\" in the spec and apply")),
            );
            return Target::Refused;
        }
        return if versions.all_run(asked) { already_at(from, versions, asked) } else { Target::To(asked.clone()) };
    }
    if versions.oldest < *newest {
        if versions.different > 2 {
            findings.rule(PlanRule::RollbackTarget).refuse(
                Problem::observed(format!("members run {} different versions: {}", versions.different, versions.each))
                    .expected("the version to roll back to must be unambiguous")
                    .fix("pass -to VERSION"),
            );
            return Target::Refused;
        }
        return Target::To(versions.oldest.clone());
    }
    if let Some(last) = from.last() {
        if last.to == *newest && last.from < *newest {
            return Target::To(last.from.clone());
        }
        if last.to == *newest && last.from > *newest {
            let why = format!(
                "the last run downgraded all members from {0} to {newest}; to upgrade again, declare version = \
                 \"{0}\" and apply",
                last.from
            );
            return nothing_or_start(from, versions, newest, why);
        }
        if last.from == *newest {
            return already_at(from, versions, newest);
        }
    }
    match points::newest_version_below(survey, newest) {
        Some(version) => Target::To(version),
        None => {
            let why = format!(
                "all members run {newest}, and no recorded run or rollback point shows the previous version (pass it \
                 with `-to VERSION`)"
            );
            nothing_or_start(from, versions, newest, why)
        }
    }
}

/// Handles a cluster whose members all have `version`. A member that an interrupted upgrade or rollback left stopped is
/// started. Using rollback points would needlessly lose later writes.
fn already_at(from: &RollbackInput<'_>, versions: &MemberVersions, version: &Version) -> Target {
    if from.is_unproved && from.asked.by == RollbackMethod::Swap {
        return Target::To(version.clone());
    }
    nothing_or_start(from, versions, version, format!("all members already run {version}"))
}

fn nothing_or_start(from: &RollbackInput<'_>, versions: &MemberVersions, version: &Version, why: String) -> Target {
    if !versions.all_serve && from.asked.by == RollbackMethod::Swap {
        return Target::To(version.clone());
    }
    Target::Nothing(why)
}

/// The state of the cluster between the two versions.
enum Situation<'k> {
    /// The cluster version is still the old one, and the old binary can read what the new one wrote.
    Mixed,
    Completed {
        rung: &'k Rung,
    },
    /// No member is serving, and the user asked for the rollback points, which are valid in any state.
    Down,
}

fn situation<'k>(
    from: &RollbackInput<'k>,
    survey: &Survey<'_>,
    versions: &MemberVersions,
    to: &Version,
    findings: &mut Findings,
) -> Option<Situation<'k>> {
    let newest = &versions.newest;
    let mut refuse = |rule: PlanRule, seen: String, must: &str, fix: Fix| {
        findings.rule(rule).refuse(Problem::observed(seen).expected(must).fix(fix));
    };
    let rung = from.input.knowledge.rung(to.minor(), newest.minor());
    if rung.is_none() && to.minor() != newest.minor() {
        let cluster = survey.agreed(|etcd| etcd.cluster_version.clone()).flatten().map(|version| version.minor());
        refuse(
            PlanRule::OneMinorAtATime,
            format!("the rollback target is {to}, but members run {newest}"),
            "a rollback can revert only one minor version, that of the last upgrade",
            match cluster {
                Some(minor) if minor == to.minor() => Fix::from(format!(
                    "the cluster version is still {minor}: on each member that runs {}, one at a time, restore a \
                     {minor} binary by hand and restart it",
                    newest.minor()
                )),
                _ => match from.backups.get(to) {
                    Some(backup) => fix!(
                        "declare version = \"{to}\" and run ",
                        quorate!("restore", backup.id),
                        format!(
                            " to return to the data as of {}. That stops all members and loses all later writes",
                            backup.taken_at
                        )
                    ),
                    None => {
                        fix!("restore a backup of that version instead; there is no {to} backup on this machine")
                    }
                },
            },
        );
        return None;
    }
    if !survey.any_serving() {
        if from.asked.by == RollbackMethod::Points {
            return Some(Situation::Down);
        }
        // `apply` starts members that quorate created as they are, even in the middle of an upgrade.
        let start = if from.input.cluster.runtime.is_managed() {
            fix!(
                "start the members unchanged with ",
                quorate!("apply"),
                " (they have their data), then run this command again"
            )
        } else {
            fix!("start the members (they have their data), then plan again")
        };
        let or_points = rung.is_some() && points::find(survey, to).is_ok();
        let points = if or_points {
            fix!("; or run ", quorate!("rollback", "-points"), ", which loses all writes since the points were taken")
        } else {
            fix!("")
        };
        refuse(
            PlanRule::ClusterAnswers,
            format!("no member responds: {}", versions.each),
            "at least one member must respond, because only a member can report whether the cluster version has \
             advanced",
            fix!(start, points),
        );
        return None;
    }
    let Some(live) = cluster_version(survey) else {
        refuse(
            PlanRule::ClusterVersionDecided,
            "members report different cluster versions, or none".to_owned(),
            "all responding members must report the same cluster version, because it determines whether the old \
             binaries can be swapped back",
            fix!("wait a few seconds and run this command again"),
        );
        return None;
    };
    let Some(rung) = rung else {
        // Another patch of the same minor version, so the cluster version has not changed.
        return allows_swap_back(from, findings).then_some(Situation::Mixed);
    };
    if live == rung.to {
        return Some(Situation::Completed { rung });
    }
    if live != rung.from {
        refuse(
            PlanRule::MembersNearClusterVersion,
            format!("the cluster version is {live}, but the rollback would revert {} -> {}", rung.from, rung.to),
            "the cluster version must be one of those two versions",
            fix!("pass the version to roll back to with -to VERSION"),
        );
        return None;
    }
    let undeclared = undeclared(survey);
    if versions.all_serve_newest && !undeclared.is_empty() {
        refuse(
            PlanRule::MemberDeclared,
            format!(
                "all declared members run {newest}, but the cluster version is still {live}, and the cluster also \
                 has {undeclared}, which the spec does not declare"
            ),
            "the spec must declare every member, because any member on the older version holds the cluster version \
             back",
            fix!("add a member block for each of them, then run this command again"),
        );
        return None;
    }
    if versions.all_serve_newest {
        refuse(
            PlanRule::ClusterVersionAboutToMove,
            format!("all members run {newest}, but the cluster version is still {live}"),
            "the cluster version advances within seconds of the last member's start, and an old binary swapped in at \
             that moment would not start",
            fix!("wait a few seconds and run this command again to see the remaining options"),
        );
        return None;
    }
    allows_swap_back(from, findings).then_some(Situation::Mixed)
}

/// Lists the members that are in the member list but not in the spec. Valid only if all declared members are serving.
fn undeclared(survey: &Survey<'_>) -> String {
    let list = survey.serving_in_cluster().next().map(|(_, etcd)| &etcd.members);
    let unknown = list.into_iter().flatten().filter(|listed| survey.name_of(listed.id).is_none());
    let names = unknown.map(|listed| if listed.name.is_empty() { listed.id.to_string() } else { listed.name.clone() });
    names.collect::<Vec<_>>().join(", ")
}

/// Refuses `-points` when a lossless rollback is possible. Returns `true` if it was not requested.
fn allows_swap_back(from: &RollbackInput<'_>, findings: &mut Findings) -> bool {
    if from.asked.by == RollbackMethod::Swap {
        return true;
    }
    findings.rule(PlanRule::PointsNeeded).refuse(
        Problem::observed("-points was given, but the cluster version has not advanced")
            .expected(
                "a rollback must not lose writes if it can avoid that, and here the old binaries can be swapped \
                 back one at a time",
            )
            .fix(fix!("run ", quorate!("rollback"), " without -points")),
    );
    false
}

fn cluster_version(survey: &Survey<'_>) -> Option<Minor> {
    survey.agreed(|etcd| etcd.cluster_version.as_ref().map(Version::minor)).flatten()
}
