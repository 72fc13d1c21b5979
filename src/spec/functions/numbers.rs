//! Functions on numbers.

use num_bigint::{BigInt, Sign};

use super::{argument_error, function};
use crate::spec::functions::{Call, CallError, Function};
use crate::spec::number::Number;
use crate::spec::value::Value;

/// The digits of `parseint`. Bases up to 36 are case-insensitive.
const DIGITS: &str = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
/// A longer number is out of range in every base.
const MAX_DIGITS: usize = 4096;

pub const ALL: &[Function] = &[
    function("abs", 1, Some(1), |call| {
        let number = call.number(0)?;
        Ok(Value::Number(if number.is_negative() { number.negated() } else { number }))
    }),
    function("ceil", 1, Some(1), |call| in_range(call.number(0)?.ceil())),
    function("floor", 1, Some(1), |call| in_range(call.number(0)?.floor())),
    function("max", 1, None, |call| in_range(numbers(call)?.into_iter().max())),
    function("min", 1, None, |call| in_range(numbers(call)?.into_iter().min())),
    function("parseint", 2, Some(2), parse_int),
];

pub fn in_range(number: Option<Number>) -> Result<Value, CallError> {
    number.map(Value::Number).ok_or_else(|| argument_error(0, "The result is out of range."))
}

fn numbers(call: &Call) -> Result<Vec<Number>, CallError> {
    (0..call.count()).map(|index| call.number(index)).collect()
}

fn parse_int(call: &mut Call) -> Result<Value, CallError> {
    let Value::String(text) = &call.arguments[0] else { return Err(call.type_error(0, "string")) };
    let base = u32::try_from(call.integer(1)?).ok().filter(|base| (2..=62).contains(base));
    let base = base.ok_or_else(|| argument_error(1, "The base must be from 2 to 62."))?;
    let sign = if text.starts_with('-') { Sign::Minus } else { Sign::Plus };
    let digit = |c: char| u8::try_from(DIGITS.find(if base <= 36 { c.to_ascii_lowercase() } else { c })?).ok();
    let digits: Option<Vec<u8>> = text.strip_prefix(['+', '-']).unwrap_or(text).chars().map(digit).collect();
    let digits = digits.filter(|digits| (1..=MAX_DIGITS).contains(&digits.len()));
    let integer = digits.and_then(|digits| BigInt::from_radix_be(sign, &digits, base));
    in_range(Number::from_integer(
        integer.ok_or_else(|| argument_error(0, "The string is not a valid integer in this base."))?,
    ))
}
