//! Renders lists of backups.

use crate::session::BackupSummary;
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::{checks, count, grouped};

/// Renders each backup with its location and verification results.
pub fn backups_text(backups: &[BackupSummary], style: Style) -> String {
    let mut page = Page::new(style);
    for backup in backups {
        write_backup(&mut page, backup);
        page.blank();
    }
    page.text(0, Tone::Strong, &format!("{}.", count(backups.len(), "backup", "backups")));
    page.finish()
}

pub(in crate::view) fn write_backup(page: &mut Page, backup: &BackupSummary) {
    const LABEL: usize = 9;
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
}
