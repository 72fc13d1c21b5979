//! The planner. Turns the spec, the inventory, the knowledge and the available releases into a [`model::Plan`], or
//! returns every reason to refuse.
//!
//! Planning is a pure function with no I/O, clock or randomness, so the same input gives the same bytes. All decisions
//! are made here and none in [`crate::execute`]. Each step has a reason, each gate states what it waits for, and each
//! refusal gives the observation, the rule and the fix.

pub mod basis;
pub(crate) mod certificates;
pub(crate) mod checks;
mod create;
pub(crate) mod destroy;
pub mod file;
pub(crate) mod fleet;
pub mod grounds;
pub mod layout;
pub mod leftovers;
pub(crate) mod maintenance;
pub(crate) mod membership;
pub mod model;
pub(crate) mod path;
pub mod replacing;
pub mod restore;
pub mod rollback;
pub mod rules;
mod runtimes;
pub(crate) mod steps;
pub(crate) mod summary;
pub(crate) mod survey;

#[cfg(any(test, feature = "fuzz"))]
#[cfg_attr(not(test), allow(dead_code))]
pub(crate) mod testing;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeMap;
use std::path::Path;

use crate::knowledge::{Knowledge, MixedRollback};
use crate::observe::inventory::{HostFacts, Inventory, MemberFacts};
use crate::plan::checks::findings::{Findings, RefusalText};
use crate::plan::model::{Action, Kind, PLAN_FORMAT, Plan, Refusal, ReleasePin, ReplacementKind, Rung, Summary};
use crate::plan::path::target::{Direction, Transition};
use crate::plan::replacing::Notes;
use crate::plan::rules::PlanRule;
use crate::plan::survey::{MemberState, Survey, SurveyedMember};
use crate::runtime::Templates;
use crate::spec::model::{Cluster, Toggle};
use crate::units::{Bytes, Minor, Version};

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
use summary::estimate;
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
pub(crate) use checks::disk_space::HEADROOM as DISK_HEADROOM;
pub(crate) use checks::health::{NO_SPACE, QUOTA_SHARE_PERCENT, alarm_hint, query_failure_hint};
pub(crate) use checks::options::host_of;
pub(crate) use checks::restartable::restart_refusals;
pub use create::refused as refused_creation;
pub(crate) use path::images::images_for;
pub use path::releases::{declared_releases, wanted_releases};
pub(crate) use path::releases::{pin_test_restore_releases, test_restore_releases};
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
    if let Notes::One(note) = replacing::notes(input.inventory)
        && note.kind == ReplacementKind::Readd
    {
        return readd::finish(input, &note);
    }
    let under_way = replacing::refusals(input.inventory);
    if !under_way.is_empty() {
        return Err(under_way);
    }
    let mut survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    safe_start::check(&survey, &mut findings);
    if !findings.refusals.is_empty() {
        return Err(findings.refusals);
    }
    if create::hosts_are_empty(input.cluster, &survey) || create::created_from_older_spec(input, &survey) {
        return create::plan(input, &survey, findings);
    }
    if create::only_needs_start(input.cluster, &survey) {
        return start::plan(input, &survey, findings);
    }
    start::ports_free(input.cluster, &survey, &mut findings);
    create::mark_never_served_as_stopped(input.cluster, &mut survey);
    health::check(input.cluster, &survey, input.knowledge, &mut findings);
    create::add_start_over_hint(input, &survey, &mut findings);
    let Some(way) = target::find(input.cluster, &survey, input.knowledge, &mut findings) else {
        return Err(nonempty_refusals(findings, &survey));
    };
    hosts::check_declared(input.cluster, &survey, input.knowledge, &mut findings);
    let makes_room = quota::is_raised(input.cluster, &survey, &way, input.knowledge);
    if makes_room {
        quota::tolerate(&survey, &mut findings);
    }
    if way.is_done() && !makes_room && findings.refusals.is_empty() && all_serving(&survey) {
        return Ok(assemble(input, &survey, &way, findings, Vec::new()));
    }
    // No release is needed if members only have to be started, or only the cluster version has to change.
    let changes_binaries = survey.members.iter().any(|member| upgrade::needs_change(member, &way));
    let pins = if changes_binaries { releases::pins(input, &survey, &mut findings) } else { BTreeMap::new() };
    if changes_binaries {
        releases::check_test_restore_release(input, &survey, &way, &mut findings);
    }
    let release_size = pins.values().map(|pin| upgrade::release_size(pin)).max().unwrap_or_default();
    check_binaries_on_disk(&survey, &pins, changes_binaries.then_some(&way.to), &mut findings);
    run_preflight_checks(input, &survey, &way, release_size, &mut findings);
    let is_left = |member: &SurveyedMember<'_>| !way.left.contains(&member.view.name);
    settings::warn_not_restarted(input.cluster, &survey.members, is_left, input.knowledge, &mut findings);
    bring_up::check(input, &survey, &way, &mut findings);
    if !findings.refusals.is_empty() {
        return Err(nonempty_refusals(findings, &survey));
    }
    let steps = upgrade::steps(&upgrade::StepInputs {
        cluster: input.cluster,
        survey: &survey,
        knowledge: input.knowledge,
        way: &way,
        releases: &pins,
        leaves_points: hosts::takes_rollback_points(input.cluster, &survey, &way),
    });
    quorum::warn_downtime(input.cluster, &survey, &steps, &mut findings);
    v2_content::warn_v2_deletion(&steps, &mut findings);
    let known = (input.cluster, input.knowledge);
    v2_content::warn_v2_api_disabled(known, (&survey, &way), &steps, &mut findings);
    v2_content::warn_v2_api_enabled(known, (&survey, &way), &mut findings);
    let rung = rung::build(input, &survey, &way, steps);
    Ok(assemble(input, &survey, &way, findings, vec![rung]))
}

fn all_serving(survey: &Survey<'_>) -> bool {
    survey.members.iter().all(|member| matches!(member.standing, MemberState::Serving { .. }))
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
        findings.refuse(
            PlanRule::ClusterAnswers,
            None,
            RefusalText {
                seen: observed,
                must: "at least one member must respond, because only a member can report the cluster's state"
                    .to_owned(),
                fix: "start the members (they have their data), then plan again".to_owned(),
            }
            .with_hints(&survey.failure_hints()),
            None,
        );
    }
    findings.refusals
}

fn run_preflight_checks(
    input: &Input<'_>,
    survey: &Survey<'_>,
    way: &Transition,
    release_size: Bytes,
    findings: &mut Findings,
) {
    hosts::check(input.cluster, survey, way, input.knowledge, findings);
    disk_space::check(input, survey, way, release_size, findings);
    options::check(input.cluster, way, &survey.members, input.knowledge, findings);
    quorum::check(input, survey, way, findings);
    if !way.left.is_empty() {
        backup::check(input.cluster, survey, input.knowledge, findings);
        if let Some(action) = backup::action(input.cluster, survey, input.knowledge, &input.cluster.version) {
            disk_space::check_controller(input, survey, &action, findings);
        }
    }
    rollback_points(input.cluster, survey, way, findings);
    if way.is_rung() {
        match way.rung(input.knowledge) {
            Some(rung) => {
                if rung.rollback.mixed == MixedRollback::RemoveAndReadd && way.direction == Direction::Up {
                    readd::check(rung, survey, findings);
                }
                match way.direction {
                    Direction::Up => {
                        requirements::check(rung, way, survey, (input.cluster, input.knowledge), findings);
                    }
                    Direction::Down => {
                        downgrade_path::check(rung, way, survey, (input.cluster, input.knowledge), findings);
                    }
                }
            }
            None => findings.refuse(
                PlanRule::RungKnown,
                None,
                RefusalText {
                    seen: format!("there is no known rung from {} to {}", way.live_minor(), way.to.minor()),
                    must: "the requirements of a rung must be known before it is applied".to_owned(),
                    fix: "use a knowledge directory that has this rung".to_owned(),
                },
                None,
            ),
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
        findings.refuse(
            PlanRule::BinaryOnDisk,
            Some(member.view),
            RefusalText {
                seen: format!(
                    "{} runs {}, but {} is a different binary ({version}, sha256 {digest})",
                    member.view.name, etcd.server_version, facts.binary.path
                ),
                must: match wanted.filter(|wanted| **wanted != etcd.server_version) {
                    Some(wanted) => format!(
                        "the binary on disk must be the running one ({}) or the declared release ({wanted})",
                        etcd.server_version
                    ),
                    None => {
                        format!("the binary on disk must be the running one ({})", etcd.server_version)
                    }
                },
                fix: unexpected_binary_hint(host, facts, &etcd.server_version, wanted),
            },
            None,
        );
    }
}

fn rollback_points(cluster: &Cluster, survey: &Survey<'_>, way: &Transition, findings: &mut Findings) {
    // A downgrade is reverted by an upgrade, not by rollback points.
    if !way.is_rung() || way.left.is_empty() || way.is_downgrade() {
        return;
    }
    if cluster.rollback_points.enabled == Toggle::Off {
        findings.warn(
            PlanRule::RollbackPoints,
            None,
            "rollback points are disabled in the spec, so after the upgrade completes only the backup can be restored",
            None,
        );
        return;
    }
    for (member, size) in hosts::too_large_for_rollback_points(cluster, survey, way) {
        findings.warn(
            PlanRule::RollbackPoints,
            Some(&member.view.name),
            format!(
                "no rollback points are taken: the data directory of {} is {size}, `rollback_points.max_size` is {}, \
                 and a rollback needs a point on every member. After the upgrade completes, only the backup can be \
                 restored",
                member.view.name, cluster.rollback_points.max_size
            ),
            None,
        );
    }
}

fn assemble(input: &Input<'_>, survey: &Survey<'_>, way: &Transition, findings: Findings, rungs: Vec<Rung>) -> Plan {
    let changes = rungs.iter().any(|rung| !rung.steps.is_empty());
    let mut all = rungs.iter().flat_map(|rung| &rung.steps);
    let stages = all.any(|step| matches!(step.action, Action::Stage { .. }));
    let declared = input.cluster.sealed();
    let any = survey.serving().next().map(|(_, etcd)| etcd);
    let estimate = estimate::total(rungs.iter().flat_map(|rung| &rung.steps));
    let mut checks = findings.checks;
    checks.sort_by_key(|check| check.outcome != model::CheckOutcome::Passed);
    Plan {
        format: PLAN_FORMAT,
        made_by: env!("CARGO_PKG_VERSION").to_owned(),
        kind: match way.direction {
            _ if !changes => Kind::NothingToDo,
            Direction::Up => Kind::Upgrade,
            Direction::Down => Kind::Downgrade,
        },
        cluster: input.cluster.name.clone(),
        state_dir: input.state_dir.to_owned(),
        modules_dir: input.modules_dir.map(Path::to_owned),
        declared,
        basis: basis::from_inventory(input.inventory),
        summary: Summary {
            from: Some(way.from.clone()),
            to: way.to.clone(),
            members: survey.members.len(),
            leader: survey.leader().cloned(),
            db_size: survey.serving().filter_map(|(_, etcd)| etcd.db_size).max(),
            v2_keys: any.and_then(|etcd| etcd.v2_keys),
            v3_keys: any.and_then(|etcd| etcd.v3_keys),
            revision: survey.serving().filter_map(|(_, etcd)| etcd.revision).max(),
            estimate,
        },
        releases: if stages { input.releases.to_vec() } else { Vec::new() },
        rungs,
        given: Vec::new(),
        untold: Vec::new(),
        spec_dir: None,
        later: Vec::new(),
        checks,
        warnings: findings.warnings,
    }
}

#[doc(hidden)]
#[deprecated = "renamed"]
pub use self::InvalidSetting as Slip;
