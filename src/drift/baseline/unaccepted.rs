//! Manual changes that a run has come across. A later run may copy them: a rollback from the files that it has kept, or a new
//! member from its model. That does not accept them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::MemberBaseline;
use crate::facts::redaction::redact;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Unaccepted {
    pub options: BTreeMap<String, OptionValues>,
    pub added_lines: BTreeSet<String>,
    pub removed_lines: BTreeSet<String>,
}

/// `None` means that the option is not set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OptionValues {
    pub accepted: Option<String>,
    pub found: Option<String>,
}

pub(super) fn redact_lines(lines: &mut BTreeSet<String>) {
    *lines = lines.iter().map(|line| redact(line)).collect();
}

impl Unaccepted {
    pub fn between(accepted: &MemberBaseline, now: &MemberBaseline) -> Self {
        let mut changes = Self::default();
        if !now.options.is_empty() && accepted.environment_unread == now.environment_unread {
            for name in accepted.options.keys().chain(now.options.keys()) {
                let values = OptionValues {
                    accepted: accepted.options.get(name).cloned(),
                    found: now.options.get(name).cloned(),
                };
                if values.accepted != values.found {
                    changes.options.insert(name.clone(), values);
                }
            }
        }
        if let (Some(accepted), Some(now)) = (&accepted.outline, &now.outline) {
            let accepted: BTreeSet<String> = accepted.lines().cloned().collect();
            let now: BTreeSet<String> = now.lines().cloned().collect();
            changes.added_lines = &now - &accepted;
            changes.removed_lines = &accepted - &now;
        }
        changes
    }

    pub fn redact(&mut self) {
        redact_lines(&mut self.added_lines);
        redact_lines(&mut self.removed_lines);
    }

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub fn extend(&mut self, other: &Self) {
        self.options.extend(other.options.clone());
        self.added_lines.extend(other.added_lines.iter().cloned());
        self.removed_lines.extend(other.removed_lines.iter().cloned());
    }

    /// Returns a new member's entry without those of these changes that it has.
    pub fn taken_out_of(&self, mut entry: MemberBaseline) -> MemberBaseline {
        for (name, values) in &self.options {
            if entry.options.get(name) == values.found.as_ref() {
                entry.set_option(name, values.accepted.clone());
            }
        }
        entry.outline = entry.outline.map(|outline| outline.keeping(|line| !self.added_lines.contains(line)));
        entry
    }
}
