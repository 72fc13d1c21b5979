//! Validates the JSON that quorate writes against the schemas in docs/reference/schema, for the tests of the command line and
//! the end-to-end scripts.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use serde_json::Value;

/// The schemas compiled so far. They are compiled lazily, because a test needs only a few of them.
static COMPILED: Mutex<BTreeMap<String, (boon::Schemas, boon::SchemaIndex)>> = Mutex::new(BTreeMap::new());

/// Validates an object against the schema that its `type` names, and returns any violation.
#[allow(dead_code, reason = "not every crate that includes this file has such objects")]
pub fn violation_of(value: &Value) -> Option<String> {
    let Some(name) = value.get("type").and_then(Value::as_str) else { return Some("it has no type".to_owned()) };
    violation_by(name, value)
}

/// Validates an object against the named schema, and returns any violation.
pub fn violation_by(name: &str, value: &Value) -> Option<String> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("docs/reference/schema/{name}.json"));
    let mut compiled = COMPILED.lock().unwrap_or_else(PoisonError::into_inner);
    if !compiled.contains_key(name) {
        let Ok(text) = std::fs::read_to_string(&path) else {
            return Some(format!("{} does not exist", path.display()));
        };
        compiled.insert(name.to_owned(), compile(&text, name));
    }
    let (schemas, index) = &compiled[name];
    schemas.validate(value, *index).err().map(|error| format!("{error:#}"))
}

fn compile(text: &str, name: &str) -> (boon::Schemas, boon::SchemaIndex) {
    let schema: Value = serde_json::from_str(text).unwrap_or_else(|error| panic!("{name}.json: {error}"));
    let place = format!("https://quorate.invalid/{name}.json");
    let mut schemas = boon::Schemas::new();
    let mut compiler = boon::Compiler::new();
    compiler.add_resource(&place, schema).unwrap_or_else(|error| panic!("{name}.json: {error:#}"));
    let index = compiler.compile(&place, &mut schemas).unwrap_or_else(|error| panic!("{name}.json: {error:#}"));
    (schemas, index)
}
