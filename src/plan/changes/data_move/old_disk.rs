//! Names what would still need the old disk after a move. The user is about to unmount it.

use super::Mover;
use crate::diff::data::destination;
use crate::facts::data_move::DataPart;
use crate::plan::base::findings::Findings;
use crate::plan::rules::PlanRule;
use crate::site::moves::drop_in_names;
use crate::spec::model::Cluster;
use crate::units::{is_below, listed};

pub(super) fn warn(cluster: &Cluster, mover: &Mover<'_>, findings: &mut Findings) {
    let disk = mover.found.source.mount_point.as_str();
    let after = &mover.switch.after;
    let keeps_data_there = mover.record.part == DataPart::Wal && is_on(&after.data_dir.path, disk);
    if disk == "/" || disk == mover.found.target.mount_point || keeps_data_there {
        return;
    }
    let mut users = lines_that_name_it(cluster, mover);
    if is_below(&mover.found.target.mount_point, disk) {
        users.push(format!("the mount at {}", mover.found.target.mount_point));
    }
    if after.sees_host_paths() && is_on(&after.binary.path, disk) {
        users.push(after.binary.path.clone());
    }
    if !users.is_empty() {
        findings.rule(PlanRule::DataDirAsDeclared).member(mover.member.view).warn(format!(
            "the member still needs {disk} after the move. Before you unmount that, change {}",
            listed(users.iter())
        ));
    }
}

fn is_on(path: &str, disk: &str) -> bool {
    path == disk || is_below(path, disk)
}

/// Returns the settings in the member's files that name the disk, each with its file. Their values may be secret.
fn lines_that_name_it(cluster: &Cluster, mover: &Mover<'_>) -> Vec<String> {
    let edited = &mover.switch.after.files;
    let removed = drop_in_names(&mover.record.from);
    let is_removed = |path: &str| removed.iter().any(|name| path.ends_with(name));
    let unedited = mover.found.unit_lines.iter().filter(|(path, _)| edited.iter().all(|file| file.path != *path));
    let unedited = unedited.map(|(path, line)| (path.as_str(), line.as_str()));
    let lines = edited.iter().flat_map(|file| file.text.lines().map(|line| (file.path.as_str(), line))).chain(unedited);

    // A later stage takes the WAL away.
    let wal_moves = mover.record.part == DataPart::Data && destination(cluster, &mover.member, DataPart::Wal).is_some();
    let leaving_wal = if wal_moves { mover.facts.data_dir.wal_dir.as_deref() } else { None };
    // A drop-in may override the command line, and leave the old one in the package's unit.
    let is_overridden = |line: &str, word: &str| word == mover.record.from && is_data_option(line);
    let mut found = Vec::new();
    for (path, line) in lines.filter(|(path, _)| !is_removed(path)) {
        let needs_disk = |word: &str| {
            let is_left_behind = is_on(word, &mover.found.source.mount_point) && !is_on(word, &mover.record.to);
            let is_mount_unit = Some(word) == mover.found.source_mount_unit.as_deref();
            is_mount_unit || (is_left_behind && Some(word) != leaving_wal && !is_overridden(line, word))
        };
        let Some(word) = words(line).find(|word| needs_disk(word)) else { continue };
        let place = match line
            .trim()
            .split_once('=')
            .filter(|(key, _)| key.chars().all(|it| it.is_ascii_alphanumeric() || it == '_'))
        {
            Some(("Description" | "Documentation", _)) => continue,
            Some((key, _)) => format!("{key}={word} in {path}"),
            None => format!("{word} in {path}"),
        };
        if !found.contains(&place) {
            found.push(place);
        }
    }
    found
}

fn is_data_option(line: &str) -> bool {
    ["data-dir", "wal-dir", "ETCD_DATA_DIR", "ETCD_WAL_DIR"].iter().any(|name| line.contains(name))
}

/// Splits a line of a unit, a script or a YAML file into what may be paths. A comment has none.
fn words(line: &str) -> impl Iterator<Item = &str> {
    let line = if line.trim_start().starts_with(['#', ';']) { "" } else { line };
    let parts = line.split(|character: char| character.is_whitespace() || "=:,\"'[]".contains(character));
    parts.map(|word| word.trim_start_matches(['-', '+', '!', '|', '@']).trim_end_matches('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_found_in_every_kind_of_line() {
        for line in [
            "AssertPathIsMountPoint=/mnt/old",
            "ReadWritePaths=/var/log -/mnt/old/",
            "      - \"/mnt/old:/pki:ro\"",
            "    path: /mnt/old",
        ] {
            assert!(words(line).any(|word| word == "/mnt/old"), "{line}");
        }
        for line in ["# RequiresMountsFor=/mnt/old", "RequiresMountsFor=/mnt/older"] {
            assert!(!words(line).any(|word| is_on(word, "/mnt/old")), "{line}");
        }
    }
}
