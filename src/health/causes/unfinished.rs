//! Changes that have begun, and that a command finishes.

use super::data::UNLESS_UNMOUNTED;
use super::{Cause, CauseKind, Cure, CureStep, DiagnosisInput, LeftByRun, SpecEdit};
use crate::facts::data_swap::{Replacement, ReplacementKind, ReplacementPhase, start_over};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::swap_markers::{self, Notes};
use crate::knowledge::Rung;
use crate::units::{Version, quorate};

const NO_START_BY_HAND: &str = "Until then, do not start any member by hand.";

/// Returns `None` if no host has the marker file of a restore, a rollback or a re-add.
pub(super) fn data_swap(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Vec<Cause>> {
    let note = match swap_markers::notes(input.inventory) {
        Notes::None => return None,
        Notes::Wrong(_) => return Some(Vec::new()),
        Notes::One(note) => note,
    };
    let mut cause = Cause::new(CauseKind::UnfinishedRun, Vec::new())
        .evidence([swap_markers::describe_progress(input.inventory, &note)])
        .affecting_others(true);
    let is_in_use =
        note.kind == ReplacementKind::Restore && swap_markers::has_served_previous_data(input.inventory, &note);
    if is_in_use && note.over.is_none() && note.members.values().all(|member| !member.was_empty) {
        let undo = Cure::of([CureStep::command(quorate!("rollback", "-undo-restore"))]);
        cause = cause.cure(undo.when("to keep what clients have written since the members were started again"));
    }
    let cure = match note.kind {
        ReplacementKind::Rollback => Cure::of([CureStep::command(quorate!("rollback"))]).risk(NO_START_BY_HAND),
        ReplacementKind::Readd => Cure::of([CureStep::apply([])]).risk(NO_START_BY_HAND),
        ReplacementKind::Restore => finish_restore(input, survey, &note, is_in_use),
    };
    Some(vec![cause.cure(cure)])
}

/// A restore continues only with the version that it began with, and only while each member has the data that it got.
fn finish_restore(input: &DiagnosisInput<'_>, survey: &Survey<'_>, note: &Replacement, is_in_use: bool) -> Cure {
    if survey.members.iter().filter_map(SurveyedMember::facts).any(|facts| note.is_undone_in(&facts.data_dir)) {
        return Cure::of([CureStep::command(quorate!("rollback", "-undo-restore"))]).risk(NO_START_BY_HAND);
    }
    let mut steps = Vec::new();
    if input.cluster.version != note.to {
        steps.push(set_version(&note.to));
    }
    if is_in_use {
        steps.push(CureStep::command(start_over(note.backup())));
        let risk = "That discards what clients have written since the members were started again.";
        return Cure::of(steps).when("to restore anyway").risk(risk);
    }
    let mut facts = survey.members.iter().filter_map(SurveyedMember::facts);
    if note.phase == ReplacementPhase::Replacing || facts.all(|facts| facts.data_dir.has_member) {
        steps.push(CureStep::command(quorate!("restore", note.backup())));
        return Cure::of(steps).risk(NO_START_BY_HAND);
    }
    steps.push(CureStep::command(start_over(note.backup())));
    let risk = "A member has lost its restored data, so all get it again. Writes since the first attempt are lost.";
    Cure::of(steps).when(UNLESS_UNMOUNTED).risk(risk)
}

fn set_version(version: &Version) -> CureStep {
    let version = version.to_string();
    CureStep::edit(SpecEdit::SetVersion, None, &[("version", &version)], format!("set version = \"{version}\""))
}

pub(super) fn upgrade(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let versions = || survey.serving_in_cluster().map(|(_, etcd)| &etcd.server_version);
    let (oldest, newest) = versions().min().zip(versions().max()).filter(|(oldest, newest)| oldest != newest)?;
    let each = survey.serving_in_cluster().map(|(view, etcd)| format!("{} runs {}", view.name, etcd.server_version));
    let cause = Cause::new(CauseKind::UnfinishedUpgrade, Vec::new()).evidence([each.collect::<Vec<_>>().join(", ")]);
    let declared = &input.cluster.version;
    let is_one_rung = |rung: &Rung| rung.from == oldest.minor() && rung.to == newest.minor();
    let can_roll_back = oldest.minor() == newest.minor() || input.knowledge.rungs().iter().any(is_one_rung);
    // With the older version in the spec, `apply` rolls back or continues a downgrade, but only across one minor version.
    let mut finish = Vec::new();
    if !can_roll_back && declared.minor() < newest.minor() {
        finish.push(set_version(newest));
    }
    finish.push(CureStep::apply([]));
    let purpose = if can_roll_back && declared == oldest {
        format!("to bring all members to the declared {declared}")
    } else {
        "to finish it".to_owned()
    };
    let cause = cause.cure(Cure::of(finish).when(purpose));
    Some(if can_roll_back {
        cause.cure(Cure::of([CureStep::command(quorate!("rollback"))]).when("to see how to undo it"))
    } else {
        cause
    })
}

pub(super) fn destruction(input: &DiagnosisInput<'_>, survey: &Survey<'_>) -> Option<Cause> {
    let has_data = |member: &SurveyedMember<'_>| member.view.data_dir().is_some_and(|data| data.has_member);
    let cause = match input.history.left.as_ref()? {
        // With a quorum, the members may have been started again long ago.
        LeftByRun::PartlyDestroyed { finish } if !survey.has_quorum() => {
            let finish = Cure::of([CureStep::command(finish.clone())]).when("to finish that");
            let cause = Cause::new(CauseKind::PartlyDestroyed, Vec::new()).cure(finish);
            match survey.members.iter().all(has_data) {
                true => cause.cure(Cure::of([CureStep::apply([])]).when("to keep the cluster, whose data is intact")),
                false => cause,
            }
        }
        LeftByRun::Destroyed { backup } if !survey.members.iter().any(has_data) => {
            let mut cause = Cause::new(CauseKind::Destroyed, Vec::new());
            if let Some(id) = backup {
                cause = cause.cure(Cure::of([CureStep::command(quorate!("restore", id))]).when("to bring it back"));
            }
            cause.cure(Cure::of([CureStep::apply([])]).when("to create a new, empty cluster"))
        }
        _ => return None,
    };
    Some(cause.affecting_others(true))
}

/// Replaces the causes that an interrupted recovery has left, or was about to cure.
pub(super) fn explain_by_recovery(input: &DiagnosisInput<'_>, survey: &Survey<'_>, causes: &mut Vec<Cause>) {
    use CauseKind as Kind;
    let Some(LeftByRun::PartlyRecovered { finish, survivor }) = &input.history.left else { return };
    let is_waiting = |kind| matches!(kind, Kind::Stopped | Kind::Unresponsive | Kind::NoLeader);
    let is_survivor_broken = causes.iter().any(|cause| cause.members.contains(survivor) && !is_waiting(cause.kind));
    let is_left = |cause: &Cause| {
        let is_joining =
            matches!(cause.kind, Kind::Removed | Kind::NotAdded | Kind::LearnerNeverStarted | Kind::LearnerNotPromoted);
        is_waiting(cause.kind)
            || is_joining
            || cause.kind == Kind::DataMissing
            || cause.needs_other_command()
            || cause.affects_others
    };
    let has_all_voters = survey.has_quorum() && survey.voters() >= survey.members.len();
    if is_survivor_broken || has_all_voters || !causes.iter().any(is_left) {
        return;
    }
    let members = causes.extract_if(.., |cause| is_left(cause)).flat_map(|cause| cause.members).collect();
    let cure = Cure::of([CureStep::repair(finish.clone())]).risk(NO_START_BY_HAND);
    causes.insert(0, Cause::new(Kind::UnfinishedRecovery, members).cure(cure).affecting_others(true));
}
