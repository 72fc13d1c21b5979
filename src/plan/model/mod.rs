//! The plan's data model: each step's action, member and reason, its gates, and how to roll it back.

mod action;
mod auth;
mod certificates;
mod data_move;
mod decisions;
mod first_member;
mod gate;
mod going_back;
mod keys;
mod kind;
mod maintenance;
mod member;
mod membership;
mod missing_parts;
mod problems;
mod rehearsal;
mod restore;
mod running;
mod stage;
mod tools;
mod work;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

pub use action::{
    Action, BackupAction, BinaryRepair, CreateAction, DowngradeOrder, FIRST_KEY, FirstWrite, InstallAction, Moment,
    RaftSnapshots, V2Backup, V2KeysInSnapshot, V3Backup,
};
pub use auth::AuthAction;
pub use certificates::{CertificateAction, CertificateChange, Certification};
pub(crate) use data_move::{DataLocation, DataMove, UnfinishedMove};
pub(crate) use decisions::accept_options;
pub(crate) use first_member::{FirstMemberHold, PausedPass};
pub use gate::Gate;
pub(crate) use going_back::{Carry, ClusterPart, Fate, WayBack};
pub(crate) use keys::{KeyCount, KeyDiff, KeyFilter, KeyRestore, KeySource};
pub use kind::Kind;
pub(crate) use maintenance::{ClientUrlChange, DefragAction, HookCall, Neighbor, Reboot, StopConditions};
pub use member::{HandOver, MemberAction, Operation, Role};
pub use membership::{Joining, MembershipAction, MembershipChange, MembershipOperation, Retirement, Suspension};
pub(crate) use missing_parts::{FileSource, MissingParts};
pub use problems::{Note, Refusal};
pub(crate) use rehearsal::{FailedPhase, PhaseKind, RehearsalVerdict, Unrehearsed};
pub use restore::{Proof, RestoreAction, RestoreChoices, RestoreMember, RestoreSource, SavedV2, SavedV3, SnapshotFile};
use serde::{Deserialize, Serialize};
pub(crate) use stage::StageSubject;
pub(crate) use tools::{ToolChange, ToolSource};
pub(crate) use work::{MoveOperation, PlanKind, Work};

pub use crate::diff::auth::AuthChange;
pub use crate::diff::certificates::CertificateFile;
pub use crate::facts::data_swap::{
    BinaryChange, DataCopy, MemberReplacement, REPLACEMENT_FORMAT, ReplaceAction, Replacement, ReplacementKind,
    ReplacementPhase,
};
use crate::facts::data_swap::{UNLEASED, stored_id};
use crate::facts::identity::CopySource;
use crate::facts::inventory::ListedMembers;
pub use crate::health::address::PeerUrlChange;
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, HoldPoint};
use crate::units::{
    Bytes, ClusterId, ClusterName, MemberId, MemberName, Minor, Revision, RuleId, Sha256, Span, Timestamp,
    Verification, Version,
};

/// The format version of a saved plan. A plan with another version is refused.
pub const PLAN_FORMAT: u32 = 1;

/// The planned changes to one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Plan {
    pub format: u32,
    /// The version of quorate that made the plan.
    pub made_by: String,
    pub kind: Kind,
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
    /// What each stage changes: first that of `rungs`, then each of `later`. Earlier releases did not record it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) stages: Vec<StageSubject>,
    /// The members that a later stage replaces.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) replaces_later: Vec<MemberName>,
    /// The number of differences from the spec that no stage removes. The warnings describe them.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) differences_left: usize,
    /// The plan only starts members, because the rest was refused. That is planned again afterwards, and may still be refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) precedes_refusal: bool,
    /// `maintain` made the plan, so it may run without a person.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_unattended: bool,
    /// Certificates would expire before the next window, and their renewal restarts no member.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) ignores_window: bool,
    /// The plan reboots only the hosts that ask for it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) reboots_if_required: bool,
    /// The plan restarts the members whose raft counts stale voters, in the order of its steps.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) corrects_voters: bool,
    /// The cluster is a copy, and so runs only the hooks that have `for_copies`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_for_copy: bool,
    /// The members that `restart -member` names.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) restarts_only: BTreeSet<MemberName>,
    /// Whether the run pauses after the first member, or continues from such a pause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hold_after: Option<FirstMemberHold>,
    /// The stopped members whose raft snapshot gets the listed voters before they are started.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) corrected_at_start: Vec<MemberName>,
    /// The moves of data in all stages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) moves: Vec<DataMove>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unfinished_moves: Vec<UnfinishedMove>,
    /// Set if the first stage changes the client URLs, and a hook must hear of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) client_urls: Option<ClientUrlChange>,
    /// The edit of `kubeadm-config`, which a `replace-tools` step without tools makes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) kubeadm_changes: Vec<crate::facts::kubeadm::KubeadmChange>,
    /// The preflight checks and their outcomes.
    pub checks: Vec<Check>,
    /// Includes the decisions, which their rules tell apart.
    #[serde(with = "problems::stored_notes")]
    #[cfg_attr(test, schemars(with = "Vec<problems::StoredNote<String>>"))]
    pub warnings: Vec<Note>,
    /// The rules of the decisions that the user has accepted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) accepted: BTreeSet<RuleId>,
    /// What is worth knowing, but calls for no action.
    #[serde(default, skip_serializing_if = "Vec::is_empty", with = "problems::stored_notes")]
    #[cfg_attr(test, schemars(with = "Vec<problems::StoredNote<String>>"))]
    pub(crate) notes: Vec<Note>,
    /// The `-var`, `-var-file` and `-cluster` arguments given when the plan was saved, so that a command that continues
    /// its run uses the same ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub given: Vec<String>,
    /// The arguments among those whose values may be secret, with the values omitted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub untold: Vec<String>,
    /// The absolute path of the spec directory when the plan was saved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec_dir: Option<PathBuf>,
    /// The latest rehearsal of the same change when the plan was made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rehearsal: Option<Box<RehearsalVerdict>>,
    /// Whether the test restore of the backup is still to come, while the hosts receive it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) defers_test_restore: bool,
    /// The amount by which a recovery or a rebuild raises the revision. Other plans have it in their marker files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) bump_without_marker: Option<u64>,
    /// What the older data gets from today's cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) carry: Option<Box<Carry>>,
    /// The options that choose what goes back, or that skip the backup before a restore.
    #[serde(default, skip_serializing_if = "RestoreChoices::is_default")]
    pub(crate) restore_choices: RestoreChoices,
    /// The plan gives up an unfinished restore, and its `replace-data` steps return the data that this has moved aside.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) undoes_restore: bool,
    /// The IDs that the members had before a restore. None may serve afterwards.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) former_members: Vec<MemberId>,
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

impl CopyPlan {
    pub fn options(&self, cluster: &ClusterName) -> Vec<String> {
        let mut options = vec!["-as-copy".to_owned()];
        if self.source.cluster != *cluster {
            options.push(format!("-copy-of={}", self.source.cluster));
        }
        options
    }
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
        self.steps().any(|step| matches!(&step.action, Action::InstallMember(action) if action.removes))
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
            from.minor() == minor && (!self.kind().is_phase_of_apply() || self.kind().moves_to_declared_version())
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
        self.steps().any(|step| matches!(step.action, Action::CreateMember(_)))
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
        let is_routine = self.is_unattended && !self.kind().changes_members() && !self.ignores_window;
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
        self.all_work().any(|work| matches!(work, Work::EndTurn(..)))
            && !defragments
            && self.member_actions().all(MemberAction::only_starts)
    }

    /// Returns whether any step stages a release on a host.
    pub fn releases_needed(&self) -> bool {
        self.steps().any(|step| matches!(step.action, Action::Stage { .. }))
    }

    /// Returns all steps, in order.
    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.rungs.iter().flat_map(|rung| &rung.steps)
    }

    pub(crate) fn steps_of_all_stages(&self) -> impl Iterator<Item = &Step> {
        self.steps().chain(self.later.iter().flat_map(|later| &later.rung.steps))
    }

    pub fn step(&self, id: StepId) -> Option<&Step> {
        self.steps().find(|step| step.id == id)
    }

    /// Returns the digest of the whole plan, by which a run refers to it.
    pub fn digest(&self) -> Sha256 {
        // A plan holds only strings, numbers, lists and maps with string keys: it always serializes.
        Sha256::of(&serde_json::to_vec(self).unwrap_or_default())
    }

    /// Returns the member that the backup is taken from, if any.
    pub fn backup_member(&self) -> Option<MemberName> {
        self.steps().find_map(|step| match &step.action {
            Action::Backup(action) => Some(action.member.clone()),
            _ => None,
        })
    }

    /// Returns the action that creates the member, if any.
    pub fn creation_of(&self, name: &MemberName) -> Option<&CreateAction> {
        self.steps().find_map(|step| match &step.action {
            Action::CreateMember(create) if create.member == *name => Some(create.as_ref()),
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
        self.steps().find_map(|step| match &step.action {
            Action::CompareRestored { backup } => Some(backup.as_ref()),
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
        let mut members = BTreeSet::new();
        for step in self.steps() {
            match &step.action {
                Action::Defragment(action) => members.extend([&action.member]),
                Action::Member(action) => members.extend([&action.member]),
                Action::InstallMember(action) => members.extend([&action.member]),
                Action::RepairBinary(action) => members.extend([&action.member]),
                Action::CreateMember(action) => members.extend([&action.member]),
                Action::StartTogether { members: started } => members.extend(started),
                Action::ReplaceData(action) => members.extend([&action.member]),
                Action::Certificates(action) => members.extend(action.files.iter().map(|file| &file.member)),
                Action::Membership(action) => members.extend([&action.member]),
                _ => {}
            }
        }
        members.len()
    }

    /// Returns the `quorate` arguments that finish an interrupted run of this plan.
    pub fn finished_by(&self) -> Vec<String> {
        // `maintain` does not try a failed replacement again.
        if self.is_unattended && !self.kind().changes_members() {
            return vec!["maintain".to_owned()];
        }
        let copy_options = self.copy.as_ref().map(|copy| copy.options(&self.cluster)).unwrap_or_default();
        let installation = self.installations().last().filter(|action| !action.restore_arguments.is_empty());
        if let Some(action) = installation {
            let command = vec![Kind::Restore.command().to_owned()];
            return [command, self.accept_options(), copy_options, action.restore_arguments.clone()].concat();
        }
        let backup = self.restored_from().map(|backup| {
            // An ID only resolves in the spec's backup directory.
            let id = stored_id(&backup.id);
            let in_backup_dir = backup.path == self.declared.backup.dir.join(id);
            let in_source_dir = self
                .copy
                .as_ref()
                .is_some_and(|copy| backup.path == self.declared.backup.of_sibling(&copy.source.cluster).dir.join(id));
            if in_backup_dir || in_source_dir { id.to_owned() } else { backup.path.display().to_string() }
        });
        let is_unleased = self.restored_from().is_some_and(|backup| backup.id.ends_with(UNLEASED));
        let compacts = self.steps().any(|step| matches!(step.action, Action::Compact { .. }));
        let skips_backup = self.warnings.iter().any(|note| note.is(PlanRule::FinalBackup));
        std::iter::once(self.kind.command().to_owned())
            .chain(self.accept_options())
            .chain(copy_options)
            .chain(self.removes_copy().then(|| "-copy".to_owned()))
            .chain(self.undoes_restore.then(|| "-undo-restore".to_owned()))
            .chain(skips_backup.then(|| "-skip-backup".to_owned()))
            .chain(self.reboots_if_required.then(|| "-if-required".to_owned()))
            .chain(self.corrects_voters.then(|| "-correct-voters".to_owned()))
            .chain(self.restarts_only.iter().map(|name| format!("-member={name}")))
            .chain(compacts.then(|| "-compact".to_owned()))
            .chain(self.restore_choices.options())
            .chain(is_unleased.then(|| "-without-leased-keys".to_owned()))
            .chain(backup)
            .chain(self.restored_keys().into_iter().flat_map(KeyRestore::arguments))
            .chain(self.replace_options())
            .chain(self.recovers_from().map(|name| format!("-from={name}")))
            .chain(self.lost_members().map(|name| format!("-lost={name}")))
            .collect()
    }

    fn installations(&self) -> impl Iterator<Item = &InstallAction> {
        self.steps().filter_map(|step| match &step.action {
            Action::InstallMember(action) => Some(action),
            _ => None,
        })
    }

    pub(crate) fn installs_recorded_files(&self) -> bool {
        self.installations()
            .filter_map(|action| action.missing.as_ref())
            .any(|missing| missing.source == FileSource::Backup)
    }

    pub(crate) fn restored_keys(&self) -> Option<&KeyRestore> {
        self.steps().find_map(|step| match &step.action {
            Action::RestoreKeys(restore) => Some(restore.as_ref()),
            _ => None,
        })
    }

    /// Returns the `quorate` arguments that carry out this plan.
    pub fn done_by(&self) -> Vec<String> {
        let mut args = self.finished_by();
        let cancels = |step: &Step| matches!(&step.action, Action::EndReplacement { gives_up: Some(_), .. });
        let loses_writes = self.warnings.iter().any(|note| note.is(PlanRule::WritesLost));
        if self.undoes_restore {
            return args;
        }
        if self.steps().any(cancels) {
            args.push("-cancel".to_owned());
        } else if self.kind().rolls_back() && loses_writes {
            args.push("-points".to_owned());
        }
        args
    }

    /// Returns the `quorate` arguments that make this kind of plan again.
    pub fn made_by_words(&self) -> String {
        match (self.kind, self.replacement()) {
            _ if self.undoes_restore => "plan -rollback -undo-restore".to_owned(),
            (Kind::Rollback, Some(_)) => format!("plan -rollback -points -to={}", self.summary.to),
            (Kind::Rollback, None) => "plan -rollback".to_owned(),
            _ => std::iter::once("plan".to_owned()).chain(self.replace_options()).collect::<Vec<_>>().join(" "),
        }
    }

    /// Returns the replacement of all data directories that this plan performs or finishes, if any.
    pub fn replacement(&self) -> Option<&Replacement> {
        self.steps().find_map(|step| match &step.action {
            Action::MarkReplacement(replacement) => Some(replacement.as_ref()),
            _ => None,
        })
    }

    /// Returns whether a restart timer is to guard the stops of this turn.
    pub(crate) fn has_timer_for(&self, action: &MemberAction) -> bool {
        // These runs start their members in an order of their own.
        if self.replacement().is_some() || self.kind().recovers() {
            return false;
        }
        // A member that leaves the cluster must stay down.
        let starts = action.operations.iter().any(|operation| matches!(operation, Operation::Start { .. }));
        starts && action.readds().is_none()
    }

    /// Returns the member re-add that this plan finishes, or the first that it starts.
    pub fn readding(&self) -> Option<&Replacement> {
        self.member_actions().find_map(MemberAction::readds)
    }

    pub(crate) fn member_actions(&self) -> impl Iterator<Item = &MemberAction> {
        self.steps().filter_map(|step| if let Action::Member(action) = &step.action { Some(action) } else { None })
    }
}

/// The facts that a plan depends on. The leader is left out because it changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Basis {
    /// The time of the observation. It makes each saved plan unique.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub looked_at: Option<Timestamp>,
    pub cluster_id: Option<ClusterId>,
    /// `None` if etcd has not decided it yet, or the cluster does not exist.
    pub cluster_version: Option<Minor>,
    /// The cluster's member list, sorted by ID.
    pub member_list: ListedMembers,
    pub members: BTreeMap<MemberName, MemberBasis>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberBasis {
    pub host: String,
    pub arch: String,
    pub member_id: Option<MemberId>,
    pub server_version: Option<Version>,
    /// The digest of the running binary, if the member is running.
    pub running_sha256: Option<Sha256>,
    pub binary_path: Option<String>,
    /// The digest of the binary on disk, which the next start runs.
    pub binary_sha256: Option<Sha256>,
    /// The digest of the options for the next start, if they differ from the running options.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_start_sha256: Option<Sha256>,
    /// The files that the member needs to start but its account cannot access.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub denied: Vec<String>,
    /// Whether the data directory holds data. Without data the member would start empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub has_data: Option<bool>,
    /// The ID of the cluster that the data belongs to, if the member is not running and cannot report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_of: Option<ClusterId>,
    /// The ID of the member that the data belongs to, if the member is not running and cannot report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_of_member: Option<MemberId>,
    pub options_sha256: Option<Sha256>,
    pub unit_sha256: Option<Sha256>,
    /// The digest of the member's certificates and keys. Absent in older saved plans.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificates_sha256: Option<Sha256>,
    /// The digest of the files that set the member's options for the next start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings_sha256: Option<Sha256>,
    /// The digest of the marker file next to a data directory that is being replaced. Canceling the replacement removes
    /// the marker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replacing_sha256: Option<Sha256>,
    pub data_dir: Option<String>,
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

/// One rung of the upgrade path, or the creation of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "PlanRung"))]
pub struct Rung {
    pub from: Option<Minor>,
    pub to: Minor,
    pub steps: Vec<Step>,
    /// The point of no return. Before it the old binaries can be swapped back; after it `after` applies.
    pub no_return: Option<NoReturn>,
    /// The effects on clients, and the client-facing changes in the new version.
    pub clients: Vec<String>,
    #[serde(with = "problems::stored_notes")]
    #[cfg_attr(test, schemars(with = "Vec<problems::StoredNote<String>>"))]
    pub advisories: Vec<Note>,
}

impl Rung {
    pub(crate) fn new(from: Option<Minor>, to: Minor, steps: Vec<Step>) -> Self {
        Self { from, to, steps, no_return: None, clients: Vec::new(), advisories: Vec::new() }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NoReturn {
    /// Whether the point comes before the last member to be changed, whichever member that turns out to be.
    pub before_last_member: bool,
    pub up_to_there: String,
    pub after: String,
    pub source: String,
    pub hold: Option<HoldPoint>,
    /// Why the run skips the hold that the spec declares. `None` if it pauses there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub goes_on: Option<GoesOn>,
}

/// Why a run does not pause at the hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum GoesOn {
    /// The cluster's latest run was already paused before the one remaining member.
    WasHeld { run: String },
    /// The remaining member is down and already has the new binary, so no member is stopped.
    OnlyStarts,
}

/// A step's number in plan order, starting at 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct StepId(pub u32);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Step {
    pub id: StepId,
    pub action: Action,
    pub why: String,
    /// The gates that must pass before the first effect.
    pub before: Vec<Gate>,
    /// The gates that must pass before the step is complete.
    pub after: Vec<Gate>,
    pub undo: Undo,
    /// The estimated duration, based on the observed sizes. Informational only.
    pub estimate: Span,
}

/// How a step is rolled back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
#[allow(clippy::enum_variant_names, reason = "saved plans hold the names")]
pub enum Undo {
    /// The step changes nothing that is in use.
    NothingToUndo,
    /// Restore the old binary and start it.
    SwapBack,
    /// Run `downgrade cancel`, as a plan to the previous version does.
    CancelDowngrade,
    /// Run `downgrade enable` again.
    EnableDowngrade,
    /// Stop the members that were started.
    StopAgain,
    /// Remove what was created.
    RemoveCreated,
    /// Move the original data back while all members are down. It was moved aside intact.
    MoveBack,
    /// Remove the member from the cluster, and add it again with the old binary and an empty data directory.
    Readd,
    /// Restore the backup taken before the step, which has the only copy of the deleted data.
    RestoreBackup,
    /// Add the member again, as a new member.
    AddAgain,
    /// Remove the member again. This is automatic if it fails to join.
    RemoveAgain,
    /// Start the member again. This is automatic if the recovery fails before its survivor serves.
    StartAgain,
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
