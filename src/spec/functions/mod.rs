//! Functions, by the names and with the results of OpenTofu's. All are pure but `file` and `fileexists`, which read
//! below or beside the directory of the spec, bounded.

mod collections;
mod convert;
mod encoding;
mod files;
mod network;
mod numbers;
mod patterns;
mod printf;
mod re2;
mod strings;

use std::collections::BTreeMap;
use std::path::Path;

use super::diagnostic::Failed;
use super::eval::{Cx, Outcome};
use super::number::Number;
use super::rule::SpecRule;
use super::source::Site;
use super::value::{Typing, Value};

/// The longest text that one call may make.
const MAX_TEXT: usize = 16 * 1024 * 1024;

/// A function: its name, how many arguments it takes, and what it does.
pub struct Function {
    pub name: &'static str,
    pub at_least: usize,
    /// `None` for any number.
    pub at_most: Option<usize>,
    run: fn(&mut Call) -> Result<Value, Wrong>,
}

const fn function(
    name: &'static str,
    at_least: usize,
    at_most: Option<usize>,
    run: fn(&mut Call) -> Result<Value, Wrong>,
) -> Function {
    Function { name, at_least, at_most, run }
}

/// The arguments of one call, without marks of secrecy: the result is marked by the caller.
pub struct Arguments {
    pub values: Vec<Value>,
    pub sites: Vec<Site>,
    /// Whether any of them is sensitive.
    pub secret: bool,
}

/// What a function works with.
pub struct Call<'a> {
    arguments: Vec<Value>,
    secret: bool,
    dir: &'a Path,
    /// What a leading `~/` of a path stands for.
    home: Option<&'a str>,
}

/// Why a call failed, and which argument is to blame. The text never repeats an argument: it may be secret.
pub struct Wrong {
    argument: Option<usize>,
    detail: String,
}

fn wrong(argument: usize, detail: impl Into<String>) -> Wrong {
    Wrong { argument: Some(argument), detail: detail.into() }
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
}

pub fn find(name: &str) -> Option<&'static Function> {
    tables().find(|function| function.name == name)
}

/// All names, and the two that the evaluator knows itself.
pub fn names() -> impl Iterator<Item = &'static str> {
    tables().map(|function| function.name).chain(["try", "can"])
}

/// Calls a function; what is wrong is reported at the argument that it is about.
pub fn call(function: &Function, arguments: Arguments, whole: Site, cx: &mut Cx) -> Outcome {
    let Arguments { values: arguments, sites, secret } = arguments;
    let count = arguments.len();
    if count < function.at_least || function.at_most.is_some_and(|most| count > most) {
        let detail = format!("{}() takes {}; here it has {count}.", function.name, expected_count(function));
        return Err(cx.reports.error(SpecRule::Expression, whole, "Wrong number of arguments", detail));
    }
    let home = cx.home.clone();
    let mut call = Call { arguments, secret, dir: cx.dir, home: home.as_deref() };
    (function.run)(&mut call).map_err(|why| {
        let site = why.argument.and_then(|index| sites.get(index)).copied().unwrap_or(whole);
        report(function, site, why, cx)
    })
}

fn report(function: &Function, site: Site, why: Wrong, cx: &mut Cx) -> Failed {
    cx.reports.error(SpecRule::Expression, site, format!("{}() failed", function.name), why.detail)
}

fn expected_count(function: &Function) -> String {
    let plural = |count: usize| if count == 1 { "argument" } else { "arguments" };
    match (function.at_least, function.at_most) {
        (least, None) => format!("at least {least} {}", plural(least)),
        (least, Some(most)) if least == most => format!("{most} {}", plural(most)),
        (least, Some(most)) => format!("{least} to {most} arguments"),
    }
}

impl Call<'_> {
    fn count(&self) -> usize {
        self.arguments.len()
    }

    fn take(&mut self, index: usize) -> Value {
        self.arguments.get_mut(index).map_or(Value::Null, |argument| std::mem::replace(argument, Value::Null))
    }

    fn type_of(&self, index: usize) -> &'static str {
        self.arguments.get(index).map_or("null", Value::type_name)
    }

    fn needs(&self, index: usize, what: &str) -> Wrong {
        wrong(index, format!("A {what} is needed here; this is a {}.", self.type_of(index)))
    }

    fn text(&self, index: usize) -> Result<String, Wrong> {
        self.arguments.get(index).and_then(Value::to_text).ok_or_else(|| self.needs(index, "string"))
    }

    fn number(&self, index: usize) -> Result<Number, Wrong> {
        self.arguments.get(index).and_then(Value::to_number).ok_or_else(|| self.needs(index, "number"))
    }

    fn whole(&self, index: usize) -> Result<i128, Wrong> {
        self.number(index)?.to_integer().ok_or_else(|| wrong(index, "A whole number is needed here."))
    }

    fn typing(&self, index: usize) -> Typing {
        self.arguments.get(index).map_or(Typing::Mixed, Value::typing)
    }

    /// The elements of a list or set.
    fn list(&mut self, index: usize) -> Result<Vec<Value>, Wrong> {
        match self.arguments.get_mut(index) {
            Some(Value::List(items, _) | Value::Set(items)) => Ok(std::mem::take(items)),
            _ => Err(self.needs(index, "list")),
        }
    }

    /// The elements of a list, for functions that depend on their positions.
    fn ordered_list(&mut self, index: usize) -> Result<Vec<Value>, Wrong> {
        if let Some(Value::Set(_)) = self.arguments.get(index) {
            return Err(wrong(index, "A list is needed here; this is a set. Convert it with tolist()."));
        }
        self.list(index)
    }

    /// The elements of a list or set, converted to one type. Null elements become `None`.
    fn list_of<T>(
        &mut self,
        index: usize,
        what: &str,
        convert: fn(&Value) -> Option<T>,
    ) -> Result<Vec<Option<T>>, Wrong> {
        let converted = self.list(index)?.into_iter().enumerate().map(|(position, item)| {
            let refused = || {
                wrong(
                    index,
                    format!("Every element must be a {what}, but element {position} is a {}.", item.type_name()),
                )
            };
            if item == Value::Null { Ok(None) } else { convert(&item).map(Some).ok_or_else(refused) }
        });
        converted.collect()
    }

    fn texts(&mut self, index: usize) -> Result<Vec<String>, Wrong> {
        let texts: Option<Vec<String>> = self.list_of(index, "string", Value::to_text)?.into_iter().collect();
        texts.ok_or_else(|| wrong(index, "Every element must be a string, but one is null."))
    }

    fn map(&mut self, index: usize) -> Result<BTreeMap<String, Value>, Wrong> {
        match self.arguments.get_mut(index) {
            Some(Value::Map(items, _)) => Ok(std::mem::take(items)),
            _ => Err(self.needs(index, "map")),
        }
    }
}

/// Refuses a text before it is made, when it would be too long.
fn affordable(bytes: usize) -> Result<(), Wrong> {
    if bytes <= MAX_TEXT {
        return Ok(());
    }
    let limit = MAX_TEXT / 1024 / 1024;
    Err(Wrong { argument: None, detail: format!("The result would be longer than {limit} MB.") })
}

fn strings_to_list(texts: impl IntoIterator<Item = String>) -> Value {
    Value::list(texts.into_iter().map(Value::String).collect())
}
