//! The planner. Turns the spec, the inventory, the knowledge and the available releases into a [`model::Plan`], or
//! returns every reason to refuse.
//!
//! Planning is a pure function with no I/O, clock or randomness, so the same input gives the same bytes. All decisions
//! are made here and none in [`crate::execute`]. Each step has a reason, each gate states what it waits for, and each
//! refusal gives the observation, the rule and the fix.

pub(crate) mod apply;
pub(crate) mod auth;
pub mod basis;
pub(crate) mod certificates;
pub(crate) mod checks;
mod compat;
pub(crate) mod create;
pub(crate) mod data_swap;
pub(crate) mod destroy;
mod draft;
pub(crate) mod external;
pub(crate) mod fleet;
pub mod grounds;
pub mod layout;
pub mod leftovers;
pub(crate) mod maintenance;
pub(crate) mod membership;
pub mod model;
pub(crate) mod needs;
pub(crate) mod path;
mod prelude;
pub mod restore;
pub mod rollback;
pub mod rules;
mod runtimes;
pub(crate) mod steps;
pub(crate) mod summary;
pub(crate) mod urls;

#[cfg(any(test, feature = "fuzz"))]
#[cfg_attr(not(test), allow(dead_code))]
pub(crate) mod testing;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeMap;
use std::path::Path;

use crate::knowledge::MixedRollback;
use crate::plan::data_swap::Notes;
use crate::plan::model::{ReplacementKind, Rung};
use crate::plan::path::target::Direction;
use crate::plan::prelude::*;
use crate::site::Templates;

pub use checks::advice::IN_A_CONTAINER;
use checks::disk_space;
use checks::health;
use checks::hosts;
use checks::obsolete;
use checks::options;
use checks::quorum;
use checks::quota;
use checks::requirements;
use checks::safe_start;
pub use compat::*;
use path::downgrade_path;
use path::multi_version;
use path::releases;
use path::target;
use steps::backup;
use steps::bring_up;
pub use steps::raft_snapshots;
pub use steps::readd;
use steps::repair;
use steps::settings;
use steps::start;
use steps::upgrade;
use steps::v2_content;
pub use summary::pace;
use summary::rung;

/// What the state directory records about the creation of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Creation {
    /// Creation started but did not finish.
    CutOff,
    /// Creation did not finish, but members were started and may have served clients.
    Started,
    /// The cluster has served clients, so it may hold acknowledged writes.
    Done,
    /// The record is unreadable, so the cluster may have served clients.
    NotReadable,
    /// There is no record.
    NotKnown,
}

/// The inputs of the planner.
#[derive(Clone, Copy)]
pub struct Input<'a> {
    pub cluster: &'a Cluster,
    /// Where the run will be stored. Does not affect any decision.
    pub state_dir: &'a Path,
    /// The user's knowledge and template directory, recorded for loading a saved plan. Does not affect any decision.
    pub modules_dir: Option<&'a Path>,
    /// The templates for a new member's unit.
    pub templates: &'a Templates,
    pub inventory: &'a Inventory,
    pub knowledge: &'a Knowledge,
    /// The releases from [`wanted_releases`] that are available.
    pub releases: &'a [ReleasePin],
    /// The reason for each wanted release that is unavailable.
    pub missing_releases: &'a [String],
    /// The cluster's latest run, if it is paused.
    pub held: Option<&'a Held>,
    /// Distinguishes members that never ran from members that lost their data, when only some members have data.
    pub creation: Creation,
    /// The last run that changed the cluster did not succeed, so it may be the reason that a member is down.
    pub cut_off: bool,
    /// Omits everything after the rung to this minor version, including the refusals of later rungs.
    pub until: Option<Minor>,
}

pub use checks::declared::{InvalidSetting, invalid_settings as slips_of_settings};
pub(crate) use checks::restartable::restart_refusals;
pub use create::refused as refused_creation;
pub(crate) use path::images::images_for;
pub use path::releases::{declared_releases, wanted_releases};
pub use steps::backup::{PlannedBackup, plan as plan_backup};
pub use steps::settings::{differ as options_differ, kept_name as kept_settings_name};
pub use summary::hold::Held;

/// Returns the plan, or every reason to refuse. If the declared version is several rungs away, the first rung is
/// planned and the rest are a forecast.
pub fn plan(input: &Input<'_>) -> Result<Plan, Vec<Refusal>> {
    let (cluster, obsolete) = obsolete::without_obsolete_settings(input.cluster, input.inventory, input.knowledge);
    let mut plan =
        repair::plan_with_repairs(&Input { cluster: &cluster, ..*input }, |input| {
            match multi_version::legs(input.cluster, input.inventory, input.knowledge).as_slice() {
                legs @ [_, _, ..] => multi_version::plan(input, multi_version::until(legs, input)),
                _ => plan_leg(input),
            }
        })?;
    if !obsolete.is_empty() {
        // A saved plan is compared with the spec as written, including obsolete options.
        plan.declared = input.cluster.sealed();
        plan.warnings.extend(obsolete);
    }
    Ok(plan)
}

/// Plans one leg of the upgrade path, to `input.cluster.version`: a rung, or another patch of the same minor version.
fn plan_leg(input: &Input<'_>) -> Result<Plan, Vec<Refusal>> {
    if let Notes::One(note) = data_swap::notes(input.inventory)
        && note.kind == ReplacementKind::Readd
    {
        return readd::finish(input, &note);
    }
    data_swap::check(input.inventory)?;
    let mut survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    safe_start::check(&survey, &mut findings);
    findings.stop_if_refused()?;
    if create::hosts_are_empty(input.cluster, &survey) || create::created_from_older_spec(input, &survey) {
        return create::plan(input, &survey, findings);
    }
    if create::only_needs_start(input.cluster, &survey) {
        return start::plan(None, input, &survey, findings);
    }
    start::ports_free(input.cluster, &survey, &mut findings);
    create::mark_never_served_as_stopped(input.cluster, &mut survey);
    health::check(input.cluster, &survey, input.knowledge, &mut findings);
    create::add_start_over_hint(input, &survey, &mut findings);
    let Some(path) = target::find(input.cluster, &survey, input.knowledge, &mut findings) else {
        return Err(nonempty_refusals(findings, &survey));
    };
    hosts::check_declared(input.cluster, &survey, input.knowledge, &mut findings);
    let raises_quota = quota::is_raised(input.cluster, &survey, &path, input.knowledge);
    if raises_quota {
        quota::tolerate(&survey, &mut findings);
    }
    if path.is_done() && !raises_quota && findings.refusals.is_empty() && all_serving(&survey) {
        return Ok(assemble(None, (input, &survey, &path), findings, None));
    }
    // No release is needed if members only have to be started, or only the cluster version has to change.
    let changes_binaries = survey.members.iter().any(|member| upgrade::needs_change(member, &path));
    let pins = if changes_binaries { releases::pins(input, &survey, &mut findings) } else { BTreeMap::new() };
    if survey.members.iter().filter_map(|it| it.facts()).any(|it| it.binary.version.as_ref() != Some(&path.to)) {
        releases::warn_unverified(&pins, &mut findings);
    }
    if changes_binaries {
        releases::check_test_restore_release(input, &survey, &path, &mut findings);
    }
    let release_size = pins.values().map(|pin| upgrade::release_size(pin)).max().unwrap_or_default();
    check_binaries_on_disk(&survey, &pins, changes_binaries.then_some(&path.to), &mut findings);
    run_preflight_checks(input, &survey, &path, release_size, &mut findings);
    let is_left = |member: &SurveyedMember<'_>| !path.left.contains(&member.view.name);
    settings::warn_not_restarted(input.cluster, &survey.members, is_left, input.knowledge, &mut findings);
    bring_up::check(input, &survey, &path, &mut findings);
    if !findings.refusals.is_empty() {
        return Err(nonempty_refusals(findings, &survey));
    }
    let steps = upgrade::steps(&upgrade::StepInputs {
        cluster: input.cluster,
        survey: &survey,
        knowledge: input.knowledge,
        path: &path,
        releases: &pins,
        leaves_points: hosts::takes_rollback_points(input.cluster, &survey, &path),
    });
    quorum::warn_downtime(input.cluster, &survey, &steps, &mut findings);
    v2_content::warn_v2_deletion(&steps, &mut findings);
    let known = (input.cluster, input.knowledge);
    v2_content::warn_v2_api_disabled(known, (&survey, &path), &steps, &mut findings);
    v2_content::warn_v2_api_enabled(known, (&survey, &path), &mut findings);
    let rung = rung::build(input, &survey, &path, steps);
    Ok(assemble(None, (input, &survey, &path), findings, Some(rung)))
}

fn all_serving(survey: &Survey<'_>) -> bool {
    survey.members.iter().all(|member| matches!(member.status, MemberState::Serving { .. }))
}

/// Returns the refusals, never an empty list. If no check refused, the cause is that no member responded.
fn nonempty_refusals(mut findings: Findings, survey: &Survey<'_>) -> Vec<Refusal> {
    if findings.refusals.is_empty() {
        let observed = survey
            .members
            .iter()
            .map(|member| format!("{}: {}", member.view.name, member.view.etcd.why().unwrap_or("answers")))
            .collect::<Vec<_>>()
            .join("; ");
        findings.rule(PlanRule::ClusterAnswers).refuse(
            Finding {
                observed,
                expected: "at least one member must respond, because only a member can report the cluster's state",
                hint: "start the members (they have their data), then plan again",
            }
            .with_hints(&survey.failure_hints()),
        );
    }
    findings.refusals
}

fn run_preflight_checks(
    input: &Input<'_>,
    survey: &Survey<'_>,
    path: &Transition,
    release_size: Bytes,
    findings: &mut Findings,
) {
    hosts::check(input.cluster, survey, path, input.knowledge, findings);
    disk_space::check(input, survey, path, release_size, findings);
    options::check(input.cluster, path, &survey.members, input.knowledge, findings);
    quorum::check(input, survey, path, findings);
    // Starting a stopped member can only help.
    if path.left.iter().filter_map(|name| survey.member(name)).any(SurveyedMember::has_process) {
        health::check_links(survey, findings);
    }
    if !path.left.is_empty() {
        backup::check(input.cluster, survey, input.knowledge, findings);
        if let Some(action) = backup::action(input.cluster, survey, input.knowledge, &input.cluster.version) {
            disk_space::check_controller(input, survey, &action, findings);
        }
    }
    rollback_points(input.cluster, survey, path, findings);
    if path.is_rung() {
        match path.rung(input.knowledge) {
            Some(rung) => {
                if rung.rollback.mixed == MixedRollback::RemoveAndReadd && path.direction == Direction::Up {
                    readd::check(rung, survey, findings);
                }
                match path.direction {
                    Direction::Up => {
                        requirements::check(rung, path, survey, (input.cluster, input.knowledge), findings);
                    }
                    Direction::Down => {
                        downgrade_path::check(rung, path, survey, (input.cluster, input.knowledge), findings);
                    }
                }
            }
            None => findings.rule(PlanRule::RungKnown).refuse(Finding {
                observed: format!("there is no known rung from {} to {}", path.live_minor(), path.to.minor()),
                expected: "the requirements of a rung must be known before it is applied",
                hint: "use a knowledge directory that has this rung",
            }),
        }
    }
}

/// Returns the hint for a binary on disk that is neither the running nor the new one. If it matches a binary staged on
/// the host, it may be left from an interrupted swap, but an operator may also have installed the same release.
fn unexpected_binary_hint(
    host: &HostFacts,
    facts: &MemberFacts,
    running: &Version,
    wanted: Option<&Version>,
) -> String {
    let known = facts.binary.sha256.and_then(|file| host.staged.iter().find(|(_, digest)| **digest == file));
    let restore_hint = format!("restore the {running} binary at that path, then plan again");
    match known.map(|(version, _)| version).filter(|version| Some(*version) != wanted) {
        Some(version) if version > running => format!(
            "the file is the {version} binary that quorate staged on this host. If a run was interrupted, declare \
             {version} and apply to finish it, then declare the version you want. Otherwise {restore_hint}"
        ),
        Some(version) if version < running => format!(
            "the file is the {version} binary that quorate keeps on this host. If a rollback was interrupted, finish \
             it with `quorate rollback`. If a downgrade was interrupted, declare {version} and apply, then declare \
             the version you want. Otherwise {restore_hint}"
        ),
        _ => format!("find out who installed the file; {restore_hint}"),
    }
}

/// Refuses a binary on disk that is neither the running nor the new one: a restart would run it, and a swap would have
/// to discard it. This catches it while the member is still running.
fn check_binaries_on_disk(
    survey: &Survey<'_>,
    pins: &BTreeMap<String, &ReleasePin>,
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
        findings.rule(PlanRule::BinaryOnDisk).member(member.view).refuse(Finding {
            observed: format!(
                "{} runs {}, but {} is a different binary ({version}, sha256 {digest})",
                member.view.name, etcd.server_version, facts.binary.path
            ),
            expected: match wanted.filter(|wanted| **wanted != etcd.server_version) {
                Some(wanted) => format!(
                    "the binary on disk must be the running one ({}) or the declared release ({wanted})",
                    etcd.server_version
                ),
                None => {
                    format!("the binary on disk must be the running one ({})", etcd.server_version)
                }
            },
            hint: unexpected_binary_hint(host, facts, &etcd.server_version, wanted),
        });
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
            "no rollback points are taken: the data directory of {} is {size}, `rollback_points.max_size` is {}, and a \
             rollback needs a point on every member. After the upgrade completes, only the backup can be restored",
            member.view.name, cluster.rollback_points.max_size
        ));
    }
}

/// Builds the plan of a rolling pass. `kind` is `None` if the pass brings the cluster to the declared version.
fn assemble(
    kind: Option<Kind>,
    (input, survey, path): (&Input<'_>, &Survey<'_>, &Transition),
    findings: Findings,
    rung: Option<Rung>,
) -> Plan {
    let steps = || rung.iter().flat_map(|rung| &rung.steps);
    let stages = kind.is_some() || steps().any(|step| matches!(step.action, Action::Stage { .. }));
    let kind = kind.unwrap_or(match path.direction {
        _ if steps().next().is_none() => Kind::NothingToDo,
        Direction::Up => Kind::Upgrade,
        Direction::Down => Kind::Downgrade,
    });
    let releases = if stages { input.releases } else { &[] };
    Draft::new(kind, Some(&path.from), &path.to).rungs(rung).releases(releases).finish(input, survey, findings)
}
