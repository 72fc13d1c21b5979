//! Gives up a restore that cannot finish, and returns every member to the data and the binary that it had before.
//!
//! Each step can be repeated, and one that renames does nothing where it is done already. So the same command finishes an interrupted run.

use crate::facts::profile::WAL_DIR;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::swap_markers::has_served_previous_data;
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::changes::going_back::{holdings, revisions, safety_backup};
use crate::plan::commands::rollback::Rollback;
use crate::plan::model::{
    Action, BinaryChange, CarryOver, Command, Gate, Kind, LeftData, MemberReplacement, Refusal, ReplaceAction,
    Replacement, RestoreChoices, RollbackMethod, Step, Undo,
};
use crate::plan::preconditions::checks::safe_start;
use crate::plan::preconditions::data_swap::{self, Notes, lacks_previous_data, may_have_served, why_not_undoable};
use crate::plan::preconditions::needs::Watchers;
use crate::plan::rules::PlanRule;
use crate::plan::steps::readd;
use crate::units::{MemberName, Problem, fix, is_below, quorate};

pub(crate) fn plan(input: &Input<'_>, watchers: &Watchers) -> Result<Rollback, Vec<Refusal>> {
    let note = match data_swap::notes(input.inventory) {
        Notes::None => {
            let start = quorate!("apply");
            return Ok(Rollback::Nothing(format!(
                "no restore is unfinished. If members are stopped, start them with {start}"
            )));
        }
        Notes::Wrong(_) => return Err(data_swap::refusals(input.inventory)),
        Notes::One(note) => note,
    };
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    let obstacles = survey.members.iter().filter_map(|member| obstacle(input, member, &note));
    let has_others = note.members.keys().any(|name| survey.member(name).is_none());
    let undeclared = has_others.then(|| "the marker file lists different members than the spec".to_owned());
    for why in why_not_undoable(&note).into_iter().chain(undeclared).chain(obstacles) {
        findings.rule(PlanRule::ReplacementUnderWay).refuse(
            Problem::observed(why)
                .expected("a restore is undone only if every member can get its previous data back")
                .fix(fix!("finish it with ", note.invocation())),
        );
    }
    safe_start::check_disks_mounted(&survey, &note, &mut findings);
    survey.members.iter().for_each(|member| safe_start::check_force_new_cluster(member, &mut findings));
    findings.stop_if_refused()?;
    if may_have_served(&survey) && !has_served_previous_data(input.inventory, &note) {
        let text = "what clients have written to the restored data is lost. That data is moved aside, and not deleted";
        findings.rule(PlanRule::WritesLost).warn(text);
    }
    let clients = vec!["the cluster is unavailable until the members have started again".to_owned()];
    let draft = Draft::new(Kind::Rollback, Some(&note.to), &note.from)
        .steps(steps(input, &survey, &note, watchers.choices), clients);
    let mut plan = draft.finish(input, &survey, findings);
    plan.request.command = Command::Rollback { to: None, method: RollbackMethod::UndoRestore };
    revisions::attach(&mut plan, input, watchers)?;
    Ok(plan.into())
}

/// The marker comes from a host, so its paths are used only if they match the observed ones.
fn obstacle(input: &Input<'_>, member: &SurveyedMember<'_>, note: &Replacement) -> Option<String> {
    let name = &member.view.name;
    let (Some(facts), Some(host), Some(planned)) = (member.facts(), member.host(), note.members.get(name)) else {
        return Some(format!("{name} cannot be observed, or the marker file does not list it"));
    };
    let is_own_binary = |binary: &BinaryChange| {
        binary.path == facts.binary.path && is_below(&binary.kept, &input.cluster.runtime.store())
    };
    let mut edits = planned.settings.iter().flat_map(|change| &change.files);
    let has_own_files = edits.all(|edit| facts.files.iter().any(|file| file.path == edit.path));
    if planned.data_dir != facts.data_dir.path || !planned.binary.iter().all(is_own_binary) || !has_own_files {
        return Some(format!("the marker file has other paths than {name}"));
    }
    if lacks_previous_data(&facts.data_dir, note) {
        return Some(format!("the previous data of {name} is no longer beside {}", planned.data_dir));
    }
    let wal_mount = host.vitals.profile.mount_point(WAL_DIR);
    let is_wal_a_mount = wal_mount.is_some() && wal_mount == planned.wal_dir.as_deref();
    is_wal_a_mount.then(|| format!("the WAL directory of {name} is a mount point"))
}

fn steps(input: &Input<'_>, survey: &Survey<'_>, note: &Replacement, choices: RestoreChoices) -> Vec<Step> {
    let rollout = &input.cluster.rollout;
    let members: Vec<MemberName> = note.members.keys().cloned().collect();
    let why = "no member may serve the restored data while others serve the previous data";
    let mut steps = vec![Step::stop_all(members.clone(), rollout, why)];
    for (name, member) in &note.members {
        let revert = ReplaceAction {
            member: name.clone(),
            id: note.id.clone(),
            from: note.to.clone(),
            to: note.from.clone(),
            replacement: reversed(member),
        };
        let why = "the restore has only moved the previous data aside";
        steps.push(Step::new(Action::RevertData(Box::new(revert)), why).undo(Undo::MoveBack));
    }
    let has_served = revisions::restored_data_may_have_served(input, note);
    if has_served && revisions::has_database(input.knowledge, &note.from) {
        let members = note.members.clone();
        steps.push(Step::carry_over(CarryOver { id: note.id.clone(), members, is_in_place: true, resumes: false }));
    }
    steps.push(Step::end_replacement(note, note.id.clone(), "every member is as it was before the restore"));
    let within = rollout.ready_timeout;
    let start = Step::start_together(members, "the members need each other for quorum").undo(Undo::NothingToUndo);
    steps.push(start.after(vec![Gate::AllServe { within }, Gate::OneLeader { within }]));
    if has_served && !choices.skips_backup && safety_backup::is_final_due(survey) {
        steps.push(Step::final_backup(LeftData::Undone { ids: holdings::undone_by(input) }, &note.to));
    }
    steps
}

fn reversed(member: &MemberReplacement) -> MemberReplacement {
    let binary = member.binary.as_ref().and_then(readd::reversed);
    MemberReplacement { binary, settings: member.settings.as_ref().map(|change| change.reversed()), ..member.clone() }
}
