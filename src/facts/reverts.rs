//! What `apply` takes back on a member, because it was changed by hand or the spec has dropped it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// It is empty in an observation. `drift` fills it in for a plan of `apply`, so no other command reverts anything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Reverts {
    /// The values that options get back. An empty one removes the option.
    pub options: BTreeMap<String, String>,
    /// Set if the unit or the manifest is written again from its template.
    pub definition: Option<DefinitionSource>,
    /// The process runs another build than the declared release.
    pub running_binary: bool,
    /// The file on disk is neither the running binary nor a release that quorate has staged.
    pub binary_file: bool,
    /// The unit to enable.
    pub disabled_unit: Option<String>,
    pub modes: Vec<ModeChange>,
    /// The member has manual changes besides these, which no person has accepted.
    pub leaves_changes: bool,
    /// The options that a person has changed, and that `apply` changes back, whether or not the spec declares them.
    pub manual_options: BTreeSet<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DefinitionSource {
    BuiltIn,
    /// The text of the user's unit template.
    Template(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ModeChange {
    pub path: String,
    /// Octal, such as `777`.
    pub from: String,
    pub to: String,
}

impl Reverts {
    pub fn edits_files(&self) -> bool {
        !self.options.is_empty() || self.definition.is_some()
    }

    pub fn needs_restart(&self) -> bool {
        self.edits_files() || self.running_binary
    }

    /// Forgets what a rolling pass puts right.
    pub fn finish_pass(&mut self) {
        *self = Self {
            disabled_unit: self.disabled_unit.take(),
            modes: std::mem::take(&mut self.modes),
            ..Self::default()
        };
    }
}
