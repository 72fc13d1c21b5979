//! Times the planner on an unrealistically large cluster. `tests/bench/planner.sh` runs this.

use std::time::Instant;

use super::builders::*;

const ITERATIONS: usize = 21;

/// Returns a value from `/proc/self/status`, in kB.
fn memory(name: &str) -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let row = status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).unwrap();
    row.trim().trim_end_matches(" kB").parse().unwrap()
}

#[test]
#[ignore = "a benchmark, run by tests/bench/planner.sh"]
fn three_rungs() {
    let members = std::env::var("QUORATE_MEMBERS").unwrap().parse().unwrap();
    let situation = with_members("3.4.23", members).to("3.7.5").by(&["3.5.37", "3.6.18"]);
    let mut durations = Vec::new();
    let before = memory("VmRSS");
    // Reset the peak memory counter.
    std::fs::write("/proc/self/clear_refs", "5").unwrap();
    let mut steps = 0;
    for _ in 0..ITERATIONS {
        let started = Instant::now();
        let plan = situation.plan().unwrap();
        durations.push(started.elapsed());
        steps = plan.rungs.iter().map(|rung| rung.steps.len()).sum();
        assert!(steps >= members, "{steps} steps");
    }
    durations.sort();
    println!(
        "{members} members, 3.4.23 -> 3.7.5, {steps} steps in the first rung: {:.1} ms (median of {ITERATIONS}; {:.1} to \
         {:.1}), {:.1} MB above the baseline",
        durations[ITERATIONS / 2].as_secs_f64() * 1e3,
        durations[0].as_secs_f64() * 1e3,
        durations[ITERATIONS - 1].as_secs_f64() * 1e3,
        memory("VmHWM").saturating_sub(before) as f64 / 1024.0,
    );
}
