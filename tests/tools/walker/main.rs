//! Uses quorate on real etcd as a careless team would, and checks every claim that it makes.
//!
//! A walk is a list of random steps, which depends only on its seed. The checker asks etcd and the hosts. It deliberately uses no
//! code from the quorate library. The exit status is 0 if every walk passes, 1 if one finds a fault, and 2 if one cannot be set up.

mod absence;
mod advice;
mod checker;
mod client;
mod commands;
mod disasters;
mod faults;
mod holdings;
mod hosts;
mod load;
mod manual;
mod mix_ups;
mod neighbor;
mod pki;
mod quorate;
mod random;
mod shell;
mod spec;
mod steps;
mod walk;

use std::fmt;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use clap::{Parser, Subcommand};

use crate::hosts::Layout;
use crate::steps::Route;
use crate::walk::{Tools, Walk};

#[derive(Parser)]
#[command(about = "Uses quorate on real etcd as a careless team would, and checks every claim that it makes")]
struct Args {
    /// The binary under test.
    #[arg(long, env = "QUORATE")]
    quorate: PathBuf,
    /// The repository's tests directory.
    #[arg(long, env = "TESTS", default_value = "tests")]
    tests: PathBuf,
    /// Keep the steps, output and journals of each failed walk here.
    #[arg(long, default_value = "failed-walks")]
    out: PathBuf,
    #[command(subcommand)]
    job: Job,
}

#[derive(Subcommand)]
enum Job {
    /// Walk the routes of these seeds.
    Run {
        /// A number, or a range such as 1-100.
        #[arg(required = true, value_parser = parse_seeds)]
        seeds: Vec<RangeInclusive<u64>>,
        #[arg(long, default_value_t = 10)]
        steps: usize,
        /// Each seed picks one of these. All but `processes` need root.
        #[arg(long, value_delimiter = ',', default_value = "processes")]
        layouts: Vec<Layout>,
    },
    /// Walk the routes in these files, as failed walks have left them.
    Replay {
        #[arg(required = true)]
        files: Vec<PathBuf>,
    },
    /// Drop steps from a route for as long as it fails in the same way, and write the rest back to its file.
    Shorten { file: PathBuf },
}

/// Why a walk has ended early.
#[derive(Debug)]
pub struct Failure {
    kind: FailureKind,
    detail: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// The walk itself did not work, which says nothing about quorate.
    Setup,
    FalseClaim,
    UselessAdvice,
    Crash,
    Hang,
    LostWrite,
    Stall,
    /// A lock, a login or the revision has gone back unasked, or the data that a restore has replaced has no backup.
    WentBack,
    /// A member or a run has not outlasted an absent controller.
    LeftDown,
    /// The second cluster has changed, or was taken for the first.
    OtherCluster,
}

impl FailureKind {
    pub fn because(self, detail: impl fmt::Display) -> Failure {
        Failure { kind: self, detail: detail.to_string() }
    }
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        FailureKind::Setup.because(error)
    }
}

impl From<serde_json::Error> for Failure {
    fn from(error: serde_json::Error) -> Self {
        FailureKind::Setup.because(error)
    }
}

pub type Checked<T = ()> = Result<T, Failure>;

fn parse_seeds(text: &str) -> Result<RangeInclusive<u64>, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    match (first.parse(), last.parse()) {
        (Ok(first), Ok(last)) if first <= last => Ok(first..=last),
        _ => Err("expected a number, or an ascending range such as 1-100".to_owned()),
    }
}

fn main() -> ExitCode {
    let failures = run(&Args::parse()).unwrap_or_else(|failure| {
        eprintln!("walker: {}", failure.detail);
        vec![failure.kind]
    });
    if failures.is_empty() {
        ExitCode::SUCCESS
    } else {
        ExitCode::from(if failures.iter().all(|kind| *kind == FailureKind::Setup) { 2 } else { 1 })
    }
}

fn run(args: &Args) -> Checked<Vec<FailureKind>> {
    let tools = Tools::prepare(&args.quorate, &args.tests)?;
    match &args.job {
        Job::Run { seeds, steps, layouts } => {
            let routes = seeds.iter().cloned().flatten().map(|seed| Route::from_seed(seed, *steps, layouts));
            Ok(walk_all(&tools, routes.collect(), &args.out))
        }
        Job::Replay { files } => {
            let routes = files.iter().map(|file| Route::read(file)).collect::<Checked<_>>()?;
            Ok(walk_all(&tools, routes, &args.out))
        }
        Job::Shorten { file } => shorten(&tools, file, &args.out).map(|()| Vec::new()),
    }
}

fn walk_all(tools: &Tools, routes: Vec<Route>, out: &Path) -> Vec<FailureKind> {
    let total = routes.len();
    let failures: Vec<FailureKind> = routes.iter().filter_map(|route| walk_and_report(tools, route, out)).collect();
    println!("note: {} of {total} walks passed", total - failures.len());
    failures
}

fn walk_and_report(tools: &Tools, route: &Route, out: &Path) -> Option<FailureKind> {
    let started = Instant::now();
    let evidence = out.join(route.name());
    let result = Walk::follow(tools, route, &evidence);
    let title = format!("{} from {}, {} s", route.name(), route.version(), started.elapsed().as_secs());
    match result {
        Ok(counts) => {
            println!("PASS {title}: {counts}");
            None
        }
        Err((taken, failure)) => {
            let steps =
                route.steps.iter().zip(1..).take(taken).map(|(step, number)| format!("  {number:>2}  {step:?}\n"));
            println!(
                "FAIL {title}: {:?}: {}\n{}  The output is in {dir}/transcript. Use `replay` or `shorten` on {dir}/route.json",
                failure.kind,
                failure.detail,
                steps.collect::<String>(),
                dir = evidence.display()
            );
            Some(failure.kind)
        }
    }
}

/// Tries the route without each step in turn, the last one first.
fn shorten(tools: &Tools, file: &Path, out: &Path) -> Checked {
    let mut route = Route::read(file)?;
    let kind = walk_and_report(tools, &route, out).ok_or_else(|| FailureKind::Setup.because("the route passes"))?;
    for index in (0..route.steps.len()).rev() {
        let mut shorter = route.clone();
        shorter.steps.remove(index);
        if walk_and_report(tools, &shorter, out) == Some(kind) {
            route = shorter;
        }
    }
    println!("{} has {} steps now", file.display(), route.steps.len());
    route.write(file)
}
