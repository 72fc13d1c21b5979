//! Data replacement, shared by a whole-cluster rollback and a restore: at the user's request, all members are stopped
//! at once and their data is replaced. It also covers re-adding one member whose data the older version cannot read.
//!
//! Nothing is deleted. Next to each data directory `DATA`:
//!
//! - `DATA.quorate-in-ID` is the incoming data, staged while the members are still running;
//! - `DATA.quorate-replaced-ID` is the previous data, moved aside;
//! - `DATA.quorate-replacing` is the marker file. It is written next to **every** data directory before the first is
//!   replaced, and removed when all members are serving again. In a re-add it is written only for that member, before
//!   it leaves the cluster. It holds everything that a run needs to finish the replacement without local state.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::facts::inventory::{DataDirFacts, ListedMember};
use crate::facts::settings::SettingsChange;
use crate::units::{Bytes, Invocation, MemberName, Sha256, Version, quorate};

/// The format version of the marker file. A marker with another version is refused.
pub const REPLACEMENT_FORMAT: u32 = 1;

/// The content of the marker file that is kept next to each data directory during a replacement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "PlanReplacement"))]
pub struct Replacement {
    pub format: u32,
    pub kind: ReplacementKind,
    /// The ID in the name of everything that is staged or moved aside. `None` in a plan that starts a replacement,
    /// which then uses its run's ID. A marker file on a host always has it.
    pub id: Option<String>,
    pub phase: ReplacementPhase,
    pub from: Version,
    pub to: Version,
    /// An earlier replacement that had already replaced some members' data when this one superseded it. Some members no
    /// longer have their original data, so this replacement cannot be canceled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub over: Option<String>,
    /// The source of the new data, for display: the runs that took the rollback points, or a backup ID.
    pub source: String,
    /// The amount that is added to the revision. A run that resumes it must add the same amount, or members would
    /// differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bump_revision: Option<u64>,
    /// The new data has today's leases or users in place of its own.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_holdings: bool,
    /// The run that began it was given `-restore-leases`. Some members may have the result, so it holds until the end.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restores_leases: bool,
    /// The same for `-restore-users`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restores_users: bool,
    /// The members that are started first, together. They are exactly a quorum.
    pub first: Vec<MemberName>,
    /// The other members, started one at a time in this order.
    pub then: Vec<MemberName>,
    /// For a re-add, the member's previous entry. For a restore, the names and IDs of the members before it.
    pub member_list: Vec<ListedMember>,
    pub members: BTreeMap<MemberName, MemberReplacement>,
}

impl Replacement {
    pub(crate) fn invocation(&self) -> Invocation {
        match self.kind {
            ReplacementKind::Rollback => quorate!("rollback"),
            ReplacementKind::Readd => quorate!("apply"),
            ReplacementKind::Restore => quorate!("restore", self.backup()),
        }
    }

    /// The ID of the run that began the replacement, for messages.
    pub(crate) fn run_label(&self) -> &str {
        self.id.as_deref().unwrap_or("?")
    }

    /// For a re-add, returns the member's name, its replacement and its previous member list entry.
    pub fn readded(&self) -> Option<(&MemberName, &MemberReplacement, &ListedMember)> {
        if self.kind != ReplacementKind::Readd {
            return None;
        }
        let (name, member) = self.members.first_key_value()?;
        let before = self.member_list.iter().find(|listed| listed.name == name.as_str())?;
        Some((name, member, before))
    }

    /// Whether `rollback -undo-restore` has returned this directory to its previous data. It moves the restored data aside under
    /// the ID of its own run, with `.1`.
    pub(crate) fn is_undone_in(&self, data: &DataDirFacts) -> bool {
        let is_previous = data.not_put_in_place && !data.set_aside.iter().any(|run| Some(run) == self.id.as_ref());
        self.kind == ReplacementKind::Restore && is_previous && self.undone_by(data).next().is_some()
    }

    /// Returns the IDs under which `rollback -undo-restore` has moved the restored data aside.
    pub(crate) fn undone_by<'a>(&'a self, data: &'a DataDirFacts) -> impl Iterator<Item = &'a String> {
        data.set_aside.iter().filter(|run| run.ends_with(".1") && Some(*run) > self.id.as_ref())
    }

    /// Returns the ID of the backup in its store.
    pub(crate) fn stored_backup(&self) -> &str {
        stored_id(self.backup())
    }

    /// Returns the backup ID for use in a command line. `source` comes from a host, so anything that is not a valid ID
    /// is replaced by a placeholder.
    pub(crate) fn backup(&self) -> &str {
        let is_id = |text: &str| {
            let plain = text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
            plain && text.starts_with(|c: char| c.is_ascii_alphanumeric())
        };
        if is_id(&self.source) { &self.source } else { "BACKUP" }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum ReplacementKind {
    Rollback,
    Restore,
    /// One member leaves the cluster and rejoins with an empty data directory and an older binary. The cluster keeps
    /// serving.
    Readd,
}

/// The phase of the replacement that all hosts have recorded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum ReplacementPhase {
    /// No member may run, because some have their new data and others their old.
    Replacing,
    /// All members have their new data, and the first quorum is starting. No other member may run yet.
    Starting,
    /// The first quorum has served. The cluster now operates normally, and the remaining members join it.
    Joining,
}

/// What is replaced on one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MemberReplacement {
    pub data_dir: String,
    /// The WAL directory, if it is outside the data directory.
    pub wal_dir: Option<String>,
    /// The member had no data to move aside.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_empty: bool,
    /// A disk was mounted at the data directory.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_mount_point: bool,
    /// The rollback point that replaces the data. It is copied, never moved, so that it stays usable until the end.
    /// `None` if the new data is already staged, as in a restore.
    pub copy_of: Option<DataCopy>,
    /// The rollback points taken after that one. They belong to the history that is abandoned.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub given_up: Vec<String>,
    /// The size of the copied data, as far as it is known. Used for timeouts and display.
    pub size: Bytes,
    /// The binary that is installed with the data.
    pub binary: Option<BinaryChange>,
    /// The edits that return the settings files to their state under that binary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<SettingsChange>,
}

/// A copy of a member's data on its host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DataCopy {
    pub data: String,
    /// The copy of a WAL directory that is outside the data directory.
    pub wal: Option<String>,
}

/// Replace the data of one stopped member, and then its binary if needed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ReplaceAction {
    pub member: MemberName,
    /// See [`Replacement::id`].
    pub id: Option<String>,
    pub from: Version,
    pub to: Version,
    pub replacement: MemberReplacement,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BinaryChange {
    /// The path that the member is started from.
    pub path: String,
    pub old_sha256: Option<Sha256>,
    pub new_sha256: Sha256,
    /// The path of the staged new binary.
    pub staged: String,
    /// The path where the old binary is kept.
    pub kept: String,
}

pub(crate) fn start_over(backup: &str) -> Invocation {
    quorate!("restore", "-from-scratch", backup)
}

/// Ends the ID of a backup that is restored without its leased keys.
pub(crate) const UNLEASED: &str = ".unleased";

pub(crate) fn stored_id(restored_id: &str) -> &str {
    restored_id.strip_suffix(UNLEASED).unwrap_or(restored_id)
}
