//! Ansible inventories: the hosts of a group, and the variables of each host with Ansible's precedence.
//!
//! No error quotes the value of a variable, because inventories hold passwords.

mod ini;
mod pattern;
mod ssh;
mod yaml;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use ssh::{Overrides, SshHost};
pub(crate) use yaml::variable_file;

use crate::erased::{CollectMap as _, Order as _};
use crate::spec::{did_you_mean, quoted};
use crate::units::{Bytes, listed};

/// The group that contains every host.
const ALL: &str = "all";
/// The group of the hosts that are in no other.
const UNGROUPED: &str = "ungrouped";
/// The maximum number of hosts in an inventory, with ranges expanded.
const MAX_HOSTS: usize = 100_000;

/// The maximum size of all hosts and their variables, with ranges expanded.
const MAX_EXPANDED: Bytes = Bytes::mebi(256);

/// The approximate memory of a host or a variable, without its text.
const ENTRY_BYTES: usize = 64;
/// How deeply groups can be nested. It also ends a cycle.
const MAX_DEPTH: usize = 64;
const EXPORT_HINT: &str = "export the inventory with `ansible-inventory -i SOURCE --list >hosts.json`, and import that";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Variable {
    Text(String),
    Null,
    /// A list, a map, or a value that Ansible Vault encrypted.
    Opaque,
}

impl Variable {
    fn text_len(&self) -> usize {
        match self {
            Self::Text(text) => text.len(),
            Self::Null | Self::Opaque => 0,
        }
    }
}

pub(crate) type Variables = BTreeMap<String, Variable>;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{reason}", line.map(|line| format!("line {line}: ")).unwrap_or_default())]
pub(crate) struct InventoryError {
    pub line: Option<usize>,
    pub reason: String,
}

impl InventoryError {
    fn new(reason: impl Into<String>) -> Self {
        Self { line: None, reason: reason.into() }
    }

    fn at(line: usize, reason: impl Into<String>) -> Self {
        Self { line: Some(line), reason: reason.into() }
    }
}

#[derive(Debug, Default)]
struct Group {
    hosts: Vec<String>,
    children: Vec<String>,
    variables: Variables,
}

#[derive(Debug, Default)]
pub(crate) struct AnsibleInventory {
    groups: BTreeMap<String, Group>,
    hosts: BTreeMap<String, Variables>,
    expanded_bytes: u64,
}

/// What a file in `group_vars` or `host_vars` applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Owner<'a> {
    Group(&'a str),
    Host(&'a str),
}

impl AnsibleInventory {
    /// Parses INI, YAML, or the JSON of `ansible-inventory --list`. Without `is_yaml`, the contents decide.
    pub fn parse(text: &str, is_yaml: bool) -> Result<Self, InventoryError> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        if text.starts_with("#!") || is_encrypted(text) {
            return Err(InventoryError::new(format!("the file is a script or is encrypted: {EXPORT_HINT}")));
        }
        let mut inventory = if is_yaml || yaml::is_inventory(text) { yaml::parse(text)? } else { ini::parse(text)? };
        let named = inventory.groups.iter().filter(|(name, _)| ![ALL, UNGROUPED].contains(&name.as_str()));
        let grouped: BTreeSet<&String> = named.flat_map(|(_, group)| &group.hosts).collect();
        let ungrouped = inventory.hosts.keys().filter(|host| !grouped.contains(host)).cloned().collect();
        inventory.group(UNGROUPED).hosts = ungrouped;
        let others = inventory.groups.keys().filter(|name| *name != ALL).cloned().collect();
        inventory.group(ALL).children = others;
        Ok(inventory)
    }

    fn group(&mut self, name: &str) -> &mut Group {
        self.groups.entry(name.to_owned()).or_default()
    }

    /// Adds the hosts of a pattern such as `etcd[1:3]:2222`.
    fn add_hosts(&mut self, group: &str, written: &str, variables: &Variables) -> Result<(), String> {
        let (names, port) = pattern::expand(written)?;
        // Each host of a range gets its own copy of the variables.
        let variable_bytes: usize =
            variables.iter().map(|(name, value)| ENTRY_BYTES + name.len() + value.text_len()).sum();
        self.expanded_bytes += names.len() as u64 * (ENTRY_BYTES + written.len() + variable_bytes) as u64;
        if self.expanded_bytes > MAX_EXPANDED.0 {
            return Err(format!("the inventory is larger than {MAX_EXPANDED} with its ranges expanded"));
        }
        for name in names {
            // As in Ansible, the port counts only where the host first appears.
            let initial =
                || port.iter().map(|port| ("ansible_port".to_owned(), Variable::Text(port.clone()))).collect_map();
            self.hosts.entry(name.clone()).or_insert_with(initial).extend(variables.clone());
            self.group(group).hosts.push(name);
        }
        if self.hosts.len().max(self.group(group).hosts.len()) > MAX_HOSTS {
            return Err(format!("the inventory has more than {MAX_HOSTS} hosts"));
        }
        Ok(())
    }

    /// Returns the hosts of a group and of its descendants.
    pub fn hosts_in(&self, name: &str) -> Result<Vec<&str>, InventoryError> {
        let Some(group) = self.groups.get(name) else {
            let names = || self.groups.keys().map(String::as_str);
            let hint = match did_you_mean(name, names()) {
                Some(near) => format!("did you mean -group={near}?"),
                None => format!("select one of {} with -group=NAME", listed(names().take(20))),
            };
            return Err(InventoryError::new(format!("there is no group {}; {hint}", quoted(name))));
        };
        let mut hosts = Vec::new();
        let mut seen_hosts = BTreeSet::new();
        let mut seen_groups = BTreeSet::new();
        let mut pending = std::collections::VecDeque::from([group]);
        while let Some(group) = pending.pop_front() {
            hosts.extend(group.hosts.iter().map(String::as_str).filter(|host| seen_hosts.insert(*host)));
            let children = group.children.iter().filter(|child| seen_groups.insert(*child));
            pending.extend(children.filter_map(|child| self.groups.get(child)));
        }
        if hosts.is_empty() {
            return Err(InventoryError::new(format!("the group {} has no hosts", quoted(name))));
        }
        Ok(hosts)
    }

    /// Returns the groups of a host, from the lowest precedence to the highest: by depth, priority and name.
    pub fn groups_of(&self, host: &str) -> Result<Vec<&str>, InventoryError> {
        // A group's depth is the length of the longest chain of parents above it.
        let mut depths: BTreeMap<&str, usize> = BTreeMap::new();
        let mut level = BTreeSet::from([ALL]);
        let mut levels = Vec::new();
        while let Some(first) = level.first() {
            if levels.len() > MAX_DEPTH {
                return Err(InventoryError::new(format!("the groups above {} contain each other", quoted(first))));
            }
            depths.extend(level.iter().map(|name| (*name, levels.len())));
            let groups = level.iter().filter_map(|name| self.groups.get(*name));
            let next = groups.flat_map(|group| &group.children).map(String::as_str).collect();
            levels.push(std::mem::replace(&mut level, next));
        }
        let mut own = BTreeSet::new();
        for name in levels.into_iter().rev().flatten() {
            let Some(group) = self.groups.get(name) else { continue };
            if group.hosts.iter().any(|one| one == host) || group.children.iter().any(|one| own.contains(one.as_str()))
            {
                own.insert(name);
            }
        }
        let priority = |name: &str| match self.groups.get(name)?.variables.get("ansible_group_priority")? {
            Variable::Text(number) => number.parse::<i64>().ok(),
            Variable::Null | Variable::Opaque => None,
        };
        let mut own: Vec<&str> = own.into_iter().collect();
        own.order_by_key(|name| (depths.get(name).copied(), priority(name).unwrap_or(1)));
        Ok(own)
    }

    /// Returns a host's variables. `groups` is the result of [`Self::groups_of`], and `files` holds the contents of
    /// `group_vars` and `host_vars`.
    pub fn variables_of(&self, host: &str, groups: &[&str], files: &BTreeMap<Owner, Variables>) -> Variables {
        let inline = groups.iter().filter_map(|name| self.groups.get(*name)).map(|group| &group.variables);
        let in_files = groups.iter().filter_map(|name| files.get(&Owner::Group(name)));
        let layers = inline.chain(in_files).chain(self.hosts.get(host)).chain(files.get(&Owner::Host(host)));
        let mut variables = Variables::new();
        layers.for_each(|layer| variables.extend(layer.clone()));
        variables
    }
}

/// Returns whether Ansible Vault encrypted the whole file.
pub(crate) fn is_encrypted(text: &str) -> bool {
    text.starts_with("$ANSIBLE_VAULT;")
}
