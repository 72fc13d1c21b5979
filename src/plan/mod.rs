//! Plan: decides. (what is declared, what was seen, what is known, which releases are at hand) -> a [`model::Plan`],
//! or every reason why not.
//!
//! A pure function: no I/O, no clock, no randomness; the same input gives the same bytes. All decisions are made
//! here; [`crate::execute`] makes none. The result explains itself: each step has a reason, each gate says what it
//! waits for, each refusal names what was seen, the rule, and the fix.

pub mod basis;
pub(crate) mod checks;
mod create;
pub mod file;
pub mod grounds;
pub mod layout;
pub mod leftovers;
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
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::model::{Action, Kind, PLAN_FORMAT, Plan, Refusal, ReleasePin, ReplacementKind, Rung, Summary};
use crate::plan::path::target::{Direction, Way};
use crate::plan::replacing::Notes;
use crate::plan::rules::PlanRule;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::runtime::Templates;
use crate::spec::model::{Cluster, Toggle};
use crate::units::{Bytes, Minor, Version};

pub use checks::advice::IN_A_CONTAINER;
use checks::anew;
use checks::health;
use checks::hosts;
use checks::obsolete;
use checks::options;
use checks::requirements;
use checks::room;
use path::climb;
use path::descent;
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

/// What the state remembers of how the cluster was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Creation {
    /// It was tried, and nobody has finished it.
    CutOff,
    /// The same, and members were started: they may have served since.
    Started,
    /// The cluster has served since: it may hold what was acknowledged.
    Done,
    /// What is remembered cannot be read: it may tell that the cluster has served.
    NotReadable,
    /// Nothing is remembered.
    NotKnown,
}

/// Everything that a plan is made from.
#[derive(Clone, Copy)]
pub struct Input<'a> {
    pub cluster: &'a Cluster,
    /// Where the run will be kept; it is no part of any decision.
    pub state_dir: &'a Path,
    /// The user's own folder of knowledge and templates, for whoever opens a saved plan; no part of any decision.
    pub modules_dir: Option<&'a Path>,
    /// What the unit of a new member is made from.
    pub templates: &'a Templates,
    pub inventory: &'a Inventory,
    pub knowledge: &'a Knowledge,
    /// The releases that [`wanted_releases`] asked for, as far as they could be had.
    pub releases: &'a [ReleasePin],
    /// Why a wanted release could not be had.
    pub missing_releases: &'a [String],
    /// The newest run of this cluster, where it was held.
    pub held: Option<&'a Held>,
    /// Of members without data beside others that have some, tells those that never ran from those that lost theirs.
    pub creation: Creation,
    /// The newest run that changed this cluster has not come to a good end: who is down may be down by it.
    pub cut_off: bool,
    /// What comes after the rung to this minor is left out, with all that would stand in its way.
    pub until: Option<Minor>,
}

pub use checks::declared::{Slip, slips as slips_of_settings};
pub(crate) use checks::health::{NO_SPACE, QUOTA_SHARE_PERCENT, cure_of_alarm, cure_of_not_asked};
pub(crate) use checks::options::host_of;
pub(crate) use checks::restartable::restart_refusals;
pub(crate) use checks::room::HEADROOM as DISK_HEADROOM;
pub use create::refused as refused_creation;
pub use path::releases::{declared_releases, wanted_releases};
pub(crate) use path::releases::{pin_test_restore_releases, test_restore_releases};
pub use steps::backup::{PlannedBackup, plan as plan_backup};
pub use steps::settings::{differ as options_differ, kept_name as kept_settings_name};
pub use summary::hold::Held;

/// Makes the plan, or says every reason why there is none. Where the declared version is several steps away, the first is
/// planned, and the others are foreseen.
pub fn plan(input: &Input<'_>) -> Result<Plan, Vec<Refusal>> {
    let (cluster, obsolete) = obsolete::set_aside(input.cluster, input.inventory, input.knowledge);
    let mut plan = repair::before(&Input { cluster: &cluster, ..*input }, |input| {
        match climb::legs(input.cluster, input.inventory, input.knowledge).as_slice() {
            legs @ [_, _, ..] => climb::plan(input, climb::until(legs, input)),
            _ => leg(input),
        }
    })?;
    if !obsolete.is_empty() {
        // A saved plan is compared with the spec as it is written.
        plan.declared = input.cluster.sealed();
        plan.warnings.extend(obsolete);
    }
    Ok(plan)
}

/// One step of the way, to the cluster's version: a rung, or another patch of the same minor.
fn leg(input: &Input<'_>) -> Result<Plan, Vec<Refusal>> {
    if let Notes::One(note) = replacing::notes(input.inventory)
        && note.kind == ReplacementKind::Readd
    {
        return readd::finish(input, &note);
    }
    let under_way = replacing::refusals(input.inventory);
    if !under_way.is_empty() {
        return Err(under_way);
    }
    let mut survey = Survey::of(input.inventory);
    let mut findings = Findings::default();
    anew::check(&survey, &mut findings);
    if !findings.refusals.is_empty() {
        return Err(findings.refusals);
    }
    if create::nothing_is_there(input.cluster, &survey) || create::made_otherwise(input, &survey) {
        return create::plan(input, &survey, findings);
    }
    if create::made_but_not_started(input.cluster, &survey) {
        return start::plan(input, &survey, findings);
    }
    start::ports_free(input.cluster, &survey, &mut findings);
    create::take_in_never_served(input.cluster, &mut survey);
    health::check(input.cluster, &survey, input.knowledge, &mut findings);
    create::tell_how_to_begin_anew(input, &survey, &mut findings);
    let Some(way) = target::find(input.cluster, &survey, input.knowledge, &mut findings) else {
        return Err(with_a_reason(findings, &survey));
    };
    hosts::check_declared(input.cluster, &survey, input.knowledge, &mut findings);
    if way.is_done() && findings.refusals.is_empty() && all_serve(&survey) {
        return Ok(assemble(input, &survey, &way, findings, Vec::new()));
    }
    // Where members only have to be started, or the cluster version to move, nothing of the release is needed.
    let changes_binaries = survey.members.iter().any(|member| upgrade::is_to_change(member, &way));
    let pins = if changes_binaries { releases::pins(input, &survey, &mut findings) } else { BTreeMap::new() };
    if changes_binaries {
        releases::tools_at_hand(input, &survey, &way, &mut findings);
    }
    let release_size = pins.values().map(|pin| upgrade::release_size(pin)).max().unwrap_or_default();
    files_that_a_swap_would_not_know(&survey, &pins, changes_binaries.then_some(&way.to), &mut findings);
    checks_before_change(input, &survey, &way, release_size, &mut findings);
    let is_left = |member: &Surveyed<'_>| !way.left.contains(&member.view.name);
    settings::tell_who_is_left(input.cluster, &survey.members, is_left, input.knowledge, &mut findings);
    bring_up::check(input, &survey, &way, &mut findings);
    if !findings.refusals.is_empty() {
        return Err(with_a_reason(findings, &survey));
    }
    let steps = upgrade::steps(&upgrade::Ingredients {
        cluster: input.cluster,
        survey: &survey,
        knowledge: input.knowledge,
        way: &way,
        releases: &pins,
        leaves_points: hosts::takes_rollback_points(input.cluster, &survey, &way),
    });
    v2_content::tell(&steps, &mut findings);
    let known = (input.cluster, input.knowledge);
    v2_content::tell_who_loses_the_api(known, (&survey, &way), &steps, &mut findings);
    v2_content::tell_who_gets_the_api(known, (&survey, &way), &mut findings);
    let rung = rung::of(input, &survey, &way, steps);
    Ok(assemble(input, &survey, &way, findings, vec![rung]))
}

fn all_serve(survey: &Survey<'_>) -> bool {
    survey.members.iter().all(|member| matches!(member.standing, Standing::Serving { .. }))
}

/// Never an empty list: where nothing else was said, nobody answered.
fn with_a_reason(mut findings: Findings, survey: &Survey<'_>) -> Vec<Refusal> {
    if findings.refusals.is_empty() {
        let seen = survey
            .members
            .iter()
            .map(|member| format!("{}: {}", member.view.name, member.view.etcd.why().unwrap_or("answers")))
            .collect::<Vec<_>>()
            .join("; ");
        findings.refuse(
            PlanRule::ClusterAnswers,
            None,
            Words {
                seen,
                must: "at least one member answers: what the cluster is can only be learned from it".to_owned(),
                fix: "start the members (their data is there), then plan again".to_owned(),
            }
            .with_hints(&survey.failure_hints()),
            None,
        );
    }
    findings.refusals
}

fn checks_before_change(
    input: &Input<'_>,
    survey: &Survey<'_>,
    way: &Way,
    release_size: Bytes,
    findings: &mut Findings,
) {
    hosts::check(input.cluster, survey, way, input.knowledge, findings);
    room::check(input, survey, way, release_size, findings);
    options::check(input.cluster, way, &survey.members, input.knowledge, findings);
    quorum(survey, way, findings);
    if !way.left.is_empty() {
        backup::check(input.cluster, survey, input.knowledge, findings);
        if let Some(action) = backup::action(input.cluster, survey, input.knowledge, &input.cluster.version) {
            room::check_here(input, survey, &action, findings);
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
                        descent::check(rung, way, survey, (input.cluster, input.knowledge), findings);
                    }
                }
            }
            None => findings.refuse(
                PlanRule::RungKnown,
                None,
                Words {
                    seen: format!("no rung from {} to {} is known", way.live_minor(), way.to.minor()),
                    must: "what a step demands is known before it is taken".to_owned(),
                    fix: "use a knowledge folder that has this rung".to_owned(),
                },
                None,
            ),
        }
    }
}

/// What to do about a file that is neither what its member runs nor the new binary. One that quorate has on that host may be
/// of a swap that was not gone on with; whoever has it from elsewhere may have put it there just as well.
fn mend_file(host: &HostFacts, facts: &MemberFacts, running: &Version, wanted: Option<&Version>) -> String {
    let known = facts.binary.sha256.and_then(|file| host.staged.iter().find(|(_, digest)| **digest == file));
    let or_else = format!("put the binary of {running} back at that path, then plan again");
    match known.map(|(version, _)| version).filter(|version| Some(*version) != wanted) {
        Some(version) if version > running => format!(
            "it is the {version} that quorate has on this host: where a run was cut off, declare {version} and apply to \
             finish that, and then what you want; else {or_else}"
        ),
        Some(version) if version < running => format!(
            "it is the {version} that quorate keeps on this host: where a rollback was cut off, `quorate rollback` finishes \
             it; where a way down was, declare {version} and apply, and then what you want; else {or_else}"
        ),
        _ => format!("find out who put it there; {or_else}"),
    }
}

/// A file that is neither what its member runs nor the new binary was put there by somebody: a restart would start it,
/// and a swap would have to throw it away. Found while the member still runs.
fn files_that_a_swap_would_not_know(
    survey: &Survey<'_>,
    pins: &BTreeMap<String, &ReleasePin>,
    wanted: Option<&Version>,
    findings: &mut Findings,
) {
    for member in survey.members.iter().filter(|member| member.runs_something_else_than_its_file()) {
        let (Some(facts), Some(host), Some(etcd)) = (member.facts(), member.host(), member.etcd()) else { continue };
        let new = pins.get(&host.arch).and_then(|pin| pin.binaries.get("etcd")).map(|binary| binary.sha256);
        // Before the release is at hand, its version is all that can be compared; the plan is made again with it.
        let is_wanted = match new {
            Some(_) => facts.binary.sha256 == new,
            None => wanted.is_some() && facts.binary.version.as_ref() == wanted,
        };
        if is_wanted {
            continue;
        }
        let version = facts.binary.version.as_ref().map_or_else(|| "of no version".to_owned(), Version::to_string);
        let digest = facts.binary.sha256.map_or_else(|| "not readable".to_owned(), |digest| digest.short());
        findings.refuse(
            PlanRule::BinaryOnDisk,
            Some(member.view),
            Words {
                seen: format!(
                    "{} runs {}, and the file {} is another one ({version}, sha256 {digest})",
                    member.view.name, etcd.server_version, facts.binary.path
                ),
                must: match wanted.filter(|wanted| **wanted != etcd.server_version) {
                    Some(wanted) => format!(
                        "the file that a member is started from is the one that it runs ({}), or that of the declared \
                         release ({wanted})",
                        etcd.server_version
                    ),
                    None => {
                        format!(
                            "the file that a member is started from is the one that it runs ({})",
                            etcd.server_version
                        )
                    }
                },
                fix: mend_file(host, facts, &etcd.server_version, wanted),
            },
            None,
        );
    }
}

/// One member can only be stopped where the others hold quorum.
fn quorum(survey: &Survey<'_>, way: &Way, findings: &mut Findings) {
    // One that the spec does not declare is refused for by itself.
    let voters = survey.members.len().max(survey.voters());
    if voters < 3 && !way.left.is_empty() {
        findings.refuse(
            PlanRule::QuorumWithoutMember,
            None,
            Words {
                seen: format!("the cluster has {voters} voting member{}", if voters == 1 { "" } else { "s" }),
                must: "when a member is stopped, the others hold quorum: that takes three".to_owned(),
                fix: "add members until there are three; quorate does not take a cluster down".to_owned(),
            },
            None,
        );
    } else if !way.left.is_empty() {
        let text =
            format!("{} of {voters} voters serve while one is stopped; quorum is {}", voters - 1, voters / 2 + 1);
        match survey.stopped().next() {
            None => findings.pass(PlanRule::QuorumWithoutMember, text),
            Some(_) => findings.later(PlanRule::QuorumWithoutMember, format!("once all are up, {text}")),
        }
    }
}

fn rollback_points(cluster: &Cluster, survey: &Survey<'_>, way: &Way, findings: &mut Findings) {
    // On the way down they are no way back: that is an upgrade.
    if !way.is_rung() || way.left.is_empty() || way.goes_down() {
        return;
    }
    if cluster.rollback_points.enabled == Toggle::Off {
        findings.warn(
            PlanRule::RollbackPoints,
            None,
            "rollback points are switched off in the spec: after completion the way back is the backup alone",
            None,
        );
        return;
    }
    for (member, size) in hosts::too_large_for_rollback_points(cluster, survey, way) {
        findings.warn(
            PlanRule::RollbackPoints,
            Some(&member.view.name),
            format!(
                "no rollback points are taken: the data directory of {} is {size}, `rollback_points.max_size` is {}, and \
                 they are of use only all together. After completion the way back is the backup alone",
                member.view.name, cluster.rollback_points.max_size
            ),
            None,
        );
    }
}

fn assemble(input: &Input<'_>, survey: &Survey<'_>, way: &Way, findings: Findings, rungs: Vec<Rung>) -> Plan {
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
        basis: basis::of(input.inventory),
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
