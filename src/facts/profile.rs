//! How a member is set up, and what surrounds it, as named values that can be compared. It has no secrets.

use std::collections::{BTreeMap, BTreeSet};

use super::redaction::redact_option;
use serde::{Deserialize, Serialize};

/// In the order in which differences are shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Facet {
    Binary,
    /// By the option that names the path, as is `Owner`.
    Mount,
    Option,
    Environment,
    Unit,
    Limit,
    Owner,
    Certificate,
    Kernel,
    Boot,
}

/// A facet that is missing could not be observed. A name that is missing from its facet is not set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Profile(BTreeMap<Facet, BTreeMap<String, String>>);

/// The names of the paths that hold a member's data.
pub(crate) const DATA_DIR: &str = "data-dir";
pub(crate) const WAL_DIR: &str = "wal-dir";
pub(crate) const DATABASE: &str = "the database";

impl Profile {
    pub fn mark_observed(&mut self, facet: Facet) {
        self.0.entry(facet).or_default();
    }

    pub fn set(&mut self, facet: Facet, name: &str, value: impl ToString) {
        self.0.entry(facet).or_default().insert(name.to_owned(), value.to_string());
    }

    pub fn redact_options(&mut self) {
        for (name, value) in self.0.get_mut(&Facet::Option).into_iter().flatten() {
            *value = redact_option(name, value);
        }
    }

    pub fn forget(&mut self, facets: &[Facet]) {
        self.0.retain(|facet, _| !facets.contains(facet));
    }

    pub fn has(&self, facet: Facet) -> bool {
        self.0.contains_key(&facet)
    }

    pub fn get(&self, facet: Facet, name: &str) -> Option<&str> {
        self.0.get(&facet)?.get(name).map(String::as_str)
    }

    pub fn names(&self) -> BTreeSet<(Facet, &str)> {
        self.0.iter().flat_map(|(facet, values)| values.keys().map(|name| (*facet, name.as_str()))).collect()
    }

    /// Keeps the facets that the newer observation lacks.
    pub fn update(&mut self, newer: &Self) {
        self.0.extend(newer.0.clone());
    }

    /// The value of a mount is `POINT (TYPE, FLAGS)`.
    pub fn mount_point(&self, name: &str) -> Option<&str> {
        Some(self.get(Facet::Mount, name)?.rsplit_once(" (")?.0)
    }
}
