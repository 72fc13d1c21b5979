//! Runs the simulation over many seeds, or prints the history of one.
//!
//!     cargo run --release --features sim --example simulate -- --seeds 1000000
//!     … --climbs --seeds 100000           multi-version upgrades
//!     … --rollbacks --seeds 100000        rollbacks of interrupted or completed upgrades
//!     … --restores --seeds 100000         restores of whole clusters from a backup
//!     … --descents --seeds 100000         downgrades by one or two minor versions
//!     … --adds --seeds 100000             new members; --removals and --replacements are similar
//!     … --recoveries --seeds 100000       recoveries from a lost quorum
//!     … --seed 4711                       the history of one seed, line by line
//!     … --mutations --seeds 20000         violates each invariant on purpose, and reports how many seeds it takes to detect
//!     … --mutation no-backup --seed 4711  the history of one seed with that mutation

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use quorate::for_tests::{Mutation, Report, Trial, Work};

/// The command-line options.
struct Options {
    from: u64,
    seeds: u64,
    one: Option<u64>,
    threads: usize,
    mutation: Option<Mutation>,
    mutations: bool,
    work: Work,
}

/// Totals over many seeds.
#[derive(Default)]
struct Total {
    seeds: u64,
    applies: u64,
    deaths: u64,
    effects: u64,
    entries: u64,
    faults: u64,
    put_back: u64,
    completed: u64,
    points_put_back: u64,
    refused: BTreeMap<String, u64>,
    broken: Vec<(u64, String)>,
}

fn main() -> ExitCode {
    let asked = match options(std::env::args().skip(1)) {
        Ok(asked) => asked,
        Err(why) => {
            eprintln!("{why}");
            return ExitCode::FAILURE;
        }
    };
    if let Some(seed) = asked.one {
        return print_history(Trial { mutation: asked.mutation, work: asked.work, ..Trial::new(seed) });
    }
    if asked.mutations { mutations(&asked) } else { many(&asked) }
}

fn options(mut arguments: impl Iterator<Item = String>) -> Result<Options, String> {
    let mut options = Options {
        from: 0,
        seeds: 10_000,
        one: None,
        threads: 1,
        mutation: None,
        mutations: false,
        work: Work::Upgrade,
    };
    while let Some(flag) = arguments.next() {
        let mut value = || arguments.next().ok_or(format!("{flag} needs a value"));
        let number = |text: String| text.parse::<u64>().map_err(|_| format!("{text} is not a number"));
        match flag.as_str() {
            "--from" => options.from = number(value()?)?,
            "--seeds" => options.seeds = number(value()?)?,
            "--seed" => options.one = Some(number(value()?)?),
            "--threads" => options.threads = usize::try_from(number(value()?)?).unwrap_or(1).max(1),
            "--mutations" => options.mutations = true,
            "--climbs" => options.work = Work::Climb,
            "--rollbacks" => options.work = Work::Rollback,
            "--restores" => options.work = Work::Restore,
            "--descents" => options.work = Work::Descent,
            "--adds" => options.work = Work::Add,
            "--removals" => options.work = Work::Remove,
            "--replacements" => options.work = Work::Replace,
            "--moves" => options.work = Work::Move,
            "--recoveries" => options.work = Work::Recover,
            "--mutation" => {
                let name = value()?;
                let found = Mutation::ALL.iter().find(|mutation| mutation.name() == name);
                options.mutation = Some(*found.ok_or(format!("unknown mutation {name}"))?);
            }
            other => return Err(format!("unknown option {other}")),
        }
    }
    Ok(options)
}

fn print_history(trial: Trial) -> ExitCode {
    let seed = trial.seed;
    let report = Trial { history: true, ..trial }.run();
    for line in &report.history {
        println!("{line}");
    }
    match &report.broken {
        Some(broken) => {
            println!("\nseed {seed} violates {}: {}", broken.promise, broken.what);
            println!("for src/sim/regressions.jsonl:\n{}", trial.to_stored());
            ExitCode::FAILURE
        }
        None => ExitCode::SUCCESS,
    }
}

fn many(options: &Options) -> ExitCode {
    let started = Instant::now();
    let next = AtomicU64::new(options.from);
    let end = options.from + options.seeds;
    let total = Mutex::new(Total::default());
    std::thread::scope(|scope| {
        for _ in 0..options.threads {
            scope.spawn(|| {
                let mut own = Total::default();
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= end {
                        break;
                    }
                    let trial = Trial { mutation: options.mutation, work: options.work, ..Trial::new(seed) };
                    own.add(seed, &trial.run());
                }
                if let Ok(mut total) = total.lock() {
                    total.join(own);
                }
            });
        }
    });
    let Ok(total) = total.into_inner() else { return ExitCode::FAILURE };
    let seconds = started.elapsed().as_secs_f64();
    println!(
        "{} seeds in {seconds:.1} s on {} threads: {:.0} per second per thread",
        total.seeds,
        options.threads,
        total.seeds as f64 / seconds / options.threads as f64
    );
    println!(
        "{} runs of `apply`, {} controller crashes, {} effects, {} entries, {} faults, {} member rollbacks, {} rungs \
         completed, {} restores of rollback points",
        total.applies,
        total.deaths,
        total.effects,
        total.entries,
        total.faults,
        total.put_back,
        total.completed,
        total.points_put_back
    );
    for (rules, seeds) in &total.refused {
        println!("correctly refused, {seeds} seeds: {rules}");
    }
    for (seed, what) in total.broken.iter().take(20) {
        println!("seed {seed}: {what}");
    }
    if total.broken.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

impl Total {
    fn add(&mut self, seed: u64, report: &Report) {
        let counts = &report.counts;
        self.seeds += 1;
        self.applies += u64::from(counts.applies);
        self.deaths += u64::from(counts.deaths);
        self.effects += u64::from(counts.effects);
        self.entries += u64::from(counts.entries);
        self.faults += u64::from(counts.faults);
        self.put_back += u64::from(counts.put_back);
        self.completed += u64::from(counts.completed);
        self.points_put_back += u64::from(counts.points_put_back);
        if !report.refused.is_empty() {
            *self.refused.entry(report.refused.join(" ")).or_default() += 1;
        }
        if let Some(broken) = &report.broken {
            self.broken.push((seed, format!("{}: {}", broken.promise, broken.what)));
        }
    }

    fn join(&mut self, other: Self) {
        self.seeds += other.seeds;
        self.applies += other.applies;
        self.deaths += other.deaths;
        self.effects += other.effects;
        self.entries += other.entries;
        self.faults += other.faults;
        self.put_back += other.put_back;
        self.completed += other.completed;
        self.points_put_back += other.points_put_back;
        for (rules, seeds) in other.refused {
            *self.refused.entry(rules).or_default() += seeds;
        }
        self.broken.extend(other.broken);
        self.broken.sort();
    }
}

/// Prints the first seed that detects each mutation, and the invariant that it violates.
fn mutations(options: &Options) -> ExitCode {
    let mut all_found = true;
    for mutation in Mutation::ALL {
        let broken = (options.from..options.from + options.seeds).find_map(|seed| {
            let report = Trial::with_mutation(*mutation, seed).run();
            report.broken.map(|broken| (seed, broken))
        });
        match broken {
            Some((seed, broken)) => {
                let mismatch =
                    if mutation.found_by().contains(&broken.promise) { "" } else { " (UNEXPECTED INVARIANT)" };
                let tried = seed - options.from + 1;
                println!("{:22} seed {tried:>6}  {}{mismatch}: {}", mutation.name(), broken.promise, broken.what);
            }
            None => {
                all_found = false;
                println!("{:22} NOT FOUND in {} seeds: {}", mutation.name(), options.seeds, mutation.what());
            }
        }
    }
    if all_found { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
