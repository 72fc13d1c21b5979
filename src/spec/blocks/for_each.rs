//! `for_each`, which repeats a block for each element of a map or set.

use super::super::eval::Each;
use super::super::section::wrong_type;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::Section;
use crate::spec::value::Value;

const EXPECTED: &str = "a map or a set of strings";
/// What each element costs of the evaluation budget. A `dynamic` block can repeat a block that has `for_each`.
const COST_PER_ELEMENT: u64 = 256;

/// What a block declares.
pub struct Repeated {
    /// Such as `members`.
    pub plural: &'static str,
    /// An example of a map for it.
    pub example: &'static str,
    pub max: usize,
}

/// Evaluates the `for_each` of a block. The values may be sensitive, but the keys may not.
pub fn elements(section: &Section, what: &Repeated, cx: &mut Cx) -> Option<Vec<(String, Value)>> {
    let Repeated { plural, example, max } = what;
    let site = section.site_of_attribute("for_each");
    let value = section.eval(section.expression("for_each")?, cx).ok()?;
    let mut invalid = |detail: String| cx.reports.error(SpecRule::Type, site, "Invalid for_each argument", detail);
    let elements: Option<Vec<(String, Value)>> = match &value {
        Value::Map(items, _) => Some(items.iter().map(|(key, value)| (key.clone(), value.clone())).collect()),
        _ if value.contains_secret() => {
            section.plain_value("for_each", cx);
            return None;
        }
        Value::List(items, _) | Value::Set(items) if items.iter().any(|item| matches!(item, Value::Map(..))) => {
            let list = reference_text(cx.sources.text_at(site));
            invalid(format!("for_each needs keys to name the {plural}. Use {{ for m in {list} : m.name => m }}."));
            return None;
        }
        Value::Set(items) => items.iter().map(|item| item.to_text().map(|key| (key, item.clone()))).collect(),
        Value::List(..) => {
            invalid(format!("A list has no keys to name the {plural}. Use toset([…]) or a map such as {example}."));
            return None;
        }
        _ => None,
    };
    match elements {
        Some(elements) if elements.len() > *max => {
            let detail = format!("for_each has {} elements, but the limit is {max}.", elements.len());
            cx.reports.error(SpecRule::Limits, site, format!("Too many {plural}"), detail);
            None
        }
        None => {
            wrong_type(site, "for_each", EXPECTED, &value, cx);
            None
        }
        Some(elements) => cx.spend(site, COST_PER_ELEMENT * elements.len() as u64).ok().map(|()| elements),
    }
}

/// Returns the source text if it is a simple reference, and otherwise "…".
fn reference_text(written: &str) -> &str {
    let inner = written.strip_prefix("toset(").and_then(|rest| rest.strip_suffix(')')).unwrap_or(written);
    let is_name = !inner.is_empty() && inner.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c));
    if is_name { inner } else { "…" }
}

/// Runs `read` with this value of `each`. That of an enclosing block is hidden meanwhile.
pub fn with<'a, T>(each: Each, cx: &mut Cx<'a>, read: impl FnOnce(&mut Cx<'a>) -> T) -> T {
    let outer = cx.scope.each.replace(each);
    let result = read(cx);
    cx.scope.each = outer;
    result
}

/// Runs `read` with the key of each element. An error that only some elements have is reported with their keys.
pub fn repeat<'a, T>(
    elements: &[(String, Value)],
    cx: &mut Cx<'a>,
    mut read: impl FnMut(&str, &mut Cx<'a>) -> T,
) -> Vec<T> {
    let mut results = Vec::new();
    let mut reports = Vec::new();
    for (key, value) in elements {
        let before = cx.reports.count();
        results.push(with(Each::Element { key: key.clone(), value: value.clone() }, cx, |cx| read(key, cx)));
        reports.push((key.as_str(), cx.reports.take_after(before)));
    }
    cx.reports.add_per_element(reports);
    results
}
