//! Formats numbers, durations and lists for display.

use std::time::Duration;

use crate::facts::identity::Disagreement;
use crate::units::{Bytes, MemberName, Span};

/// Names the subject of a message: `m1 on 10.0.0.11`, `m1 on this machine`, `the whole cluster`.
pub fn subject_name(member: Option<&MemberName>, host: Option<&str>) -> String {
    let place = host.map(|host| if host == "local" { "this machine" } else { host });
    match (member, place) {
        (Some(member), Some(place)) => format!("{member} on {place}"),
        (Some(member), None) => member.to_string(),
        (None, Some(place)) => place.to_owned(),
        (None, None) => "the whole cluster".to_owned(),
    }
}

/// Formats a number with thousands separators: `18,231`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// Formats a duration: `45 s`, `2 min 5 s`, `1 h 30 min`. Uses tenths below ten seconds, and milliseconds below one.
pub fn format_duration(duration: Duration) -> String {
    let ms = duration.as_millis();
    if ms == 0 {
        return "0 s".to_owned();
    }
    if ms < 1000 {
        return format!("{ms} ms");
    }
    if ms < 10_000 && ms % 1000 >= 100 {
        return format!("{}.{} s", ms / 1000, ms % 1000 / 100);
    }
    let seconds = ms / 1000;
    let hours = seconds / 3600;
    let minutes = seconds / 60 % 60;
    let rest = seconds % 60;
    match (hours, minutes, rest) {
        (0, 0, s) => format!("{s} s"),
        (0, m, 0) => format!("{m} min"),
        (0, m, s) => format!("{m} min {s} s"),
        (h, 0, _) => format!("{h} h"),
        (h, m, _) => format!("{h} h {m} min"),
    }
}

/// Capitalizes the first letter.
pub fn sentence(text: &str) -> String {
    let mut rest = text.chars();
    rest.next().map(|first| first.to_uppercase().chain(rest).collect()).unwrap_or_default()
}

pub fn span(span: Span) -> String {
    format_duration(span.duration())
}

pub fn milliseconds(ms: u64) -> String {
    format_duration(Duration::from_millis(ms))
}

/// Formats a count with its noun: `1 member`, `3 members`.
pub fn count(number: impl TryInto<u64>, noun: &str) -> String {
    match number.try_into().unwrap_or(u64::MAX) {
        1 => format!("1 {noun}"),
        number => format!("{} {noun}s", grouped(number)),
    }
}

/// Joins a backup's checks into one paragraph. Digests are abbreviated, since the manifest has them in full.
pub fn checks(checks: &[String]) -> String {
    const DIGITS: usize = 64;
    const SHOWN: usize = 8;
    let is_digest = |word: &str| word.len() == DIGITS && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let short = |word: &str| if is_digest(word) { word[..SHOWN].to_owned() } else { word.to_owned() };
    let shortened = |check: &String| check.split(' ').map(short).collect::<Vec<_>>().join(" ");
    checks.iter().map(shortened).collect::<Vec<_>>().join(" · ")
}

/// Formats transfer progress: `12 MB of 41 MB (29 %), 11 MB/s, 3 s left`. `elapsed` starts at the first byte.
pub fn transfer(done: Bytes, total: Option<Bytes>, elapsed: Duration) -> String {
    let mut text = match total {
        Some(total) if total.0 > 0 => {
            let percent = (u128::from(done.0.min(total.0)) * 100 / u128::from(total.0)) as u64;
            format!("{done} of {total} ({percent} %)")
        }
        _ => done.to_string(),
    };
    // A rate measured over less than half a second is not meaningful.
    let ms = elapsed.as_millis();
    if ms < 500 || done.0 == 0 {
        return text;
    }
    let rate = u64::try_from(u128::from(done.0) * 1000 / ms).unwrap_or(u64::MAX);
    text.push_str(&format!(", {}/s", Bytes(rate)));
    if let Some(total) = total
        && total > done
        && rate > 0
    {
        text.push_str(&format!(", {} left", format_duration(Duration::from_secs((total.0 - done.0) / rate))));
    }
    text
}

/// Describes how far the members have confirmed a backup.
pub(in crate::view) fn verdict(disagreement: Option<&Disagreement>) -> String {
    let Some(Disagreement { members, has_majority }) = disagreement else { return "verified".to_owned() };
    let differing = crate::plan::base::findings::names_with_verb(members, "has", "have");
    match has_majority {
        true => format!("verified, but {differing} other data"),
        false => format!("not verified, because {differing} other data"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::listed;

    #[test]
    fn numbers_are_grouped() {
        for (number, text) in [(0, "0"), (999, "999"), (1000, "1,000"), (18_231, "18,231"), (1_234_567, "1,234,567")] {
            assert_eq!(grouped(number), text);
        }
        assert_eq!(grouped(u64::MAX), "18,446,744,073,709,551,615");
    }

    #[test]
    fn durations_are_readable() {
        for (ms, text) in [
            (0, "0 s"),
            (800, "800 ms"),
            (1000, "1 s"),
            (1800, "1.8 s"),
            (45_300, "45 s"),
            (60_000, "1 min"),
            (125_000, "2 min 5 s"),
            (3_600_000, "1 h"),
            (5_400_000, "1 h 30 min"),
        ] {
            assert_eq!(milliseconds(ms), text);
        }
    }

    #[test]
    fn transfers_have_a_rate_when_there_is_one() {
        let second = Duration::from_secs(1);
        assert_eq!(
            transfer(Bytes::mebi(10), Some(Bytes::mebi(40)), second),
            "10 MB of 40 MB (25 %), 10 MB/s, 3 s left"
        );
        assert_eq!(transfer(Bytes::mebi(10), None, second * 2), "10 MB, 5.0 MB/s");
        assert_eq!(transfer(Bytes(0), Some(Bytes(0)), second), "0 B");
        assert_eq!(transfer(Bytes(u64::MAX), Some(Bytes(1)), Duration::from_millis(1)), "16777216 TB of 1 B (100 %)");
    }

    #[test]
    fn digests_are_abbreviated() {
        let text = checks(&[format!("SHA-256 {} as sent", "0123abcd".repeat(8)), format!("path /x{}", "0".repeat(64))]);
        assert_eq!(text, format!("SHA-256 0123abcd as sent · path /x{}", "0".repeat(64)));
    }

    #[test]
    fn lists_are_sentences() {
        assert_eq!(listed([""; 0]), "none");
        assert_eq!(listed(["m1"]), "m1");
        assert_eq!(listed(["m1", "m2", "m3"]), "m1, m2 and m3");
    }
}
