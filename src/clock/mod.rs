//! Time and background work during a run, behind an interface so that the simulator can supply virtual time.

mod of_hosts;
mod suspension;

use crate::units::Problem;
use std::sync::LazyLock;
use std::time::{Duration, Instant, SystemTime};

use futures_util::future::BoxFuture;
use tokio::task::JoinError;

pub use crate::units::timestamp::millis;
pub(crate) use of_hosts::HostClock;
pub(crate) use suspension::{MIN_SUSPENSION, since_boot};

const MIN_POLL_INTERVAL: Duration = Duration::from_millis(30);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Background work. Its output describes a problem, if there was one.
pub(crate) type Task = BoxFuture<'static, Option<Problem>>;

/// Waits for a [`Task`].
pub(crate) type TaskHandle = BoxFuture<'static, Result<Option<Problem>, JoinError>>;

pub(crate) trait Clock: Send + Sync {
    /// The monotonic clock, which includes the time in which the machine sleeps.
    fn now(&self) -> Instant;
    /// The wall clock, which may jump.
    fn wall(&self) -> SystemTime;

    /// Counts how often the process or its machine has stood still for more than [`MIN_SUSPENSION`].
    fn suspensions(&self) -> u32;
    fn sleep(&self, duration: Duration) -> BoxFuture<'_, ()>;
    fn spawn(&self, task: Task) -> TaskHandle;
}

impl dyn Clock + '_ {
    pub fn stopwatch(&self) -> Stopwatch<'_> {
        Stopwatch { clock: self, started: self.now(), started_wall: self.wall() }
    }

    pub fn wait_up_to(&self, timeout: Duration) -> TimedWait<'_> {
        TimedWait { started: self.stopwatch(), timeout, interval: None, has_begun: false }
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

    /// Returns the time that may have passed outside. While a virtual machine is paused, all its clocks may stand still, and
    /// only the wall clock is corrected afterwards.
    pub fn age(&self) -> Duration {
        self.elapsed().max(self.clock.wall().duration_since(self.started_wall).unwrap_or_default())
    }
}

/// The limit and the pace of a loop that polls.
pub(crate) struct TimedWait<'a> {
    started: Stopwatch<'a>,
    pub timeout: Duration,
    interval: Option<Duration>,
    has_begun: bool,
}

impl TimedWait<'_> {
    /// Waits in real time.
    pub fn up_to(timeout: Duration) -> Self {
        (&SystemClock as &dyn Clock).wait_up_to(timeout)
    }

    /// Without an interval, the pauses grow with the time that has passed.
    pub fn every(self, interval: Duration) -> Self {
        Self { interval: Some(interval), ..self }
    }

    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// Sleeps until the next attempt, or returns false if the time is up.
    pub async fn pause(&self) -> bool {
        if self.elapsed() >= self.timeout {
            return false;
        }
        let growing = (self.elapsed() / 8).clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL);
        self.started.clock.sleep(self.interval.unwrap_or(growing)).await;
        true
    }

    /// Like [`Self::pause`], for the head of a loop. The first attempt is made at once.
    pub async fn next_attempt(&mut self) -> bool {
        !std::mem::replace(&mut self.has_begun, true) || self.pause().await
    }
}

pub(crate) struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Instant {
        static START: LazyLock<(Instant, Duration)> = LazyLock::new(|| (Instant::now(), since_boot()));
        let (start, uptime_at_start) = *START;
        start + since_boot().saturating_sub(uptime_at_start)
    }

    fn suspensions(&self) -> u32 {
        suspension::count()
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
    async fn a_wait_makes_one_attempt_even_without_time() {
        let mut wait = TimedWait::up_to(Duration::ZERO);
        assert!(wait.next_attempt().await);
        assert!(!wait.next_attempt().await);
        assert!(TimedWait::up_to(Duration::MAX).every(Duration::ZERO).pause().await);
    }

    #[tokio::test]
    async fn a_fast_observation_reports_no_progress() {
        CLOCK.report_while(Duration::ZERO, std::future::ready(()), || panic!("progress was reported")).await;
    }
}
