//! Functions on sets.

use super::super::eval::MAX_WEIGHT;
use super::super::shared::Items;
use super::super::types::Type;
use super::super::unify::common_type;
use super::super::value::Value;
use super::{Call, CallError, Function, argument_error, call_error, function};

/// The maximum number of values in the result of `setproduct`.
const MAX_PRODUCT: usize = 1_000_000;
const MIXED: &str = "All elements must have the same type.";

pub const ALL: &[Function] = &[
    function("setproduct", 2, None, product),
    function("setsubtract", 2, Some(2), |call| {
        let mut sets = unified(call)?;
        let removed = Items::from(sets.remove(1));
        Ok(Value::set_of(sets.remove(0).into_iter().filter(|item| removed.index_of(item).is_none()).collect()))
    }),
    function("setunion", 1, None, |call| Ok(Value::set_of(unified(call)?.concat()))),
];

/// Returns the elements of each argument, converted to the common type of all.
fn unified(call: &mut Call) -> Result<Vec<Vec<Value>>, CallError> {
    let sets = (0..call.count()).map(|index| call.list(index)).collect::<Result<Vec<_>, _>>()?;
    let common = common_type(sets.iter().flatten());
    sets.into_iter().enumerate().map(|(index, items)| converted(items, common.as_ref(), index)).collect()
}

fn converted(items: Vec<Value>, kind: Option<&Type>, index: usize) -> Result<Vec<Value>, CallError> {
    let items = kind.and_then(|kind| items.into_iter().map(|item| kind.convert(item).ok()).collect());
    items.ok_or_else(|| argument_error(index, MIXED))
}

/// The result is a set if any argument is, and otherwise a list in the order of the arguments.
fn product(call: &mut Call) -> Result<Value, CallError> {
    let is_set = call.arguments.iter().any(|argument| matches!(argument, Value::Set(_)));
    let mut factors = Vec::new();
    for index in 0..call.count() {
        let items = call.list(index)?;
        let common = common_type(&items);
        factors.push(converted(items, common.as_ref(), index)?);
    }
    let count = factors.iter().fold(1_usize, |count, items| count.saturating_mul(items.len()));
    if count.saturating_mul(factors.len()) > MAX_PRODUCT {
        return Err(call_error(format!("The result would have over {MAX_PRODUCT} values.")));
    }
    // Each row has its own copy of a string.
    let weight_in_result = |items: &Vec<Value>| {
        let weight: u64 = items.iter().map(|item| item.summary().weight).sum();
        weight * count.checked_div(items.len()).unwrap_or(0) as u64
    };
    if factors.iter().map(weight_in_result).sum::<u64>() > MAX_WEIGHT {
        let limit = MAX_WEIGHT / 1024 / 1024;
        return Err(call_error(format!("The result would be larger than {limit} MB.")));
    }
    let combination = |mut number: usize| {
        let mut row = Vec::new();
        for items in factors.iter().rev() {
            row.push(items[number % items.len()].clone());
            number /= items.len();
        }
        row.reverse();
        Value::tuple(row)
    };
    let rows = (0..count).map(combination).collect();
    Ok(if is_set { Value::set_of(rows) } else { Value::list(rows) })
}
