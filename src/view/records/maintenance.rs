//! The output of the commands that manage the state: pruning, verifying and exporting backups, unlocking, and cleaning.

use serde::Serialize;
use serde_json::Value;

use super::backup_list::KeptBackup;
use crate::backup::log::LogCheck;
use crate::session::{BackupSummary, Exported};
use crate::state::{Holder, LockSeen};
use crate::units::escape::escape;
use crate::units::{Bytes, Fix, Timestamp, one_line, shell_word};
use crate::view::output::{LockState, Output};
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::{checks, count, format_duration, grouped};

pub(super) const LABEL: usize = 9;

/// The result of verifying a backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Verified {
    pub id: String,
    pub size: Bytes,
    /// The problem, if verification failed.
    pub problem: Option<Fix>,
    /// For an encrypted backup, whether it was decrypted. Without an identity, only its ciphertext is verified.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decrypted: Option<bool>,
    /// For a base of a change log, how far the log after it was verified.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log: Option<LogCheck>,
    /// It is a member's database, of which only the structure can be checked.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_database: bool,
    /// No given identity decrypts it, which says nothing about the backup.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub needs_other_key: bool,
}

pub fn verified_text(verified: &[Verified], style: Style) -> String {
    let mut page = Page::new(style);
    for one in verified {
        let (tone, word, text) = match &one.problem {
            None => {
                let checked = match one.decrypted {
                    None if one.is_database => "all records can be read",
                    None => "all checksums match",
                    Some(true) => "decrypted, and all checksums match",
                    Some(false) => "the encrypted files are intact; pass -age-key=FILE to also decrypt them",
                };
                (Tone::Good, "good", format!("{}, {}: {checked}", one.id, one.size))
            }
            Some(problem) if one.needs_other_key => {
                (Tone::Warn, "key?", format!("{}: {}", one.id, one_line(&problem.to_plain_text())))
            }
            Some(problem) => (Tone::Bad, "BAD", format!("{}: {}", one.id, one_line(&problem.to_plain_text()))),
        };
        page.row(0, &[cell(tone, word, 6)], Tone::Plain, &text);
        if one.is_database {
            page.hanging(6, Tone::Warn, "Warning:", crate::plan::commands::restore::DATABASE_WARNING);
        }
        if let Some(LogCheck { last_revision, checkpoints }) = one.log {
            let checked = match checkpoints {
                None => "its checksums match".to_owned(),
                Some(0) => "it replays, but has no checkpoint to compare yet".to_owned(),
                Some(number) => {
                    format!("its replay has the cluster's HashKV at {}", count(number, "checkpoint"))
                }
            };
            page.text(6, Tone::Plain, &format!("change log to revision {}: {checked}", grouped(last_revision.0)));
        }
    }
    let locked = verified.iter().filter(|one| one.needs_other_key).count();
    let (tone, last) = match verified.iter().filter(|one| one.problem.is_some()).count() - locked {
        0 if locked > 0 => (
            Tone::Warn,
            format!(
                "The key does not fit {}. Pass the private key of a recipient in its manifest.json with -age-key=FILE.",
                count(locked, "backup")
            ),
        ),
        0 => (Tone::Strong, format!("{} verified.", count(verified.len(), "backup"))),
        bad => (
            Tone::Bad,
            format!(
                "{} of {} failed verification and must not be relied on. Take a new one: quorate backup",
                count(bad, "backup"),
                verified.len()
            ),
        ),
    };
    page.text(0, tone, &last);
    page.finish()
}

pub(crate) fn warnings_text(warnings: &[crate::plan::model::Note], style: Style) -> String {
    let mut page = Page::new(style);
    for note in warnings {
        page.hanging(0, Tone::Warn, "Warning:", &format!("{} ({})", note.paragraph().to_plain_text(), note.rule));
    }
    page.finish()
}

pub fn verified_json(verified: &[Verified]) -> Value {
    let bad = verified.iter().filter(|one| one.problem.is_some()).count();
    Output::BackupVerify { count: verified.len(), bad, backups: verified }.to_value()
}

/// What pruning did, or would do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PruneReport {
    pub dry_run: bool,
    pub removed: Vec<BackupSummary>,
    pub kept: Vec<KeptBackup>,
}

pub fn prune_text(report: &PruneReport, style: Style) -> String {
    let mut page = Page::new(style);
    let line = |page: &mut Page, tone, word: &str, backup: &BackupSummary, why: &str| {
        let text = format!("{}, {} from {}, {}{why}", backup.id, backup.taken_at, backup.member, backup.size);
        page.row(0, &[cell(tone, word, 9)], Tone::Plain, &text);
    };
    let removed_label = if report.dry_run { "remove" } else { "removed" };
    for backup in &report.removed {
        line(&mut page, Tone::Warn, removed_label, backup, "");
    }
    for kept in &report.kept {
        let why = kept.needed.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
        line(&mut page, Tone::Good, "keep", &kept.backup, &why);
    }
    let last = match (report.removed.len(), report.dry_run) {
        (0, _) => "Nothing to prune.".to_owned(),
        (number, true) => format!("{} would be removed. Nothing was changed.", count(number, "backup")),
        (number, false) => format!("{} removed.", count(number, "backup")),
    };
    page.text(0, Tone::Strong, &last);
    page.finish()
}

/// A leftover on a host or on the controller.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Left {
    /// `this machine`, or `m1 on HOST`.
    pub place: String,
    pub path: String,
    pub size: Bytes,
    pub kind: String,
    /// The reason to keep it, if any.
    pub kept: Option<String>,
}

/// What cleaning found and removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CleanReport {
    pub dry_run: bool,
    pub found: Vec<Left>,
    /// The hosts that could not be checked, and why.
    pub unseen: Vec<Fix>,
    pub removed: Vec<String>,
    pub freed: Bytes,
    /// What could not be removed, and why.
    pub failed: Vec<Fix>,
}

/// Renders the leftovers before anything is removed.
pub fn clean_text(report: &CleanReport, style: Style) -> String {
    let mut page = Page::new(style);
    let mut place = "";
    for left in &report.found {
        if left.place != place {
            place = &left.place;
            page.text(0, Tone::Strong, place);
        }
        let (tone, word) = if left.kept.is_some() { (Tone::Good, "keep") } else { (Tone::Warn, "remove") };
        let why = left.kept.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
        let text = format!("{}, {}, {}{why}", left.path, left.kind, left.size);
        page.row(2, &[cell(tone, word, 7)], Tone::Plain, &text);
    }
    for why in &report.unseen {
        page.row(0, &[cell(Tone::Warn, "not checked:", 15)], Tone::Plain, &why.to_plain_text());
    }
    let to_remove: Vec<&Left> = report.found.iter().filter(|left| left.kept.is_none()).collect();
    let size = Bytes(to_remove.iter().map(|left| left.size.0).sum());
    let last = match to_remove.len() {
        0 => "Nothing to remove.".to_owned(),
        number => format!("{} to remove, {size}.", count(number, "item")),
    };
    if !report.found.is_empty() || !report.unseen.is_empty() {
        page.blank();
    }
    page.text(0, Tone::Strong, &last);
    if report.dry_run && !to_remove.is_empty() {
        page.text(0, Tone::Faint, "Nothing was changed.");
    }
    page.finish()
}

/// Renders the result of the removal.
pub fn clean_done_text(report: &CleanReport, style: Style) -> String {
    let mut page = Page::new(style);
    for why in &report.failed {
        page.row(0, &[cell(Tone::Bad, "not removed:", 13)], Tone::Plain, &why.to_plain_text());
    }
    let removed = count(report.removed.len(), "item");
    page.text(0, Tone::Strong, &format!("{removed} removed, {} freed.", report.freed));
    page.finish()
}

/// Renders the note shown when taking over the lock of a holder that died.
pub fn stale_lock_text(holder: &Holder, style: Style) -> String {
    let Holder { who, controller, command, pid, since, .. } = holder;
    let run = holder.run.as_ref().map(|run| format!(", run {run}")).unwrap_or_default();
    let text = format!(
        "`quorate {command}` by {who} on {controller} (process {pid}, since {since}{run}) exited without unlocking \
         the state. Its lock has been released, and any unfinished work will be planned again"
    );
    note_text(&text, style)
}

/// Renders the note shown when another run is changing the cluster.
pub fn active_run_text(run: &str, style: Style) -> String {
    note_text(&format!("run {run} is in progress, so the cluster may be in an intermediate state"), style)
}

fn note_text(text: &str, style: Style) -> String {
    let mut page = Page::new(style);
    page.hanging(0, Tone::Warn, "Note:", text);
    page.finish()
}

/// Renders the lock state that `unlock` found.
pub fn unlock_text(status: &LockSeen, now: Timestamp, style: Style) -> String {
    let mut page = Page::new(style);
    match status {
        LockSeen::Free => page.text(0, Tone::Strong, "The state is not locked, so there is nothing to unlock."),
        LockSeen::Held(None) => page.text(0, Tone::Strong, "The state is locked, but the holder is not yet known."),
        LockSeen::Held(Some(holder)) | LockSeen::Left(holder) => write_holder(&mut page, holder, now),
    }
    page.finish()
}

fn write_holder(page: &mut Page, holder: &Holder, now: Timestamp) {
    page.text(0, Tone::Strong, "State lock info:");
    let since = holder.held_for(now).map(|held| format!(", {} ago", format_duration(held))).unwrap_or_default();
    let rows = [
        ("who", format!("{} on {}", holder.who, holder.controller)),
        ("what", format!("quorate {}, process {}", holder.command, holder.pid)),
        ("since", format!("{}{since}", holder.since)),
        ("run", holder.run.clone().unwrap_or_else(|| "none".to_owned())),
    ];
    for (label, text) in rows {
        page.row(2, &[cell(Tone::Faint, label, LABEL)], Tone::Plain, &text);
    }
}

pub fn unlock_json(status: &LockSeen, unlocked: bool) -> Value {
    let (state, holder) = match status {
        LockSeen::Free => (LockState::Free, None),
        LockSeen::Held(holder) => (LockState::Held, holder.as_ref()),
        LockSeen::Left(holder) => (LockState::Left, Some(holder)),
    };
    Output::Unlock { state, holder, unlocked }.to_value()
}

/// Renders each backup with its location and verification results.
pub fn backups_text(backups: &[BackupSummary], style: Style) -> String {
    let mut page = Page::new(style);
    for backup in backups {
        write_backup(&mut page, backup);
        page.blank();
    }
    page.text(0, Tone::Strong, &format!("{}.", count(backups.len(), "backup")));
    page.finish()
}

pub(super) fn write_backup(page: &mut Page, backup: &BackupSummary) {
    page.text(0, Tone::Strong, &format!("Backup {} of cluster {}", backup.id, backup.cluster));
    let revision = backup.revision.map(|at| format!(", revision {}", grouped(at.0))).unwrap_or_default();
    let taken =
        format!("{} from {}, etcd {}{revision}, {}", backup.taken_at, backup.member, backup.version, backup.size);
    page.row(2, &[cell(Tone::Faint, "taken", LABEL)], Tone::Plain, &taken);
    page.row(2, &[cell(Tone::Faint, "path", LABEL)], Tone::Plain, &backup.dir);
    if backup.checks.is_empty() {
        page.row(2, &[cell(Tone::Faint, "checked", LABEL)], Tone::Warn, "not verified; do not rely on it");
    } else {
        page.row(2, &[cell(Tone::Faint, "checked", LABEL)], Tone::Good, &checks(&backup.checks));
    }
    if let Some(disagreement) = &backup.disagreement {
        let effect = if disagreement.has_majority { "" } else { " `latest` does not choose this backup." };
        let text = format!(
            "{}.{effect} Run `quorate drift` to compare the members",
            crate::view::terminal::words::verdict(Some(disagreement))
        );
        page.row(2, &[cell(Tone::Faint, "result", LABEL)], Tone::Bad, &text);
    }
}

pub(crate) fn exported_text(exported: &Exported, style: Style) -> String {
    let Exported { path, source, revision, taken_at, size, .. } = exported;
    let mut page = Page::new(style);
    let path = path.display().to_string();
    let revision = grouped(revision.0);
    page.text(0, Tone::Strong, &format!("Wrote {path}: {size}, revision {revision} of {taken_at}, from {source}."));
    for file in &exported.files {
        page.verbatim(2, Tone::Plain, &escape(&file.display().to_string()));
    }
    let over_quota = exported.exceeded_quota.map(|quota| {
        format!(
            "it leaves no room under a quota of {quota}. Start the restored members with a larger quota-backend-bytes"
        )
    });
    let warnings = [
        (exported.without_history, "the history before that revision is left out, because it would fill the quota"),
        (
            exported.needs_server_token,
            "k3s and RKE2 restore this snapshot only with the server's token. If the backup has that, -files writes it",
        ),
        (exported.lacks_v2_keys, "the backup also has v2 keys, which no snapshot can hold"),
    ];
    let warnings = warnings.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned());
    warnings.chain(over_quota).for_each(|text| page.hanging(0, Tone::Warn, "Warning:", &text));
    page.text(
        0,
        Tone::Plain,
        "The file is not encrypted. Restore it with the tool that runs the cluster, or on each member with:",
    );
    // The API server keeps serving what it has cached unless the revision rises.
    let bump =
        exported.bump_revision.map(|bump| format!(" --bump-revision={bump} --mark-compacted")).unwrap_or_default();
    page.verbatim(4, Tone::Plain, &escape(&format!("etcdutl snapshot restore {}{bump}", shell_word(&path))));
    page.finish()
}
