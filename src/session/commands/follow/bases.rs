//! Takes the base backups of a change log, while the recorder keeps reading.

use std::time::Duration;

use tokio::time::sleep;

use super::{Due, End, Host, RETRY_DELAY, Recorder, ServiceEvent, Task, blocking, retry};
use crate::backup::log::{Base, TimelineId};

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A backup fails while another run has the lock. The delay before the next attempt doubles up to this.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(300);

impl<H: Host> Recorder<'_, H> {
    pub(super) async fn take_bases(&self, interval: Duration) -> End {
        let mut delay = RETRY_DELAY;
        let mut announced = None;
        loop {
            sleep(POLL_INTERVAL).await;
            let Some((timeline, setup)) = self.timeline().zip(self.setup.get()) else { continue };
            let Some(now) = self.clock.get().now() else { continue };
            let reason = match self.base.borrow().as_ref().filter(|(of, _)| *of == timeline) {
                None => Due::NoBase,
                Some((_, base)) if base.setup != setup => Due::Setup,
                Some((_, base)) if now.since(base.at) >= interval => Due::Schedule,
                Some(_) => continue,
            };
            if self.reopen().is_none() {
                return End::SpecChanged;
            }
            if announced.replace((timeline, reason)) != Some((timeline, reason)) {
                self.host.report(ServiceEvent::BackupDue { reason });
                delay = RETRY_DELAY;
            }
            match self.host.take_backup().await {
                Ok(backup) => {
                    let revision = backup.revision.unwrap_or_default();
                    // After a jump of the clock, the timeline ends, and the next one gets a base of its own.
                    if let Some(at) = self.clock.get().now() {
                        self.add_base(timeline, Base { revision, at, setup, backup: backup.id.clone() }).await;
                    }
                    self.host.report(ServiceEvent::BackedUp { backup });
                    announced = None;
                }
                Err(problem) => {
                    self.problem(Task::Backup, problem);
                    sleep(delay).await;
                    delay = (delay * 2).min(MAX_RETRY_DELAY);
                }
            }
        }
    }

    pub(super) fn timeline(&self) -> Option<TimelineId> {
        self.with_queue(|queue| queue.position().timeline)
    }

    /// The backup belongs to the timeline only if that was continued past it. The cluster may have been restored meanwhile.
    async fn add_base(&self, timeline: TimelineId, base: Base) {
        self.with_queue(|queue| queue.store_through(base.at));
        while !self
            .stored
            .get()
            .is_some_and(|(of, extent)| of == timeline && extent.last >= base.revision && extent.until >= base.at)
        {
            if self.timeline() != Some(timeline) {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
        let add = async || {
            let log = self.log.clone();
            let base = base.clone();
            blocking(move || log.add_base(timeline, &base)).await
        };
        retry(self.host, Task::Store, add).await;
        self.upkeep.remember(base.key(timeline));
        self.base.replace(Some((timeline, base)));
        self.report_stored();
    }
}
