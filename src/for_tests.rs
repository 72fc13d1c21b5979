//! What the programs in `tests/` need from the crate.
//!
//! The compiler counts every type that is named here as used, with all its methods. So prefer a function of plain values.

use std::path::Path;

pub use crate::cli::{MEANINGS, definition, examples_of, with_double_dashes};
#[cfg(feature = "fuzz")]
pub use crate::fuzzing::*;
use crate::knowledge::{FactKind, Knowledge};
#[cfg(feature = "sim")]
pub use crate::sim::{Mutation, Report, Trial, Work};
use crate::spec::{Inputs, load};
pub use crate::units::RuleKind;
pub use crate::units::escape::is_hidden;

/// Returns every rule of a kind, as `explain -json` prints it.
pub fn rules_of(kind: RuleKind) -> Vec<serde_json::Value> {
    crate::view::all_rules().filter(|rule| rule.kind == kind).map(|rule| serde_json::json!(rule)).collect()
}

/// An entry of the built-in knowledge.
pub struct KnownName {
    pub name: String,
    /// The kind as JSON names it, and the description. `None` for an option of etcd.
    pub fact: Option<(String, String)>,
}

pub fn known_names() -> Vec<KnownName> {
    let knowledge = Knowledge::load(None).expect("the built-in knowledge is valid");
    let describe = |name| {
        let found = knowledge.explain(name).filter(|found| found.kind != FactKind::Option)?;
        let kind = serde_json::to_value(found.kind).ok()?.as_str()?.to_owned();
        Some((kind, found.fact?.what.clone()))
    };
    knowledge.names().into_iter().map(|name| KnownName { name: name.to_owned(), fact: describe(name) }).collect()
}

/// Returns every value of the first cluster of the spec in `dir`, or the errors of that spec.
pub fn describe_first_cluster(dir: &Path) -> Result<String, String> {
    let loaded = load(dir, &Inputs::default()).map_err(|error| error.to_string())?;
    Ok(format!("{:?}", loaded.spec.clusters[0]))
}
