//! What quorate leaves on a host.

use crate::units::{Bytes, Version};

/// A file or directory that quorate has left on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Leftover {
    pub kind: LeftoverKind,
    pub size: Bytes,
    pub path: String,
}

/// `DATA` is the data directory, its WAL directory or, inside a mount point, its `member` subdirectory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LeftoverKind {
    /// `STORE/VERSION`: a staged release, or a saved old binary.
    Release { version: Version },
    /// A release directory from which a process is running.
    UsedRelease,
    /// `DATA.quorate-RUN-vVERSION`, with its marker file.
    RollbackPoint { run: String, version: Version },
    /// `DATA.quorate-replaced-RUN`: the data that a rollback or restore moved aside.
    Replaced { run: String },
    /// `DATA.quorate-in-RUN` or `DATA.quorate-restoring-RUN`: data that was staged to replace the member's.
    Incoming { run: String },
    /// `DATA.quorate-replacing`: the marker file of a data replacement that is in progress or was interrupted.
    Note,
    /// The partial result of an interrupted copy, transfer, swap or backup.
    Part,
    /// A name with quorate's prefix that matches no known pattern.
    Unknown,
    /// `DATA.quorate-trial-ID`: the scratch directory of an interrupted trial start.
    Trial,
}
