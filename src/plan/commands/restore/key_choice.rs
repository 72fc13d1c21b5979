//! Chooses the keys that a restore writes, and finds what Kubernetes would then do with them.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::keys::{ConditionalPut, Record};
use crate::formats::kubernetes::{self, Lifecycle};
use crate::plan::model::{KeyCount, KeyDiff};
use crate::units::Bytes;

pub(crate) type Keys = BTreeMap<Vec<u8>, Record>;

/// The values of the namespaces that were looked up, with `None` for those that do not exist.
pub(crate) type Namespaces = BTreeMap<String, Option<Vec<u8>>>;

pub(crate) struct KeyChoice {
    pub diff: KeyDiff,
    /// In the order in which the keys were created. Kubernetes deletes an object whose owner does not exist, and an owner
    /// is older than what it owns.
    pub puts: Vec<ConditionalPut>,
}

/// Chooses the keys to write. `leases` has those that still exist, or is `None` if no leased key is wanted: a lock that its holder has
/// released would belong to that client again, which would never release it a second time.
pub(crate) fn choose(
    wanted: &Keys,
    current: &Keys,
    leases: Option<&BTreeMap<i64, i64>>,
    overwrites: bool,
) -> KeyChoice {
    let mut diff =
        KeyDiff { newer: current.keys().filter(|key| !wanted.contains_key(*key)).count(), ..KeyDiff::default() };
    let mut written = Vec::new();
    for record @ Record { key, value, lease, .. } in wanted.values() {
        match current.get(key) {
            Some(now) if now.value == *value && now.lease == *lease => diff.equal += 1,
            _ if *lease != 0 && leases.is_some_and(|leases| !leases.contains_key(lease)) => diff.lease_gone.add(key),
            _ if *lease != 0 && leases.is_none() => diff.leased.add(key),
            // Its holder would lose it.
            Some(now) if now.lease != 0 && leases.is_none() => diff.leased.add(key),
            Some(_) if !overwrites => diff.differ.add(key),
            Some(now) => {
                diff.overwrite.add(key);
                written.push((record, now.mod_revision));
            }
            None => {
                diff.create.add(key);
                written.push((record, 0));
            }
        }
    }
    written.sort_by_key(|(record, _)| record.create_revision);
    let put = |(record, expected): (&Record, i64)| ConditionalPut {
        key: record.key.clone(),
        value: record.value.clone(),
        lease: record.lease,
        expected,
    };
    KeyChoice { diff, puts: written.into_iter().map(put).collect() }
}

fn objects(puts: &[ConditionalPut]) -> impl Iterator<Item = &ConditionalPut> {
    puts.iter().filter(|put| kubernetes::is_object(&put.key))
}

/// Returns the namespaces of the written objects, except for those that are written themselves.
pub(crate) fn namespaces_to_check(puts: &[ConditionalPut]) -> BTreeSet<&str> {
    // Other programs also have keys under /registry/.
    let is_kubernetes =
        |put: &&ConditionalPut| put.value.starts_with(b"k8s") || Lifecycle::of(&put.value) != Lifecycle::Unreadable;
    let written: BTreeSet<&[u8]> = objects(puts).map(|put| put.key.as_slice()).collect();
    let mut names: BTreeSet<&str> =
        objects(puts).filter(is_kubernetes).filter_map(|put| kubernetes::namespace_of(&put.key)).collect();
    names.retain(|name| !written.contains(kubernetes::namespace_key(name).as_slice()));
    names
}

/// What a restore of keys would bring about, beyond its diff.
#[derive(Debug, Default)]
pub(crate) struct KeyEffects {
    /// The space that the written keys take in the database.
    pub size: Bytes,
    /// The Kubernetes objects that would be written with a `deletionTimestamp`.
    pub written_terminating: KeyCount,
    /// The namespaces of written objects that the cluster is deleting, and that the restore does not reset.
    pub terminating_namespaces: Vec<String>,
    /// The namespaces of written objects that neither exist nor are restored.
    pub missing_namespaces: Vec<String>,
}

impl KeyEffects {
    /// `namespaces` has those of [`namespaces_to_check`].
    pub fn of(puts: &[ConditionalPut], namespaces: &Namespaces) -> Self {
        let mut effects = Self { size: Bytes(puts.iter().map(|put| put.stored_size().0).sum()), ..Self::default() };
        for put in objects(puts).filter(|put| Lifecycle::of(&put.value).is_terminating()) {
            effects.written_terminating.add(&put.key);
        }
        for (name, value) in namespaces {
            match value {
                None => effects.missing_namespaces.push(name.clone()),
                Some(value) if Lifecycle::of(value).is_terminating() => {
                    effects.terminating_namespaces.push(name.clone());
                }
                Some(_) => {}
            }
        }
        effects
    }
}
