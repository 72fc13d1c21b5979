//! Environment files of a unit (`EnvironmentFile=`): the variables in them, each with its line, and the file after some of them
//! have become others. Comments, order and quotes stay.
//!
//! Only files that are written plainly are edited: one variable on a line of its own.

use std::collections::BTreeMap;

use crate::observe::environment_file::{Assignment, assignments};
use crate::settings::unit::{self, Piece, is_safe};

/// Why a file is not edited.
const NOT_PLAIN: &str = "it is written in a way that quorate does not edit (one NAME=value on a line of its own)";

/// A variable, and where it is set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Variable {
    pub name: String,
    /// Without quotes.
    pub value: String,
    /// Its line, or among the variables of a unit its number. From 0.
    pub place: usize,
}

/// What is set in the place of variables, by theirs; nothing: the variable goes.
pub type Changes = BTreeMap<usize, Vec<(String, String)>>;

impl Variable {
    /// The words that a unit makes of it on a command line. `None` if it has escapes, which versions of systemd read differently.
    pub fn words(&self) -> Option<Vec<Piece>> {
        (!self.value.contains('\\')).then(|| unit::words(&self.value, 0))
    }
}

/// The variables of a file, in its order. `Err`: why it is not edited.
pub fn variables(text: &str) -> Result<Vec<Variable>, String> {
    let found = assignments(text);
    let spans_lines = |assignment: &Assignment| text[assignment.at.clone()].contains('\n');
    if text.contains('\r') || text.lines().any(|line| line.trim_end().ends_with('\\')) || found.iter().any(spans_lines)
    {
        return Err(NOT_PLAIN.to_owned());
    }
    let variable =
        |Assignment { name, value, at }| Variable { name, value, place: text[..at.start].matches('\n').count() };
    Ok(found.into_iter().map(variable).collect())
}

/// The file with one more variable at its end.
pub fn with_another(text: &str, name: &str, value: &str) -> Result<String, String> {
    let line_break = if text.is_empty() || text.ends_with('\n') { "" } else { "\n" };
    let text = format!("{text}{line_break}{name}={}\n", quoted(name, value)?);
    let is_set = variables(&text)?.last().is_some_and(|last| last.name == name && last.value == value);
    if is_set { Ok(text) } else { Err(NOT_PLAIN.to_owned()) }
}

/// The file after it. Where a variable goes, its line does.
pub fn edited(text: &str, changes: &Changes) -> Result<String, String> {
    let before = variables(text)?;
    let mut out: Vec<String> = Vec::new();
    for (line, old) in text.split('\n').enumerate() {
        let Some((new, variable)) = changes.get(&line).zip(before.iter().find(|variable| variable.place == line))
        else {
            out.push(old.to_owned());
            continue;
        };
        for (name, value) in new {
            // What keeps its value keeps the way in which it is written, and what is beside it.
            out.push(match *value == variable.value {
                true => old.replacen(&variable.name, name, 1),
                false => format!("{name}={}", quoted(name, value)?),
            });
        }
    }
    let text = out.join("\n");
    let wanted = before.iter().flat_map(|variable| match changes.get(&variable.place) {
        Some(new) => new.clone(),
        None => vec![(variable.name.clone(), variable.value.clone())],
    });
    let is = variables(&text)?.into_iter().map(|variable| (variable.name, variable.value));
    if is.eq(wanted) { Ok(text) } else { Err(NOT_PLAIN.to_owned()) }
}

/// A value or an assignment of the variable `name`, in quotes if it needs them. `Err`: why it is not written at all.
pub fn quoted(name: &str, text: &str) -> Result<String, String> {
    if is_safe(text) {
        return Ok(text.to_owned());
    }
    let quote = if text.contains('"') { '\'' } else { '"' };
    if text.contains(quote) || !is_safe(&text.replace([' ', '"', '\''], "")) {
        return Err(format!("the value of {name} holds characters that quorate does not write"));
    }
    Ok(format!("{quote}{text}{quote}"))
}
