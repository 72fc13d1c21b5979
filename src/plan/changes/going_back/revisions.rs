//! Keeps the revision from going back with rollback points, a recovery or an undone restore. A watcher that is ahead of the
//! cluster gets neither events nor an error, until the revision is bumped past it and marked compacted.

use super::holdings::{self, OlderData};
use crate::facts::survey::Survey;
use crate::knowledge::Feature;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::{Plan, Refusal, Replacement, ReplacementPhase, WayBack};
use crate::plan::preconditions::data_swap::{self, Notes, may_have_served};
use crate::plan::preconditions::needs::Watchers;
use crate::plan::rules::PlanRule;
use crate::units::{MemberName, Problem, Revision, Timestamp};

/// The margin for a revision that is not known. It covers a week at 1,500 writes a second.
const WIDE_MARGIN: u64 = 1_000_000_000;
/// The margin for the writes until the members stop. Some clients keep revisions in 32 bits, which three wide ones exceed.
pub(in crate::plan) const NARROW_MARGIN: u64 = 10_000_000;

/// Returns the bump for data that is at least `behind` revisions behind its cluster.
pub(crate) fn recommended_bump(behind: u64) -> u64 {
    round_up(behind, WIDE_MARGIN)
}

/// Returns a multiple of `margin` that exceeds `behind` by half of it or more.
fn round_up(behind: u64, margin: u64) -> u64 {
    (behind.saturating_add(margin / 2) / margin + 1).saturating_mul(margin)
}

/// How far clients have seen a cluster get.
#[derive(Clone, Copy)]
pub(in crate::plan) struct Reached {
    live: Option<Revision>,
    highest: Revision,
    margin: u64,
}

impl Reached {
    /// `on_record` is the highest revision in the backups, the change log and earlier runs. Kubernetes gets the margin that its
    /// own guide to restores uses.
    pub fn of(input: &Input<'_>, on_record: Revision, is_kubernetes: bool) -> Self {
        let survey = Survey::from_inventory(input.inventory);
        let live = survey.serving().filter_map(|(_, etcd)| etcd.revision).max();
        let observed = input.inventory.own_record().and_then(|own| own.position.as_ref()?.revision);
        let highest = on_record.max(live.max(observed).unwrap_or_default());
        let is_known = survey.infer_quorum() == Some(true) && live == Some(highest);
        Self { live, highest, margin: if is_known && !is_kubernetes { NARROW_MARGIN } else { WIDE_MARGIN } }
    }

    /// Returns the amount that takes data at `revision` past every client.
    pub fn bump_from(self, revision: Revision) -> u64 {
        round_up(self.highest.0.saturating_sub(revision.0), self.margin)
    }

    /// Refuses a bump that leaves data at `revision` behind the running cluster.
    pub fn check_bump(self, revision: Revision, bump: u64, findings: &mut Findings) {
        let behind = self.live.unwrap_or_default().0.saturating_sub(revision.0);
        if bump <= behind {
            findings.rule(PlanRule::BumpRevisionSupported).refuse(
                Problem::observed(format!(
                    "the cluster is {behind} revisions ahead of the backup, so a bump of {bump} is too small"
                ))
                .expected("the revision must rise above all that clients have seen")
                .fix(format!("leave out -bump-revision, which then is {}", self.bump_from(revision))),
            );
        }
    }
}

pub(in crate::plan) fn ask_about_revisions(why: &str, is_kubernetes: bool, findings: &mut Findings) {
    let text =
        format!("the revision goes back, because {why}. Watchers get neither events nor an error, and keep stale data");
    let fix = match is_kubernetes {
        true => "Afterwards, restart the API servers, controllers and kubelets",
        false => "Afterwards, restart the clients that watch or cache keys",
    };
    findings.rule(PlanRule::RevisionsGoBack).warn(Problem::observed(text).fix(fix));
}

pub(in crate::plan) const ASKED_FOR_NONE: &str = "-bump-revision is 0";

/// Gives the plan a bump and today's holdings, or the decisions to go on without them.
pub(in crate::plan) fn attach(plan: &mut Plan, input: &Input<'_>, watchers: &Watchers) -> Result<(), Vec<Refusal>> {
    let survey = Survey::from_inventory(input.inventory);
    let is_recovery = plan.way_back() == Some(WayBack::Recovery);
    // Restored data that has never served has shown clients nothing.
    let undone = match data_swap::notes(input.inventory) {
        Notes::One(note) if plan.request.undoes_restore() => Some(note),
        _ => None,
    };
    let undoes_served = undone.as_ref().is_some_and(|note| restored_data_may_have_served(&survey, note));
    if !is_recovery && !undoes_served && plan.way_back() != Some(WayBack::Points) {
        return Ok(());
    }
    let mut findings = Findings::default();
    let choices = match plan.replacement().filter(|note| note.id.is_some()) {
        Some(note) => holdings::resumed_choices(note, watchers.choices, &mut findings),
        None => watchers.choices,
    };
    findings.stop_if_refused()?;
    plan.request.choices = choices;
    let sources = sources(plan, input);
    let obstacle = obstacle(plan, input, &sources, watchers);
    if is_resumed(plan) {
        // The earlier run has had the decisions, and every member that is staged again gets the same new database.
        let older = older_data(input, &sources, watchers, None);
        plan.carry = plan.revision_bump().and_then(|_| holdings::carry(input, &older, choices, &mut findings));
        return Ok(());
    }
    if let (Some(why), Some(1..)) = (&obstacle, choices.bump_revision) {
        findings.rule(PlanRule::BumpRevisionSupported).refuse(
            Problem::observed(why)
                .expected("-bump-revision needs a version that can bump, and data with a raft snapshot")
                .fix("leave out -bump-revision"),
        );
    }
    findings.stop_if_refused()?;

    let obstacle = obstacle.or_else(|| (choices.bump_revision == Some(0)).then(|| ASKED_FOR_NONE.to_owned()));
    match &obstacle {
        Some(why) => ask_about_revisions(why, watchers.is_kubernetes, &mut findings),
        None => {
            // Only a serving member or the state of the restore's controller shows where its bump has led.
            let unseen = undone.and_then(|note| note.bump_revision).filter(|_| !survey.any_serving());
            let on_record = Revision(watchers.highest_revision.0.saturating_add(unseen.unwrap_or_default()));
            let reached = Reached::of(input, on_record, watchers.is_kubernetes);
            // The revision of older data on a host is not known here, and an earlier bump may lie in between. A survivor has
            // every bump.
            let revision = if is_recovery { reached.highest } else { Revision(0) };
            plan.set_revision_bump(choices.bump_revision.unwrap_or_else(|| reached.bump_from(revision)));
        }
    }
    if !is_recovery {
        let older = older_data(input, &sources, watchers, obstacle);
        plan.carry = holdings::carry(input, &older, choices, &mut findings);
    } else if watchers.has_patroni {
        // The survivor has the newest locks that are left, so they stay. Only Patroni acts on an outdated one by itself.
        holdings::ask_about_locks("the survivor may lack the last writes", &mut findings);
    }
    plan.warnings.extend(findings.warnings);
    Ok(())
}

/// An interrupted undo has moved away the data that shows whether a member has run.
fn restored_data_may_have_served(survey: &Survey<'_>, note: &Replacement) -> bool {
    let mut each = survey.members.iter().filter_map(|member| member.view.data_dir());
    may_have_served(survey) || (note.phase != ReplacementPhase::Replacing && each.any(|data| note.is_undone_in(data)))
}

/// Each member whose data goes back, with the directories in which that data may be.
type Sources = Vec<(MemberName, Vec<String>)>;

fn sources(plan: &Plan, input: &Input<'_>) -> Sources {
    let data_of = |name: &MemberName| input.inventory.member(name).and_then(|view| view.data_dir());
    if let Some(name) = plan.survivor() {
        return vec![(name.clone(), Vec::from_iter(data_of(name).map(|data| data.path.clone())))];
    }
    if let (true, Notes::One(note)) = (plan.request.undoes_restore(), data_swap::notes(input.inventory)) {
        let previous = |name: &MemberName| data_of(name).map(|data| note.previous_data_in(data)).unwrap_or_default();
        return note.members.keys().map(|name| (name.clone(), previous(name))).collect();
    }
    let members = plan.replacement().into_iter().flat_map(|replacement| &replacement.members);
    members.filter_map(|(name, member)| Some((name.clone(), vec![member.copy_of.as_ref()?.data.clone()]))).collect()
}

fn older_data(input: &Input<'_>, sources: &Sources, watchers: &Watchers, obstacle: Option<String>) -> OlderData {
    let taken_at = |(name, dirs): &(MemberName, Vec<String>)| {
        let points = &input.inventory.member(name)?.data_dir()?.rollback_points;
        points.iter().find(|point| dirs.contains(&point.path)).map(|point| point.taken_at)
    };
    // The data before a restore was current until the members stopped, and its leases have stood still since.
    let never_old = Timestamp::from_unix_seconds(i64::from(u32::MAX));
    OlderData {
        current_at: sources.iter().filter_map(taken_at).max().unwrap_or(never_old),
        revision: None,
        has_leases: watchers.has_leases || watchers.has_patroni,
        has_authentication: false,
        obstacle,
    }
}

/// Returns why the database cannot be edited.
///
/// An edit is in no raft entry. Without a raft snapshot, the log still begins with its first entry, and a member that joins later
/// would replay that instead of receiving the database. It would then have other revisions than the rest.
fn obstacle(plan: &Plan, input: &Input<'_>, sources: &Sources, watchers: &Watchers) -> Option<String> {
    let to = &plan.summary.to;
    if !input.knowledge.features(to).has(Feature::BumpRevision) {
        return Some(format!("etcd {to} cannot bump revisions"));
    }
    let has_snapshot = |(name, dirs): &&(MemberName, Vec<String>)| {
        dirs.iter().any(|dir| watchers.with_raft_snapshot.contains(&(name.clone(), dir.clone())))
    };
    let (name, _) = sources.iter().find(|source| !has_snapshot(source))?;
    Some(format!("the data of {name} has no raft snapshot yet, without which it cannot be edited"))
}

/// Whether an earlier run has decided on the bump. Some members may have its result already.
fn is_resumed(plan: &Plan) -> bool {
    match plan.replacement() {
        Some(replacement) => replacement.id.is_some(),
        None => plan.survivor().is_none() && !plan.request.undoes_restore(),
    }
}
