//! The restore of chosen keys into a running cluster.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::formats::kubernetes;
use crate::units::host_text::key_name;
use crate::units::{MemberName, Revision, Timestamp};

/// The keys that have one of the prefixes or one of the names, or are of one of the Kubernetes namespaces.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeyFilter {
    pub(crate) prefixes: Vec<String>,
    pub(crate) keys: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) namespaces: Vec<String>,
}

impl KeyFilter {
    pub(crate) fn is_empty(&self) -> bool {
        self.prefixes.is_empty() && self.keys.is_empty() && self.namespaces.is_empty()
    }

    pub(crate) fn matches(&self, key: &[u8]) -> bool {
        let is_in_namespace = |namespace: &String| kubernetes::namespace_of(key) == Some(namespace);
        self.prefixes.iter().any(|prefix| key.starts_with(prefix.as_bytes()))
            || self.keys.iter().any(|name| key == name.as_bytes())
            || self.namespaces.iter().any(is_in_namespace)
    }

    /// Returns ranges that have all matching keys, and perhaps others. They may overlap.
    pub(crate) fn ranges(&self) -> impl Iterator<Item = Range<Vec<u8>>> {
        // The objects of a namespace are spread over the ranges of all resources.
        let registry = (!self.namespaces.is_empty()).then_some(kubernetes::REGISTRY);
        let prefixes = self.prefixes.iter().map(String::as_str).chain(registry).map(|prefix| {
            let mut end = prefix.as_bytes().to_vec();
            // UTF-8 has no byte 0xff.
            end.iter_mut().rev().take(1).for_each(|last| *last += 1);
            prefix.as_bytes().to_vec()..end
        });
        prefixes.chain(self.keys.iter().map(|key| key.clone().into_bytes()..format!("{key}\0").into_bytes()))
    }

    pub(crate) fn options(&self) -> impl Iterator<Item = String> {
        let prefixes = self.prefixes.iter().map(|prefix| format!("-prefix={prefix}"));
        let namespaces = self.namespaces.iter().map(|namespace| format!("-namespace={namespace}"));
        prefixes.chain(self.keys.iter().map(|key| format!("-key={key}"))).chain(namespaces)
    }
}

/// A number of keys, and the names of the first few.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeyCount {
    pub(crate) count: usize,
    pub(crate) first: Vec<String>,
}

impl KeyCount {
    pub(crate) fn add(&mut self, key: &[u8]) {
        const NAMED: usize = 5;
        self.count += 1;
        if self.first.len() < NAMED {
            self.first.push(key_name(key));
        }
    }
}

impl std::fmt::Display for KeyCount {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.first.join(", "))?;
        match self.count.saturating_sub(self.first.len()) {
            0 => Ok(()),
            more => write!(f, " and {more} more"),
        }
    }
}

/// Where the values come from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeySource {
    /// The argument of `restore` that opens the backup. Null for the cluster's own history.
    pub(crate) backup: Option<String>,
    pub(crate) revision: Revision,
    pub(crate) taken_at: Option<Timestamp>,
}

/// How the chosen keys of the source compare with the cluster. A plan never holds their values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeyDiff {
    pub(crate) create: KeyCount,
    pub(crate) overwrite: KeyCount,
    /// They have changed, and `-overwrite` was not given.
    pub(crate) differ: KeyCount,
    pub(crate) lease_gone: KeyCount,
    /// They have a lease, and `-restore-leases` was not given.
    #[serde(default)]
    pub(crate) leased: KeyCount,
    pub(crate) equal: usize,
    /// The source does not have them.
    pub(crate) newer: usize,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeyRestore {
    pub(crate) through: MemberName,
    pub(crate) filter: KeyFilter,
    pub(crate) overwrites: bool,
    pub(crate) source: KeySource,
    pub(crate) diff: KeyDiff,
}

impl KeyRestore {
    /// Returns the command that takes the same values again.
    pub(crate) fn command(&self) -> super::Command {
        let KeySource { backup, revision, .. } = self.source.clone();
        super::Command::RestoreKeys { filter: self.filter.clone(), overwrite: self.overwrites, backup, revision }
    }
}
