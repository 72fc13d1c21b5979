//! Why a change log cannot give what was asked for.

use std::path::PathBuf;

use crate::units::{Fix, Hinted, Revision, Timestamp, fix, quorate};

#[derive(Debug, thiserror::Error)]
pub enum LogError {
    #[error("there is no change log with a base backup")]
    NoLog,
    #[error("the change log does not have revision {0}")]
    NoRevision(Revision),
    #[error(
        "revision {revision} is neither in a change log nor in the history of the cluster, which is at revision {now}"
    )]
    NotInHistory { revision: Revision, now: Revision },
    #[error("the change log does not cover {0}")]
    NoTime(Timestamp),
    #[error("the change log ends at {end}, before {wanted}")]
    Ended { wanted: Timestamp, end: Timestamp },
    #[error("{wanted} is in the future: it is now {now}")]
    Future { wanted: Timestamp, now: Timestamp },
    #[error("the change log ends at {end}, but it is now {now}, so its recorder's clock or this one is wrong")]
    ClockAhead { end: Timestamp, now: Timestamp },
    #[error(
        "the recorder's clock went back from {from} to {to}, so the change log cannot tell which writes precede that time"
    )]
    ClockWentBack { from: Timestamp, to: Timestamp },
    #[error("backup {0} is not a base of the change log")]
    NoBase(String),
    #[error("this part of the change log cannot be restored, because its base, backup {0}, is missing or damaged")]
    BaseMissing(String),
    #[error("the change log has no times between {from} and {to}, because its recorder was not running or was behind")]
    NoTimes { from: Timestamp, to: Timestamp, revision: Revision },
    #[error("a segment of the change log is missing or damaged after revision {after}")]
    Hole { after: Revision },
    #[error(
        "backup {backup} has the newest v2 keys, but only the change log has the v3 keys up to revision {revision}"
    )]
    LacksV2Keys { backup: String, revision: Revision },
    #[error("{path}: {flaw}")]
    Segment { path: PathBuf, flaw: Flaw, after: Revision },
    #[error("the replayed data has HashKV {replayed:08x} at revision {revision}, but the cluster had {recorded:08x}")]
    Differs { revision: Revision, replayed: u32, recorded: u32 },
}

/// What is wrong with a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Flaw {
    #[error("it is truncated")]
    Truncated,
    #[error("it is not a segment of a change log, or has a newer format")]
    Format,
    #[error("it does not match its checksum")]
    Checksum,
    #[error("it belongs to another timeline, or has other revisions than its name says")]
    Misplaced,
    #[error("its revisions cannot be decoded")]
    Payload,
    #[error("it is encrypted, and no age key was given")]
    NoIdentity,
    #[error("it is not encrypted to any of the given age keys")]
    WrongIdentity,
    #[error("it is not signed by a key in signed_by")]
    Unsigned,
    #[error("it was not written by a recorder that the state knows")]
    UnknownRecorder,
    #[error("its revisions exceed the size limit")]
    TooLarge,
}

impl Flaw {
    /// The others are about the reader's keys.
    pub(in crate::backup) fn is_damage(self) -> bool {
        !matches!(self, Self::NoIdentity | Self::WrongIdentity | Self::Unsigned | Self::UnknownRecorder)
    }
}

impl Hinted for LogError {
    fn fixes(&self) -> Vec<Fix> {
        let fix: Fix = match self {
            Self::NoLog => {
                fix!(
                    "restore a backup by its ID from ",
                    quorate!("backup", "list"),
                    ". To record a log, run ",
                    quorate!("backup", "-follow"),
                    " as a service"
                )
            }
            Self::NoRevision(_) | Self::NoTime(_) | Self::NoBase(_) => {
                fix!("run ", quorate!("backup", "list"), " to see the ranges that can be restored")
            }
            Self::NotInHistory { .. } => {
                fix!(
                    "see the available revisions with ",
                    quorate!("backup", "log"),
                    ", or pass the ID of a backup from ",
                    quorate!("backup", "list")
                )
            }
            Self::BaseMissing(_) => {
                fix!(
                    "copy that backup back if you have it elsewhere, or choose another backup or moment from ",
                    quorate!("backup", "list")
                )
            }
            Self::Ended { .. } => fix!("use -to-time=latest for all that was recorded"),
            Self::Future { .. } => {
                fix!(
                    "check the time zone: Z means UTC, so end a local time with its offset, such as +01:00. Or \
                     give a duration, such as -to-time=10m for ten minutes ago"
                )
            }
            Self::ClockAhead { .. } | Self::ClockWentBack { .. } => fix!(
                "find the revision with ",
                quorate!("backup", "log"),
                " and pass it as -to-revision, or use -to-time=latest for all that was recorded"
            ),
            Self::NoTimes { revision, .. } => fix!(
                "use -to-revision={revision} for the start of that period, or find a later revision with ",
                quorate!("backup", "log")
            ),
            Self::Segment { flaw: Flaw::UnknownRecorder, after, .. } => fix!(
                "use -to-revision={after}, which is the last revision before it. If your recorder has another state, and you \
                 trust all who can write to the store, add -allow-unsigned"
            ),
            Self::Segment { flaw: Flaw::Unsigned, after, .. } => fix!(
                "use -to-revision={after}, which is the last revision before it. If it is older than signed_by and you \
                 trust all who can write to the store, add -allow-unsigned"
            ),
            Self::Segment { flaw, .. } if !flaw.is_damage() => {
                fix!(
                    "pass the private key with -age-key=FILE, or set QUORATE_AGE_IDENTITY_FILE or QUORATE_AGE_IDENTITY"
                )
            }
            Self::LacksV2Keys { backup, .. } => {
                fix!("name {backup} to keep the v2 keys, or use -to-time=latest to do without them")
            }
            Self::Hole { after } | Self::Segment { after, .. } => {
                fix!("use -to-revision={after}, which is the last revision before it, or restore a later backup")
            }
            Self::Differs { .. } => {
                fix!(
                    "restore a backup or an earlier revision instead. To check the members for different data, \
                     run ",
                    quorate!("doctor")
                )
            }
        };
        vec![fix]
    }
}
