//! Describes the actions that back up or compare the data, or make it fit for the next version.

use super::{Description, Marker, member_list, names_or_count};
use crate::plan::model::{BackupAction, FIRST_KEY, FirstWrite, Moment, Plan, RaftSnapshots};
use crate::spec::model::Verify;
use crate::units::{MemberName, listed};
use crate::view::terminal::words::{count, grouped, span};

pub(super) fn back_up(action: &BackupAction) -> Description {
    let member = &action.member;
    let check = match action.verify {
        Verify::Restore => "by test restore",
        Verify::Hash => "its checksum",
    };
    Description {
        summary: format!("back up from {member} and verify {check}"),
        headline: format!("from {member}: {}", backup_contents(action)),
        details: vec![("verify", backup_check(action)), ("tools", format!("from etcd {}", action.tools))],
        ..Description::titled("backup", format!("from {member}"))
    }
}

fn backup_contents(backup: &BackupAction) -> String {
    let v3 = backup.v3.as_ref().map(|v3| format!("v3 snapshot, revision {} or newer", grouped(v3.not_older_than.0)));
    let v2 = backup.v2.as_ref().map(|v2| {
        let size = v2.size.map(|size| format!(", about {size}")).unwrap_or_default();
        format!("v2 copy of {}{size}", v2.data_dir)
    });
    let parts: Vec<String> = v3.into_iter().chain(v2).collect();
    if parts.is_empty() { "no keys to save".to_owned() } else { parts.join(" and ") }
}

fn backup_check(backup: &BackupAction) -> String {
    let by_hash_kv = backup.v3.as_ref().is_some_and(|v3| v3.compare_by_hash_kv);
    match (backup.verify, &backup.v3, by_hash_kv) {
        (Verify::Hash, Some(_), _) => "the checksum that etcd sends; no test restore (verify = \"hash\")".to_owned(),
        (Verify::Hash, None, _) => "the checksum of the copy; no test restore (verify = \"hash\")".to_owned(),
        (Verify::Restore, Some(_), true) => {
            "checksum, then a test restore whose HashKV must match the live cluster".to_owned()
        }
        (Verify::Restore, _, _) => {
            "checksum, then a test restore whose keys must all match the live cluster".to_owned()
        }
    }
}

pub(super) fn compare(moment: Moment) -> Description {
    let comparison = Description { verb: "compare", ..Description::default() };
    match moment {
        Moment::BeforeFirstStop => Description {
            object: "before the first stop".to_owned(),
            summary: "check data consistency".to_owned(),
            headline: "all members: compare their data at one revision, before the first stop".to_owned(),
            ..comparison
        },
        Moment::AtTheEnd => Description {
            object: "at the end".to_owned(),
            summary: "check data consistency at the end".to_owned(),
            headline: "all members: compare their data at the end".to_owned(),
            ..comparison
        },
    }
}

pub(super) fn first_write(write: &FirstWrite) -> Description {
    Description {
        summary: "write and delete one key to bring the v3 database up to date".to_owned(),
        headline: format!(
            "all members: write and delete the key {FIRST_KEY} through the v3 API; no other key changes, no \
             member restarts"
        ),
        details: vec![("clears", write.hazard.clone()), ("timeout", span(write.within))],
        ..Description::titled("write", "one key")
    }
}

pub(super) fn rewrite_member_list() -> Description {
    Description {
        summary: "have every member store the member list again".to_owned(),
        headline: "all members: store the member list again; no member changes or restarts".to_owned(),
        details: vec![("proof", "no voter is a learner in any member's snapshot".to_owned())],
        ..Description::titled("rewrite", "the member list")
    }
}

pub(super) fn delete_v2_keys(through: &MemberName, keys: u64, others: &[String]) -> Description {
    let mut deleted = vec![count(keys, "v2 key")];
    deleted.extend_from_slice(others);
    let others: String = others.iter().map(|other| format!(", {other}")).collect();
    Description {
        summary: format!("delete {}", listed(&deleted)),
        headline: format!("all {} v2 keys{others}, which the next minor version does not support", grouped(keys)),
        details: vec![("through", through.to_string())],
        marker: Some(Marker::Removes),
        ..Description::titled("delete", "v2 keys")
    }
}

pub(super) fn take_raft_snapshots(plan: &Plan, snapshots: &RaftSnapshots) -> Description {
    let members = member_list(plan, snapshots.members.keys());
    let no_ops = grouped(snapshots.no_ops);
    let summary = match snapshots.accepted {
        Some(_) => "check the WALs for v2 entries and clear them if needed".to_owned(),
        None => format!("force a raft snapshot on {members}"),
    };
    let work = match snapshots.accepted {
        Some(_) if snapshots.no_ops == 0 => {
            "check that the WAL still holds no rejected v2 entries, and clear it with raft no-ops if it does".to_owned()
        }
        Some(_) => format!("if the WAL holds rejected v2 entries, force a raft snapshot with about {no_ops} no-ops"),
        None => format!("force a raft snapshot with about {no_ops} no-ops"),
    };
    Description {
        summary,
        headline: format!("{members}: {work}; no key changes, no member restarts"),
        details: vec![("clears", snapshots.hazard.clone()), ("timeout", span(snapshots.within))],
        ..Description::titled("clear WAL", names_or_count(snapshots.members.keys()))
    }
}
