//! Runs the simulation with stored scenarios, with fixed seeds, with a crash at each instruction, and with each mutation.

use std::ops::Range;
use std::sync::LazyLock;

use super::{Meanwhile, Sleep};
use crate::knowledge::{Knowledge, OldBinary};
use crate::sim::choices::{Choice, StoredScenario};
use crate::sim::world::refuses_data;
use crate::sim::{Counts, Mutation, Report, Trial, Weather, Work};
use crate::units::Minor;

/// The scenarios that have found a fault. A failed trial prints its line for that file.
static REGRESSIONS: LazyLock<Vec<StoredScenario>> = LazyLock::new(|| {
    let text = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/src/sim/regressions.jsonl")).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
});

/// The seeds of each kind of work that the default suite runs, and those that the full suite adds.
const FIRST_SEEDS: Range<u64> = 0..20;
const FURTHER_SEEDS: Range<u64> = 20..150;

const MEMBERSHIP: [Work; 5] = [Work::Add, Work::Remove, Work::Replace, Work::Recover, Work::Move];

fn all_work() -> impl Iterator<Item = Work> {
    [Work::Upgrade, Work::Climb, Work::Rollback, Work::Restore, Work::Descent].into_iter().chain(MEMBERSHIP)
}

/// The number of upgrades that are run once for each instruction of their first controller.
const CRASH_SEEDS: usize = 3;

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

/// Runs a trial. Panics with the history if an invariant is violated.
#[track_caller]
fn run_checked(trial: Trial) -> Report {
    let report = trial.run();
    if let Some(broken) = &report.broken {
        let history = Trial { history: true, ..trial }.run().history.join("\n");
        let broken = format!("{trial:?} violates {}: {}", broken.promise, broken.what);
        panic!("{history}\n\n{broken}\n\nfor regressions.jsonl:\n{}", trial.to_stored());
    }
    report
}

fn stored_trial(stored: &'static StoredScenario) -> Trial {
    let StoredScenario { work, weather, seed, checks_aborts, .. } = *stored;
    Trial { work, weather, checks_aborts, choices: Some(&stored.choices), ..Trial::new(seed) }
}

#[test]
fn stored_scenarios_keep_every_invariant() {
    assert!(!REGRESSIONS.is_empty());
    for stored in REGRESSIONS.iter() {
        let report = run_checked(Trial { history: stored.history_has.is_some(), ..stored_trial(stored) });
        if let Some(event) = &stored.history_has {
            assert!(report.history.iter().any(|line| line.contains(event)), "{stored:?} no longer has `{event}`");
        }
    }
}

/// Another seed stands for a generator that has changed.
#[test]
fn a_stored_scenario_does_not_depend_on_the_generator() {
    let stored = &REGRESSIONS[0];
    let drawn = Trial { seed: stored.seed + 1, choices: None, ..stored_trial(stored) }.run().choices;
    let replayed = Trial { seed: stored.seed + 1, ..stored_trial(stored) }.run().choices;
    assert_ne!(drawn[&Choice::Faults], stored.choices[&Choice::Faults]);
    for choice in [Choice::Members, Choice::Releases, Choice::Policy, Choice::Faults, Choice::CrashPoints] {
        assert_eq!(replayed[&choice], stored.choices[&choice], "{choice:?}");
    }
}

/// Runs these seeds, and returns what each has exercised.
fn run_seeds(work: Work, seeds: Range<u64>) -> Vec<Counts> {
    let counts: Vec<Counts> = seeds.map(|seed| run_checked(Trial { work, ..Trial::new(seed) }).counts).collect();
    assert!(counts.iter().any(|counts| counts.completed > 0), "no seed completes {work:?}");
    assert!(counts.iter().any(|counts| counts.deaths > 0), "no controller of {work:?} dies");
    counts
}

#[test]
fn the_first_seeds_keep_every_invariant() {
    for work in all_work() {
        run_seeds(work, FIRST_SEEDS);
    }
}

#[test]
#[ignore = "full suite"]
fn further_seeds_keep_every_invariant() {
    for work in all_work() {
        let is_exercised = |counts: &Counts| match work {
            Work::Upgrade => counts.put_back > 0,
            Work::Climb => counts.rungs > 1,
            Work::Rollback | Work::Restore => counts.replaced > 0,
            Work::Descent => counts.swapped_back > 0,
            Work::Add | Work::Remove | Work::Replace | Work::Recover | Work::Move => counts.list_changes > 0,
        };
        assert!(run_seeds(work, FURTHER_SEEDS).iter().any(is_exercised), "no seed exercises {work:?}");
    }
}

#[test]
#[ignore = "nightly suite"]
fn new_seeds_keep_every_invariant() {
    const SEEDS: u64 = 1_000;
    let night = std::env::var("QUORATE_TEST_SEED").map_or(0, |seed| seed.parse::<u64>().unwrap());
    let first = FURTHER_SEEDS.end + night * SEEDS;
    for work in all_work() {
        run_seeds(work, first..first + SEEDS);
    }
}

/// Kills the controller once at each of its instructions, with no other faults. The next `apply` must finish.
#[test]
#[ignore = "full suite"]
fn a_controller_may_die_at_every_instruction() {
    dies_at_every_instruction(Work::Upgrade, CRASH_SEEDS, |counts| counts.completed > 0);
}

/// The rollback restores writes, and a controller may die at any instruction of it.
#[test]
#[ignore = "full suite"]
fn a_member_whose_change_raises_an_alarm_is_rolled_back_and_the_alarm_is_disarmed() {
    const SEEDS: u64 = 40;
    let trial = |seed| Trial { weather: Weather::Calm, raises_no_space: true, ..Trial::new(seed) };
    let counts_of = |trial: Trial| run_checked(trial).counts;
    let disarming: Vec<u64> = (0..SEEDS).filter(|seed| counts_of(trial(*seed)).disarmed > 0).collect();
    assert!(disarming.len() > 10, "only these seeds disarm the alarm: {disarming:?}");
    let at = |instruction| counts_of(Trial { dies_at: Some(instruction), ..trial(disarming[0]) });
    let deaths = (0..).map(at).take_while(|counts| counts.deaths > 0).count();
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
#[ignore = "full suite"]
fn a_controller_may_die_at_every_instruction_of_a_rollback() {
    dies_at_every_instruction(Work::Rollback, 1, |counts| counts.swapped_back > 1);
    dies_at_every_instruction(Work::Rollback, 1, |counts| counts.replaced > 0);
}

#[test]
#[ignore = "full suite"]
fn a_controller_may_die_at_every_instruction_of_a_restore() {
    dies_at_every_instruction(Work::Restore, 1, |counts| counts.replaced > 0);
}

#[test]
#[ignore = "nightly suite"]
fn a_controller_may_die_at_every_instruction_of_a_downgrade() {
    dies_at_every_instruction(Work::Descent, 1, |counts| counts.swapped_back > 2);
}

/// The next run of the same command must finish, without a refusal or any help.
#[test]
#[ignore = "nightly suite"]
fn a_controller_may_die_at_every_instruction_of_a_membership_change() {
    for work in MEMBERSHIP {
        dies_at_every_instruction(work, 12, |counts| counts.list_changes > 0);
    }
    // One replacement removes, retires, adds, starts and promotes a member.
    dies_at_every_instruction(Work::Replace, 1, |counts| counts.list_changes == 3);
    dies_at_every_instruction(Work::Move, 1, |counts| counts.list_changes == 3);
}

fn dies_at_every_instruction(work: Work, seeds: usize, is_wanted: impl Fn(&Counts) -> bool) {
    let calm = |seed| Trial { weather: Weather::Calm, work, ..Trial::new(seed) };
    let wanted = (0..MAX_SEEDS).filter(|&seed| is_wanted(&calm(seed).run().counts));
    let wanted: Vec<u64> = wanted.take(seeds).collect();
    assert!(!wanted.is_empty(), "no seed of {work:?} makes the wanted changes");
    for seed in wanted {
        let at = |instruction| Trial { dies_at: Some(instruction), ..calm(seed) };
        for instruction in 0.. {
            if run_checked(at(instruction)).counts.deaths == 0 {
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
    let trial = (0..MAX_SEEDS).map(calm).find(|trial| is_wanted(&trial.run().counts)).expect("a seed has that run");
    instructions.map(move |at| Trial { sleep: Some(Sleep { at, meanwhile }), ..trial })
}

#[test]
#[ignore = "nightly suite"]
fn a_controller_may_be_suspended_at_every_instruction() {
    let mut failures = Vec::new();
    for run in SLEEPING_RUNS {
        for meanwhile in Meanwhile::ALL {
            let mut sleeps = 0;
            for trial in sleeping_trials(run, meanwhile, 0..) {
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
#[ignore = "full suite"]
fn every_mutation_is_found() {
    let wanted = std::env::var("QUORATE_SIM_MUTATION").unwrap_or_default();
    for mutation in Mutation::ALL.iter().filter(|mutation| mutation.name().contains(&wanted)) {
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
#[ignore = "full suite"]
fn the_report_of_an_abort_is_true_of_every_member() {
    for work in all_work() {
        let mut claims = std::collections::BTreeSet::new();
        for (seed, weather) in FIRST_SEEDS.flat_map(|seed| [(seed, Weather::Calm), (seed, Weather::Rough)]) {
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
