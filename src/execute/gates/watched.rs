//! Keeps the members under watch that a run has started, by comparing their metrics with the first that it has read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::GateObservation;
use crate::etcd::Metrics;
use crate::execute::interfaces::environment::Environment;
use crate::plan::model::Gate;
use crate::runtime::{Digest, MemberNow};
use crate::units::{MemberName, Revision};

/// A member as it was when its watch began.
struct Beginning {
    started_at: Option<u64>,
    revision: Option<Revision>,
    commits: u64,
}

#[derive(Default)]
pub(super) struct Watched {
    beginnings: BTreeMap<MemberName, Beginning>,
    /// The processes that the run has started.
    pids: BTreeMap<MemberName, u32>,
    pub restarted: BTreeSet<MemberName>,
}

impl Watched {
    pub fn is_empty(&self) -> bool {
        self.beginnings.is_empty()
    }

    pub fn record_start(&mut self, member: &MemberName, pid: u32) {
        self.pids.insert(member.clone(), pid);
    }

    /// Call this when the run itself may restart the member.
    pub fn forget(&mut self, member: &MemberName) {
        self.beginnings.remove(member);
        self.pids.remove(member);
        self.restarted.remove(member);
    }

    /// Begins the watch of the members that `gates` name, and adds to the observation what has become of all watched ones.
    pub async fn update(
        &mut self,
        world: &Environment<'_>,
        gates: &[Gate],
        metrics: &BTreeMap<MemberName, Arc<Metrics>>,
        observation: &mut GateObservation,
    ) {
        for (name, metrics) in metrics {
            let revision = observation.facts(name).and_then(|facts| facts.revision);
            let commits = metrics.backend_commit.count();
            if gates.iter().any(|gate| matches!(gate, Gate::Settled { member, .. } if member == name)) {
                let beginning = Beginning { started_at: metrics.started_at, revision, commits };
                self.beginnings.entry(name.clone()).or_insert(beginning);
            }
            let Some(beginning) = self.beginnings.get_mut(name) else { continue };
            // A version that does not count its commits reports none.
            if revision > beginning.revision && commits == beginning.commits && commits > 0 {
                observation.uncommitted.insert(name.clone());
            }
            if metrics.started_at != beginning.started_at {
                // A step of the host's clock changes the reported start too.
                if commits < beginning.commits || has_other_process(world, name, self.pids.get(name).copied()).await {
                    self.restarted.insert(name.clone());
                }
                beginning.started_at = metrics.started_at;
            }
        }
        observation.restarted.clone_from(&self.restarted);
    }
}

async fn has_other_process(world: &Environment<'_>, name: &MemberName, pid: Option<u32>) -> bool {
    let Ok(member) = world.member(name) else { return false };
    !matches!(member.runtime.is_running(Digest::Skip).await, Ok(MemberNow::Running(now)) if Some(now.pid) == pid)
}
