//! Makes the checks of later steps while a release is being staged, so that those steps need not wait for them.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Performer, compare, raft_snapshots};
use crate::clock::Stopwatch;
use crate::erased::join_all;
use crate::journal::EffectResult;
use crate::plan::model::{Action, ClusterOp, Step, StepId};

/// An older result says too little about the cluster at the first stop.
const MAX_AGE: Duration = Duration::from_secs(5);

/// The checks that have passed. One that fails is made again in its own step, which reports it.
#[derive(Default)]
pub(super) struct EarlyChecks<'a>(BTreeMap<StepId, (EffectResult, Stopwatch<'a>)>);

impl<'a> EarlyChecks<'a> {
    pub async fn make(performer: &Performer<'a>, staging: &Step) -> Self {
        let later = performer.plan.steps().skip_while(|step| step.id != staging.id).skip(1);
        let each = later.take_while(|step| leaves_data_and_members(step)).map(async |step| {
            let age = performer.world.clock.stopwatch();
            let result = match &step.action {
                Action::Cluster(ClusterOp::TakeRaftSnapshots(wanted)) => {
                    raft_snapshots::skip_if_clean(performer.world, wanted).await?
                }
                Action::Cluster(ClusterOp::CompareData { moment }) if !performer.plan.summary.compares_snapshots => {
                    compare::compare(performer, staging.id, *moment).await.ok().filter(EffectResult::is_success)?
                }
                _ => return None,
            };
            Some((step.id, (result, age)))
        });
        Self(join_all(each).await.into_iter().flatten().collect())
    }

    pub fn take(&mut self, step: StepId) -> Option<EffectResult> {
        let (result, age) = self.0.remove(&step)?;
        (age.age() <= MAX_AGE).then_some(result)
    }
}

fn leaves_data_and_members(step: &Step) -> bool {
    matches!(
        step.action,
        Action::Cluster(
            ClusterOp::Preflight { .. }
                | ClusterOp::Prepare { .. }
                | ClusterOp::TakeRaftSnapshots(_)
                | ClusterOp::CompareData { .. }
        )
    )
}
