//! Keeps the revision from going back with rollback points, a recovery or an undone restore. A watcher that is ahead of the
//! cluster gets neither events nor an error, until the revision is bumped past it and marked compacted.

use super::holdings::{self, OlderData};
use crate::facts::survey::Survey;
use crate::facts::swap_markers::has_served_previous_data;
use crate::knowledge::{Feature, Knowledge};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::{MemberReplacement, Plan, Refusal, Replacement, ReplacementPhase, WayBack};
use crate::plan::preconditions::data_swap::{self, Notes, may_have_served};
use crate::plan::preconditions::needs::Watchers;
use crate::plan::rules::PlanRule;
use crate::units::{MemberName, Problem, RaftPosition, Revision, Timestamp, Version};

/// The margin for a revision that is not known. It covers a week at 1,500 writes a second.
const WIDE_MARGIN: u64 = 1_000_000_000;
/// The margin for the writes until the members stop. Some clients keep revisions in 32 bits, which three wide ones exceed.
pub(crate) const NARROW_MARGIN: u64 = 10_000_000;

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
    /// `older` is the revision of the data to go back to, and `on_record` the highest one in the backups, the change log and earlier
    /// runs. Kubernetes gets the margin that its own guide to restores uses.
    pub fn of(input: &Input<'_>, older: Revision, on_record: Revision, is_kubernetes: bool) -> Self {
        let survey = Survey::from_inventory(input.inventory);
        let live = survey.serving().filter_map(|(_, etcd)| etcd.revision).max();
        let record = input.inventory.own_record();
        let observed = record.and_then(|own| own.position.as_ref()?.revision);
        let highest = on_record.max(older).max(live.max(observed).unwrap_or_default());
        // The records may have been read later than the members, and so be a little ahead of a busy cluster.
        let is_in_front = |live: Revision| live >= older && highest.0 - live.0 < NARROW_MARGIN / 2;
        let has_its_data = record.is_none_or(|own| own.loss.is_none()) && live.is_some_and(is_in_front);
        let is_known = survey.infer_quorum() == Some(true) && has_its_data;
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

/// `has_logins` means that the raft index goes back too, and that clients log in.
pub(in crate::plan) fn ask_about_revisions(why: &str, is_kubernetes: bool, has_logins: bool, findings: &mut Findings) {
    let mut text =
        format!("the revision goes back, because {why}. Watchers get neither events nor an error, and keep stale data");
    let mut clients = match is_kubernetes {
        true => "the API servers, controllers and kubelets".to_owned(),
        false => "the clients that watch or cache keys".to_owned(),
    };
    if has_logins {
        text.push_str(". So does the raft index, which makes the requests of clients that are logged in hang");
        clients.push_str(", and every client that is logged in, such as Patroni");
    }
    findings
        .rule(PlanRule::RevisionsGoBack)
        .warn(Problem::observed(text).fix(format!("Afterwards, restart {clients}")));
}

/// Returns the highest raft index and term that the members, the state and the backups show.
pub(in crate::plan) fn raft_reached(input: &Input<'_>) -> RaftPosition {
    let survey = Survey::from_inventory(input.inventory);
    let recorded = input.inventory.own_record().and_then(|own| own.position.as_ref()?.raft_index);
    let backups = input.inventory.identity.iter().flat_map(|found| found.own_backups()).map(|backup| backup.raft_index);
    let live = survey.serving().filter_map(|(_, etcd)| etcd.raft_index);
    RaftPosition {
        index: live.chain(recorded).chain(backups).max().unwrap_or_default(),
        term: survey.serving().filter_map(|(_, etcd)| etcd.raft_term).max().unwrap_or_default(),
    }
}

pub(in crate::plan) const ASKED_FOR_NONE: &str = "-bump-revision is 0";

/// Gives the plan a bump, a later raft position and today's holdings, or the decisions to go on without them.
pub(in crate::plan) fn attach(plan: &mut Plan, input: &Input<'_>, watchers: &Watchers) -> Result<(), Vec<Refusal>> {
    let survey = Survey::from_inventory(input.inventory);
    let is_recovery = plan.way_back() == Some(WayBack::Recovery);
    let undone = match data_swap::notes(input.inventory) {
        Notes::One(note) if plan.request.undoes_restore() => Some(note),
        _ => None,
    };
    let undoes_served = undone.as_ref().is_some_and(|note| restored_data_may_have_served(input, note));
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
    let to = &plan.summary.to;
    let obstacle = (!has_database(input.knowledge, to)).then(|| format!("etcd {to} has only v2 keys"));
    if obstacle.is_none() && (plan.survivor().is_some() || plan.carry_over().is_some()) {
        plan.raft_reached = Some(raft_reached(input));
    }
    let older = older_data(plan, input, watchers, obstacle.clone());
    if is_resumed(plan) {
        // The earlier run has had the decisions, and its marker has the bump.
        plan.carry = plan.carry_over().and_then(|_| holdings::carry(input, &older, choices, &mut findings));
        return Ok(());
    }
    if let (Some(why), Some(1..)) = (&obstacle, choices.bump_revision) {
        let problem = Problem::observed(why).expected("-bump-revision needs v3 keys").fix("leave out -bump-revision");
        findings.rule(PlanRule::BumpRevisionSupported).refuse(problem);
    }
    findings.stop_if_refused()?;
    match obstacle.or_else(|| (choices.bump_revision == Some(0)).then(|| ASKED_FOR_NONE.to_owned())) {
        Some(why) => ask_about_revisions(&why, watchers.is_kubernetes, false, &mut findings),
        None => {
            // Only a serving member or the state of the restore's controller shows where its bump has led.
            let unseen = if survey.any_serving() { None } else { undone.and_then(|note| note.bump_revision) };
            let on_record = Revision(watchers.highest_revision.0.saturating_add(unseen.unwrap_or_default()));
            let reached = Reached::of(input, Revision(0), on_record, watchers.is_kubernetes);
            // The revision of older data on a host is not known here, and an earlier bump may lie in between. A survivor has
            // every bump.
            let revision = if is_recovery { reached.highest } else { Revision(0) };
            plan.set_revision_bump(choices.bump_revision.unwrap_or_else(|| reached.bump_from(revision)));
        }
    }
    if !is_recovery {
        plan.carry = holdings::carry(input, &older, choices, &mut findings);
    } else if watchers.has_patroni {
        // The survivor has the newest locks that are left, so they stay. Only Patroni acts on an outdated one by itself.
        holdings::ask_about_locks("the survivor may lack the last writes", &mut findings);
    }
    plan.warnings.extend(findings.warnings);
    Ok(())
}

/// Whether this version has a database that Quorate can edit.
pub(in crate::plan) fn has_database(knowledge: &Knowledge, version: &Version) -> bool {
    knowledge.features(version).has(Feature::V3Api)
}

/// Restored data that has never served has shown clients nothing. An interrupted undo has moved away the data that shows whether a
/// member has run.
pub(in crate::plan) fn restored_data_may_have_served(input: &Input<'_>, note: &Replacement) -> bool {
    // The members that have run are then those that the restore had not reached.
    if has_served_previous_data(input.inventory, note) {
        return false;
    }
    let survey = &Survey::from_inventory(input.inventory);
    let mut each = survey.members.iter().filter_map(|member| member.view.data_dir());
    may_have_served(survey) || (note.phase != ReplacementPhase::Replacing && each.any(|data| note.is_undone_in(data)))
}

fn older_data(plan: &Plan, input: &Input<'_>, watchers: &Watchers, obstacle: Option<String>) -> OlderData {
    let taken_at = |(name, member): (&MemberName, &MemberReplacement)| {
        let copy = member.copy_of.as_ref()?;
        let points = &input.inventory.member(name)?.data_dir()?.rollback_points;
        points.iter().find(|point| point.path == copy.data).map(|point| point.taken_at)
    };
    let members = plan.replacement().into_iter().flat_map(|replacement| &replacement.members);
    // The data before a restore was current until the members stopped, and its leases have stood still since.
    let never_old = Timestamp::from_unix_seconds(i64::from(u32::MAX));
    OlderData {
        current_at: members.filter_map(taken_at).max().unwrap_or(never_old),
        revision: None,
        has_leases: watchers.has_leases || watchers.has_patroni,
        has_authentication: false,
        obstacle,
    }
}

/// Whether an earlier run has decided on the bump. Some members may have its result already.
fn is_resumed(plan: &Plan) -> bool {
    match plan.replacement() {
        Some(replacement) => replacement.id.is_some(),
        None => plan.survivor().is_none() && !plan.request.undoes_restore(),
    }
}
