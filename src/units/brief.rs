//! Keeps a message short, whatever the size of the input that it is about.

/// The maximum number of names in a message.
const MAX_LISTED: usize = 12;

/// Lists names, and counts those beyond the first few.
pub(crate) fn some_of<'a>(mut names: impl Iterator<Item = &'a str>) -> String {
    let listed = names.by_ref().take(MAX_LISTED).collect::<Vec<_>>().join(", ");
    match names.count() {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}

/// Omits the middle of a message that is longer than `max_bytes`. The start names the cause, and the end often has the fix.
///
/// It keeps only whole words, because a part of a secret would not be recognized when secrets are redacted.
pub(crate) fn abridged(message: &str, max_bytes: usize) -> String {
    if message.len() <= max_bytes {
        return message.to_owned();
    }
    let is_in_word = |c: char| !c.is_whitespace();
    let start = &message[..message.floor_char_boundary(max_bytes / 2)];
    let end = &message[message.ceil_char_boundary(message.len() - max_bytes / 2)..];
    let start = start.trim_end_matches(is_in_word).trim_end();
    let end = end.trim_start_matches(is_in_word).trim_start();
    format!("{start} […] {end}").trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_message_keeps_whole_words_at_both_ends() {
        assert_eq!(abridged("it is short", 11), "it is short");
        assert_eq!(abridged(&format!("the key {} is unknown", "é".repeat(100)), 31), "the key […] is unknown");
        assert_eq!(abridged(&"x".repeat(100), 30), "[…]");
    }
}
