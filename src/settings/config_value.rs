//! An option as a version wants it in a config file: under which key, and of which type. Under another key it is ignored without a
//! word; of another type it ends the server, and no flag parser tells either beforehand.

use crate::knowledge::{ConfigRuleKind, Flag, FlagKind, Knowledge, YamlType};
use crate::observe::config_file::Entry;
use crate::units::{GoDuration, Version};

/// The key under which a version reads an option; dots join the levels.
pub fn key<'k>(name: &'k str, to: &Version, knowledge: &'k Knowledge) -> Result<&'k str, String> {
    match knowledge.flag(name) {
        Some(flag) if flag.is_read_from_config(to) => Ok(flag.key()),
        Some(_) => Err(format!("{to} does not read {name} from a config file, and beside one no argument counts")),
        None => Ok(name),
    }
}

/// The section that a key stands in (empty at the top level), and its last part.
pub fn section_and_leaf(key: &str) -> (&str, &str) {
    key.rsplit_once('.').unwrap_or(("", key))
}

/// A value of the command line as YAML of the type that the version reads.
pub fn written(name: &str, value: &str, to: &Version, knowledge: &Knowledge) -> Result<String, String> {
    let quoted = |text: &str| serde_json::Value::from(text).to_string();
    let is_not = |what: &str| format!("in a config file {name} is {what}, and not {}", quoted(value));
    let (key, kind) = knowledge.flag(name).map_or((name, FlagKind::String), |flag| (flag.key(), flag.kind));
    match (wanted_type(key, to, knowledge), kind) {
        (Some(YamlType::List), _) => {
            let items: Vec<String> = value.split_terminator(',').map(quoted).collect();
            Ok(format!("[{}]", items.join(", ")))
        }
        (Some(YamlType::Bool), _) | (None, FlagKind::Bool) => {
            value.parse::<bool>().map(|switch| switch.to_string()).map_err(|_| is_not("true or false"))
        }
        (Some(YamlType::Int), _) | (None, FlagKind::Int | FlagKind::Int64 | FlagKind::Uint | FlagKind::Uint64) => {
            value.parse::<i128>().map(|number| number.to_string()).map_err(|_| is_not("a whole number"))
        }
        (None, FlagKind::Duration) => {
            GoDuration::parse(value).map(|span| span.0.to_string()).ok_or_else(|| is_not("a span of time"))
        }
        (Some(YamlType::String), _) | (None, FlagKind::String | FlagKind::Value | FlagKind::Ignored) => {
            Ok(quoted(value))
        }
    }
}

/// The line that a person would write for an option, and where.
pub fn line_to_write(name: &str, value: &str, to: &Version, knowledge: &Knowledge) -> Result<String, String> {
    let value = written(name, value, to, knowledge)?;
    Ok(match section_and_leaf(key(name, to, knowledge)?) {
        ("", leaf) => format!("`{leaf}: {value}`"),
        (section, leaf) => format!("`{leaf}: {value}` below {section}"),
    })
}

/// The type that a version demands under a key, where that is not the one of the option.
fn wanted_type(key: &str, to: &Version, knowledge: &Knowledge) -> Option<YamlType> {
    knowledge.config_rules(to).find_map(|rule| match &rule.rule {
        ConfigRuleKind::ConfigKeyType { keys, yaml_type } if keys.iter().any(|known| known == key) => Some(*yaml_type),
        _ => None,
    })
}

/// Whether the value has to be written otherwise for a version, as in quotes.
pub fn is_of_wrong_type(entry: &Entry, to: &Version, knowledge: &Knowledge) -> bool {
    wanted_type(&entry.key, to, knowledge).is_some_and(|wanted| !wanted.takes(entry.yaml_type))
}

/// What an option has to be in a config file, in words, where a value of the type `is` will not do. Keys that have a rule of their own
/// are judged by that.
#[must_use]
pub fn type_wanted(flag: &Flag, is: &str, to: &Version, knowledge: &Knowledge) -> Option<&'static str> {
    let (fits, wanted) = match flag.kind {
        FlagKind::Bool => (is == "bool", "true or false, without quotes"),
        FlagKind::Int | FlagKind::Int64 | FlagKind::Uint | FlagKind::Uint64 => {
            (matches!(is, "int" | "float"), "a number without quotes")
        }
        FlagKind::Duration => (matches!(is, "int" | "float"), "a number of nanoseconds"),
        FlagKind::String | FlagKind::Value | FlagKind::Ignored => (!matches!(is, "list" | "map"), "one text"),
    };
    (!fits && wanted_type(flag.key(), to, knowledge).is_none()).then_some(wanted)
}
