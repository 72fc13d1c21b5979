//! The checks before a rolling pass, and the plan that results from it.

use crate::facts::inventory::{HostFacts, MemberFacts};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::knowledge::MixedRollback;
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::releases::Pins;
use crate::plan::base::transition::{Direction, Transition};
use crate::plan::model::{Action, ClusterOp, Kind, Plan, Refusal, Rung};
use crate::plan::preconditions::checks::{
    disk_space, health, hosts, options, quorum, quota, readd, requirements, retention,
};
use crate::plan::preconditions::path::downgrade_path;
use crate::plan::rules::PlanRule;
use crate::plan::steps::backup;
use crate::spec::model::{Cluster, Toggle};
use crate::units::{Bytes, Fix, Problem, Version, fix, quorate};

/// Returns the refusals, never an empty list. If no check refused, the cause is that no member responded.
pub(in crate::plan) fn nonempty_refusals(mut findings: Findings, survey: &Survey<'_>) -> Vec<Refusal> {
    if findings.refusals.is_empty() {
        let describe =
            |member: &SurveyedMember<'_>| format!("{member}: {}", member.view.etcd.why().unwrap_or("answers"));
        let observed = survey.members.iter().map(describe).collect::<Vec<_>>().join("; ");
        findings.rule(PlanRule::ClusterAnswers).refuse(
            Problem::observed(observed)
                .expected("at least one member must respond, because only a member can report the cluster's state")
                .fix("start the members (they have their data), then plan again")
                .with_plan_hints(&survey.failure_hints()),
        );
    }
    findings.refusals
}

pub(in crate::plan) fn run_preflight_checks(
    input: &Input<'_>,
    survey: &Survey<'_>,
    path: &Transition,
    release_size: Bytes,
    findings: &mut Findings,
) {
    hosts::check(input, survey, path, findings);
    hosts::check_lockable(input.cluster, survey, findings);
    disk_space::check(input, survey, path, release_size, findings);
    options::check(input, path, &survey.members, findings);
    quota::check_lowered(input, survey, path, findings);
    retention::check(input.cluster, survey, findings);
    quorum::check(input, survey, path, findings);
    // Starting a stopped member can only help.
    if path.left.iter().filter_map(|name| survey.member(name)).any(SurveyedMember::has_process) {
        health::check_quorum_after_stop(survey, input.knowledge, findings);
    }
    if !path.left.is_empty() {
        backup::checked_action(input, survey, &input.cluster.version, findings);
    }
    rollback_points(input.cluster, survey, path, findings);
    if path.is_rung() {
        match path.rung(input.knowledge) {
            Some(rung) => {
                if rung.rollback.mixed == MixedRollback::RemoveAndReadd && path.direction == Direction::Up {
                    readd::check(rung, survey, findings);
                }
                match path.direction {
                    Direction::Up => requirements::check(input, rung, path, survey, findings),
                    Direction::Down => downgrade_path::check(input, rung, path, survey, findings),
                }
            }
            None => findings.rule(PlanRule::RungKnown).refuse(
                Problem::observed(format!("there is no known rung from {} to {}", path.live_minor(), path.to.minor()))
                    .expected("the requirements of a rung must be known before it is applied")
                    .fix("use a knowledge directory that has this rung"),
            ),
        }
    }
}

/// Returns the hint for a binary on disk that is neither the running nor the new one. If it matches a binary staged on
/// the host, it may be left from an interrupted swap, but an operator may also have installed the same release.
fn unexpected_binary_hint(host: &HostFacts, facts: &MemberFacts, running: &Version, wanted: Option<&Version>) -> Fix {
    if host.launch.in_set.is_some() {
        return fix!(
            "give the StatefulSet the image of {running} again, in the values or the manifest that it comes from"
        );
    }
    let known = facts.binary.sha256.and_then(|file| host.staged.iter().find(|(_, digest)| **digest == file));
    let restore_hint = format!("restore the {running} binary at that path, then plan again");
    match known.map(|(version, _)| version).filter(|version| Some(*version) != wanted) {
        Some(version) if version > running => fix!(
            "the file is the {version} binary that quorate staged on this host. If a run was interrupted, declare \
             {version} and apply to finish it, then declare the version you want. Otherwise {restore_hint}"
        ),
        Some(version) if version < running => fix!(
            "the file is the {version} binary that quorate keeps on this host. If a rollback was interrupted, \
             finish it with ",
            quorate!("rollback"),
            ". If a downgrade was interrupted, declare {version} and apply, then declare the version you want. \
             Otherwise {restore_hint}"
        ),
        _ => fix!("find out who installed the file; {restore_hint}"),
    }
}

/// Refuses a binary on disk that is neither the running nor the new one: a restart would run it, and a swap would have
/// to discard it. This catches it while the member is still running.
pub(in crate::plan) fn check_binaries_on_disk(
    survey: &Survey<'_>,
    pins: &Pins<'_>,
    wanted: Option<&Version>,
    findings: &mut Findings,
) {
    for member in survey.members.iter().filter(|member| member.binary_was_replaced()) {
        let (Some(facts), Some(host), Some(etcd)) = (member.facts(), member.host(), member.etcd()) else { continue };
        let new = pins.get(&host.arch).and_then(|pin| pin.binaries.get("etcd")).map(|binary| binary.sha256);
        // Until the release is fetched, only the version can be compared. Planning is repeated once it is fetched.
        let is_wanted = match new {
            Some(_) => facts.binary.sha256 == new,
            None => wanted.is_some() && facts.binary.version.as_ref() == wanted,
        };
        if is_wanted {
            continue;
        }
        let version = facts.binary.version.as_ref().map_or_else(|| "unknown version".to_owned(), Version::to_string);
        let digest = facts.binary.sha256.map_or_else(|| "unreadable".to_owned(), |digest| digest.short());
        findings.rule(PlanRule::BinaryOnDisk).member(member.view).refuse(
            Problem::observed(format!(
                "{member} runs {}, but {} is a different binary ({version}, sha256 {digest})",
                etcd.server_version, facts.binary.path
            ))
            .expected(match wanted.filter(|wanted| **wanted != etcd.server_version) {
                Some(wanted) => format!(
                    "the binary on disk must be the running one ({}) or the declared release ({wanted})",
                    etcd.server_version
                ),
                None => {
                    format!("the binary on disk must be the running one ({})", etcd.server_version)
                }
            })
            .fix(unexpected_binary_hint(host, facts, &etcd.server_version, wanted)),
        );
    }
}

fn rollback_points(cluster: &Cluster, survey: &Survey<'_>, path: &Transition, findings: &mut Findings) {
    // A downgrade is reverted by an upgrade, not by rollback points.
    if !path.is_rung() || path.left.is_empty() || path.is_downgrade() {
        return;
    }
    if cluster.rollback_points.enabled == Toggle::Off {
        findings.rule(PlanRule::RollbackPoints).warn(
            "rollback points are disabled in the spec, so after the upgrade completes only the backup can be restored",
        );
        return;
    }
    for (member, size) in hosts::too_large_for_rollback_points(cluster, survey, path) {
        findings.rule(PlanRule::RollbackPoints).member(member.view).warn(format!(
            "no rollback points are taken: its data directory is {size}, `rollback_points.max_size` is {}, and a \
             rollback needs a point on every member. After the upgrade completes, only the backup can be restored",
            cluster.rollback_points.max_size
        ));
    }
}

/// Builds the plan of a rolling pass. `kind` is `None` if the pass brings the cluster to the declared version.
pub(in crate::plan) fn assemble(
    kind: Option<Kind>,
    input: &Input<'_>,
    survey: &Survey<'_>,
    path: &Transition,
    findings: Findings,
    rung: Option<Rung>,
) -> Plan {
    let steps = || rung.iter().flat_map(|rung| &rung.steps);
    let stages = kind.is_some() || steps().any(|step| matches!(step.action, Action::Cluster(ClusterOp::Stage { .. })));
    let kind = kind.unwrap_or(match path.direction {
        _ if steps().next().is_none() => Kind::NothingToDo,
        Direction::Up => Kind::Upgrade,
        Direction::Down => Kind::Downgrade,
    });
    let releases = if stages { input.releases } else { &[] };
    Draft::new(kind, Some(&path.from), &path.to).rungs(rung).releases(releases).finish(input, survey, findings)
}
