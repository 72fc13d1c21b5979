//! What runs have left undone. It stays on record until a later run does it, or a person dismisses it.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::Chore;
use crate::spec::hooks::RollingOperation;
use crate::units::{Fix, MemberName, Timestamp, fix, quorate};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub(crate) enum Owed {
    Turn(OwedTurn),
    /// A job of `maintain` has failed.
    Job {
        run: String,
        task: Chore,
    },
    /// The `client_urls` hooks have not heard of a change. `known` is what they have last heard.
    ClientUrls {
        run: String,
        known: BTreeSet<String>,
    },
    /// What the run has left is unknown.
    UnreadableRun {
        run: String,
    },
}

/// A member's turn that was begun and not finished.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct OwedTurn {
    pub run: String,
    pub member: MemberName,
    /// The operation whose `after_start` hooks have not all run.
    pub hooks: Option<RollingOperation>,
    /// `maintain` has stopped the member, and was interrupted before it could start it.
    pub may_start: bool,
    /// The boot ID from which the run has started a reboot, if it got that far.
    pub rebooted_from: Option<String>,
    /// The controller has died during a hook, which may run on until then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hook_ends_by: Option<Timestamp>,
}

impl Owed {
    pub fn turn(&self) -> Option<&OwedTurn> {
        match self {
            Self::Turn(turn) => Some(turn),
            Self::Job { .. } | Self::ClientUrls { .. } | Self::UnreadableRun { .. } => None,
        }
    }

    pub fn client_urls(&self) -> Option<&BTreeSet<String>> {
        match self {
            Self::ClientUrls { known, .. } => Some(known),
            _ => None,
        }
    }

    pub fn is_failure_of(&self, chore: Chore) -> bool {
        matches!(self, Self::Job { task, .. } if *task == chore)
    }

    pub fn hint(&self) -> Fix {
        match self {
            Self::Turn(OwedTurn { member, .. }) => fix!(
                "fix what has stopped the run, and finish the turn with ",
                quorate!("maintain"),
                ". If you have finished it by hand, run ",
                quorate!("maintain", "dismiss", member)
            ),
            Self::ClientUrls { .. } => fix!(
                "run ",
                quorate!("apply"),
                ", which calls them. If you have updated the clients by hand, run ",
                quorate!("maintain", "dismiss")
            ),
            Self::Job { run, .. } | Self::UnreadableRun { run } => fix!(
                "find the cause with ",
                quorate!("runs", "show", run),
                " and fix it. Then let maintenance go on with ",
                quorate!("maintain", "dismiss")
            ),
        }
    }
}

impl fmt::Display for Owed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Turn(OwedTurn { run, member, hooks: Some(_), .. }) => {
                write!(f, "run {run} owes {member} its after_start hooks")
            }
            Self::Turn(OwedTurn { run, member, .. }) => write!(f, "run {run} has not finished the turn of {member}"),
            Self::ClientUrls { run, .. } => write!(f, "run {run} owes the clients its client_urls hooks"),
            Self::Job { run, task } => write!(f, "the {} has failed in run {run}", task.noun()),
            Self::UnreadableRun { run } => write!(f, "run {run} cannot be read, so what it has left is unknown"),
        }
    }
}
