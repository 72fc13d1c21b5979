//! What a service tells besides what it sees: that nobody could look, or that somebody was not told.

use super::latest::LONGEST_LOOK;
use crate::units::{RuleKind, rules};

rules! {
    /// What the service itself is held to.
    WatchRule of RuleKind::Command;
    LookInTime: "look-in-time",
        "A look of the service is done within five minutes.",
        "The next one would be late, and nobody would hear of what it sees.",
        "See what it waits for: QUORATE_LOG=debug quorate drift.";
    NoticeTaken: "notice-taken",
        "Whom the drift block names is reached, and takes what it is told.",
        "A change that nobody hears of is found on the day on which it hurts.",
        "See that `webhook` and `alertmanager` of the drift block are right, and can be reached from here. What did not get \
         through is told after the next look.";
}

/// In the shape that all errors have: what was seen, the rule that it is about, what to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trouble {
    /// A name that `explain` knows.
    pub rule: String,
    pub seen: String,
    /// A sentence each.
    pub todo: Vec<String>,
}

impl Trouble {
    #[cfg(test)]
    pub fn example(seen: &str) -> Self {
        Self {
            rule: "something-seen".to_owned(),
            seen: seen.to_owned(),
            todo: vec!["see that ssh reaches it".to_owned()],
        }
    }

    pub(crate) fn late() -> Self {
        Self {
            rule: WatchRule::LookInTime.name().to_owned(),
            seen: format!("the look was not done after {} s", LONGEST_LOOK.as_secs()),
            todo: vec![WatchRule::LookInTime.advice()],
        }
    }

    pub(crate) fn not_told(seen: String) -> Self {
        let todo = "see that the drift block names the right place, and that it can be reached from here; this is told again \
                    after the next look";
        Self { rule: WatchRule::NoticeTaken.name().to_owned(), seen, todo: vec![todo.to_owned()] }
    }
}
