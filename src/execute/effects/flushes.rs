//! Flushes and hashes rollback points in the background, once their members are up again.

use std::sync::Arc;

use tokio::sync::Mutex;

use crate::clock::TaskHandle;
use crate::erased::join_all;
use crate::execute::effects::{Performer, rollback_point};
use crate::execute::interfaces::event::Event;
use crate::plan::model::{Step, StepId};
use crate::runtime::{FLUSH_DEADLINE, RollbackPoint};
use crate::units::{Hinted, MemberName};

pub(super) struct UnflushedPoint {
    pub member: MemberName,
    pub point: RollbackPoint,
    /// Most of it is on the disk already, and all of it is in the page cache.
    pub is_in_memory: bool,
}

#[derive(Default)]
pub(super) struct Flushes {
    waiting: Vec<UnflushedPoint>,
    /// Each returns an error message if it fails.
    running: Vec<TaskHandle>,
    /// Allows one flush at a time. A member with a busy disk responds slowly, so the others must stay fast.
    busy_disk: Arc<Mutex<()>>,
}

impl Flushes {
    pub fn add(&mut self, point: UnflushedPoint) {
        self.waiting.push(point);
    }

    /// Leaves out a point that no longer counts.
    pub fn forget(&mut self, member: &MemberName) {
        self.waiting.retain(|point| point.member != *member);
    }
}

impl Performer<'_> {
    /// Starts the flushes that can run beside this step. While a member is down, the quorum depends on the disks of all the
    /// others, so those are only the ones that hardly use a disk.
    pub fn begin_flush_before(&mut self, step: &Step) {
        let Some(next) = step.action.disrupts() else { return self.begin_flush() };
        let can_begin = |point: &mut UnflushedPoint| point.is_in_memory && point.member != *next;
        let points: Vec<UnflushedPoint> = self.flushes.waiting.extract_if(.., can_begin).collect();
        for point in points {
            self.spawn_flush(point);
        }
    }

    /// Starts all remaining flushes. Call it once the last member is done.
    pub fn begin_flush(&mut self) {
        for point in std::mem::take(&mut self.flushes.waiting) {
            self.spawn_flush(point);
        }
    }

    fn spawn_flush(&mut self, UnflushedPoint { member: name, point, is_in_memory }: UnflushedPoint) {
        let Ok(member) = self.world.member(&name) else { return };
        let flush = member.host.flush_rollback_point(&point);
        let seal = member.host.seal_rollback_point(&point);
        let busy_disk = self.flushes.busy_disk.clone();
        let is_read_from_disk = rollback_point::is_large(self.plan) && !is_in_memory;
        self.flushes.running.push(self.world.clock.spawn(Box::pin(async move {
            let one_at_a_time = busy_disk.lock().await;
            if let Err(error) = flush.await {
                return Some(
                    error.problem().context(format!("the rollback point of {name} may not have been flushed to disk")),
                );
            }
            // The next member need not wait for a point that is hashed from the page cache.
            let _one_at_a_time = is_read_from_disk.then_some(one_at_a_time);
            let error = seal.await.err()?;
            Some(
                error
                    .problem()
                    .context(format!("the rollback point of {name} has no digest, so corruption would go undetected")),
            )
        })));
    }

    /// Waits for the flushes that have been started.
    pub async fn finish_flush(&mut self) {
        let running = std::mem::take(&mut self.flushes.running);
        if !running.is_empty() {
            // The flushes run one at a time, and each may use its whole timeout.
            let longest = FLUSH_DEADLINE.saturating_mul(u32::try_from(running.len()).unwrap_or(u32::MAX));
            let what = "flushing the rollback points to disk";
            (self.events)(Event::slow_operation(StepId(0), what, Some(longest)));
        }
        for flushed in join_all(running).await {
            match flushed {
                Ok(None) => {}
                Ok(Some(problem)) => self.notice(problem),
                Err(error) => self.notice(format!("a rollback point may not have been flushed to disk: {error}")),
            }
        }
    }
}
