//! Runs the simulation with fixed seeds, with fresh seeds as time allows, and with each mutation.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use super::{Meanwhile, Sleep};
use crate::knowledge::{Knowledge, OldBinary};
use crate::sim::world::refuses_data;
use crate::sim::{Counts, Mutation, Trial, Weather, Work};
use crate::units::Minor;

/// The number of seeds that always run.
const FIXED_SEEDS: u64 = 250;

/// Regression seeds, each of which once found a bug in an upgrade.
#[rustfmt::skip]
const REGRESSION_SEEDS: [u64; 51] = [
    548, 933, 968, 1564, 2459, 2854, 3404, 4155, 4322, 5962, 8045, 8068, 8743, 10_133, 10_557, 18_071, 19_539,
    58_877, 74_273, 79_559, 86_555, 87_804, 108_004, 163_012, 164_725, 169_320, 196_930, 205_753, 215_876,
    231_538, 242_423, 244_219, 270_812, 302_284, 317_929, 419_094, 460_598, 499_666, 508_995, 530_278, 565_976,
    597_116, 599_126, 630_068, 663_194, 800_885, 922_149, 1_795_300_354_000_209, 1_796_064_082_000_596,
    1_796_064_115_000_860, 1_796_108_319_008_937,
];

/// Regression seeds for multi-version upgrades.
const MULTI_VERSION_REGRESSIONS: [u64; 3] = [43_514, 44_709, 58_261];

/// The number of seeds that always run for rollbacks, restores and downgrades.
const FIXED_RECOVERY_SEEDS: u64 = 120;

/// Regression seeds for rollbacks and restores.
#[rustfmt::skip]
const ROLLBACK_REGRESSIONS: [u64; 16] = [
    0, 65, 177, 2378, 2718, 3634, 7069, 11_106, 12_140, 20_055, 21_375, 5_000_526, 5_053_380, 5_059_797, 7_018_012,
    1_796_064_113_000_196,
];
#[rustfmt::skip]
const RESTORE_REGRESSIONS: [u64; 10] = [
    22, 60, 5_008_745, 5_013_893, 5_014_202, 5_024_572, 5_027_750, 7_019_881, 7_021_126, 7_023_519,
];

/// Regression seeds for downgrades.
#[rustfmt::skip]
const DOWNGRADE_REGRESSIONS: [u64; 13] = [
    283, 546, 17_199, 5_000_631, 5_001_363, 5_001_837, 5_003_850, 6_011_945, 6_040_245, 7_020_496, 91_002_093,
    1_796_064_101_000_060, 1_796_064_103_000_216,
];

const MEMBERSHIP: [Work; 5] = [Work::Add, Work::Remove, Work::Replace, Work::Recover, Work::Move];

/// Regression seeds for membership changes.
#[rustfmt::skip]
const MEMBERSHIP_REGRESSIONS: [(Work, u64); 15] = [
    (Work::Move, 396), (Work::Add, 1989), (Work::Add, 5542), (Work::Remove, 328), (Work::Remove, 3542),
    (Work::Replace, 4022), (Work::Replace, 4127), (Work::Replace, 4496), (Work::Replace, 4588), (Work::Replace, 4961),
    (Work::Replace, 5561), (Work::Recover, 111), (Work::Recover, 5467), (Work::Recover, 5509), (Work::Recover, 7503),
];

/// How far the tests go, which `tests/run` sets.
#[derive(Clone, Copy)]
enum Suite {
    Default,
    Full,
    Exhaustive,
}

impl Suite {
    fn current() -> Self {
        let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        if is_set("QUORATE_TEST_EXHAUSTIVE") {
            Self::Exhaustive
        } else if is_set("QUORATE_TEST_FULL") {
            Self::Full
        } else {
            Self::Default
        }
    }

    /// The number of seeds for each kind of membership change.
    fn membership_seeds(self) -> u64 {
        match self {
            Self::Default => 20,
            Self::Full => 100,
            Self::Exhaustive => 1_000,
        }
    }

    /// Returns the positions that this suite tries: all, or by default every `step`th from one that the seed chooses.
    fn sample(self, step: u32) -> impl Iterator<Item = u32> {
        let step = match self {
            Self::Default => step,
            Self::Full | Self::Exhaustive => 1,
        };
        let seed = std::env::var("QUORATE_TEST_SEED").map_or(0, |seed| seed.parse::<u32>().unwrap());
        (seed % step..).step_by(step as usize)
    }

    /// The number of seeds of each kind of membership change that crash at every instruction.
    fn crash_seeds(self) -> Option<usize> {
        match self {
            Self::Default => None,
            Self::Full => Some(1),
            Self::Exhaustive => Some(12),
        }
    }
}

/// The number of seeds that are run once for each instruction of their first controller.
const CRASH_SEEDS: usize = 3;

/// How long fresh seeds run, unless `QUORATE_SIM_SECONDS` is set.
const FRESH_SEED_TIME: Duration = Duration::from_secs(5);

/// A mutation counts as undetected after this many seeds.
const MAX_SEEDS: u64 = 4_000;

/// A seed that detects each mutation that early seeds miss. If it stops working, all seeds are tried.
const FOUND_LATE: [(&str, u64); 19] = [
    ("no-quorum-gate", 513),
    ("no-health-gate", 27),
    ("put-back-swallowed", 162),
    ("settings-stay", 2_521),
    ("stop-at-once", 229),
    ("old-looks", 164),
    ("lock-ignored", 45),
    ("put-back-too-late", 742),
    ("timer-ignores-scripts", 30),
    ("timer-undoes-half", 95),
    ("timer-after-halt", 764),
    ("no-fence", 30),
    ("link-ignored", 71),
    ("stop-while-down", 371),
    ("removes-without-quorum", 101),
    ("stop-all-halfway", 135),
    ("join-options-seen", 170),
    ("sleep-unnoticed", 70),
    ("wakes-unobserving", 91),
];

/// Also checks that the seeds exercise completed rungs, rolled-back members, controller deaths and refusals.
#[test]
fn fixed_seeds_keep_every_invariant() {
    let mut total = [0; 5];
    for seed in (0..FIXED_SEEDS).chain(REGRESSION_SEEDS) {
        let counts = run_seed(Work::Upgrade, seed);
        let each = [counts.completed, counts.deaths, counts.put_back, counts.refused, counts.points_put_back];
        total.iter_mut().zip(each).for_each(|(sum, one)| *sum += one);
    }
    assert!(total.iter().all(|sum| *sum > 2), "completed, deaths, rolled back, refused, points: {total:?}");
}

/// The same invariants hold for every rung of a multi-version upgrade.
#[test]
fn multi_version_upgrades_keep_every_invariant() {
    let mut rungs = 0;
    for seed in (0..FIXED_SEEDS).chain(MULTI_VERSION_REGRESSIONS) {
        rungs += run_seed(Work::Climb, seed).rungs;
    }
    assert!(u64::from(rungs) > FIXED_SEEDS / 2, "only {rungs} rungs in {FIXED_SEEDS} multi-version upgrades");
}

/// Rolls back interrupted and completed upgrades, member by member or to the rollback points.
#[test]
fn rollbacks_keep_every_invariant() {
    let seeds = (0..FIXED_RECOVERY_SEEDS).chain(ROLLBACK_REGRESSIONS);
    let replaced: u32 = seeds.map(|seed| run_seed(Work::Rollback, seed).replaced).sum();
    assert!(u64::from(replaced) > FIXED_RECOVERY_SEEDS / 10, "only {replaced} rollbacks to rollback points");
}

/// Restores whole clusters from a backup.
#[test]
fn restores_keep_every_invariant() {
    let seeds = (0..FIXED_RECOVERY_SEEDS).chain(RESTORE_REGRESSIONS);
    let replaced: u32 = seeds.map(|seed| run_seed(Work::Restore, seed).replaced).sum();
    assert!(u64::from(replaced) > FIXED_RECOVERY_SEEDS / 2, "only {replaced} restores");
}

/// Downgrades by one or two minor versions, including resumed and reversed downgrades.
#[test]
fn downgrades_keep_every_invariant() {
    let seeds = (0..FIXED_RECOVERY_SEEDS).chain(DOWNGRADE_REGRESSIONS);
    let mut total = [0; 3];
    for seed in seeds {
        let counts = run_seed(Work::Descent, seed);
        let each = [counts.completed, counts.swapped_back, counts.deaths];
        total.iter_mut().zip(each).for_each(|(sum, one)| *sum += one);
    }
    assert!(
        total.iter().all(|sum| u64::from(*sum) > FIXED_RECOVERY_SEEDS / 3),
        "completed, downgraded, deaths: {total:?}"
    );
}

/// Adds, removes and replaces members, and recovers from a lost quorum.
#[test]
fn membership_changes_keep_every_invariant() {
    let seeds = Suite::current().membership_seeds();
    for work in MEMBERSHIP {
        let mut changes = 0;
        let mut deaths = 0;
        for counts in (0..seeds).map(|seed| run_seed(work, seed)) {
            changes += u64::from(counts.list_changes);
            deaths += u64::from(counts.deaths);
        }
        assert!(changes > seeds && deaths > seeds / 4, "{work:?}: {changes} changes, {deaths} deaths");
    }
    for (work, seed) in MEMBERSHIP_REGRESSIONS {
        run_seed(work, seed);
    }
}

/// Runs a seed and returns its counts. Panics with the history if an invariant is violated.
#[track_caller]
fn run_seed(work: Work, seed: u64) -> Counts {
    let trial = Trial { work, ..Trial::new(seed) };
    let report = trial.run();
    if let Some(broken) = report.broken {
        let history = Trial { history: true, ..trial }.run().history.join("\n");
        let broken = format!("{work:?}, seed {seed}, violates {}: {}", broken.promise, broken.what);
        panic!("{broken}\n\n{history}\n\n{broken}");
    }
    report.counts
}

/// A failure prints its seed, which reproduces it with `--seed`.
#[test]
fn fresh_seeds_keep_every_invariant() {
    let requested = std::env::var("QUORATE_SIM_SECONDS").ok().and_then(|text| text.parse().ok());
    let budget = requested.map_or(FRESH_SEED_TIME, Duration::from_secs);
    let started = Instant::now();
    let first = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs()) * 1_000_000;
    let mut tried = 0;
    while started.elapsed() < budget {
        run_seed(Work::Upgrade, first + tried);
        if tried.is_multiple_of(4) {
            run_seed(Work::Rollback, first + tried);
            run_seed(Work::Restore, first + tried);
            run_seed(Work::Descent, first + tried);
        }
        tried += 1;
    }
    println!("{tried} fresh seeds starting at {first}");
}

/// Kills the controller once at each of its instructions, with no other faults. The next `apply` must finish.
#[test]
fn a_controller_may_die_at_every_instruction() {
    dies_at_every_instruction(Work::Upgrade, CRASH_SEEDS, |counts| counts.completed > 0);
}

/// The rollback restores writes, and a controller may die at any instruction of it.
#[test]
fn a_member_whose_change_raises_an_alarm_is_rolled_back_and_the_alarm_is_disarmed() {
    const SEEDS: u64 = 40;
    let trial = |seed| Trial { weather: Weather::Calm, raises_no_space: true, ..Trial::new(seed) };
    let counts_of = |trial: Trial| {
        let report = trial.run();
        if let Some(broken) = report.broken {
            panic!("{}\n\n{trial:?}: {}", Trial { history: true, ..trial }.run().history.join("\n"), broken.what);
        }
        report.counts
    };
    let disarming: Vec<u64> = (0..SEEDS).filter(|seed| counts_of(trial(*seed)).disarmed > 0).collect();
    assert!(disarming.len() > 10, "only these seeds disarm the alarm: {disarming:?}");
    let at = |instruction| counts_of(Trial { dies_at: Some(instruction), ..trial(disarming[0]) });
    let deaths = Suite::current().sample(14).map(at).take_while(|counts| counts.deaths > 0).count();
    assert!(deaths > 1, "the controller died only {deaths} times");
}

#[test]
fn a_disabled_unit_is_enabled_whatever_interrupts_the_upgrade() {
    let mut reverted = 0;
    for (seed, weather) in (0..30).flat_map(|seed| [(seed, Weather::Calm), (seed, Weather::Rough)]) {
        let report = Trial { weather, reverts: true, ..Trial::new(seed) }.run();
        assert!(report.broken.is_none(), "{weather:?}, seed {seed}: {:?}", report.broken);
        reverted += report.counts.reverted;
    }
    assert!(reverted > 10, "only {reverted} trials have ended with every unit enabled");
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
fn a_controller_may_die_at_every_instruction_of_a_downgrade() {
    dies_at_every_instruction(Work::Descent, 1, |counts| counts.swapped_back > 2);
}

/// The next run of the same command must finish, without a refusal or any help.
#[test]
fn a_controller_may_die_at_every_instruction_of_a_membership_change() {
    if let Some(seeds) = Suite::current().crash_seeds() {
        for work in MEMBERSHIP {
            dies_at_every_instruction(work, seeds, |counts| counts.list_changes > 0);
        }
    }
    // One replacement removes, retires, adds, starts and promotes a member.
    dies_at_every_instruction(Work::Replace, 1, |counts| counts.list_changes == 3);
    dies_at_every_instruction(Work::Move, 1, |counts| counts.list_changes == 3);
}

fn dies_at_every_instruction(work: Work, seeds: usize, is_wanted: impl Fn(&Counts) -> bool) {
    let calm = |seed| Trial { weather: Weather::Calm, work, ..Trial::new(seed) };
    let wanted = (0..FIXED_SEEDS).filter(|&seed| is_wanted(&calm(seed).run().counts));
    let wanted: Vec<u64> = wanted.take(seeds).collect();
    assert!(!wanted.is_empty(), "no seed of {work:?} makes the wanted changes");
    for seed in wanted {
        let at = |instruction| Trial { dies_at: Some(instruction), ..calm(seed) };
        for instruction in Suite::current().sample(14) {
            let report = at(instruction).run();
            if let Some(broken) = report.broken {
                let history = Trial { history: true, ..at(instruction) }.run().history.join("\n");
                let broken = format!("{work:?}, seed {seed}, death at instruction {instruction}: {}", broken.what);
                panic!("{broken}\n\n{history}\n\n{broken}");
            }
            if report.counts.deaths == 0 {
                assert!(instruction > 20, "seed {seed} has at most {instruction} instructions");
                break;
            }
        }
    }
}

/// A kind of run, and how to recognize a seed that has one.
type SleepingRun = (Work, fn(&Counts) -> bool);

const SLEEPING_RUNS: [SleepingRun; 5] = [
    (Work::Upgrade, |counts| counts.completed > 0),
    (Work::Restore, |counts| counts.replaced > 0),
    (Work::Rollback, |counts| counts.replaced > 0),
    (Work::Replace, |counts| counts.list_changes == 3),
    (Work::Recover, |counts| counts.list_changes > 0),
];

/// Returns trials that suspend the controller at these instructions, with no other faults.
fn sleeping_trials(
    (work, is_wanted): SleepingRun,
    meanwhile: Meanwhile,
    instructions: impl Iterator<Item = u32>,
) -> impl Iterator<Item = Trial> {
    let calm = |seed| Trial { weather: Weather::Calm, work, ..Trial::new(seed) };
    let trial = (0..FIXED_SEEDS).map(calm).find(|trial| is_wanted(&trial.run().counts)).expect("a seed has that run");
    instructions.map(move |at| Trial { sleep: Some(Sleep { at, meanwhile }), ..trial })
}

#[test]
fn a_controller_may_be_suspended_at_every_instruction() {
    let mut failures = Vec::new();
    for run in SLEEPING_RUNS {
        for meanwhile in Meanwhile::ALL {
            let mut sleeps = 0;
            for trial in sleeping_trials(run, meanwhile, Suite::current().sample(14)) {
                let report = trial.run();
                if let Some(broken) = report.broken {
                    let history = Trial { history: true, ..trial }.run().history.join("\n");
                    println!("{trial:?}\n{history}\n");
                    failures.push(format!("{:?}, {:?}: {broken:?}", trial.work, trial.sleep));
                }
                if report.counts.sleeps == 0 {
                    break;
                }
                sleeps += 1;
            }
            assert!(sleeps > 2, "only {sleeps} suspensions of {:?} with {meanwhile:?}", run.0);
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_seed_gives_the_same_history_each_time() {
    for seed in 0..20 {
        let history = || Trial { history: true, ..Trial::new(seed) }.run().history;
        assert_eq!(history(), history());
    }
}

/// A simulation that cannot detect a violation would prove nothing.
#[test]
fn every_mutation_is_found() {
    let wanted = std::env::var("QUORATE_SIM_MUTATION").unwrap_or_default();
    let sample = Suite::current().sample(4).map_while(|index| Mutation::ALL.get(index as usize));

    for mutation in sample.filter(|mutation| mutation.name().contains(&wanted)) {
        // One of the mutation's own invariants must be violated, whatever else it breaks.
        let is_found = |seed: &u64| {
            let trial = Trial::with_mutation(*mutation, *seed);
            trial.run().broken.is_some_and(|broken| mutation.found_by().contains(&broken.promise))
        };
        let found_before = FOUND_LATE.iter().filter(|(name, _)| *name == mutation.name()).map(|(_, seed)| *seed);
        let found = found_before.chain(0..MAX_SEEDS).find(is_found);
        // Run with --nocapture to regenerate [`FOUND_LATE`] when the meaning of the seeds has changed.
        println!("(\"{}\", {}),", mutation.name(), found.unwrap_or(MAX_SEEDS));
        assert!(
            found.is_some(),
            "not detected in {MAX_SEEDS} seeds: {}, which should violate {:?}",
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

/// Each kind of run, with and without faults, is aborted at each of its journal entries.
#[test]
fn the_report_of_an_abort_is_true_of_every_member() {
    let others = [Work::Upgrade, Work::Climb, Work::Rollback, Work::Restore, Work::Descent];
    let seeds = if matches!(Suite::current(), Suite::Default) { 12 } else { 300 };
    for work in others.into_iter().chain(MEMBERSHIP) {
        let mut claims = std::collections::BTreeSet::new();
        for (seed, weather) in (0..seeds).flat_map(|seed| [(seed, Weather::Calm), (seed, Weather::Rough)]) {
            let report = Trial { work, weather, checks_aborts: true, ..Trial::new(seed) }.run();
            assert!(report.broken.is_none(), "{work:?}, {weather:?}, seed {seed}: {:?}", report.broken);
            claims.extend(report.abort_claims);
        }
        let changed = if work == Work::Add { "is up: its step is done" } else { "is down: it was stopped" };
        for expected in ["was not stopped by this run", changed] {
            assert!(claims.contains(expected), "no report of {work:?} says `{expected}`: {claims:?}");
        }
    }
}

#[test]
fn the_report_of_an_abort_is_true_of_a_member_that_has_started_without_the_run() {
    let report = Trial { weather: Weather::Rough, checks_aborts: true, ..Trial::new(259) }.run();
    assert!(report.broken.is_none(), "{:?}", report.broken);
}

/// The gates give up on a member that its restart timer or the run has started, and the next `apply` finishes.
#[test]
fn work_is_finished_after_a_long_copy_has_made_a_member_lag() {
    for (seed, failure) in [(74, "gates (Before) failed"), (219, "gates (After) failed")] {
        let report = Trial { work: Work::Add, weather: Weather::Calm, history: true, ..Trial::new(seed) }.run();
        assert!(report.broken.is_none(), "seed {seed}: {:?}", report.broken);
        assert!(report.history.iter().any(|line| line.contains(failure)), "seed {seed} no longer has `{failure}`");
        assert_eq!(report.counts.completed, 1);
    }
}
