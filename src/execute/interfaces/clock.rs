//! Time and background work during a run, behind an interface so that the simulator can supply virtual time.

use std::time::{Duration, Instant, SystemTime};

use futures_util::future::BoxFuture;
use tokio::task::JoinError;

/// Background work. Its output describes a problem, if there was one.
pub(crate) type Task = BoxFuture<'static, Option<String>>;

/// Waits for a [`Task`].
pub(crate) type TaskHandle = BoxFuture<'static, Result<Option<String>, JoinError>>;

pub(crate) trait Clock: Send + Sync {
    /// The monotonic clock, which stands still while the machine sleeps.
    fn now(&self) -> Instant;
    /// The wall clock, which may jump.
    fn wall(&self) -> SystemTime;
    fn sleep(&self, duration: Duration) -> BoxFuture<'_, ()>;
    fn spawn(&self, task: Task) -> TaskHandle;
}

impl dyn Clock + '_ {
    pub fn stopwatch(&self) -> Stopwatch<'_> {
        Stopwatch { clock: self, started: self.now(), started_wall: self.wall() }
    }

    /// Awaits `work`, and calls `report` every `interval` until it is done.
    pub async fn report_while<T>(
        &self,
        interval: Duration,
        work: impl Future<Output = T>,
        mut report: impl FnMut(),
    ) -> T {
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                biased;
                output = &mut work => return output,
                () = self.sleep(interval) => report(),
            }
        }
    }
}

/// Measures the time since it was created.
#[derive(Clone, Copy)]
pub(crate) struct Stopwatch<'a> {
    clock: &'a dyn Clock,
    started: Instant,
    started_wall: SystemTime,
}

impl Stopwatch<'_> {
    pub fn elapsed(&self) -> Duration {
        self.clock.now().saturating_duration_since(self.started)
    }

    /// `None` if the wall clock has jumped back.
    pub fn wall_elapsed(&self) -> Option<Duration> {
        self.clock.wall().duration_since(self.started_wall).ok()
    }
}

pub(in crate::execute) struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Instant {
        Instant::now()
    }

    fn wall(&self) -> SystemTime {
        SystemTime::now()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'_, ()> {
        Box::pin(tokio::time::sleep(duration))
    }

    fn spawn(&self, task: Task) -> TaskHandle {
        Box::pin(tokio::spawn(task))
    }
}

pub fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLOCK: &dyn Clock = &SystemClock;

    #[tokio::test]
    async fn a_slow_observation_reports_progress() {
        let (sender, reported_twice) = tokio::sync::oneshot::channel();
        let mut times = 0;
        let mut sender = Some(sender);
        let report = || {
            times += 1;
            if times == 2 {
                sender.take().unwrap().send(()).unwrap();
            }
        };
        CLOCK.report_while(Duration::from_millis(5), reported_twice, report).await.unwrap();
    }

    #[tokio::test]
    async fn a_fast_observation_reports_no_progress() {
        CLOCK.report_while(Duration::ZERO, std::future::ready(()), || panic!("progress was reported")).await;
    }
}
