//! The plan's data model: the request, what the plan depends on, and its steps.

mod action;
mod auth;
mod basis;
mod certificates;
mod cluster_op;
mod data_move;
mod decisions;
mod first_member;
mod gate;
mod going_back;
mod host_repair;
mod keys;
mod kind;
mod maintenance;
mod member;
mod membership;
mod missing_parts;
mod operation;
mod problems;
mod rehearsal;
mod request;
mod restore;
mod stage;
mod step;
mod tools;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

pub use action::Action;
pub(crate) use action::ActionKind;
pub use auth::AuthAction;
pub use basis::{Basis, MemberBasis};
pub use certificates::{CertificateAction, CertificateChange, Certification};
pub use cluster_op::{
    BackupAction, BinaryRepair, ClusterOp, CreateAction, DowngradeOrder, FIRST_KEY, FirstWrite, InstallAction, Moment,
    RaftSnapshots, V2Backup, V2KeysInSnapshot, V3Backup,
};
pub(crate) use data_move::{DataLocation, DataMove, UnfinishedMove};
pub(crate) use decisions::accept_options;
pub(crate) use first_member::{FirstMemberHold, PausedPass};
pub use gate::Gate;
pub(crate) use going_back::{Carry, CarryOver, ClusterPart, Fate, FinalBackup, LeftData, WayBack};
pub(crate) use host_repair::HostRepair;
pub(crate) use keys::{KeyCount, KeyDiff, KeyFilter, KeyRestore, KeySource};
pub use kind::Kind;
pub(crate) use maintenance::{ClientUrlChange, DefragAction, HookCall, Neighbor, Reboot, StopConditions};
pub use member::{HandOver, MemberAction, Role, TurnOp};
pub use membership::{Joining, MembershipAction, MembershipChange, Retirement, Suspension};
pub(crate) use missing_parts::{FileSource, MissingParts};
pub use operation::{Operation, Transition};
pub use problems::{Note, Refusal};
pub(crate) use rehearsal::{FailedPhase, PhaseKind, RehearsalVerdict, Unrehearsed};
pub use request::{Command, Request, RollbackMethod};
pub use restore::{Proof, RestoreAction, RestoreChoices, RestoreMember, RestoreSource, SavedV2, SavedV3, SnapshotFile};
use serde::{Deserialize, Serialize};
pub(crate) use stage::StageSubject;
pub use step::{GoesOn, NoReturn, Rung, Step, StepId, Undo};
pub(crate) use tools::{ToolChange, ToolSource};

pub use crate::diff::auth::AuthChange;
pub use crate::diff::certificates::CertificateFile;
pub use crate::facts::data_swap::{
    BinaryChange, DataCopy, MemberReplacement, REPLACEMENT_FORMAT, ReplaceAction, Replacement, ReplacementKind,
    ReplacementPhase,
};
use crate::facts::identity::CopySource;
pub use crate::health::address::PeerUrlChange;
use crate::spec::model::Cluster;
use crate::units::{
    Bytes, ClusterName, MemberName, Minor, Revision, RuleId, Sha256, Span, Timestamp, Verification, Version,
};

/// The format version of a saved plan. The state migrates an older one when it reads it.
pub const PLAN_FORMAT: u32 = 2;

/// The planned changes to one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Plan {
    pub format: u32,
    /// The version of quorate that made the plan.
    pub made_by: String,
    /// The ID under which the plan was saved or approved. See [`Plan::id`].
    #[serde(skip)]
    pub(crate) known_as: Option<Sha256>,
    /// What the first stage is for.
    pub kind: Kind,
    pub request: Request,
    pub cluster: ClusterName,
    /// The directory on the controller that stores this plan's run.
    pub state_dir: PathBuf,
    /// The user's knowledge and template directory, if the spec sets one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub modules_dir: Option<PathBuf>,
    /// The declared cluster. Inline certificates and keys are replaced by their digests.
    pub declared: Cluster,
    /// The facts that the plan depends on. The plan is refused if they have changed.
    pub basis: Basis,
    pub summary: Summary,
    /// The releases to stage on hosts, by version and architecture.
    pub releases: Vec<ReleasePin>,
    /// The rungs to execute; empty if there is nothing to do. A creation is one rung without a `from`.
    pub rungs: Vec<Rung>,
    /// A forecast of the remaining stages. Each is planned again from a fresh observation before it runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub later: Vec<Foreseen>,
    /// What each stage changes: first that of `rungs`, then each of `later`. Only `apply` has stages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) stages: Vec<StageSubject>,
    /// The number of differences from the spec or the drift baseline that no stage removes. The warnings describe them.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) differences_left: usize,
    /// The checks in `ignore` of the `drift` block. No stage reverts what they would find.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) ignored: BTreeSet<String>,
    /// The plan only starts members, because the rest was refused. That is planned again afterwards, and may still be refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) precedes_refusal: bool,
    /// The cluster is a copy, and so runs only the hooks that have `for_copies`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_for_copy: bool,
    /// Whether the run pauses after the first member, or continues from such a pause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hold_after: Option<FirstMemberHold>,
    /// Set if the first stage changes the client URLs, and a hook must hear of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) client_urls: Option<ClientUrlChange>,
    /// The preflight checks and their outcomes.
    pub checks: Vec<Check>,
    /// Includes the decisions, which their rules tell apart.
    #[serde(with = "problems::stored_notes")]
    #[cfg_attr(test, schemars(with = "Vec<problems::StoredNote<String>>"))]
    pub warnings: Vec<Note>,
    /// What is worth knowing, but calls for no action.
    #[serde(default, skip_serializing_if = "Vec::is_empty", with = "problems::stored_notes")]
    #[cfg_attr(test, schemars(with = "Vec<problems::StoredNote<String>>"))]
    pub(crate) notes: Vec<Note>,
    /// The absolute path of the spec directory when the plan was saved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec_dir: Option<PathBuf>,
    /// The latest rehearsal of the same change when the plan was made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rehearsal: Option<Box<RehearsalVerdict>>,
    /// What the older data gets from today's cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) carry: Option<Box<Carry>>,
    /// The highest raft index and term that the cluster is known to have reached, if the plan gives it a new log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) raft_reached: Option<crate::units::RaftPosition>,
    /// Set if the plan builds a copy of another cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) copy: Option<Box<CopyPlan>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct CopyPlan {
    pub source: CopySource,
    /// When the command began, before it read the backup. The figures of a drill count from here.
    pub started_at: Timestamp,
    /// An earlier command has done part of the work.
    pub is_resumed: bool,
}

fn is_zero(number: &usize) -> bool {
    *number == 0
}

/// A forecast of a later stage, from the facts that the stages before it are expected to leave.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Foreseen {
    pub from: Version,
    pub to: Version,
    /// The rung. Its steps are numbered separately from those of other rungs.
    pub rung: Rung,
    pub estimate: Span,
}

impl Plan {
    pub(crate) fn removes_copy(&self) -> bool {
        self.cluster_ops().any(|operation| matches!(operation, ClusterOp::UninstallMember { .. }))
    }

    /// Returns the target version of the last rung.
    pub fn goal(&self) -> &Version {
        self.later.last().map_or(&self.summary.to, |last| &last.to)
    }

    /// Drops the rungs after `minor`, or all rungs if the cluster is already at `minor`. Returns `false` if no rung
    /// reaches it.
    pub fn stop_at(&mut self, minor: Minor) -> bool {
        let is_reached = self.drop_rungs_after(minor);
        self.stages.truncate(usize::from(!self.is_empty()) + self.later.len());
        is_reached
    }

    fn drop_rungs_after(&mut self, minor: Minor) -> bool {
        if self.later.last().is_some_and(|last| last.to.minor() == minor) {
            return true;
        }
        let reached = self.summary.from.clone().filter(|from| {
            from.minor() == minor && (!self.kind.is_phase_of_apply() || self.kind.moves_to_declared_version())
        });
        // A restart that prepares the next rung counts as part of that rung.
        let only_restarts = self.summary.from.as_ref() == Some(&self.summary.to) && !self.later.is_empty();
        let continues = self.summary.to.minor() != minor || only_restarts;
        if let Some(reached) = reached
            && continues
            && self.basis.cluster_version == Some(minor)
            && self.basis.members.values().all(|member| member.server_version.as_ref() == Some(&reached))
        {
            self.kind = Kind::NothingToDo;
            self.rungs.clear();
            self.later.clear();
            self.releases.clear();
            self.notes.clear();
            self.summary.to = reached;
            self.summary.estimate = Span::default();
            return true;
        }
        if self.summary.to.minor() == minor
            && self.later.first().is_none_or(|next| next.to.minor() != minor || next.from == next.to)
        {
            self.later.clear();
            return true;
        }
        let Some(index) = self.later.iter().rposition(|later| later.to.minor() == minor && later.from != later.to)
        else {
            return false;
        };
        self.later.truncate(index + 1);
        true
    }

    pub fn is_empty(&self) -> bool {
        self.rungs.iter().all(|rung| rung.steps.is_empty())
    }

    /// Whether the cluster differs from the spec, even if no step can change that.
    pub(crate) fn finds_differences(&self) -> bool {
        !self.is_empty() || self.differences_left > 0
    }

    pub(crate) fn creates_members(&self) -> bool {
        self.steps().any(|step| matches!(step.action, Action::Cluster(ClusterOp::CreateMember(_))))
    }

    /// Whether a step issues or extends certificates for a change of URLs.
    pub(crate) fn certifies(&self) -> bool {
        self.steps().any(|step| matches!(step.membership_change(), Some((_, MembershipChange::Certify(_)))))
    }

    /// Returns whether the steps run even while a NOSPACE alarm is active.
    pub(crate) fn tolerates_no_space(&self) -> bool {
        self.steps()
            .flat_map(|step| &step.before)
            .any(|gate| matches!(gate, Gate::AllServe { .. } | Gate::Voters { no_space: true, .. }))
    }

    /// Returns the window outside which no member's turn may begin. A repair has none.
    pub(crate) fn window(&self) -> Option<&crate::spec::maintenance::Window> {
        let is_routine = self.request.is_unattended && !self.kind.changes_members() && !self.request.ignores_window;
        if !is_routine {
            return None;
        }
        self.declared.maintenance.as_ref()?.window.as_ref()
    }

    pub(crate) fn members_worked_on(&self) -> BTreeSet<&MemberName> {
        self.steps().flat_map(|step| step.action.members()).collect()
    }

    /// Whether the plan only finishes turns that earlier runs have left.
    pub(crate) fn only_ends_turns(&self) -> bool {
        let defragments = self.steps().any(|step| matches!(step.action, Action::Defragment(_)));
        self.steps().any(|step| matches!(step.action, Action::EndTurn { .. }))
            && !defragments
            && self.member_actions().all(MemberAction::only_starts)
    }

    /// Returns whether any step stages a release on a host.
    pub fn releases_needed(&self) -> bool {
        self.steps().any(|step| matches!(step.action, Action::Cluster(ClusterOp::Stage { .. })))
    }

    /// Returns all steps, in order.
    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.rungs.iter().flat_map(|rung| &rung.steps)
    }

    pub(crate) fn actions_mut(&mut self) -> impl Iterator<Item = &mut Action> {
        self.rungs.iter_mut().flat_map(|rung| &mut rung.steps).map(|step| &mut step.action)
    }

    /// Has each start of these members begin by giving its raft snapshot the listed voters.
    pub(crate) fn correct_voters_at_start(&mut self, stale: &[MemberName]) {
        for action in self.actions_mut() {
            match action {
                Action::Member(turn) => turn.corrects_voters = stale.contains(&turn.member),
                Action::Cluster(ClusterOp::StartTogether { members, corrected }) => {
                    *corrected = members.iter().filter(|name| stale.contains(name)).cloned().collect();
                }
                _ => {}
            }
        }
    }

    /// Returns whether the run has yet to give the backup that it restores a test restore.
    pub(crate) fn defers_test_restore(&self) -> bool {
        self.steps().any(|step| matches!(&step.action, Action::LayRestored(action) if action.tests_restore))
    }

    pub(crate) fn steps_of_all_stages(&self) -> impl Iterator<Item = &Step> {
        self.steps().chain(self.later.iter().flat_map(|later| &later.rung.steps))
    }

    pub fn step(&self, id: StepId) -> Option<&Step> {
        self.steps().find(|step| step.id == id)
    }

    /// Returns the ID by which a review and a run refer to the plan: its digest when it was saved or approved. That stays the
    /// same when the plan is moved to another checkout, migrated, or planned again.
    pub fn id(&self) -> Sha256 {
        self.known_as.unwrap_or_else(|| self.digest())
    }

    pub fn digest(&self) -> Sha256 {
        // A plan holds only strings, numbers, lists and maps with string keys: it always serializes.
        Sha256::of(&serde_json::to_vec(self).unwrap_or_default())
    }

    /// Returns the member that the backup is taken from, if any.
    pub fn backup_member(&self) -> Option<MemberName> {
        self.cluster_ops().find_map(|operation| match operation {
            ClusterOp::Backup(action) => Some(action.member.clone()),
            _ => None,
        })
    }

    /// Returns the action that creates the member, if any.
    pub fn creation_of(&self, name: &MemberName) -> Option<&CreateAction> {
        self.cluster_ops().find_map(|operation| match operation {
            ClusterOp::CreateMember(create) if create.member == *name => Some(create.as_ref()),
            _ => None,
        })
    }

    /// Returns the change that installs `version` on the member, if any.
    pub fn binary_for(&self, name: &MemberName, version: &Version) -> Option<&BinaryChange> {
        let replacement = self.replacement().filter(|replacement| replacement.to == *version);
        let with_data = replacement.and_then(|replacement| replacement.members.get(name)?.binary.as_ref());
        let in_turn = self.member_actions().find(|action| action.member == *name && action.to == *version);
        with_data.or(in_turn.map(|action| &action.binary))
    }

    /// Returns the backup that the plan restores, if any.
    pub fn restored_from(&self) -> Option<&RestoreSource> {
        self.cluster_ops().find_map(|operation| match operation {
            ClusterOp::CompareRestored { backup, .. } => Some(backup.as_ref()),
            _ => None,
        })
    }

    /// Returns whether the plan changes options but no member's version.
    pub fn changes_options_alone(&self) -> bool {
        self.member_actions().any(|action| action.keeps_its_binary() && action.settings.is_some())
            && self.member_actions().all(|action| action.from == action.to)
    }

    /// Returns the number of members that are created, started or changed.
    pub fn members_changed(&self) -> usize {
        let changing = self.steps().filter(|step| !matches!(step.action, Action::EndTurn { .. }));
        changing.flat_map(|step| step.action.members()).collect::<BTreeSet<_>>().len()
    }

    fn installations(&self) -> impl Iterator<Item = &InstallAction> {
        self.steps().filter_map(|step| match &step.action {
            Action::Cluster(ClusterOp::InstallMember(action)) => Some(action),
            _ => None,
        })
    }

    pub(crate) fn installs_recorded_files(&self) -> bool {
        self.installations()
            .filter_map(|action| action.missing.as_ref())
            .any(|missing| missing.source == FileSource::Backup)
    }

    pub(crate) fn restored_keys(&self) -> Option<&KeyRestore> {
        self.cluster_ops().find_map(|operation| match operation {
            ClusterOp::RestoreKeys(restore) => Some(restore.as_ref()),
            _ => None,
        })
    }

    /// Returns the replacement of all data directories that this plan performs or finishes, if any.
    pub fn replacement(&self) -> Option<&Replacement> {
        self.cluster_ops().find_map(|operation| match operation {
            ClusterOp::MarkReplacement(replacement) => Some(replacement.as_ref()),
            _ => None,
        })
    }

    /// Returns whether a restart timer is to guard the stops of this turn.
    pub(crate) fn has_timer_for(&self, action: &MemberAction) -> bool {
        // These runs start their members in an order of their own.
        if self.replacement().is_some() || self.kind.recovers() {
            return false;
        }
        // A member that leaves the cluster must stay down.
        let starts = action.operations.iter().any(|operation| matches!(operation, TurnOp::Start { .. }));
        starts && action.readds().is_none()
    }

    /// Returns whether the member's stop is a repair, which must not depend on a timer, or the user has decided to do without.
    pub(crate) fn may_stop_without_timer(&self, name: &MemberName) -> bool {
        let was_serving = self.basis.members.get(name).is_some_and(|was| was.server_version.is_some());
        let is_repair = self.kind.rolls_back() || self.request.corrects_voters() || self.tolerates_no_space();
        !was_serving || is_repair || self.is_accepted(&crate::plan::rules::PlanRule::NoRestartTimer.into())
    }

    /// Returns whether a member that is there before the run keeps its data.
    pub(crate) fn keeps(&self, name: &MemberName) -> bool {
        !self.removes(name) && !self.adds(name)
    }

    /// Returns whether the step after the backup compares the members, and so can use what the backup has read.
    pub(crate) fn compares_after_backup(&self) -> bool {
        let mut rest = self.steps().skip_while(|step| !matches!(step.action, Action::Cluster(ClusterOp::Backup(_))));
        let before_first_stop = Action::Cluster(ClusterOp::CompareData { moment: Moment::BeforeFirstStop });
        rest.nth(1).is_some_and(|step| step.action == before_first_stop)
    }

    /// Returns the member re-add that this plan finishes, or the first that it starts.
    pub fn readding(&self) -> Option<&Replacement> {
        self.member_actions().find_map(MemberAction::readds)
    }

    pub(crate) fn member_actions(&self) -> impl Iterator<Item = &MemberAction> {
        self.steps().filter_map(|step| if let Action::Member(action) = &step.action { Some(action) } else { None })
    }
}

/// The state of the cluster at planning time, shown at the top of the plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Summary {
    pub from: Option<Version>,
    pub to: Version,
    pub members: usize,
    /// The members that run, but denied access or could not be queried.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inaccessible: Vec<MemberName>,
    pub leader: Option<MemberName>,
    pub db_size: Option<Bytes>,
    /// `HashKV` would make clients wait, so the members' data is compared by their snapshots.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub compares_snapshots: bool,
    pub v2_keys: Option<u64>,
    pub v3_keys: Option<u64>,
    pub revision: Option<Revision>,
    /// The estimated duration, based on the observed sizes. Informational only.
    pub estimate: Span,
}

/// A release used by the plan. Every binary is pinned by its digest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ReleasePin {
    pub version: Version,
    pub arch: String,
    pub source: String,
    /// The digest of the archive or image, if the release came from one.
    pub archive_sha256: Option<Sha256>,
    /// How the digest was checked. For an image, `source` is its name.
    pub checked: Verification,
    /// The binaries by program name: `etcd`, `etcdctl`, `etcdutl`.
    pub binaries: BTreeMap<String, PinnedBinary>,
}

impl ReleasePin {
    /// The name of the image that the release comes from.
    pub(crate) fn image(&self) -> Option<&str> {
        (self.checked == Verification::Image).then_some(&self.source)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PinnedBinary {
    pub sha256: Sha256,
    pub size: Bytes,
}

/// The result of a preflight check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "PlanCheck"))]
pub struct Check {
    /// The stable name of the rule.
    pub rule: RuleId,
    pub outcome: CheckOutcome,
    pub text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum CheckOutcome {
    Passed,
    /// The check is deferred to a step of the run.
    Later,
    Warning,
}
