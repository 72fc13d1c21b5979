//! Reads all keys back, compares them, and prints the verdict.

use std::io::Write;
use std::path::Path;
use std::process::ExitCode;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant, UNIX_EPOCH};

use serde::Serialize;

use crate::Failure;
use crate::args::Args;
use crate::etcd::{Api, Etcd};
use crate::ledger::Ledger;

/// The exit status when one of etcd's guarantees was violated.
const BROKEN: u8 = 1;
/// The exit status when no write was acknowledged, or the keys could not be read back.
pub const INCONCLUSIVE: u8 = 3;
const EXAMPLES: usize = 5;

#[derive(Serialize)]
struct Verdict {
    api: &'static str,
    acknowledged: usize,
    lost: usize,
    stale: u64,
    /// The number of acknowledgments whose revision was not higher than the worker's previous one.
    backward: u64,
    errors: u64,
    reads: u64,
    read_errors: u64,
    longest_stall_ms: f64,
    longest_stall_at_ms: f64,
    /// With its retries. A stall counts only while no worker gets through, so it misses a single write that hangs.
    slowest_write_ms: f64,
    /// Pauses of 50 ms or more, each as its start in Unix milliseconds and its length.
    stalls: Vec<(f64, f64)>,
    duration_ms: f64,
    last_revision: u64,
    lost_examples: Vec<String>,
}

pub async fn report(args: &Args, etcd: &Etcd, ledger: &Ledger) -> Result<ExitCode, Failure> {
    if let Some(file) = &args.record {
        record(file, etcd, ledger)?;
    }
    let deadline = Instant::now() + Duration::from_secs(args.read_back_seconds);
    let lost = find_lost(etcd, ledger, deadline)
        .await
        .map_err(|failure| format!("could not read back what was written: {failure}"))?;
    let verdict = sum_up(etcd, ledger, &lost);
    print(args, &verdict)?;
    let broken = verdict.lost > 0 || verdict.stale > 0 || verdict.backward > 0;
    Ok(match (broken, verdict.acknowledged) {
        (true, _) => ExitCode::from(BROKEN),
        (false, 0) => ExitCode::from(INCONCLUSIVE),
        (false, _) => ExitCode::SUCCESS,
    })
}

/// Returns the acknowledged keys that are missing or have a different value.
async fn find_lost(etcd: &Etcd, ledger: &Ledger, deadline: Instant) -> Result<Vec<String>, Failure> {
    let mut lost = Vec::new();
    for worker in 0..ledger.workers() {
        let found = etcd.read_back(worker, deadline).await?;
        for number in 0..ledger.count(worker) {
            let key = etcd.key(worker, number);
            if found.get(&key) != Some(&etcd.value(worker, number)) {
                lost.push(key);
            }
        }
    }
    Ok(lost)
}

fn sum_up(etcd: &Etcd, ledger: &Ledger, lost: &[String]) -> Verdict {
    let stall = ledger.stall();
    let started_ms = milliseconds(stall.started_at.duration_since(UNIX_EPOCH).unwrap_or_default());
    let last_revision = (0..ledger.workers()).filter_map(|worker| ledger.revisions(worker).last().copied()).max();
    Verdict {
        api: match etcd.api() {
            Api::V2 => "v2",
            Api::V3 => "v3",
        },
        acknowledged: ledger.total(),
        lost: lost.len(),
        stale: ledger.stale.load(Relaxed),
        backward: ledger.backward.load(Relaxed),
        errors: ledger.errors.load(Relaxed),
        reads: ledger.reads.load(Relaxed),
        read_errors: ledger.read_errors.load(Relaxed),
        longest_stall_ms: milliseconds(stall.longest),
        longest_stall_at_ms: milliseconds(stall.at),
        slowest_write_ms: milliseconds(Duration::from_micros(ledger.slowest_write.load(Relaxed))),
        stalls: stall.listed.iter().map(|(at, pause)| (started_ms + milliseconds(*at), milliseconds(*pause))).collect(),
        duration_ms: milliseconds(stall.run),
        last_revision: last_revision.unwrap_or_default(),
        lost_examples: lost.iter().take(EXAMPLES).cloned().collect(),
    }
}

fn print(args: &Args, verdict: &Verdict) -> Result<(), Failure> {
    let line = serde_json::to_string(verdict)?;
    println!("{line}");
    if let Some(file) = &args.out {
        std::fs::write(file, format!("{line}\n"))?;
    }
    eprintln!(
        "writer ({}): {} writes acknowledged, {} lost, {} errors; {} reads, {} stale; \
         longest stall {:.0} ms; {:.1} s",
        verdict.api,
        verdict.acknowledged,
        verdict.lost,
        verdict.errors,
        verdict.reads,
        verdict.stale,
        verdict.longest_stall_ms,
        verdict.duration_ms / 1000.0,
    );
    Ok(())
}

fn record(file: &Path, etcd: &Etcd, ledger: &Ledger) -> Result<(), Failure> {
    let mut out = std::io::BufWriter::new(std::fs::File::create(file)?);
    for worker in 0..ledger.workers() {
        for (number, revision) in ledger.revisions(worker).iter().enumerate() {
            writeln!(out, "{} {revision}", etcd.key(worker, number))?;
        }
    }
    Ok(out.flush()?)
}

/// Converts to milliseconds, rounded to one decimal place.
fn milliseconds(duration: Duration) -> f64 {
    (duration.as_secs_f64() * 10_000.0).round() / 10.0
}
