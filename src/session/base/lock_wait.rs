//! Waits for another run to release a lock.

use std::time::{Duration, Instant};

use crate::execute::StopSignal;
use crate::state::StateError;

/// How long to pause between two attempts.
pub(crate) const RETRY_DELAY: Duration = Duration::from_secs(1);

/// How long a command waits for each lock. By default, it does not.
#[derive(Debug, Clone, Default)]
pub(crate) struct LockWait {
    pub timeout: Duration,
    /// Ends the wait early, in a command that handles signals itself.
    pub stop: Option<StopSignal>,
}

impl LockWait {
    pub(crate) fn continues(&self, since: Instant) -> bool {
        since.elapsed() < self.timeout && self.stop.as_ref().is_none_or(|stop| stop.borrow().is_none())
    }

    /// Repeats `attempt` while the state is locked. `on_wait` gets the first such error.
    pub(crate) fn retry<T>(
        &self,
        mut attempt: impl FnMut() -> Result<T, StateError>,
        on_wait: impl FnOnce(&StateError),
    ) -> Result<T, StateError> {
        let since = Instant::now();
        let mut on_wait = Some(on_wait);
        loop {
            match attempt() {
                Err(error) if error.is_locked() && self.continues(since) => {
                    if let Some(on_wait) = on_wait.take() {
                        on_wait(&error);
                    }
                    std::thread::sleep(RETRY_DELAY);
                }
                result => return result,
            }
        }
    }
}
