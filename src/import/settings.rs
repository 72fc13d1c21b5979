//! Chooses the options that an imported spec declares.
//!
//! An omitted option is not lost: drift detection compares it with the baseline that import stores.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::data_move::{DataPart, MoveRecord};
use crate::facts::inventory::{Inventory, MemberFacts, OptionSource};
use crate::knowledge::Knowledge;
use crate::plan::invalid_settings;
use crate::spec;
use crate::units::Version;

/// Options that describe one member and not the cluster.
const PER_MEMBER_OPTIONS: [&str; 2] = ["wal-dir", "strict-reconfig-check"];

/// The members' options, grouped by whether the spec can declare them.
#[derive(Debug, Default)]
pub(super) struct ImportedSettings {
    pub declared: BTreeMap<String, String>,
    /// Options that differ between members.
    pub differing: BTreeSet<String>,
    /// Options that a later etcd removes, renames or rejects. Declaring them would conflict with the upgrade.
    pub short_lived: BTreeSet<String>,
    /// Options that the account could not read on every member.
    pub unread: BTreeSet<String>,
}

pub(super) fn select_settings(inventory: &Inventory, version: &Version, knowledge: &Knowledge) -> ImportedSettings {
    let members: Vec<&MemberFacts> =
        inventory.members.iter().filter_map(|view| view.host.known()?.member.as_ref()).collect();
    // A WAL that quorate has moved goes back unless the spec declares it.
    let mut hosts = inventory.members.iter().filter_map(|view| view.host.known());
    let has_moved_wal = hosts.any(|host| MoveRecord::of(host, DataPart::Wal).is_some())
        && members.iter().all(|facts| facts.data_dir.wal_dir.is_some());
    let is_setting = |name: &&str| {
        let is_of_cluster = !PER_MEMBER_OPTIONS.contains(name) || (has_moved_wal && *name == DataPart::Wal.option());
        knowledge.flag(name).is_some() && !spec::is_reserved_option(name) && is_of_cluster
    };
    let options = members.iter().flat_map(|facts| &facts.options).filter(|option| option.effective);
    let names: BTreeSet<&str> = options.map(|option| option.name.as_str()).filter(is_setting).collect();

    let mut settings = ImportedSettings::default();
    for name in names {
        let values: BTreeSet<Option<&String>> =
            members.iter().map(|facts| facts.option(name).map(|option| &option.value)).collect();
        if members.iter().any(|facts| facts.is_guessed(name)) {
            settings.unread.insert(name.to_owned());
        } else if let (1, Some(Some(value))) = (values.len(), values.first()) {
            settings.declared.insert(name.to_owned(), (*value).clone());
        } else {
            settings.differing.insert(name.to_owned());
        }
    }

    let is_in_config_file = |name: &str| {
        let mut sources = members.iter().filter_map(|facts| facts.option(name)).map(|option| &option.source);
        sources.any(|source| matches!(source, OptionSource::ConfigFile { .. }))
    };
    let later = knowledge.rungs().iter().filter_map(|rung| knowledge.latest(rung.to)).filter(|later| *later > version);
    for version in std::iter::once(version).chain(later) {
        let rejected = invalid_settings(&settings.declared, version, knowledge).into_iter().map(|slip| slip.option);
        let is_ignored = |name: &&String| {
            is_in_config_file(name) && knowledge.flag(name).is_some_and(|flag| !flag.is_read_from_config(version))
        };
        settings.short_lived.extend(rejected.chain(settings.declared.keys().filter(is_ignored).cloned()));
    }
    settings.short_lived.retain(|name| settings.declared.remove(name).is_some());
    settings
}
