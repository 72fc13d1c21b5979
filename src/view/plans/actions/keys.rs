//! Describes the restore of chosen keys. It shows their names, and never a value.

use super::{Description, Marker};
use crate::plan::model::{KeyDiff, KeyRestore, KeySource};
use crate::view::terminal::words::{count, grouped};

pub(super) fn describe(restore: &KeyRestore) -> Description {
    let KeyRestore { diff, through, .. } = restore;
    let summary = format!("write {} through {through}", count(diff.create.count + diff.overwrite.count, "key"));
    Description {
        summary: summary.clone(),
        headline: summary,
        details: changes(restore).into_iter().map(|(_, name, text)| (name, text)).collect(),
        marker: Some(Marker::Adds),
        ..Description::titled("restore", "keys")
    }
}

/// Returns the marker, the name and the text of each line of the diff.
pub fn changes(KeyRestore { source, diff, .. }: &KeyRestore) -> Vec<(&'static str, &'static str, String)> {
    let KeySource { backup, revision, taken_at } = source;
    let taken_at = taken_at.as_ref().map(|time| format!(", {time}")).unwrap_or_default();
    let from =
        format!("{}, revision {}{taken_at}", backup.as_deref().unwrap_or("the cluster's history"), grouped(revision.0));
    let mut lines = vec![(" ", "from", from)];
    for (marker, name, found) in [("+", "create", &diff.create), ("~", "reset", &diff.overwrite)] {
        lines.extend((found.count > 0).then(|| (marker, name, format!("{}: {found}", count(found.count, "key")))));
    }
    let left = [
        (diff.equal, "equal"),
        (diff.differ.count, "changed since"),
        (diff.newer, "created since"),
        (diff.leased.count, "with a lease"),
        (diff.lease_gone.count, "without their lease"),
    ];
    let left: Vec<String> = left
        .iter()
        .filter(|(number, _)| *number > 0)
        .map(|(number, why)| format!("{} {why}", grouped(*number as u64)))
        .collect();
    lines.extend((!left.is_empty()).then(|| (" ", "leave", left.join(", "))));
    lines
}

pub fn totals(KeyDiff { create, overwrite, .. }: &KeyDiff) -> String {
    format!("{} to create, {} to overwrite", count(create.count, "key"), grouped(overwrite.count as u64))
}
