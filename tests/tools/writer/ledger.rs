//! Records which writes were acknowledged, and when. Each worker writes its keys in order and waits for each
//! acknowledgment, so its writes form a list: the index is the key's number, and the value is its revision.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime};

/// Pauses of at least this length are listed individually, up to a limit, so that they can be matched to steps.
const MIN_LISTED_PAUSE: Duration = Duration::from_millis(50);
const MAX_LISTED: usize = 2000;

pub struct Ledger {
    writes: Vec<Mutex<Vec<u64>>>,
    clock: Mutex<Clock>,
    /// The longest time from the first attempt at a write to its acknowledgment, in microseconds.
    pub slowest_write: AtomicU64,
    pub errors: AtomicU64,
    pub reads: AtomicU64,
    pub read_errors: AtomicU64,
    pub stale: AtomicU64,
    pub backward: AtomicU64,
}

/// Tracks the longest time without an acknowledgment, from the first one until the stop.
struct Clock {
    started: Instant,
    started_at: SystemTime,
    last: Option<Instant>,
    longest: Duration,
    longest_at: Duration,
    listed: Vec<(Duration, Duration)>,
    stopped: Option<Instant>,
}

#[derive(Clone)]
pub struct Stall {
    pub started_at: SystemTime,
    /// Each pause's offset from the start of the run, and its length.
    pub listed: Vec<(Duration, Duration)>,
    pub longest: Duration,
    /// The offset of the longest stall from the start of the run.
    pub at: Duration,
    pub run: Duration,
}

impl Ledger {
    pub fn new(workers: usize) -> Self {
        Self {
            writes: (0..workers).map(|_| Mutex::default()).collect(),
            clock: Mutex::new(Clock {
                started: Instant::now(),
                started_at: SystemTime::now(),
                listed: Vec::new(),
                last: None,
                longest: Duration::ZERO,
                longest_at: Duration::ZERO,
                stopped: None,
            }),
            slowest_write: AtomicU64::new(0),
            errors: AtomicU64::new(0),
            reads: AtomicU64::new(0),
            read_errors: AtomicU64::new(0),
            stale: AtomicU64::new(0),
            backward: AtomicU64::new(0),
        }
    }

    pub fn workers(&self) -> usize {
        self.writes.len()
    }

    pub fn acknowledge(&self, worker: usize, revision: u64) {
        lock(&self.clock).tick();
        let mut writes = lock(&self.writes[worker]);
        if writes.last().is_some_and(|last| *last >= revision) {
            self.backward.fetch_add(1, Ordering::Relaxed);
        }
        writes.push(revision);
    }

    /// Returns the number of a worker's acknowledged writes, which is also its next key number.
    pub fn count(&self, worker: usize) -> usize {
        lock(&self.writes[worker]).len()
    }

    pub fn revisions(&self, worker: usize) -> Vec<u64> {
        lock(&self.writes[worker]).clone()
    }

    pub fn total(&self) -> usize {
        (0..self.workers()).map(|worker| self.count(worker)).sum()
    }

    /// Marks the end of writing. If the cluster has stopped responding, the time until now counts as a stall.
    pub fn close(&self) {
        let mut clock = lock(&self.clock);
        if clock.last.is_some() {
            clock.tick();
        }
        clock.stopped = Some(Instant::now());
    }

    pub fn stall(&self) -> Stall {
        let clock = lock(&self.clock);
        let end = clock.stopped.unwrap_or_else(Instant::now);
        Stall {
            started_at: clock.started_at,
            listed: clock.listed.clone(),
            longest: clock.longest,
            at: clock.longest_at,
            run: end - clock.started,
        }
    }
}

impl Clock {
    fn tick(&mut self) {
        // Writes that were in flight at the stop do not count.
        if self.stopped.is_some() {
            return;
        }
        let now = Instant::now();
        if let Some(last) = self.last {
            let at = last - self.started;
            let pause = now - last;
            if pause > self.longest {
                self.longest = pause;
                self.longest_at = at;
            }
            if pause >= MIN_LISTED_PAUSE && self.listed.len() < MAX_LISTED {
                self.listed.push((at, pause));
            }
        }
        self.last = Some(now);
    }
}

/// Ignores poisoning, because a panic ends the whole run anyway.
fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}
