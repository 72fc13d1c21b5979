//! What is in doubt about the origin of something that was read from the backup store.

use std::collections::BTreeSet;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StoredContent {
    /// With its ID.
    Backup(String),
    /// The record of the members' files that a run has renewed.
    SetupRecord,
    ChangeLog,
}

/// The gravest comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DoubtReason {
    /// The state has another record of it.
    Differs,
    /// The spec names public keys, and none of them has signed it.
    Unsigned,
    /// A block of the change log is not signed by a recorder that the state knows.
    UnknownRecorder,
    DatedInFuture,
    /// The spec names no public key, and the state has no record of it.
    Unproved,
    /// The spec asks for encryption.
    Unencrypted,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Doubt {
    pub reason: DoubtReason,
    pub content: StoredContent,
}

/// The doubts about all that a command has read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Doubts {
    /// About what it uses anyway.
    pub used: BTreeSet<Doubt>,
    /// Those for which it leaves something out.
    pub ignored: BTreeSet<Doubt>,
}

impl Doubts {
    pub fn add(&mut self, other: Self) {
        self.used.extend(other.used);
        self.ignored.extend(other.ignored);
    }
}
