//! String functions.

use std::collections::BTreeSet;

use super::super::text::graphemes;
use super::super::value::Value;
use super::{Call, CallError, Function, argument_error, check_length, function, strings_to_list};
use crate::units::ValueCount;

/// The maximum number of spaces that `indent` adds to a line.
const MAX_WIDTH: usize = 1000;

pub const ALL: &[Function] = &[
    function("chomp", 1, Some(1), |call| Ok(call.text(0)?.trim_end_matches(['\n', '\r']).into())),
    function("endswith", 2, Some(2), |call| Ok(call.text(0)?.ends_with(&call.text(1)?).into())),
    function("indent", 2, Some(2), indent),
    function("join", 2, None, join),
    function("lower", 1, Some(1), |call| Ok(call.text(0)?.chars().map(lower).collect::<String>().into())),
    function("split", 2, Some(2), |call| {
        let separator = call.text(0)?;
        let text = call.text(1)?;
        if separator.is_empty() {
            ValueCount::default().add_values(text.chars().count())?;
            return Ok(strings_to_list(text.chars().map(String::from)));
        }
        ValueCount::default().add_values(text.split(separator.as_str()).count())?;
        Ok(strings_to_list(text.split(separator.as_str()).map(str::to_owned)))
    }),
    function("startswith", 2, Some(2), |call| Ok(call.text(0)?.starts_with(&call.text(1)?).into())),
    function("strcontains", 2, Some(2), |call| Ok(call.text(0)?.contains(&call.text(1)?).into())),
    function("substr", 3, Some(3), substr),
    function("title", 1, Some(1), |call| Ok(title(&call.text(0)?).into())),
    function("trim", 2, Some(2), |call| {
        let text = call.text(0)?;
        let mut cut = BTreeSet::new();
        cut.extend(call.text(1)?.chars());
        Ok(text.trim_matches(|c| cut.contains(&c)).into())
    }),
    function("trimprefix", 2, Some(2), |call| {
        let text = call.text(0)?;
        let prefix = call.text(1)?;
        Ok(text.strip_prefix(prefix.as_str()).unwrap_or(&text).into())
    }),
    function("trimspace", 1, Some(1), |call| Ok(call.text(0)?.trim().into())),
    function("trimsuffix", 2, Some(2), |call| {
        let text = call.text(0)?;
        let suffix = call.text(1)?;
        Ok(text.strip_suffix(suffix.as_str()).unwrap_or(&text).into())
    }),
    function("upper", 1, Some(1), |call| Ok(call.text(0)?.chars().map(upper).collect::<String>().into())),
];

fn join(call: &mut Call) -> Result<Value, CallError> {
    let separator = call.text(0)?;
    let texts = (1..call.count()).map(|index| call.texts(index)).collect::<Result<Vec<_>, _>>()?.concat();
    let length: usize = texts.iter().map(|text| text.len().saturating_add(separator.len())).sum();
    check_length(length)?;
    Ok(Value::String(texts.join(&separator)))
}

fn indent(call: &mut Call) -> Result<Value, CallError> {
    let width = usize::try_from(call.integer(0)?).ok().filter(|width| *width <= MAX_WIDTH);
    let width = width.ok_or_else(|| argument_error(0, format!("Expected a number from 0 to {MAX_WIDTH}.")))?;
    let text = call.text(1)?;
    check_length(text.len() + text.matches('\n').count() * width)?;
    Ok(Value::String(text.replace('\n', &format!("\n{}", " ".repeat(width)))))
}

fn substr(call: &mut Call) -> Result<Value, CallError> {
    let text = call.text(0)?;
    let offset = call.integer(1)?;
    let length = call.integer(2)?;
    let clamped = |count: i128| usize::try_from(count.max(0)).unwrap_or(usize::MAX);
    let start = if offset < 0 { offset + graphemes(&text).count() as i128 } else { offset };
    // OpenTofu also reads to the end when the offset is negative and the length is 0.
    let length = if length < 0 || (length == 0 && offset < 0) { usize::MAX } else { clamped(length) };
    Ok(Value::String(graphemes(&text).skip(clamped(start)).take(length).collect()))
}

/// Maps each character to exactly one character, as Go does: `ß` stays `ß`.
fn upper(c: char) -> char {
    let mut mapped = c.to_uppercase();
    if mapped.len() == 1 { mapped.next().unwrap_or(c) } else { c }
}

fn lower(c: char) -> char {
    c.to_lowercase().next().unwrap_or(c)
}

fn title(text: &str) -> String {
    let separates = |c: char| c.is_whitespace() || (c.is_ascii() && !c.is_ascii_alphanumeric() && c != '_');
    let previous = std::iter::once(' ').chain(text.chars());
    previous.zip(text.chars()).map(|(previous, c)| if separates(previous) { upper(c) } else { c }).collect()
}
