//! Converts between JSON and values, and locates the elements of valid JSON text.

use std::collections::BTreeMap;
use std::ops::Range;

use super::mismatch::Step;
use crate::erased::json;
use crate::spec::number::Number;
use crate::spec::value::Value;
use crate::units::{TooManyValues, ValueCount};

/// `serde_json` rejects JSON that is nested more than 128 levels deep.
pub fn is_too_deep(error: &serde_json::Error) -> bool {
    error.to_string().starts_with("recursion limit")
}

/// Counts the values of a text without decoding them. The text need not be valid.
pub fn check_size(text: &str) -> Result<(), TooManyValues> {
    let bytes = text.as_bytes();
    let mut count = ValueCount::default();
    let mut at = 0;
    while let Some(byte) = bytes.get(at) {
        // One of these precedes each element.
        if matches!(byte, b'[' | b'{' | b',') {
            count.add_values(1)?;
        }
        if *byte == b'{' {
            count.add_map()?;
        }
        at = if *byte == b'"' { end_of_string(bytes, at) } else { at + 1 };
    }
    Ok(())
}

/// Decodes text that `serde_json` has accepted. It works on the text itself so that numbers keep their full precision.
pub fn decode(text: &str) -> Value {
    let text = text.trim();
    let decoded = |(step, place): (Step, Range<usize>)| (step, decode(&text[place]));
    match text.as_bytes().first() {
        Some(b'[') => Value::tuple(parts(text).into_iter().map(|part| decoded(part).1).collect()),
        Some(b'{') => {
            let mut items = BTreeMap::new();
            for (step, item) in parts(text).into_iter().map(decoded) {
                if let Step::Key(key) = step {
                    items.insert(key, item);
                }
            }
            Value::object(items)
        }
        Some(b'"') => json::from_str(text).map_or(Value::Null, Value::String),
        Some(b't' | b'f') => Value::Bool(text == "true"),
        Some(b'n') | None => Value::Null,
        // The parser rejects numbers that are too large, so an out-of-range number here is nearly zero.
        Some(_) => Value::Number(Number::parse(text).unwrap_or(Number::ZERO)),
    }
}

pub fn encode(value: &Value) -> String {
    match value {
        Value::Null => "null".to_owned(),
        Value::Bool(value) => value.to_string(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => encode_string(text),
        Value::List(items, _) | Value::Set(items) => {
            format!("[{}]", items.iter().map(encode).collect::<Vec<_>>().join(","))
        }
        Value::Map(items, _) => {
            let entries = items.iter().map(|(key, item)| format!("{}:{}", encode_string(key), encode(item)));
            format!("{{{}}}", entries.collect::<Vec<_>>().join(","))
        }
        Value::Secret(inner) => encode(inner),
    }
}

/// Like Go, this also escapes the characters that are special in HTML and JavaScript.
fn encode_string(text: &str) -> String {
    let mut out = String::new();
    for c in serde_json::Value::from(text).to_string().chars() {
        match c {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => out.push_str(&format!("\\u{:04x}", u32::from(c))),
            c => out.push(c),
        }
    }
    out
}

/// Returns the byte range of one element of an object or array. For a duplicate key, the last one wins.
pub fn range_of(text: &str, step: &Step) -> Option<Range<usize>> {
    parts(text).into_iter().rfind(|(found, _)| found == step).map(|(_, place)| place)
}

/// Returns each element of the outermost object or array with its byte range.
pub fn parts(text: &str) -> Vec<(Step, Range<usize>)> {
    let mut found = Vec::new();
    let bytes = text.as_bytes();
    let mut at = 0;
    let mut depth = 0_usize;
    let mut last_string = None;
    let mut open: Option<(Step, usize)> = None;
    while let Some(byte) = bytes.get(at) {
        let next = if *byte == b'"' { end_of_string(bytes, at) } else { at + 1 };
        if *byte == b'"' {
            last_string = Some(at..next);
        }
        if matches!(byte, b'}' | b']') {
            depth = depth.saturating_sub(1);
        }
        let is_end = (depth == 1 && *byte == b',') || (depth == 0 && matches!(byte, b'}' | b']'));
        if let Some((step, start)) = open.take_if(|_| is_end) {
            let in_list = match step {
                Step::Index(index) if *byte == b',' => Some((Step::Index(index + 1), next)),
                _ => None,
            };
            let place = trimmed(text, start..at);
            if !place.is_empty() {
                found.push((step, place));
            }
            open = in_list;
        }
        match byte {
            b':' if depth == 1 => {
                let key = last_string.clone().and_then(|range| json::from_str(text.get(range)?).ok());
                open = key.map(|key| (Step::Key(key), next));
            }
            b'[' if depth == 0 => open = Some((Step::Index(0), next)),
            _ => {}
        }
        if matches!(byte, b'{' | b'[') {
            depth += 1;
        }
        at = next;
    }
    found
}

/// Returns the offset just past the closing quote.
fn end_of_string(bytes: &[u8], start: usize) -> usize {
    let mut at = start + 1;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'\\' => at += 2,
            b'"' => return at + 1,
            _ => at += 1,
        }
    }
    bytes.len()
}

fn trimmed(text: &str, range: Range<usize>) -> Range<usize> {
    let Some(part) = text.get(range.clone()) else { return range };
    let start = range.start + (part.len() - part.trim_start().len());
    start..start + part.trim().len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_parts_of_the_outermost_value() {
        let shown = |text: &str| -> String {
            let shown = parts(text).into_iter().map(|(step, place)| match step {
                Step::Key(key) => format!("{key}={};", &text[place]),
                Step::Index(index) => format!("{index}={};", &text[place]),
            });
            shown.collect()
        };
        let object = r#" { "a" : 1 , "b\u0022:,": {"a": [1, {"c": 2}]}, "c": "}{,:\\\"", "a": [ ] , "ä":null}"#;
        assert_eq!(shown(object), r#"a=1;b":,={"a": [1, {"c": 2}]};c="}{,:\\\"";a=[ ];ä=null;"#);
        assert_eq!(range_of(object, &Step::Key("a".to_owned())).map(|place| &object[place]), Some("[ ]"));
        assert_eq!(shown(r#"[ 1, [2, {"a": 3}], "],", {"b": 4} ]"#), r#"0=1;1=[2, {"a": 3}];2="],";3={"b": 4};"#);
    }

    #[test]
    fn empty_or_malformed_input_has_no_parts() {
        for text in ["", "1, 2", "[]", "\"", "{\"a", "{\"a\":", "{\"a\\", "}:,\"", "],", "{}"] {
            assert!(parts(text).is_empty(), "{text}");
        }
    }
}
