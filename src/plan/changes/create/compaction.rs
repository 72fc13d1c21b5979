//! The compaction of a member that quorate creates, where the spec does not declare it.

use std::collections::BTreeMap;

use crate::facts::inventory::Inventory;
use crate::knowledge::Knowledge;
use crate::plan::preconditions::checks::retention::{MODE, RETENTION};
use crate::site::CreateSpec;

pub(crate) const OPTIONS: [&str; 2] = [RETENTION, MODE];

/// A bare number means hours in every version.
pub(crate) const DEFAULT_RETENTION: &str = "1";

/// Whether `settings` leaves compaction to quorate. A mode alone would give the default another meaning.
pub(crate) fn is_undeclared(settings: &BTreeMap<String, String>) -> bool {
    OPTIONS.iter().all(|option| !settings.contains_key(*option))
}

/// For a member of a new cluster. Without compaction, its database would grow until it rejects writes.
pub(in crate::plan) fn set_default(spec: &mut CreateSpec, knowledge: &Knowledge) {
    if is_undeclared(&spec.settings) && knowledge.has_flag(RETENTION, &spec.version) {
        spec.settings.insert(RETENTION.to_owned(), DEFAULT_RETENTION.to_owned());
    }
}

/// For a member of an existing cluster. Only the leader compacts, so all members must agree.
pub(in crate::plan) fn set_as_in(spec: &mut CreateSpec, inventory: &Inventory, knowledge: &Knowledge) {
    if !spec.runtime.is_managed() || !is_undeclared(&spec.settings) {
        return;
    }
    let mut hosts = inventory.members.iter().filter_map(|view| view.host.known());
    let Some((model, reverts)) = hosts.find_map(|host| Some((host.member.as_ref()?, &host.vitals.reverts))) else {
        return set_default(spec, knowledge);
    };
    for name in OPTIONS {
        let value = reverts.options.get(name).or(model.option(name).map(|option| &option.value));
        spec.settings.extend(value.filter(|value| !value.is_empty()).map(|value| (name.to_owned(), value.clone())));
    }
}
