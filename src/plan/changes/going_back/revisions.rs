//! Makes watchers notice that rollback points or a recovery take the revision back. A watcher that is ahead of the cluster
//! gets neither events nor an error, until the revision is bumped past it and marked compacted.

use crate::facts::survey::Survey;
use crate::knowledge::Feature;
use crate::plan::base::draft::edit_steps;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::{Action, Plan, Refusal, WayBack};
use crate::plan::preconditions::needs::Watchers;
use crate::plan::rules::PlanRule;
use crate::units::Problem;

/// Bumps are recommended in multiples of this. It covers a week at 1,500 writes a second.
const BUMP_UNIT: u64 = 1_000_000_000;

pub(crate) const RESTART_KUBERNETES: &str = "restart the API servers, controllers and kubelets";

/// `behind` is the number of revisions that the cluster is ahead of the data that it goes back to.
pub(crate) fn recommended_bump(behind: u64) -> u64 {
    (behind.saturating_add(BUMP_UNIT / 2) / BUMP_UNIT + 1).saturating_mul(BUMP_UNIT)
}

/// Adds a bump to the plan if one is wanted and possible, and otherwise says what to restart.
pub(in crate::plan) fn attach(plan: &mut Plan, input: &Input<'_>, watchers: &Watchers) -> Result<(), Vec<Refusal>> {
    let Some(way @ (WayBack::Points | WayBack::Recovery)) = plan.way_back() else { return Ok(()) };
    plan.warnings.extend(watchers.has_patroni.then(|| super::locks::patroni_warning(way)));
    let survey = Survey::from_inventory(input.inventory);
    let live = survey.serving().filter_map(|(_, etcd)| etcd.revision).max();
    // The revision of a rollback point is not recorded, and an earlier bump may lie in between.
    let behind = if way == WayBack::Points { live.unwrap_or_default().0 } else { 0 };
    let recommended = recommended_bump(behind);
    let wanted = match watchers.asked_bump {
        Some(0) => None,
        Some(asked) => Some(asked),
        None => watchers.is_kubernetes.then_some(recommended),
    };
    let mut findings = Findings::default();
    let restart = if watchers.is_kubernetes { RESTART_KUBERNETES } else { "restart the clients that watch or cache" };
    let warning = match (wanted, obstacle(plan, input, watchers)) {
        _ if plan.revision_bump().is_some() => None,
        _ if is_resumed(plan) && way == WayBack::Recovery => {
            Some(format!("unless the earlier run has bumped the revision, {restart} afterwards"))
        }
        _ if is_resumed(plan) => Some(format!("the revision decreases, so {restart} afterwards")),
        (Some(_), Some(why)) if watchers.asked_bump.is_some() => {
            findings.rule(PlanRule::BumpRevisionSupported).refuse(
                Problem::observed(why)
                    .expected("-bump-revision needs a version that can bump, and data with a raft snapshot")
                    .fix(format!("leave out -bump-revision, and {restart} afterwards")),
            );
            None
        }
        (Some(bump), None) => {
            set_bump(plan, bump);
            watchers.asked_bump.is_none().then(|| {
                format!(
                    "this looks like Kubernetes data, so the revision is bumped by {bump}, which makes the API servers \
                     reload. To keep the revision and its history, add -bump-revision=0"
                )
            })
        }
        (None, None) => {
            Some(format!("watchers will see the revision decrease: {restart}, or add -bump-revision={recommended}"))
        }
        (_, Some(why)) => Some(format!("watchers will see the revision decrease, so {restart} afterwards ({why})")),
    };
    findings.stop_if_refused()?;
    if let Some(text) = warning {
        findings.rule(PlanRule::RevisionsGoBack).warn(text);
    }
    plan.warnings.extend(findings.warnings);
    Ok(())
}

/// Returns why the revision cannot be bumped.
///
/// A bump is in no raft entry. Without a raft snapshot, the log still begins with its first entry, and a member that joins later
/// would replay that instead of receiving the database. It would then have other revisions than the rest.
fn obstacle(plan: &Plan, input: &Input<'_>, watchers: &Watchers) -> Option<String> {
    let to = &plan.summary.to;
    if !input.knowledge.features(to).has(Feature::BumpRevision) {
        return Some(format!("etcd {to} cannot bump revisions"));
    }
    let mut sources = Vec::new();
    for (name, member) in plan.replacement().iter().flat_map(|replacement| &replacement.members) {
        sources.extend(member.copy_of.as_ref().map(|point| (name.clone(), point.data.clone())));
    }
    if let Some(name) = plan.survivor() {
        let data_dir = input.inventory.member(name).and_then(|view| view.data_dir());
        sources.push((name.clone(), data_dir.map(|data| data.path.clone()).unwrap_or_default()));
    }
    let (name, _) = sources.into_iter().find(|source| !watchers.with_raft_snapshot.contains(source))?;
    Some(format!("a bump needs a raft snapshot, and the data of {name} has none"))
}

/// Whether an earlier run has decided on the bump. Some members may have its result already.
fn is_resumed(plan: &Plan) -> bool {
    match plan.replacement() {
        Some(replacement) => replacement.id.is_some(),
        None => plan.survivor().is_none(),
    }
}

fn set_bump(plan: &mut Plan, bump: u64) {
    if plan.replacement().is_none() {
        plan.bump_without_marker = Some(bump);
        return;
    }
    edit_steps(plan, |step| {
        if let Action::MarkReplacement(replacement) = &mut step.action {
            replacement.bump_revision = Some(bump);
        }
        true
    });
}
