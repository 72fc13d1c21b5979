//! The restore of chosen keys into a running cluster.

use serde::{Deserialize, Serialize};

use crate::units::{MemberName, Revision};

/// The keys that have one of the prefixes, or one of the names.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct KeyFilter {
    pub(crate) prefixes: Vec<String>,
    pub(crate) keys: Vec<String>,
}

impl KeyFilter {
    pub(crate) fn is_empty(&self) -> bool {
        self.prefixes.is_empty() && self.keys.is_empty()
    }

    pub(crate) fn matches(&self, key: &[u8]) -> bool {
        self.prefixes.iter().any(|it| key.starts_with(it.as_bytes())) || self.keys.iter().any(|it| key == it.as_bytes())
    }

    /// Returns the first key of each range, and the first key after it. The ranges may overlap.
    pub(crate) fn ranges(&self) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let prefixes = self.prefixes.iter().map(|prefix| {
            let mut end = prefix.clone().into_bytes();
            // UTF-8 has no byte 0xff.
            end.iter_mut().rev().take(1).for_each(|last| *last += 1);
            (prefix.clone().into_bytes(), end)
        });
        prefixes.chain(self.keys.iter().map(|key| (key.clone().into_bytes(), format!("{key}\0").into_bytes())))
    }

    pub(crate) fn options(&self) -> impl Iterator<Item = String> {
        let prefixes = self.prefixes.iter().map(|prefix| format!("-prefix={prefix}"));
        prefixes.chain(self.keys.iter().map(|key| format!("-key={key}")))
    }
}

/// Returns a key as text of a bounded length.
pub(crate) fn key_name(key: &[u8]) -> String {
    const MAX_CHARS: usize = 200;
    let text = str::from_utf8(key).map_or_else(|_| key.escape_ascii().to_string(), str::to_owned);
    text.char_indices().nth(MAX_CHARS).map_or_else(|| text.clone(), |(end, _)| format!("{}…", &text[..end]))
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
    pub(crate) taken_at: Option<String>,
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
    /// Returns the arguments of `restore` that take the same values again.
    pub(super) fn arguments(&self) -> impl Iterator<Item = String> {
        let KeySource { backup, revision, .. } = &self.source;
        let source = backup.clone().unwrap_or_else(|| format!("-to-revision={revision}"));
        self.filter.options().chain(self.overwrites.then(|| "-overwrite".to_owned())).chain([source])
    }
}
