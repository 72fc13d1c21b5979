//! When a failed request is repeated.
//!
//! `object_store` retries for a fixed time from the start of a request, and never repeats a conditional write that may
//! have arrived. The functions here cover what that leaves out.

use std::time::{Duration, Instant};

use object_store::client::HttpErrorKind;
use object_store::{BackoffConfig, Error, Result, RetryConfig};

use super::error::{Cause, certificate_error, transport_error};

/// How long a failing request is retried. It covers a restart of the store, and is short because a member may be
/// stopped meanwhile.
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_RETRIES: usize = 50;
const MAX_BACKOFF: Duration = Duration::from_secs(1);
/// Each attempt includes the retries of `object_store`.
pub(super) const MAX_ATTEMPTS: u32 = 3;
const PAUSE: Duration = Duration::from_millis(100);

pub(super) fn config() -> RetryConfig {
    let backoff = BackoffConfig { max_backoff: MAX_BACKOFF, ..BackoffConfig::default() };
    RetryConfig { backoff, max_retries: MAX_RETRIES, retry_timeout: RETRY_TIMEOUT }
}

/// Gives a request that does not pass through `object_store` the same time to succeed.
pub(super) async fn during_outage<T, F: Future<Output = Result<T>>>(request: impl Fn() -> F) -> Result<T> {
    let started = Instant::now();
    loop {
        match request().await {
            Err(error) if is_unavailable(&error) && started.elapsed() < RETRY_TIMEOUT => {}
            done => return done,
        }
        tokio::time::sleep(MAX_BACKOFF).await;
    }
}

fn is_unavailable(error: &Error) -> bool {
    matches!(Cause::from(error), Cause::Unavailable { .. })
}

/// Repeats the transfer of a part, which may use up the time for retries before it first fails.
pub(super) async fn while_unavailable<T, F: Future<Output = Result<T>>>(request: impl Fn() -> F) -> Result<T> {
    repeat(request, is_unavailable).await
}

/// Repeats a request whose connection broke, so the store may already have executed it.
pub(super) async fn while_interrupted<T, F: Future<Output = Result<T>>>(request: impl Fn() -> F) -> Result<T> {
    let was_connected = |error: &Error| {
        certificate_error(error).is_none()
            && transport_error(error).is_some_and(|error| error.kind() != HttpErrorKind::Connect)
    };
    repeat(request, was_connected).await
}

async fn repeat<T, F: Future<Output = Result<T>>>(
    request: impl Fn() -> F,
    is_transient: fn(&Error) -> bool,
) -> Result<T> {
    for _ in 1..MAX_ATTEMPTS {
        match request().await {
            Err(error) if is_transient(&error) => tracing::debug!(cause = %Cause::from(error), "repeating a request"),
            done => return done,
        }
        tokio::time::sleep(PAUSE).await;
    }
    request().await
}
