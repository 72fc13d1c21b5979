//! Type errors in a variable's value: each element that has the wrong type, with its path and its location in the
//! source.

use std::fmt;

use hcl_edit::Ident;
use hcl_edit::expr::Expression;

use super::eval::site_of;
use super::json;
use crate::spec::source::Site;
use crate::spec::text;

/// The maximum number of type errors reported for one value.
const MAX_REPORTED: usize = 20;

/// One step in a path into a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Key(String),
    Index(usize),
}

/// A type error in one element.
#[derive(Debug, Default)]
pub struct TypeError {
    /// The path to the element, innermost step first.
    path: Vec<Step>,
    /// The positions in `path` of keys that come from the value, not from its type.
    map_keys: Vec<usize>,
    /// Whether the value is sensitive, in which case the message shows no part of it.
    is_hidden: bool,
    expected: String,
    /// A key of the value that resembles the missing attribute.
    similar: Option<String>,
    /// A description of the actual value, or `None` if it is missing.
    actual: Option<String>,
    /// The name of the missing attribute.
    missing: Option<String>,
}

/// A type error with its message and location.
pub struct LocatedError {
    pub site: Site,
    pub text: String,
    /// The name of the missing attribute, if that is the error.
    pub missing: Option<String>,
}

/// All type errors in a value. There is at least one.
#[derive(Debug)]
pub struct Mismatch(Vec<TypeError>);

impl Mismatch {
    /// Creates an error for the value itself.
    pub fn of_value(expected: String, actual: String) -> Self {
        Self(vec![TypeError { expected, actual: Some(actual), ..TypeError::default() }])
    }

    /// Creates an error for a missing attribute.
    pub fn missing(name: &str, similar: Option<&str>) -> Self {
        let expected = format!("attribute {} is required", text::quoted(name));
        let missing = Some(name.to_owned());
        let similar = similar.map(str::to_owned);
        Self(vec![TypeError { expected, missing, similar, ..TypeError::default() }])
    }

    /// Prefixes each path with a map key.
    #[must_use]
    pub fn inside_map(mut self, key: &str) -> Self {
        for type_error in &mut self.0 {
            type_error.map_keys.push(type_error.path.len());
        }
        self.inside(&Step::Key(key.to_owned()))
    }

    /// Prefixes each path with `step`.
    #[must_use]
    pub fn inside(mut self, step: &Step) -> Self {
        for type_error in &mut self.0 {
            type_error.path.push(step.clone());
        }
        self
    }

    /// Hides the value in the messages.
    #[must_use]
    pub fn hidden(mut self) -> Self {
        for type_error in &mut self.0 {
            type_error.is_hidden = true;
        }
        self
    }

    /// Collects all results, or the errors of every element that failed.
    pub fn all<T>(parts: impl Iterator<Item = Result<T, Self>>) -> Result<Vec<T>, Self> {
        let mut values = Vec::new();
        let mut errors = Vec::new();
        for part in parts {
            match part {
                Ok(value) => values.push(value),
                Err(mismatch) => errors.extend(mismatch.0),
            }
        }
        if errors.is_empty() { Ok(values) } else { Err(Self(errors)) }
    }

    /// Returns the errors to report with their locations, and the number omitted.
    pub fn located(&self, site_of: impl Fn(&TypeError) -> Site) -> (Vec<LocatedError>, usize) {
        let locate = |type_error: &TypeError| LocatedError {
            site: site_of(type_error),
            text: type_error.to_string(),
            missing: type_error.missing.clone(),
        };
        let reported = self.0.iter().take(MAX_REPORTED).map(locate);
        (reported.collect(), self.0.len().saturating_sub(MAX_REPORTED))
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, type_error) in self.0.iter().take(MAX_REPORTED).enumerate() {
            write!(f, "{}{type_error}", if index == 0 { "" } else { "; " })?;
        }
        match self.0.len().saturating_sub(MAX_REPORTED) {
            0 => Ok(()),
            more => write!(f, "; {more} more"),
        }
    }
}

impl fmt::Display for TypeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, step) in self.path.iter().enumerate().rev() {
            match step {
                Step::Key(_) if self.is_hidden && self.map_keys.contains(&position) => {
                    f.write_str("at a sensitive key: ")?
                }
                Step::Key(key) => write!(f, "at {}: ", text::quoted(key))?,
                Step::Index(index) => write!(f, "at [{index}]: ")?,
            }
        }
        f.write_str(&self.expected)?;
        match (&self.actual, &self.similar) {
            (Some(_), _) if self.is_hidden => f.write_str(", but got a sensitive value"),
            (Some(actual), _) => write!(f, ", but got {actual}"),
            (None, Some(similar)) if !self.is_hidden => write!(f, " (is {} a typo?)", text::quoted(similar)),
            (None, _) => Ok(()),
        }
    }
}

impl TypeError {
    /// Returns the location of the element within the expression at `site`.
    pub fn site_in(&self, expression: &Expression, site: Site) -> Site {
        let mut expression = expression;
        let mut site = site;
        for step in self.path.iter().rev() {
            let Some(part) = part_of(expression, step) else { break };
            site = site_of(site.file, part, site);
            expression = part;
        }
        site
    }

    /// Returns the location of the element within the JSON at `site`. `file` is the text of the file.
    pub fn site_in_json(&self, file: &str, mut site: Site) -> Site {
        for step in self.path.iter().rev() {
            let Some(part) = file.get(site.start..site.end).and_then(|value| json::range_of(value, step)) else {
                break;
            };
            site = Site { file: site.file, start: site.start + part.start, end: site.start + part.end };
        }
        site
    }
}

fn part_of<'e>(expression: &'e Expression, step: &Step) -> Option<&'e Expression> {
    match (expression, step) {
        (Expression::Parenthesis(inner), _) => part_of(inner.inner(), step),
        (Expression::Array(items), Step::Index(index)) => items.get(*index),
        (Expression::Object(items), Step::Key(wanted)) => {
            let named = items.iter().filter(|(key, _)| name_of(key) == Some(wanted));
            // For a duplicate key, the last one wins.
            named.last().map(|(_, value)| value.expr())
        }
        _ => None,
    }
}

/// Returns an object key if it is a literal.
pub fn name_of(key: &hcl_edit::expr::ObjectKey) -> Option<&str> {
    key.as_ident().map(Ident::as_str).or_else(|| key.as_expr().and_then(Expression::as_str))
}
