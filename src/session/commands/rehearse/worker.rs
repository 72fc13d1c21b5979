//! The worker is this program, started again by the supervisor inside the clone's namespaces. It reads one job from standard
//! input, runs ordinary sessions on the clone, and writes its progress to standard output, as JSON lines.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Instant;

use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::check::Check;
use super::derive::Blueprint;
use crate::clock::millis;
use crate::erased::json;
use crate::erased::tasks::Runtime;
use crate::execute::event::Event;
use crate::journal::{Ending, Entry};
use crate::plan::commands::rollback::{RollbackMethod, RollbackRequest};
use crate::plan::model::{Action, ClusterOp, PhaseKind, Plan, RestoreChoices, StepId};
use crate::runtime::member_args;
use crate::sandbox::Access;
use crate::session::base::{LockFor, Session, SessionError};
use crate::session::change::Executor;
use crate::session::commands::restore::plan_restore_of_clone;
use crate::session::commands::rollback::{RollbackPlanned, plan_rollback};
use crate::session::commands::sources::RestoreOrigin;
use crate::session::observation::Observer;
use crate::session::planning::{Planned, Planner};
use crate::session::stored::Phase;
use crate::spec::model::{Cluster, Password, Toggle};
use crate::units::{ClusterId, MemberName, Version};

/// Set only for the supervisor, by keeper.sh, and for the worker, with the value [`WORKER_ROLE`].
pub(super) const WORKER_VARIABLE: &str = "QUORATE_REHEARSAL_WORKER";
pub(super) const WORKER_ROLE: &str = "worker";
/// The directory of the clone's own state.
pub(super) const STATE: &str = "state";
/// Ends a change that never converges. The longest upgrade path has about 15 rungs, each with up to three runs.
const MAX_RUNS: usize = 64;

#[derive(Serialize, Deserialize)]
pub(super) struct Job {
    pub dir: PathBuf,
    pub modules_dir: Option<PathBuf>,
    pub blueprint: Blueprint,
    pub password: Option<String>,
    /// A backup directory or a snapshot file.
    pub backup: String,
    pub check: Option<Check>,
    pub rollback: bool,
    /// All that the worker and the members may use, if a host has supplied their programs.
    pub confinement: Option<Access>,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Message {
    Ready,
    Started(PhaseKind),
    /// The following events are those of this plan.
    Running(Box<Plan>),
    Event(Box<Event>),
    Finished(Box<Phase>),
    Done {
        clone_id: Option<ClusterId>,
    },
}

/// What the worker sends to the supervisor.
#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    /// For the controller.
    Forward(Message),
    /// These members serve now.
    Serving(BTreeSet<MemberName>),
    /// The supervisor runs the user's check, and answers with a [`CheckResult`].
    Check(PhaseKind),
}

#[derive(Serialize, Deserialize)]
pub(super) struct CheckResult {
    pub failure: Option<String>,
    pub output: String,
}

/// Writes one line to the parent process.
pub(super) fn write_line(value: &impl Serialize) {
    // Plans of the clone hold no inline secrets, so they always serialize.
    let line = serde_json::to_string(value).unwrap_or_default();
    // If the controller is gone, the supervisor exits, and the kernel ends the clone.
    let _ = writeln!(std::io::stdout().lock(), "{line}");
}

/// Reads one line from the parent process. Returns `None` if that is gone.
pub(super) fn read_line<T: DeserializeOwned>() -> Option<T> {
    let mut line = String::new();
    std::io::stdin().read_line(&mut line).ok()?;
    json::from_str(&line).ok()
}

fn send(message: Message) {
    write_line(&Request::Forward(message));
}

fn forward(event: Event) {
    send(Message::Event(Box::new(event)));
}

/// The members outlive the worker.
pub(super) fn work() -> ExitCode {
    let (Some(job), Ok(runtime)) = (read_line(), Runtime::with_two_workers()) else { return ExitCode::FAILURE };
    let mut worker = Worker { job, clone_id: None, versions: BTreeMap::new() };
    // The failed phase has been reported.
    let _ = runtime.block_on(worker.rehearse());
    send(Message::Done { clone_id: worker.clone_id });
    ExitCode::SUCCESS
}

struct Worker {
    job: Job,
    clone_id: Option<ClusterId>,
    /// The serving members, as last observed.
    versions: BTreeMap<MemberName, Version>,
}

/// A phase failed, which ends the rehearsal.
struct Failed;

/// A phase in progress.
struct Running {
    phase: Phase,
    since: Instant,
}

impl Running {
    fn start(kind: PhaseKind) -> Self {
        send(Message::Started(kind));
        let phase = Phase {
            kind,
            versions: BTreeMap::new(),
            took_ms: 0,
            failure: None,
            skipped: None,
            output: String::new(),
            stall_ms: None,
            unexpected: Vec::new(),
        };
        Self { phase, since: Instant::now() }
    }
}

impl Worker {
    async fn rehearse(&mut self) -> Result<(), Failed> {
        let mut running = Running::start(PhaseKind::Restore);
        let restored = self.restore(&mut running.phase).await;
        self.finish(running, restored).await?;
        self.check(PhaseKind::CheckBefore).await?;

        let wants_pause = self.job.check.is_some() || self.job.rollback;
        let mut paused_for = BTreeSet::new();
        for run in 0..=MAX_RUNS {
            let planned = match self.plan().await {
                Ok((_, planned)) if planned.plan.is_empty() => {
                    planned.live.close().await;
                    if run == 0 {
                        return self.skip(PhaseKind::Apply, "the clone already matches the spec".to_owned()).await;
                    }
                    break;
                }
                planned => planned,
            };
            let mut running = Running::start(PhaseKind::Apply);
            let mut pause_after = None;
            let mut result = Ok(());
            match planned {
                Err(error) => result = Err(error),
                Ok(_) if run == MAX_RUNS => {
                    running.phase.failure = Some(format!("the clone still differs from the spec after {run} runs"));
                }
                Ok((session, planned)) => {
                    let others = version_steps(&planned.plan).len().saturating_sub(1);
                    if wants_pause && others > 0 && paused_for.insert(planned.plan.summary.to.clone()) {
                        pause_after = Some(others);
                    }
                    result = execute(&session, planned, pause_after, &mut running.phase).await;
                }
            }
            self.finish(running, result).await?;
            if pause_after.is_some() {
                self.check(PhaseKind::CheckMixed).await?;
                self.roll_back().await?;
            }
        }
        self.check(PhaseKind::CheckAfter).await?;
        if paused_for.is_empty() { self.roll_back().await } else { Ok(()) }
    }

    fn open(&self, cluster: &Cluster) -> Result<Session, SessionError> {
        let mut cluster = cluster.clone();
        if let Some((login, password)) = cluster.client.login.as_mut().zip(self.job.password.clone()) {
            login.password = Password::Inline(password);
        }
        let mut session = Session::private(cluster, &self.job.dir.join(STATE), self.job.modules_dir.as_deref())?;
        // The clone has the options of the live members, whether or not the spec declares them.
        session.drift.ignore.insert(crate::drift::Check::OptionsUnchanged.name().to_owned());
        Ok(session)
    }

    fn open_locked(&self, cluster: &Cluster) -> Result<Session, SessionError> {
        let mut session = self.open(cluster)?;
        session.lock("rehearse", LockFor::Run, |_| ())?;
        Ok(session)
    }

    async fn plan(&self) -> Result<(Session, Planned), SessionError> {
        let session = self.open_locked(&self.job.blueprint.after)?;
        let planned = Planner::new(Observer::new(&session)).plan_apply(&[], Vec::new(), &|_| {}).await?;
        Ok((session, planned))
    }

    async fn restore(&self, phase: &mut Phase) -> Result<(), SessionError> {
        let session = self.open_locked(&self.job.blueprint.before)?;
        let source = RestoreOrigin::Backup(self.job.backup.clone());
        let mut planned = plan_restore_of_clone(&Planner::new(Observer::new(&session)), &source, &|_| {}).await?;
        // A spec has the same options for all members, but live members may differ.
        for step in planned.plan.rungs.iter_mut().flat_map(|rung| &mut rung.steps) {
            if let Action::Cluster(ClusterOp::CreateMember(create)) = &mut step.action
                && let Some(options) = self.job.blueprint.options.get(&create.member)
            {
                create.spec.settings.clone_from(&options.arguments);
                create.spec.environment.extend(options.environment.clone());
                create.args =
                    member_args(&create.spec).map_err(|error| crate::execute::ExecuteError::Runtime(error.into()))?;
            }
        }
        execute(&session, planned, None, phase).await
    }

    /// Rolls back as `quorate rollback` would, with the rollback points if there is no lossless way.
    async fn roll_back(&mut self) -> Result<(), Failed> {
        if !self.job.rollback {
            return Ok(());
        }
        let mut running = Running::start(PhaseKind::Rollback);
        let phase = &mut running.phase;
        let result = async {
            for by in [RollbackMethod::Swap, RollbackMethod::Points] {
                let session = self.open_locked(&self.job.blueprint.after)?;
                let planner = Planner::new(Observer::new(&session));
                let request = RollbackRequest { to: None, by };
                match plan_rollback(&planner, &request, RestoreChoices::default(), &|_| {}).await? {
                    RollbackPlanned::Plan(planned) => return execute(&session, *planned, None, phase).await,
                    RollbackPlanned::Nothing { why } => {
                        phase.skipped = Some(why);
                        return Ok(());
                    }
                    RollbackPlanned::Choices(_) => {}
                }
            }
            phase.failure = Some("only a downgrade or a restore can undo this change".to_owned());
            Ok::<_, SessionError>(())
        }
        .await;
        let skipped = running.phase.skipped.is_some();
        self.finish(running, result).await?;
        if skipped { Ok(()) } else { self.check(PhaseKind::CheckRolledBack).await }
    }

    async fn check(&mut self, kind: PhaseKind) -> Result<(), Failed> {
        if self.job.check.is_none() {
            return Ok(());
        }
        let mut running = Running::start(kind);
        write_line(&Request::Check(kind));
        let CheckResult { failure, output } = read_line().ok_or(Failed)?;
        running.phase.failure = failure;
        running.phase.output = output;
        self.finish(running, Ok(())).await
    }

    async fn skip(&mut self, kind: PhaseKind, why: String) -> Result<(), Failed> {
        let mut running = Running::start(kind);
        running.phase.skipped = Some(why);
        self.finish(running, Ok(())).await
    }

    async fn observe(&mut self) -> Result<(), SessionError> {
        self.versions.clear();
        let session = self.open(&self.job.blueprint.after.with_absent())?;
        let live = Observer::new(&session).observe(Toggle::Off).await?;
        for view in &live.observation.inventory.members {
            let Some(etcd) = view.etcd.known() else { continue };
            self.versions.insert(view.name.clone(), etcd.server_version.clone());
            self.clone_id = Some(etcd.cluster_id);
        }
        live.close().await;
        write_line(&Request::Serving(self.versions.keys().cloned().collect()));
        Ok(())
    }

    async fn finish(&mut self, running: Running, mut result: Result<(), SessionError>) -> Result<(), Failed> {
        let Running { mut phase, since } = running;
        phase.took_ms = millis(since.elapsed());
        if phase.kind.check_name().is_none() {
            result = result.and(self.observe().await);
        }
        phase.versions.clone_from(&self.versions);
        phase.failure = phase.failure.or(result.err().map(describe));
        let failed = phase.failure.is_some();
        send(Message::Finished(Box::new(phase)));
        if failed { Err(Failed) } else { Ok(()) }
    }
}

/// Leaves out the hints, because their commands would act on the live cluster.
fn describe(error: SessionError) -> String {
    let SessionError::Refused(refusals) = error else { return error.explained().observed };
    let reasons: BTreeSet<String> = refusals.iter().map(|one| format!("{} ({})", one.observed, one.rule)).collect();
    format!("the plan was refused: {}", Vec::from_iter(reasons).join("; "))
}

/// Returns the steps that change a member's version.
fn version_steps(plan: &Plan) -> Vec<StepId> {
    let changes =
        plan.steps().filter(|step| matches!(&step.action, Action::Member(action) if action.from != action.to));
    changes.map(|step| step.id).collect()
}

/// Executes a plan, and stops once `pause_after` members have changed their version.
async fn execute(
    session: &Session,
    Planned { mut plan, live }: Planned,
    pause_after: Option<usize>,
    phase: &mut Phase,
) -> Result<(), SessionError> {
    // The clone is there to show what such a risk comes to.
    plan.accept(&plan.open_rules());
    send(Message::Running(Box::new(plan.clone())));
    let (pause, stop) = watch::channel(None);
    let steps = version_steps(&plan);
    let progress = Mutex::new((0_usize, &mut *phase));
    let events = |event: Event| {
        let mut progress = progress.lock();
        let (changed, phase) = &mut *progress;
        match &event {
            Event::UnexpectedLog(lines) => phase.unexpected.push(lines.clone()),
            Event::Journal(line) => match &line.entry {
                Entry::StepDone { step, .. } if steps.contains(step) => {
                    *changed += 1;
                    if Some(*changed) == pause_after {
                        pause.send_replace(Some("pause".to_owned()));
                    }
                }
                Entry::Availability { step: None, answers } => phase.stall_ms = Some(answers.cluster.stall_ms),
                // The phase reports the outcome, and the pause is no interruption.
                Entry::StopRequested { .. } | Entry::RunEnded { .. } => return,
                _ => {}
            },
            _ => {}
        }
        forward(event);
    };
    let ran = Executor::new(&Observer::new(session)).execute(&plan, &live, stop, &events).await;
    live.close().await;
    if let Ending::Failed { reason, step, .. } = ran?.ending {
        phase.failure = Some(reason);
        if let Some(Action::Member(action)) = step.and_then(|step| plan.step(step)).map(|step| &step.action)
            && let dir = crate::site::layout(&session.cluster.runtime).working_dir(&action.member)
            && let Ok(log) = std::fs::File::open(format!("{dir}/log"))
        {
            phase.output = super::tail(&log);
        }
    }
    Ok(())
}
