//! Functions on lists, sets and maps.

use std::collections::BTreeMap;

use super::super::number::Number;
use super::super::text::graphemes;
use super::super::types::Type;
use super::super::unify::{common_type, type_of};
use super::super::value::{MAX_DEPTH, Typing, Value};
use super::convert::to_collection;
use super::numbers::in_range;
use super::{Call, CallError, Function, argument_error, call_error, function, strings_to_list};
use crate::erased::Order as _;

/// The maximum length of a list from `range`, as in Terraform.
const MAX_RANGE: usize = 1024;

pub const ALL: &[Function] = &[
    function("alltrue", 1, Some(1), |call| Ok(bools(call)?.into_iter().all(|value| value).into())),
    function("anytrue", 1, Some(1), |call| Ok(bools(call)?.into_iter().any(|value| value).into())),
    function("coalesce", 1, None, coalesce),
    function("coalescelist", 1, None, |call| {
        let lists = (0..call.count()).map(|index| Ok((call.ordered_list(index)?, call.typing(index))));
        let found = lists.collect::<Result<Vec<_>, CallError>>()?.into_iter().find(|(items, _)| !items.is_empty());
        found
            .map(|(items, typing)| Value::List(items.into(), typing))
            .ok_or_else(|| argument_error(0, "All arguments are empty lists."))
    }),
    function("compact", 1, Some(1), |call| {
        let texts = call.list_of(0, "string", Value::to_text)?;
        Ok(strings_to_list(texts.into_iter().flatten().filter(|text| !text.is_empty())))
    }),
    function("concat", 1, None, concat),
    function("contains", 2, Some(2), |call| {
        let wanted = call.take(1);
        Ok(call.items(0)?.index_of(&wanted).is_some().into())
    }),
    function("distinct", 1, Some(1), |call| {
        let list = to_collection(call, Type::List)?;
        let items = list.items().ok_or_else(|| call.type_error(0, "list"))?;
        let mut in_order: Vec<usize> = (0..items.len()).collect();
        in_order.order_by(|a, b| items[*a].order(&items[*b]).then(a.cmp(b)));
        in_order.dedup_by(|later, first| items[*later] == items[*first]);
        in_order.order();
        Ok(Value::list(in_order.into_iter().map(|index| items[index].clone()).collect()))
    }),
    function("element", 2, Some(2), |call| {
        let index = call.integer(1)?;
        let items = call.ordered_items(0)?;
        if items.is_empty() {
            return Err(argument_error(0, "The list must not be empty."));
        }
        // The index wraps around, as in Terraform. The remainder is always less than the length.
        let index = usize::try_from(index.rem_euclid(items.len() as i128)).unwrap_or(0);
        Ok(items[index].clone())
    }),
    function("flatten", 1, Some(1), |call| {
        let mut flat = Vec::new();
        flatten(call.list(0)?, &mut flat, 0);
        Ok(Value::tuple(flat))
    }),
    function("index", 2, Some(2), |call| {
        let wanted = call.take(1);
        let found = call.ordered_items(0)?.index_of(&wanted);
        found.map(Value::from_usize).ok_or_else(|| argument_error(1, "The list does not contain this value."))
    }),
    function("keys", 1, Some(1), |call| {
        Ok(Value::List(call.map(0)?.keys().cloned().map(Value::String).collect(), call.typing(0)))
    }),
    function("length", 1, Some(1), |call| match call.take(0) {
        Value::List(items, _) | Value::Set(items) => Ok(Value::from_usize(items.len())),
        Value::Map(items, _) => Ok(Value::from_usize(items.len())),
        Value::String(text) => Ok(Value::from_usize(graphemes(&text).count())),
        other => Err(argument_error(0, format!("A {} has no length.", other.type_name()))),
    }),
    function("lookup", 2, Some(3), lookup),
    function("merge", 0, None, merge),
    function("one", 1, Some(1), |call| {
        let mut items = call.list(0)?;
        match items.len() {
            0 => Ok(Value::Null),
            1 => Ok(items.swap_remove(0)),
            many => Err(argument_error(0, format!("Expected a list with at most one element, but it has {many}."))),
        }
    }),
    function("range", 1, Some(3), range),
    function("reverse", 1, Some(1), |call| Ok(Value::List(call.list(0)?.into_iter().rev().collect(), call.typing(0)))),
    function("slice", 3, Some(3), |call| {
        let start = usize::try_from(call.integer(1)?);
        let end = usize::try_from(call.integer(2)?);
        let items = call.ordered_list(0)?;
        match (start, end) {
            (Ok(start), Ok(end)) if start <= end && end <= items.len() => {
                Ok(Value::List(items[start..end].to_vec().into(), call.typing(0)))
            }
            _ => Err(argument_error(
                1,
                format!("The start and end indexes must be within the list, which has length {}.", items.len()),
            )),
        }
    }),
    function("sort", 1, Some(1), |call| {
        let mut texts = call.texts(0)?;
        texts.order();
        Ok(strings_to_list(texts))
    }),
    function("sum", 1, Some(1), |call| {
        let numbers: Option<Vec<Number>> = call.list_of(0, "number", Value::to_number)?.into_iter().collect();
        let numbers = numbers.filter(|numbers| !numbers.is_empty());
        let numbers =
            numbers.ok_or_else(|| argument_error(0, "The list must contain at least one number and no nulls."))?;
        in_range(numbers.iter().try_fold(Number::ZERO, |sum, number| sum.checked_add(number)))
    }),
    function("values", 1, Some(1), |call| Ok(Value::List(call.map(0)?.values().cloned().collect(), call.typing(0)))),
    function("zipmap", 2, Some(2), |call| {
        let keys = call.texts(0)?;
        let values = call.ordered_list(1)?;
        if keys.len() != values.len() {
            return Err(argument_error(
                1,
                format!("The number of keys ({}) does not match the number of values ({}).", keys.len(), values.len()),
            ));
        }
        Ok(Value::Map(keys.into_iter().zip(values).collect(), call.typing(1)))
    }),
];

/// Null counts as false.
fn bools(call: &mut Call) -> Result<Vec<bool>, CallError> {
    Ok(call.list_of(0, "bool", Value::to_bool)?.into_iter().map(|value| value == Some(true)).collect())
}

fn coalesce(call: &mut Call) -> Result<Value, CallError> {
    let mixed = || argument_error(0, "All arguments must have the same type.");
    let common = common_type(&call.arguments).ok_or_else(mixed)?;
    let found = call.arguments.drain(..).find(|value| *value != Value::Null && *value != Value::from(""));
    common.convert(found.ok_or_else(|| argument_error(0, "All arguments are null or empty."))?).map_err(|_| mixed())
}

/// The elements are converted to their common type only if no argument is a tuple.
fn concat(call: &mut Call) -> Result<Value, CallError> {
    let are_uniform = call.arguments.iter().all(|list| list.typing() == Typing::Uniform);
    let common = are_uniform.then(|| common_type(&call.arguments)).flatten();
    let mut items = Vec::new();
    for index in 0..call.count() {
        items.extend(call.ordered_list(index)?);
    }
    let converted = common.unwrap_or(Type::Any).convert(Value::tuple(items));
    converted.map_err(|_| argument_error(0, "All elements must have the same type."))
}

fn lookup(call: &mut Call) -> Result<Value, CallError> {
    let items = call.map(0)?;
    let key = call.text(1)?;
    if call.count() == 2 {
        let missing =
            || argument_error(1, "The map does not contain this key, and no default was given as the third argument.");
        return items.get(&key).cloned().ok_or_else(missing);
    }
    let element = (call.typing(0) == Typing::Uniform).then(|| items.element_type()).flatten();
    let default = element.unwrap_or(&Type::Any).convert(call.take(2));
    let default =
        default.map_err(|_| argument_error(2, "The default must have the same type as the elements of the map."))?;
    Ok(items.get(&key).cloned().unwrap_or(default))
}

/// The result is a uniform map only if all arguments are maps of the same type.
fn merge(call: &mut Call) -> Result<Value, CallError> {
    let types: Vec<Type> = call.arguments.iter().map(type_of).collect();
    let typing = if types.iter().all(|kind| matches!(kind, Type::Map(_)) && *kind == types[0]) {
        Typing::Uniform
    } else {
        Typing::Mixed
    };
    let mut all = BTreeMap::new();
    for index in 0..call.count() {
        if call.arguments[index] != Value::Null {
            all.extend(call.map(index)?);
        }
    }
    Ok(Value::Map(all.into(), typing))
}

fn flatten(items: Vec<Value>, into: &mut Vec<Value>, depth: usize) {
    for item in items {
        match item {
            Value::List(inner, _) | Value::Set(inner) if depth <= MAX_DEPTH => {
                flatten(inner.into_inner(), into, depth + 1)
            }
            single => into.push(single),
        }
    }
}

fn range(call: &mut Call) -> Result<Value, CallError> {
    let (start, end) =
        if call.count() == 1 { (Number::ZERO, call.number(0)?) } else { (call.number(0)?, call.number(1)?) };
    let step = if call.count() == 3 { call.number(2)? } else { Number::from(if end < start { -1 } else { 1 }) };
    let direction = step.cmp(&Number::ZERO);
    if direction.is_eq() || start.cmp(&end) == direction {
        return Err(argument_error(2, "The step must be nonzero and go from the start toward the end."));
    }
    let numbers = std::iter::successors(Some(start), |number| number.checked_add(&step));
    let items: Vec<Value> =
        numbers.take_while(|number| end.cmp(number) == direction).take(MAX_RANGE + 1).map(Value::Number).collect();
    if items.len() > MAX_RANGE {
        return Err(call_error(format!("A range can have at most {MAX_RANGE} elements.")));
    }
    Ok(Value::list(items))
}
