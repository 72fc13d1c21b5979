//! Generates docs/reference/schema from the types that are serialized, with their doc comments as descriptions.
//!
//!     QUORATE_WRITE_REFERENCE=1 cargo test --lib tests::schemas
//!
//! writes the files. Without the variable, the test fails if one is outdated.

mod values;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use schemars::generate::SchemaSettings;
use schemars::transform::transform_subschemas;
use schemars::{JsonSchema, Schema};
use serde_json::{Map, Value, json};

use crate::backup::Manifest;
use crate::plan::model::PLAN_FORMAT;
use crate::state::plan_file::{Envelope, FleetEnvelope};
use crate::view::JSON_FORMAT;
use crate::view::output::Output;
use crate::view::testing::schema::violation_by;

type Object = Map<String, Value>;

/// The text of each schema, by name.
fn schemas() -> BTreeMap<String, String> {
    let mut schemas = BTreeMap::new();
    let mut add = |name: &str, schema: &Value, definitions: &Object, format: u32| {
        schemas.insert(name.to_owned(), document(name, schema.clone(), definitions, format));
    };
    let (outputs, definitions) = generate::<Output<'_>>();
    for output in outputs["oneOf"].as_array().unwrap() {
        let name = output["properties"]["type"]["const"].as_str().unwrap();
        let mut output = output.clone();
        if !["event", "summary", "drift-change", "explanation", "names", "version"].contains(&name) {
            output["properties"]["spec_warnings"] = json!({
                "description": "Warnings about the spec, if there are any.",
                "type": "array",
                "items": { "$ref": "#/$defs/DiagnosticEntry" },
            });
        }
        add(name, &output, &definitions, JSON_FORMAT);
    }
    let (plan, definitions) = generate::<Envelope<'_>>();
    add("quorate-plan", &plan, &definitions, PLAN_FORMAT);
    let (plan, definitions) = generate::<FleetEnvelope<'_>>();
    add("quorate-fleet-plan", &plan, &definitions, PLAN_FORMAT);
    let (manifest, definitions) = generate::<Manifest>();
    add("backup-manifest", &manifest, &definitions, Manifest::FORMAT);
    schemas
}

/// The schema of a serialized `T`, and the definitions that it refers to.
fn generate<T: JsonSchema>() -> (Value, Object) {
    let mut schema = SchemaSettings::draft2020_12().for_serialize().into_generator().into_root_schema_for::<T>();
    let definitions = schema.get("$defs").and_then(Value::as_object).cloned().unwrap_or_default();
    tighten(&mut schema, &definitions);
    let Some(Value::Object(definitions)) = schema.remove("$defs") else { return (schema.into(), Object::new()) };
    (schema.into(), definitions)
}

/// Forbids unknown keys in every object, and drops annotations that only make sense in Rust.
fn tighten(schema: &mut Schema, definitions: &Object) {
    if let Some(object) = schema.as_object_mut() {
        object.remove("format");
        object.remove("default");
        if let Some(Value::String(description)) = object.get_mut("description") {
            *description = description.replace('\n', " ").replace("[`", "`").replace("`]", "`");
        }
        gather_properties(object, definitions);
        if object.contains_key("properties") {
            object.insert("additionalProperties".to_owned(), false.into());
        }
    }
    transform_subschemas(&mut |inner: &mut Schema| tighten(inner, definitions), schema);
}

/// Lists all properties of an object in one place, because `additionalProperties` does not see those behind a `$ref` (a
/// tagged newtype variant) or a `oneOf` (a flattened enum).
fn gather_properties(object: &mut Object, definitions: &Object) {
    if !object.contains_key("properties") {
        return;
    }
    if let Some(reference) = object.remove("$ref") {
        add_properties(object, definitions[definition_name(&reference)].as_object().unwrap());
        if let Some(variants) = definitions[definition_name(&reference)].get("oneOf") {
            object.insert("oneOf".to_owned(), variants.clone());
        }
    }
    if let Some(mut variants) = object.remove("oneOf") {
        for variant in variants.as_array_mut().unwrap() {
            add_properties(variant.as_object_mut().unwrap(), object);
        }
        object.retain(|keyword, _| keyword == "description");
        object.insert("oneOf".to_owned(), variants);
    }
}

fn add_properties(to: &mut Object, from: &Object) {
    if let Some(Value::Object(properties)) = from.get("properties") {
        to.entry("properties").or_insert(json!({})).as_object_mut().unwrap().extend(properties.clone());
    }
    if let Some(Value::Array(required)) = from.get("required") {
        to.entry("required").or_insert(json!([])).as_array_mut().unwrap().extend(required.clone());
    }
}

fn definition_name(reference: &Value) -> &str {
    reference.as_str().unwrap().trim_start_matches("#/$defs/")
}

/// A self-contained schema file, with `type` and `format` fixed to their values.
fn document(name: &str, mut schema: Value, definitions: &Object, format: u32) -> String {
    if let Some(kind) = schema["properties"].get_mut("type") {
        *kind = json!({ "const": name });
    }
    schema["properties"]["format"] = match name {
        "backup-manifest" => json!({ "enum": [format, 2], "description": "2 if the backup is compressed." }),
        _ => json!({ "const": format, "description": "Raised when an old reader would misread the object." }),
    };
    let required = schema["required"].as_array_mut().unwrap();
    if !required.contains(&json!("format")) {
        required.insert(1, json!("format"));
    }
    schema["$schema"] = json!("https://json-schema.org/draft/2020-12/schema");
    schema["title"] = json!(name);
    let mut used = Object::new();
    collect_definitions(&schema, definitions, &mut used);
    if !used.is_empty() {
        schema["$defs"] = used.into();
    }
    serde_json::to_string_pretty(&schema).unwrap() + "\n"
}

fn collect_definitions(schema: &Value, definitions: &Object, used: &mut Object) {
    if let Some(name) = schema.get("$ref").map(definition_name)
        && used.insert(name.to_owned(), definitions[name].clone()).is_none()
    {
        collect_definitions(&definitions[name], definitions, used);
    }
    match schema {
        Value::Object(object) => object.values().for_each(|inner| collect_definitions(inner, definitions, used)),
        Value::Array(items) => items.iter().for_each(|inner| collect_definitions(inner, definitions, used)),
        _ => {}
    }
}

#[test]
fn schema_files_are_current_and_strict() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference/schema");
    let schemas = schemas();
    for (name, text) in &schemas {
        let path = directory.join(format!("{name}.json"));
        if !fs::read_to_string(&path).is_ok_and(|stored| stored == *text) {
            assert!(
                std::env::var_os("QUORATE_WRITE_REFERENCE").is_some(),
                "{name}.json is outdated. Run: QUORATE_WRITE_REFERENCE=1 cargo test --lib tests::schemas"
            );
            fs::write(&path, text).unwrap();
        }
        let fault = violation_by(name, &json!({ "type": name, "format": 1, "no_such_field": 1 })).unwrap();
        assert!(fault.contains("missing properties") && fault.contains("no_such_field"), "{name}: {fault}");
    }
    assert_eq!(fs::read_dir(&directory).unwrap().count(), schemas.len(), "a schema file belongs to no output");
}
