//! The names that are in scope for an expression.

use std::collections::BTreeMap;
use std::rc::Rc;

use hcl_edit::Ident;

use super::super::absent::{Absence, AbsentNames};
use super::super::value::Value;

/// The value of `each` inside a block with `for_each`.
#[derive(Debug, Clone)]
pub enum Each {
    Element {
        key: String,
        value: Value,
    },
    /// `for_each` failed to evaluate, so references to `each` fail without another error.
    Unknown,
}

/// The iterators of the enclosing `dynamic` blocks, outermost first.
#[derive(Debug, Clone, Default)]
pub struct Iterators(Vec<Rc<BlockIterator>>);

#[derive(Debug)]
struct BlockIterator {
    name: String,
    /// `None` if `for_each` failed to evaluate, so references to the iterator fail without another error.
    value: Option<Value>,
}

impl Iterators {
    /// Returns these iterators and one more, which hides any other of its name.
    #[must_use]
    pub fn with(&self, name: &str, value: Option<Value>) -> Self {
        let mut all = self.0.clone();
        all.push(Rc::new(BlockIterator { name: name.to_owned(), value }));
        Self(all)
    }

    pub fn innermost_name(&self) -> Option<&str> {
        self.0.last().map(|iterator| iterator.name.as_str())
    }

    pub fn is_unknown(&self, name: &str) -> bool {
        self.find(name).is_some_and(|iterator| iterator.value.is_none())
    }

    fn find(&self, name: &str) -> Option<&BlockIterator> {
        self.0.iter().rev().find(|iterator| iterator.name == name).map(Rc::as_ref)
    }
}

/// `var`, `local`, `module`, `cluster`, `each`, `path`, and the names temporarily bound by `for` or by a block.
#[derive(Debug, Default)]
pub struct Scope {
    /// `None` if the variable failed. Its error was already reported, so references to it fail silently.
    pub variables: BTreeMap<String, Option<Value>>,
    pub locals: BTreeMap<String, Option<Value>>,
    /// The variables and locals whose error is reported only if they are used.
    pub absent: AbsentNames,
    /// The outputs of each `module` block.
    pub modules: BTreeMap<String, Option<Value>>,
    /// The attributes of each `cluster` block by its label. Only outputs can refer to them.
    pub clusters: Option<BTreeMap<String, Option<Value>>>,
    pub each: Option<Each>,
    pub iterators: Iterators,
    /// The directory of the spec or module, which is the value of `path.module`.
    pub module_path: String,
    /// The variables that `templatefile` has passed.
    pub template_variables: BTreeMap<String, Value>,
    bound: Vec<(String, Value)>,
}

impl Scope {
    /// Returns the value of `root.name`, or keeps its errors for the expressions that refer to it.
    pub fn note_if_absent(&mut self, root: &str, name: &str, value: Result<Option<Value>, Absence>) -> Option<Value> {
        value.unwrap_or_else(|absence| {
            self.absent.insert(format!("{root}.{name}"), absence);
            None
        })
    }

    /// Returns a position that [`Self::unbind_to`] can restore.
    pub fn mark(&self) -> usize {
        self.bound.len()
    }

    pub fn bind(&mut self, name: impl Into<String>, value: Value) {
        self.bound.push((name.into(), value));
    }

    /// Binds the variables of a `for`, and returns the mark from before.
    pub fn bind_loop(&mut self, (key_name, value_name): (Option<&Ident>, &Ident), key: Value, value: Value) -> usize {
        let mark = self.mark();
        self.bound.extend(key_name.map(|name| (name.as_str().to_owned(), key)));
        self.bind(value_name.as_str(), value);
        mark
    }

    pub fn unbind_to(&mut self, mark: usize) {
        self.bound.truncate(mark);
    }

    pub fn lookup(&self, name: &str) -> Option<&Value> {
        let innermost = self.bound.iter().rev().find(|(bound, _)| bound == name);
        innermost
            .map(|(_, value)| value)
            .or_else(|| self.iterators.find(name)?.value.as_ref())
            .or_else(|| self.template_variables.get(name))
    }

    pub fn bound_names(&self) -> impl Iterator<Item = &str> {
        let iterators = self.iterators.0.iter().map(|iterator| iterator.name.as_str());
        self.bound.iter().map(|(name, _)| name.as_str()).chain(iterators)
    }
}
