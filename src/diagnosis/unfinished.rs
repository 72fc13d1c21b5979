//! Changes that have begun, and that a command finishes.

use super::{Cause, CauseKind, Cure, Input, SpecEdit, Step};
use crate::facts::survey::Survey;
use crate::knowledge::Rung;
use crate::plan::data_swap::{self, Notes};
use crate::plan::model::ReplacementKind;

/// Returns `None` if no host has the marker file of a restore, a rollback or a re-add.
pub(super) fn data_swap(input: &Input<'_>) -> Option<Vec<Cause>> {
    let note = match data_swap::notes(input.inventory) {
        Notes::None => return None,
        Notes::Wrong(_) => return Some(Vec::new()),
        Notes::One(note) => note,
    };
    let finish = match note.kind {
        ReplacementKind::Rollback => Step::command(&["rollback"]),
        ReplacementKind::Readd => Step::apply([]),
        ReplacementKind::Restore => Step::command(&["restore", note.backup()]),
    };
    let cause = Cause::new(CauseKind::UnfinishedRun, Vec::new())
        .evidence(data_swap::refusals(input.inventory).into_iter().map(|refusal| refusal.seen))
        .cure(Cure::of([finish]).risk("Until then, do not start any member by hand."));
    Some(vec![cause.affecting_others(true)])
}

pub(super) fn upgrade(input: &Input<'_>, survey: &Survey<'_>) -> Option<Cause> {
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
        let version = newest.to_string();
        finish.push(Step::edit(
            SpecEdit::SetVersion,
            None,
            &[("version", &version)],
            format!("set version = \"{version}\""),
        ));
    }
    finish.push(Step::apply([]));
    let purpose = if can_roll_back && declared == oldest {
        format!("to bring all members to the declared {declared}")
    } else {
        "to finish it".to_owned()
    };
    let cause = cause.cure(Cure::of(finish).when(purpose));
    Some(if can_roll_back {
        cause.cure(Cure::of([Step::command(&["rollback"])]).when("to see how to undo it"))
    } else {
        cause
    })
}
