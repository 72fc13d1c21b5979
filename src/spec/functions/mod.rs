//! Built-in functions, with the same names and results as OpenTofu's. All are pure except those in `files`,
//! which read files relative to the spec directory.

mod collections;
mod convert;
mod encoding;
mod files;
mod network;
mod numbers;
mod patterns;
mod printf;
mod re2;
mod sets;
mod strings;
mod table;
mod yaml;

use std::path::Path;

pub use files::read_text;

use super::eval::Budget;
use super::shared::{Entries, Items};
use super::value::Typing;
use crate::spec::eval::{Cx, EvalResult};
use crate::spec::number::Number;
use crate::spec::rule::SpecRule;
use crate::spec::source::Site;
use crate::spec::value::Value;
use crate::units::{Absent, TooManyValues};

/// The maximum length of a string that one call can produce.
const MAX_TEXT: usize = 16 * 1024 * 1024;

/// The functions that the evaluator implements itself.
pub const SPECIAL_FORMS: [&str; 4] = ["try", "can", "nonsensitive", "templatefile"];
/// The functions that do not go through the collection in their first argument, or only on their first call with it.
const LOOKUPS: [&str; 5] = ["contains", "element", "index", "length", "lookup"];

/// The functions that move the elements of a collection without looking at them. Each element keeps its own sensitive
/// mark, so that one sensitive output does not make `keys(module.x)` sensitive.
pub const KEEP_MARKS: [&str; 8] = ["concat", "element", "keys", "length", "lookup", "merge", "reverse", "values"];

/// A function's name, arity and implementation.
pub struct Function {
    pub name: &'static str,
    pub at_least: usize,
    /// `None` if there is no upper limit.
    pub at_most: Option<usize>,
    run: fn(&mut Call) -> Result<Value, CallError>,
}

const fn function(
    name: &'static str,
    min_args: usize,
    max_args: Option<usize>,
    run: fn(&mut Call) -> Result<Value, CallError>,
) -> Function {
    Function { name, at_least: min_args, at_most: max_args, run }
}

/// The arguments of one call, with sensitive marks removed. The caller marks the result.
pub struct Arguments {
    pub values: Vec<Value>,
    pub sites: Vec<Site>,
    /// Whether any of them is sensitive.
    pub secret: bool,
}

/// The arguments and context passed to a function.
pub struct Call<'a> {
    arguments: Vec<Value>,
    secret: bool,
    dir: &'a Path,
    /// The home directory that a leading `~/` expands to.
    home: Option<&'a str>,
    budget: &'a mut Budget,
}

/// Why a call failed, and which argument caused it. The message never quotes an argument, because it may be sensitive.
pub struct CallError {
    argument: Option<usize>,
    detail: String,
    absent: Option<Absent>,
}

fn argument_error(argument: usize, detail: impl Into<String>) -> CallError {
    CallError { argument: Some(argument), detail: detail.into(), absent: None }
}

fn call_error(detail: impl Into<String>) -> CallError {
    CallError { argument: None, detail: detail.into(), absent: None }
}

impl From<TooManyValues> for CallError {
    fn from(error: TooManyValues) -> Self {
        call_error(too_large(&error))
    }
}

fn too_large(error: &TooManyValues) -> String {
    format!("The result would have {error}.")
}

fn tables() -> impl Iterator<Item = &'static Function> {
    strings::ALL
        .iter()
        .chain(collections::ALL)
        .chain(convert::ALL)
        .chain(encoding::ALL)
        .chain(files::ALL)
        .chain(network::ALL)
        .chain(numbers::ALL)
        .chain(patterns::ALL)
        .chain(printf::ALL)
        .chain(sets::ALL)
}

pub fn find(name: &str) -> Option<&'static Function> {
    tables().find(|function| function.name == name)
}

/// Returns all function names, including the special forms.
pub fn names() -> impl Iterator<Item = &'static str> {
    tables().map(|function| function.name).chain(SPECIAL_FORMS)
}

/// Calls a function, and reports any error at the argument that caused it.
pub fn call(function: &Function, arguments: Arguments, whole: Site, cx: &mut Cx) -> EvalResult {
    let Arguments { values: arguments, sites, secret } = arguments;
    let count = arguments.len();
    if count < function.at_least || function.at_most.is_some_and(|max| count > max) {
        let detail = format!("{}() takes {}, but got {count}.", function.name, expected_count(function));
        return Err(cx.reports.error(SpecRule::Expression, whole, "Wrong number of arguments", detail));
    }
    let run = |cx: &mut Cx, arguments: Vec<Value>| {
        let mut call = Call { arguments, secret, dir: cx.dir, home: cx.home.as_deref(), budget: &mut cx.budget };
        (function.run)(&mut call).map_err(|error| {
            let site = error.argument.and_then(|index| sites.get(index)).copied().unwrap_or(whole);
            let before = cx.reports.count();
            let failed =
                cx.reports.error(SpecRule::Expression, site, format!("{}() failed", function.name), error.detail);
            if let Some(absent) = &error.absent {
                cx.reports.mark_absent_after(before, absent);
            }
            failed
        })
    };
    if LOOKUPS.contains(&function.name) { run(cx, arguments) } else { cx.reuse(whole, arguments, run) }
}

fn expected_count(function: &Function) -> String {
    let plural = |count: usize| if count == 1 { "argument" } else { "arguments" };
    match (function.at_least, function.at_most) {
        (min, None) => format!("at least {min} {}", plural(min)),
        (min, Some(max)) if min == max => format!("{max} {}", plural(max)),
        (min, Some(max)) => format!("{min} to {max} arguments"),
    }
}

impl Call<'_> {
    fn count(&self) -> usize {
        self.arguments.len()
    }

    fn take(&mut self, index: usize) -> Value {
        self.arguments.get_mut(index).map_or(Value::Null, |argument| std::mem::replace(argument, Value::Null))
    }

    fn type_error(&self, index: usize, what: &str) -> CallError {
        let actual = self.arguments.get(index).map_or("null", Value::type_name);
        argument_error(index, format!("Expected a {what}, but got a {actual}."))
    }

    fn text(&self, index: usize) -> Result<String, CallError> {
        self.arguments.get(index).and_then(Value::to_text).ok_or_else(|| self.type_error(index, "string"))
    }

    fn number(&self, index: usize) -> Result<Number, CallError> {
        self.arguments.get(index).and_then(Value::to_number).ok_or_else(|| self.type_error(index, "number"))
    }

    fn integer(&self, index: usize) -> Result<i128, CallError> {
        self.number(index)?.to_integer().ok_or_else(|| argument_error(index, "Expected a whole number."))
    }

    fn typing(&self, index: usize) -> Typing {
        self.arguments.get(index).map_or(Typing::Mixed, Value::typing)
    }

    /// Returns the elements of a list or set.
    fn items(&self, index: usize) -> Result<&Items, CallError> {
        match self.arguments.get(index) {
            Some(Value::List(items, _) | Value::Set(items)) => Ok(items),
            _ => Err(self.type_error(index, "list")),
        }
    }

    /// Returns the elements of a list, rejecting sets. For functions that depend on element order.
    fn ordered_items(&self, index: usize) -> Result<&Items, CallError> {
        if let Some(Value::Set(_)) = self.arguments.get(index) {
            return Err(argument_error(index, "Expected a list, but got a set. Convert it with tolist()."));
        }
        self.items(index)
    }

    fn list(&self, index: usize) -> Result<Vec<Value>, CallError> {
        Ok(self.items(index)?.to_vec())
    }

    fn ordered_list(&self, index: usize) -> Result<Vec<Value>, CallError> {
        Ok(self.ordered_items(index)?.to_vec())
    }

    /// Returns the elements of a list or set, converted to one type. Null elements become `None`.
    fn list_of<T>(
        &mut self,
        index: usize,
        what: &str,
        convert: fn(&Value) -> Option<T>,
    ) -> Result<Vec<Option<T>>, CallError> {
        let converted = self.list(index)?.into_iter().enumerate().map(|(position, item)| {
            let element_error = || {
                argument_error(
                    index,
                    format!("Every element must be a {what}, but element {position} is a {}.", item.type_name()),
                )
            };
            if item == Value::Null { Ok(None) } else { convert(&item).map(Some).ok_or_else(element_error) }
        });
        converted.collect()
    }

    fn texts(&mut self, index: usize) -> Result<Vec<String>, CallError> {
        let texts: Option<Vec<String>> = self.list_of(index, "string", Value::to_text)?.into_iter().collect();
        texts.ok_or_else(|| argument_error(index, "Every element must be a string, but one is null."))
    }

    fn map(&self, index: usize) -> Result<Entries, CallError> {
        match self.arguments.get(index) {
            Some(Value::Map(items, _)) => Ok(items.clone()),
            _ => Err(self.type_error(index, "map")),
        }
    }
}

/// Checks the length limit before a string is built.
fn check_length(bytes: usize) -> Result<(), CallError> {
    if bytes <= MAX_TEXT {
        return Ok(());
    }
    let limit = MAX_TEXT / 1024 / 1024;
    Err(call_error(format!("The result would be longer than {limit} MB.")))
}

fn strings_to_list(texts: impl IntoIterator<Item = String>) -> Value {
    Value::list(texts.into_iter().map(Value::String).collect())
}
