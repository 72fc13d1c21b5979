//! Plans `apply`, as a loop: compare the spec with the facts, plan a stage for the first kind of change that is due, and
//! predict the facts that it leaves. The first stage is executed as planned, and the others are a forecast.

pub(in crate::plan) mod kinds;
mod leftovers;
mod past;

use std::borrow::Cow;

use kinds::{ChangeKind, Facts, Next, Planned, Planner};
pub(crate) use past::{FormerName, Past};

use crate::diff::Diff;
use crate::diff::certificates::Observed;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::draft::Projected;
use crate::plan::base::input::Input;
use crate::plan::base::managed_files;
use crate::plan::changes::membership::{History, Replacements};
use crate::plan::changes::missing_parts::{self, PartsRequest};
use crate::plan::changes::stopped;
use crate::plan::changes::{certificates, urls, versions};
use crate::plan::model::{ClientUrlChange, Command, Note, Plan, Refusal, StageSubject, Step};
use crate::plan::preconditions::checks::gateway;
use crate::plan::preconditions::checks::min_members;
use crate::plan::preconditions::checks::options::fatal_at_next_start;
use crate::plan::preconditions::data_swap;
use crate::plan::preconditions::needs::{Gathered, Lookup, Need, NoPlan, PlanResult};
use crate::plan::preconditions::provenance;
use crate::plan::rules::PlanRule;
use crate::plan::steps::{clients, stages};
use crate::units::{MemberName, Minor};

/// Every kind of change fits twice. All the legs of an upgrade count as one.
const MAX_STAGES: usize = 30;

/// What the user asks for, and what is known besides the inventory.
#[derive(Clone, Copy)]
pub(crate) struct ApplyRequest<'a> {
    pub replace: &'a [MemberName],
    pub history: &'a History,
    /// An interrupted `destroy` has moved members aside.
    pub is_partly_destroyed: bool,
    /// `None` if the spec has no `certificates` block.
    pub certificates: Option<&'a Observed>,
    pub past: &'a Past,
}

/// Returns the plan, what it needs first, or every reason to refuse. `input.inventory` includes the absent members.
pub(crate) fn plan(input: &Input<'_>, request: &ApplyRequest<'_>, gathered: &Gathered) -> PlanResult {
    min_members::check(input.cluster)?;
    if let Some(plan) = plan_missing_parts(input, request, gathered)? {
        return Ok(plan);
    }
    request.past.applied_to(input, plan_and_project(input, request, gathered)?.plan)
}

/// A `destroy` or a swap of data leaves members incomplete on purpose, and its own command finishes it.
fn plan_missing_parts(input: &Input<'_>, request: &ApplyRequest<'_>, gathered: &Gathered) -> PlanResult<Option<Plan>> {
    let present = input.inventory.without_absent(input.cluster);
    let input = &Input { inventory: &present, ..*input };
    if request.is_partly_destroyed || data_swap::check(&present).is_err() {
        return Ok(None);
    }
    match missing_parts::decide(input, PartsRequest::Apply { replace: request.replace }, gathered) {
        // Members that are only stopped must not wait for that.
        Err(NoPlan::Refused(_)) if stopped::plan(input, request.replace).is_some() => Ok(None),
        decision => decision,
    }
}

/// Like [`plan`]. Also returns the differences that remain after the last stage, as far as they can be foreseen.
pub(in crate::plan) fn plan_and_project(
    input: &Input<'_>,
    request: &ApplyRequest<'_>,
    gathered: &Gathered,
) -> PlanResult<Projected<Diff>> {
    gathered.require(input.cluster.auth.iter().map(|_| Need::Lookup(Lookup::Auth)))?;
    gathered.require(input.cluster.updates_kubeadm.then_some(Need::Lookup(Lookup::KubeadmConfig)))?;
    if let Some(observed) = request.certificates {
        certificates::check_block(input.cluster, observed)?;
    }
    let Replacements { done: replaced, left: replace } = request.history.split_done(request.replace, input.inventory);
    let observed = Facts {
        inventory: Cow::Borrowed(input.inventory),
        certificates: request.certificates,
        replace: replace.clone(),
        is_new_cluster: false,
        owed: gathered.owed_client_urls.clone().map(|old| ClientUrlChange { old, new: clients::current(input) }),
    };
    let Course { stages, remaining, end } = plan_stages(input, request, gathered, observed)?;
    let is_started_first = only_start_members(&stages);
    let mut plan =
        stages::join(stages.into_iter().map(|stage| stage.plan).collect()).ok_or(NoPlan::Refused(Vec::new()))?;
    plan.precedes_refusal = is_started_first && !matches!(end, End::Complete);
    plan.name_its_kind();
    let new_cluster = request.past.is_new_cluster && plan.kind.creates_cluster();
    let until = input.until.filter(|minor| *minor != input.cluster.version.minor());
    // A stage may be built from the plan of another command, such as a restart or a rollback.
    plan.request.command = Command::Apply { replace, until, new_cluster };
    leftovers::report(&mut plan, input, &remaining, end)?;
    warn_of_downtime_once(&mut plan);
    keep_last_of(PlanRule::EtcdctlStays, &mut plan.warnings);
    let present = input.inventory.without_absent(input.cluster);
    let of_owners = managed_files::warnings(plan.steps_of_all_stages(), &Survey::from_inventory(&present));
    provenance::add_warnings(&mut plan, of_owners);
    plan.notes = versions::notes::about_release(&plan, &present, input.knowledge);
    let for_clients = versions::notes::client_warnings(&plan, &present, input.knowledge, gathered)?;
    plan.warnings.extend(for_clients);
    gateway::ask_if_in_use(&mut plan, gathered)?;
    plan.warnings.extend(urls::notes(&Input { inventory: &present, ..*input }));
    plan.warnings.extend(request.certificates.into_iter().flat_map(certificates::expiring_authorities));
    let untried = crate::diff::auth::untried_passwords(input.cluster);
    plan.warnings.extend(untried.map(|why| Note::warning(PlanRule::AuthAsDeclared, why)));
    for name in replaced {
        let text = format!("{name} is not replaced again, because the apply that this plan finishes has replaced it");
        plan.warnings.push(Note { member: Some(name), ..Note::warning(PlanRule::ReplacedOnce, text) });
    }
    Ok(Projected { plan, after: remaining })
}

/// The stages of a plan, and why there are no more.
struct Course {
    stages: Vec<Stage>,
    remaining: Diff,
    end: End,
}

/// What is left to do before a stage. If it comes up twice, the stages undo each other.
#[derive(PartialEq)]
struct Backlog {
    diff: Diff,
    /// Counted separately, because replacing a member does not change `diff`.
    replacements: usize,
    owes_clients: bool,
    /// The members whose next start would fail on an option, which `diff` does not show either.
    unstartable: usize,
    /// The stage that checks the cluster may also have work that no difference stands for, such as disarming an alarm.
    is_unchecked: bool,
}

struct Stage {
    plan: Plan,
    role: StageRole,
}

/// What becomes of a stage if a later one is refused.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StageRole {
    /// It is refused with the later one.
    Dependent,
    /// It runs anyway, as a repair does.
    Independent,
    /// It only starts members, in place of a stage that was refused.
    EmergencyStart,
}

impl StageRole {
    fn independent_if(condition: bool) -> Self {
        if condition { Self::Independent } else { Self::Dependent }
    }
}

impl Stage {
    /// For an empty plan, which contributes only its checks and warnings.
    fn of_checks(plan: Plan) -> Self {
        Self { plan, role: StageRole::Independent }
    }
}

fn only_start_members(stages: &[Stage]) -> bool {
    stages.iter().all(|stage| stage.role == StageRole::EmergencyStart)
}

impl Course {
    /// The differences that remain because of `-until` are intended, so they get no warning.
    fn stopped(stages: Vec<Stage>) -> Self {
        Self { stages, remaining: Diff::default(), end: End::Stopped }
    }
}

enum End {
    /// No stage is due.
    Complete,
    /// What the last stage leaves cannot be predicted, usually because no member responds.
    Unforeseeable,
    /// The user has asked to stop at a minor version.
    Stopped,
    /// The next stage is refused.
    Refused(Vec<Refusal>),
}

fn plan_stages(
    input: &Input<'_>,
    request: &ApplyRequest<'_>,
    gathered: &Gathered,
    observed: Facts<'_>,
) -> PlanResult<Course> {
    let mut facts = observed;
    let mut stages: Vec<Stage> = Vec::new();
    let mut earlier: Vec<Backlog> = Vec::new();
    for _ in 0..MAX_STAGES {
        let diff = facts.diff(input);
        let members = Survey::from_inventory(&facts.inventory).members;
        let would_exit =
            |member: &&SurveyedMember<'_>| !fatal_at_next_start(input.cluster, member, input.knowledge).is_empty();
        let is_unchecked = only_start_members(&stages) || facts.has_member_down(input);
        let backlog = Backlog {
            diff: diff.clone(),
            replacements: facts.replace.len(),
            owes_clients: facts.owed.is_some(),
            unstartable: members.iter().filter(would_exit).count(),
            is_unchecked,
        };
        check_progress(&earlier, &backlog)?;
        earlier.push(backlog);

        let planner = Planner { input, request, gathered, facts: &facts, is_unchecked };
        let planned = match planner.next(&diff) {
            Ok(Next::Stage(planned)) => *planned,
            Ok(Next::Nothing(checked)) => {
                stages.extend(checked.map(|plan| Stage::of_checks(*plan)));
                return Ok(Course { stages, remaining: diff, end: End::Complete });
            }
            // Starting the stopped members may remove the reason for the refusal.
            Err(NoPlan::Refused(_))
                if stages.is_empty()
                    && let Some(start) = planner.start_stopped() =>
            {
                start
            }
            Err(NoPlan::Refused(refusals)) => {
                return cut_short(stages, &earlier, refusals, planner.are_members_as_declared(&diff));
            }
            Err(needs) => return Err(needs),
        };
        if !stages.is_empty() && leaves_minor(&planned, input.until) {
            return Ok(Course::stopped(stages));
        }
        let is_last = stops_short(&planned.stage.plan, input);
        let remaining = diff.without(|aspect, member| planned.removes(aspect, member));
        stages.extend(planned.checked.map(Stage::of_checks));
        stages.push(planned.stage);
        if is_last {
            return Ok(Course::stopped(stages));
        }
        match planned.after {
            Some(after) => facts = after,
            None => return Ok(Course { stages, remaining, end: End::Unforeseeable }),
        }
    }
    Err(leftovers::conflict(earlier.last().map(|backlog| &backlog.diff).into_iter()).into())
}

/// Refuses if the stages have come back to where they once were.
fn check_progress(earlier: &[Backlog], current: &Backlog) -> Result<(), Vec<Refusal>> {
    let Some(first) = earlier.iter().position(|before| before == current) else { return Ok(()) };
    let cycle = earlier[first..].iter().map(|backlog| &backlog.diff);
    Err(leftovers::conflict(cycle))
}

/// Whether `-until` has ended a change of version before the declared one.
fn stops_short(plan: &Plan, input: &Input<'_>) -> bool {
    input.until.is_some() && plan.subject() == StageSubject::Version && *plan.goal() != input.cluster.version
}

/// Whether the stage is part of a change of version away from `until`, where the cluster already is.
fn leaves_minor(planned: &Planned<'_>, until: Option<Minor>) -> bool {
    let plan = &planned.stage.plan;
    let is_there = plan.summary.from.as_ref().is_some_and(|from| Some(from.minor()) == until);
    planned.kind == ChangeKind::Versions && is_there && Some(plan.goal().minor()) != until
}

/// A refused stage refuses the whole plan, except for the stages at its start that go ahead anyway. No stage waits for the users
/// or the tools.
fn cut_short(
    mut stages: Vec<Stage>,
    backlogs: &[Backlog],
    refusals: Vec<Refusal>,
    are_members_as_declared: bool,
) -> PlanResult<Course> {
    let creates = stages.iter().any(|stage| stage.plan.kind.creates_cluster());
    if !are_members_as_declared || creates {
        stages.truncate(stages.iter().take_while(|stage| stage.role != StageRole::Dependent).count());
    }
    let remaining = backlogs.get(stages.len()).map(|backlog| backlog.diff.clone()).unwrap_or_default();
    if stages.is_empty() { Err(refusals.into()) } else { Ok(Course { stages, remaining, end: End::Refused(refusals) }) }
}

/// Each stage of a small cluster warns of its own downtime.
fn warn_of_downtime_once(plan: &mut Plan) {
    let restarts = |steps: &[Step]| steps.iter().any(|step| step.action.disrupts().is_some());
    let rungs = plan.rungs.iter().chain(plan.later.iter().map(|later| &later.rung));
    let passes = rungs.filter(|rung| restarts(&rung.steps)).count();
    let is_downtime = |note: &Note| note.is(PlanRule::QuorumWithoutMember);
    if passes <= 1 {
        return;
    }
    let Some(first) = plan.warnings.iter().position(is_downtime) else { return };
    let mut note = plan.warnings[first].clone();
    note.observed.push_str(&format!(". That applies to each of the plan's {passes} passes over the members"));
    plan.warnings.retain(|note| !is_downtime(note));
    plan.warnings.insert(first, note);
}

/// Each upgrade warns of what it leaves behind, but only what the last one leaves matters.
fn keep_last_of(rule: PlanRule, warnings: &mut Vec<Note>) {
    let all = std::mem::take(warnings);
    for (index, note) in all.iter().enumerate() {
        let is_superseded = all[index + 1..].iter().any(|later| later.is(rule) && later.member == note.member);
        if !note.is(rule) || !is_superseded {
            warnings.push(note.clone());
        }
    }
}
