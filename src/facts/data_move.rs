//! The move of a member's data or WAL to another directory of its host.
//!
//! A member must never start empty or on an outdated copy, wherever a run is interrupted. So the order is:
//!
//! 1. A [`MoveRecord`] is written, and the files are copied under a name that etcd ignores.
//! 2. The member stops. The copy is updated, flushed and renamed, so that both sides are equal.
//! 3. One file of the member is replaced. This alone decides which side it uses.
//! 4. The other side is moved aside, and the record is finished. The next plan does this for any record that is not.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::facts::inventory::{DataDirFacts, HostFacts};
use crate::units::Bytes;

pub(crate) const MOVE_RECORD_FORMAT: u32 = 1;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum DataPart {
    Data,
    Wal,
}

impl DataPart {
    /// In the order in which they move.
    pub const ALL: [Self; 2] = [Self::Data, Self::Wal];

    pub fn option(self) -> &'static str {
        match self {
            Self::Data => "data-dir",
            Self::Wal => "wal-dir",
        }
    }

    pub fn noun(self) -> &'static str {
        match self {
            Self::Data => "data",
            Self::Wal => "WAL",
        }
    }

    /// Returns where this part is on the host.
    pub fn path_in(self, data: &DataDirFacts) -> String {
        match self {
            Self::Data => data.path.clone(),
            Self::Wal => data.wal_dir.clone().unwrap_or_else(|| default_wal_dir(&data.path)),
        }
    }
}

pub(crate) fn default_wal_dir(data_dir: &str) -> String {
    format!("{data_dir}/member/wal")
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum MoveSide {
    Source,
    Target,
}

/// The latest move of one part, in `STORE/moves/ID.json` on the host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MoveRecord {
    pub format: u32,
    pub id: u64,
    pub part: DataPart,
    /// The data directory, or the value of `wal-dir`, before the first move.
    pub origin: String,
    pub from: String,
    pub to: String,
    /// A WAL directory that goes along with the data, relative to it.
    pub inner_wal: Option<String>,
    /// The member uses `to`, and `from` has been cleared.
    pub is_finished: bool,
}

impl MoveRecord {
    /// Returns the record of the host's member, and the side that the member is set to use.
    pub fn of(host: &HostFacts, part: DataPart) -> Option<(&Self, MoveSide)> {
        let path = part.path_in(&host.member.as_ref()?.data_dir);
        let records = host.vitals.moves.iter().filter(|record| record.part == part);
        let matching = records.filter_map(|record| Some((record, record.side_at(&path)?)));
        matching.min_by_key(|(record, _)| record.is_finished)
    }

    fn side_at(&self, path: &str) -> Option<MoveSide> {
        if self.to == path {
            return Some(MoveSide::Target);
        }
        (self.from == path && !self.is_finished).then_some(MoveSide::Source)
    }

    pub fn reversed(&self) -> Self {
        Self { from: self.to.clone(), to: self.from.clone(), ..self.clone() }
    }

    pub fn finished_at(&self, side: MoveSide) -> Self {
        let record = match side {
            MoveSide::Source => self.reversed(),
            MoveSide::Target => self.clone(),
        };
        Self { is_finished: true, ..record }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct FileSystem {
    pub mount_point: String,
    pub device: String,
    pub device_number: u64,
    pub kind: String,
    pub free: Bytes,
}

/// What a host is asked before a move is planned.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TargetQuery {
    pub from: String,
    pub to: String,
    pub data_dir: String,
    pub unit: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TargetFacts {
    pub source: FileSystem,
    pub target: FileSystem,
    /// The paths without links.
    pub real_source: String,
    pub real_target: String,
    /// What has to be copied.
    pub size: Bytes,
    /// What an interrupted move has copied.
    pub staged: Bytes,
    /// The names in the target, except for `lost+found` and quorate's own.
    pub entries: Vec<String>,
    pub is_same_directory: bool,
    pub is_read_only: bool,
    /// Neither `fstab` nor a unit mounts the target's file system at boot.
    pub is_mounted_by_hand: bool,
    /// The directory above the target exists, and the member's account cannot write to it.
    pub is_parent_foreign: bool,
    /// A mount point above the target that `fstab` or a unit has, with nothing mounted.
    pub unmounted: Option<String>,
    pub file_in_the_way: Option<String>,
    /// The etcd that runs in the target.
    pub holder: Option<String>,
    /// The data directory of another member, above the target.
    pub enclosing_data: Option<String>,
    pub link_in_source: Option<String>,
    /// The owner of the data, and a directory above the target that it cannot enter.
    pub denied: Option<(String, String)>,
    /// The properties of the member's unit that restrict its view of the file system.
    pub sandbox: BTreeMap<String, String>,
    /// The name that systemd has for the source's mount.
    pub source_mount_unit: Option<String>,
    /// The lines of the member's unit and all its drop-ins that may name that mount, each with its file.
    pub unit_lines: Vec<(String, String)>,
}
