//! Notices when this process has stood still: stopped by a signal, on a laptop that sleeps, or in a paused virtual machine.

use std::sync::LazyLock;
use std::time::Duration;

use parking_lot::Mutex;

use super::{Clock, Stopwatch, SystemClock};

/// A busy machine delays a thread for less than this.
pub(crate) const MIN_SUSPENSION: Duration = Duration::from_secs(10);

const TICK: Duration = Duration::from_secs(1);

struct Ticks {
    latest: Stopwatch<'static>,
    suspensions: u32,
}

/// The ticks have their own thread, so that a task that blocks is not mistaken for a suspension.
static TICKS: LazyLock<Mutex<Ticks>> = LazyLock::new(|| {
    std::thread::spawn(|| {
        loop {
            std::thread::sleep(TICK);
            count();
        }
    });
    Mutex::new(Ticks { latest: stopwatch(), suspensions: 0 })
});

/// Returns the number of suspensions since the first call. It ticks too, because the caller may wake before the thread does.
pub(super) fn count() -> u32 {
    let mut ticks = TICKS.lock();
    let previous = std::mem::replace(&mut ticks.latest, stopwatch());
    if previous.age() > MIN_SUSPENSION {
        ticks.suspensions += 1;
    }
    ticks.suspensions
}

fn stopwatch() -> Stopwatch<'static> {
    (&SystemClock as &dyn Clock).stopwatch()
}

/// Returns the time since boot, including the time in which the machine has slept.
pub(crate) fn since_boot() -> Duration {
    rustix::time::clock_gettime(rustix::time::ClockId::Boottime).try_into().unwrap_or_default()
}
