//! Decides whether a damaged member may be replaced without a person.

use std::time::Duration;

use super::{Chore, FaultKind, Hindrance, Owed, Situation};
use crate::facts::inventory::HostFacts;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::changes::membership::RunOutcome;
use crate::units::{MemberName, Timestamp};

/// More damage than this suggests a common cause, and each replacement leaves one original copy of the data fewer.
pub(crate) const MAX_REPLACEMENTS: usize = 2;
pub(crate) const REPLACEMENT_PERIOD: Duration = Duration::from_secs(7 * 24 * 3600);

/// Returns the member to replace, if its damage is the only fault of the cluster.
pub(super) fn replacement<'a>(
    situation: &Situation<'a>,
    survey: &Survey<'_>,
) -> Result<Option<&'a MemberName>, Hindrance> {
    let [fault] = situation.faults else { return Ok(None) };
    let [name] = fault.members.as_slice() else { return Ok(None) };
    let Some(member) = survey.member(name) else { return Ok(None) };
    // A WAL that is gone may be on a disk that is not mounted.
    let lacks_wal = member.facts().is_some_and(|facts| facts.data_dir.lacks_log);
    match fault.kind {
        FaultKind::Damaged | FaultKind::HalfReplaced if is_resumed(situation, name) => Ok(Some(name)),
        FaultKind::Damaged if !lacks_wal => objection(situation, survey, member).map_or(Ok(Some(name)), Err),
        _ => Ok(None),
    }
}

/// Whether the latest run was replacing this member when it was killed or interrupted.
fn is_resumed(situation: &Situation<'_>, name: &MemberName) -> bool {
    situation.recent.first().is_some_and(|run| {
        run.chore == Some(Chore::Replace) && run.outcome == RunOutcome::Unfinished && run.handled.contains(name)
    })
}

fn objection(situation: &Situation<'_>, survey: &Survey<'_>, damaged: &SurveyedMember<'_>) -> Option<Hindrance> {
    let member = damaged.view.name.clone();
    if let Some(run) = situation.runs_on(Chore::Replace, &damaged.view.name).next() {
        return Some(Hindrance::SecondFailure { member, run: run.id.clone() });
    }
    let may_be_failed_replacement =
        |owed: &Owed| owed.is_failure_of(Chore::Replace) || matches!(owed, Owed::UnreadableRun { .. });
    if situation.owed.iter().any(may_be_failed_replacement) {
        return situation.fault_hindrances().pop();
    }
    let is_recent = |at: &&Timestamp| situation.now.since(**at) < REPLACEMENT_PERIOD;
    if situation.replacements.iter().filter(is_recent).count() >= MAX_REPLACEMENTS {
        return Some(Hindrance::TooManyReplacements { member });
    }
    if let Some(dispute) = situation.dispute {
        let others = survey.members.iter().filter(|other| other.view.name != member);
        let (witnesses, copies): (Vec<&SurveyedMember<'_>>, Vec<&SurveyedMember<'_>>) =
            others.partition(|other| dispute.is_witness(other));
        if witnesses.len() < survey.quorum() {
            let copies = copies.iter().map(|copy| copy.view.name.clone()).collect();
            return Some(Hindrance::CopiedMajority { member, copies });
        }
    }
    match damaged.host().and_then(HostFacts::unit_out_of_service) {
        Some(state) => Some(Hindrance::UnitByHand { member, state }),
        None => situation.unreviewed_edit(Chore::Replace, damaged),
    }
}
