//! Errors of the drift service itself: a check that failed, or a notification that was not delivered.

use serde::{Deserialize, Serialize};

use super::latest::CHECK_TIMEOUT;
use crate::units::{Fix, Problem, RuleId, RuleKind, rules};

rules! {
    /// The rules of the drift service itself.
    WatchRule of RuleKind::Command;
    LookInTime: "look-in-time",
        "Each check by the drift service finishes within five minutes.",
        "A slower check delays the next one, and its findings are never reported.",
        "To see what the check is waiting for, run QUORATE_LOG=debug quorate drift.";
    NoticeTaken: "notice-taken",
        "The receivers in the drift block are reachable and accept notifications.",
        "A change that is never reported goes unnoticed until it causes an outage.",
        "Check that `webhook` and `alertmanager` in the drift block are correct and reachable from this machine. An \
         undelivered notification is sent again after the next check.";
}

/// An error that a service or a sweep reports, and after which it goes on.
pub type Trouble = Problem<RuleId>;

pub(crate) fn timed_out() -> Trouble {
    let message = format!("the check did not finish within {} s", CHECK_TIMEOUT.as_secs());
    Problem::observed(message).fix(WatchRule::LookInTime.fix()).under(WatchRule::LookInTime.into())
}

pub(crate) fn not_delivered(message: String) -> Trouble {
    let fix = "check that the drift block has the correct URL, and that it is reachable from this machine; the \
               notification is sent again after the next check";
    Problem::observed(message).fix(fix).under(WatchRule::NoticeTaken.into())
}

#[cfg(test)]
pub fn example(message: &str) -> Trouble {
    Problem::observed(message).fix("see that ssh reaches it").under(RuleId::named("something-seen"))
}

/// An error in the usual form: what was observed, the rule that it violates, and what to do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Trouble"))]
pub(crate) struct StoredTrouble {
    /// A rule name that `explain` knows.
    rule: RuleId,
    message: String,
    /// The hints, one sentence each.
    todo: Vec<Fix>,
}

impl From<Trouble> for StoredTrouble {
    fn from(Trouble { rule, observed, fixes, .. }: Trouble) -> Self {
        Self { rule, message: observed, todo: fixes }
    }
}

impl From<StoredTrouble> for Trouble {
    fn from(StoredTrouble { rule, message, todo }: StoredTrouble) -> Self {
        Problem::observed(message).fixes(todo).under(rule)
    }
}
