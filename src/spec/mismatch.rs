//! What is wrong with the value of a variable: each part that is not of the type asked for, with the way to it, and
//! where that part stands in the text it was written in.

use std::fmt;

use hcl_edit::Ident;
use hcl_edit::expr::Expression;

use super::eval::site_of;
use super::json;
use super::source::Site;
use super::text;

/// Of the parts of one value that are wrong, so many are told.
const MOST_TOLD: usize = 20;

/// One step from a value into it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Key(String),
    Index(usize),
}

/// One part that is wrong.
#[derive(Debug, Default)]
pub struct Wrong {
    /// From the innermost value outwards.
    way: Vec<Step>,
    /// The positions in `way` of keys that come from the value, not from its type.
    map_keys: Vec<usize>,
    /// The value is sensitive, so the message shows no part of it.
    is_hidden: bool,
    needed: String,
    /// A key of the value that resembles the missing attribute.
    similar: Option<String>,
    /// What is there instead; `None` where nothing is.
    seen: Option<String>,
    /// The attribute that is not there.
    missing: Option<String>,
}

/// One of them, as it is told.
pub struct Told {
    pub site: Site,
    pub text: String,
    /// The attribute that is not there, if that is wrong.
    pub missing: Option<String>,
}

/// All parts of a value that are wrong; at least one.
#[derive(Debug)]
pub struct Mismatch(Vec<Wrong>);

impl Mismatch {
    /// The value itself is wrong.
    pub fn here(needed: String, seen: String) -> Self {
        Self(vec![Wrong { needed, seen: Some(seen), ..Wrong::default() }])
    }

    /// An attribute of it is missing.
    pub fn missing(name: &str, similar: Option<&str>) -> Self {
        let needed = format!("the attribute {} is missing", text::quoted(name));
        let (missing, similar) = (Some(name.to_owned()), similar.map(str::to_owned));
        Self(vec![Wrong { needed, missing, similar, ..Wrong::default() }])
    }

    /// The same, seen from the map that has the value under this key.
    #[must_use]
    pub fn inside_map(mut self, key: &str) -> Self {
        for wrong in &mut self.0 {
            wrong.map_keys.push(wrong.way.len());
        }
        self.inside(&Step::Key(key.to_owned()))
    }

    /// The same, seen from the value around it.
    #[must_use]
    pub fn inside(mut self, step: &Step) -> Self {
        for wrong in &mut self.0 {
            wrong.way.push(step.clone());
        }
        self
    }

    /// The same, without what the value is.
    #[must_use]
    pub fn hidden(mut self) -> Self {
        for wrong in &mut self.0 {
            wrong.is_hidden = true;
        }
        self
    }

    /// All parts, or what is wrong with each that is not right.
    pub fn all<T>(parts: impl Iterator<Item = Result<T, Self>>) -> Result<Vec<T>, Self> {
        let (mut right, mut wrong) = (Vec::new(), Vec::new());
        for part in parts {
            match part {
                Ok(value) => right.push(value),
                Err(mismatch) => wrong.extend(mismatch.0),
            }
        }
        if wrong.is_empty() { Ok(right) } else { Err(Self(wrong)) }
    }

    /// What is told, each part with its place, and how many more there are.
    pub fn told(&self, site_of: impl Fn(&Wrong) -> Site) -> (Vec<Told>, usize) {
        let tell =
            |wrong: &Wrong| Told { site: site_of(wrong), text: wrong.to_string(), missing: wrong.missing.clone() };
        let told = self.0.iter().take(MOST_TOLD).map(tell);
        (told.collect(), self.0.len().saturating_sub(MOST_TOLD))
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, wrong) in self.0.iter().take(MOST_TOLD).enumerate() {
            write!(f, "{}{wrong}", if index == 0 { "" } else { "; " })?;
        }
        match self.0.len().saturating_sub(MOST_TOLD) {
            0 => Ok(()),
            more => write!(f, "; {more} more"),
        }
    }
}

impl fmt::Display for Wrong {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, step) in self.way.iter().enumerate().rev() {
            match step {
                Step::Key(_) if self.is_hidden && self.map_keys.contains(&position) => {
                    f.write_str("at a sensitive key: ")?
                }
                Step::Key(key) => write!(f, "at {}: ", text::quoted(key))?,
                Step::Index(index) => write!(f, "at [{index}]: ")?,
            }
        }
        f.write_str(&self.needed)?;
        match (&self.seen, &self.similar) {
            (Some(_), _) if self.is_hidden => f.write_str(", and this is a sensitive value"),
            (Some(seen), _) => write!(f, ", and this is {seen}"),
            (None, Some(similar)) if !self.is_hidden => write!(f, " (is it {}?)", text::quoted(similar)),
            (None, _) => Ok(()),
        }
    }
}

impl Wrong {
    /// Where it stands in an expression at `site`.
    pub fn site_in(&self, expression: &Expression, site: Site) -> Site {
        let (mut expression, mut site) = (expression, site);
        for step in self.way.iter().rev() {
            let Some(part) = part_of(expression, step) else { break };
            site = site_of(site.file, part, site);
            expression = part;
        }
        site
    }

    /// Where it stands in the JSON at `site`, of a file with this text.
    pub fn site_in_json(&self, file: &str, mut site: Site) -> Site {
        for step in self.way.iter().rev() {
            let Some(part) = file.get(site.start..site.end).and_then(|value| json::place_of(value, step)) else {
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
            // Of a key that is there twice, the last one counts.
            named.last().map(|(_, value)| value.expr())
        }
        _ => None,
    }
}

/// The key of an object where it is written out.
pub fn name_of(key: &hcl_edit::expr::ObjectKey) -> Option<&str> {
    key.as_ident().map(Ident::as_str).or_else(|| key.as_expr().and_then(Expression::as_str))
}
