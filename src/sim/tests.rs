//! Runs the simulation with fixed seeds, with fresh seeds as time allows, and with each mutation.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::knowledge::{Knowledge, OldBinary};
use crate::sim::world::refuses_data;
use crate::sim::{Counts, Mutation, Trial, Weather, Work};
use crate::units::Minor;

/// The number of seeds that always run.
const FIXED: u64 = 250;

/// Regression seeds, each of which once found a bug in an upgrade.
#[rustfmt::skip]
const REMEMBERED: [u64; 51] = [
    548, 933, 968, 1564, 2459, 2854, 3404, 4155, 4322, 5962, 8045, 8068, 8743, 10_133, 10_557, 18_071, 19_539,
    58_877, 74_273, 79_559, 86_555, 87_804, 108_004, 163_012, 164_725, 169_320, 196_930, 205_753, 215_876,
    231_538, 242_423, 244_219, 270_812, 302_284, 317_929, 419_094, 460_598, 499_666, 508_995, 530_278, 565_976,
    597_116, 599_126, 630_068, 663_194, 800_885, 922_149, 1_795_300_354_000_209, 1_796_064_082_000_596,
    1_796_064_115_000_860, 1_796_108_319_008_937,
];

/// Regression seeds for multi-version upgrades.
const REMEMBERED_CLIMBS: [u64; 3] = [43_514, 44_709, 58_261];

/// The number of seeds that always run for rollbacks, restores and downgrades.
const FIXED_BACK: u64 = 120;

/// Regression seeds for rollbacks and restores.
#[rustfmt::skip]
const REMEMBERED_ROLLBACKS: [u64; 16] = [
    0, 65, 177, 2378, 2718, 3634, 7069, 11_106, 12_140, 20_055, 21_375, 5_000_526, 5_053_380, 5_059_797, 7_018_012,
    1_796_064_113_000_196,
];
#[rustfmt::skip]
const REMEMBERED_RESTORES: [u64; 10] = [
    22, 60, 5_008_745, 5_013_893, 5_014_202, 5_024_572, 5_027_750, 7_019_881, 7_021_126, 7_023_519,
];

/// Regression seeds for downgrades.
#[rustfmt::skip]
const REMEMBERED_DESCENTS: [u64; 13] = [
    283, 546, 17_199, 5_000_631, 5_001_363, 5_001_837, 5_003_850, 6_011_945, 6_040_245, 7_020_496, 91_002_093,
    1_796_064_101_000_060, 1_796_064_103_000_216,
];

/// The number of seeds that are run once for each instruction of their first controller.
const CRASHED: usize = 3;

/// How long fresh seeds run, unless `QUORATE_SIM_SECONDS` is set.
const FRESH: Duration = Duration::from_secs(5);

/// A mutation counts as undetected after this many seeds.
const MOST_SEEDS: u64 = 4_000;

/// A seed that detects each mutation that early seeds miss. If it stops working, all seeds are tried.
const FOUND_LATE: [(&str, u64); 10] = [
    ("no-quorum-gate", 30),
    ("no-health-gate", 30),
    ("put-back-swallowed", 48),
    ("settings-stay", 2_433),
    ("stop-at-once", 822),
    ("old-looks", 31),
    ("put-back-too-late", 2_459),
    ("points-without-catch-up", 73),
    ("no-joining-note", 45),
    ("stop-while-down", 359),
];

/// Also checks that the seeds exercise completed rungs, rolled-back members, controller deaths and refusals.
#[test]
fn fixed_seeds_keep_every_promise() {
    let mut total = [0; 5];
    for seed in (0..FIXED).chain(REMEMBERED) {
        let counts = keeps_promises_of(Work::Upgrade, seed);
        let each = [counts.completed, counts.deaths, counts.put_back, counts.refused, counts.points_put_back];
        total.iter_mut().zip(each).for_each(|(sum, one)| *sum += one);
    }
    assert!(total.iter().all(|sum| *sum > 2), "completed, deaths, rolled back, refused, points: {total:?}");
}

/// The same invariants hold for every rung of a multi-version upgrade.
#[test]
fn climbs_keep_every_promise() {
    let mut rungs = 0;
    for seed in (0..FIXED).chain(REMEMBERED_CLIMBS) {
        rungs += keeps_promises_of(Work::Climb, seed).rungs;
    }
    assert!(u64::from(rungs) > FIXED / 2, "only {rungs} rungs in {FIXED} multi-version upgrades");
}

/// Rolls back interrupted and completed upgrades, member by member or to the rollback points.
#[test]
fn rollbacks_keep_every_promise() {
    let seeds = (0..FIXED_BACK).chain(REMEMBERED_ROLLBACKS);
    let replaced: u32 = seeds.map(|seed| keeps_promises_of(Work::Rollback, seed).replaced).sum();
    assert!(u64::from(replaced) > FIXED_BACK / 10, "only {replaced} rollbacks to rollback points");
}

/// Restores whole clusters from a backup.
#[test]
fn restores_keep_every_promise() {
    let seeds = (0..FIXED_BACK).chain(REMEMBERED_RESTORES);
    let replaced: u32 = seeds.map(|seed| keeps_promises_of(Work::Restore, seed).replaced).sum();
    assert!(u64::from(replaced) > FIXED_BACK / 2, "only {replaced} restores");
}

/// Downgrades by one or two minor versions, including resumed and reversed downgrades.
#[test]
fn descents_keep_every_promise() {
    let seeds = (0..FIXED_BACK).chain(REMEMBERED_DESCENTS);
    let mut total = [0; 3];
    for seed in seeds {
        let counts = keeps_promises_of(Work::Descent, seed);
        let each = [counts.completed, counts.swapped_back, counts.deaths];
        total.iter_mut().zip(each).for_each(|(sum, one)| *sum += one);
    }
    assert!(total.iter().all(|sum| u64::from(*sum) > FIXED_BACK / 3), "completed, downgraded, deaths: {total:?}");
}

/// Runs a seed and returns its counts. Panics with the history if an invariant is violated.
#[track_caller]
fn keeps_promises_of(work: Work, seed: u64) -> Counts {
    let trial = Trial { work, ..Trial::new(seed) };
    let report = trial.run();
    if let Some(broken) = report.broken {
        let story = Trial { history: true, ..trial }.run().history.join("\n");
        let broken = format!("{work:?}, seed {seed}, violates {}: {}", broken.promise, broken.what);
        panic!("{broken}\n\n{story}\n\n{broken}");
    }
    report.counts
}

/// A failure prints its seed, which reproduces it with `--seed`.
#[test]
fn fresh_seeds_keep_every_promise() {
    let asked = std::env::var("QUORATE_SIM_SECONDS").ok().and_then(|text| text.parse().ok());
    let span = asked.map_or(FRESH, Duration::from_secs);
    let begun = Instant::now();
    let first = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs()) * 1_000_000;
    let mut tried = 0;
    while begun.elapsed() < span {
        keeps_promises_of(Work::Upgrade, first + tried);
        if tried.is_multiple_of(4) {
            keeps_promises_of(Work::Rollback, first + tried);
            keeps_promises_of(Work::Restore, first + tried);
            keeps_promises_of(Work::Descent, first + tried);
        }
        tried += 1;
    }
    println!("{tried} fresh seeds starting at {first}");
}

/// Kills the controller once at each of its instructions, with no other faults. The next `apply` must finish.
#[test]
fn a_controller_may_die_at_every_instruction() {
    dies_at_every_instruction(Work::Upgrade, CRASHED, |counts| counts.completed > 0);
}

/// The same for both kinds of rollback, member by member and to the rollback points. The next `rollback` must finish.
#[test]
fn a_controller_may_die_at_every_instruction_of_a_rollback() {
    dies_at_every_instruction(Work::Rollback, 1, |counts| counts.swapped_back > 1);
    dies_at_every_instruction(Work::Rollback, 1, |counts| counts.replaced > 0);
}

#[test]
fn a_controller_may_die_at_every_instruction_of_a_restore() {
    dies_at_every_instruction(Work::Restore, 1, |counts| counts.replaced > 0);
}

#[test]
fn a_controller_may_die_at_every_instruction_of_a_way_down() {
    dies_at_every_instruction(Work::Descent, 1, |counts| counts.swapped_back > 2);
}

fn dies_at_every_instruction(work: Work, seeds: usize, is_wanted: impl Fn(&Counts) -> bool) {
    let calm = |seed| Trial { weather: Weather::Calm, work, ..Trial::new(seed) };
    let wanted = (0..FIXED).filter(|&seed| is_wanted(&calm(seed).run().counts));
    for seed in wanted.take(seeds) {
        let at = |instruction| Trial { dies_at: Some(instruction), ..calm(seed) };
        let mut instruction = 0;
        loop {
            let report = at(instruction).run();
            if let Some(broken) = report.broken {
                let story = Trial { history: true, ..at(instruction) }.run().history.join("\n");
                let broken = format!("{work:?}, seed {seed}, death at instruction {instruction}: {}", broken.what);
                panic!("{broken}\n\n{story}\n\n{broken}");
            }
            if report.counts.deaths == 0 {
                break;
            }
            instruction += 1;
        }
        assert!(instruction > 20, "seed {seed} has only {instruction} instructions");
    }
}

#[test]
fn a_seed_tells_the_same_story_each_time() {
    for seed in 0..20 {
        let story = || Trial { history: true, ..Trial::new(seed) }.run().history;
        assert_eq!(story(), story());
    }
}

/// A simulation that cannot detect a violation would prove nothing.
#[test]
fn every_mutation_is_found() {
    for mutation in Mutation::ALL {
        // One of the mutation's own invariants must be violated, whatever else it breaks.
        let is_found = |seed: &u64| {
            let trial = Trial { mutation: Some(*mutation), work: mutation.work(), ..Trial::new(*seed) };
            trial.run().broken.is_some_and(|broken| mutation.found_by().contains(&broken.promise))
        };
        let found_before = FOUND_LATE.iter().filter(|(name, _)| *name == mutation.name()).map(|(_, seed)| *seed);
        let found = found_before.chain(0..MOST_SEEDS).find(is_found);
        // Run with --nocapture to regenerate [`FOUND_LATE`] when the meaning of the seeds has changed.
        println!("(\"{}\", {}),", mutation.name(), found.unwrap_or(MOST_SEEDS));
        assert!(
            found.is_some(),
            "not detected in {MOST_SEEDS} seeds: {}, which should violate {:?}",
            mutation.what(),
            mutation.found_by()
        );
    }
}

/// The model's startup check matches the knowledge, which `knowledge::tests::guards` tests against real binaries.
#[test]
fn an_older_binary_starts_in_the_model_where_a_real_one_does() {
    let knowledge = Knowledge::embedded().unwrap();
    for rung in knowledge.rungs() {
        let refuses = matches!(rung.rollback.old_binary, OldBinary::Refuses { .. });
        let storage = (rung.to >= Minor::new(3, 6)).then_some(rung.to);
        assert_eq!(
            refuses_data(rung.from, rung.to, Some(rung.to), storage),
            refuses,
            "{} after {}",
            rung.from,
            rung.to
        );
    }
}

#[test]
#[ignore]
fn zz_explore() {
    let var = |n: &str| std::env::var(n).unwrap_or_default();
    let works =
        [("u", Work::Upgrade), ("c", Work::Climb), ("b", Work::Rollback), ("r", Work::Restore), ("d", Work::Descent)];
    let mutation = Mutation::ALL.iter().copied().find(|m| m.name() == var("M"));
    let (from, n): (u64, u64) = (var("F").parse().unwrap_or(0), var("N").parse().unwrap_or(1));
    for (l, work) in works.into_iter().filter(|(l, _)| var("W").contains(l)) {
        let begun = Instant::now();
        for seed in from..from + n {
            let report = Trial { work, mutation, history: n == 1, ..Trial::new(seed) }.run();
            report.history.iter().for_each(|line| println!("{line}"));
            if let Some(b) = report.broken {
                println!("{l} {seed} {}: {:.260}", b.promise, b.what);
            }
        }
        println!("{l}: {:.0}/s", n as f64 / begun.elapsed().as_secs_f64());
    }
}
