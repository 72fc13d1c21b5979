//! Decides whether a rung needs a first v3 write before any member is stopped.

use crate::knowledge::{Cure, Hazard, HazardKind, Knowledge};
use crate::observe::inventory::EtcdFacts;
use crate::plan::model::FirstWrite;
use crate::plan::path::target::Way;
use crate::plan::survey::{Survey, Surveyed};
use crate::units::Span;

/// The timeout for the write to be applied on every member.
const WITHIN: Span = Span::from_secs(60);

/// Returns the write that is needed before the first member gets the new version, if any.
pub fn needed(knowledge: &Knowledge, way: &Way, survey: &Survey<'_>) -> Option<FirstWrite> {
    let rung = knowledge.rung(way.live_minor(), way.to.minor())?;
    let wants = |hazard: &&Hazard| {
        matches!(hazard.cure, Cure::V3WriteOnOldVersion) && !concerned(&hazard.hazard, way, survey).is_empty()
    };
    let hazard = rung.hazards_for(&way.to).find(wants)?;
    let members = survey.serving_voters().map(|(view, _)| view.name.clone()).collect();
    Some(FirstWrite { hazard: hazard.fact.name.clone(), members, within: WITHIN })
}

/// Returns the members that would fail on the new version because they have never had a v3 write.
pub fn concerned<'s>(hazard: &HazardKind, way: &Way, survey: &'s Survey<'_>) -> Vec<&'s str> {
    let has_snapshot = |member: &Surveyed<'_>| member.facts().map(|facts| facts.data_dir.newest_snap.is_some());
    let unwritten = |etcd: &EtcdFacts| etcd.revision.is_some_and(|revision| revision.0 <= 1);
    let is_concerned = |member: &&Surveyed<'_>| {
        let Some(etcd) = member.etcd().filter(|etcd| unwritten(etcd)) else { return false };
        match hazard {
            // A `refused_by` version commits the database before it takes a snapshot, so its own snapshots are safe.
            HazardKind::SnapshotAheadOfDatabase { refused_by } => {
                has_snapshot(member) == Some(true) && !refused_by.contains(&etcd.server_version)
            }
            HazardKind::LogReplayedIntoDatabase => {
                has_snapshot(member) == Some(false) && etcd.server_version.minor() < way.to.minor()
            }
            _ => false,
        }
    };
    survey.members.iter().filter(is_concerned).map(|member| member.view.name.as_str()).collect()
}
