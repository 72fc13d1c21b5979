//! Tracks the progress of copies on a host, which `cp` does not report.

use std::future::Future;
use std::time::Duration;

use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::scripts;
use crate::units::Bytes;

/// The interval between progress checks. A copy that finishes sooner is never checked or reported.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The timeout for one progress check. If it takes longer, the disk is busy.
const POLL_TIMEOUT: Duration = Duration::from_secs(10);

/// A callback that receives the number of bytes copied so far.
pub type CopyProgress<'a> = &'a (dyn Fn(Bytes) + Send + Sync);

/// Awaits `copying`, which copies `folders` to sibling directories named with `suffix`, and reports its progress.
pub(super) async fn while_copying<T>(
    host: &Host,
    dirs: &[&str],
    suffix: &str,
    progress: CopyProgress<'_>,
    copying: impl Future<Output = T>,
) -> T {
    let args: Vec<&str> = std::iter::once(suffix).chain(dirs.iter().copied()).collect();
    tokio::pin!(copying);
    loop {
        if let Ok(done) = tokio::time::timeout(POLL_INTERVAL, &mut copying).await {
            return done;
        }
        // The check runs concurrently with the copy, so that a slow check does not delay its completion.
        let poll = run_script(host, scripts::COPIED, &args, POLL_TIMEOUT);
        tokio::select! {
            biased;
            done = &mut copying => return done,
            response = poll => {
                let copied = response.ok().and_then(|response| response.require_number::<u64>("copied").ok());
                if let Some(kilobytes) = copied.filter(|copied| *copied > 0) {
                    progress(Bytes(kilobytes.saturating_mul(1024)));
                }
            }
        }
    }
}
