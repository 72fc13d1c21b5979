//! A deterministic simulation of hosts and a cluster. It runs in virtual time, with faults and crashes drawn from a
//! seed. Only tests use it.
//!
//! The input is a seed. The output is a report of what was exercised and of the first invariant that was violated, if
//! any. The same seed always gives the same result.
//!
//! The planner, engine, driver and effects are the production code. The model implements the interfaces below them:
//! runtime, host, etcd, backups, journal and clock.
//!
//! It never touches a file, a clock or the network, and prints nothing.

mod aborts;
mod backups;
mod bridge;
mod choices;
mod cluster;
mod commands;
mod controller;
mod data_swap_invariants;
mod downgrades;
mod etcd;
mod faults;
mod history;
mod host;
mod invariants;
mod joining;
mod journal;
mod member;
mod member_list;
mod membership;
mod membership_invariants;
mod moves;
mod mutation;
mod outcome_invariants;
mod past_runs;
mod points;
mod raft;
mod recoveries;
mod recovery_invariants;
mod render;
mod replacement_files;
mod restores;
mod reverts;
mod rng;
mod rollbacks;
mod runtime;
mod scenario;
mod settings;
mod sleep;
mod timer;
mod truth;
mod world;

#[cfg(test)]
mod tests;

pub use controller::{Applied, Counts};
pub use invariants::Violation;
pub use mutation::Mutation;
pub use scenario::Weather;
pub use sleep::{Meanwhile, Sleep};

use serde::{Deserialize, Serialize};

use crate::journal::Ending;
use crate::plan::commands::restore::Begin;
use crate::plan::model::Refusal;
use crate::sim::aborts::Claims;
use crate::sim::choices::{Choice, Choices, StoredScenario};
use crate::sim::controller::{Command, Halt, Sim};
use crate::sim::member::Behavior;
use crate::sim::past_runs::PastRuns;
use crate::sim::world::{ReleaseNo, TICK};
use crate::units::Version;

/// The maximum number of `apply` attempts per rung after all faults are over.
const MAX_ATTEMPTS: usize = 8;

/// The operation that a trial simulates. The same seed gives a different history for each.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Work {
    #[default]
    Upgrade,
    /// An upgrade across several minor versions.
    Climb,
    /// A rollback of an interrupted or completed upgrade.
    Rollback,
    /// A restore of the whole cluster from a backup.
    Restore,
    /// A downgrade by one or two minor versions, using etcd's downgrade API.
    Descent,
    /// New members on empty hosts. This and the next two may come with another change, or with an upgrade.
    Add,
    /// The removal of members that are healthy, stopped, without data, or on a host that is gone.
    Remove,
    /// The replacement of such members, in place or on another host.
    Replace,
    /// The recovery of a cluster that has lost its quorum.
    Recover,
    /// Other peer URLs for some or all members.
    Move,
}

/// The parameters of one simulation.
#[derive(Debug, Clone, Copy)]
pub struct Trial {
    pub seed: u64,
    /// The choices of a stored scenario, which replace those of the seed.
    pub choices: Option<&'static Choices>,
    pub weather: Weather,
    pub mutation: Option<Mutation>,
    /// Whether to record the history, which is slower.
    pub history: bool,
    /// Kills the first controller at this instruction, overriding the seed.
    pub dies_at: Option<u32>,
    /// Suspends the first controller instead.
    pub sleep: Option<Sleep>,
    pub work: Work,
    /// Whether to check the report of an abort at each journal entry, which is slower.
    pub checks_aborts: bool,
    /// Whether the first new release makes every member that runs it raise NOSPACE, until the faults are over.
    pub raises_no_space: bool,
    /// Whether a unit was disabled by hand, and the spec lets `apply` revert that.
    pub reverts: bool,
}

/// The result of a trial.
#[derive(Debug, Clone)]
pub struct Report {
    pub counts: Counts,
    pub broken: Option<Violation>,
    /// The timestamped events. Empty unless the trial requested them.
    pub history: Vec<String>,
    /// The rules of the last refusal, if the upgrade path itself was refused.
    #[cfg_attr(not(feature = "sim"), expect(dead_code, reason = "only the `simulate` program reports it"))]
    pub refused: Vec<String>,
    #[cfg_attr(not(test), expect(dead_code, reason = "only the tests read it"))]
    pub abort_claims: Claims,
    pub choices: Choices,
}

impl Trial {
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            choices: None,
            weather: Weather::Rough,
            mutation: None,
            history: false,
            dies_at: None,
            sleep: None,
            work: Work::Upgrade,
            checks_aborts: false,
            raises_no_space: false,
            reverts: false,
        }
    }

    /// Returns a trial that may detect the mutation.
    pub fn with_mutation(mutation: Mutation, seed: u64) -> Self {
        const INSTRUCTIONS: u64 = 200;
        let trial = Self { mutation: Some(mutation), work: mutation.work(), ..Self::new(seed) };
        let Some(meanwhile) = Meanwhile::revealing(mutation) else { return trial };
        let sleep = Sleep { at: u32::try_from(seed % INSTRUCTIONS).unwrap_or_default(), meanwhile };
        Self { seed: seed / INSTRUCTIONS, weather: Weather::Calm, sleep: Some(sleep), ..trial }
    }

    pub fn run(self) -> Report {
        let (mut scenario, world) = scenario::draw(&self);
        if self.dies_at.is_some() || self.raises_no_space {
            scenario.crash_points = vec![self.dies_at];
        }
        if let Some(sleep) = self.sleep {
            scenario.crash_points = vec![Some(sleep.at)];
        }
        let mut sim = Sim::new(scenario, world, self.mutation);
        sim.sleep = self.sleep;
        if self.raises_no_space {
            let bad = sim.scenario.targets.first().map(|release| (*release, Behavior::RaisesNoSpace));
            sim.world.members.iter_mut().for_each(|member| member.bad = bad);
        }
        if self.reverts {
            sim.disable_a_unit();
        }
        sim.abort_claims = self.checks_aborts.then(Claims::new);
        let versions: Vec<&Version> = sim.world.releases.iter().map(|release| &release.version).collect();
        let header = format!(
            "seed {}: {} members, {versions:?}, {:?}, rollback points {:?}",
            self.seed,
            sim.world.members.len(),
            sim.scenario.cluster.rollout,
            sim.scenario.cluster.rollback_points.enabled
        );
        sim.world.log(|_| header);
        let refused = match self.work {
            Work::Upgrade | Work::Climb => sim.run_upgrade(),
            Work::Rollback => {
                sim.past = PastRuns::kept();
                sim.run_rollback()
            }
            Work::Restore => sim.run_restore(),
            Work::Descent => sim.run_downgrade(),
            Work::Add | Work::Remove | Work::Replace => sim.run_membership(),
            Work::Move => sim.run_moves(),
            Work::Recover => sim.run_recovery(),
        };
        sim.counts.faults = sim.world.injected;
        Report {
            counts: sim.counts,
            broken: sim.world.invariants.broken.clone(),
            history: sim.world.history.lines().to_vec(),
            refused,
            abort_claims: sim.abort_claims.unwrap_or_default(),
            choices: sim.world.rng.choices.made,
        }
    }

    /// Returns the line for `regressions.jsonl` that repeats this trial.
    pub fn to_stored(self) -> String {
        let Self { work, weather, seed, checks_aborts, .. } = self;
        let stored =
            StoredScenario { work, weather, seed, checks_aborts, history_has: None, choices: self.run().choices };
        serde_json::json!(stored).to_string()
    }
}

impl Sim {
    /// Runs a whole upgrade trial. Returns the rules that refused the upgrade path, if any.
    fn run_upgrade(&mut self) -> Vec<String> {
        for target in self.scenario.targets.clone() {
            self.declare(target);
            self.run_with_faults(Command::Apply);
            self.world.heal();
            self.fuse = None;
            match self.apply_until_done() {
                Ok(true) => self.counts.completed += 1,
                Ok(false) | Err(Halt::Died) => {}
                Err(Halt::Broken) => return Vec::new(),
            }
            if let Some(Applied::Refused(refusals)) = &self.last {
                self.counts.refused += 1;
                return refusals.iter().map(|refusal| refusal.rule.to_string()).collect();
            }
        }
        if self.world.rng.chance(Choice::GoesOnAfterwards, 30) {
            self.restore_points();
        }
        Vec::new()
    }

    fn declare(&mut self, target: ReleaseNo) {
        self.world.declared = target;
        self.world.installing = target;
        self.scenario.cluster.version = self.world.releases[target].version.clone();
    }

    /// Runs controllers while faults are injected. Each one dies at its chosen instruction or ends normally.
    fn run_with_faults(&mut self, command: Command) {
        for fuse in std::mem::take(&mut self.scenario.crash_points) {
            self.fuse = fuse;
            match self.run_command(command) {
                Err(Halt::Died) => {
                    self.counts.deaths += 1;
                    self.stay_away();
                }
                Err(Halt::Broken) => return,
                Ok(_) => {}
            }
            let pause = self.world.rng.between(1, 200) * TICK;
            self.world.advance(pause);
        }
    }

    /// Repeats `apply` after the faults are over, until it finishes. Returns false if the upgrade path itself is
    /// refused.
    fn apply_until_done(&mut self) -> Result<bool, Halt> {
        self.last = None;
        let rungs = ((self.world.releases.len() - 1) / self.scenario.targets.len()).max(1);
        let tries = MAX_ATTEMPTS * rungs;
        for attempt in 0..tries {
            // A member that was down for a long time needs time to catch up.
            self.world.advance(if attempt < 3 { 100 } else { 900 } * TICK);
            let applied = self.apply()?;
            match &applied {
                Applied::NothingToDo => {
                    self.check_units_enabled();
                    return Ok(true);
                }
                Applied::Refused(refusals)
                    if refusals.iter().any(|refusal| self.is_permanent_refusal(refusal.rule.as_str())) =>
                {
                    self.last = Some(applied);
                    return Ok(false);
                }
                Applied::Refused(refusals) => {
                    let refusals = refusals.clone();
                    if self.world.changes_members {
                        self.follow_membership_hints(&refusals);
                    } else {
                        self.follow_hints(&refusals);
                    }
                }
                Applied::Ended(Ending::Failed { todo, .. }) => {
                    // The user acts only on a hint that names a stopped member.
                    let mut stopped = self.world.members.iter().filter(|member| member.process.is_none());
                    if stopped.any(|member| todo.iter().any(|hint| hint.contains(member.name.as_str()))) {
                        self.install_compatible_binaries();
                    }
                }
                Applied::Stale | Applied::Locked | Applied::Ended(_) | Applied::Choices { .. } => {}
            }
        }
        self.world.violate("finishes", format!("the work is not done after {tries} applies"));
        Err(Halt::Broken)
    }

    /// Follows a failed run's hint for a member whose binary cannot read its data. Installs the older binary if the
    /// cluster version allows that, or the newer one during a downgrade.
    fn install_compatible_binaries(&mut self) {
        for no in self.world.present().collect::<Vec<_>>() {
            let member = &self.world.members[no];
            if member.process.is_some() {
                continue;
            }
            let Some(release) = member.binary else { continue };
            let minor = self.world.releases[release].version.minor();
            if !self.world.cannot_read_log(no, minor) && self.world.could_run(no, release) {
                continue;
            }
            let reads = |other: &ReleaseNo| {
                let minor = self.world.releases[*other].version.minor();
                self.world.could_run(no, *other) && !self.world.cannot_read_log(no, minor)
            };
            if let Some(other) = (0..self.world.releases.len()).find(reads) {
                self.world.members[no].binary = Some(other);
                self.world.start(no);
            }
        }
    }

    /// Follows the hints of a refusal, as an operator would.
    fn follow_hints(&mut self, refusals: &[Refusal]) {
        for refusal in refusals {
            match refusal.rule.as_str() {
                "one-leader" | "cluster-answers" | "members-healthy" => {
                    for no in 0..self.world.members.len() {
                        self.world.start(no);
                    }
                }
                "old-binary-kept" => self.world.members.iter_mut().for_each(|member| member.put_in_store(0)),
                "replacement-under-way" => {
                    // The next attempt observes the result.
                    let _result = match self.saved {
                        Some(_) => self.run_command(Command::Restore(Begin::GoOn)),
                        None => self.roll_back(),
                    };
                }
                "binary-on-disk" => {
                    let releases = &self.world.releases;
                    for member in &mut self.world.members {
                        let minor = member.data.applied().cluster_version;
                        let of_minor = releases.iter().rposition(|release| release.version.minor() == minor);
                        let would_start = |no: &usize| releases[*no].version.minor() >= minor;
                        let is_on_path = |no: &usize| *no <= of_minor.unwrap_or(*no) + 1 && would_start(no);
                        member.binary = member.runs().or(member.binary.filter(is_on_path)).or(of_minor);
                    }
                }
                _ => {}
            }
        }
    }
}
