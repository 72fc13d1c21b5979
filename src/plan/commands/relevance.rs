//! Fits a finished plan's warnings to what it does. The checks are shared, and do not know which command they serve.

use crate::facts::survey::Survey;
use crate::plan::base::input::Input;
use crate::plan::model::{Action, ClusterOp, Kind, Note, Plan, StageSubject};
use crate::plan::preconditions::checks::{manual_changes, restart};
use crate::plan::preconditions::provenance::add_warnings;
use crate::plan::rules::PlanRule;

pub(super) fn keep_relevant(plan: &mut Plan, input: &Input<'_>) {
    let actions = || plan.steps_of_all_stages().map(|step| &step.action);
    let stops_in_turn = actions().any(|action| matches!(action, Action::Member(turn) if turn.stops()));
    let stops = stops_in_turn || plan.kind.may_stop_all() || plan.kind.changes_members();
    let changes_binary = actions().any(|action| match action {
        Action::Member(turn) => !turn.keeps_its_binary(),
        Action::Cluster(ClusterOp::RepairBinary(_)) | Action::ReplaceData(_) | Action::RevertData(_) => true,
        _ => false,
    });
    let enables_units = actions()
        .any(|action| matches!(action, Action::Cluster(ClusterOp::RepairHost(repair)) if repair.enables.is_some()));
    // The first stage restarts the members with their files as it has reverted them.
    let survey = Survey::from_inventory(input.inventory);
    let is_pass = matches!(plan.subject(), StageSubject::Settings | StageSubject::Version | StageSubject::Hosts);
    let reverts_edit = |note: &Note| {
        let host = note.member.as_ref().and_then(|name| survey.member(name)?.host());
        is_pass
            && host.is_some_and(|host| {
                let vitals = &host.vitals;
                vitals.reverts.edits_files()
                    && !vitals.reverts.leaves_changes
                    && vitals.surroundings.inherited.is_empty()
            })
    };
    plan.warnings.retain(|note| match note.plan_rule() {
        Some(PlanRule::UnitTakesAlong | PlanRule::StopTimeout) => stops,
        Some(PlanRule::UnitLeavesBinary | PlanRule::BinaryOfOthers | PlanRule::SharedBinary) => changes_binary,
        Some(PlanRule::UnitEnabled) => !enables_units,
        Some(PlanRule::UnreviewedEdit) => !reverts_edit(note),
        _ => true,
    });

    add_warnings(plan, manual_changes::decisions(plan, input));
    let skews = input.inventory.clock_skews().into_iter();
    add_warnings(plan, skews.map(|skew| Note::warning(PlanRule::Clocks, skew.to_string())).collect());

    // Only `apply` moves the members away from what their owners have. The other commands keep that, or return to it.
    if !plan.kind.is_phase_of_apply() && plan.later.is_empty() {
        plan.regrade(PlanRule::UndoneByOwner, PlanRule::BinaryOfPackage);
        plan.regrade(PlanRule::UndoneByKubeadm, PlanRule::KubeadmConfig);
        plan.regrade(PlanRule::SharedBinary, PlanRule::BinaryOfOthers);
    }

    // A repair must not wait for an answer, and `restart` is the command that activates an edit.
    let is_repair = !stops_in_turn || plan.kind.rolls_back() || plan.request.corrects_voters();
    if is_repair {
        plan.regrade(PlanRule::StartUnproved, PlanRule::NextStart);
    }
    if is_repair || (plan.kind == Kind::Restart && plan.later.is_empty()) {
        plan.regrade(PlanRule::UnreviewedEdit, PlanRule::NextStart);
    }
    // A planner may have checked a member as it will be after the plan's own edits, so this goes by what was observed.
    for note in plan.warnings.iter_mut().filter(|note| note.is(PlanRule::UnreviewedEdit)) {
        let member = note.member.as_ref().and_then(|name| survey.member(name));
        if member.is_some_and(|member| restart::is_edit_harmless(input, member)) {
            note.rule = PlanRule::NextStart.into();
        }
    }
}
