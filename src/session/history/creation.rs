//! Whether the cluster has ever served, or its creation was interrupted.

use crate::journal::{Effect, Ending, Entry, FailureCause, Line};
use crate::observe::inventory::{Inventory, MemberView};
use crate::plan::Creation;
use crate::plan::model::{Action, Kind, Plan};
use crate::session::Session;
use crate::session::records::changing_runs;

impl Session {
    /// Cut off: nothing that was done to the cluster has succeeded yet, its creation was tried, and nobody has seen it serve since.
    pub(in crate::session) fn creation(&self) -> Creation {
        if self.state.has_served(&self.cluster.name) {
            return Creation::Done;
        }
        let Ok(runs) = changing_runs(&self.state, &self.cluster.name) else { return Creation::NotReadable };
        let mut known = Creation::NotKnown;
        for (_, run) in runs {
            let Ok(run) = run else {
                known = Creation::NotReadable;
                continue;
            };
            let lines = &run.journal.lines;
            match (&run.plan, lines.last().map(|line| &line.entry)) {
                (_, Some(Entry::RunEnded { ending: Ending::Succeeded })) => return Creation::Done,
                // It had not begun.
                (Err(_), None) => {}
                (Err(_), Some(_)) => known = Creation::NotReadable,
                (Ok(plan), _) if matches!(plan.kind, Kind::Create | Kind::Restore) => {
                    if has_started_all(plan, lines) {
                        return Creation::Done;
                    }
                    let is_known = known == Creation::NotReadable || known == Creation::Started;
                    if !is_known && may_have_served(plan, lines) {
                        known = Creation::Started;
                    } else if known == Creation::NotKnown && plan.kind == Kind::Create {
                        known = Creation::CutOff;
                    }
                }
                (Ok(_), _) => {}
            }
        }
        known
    }

    /// A cluster exists from the moment at which a member knows a leader: from then on it may hold what was acknowledged, and no
    /// member of it is started empty, and no new one put in its place.
    pub(in crate::session) fn remember_that_it_serves(&self, inventory: &Inventory) {
        // Somebody else's etcd may answer where a member is to be.
        let is_there = |member: &MemberView| member.host.known().is_some_and(|host| host.member.is_some());
        let serves =
            |member: &MemberView| is_there(member) && member.etcd.known().is_some_and(|etcd| etcd.leader.is_some());
        if !inventory.members.iter().any(serves) || self.state.has_served(&self.cluster.name) {
            return;
        }
        if let Err(error) = self.state.mark_served(&self.cluster.name) {
            // Who only looks may do so where nothing can be written.
            tracing::debug!(%error, "that the cluster serves is not remembered");
        }
    }
}

/// Whether the gates after the start of all members held: they served.
fn has_started_all(plan: &Plan, lines: &[Line]) -> bool {
    let starts: Vec<_> = plan.steps().filter(|step| matches!(step.action, Action::StartTogether { .. })).collect();
    lines.iter().any(|line| match &line.entry {
        Entry::StepDone { step, .. } => starts.iter().any(|start| start.id == *step),
        _ => false,
    })
}

/// Whether members were told to start, and not all of them were seen to end at once.
fn may_have_served(plan: &Plan, lines: &[Line]) -> bool {
    let all_ended = |entry: &Entry| match entry {
        Entry::Outcome { effect: Effect::StartTogether, result, .. } => {
            result.failure_cause() == Some(FailureCause::AllMembersExited)
        }
        Entry::GateFailed { dead, .. } => dead.len() == plan.declared.members.len(),
        _ => false,
    };
    let started = |line: &Line| matches!(line.entry, Entry::Intent { effect: Effect::StartTogether, .. });
    lines.iter().any(started) && !lines.iter().any(|line| all_ended(&line.entry))
}
