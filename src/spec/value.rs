//! The values of expressions. A value derived from a sensitive variable is marked and never shown.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::diagnostic::REDACTED;
use super::shared::{Entries, HEAD, Items, Summary};
use crate::erased::Order as _;
use crate::spec::number::Number;
use crate::spec::text;

/// The maximum nesting depth of lists and maps in a value.
pub const MAX_DEPTH: usize = 64;
/// The weight from which it pays to avoid going through a value again.
pub const LARGE: u64 = 4096;

#[derive(Debug, Clone)]
pub enum Value {
    Null,
    Bool(bool),
    Number(Number),
    String(String),
    List(Items, Typing),
    /// Sorted, without duplicates.
    Set(Items),
    Map(Entries, Typing),
    /// A sensitive value. It never directly wraps another `Secret`.
    Secret(Box<Value>),
}

/// Whether the elements of a list or map share one type, which determines how they are converted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Typing {
    /// OpenTofu's list or map.
    Uniform,
    /// OpenTofu's tuple or object, as created by `[…]` and `{…}`.
    Mixed,
}

/// Unlike OpenTofu's, this ignores [`Typing`], so that `var.hosts == []` is true for an empty list.
impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Null, Self::Null) => true,
            (Self::Bool(a), Self::Bool(b)) => a == b,
            (Self::Number(a), Self::Number(b)) => a == b,
            (Self::String(a), Self::String(b)) => a == b,
            (Self::List(a, _), Self::List(b, _)) | (Self::Set(a), Self::Set(b)) => a == b,
            (Self::Map(a, _), Self::Map(b, _)) => a == b,
            (Self::Secret(a), Self::Secret(b)) => a == b,
            _ => false,
        }
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::String(text.to_owned())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::String(text)
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Self {
        Self::Bool(value)
    }
}

impl Value {
    pub fn from_usize(number: usize) -> Self {
        Self::Number(Number::from(number as i128))
    }

    /// Creates a list. All items must have the same type.
    pub fn list(items: Vec<Self>) -> Self {
        Self::List(items.into(), Typing::Uniform)
    }

    pub fn tuple(items: Vec<Self>) -> Self {
        Self::List(items.into(), Typing::Mixed)
    }

    pub fn object(items: BTreeMap<String, Self>) -> Self {
        Self::Map(items.into(), Typing::Mixed)
    }

    /// Returns the elements of a list or set.
    pub fn items(&self) -> Option<&[Self]> {
        match self {
            Self::List(items, _) | Self::Set(items) => Some(items.as_slice()),
            _ => None,
        }
    }

    /// Returns the keys and values of a collection. A list has its indexes as keys, and a set its elements.
    pub fn into_pairs(self) -> Option<Vec<(Self, Self)>> {
        match self {
            Self::List(items, _) => {
                Some(items.into_iter().enumerate().map(|(at, item)| (Self::from_usize(at), item)).collect())
            }
            Self::Set(items) => Some(items.into_iter().map(|item| (item.clone(), item)).collect()),
            Self::Map(items, _) => Some(items.into_iter().map(|(key, item)| (Self::String(key), item)).collect()),
            _ => None,
        }
    }

    pub fn typing(&self) -> Typing {
        match self {
            Self::List(_, typing) | Self::Map(_, typing) => *typing,
            Self::Set(_) => Typing::Uniform,
            _ => Typing::Mixed,
        }
    }

    /// Marks a value as sensitive. Null is never sensitive.
    #[must_use]
    pub fn into_secret(self) -> Self {
        match self {
            Self::Secret(_) | Self::Null => self,
            other => Self::Secret(Box::new(other.without_marks())),
        }
    }

    /// Returns the unmarked value, and whether any part of it was sensitive.
    pub fn unmark(self) -> (Self, bool) {
        let secret = self.contains_secret();
        if secret { (self.without_marks(), true) } else { (self, false) }
    }

    /// Removes the mark of the value itself, and returns whether it had one. Its elements keep theirs.
    pub fn unmark_outer(self) -> (Self, bool) {
        match self {
            Self::Secret(inner) => (*inner, true),
            other => (other, false),
        }
    }

    pub fn marked(self, secret: bool) -> Self {
        if secret { self.into_secret() } else { self }
    }

    fn without_marks(self) -> Self {
        match self {
            plain if !plain.contains_secret() => plain,
            Self::Secret(inner) => inner.without_marks(),
            Self::List(items, typing) => Self::List(items.into_iter().map(Self::without_marks).collect(), typing),
            Self::Set(items) => Self::Set(items.into_iter().map(Self::without_marks).collect()),
            Self::Map(items, typing) => {
                Self::Map(items.into_iter().map(|(key, item)| (key, item.without_marks())).collect(), typing)
            }
            plain => plain,
        }
    }

    pub fn contains_secret(&self) -> bool {
        self.summary().has_secret
    }

    /// Returns whether even the keys are sensitive. The elements of a set are also its keys.
    pub fn has_secret_keys(&self) -> bool {
        matches!(self, Self::Secret(_) | Self::Set(_)) && self.contains_secret()
    }

    /// Returns the type name used in messages.
    pub fn type_name(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Bool(_) => "bool",
            Self::Number(_) => "number",
            Self::String(_) => "string",
            Self::List(_, _) => "list",
            Self::Set(_) => "set",
            Self::Map(_, _) => "map",
            Self::Secret(inner) => inner.type_name(),
        }
    }

    /// Describes the value for a message, such as `the string "x"`. Long strings are truncated and secrets are
    /// redacted.
    pub fn describe(&self) -> String {
        match self {
            Self::Null => "null".to_owned(),
            Self::Bool(value) => value.to_string(),
            Self::Number(number) => format!("the number {number}"),
            Self::String(value) => format!("the string {}", text::quoted(value)),
            Self::List(items, _) => format!("a list of length {}", items.len()),
            Self::Set(items) => format!("a set of length {}", items.len()),
            Self::Map(items, _) => format!("a map of length {}", items.len()),
            Self::Secret(_) => REDACTED.to_owned(),
        }
    }

    /// Converts a string, number or bool to a string, as HCL does implicitly.
    pub fn to_text(&self) -> Option<String> {
        match self {
            Self::Bool(value) => Some(value.to_string()),
            Self::Number(number) => Some(number.to_string()),
            Self::String(value) => Some(value.clone()),
            Self::Secret(inner) => inner.to_text(),
            _ => None,
        }
    }

    pub fn to_number(&self) -> Option<Number> {
        match self {
            Self::Number(number) => Some(number.clone()),
            Self::String(value) => Number::parse(value),
            Self::Secret(inner) => inner.to_number(),
            _ => None,
        }
    }

    pub fn to_bool(&self) -> Option<bool> {
        match self {
            Self::Bool(value) => Some(*value),
            // Terraform also accepts "1" and "0", which are common in environment variables.
            Self::String(value) if matches!(value.as_str(), "true" | "1") => Some(true),
            Self::String(value) if matches!(value.as_str(), "false" | "0") => Some(false),
            Self::Secret(inner) => inner.to_bool(),
            _ => None,
        }
    }

    pub fn summary(&self) -> Summary {
        let scalar = |weight: u64| Summary { weight: HEAD + weight, depth: 0, has_secret: false };
        match self {
            Self::Null | Self::Bool(_) => scalar(0),
            Self::Number(number) => scalar(number.weight()),
            Self::String(value) => scalar(value.len() as u64),
            Self::List(items, _) | Self::Set(items) => items.summary(),
            Self::Map(items, _) => items.summary(),
            Self::Secret(inner) => Summary { has_secret: true, ..inner.summary() },
        }
    }

    /// Returns the approximate bytes that no other value shares.
    pub fn own_weight(&self) -> u64 {
        match self {
            Self::List(items, _) | Self::Set(items) => items.own_weight(),
            Self::Map(items, _) => items.own_weight(),
            Self::Secret(inner) => inner.own_weight(),
            scalar => scalar.summary().weight,
        }
    }

    /// Returns whether the values are equal in their typing too. Large collections must be shared to count as such.
    pub fn are_identical(these: &[Self], those: &[Self]) -> bool {
        these.len() == those.len() && these.iter().zip(those).all(|(a, b)| a.is_identical(b))
    }

    fn is_identical(&self, other: &Self) -> bool {
        let is_small = self.summary().weight < LARGE;
        match (self, other) {
            _ if self.typing() != other.typing() => false,
            (Self::List(a, _), Self::List(b, _)) | (Self::Set(a), Self::Set(b)) => {
                a.is_same_allocation(b) || (is_small && Self::are_identical(a, b))
            }
            (Self::Map(a, _), Self::Map(b, _)) => {
                a.is_same_allocation(b)
                    || (is_small && a.keys().eq(b.keys()) && a.values().zip(b.values()).all(|(a, b)| a.is_identical(b)))
            }
            (Self::Secret(a), Self::Secret(b)) => a.is_identical(b),
            _ => self == other,
        }
    }

    /// Creates a set in OpenTofu's order: null comes last, and collections are sorted by [`Self::sort_key`].
    pub fn set_of(mut items: Vec<Self>) -> Self {
        items.order_by(Self::order);
        items.dedup();
        let is_collection = |item: &Self| matches!(item, Self::List(..) | Self::Set(_) | Self::Map(..));
        items.sort_by_cached_key(|item| (*item == Self::Null, is_collection(item).then(|| item.sort_key())));
        Self::Set(items.into())
    }

    fn sort_key(&self) -> String {
        let entries: String = match self {
            Self::Null => return "~".to_owned(),
            Self::Bool(value) => return if *value { "T" } else { "F" }.to_owned(),
            Self::Number(number) => return number.to_string(),
            Self::String(value) => return format!("{value:?}"),
            Self::Secret(inner) => return inner.sort_key(),
            Self::List(items, _) | Self::Set(items) => items.iter().map(|item| item.sort_key() + ";").collect(),
            Self::Map(items, _) => {
                items.iter().map(|(key, item)| format!("{key:?}:") + &item.sort_key() + ";").collect()
            }
        };
        format!("[{entries}]")
    }

    /// An arbitrary total order over all values. Strings compare by bytes, and numbers by value.
    pub fn order(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Self::String(a), Self::String(b)) => a.cmp(b),
            (Self::Number(a), Self::Number(b)) => a.cmp(b),
            (Self::Bool(a), Self::Bool(b)) => a.cmp(b),
            (Self::List(a, _) | Self::Set(a), Self::List(b, _) | Self::Set(b)) => a
                .iter()
                .zip(b)
                .map(|(a, b)| a.order(b))
                .find(|order| order.is_ne())
                .unwrap_or_else(|| a.len().cmp(&b.len())),
            (Self::Map(a, _), Self::Map(b, _)) => a
                .iter()
                .zip(b)
                .map(|((a_key, a), (b_key, b))| a_key.cmp(b_key).then_with(|| a.order(b)))
                .find(|order| order.is_ne())
                .unwrap_or_else(|| a.len().cmp(&b.len())),
            (Self::Secret(a), b) => a.order(b),
            (a, Self::Secret(b)) => a.order(b),
            _ => self.type_name().cmp(other.type_name()),
        }
    }

    /// Collects the strings to redact if this value is sensitive. Keys are not collected, because a key such as
    /// `password` would be redacted from every message. Errors omit the keys of a sensitive map instead.
    pub fn collect_texts(&self, into: &mut Vec<String>) {
        match self {
            Self::Null | Self::Bool(_) => {}
            Self::Number(number) => into.push(number.to_string()),
            Self::String(value) => into.push(value.clone()),
            Self::List(items, _) | Self::Set(items) => items.iter().for_each(|item| item.collect_texts(into)),
            Self::Map(items, _) => items.values().for_each(|item| item.collect_texts(into)),
            Self::Secret(inner) => inner.collect_texts(into),
        }
    }
}
