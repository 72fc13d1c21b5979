//! Inventories and variable files in YAML, and the JSON that `ansible-inventory --list` prints.

use super::{AnsibleInventory, EXPORT_HINT, InventoryError, Variable, Variables};
use crate::erased::CollectMap as _;
use crate::yaml::{self, Node, NodeKind, Scalar, Tag};

impl From<yaml::Error> for InventoryError {
    fn from(error: yaml::Error) -> Self {
        Self::at(error.line, error.reason)
    }
}

/// Returns whether the text looks like YAML rather than INI.
pub fn is_inventory(text: &str) -> bool {
    let first = text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#'));
    let word = first.and_then(|line| line.split_whitespace().next());
    word.is_some_and(|word| word == "---" || word.starts_with('{') || word.ends_with(':'))
}

pub fn parse(text: &str) -> Result<AnsibleInventory, InventoryError> {
    let mut inventory = AnsibleInventory::default();
    let Some(root) = yaml::parse(text)? else { return Ok(inventory) };
    for (name, node) in entries(&root)? {
        match name {
            "plugin" if text_of(node).is_some() => {
                return Err(InventoryError::new(format!("the file configures an inventory plugin: {EXPORT_HINT}")));
            }
            "_meta" => {
                for (_, hosts) in entries(node)?.into_iter().filter(|(key, _)| *key == "hostvars") {
                    for (host, node) in entries(hosts)? {
                        inventory.hosts.entry(host.to_owned()).or_default().extend(variables(node)?);
                    }
                }
            }
            _ => add_group(&mut inventory, name, node)?,
        }
    }
    Ok(inventory)
}

/// Parses a file in `group_vars` or `host_vars`.
pub(crate) fn variable_file(text: &str) -> Result<Variables, InventoryError> {
    yaml::parse(text)?.map_or_else(|| Ok(Variables::new()), |root| variables(&root))
}

fn add_group(inventory: &mut AnsibleInventory, name: &str, group: &Node) -> Result<(), InventoryError> {
    inventory.group(name);
    for (key, node) in entries(group)? {
        match key {
            "vars" => inventory.group(name).variables.extend(variables(node)?),
            "hosts" => {
                for (pattern, host) in names(node)? {
                    let own = host.map(variables).transpose()?.unwrap_or_default();
                    let line = host.unwrap_or(node).line;
                    inventory.add_hosts(name, pattern, &own).map_err(|reason| InventoryError::at(line, reason))?;
                }
            }
            "children" => {
                for (child, body) in names(node)? {
                    inventory.group(name).children.push(child.to_owned());
                    inventory.group(child);
                    body.map(|body| add_group(inventory, child, body)).transpose()?;
                }
            }
            // Ansible only warns, but a host under a misplaced key would be missing from the import.
            _ => return Err(node.error("a group can have only the keys hosts, vars and children").into()),
        }
    }
    Ok(())
}

fn text_of(node: &Node) -> Option<&str> {
    match &node.kind {
        NodeKind::Scalar(Scalar { text, .. }) if !node.is_null() => Some(text),
        _ => None,
    }
}

/// Returns the names in a map, in a list or in a single string, each with its value if it has one.
fn names(node: &Node) -> Result<Vec<(&str, Option<&Node>)>, InventoryError> {
    match (&node.kind, text_of(node)) {
        (_, Some(name)) => Ok(vec![(name, None)]),
        (NodeKind::List(items), _) => {
            items.iter().map(|item| Ok((text_of(item).ok_or_else(|| item.error("expected a name"))?, None))).collect()
        }
        _ => Ok(entries(node)?.into_iter().map(|(name, value)| (name, Some(value))).collect()),
    }
}

/// Returns the entries of a map, after those that `<<` merges into it. Null is an empty map.
fn entries(node: &Node) -> Result<Vec<(&str, &Node)>, InventoryError> {
    let pairs = match &node.kind {
        NodeKind::Map(pairs) => pairs,
        _ if node.is_null() => return Ok(Vec::new()),
        _ => return Err(node.error("expected a map of NAME: VALUE").into()),
    };
    let mut merged = Vec::new();
    let mut own = Vec::new();
    for (key, value) in pairs {
        match (key.plain(), &value.kind) {
            (Some("<<"), NodeKind::List(maps)) => {
                for map in maps.iter().rev() {
                    merged.extend(entries(map)?);
                }
            }
            (Some("<<"), _) => merged.extend(entries(value)?),
            _ => own.push((text_of(key).ok_or_else(|| key.error("expected a name"))?, value.as_ref())),
        }
    }
    merged.extend(own);
    Ok(merged)
}

fn variables(node: &Node) -> Result<Variables, InventoryError> {
    Ok(entries(node)?.into_iter().map(|(name, value)| (name.to_owned(), variable(value))).collect_map())
}

fn variable(node: &Node) -> Variable {
    match (&node.tag, text_of(node), entries(node).as_deref()) {
        _ if node.is_null() => Variable::Null,
        (Some(Tag::Custom(tag)), ..) if tag != "unsafe" => Variable::Opaque,
        (_, Some(text), _) => Variable::Text(text.to_owned()),
        // `ansible-inventory` wraps the strings that come from a plugin.
        (_, _, Ok([("__ansible_unsafe", inner)])) => variable(inner),
        _ => Variable::Opaque,
    }
}
