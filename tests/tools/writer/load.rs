//! The load: workers that write keys, and readers that check the last acknowledged write.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use tokio::sync::watch;

use crate::etcd::Etcd;
use crate::ledger::Ledger;

/// The pause after all endpoints have failed in a row.
const ALL_REFUSED_PAUSE: Duration = Duration::from_millis(10);
const READY_POLL: Duration = Duration::from_millis(5);

/// Writes keys in order. A failed write counts as an error. It may or may not have been applied, so it is retried with
/// the same value at the next endpoint.
pub async fn write(
    etcd: Arc<Etcd>,
    ledger: Arc<Ledger>,
    worker: usize,
    interval: Duration,
    stopped: watch::Receiver<bool>,
) {
    let mut endpoint = worker;
    let mut refused = 0;
    let mut first_attempt = Instant::now();
    while !*stopped.borrow() {
        let number = ledger.count(worker);
        match etcd.put(endpoint, worker, number).await {
            Ok(revision) => {
                ledger.acknowledge(worker, revision);
                ledger.slowest_write.fetch_max(first_attempt.elapsed().as_micros() as u64, Relaxed);
                refused = 0;
                tokio::time::sleep(interval).await;
                first_attempt = Instant::now();
            }
            Err(_) => {
                ledger.errors.fetch_add(1, Relaxed);
                refused += 1;
                if refused % etcd.endpoints() == 0 {
                    tokio::time::sleep(ALL_REFUSED_PAUSE).await;
                }
            }
        }
        endpoint += 1;
    }
}

/// Makes quorum reads of a worker's last acknowledged key, rotating through the endpoints. A read that misses it is
/// stale.
pub async fn read(
    etcd: Arc<Etcd>,
    ledger: Arc<Ledger>,
    reader: usize,
    interval: Duration,
    stopped: watch::Receiver<bool>,
) {
    let mut turn = reader;
    while !*stopped.borrow() {
        turn += 1;
        tokio::time::sleep(interval).await;
        let worker = turn % ledger.workers();
        let Some(number) = ledger.count(worker).checked_sub(1) else {
            continue;
        };
        match etcd.get(turn, worker, number).await {
            Ok(value) => {
                ledger.reads.fetch_add(1, Relaxed);
                if value.as_deref() != Some(&etcd.value(worker, number)) {
                    ledger.stale.fetch_add(1, Relaxed);
                }
            }
            Err(_) => {
                ledger.read_errors.fetch_add(1, Relaxed);
            }
        }
    }
}

/// Creates the ready file after the first acknowledgment.
pub async fn announce(ledger: &Ledger, file: &Path, stopped: watch::Receiver<bool>) {
    while ledger.total() == 0 {
        if *stopped.borrow() {
            return;
        }
        tokio::time::sleep(READY_POLL).await;
    }
    if let Err(error) = std::fs::write(file, b"") {
        eprintln!("writer: {}: {error}", file.display());
    }
}
