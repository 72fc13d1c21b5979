//! The contents of lists, sets and maps. They are immutable and shared, so a reference to a large inventory costs the
//! same as a reference to a number.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;
use std::rc::Rc;

use super::types::Type;
use super::unify::common_type;
use super::value::Value;
use crate::erased::Order as _;

/// The approximate size of a value in bytes, without its contents.
pub const HEAD: u64 = 32;

pub type Items = Shared<Vec<Value>>;
pub type Entries = Shared<BTreeMap<String, Value>>;

#[derive(Clone)]
pub struct Shared<T>(Rc<Inner<T>>);

struct Inner<T> {
    content: T,
    summary: Summary,
    element_type: OnceCell<Option<Type>>,
    /// The indexes of a list, sorted by element and then by index.
    sorted: OnceCell<Vec<usize>>,
}

/// The facts about a value that would otherwise take a walk through all of it.
#[derive(Debug, Clone, Copy)]
pub struct Summary {
    /// The approximate size in bytes if nothing were shared.
    pub weight: u64,
    pub depth: usize,
    pub has_secret: bool,
}

pub trait Content {
    /// Returns each element with the length of its key.
    fn elements(&self) -> impl Iterator<Item = (u64, &Value)>;
}

impl Content for Vec<Value> {
    fn elements(&self) -> impl Iterator<Item = (u64, &Value)> {
        self.iter().map(|item| (0, item))
    }
}

impl Content for BTreeMap<String, Value> {
    fn elements(&self) -> impl Iterator<Item = (u64, &Value)> {
        self.iter().map(|(key, item)| (key.len() as u64, item))
    }
}

impl<T: Content> Shared<T> {
    pub fn summary(&self) -> Summary {
        self.0.summary
    }

    pub fn is_same_allocation(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    /// Returns the approximate bytes that no other value shares.
    pub fn own_weight(&self) -> u64 {
        if Rc::strong_count(&self.0) > 1 {
            return HEAD;
        }
        HEAD + self.0.content.elements().map(|(key, item)| key + item.own_weight()).sum::<u64>()
    }

    /// Returns the type that all elements can be converted to, if there is one.
    pub fn element_type(&self) -> Option<&Type> {
        self.0.element_type.get_or_init(|| common_type(self.0.content.elements().map(|(_, item)| item))).as_ref()
    }
}

impl<T: Clone> Shared<T> {
    pub fn into_inner(self) -> T {
        Rc::try_unwrap(self.0).map_or_else(|shared| shared.content.clone(), |inner| inner.content)
    }
}

impl Items {
    /// Returns the index of the first element that equals `wanted`, in logarithmic time after the first search.
    pub fn index_of(&self, wanted: &Value) -> Option<usize> {
        let sorted = self.0.sorted.get_or_init(|| {
            let mut indexes: Vec<usize> = (0..self.len()).collect();
            indexes.order_by(|a, b| self[*a].order(&self[*b]));
            indexes
        });
        let start = sorted.partition_point(|index| self[*index].order(wanted).is_lt());
        let mut candidates = sorted[start..].iter().copied().take_while(|index| self[*index].order(wanted).is_eq());
        candidates.find(|index| self[*index] == *wanted)
    }
}

impl<T: Content> From<T> for Shared<T> {
    fn from(content: T) -> Self {
        let empty = Summary { weight: HEAD, depth: 0, has_secret: false };
        let summary = content.elements().fold(empty, |all, (key, item)| {
            let one = item.summary();
            Summary {
                weight: all.weight.saturating_add(key).saturating_add(one.weight),
                depth: all.depth.max(one.depth + 1),
                has_secret: all.has_secret || one.has_secret,
            }
        });
        Self(Rc::new(Inner { content, summary, element_type: OnceCell::new(), sorted: OnceCell::new() }))
    }
}

impl<A, T: Content + FromIterator<A>> FromIterator<A> for Shared<T> {
    fn from_iter<I: IntoIterator<Item = A>>(elements: I) -> Self {
        T::from_iter(elements).into()
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.content
    }
}

impl<T: Clone + IntoIterator> IntoIterator for Shared<T> {
    type Item = T::Item;
    type IntoIter = T::IntoIter;

    fn into_iter(self) -> Self::IntoIter {
        self.into_inner().into_iter()
    }
}

impl<'a> IntoIterator for &'a Items {
    type Item = &'a Value;
    type IntoIter = std::slice::Iter<'a, Value>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.content.iter()
    }
}

impl<'a> IntoIterator for &'a Entries {
    type Item = (&'a String, &'a Value);
    type IntoIter = std::collections::btree_map::Iter<'a, String, Value>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.content.iter()
    }
}

impl<T: PartialEq> PartialEq for Shared<T> {
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0) || self.0.content == other.0.content
    }
}

impl<T: fmt::Debug> fmt::Debug for Shared<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.content.fmt(f)
    }
}
