//! Runs blocking work on its own thread, with progress and cancellation.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::task::JoinError;

use crate::backup::error::BackupError;
use crate::erased::tasks;
use crate::units::Bytes;

const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);

/// What the work shares with the task that awaits it.
#[derive(Default)]
pub(in crate::backup) struct Job {
    done: AtomicU64,
    is_cancelled: AtomicBool,
}

impl Job {
    /// Counts bytes as done. Fails if the result is no longer awaited.
    pub fn advance(&self, bytes: u64) -> io::Result<()> {
        self.done.fetch_add(bytes, Ordering::Relaxed);
        if self.is_cancelled.load(Ordering::Relaxed) { Err(io::ErrorKind::Interrupted.into()) } else { Ok(()) }
    }
}

/// Work that has started. Dropping this ends it at its next chunk.
pub(in crate::backup) struct Background<T> {
    job: Arc<Job>,
    task: BoxFuture<'static, Result<Result<T, BackupError>, JoinError>>,
}

impl<T: Send + 'static> Background<T> {
    pub fn start(work: impl FnOnce(&Job) -> Result<T, BackupError> + Send + 'static) -> Self {
        let job = Arc::<Job>::default();
        let shared = job.clone();
        Self { job, task: tasks::spawn_blocking(move || work(&shared)) }
    }

    /// Waits for the result, and reports the bytes done meanwhile.
    pub async fn wait(mut self, progress: &(dyn Fn(Bytes) + Send + Sync)) -> Result<T, BackupError> {
        loop {
            let ended = tokio::time::timeout(PROGRESS_INTERVAL, &mut self.task).await;
            progress(Bytes(self.job.done.load(Ordering::Relaxed)));
            if let Ok(ended) = ended {
                return ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
            }
        }
    }
}

impl<T> Background<T> {
    pub fn cancel(&self) {
        self.job.is_cancelled.store(true, Ordering::Relaxed);
    }
}

impl<T> Drop for Background<T> {
    fn drop(&mut self) {
        self.cancel();
    }
}

/// Runs the work and reports the bytes done. Dropping the future ends it at its next chunk.
pub(in crate::backup) async fn in_background<T: Send + 'static>(
    progress: &(dyn Fn(Bytes) + Send + Sync),
    work: impl FnOnce(&Job) -> Result<T, BackupError> + Send + 'static,
) -> Result<T, BackupError> {
    Background::start(work).wait(progress).await
}
