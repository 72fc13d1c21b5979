//! Renders what a change log covers, the revisions in it, and the log of the backup service.

use serde_json::Value;

use crate::backup::log::{Accident, Found, Search, Undo, UndoObstacle};
use crate::etcd::MAX_REVISION_SIZE;
use crate::session::change_log::LogListing;
use crate::session::follow::{Break, Due, ServiceEvent, Task};
use crate::session::search_changes::Searched;
use crate::units::escape::escape;
use crate::units::{ClusterName, Timestamp, fix};
use crate::view::again::Again;
use crate::view::output::Output;
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::{count, grouped};

const LABEL: usize = 9;

pub(crate) fn log_listing_text(LogListing { ranges, damage }: &LogListing, style: Style) -> String {
    let mut page = Page::new(style);
    for ranges in ranges.chunk_by(|one, other| one.cluster == other.cluster) {
        page.blank();
        page.text(0, Tone::Strong, &format!("The change log of cluster {} can restore:", ranges[0].cluster));
        for (index, range) in ranges.iter().enumerate() {
            let first = grouped(range.first_revision.0);
            let last = grouped(range.last_revision.0);
            let text = format!("{} to {}, revisions {first} to {last}", range.from, range.until);
            page.row(2, &[cell(Tone::Good, "range", LABEL)], Tone::Plain, &text);
            let why =
                if range.ends_at_hole { "a segment is missing or damaged" } else { "the log could not be continued" };
            let end = ranges.get(index + 1).map(|next| next.from.to_string());
            if let Some(end) = end.or_else(|| range.ends_at_hole.then(|| "the end of the log".to_owned())) {
                let text = format!("{} to {end}: {why}", range.until);
                page.row(2, &[cell(Tone::Warn, "gap", LABEL)], Tone::Plain, &text);
            }
        }
    }
    for damage in damage.chunk_by(|one, other| one.cluster == other.cluster) {
        page.blank();
        page.text(0, Tone::Bad, &format!("The change log of cluster {} is damaged:", damage[0].cluster));
        damage.iter().for_each(|one| page.text(2, Tone::Plain, &one.damage.to_string()));
    }
    page.finish()
}

pub(crate) fn found_json(searched: &Searched) -> Value {
    Output::BackupLog { count: searched.found.len(), revisions: &searched.found, undo: &searched.undos }.to_value()
}

/// `restore` is the command that restores keys, without the keys and their source.
pub(crate) fn found_text(searched: &Searched, search: &Search, restore: &Again, style: Style) -> String {
    let mut page = Page::new(style);
    write_revisions(&mut page, &searched.found, search);
    searched.undos.iter().for_each(|undo| write_undo(&mut page, undo, restore));
    page.finish()
}

fn write_revisions(page: &mut Page, found: &[Found], search: &Search) {
    let Some(last) = found.last() else {
        page.text(0, Tone::Strong, "No such revision was found.");
        return;
    };
    let row = |[revision, time, written, deleted]: [&str; 4], key: &str| {
        format!("{revision:>10}  {time:<24}  {written:>7}  {deleted:>7}  {}", escape(key))
    };
    page.verbatim(0, Tone::Faint, &row(["REVISION", "TIME", "WRITTEN", "DELETED"], "FIRST KEY"));
    for (index, Found { moment, written, deleted, first_key }) in found.iter().enumerate() {
        let previous = found[..index].last().map(|previous| previous.moment.timeline);
        if moment.timeline.is_some() && previous.is_some_and(|previous| previous != moment.timeline) {
            page.text(2, Tone::Warn, "-- the log begins again here, so revisions may be missing or repeat --");
        }
        let time = moment.at.map_or_else(|| "-".to_owned(), |at| at.to_string());
        let cells = [&moment.revision.to_string(), &time, &written.to_string(), &deleted.to_string()];
        page.verbatim(0, Tone::Plain, &row(cells.map(String::as_str), first_key));
    }
    page.blank();
    if last.moment.timeline.is_none() {
        let text = "Revisions without a time are from the cluster's own history, which begins at its last compaction.";
        page.text(0, Tone::Plain, text);
    }
    if found.len() == search.limit {
        let or_deletions = if search.only_deletions { "" } else { ", or add -deletions" };
        page.text(0, Tone::Plain, &format!("There may be earlier ones: raise -limit{or_deletions}."));
    }
}

fn write_undo(page: &mut Page, undo: &Undo, restore: &Again) {
    let what = match &undo.accident {
        Accident::Keys { first, last } if first == last => format!("what revision {first} deleted"),
        Accident::Keys { first, last } => format!("what revisions {first} to {last} deleted"),
        Accident::Namespaces { names } => {
            let time = undo.began.at.map(|at| format!(" ({})", at.whole_second())).unwrap_or_default();
            let names = escape(&names.join(", "));
            format!("the namespace {names} as it was before revision {}{time}", undo.began.revision)
        }
    };
    let why = match undo.obstacle {
        None => {
            let mut restore = restore.clone();
            restore.words.extend(undo.arguments.iter().cloned());
            page.hint(0, cell(Tone::Strong, "Undo:", 6), fix!("To bring back {what}, run ", restore.invocation()));
            return;
        }
        Some(UndoObstacle::BeganEarlier) => "Kubernetes began that deletion before the known history",
        Some(UndoObstacle::NotRestorable) => "neither the cluster nor the change log has the revision before",
    };
    let text =
        format!("No revision brings back {what}, because {why}. Restore the keys from an earlier backup instead.");
    page.text(0, Tone::Warn, &text);
}

/// Says why revisions may be missing from a search.
pub(crate) fn incomplete_text(searched: &Searched, style: Style) -> String {
    let mut page = Page::new(style);
    let unread =
        searched.unread_after.map(|end| format!("the cluster cannot be read, so changes after {end} are not listed"));
    let damage = searched.damage.iter().filter(|damage| damage.lost.is_some()).map(ToString::to_string);
    let encrypted = searched.encrypted_until.map(|revision| {
        format!(
            "revisions up to {revision} are only in the encrypted change log. To search them too, add -age-key=FILE"
        )
    });
    unread.into_iter().chain(encrypted).chain(damage).for_each(|text| page.hanging(0, Tone::Warn, "Warning:", &text));
    page.finish()
}

pub(crate) fn service_event_text(cluster: &ClusterName, event: &ServiceEvent, at: Timestamp, style: Style) -> String {
    let (tone, text) = match event {
        ServiceEvent::Watching { member, revision } => {
            (Tone::Plain, format!("watching {member} after revision {revision}"))
        }
        ServiceEvent::CatchingUp { member, revisions } => {
            let revisions = count(*revisions, "revision");
            (Tone::Plain, format!("catching up with {revisions} from a snapshot of {member}"))
        }
        ServiceEvent::NewTimeline { revision, reason } => {
            let (tone, why) = match reason {
                Break::NoLog => (Tone::Plain, ""),
                Break::Compacted => (Tone::Warn, " again, because etcd has compacted revisions that it lacks,"),
                Break::Rewound => (Tone::Warn, " again, because the cluster no longer has its history,"),
                Break::ClockJumped => (Tone::Warn, " again, because the clock has jumped,"),
                Break::Skipped => (Tone::Warn, " again, because etcd left out a revision,"),
                Break::TooLarge => (
                    Tone::Warn,
                    &*format!(" again after a gap, because one revision is larger than {MAX_REVISION_SIZE},"),
                ),
                Break::Backlog => (Tone::Warn, " again after a gap, because the missed revisions cannot be read,"),
            };
            (tone, format!("the change log begins{why} at revision {revision}"))
        }
        ServiceEvent::Stored { revision, .. } => (Tone::Faint, format!("stored revision {revision}")),
        ServiceEvent::Checked { damaged } => (Tone::Faint, format!("checked the store: {damaged} damaged")),
        ServiceEvent::Damaged { damage } => (Tone::Bad, damage.to_string()),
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
            let tone = if backup.disagreement.is_some() { Tone::Bad } else { Tone::Good };
            let verdict = crate::view::terminal::words::verdict(backup.disagreement.as_ref());
            (tone, format!("backup {} is {verdict}: {}{revision}", backup.id, backup.size))
        }
        ServiceEvent::StandingBy => (Tone::Warn, "another recorder has started, so this one stands by".to_owned()),
        ServiceEvent::Problem { task, message, .. } => {
            let what = match task {
                Task::Backup => "no backup was taken",
                Task::Watch => "cannot watch the cluster",
                Task::Store => "cannot write the change log",
                Task::Check => "cannot check the cluster's hash, users or version",
            };
            (Tone::Bad, format!("{what}, and will try again: {message}"))
        }
    };
    let mut page = Page::new(style);
    let at = at.whole_second().to_string();
    page.row(0, &[cell(Tone::Faint, &at, at.len() + 1)], tone, &format!("{cluster}: {text}"));
    if let ServiceEvent::Problem { todo, .. } = event {
        todo.iter().for_each(|what| page.row(2, &[cell(Tone::Strong, "Fix:", 5)], Tone::Plain, &what.to_plain_text()));
    }
    page.finish()
}
