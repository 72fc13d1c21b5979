//! Describes the actions that replace the data of all members with a backup or with their rollback points.

use std::collections::BTreeMap;

use super::{Description, Marker, member_list, names_or_count};
use crate::plan::model::{
    MemberReplacement, Plan, ReplaceAction, Replacement, ReplacementPhase, RestoreAction, RestoreSource,
};
use crate::units::{MemberName, listed};
use crate::view::plans::phrases::joined;
use crate::view::plans::restore::{RUN_ID_PLACEHOLDER, expected, staging_rows};

pub(super) fn stage_rollback_points(
    plan: &Plan,
    id: Option<&str>,
    members: &BTreeMap<MemberName, MemberReplacement>,
) -> Description {
    let list = member_list(plan, members.keys());
    Description {
        summary: "stage a copy of each rollback point".to_owned(),
        headline: format!("{list}: a copy of each rollback point, next to the data directory"),
        details: vec![("does", joined(staged_copies(id, members)))],
        ..Description::titled("stage data", names_or_count(members.keys()))
    }
}

fn staged_copies(id: Option<&str>, members: &BTreeMap<MemberName, MemberReplacement>) -> Vec<String> {
    let id = id.unwrap_or(RUN_ID_PLACEHOLDER);
    let copy = |(name, member): (&MemberName, &MemberReplacement)| {
        let from = member.copy_of.as_ref()?;
        Some(format!("{name}: {} to {}.quorate-in-{id}", from.data, member.data_dir))
    };
    members.iter().filter_map(copy).collect()
}

pub(super) fn stage_backup(plan: &Plan, action: &RestoreAction) -> Description {
    let members = member_list(plan, action.members.keys());
    Description {
        summary: "stage the restored data on each host".to_owned(),
        headline: format!("{members}: backup {}, next to each data directory", action.backup),
        details: staging_rows(action),
        ..Description::titled("restore", action.backup.clone())
    }
}

pub(super) fn mark(replacement: &Replacement) -> Description {
    let members: Vec<MemberName> = replacement.members.keys().cloned().collect();
    let (summary, work) = match replacement.phase {
        ReplacementPhase::Replacing => {
            ("write a marker file on each host", "write a marker file with the replacement data and the start order")
        }
        ReplacementPhase::Starting => (
            "record that all data is replaced",
            "record in the marker files that all data is replaced and members may start",
        ),
        ReplacementPhase::Joining => {
            ("record that the cluster has quorum", "record in the marker files that the cluster has had quorum")
        }
    };
    Description {
        summary: summary.to_owned(),
        headline: format!("{}: {work}", listed(&members)),
        ..Description::titled("mark", names_or_count(&members))
    }
}

pub(super) fn carry_over(plan: &Plan) -> Description {
    let carry = plan.carry.as_deref();
    let parts = [
        (carry.is_some_and(|carry| carry.leases), "leases"),
        (carry.is_some_and(|carry| carry.users), "users"),
        (plan.revision_bump().is_some(), "revision"),
        (true, "raft position"),
    ];
    let parts = listed(parts.into_iter().filter(|(is_carried, _)| *is_carried).map(|(_, part)| part));
    Description {
        summary: format!("carry over today's {parts}"),
        headline: format!(
            "read today's {parts} from the files of the stopped members, and write them to the older data"
        ),
        ..Description::titled("carry", "over")
    }
}

pub(super) fn final_backup() -> Description {
    Description {
        summary: "back up the data that the stopped members have left".to_owned(),
        headline: "back up the data that the stopped members have left, up to their last write".to_owned(),
        ..Description::titled("final", "backup")
    }
}

pub(super) fn replace_data(action: &ReplaceAction) -> Description {
    let ReplaceAction { member, from, to, .. } = action;
    Description {
        summary: format!("replace the data of {member}, keeping the old data"),
        headline: if from == to { format!("{member}, at {to}") } else { format!("{member}: {from} -> {to}") },
        details: vec![("does", joined(replaced(action)))],
        marker: Some(Marker::Changes),
        ..Description::titled("replace", member.to_string())
    }
}

pub(super) fn revert_data(action: &ReplaceAction) -> Description {
    let member = &action.member;
    let data_dir = &action.replacement.data_dir;
    let id = action.id.as_deref().unwrap_or(RUN_ID_PLACEHOLDER);
    Description {
        summary: format!("return {member} to its previous data"),
        details: vec![("does", format!("move {data_dir} aside, and {data_dir}.quorate-replaced-{id} into its place"))],
        ..replace_data(action)
    }
}

fn replaced(replace: &ReplaceAction) -> Vec<String> {
    let MemberReplacement { data_dir, wal_dir, binary, .. } = &replace.replacement;
    let id = replace.id.as_deref().unwrap_or(RUN_ID_PLACEHOLDER);
    let mut parts: Vec<String> = [Some(data_dir), wal_dir.as_ref()]
        .into_iter()
        .flatten()
        .map(|dir| format!("move {dir} to {dir}.quorate-replaced-{id} and replace it with {dir}.quorate-in-{id}"))
        .collect();
    parts.extend(
        binary
            .as_ref()
            .map(|binary| format!("install {} at {} (sha256 {})", replace.to, binary.path, binary.new_sha256.short())),
    );
    let files = replace.replacement.settings.iter().flat_map(|change| &change.files);
    parts.extend(files.map(|file| format!("revert {} as shown below", file.path)));
    parts
}

pub(super) fn compare(backup: &RestoreSource) -> Description {
    Description {
        summary: "compare each member with the backup".to_owned(),
        headline: format!("all members: {}", expected(backup)),
        ..Description::titled("compare", format!("with {}", backup.id))
    }
}

pub(super) fn unmark(plan: &Plan, members: &BTreeMap<MemberName, MemberReplacement>) -> Description {
    Description {
        summary: "remove the marker files".to_owned(),
        headline: format!("{}: remove the marker files", member_list(plan, members.keys())),
        ..Description::titled("unmark", names_or_count(members.keys()))
    }
}
