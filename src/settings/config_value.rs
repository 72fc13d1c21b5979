//! The key and YAML type that a version expects for an option in a config file. etcd silently ignores a wrong key and
//! exits on a wrong type, and its flag parser detects neither in advance.

use crate::formats::config_file::Entry;
use crate::knowledge::{ConfigRuleKind, Flag, FlagKind, Knowledge, YamlType};
use crate::units::{GoDuration, Version};

/// Returns the key under which a version reads an option, with levels joined by dots.
pub fn key<'k>(name: &'k str, to: &Version, knowledge: &'k Knowledge) -> Result<&'k str, String> {
    match knowledge.flag(name) {
        Some(flag) if flag.is_read_from_config(to) => Ok(flag.key()),
        Some(_) => Err(format!("{to} does not read {name} from a config file, and ignores arguments when it has one")),
        None => Ok(name),
    }
}

/// Splits a key into its section (empty at the top level) and its last part.
pub fn section_and_leaf(key: &str) -> (&str, &str) {
    key.rsplit_once('.').unwrap_or(("", key))
}

/// Formats a command-line value as YAML of the type that the version expects.
pub fn format_value(name: &str, value: &str, to: &Version, knowledge: &Knowledge) -> Result<String, String> {
    let quoted = |text: &str| serde_json::Value::from(text).to_string();
    let type_error = |what: &str| format!("in a config file, {name} must be {what}, not {}", quoted(value));
    let (key, kind) = knowledge.flag(name).map_or((name, FlagKind::String), |flag| (flag.key(), flag.kind));
    match (wanted_type(key, to, knowledge), kind) {
        (Some(YamlType::List), _) => {
            let items: Vec<String> = value.split_terminator(',').map(quoted).collect();
            Ok(format!("[{}]", items.join(", ")))
        }
        (Some(YamlType::Bool), _) | (None, FlagKind::Bool) => {
            value.parse::<bool>().map(|flag_value| flag_value.to_string()).map_err(|_| type_error("true or false"))
        }
        (Some(YamlType::Int), _) | (None, FlagKind::Int | FlagKind::Int64 | FlagKind::Uint | FlagKind::Uint64) => {
            value.parse::<i128>().map(|number| number.to_string()).map_err(|_| type_error("an integer"))
        }
        (None, FlagKind::Duration) => {
            GoDuration::parse(value).map(|duration| duration.0.to_string()).ok_or_else(|| type_error("a duration"))
        }
        (Some(YamlType::String), _) | (None, FlagKind::String | FlagKind::Value | FlagKind::Ignored) => {
            Ok(quoted(value))
        }
    }
}

/// Describes the line that a user would write for an option, and its section.
pub fn line_to_write(name: &str, value: &str, to: &Version, knowledge: &Knowledge) -> Result<String, String> {
    let value = format_value(name, value, to, knowledge)?;
    Ok(match section_and_leaf(key(name, to, knowledge)?) {
        ("", leaf) => format!("`{leaf}: {value}`"),
        (section, leaf) => format!("`{leaf}: {value}` under {section}"),
    })
}

/// Returns the type that a version requires for a key, if it differs from the option's own type.
fn wanted_type(key: &str, to: &Version, knowledge: &Knowledge) -> Option<YamlType> {
    knowledge.config_rules(to).find_map(|rule| match &rule.rule {
        ConfigRuleKind::ConfigKeyType { keys, yaml_type } if keys.iter().any(|known| known == key) => Some(*yaml_type),
        _ => None,
    })
}

/// Whether the value must be written differently for a version, for example in quotes.
pub fn is_of_wrong_type(entry: &Entry, to: &Version, knowledge: &Knowledge) -> bool {
    wanted_type(&entry.key, to, knowledge).is_some_and(|wanted| !wanted.takes(entry.yaml_type))
}

/// Describes the type that an option needs in a config file, if the actual type of its value is not accepted. Keys with
/// a rule of their own are left to that rule.
pub fn type_wanted(flag: &Flag, actual: &str, to: &Version, knowledge: &Knowledge) -> Option<&'static str> {
    let (fits, wanted) = match flag.kind {
        FlagKind::Bool => (actual == "bool", "true or false, without quotes"),
        FlagKind::Int | FlagKind::Int64 | FlagKind::Uint | FlagKind::Uint64 => {
            (matches!(actual, "int" | "float"), "a number without quotes")
        }
        FlagKind::Duration => (matches!(actual, "int" | "float"), "a number of nanoseconds"),
        FlagKind::String | FlagKind::Value | FlagKind::Ignored => {
            (!matches!(actual, "list" | "map"), "a single string")
        }
    };
    (!fits && wanted_type(flag.key(), to, knowledge).is_none()).then_some(wanted)
}
