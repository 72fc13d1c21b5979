//! Sanitizes text from hosts and from child processes for use in messages.

use crate::units::escape::escape;
use crate::units::{sensitive, without_secrets};

/// The maximum number of characters that a message shows.
const MAX_CHARS: usize = 300;

/// The maximum for a line of a log or a script's own message.
pub const MAX_LINE_CHARS: usize = 2000;

/// Secrets are hidden in this much of a text before it is shortened, so that the cut leaves no part of one.
const MAX_SEARCHED_BYTES: usize = 64 * 1024;

/// Returns the text as one short line, with secrets hidden and invisible characters escaped.
pub fn sanitize(bytes: &[u8]) -> String {
    match bytes.trim_ascii() {
        [] => "no output".to_owned(),
        trimmed => sanitize_up_to(trimmed, MAX_CHARS),
    }
}

/// Like [`sanitize`], for a text that may be long or empty, and whose indentation matters.
pub fn sanitize_line(text: &str) -> String {
    sanitize_up_to(text.as_bytes(), MAX_LINE_CHARS)
}

/// For a name, path or URL that is compared or used again. It must stay whole, even if a password equals a part of it.
pub fn identifier(text: &str) -> String {
    one_line(text, MAX_LINE_CHARS)
}

/// Hides sensitive values, and whatever has the name of a secret. All output of a child passes through this before it is kept.
pub fn hide_secrets(text: &str) -> String {
    without_secrets(&sensitive::hide(text)).into_owned()
}

/// Like [`hide_secrets`], for the end of a longer output, which may begin in the middle of a secret.
pub fn hide_secrets_in_tail(text: &str) -> String {
    hide_secrets(&sensitive::hide_leading_fragment(text))
}

fn sanitize_up_to(bytes: &[u8], max_chars: usize) -> String {
    let searched = &bytes[..bytes.len().min(MAX_SEARCHED_BYTES)];
    one_line(&hide_secrets(&String::from_utf8_lossy(searched)), max_chars)
}

fn one_line(text: &str, max_chars: usize) -> String {
    let shown: String = text.chars().take(max_chars).collect();
    let lines: Vec<String> = shown.lines().map(|line| escape(&line.replace('\t', " "))).collect();
    let mut line = lines.join(" | ");
    if shown.len() < text.len() {
        line.push('…');
    }
    line
}

/// Returns a key as text of a bounded length.
pub(crate) fn key_name(key: &[u8]) -> String {
    const MAX_CHARS: usize = 200;
    let text = str::from_utf8(key).map_or_else(|_| key.escape_ascii().to_string(), str::to_owned);
    text.char_indices().nth(MAX_CHARS).map_or_else(|| text.clone(), |(end, _)| format!("{}…", &text[..end]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_output_cannot_move_the_cursor() {
        assert_eq!(sanitize(b"a\x1b[2Jb\r\nc\xff"), "a\\u{1b}[2Jb | c\u{fffd}");
        assert_eq!(sanitize("a\u{202e}b".as_bytes()), "a\\u{202e}b");
        assert_eq!(sanitize(&[b'x'; 1000]), format!("{}…", "x".repeat(MAX_CHARS)));
    }

    #[test]
    fn a_cut_leaves_no_part_of_a_sensitive_value() {
        sensitive::register("quartz-heron-4711");
        let padding = "x".repeat(MAX_CHARS - 10);
        assert_eq!(sanitize(format!("{padding} quartz-heron-4711").as_bytes()), format!("{padding} (hidden)"));
        assert_eq!(hide_secrets_in_tail("heron-4711 was rejected"), "(hidden) was rejected");
        assert_eq!(identifier("/srv/quartz-heron-4711"), "/srv/quartz-heron-4711");
    }
}
