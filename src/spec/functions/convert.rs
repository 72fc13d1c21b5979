//! Functions that convert between types.

use super::super::types::Type;
use super::super::unify::common_type;
use super::super::value::Value;
use super::{Call, CallError, Function, argument_error, function};

pub const ALL: &[Function] = &[
    function("sensitive", 1, Some(1), |call| Ok(call.take(0).into_secret())),
    function("tobool", 1, Some(1), |call| {
        Type::Bool
            .convert(call.take(0))
            .map_err(|_| argument_error(0, "Only true, false, \"true\" and \"false\" can be converted to a bool."))
    }),
    function("tolist", 1, Some(1), |call| to_collection(call, Type::List)),
    function("tomap", 1, Some(1), |call| to_collection(call, Type::Map)),
    function("tonumber", 1, Some(1), |call| {
        Type::Number.convert(call.take(0)).map_err(|_| argument_error(0, "The value cannot be converted to a number."))
    }),
    function("toset", 1, Some(1), |call| to_collection(call, Type::Set)),
    function("tostring", 1, Some(1), |call| {
        let refused = call.type_error(0, "string, number or bool");
        Type::String.convert(call.take(0)).map_err(|_| refused)
    }),
];

/// Converts the first argument to a list, set or map of its elements' common type.
pub fn to_collection(call: &mut Call, collection: fn(Box<Type>) -> Type) -> Result<Value, CallError> {
    let wants_map = matches!(collection(Box::new(Type::Any)), Type::Map(_));
    let element = match &call.arguments[0] {
        Value::Null => return Ok(Value::Null),
        Value::Map(items, _) if wants_map => common_type(items.values()),
        Value::List(items, _) | Value::Set(items) if !wants_map => common_type(items),
        _ => return Err(call.type_error(0, if wants_map { "map" } else { "list" })),
    };
    let converted = element.and_then(|element| collection(Box::new(element)).convert(call.take(0)).ok());
    converted.ok_or_else(|| argument_error(0, "All elements must have the same type."))
}
