//! Reads an interrupted restore from the marker files on the hosts, and builds the marker for a new one.

use std::collections::{BTreeMap, BTreeSet};

use crate::erased::CollectMap as _;
use crate::facts::data_swap::start_over;
use crate::facts::inventory::ListedMember;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::swap_markers::has_served_previous_data;
use crate::knowledge::RestoreMeans;
use crate::plan::base::findings::Findings;
use crate::plan::changes::going_back;
use crate::plan::commands::restore::{Begin, RestoreInput, existing_version};
use crate::plan::model::{
    BinaryChange, CreateAction, MemberReplacement, REPLACEMENT_FORMAT, Replacement, ReplacementKind, ReplacementPhase,
    RestoreMember, RestoreSource,
};
use crate::plan::preconditions::checks::safe_start;
use crate::plan::preconditions::data_swap::{
    Notes, has_run_since, notes, noun, refuse_wrong, why_not_undoable, why_touched,
};
use crate::plan::rules::PlanRule;
use crate::units::{FixStep, MemberName, Problem, fix, quorate};

/// Returns the interrupted restore to finish, if any.
pub(super) fn find(from: &RestoreInput<'_>, findings: &mut Findings) -> Option<Replacement> {
    if from.begin == Begin::Anew {
        return None;
    }
    let note = match notes(from.input.inventory) {
        Notes::None => return None,
        Notes::Wrong(why) => {
            refuse_wrong(&why, findings);
            return None;
        }
        Notes::One(note) => *note,
    };
    let to = &from.input.cluster.version;
    if note.kind == ReplacementKind::Restore && note.source == from.backup.id && note.to == *to {
        if let Some(asked) = from.choices.bump_revision.filter(|asked| note.bump_revision.unwrap_or(0) != *asked) {
            refuse_other_bump(&note, asked, findings);
        }
        if has_served_previous_data(from.input.inventory, &note) {
            refuse_loss_of_later_writes(&note, findings);
        }
        return Some(note);
    }
    findings.rule(PlanRule::ReplacementUnderWay).refuse(
        Problem::observed(format!(
            "{} of {} to {} is in progress, started by run {}",
            noun(&note),
            note.source,
            note.to,
            note.run_label()
        ))
        .expected(format!("it must be finished before {} can be restored to {to}", from.backup.id))
        .fix(fix!(
            "finish it (",
            FixStep::Mention(note.invocation()),
            format!(", with version = \"{}\" in the spec), or abandon it with ", note.to),
            start_over(&argument(from.backup)),
            ", which moves any existing data aside"
        )),
    );
    None
}

fn refuse_loss_of_later_writes(note: &Replacement, findings: &mut Findings) {
    let mut fix =
        fix!("to restore anyway, run ", start_over(note.backup()), ", which backs up a cluster that has a quorum");
    if why_not_undoable(note).is_none() {
        fix = fix!(
            "to keep those writes, give up the restore with ",
            quorate!("rollback", "-undo-restore"),
            ". Or, ",
            fix
        );
    }
    findings.rule(PlanRule::ServedMeanwhile).refuse(
        Problem::observed(format!(
            "members were started on their previous data after run {} was interrupted, and may have accepted writes since",
            note.run_label()
        ))
        .expected("acknowledged writes are discarded only at your explicit request")
        .fix(fix),
    );
}

/// Refuses a different bump, because some members may already have data with the original one.
fn refuse_other_bump(note: &Replacement, asked: u64, findings: &mut Findings) {
    let original = match note.bump_revision {
        Some(bump) => format!("with -bump-revision={bump}"),
        None => "without -bump-revision".to_owned(),
    };
    let command = note.invocation();
    findings.rule(PlanRule::ReplacementUnderWay).refuse(
        Problem::observed(format!("the interrupted restore of {} was started {original}", note.source))
            .expected("all members must be restored to the same revision")
            .fix(fix!(
                "finish it with ",
                command.clone(),
                ", or start over with ",
                command.with_args(["-from-scratch".to_owned(), format!("-bump-revision={asked}")])
            )),
    );
}

/// Returns the command-line argument for the backup. A snapshot file has no ID until a run has recorded it.
fn argument(backup: &RestoreSource) -> String {
    match backup.snapshot_file {
        Some(_) => backup.path.display().to_string(),
        None => backup.id.clone(),
    }
}

/// Updates the marker's phase from the actual data. If every host has its restored data, nothing is replaced again even
/// if some markers lag, because members started since may have accepted writes. If only some hosts have it and they may
/// have accepted writes, the user must explicitly accept losing those.
pub(super) fn with_actual_phase(note: Replacement, survey: &Survey<'_>, findings: &mut Findings) -> Replacement {
    if !replaces(&note) {
        return note;
    }
    let has_restored_data = |name: &MemberName| {
        let data = survey.member(name).and_then(|member| member.facts()).map(|facts| &facts.data_dir);
        let is_this_run = |run: &String| note.id.as_ref() == Some(run);
        // Data that is still staged will replace anything that the host created by starting the member empty.
        data.is_some_and(|data| {
            data.has_member && data.set_aside.iter().any(is_this_run) && !data.laid_ready.iter().any(is_this_run)
        })
    };
    let has_binary = |name: &MemberName| {
        let facts = survey.member(name).and_then(|member| member.facts());
        facts.is_some_and(|facts| facts.binary.version.as_ref() == Some(&note.to))
    };
    if note.members.keys().all(|name| has_restored_data(name) && has_binary(name)) {
        return Replacement { phase: ReplacementPhase::Starting, ..note };
    }
    let served = note.members.keys().filter(|name| has_restored_data(name) && has_run_since(survey, name)).count();
    if served > note.members.len() / 2 {
        findings.rule(PlanRule::ServedMeanwhile).refuse(
            Problem::observed(format!(
                "{served} members were started on their restored data after run {} was interrupted, and may have \
                 accepted writes since",
                note.run_label()
            ))
            .expected("acknowledged writes are discarded only at your explicit request")
            .fix(fix!(
                "run ",
                start_over(note.backup()),
                " to restore all members again. The later writes are lost, but remain in the data that is moved \
                 aside"
            )),
        );
    }
    note
}

/// Returns whether data still has to be replaced. In later phases members are only started. They all got the same data,
/// so it does not matter which have already served.
pub(super) fn replaces(note: &Replacement) -> bool {
    note.phase == ReplacementPhase::Replacing
}

/// Checks a marker against the cluster. It comes from a host, so its paths are used only if they match the observed or
/// planned ones.
pub(super) fn check(
    note: &Replacement,
    from: &RestoreInput<'_>,
    survey: &Survey<'_>,
    members: &BTreeMap<MemberName, RestoreMember>,
    to_create: &[CreateAction],
    findings: &mut Findings,
) {
    let before = findings.refusals.len();
    safe_start::check_disks_mounted(survey, note, findings);
    if !replaces(note) && findings.refusals.len() == before {
        safe_start::check_replaced_data(survey, note, findings);
        if let Some(made) = to_create.first() {
            refuse_missing_member(made, from.backup, findings);
        }
    }
    let mut problems = Vec::new();
    if !note.members.keys().eq(survey.members.iter().map(|member| &member.view.name).collect::<BTreeSet<_>>()) {
        problems.push("the marker file lists different members than the spec".to_owned());
    }
    for (name, recorded) in &note.members {
        // A member that could not be observed already has a refusal.
        let Some(observed) = members.get(name) else { continue };
        if recorded.data_dir != observed.data_dir || recorded.wal_dir != observed.wal_dir {
            problems.push(format!("{name}: the data directory in the marker file differs from the configured one"));
        }
    }
    if !problems.is_empty() {
        refuse_wrong(&problems, findings);
    }
}

/// Returns whether the restore can be resumed. All members' data must come from the same assembly, so the restore
/// starts over if the files that the original run has made are gone.
pub(super) fn can_resume(from: &RestoreInput<'_>, note: &Replacement, means: RestoreMeans) -> bool {
    let id = note.id.as_deref().unwrap_or_default();
    means != RestoreMeans::ForceNewCluster || !replaces(note) || (from.packed)(id)
}

/// Refuses to resume if a member has disappeared. The others may have accepted writes since they started, and it has no
/// data to rejoin with.
fn refuse_missing_member(made: &CreateAction, backup: &RestoreSource, findings: &mut Findings) {
    findings.rule(PlanRule::MemberFound).refuse(
        Problem::observed(format!(
            "all members had their restored data, but {} is now missing from its host",
            made.member
        ))
        .expected("a restore must finish with the members that it started with")
        .fix(fix!("start over with ", start_over(&argument(backup)))),
    );
}

/// Returns the content of the marker file: the existing marker, or a new one.
pub(super) fn replacement(
    from: &RestoreInput<'_>,
    survey: &Survey<'_>,
    under_way: Option<&Replacement>,
    members: &BTreeMap<MemberName, RestoreMember>,
    binaries: &BTreeMap<MemberName, BinaryChange>,
) -> Replacement {
    if let Some(note) = under_way {
        return note.clone();
    }
    let to = from.input.cluster.version.clone();
    let plan_member = |(name, member): (&MemberName, &RestoreMember)| {
        let data = survey.member(name).and_then(|member| member.view.data_dir());
        let replacement = MemberReplacement {
            data_dir: member.data_dir.clone(),
            wal_dir: member.wal_dir.clone(),
            was_empty: !survey.member(name).is_some_and(SurveyedMember::has_data_on_disk),
            was_mount_point: data.is_some_and(|data| data.is_mount_point),
            size: from.backup.size(),
            copy_of: None,
            given_up: Vec::new(),
            binary: binaries.get(name).cloned(),
            settings: survey.member(name).and_then(|member| {
                match super::members::declared_settings(&from.input, member) {
                    Some(rewrite) => rewrite.change,
                    None => going_back::options::change(&from.input, member, &to),
                }
            }),
        };
        (name.clone(), replacement)
    };
    let planned = members.iter().map(plan_member).collect_map();
    Replacement {
        format: REPLACEMENT_FORMAT,
        kind: ReplacementKind::Restore,
        id: None,
        phase: ReplacementPhase::Replacing,
        from: existing_version(survey).unwrap_or_else(|| to.clone()),
        to,
        over: over(from, survey),
        source: from.backup.id.clone(),
        bump_revision: from.backup.bump_revision,
        has_holdings: false,
        restores_leases: false,
        restores_users: false,
        // All members have identical data, so none has to wait for another.
        first: members.keys().cloned().collect(),
        then: Vec::new(),
        member_list: former_members(survey),
        members: planned,
    }
}

/// Returns the members whose data the restore replaces, so that the final comparison notices one that still serves it.
fn former_members(survey: &Survey<'_>) -> Vec<ListedMember> {
    let entry = |member: &SurveyedMember<'_>| {
        let id = member.etcd().map(|etcd| etcd.member_id).or_else(|| member.facts()?.data_dir.member_id)?;
        let name = member.view.name.to_string();
        Some(ListedMember { id, name, peer_urls: Vec::new(), client_urls: Vec::new(), is_learner: false })
    };
    survey.members.iter().filter_map(entry).collect()
}

/// Returns the ID of the replacement that this one supersedes, if it had already replaced data.
fn over(from: &RestoreInput<'_>, survey: &Survey<'_>) -> Option<String> {
    match notes(from.input.inventory) {
        Notes::None => None,
        Notes::One(note) if note.kind == ReplacementKind::Readd => None,
        Notes::One(note) => why_touched(survey, &note).and(note.over.or(note.id)),
        // Markers that differ come from several runs.
        Notes::Wrong(_) => Some("?".to_owned()),
    }
}
