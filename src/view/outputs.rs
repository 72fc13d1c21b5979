//! Renders the values of `output` blocks.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::erased::{CollectMap as _, json};
use crate::spec::OutputValue;
use crate::units::escape::escape_json;
use crate::view::output::{Output, OutputEntry};

pub(crate) const NONE: &str = "The spec has no outputs. Add one: output \"NAME\" { value = … }\n";

pub(crate) fn all_json(outputs: &BTreeMap<String, OutputValue>) -> Value {
    let entry = |output: &OutputValue| OutputEntry {
        sensitive: output.is_sensitive,
        value: if output.is_sensitive { Value::Null } else { parsed(output) },
    };
    Output::Outputs { outputs: outputs.iter().map(|(name, output)| (name.as_str(), entry(output))).collect_map() }
        .to_value()
}

pub(crate) fn all_text(outputs: &BTreeMap<String, OutputValue>) -> String {
    let line = |(name, output): (&String, &OutputValue)| {
        format!("{name} = {}\n", if output.is_sensitive { "<sensitive>".to_owned() } else { value_text(output) })
    };
    outputs.iter().map(line).collect()
}

/// Returns the value in HCL syntax.
pub(crate) fn value_text(output: &OutputValue) -> String {
    hcl(&parsed(output), "")
}

/// The spec wrote this JSON, so only a number beyond 10^308 fails to parse. It is shown as a string.
fn parsed(output: &OutputValue) -> Value {
    json::from_str(&output.json).unwrap_or_else(|_| output.json.as_str().into())
}

fn hcl(value: &Value, indent: &str) -> String {
    let inner = format!("{indent}  ");
    let scalar = |value: &Value| escape_json(&value.to_string());
    match value {
        Value::Array(items) if !items.is_empty() => {
            let lines: String = items.iter().map(|item| format!("{inner}{},\n", hcl(item, &inner))).collect();
            format!("[\n{lines}{indent}]")
        }
        Value::Object(entries) if !entries.is_empty() => {
            let line = |(key, item): (&String, &Value)| {
                format!("{inner}{} = {}\n", scalar(&key.as_str().into()), hcl(item, &inner))
            };
            format!("{{\n{}{indent}}}", entries.iter().map(line).collect::<String>())
        }
        other => scalar(other),
    }
}
