//! What fills a database: live data and history, by prefix and by key. Values are only measured.

use std::collections::{BTreeMap, HashMap};
use std::hash::BuildHasher as _;

use serde::Serialize;

use crate::units::Bytes;
use crate::units::host_text::key_name;

/// How many of the largest, and of the busiest keys are kept.
const TOP: usize = 10;
/// A first segment with more second segments is reported as a whole, because those are probably IDs.
const MAX_SUBGROUPS: usize = 32;
/// Limits memory. Further prefixes are counted together.
const MAX_GROUPS: usize = 2000;
const MAX_NAME: usize = 200;
const KUBERNETES: &[u8] = b"/registry/";
/// kube-apiserver's record of its last compaction, whatever its prefix.
const KUBERNETES_COMPACTOR: &[u8] = b"compact_rev_key";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct KeyUsage {
    pub total: Usage,
    /// The largest first. Kubernetes keys are grouped by resource. Keys outside every group have an empty name.
    pub prefixes: Vec<Usage>,
    /// By the size of the current value.
    pub largest: Vec<Usage>,
    /// By the number of revisions.
    pub busiest: Vec<Usage>,
    /// The key whose history is the largest.
    pub most_history: Option<Usage>,
    /// kube-apiserver writes here, and compacts the history itself.
    pub is_kubernetes: bool,
}

/// The records of a key, or of a group of keys. Their sizes exclude the overhead of pages.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Usage {
    pub name: String,
    /// Keys that exist now.
    pub keys: u64,
    /// Records since the last compaction, including deletions.
    pub revisions: u64,
    pub live: Bytes,
    /// What a compaction would free.
    pub history: Bytes,
}

impl Usage {
    pub fn size(&self) -> Bytes {
        Bytes(self.live.0.saturating_add(self.history.0))
    }

    fn add(&mut self, size: u64, is_live: bool) {
        self.revisions += 1;
        self.keys += u64::from(is_live);
        *if is_live { &mut self.live.0 } else { &mut self.history.0 } += size;
    }
}

#[derive(Clone, Copy, Default)]
struct KeyCount {
    live: u32,
    revisions: u32,
    history: u64,
}

/// The keys with the highest scores so far. A key's score never falls, so no other names need to be kept.
#[derive(Default)]
struct Ranking(Vec<(u64, u64, Vec<u8>)>);

impl Ranking {
    fn offer(&mut self, score: u64, id: u64, key: &[u8]) {
        if self.0.len() == TOP && self.0.last().is_some_and(|(lowest, ..)| score <= *lowest) {
            return;
        }
        match self.0.iter_mut().find(|(_, other, _)| *other == id) {
            Some(entry) => entry.0 = score,
            None => self.0.push((score, id, key.to_vec())),
        }
        self.0.sort_by_key(|(score, ..)| std::cmp::Reverse(*score));
        self.0.truncate(TOP);
    }
}

#[derive(Default)]
struct Group {
    all: Usage,
    /// By the prefix of two segments. Emptied for good once there are too many.
    subgroups: BTreeMap<Vec<u8>, Usage>,
    is_merged: bool,
}

/// Takes the records from the newest to the oldest. It keeps 24 bytes for each key, and none of their names.
#[derive(Default)]
pub(super) struct Counter {
    total: Usage,
    keys: HashMap<u64, KeyCount>,
    groups: BTreeMap<Vec<u8>, Group>,
    /// The largest, the busiest, and those with the most history.
    rankings: [Ranking; 3],
    is_kubernetes: bool,
}

impl Counter {
    pub fn add(&mut self, key: &[u8], size: usize, is_deletion: bool) {
        let id = self.keys.hasher().hash_one(key);
        let size = size as u64;
        let count = self.keys.entry(id).or_default();
        let is_live = count.revisions == 0 && !is_deletion;
        count.revisions = count.revisions.saturating_add(1);
        let [largest, busiest, most_history] = &mut self.rankings;
        if is_live {
            count.live = u32::try_from(size).unwrap_or(u32::MAX);
            largest.offer(size, id, key);
        } else {
            count.history += size;
            busiest.offer(count.revisions.into(), id, key);
            most_history.offer(count.history, id, key);
        }
        self.total.add(size, is_live);
        self.is_kubernetes |= key == KUBERNETES_COMPACTOR || key.starts_with(KUBERNETES);
        let (first, second) = prefixes(key);
        let (first, second) = match self.groups.contains_key(first) {
            true => (first, second),
            false if self.groups.len() < MAX_GROUPS => (first, second),
            false => (&[][..], &[][..]),
        };
        let group = entry(&mut self.groups, first);
        group.all.add(size, is_live);
        if !group.is_merged {
            entry(&mut group.subgroups, second).add(size, is_live);
            if group.subgroups.len() > if first == KUBERNETES { MAX_GROUPS } else { MAX_SUBGROUPS } {
                group.subgroups = BTreeMap::new();
                group.is_merged = true;
            }
        }
    }

    pub fn finish(self) -> KeyUsage {
        let mut prefixes = Vec::new();
        for (first, group) in self.groups {
            let parts = if group.is_merged { [(first, group.all)].into() } else { group.subgroups };
            prefixes.extend(parts.into_iter().map(|(prefix, usage)| Usage { name: key_name(&prefix), ..usage }));
        }
        prefixes.sort_by_key(|usage| std::cmp::Reverse(usage.size()));
        let usage = |(_, id, key): (u64, u64, Vec<u8>)| {
            let KeyCount { live, revisions, history } = self.keys.get(&id).copied().unwrap_or_default();
            let keys = u64::from(live > 0);
            let revisions = revisions.into();
            Usage { name: key_name(&key), keys, revisions, live: Bytes(live.into()), history: Bytes(history) }
        };
        let [largest, busiest, most_history] = self.rankings.map(|it| it.0.into_iter().map(usage).collect::<Vec<_>>());
        let most_history = most_history.into_iter().next();
        let is_kubernetes = self.is_kubernetes;
        KeyUsage { total: self.total, prefixes, largest, busiest, most_history, is_kubernetes }
    }
}

/// Like [`BTreeMap::entry`], without copying a key that is present.
fn entry<'m, V: Default>(map: &'m mut BTreeMap<Vec<u8>, V>, key: &[u8]) -> &'m mut V {
    if !map.contains_key(key) {
        return map.entry(key.to_vec()).or_default();
    }
    // It is present.
    map.get_mut(key).expect("the key is in the map")
}

/// Returns the key up to its first separator, and up to its second. In Kubernetes, the second names the resource, which
/// takes one more segment if it has an API group.
fn prefixes(key: &[u8]) -> (&[u8], &[u8]) {
    let key = key.get(..MAX_NAME).unwrap_or(key);
    let mut ends = memchr::memchr_iter(b'/', key).filter(|at| *at > 0).map(|at| &key[..=at]);
    let first = ends.next().unwrap_or_default();
    let second = ends.next().unwrap_or(first);
    let has_group = first == KUBERNETES && (second.contains(&b'.') || second.ends_with(b"/services/"));
    let end = if has_group { ends.next().unwrap_or(second) } else { second };
    (first, end)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes keys and sizes from the oldest to the newest. Size 1 is a deletion.
    fn usage<K: AsRef<[u8]>>(records: &[(K, usize)]) -> KeyUsage {
        let mut counter = Counter::default();
        records.iter().rev().for_each(|(key, size)| counter.add(key.as_ref(), *size, *size == 1));
        counter.finish()
    }

    fn names(each: &[Usage]) -> Vec<&str> {
        each.iter().map(|usage| usage.name.as_str()).collect()
    }

    #[test]
    fn only_the_newest_record_of_an_existing_key_is_live() {
        let usage = usage(&[("a/x", 100), ("a/x", 20), ("a/x", 30), ("a/gone", 500), ("a/gone", 1), ("b", 40)]);
        let total = Usage { name: String::new(), keys: 2, revisions: 6, live: Bytes(70), history: Bytes(621) };
        assert_eq!(usage.total, total);
        assert_eq!((names(&usage.largest), names(&usage.busiest)), (vec!["b", "a/x"], vec!["a/x", "a/gone"]));
        assert_eq!(usage.most_history.map(|it| (it.name, it.history)), Some(("a/gone".to_owned(), Bytes(501))));
        assert_eq!(names(&usage.prefixes), ["a/", ""]);
    }

    #[test]
    fn kubernetes_keys_are_grouped_by_resource() {
        let usage = usage(&[
            ("/registry/pods/default/web", 9),
            ("/registry/cert-manager.io/orders/default/x", 8),
            ("/registry/services/endpoints/default/web", 7),
            ("/registry/minions/node-1", 6),
        ]);
        let expected = [
            "/registry/pods/",
            "/registry/cert-manager.io/orders/",
            "/registry/services/endpoints/",
            "/registry/minions/",
        ];
        assert_eq!((names(&usage.prefixes), usage.is_kubernetes), (expected.to_vec(), true));
    }

    #[test]
    fn segments_that_are_ids_are_merged_and_nothing_is_lost() {
        let mut records: Vec<_> = (0..3000).map(|id| (format!("{id}/x").into_bytes(), 2)).collect();
        records.extend((0..100).map(|id| (format!("/users/{id}/name").into_bytes(), 50)));
        records.push((b"\xff\x1b".to_vec(), 900));
        let usage = usage(&records);
        assert_eq!(names(&usage.prefixes[..2]), ["/users/", ""]);
        assert_eq!(usage.prefixes.iter().map(|it| it.size().0).sum::<u64>(), usage.total.size().0);
        assert_eq!((usage.prefixes.len(), usage.largest[0].name.as_str()), (MAX_GROUPS, r"\xff\x1b"));
    }
}
