//! Decides whether a rung needs a first v3 write before any member is stopped.

use crate::facts::inventory::{EtcdFacts, MemberFacts};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::knowledge::{Hazard, HazardCure, HazardKind, Knowledge};
use crate::plan::base::transition::Transition;
use crate::plan::model::FirstWrite;
use crate::units::Span;

/// The timeout for the write to be applied on every member.
const TIMEOUT: Span = Span::from_secs(60);

/// Returns the write that is needed before the first member gets the new version, if any.
pub fn needed(knowledge: &Knowledge, path: &Transition, survey: &Survey<'_>) -> Option<FirstWrite> {
    let rung = knowledge.rung(path.live_minor(), path.to.minor())?;
    let needs_write = |hazard: &&Hazard| {
        matches!(hazard.cure, HazardCure::V3WriteOnOldVersion) && !affected(&hazard.hazard, path, survey).is_empty()
    };
    let hazard = rung.hazards_for(&path.to).find(needs_write)?;
    let members = survey.serving_voters().map(|(view, _)| view.name.clone()).collect();
    Some(FirstWrite { hazard: hazard.fact.name.clone(), members, within: TIMEOUT })
}

/// Returns the members that may fail on the new version because their database is behind their log.
pub fn affected<'s>(hazard: &HazardKind, path: &Transition, survey: &'s Survey<'_>) -> Vec<&'s str> {
    let is_old = |etcd: &EtcdFacts| etcd.server_version.minor() < path.to.minor();
    // Only a member that joined later is started like this. No request tells whether a key was written since.
    let joined =
        |facts: &MemberFacts| facts.option("initial-cluster-state").is_some_and(|option| option.value == "existing");
    let is_affected = |member: &&SurveyedMember<'_>| {
        let (Some(etcd), Some(facts)) = (member.etcd(), member.facts()) else { return false };
        let unwritten = etcd.revision.is_some_and(|revision| revision.0 <= 1);
        let has_snapshot = facts.data_dir.newest_snap.is_some();
        match hazard {
            // A `refused_by` version commits the database before it takes a snapshot, so its own snapshots are safe.
            HazardKind::SnapshotAheadOfDatabase { refused_by } => {
                unwritten && has_snapshot && !refused_by.contains(&etcd.server_version)
            }
            HazardKind::LogReplayedIntoDatabase => is_old(etcd) && (joined(facts) || unwritten && !has_snapshot),
            _ => false,
        }
    };
    survey.members.iter().filter(is_affected).map(|member| member.view.name.as_str()).collect()
}
