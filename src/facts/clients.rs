//! The clients that can be recognized by their keys, under their default prefixes.

use std::collections::BTreeMap;

use crate::units::Version;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct KnownClients {
    /// The key of each running node of Patroni, with the release that it reports.
    pub patroni: BTreeMap<String, Option<Version>>,
    pub has_apisix: bool,
}
