//! Errors of the drift service itself: a check that failed, or a notification that was not delivered.

use super::latest::CHECK_TIMEOUT;
use crate::units::{Fix, RuleKind, TypedFixes, rules};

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

/// An error in the usual form: what was observed, the rule that it violates, and what to do.
#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Trouble {
    /// A rule name that `explain` knows.
    pub rule: String,
    #[serde(rename = "message")]
    pub seen: String,
    /// The hints, one sentence each.
    pub todo: Vec<String>,
    #[serde(skip)]
    pub typed: TypedFixes,
}

impl PartialEq for Trouble {
    fn eq(&self, other: &Self) -> bool {
        self.stored_fields() == other.stored_fields()
    }
}

impl Eq for Trouble {}

impl Trouble {
    fn stored_fields(&self) -> impl Eq {
        let Self { rule, seen, todo, typed: _ } = self;
        (rule, seen, todo)
    }

    pub(crate) fn new(rule: String, seen: String, fixes: Vec<Fix>) -> Self {
        Self { rule, seen, todo: Fix::texts(&fixes), typed: TypedFixes(fixes) }
    }

    pub(crate) fn fixes(&self) -> Vec<Fix> {
        self.typed.of(&self.todo)
    }

    #[cfg(test)]
    pub fn example(seen: &str) -> Self {
        Self::new("something-seen".to_owned(), seen.to_owned(), vec!["see that ssh reaches it".into()])
    }

    pub(crate) fn timed_out() -> Self {
        Self::new(
            WatchRule::LookInTime.name().to_owned(),
            format!("the check did not finish within {} s", CHECK_TIMEOUT.as_secs()),
            vec![WatchRule::LookInTime.fix()],
        )
    }

    pub(crate) fn not_delivered(seen: String) -> Self {
        let todo = "check that the drift block has the correct URL, and that it is reachable from this machine; the \
             notification is sent again after the next check";
        Self::new(WatchRule::NoticeTaken.name().to_owned(), seen, vec![Fix::from(todo)])
    }
}
