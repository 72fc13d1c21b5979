//! Decides whether a rung needs a first v3 write before any member is stopped.

use crate::knowledge::{Cure, Hazard, HazardKind};
use crate::plan::model::FirstWrite;
use crate::plan::prelude::*;

/// The timeout for the write to be applied on every member.
const TIMEOUT: Span = Span::from_secs(60);

/// Returns the write that is needed before the first member gets the new version, if any.
pub fn needed(knowledge: &Knowledge, path: &Transition, survey: &Survey<'_>) -> Option<FirstWrite> {
    let rung = knowledge.rung(path.live_minor(), path.to.minor())?;
    let needs_write = |hazard: &&Hazard| {
        matches!(hazard.cure, Cure::V3WriteOnOldVersion) && !affected(&hazard.hazard, path, survey).is_empty()
    };
    let hazard = rung.hazards_for(&path.to).find(needs_write)?;
    let members = survey.serving_voters().map(|(view, _)| view.name.clone()).collect();
    Some(FirstWrite { hazard: hazard.fact.name.clone(), members, within: TIMEOUT })
}

/// Returns the members that would fail on the new version because they have never had a v3 write.
pub fn affected<'s>(hazard: &HazardKind, path: &Transition, survey: &'s Survey<'_>) -> Vec<&'s str> {
    let has_snapshot = |member: &SurveyedMember<'_>| member.facts().map(|facts| facts.data_dir.newest_snap.is_some());
    let unwritten = |etcd: &EtcdFacts| etcd.revision.is_some_and(|revision| revision.0 <= 1);
    let is_affected = |member: &&SurveyedMember<'_>| {
        let Some(etcd) = member.etcd().filter(|etcd| unwritten(etcd)) else { return false };
        match hazard {
            // A `refused_by` version commits the database before it takes a snapshot, so its own snapshots are safe.
            HazardKind::SnapshotAheadOfDatabase { refused_by } => {
                has_snapshot(member) == Some(true) && !refused_by.contains(&etcd.server_version)
            }
            HazardKind::LogReplayedIntoDatabase => {
                has_snapshot(member) == Some(false) && etcd.server_version.minor() < path.to.minor()
            }
            _ => false,
        }
    };
    survey.members.iter().filter(is_affected).map(|member| member.view.name.as_str()).collect()
}
