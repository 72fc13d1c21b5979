//! `yamldecode`, with the types that OpenTofu gives to scalars.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;

use crate::spec::number::Number;
use crate::spec::value::Value;
use crate::yaml::{self, Error, Node, NodeKind, Scalar, Tag};

pub fn decode(content: &str) -> Result<Value, String> {
    let invalid = |error: Error| format!("The string is not valid YAML ({error}).");
    let Some(root) = yaml::parse(content).map_err(invalid)? else { return Ok(Value::Null) };
    if let Some(line) = vault_line(&root) {
        return Err(format!(
            "Line {line} has a !vault value, and Ansible Vault values cannot be read. Move it to another file, or to a sensitive variable."
        ));
    }
    value_of(&root).map_err(invalid)
}

/// Returns the line of the first key or item whose value is encrypted.
fn vault_line(node: &Node) -> Option<usize> {
    let is_vault = |node: &Node| matches!(&node.tag, Some(Tag::Custom(name)) if name == "vault");
    match &node.kind {
        NodeKind::Map(entries) => {
            entries.iter().find_map(|(key, value)| if is_vault(value) { Some(key.line) } else { vault_line(value) })
        }
        NodeKind::List(items) => items.iter().find_map(|item| vault_line(item)),
        NodeKind::Scalar(_) | NodeKind::Unknown => is_vault(node).then_some(node.line),
    }
}

fn value_of(node: &Node) -> Result<Value, Error> {
    let unsupported = || node.error("the tag is not supported for this value");
    let tag = match &node.tag {
        None => None,
        Some(Tag::Core(name)) => Some(name.as_str()),
        Some(Tag::Custom(_)) => return Err(unsupported()),
    };
    match (&node.kind, tag) {
        (NodeKind::List(items), None | Some("seq")) => {
            Ok(Value::tuple(items.iter().map(|item| value_of(item)).collect::<Result<_, _>>()?))
        }
        (NodeKind::Map(entries), None | Some("map")) => {
            let mut items = BTreeMap::new();
            let mut written = BTreeSet::new();
            for (key, value) in entries {
                match (key.plain(), value_of(value)?) {
                    (Some("<<"), Value::Map(merged, _)) => items.extend(merged),
                    // The first map has precedence, and this map's own keys have it over all.
                    (Some("<<"), Value::List(maps, _)) => {
                        for (map, node) in maps.into_iter().zip(value.items()) {
                            let Value::Map(merged, _) = map else { return Err(not_mergeable(node)) };
                            for (name, value) in merged {
                                items.entry(name).or_insert(value);
                            }
                        }
                    }
                    (Some("<<"), _) => return Err(not_mergeable(key)),
                    (_, value) => {
                        let name = value_of(key)?.to_text().ok_or_else(|| key.error("a key must be a string"))?;
                        // The last one would silently win, and a whole cluster could go missing.
                        if !written.insert(name.clone()) {
                            return Err(key.error("the key was already set in this map"));
                        }
                        items.insert(name, value);
                    }
                }
            }
            Ok(Value::object(items))
        }
        (NodeKind::Scalar(Scalar { text, is_plain: false, .. }), _)
        | (NodeKind::Scalar(Scalar { text, .. }), Some("str" | "binary")) => Ok(text.as_str().into()),
        (NodeKind::Scalar(_), Some("null")) => Ok(Value::Null),
        (NodeKind::Scalar(_), None) if node.is_null() => Ok(Value::Null),
        (NodeKind::Scalar(Scalar { text, .. }), None) => {
            if matches!(text.trim_start_matches(['+', '-']), ".inf" | ".Inf" | ".INF" | ".nan" | ".NaN" | ".NAN") {
                return Err(node.error("the number is out of range"));
            }
            Ok(boolean(text)
                .or_else(|| number(text))
                .or_else(|| timestamp(text))
                .unwrap_or_else(|| text.as_str().into()))
        }
        (NodeKind::Scalar(Scalar { text, .. }), Some("bool")) => boolean(text).ok_or_else(unsupported),
        (NodeKind::Scalar(Scalar { text, .. }), Some("int" | "float")) => number(text).ok_or_else(unsupported),
        (NodeKind::Scalar(Scalar { text, .. }), Some("timestamp")) => timestamp(text).ok_or_else(unsupported),
        _ => Err(unsupported()),
    }
}

fn not_mergeable(node: &Node) -> Error {
    node.error("<< merges a map or a list of maps")
}

fn boolean(text: &str) -> Option<Value> {
    match text {
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" | "true" | "True" | "TRUE" => Some(true.into()),
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" | "false" | "False" | "FALSE" => Some(false.into()),
        _ => None,
    }
}

fn number(text: &str) -> Option<Value> {
    let in_radix = |prefix: &str, radix: u32| {
        let digits = text.strip_prefix(prefix).filter(|digits| !digits.starts_with('+'))?;
        Some(Number::from(i128::from(u64::from_str_radix(digits, radix).ok()?)))
    };
    in_radix("0x", 16).or_else(|| in_radix("0o", 8)).or_else(|| Number::parse(text)).map(Value::Number)
}

/// Rewrites a date or time in RFC 3339, without fractions of a second.
fn timestamp(text: &str) -> Option<Value> {
    static PATTERN: LazyLock<Option<Regex>> = LazyLock::new(|| {
        let time = "([0-9]{1,2}):([0-9]{1,2}):([0-9]{1,2})(?:[.][0-9]+)?";
        Regex::new(&format!(
            "^([0-9]{{4}})-([0-9]{{1,2}})-([0-9]{{1,2}})(?:([Tt ]){time}(Z|[+-][0-9]{{2}}:[0-9]{{2}})?)?$"
        ))
        .ok()
    });
    if text.as_bytes().get(4) != Some(&b'-') {
        return None;
    }
    let found = PATTERN.as_ref()?.captures(text)?;
    let part = |index: usize| found.get(index).map_or("", |part| part.as_str());
    // A time after "T" needs a zone, and one after a space must not have one.
    if matches!(part(4), "T" | "t") == part(8).is_empty() {
        return None;
    }
    let [month, day, hour, minute, second] = [2, 3, 5, 6, 7].map(|index| part(index).parse::<i8>().unwrap_or(0));
    jiff::civil::DateTime::new(part(1).parse().ok()?, month, day, hour, minute, second, 0).ok()?;
    let zone = if matches!(part(8), "" | "+00:00" | "-00:00") { "Z" } else { part(8) };
    Some(format!("{}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}{zone}", part(1)).into())
}
