//! Plans the restore of a whole cluster from a backup, at the user's request. The knowledge decides which backups can
//! be restored into which versions. Existing data is moved aside, and an interrupted attempt is finished.
//!
//! The submodules decide each member's data location and binary, read what an earlier attempt left and build the marker
//! file, decide on a revision bump, and turn all of that into steps.

pub(crate) mod foreign;
pub(crate) mod key_choice;
pub(crate) mod keys;
pub(in crate::plan) mod members;
pub(crate) mod quota;
mod resume;
mod revisions;

pub(crate) mod start_time;
mod steps;

use std::collections::BTreeSet;

use crate::facts::survey::{MemberState, Survey};
use crate::knowledge::{KeySpace, Knowledge, RestoreMeans, RestoreRule};
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::releases;
use crate::plan::base::releases::{declared_releases, pins};
use crate::plan::base::transition::Transition;
use crate::plan::changes::create;
use crate::plan::changes::create::start;
use crate::plan::changes::going_back;
use crate::plan::changes::going_back::holdings::{self, OlderData};
use crate::plan::changes::going_back::revisions::NARROW_MARGIN;
use crate::plan::changes::going_back::safety_backup;
use crate::plan::model::{Carry, Command, Kind, Plan, Proof, Refusal, RestoreChoices, RestoreSource, Rung};
use crate::plan::preconditions::checks::{architecture, disk_space, health, hosts, min_members, safe_start};
use crate::plan::preconditions::data_swap;
use crate::plan::preconditions::data_swap::Notes;
use crate::plan::preconditions::needs::{Gathered, Lookup, Need, PlanResult};
use crate::plan::preconditions::path::target;
use crate::plan::rules::PlanRule;
use crate::site::room_for_restore;
use crate::units::{Problem, Version};

const FOR_CLIENTS: [&str; 2] = [
    "the cluster is unavailable from when all members are stopped until they are started: a few seconds, or longer for \
     a large database",
    "connections are dropped, and clients must reconnect and read again what they watch",
];

/// The inputs of a restore plan, in addition to those of every plan.
#[derive(Clone, Copy)]
pub struct RestoreInput<'a> {
    pub input: Input<'a>,
    pub backup: &'a RestoreSource,
    pub begin: Begin,
    pub choices: RestoreChoices,
    /// The backup has been opened without its leased keys, and today's are not wanted either.
    pub omits_leased_keys: bool,
    /// The restore builds a separate cluster, which has no clients yet.
    pub is_copy: bool,
    /// The backup or today's cluster has leases.
    pub has_leases: bool,
    /// Returns whether the controller has the data directories that the given run has made of a v2 backup.
    pub packed: &'a dyn Fn(&str) -> bool,
}

pub(crate) const DATABASE_WARNING: &str = "this is a member's database, not a snapshot. It has no checksum, and may lack \
                                           the last writes, which only the member's WAL has";

/// What to do with a restore or rollback that an earlier run started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Begin {
    /// Finish it.
    GoOn,
    /// Start over with this backup.
    Anew,
}

/// Like [`plan`]. The controller needs the release too, to test-restore or assemble the backup.
pub(crate) fn decide(from: &RestoreInput<'_>, gathered: &Gathered) -> PlanResult {
    let wanted = wanted_releases(from, gathered)?;
    gathered.plan(&from.input, &wanted, &[], |input| plan(&RestoreInput { input: *input, ..*from }))
}

pub(in crate::plan) fn wanted_releases(
    from: &RestoreInput<'_>,
    gathered: &Gathered,
) -> PlanResult<BTreeSet<(Version, String)>> {
    min_members::check(from.input.cluster)?;
    gathered.require([Need::Lookup(Lookup::HiddenV2Keys)])?;
    let mut wanted = declared_releases(from.input.cluster, from.input.inventory);
    wanted.insert((from.input.cluster.version.clone(), gathered.controller_arch.clone()));
    Ok(wanted)
}

/// Makes the checks that hold whether or not the members exist yet, and returns the bump that the restore will have.
pub(in crate::plan) fn check_before_installing(
    from: &RestoreInput<'_>,
    survey: &Survey<'_>,
    findings: &mut Findings,
) -> Option<u64> {
    for member in &survey.members {
        let judged = crate::health::member::host_reachable(member);
        findings.require(PlanRule::HostReachable, Some(member.view), judged, "either all members are restored or none");
    }
    let bump_revision = revisions::choose_bump(from, findings);
    let backup = &RestoreSource { bump_revision, ..from.backup.clone() };
    let from = &RestoreInput { backup, ..*from };
    revisions::check_bump(from, findings);
    target::known_release(from.input.cluster, from.input.knowledge, findings);
    means(from, findings);
    members::refuse_undeclared_quorum(&from.input, survey, findings);
    warn_data_loss(from, survey, findings);
    ask_about_data(from, survey, findings);
    carry(from, findings);
    bump_revision
}

/// Returns the restore plan, or every reason to refuse.
pub fn plan(from: &RestoreInput<'_>) -> Result<Plan, Vec<Refusal>> {
    let input = &from.input;
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    let marker = resume::find(from, &mut findings);
    // A resumed restore keeps the bump that it started with.
    let bump_revision = match &marker {
        Some(note) => note.bump_revision,
        None => revisions::choose_bump(from, &mut findings),
    };
    let backup = &RestoreSource { bump_revision, ..from.backup.clone() };
    let choices =
        marker.as_ref().map_or(from.choices, |note| holdings::resumed_choices(note, from.choices, &mut findings));
    let from = &RestoreInput { backup, choices, ..*from };
    revisions::check_bump(from, &mut findings);
    let recorded_phase = marker.as_ref().map(|note| note.phase);
    let under_way = marker.map(|note| resume::with_actual_phase(note, &survey, &mut findings));
    // During a replacement, some members may serve their new data and others their old. Otherwise, never move aside the
    // data of another cluster's member, because the spec may have a wrong address.
    if data_swap::notes(input.inventory) == Notes::None {
        health::one_cluster(&survey, &mut findings);
    }
    target::known_release(input.cluster, input.knowledge, &mut findings);
    let means = means(from, &mut findings);
    let pins = pins(input, &survey, &mut findings);
    releases::warn_unverified(&survey, &pins, &mut findings);
    hosts_ready(input, &survey, &mut findings);
    crate::plan::preconditions::checks::runtimes::check_start_scripts(&survey, true, &mut findings);
    survey.members.iter().for_each(|member| safe_start::check_force_new_cluster(member, &mut findings));
    for member in &survey.members {
        architecture::check_restore(member, &input.cluster.version, input.knowledge, &mut findings);
    }
    members::refuse_undeclared_quorum(input, &survey, &mut findings);
    let to_create = members::to_create(input, &survey, &mut findings);
    start::ports_free(input.cluster, &survey, &mut findings);
    let members = members::members(input, &survey, &mut findings);
    let binaries = members::binaries(input, &survey, &pins, &mut findings);
    if let Some(note) = &under_way {
        resume::check(note, from, &survey, &members, &to_create, &mut findings);
    }
    if under_way.as_ref().is_none_or(resume::replaces) {
        quota::check_snapshot(from, &mut findings);
        let release = releases::largest_size(&pins);
        let extra_space = room_for_restore(backup.size());
        disk_space::check_restore(input, &survey, release, extra_space, &binaries, &mut findings);
    }
    if under_way.is_none() {
        // The data would go below the mount point, and the disk may still have what seems to be lost.
        let installed = input.inventory.only(|name| survey.member(name).is_some_and(|member| member.facts().is_some()));
        create::disks_mounted(&Survey::from_inventory(&installed), &mut findings);
    }
    let safety_backup = match under_way.is_none() && !from.choices.skips_backup {
        true => safety_backup::action(input, &survey, Some(&input.cluster.version), &mut findings),
        false => None,
    };
    crate::plan::base::releases::check_restore_tool(input, pins.values().copied(), &mut findings);
    let (Some(means), true) = (means, findings.refusals.is_empty()) else { return Err(findings.refusals) };
    warn_data_loss(from, &survey, &mut findings);
    members::warn_of_unwritten(input, &survey, &mut findings);
    let mut decisions = Findings::default();
    ask_about_data(from, &survey, &mut decisions);
    members::ask_about_undeclared(input, &survey, &mut decisions);
    let carry = carry(from, &mut decisions);
    // The run that began the restore has had its decisions, and the cluster may be down now.
    if under_way.is_none() {
        findings.warnings.extend(decisions.warnings);
    }
    let under_way = under_way.filter(|note| resume::can_resume(from, note, means));
    let ingredients = steps::StepInputs {
        input,
        survey: &survey,
        backup,
        means,
        records_phase: under_way.as_ref().is_some_and(|note| Some(note.phase) != recorded_phase),
        id: under_way.as_ref().and_then(|note| note.id.clone()),
        replacement: resume::replacement(from, &survey, under_way.as_ref(), &members, &binaries),
        members,
        binaries,
        to_make: to_create,
        has_final_backup: !from.choices.skips_backup
            && !from.is_copy
            && (under_way.is_some() || safety_backup::is_final_due(&survey)),
        safety_backup,
        pins: &pins,
    };
    let steps = steps::steps(&ingredients);
    let to = &input.cluster.version;
    let rung = Rung { clients: FOR_CLIENTS.map(str::to_owned).into(), ..Rung::new(None, to.minor(), steps) };
    let draft = Draft::new(Kind::Restore, existing_version(&survey).as_ref(), to).rungs([rung]);
    let mut plan = draft.releases(pins.values().copied()).finish(input, &survey, findings);
    plan.request.command = Command::restoring(from.backup, input.cluster, from.begin == Begin::Anew, None);
    if plan.carry_over().is_some() {
        plan.carry = carry;
        plan.raft_reached = Some(going_back::revisions::raft_reached(input));
    }
    plan.request.choices = from.choices;
    going_back::review(&mut plan, input)?;
    crate::plan::changes::tools::add_to_rollback(&mut plan, input.inventory);
    Ok(plan)
}

/// Checks units, certificates and pending configuration, to find anything that would keep a member from restarting
/// before any is stopped.
fn hosts_ready(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    if survey.members.iter().all(|member| member.facts().is_none()) {
        return;
    }
    // The binaries of stopped members are checked when their replacement is planned.
    let up = survey.members.iter().filter(|member| !matches!(member.status, MemberState::Stopped { .. }));
    let to = &input.cluster.version;
    let left = up.map(|member| member.view.name.clone()).collect();
    let path = Transition::restart(to, left);
    hosts::check(input, survey, &path, findings);
}

/// Returns the key space that selects the restore rule. A v2 restore covers both, because it includes the v3 database.
fn key_space(with_v2_keys: bool) -> KeySpace {
    if with_v2_keys { KeySpace::V2 } else { KeySpace::V3 }
}

/// Returns whether a backup, with or without v2 keys, is known to be restorable from the version that took it into
/// `to`.
pub fn is_known(knowledge: &Knowledge, taken_by: &Version, with_v2_keys: bool, to: &Version) -> bool {
    knowledge.restore_rule(key_space(with_v2_keys), taken_by, to).is_some()
}

/// Returns the method that restores the backup into the declared version.
fn means(from: &RestoreInput<'_>, findings: &mut Findings) -> Option<RestoreMeans> {
    let knowledge = from.input.knowledge;
    let backup = from.backup;
    let to = &from.input.cluster.version;
    let saves = key_space(backup.v2.is_some());
    if let Some(rule) = knowledge.restore_rule(saves, &backup.version, to) {
        findings.pass(PlanRule::RestoreKnown, format!("{}: {}", rule.fact.name, rule.fact.what));
        return Some(rule.means);
    }
    let rules: Vec<&RestoreRule> = knowledge.restore_rules(saves, &backup.version).collect();
    let into: Vec<String> = rules.iter().map(|rule| rule.into.to_string()).collect();
    let what = if saves == KeySpace::V2 { "v2 keys" } else { "v3 keys" };
    findings.rule(PlanRule::RestoreKnown).source(rules.first().and_then(|rule| rule.fact.sources.first())).refuse(
        Problem::observed(format!(
            "the spec declares {to}, but the backup {} has {what} from {}",
            backup.id,
            backup.written_by()
        ))
        .expected("the declared version must be known to support restoring this backup")
        .fix(match into.as_slice() {
            [] => format!("restore it by hand; quorate knows no method for {what} from {}", backup.version.minor()),
            into if backup.version.minor() > to.minor() => {
                format!("declare a version in {}, or restore a backup of {} by its ID", into.join(", "), to.minor())
            }
            into => format!("declare a version in {}", into.join(", ")),
        }),
    );
    None
}

fn carry(from: &RestoreInput<'_>, findings: &mut Findings) -> Option<Box<Carry>> {
    let backup = from.backup;
    let older = OlderData {
        current_at: backup.taken_at,
        revision: backup.v3.as_ref().map(|v3| v3.revision),
        has_leases: from.has_leases,
        has_authentication: backup.v3.as_ref().is_some_and(|v3| v3.has_authentication),
        obstacle: backup.v2.is_some().then(|| "a backup with v2 keys cannot be edited".to_owned()),
    };
    let choices =
        RestoreChoices { restores_leases: from.choices.restores_leases || from.omits_leased_keys, ..from.choices };
    if from.is_copy { None } else { holdings::carry(&from.input, &older, choices, findings) }
}

/// Whether the backup is another cluster's. That of a copy's source is not.
fn is_foreign(from: &RestoreInput<'_>) -> bool {
    let source = from.input.inventory.own_record().and_then(|own| own.copy_of.as_ref());
    let is_of_source = source.is_some_and(|source| source.cluster == from.backup.cluster);
    from.backup.cluster != from.input.cluster.name && !is_of_source
}

fn ask_about_data(from: &RestoreInput<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    let backup = from.backup;
    let has_existing_data = survey.members.iter().any(|member| {
        matches!(member.status, MemberState::HostUnknown { .. })
            || member.view.data_dir().is_some_and(|data| data.has_member)
    });
    if is_foreign(from) && has_existing_data {
        let text = format!("all current data is replaced by the data of cluster {}", backup.cluster);
        findings.rule(PlanRule::DataOfAnotherCluster).warn(text);
    } else if let Some(why) = backup.why_foreign.as_ref().filter(|_| has_existing_data) {
        let text = format!("all current data is replaced by a snapshot that seems to be of another cluster: {why}");
        findings.rule(PlanRule::DataOfAnotherCluster).warn(text);
    }
    let v2_keys = survey.serving().filter_map(|(_, etcd)| etcd.v2_keys).max().unwrap_or_default();
    if backup.v2.is_none() && v2_keys > 0 {
        findings
            .rule(PlanRule::V2KeysNotInBackup)
            .warn(format!("the cluster has {v2_keys} v2 keys, but the backup has none"));
    }
}

fn warn_data_loss(from: &RestoreInput<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    let backup = from.backup;
    let is_foreign = is_foreign(from);
    let now = survey.serving().filter_map(|(_, etcd)| etcd.revision).max();
    let behind = match (now, &backup.v3) {
        (Some(now), Some(v3)) if now.0.checked_sub(v3.revision.0) == Some(1) => " (1 revision)".to_owned(),
        // A larger distance is that of an earlier bump.
        (Some(now), Some(v3)) if now > v3.revision && now.0 - v3.revision.0 < NARROW_MARGIN => {
            format!(" ({} revisions)", now.0 - v3.revision.0)
        }
        _ => String::new(),
    };
    // Revisions of different clusters are not comparable.
    let behind = if is_foreign || backup.why_foreign.is_some() { "" } else { &behind };
    let lost = format!("the restored cluster will not contain any write made since {}{behind}", backup.taken_at);
    findings.rule(PlanRule::RestoreLosesWrites).warn(lost);
    if backup.snapshot_file.as_ref().is_some_and(|file| file.is_database) {
        findings.rule(PlanRule::RestoreLosesWrites).warn(DATABASE_WARNING);
    }
    for alarm in backup.v3.iter().flat_map(|v3| &v3.alarms) {
        let text = format!(
            "the backup contains a {alarm} alarm, so the restored cluster rejects writes until you fix the cause and \
             run `etcdctl alarm disarm`"
        );
        findings.rule(PlanRule::BackupHoldsAlarm).warn(text);
    }
    if is_foreign {
        findings
            .rule(PlanRule::BackupOfAnotherCluster)
            .warn(format!("the backup was taken from cluster {}", backup.cluster));
    }
    let other = survey.cluster_id().zip(backup.cluster_id).filter(|(live, backup_id)| live != backup_id && !is_foreign);
    if let Some((live, backup_id)) = other {
        let text = format!(
            "the backup has cluster ID {backup_id}, but this cluster has {live}: it predates a restore, or is from \
             another cluster with the same name"
        );
        findings.rule(PlanRule::BackupOfAnotherCluster).warn(text);
    }
    if backup.proof == Proof::Manifest {
        findings
            .rule(PlanRule::BackupNotTried)
            .warn("the spec sets verify = \"hash\", so the backup was not verified by a test restore");
    }
}

/// Returns the newest running version, or the newest installed version if no member is serving.
pub fn existing_version(survey: &Survey<'_>) -> Option<Version> {
    let running = survey.serving().map(|(_, etcd)| etcd.server_version.clone()).max();
    running.or_else(|| survey.members.iter().filter_map(|member| member.facts()?.binary.version.clone()).max())
}
