//! etcd's log lines in the summary of a run.

use std::cmp::Reverse;

use crate::erased::{Order as _, json};
use crate::execute::event::{LogLine, UnexpectedLines};
use crate::knowledge::LogLevel;
use crate::units::{MemberName, distinct, fix, group_pairs, quorate};
use crate::view::progress::summary_text::row;
use crate::view::terminal::page::{LABEL, Page, Style, Tone, cell};
use crate::view::terminal::words::{count, grouped};

/// The default summary shows at most this many messages.
const MAX_MESSAGES: usize = 3;
const MAX_MESSAGE_CHARS: usize = 120;
/// `-verbose` shows this many lines of a member that failed.
const MAX_FAILURE_LINES: usize = 20;
/// `-verbose` shows this many kinds of unexpected lines for each member.
const MAX_KINDS: usize = 5;

pub(super) fn not_read(member: &MemberName, why: &str) -> String {
    format!("could not read the log of {member}: {why}")
}

/// Renders the unexpected log lines of a task that has no summary. Empty if there were none.
pub fn unexpected_text(logs: &[UnexpectedLines], style: Style) -> String {
    let mut page = Page::new(style);
    write_lines(&mut page, logs);
    write_causes(&mut page, logs);
    page.finish()
}

fn write_quoted(page: &mut Page, text: &str) {
    page.row(2 + LABEL, &[cell(Tone::Faint, "|", 2)], Tone::Plain, text);
}

fn write_warning(page: &mut Page, text: &str) {
    page.row(2, &[cell(Tone::Warn, "logs", LABEL)], Tone::Plain, text);
}

fn repeated(times: u64, text: &str) -> String {
    if times > 1 { format!("{} times: {text}", grouped(times)) } else { text.to_owned() }
}

/// Writes one whole line of each kind for each member.
pub(super) fn write_lines(page: &mut Page, logs: &[UnexpectedLines]) {
    for log in logs {
        if let Some(why) = &log.unread {
            write_warning(page, &not_read(&log.member, why));
            continue;
        }
        write_warning(page, &format!("{}: {}", log.member, count(log.number(), "unexpected line")));
        let mut shown: Vec<&LogLine> = log.lines.iter().collect();
        if shown.len() > MAX_KINDS {
            // Earlier warnings must not push out the reason why the member exited.
            shown.order_by_key(|line| Reverse(severity(&line.text)));
            shown.truncate(MAX_KINDS);
        }
        for line in &shown {
            write_quoted(page, &repeated(line.times, &line.text));
        }
        let hidden = log.number().saturating_sub(shown.iter().map(|line| line.times).sum());
        if hidden > 0 {
            page.text(2 + LABEL, Tone::Faint, &format!("and {} more in the report", grouped(hidden)));
        }
    }
}

/// Writes how many unexpected lines each member logged.
pub(super) fn write_count(page: &mut Page, logs: &[UnexpectedLines]) {
    for log in logs {
        if let Some(why) = &log.unread {
            write_warning(page, &not_read(&log.member, why));
        }
    }
    let noisy = || logs.iter().filter(|log| log.number() > 0);
    let total = noisy().map(UnexpectedLines::number).fold(0, u64::saturating_add);
    if total > 0 {
        let each: Vec<String> = noisy().map(|log| format!("{} {}", log.member, grouped(log.number()))).collect();
        write_warning(page, &format!("{} ({}); see the report", count(total, "unexpected line"), each.join(", ")));
    }
}

/// Writes the most severe messages of all members. Among equals, the most frequent come first.
pub(super) fn write_top_messages(page: &mut Page, logs: &[UnexpectedLines]) {
    let mut messages: Vec<(LogLevel, u64, String)> = Vec::new();
    for (text, lines) in group_pairs(logs.iter().flat_map(|log| &log.lines).map(|line| (message(&line.text), line))) {
        messages.push((
            severity(&lines[0].text),
            lines.iter().map(|line| line.times).fold(0, u64::saturating_add),
            text,
        ));
    }
    messages.order_by_key(|(level, times, _)| Reverse((*level, *times)));
    for (_, times, text) in messages.iter().take(MAX_MESSAGES) {
        write_quoted(page, &repeated(*times, text));
    }
}

pub(super) fn write_causes(page: &mut Page, logs: &[UnexpectedLines]) {
    for cause in distinct(logs.iter().flat_map(|log| &log.causes)) {
        let affected = logs.iter().filter(|log| log.causes.contains(cause));
        let members: Vec<&str> = affected.map(|log| log.member.as_str()).collect();
        let subject = format!("{}: {}", members.join(", "), cause.what);
        row(page, "cause", fix!(subject, " For the fix, see ", quorate!("explain", cause.name)));
    }
}

/// Writes the end of the log of a member that failed.
pub(super) fn write_failure_lines(page: &mut Page, lines: &[String]) {
    let hidden = lines.len().saturating_sub(MAX_FAILURE_LINES);
    for line in &lines[hidden..] {
        write_quoted(page, line);
    }
    if hidden > 0 {
        page.text(2 + LABEL, Tone::Faint, &format!("and {} more", grouped(hidden as u64)));
    }
}

/// Writes the most severe messages from the log of a member that failed, in their order. Later ones win a tie.
pub(super) fn write_failure_messages(page: &mut Page, lines: &[String]) {
    let mut ranked: Vec<(usize, &String)> = lines.iter().enumerate().collect();
    ranked.order_by_key(|(index, line)| Reverse((severity(line), *index)));
    ranked.truncate(MAX_MESSAGES);
    ranked.order();
    for (_, line) in ranked {
        write_quoted(page, &message(line));
    }
}

/// A line without a level comes from outside etcd's logger, such as a flag error, and ranks as a warning.
fn severity(line: &str) -> LogLevel {
    match LogLevel::from_line(line) {
        LogLevel::Unmarked if line.starts_with("panic:") => LogLevel::Critical,
        LogLevel::Unmarked => LogLevel::Warning,
        level => level,
    }
}

/// The message of a log line, without its time, level and other fields.
fn message(line: &str) -> String {
    let fields = json::from_str::<serde_json::Value>(line).unwrap_or_default();
    let text = match (fields["msg"].as_str(), fields["error"].as_str()) {
        (Some(message), Some(error)) => format!("{message}: {error}"),
        (Some(message), None) => message.to_owned(),
        // Older versions log `DATE TIME W | package: message`.
        (None, _) => line.split_once(" | ").map_or(line, |(_, message)| message).to_owned(),
    };
    match text.char_indices().nth(MAX_MESSAGE_CHARS) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::name;

    fn json(level: &str, message: &str) -> String {
        format!(r#"{{"level":"{level}","ts":"2026-01-02T03:04:05Z","caller":"x.go:1","msg":"{message}"}}"#)
    }

    #[test]
    fn many_lines_become_a_count_and_the_three_most_important_messages() {
        let log = |member: &str, lines: &[(&str, &str, u64)]| UnexpectedLines {
            member: name(member),
            lines: lines
                .iter()
                .map(|(level, text, times)| LogLine { text: json(level, text), times: *times })
                .collect(),
            left_out: 0,
            unread: None,
            causes: Vec::new(),
        };
        let logs = [
            log("m1", &[("warn", "rare", 1), ("warn", "slow disk", 40), ("warn", "clock drift", 7)]),
            log("m2", &[("warn", "slow disk", 50), ("error", "cannot purge", 1)]),
        ];
        let mut page = Page::new(Style::plain(100));
        write_count(&mut page, &logs);
        write_top_messages(&mut page, &logs);
        assert_eq!(
            page.finish().lines().map(str::trim).collect::<Vec<_>>(),
            [
                "logs      99 unexpected lines (m1 48, m2 51); see the report",
                "| cannot purge",
                "| 90 times: slow disk",
                "| 7 times: clock drift"
            ]
        );
    }

    #[test]
    fn warnings_do_not_hide_a_later_fatal_line() {
        let warnings = (0..MAX_KINDS).map(|number| json("warn", &format!("slow {number}")));
        let lines = warnings.chain([json("fatal", "denied")]).map(|text| LogLine { text, times: 1 }).collect();
        let log = UnexpectedLines { member: name("m1"), lines, left_out: 0, unread: None, causes: Vec::new() };
        let text = unexpected_text(&[log], Style::plain(200));
        assert!(text.contains("denied") && text.contains("and 1 more"), "{text}");
    }

    #[test]
    fn a_message_has_no_time_and_a_limited_length() {
        assert_eq!(message("2026-01-02 03:04:05.1 W | wal: sync took 2s"), "wal: sync took 2s");
        assert_eq!(message(r#"{"level":"warn","msg":"cannot dial","error":"refused"}"#), "cannot dial: refused");
        assert_eq!(message(&"é".repeat(500)), "é".repeat(MAX_MESSAGE_CHARS) + "...");
    }

    #[test]
    fn a_fatal_line_is_shown_even_if_others_follow_it() {
        let mut lines = vec![json("info", "starting"), json("fatal", "bad cipher")];
        lines.extend((0..10).map(|frame| format!("frame {frame}")));
        let mut page = Page::new(Style::plain(100));
        write_failure_messages(&mut page, &lines);
        assert_eq!(
            page.finish().lines().map(str::trim).collect::<Vec<_>>(),
            ["| bad cipher", "| frame 8", "| frame 9"]
        );
    }
}
