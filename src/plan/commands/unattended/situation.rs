//! What `maintain` knows of a cluster when it decides what is due.

use super::{Chore, Dispute, Hindrance, Owed, RecentRun};
use crate::diff::certificates::Observed;
use crate::facts::holds::Hold;
use crate::facts::inventory::Inventory;
use crate::facts::survey::SurveyedMember;
use crate::knowledge::Knowledge;
use crate::plan::commands::reboot::Boots;
use crate::plan::preconditions::checks::restart::doubt_about_next_start;
use crate::spec::model::Cluster;
use crate::units::{MemberName, Timestamp};

/// Who runs `maintain`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cadence {
    /// A person approves each plan.
    Attended,
    /// It runs once, with `-auto-approve`.
    Once,
    /// It repeats by itself, so it must limit its own attempts.
    Service,
}

pub(crate) struct Situation<'a> {
    pub cluster: &'a Cluster,
    pub inventory: &'a Inventory,
    pub knowledge: &'a Knowledge,
    pub faults: &'a [Fault],
    /// `None` if the spec has no `certificates` block, or the files cannot be read.
    pub certificates: Option<&'a Observed>,
    pub boots: &'a Boots,
    pub holds: &'a [Hold],
    /// The members whose unit or options are not those that a person has accepted.
    pub edited: &'a [MemberName],
    pub owed: &'a [Owed],
    /// When `maintain` has last set out to replace members.
    pub replacements: &'a [Timestamp],
    pub dispute: Option<&'a Dispute>,
    /// The runs of the last day, and the latest run however old it is. Newest first.
    pub recent: &'a [RecentRun],
    /// The latest run, if another command has left it unfinished.
    pub unfinished_run: Option<&'a str>,
    pub cadence: Cadence,
    pub now: Timestamp,
}

/// A cause that the diagnosis has found.
#[derive(Debug, Clone)]
pub(crate) struct Fault {
    pub kind: FaultKind,
    pub members: Vec<MemberName>,
    pub summary: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FaultKind {
    /// The database or the WAL is damaged, or the data differs from that of the others.
    Damaged,
    Stopped,
    /// What an interrupted replacement leaves.
    HalfReplaced,
    QuotaReached,
    Other,
}

impl Situation<'_> {
    /// Returns the runs of the last day in which `maintain` has done a chore for a member.
    pub(super) fn runs_on(&self, chore: Chore, member: &MemberName) -> impl Iterator<Item = &RecentRun> {
        let is_match = move |run: &&RecentRun| run.chore == Some(chore) && run.handled.contains(member);
        self.recent.iter().filter(|run| run.age <= RecentRun::MAX_AGE).filter(is_match)
    }

    pub(super) fn hold_on(&self, member: &MemberName) -> Option<&Hold> {
        self.holds.iter().find(|hold| hold.covers(member))
    }

    pub(super) fn fault_hindrances(&self) -> Vec<Hindrance> {
        self.faults.iter().map(|fault| Hindrance::Fault { summary: fault.summary.clone() }).collect()
    }

    /// Returns why the member must not be started without a person, who may have changed what it would run.
    pub(super) fn unreviewed_edit(&self, chore: Chore, member: &SurveyedMember<'_>) -> Option<Hindrance> {
        let name = &member.view.name;
        // A replacement tries the start beforehand, and a member that crashes has no process to compare with.
        let doubt = if chore == Chore::Replace { None } else { doubt_about_next_start(member) };
        let is_edited = doubt.is_some() || self.edited.contains(name);
        is_edited.then(|| Hindrance::UnreviewedEdit { chore, member: name.clone(), doubt })
    }
}
