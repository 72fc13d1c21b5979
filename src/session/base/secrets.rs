//! Finds the values that a session must never show or store.

use std::path::Path;

use super::error::SessionError;
use crate::plan::model::Plan;
use crate::spec::model::Cluster;
use crate::spec::{Inputs, Loaded, VarArgument, load};
use crate::units::sensitive;

/// The credentials of stores, which children inherit.
const STORE_CREDENTIALS: [&str; 7] = [
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
    "AZURE_CLIENT_SECRET",
    "AZURE_STORAGE_ACCOUNT_KEY",
    "AZURE_STORAGE_CONNECTION_STRING",
    "AZURE_STORAGE_KEY",
    "AZURE_STORAGE_SAS_TOKEN",
];

/// Loads a spec, and has its sensitive values hidden in the output of children.
pub(in crate::session) fn load_spec(dir: &Path, inputs: &Inputs) -> Result<Loaded, SessionError> {
    let loaded = load(dir, inputs).map_err(SessionError::Spec)?;
    loaded.secrets.iter().for_each(|value| sensitive::register(value));
    register_store_credentials();
    Ok(loaded)
}

/// A saved plan does not say which variables are sensitive, but it never has their values.
pub(super) fn register_without_spec(plan: &Plan) {
    let stored = serde_json::to_string(&plan.declared).unwrap_or_default();
    for (name, value) in std::env::vars_os() {
        let value = value.to_string_lossy();
        if name.to_string_lossy().starts_with("QUORATE_VAR_") && may_be_secret(&value, &stored) {
            sensitive::register(&value);
        }
    }
    register_store_credentials();
}

fn register_store_credentials() {
    for value in STORE_CREDENTIALS.into_iter().filter_map(|name| std::env::var(name).ok()) {
        sensitive::register(&value);
    }
}

/// Shorter values are too short to be secrets.
const MIN_SECRET_LEN: usize = 4;

/// Returns the variables whose values do not appear in a plan of this cluster. However they were declared, they may be
/// part of a password or a URL token, so they are never repeated.
pub(in crate::session) fn possibly_secret_variables(given: &[VarArgument], cluster: &Cluster) -> Vec<String> {
    let stored = serde_json::to_string(&cluster.sealed()).unwrap_or_default();
    let hidden = given.iter().filter_map(|given| match given {
        VarArgument::Value { name, value } if may_be_secret(value, &stored) => Some(name.clone()),
        _ => None,
    });
    hidden.collect()
}

fn may_be_secret(value: &str, stored: &str) -> bool {
    let is_plain = value.parse::<bool>().is_ok() || value.chars().count() < MIN_SECRET_LEN;
    !is_plain && !stored.contains(value)
}
