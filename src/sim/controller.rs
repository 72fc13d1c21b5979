//! The simulated controller. It observes, plans and executes with the production planner and driver. It can crash
//! before or after any instruction, which loses its state but not the effects of its actions.

use std::collections::BTreeMap;

use super::sleep::{Absence, Sleep};
use crate::facts::inventory::Inventory;
use crate::journal::Ending;
use crate::plan::Held;
use crate::plan::base::basis;
use crate::plan::commands::restore::Begin;
use crate::plan::commands::rollback::RollbackMethod;
use crate::plan::model::{Action, ClusterOp, Kind, Plan, Refusal};
use crate::plan::preconditions::data_swap;
use crate::sim::backups::Saved;
use crate::sim::commands::Decision;
use crate::sim::invariants::CurrentRun;
use crate::sim::mutation::Mutation;
use crate::sim::past_runs::PastRuns;
use crate::sim::recoveries::Recovery;
use crate::sim::render::Renderer;
use crate::sim::scenario::Scenario;
use crate::sim::world::World;
use crate::units::MemberName;

/// Why a controller stopped.
#[derive(Debug, Clone, Copy)]
pub enum Halt {
    /// It was killed.
    Died,
    /// An invariant was violated, which ends the seed.
    Broken,
}

/// A command that the user runs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Command {
    #[default]
    Apply,
    Rollback(RollbackMethod),
    Restore(Begin),
    Recover,
}

/// The outcome of one command.
#[derive(Debug)]
pub enum Applied {
    NothingToDo,
    /// The rollback options were listed and nothing was changed. `points` is whether all members have rollback points.
    Choices {
        points: bool,
    },
    Refused(Vec<Refusal>),
    /// The saved plan is stale.
    Stale,
    /// Another controller holds the lock.
    Locked,
    Ended(Ending),
}

/// Counts of what a trial exercised.
#[derive(Debug, Clone, Copy, Default)]
pub struct Counts {
    pub applies: u32,
    pub deaths: u32,
    /// Suspensions that have outlasted the locks, and those after which another run had held them.
    pub sleeps: u32,
    pub overtaken: u32,
    pub effects: u32,
    pub entries: u32,
    pub faults: u32,
    pub put_back: u32,
    /// Alarms that were disarmed as part of a member's rollback.
    pub disarmed: u32,
    /// Trials that have ended with a manual change reverted.
    pub reverted: u32,
    pub completed: u32,
    /// Runs that completed their rung.
    pub rungs: u32,
    pub refused: u32,
    pub points_put_back: u32,
    /// Members that were moved to an older binary one at a time.
    pub swapped_back: u32,
    /// Times the data of a whole cluster was replaced.
    pub replaced: u32,
    /// Changes of the member list that etcd proposed.
    pub list_changes: u32,
    /// Copies of a data directory that took long, as that of a large database does.
    pub long_copies: u32,
}

pub struct Sim {
    pub world: World,
    pub scenario: Scenario,
    pub renderer: Renderer,
    pub mutation: Option<Mutation>,
    /// The controller crashes after this many instructions.
    pub fuse: Option<u32>,
    /// The controller is suspended there instead.
    pub sleep: Option<Sleep>,
    /// Whether `apply` reverts manual changes.
    pub reverts: bool,
    /// Set if the trial checks the reports of aborts.
    pub abort_claims: Option<super::aborts::Claims>,
    pub(super) absence: Absence,
    pub counts: Counts,
    /// The outcome of the last command, if the trial ended with it.
    pub last: Option<Applied>,
    pub(super) past: PastRuns,
    pub(super) recovery: Recovery,
    /// The backed-up state, if the trial uses a backup.
    pub(super) saved: Option<Saved>,
    /// The clusters that were assembled from the backup on the controller, by run.
    pub(super) packed: BTreeMap<String, u32>,
    pub(super) assembled: u32,
    /// The latest run, if it was paused.
    pub(super) held: Option<Held>,
    /// The newest run has not succeeded.
    pub(super) cut_off: bool,
    pub(super) locked: bool,
    pub(super) nested: bool,
}

impl Sim {
    pub fn new(scenario: Scenario, mut world: World, mutation: Option<Mutation>) -> Self {
        world.learners_respond_early = mutation == Some(Mutation::PromotesEarly);
        world.shows_join_options = mutation == Some(Mutation::JoinOptionsSeen);
        world.mutation = mutation;
        Self {
            world,
            scenario,
            renderer: Renderer::default(),
            mutation,
            fuse: None,
            sleep: None,
            reverts: false,
            abort_claims: None,
            absence: Absence::default(),
            counts: Counts::default(),
            last: None,
            past: PastRuns::default(),
            recovery: Recovery::default(),
            saved: None,
            packed: BTreeMap::new(),
            assembled: 0,
            held: None,
            cut_off: false,
            locked: false,
            nested: false,
        }
    }

    pub fn mutated(&self, mutation: Mutation) -> bool {
        self.mutation == Some(mutation)
    }

    /// One instruction. Between any two, the controller may crash, be suspended, or race with another controller.
    pub fn instruction(&mut self) -> Result<(), Halt> {
        self.world.instructions += 1;
        self.world.inject_due_faults();
        if self.world.invariants.broken.is_some() {
            return Err(Halt::Broken);
        }
        if !self.nested {
            if self.fuse == Some(0) && self.sleep.is_some() {
                self.fuse = None;
                self.fall_asleep()?;
            }
            if let Some(fuse) = &mut self.fuse {
                if *fuse == 0 {
                    self.world.log(|_| "the controller crashes".to_owned());
                    return Err(Halt::Died);
                }
                *fuse -= 1;
            }
            if std::mem::take(&mut self.world.second_controller) {
                self.second_controller()?;
            }
        }
        Ok(())
    }

    /// Suspends the controller, like a closed laptop, if that fault is due.
    pub(super) fn suspend(&mut self) {
        let span = std::mem::take(&mut self.world.suspended_for);
        if span > 0 {
            self.world.log(|_| format!("the controller is suspended for {} s", span / 1000));
            self.absence.note_suspension(span);
            let awake_run = self.world.awake_run.take();
            self.world.advance(span);
            self.world.awake_run = awake_run;
        }
    }

    /// Another user runs `apply` while this controller is running.
    fn second_controller(&mut self) -> Result<(), Halt> {
        self.nested = true;
        let applied = self.apply();
        self.nested = false;
        match applied {
            Ok(_) | Err(Halt::Died) => Ok(()),
            Err(Halt::Broken) => Err(Halt::Broken),
        }
    }

    /// `quorate apply`.
    pub fn apply(&mut self) -> Result<Applied, Halt> {
        self.run_command(Command::Apply)
    }

    /// Runs one command, from taking the lock to its outcome.
    pub(super) fn run_command(&mut self, command: Command) -> Result<Applied, Halt> {
        if self.locked && !self.mutated(Mutation::LockIgnored) {
            self.world.log(|_| "refused: another controller holds the lock".to_owned());
            return Ok(Applied::Locked);
        }
        // The lock is tied to the controller's connections, so it is released however the controller exits.
        let before = std::mem::replace(&mut self.locked, true);
        self.world.invariants.controllers += 1;
        if self.world.invariants.controllers > 1 {
            self.world.violate("one-controller", "two controllers are running".to_owned());
        }
        if !self.nested {
            self.absence.begin_command();
        }
        if !before {
            self.expire_earlier_timers();
        }
        let applied = self.run_rungs(command);
        self.world.invariants.controllers -= 1;
        self.locked = before;
        self.counts.applies += 1;
        if self.world.invariants.broken.is_some() { Err(Halt::Broken) } else { applied }
    }

    /// Runs the rungs in order, as `apply` does.
    fn run_rungs(&mut self, command: Command) -> Result<Applied, Halt> {
        let mut replace = self.scenario.replace.clone();
        loop {
            let (applied, more) = self.run_rung(command, &mut replace)?;
            if !more
                || (self.absence.is_overtaken && !self.nested)
                || !matches!(applied, Applied::Ended(Ending::Succeeded))
            {
                return Ok(applied);
            }
        }
    }

    /// Also returns whether another stage was forecast after this one, and leaves in `replace` what that has to replace.
    fn run_rung(&mut self, command: Command, replace: &mut Vec<MemberName>) -> Result<(Applied, bool), Halt> {
        self.instruction()?;
        let span = self.world.rng.between(200, 1500);
        self.world.advance(span);
        let holds = command == Command::Apply && self.scenario.cluster.rollout.hold_before.is_some();
        let mut hand = CurrentRun {
            command,
            // A recovery backs up what the survivor has.
            revision: if command == Command::Recover { 0 } else { self.world.acknowledged.1 },
            instruction: self.world.instructions,
            pauses: holds && self.held.is_none(),
            listed: self.world.listed(),
            ..CurrentRun::default()
        };
        self.world.invariants.replaced_since_plan = Default::default();
        let mut inventory = self.renderer.inventory(&self.world, &self.scenario.cluster);
        if let Some(mutation) = self.mutation {
            mutation.change_inventory(&mut inventory, command, &self.world.releases);
        }
        let mut plan = match self.decide(command, replace, &mut inventory) {
            Decision::Plan(plan) => *plan,
            Decision::Nothing => {
                self.check_nothing_to_do(command);
                return Ok((Applied::NothingToDo, false));
            }
            Decision::Choices { points } => {
                self.world
                    .log(|_| "the cluster version has advanced, so the user must choose how to roll back".to_owned());
                return Ok((Applied::Choices { points }, false));
            }
            Decision::Refused(refusals) => {
                let rules: Vec<_> =
                    refusals.iter().map(|refusal| format!("{} ({})", refusal.rule, refusal.observed)).collect();
                self.world.log(|_| format!("no plan: {}", rules.join(", ")));
                self.check_refusals(&refusals);
                return Ok((Applied::Refused(refusals), false));
            }
        };
        self.check_survivor(&plan);
        if command != Command::Restore(Begin::Anew) {
            self.check_replacement_exclusive(&plan);
        }
        if let Some(mutation) = self.mutation {
            mutation.change(&mut plan);
            self.step_over(mutation, &mut plan);
        }
        self.world.log(|_| format!("a plan of {} steps", plan.steps().count()));
        // Only an upgrade plan can be saved, but any plan may wait for the user's approval.
        let waits = if self.scenario.saves_plans {
            self.let_time_pass(600);
            command == Command::Apply
        } else {
            let asks = self.world.rng.percent(20);
            if asks {
                self.let_time_pass(300);
            }
            asks
        };
        if waits {
            inventory = self.renderer.inventory(&self.world, &self.scenario.cluster);
            if !matches!(plan.kind, Kind::Membership | Kind::Recover) {
                self.drop_absent(&mut inventory);
            }
            let differs = data_swap::differs(&plan, &inventory).is_some();
            if differs || !basis::differences(&plan.basis, &basis::from_inventory(&inventory)).is_empty() {
                self.world.log(|_| "the plan is stale".to_owned());
                return Ok((Applied::Stale, false));
            }
        }
        hand.instruction = hand.instruction.min(self.world.instructions);
        if self.absence.is_overtaken && !self.nested {
            self.world.log(|_| "refused: another run has held the lock".to_owned());
            return Ok((Applied::Locked, false));
        }
        let outer_run = self.world.awake_run;
        let ending = self.execute(&plan, &inventory, hand);
        self.world.awake_run = outer_run;
        let ending = ending?;
        self.counts.rungs += u32::from(ending == Ending::Succeeded);
        *replace = plan.replaces_later().to_vec();
        Ok((Applied::Ended(ending), !plan.later.is_empty() || plan.precedes_refusal))
    }

    /// Only a membership change involves the members that are declared absent.
    pub(super) fn drop_absent(&self, inventory: &mut Inventory) {
        inventory.members.retain(|view| self.scenario.cluster.absent.iter().all(|absent| absent.name != view.name));
    }

    /// Members move to the declared version only after this.
    fn step_over(&self, mutation: Mutation, plan: &mut Plan) {
        let next = self.world.releases.get(self.world.declared + 1);
        let Some(next) = next else { return };
        if mutation != Mutation::StepsOver {
            return;
        }
        plan.releases.push(self.scenario.pins[self.world.declared + 1].clone());
        for step in plan.rungs.iter_mut().flat_map(|rung| &mut rung.steps) {
            match &mut step.action {
                Action::Member(action) => {
                    action.to = next.version.clone();
                    action.binary.new_sha256 = next.digest;
                }
                Action::Cluster(ClusterOp::Stage { version, .. }) => *version = next.version.clone(),
                _ => {}
            }
        }
    }

    pub(super) fn let_time_pass(&mut self, max_ticks: u64) {
        let span = self.world.rng.between(0, max_ticks) * 100;
        self.world.advance(span);
    }
}
