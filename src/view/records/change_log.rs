//! Renders what a change log covers, the revisions in it, and the log of the backup service.

use std::time::Duration;

use serde_json::Value;

use crate::backup::log::{Found, Search};
use crate::session::change_log::LogRange;
use crate::session::follow::{Break, Due, ServiceEvent, Task};
use crate::units::{ClusterName, Timestamp, whole_second};
use crate::view::prelude::*;

const LABEL: usize = 9;

pub(crate) fn ranges_text(ranges: &[LogRange], style: Style) -> String {
    let mut page = Page::new(style);
    for ranges in ranges.chunk_by(|one, other| one.cluster == other.cluster) {
        page.blank();
        page.text(0, Tone::Strong, &format!("The change log of cluster {} can restore:", ranges[0].cluster));
        for (index, range) in ranges.iter().enumerate() {
            let (first, last) = (grouped(range.first_revision.0), grouped(range.last_revision.0));
            let text = format!("{} to {}, revisions {first} to {last}", range.from, range.until);
            page.row(2, &[cell(Tone::Good, "range", LABEL)], Tone::Plain, &text);
            let why = if range.ends_at_hole { "a segment is missing" } else { "the log could not be continued" };
            let end = ranges.get(index + 1).map(|next| next.from.to_string());
            if let Some(end) = end.or_else(|| range.ends_at_hole.then(|| "the end of the log".to_owned())) {
                page.row(
                    2,
                    &[cell(Tone::Warn, "gap", LABEL)],
                    Tone::Plain,
                    &format!("{} to {end}: {why}", range.until),
                );
            }
        }
    }
    page.finish()
}

pub(crate) fn found_json(revisions: &[Found]) -> Value {
    Output::BackupLog { count: revisions.len(), revisions }.to_value()
}

/// `restore` is the command that restores the keys, without its source.
pub(crate) fn found_text(found: &[Found], search: &Search, restore: &Again, style: Style) -> String {
    let mut page = Page::new(style);
    let Some(last) = found.last() else {
        page.text(0, Tone::Strong, "No such revision was found.");
        return page.finish();
    };
    let row = |[revision, time, written, deleted]: [&str; 4], key: &str| {
        format!("{revision:>10}  {time:<24}  {written:>7}  {deleted:>7}  {}", escape(key))
    };
    page.verbatim(0, Tone::Faint, &row(["REVISION", "TIME", "WRITTEN", "DELETED"], "FIRST KEY"));
    for (index, it) in found.iter().enumerate() {
        if found[..index].last().is_some_and(|previous| it.timeline.is_some_and(|own| previous.timeline != Some(own))) {
            page.text(2, Tone::Warn, "-- the log begins again here, so revisions may be missing or repeat --");
        }
        let time = it.at.map_or_else(|| "-".to_owned(), |at| at.to_string());
        let cells = [&it.revision.to_string(), &time, &it.written.to_string(), &it.deleted.to_string()];
        page.verbatim(0, Tone::Plain, &row(cells.map(String::as_str), &it.first_key));
    }
    page.blank();
    if last.timeline.is_none() {
        page.text(
            0,
            Tone::Plain,
            "Revisions without a time are from the cluster's own history, which begins at its last compaction.",
        );
    }
    if found.len() == search.limit {
        page.text(
            0,
            Tone::Plain,
            if search.only_deletions {
                "There may be earlier ones: raise -limit."
            } else {
                "There may be earlier ones: raise -limit, or add -deletions."
            },
        );
    }
    let runs = found.chunk_by(is_same_accident).filter(|run| run[0].deleted > 0 && !search.filter.is_empty());
    if let Some(run @ [first, ..]) = runs.max_by_key(|run| run.iter().map(|it| it.deleted).sum::<usize>()) {
        let mut restore = restore.clone();
        restore.words.push(match first.at.filter(|_| !first.is_current) {
            Some(at) => format!("-to-time={}", at.minus(Duration::from_millis(1))),
            None => format!("-to-revision={}", first.revision.0.saturating_sub(1)),
        });
        let which = match run {
            [_, .., last] => format!("revisions {} to {}", first.revision, last.revision),
            _ => format!("revision {}", first.revision),
        };
        let text = format!("To bring back what {which} deleted, run {}", restore.inline());
        page.hint(0, cell(Tone::Strong, "Undo:", 6), &text);
    }
    page.finish()
}

/// A client may delete keys one by one.
fn is_same_accident(one: &Found, next: &Found) -> bool {
    const MAX_PAUSE: Duration = Duration::from_secs(5);
    const MAX_REVISIONS_BETWEEN: u64 = 100;
    let is_close = match one.at.zip(next.at) {
        Some((one, next)) => next.since(one) <= MAX_PAUSE,
        None => next.revision.0.abs_diff(one.revision.0) <= MAX_REVISIONS_BETWEEN,
    };
    one.deleted > 0 && next.deleted > 0 && one.is_current == next.is_current && is_close
}

pub(crate) fn unread_text(end: Timestamp, style: Style) -> String {
    let mut page = Page::new(style);
    page.hanging(
        0,
        Tone::Warn,
        "Warning:",
        &format!("the cluster cannot be read, so changes after {end} are not listed"),
    );
    page.finish()
}

pub(crate) fn service_event_json(cluster: &ClusterName, event: &ServiceEvent, at: Timestamp) -> Value {
    Output::BackupEvent { at, cluster, event }.to_value()
}

pub(crate) fn service_event_text(cluster: &ClusterName, event: &ServiceEvent, at: Timestamp, style: Style) -> String {
    let (tone, text) = match event {
        ServiceEvent::Watching { member, revision } => {
            (Tone::Plain, format!("watching {member} after revision {revision}"))
        }
        ServiceEvent::NewTimeline { revision, reason } => {
            let (tone, why) = match reason {
                Break::NoLog => (Tone::Plain, ""),
                Break::Compacted => (Tone::Warn, " again, because etcd has compacted revisions that it lacks,"),
                Break::Rewound => (Tone::Warn, " again, because the cluster no longer has its history,"),
                Break::Skipped => (Tone::Warn, " again, because etcd left out a revision,"),
            };
            (tone, format!("the change log begins{why} at revision {revision}"))
        }
        ServiceEvent::Stored { revision, .. } => (Tone::Faint, format!("stored revision {revision}")),
        ServiceEvent::BackupDue { reason } => {
            let why = match reason {
                Due::NoBase => "the change log needs a base",
                Due::Setup => "the users, roles or cluster version have changed",
                Due::Schedule => "it is due",
            };
            (Tone::Plain, format!("taking a backup: {why}"))
        }
        ServiceEvent::BackedUp { backup } => {
            let revision = backup.revision.map(|revision| format!(", revision {revision}")).unwrap_or_default();
            (Tone::Good, format!("backup {} is verified: {}{revision}", backup.id, backup.size))
        }
        ServiceEvent::StandingBy => (Tone::Warn, "another follower has started, so this one stands by".to_owned()),
        ServiceEvent::Problem { task, message, .. } => {
            let what = match task {
                Task::Backup => "no backup was taken",
                Task::Watch => "cannot watch the cluster",
                Task::Store => "cannot write the change log",
                Task::Check => "cannot read the cluster's hash, users or version",
            };
            (Tone::Bad, format!("{what}, and will try again: {message}"))
        }
    };
    let (mut page, at) = (Page::new(style), whole_second(&at.to_string()));
    page.row(0, &[cell(Tone::Faint, &at, at.len() + 1)], tone, &format!("{cluster}: {text}"));
    if let ServiceEvent::Problem { todo, .. } = event {
        todo.iter().for_each(|what| page.row(2, &[cell(Tone::Strong, "Fix:", 5)], Tone::Plain, what));
    }
    page.finish()
}
