//! Validates JSON against the schemas in docs/reference/schema.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use serde_json::Value;

pub struct Schema(boon::Schemas, boon::SchemaIndex);

impl Schema {
    pub fn read(name: &str) -> Value {
        let path = format!("{}/docs/reference/schema/{name}.json", env!("CARGO_MANIFEST_DIR"));
        serde_json::from_slice(&std::fs::read(&path).unwrap_or_else(|error| panic!("{path}: {error}"))).unwrap()
    }

    pub fn compile(schema: Value) -> Self {
        let mut schemas = boon::Schemas::new();
        let mut compiler = boon::Compiler::new();
        compiler.add_resource("file:///schema.json", schema).unwrap();
        let index = compiler.compile("file:///schema.json", &mut schemas).unwrap();
        Self(schemas, index)
    }

    pub fn violation(&self, value: &Value) -> Option<String> {
        self.0.validate(value, self.1).err().map(|error| format!("{error:#}"))
    }
}

/// Returns how `value` violates the schema that its `type` names, if it does.
pub fn violation_of(value: &Value) -> Option<String> {
    value["type"].as_str().map_or_else(|| Some("it has no type".to_owned()), |name| violation_by(name, value))
}

pub fn violation_by(name: &str, value: &Value) -> Option<String> {
    static COMPILED: Mutex<BTreeMap<String, Schema>> = Mutex::new(BTreeMap::new());
    let mut compiled = COMPILED.lock();
    compiled.entry(name.to_owned()).or_insert_with(|| Schema::compile(Schema::read(name))).violation(value)
}
