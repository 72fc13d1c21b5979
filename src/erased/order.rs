//! Sorted lists and maps.

use std::cmp::Ordering;
use std::collections::BTreeMap;

/// Stable sorts, like `sort`, `sort_by` and `sort_by_key`. Those are faster, so use them for the keys of a database.
pub(crate) trait Order<T> {
    fn order_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    fn order_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.order_by(|one, other| key(one).cmp(&key(other)));
    }

    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(T::cmp);
    }
}

impl<T> Order<T> for [T] {
    fn order_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        let sources = sorted_positions(self.len(), &|one, other| compare(&self[one], &self[other]));
        permute(sources, &mut |one, other| self.swap(one, other));
    }
}

fn sorted_positions(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut positions: Vec<usize> = (0..count).collect();
    positions.sort_by(|one, other| compare(*one, *other));
    positions
}

/// Moves the item at `sources[n]` to position `n`, by following each cycle of the permutation once.
fn permute(mut sources: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..sources.len() {
        let mut position = start;
        loop {
            let source = std::mem::replace(&mut sources[position], position);
            if source == start {
                break;
            }
            swap(position, source);
            position = source;
        }
    }
}

pub(crate) trait CollectMap<K: Ord, V>: Iterator<Item = (K, V)> + Sized {
    /// Like `collect`, which brings a copy of the sort algorithm for each iterator. The last value of a key wins.
    fn collect_map(self) -> BTreeMap<K, V> {
        let mut map = BTreeMap::new();
        for (key, value) in self {
            map.insert(key, value);
        }
        map
    }
}

impl<K: Ord, V, I: Iterator<Item = (K, V)>> CollectMap<K, V> for I {}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_results_are_those_of_the_standard_library(pairs in prop::collection::vec((0..9_u8, any::<u8>()), 0..80)) {
            let mut expected = pairs.clone();
            expected.sort_by_key(|pair| pair.0);
            let mut ordered = pairs.clone();
            ordered.order_by_key(|pair| pair.0);
            assert_eq!(ordered, expected);
            assert_eq!(pairs.iter().copied().collect_map(), BTreeMap::from_iter(pairs));
        }
    }
}
