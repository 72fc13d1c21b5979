//! A plan as data: what will be done, on whom, why, what must hold before and after, and what undoes it.

mod action;
mod gate;
mod member;
mod replace;
mod restore;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::observe::inventory::ListedMembers;
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, HoldPoint};
use crate::units::{Bytes, ClusterId, ClusterName, MemberId, MemberName, Minor, Revision, Sha256, Span, Version};

pub use action::{
    Action, BackupAction, BinaryRepair, CreateAction, DowngradeOrder, FIRST_KEY, FirstWrite, Moment, RaftSnapshots,
    V2Backup, V2KeysInSnapshot, V3Backup,
};
pub use gate::Gate;
pub use member::{BinaryChange, HandOver, MemberAction, Operation, Role};
pub use replace::{
    DataCopy, MemberReplacement, REPLACEMENT_FORMAT, ReplaceAction, Replacement, ReplacementKind, ReplacementPhase,
};

pub use restore::{Proof, RestoreAction, RestoreMember, RestoreSource, SavedV2, SavedV3, SnapshotFile};

/// The format of a saved plan. One that does not match is refused.
pub const PLAN_FORMAT: u32 = 1;

/// What will be done to one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Plan {
    pub format: u32,
    /// Version of quorate that made it.
    pub made_by: String,
    pub kind: Kind,
    pub cluster: ClusterName,
    /// Where the run of this plan is kept on the controller.
    pub state_dir: PathBuf,
    /// The user's own folder of knowledge and templates, where the spec names one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub modules_dir: Option<PathBuf>,
    /// What was declared; inline certificates and keys are replaced by their digests.
    pub declared: Cluster,
    /// Everything the decisions rest on. The plan is refused when it no longer holds.
    pub basis: Basis,
    pub summary: Summary,
    /// Releases that are put on hosts, by version and architecture.
    pub releases: Vec<ReleasePin>,
    /// One for each rung; empty when there is nothing to do. A creation is one rung without a `from`.
    pub rungs: Vec<Rung>,
    /// The rungs that follow until the declared version is reached. Each is planned again, on a fresh look, when its turn
    /// comes; what stands in the way of one of them refuses the whole plan.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub later: Vec<Foreseen>,
    /// What was checked before, and how it came out.
    pub checks: Vec<Check>,
    pub warnings: Vec<Note>,
    /// The words of `-var`, `-var-file` and `-cluster` when it was saved: what goes on from its run declares the same.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub given: Vec<String>,
    /// Those of these options whose values may be secret, without them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub untold: Vec<String>,
    /// The folder of the spec when it was saved. Absolute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec_dir: Option<PathBuf>,
}

/// A rung as it will be, by what is there now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Foreseen {
    pub from: Version,
    pub to: Version,
    /// Its steps are numbered by themselves.
    pub rung: Rung,
    pub estimate: Span,
}

impl Plan {
    /// The version that the last of its rungs leads to.
    pub fn goal(&self) -> &Version {
        self.later.last().map_or(&self.summary.to, |last| &last.to)
    }

    /// Leaves out what comes after this minor: all of it, where the cluster is there already. `false`: no rung leads to it.
    pub fn stop_at(&mut self, minor: Minor) -> bool {
        let there = self.summary.from.clone().filter(|from| from.minor() == minor);
        // A restart for the rung that follows belongs to that.
        let only_restarts = self.summary.from.as_ref() == Some(&self.summary.to) && !self.later.is_empty();
        let goes_on = self.summary.to.minor() != minor || only_restarts;
        if let Some(there) = there.filter(|_| goes_on && self.basis.cluster_version == Some(minor))
            && self.basis.members.values().all(|member| member.server_version.as_ref() == Some(&there))
        {
            self.kind = Kind::NothingToDo;
            self.rungs.clear();
            self.later.clear();
            self.releases.clear();
            self.summary.to = there;
            self.summary.estimate = Span::default();
            return true;
        }
        if self.summary.to.minor() == minor
            && self.later.first().is_none_or(|next| next.to.minor() != minor || next.from == next.to)
        {
            self.later.clear();
            return true;
        }
        let Some(place) = self.later.iter().rposition(|later| later.to.minor() == minor && later.from != later.to)
        else {
            return false;
        };
        self.later.truncate(place + 1);
        true
    }

    pub fn is_empty(&self) -> bool {
        self.rungs.iter().all(|rung| rung.steps.is_empty())
    }

    /// Whether something of a release is put on a host.
    pub fn releases_needed(&self) -> bool {
        self.steps().any(|step| matches!(step.action, Action::Stage { .. }))
    }

    /// All steps, in order.
    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.rungs.iter().flat_map(|rung| &rung.steps)
    }

    pub fn step(&self, id: StepId) -> Option<&Step> {
        self.steps().find(|step| step.id == id)
    }

    /// The digest of the whole plan: what a run refers to.
    pub fn digest(&self) -> Sha256 {
        // A plan holds only strings, numbers, lists and maps with string keys: it always serializes.
        Sha256::of(&serde_json::to_vec(self).unwrap_or_default())
    }

    /// The member that a backup is taken from, if one is.
    pub fn backup_member(&self) -> Option<MemberName> {
        self.steps().find_map(|step| match &step.action {
            Action::Backup(action) => Some(action.member.clone()),
            _ => None,
        })
    }

    /// How a member is made, if it is.
    pub fn creation_of(&self, name: &MemberName) -> Option<&CreateAction> {
        self.steps().find_map(|step| match &step.action {
            Action::CreateMember(create) if create.member == *name => Some(create.as_ref()),
            _ => None,
        })
    }

    /// The binary of this version that a member gets.
    pub fn binary_for(&self, name: &MemberName, version: &Version) -> Option<&BinaryChange> {
        let replacement = self.replacement().filter(|replacement| replacement.to == *version);
        let with_data = replacement.and_then(|replacement| replacement.members.get(name)?.binary.as_ref());
        with_data.or_else(|| {
            self.steps().find_map(|step| match &step.action {
                Action::Member(action) if action.member == *name && action.to == *version => Some(&action.binary),
                _ => None,
            })
        })
    }

    /// The backup that is restored, where one is.
    pub fn restored_from(&self) -> Option<&RestoreSource> {
        self.steps().find_map(|step| match &step.action {
            Action::CompareRestored { backup } => Some(backup.as_ref()),
            _ => None,
        })
    }

    /// Members get other options, and none another binary.
    pub fn changes_options_alone(&self) -> bool {
        let actions = || {
            self.steps().filter_map(|step| match &step.action {
                Action::Member(action) => Some(action),
                _ => None,
            })
        };
        actions().any(|action| action.keeps_its_binary() && action.settings.is_some())
            && actions().all(|action| action.from == action.to)
    }

    /// How many members are created, started, or changed.
    pub fn members_changed(&self) -> usize {
        let mut members = BTreeSet::new();
        for step in self.steps() {
            match &step.action {
                Action::Member(action) => members.extend([&action.member]),
                Action::RepairBinary(action) => members.extend([&action.member]),
                Action::CreateMember(action) => members.extend([&action.member]),
                Action::StartTogether { members: started } => members.extend(started),
                Action::ReplaceData(action) => members.extend([&action.member]),
                _ => {}
            }
        }
        members.len()
    }

    /// The words of the command, after `quorate`, that finishes a run of this plan, should it be cut short.
    pub fn finished_by(&self) -> Vec<String> {
        let word = match self.kind {
            Kind::NothingToDo | Kind::Create | Kind::Upgrade | Kind::Downgrade => "apply",
            Kind::Backup => "backup",
            Kind::Rollback => "rollback",
            Kind::Restore => "restore",
        };
        let backup = self.restored_from().map(|backup| {
            // By its id it is found in the folder of the spec alone.
            let is_kept = backup.path == self.declared.backup.dir.join(&backup.id);
            if is_kept { backup.id.clone() } else { backup.path.display().to_string() }
        });
        let bump = self.restored_from().and_then(|backup| backup.bump_revision);
        std::iter::once(word.to_owned())
            .chain(bump.map(|bump| format!("-bump-revision={bump}")))
            .chain(backup)
            .collect()
    }

    /// The words of the command, after `quorate`, that does what this plan says.
    pub fn done_by(&self) -> Vec<String> {
        let mut words = self.finished_by();
        let gives_up = |step: &Step| matches!(&step.action, Action::EndReplacement { gives_up: Some(_), .. });
        let loses = self.warnings.iter().any(|note| note.is(PlanRule::WritesLost));
        if self.steps().any(gives_up) {
            words.push("-cancel".to_owned());
        } else if self.kind == Kind::Rollback && loses {
            words.push("-points".to_owned());
        }
        words
    }

    /// The words of the command, after `quorate`, that makes such a plan again.
    pub fn made_by_words(&self) -> String {
        match (self.kind, self.replacement()) {
            (Kind::Rollback, Some(_)) => format!("plan -rollback -points -to={}", self.summary.to),
            (Kind::Rollback, None) => "plan -rollback".to_owned(),
            _ => "plan".to_owned(),
        }
    }

    /// The replacement of all data directories, where this plan does or finishes one.
    pub fn replacement(&self) -> Option<&Replacement> {
        self.steps().find_map(|step| match &step.action {
            Action::MarkReplacement(replacement) => Some(replacement.as_ref()),
            _ => None,
        })
    }

    /// The re-adding that the plan finishes, or begins first.
    pub fn readding(&self) -> Option<&Replacement> {
        self.steps().find_map(|step| match &step.action {
            Action::Member(action) => action.readds(),
            _ => None,
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    NothingToDo,
    Create,
    Upgrade,
    /// One minor down, by etcd's own call for it.
    Downgrade,
    /// A backup alone.
    Backup,
    /// Back to the version that members had before.
    Rollback,
    /// The whole cluster from a backup.
    Restore,
}

impl Kind {
    /// Whether all members may be stopped at once: only where a person asked for just that.
    pub fn may_stop_all(self) -> bool {
        matches!(self, Self::Rollback | Self::Restore)
    }
}

/// The facts a plan was decided on. Leadership is not among them: it moves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Basis {
    /// When it was seen: no two saved plans are the same one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub looked_at: String,
    pub cluster_id: Option<ClusterId>,
    /// `None` while etcd has not decided it, and where nothing exists yet.
    pub cluster_version: Option<Minor>,
    /// Sorted by id.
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
    /// Digest of what runs, when something does.
    pub running_sha256: Option<Sha256>,
    pub binary_path: Option<String>,
    /// Digest of the file that would be started next.
    pub binary_sha256: Option<Sha256>,
    /// Over what its next start will use, where that is not what it was started with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_start_sha256: Option<Sha256>,
    /// Files that it is started from, and that its account may not use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub denied: Vec<String>,
    /// Whether its data directory holds any data: started without, it would begin anew, empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub has_data: Option<bool>,
    /// Of which cluster that is, where the member does not run and cannot say so itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_of: Option<ClusterId>,
    /// Of which member of it, likewise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_of_member: Option<MemberId>,
    pub options_sha256: Option<Sha256>,
    pub unit_sha256: Option<Sha256>,
    /// Over its certificates and keys. Plans that were saved before there was this do not have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificates_sha256: Option<Sha256>,
    /// Over the files that set its options, as the next start reads them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings_sha256: Option<Sha256>,
    /// Over the note beside its data directory, where that is being replaced: who gives it up takes the note away.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replacing_sha256: Option<Sha256>,
    pub data_dir: Option<String>,
}

/// The cluster as it was when the plan was made, for the head of a rendered plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Summary {
    pub from: Option<Version>,
    pub to: Version,
    pub members: usize,
    pub leader: Option<MemberName>,
    pub db_size: Option<Bytes>,
    pub v2_keys: Option<u64>,
    pub v3_keys: Option<u64>,
    pub revision: Option<Revision>,
    /// How long it will take, by the sizes seen; for people.
    pub estimate: Span,
}

/// A release as it will be used: everything that runs is pinned by its digest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ReleasePin {
    pub version: Version,
    pub arch: String,
    pub source: String,
    /// Of the archive, when there was one.
    pub archive_sha256: Option<Sha256>,
    /// How the digest was known: `pinned`, `sums`, `first-use`.
    pub checked: String,
    /// By program: `etcd`, `etcdctl`, `etcdutl`.
    pub binaries: BTreeMap<String, PinnedBinary>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PinnedBinary {
    pub sha256: Sha256,
    pub size: Bytes,
}

/// One rung of the ladder, or the creation of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "PlanRung"))]
pub struct Rung {
    pub from: Option<Minor>,
    pub to: Minor,
    pub steps: Vec<Step>,
    /// The step that completes the rung: before it the old binaries can be put back; after it `after` holds.
    pub no_return: Option<NoReturn>,
    /// What clients will notice, and what they have to know of the new version.
    pub clients: Vec<String>,
    pub advisories: Vec<Note>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NoReturn {
    /// The last member that is changed: whichever that is at the time.
    pub before_last_member: bool,
    pub up_to_there: String,
    pub after: String,
    pub source: String,
    pub hold: Option<HoldPoint>,
    /// Why the run goes past the hold that the spec declares; `None`: it stops there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub goes_on: Option<GoesOn>,
}

/// Why a run does not stop at the hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum GoesOn {
    /// The newest run of this cluster was held before the very member that is left.
    WasHeld { run: String },
    /// Who is left is down, with the new binary in place: nobody is stopped.
    OnlyStarts,
}

/// Steps are numbered from 1 in the order of the plan.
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
    /// All must hold before the first effect.
    pub before: Vec<Gate>,
    /// All must hold before the step counts as done.
    pub after: Vec<Gate>,
    pub undo: Undo,
    /// How long it will take, by the sizes seen; for people.
    pub estimate: Span,
}

/// What undoes a step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Undo {
    /// Nothing was changed that anybody uses.
    NothingToUndo,
    /// Put the old binary back and start it.
    SwapBack,
    /// `downgrade cancel`: what the plan to the version before does.
    CancelDowngrade,
    /// `downgrade enable` again.
    EnableDowngrade,
    /// Stop what was started.
    StopAgain,
    /// Remove what was created.
    RemoveCreated,
    /// The data that was moved aside is whole: it can be moved back while all members are down.
    MoveBack,
    /// The member leaves the cluster, and joins it again with the old binary and an empty data directory.
    Readd,
    /// What was deleted is in the backup before it alone.
    RestoreBackup,
}

/// How a check before the first step came out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "PlanCheck"))]
pub struct Check {
    /// Stable name of the rule.
    pub rule: String,
    pub outcome: CheckOutcome,
    pub text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum CheckOutcome {
    Passed,
    /// Cannot be known before the step that finds out.
    Later,
    Warning,
}

/// A sentence with the stable name of what it comes from.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Note {
    pub rule: String,
    pub member: Option<MemberName>,
    pub text: String,
    pub source: Option<String>,
}

/// Why there is no plan: one of possibly many reasons.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Refusal {
    /// Stable name of the rule.
    pub rule: String,
    pub member: Option<MemberName>,
    pub host: Option<String>,
    /// What was seen.
    pub seen: String,
    /// What must hold.
    pub must: String,
    /// What to do.
    pub fix: String,
    pub source: Option<String>,
    /// What quorate would change in files, if the spec allowed it: as `diff -u` shows it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diff: Vec<String>,
}
