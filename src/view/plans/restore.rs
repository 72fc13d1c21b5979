//! Describes the backup that a plan restores.

use crate::knowledge::RestoreMeans;
use crate::plan::model::{Plan, Proof, RestoreAction, RestoreMember, RestoreSource};
use crate::units::MemberName;
use crate::view::plans::phrases::joined;
use crate::view::terminal::page::{LABEL, Page, Tone, cell};
use crate::view::terminal::words::{count, grouped};

/// Placeholder for the run ID, which is not known at plan time.
pub(super) const RUN_ID_PLACEHOLDER: &str = "RUN";

pub fn write_source(page: &mut Page, plan: &Plan, backup: &RestoreSource) {
    for (label, text) in source_rows(plan, backup) {
        page.row(2, &[cell(Tone::Faint, label, LABEL)], Tone::Plain, &text);
    }
}

/// The backup, its contents, how it was verified, and what the restore loses.
pub fn source_rows(plan: &Plan, backup: &RestoreSource) -> [(&'static str, String); 5] {
    let taken = match backup.snapshot_file {
        Some(_) => format!("snapshot file of etcd {}, modified {}", backup.written_by(), backup.taken_at),
        None => format!("taken {} from {}, which ran {}", backup.taken_at, backup.member, backup.version),
    };
    let is_database = backup.snapshot_file.as_ref().is_some_and(|file| file.is_database);
    let verified = match backup.proof {
        Proof::Trial if plan.defers_test_restore() => {
            "by its checksum on each host. No member stops until a test restore has passed"
        }
        Proof::Trial if is_database => "by its structure and a test restore with the target version, just now",
        Proof::Recorded => "by its checksums, and a test restore with the target version when it was taken",
        Proof::Manifest if is_database => "by its structure; no test restore",
        Proof::Trial => "by its checksums and a test restore with the target version, just now",
        Proof::Manifest if backup.snapshot_file.is_some() => "by its checksum; no test restore",
        Proof::Manifest => "by its checksums and manifest; no test restore",
    };
    [
        ("backup", format!("{} · {taken} · {} · {}", backup.id, backup.size(), backup.path.display())),
        ("contains", contents(backup)),
        ("verified", verified.to_owned()),
        ("loses", format!("all writes since the backup{}", lost_revisions(plan, backup))),
        ("keeps", "the current data, moved aside on each host".to_owned()),
    ]
}

fn contents(backup: &RestoreSource) -> String {
    let keys = |keys: &Option<(u64, crate::units::Sha256)>| match keys {
        Some((number, digest)) => format!("{} keys, sha256 {}", grouped(*number), digest.short()),
        None => "keys not counted".to_owned(),
    };
    let bump = backup.bump_revision.map(|bump| format!(" (to be bumped by {} and marked compacted)", grouped(bump)));
    let bump = bump.unwrap_or_default();
    let v3 = backup.v3.as_ref().map(|v3| format!("v3: revision {}{bump}, {}", grouped(v3.revision.0), keys(&v3.keys)));
    let v2 = backup.v2.as_ref().map(|v2| format!("v2: {}", keys(&v2.keys)));
    joined(v3.into_iter().chain(v2))
}

fn lost_revisions(plan: &Plan, backup: &RestoreSource) -> String {
    match (plan.summary.revision, backup.v3.as_ref().map(|v3| v3.revision)) {
        (Some(now), Some(then)) if now > then => format!(": {} so far", count(now.0 - then.0, "revision")),
        _ => String::new(),
    }
}

/// What each restored member must contain.
pub fn expected(backup: &RestoreSource) -> String {
    format!("must match the backup ({})", contents(backup))
}

/// The tool that restores the backup, and the directories that it writes.
pub fn staging_rows(action: &RestoreAction) -> Vec<(&'static str, String)> {
    let id = action.id.as_deref().unwrap_or(RUN_ID_PLACEHOLDER);
    let how = match action.means {
        RestoreMeans::ForceNewCluster => format!(
            "etcd {} on this machine: start the first member from the backup (--force-new-cluster), add the others one by one, set \
             the real peer URLs, and send each data directory to its host",
            action.version
        ),
        RestoreMeans::EtcdctlSnapshotRestore | RestoreMeans::EtcdutlSnapshotRestore => {
            format!("the snapshot becomes the database on each host, with a new raft log, token quorate-restore-{id}")
        }
    };
    let to = |(name, member): (&MemberName, &RestoreMember)| {
        let wal = member.wal_dir.as_ref().map(|wal| format!(" and {wal}.quorate-in-{id}")).unwrap_or_default();
        format!("{name}: {}.quorate-in-{id}{wal}, peer {}", member.data_dir, member.peer_urls.join(","))
    };
    vec![("tool", how), ("does", joined(action.members.iter().map(to)))]
}
