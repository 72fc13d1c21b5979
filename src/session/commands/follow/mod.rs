//! The recorder of `backup -follow`: it records every revision of one cluster in its change log.
//!
//! Reading from etcd, storing segments, taking base backups and merging run side by side on one thread, so that none waits
//! for the outage of another. Everything that a restart needs is in the log itself.

mod bases;
mod clock;
mod read;
mod receive;
mod store;
mod track;

use std::cell::{Cell, RefCell};
use std::time::Duration;

use serde::Serialize;
use tokio::sync::Notify;

use self::clock::SteadyClock;
use super::backup::BackupSummary;
use crate::backup::log::{Base, BlockQueue, ChangeLog, Extent, Inherited, TimelineId, Upkeep};
use crate::backup::{BackupError, load_signing_key};
use crate::crypto::SigningKey;
use crate::erased::tasks;
use crate::execute::StopSignal;
use crate::facts::identity::{BranchBasis, IdentityRecord};
use crate::facts::log_damage::LogDamage;
use crate::session::base::{Session, SessionError};
use crate::session::observation::Observer;
use crate::session::stored::{BackupAccess, BackupStore, ClusterHistory};
use crate::spec::model::Cluster;
use crate::state::new_id;
use crate::units::{Fix, Hinted, MemberName, Problem, Revision, Timestamp, fix, quorate};

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// What a recorder needs from its command.
pub(crate) trait Host {
    /// Reads the spec again.
    fn open(&self) -> Result<Session, Problem>;
    /// Takes a backup, under the cluster's lock.
    async fn take_backup(&self) -> Result<BackupSummary, Problem>;
    fn report(&self, event: ServiceEvent);
}

/// Something that the backup service did or met.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "event", rename_all = "kebab-case")]
pub(crate) enum ServiceEvent {
    /// The recorder receives the revisions after this one.
    Watching {
        member: MemberName,
        revision: Revision,
    },
    /// The recorder reads the revisions that it has missed from a snapshot, because there are too many for a watch.
    CatchingUp {
        member: MemberName,
        revisions: u64,
    },
    /// The log cannot be continued, and begins again after this revision.
    NewTimeline {
        revision: Revision,
        reason: Break,
    },
    /// The log can restore up to here, or nothing if both are 0. Only for the metrics.
    Stored {
        revision: Revision,
        until: Timestamp,
    },
    /// A round of upkeep has found this many damaged or missing files. Only for the metrics.
    Checked {
        damaged: usize,
    },
    /// A stored file has turned out to be damaged or missing.
    Damaged {
        damage: LogDamage,
    },
    BackupDue {
        reason: Due,
    },
    BackedUp {
        backup: BackupSummary,
    },
    /// Another recorder has started. This one takes over if that one stops.
    StandingBy,
    /// The service keeps trying.
    Problem {
        task: Task,
        message: String,
        todo: Vec<Fix>,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "LogBreak"))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Break {
    /// There is no log, or its end is damaged.
    NoLog,
    Compacted,
    /// The cluster was restored, recovered or created again.
    Rewound,
    /// etcd left out a revision.
    Skipped,
    /// One revision is larger than a recorder can hold.
    TooLarge,
    /// The recorder has failed to read the missed revisions several times.
    Backlog,
    /// The clock no longer agrees with the times in the log.
    ClockJumped,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "BackupDue"))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Due {
    NoBase,
    /// The users, the roles or the cluster version have changed.
    Setup,
    Schedule,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "BackupTask"))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Task {
    Backup,
    Watch,
    Store,
    Check,
}

impl ServiceEvent {
    pub fn problem(task: Task, problem: Problem) -> Self {
        Self::Problem { task, message: problem.observed, todo: problem.fixes }
    }
}

struct Recorder<'a, H> {
    host: &'a H,
    /// As declared when it started. It starts again if the `backup` block changes.
    cluster: Cluster,
    /// Whose log it is. It starts again if another cluster is accepted in that one's place.
    record: IdentityRecord,
    log: ChangeLog,
    upkeep: Upkeep,
    signing_key: Option<SigningKey>,
    name: String,
    /// `None` until there is a timeline.
    queue: RefCell<Option<BlockQueue>>,
    newest_timeline: Option<TimelineId>,
    /// The clock of the current timeline.
    clock: Cell<SteadyClock>,
    /// Why the timeline cannot be continued.
    broken: Cell<Option<Break>>,
    /// The attempts to read missed revisions since one was last recorded.
    attempts: Cell<u32>,
    /// Wakes the task that stores segments.
    sealed: Notify,
    stored: Cell<Option<(TimelineId, Extent)>>,
    base: RefCell<Option<(TimelineId, Base)>>,
    /// See [`Base::setup`]. `None` while no member is being watched.
    setup: Cell<Option<u32>>,
}

/// Why a recorder starts over.
enum End {
    SpecChanged,
    TakenOver,
}

/// Follows the cluster until `stop` has a value, with a new base every `base_interval`.
pub(crate) async fn follow(host: &impl Host, base_interval: Duration, mut stop: StopSignal) {
    let mut stopped = std::pin::pin!(async move { drop(stop.wait_for(Option::is_some).await) });
    loop {
        let recorder = tokio::select! {
            () = &mut stopped => return,
            recorder = retry(host, Task::Store, async || Box::pin(Recorder::start(host)).await) => recorder,
        };
        let end = tokio::select! {
            () = &mut stopped => None,
            end = recorder.read() => Some(end),
            end = recorder.take_bases(base_interval) => Some(end),
            end = recorder.keep_log() => Some(end),
        };
        recorder.flush().await;
        match end {
            None => return,
            Some(End::SpecChanged) => {}
            Some(End::TakenOver) => tokio::select! {
                () = &mut stopped => return,
                () = recorder.stand_by() => {}
            },
        }
    }
}

async fn retry<T>(host: &impl Host, task: Task, attempt: impl AsyncFn() -> Result<T, Problem>) -> T {
    loop {
        match attempt().await {
            Ok(done) => return done,
            Err(problem) => host.report(ServiceEvent::problem(task, problem)),
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

fn none_serving() -> Problem {
    Problem::observed("no member of the cluster is serving").fix(fix!("run ", quorate!("status"), " to see why"))
}

fn advised(error: SessionError) -> Problem {
    let SessionError::Refused(refusals) = error else { return error.problem() };
    Problem::merge(&refusals)
}

/// Calls the store, which blocks, on another thread.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, BackupError> + Send + 'static,
) -> Result<T, Problem> {
    let done = tasks::spawn_blocking(work).await.map_err(|error| Problem::from(error.to_string()))?;
    done.map_err(|error| error.problem())
}

impl<'a, H: Host> Recorder<'a, H> {
    async fn start(host: &'a H) -> Result<Self, Problem> {
        let session = host.open()?;
        let observer = Observer::new(&session);
        let signing_key = load_signing_key(&observer.store.trust()).map_err(|error| error.problem())?;
        let basis = Box::pin(observer.settle_backup_scope()).await.map_err(advised)?;
        let scope = observer.store.backup_scope();
        // A recorder that only guesses its branch could displace the one that records it.
        let (Some(record), BranchBasis::OnlyBranch | BranchBasis::Members) = (scope.record.clone(), basis) else {
            return Err(none_serving());
        };
        let cluster = session.cluster.clone();
        let whole_log = ChangeLog::of(&cluster, &scope);
        let signing_key = signing_key.or(observer.store.enroll_recorder(&whole_log).map_err(advised)?);
        let whole_log = whole_log.trusting(observer.store.trust_in_log());
        let log = whole_log.clone().for_recording();
        let name = new_id();
        let own_log = log.clone();
        let own_name = name.clone();
        let (restorable, newest_timeline, end) = blocking(move || {
            own_log.set_recorder(&own_name)?;
            let restorable = own_log.restorable()?;
            let recorded = own_log.showing(Inherited::None).catalog()?;
            let newest_timeline = whole_log.catalog()?.newest_timeline();
            own_log.end(&recorded).map(|end| (restorable, newest_timeline, end))
        })
        .await?;
        Ok(Self {
            host,
            upkeep: Upkeep::new(log.showing(Inherited::Prunable)),
            log,
            record,
            name,
            queue: RefCell::new(
                end.map(|end| BlockQueue::new(end, cluster.backup.encrypt_to.clone(), signing_key.clone())),
            ),
            signing_key,
            cluster,
            newest_timeline,
            clock: Cell::new(SteadyClock::start()),
            broken: Cell::default(),
            attempts: Cell::default(),
            sealed: Notify::new(),
            stored: Cell::default(),
            base: RefCell::new(restorable.current_base()),
            setup: Cell::default(),
        })
    }

    fn with_queue<T>(&self, work: impl FnOnce(&mut BlockQueue) -> T) -> Option<T> {
        self.queue.borrow_mut().as_mut().map(work)
    }

    /// Reports the end of what is stored, if a base makes it restorable.
    fn report_stored(&self) {
        let has_base = |timeline| self.base.borrow().as_ref().is_some_and(|(of, _)| *of == timeline);
        if let Some((_, extent)) = self.stored.get().filter(|(timeline, _)| has_base(*timeline)) {
            self.host.report(ServiceEvent::Stored { revision: extent.last, until: extent.until });
        }
    }

    fn problem(&self, task: Task, problem: Problem) {
        self.host.report(ServiceEvent::problem(task, problem));
    }

    /// Returns `None` if the `backup` block has changed, or the spec now declares another cluster.
    fn reopen(&self) -> Option<Result<Session, Problem>> {
        match self.host.open() {
            Ok(session) if self.has_other_backup_block(&session.cluster) || self.is_for_other(&session) => None,
            opened => Some(opened),
        }
    }

    fn has_other_backup_block(&self, declared: &Cluster) -> bool {
        declared.backup != self.cluster.backup || declared.backup_signers != self.cluster.backup_signers
    }

    fn is_for_other(&self, session: &Session) -> bool {
        let Some(record) = BackupStore::new(session, BackupAccess::default()).backup_scope().record else {
            return false;
        };
        // A settlement changes what may be pruned.
        !record.is_same_cluster(&self.record) || record.settlement > self.record.settlement
    }

    /// Only an observation can show this, because the state may be shared with the other branch.
    fn has_observed_other_branch(&self, session: &Session) -> bool {
        ClusterHistory::new(session).observed_record().is_some_and(|record| record.branch() != self.record.branch())
    }
}
