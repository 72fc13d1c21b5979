//! Stores a follower's blocks, keeps its log small, and yields to a follower that starts later.

use std::convert::Infallible;

use tokio::time::{MissedTickBehavior, sleep};

use super::{End, Follower, Host, ServiceEvent, Task, blocking, retry};
use crate::backup::log::Recorder;
use crate::session::change_log;
use crate::units::{Advised, Timestamp};

impl<H: Host> Follower<'_, H> {
    pub(super) async fn keep_log(&self) -> End {
        tokio::select! {
            never = self.seal() => match never {},
            never = self.store() => match never {},
            never = self.merge_and_prune() => match never {},
            () = self.wait_for_other_follower() => End::TakenOver,
        }
    }

    async fn seal(&self) -> Infallible {
        let retention = self.cluster.backup.retention;
        let mut ticks = tokio::time::interval(retention.log_interval.duration());
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            if let Some(Err(error)) = self.with_recorder(|recorder| recorder.seal(retention.heartbeat())) {
                self.problem(Task::Store, error.to_string().into());
            }
            self.sealed.notify_one();
        }
    }

    async fn store(&self) -> Infallible {
        loop {
            self.sealed.notified().await;
            retry(self.host, Task::Store, async || self.store_queued().await).await;
        }
    }

    async fn store_queued(&self) -> Result<(), Advised> {
        while let Some(segment) = self.with_recorder(|recorder| recorder.next_segment()).flatten() {
            let (log, timeline, extent, blocks) = (self.log.clone(), segment.timeline, segment.extent, segment.blocks);
            blocking(move || log.add_segment(segment)).await?;
            self.with_recorder(|recorder| recorder.mark_stored(blocks));
            self.stored.set(Some((timeline, extent)));
            self.host.report(ServiceEvent::Stored { revision: extent.last, until: extent.until });
        }
        Ok(())
    }

    /// Makes one attempt. The next follower reads whatever is not stored from etcd again.
    pub(super) async fn flush(&self) {
        let sealed = self.with_recorder(Recorder::seal_now).transpose().map_err(|error| error.to_string().into());
        if let Err(problem) = sealed.and(self.store_queued().await) {
            self.problem(Task::Store, problem);
        }
    }

    async fn merge_and_prune(&self) -> Infallible {
        loop {
            let (log, cluster, known) = (self.log.clone(), self.cluster.clone(), self.base.borrow().clone());
            let current = blocking(move || {
                log.merge(&log.catalog()?, Timestamp::now())?;
                change_log::prune(&cluster)?;
                Ok(change_log::catalog(&cluster)?.current_base())
            });
            match current.await {
                // The base or a segment after it has been removed.
                Ok(None) if *self.base.borrow() == known => drop(self.base.take()),
                Ok(_) => {}
                Err(problem) => self.problem(Task::Store, problem),
            }
            sleep(self.cluster.backup.retention.merge_period()).await;
        }
    }

    /// Until then both store the same revisions, which readers tolerate.
    async fn wait_for_other_follower(&self) {
        loop {
            sleep(self.cluster.backup.retention.heartbeat()).await;
            let (log, name) = (self.log.clone(), self.name.clone());
            if blocking(move || log.has_other_follower(&name)).await.unwrap_or(false) {
                return;
            }
        }
    }

    /// Returns once the log has stopped. Its times are not compared with this machine's clock, which may differ.
    pub(super) async fn stand_by(&self) {
        self.host.report(ServiceEvent::StandingBy);
        let mut previous = None;
        loop {
            let log = self.log.clone();
            if let Ok(until) = blocking(move || Ok(log.catalog()?.until())).await
                && previous.replace(until) == Some(until)
            {
                return;
            }
            sleep(self.cluster.backup.retention.heartbeat() * 2).await;
        }
    }
}
