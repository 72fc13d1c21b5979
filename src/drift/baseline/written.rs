//! What runs have set out to write on a member. It is stored before the first effect, so that even after a crash the changes
//! of a run can be told from manual ones.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::member::options_of;
use super::outline;
use super::unaccepted::{Unaccepted, redact_lines};
use crate::facts::inventory::MemberFacts;
use crate::facts::redaction::redact;
use crate::facts::settings::{FileEdit, SettingsChange};
use crate::facts::survey::SurveyedMember;
use crate::knowledge::Knowledge;
use crate::plan::model::{Action, BinaryChange, ClusterOp, MembershipChange, Plan};
use crate::plan::preconditions::preparation::settings::at_start;
use crate::settings::after_change;
use crate::units::Sha256;
use crate::units::image::MASK;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Written {
    /// All its files are new.
    pub is_created: bool,
    /// The manual changes of other members, which those files may have too.
    #[serde(skip_serializing_if = "Unaccepted::is_empty")]
    pub inherited: Unaccepted,
    /// The values that each option may have by now. `None` means that it is not set.
    pub options: BTreeMap<String, BTreeSet<Option<String>>>,
    pub binaries: BTreeSet<Sha256>,
    pub has_new_peer_urls: bool,
    added_lines: BTreeSet<String>,
    removed_lines: BTreeSet<String>,
    /// The directories between which its data moves.
    directories: BTreeSet<String>,
}

impl Written {
    pub fn add(&mut self, plan: &Plan, member: &SurveyedMember<'_>, knowledge: &Knowledge) {
        let name = &member.view.name;
        let mut facts = member.facts().map(|facts| at_start(facts).into_owned());
        for action in plan.steps().map(|step| &step.action).filter(|action| action.subject() == Some(name)) {
            self.has_new_peer_urls |= plan.kind.changes_identity_record();
            let (binary, change) = match action {
                Action::Member(turn) => (Some(&turn.binary), turn.settings.as_ref()),
                Action::ReplaceData(swap) | Action::RevertData(swap) => {
                    (swap.replacement.binary.as_ref(), swap.replacement.settings.as_ref())
                }
                Action::Membership(membership) => match &membership.change {
                    MembershipChange::SetInitialCluster(change) | MembershipChange::SetUrls(change) => {
                        (None, Some(change))
                    }
                    _ => (None, None),
                },
                Action::Cluster(operation) => {
                    self.add_operation(operation);
                    (None, None)
                }
                _ => (None, None),
            };
            // A restart keeps whatever binary the member has.
            if let Some(BinaryChange { old_sha256: Some(_), new_sha256, .. }) = binary {
                self.binaries.insert(*new_sha256);
            }
            if let (Some(change), Some(facts)) = (change, &mut facts) {
                self.add_change(change, facts, plan, knowledge);
            }
        }
        if let Some((planned, facts)) = plan.move_of(name).zip(facts.as_ref()) {
            for side in [&planned.source, &planned.target] {
                self.directories.extend(side.wal_dir.iter().chain([&side.data_dir]).cloned());
            }
            planned.first_edit.iter().for_each(|edit| self.add_lines(edit, facts, knowledge));
        }
    }

    fn add_operation(&mut self, operation: &ClusterOp) {
        match operation {
            ClusterOp::CreateMember(_) => self.is_created = true,
            // Any other parts that a host has lost come back as they were.
            ClusterOp::InstallMember(install) => {
                self.is_created |= install.missing.is_none() || !install.files.is_empty()
            }
            ClusterOp::RepairBinary(repair) => drop(self.binaries.insert(repair.new_sha256)),
            _ => {}
        }
    }

    /// Leaves `facts` as they are after the change.
    fn add_change(&mut self, change: &SettingsChange, facts: &mut MemberFacts, plan: &Plan, knowledge: &Knowledge) {
        change.files.iter().for_each(|edit| self.add_lines(edit, facts, knowledge));
        let Some(after) = after_change(facts, change, &plan.summary.to, knowledge) else { return };
        let old = options_of(facts, knowledge);
        let new = options_of(&after, knowledge);
        for name in old.keys().chain(new.keys()).filter(|name| old.get(*name) != new.get(*name)) {
            self.options.entry(name.clone()).or_default().insert(new.get(name).cloned());
        }
        *facts = after;
    }

    fn add_lines(&mut self, edit: &FileEdit, facts: &MemberFacts, knowledge: &Knowledge) {
        let image = facts.container.as_ref().map_or(MASK, |container| &container.image);
        let outlined = |lines: &[String]| outline::lines(&lines.join("\n").replace(MASK, image), knowledge);
        for hunk in &edit.hunks {
            let old = outlined(&hunk.old);
            let new = outlined(&hunk.new);
            // A line in which only an option changes may have a manual change too.
            self.removed_lines.extend(old.iter().filter(|line| !new.contains(line)).cloned());
            self.added_lines.extend(new.iter().filter(|line| !old.contains(line)).cloned());
        }
    }

    pub fn leave_out(&mut self, changes: &Unaccepted) {
        for (name, values) in &changes.options {
            if let Some(written) = self.options.get_mut(name) {
                written.remove(&values.found);
            }
        }
        self.added_lines.retain(|line| !changes.added_lines.contains(line));
        self.removed_lines.retain(|line| !changes.removed_lines.contains(line));
    }

    pub fn redact(&mut self) {
        self.inherited.redact();
        redact_lines(&mut self.added_lines);
        redact_lines(&mut self.removed_lines);
    }

    pub fn edits_files(&self) -> bool {
        !self.options.is_empty()
            || !self.binaries.is_empty()
            || !self.added_lines.is_empty()
            || !self.removed_lines.is_empty()
    }

    /// `image` is the one that the member has now.
    pub fn adds_line(&self, path: &str, line: &str, image: Option<&str>) -> bool {
        let names_new_image = !self.binaries.is_empty() && image.is_some_and(|image| mentions(line, image));
        self.added_lines.contains(line) || names_new_image || self.is_part_of_move(path, line)
    }

    pub fn removes_line(&self, path: &str, line: &str) -> bool {
        self.removed_lines.contains(line) || self.is_part_of_move(path, line)
    }

    fn is_part_of_move(&self, path: &str, line: &str) -> bool {
        let is_own_drop_in = |directory: &String| {
            crate::site::moves::drop_in_names(directory).iter().any(|name| path.ends_with(name.as_str()))
        };
        self.directories.iter().any(|directory| mentions(line, directory) || is_own_drop_in(directory))
    }
}

/// An unusual name is in an outline only as its digest.
fn mentions(line: &str, name: &str) -> bool {
    line.contains(name) || line.contains(&redact(name))
}
