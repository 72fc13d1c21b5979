//! Measures how strict a schema is, for tests.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::view::testing::schema;

/// Returns the changes to a valid document that the schema still accepts. Each field is removed in turn, and an extra
/// field is added to each object. `-summary.leader` means that the field is optional, and `+basis.members` that the
/// object accepts unknown fields. List elements are distinguished by their `type`.
pub(crate) fn accepted(schema: &str, document: &Value) -> BTreeSet<String> {
    let mut places = Vec::new();
    objects_of(document, String::new(), String::new(), &mut places);
    let mut tried = BTreeSet::new();
    let mut accepted = BTreeSet::new();
    let mut try_change = |what: String, change: &dyn Fn(&mut Value)| {
        if tried.insert(what.clone()) {
            let mut changed = document.clone();
            change(&mut changed);
            assert_ne!(changed, *document, "{what}");
            if schema::violation_by(schema, &changed).is_none() {
                accepted.insert(what);
            }
        }
    };
    for (place, pointer) in &places {
        let at = |value: &mut Value, change: &dyn Fn(&mut serde_json::Map<String, Value>)| {
            change(value.pointer_mut(pointer).and_then(Value::as_object_mut).unwrap());
        };
        try_change(format!("+{place}"), &|value| {
            at(value, &|object| drop(object.insert("no_such_field".into(), 1.into())))
        });
        for field in document.pointer(pointer).and_then(Value::as_object).unwrap().keys() {
            try_change(format!("-{place}.{field}"), &|value| at(value, &|object| drop(object.remove(field))));
        }
    }
    accepted
}

/// Collects each object's readable path and JSON pointer.
fn objects_of(value: &Value, place: String, pointer: String, into: &mut Vec<(String, String)>) {
    match value {
        Value::Object(fields) => {
            let kind = fields.get("type").and_then(Value::as_str).map(|kind| format!("({kind})"));
            let place = place + &kind.unwrap_or_default();
            into.push((place.clone(), pointer.clone()));
            for (name, inner) in fields {
                let escaped = name.replace('~', "~0").replace('/', "~1");
                objects_of(inner, format!("{place}.{name}"), format!("{pointer}/{escaped}"), into);
            }
        }
        Value::Array(items) => {
            for (at, item) in items.iter().enumerate() {
                objects_of(item, format!("{place}[]"), format!("{pointer}/{at}"), into);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}
