//! Functions that take a regular expression.

use regex::{Captures, Match, Regex, RegexBuilder};

use super::super::value::Value;
use super::{Call, Function, Wrong, affordable, function, re2, wrong};

/// The most memory a compiled pattern may take. `.{1,1000}` needs more than 1 MB.
const MAX_PATTERN_BYTES: usize = 4 * 1024 * 1024;

pub const ALL: &[Function] = &[
    function("regex", 2, Some(2), |call| {
        let (pattern, text) = (capturing_pattern(call)?, call.text(1)?);
        let found = pattern.captures(&text).ok_or_else(|| wrong(1, "The pattern is not found in this text."))?;
        Ok(captured(&pattern, &found))
    }),
    function("regexall", 2, Some(2), |call| {
        let (pattern, text) = (capturing_pattern(call)?, call.text(1)?);
        Ok(Value::list(pattern.captures_iter(&text).map(|found| captured(&pattern, &found)).collect()))
    }),
    function("replace", 3, Some(3), replace),
];

/// A search string between slashes is a pattern.
fn replace(call: &mut Call) -> Result<Value, Wrong> {
    let (text, wanted, new) = (call.text(0)?, call.text(1)?, call.text(2)?);
    if let Some(inner) = wanted.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')) {
        let pattern = compile(inner, 1)?;
        let matches = pattern.find_iter(&text).count();
        // A replacement may repeat what was found: `$1$1`.
        let longest = new.len().saturating_add(text.len().saturating_mul(new.matches('$').count()));
        affordable(text.len().saturating_add(matches.saturating_mul(longest)))?;
        return Ok(Value::String(pattern.replace_all(&text, new.as_str()).into_owned()));
    }
    let count = text.matches(wanted.as_str()).count();
    affordable(text.len().saturating_add(count.saturating_mul(new.len())))?;
    Ok(Value::String(text.replace(&wanted, &new)))
}

fn capturing_pattern(call: &Call) -> Result<Regex, Wrong> {
    let pattern = compile(&call.text(0)?, 0)?;
    let named = pattern.capture_names().flatten().count();
    if named > 0 && named + 1 < pattern.captures_len() {
        return Err(wrong(0, "Named and unnamed groups cannot be mixed. Write (?:…) for a group that is not needed."));
    }
    Ok(pattern)
}

fn compile(pattern: &str, argument: usize) -> Result<Regex, Wrong> {
    let invalid = |why: &str| wrong(argument, format!("This is not a regular expression: {why}."));
    let translated = re2::translate(pattern).map_err(invalid)?;
    RegexBuilder::new(&translated).size_limit(MAX_PATTERN_BYTES).build().map_err(|error| {
        // The library's message repeats the pattern; its last line says what is wrong with it.
        invalid(error.to_string().lines().last().unwrap_or_default().trim_start_matches("error: "))
    })
}

/// The whole match, or a list of the groups, or a map where groups have names.
fn captured(pattern: &Regex, found: &Captures) -> Value {
    let value = |group: Option<Match>| group.map_or(Value::Null, |group| group.as_str().into());
    if pattern.captures_len() == 1 {
        return value(found.get(0));
    }
    let named: Vec<&str> = pattern.capture_names().flatten().collect();
    if named.is_empty() {
        return Value::tuple(found.iter().skip(1).map(value).collect());
    }
    Value::object(named.into_iter().map(|name| (name.to_owned(), value(found.name(name)))).collect())
}
