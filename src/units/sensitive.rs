//! The sensitive values that this process knows. Its children inherit or receive them, and may print them.
//!
//! The list is global, like the environment through which they spread. So no caller can forget to pass it on.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use parking_lot::RwLock;

use super::HIDDEN;

/// A shorter value occurs by chance in most texts.
const MIN_CHARS: usize = 4;

/// A shorter value is hidden only as a whole word, so that the password `etcd` leaves `etcdserver` alone.
const MIN_CHARS_INSIDE_WORD: usize = 8;

/// The lines of a key are hidden one by one too, but not short ones such as the braces of a JSON file.
const MIN_LINE_CHARS: usize = 16;

/// The longest come first, so that a value that contains another is hidden whole.
static VALUES: RwLock<BTreeSet<(Reverse<usize>, String)>> = RwLock::new(BTreeSet::new());

pub(crate) fn register(value: &str) {
    let value = value.trim();
    if value.chars().count() < MIN_CHARS {
        return;
    }
    let quoted = serde_json::Value::from(value).to_string();
    let in_json = &quoted[1..quoted.len() - 1];
    let lines = value.lines().map(str::trim).filter(|line| line.len() >= MIN_LINE_CHARS && !line.starts_with("-----"));
    let forms = [value, in_json].into_iter().chain(lines);
    let mut values = VALUES.write();
    values.extend(forms.map(|form| (Reverse(form.len()), form.to_owned())));
}

pub(super) fn hide(text: &str) -> String {
    let values = VALUES.read();
    let mut text = text.to_owned();
    for (_, value) in values.iter() {
        if value.chars().count() >= MIN_CHARS_INSIDE_WORD {
            text = text.replace(value, HIDDEN);
        } else {
            text = hide_word(&text, value);
        }
    }
    text
}

fn hide_word(text: &str, word: &str) -> String {
    let mut hidden = String::new();
    let mut copied = 0;
    for (start, _) in text.match_indices(word) {
        let end = start + word.len();
        if text[..start].ends_with(char::is_alphanumeric) || text[end..].starts_with(char::is_alphanumeric) {
            continue;
        }
        hidden.push_str(&text[copied..start]);
        hidden.push_str(HIDDEN);
        copied = end;
    }
    hidden.push_str(&text[copied..]);
    hidden
}

/// Hides the end of a value at the start of the text.
pub(super) fn hide_leading_fragment(text: &str) -> String {
    let values = VALUES.read();
    let endings = values.iter().flat_map(|(_, value)| value.char_indices().map(|(start, _)| &value[start..]));
    let longest = endings.filter(|ending| text.starts_with(ending)).map(str::len).max();
    match longest {
        Some(length) if length >= MIN_CHARS => format!("{HIDDEN}{}", &text[length..]),
        _ => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_hidden_in_the_forms_that_programs_print() {
        for value in ["zq7", "zqxj", "tern \"oak\" 93", "-----BEGIN KEY-----\nzqAAAABBBBCCCCDDDD\n-----END KEY-----\n"]
        {
            register(value);
        }
        for (printed, kept) in [
            ("user:zqxj@h1 zqxjserver zq7", "user:(hidden)@h1 zqxjserver zq7"),
            ("-ptern \"oak\" 93", "-p(hidden)"),
            (r#"{"value":"tern \"oak\" 93"}"#, r#"{"value":"(hidden)"}"#),
            ("+ zqAAAABBBBCCCCDDDD", "+ (hidden)"),
        ] {
            assert_eq!(hide(printed), kept);
        }
    }
}
