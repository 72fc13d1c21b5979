//! Type unification: finds the common type for the results of a conditional or the elements of a list.

use std::collections::BTreeMap;

use super::types::{Field, Type};
use super::value::{Typing, Value};
use crate::erased::CollectMap as _;

/// Returns the type of a value. Null and the elements of an empty collection have the type `any`.
pub fn type_of(value: &Value) -> Type {
    match value {
        Value::Null => Type::Any,
        Value::Bool(_) => Type::Bool,
        Value::Number(_) => Type::Number,
        Value::String(_) => Type::String,
        Value::List(items, Typing::Mixed) => Type::Tuple(items.iter().map(type_of).collect()),
        Value::List(items, Typing::Uniform) | Value::Set(items) => {
            let types: Vec<Type> = items.iter().map(type_of).collect();
            let collection = if matches!(value, Value::Set(_)) { Type::Set } else { Type::List };
            unify(&types).map_or(Type::Tuple(types), |element| collection(Box::new(element)))
        }
        Value::Map(items, typing) => {
            let types: Vec<Type> = items.values().map(type_of).collect();
            match (*typing == Typing::Uniform).then(|| unify(&types)).flatten() {
                Some(element) => Type::Map(Box::new(element)),
                None => Type::Object(items.keys().cloned().zip(types.into_iter().map(Field::required)).collect_map()),
            }
        }
        Value::Secret(inner) => type_of(inner),
    }
}

/// Returns the type that all values can be converted to, if there is one.
pub fn common_type<'v>(values: impl IntoIterator<Item = &'v Value>) -> Option<Type> {
    unify(&values.into_iter().map(type_of).collect::<Vec<_>>())
}

fn unify<'t>(types: impl IntoIterator<Item = &'t Type>) -> Option<Type> {
    unify_known(&types.into_iter().filter(|kind| !matches!(kind, Type::Any)).collect::<Vec<_>>())
}

fn unify_known(types: &[&Type]) -> Option<Type> {
    let all = |test: fn(&Type) -> bool| types.iter().all(|kind| test(kind));
    let Some(first) = types.first() else { return Some(Type::Any) };
    if types.iter().all(|kind| kind == first) {
        Some((*first).clone())
    } else if all(|kind| matches!(kind, Type::String | Type::Number | Type::Bool)) {
        types.contains(&&Type::String).then_some(Type::String)
    } else if all(|kind| matches!(kind, Type::List(_) | Type::Set(_) | Type::Tuple(_))) {
        unify_sequences(types)
    } else if all(|kind| matches!(kind, Type::Map(_) | Type::Object(_))) {
        unify_mappings(types)
    } else {
        None
    }
}

/// Unifies tuples of equal length position by position. Otherwise a list takes precedence over a set, and a set over a
/// tuple.
fn unify_sequences(types: &[&Type]) -> Option<Type> {
    let tuples: Vec<&Vec<Type>> =
        types.iter().filter_map(|kind| if let Type::Tuple(items) = kind { Some(items) } else { None }).collect();
    if tuples.len() == types.len() && tuples.iter().all(|items| items.len() == tuples[0].len()) {
        let positions = (0..tuples[0].len()).map(|index| unify(tuples.iter().map(|items| &items[index])));
        return positions.collect::<Option<_>>().map(Type::Tuple);
    }
    let sets: Vec<&Type> = types.iter().copied().filter(|kind| matches!(kind, Type::Set(_))).collect();
    if !sets.is_empty() && sets.len() + tuples.len() == types.len() {
        // The set keeps its own element type, but the tuples must be compatible with it.
        return unify_elements(types).and(unify_elements(&sets)).map(Type::Set);
    }
    unify_elements(types).map(Type::List)
}

/// Unifies objects with the same attributes attribute by attribute. Anything else becomes a map.
fn unify_mappings(types: &[&Type]) -> Option<Type> {
    let objects: Vec<&BTreeMap<String, Field>> =
        types.iter().filter_map(|kind| if let Type::Object(fields) = kind { Some(fields) } else { None }).collect();
    if objects.len() == types.len() && objects.iter().all(|fields| fields.keys().eq(objects[0].keys())) {
        let attributes = objects[0].keys().map(|name| {
            let kind = unify(objects.iter().map(|fields| &fields[name].kind))?;
            Some((name.clone(), Field::required(kind)))
        });
        return attributes.collect::<Option<_>>().map(Type::Object);
    }
    unify_elements(types).map(Type::Map)
}

fn unify_elements(collections: &[&Type]) -> Option<Box<Type>> {
    let mut elements: Vec<&Type> = Vec::new();
    for collection in collections {
        match collection {
            Type::List(element) | Type::Set(element) | Type::Map(element) => elements.push(element),
            Type::Tuple(items) => elements.extend(items),
            Type::Object(fields) => elements.extend(fields.values().map(|field| &field.kind)),
            Type::Any | Type::String | Type::Number | Type::Bool => {}
        }
    }
    unify(elements).map(Box::new)
}
