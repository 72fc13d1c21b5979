//! Inventories in Ansible's INI format.

use std::collections::BTreeSet;

use super::{ALL, AnsibleInventory, InventoryError, UNGROUPED, Variable, Variables};
use crate::spec::quoted;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    Hosts,
    Variables,
    Children,
}

pub fn parse(text: &str) -> Result<AnsibleInventory, InventoryError> {
    let mut inventory = AnsibleInventory::default();
    let mut group = UNGROUPED;
    let mut section = Section::Hosts;
    let mut declared = BTreeSet::from([ALL, UNGROUPED]);
    let mut references = Vec::new();
    for (line, number) in text.lines().map(str::trim).zip(1..) {
        let error = |reason: String| InventoryError::at(number, reason);
        if line.is_empty() || line.starts_with(['#', ';']) {
            continue;
        }
        if let Some(header) = header(line) {
            (group, section) = header.map_err(error)?;
            inventory.group(group);
            if section == Section::Variables {
                references.push((group, number));
            } else {
                declared.insert(group);
            }
            continue;
        }
        match section {
            Section::Hosts => add_hosts(&mut inventory, group, line).map_err(error)?,
            Section::Variables => {
                let (name, value) = line.split_once('=').ok_or_else(|| error("expected NAME=VALUE".to_owned()))?;
                inventory.group(group).variables.insert(name.trim().to_owned(), literal(value.trim()));
            }
            Section::Children => {
                let child = without_comment(line);
                inventory.group(group).children.push(child.to_owned());
                references.push((child, number));
            }
        }
    }
    match references.into_iter().find(|(name, _)| !declared.contains(name)) {
        Some((name, line)) => Err(InventoryError::at(line, format!("the group {} is not defined", quoted(name)))),
        None => Ok(inventory),
    }
}

fn without_comment(text: &str) -> &str {
    text.split('#').next().unwrap_or_default().trim_end()
}

/// Parses `[name]`, `[name:vars]` or `[name:children]`. Returns `None` for any other line.
fn header(line: &str) -> Option<Result<(&str, Section), String>> {
    let inner = without_comment(line).strip_prefix('[')?.strip_suffix(']')?;
    let (name, section) = match inner.split_once(':').unwrap_or((inner, "hosts")) {
        (name, "hosts") => (name, Section::Hosts),
        (name, "vars") => (name, Section::Variables),
        (name, "children") => (name, Section::Children),
        _ => ("", Section::Hosts),
    };
    let is_valid = !name.is_empty() && !name.contains(|c: char| c.is_whitespace() || c == ']');
    let expected = "a section is written [NAME], [NAME:vars] or [NAME:children], without spaces";
    Some(if is_valid { Ok((name, section)) } else { Err(expected.to_owned()) })
}

fn add_hosts(inventory: &mut AnsibleInventory, group: &str, line: &str) -> Result<(), String> {
    let words = words(line).ok_or("a quote is not closed")?;
    let Some((pattern, assignments)) = words.split_first() else { return Ok(()) };
    let variable = |word: &String| word.split_once('=').map(|(name, value)| (name.to_owned(), literal(value)));
    let variables: Option<Variables> = assignments.iter().map(variable).collect();
    let variables = variables.ok_or("expected NAME=VALUE after the host; quote a value that contains spaces")?;
    inventory.add_hosts(group, pattern, &variables)
}

/// Splits a line as Python's `shlex` does, where `#` starts a comment even inside a word.
pub fn words(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut quote = None;
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (None, '#') => break,
            (None, ' ' | '\t') => words.extend(word.take()),
            (None, '"' | '\'') => {
                word.get_or_insert_default();
                quote = Some(c);
            }
            (Some(open), _) if open == c => quote = None,
            (None, '\\') => word.get_or_insert_default().push(chars.next()?),
            (Some('"'), '\\') => {
                word.get_or_insert_default().push(chars.next_if(|next| matches!(next, '"' | '\\')).unwrap_or('\\'));
            }
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

/// Ansible reads a value as a Python literal if it is one, and only then ignores a comment after it.
fn literal(text: &str) -> Variable {
    if let Some(quote) = text.chars().next().filter(|c| matches!(c, '"' | '\''))
        && let Some((inner, rest)) = text[1..].split_once(quote)
        && without_comment(rest).is_empty()
    {
        return Variable::Text(inner.to_owned());
    }
    match without_comment(text) {
        "None" => Variable::Null,
        bare if matches!(bare, "True" | "False") || bare.parse::<i64>().is_ok() => Variable::Text(bare.to_owned()),
        _ => Variable::Text(text.to_owned()),
    }
}
