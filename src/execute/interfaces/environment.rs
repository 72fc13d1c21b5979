//! Everything outside the executor, as interfaces. [`crate::execute::live`] connects them to real hosts, and the simulator to its model.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::LocalBoxFuture;
use parking_lot::Mutex;

use crate::backup::{Assembled, BackupFile, Examined, MemberHashes, Progress};
use crate::clock::Clock;
use crate::erased::CollectMap as _;
use crate::etcd::{
    Client, Comparison, ConditionalPut, EtcdAdmin, KeyDigest, KeysHash, Metrics, PageMismatch, Record, ReplicaProgress,
};
use crate::execute::interfaces::availability::{Answers, Away, Quiet, Stalled};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::facts::inventory::{EtcdFacts, MemberFacts, Observed};
use crate::facts::kubeadm::KubeadmChange;
use crate::facts::setup::ClusterSetup;
use crate::journal::{Detail, Entry, Line};
use crate::knowledge::Knowledge;
use crate::observe::QuickOptions;
use crate::plan::model::{
    BackupAction, CarryOver, CertificateAction, Certification, CreateAction, FinalBackup, HookCall, InstallAction,
    Neighbor, Plan, Reboot, ReleasePin, RestoreAction, Step, StepId,
};
use crate::runtime::data_move::DataMover;
use crate::runtime::{MemberHost, MemberRuntime, Room, Site, StopOutcome};
use crate::spec::model::Cluster;
use crate::state::StateError;
use crate::units::Bytes;
use crate::units::{MemberId, MemberName, Revision, Sha256, Version};

/// What the effects act on.
pub(crate) struct Environment<'a> {
    pub cluster: &'a Cluster,
    pub knowledge: &'a Knowledge,
    pub members: BTreeMap<MemberName, MemberHandle<'a>>,
    /// The members whose data the run moves, or whose move it finishes.
    pub moving: BTreeMap<MemberName, MovingMember<'a>>,
    /// The unpacked releases on the controller, by version and architecture.
    pub release_dirs: &'a BTreeMap<(Version, String), PathBuf>,
    pub clock: &'a dyn Clock,
    pub observer: &'a dyn Observer,
    pub backups: &'a dyn Backups,
    pub older_data: &'a dyn OlderData,
    /// `None` unless the run has a CA.
    pub certificates: Option<&'a dyn Certificates>,
    /// `None` in the simulation, which has no hooks and no reboots.
    pub host_work: Option<&'a dyn HostWork>,
    /// `None` unless the run restores keys.
    pub key_writes: Option<&'a KeyWrites>,
}

/// One member's interfaces, and what was known about it when the plan was made.
pub(crate) struct MemberHandle<'a> {
    pub runtime: Box<dyn MemberRuntime + 'a>,
    pub host: &'a dyn MemberHost,
    pub client: &'a dyn EtcdAdmin,
    pub arch: &'a str,
    pub site: &'a Site,
    /// `None` for a member that is to be created.
    pub facts: Option<&'a MemberFacts>,
    pub user: Option<&'a str>,
    pub quiet: Quiet,
}

impl MemberHandle<'_> {
    /// Closes all of quorate's connections to a member that is about to be stopped, because an open connection delays
    /// newer versions by a second. The availability probe does not reconnect until the returned guard is dropped.
    pub async fn disconnect(&self) -> Away {
        self.client.close().await;
        self.quiet.suspend().await
    }
}

pub(crate) struct MovingMember<'a> {
    pub mover: Box<dyn DataMover>,
    /// The member with its new paths. A container is found by those.
    pub at_target: MemberHandle<'a>,
    pub phase: Mutex<MovePhase>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum MovePhase {
    #[default]
    Idle,
    /// The target may have a copy, which the member is not set to use.
    Copying,
    Switched,
}

impl MovingMember<'_> {
    pub fn phase(&self) -> MovePhase {
        *self.phase.lock()
    }

    pub fn enter(&self, phase: MovePhase) {
        *self.phase.lock() = phase;
    }
}

impl<'a> Environment<'a> {
    pub fn moving(&self, name: &MemberName) -> Result<&MovingMember<'a>, ExecuteError> {
        self.moving.get(name).ok_or_else(|| ExecuteError::UnknownMember { member: name.clone() })
    }

    pub fn member(&self, name: &MemberName) -> Result<&MemberHandle<'a>, ExecuteError> {
        if let Some(moved) = self.moving.get(name).filter(|moving| moving.phase() == MovePhase::Switched) {
            return Ok(&moved.at_target);
        }
        self.members.get(name).ok_or_else(|| ExecuteError::UnknownMember { member: name.clone() })
    }

    /// Stops a member within the spec's timeout, whatever disk space is left. It need not be running.
    pub async fn stop(&self, name: &MemberName) -> Result<(), ExecuteError> {
        match self.member(name)?.runtime.stop(self.cluster.rollout.stop_timeout.duration(), Room::Whatever).await? {
            StopOutcome::Stopped { .. } | StopOutcome::AlreadyStopped => Ok(()),
            StopOutcome::StillAlive { pid, waited, suspended } => {
                Err(ExecuteError::WouldNotStop { member: name.clone(), pid, waited, suspended })
            }
        }
    }

    /// Returns the members that are not declared absent.
    pub fn present(&self) -> impl Iterator<Item = (&MemberName, &MemberHandle<'a>)> {
        self.members.iter().filter(|(name, _)| self.cluster.absent.iter().all(|absent| absent.name != **name))
    }

    pub fn clients(&self) -> BTreeMap<MemberName, &'a dyn EtcdAdmin> {
        self.members.iter().map(|(name, member)| (name.clone(), member.client)).collect_map()
    }

    pub fn release_dir(&self, pin: &ReleasePin) -> Result<&PathBuf, ExecuteError> {
        self.release_dirs
            .get(&(pin.version.clone(), pin.arch.clone()))
            .ok_or_else(|| ExecuteError::NoRelease { version: pin.version.clone(), arch: pin.arch.clone() })
    }
}

/// Checks that involve all members at once.
#[async_trait(?Send)]
pub(crate) trait Observer: Send + Sync {
    /// What each member reports about itself.
    async fn observe(&self, options: &QuickOptions<'_>) -> Vec<(MemberName, Observed<EtcdFacts>)>;
    /// Compares the v3 keys of `others` with those of `reference`, each page at its own revision.
    async fn compare_pages(
        &self,
        reference: &MemberName,
        others: &[&MemberName],
    ) -> Result<Comparison<KeyDigest, PageMismatch>, ExecuteError>;
    /// Requests a peer URL from the host of `from`, with that member's peer certificate. Fails with the reason.
    async fn connect_as_peer(&self, from: &MemberName, url: &str) -> Result<(), String>;
    /// Tries the links among `members`.
    async fn links(&self, members: &[(&MemberName, &EtcdFacts)]) -> Links;
    /// Fails with the reason if the run has lost a host lock.
    async fn check_locks(&self) -> Result<(), String>;
    /// Returns whether another run may hold the locks by now, without asking any host.
    fn have_locks_lapsed(&self) -> bool;

    /// Returns whether every locked host responds promptly.
    async fn is_link_steady(&self) -> bool;
    /// Returns whether no host has responded lately, without asking any.
    fn is_link_silent(&self) -> bool;
    /// Makes one attempt to reach all hosts, and takes the locks again that were lost with their connection.
    async fn restore_link(&self) -> LinkState;
}

/// What some members show about their links to each other.
#[derive(Debug, Clone, Default)]
pub(crate) struct Links {
    /// The pairs that cannot reach each other.
    pub broken: Vec<[MemberName; 2]>,
    /// The metrics that were read for that.
    pub metrics: BTreeMap<MemberName, Arc<Metrics>>,
}

/// The controller's link to the hosts, and its locks there. Anything but `Up` has a reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LinkState {
    /// Every host responds, and no other run has had its lock.
    Up,
    /// No host responds.
    Down(String),
    /// Some hosts respond, and others do not.
    Partial(String),
    /// A host responds, but no longer knows this run. The locks on other hosts still keep other runs away.
    LockLost(String),
    /// No host that responds knows this run, so another may have come and gone.
    AllLocksLost(String),
    /// Another run holds a lock, or has held it meanwhile.
    LockTaken(String),
}

/// The members' certificate files. Replaced files are kept under the ID of `run`.
#[async_trait(?Send)]
pub(crate) trait Certificates: Send + Sync {
    async fn apply(&self, run: &str, action: &CertificateAction) -> Result<(), ExecuteError>;
    async fn certify(&self, run: &str, member: &MemberName, wanted: &Certification) -> Result<(), ExecuteError>;
    /// Installs the CAs, keys and certificates that a new member's options name.
    async fn provision(&self, run: &str, action: &CreateAction) -> Result<(), ExecuteError>;
}

/// What happens to a member's host during its turn, besides the change of the member itself.
#[async_trait(?Send)]
pub(crate) trait HostWork: Send + Sync {
    async fn run_hook(&self, turn: &Turn<'_>, call: &HookCall) -> Performed;
    async fn reboot(&self, turn: &Turn<'_>, reboot: &Reboot) -> Performed;
    async fn await_neighbors(&self, turn: &Turn<'_>, neighbors: &[Neighbor]) -> Performed;
    /// Hashes the keys of each member at `revision`, from snapshots of about this size. One that has compacted it has no hash.
    async fn hash_snapshots(
        &self,
        members: &[&MemberName],
        (revision, size): (Revision, Bytes),
        progress: ReplicaProgress<'_>,
    ) -> Result<Vec<Option<KeysHash>>, ExecuteError>;
    /// Returns the ID under which the member serves, by whichever API it has.
    async fn served_id(&self, member: &MemberName) -> Result<MemberId, ExecuteError>;
    /// Returns those of `among` that the database of the member lists as learners.
    async fn stored_learners(&self, turn: &Turn<'_>, among: &[MemberId]) -> Result<Vec<MemberId>, ExecuteError>;
    /// Deletes what was installed for a member of a copy.
    /// Returns whether its data stays, because it has taken writes.
    async fn uninstall(&self, turn: &Turn<'_>) -> Result<bool, ExecuteError>;
    async fn update_kubeadm(&self, changes: &[KubeadmChange]) -> Performed;
    /// Returns why the step must not go on now.
    async fn find_objection(
        &self,
        plan: &Plan,
        step: &Step,
        moment: TurnMoment,
    ) -> Result<Option<String>, ExecuteError>;
}

/// Edits the data that a cluster goes back to, so that it has what clients hold when the members stop.
///
/// The slow part is a draft, which is made while the members run. Once they have stopped, only what has changed since is read and
/// sent.
#[async_trait(?Send)]
pub(crate) trait OlderData: Send + Sync {
    /// Makes a draft of the opened backup on the controller, for a new cluster whose token has `id`.
    async fn draft_backup(&self, turn: &Turn<'_>, id: &str, action: &RestoreAction)
    -> Result<EditedData, ExecuteError>;

    /// Makes a draft of the newest rollback point, and gives its database to the copies that are staged under `id`.
    async fn draft_points(&self, turn: &Turn<'_>, id: &str) -> Result<EditedData, ExecuteError>;

    /// Starts etcd on a copy of the draft, on the controller.
    async fn test_draft(&self) -> Result<(), ExecuteError>;

    /// Makes the data that is staged under `id` the same as the draft.
    async fn install_draft(&self, turn: &Turn<'_>, id: &str) -> Result<(), ExecuteError>;

    /// Reads what the stopped members have left, and completes the older data on all hosts.
    async fn carry_over(&self, turn: &Turn<'_>, id: &str, order: &CarryOver) -> Result<EditedData, ExecuteError>;

    /// Returns what members that have started on the edited data must have.
    async fn expected_keys(&self) -> Result<ExpectedKeys, ExecuteError>;

    /// Makes the stopped member of the turn a cluster of one, with the newest data and users that any source has.
    async fn edit_survivor(
        &self,
        turn: &Turn<'_>,
        bump: Option<u64>,
        moment: SurvivorMoment,
    ) -> Result<EditedData, SurvivorEditError>;
}

/// When the survivor is edited, relative to its forced start.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SurvivorMoment {
    BeforeStart,
    AfterStart,
}

/// The result of an edit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EditedData {
    /// The revision that members start at.
    pub revision: Revision,
    pub is_bumped: bool,
    /// Its leases or users differ from those that it had.
    pub has_other_holdings: bool,
}

pub(crate) enum ExpectedKeys {
    All(KeyDigest),
    /// The keys of a large database that were written last.
    Sample(Vec<Record>),
}

pub(crate) enum SurvivorEditError {
    /// The survivor can go on as it is, and clients then have to be restarted.
    Skipped(ExecuteError),
    /// Going on would lose data that another source has, or the survivor's files may be changed in part.
    Failed(ExecuteError),
}

/// A moment at which a member still runs, so that its turn can be postponed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TurnMoment {
    Start,
    /// The `before_stop` hooks have run, which may have taken long.
    AfterHooks,
}

/// One member's step of a run.
pub(crate) struct Turn<'a> {
    pub plan: &'a Plan,
    pub run: &'a str,
    pub step: StepId,
    pub member: &'a MemberName,
    pub events: Events<'a>,
}

/// A backup that was taken and verified, but is not stored yet.
pub(crate) struct VerifiedBackup {
    pub pending: crate::backup::PendingBackup,
    /// What it lacks of the members' files.
    pub gaps: Vec<crate::units::Problem>,
    pub setup: ClusterSetup,
}

/// A backup that was taken, verified and stored.
pub(crate) struct StoredBackup {
    /// Where its plain files are.
    pub dir: PathBuf,
    /// Keeps those files, if the backup is in a bucket or encrypted.
    pub _plain: Option<crate::backup::PlainCopy>,
    /// For the journal.
    pub detail: Detail,
    /// What its verification has found in the snapshots of the members, if it has compared any.
    pub hashes: MemberHashes,
    /// Why older backups could not be removed.
    pub prune_problem: Option<crate::units::Problem>,
    /// What it lacks of the members' files.
    pub gaps: Vec<crate::units::Problem>,
    /// How the members ran.
    pub setup: ClusterSetup,
}

/// The backup that has what stopped members have left.
pub(crate) struct WholeBackup {
    pub id: String,
    /// For the journal. `None` if nothing was written after the run's first backup, which is then the one.
    pub detail: Option<Detail>,
    /// The spec has `signed_by`, and this controller has no key.
    pub lacks_signature: bool,
    /// The member whose log has writes that the backup lacks, as after a crash.
    pub later_writes_on: Option<MemberName>,
}

/// The backup that a run restores.
#[derive(Clone, Copy)]
pub(crate) struct OpenBackup<'a> {
    pub snapshot: Option<&'a BackupFile>,
    /// The digest at the end of the snapshot.
    pub trailer: Option<Sha256>,
    pub examined: &'a Examined,
}

/// The backups on the controller.
#[async_trait(?Send)]
pub(crate) trait Backups: Send + Sync {
    /// Installs a member as the backup that is being restored records it.
    async fn install(&self, run: &str, action: &InstallAction) -> Result<(), ExecuteError>;
    /// Takes and verifies a backup, but stores nothing. A failure is left for [`Self::take`] to report.
    async fn take_early(&self, plan: &Plan, run: &str, action: &BackupAction) -> Option<VerifiedBackup>;
    /// Takes and verifies a backup unless there is an early one, and stores it under the ID of `run`.
    async fn take(
        &self,
        plan: &Plan,
        run: &str,
        action: &BackupAction,
        early: Option<VerifiedBackup>,
        progress: &(dyn Fn(Progress) + Send + Sync),
    ) -> Result<StoredBackup, ExecuteError>;
    /// Stores the data that stopped members have left. `first` is the backup that this run took while they ran. Returns `None` if no
    /// member has left any.
    async fn take_final(
        &self,
        turn: &Turn<'_>,
        order: &FinalBackup,
        first: Option<&StoredBackup>,
    ) -> Result<Option<WholeBackup>, ExecuteError>;

    /// Those of `members` that the backup in `dir` records as removed.
    async fn removed_members(&self, dir: &Path, members: &[MemberId]) -> Result<Vec<MemberId>, ExecuteError>;
    /// Fails unless `id` is the backup that was opened for this run.
    fn opened(&self, id: &str) -> Result<OpenBackup<'_>, ExecuteError>;

    /// Fails if the opened backup was not verified yet, and is damaged.
    async fn verify_opened(&self, id: &str) -> Result<(), ExecuteError>;
    /// Builds a data directory for each member from a v2 backup, and stores them under the ID of `run`.
    async fn assemble(&self, run: &str, action: &RestoreAction) -> Result<Vec<Assembled>, ExecuteError>;
    /// What [`Self::assemble`] has stored for `run`.
    fn assembled(&self, run: &str, action: &RestoreAction) -> Result<Option<Vec<Assembled>>, ExecuteError>;
}

/// The journal of the current run.
pub(crate) trait JournalWriter: Send {
    fn append(&mut self, entry: Entry) -> Result<Line, StateError>;
}

/// Measures what clients experience during a run.
#[async_trait(?Send)]
pub(crate) trait AvailabilityProbe: Send + Sync {
    /// Attributes the following requests to this step.
    fn turn_to(&self, step: StepId);
    /// Returns the statistics of a finished step.
    fn end_step(&self, step: StepId) -> Option<Answers>;
    /// Returns the stall that exceeded the spec's limit, the longest stall so far, and the limit.
    fn stalled(&self) -> Option<(Stalled, Duration, Duration)>;
    /// Sends live figures to the view until the future is dropped.
    fn report<'e>(&self, events: Events<'e>) -> LocalBoxFuture<'e, !>;
    /// Stops probing and removes the key that was written. The cleanup has a timeout, and a failure is reported as a
    /// notice.
    async fn end(&mut self, events: Events<'_>) -> FinalStats;
}

pub(crate) type Events<'a> = &'a (dyn Fn(Event) + Send + Sync);

/// Returns the pin of a release for one architecture.
pub fn pin<'p>(plan: &'p Plan, version: &Version, arch: &str) -> Result<&'p ReleasePin, ExecuteError> {
    plan.releases
        .iter()
        .find(|pin| pin.version == *version && pin.arch == arch)
        .ok_or_else(|| ExecuteError::NoRelease { version: version.clone(), arch: arch.to_owned() })
}

/// The values of a restore of keys, which are kept out of its plan.
pub(crate) struct KeyWrites {
    pub client: Client,
    pub puts: Vec<ConditionalPut>,
    /// The stored backup that they come from, which the run's own backup must not displace.
    pub source: Option<String>,
}

/// The statistics that were not yet journaled when a run ended.
#[derive(Debug, Default)]
pub struct FinalStats {
    pub steps: Vec<(StepId, Answers)>,
    pub whole: Option<Answers>,
}
