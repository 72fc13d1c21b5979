//! What a plan says about the release that it ends on.

use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::health::exposure;
use crate::knowledge::{Knowledge, ReleaseStatus};
use crate::plan::model::{Action, Note, Plan, Step};
use crate::plan::rules::PlanRule;
use crate::spec::listed;

pub(in crate::plan) fn about_release(plan: &Plan, inventory: &Inventory, knowledge: &Knowledge) -> Vec<Note> {
    let goal = plan.goal();
    let mut notes = Vec::new();
    if let ReleaseStatus::NewerPatch { latest } = knowledge.release_status(goal) {
        let text = format!("{goal} is newer than {latest}, the latest patch that this version of quorate knows");
        notes.push(Note::new(PlanRule::ReleaseKnown, text));
    }
    let later_steps = plan.later.iter().flat_map(|later| &later.rung.steps);
    let upgrades = |step: &Step| matches!(&step.action, Action::Member(action) if action.from < action.to);
    let fixed = exposure::fixed_by(goal, &Survey::from_inventory(inventory), knowledge);
    if plan.steps().chain(later_steps).any(upgrades) && !fixed.is_empty() {
        let names = listed(fixed.iter().map(|flaw| flaw.name.as_str()));
        notes.push(Note::new(PlanRule::ReleaseExposure, format!("{goal} fixes {names}")));
    }
    notes
}
