//! The list of stored backups.

use console::measure_text_width;
use serde::Serialize;
use serde_json::Value;

use super::maintenance::{LABEL, write_backup};
use crate::session::BackupSummary;
use crate::session::change_log::LogListing;
use crate::units::{Timestamp, one_line};
use crate::view::output::Output;
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::count;

/// A stored backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeptBackup {
    #[serde(flatten)]
    pub backup: BackupSummary,
    /// The reason to keep it regardless of the retention policy, if any.
    pub needed: Option<String>,
}

/// Renders a table for each cluster.
pub fn backup_list_text(backups: &[KeptBackup], broken: &[String], now: Timestamp, style: Style) -> String {
    let mut page = Page::new(style);
    for own in backups.chunk_by(|one, next| one.backup.cluster == next.backup.cluster) {
        page.text(0, Tone::Strong, &format!("Cluster {}:", own[0].backup.cluster));
        write_table(&mut page, own, now);
        page.blank();
    }
    finish(page, backups, broken)
}

/// Shows each backup's source, revision, path and checks.
pub(crate) fn verbose_backup_list_text(backups: &[KeptBackup], broken: &[String], style: Style) -> String {
    let mut page = Page::new(style);
    for kept in backups {
        write_backup(&mut page, &kept.backup);
        if let Some(why) = &kept.needed {
            page.row(2, &[cell(Tone::Faint, "kept", LABEL)], Tone::Plain, why);
        }
        page.blank();
    }
    finish(page, backups, broken)
}

fn finish(mut page: Page, backups: &[KeptBackup], broken: &[String]) -> String {
    for why in broken {
        page.row(0, &[cell(Tone::Bad, "invalid:", 11)], Tone::Plain, &one_line(why));
    }
    page.text(0, Tone::Strong, &format!("{}.", count(backups.len(), "backup")));
    page.finish()
}

/// Only the last column wraps.
fn write_table(page: &mut Page, backups: &[KeptBackup], now: Timestamp) {
    let titles = (["ID", "AGE", "SIZE", "ETCD"].map(str::to_owned), Tone::Strong, "KEPT");
    let rows = backups.iter().map(|KeptBackup { backup, needed }| {
        let texts = [backup.id.clone(), age(backup.taken_at, now), backup.size.to_string(), backup.version.to_string()];
        match backup.checks.is_empty() || backup.is_contradicted() {
            true => (texts, Tone::Warn, "not verified; do not rely on it"),
            false => (texts, Tone::Plain, needed.as_deref().unwrap_or_default()),
        }
    });
    let rows: Vec<_> = std::iter::once(titles).chain(rows).collect();
    let width = |column: usize| rows.iter().map(|(texts, ..)| measure_text_width(&texts[column])).max().unwrap_or(0);
    let widths = [0, 1, 2, 3].map(|column| width(column) + 2);
    for (texts, tone, note) in &rows {
        let cells: Vec<_> = texts.iter().zip(widths).map(|(text, width)| cell(*tone, text, width)).collect();
        if note.is_empty() {
            page.line(0, &cells);
        } else {
            page.row(0, &cells, *tone, note);
        }
    }
}

fn age(taken_at: Timestamp, now: Timestamp) -> String {
    const MINUTE: u64 = 60;
    const HOUR: u64 = 60 * MINUTE;
    const DAY: u64 = 24 * HOUR;
    if taken_at.since(now).as_secs() > MINUTE {
        return "future".to_owned();
    }
    match now.since(taken_at).as_secs() {
        seconds if seconds < 2 * MINUTE => format!("{seconds} s"),
        seconds if seconds < 2 * HOUR => format!("{} min", seconds / MINUTE),
        seconds if seconds < 2 * DAY => format!("{} h", seconds / HOUR),
        seconds => format!("{} d", seconds / DAY),
    }
}

pub(crate) fn backups_and_logs_json(backups: &[KeptBackup], broken: &[String], logs: &LogListing) -> Value {
    let LogListing { ranges, damage } = logs;
    let broken = broken.iter().map(|why| one_line(why)).collect();
    Output::Backups { count: backups.len(), backups, broken, ranges, damage }.to_value()
}
