//! Functions that take a regular expression.

use regex::{Captures, Match, Regex, RegexBuilder};

use super::super::value::Value;
use super::{Call, CallError, Function, argument_error, check_length, function, re2};
use crate::erased::CollectMap as _;
use crate::units::ValueCount;

/// The memory limit for a compiled pattern. `.{1,1000}` needs more than 1 MB.
const MAX_PATTERN_BYTES: usize = 4 * 1024 * 1024;

pub const ALL: &[Function] = &[
    function("regex", 2, Some(2), |call| {
        let pattern = capturing_pattern(call)?;
        let text = call.text(1)?;
        let found = pattern
            .captures(&text)
            .ok_or_else(|| argument_error(1, "The pattern did not match any part of the string."))?;
        Ok(captured(&pattern, &found))
    }),
    function("regexall", 2, Some(2), regex_all),
    function("replace", 3, Some(3), replace),
];

fn regex_all(call: &mut Call) -> Result<Value, CallError> {
    let pattern = capturing_pattern(call)?;
    let text = call.text(1)?;
    let mut count = ValueCount::default();
    let mut bytes = 0;
    let mut matches = Vec::new();
    for found in pattern.captures_iter(&text) {
        count.add_values(found.len())?;
        // Nested groups repeat the same text.
        bytes += found.iter().skip(1).flatten().map(|group| group.len()).sum::<usize>();
        check_length(bytes)?;
        let value = captured(&pattern, &found);
        if matches!(value, Value::Map(..)) {
            count.add_map()?;
        }
        matches.push(value);
    }
    Ok(Value::list(matches))
}

/// A search string wrapped in slashes is a regular expression.
fn replace(call: &mut Call) -> Result<Value, CallError> {
    let text = call.text(0)?;
    let wanted = call.text(1)?;
    let new = call.text(2)?;
    if let Some(inner) = wanted.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')) {
        let pattern = compile(inner, 1)?;
        let matches = pattern.find_iter(&text).count();
        // A replacement can repeat the match, as in `$1$1`.
        let longest = new.len().saturating_add(text.len().saturating_mul(new.matches('$').count()));
        check_length(text.len().saturating_add(matches.saturating_mul(longest)))?;
        return Ok(Value::String(pattern.replace_all(&text, new.as_str()).into_owned()));
    }
    let count = text.matches(wanted.as_str()).count();
    check_length(text.len().saturating_add(count.saturating_mul(new.len())))?;
    Ok(Value::String(text.replace(&wanted, &new)))
}

fn capturing_pattern(call: &Call) -> Result<Regex, CallError> {
    let pattern = compile(&call.text(0)?, 0)?;
    let named = pattern.capture_names().flatten().count();
    if named > 0 && named + 1 < pattern.captures_len() {
        return Err(argument_error(
            0,
            "Named and unnamed groups cannot be mixed. Use (?:…) for a non-capturing group.",
        ));
    }
    Ok(pattern)
}

fn compile(pattern: &str, argument: usize) -> Result<Regex, CallError> {
    let invalid = |reason: &str| argument_error(argument, format!("Invalid regular expression: {reason}."));
    let translated = re2::translate(pattern).map_err(invalid)?;
    RegexBuilder::new(&translated).size_limit(MAX_PATTERN_BYTES).build().map_err(|error| {
        // The library's message quotes the pattern, so use only its last line, which gives the cause.
        invalid(error.to_string().lines().last().unwrap_or_default().trim_start_matches("error: "))
    })
}

/// Returns the whole match, a list of the groups, or a map if the groups are named.
fn captured(pattern: &Regex, found: &Captures) -> Value {
    let value = |group: Option<Match>| group.map_or(Value::Null, |group| group.as_str().into());
    if pattern.captures_len() == 1 {
        return value(found.get(0));
    }
    let named: Vec<&str> = pattern.capture_names().flatten().collect();
    if named.is_empty() {
        return Value::tuple(found.iter().skip(1).map(value).collect());
    }
    Value::object(named.into_iter().map(|name| (name.to_owned(), value(found.name(name)))).collect_map())
}
