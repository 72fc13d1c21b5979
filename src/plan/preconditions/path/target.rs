//! Determines the transition from the live versions to the declared one.

use std::collections::BTreeSet;

use crate::diff::images::wanted_instead;
use crate::facts::inventory::{EtcdFacts, MemberView};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::knowledge::{Defect, Flaw, Knowledge, ReleaseStatus, Rung};
use crate::plan::base::findings::Findings;
use crate::plan::base::transition::{Direction, Transition, runs};
use crate::plan::preconditions::checks::options::fatal_at_next_start;
use crate::plan::preconditions::path::downgrade_path;
use crate::plan::preconditions::preparation::settings;
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, PreReleases, SettingsPolicy};
use crate::units::{Fix, MemberName, Minor, Problem, Version, fix, quorate};

/// Checks the declared version and returns the transition to it, or `None` if it is refused. `goal` is the
/// version at the end of the upgrade path.
pub fn find(
    cluster: &Cluster,
    goal: &Version,
    survey: &Survey<'_>,
    knowledge: &Knowledge,
    findings: &mut Findings,
) -> Option<Transition> {
    let to = &cluster.version;
    let before = findings.refusals.len();
    known_release(cluster, knowledge, findings);
    if findings.refusals.len() > before {
        return None;
    }
    if survey.serving().any(|(_, etcd)| etcd.server_version != *to) {
        warn_of_older_patch(to, knowledge, findings);
    }
    let Some(cluster_version) = survey.agreed(|etcd| etcd.cluster_version.clone()) else {
        // Members of different clusters already have a refusal.
        if survey.cluster_id().is_some() {
            refuse_cluster_version(survey, "members report different cluster versions".to_owned(), findings);
        }
        return None;
    };
    let Some(cluster_version) = cluster_version else {
        refuse_cluster_version(survey, "the cluster version is not decided yet".to_owned(), findings);
        return None;
    };
    let live = minor_of_new_cluster(survey).unwrap_or(cluster_version.minor());
    if let Some(rung) = downgrade_path::rung(to.minor(), live, survey, knowledge) {
        return downgrade_path::path(to, live, rung, survey, findings);
    }
    if to.minor() < live {
        downgrade_path::refuse_unsupported(cluster, live, survey, knowledge, findings);
        return None;
    }
    let next = knowledge.next_minor(live);
    if to.minor() > live && next != Some(to.minor()) {
        refuse_skipped_minor(to, live, next, survey, findings);
        return None;
    }
    let waits =
        |member: &SurveyedMember<'_>| member.etcd().is_some_and(|etcd| is_ahead(&etcd.server_version, to, goal));
    let on_this_leg = || survey.members.iter().filter(|member| !waits(member));
    let mut left: BTreeSet<_> =
        on_this_leg().filter(|member| !runs(member, to)).map(|member| member.view.name.clone()).collect();
    for member in on_this_leg() {
        check_member_version(member, to, live, knowledge, findings);
    }
    refuse_older_release(survey, to, live, findings);
    let from = survey.oldest_running().cloned().unwrap_or_else(|| to.clone());
    // All members may run the new binary before the cluster version has advanced, so the rung still starts from `live`.
    // A stopped member may be what holds it back.
    let installed = survey.stopped().filter_map(|member| member.facts()?.binary.version.clone());
    let down = installed.filter(|version| version.minor() == live);
    // Otherwise the rollback points record which version the members ran before.
    let before = || {
        let points =
            survey.members.iter().filter_map(SurveyedMember::facts).flat_map(|facts| &facts.data_dir.rollback_points);
        points.map(|point| &point.version).filter(|version| version.minor() == live).max().cloned()
    };
    let from = if from.minor() > live { down.min().or_else(before).unwrap_or(cluster_version.clone()) } else { from };
    // The cluster version drops as soon as the first downgraded member serves, so upgrading again is a full rung.
    let from = oldest_downgraded(survey, live, knowledge).filter(|below| **below < from).cloned().unwrap_or(from);
    let cluster_version_behind = to.minor() != cluster_version.minor() || to.minor() != from.minor();
    if !cluster_version_behind {
        left.extend(to_restart(cluster, survey, knowledge));
    }
    Some(Transition {
        from,
        to: to.clone(),
        left,
        cluster_version_behind,
        direction: Direction::Up,
        downgrade_target: survey.downgrade_to(),
    })
}

/// Whether a member already runs a later minor version of the path to `goal`, as after its host was reinstalled. It is left
/// alone until the others have reached it.
pub fn is_ahead(running: &Version, leg: &Version, goal: &Version) -> bool {
    running.minor() > leg.minor() && running <= goal && leg < goal
}

/// Returns the members whose options differ from the spec, if the spec allows quorate to rewrite them, those with a manual
/// change to revert, and those that move to another image. One that would not start again is included too, so that it is repaired or refused.
fn to_restart(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge) -> BTreeSet<MemberName> {
    let may_rewrite = cluster.rollout.settings == SettingsPolicy::Rewrite;
    let differs = |member: &&SurveyedMember<'_>| {
        let has_other_options = member.facts().is_some_and(|facts| settings::differ(cluster, facts, knowledge));
        let would_exit = !fatal_at_next_start(cluster, member, knowledge).is_empty();
        let has_manual_change = member.host().is_some_and(|host| host.vitals.reverts.needs_restart());
        (may_rewrite && has_other_options)
            || has_manual_change
            || would_exit
            || wanted_instead(cluster, member.view).is_some()
    };
    survey.members.iter().filter(differs).map(|member| member.view.name.clone()).collect()
}

/// Returns the members' minor version if one of them was created but has never served. Such a member holds a new
/// cluster's version at etcd's minimum, although no upgrade is in progress.
pub fn minor_of_new_cluster(survey: &Survey<'_>) -> Option<Minor> {
    let never_served = |member: &SurveyedMember<'_>| match member.status {
        MemberState::Stopped { facts } | MemberState::NeverStarted { facts } => !facts.data_dir.has_member,
        _ => false,
    };
    let running = survey.agreed(|etcd| etcd.server_version.minor());
    if !survey.members.iter().any(never_served) {
        return None;
    }
    running
}

/// For a plan that brings the declared version to the cluster.
pub fn warn_of_older_patch(version: &Version, knowledge: &Knowledge, findings: &mut Findings) {
    let ReleaseStatus::Older { latest, mentions } = knowledge.release_status(version) else { return };
    let mut text = format!("{version} is not the latest patch of its minor version; {latest} is");
    for defect in mentions {
        text.push_str(&format!(". {}", defect.fact.what.trim_end_matches('.')));
    }
    let has_fix = |flaw: &Flaw| flaw.versions.contains(version) && !flaw.versions.contains(latest);
    if knowledge.flaws().iter().any(has_fix) {
        text.push_str(&format!(". {latest} also has fixes for security or data loss: quorate explain {version}"));
    }
    findings.rule(PlanRule::ReleaseKnown).warn(text);
}

/// Checks that the declared version may be installed.
pub fn known_release(cluster: &Cluster, knowledge: &Knowledge, findings: &mut Findings) {
    let version = &cluster.version;
    let mut refuse = |seen: String, fix: String, defect: Option<&Defect>| {
        let source = defect.and_then(|defect| defect.fact.sources.first());
        let problem = Problem::new("the declared version must be a known good release", seen).fix(fix);
        findings.rule(PlanRule::ReleaseKnown).source(source).refuse(problem);
    };
    match knowledge.release_status(version) {
        ReleaseStatus::Latest => {
            findings.pass(PlanRule::ReleaseKnown, format!("{version} is the latest known patch of its minor version"))
        }
        ReleaseStatus::Older { .. } | ReleaseStatus::NewerPatch { .. } => {
            findings.pass(PlanRule::ReleaseKnown, format!("{version} is a patch of a known minor version"))
        }
        ReleaseStatus::KnownBad { defects } => {
            let why: Vec<_> = defects.iter().map(|defect| defect.fact.what.as_str()).collect();
            let instead = defects.iter().map(|defect| &defect.use_instead).max();
            refuse(
                format!("the spec declares {version}, which has known defects: {}", why.join("; ")),
                instead.map_or_else(String::new, |instead| format!("declare {instead} instead")),
                defects.first().copied(),
            );
        }
        ReleaseStatus::UnknownMinor { newest } => refuse(
            format!("the spec declares {version}, but quorate has no knowledge of {}", version.minor()),
            format!(
                "declare {newest} or older, or use a quorate version or knowledge directory that supports {}",
                version.minor()
            ),
            None,
        ),
        ReleaseStatus::PreRelease { latest } if version.pre_release().is_none() => {
            let seen = format!("the spec declares {version}, but quorate's facts about it come from {latest}");
            match cluster.rollout.pre_releases {
                PreReleases::Allow => {
                    findings.rule(PlanRule::ReleaseKnown).warn(format!("{seen}, so read its upgrade guide"))
                }
                PreReleases::Refuse => {
                    let fix = "update quorate. To rely on these facts instead, read etcd's upgrade guide, and set \
                               pre_releases = \"allow\" in the rollout block";
                    refuse(seen, fix.to_owned(), None);
                }
            }
        }
        ReleaseStatus::PreRelease { .. } => {
            let seen = format!("the spec declares {version}, which is a pre-release");
            match cluster.rollout.pre_releases {
                PreReleases::Allow => {
                    let text = format!("{seen}; the final release may not be able to read its data");
                    findings.rule(PlanRule::ReleaseKnown).warn(text);
                }
                PreReleases::Refuse => refuse(
                    seen,
                    "declare a final release. For a disposable cluster, set pre_releases = \"allow\" in the rollout \
                     block to accept pre-releases"
                        .to_owned(),
                    None,
                ),
            }
        }
    }
}

fn refuse_cluster_version(survey: &Survey<'_>, seen: String, findings: &mut Findings) {
    let describe = |(view, etcd): (&MemberView, &EtcdFacts)| match &etcd.cluster_version {
        Some(version) => format!("{}: {version}", view.name),
        None => format!("{}: not decided", view.name),
    };
    let reported: Vec<_> = survey.serving().map(describe).collect();
    findings.rule(PlanRule::ClusterVersionDecided).refuse(
        Problem::observed(format!("{seen} ({})", reported.join(", ")))
            .expected("the cluster version must be decided and the same on all members before planning")
            .fix(
                "wait a few seconds and plan again; if the problem persists, find the member whose peer URL does \
                 not respond to /version",
            ),
    );
}

pub fn describe_versions(survey: &Survey<'_>) -> String {
    let versions = survey.serving().map(|(view, etcd)| format!("{} runs {}", view.name, etcd.server_version));
    versions.collect::<Vec<_>>().join(", ")
}

const UPGRADE_GUIDE: &str = "https://etcd.io/docs/latest/upgrades/upgrading-etcd/";

fn refuse_skipped_minor(to: &Version, live: Minor, next: Option<Minor>, survey: &Survey<'_>, findings: &mut Findings) {
    let fix = match next {
        Some(next) => format!("declare a {next} release and apply it first, then continue from there"),
        None => format!("use a knowledge directory that has the rungs from {live} onward"),
    };
    findings.rule(PlanRule::OneMinorAtATime).source(Some(UPGRADE_GUIDE)).refuse(
        Problem::observed(format!(
            "the spec declares {to}, but the cluster version is {live} ({})",
            describe_versions(survey)
        ))
        .expected(
            "a cluster must be upgraded one minor version at a time; etcd does not support skipping one, but \
             does not prevent it either",
        )
        .fix(format!("{fix} (this knowledge directory has no release for one of the intermediate minor versions)")),
    );
}

/// Returns the oldest release among the members that are below the cluster version and configured to accept it.
pub fn oldest_downgraded<'a>(survey: &Survey<'a>, live: Minor, knowledge: &Knowledge) -> Option<&'a Version> {
    survey.members.iter().filter_map(|member| downgraded_version(member, live, knowledge)).min()
}

/// Returns the member's running or installed version, if it is below the cluster version and the member has the option
/// to accept that. An interrupted downgrade leaves this state.
fn downgraded_version<'a>(member: &SurveyedMember<'a>, live: Minor, knowledge: &Knowledge) -> Option<&'a Version> {
    let (facts, version) = match member.status {
        MemberState::Serving { etcd, .. } => (member.facts()?, &etcd.server_version),
        MemberState::Stopped { facts } => (facts, facts.binary.version.as_ref()?),
        _ => return None,
    };
    let option = knowledge.rung(version.minor(), live).and_then(Rung::compatibility_option)?;
    facts.option(option).is_some_and(|set| set.value != "false").then_some(version)
}

/// Checks that a member runs the live or the target minor version. For a stopped member, checks the binary on disk.
fn check_member_version(
    member: &SurveyedMember<'_>,
    to: &Version,
    live: Minor,
    knowledge: &Knowledge,
    findings: &mut Findings,
) {
    if downgraded_version(member, live, knowledge).is_some() {
        return;
    }
    if let MemberState::Stopped { facts } = member.status
        && let Some(version) = facts.binary.version.as_ref()
        && version.minor() != live
        && version.minor() != to.minor()
    {
        findings.rule(PlanRule::BinaryOnDisk).member(member.view).refuse(
            Problem::observed(format!(
                "{member} is down, and {} is {version}, but the cluster version is {live}",
                facts.binary.path
            ))
            .expected(match to.minor() {
                next if next == live => format!("a stopped member must start on a {live} release"),
                next => format!("a stopped member must start on a {live} or {next} release"),
            })
            .fix(format!("restore the {live} binary that it ran at that path, then plan again")),
        );
    }
    let Some(etcd) = member.etcd() else {
        return;
    };
    let running = &etcd.server_version;
    if running.minor() != live && running.minor() != to.minor() {
        findings.rule(PlanRule::MembersNearClusterVersion).member(member.view).refuse(
            Problem::observed(format!(
                "{member} runs {running}, but the cluster version is {live} and the spec declares {to}"
            ))
            .expected(match to.minor() == live {
                true => format!("every member must run a {live} release, because the spec declares one"),
                false => {
                    format!("every member must run a {live} release or a release of the declared {}", to.minor())
                }
            })
            .fix(if running.minor() > live && knowledge.next_minor(live) != Some(running.minor()) {
                Fix::from(format!(
                    "{member} has skipped a minor version. Declare {running} or later, so that the others follow it"
                ))
            } else {
                fix!(
                    format!("declare a {} release to finish the upgrade, or run ", running.minor()),
                    quorate!("rollback"),
                    " to return to {live}"
                )
            }),
        );
    }
}

/// Refuses members that run a newer patch than the declared one. They share one refusal, because one spec change fixes
/// them all.
fn refuse_older_release(survey: &Survey<'_>, to: &Version, live: Minor, findings: &mut Findings) {
    let is_off_path = |running: &Version| running.minor() != live && running.minor() != to.minor();
    let newer: Vec<_> =
        survey.serving().filter(|(_, etcd)| etcd.server_version > *to && !is_off_path(&etcd.server_version)).collect();
    let Some(newest) = newer.iter().map(|(_, etcd)| &etcd.server_version).max() else {
        return;
    };
    let per_member: Vec<_> =
        newer.iter().map(|(view, etcd)| format!("{} runs {}", view.name, etcd.server_version)).collect();
    findings
        .rule(PlanRule::NoStepDown)
        .member(if let [(view, _)] = newer.as_slice() { Some(*view) } else { None })
        .refuse(
            Problem::observed(format!("{} already, but the spec declares {to}", per_member.join(", ")))
                .expected("a member must not move to an older release than it runs")
                .fix(fix!("declare {newest} or a newer patch; otherwise ", downgrade_path::alternatives(to))),
        );
}
