//! Checks that a restored v2 backup matches the live cluster, while that cluster accepts writes.
//!
//! The live keys are read before the backup (through a quorum) and after it, and the restored state is between the two.
//! A key's modification index survives the restore if etcdctl copies all log entries unchanged (observed on 2.1.1,
//! 2.2.5, 3.1.20, 3.2.32). So, however busy the cluster is:
//!
//! 1. A restored key that was last modified before the first read must be identical in the first read.
//! 2. Let the horizon be the newest change that is both in the restored copy and in the second read. Every key of the
//!    second read that was last modified up to the horizon must be identical in the restored copy.
//!
//! The first rule finds stale values and keys that should be gone. The second finds missing keys, with no gap in the
//! order of writes. Not covered are keys that changed more than once during the backup, and keys with a TTL, which may
//! already have expired in the restored copy. Hidden keys cannot be listed, so they are not compared.
//!
//! Later versions of etcdctl drop or add log entries (observed on 3.3.27, 3.4.23, 3.5.33), which shifts all indexes and
//! preserves only their order. In that case, every key that did not change between the two reads must be present, and
//! any restored key that is older than one of those must have been live at the first read.

use std::collections::HashMap;

use crate::etcd::{V2Key, V2Tree, quote_untrusted};

/// The result of a successful comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Compared {
    /// Restored keys and directories that are identical on the live cluster.
    pub equal: u64,
    /// Restored keys that have since been changed or removed on the live cluster.
    pub changed_meanwhile: u64,
    /// Live keys with a TTL that are missing from the restored copy.
    pub expired: u64,
}

/// Compares the restored keys with the live ones before and after the backup. The error names the first key that
/// differs.
pub fn compare(before: &V2Tree, after: &V2Tree, restored: &V2Tree) -> Result<Compared, String> {
    compare_as_named(before, after, restored).or_else(|why| {
        let [before, after, restored] = [before, after, restored].map(with_short_numbers);
        compare_as_named(&before, &after, &restored).map_err(|_| why)
    })
}

/// Strips the zero padding from in-order keys (POST). 2.1 names such a key `/queue/13`. 2.2 and later name it
/// `/queue/00000000000000000013`, even when replaying a 2.1 log.
fn with_short_numbers(tree: &V2Tree) -> V2Tree {
    let mut tree = tree.clone();
    for key in &mut tree.nodes {
        let parts = key.path.split('/').map(|part| {
            let is_number = part.len() == 20 && part.bytes().all(|letter| letter.is_ascii_digit());
            if is_number { part.trim_start_matches('0') } else { part }
        });
        key.path = parts.collect::<Vec<_>>().join("/").into();
    }
    tree.nodes.sort_by(|one, other| one.path.cmp(&other.path));
    tree
}

fn compare_as_named(before: &V2Tree, after: &V2Tree, restored: &V2Tree) -> Result<Compared, String> {
    let before_nodes = by_path(before);
    let after_nodes = by_path(after);
    let restored_nodes = by_path(restored);
    let unchanged: Vec<(&V2Key, &V2Key)> = before
        .nodes
        .iter()
        .filter(|key| same(after_nodes.get(&*key.path).copied(), key))
        .filter_map(|key| Some((key, *restored_nodes.get(&*key.path).filter(|found| found.node == key.node)?)))
        .collect();
    if unchanged.iter().any(|(live, found)| found.modified != live.modified) {
        let newest = unchanged.iter().map(|(_, found)| found.modified).max().unwrap_or_default();
        return compare_shifted(before, &after_nodes, restored, newest);
    }
    let mut compared = Compared { equal: 0, changed_meanwhile: 0, expired: 0 };
    let mut horizon = before.index;
    for key in &restored.nodes {
        if same(before_nodes.get(&*key.path).copied(), key) {
            compared.equal += 1;
        } else if key.modified <= before.index {
            return Err(stale(key, before_nodes.get(&*key.path).copied(), before.index));
        } else if same(after_nodes.get(&*key.path).copied(), key) {
            compared.equal += 1;
            horizon = horizon.max(key.modified);
        } else {
            compared.changed_meanwhile += 1;
        }
    }
    for key in after.nodes.iter().filter(|key| key.modified <= horizon) {
        let found = restored_nodes.get(&*key.path).copied();
        if same(found, key) {
            continue;
        }
        if found.is_none() && may_expire(key, &after_nodes) {
            compared.expired += 1;
            continue;
        }
        return Err(missing(key, found, horizon));
    }
    Ok(compared)
}

/// Compares the trees when all indexes have shifted. `newest` is the highest index in the restored copy among the keys
/// that did not change between the two reads.
fn compare_shifted(
    before: &V2Tree,
    after: &HashMap<&str, &V2Key>,
    restored: &V2Tree,
    newest: u64,
) -> Result<Compared, String> {
    let before_nodes = by_path(before);
    let restored_nodes = by_path(restored);
    let mut compared = Compared { equal: 0, changed_meanwhile: 0, expired: 0 };
    for key in &restored.nodes {
        let is_match = |live: Option<&&V2Key>| live.is_some_and(|live| live.node == key.node);
        if is_match(before_nodes.get(&*key.path)) || is_match(after.get(&*key.path)) {
            compared.equal += 1;
        } else if key.modified < newest {
            return Err(stale(key, before_nodes.get(&*key.path).copied(), before.index));
        } else {
            compared.changed_meanwhile += 1;
        }
    }
    for key in before.nodes.iter().filter(|key| same(after.get(&*key.path).copied(), key)) {
        match restored_nodes.get(&*key.path) {
            Some(found) if found.node == key.node => {}
            None if may_expire(key, &before_nodes) => compared.expired += 1,
            found => return Err(missing(key, found.copied(), restored.index)),
        }
    }
    Ok(compared)
}

/// Checks that a member has the restored keys, although clients may already be writing to it. The error names the first
/// key that differs. Later writes have an index above that of `restored`. Removed keys leave no trace, so there may be
/// at most as many missing keys as later writes.
pub fn verify_restored(restored: &V2Tree, live: &V2Tree) -> Result<RestoredCounts, String> {
    verify_as_named(restored, live)
        .or_else(|why| verify_as_named(&with_short_numbers(restored), &with_short_numbers(live)).map_err(|_| why))
}

fn verify_as_named(restored: &V2Tree, live: &V2Tree) -> Result<RestoredCounts, String> {
    let restored_nodes = by_path(restored);
    let live_nodes = by_path(live);
    let mut counts = RestoredCounts::default();
    let mut removed = 0;
    for key in &restored.nodes {
        match live_nodes.get(&*key.path) {
            Some(found) if found.node == key.node && found.modified == key.modified => counts.equal += 1,
            Some(found) if found.modified > restored.index => counts.changed_since += 1,
            None if may_expire(key, &restored_nodes) => counts.expired += 1,
            // Removing a key leaves no trace except a higher index.
            None if removed < live.index.saturating_sub(restored.index) => {
                counts.changed_since += 1;
                // Removing a directory removes its contents in a single write.
                removed += u64::from(parent_dir(&key.path).is_none_or(|directory| live_nodes.contains_key(directory)));
            }
            found => return Err(missing(key, found.copied(), restored.index)),
        }
    }
    for key in live.nodes.iter().filter(|key| key.modified <= restored.index) {
        if !restored_nodes.contains_key(&*key.path) {
            return Err(format!("{} exists, but is not in the backup", quote_untrusted(key.path.as_bytes())));
        }
    }
    Ok(counts)
}

/// Returns a key's parent directory, or `None` at the top level.
fn parent_dir(path: &str) -> Option<&str> {
    path.rsplit_once('/').map(|(directory, _)| directory).filter(|directory| !directory.is_empty())
}

/// How a member's keys compare with the restored ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RestoredCounts {
    pub equal: u64,
    pub changed_since: u64,
    pub expired: u64,
}

fn by_path(tree: &V2Tree) -> HashMap<&str, &V2Key> {
    tree.nodes.iter().map(|key| (&*key.path, key)).collect()
}

fn same(one: Option<&V2Key>, other: &V2Key) -> bool {
    one.is_some_and(|one| one.node == other.node && one.modified == other.modified)
}

/// Whether the key or one of its parent directories has a TTL.
fn may_expire(key: &V2Key, nodes: &HashMap<&str, &V2Key>) -> bool {
    let mut path: &str = &key.path;
    if key.expires {
        return true;
    }
    while let Some((parent, _)) = path.rsplit_once('/') {
        if nodes.get(parent).is_some_and(|directory| directory.expires) {
            return true;
        }
        path = parent;
    }
    false
}

fn stale(key: &V2Key, live: Option<&V2Key>, index: u64) -> String {
    let path = quote_untrusted(key.path.as_bytes());
    match live {
        None => {
            format!(
                "{path} (index {}) is in the restored copy, but was gone from the live cluster at index {index}",
                key.modified
            )
        }
        Some(live) => {
            format!(
                "{path} was modified at index {} in the restored copy, but at index {} on the live cluster as of \
                 index {index}",
                key.modified, live.modified
            )
        }
    }
}

fn missing(key: &V2Key, found: Option<&V2Key>, horizon: u64) -> String {
    let path = quote_untrusted(key.path.as_bytes());
    match found {
        None => {
            format!("{path} (index {}) is missing from the restored copy, which reaches index {horizon}", key.modified)
        }
        Some(found) if found.modified == key.modified => {
            format!("{path} (index {}) has a different value in the restored copy", key.modified)
        }
        Some(found) => format!(
            "{path} was modified at index {} in the restored copy, but at index {} on the live cluster; the copy \
             reaches index {horizon}",
            found.modified, key.modified
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::etcd::V2Node;

    fn key(path: &str, value: u8, modified: u64) -> V2Key {
        V2Key { path: path.into(), node: V2Node::Value([value; 16]), modified, expires: false }
    }

    fn tree(index: u64, nodes: &[V2Key]) -> V2Tree {
        V2Tree { index, nodes: nodes.to_vec() }
    }

    #[test]
    fn a_quiet_cluster_must_be_equal() {
        let live = tree(9, &[key("/a", 1, 5), key("/b", 2, 9)]);
        let good = compare(&live, &live, &live).unwrap();
        assert_eq!(good, Compared { equal: 2, changed_meanwhile: 0, expired: 0 });
        let without_last = tree(11, &[key("/a", 1, 5)]);
        assert!(compare(&live, &live, &without_last).unwrap_err().contains("\"/b\" (index 9) is missing"));
        let other_value = tree(11, &[key("/a", 3, 5), key("/b", 2, 9)]);
        assert!(compare(&live, &live, &other_value).is_err());
        let one_too_many = tree(11, &[key("/a", 1, 5), key("/b", 2, 9), key("/c", 1, 3)]);
        assert!(compare(&live, &live, &one_too_many).unwrap_err().contains("was gone"));
        let empty = tree(3, &[]);
        assert!(compare(&live, &live, &empty).is_err());
        assert!(compare(&empty, &empty, &empty).is_ok());
    }

    #[test]
    fn restored_keys_are_verified_while_clients_write() {
        let restored = tree(9, &[key("/a", 1, 5), key("/b", 2, 9)]);
        assert_eq!(
            verify_restored(&restored, &restored).unwrap(),
            RestoredCounts { equal: 2, ..RestoredCounts::default() }
        );
        let written = tree(11, &[key("/a", 3, 10), key("/b", 2, 9), key("/c", 1, 11)]);
        assert_eq!(
            verify_restored(&restored, &written).unwrap(),
            RestoredCounts { equal: 1, changed_since: 1, expired: 0 }
        );
        let removed = tree(10, &[key("/b", 2, 9)]);
        assert_eq!(verify_restored(&restored, &removed).unwrap().changed_since, 1);
        let all_gone = tree(10, &[]);
        assert!(
            verify_restored(&restored, &all_gone).unwrap_err().contains("\"/b\""),
            "one write cannot remove two keys"
        );
        assert!(verify_restored(&restored, &tree(9, &[key("/a", 1, 5)])).is_err());
        assert!(verify_restored(&restored, &tree(9, &[key("/a", 7, 5), key("/b", 2, 9)])).is_err());
        let too_many = tree(9, &[key("/a", 1, 5), key("/b", 2, 9), key("/z", 1, 3)]);
        assert!(verify_restored(&restored, &too_many).unwrap_err().contains("not in the backup"));
    }

    #[test]
    fn gap_in_concurrent_writes_is_detected() {
        let before = tree(5, &[key("/a", 1, 5)]);
        let after = tree(8, &[key("/a", 1, 5), key("/b", 1, 6), key("/c", 1, 7), key("/d", 1, 8)]);
        let whole = tree(9, &[key("/a", 1, 5), key("/b", 1, 6), key("/c", 1, 7)]);
        assert_eq!(compare(&before, &after, &whole).unwrap().equal, 3);
        let gap = tree(9, &[key("/a", 1, 5), key("/c", 1, 7)]);
        assert!(compare(&before, &after, &gap).unwrap_err().contains("\"/b\""));
    }

    /// Shifts the indexes as if the first write had been dropped from the log.
    fn shifted(tree: &V2Tree) -> V2Tree {
        let nodes = tree.nodes.iter().map(|key| V2Key { modified: key.modified - 1, ..key.clone() }).collect();
        V2Tree { index: tree.index - 1, nodes }
    }

    #[test]
    fn shifted_indexes_are_compared_by_order_and_value() {
        let before = tree(9, &[key("/a", 1, 5), key("/b", 2, 8), key("/busy", 1, 9)]);
        let after = tree(12, &[key("/a", 1, 5), key("/b", 2, 8), key("/busy", 4, 12), key("/new", 1, 11)]);
        let between = tree(10, &[key("/a", 1, 5), key("/b", 2, 8), key("/busy", 3, 10)]);
        for whole in [&before, &between, &after] {
            compare(&before, &after, &shifted(whole)).unwrap();
        }
        let refused = |restored: &[V2Key]| compare(&before, &after, &shifted(&tree(12, restored))).unwrap_err();
        assert!(refused(&[key("/a", 1, 5), key("/busy", 1, 9)]).contains("\"/b\""));
        assert!(refused(&[key("/a", 7, 5), key("/b", 2, 8)]).contains("\"/a\""));
        assert!(refused(&[key("/a", 1, 5), key("/b", 2, 8), key("/gone", 1, 6)]).contains("\"/gone\""));
    }

    #[test]
    fn expiring_keys_may_be_missing() {
        let expiring = V2Key { expires: true, ..key("/a", 1, 5) };
        let directory = V2Key { expires: true, node: V2Node::Directory, ..key("/d", 0, 3) };
        let live = tree(6, &[expiring, directory, key("/d/x", 1, 4), key("/e", 1, 6)]);
        let restored = tree(7, &[key("/e", 1, 6)]);
        assert_eq!(compare(&live, &live, &restored).unwrap(), Compared { equal: 1, changed_meanwhile: 0, expired: 3 });
    }

    /// Returns the store after each write, by index. A `None` value removes the key.
    fn history(writes: &[(u8, Option<u8>)]) -> Vec<V2Tree> {
        let mut store = BTreeMap::new();
        let mut states = vec![tree(0, &[])];
        for (number, (path, value)) in writes.iter().enumerate() {
            let index = number as u64 + 1;
            let path = format!("/{path}");
            match value {
                Some(value) => store.insert(path.clone(), key(&path, *value, index)),
                None => store.remove(&path),
            };
            states.push(V2Tree { index, nodes: store.values().cloned().collect() });
        }
        states
    }

    fn a_writer() -> impl Strategy<Value = (Vec<(u8, Option<u8>)>, usize, usize, usize)> {
        prop::collection::vec((0u8..6, prop::option::weighted(0.8, any::<u8>())), 1..40).prop_flat_map(|writes| {
            let length = writes.len();
            (Just(writes), 0..=length, 0..=length, 0..=length)
        })
    }

    proptest! {
        #[test]
        fn any_state_between_the_two_reads_is_accepted((writes, a, b, c) in a_writer()) {
            let states = history(&writes);
            let mut at = [a, b, c];
            at.sort_unstable();
            let verdict = compare(&states[at[0]], &states[at[2]], &states[at[1]]);
            prop_assert!(verdict.is_ok(), "{verdict:?}");
        }

        #[test]
        fn lost_write_before_the_first_read_is_detected((writes, a, b, lost) in a_writer()) {
            let states = history(&writes);
            let before = &states[a.min(b)];
            let after = &states[a.max(b)];
            // Remove a key that no later write touches from the restored copy.
            let kept: Vec<_> = before.nodes.iter().filter(|key| after.nodes.contains(key)).collect();
            prop_assume!(!kept.is_empty());
            let gone = kept[lost % kept.len()].path.clone();
            let mut restored = after.clone();
            restored.nodes.retain(|key| key.path != gone);
            prop_assert!(compare(before, after, &restored).is_err());
        }
    }
}
