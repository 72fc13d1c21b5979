//! Attributes that are lists of strings.

use super::super::section::wrong_type;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Section};
use crate::spec::text;
use crate::spec::value::Value;

pub(super) fn strings(section: &Section, name: &str, cx: &mut Cx) -> Vec<Placed<String>> {
    let Some(Placed { value, site }) = section.plain_value(name, cx) else { return Vec::new() };
    let (Value::List(items, _) | Value::Set(items)) = &value else {
        wrong_type(site, name, "a list of strings", &value, cx);
        return Vec::new();
    };
    let mut strings = Vec::new();
    for item in items {
        match item {
            Value::String(value) => strings.push(Placed { value: value.clone(), site }),
            other => {
                wrong_type(site, name, "a list of strings", other, cx);
            }
        }
    }
    strings
}

/// Reads a list of some of the `choices`. Returns `None` if the attribute is unset.
pub(super) fn keywords<T: Copy>(section: &Section, name: &str, choices: &[(&str, T)], cx: &mut Cx) -> Option<Vec<T>> {
    section.value(name, cx)?;
    let mut chosen = Vec::new();
    for Placed { value, site } in strings(section, name, cx) {
        match choices.iter().find(|(word, _)| word.eq_ignore_ascii_case(&value)) {
            Some((_, choice)) => chosen.push(*choice),
            None => {
                let words: Vec<String> = choices.iter().map(|(word, _)| text::quoted(word)).collect();
                let detail =
                    format!("{} is not valid in {name}. Choose from {}.", text::quoted(&value), words.join(", "));
                cx.reports.error(SpecRule::Value, site, "Unsupported value", detail);
            }
        }
    }
    Some(chosen)
}

/// Reads a program and its arguments. An argument may span lines, as a script for `sh -c` does.
pub(super) fn command(section: &Section, name: &str, cx: &mut Cx) -> Option<Vec<String>> {
    let Placed { value, site } = section.plain_value(name, cx)?;
    let words: Option<Vec<String>> = match &value {
        Value::List(items, _) => items.iter().map(Value::to_text).collect(),
        _ => None,
    };
    let Some(words) = words else {
        wrong_type(site, name, "a list of a program and its arguments, such as [\"sh\", \"-c\", \"…\"]", &value, cx);
        return None;
    };
    let is_hidden = |character: char| text::is_unsafe_char(character) && !matches!(character, '\n' | '\t');
    let problem = match words.first().map(String::as_str) {
        None | Some("") => "must begin with a program",
        Some(program) if program.starts_with('-') => "must begin with a program, not with an option",
        Some(program) if program.contains(' ') && !program.starts_with(['/', '.']) => {
            "has a space in its program. Make each argument an element of the list"
        }
        _ if words.iter().any(|word| word.contains(is_hidden)) => "contains a control character or an invisible one",
        _ => return Some(words),
    };
    cx.reports.error(SpecRule::Value, site, "Invalid command", format!("{name} {problem}."));
    None
}
