//! Escapes untrusted text for display, so that it cannot move the cursor, change colors or hide characters.
//!
//! Host names, log lines, etcd responses, spec text and file names all end up on a terminal. An escape code in a name
//! could clear the screen, and a right-to-left override could make `3.2.32` read as a different version. Nothing here
//! truncates or drops text: every hidden character is written as an escape such as `\u{1b}`.

/// How a character can deceive a reader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hidden {
    /// It controls the terminal, or breaks the line.
    Control,
    /// It changes the text direction (CVE-2021-42574).
    Direction,
    Invisible,
    /// It is invisible alone, but part of ordinary text such as an emoji, so a spec may contain it.
    Modifier,
}

impl Hidden {
    pub fn of(c: char) -> Option<Self> {
        Some(match c {
            _ if c.is_control() => Self::Control,
            '\u{2028}' | '\u{2029}' => Self::Control,
            '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => Self::Direction,
            '\u{ad}'                    // soft hyphen
            | '\u{180e}'                // Mongolian vowel separator
            | '\u{200b}'..='\u{200d}'   // zero width
            | '\u{2060}'..='\u{2064}'   // word joiner, invisible operators
            | '\u{feff}'                // byte order mark
            | '\u{fff9}'..='\u{fffb}'   // interlinear annotations
            | '\u{e0000}'..='\u{e007f}' // tags
            => Self::Invisible,
            '\u{34f}'                   // combining grapheme joiner
            | '\u{115f}' | '\u{1160}' | '\u{3164}' | '\u{ffa0}' // Hangul fillers
            | '\u{17b4}' | '\u{17b5}'   // Khmer inherent vowels
            | '\u{180b}'..='\u{180d}' | '\u{180f}' // Mongolian selectors
            | '\u{2065}' | '\u{206a}'..='\u{206f}' // deprecated format controls
            | '\u{fe00}'..='\u{fe0f}' | '\u{e0080}'..='\u{e0fff}' // variation selectors
            | '\u{fff0}'..='\u{fff8}'   // unassigned
            | '\u{1bca0}'..='\u{1bca3}' // shorthand format controls
            | '\u{1d173}'..='\u{1d17a}' // musical format controls
            => Self::Modifier,
            _ => return None,
        })
    }
}

/// Returns whether a character is invisible, reorders other characters, or controls the terminal.
pub fn is_hidden(c: char) -> bool {
    Hidden::of(c).is_some()
}

/// Escapes text for a single line. Line breaks and tabs are escaped too.
pub fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        push_visible(&mut out, c);
    }
    out
}

/// Like [`escape`], but for multi-line text: line breaks are kept (CRLF becomes LF), and tabs become four spaces.
pub fn escape_lines(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '\n' => out.push('\n'),
            '\r' if chars.peek() == Some(&'\n') => {}
            '\t' => out.push_str("    "),
            other => push_visible(&mut out, other),
        }
    }
    out
}

/// Makes JSON safe for a terminal by escaping hidden characters inside its strings as `\uXXXX`.
///
/// `json` must be valid JSON whose only hidden characters outside strings are newlines, which are kept.
pub fn escape_json(json: &str) -> String {
    use std::fmt::Write as _;
    let mut out = String::with_capacity(json.len());
    for c in json.chars() {
        if c == '\n' || !is_hidden(c) {
            out.push(c);
            continue;
        }
        for unit in c.encode_utf16(&mut [0; 2]) {
            // Writing to a String cannot fail.
            let _ = write!(out, "\\u{unit:04x}");
        }
    }
    out
}

fn push_visible(out: &mut String, c: char) {
    match c {
        '\n' => out.push_str("\\n"),
        '\r' => out.push_str("\\r"),
        '\t' => out.push_str("\\t"),
        c if is_hidden(c) => out.extend(c.escape_unicode()),
        c => out.push(c),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn hidden_characters_are_escaped() {
        for (hostile, shown) in [
            ("m1\u{1b}[2J\u{1b}[31m", "m1\\u{1b}[2J\\u{1b}[31m"),
            ("a\u{9b}2Jb", "a\\u{9b}2Jb"),
            ("3.2\u{202e}23.2", "3.2\\u{202e}23.2"),
            ("m\u{200b}1\u{feff}", "m\\u{200b}1\\u{feff}"),
            ("one\r\ntwo\tthree\0", "one\\r\\ntwo\\tthree\\u{0}"),
            ("bell\u{7}del\u{7f}", "bell\\u{7}del\\u{7f}"),
            ("tag\u{e0041}", "tag\\u{e0041}"),
            ("isolate\u{2066}\u{2069}", "isolate\\u{2066}\\u{2069}"),
        ] {
            assert_eq!(escape(hostile), shown);
        }
    }

    #[test]
    fn ordinary_text_is_unchanged() {
        for ordinary in ["m1", "Zürich · 東京", "C:\\n", "key=\"värde\"", ""] {
            assert_eq!(escape(ordinary), ordinary);
            assert_eq!(escape_lines(ordinary), ordinary);
        }
    }

    #[test]
    fn escape_lines_keeps_line_breaks() {
        assert_eq!(escape_lines("[Unit]\r\n\tx\u{1b}[0m\n\rend"), "[Unit]\n    x\\u{1b}[0m\n\\rend");
    }

    proptest! {
        #[test]
        fn no_hidden_characters_remain(text in any::<String>()) {
            prop_assert!(!escape(&text).chars().any(is_hidden));
            prop_assert!(!escape_lines(&text).chars().any(|c| c != '\n' && is_hidden(c)));
        }

        #[test]
        fn escaped_json_decodes_to_the_same_value(text in any::<String>()) {
            let json = serde_json::to_string_pretty(&[&text]).unwrap();
            let safe = escape_json(&json);
            prop_assert!(!safe.chars().any(|c| c != '\n' && is_hidden(c)));
            prop_assert_eq!(serde_json::from_str::<Vec<String>>(&safe).unwrap(), vec![text]);
        }
    }
}
