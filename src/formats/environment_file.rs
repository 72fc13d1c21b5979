//! The grammar of `EnvironmentFile=`, as systemd.exec(5) describes it. It differs from a shell's: blanks may surround
//! the `=`, a quote counts only at the start of a value, and `#` starts a comment only at the start of a line.
//!
//! Versions of systemd differ in how they treat backslashes. The probe applies the rules of the host's version, and
//! sends the result in a form that means the same in all versions.

use std::iter::Peekable;
use std::ops::Range;
use std::str::CharIndices;

use crate::formats::systemd::is_variable;

/// How the probe encodes a line break inside a value.
const LINE_BREAK: char = '\u{1}';

const BLANKS: [char; 2] = [' ', '\t'];
const LINE_ENDS: [char; 2] = ['\n', '\r'];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assignment {
    pub name: String,
    pub value: String,
    /// The byte range from the name to the end of the value.
    pub at: Range<usize>,
}

/// Returns the variables of a file in the form that the probe sends.
pub fn variables(text: &str) -> Vec<(String, String)> {
    assignments(text).into_iter().map(|found| (found.name, found.value.replace(LINE_BREAK, "\n"))).collect()
}

/// Returns the assignments that systemd accepts, in order. systemd ignores those with an invalid name, such as `export
/// NAME=value`.
pub fn assignments(text: &str) -> Vec<Assignment> {
    let mut found = Vec::new();
    let mut rest = text.char_indices().peekable();
    while let Some((start, first)) = rest.next() {
        if BLANKS.contains(&first) || LINE_ENDS.contains(&first) {
            continue;
        }
        let is_comment = matches!(first, '#' | ';');
        let end_of_name = rest.find(|(_, next)| LINE_ENDS.contains(next) || (*next == '=' && !is_comment));
        let Some((equals, '=')) = end_of_name else { continue };
        let name = text[start..equals].trim_end_matches(BLANKS);
        let value = value(&mut rest);
        if is_variable(name) {
            let end = rest.peek().map_or(text.len(), |(at, _)| *at);
            found.push(Assignment { name: name.to_owned(), value, at: start..end });
        }
    }
    found
}

/// A value is any number of quoted parts, and then unquoted text up to the end of the line.
fn value(rest: &mut Peekable<CharIndices<'_>>) -> String {
    let mut value = String::new();
    loop {
        while rest.next_if(|(_, next)| BLANKS.contains(next)).is_some() {}
        let Some((_, quote)) = rest.next_if(|(_, next)| matches!(next, '"' | '\'')) else { break };
        while let Some((_, character)) = rest.next().filter(|(_, next)| *next != quote) {
            if (quote, character) != ('"', '\\') {
                value.push(character);
                continue;
            }
            match rest.next().map(|(_, escaped)| escaped) {
                Some(escaped @ ('"' | '\\' | '`' | '$')) => value.push(escaped),
                Some('\n') | None => {}
                Some(other) => value.extend(['\\', other]),
            }
        }
    }
    let mut without_trailing_blanks = value.len();
    while let Some((_, character)) = rest.next_if(|(_, next)| !LINE_ENDS.contains(next)) {
        match character {
            '\\' => value.extend(rest.next().map(|(_, escaped)| escaped).filter(|next| !LINE_ENDS.contains(next))),
            _ => value.push(character),
        }
        if !BLANKS.contains(&character) {
            without_trailing_blanks = value.len();
        }
    }
    value.truncate(without_trailing_blanks);
    value
}

#[cfg(test)]
pub(crate) mod tests {
    use proptest::prelude::*;

    use super::*;

    /// One example of each rule. The probe's parser is tested with the same text.
    pub const SAMPLE: &str = "# it's a comment\n; ETCD_NO=1\nETCD_A = spaced \t\n\tETCD_B=it's\nETCD_C=\"a\\\"b\\n\" 'c\\d' e\"f\"\n\
        ETCD_D=a\\ b\\ \nexport ETCD_NO=1\nno assignment\nETCD_E=\"x\ny\"\nETCD_F=x \\\n y\nETCD_G=1 # kept\nETCD_H=crlf\r\n\
        OTHER=\"x\nETCD_NO=1\"\nETCD_I=\nETCD_J='last'";

    pub const EXPECTED: [(&str, &str); 10] = [
        ("ETCD_A", "spaced"),
        ("ETCD_B", "it's"),
        ("ETCD_C", "a\"b\\nc\\de\"f\""),
        ("ETCD_D", "a b "),
        ("ETCD_E", "x\ny"),
        ("ETCD_F", "x  y"),
        ("ETCD_G", "1 # kept"),
        ("ETCD_H", "crlf"),
        ("ETCD_I", ""),
        ("ETCD_J", "last"),
    ];

    #[test]
    fn follows_the_systemd_grammar() {
        let mut found = variables(SAMPLE);
        found.retain(|(name, _)| name != "OTHER");
        assert_eq!(found, EXPECTED.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }

    proptest! {
        #[test]
        fn an_assignment_parses_the_same_alone(text in "(A|é|=|[ \t\n\r\\\\\"'#]){0,40}") {
            for found in assignments(&text) {
                prop_assert_eq!(variables(&text[found.at]), [(found.name, found.value)]);
            }
        }
    }
}
