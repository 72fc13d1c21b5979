//! Changes that have begun, and that a command finishes.

use super::{Cause, CauseKind, Cure, Input, Step};
use crate::facts::survey::Survey;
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

pub(super) fn upgrade(survey: &Survey<'_>) -> Option<Cause> {
    let each = survey.serving_in_cluster().map(|(view, etcd)| format!("{} runs {}", view.name, etcd.server_version));
    let each: Vec<String> = each.collect();
    (!each.is_empty() && survey.agreed(|etcd| &etcd.server_version).is_none()).then(|| {
        Cause::new(CauseKind::UnfinishedUpgrade, Vec::new())
            .evidence([each.join(", ")])
            .cure(Cure::of([Step::apply([])]).when("to finish it"))
            .cure(Cure::of([Step::command(&["rollback"])]).when("to see how to undo it"))
    })
}
