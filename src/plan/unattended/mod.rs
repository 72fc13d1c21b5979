//! The decisions of `quorate maintain`: what is due, and a plan that does only that.

mod agenda;
mod repair;

use std::time::Duration;

pub(crate) use agenda::{Agenda, Fault, FaultKind, Hindrance, Situation, agenda};

use crate::diff::certificates::Observed;
use crate::plan::draft::edit_steps;
use crate::plan::maintenance::{self, Job};
use crate::plan::membership::RunOutcome;
use crate::plan::needs::{FOR_BACKUP, Gathered, Outcome};
use crate::plan::prelude::*;
use crate::plan::{certificates, hooks};

pub(crate) use repair::decide as decide_replacement;

/// The kinds of work, in the order in which they are done.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Chore {
    Replace,
    Renew,
    Defrag,
    Reboot,
}

impl Chore {
    pub const ALL: [Self; 4] = [Self::Replace, Self::Renew, Self::Defrag, Self::Reboot];

    /// Returns `None` unless `maintain` made the plan.
    pub fn of(plan: &Plan) -> Option<Self> {
        match plan.kind {
            _ if !plan.is_unattended => None,
            Kind::Membership => Some(Self::Replace),
            Kind::Certificates => Some(Self::Renew),
            Kind::Defrag => Some(Self::Defrag),
            Kind::Reboot => Some(Self::Reboot),
            _ => None,
        }
    }
}

/// A chore, and the members that need it. It has none if only an interrupted run has to be finished.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DueChore {
    pub chore: Chore,
    pub members: Vec<MemberName>,
}

/// A run of the last day.
#[derive(Debug, Clone)]
pub(crate) struct RecentRun {
    pub id: String,
    /// `None` if another command made it.
    pub chore: Option<Chore>,
    pub age: Duration,
    pub outcome: RunOutcome,
    /// The members that it has defragmented or rebooted, or has set out to replace.
    pub handled: Vec<MemberName>,
    /// The member whose turn it has begun and not finished.
    pub current: Option<MemberName>,
}

/// Plans the defragmentation of some members. It never compacts.
pub(crate) fn decide_defrag(input: &Input<'_>, members: &[MemberName], gathered: &Gathered) -> Outcome {
    let mut plan = maintenance::decide(input, Job::Defrag { compact: false }, gathered)?;
    edit_steps(&mut plan, |step| match &step.action {
        Action::Defragment(action) => members.contains(&action.member),
        _ => true,
    });
    Ok(plan)
}

/// Plans the certificates. The agenda has made sure that only their expiry differs from the spec.
pub(crate) fn decide_renewal(input: &Input<'_>, observed: &Observed, gathered: &Gathered) -> Outcome {
    certificates::check_block(input.cluster, observed)?;
    let wanted = maintenance::wanted_releases(input.inventory);
    let mut plan = gathered.plan(input, &wanted, FOR_BACKUP, |input| certificates::plan(input, observed))?;
    hooks::attach(&mut plan);
    Ok(plan)
}
