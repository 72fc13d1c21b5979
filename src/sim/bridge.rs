//! Runs the production driver against the model, in virtual time.
//!
//! The driver is one future. It is polled until it waits, and the world then advances to its earliest timer. A controller crash
//! drops the future wherever it is.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::path::PathBuf;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant, SystemTime};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::clock::{Clock, Task, TaskHandle, millis};
use crate::execute::driver::{RunRecords, drive};
use crate::execute::interfaces::availability::Quiet;
use crate::execute::interfaces::environment::{Environment, MemberHandle};
use crate::execute::world::{facts_of, site};
use crate::facts::inventory::Inventory;
use crate::journal::{Ending, Entry};
use crate::plan::model::{Action, Kind, MemberAction, Operation, Plan, ReleasePin, Step};
use crate::runtime::Site;
use crate::sim::aborts::AbortCheck;
use crate::sim::backups::SimBackups;
use crate::sim::controller::{Halt, Sim};
use crate::sim::invariants::CurrentRun;
use crate::sim::journal::{SimJournal, SimProbe};
use crate::sim::mutation::Mutation;
use crate::sim::render::{ARCH, BINARY, DATA_DIR, number_of};
use crate::sim::replacement_files::run_id;
use crate::sim::truth::Truth;
use crate::sim::world::{MAX_MEMBERS, MemberNo, TICK, World};
use crate::spec::model::Member;
use crate::testing::KNOWLEDGE;
use crate::units::Sha256;

/// A run that takes longer than this many virtual milliseconds is stuck.
const MAX_RUN_TIME: u64 = 6 * 3_600_000;

/// The simulator's view of the run in progress.
pub struct ActiveRun<'a> {
    pub sim: &'a mut Sim,
    pub plan: &'a Plan,
    pub number: u32,
    /// The hosts that the run is connected to.
    pub hosts: Vec<MemberNo>,
    pub hand: CurrentRun,
    pub journal: Vec<Entry>,
    /// The effect whose intent is journaled and whose outcome is not.
    pub effect: Option<(&'a Step, Operation<'a>)>,
    /// The state of the model at the driver's last observation.
    pub observed: Truth,
    pub notes: EffectNotes,
    pub aborts: AbortCheck,
    /// The hosts on which the controller believes that its restart timer is armed, and those that have refused a command since.
    pub fenced: [bool; MAX_MEMBERS],
    pub fenced_off: [bool; MAX_MEMBERS],
    /// Set once the controller has crashed or an invariant has failed. No call returns after that.
    pub halt: Option<Halt>,
    stop: watch::Sender<Option<String>>,
    next_timer: Option<u64>,
    /// Time that the controller's clocks have missed.
    missed: u64,
}

/// What has happened during the current effect.
#[derive(Default)]
pub struct EffectNotes {
    pub stopped: Vec<MemberNo>,
    /// The last observation of a rollback showed no leader, so the cluster version was unknown.
    pub saw_no_leader: bool,
    pub cancel_was_dropped: bool,
}

impl<'a> ActiveRun<'a> {
    /// A point at which the controller may crash. Returns whether it is still alive.
    pub fn instruction(&mut self) -> bool {
        if self.halt.is_none() {
            let before = self.sim.world.now;
            self.halt = self.sim.instruction().err();
            if self.is_blind_to_sleep() {
                self.missed += self.sim.world.now - before;
            }
            self.deliver_stop();
        }
        self.halt.is_none()
    }

    /// Whether the fault that ends a run early is a client stall. In the other runs it is Ctrl-C.
    pub fn stops_by_stall(&self) -> bool {
        !self.number.is_multiple_of(2)
    }

    fn deliver_stop(&self) {
        if self.sim.world.stop_requested && !self.stops_by_stall() && self.stop.borrow().is_none() {
            self.stop.send_replace(Some("SIGINT".to_owned()));
        }
    }

    /// Suspends the controller if that fault is due, unless an effect is running.
    pub fn maybe_suspend(&mut self) {
        if self.effect.is_none() {
            let before = self.sim.world.now;
            self.sim.suspend();
            if self.sim.mutated(Mutation::OldLooks) {
                self.missed += self.sim.world.now - before;
            }
        }
    }

    pub fn effect(&self) -> Option<Operation<'a>> {
        self.effect.map(|(_, effect)| effect)
    }

    pub fn is_rolling_back(&self) -> bool {
        matches!(self.effect(), Some(Operation::RollBack(_)))
    }

    pub fn member_action(&self) -> Option<&'a MemberAction> {
        let step: &'a Step = self.effect.as_ref()?.0;
        match &step.action {
            Action::Member(action) => Some(action),
            _ => None,
        }
    }

    /// Advances the world to the driver's next timer.
    fn advance(&mut self, deadline: u64) {
        let world = &mut self.sim.world;
        match self.next_timer.take().filter(|at| *at <= deadline) {
            Some(at) => world.advance(at.saturating_sub(world.now)),
            None => world.violate("run-ends", "the run is stuck".to_owned()),
        }
        if world.invariants.broken.is_some() {
            self.halt = Some(Halt::Broken);
        }
        self.deliver_stop();
    }
}

/// Gives the simulator's implementations of the interfaces access to the run.
pub struct Bridge<'a> {
    run: Mutex<ActiveRun<'a>>,
    /// Only differences from it are used, so it does not affect the result.
    epoch: Instant,
}

/// One simulated member. It implements the runtime, host and etcd interfaces.
#[derive(Clone, Copy)]
pub struct SimMember<'a> {
    pub bridge: &'a Bridge<'a>,
    pub no: MemberNo,
    pub label: &'a str,
    /// The simulated runtime behaves like systemd. Otherwise it behaves like a plain process.
    pub is_supervised: bool,
}

impl<'a> Bridge<'a> {
    pub fn with<T>(&self, act: impl FnOnce(&mut ActiveRun<'a>) -> T) -> T {
        act(&mut self.run.lock())
    }

    pub fn world<T>(&self, act: impl FnOnce(&mut World) -> T) -> T {
        self.with(|run| act(&mut run.sim.world))
    }

    /// Never returns if the controller crashes here.
    pub async fn instruction(&self) {
        if !self.with(ActiveRun::instruction) {
            std::future::pending::<()>().await;
        }
    }

    /// Waits for this many virtual milliseconds.
    pub async fn pass(&self, duration: u64) {
        let due = self.world(|world| world.now) + duration;
        poll_fn(|context| {
            self.with(|run| {
                if run.halt.is_none() && run.sim.world.now >= due {
                    return Poll::Ready(());
                }
                run.next_timer = Some(run.next_timer.map_or(due, |at| at.min(due)));
                // A large `join_all` polls only the futures that were woken.
                context.waker().wake_by_ref();
                Poll::Pending
            })
        })
        .await;
    }

    /// Waits for a random time in this range of milliseconds.
    pub async fn pass_between(&self, min: u64, max: u64) {
        self.pass(self.world(|world| world.rng.between(min, max))).await;
    }

    /// Checks `condition` every tick, for at most `timeout` milliseconds. Returns whether it became true.
    pub async fn wait_until(&self, timeout: u64, condition: impl Fn(&World) -> bool) -> bool {
        let end = self.world(|world| world.now) + timeout;
        loop {
            let (is_met, now) = self.world(|world| (condition(world), world.now));
            if is_met || now >= end {
                return is_met;
            }
            self.pass(TICK.min(end - now)).await;
        }
    }

    fn elapsed(&self) -> Duration {
        Duration::from_millis(self.with(|run| run.sim.world.now - run.missed))
    }

    /// Needs no waker, because every poll of the driver polls all of its timers again.
    fn block_on<T>(&self, future: impl Future<Output = T>) -> Result<T, Halt> {
        let mut future = Box::pin(future);
        let deadline = self.world(|world| world.now) + MAX_RUN_TIME;
        loop {
            let polled = future.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            let halt = self.with(|run| {
                if polled.is_pending() && run.halt.is_none() {
                    run.advance(deadline);
                }
                run.halt
            });
            match (halt, polled) {
                (Some(halt), _) => return Err(halt),
                (None, Poll::Ready(output)) => return Ok(output),
                (None, Poll::Pending) => {}
            }
        }
    }
}

impl Clock for Bridge<'_> {
    fn now(&self) -> Instant {
        self.epoch + self.elapsed()
    }

    fn wall(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + self.elapsed()
    }

    fn suspensions(&self) -> u32 {
        self.with(|run| if run.is_blind_to_sleep() { 0 } else { run.sim.absence.suspensions })
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'_, ()> {
        Box::pin(self.pass(millis(duration)))
    }

    /// The only background work is flushing disks, which has no effect on the model. It runs when it is awaited.
    fn spawn(&self, task: Task) -> TaskHandle {
        Box::pin(async { Ok(task.await) })
    }
}

impl Sim {
    /// Executes a plan with the production driver. `inventory` is the observation that the run starts from.
    pub(super) fn execute(&mut self, plan: &Plan, inventory: &Inventory, hand: CurrentRun) -> Result<Ending, Halt> {
        let number = self.past.start_run(plan);
        self.world.awake_run = Some(number);
        self.world.has_lost_locks = false;
        self.held = None;
        self.cut_off = true;
        self.world.invariants.excused = [false; MAX_MEMBERS];
        self.world.invariants.killed_by_fault = [false; MAX_MEMBERS];

        let id = run_id(number);
        let cluster = self.scenario.cluster.clone();
        let is_supervised = self.scenario.is_supervised;
        let release_dir = |pin: &ReleasePin| ((pin.version.clone(), pin.arch.clone()), PathBuf::new());
        let release_dirs: BTreeMap<_, _> = plan.releases.iter().map(release_dir).collect();
        let leaves = |member: &&Member| plan.removes(&member.name) && facts_of(inventory, &member.name).is_some();
        let stays = |member: &&Member| {
            plan.kind != Kind::Recover || inventory.member(&member.name).is_some_and(|view| view.host.known().is_some())
        };
        let connected: Vec<&Member> =
            cluster.members.iter().filter(stays).chain(cluster.absent.iter().filter(leaves)).collect();
        let hosts: Vec<MemberNo> = connected.iter().filter_map(|member| number_of(&self.world, &member.name)).collect();
        let mut sites = Vec::new();
        for member in &connected {
            // The scenario declares only valid paths.
            let declared = site(&cluster, &member.name, None).expect("a simulated member has a site");
            sites.push(Site { binary: BINARY.to_owned(), data_dir: DATA_DIR.to_owned(), ..declared });
        }
        let (stop, stop_signal) = watch::channel(None);
        let run = ActiveRun {
            observed: self.world.truth(),
            sim: self,
            plan,
            number,
            hosts: hosts.clone(),
            hand,
            journal: Vec::new(),
            effect: None,
            aborts: AbortCheck::default(),
            notes: EffectNotes::default(),
            fenced: [false; MAX_MEMBERS],
            fenced_off: [false; MAX_MEMBERS],
            halt: None,
            stop,
            next_timer: None,
            missed: 0,
        };
        let bridge = Bridge { run: Mutex::new(run), epoch: Instant::now() };
        let simulated: Vec<SimMember<'_>> = (hosts.into_iter().zip(&connected))
            .map(|(no, member)| SimMember { bridge: &bridge, no, label: member.name.as_str(), is_supervised })
            .collect();
        let mut members = BTreeMap::new();
        for ((declared, member), site) in connected.iter().zip(&simulated).zip(&sites) {
            let handle = MemberHandle {
                runtime: Box::new(*member),
                host: member,
                client: member,
                arch: ARCH,
                site,
                facts: facts_of(inventory, &declared.name),
                user: None,
                quiet: Quiet::default(),
            };
            members.insert(declared.name.clone(), handle);
        }
        let backups = SimBackups::new(&bridge);
        let environment = Environment {
            moving: Default::default(),
            host_work: None,
            certificates: None,
            key_writes: None,
            cluster: &cluster,
            knowledge: &KNOWLEDGE,
            members,
            release_dirs: &release_dirs,
            clock: &bridge,
            observer: &bridge,
            backups: &backups,
            older_data: &backups,
        };
        let started = Entry::RunStarted {
            run: id.clone(),
            cluster: plan.cluster.to_string(),
            plan: Sha256([0; 32]),
            who: "sim".to_owned(),
            controller: "sim".to_owned(),
            pid: 1,
            accepted: Vec::new(),
        };
        let mut journal = SimJournal(&bridge);
        let mut probe = SimProbe(&bridge);
        let records = RunRecords { id: &id, started, journal: &mut journal, watcher: &mut probe, events: &|_| () };
        bridge.block_on(drive(plan, &environment, records, stop_signal))?.map_err(|error| {
            bridge.world(|world| world.violate("run-ends", format!("the driver gave up: {error}")));
            Halt::Broken
        })
    }
}
