//! Decodes a block or file body, one attribute at a time. Each section declares its schema once. Unknown names are
//! reported with the closest known name, and errors point at the expression that caused them.

use std::collections::BTreeMap;
use std::str::FromStr;

use hcl_edit::Span as _;
use hcl_edit::expr::Expression;
use hcl_edit::structure::{Block, Body, Structure};

use super::dynamic;
use super::eval::site_of;
use super::mismatch::name_of;
use super::names::{intended_name, unknown_argument_hint, unknown_block_hint};
use crate::spec::diagnostic::{Failed, MAX_SHOWN};
use crate::spec::eval::{Cx, EvalResult};
use crate::spec::rule::SpecRule;
use crate::spec::source::{FileId, Site};
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::escape::Hidden;

/// How many unknown names of a block are treated as the known name that they resemble.
const MAX_GUESSES: usize = 50;

/// A value with its source location.
#[derive(Debug, Clone)]
pub struct Placed<T> {
    pub value: T,
    pub site: Site,
}

/// A block that is being decoded.
#[derive(Clone, Copy)]
pub struct Section<'a> {
    pub file: FileId,
    body: &'a Body,
    /// The names it accepts. A misspelled name is reported and then treated as the intended one.
    known: &'static Schema,
    /// Its name in messages, such as `member block`.
    what: &'a str,
    /// The block's header, where missing items are reported.
    pub site: Site,
    allows_dynamic_blocks: bool,
}

/// The attributes and blocks that a section accepts.
pub struct Schema {
    pub attributes: &'static [&'static str],
    pub blocks: &'static [&'static str],
}

/// Whether a string may be sensitive.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Secrecy {
    Refused,
    Allowed,
}

/// The schema of a section until its real one is set.
const EMPTY_SCHEMA: &Schema = &Schema { attributes: &[], blocks: &[] };

impl<'a> Section<'a> {
    pub fn from_block(file: FileId, block: &'a Block, what: &'a str, cx: &Cx) -> Self {
        let fallback = cx.sources.whole(file);
        let ident = site_of(file, &block.ident, fallback);
        let end = block.labels.last().and_then(hcl_edit::Span::span).map_or(ident.end, |span| span.end);
        let site = cx.origins.generated_at(&block.body).unwrap_or(Site { end, ..ident });
        Self { file, body: &block.body, known: EMPTY_SCHEMA, what, site, allows_dynamic_blocks: true }
    }

    pub fn body(&self) -> &'a Body {
        self.body
    }

    #[must_use]
    pub fn with_body(self, body: &'a Body) -> Self {
        Self { body, ..self }
    }

    /// Makes [`Self::expect`] report `dynamic` blocks, in a section where nothing expands them.
    #[must_use]
    pub fn without_dynamic_blocks(self) -> Self {
        Self { allows_dynamic_blocks: false, ..self }
    }

    /// Sets the section's schema.
    #[must_use]
    pub fn with_schema(self, known: &'static Schema) -> Self {
        Self { known, ..self }
    }

    /// Sets the section's schema and reports everything that does not match it.
    #[must_use]
    pub fn checked_against(self, known: &'static Schema, cx: &mut Cx) -> Self {
        let section = self.with_schema(known);
        section.expect(cx);
        section
    }

    /// Reports all unsupported attributes and blocks.
    pub fn expect(&self, cx: &mut Cx) {
        let known = self.known;
        let before = cx.reports.count();
        for structure in self.body {
            // A hint is slow to find, and an error beyond the first ones is only counted.
            let is_shown = cx.reports.count() - before < MAX_SHOWN;
            match structure {
                Structure::Attribute(attribute) => {
                    let name = attribute.key.as_str();
                    if !known.attributes.contains(&name) {
                        let site = site_of(self.file, &attribute.key, self.site);
                        // Its value may have errors too. A misspelled attribute is evaluated later, under its intended
                        // name.
                        if is_shown && intended_name(name, known.attributes).is_none() {
                            let _ = self.eval(&attribute.value, cx);
                        }
                        let hint =
                            if is_shown { unknown_argument_hint(name, known, self.what, cx) } else { String::new() };
                        cx.reports.error(
                            SpecRule::UnknownSetting,
                            site,
                            "Unsupported argument",
                            format!("An argument named {} is not expected here. {hint}", text::quoted(name)),
                        );
                    }
                }
                Structure::Block(block) => self.expect_block(block, is_shown, cx),
            }
        }
    }

    fn expect_block(&self, block: &Block, is_shown: bool, cx: &mut Cx) {
        let keyword_site = site_of(self.file, &block.ident, self.site);
        let (name, site) = match block.labels.as_slice() {
            // Its type is checked once, at the `dynamic` block.
            _ if cx.origins.generated_at(&block.body).is_some() => return,
            _ if !block.has_ident(dynamic::KEYWORD) => (block.ident.as_str(), keyword_site),
            _ if !self.allows_dynamic_blocks => {
                let detail = format!("A {} cannot contain a dynamic block. {}", self.what, dynamic::WHERE_ALLOWED);
                cx.reports.error(SpecRule::UnknownSetting, keyword_site, "Unsupported block type", detail);
                return;
            }
            [block_type] => (block_type.as_str(), site_of(self.file, block_type, keyword_site)),
            // The expansion reports the wrong number of labels.
            _ => return,
        };
        if !self.known.blocks.contains(&name) {
            let hint = if is_shown { unknown_block_hint(name, self.known, self.what) } else { String::new() };
            let detail = format!("Blocks of type {} are not expected here. {hint}", text::quoted(name));
            cx.reports.error(SpecRule::UnknownSetting, site, "Unsupported block type", detail);
        }
    }

    /// Returns the block's name label. If there are several labels, the last is the name, as in Terraform.
    pub fn name_label(&self, block: &'a Block, what: &str, example: &str, cx: &mut Cx) -> Option<&'a str> {
        let (summary, detail) = match block.labels.len() {
            1 => return block.labels.first().map(hcl_edit::structure::BlockLabel::as_str),
            0 => (format!("{what} name is missing"), format!("Write {example}.")),
            count => (
                format!("{what} has {count} labels"),
                format!("A {} takes only one label, its name. Write {example}.", self.what),
            ),
        };
        cx.reports.error(SpecRule::Label, self.site, summary, detail);
        block.labels.last().map(hcl_edit::structure::BlockLabel::as_str)
    }

    /// Returns the label of a block that expressions refer to by name, unless it is invalid or already in `taken`.
    pub fn unique_name(
        &self,
        block: &'a Block,
        kind: &str,
        taken: &mut BTreeMap<&'a str, Site>,
        cx: &mut Cx,
    ) -> Option<&'a str> {
        let what = sentence(kind);
        let name = self.name_label(block, what.trim_end_matches('.'), &format!("{kind} \"name\" {{ … }}"), cx)?;
        let shown = text::quoted(name);
        if hcl_edit::Ident::try_new(name).is_err() || name.contains(text::is_unsafe_char) {
            let detail = format!(
                "{shown} is not a valid name. A name must start with a letter and may contain only letters, digits, _ \
                 and -."
            );
            cx.reports.error(SpecRule::Name, self.site, format!("Invalid {kind} name"), detail);
            return None;
        }
        if let Some(first) = taken.get(name) {
            let detail =
                format!("The {kind} {shown} was already declared on {}.", cx.sources.describe_line(self.file, *first));
            cx.reports.error(SpecRule::Duplicate, self.site, format!("Duplicate {kind}"), detail);
            return None;
        }
        taken.insert(name, self.site);
        Some(name)
    }

    pub fn blocks(&self, name: &str) -> Vec<&'a Block> {
        let mut blocks = Vec::new();
        let mut guesses = 0;
        for block in self.body.blocks() {
            let written = block.ident.as_str();
            if written == name {
                blocks.push(block);
            } else if guesses < MAX_GUESSES && written != dynamic::KEYWORD && !self.known.blocks.contains(&written) {
                guesses += 1;
                blocks.extend((intended_name(written, self.known.blocks) == Some(name)).then_some(block));
            }
        }
        blocks
    }

    /// Returns the single block called `name`, and reports any duplicates.
    pub fn block(&self, name: &str, cx: &mut Cx) -> Option<&'a Block> {
        let blocks = self.blocks(name);
        if blocks.len() > 1 {
            self.report_duplicates(name, &blocks, cx);
        }
        blocks.first().copied()
    }

    fn report_duplicates(&self, name: &str, blocks: &[&Block], cx: &mut Cx) {
        let rule = format!("A {} can have only one {name} block", self.what);
        let written_at = |block: &Block| site_of(self.file, &block.ident, self.site);
        let origins: Vec<(Site, bool)> = blocks
            .iter()
            .map(|block| match cx.origins.generated_at(&block.body) {
                Some(site) => (site, true),
                None => (written_at(block), false),
            })
            .collect();
        let (first_site, is_first_generated) = origins[0];
        // The blocks of one `dynamic` block are adjacent, and share its location.
        for group in origins.chunk_by(|a, b| a == b) {
            let (site, is_generated) = group[0];
            let detail = if group.len() > 1 {
                format!("{rule}, but this generates {}. Give for_each at most one element.", group.len())
            } else if site == first_site {
                continue;
            } else if is_generated || is_first_generated {
                let line = cx.sources.describe_line(self.file, first_site);
                format!("{rule}, and there is one on {line}. Merge them, or use for_each to generate only one.")
            } else {
                format!("{rule}. Merge them.")
            };
            cx.reports.error(SpecRule::Duplicate, site, "Duplicate block", detail);
        }
    }

    pub fn has(&self, name: &str) -> bool {
        self.expression(name).is_some()
    }

    pub fn expression(&self, name: &str) -> Option<&'a Expression> {
        let misspelled = || {
            self.body
                .attributes()
                .filter(|attribute| !self.known.attributes.contains(&attribute.key.as_str()))
                .take(MAX_GUESSES)
                .find(|attribute| intended_name(attribute.key.as_str(), self.known.attributes) == Some(name))
        };
        self.body.get_attribute(name).or_else(misspelled).map(|attribute| &attribute.value)
    }

    pub fn site_of_attribute(&self, name: &str) -> Site {
        self.expression(name).map_or(self.site, |expression| site_of(self.file, expression, self.site))
    }

    /// Evaluates one of the section's expressions, with the iterators of the enclosing `dynamic` blocks in scope.
    pub fn eval(&self, expression: &Expression, cx: &mut Cx) -> EvalResult {
        match cx.origins.of(self.body).map(|origin| origin.iterators.clone()) {
            Some(iterators) => cx.with_iterators(&iterators, |cx| cx.eval(self.file, expression)),
            None => cx.eval(self.file, expression),
        }
    }

    /// Returns whether an attribute is unset or null.
    pub fn is_null(&self, name: &str, cx: &mut Cx) -> bool {
        self.expression(name).is_none_or(|expression| self.eval(expression, cx) == Ok(Value::Null))
    }

    /// Evaluates an attribute. Null is treated as unset.
    pub fn value(&self, name: &str, cx: &mut Cx) -> Option<Placed<Value>> {
        let expression = self.expression(name)?;
        let site = site_of(self.file, expression, self.site);
        let value = self.eval(expression, cx).ok()?;
        (value != Value::Null).then_some(Placed { value, site })
    }

    /// Reports an error if a required attribute is missing or null.
    pub fn require(&self, name: &str, example: &str, cx: &mut Cx) {
        let Some(expression) = self.expression(name) else {
            let detail = format!("A {} requires the argument {name}. For example: {example}", self.what);
            cx.reports.missing(SpecRule::Missing, self.site, &[name], ("Missing required argument", detail));
            return;
        };
        if self.eval(expression, cx) == Ok(Value::Null) {
            let detail = format!("{name} is null, but a {} requires it. For example: {example}", self.what);
            cx.reports.error(SpecRule::Missing, self.site_of_attribute(name), "Required argument is null", detail);
        }
    }

    pub fn text(&self, name: &str, cx: &mut Cx) -> Option<Placed<String>> {
        self.text_with(name, Secrecy::Refused, cx)
    }

    /// Reads human-readable text, which may span several lines.
    pub fn prose(&self, name: &str, cx: &mut Cx) -> Option<Placed<String>> {
        let Placed { value, site } = self.plain_value(name, cx)?;
        let Some(text) = value.to_text() else {
            wrong_type(site, name, "a string", &value, cx);
            return None;
        };
        check_prose(site, name, &text, cx).ok().map(|value| Placed { value, site })
    }

    /// Reads a string that may be sensitive. The caller must never show or store it.
    pub fn secret_text(&self, name: &str, cx: &mut Cx) -> Option<Placed<String>> {
        self.text_with(name, Secrecy::Allowed, cx)
    }

    fn text_with(&self, name: &str, secrecy: Secrecy, cx: &mut Cx) -> Option<Placed<String>> {
        let Placed { value, site } = self.value(name, cx)?;
        if value.contains_secret() {
            value.collect_texts(&mut cx.secrets);
            if secrecy == Secrecy::Refused {
                reject_secret(site, name, cx);
                return None;
            }
        }
        let Some(text) = value.to_text() else {
            wrong_type(site, name, "a string", &value, cx);
            return None;
        };
        if secrecy == Secrecy::Refused {
            check_characters(site, name, &text, cx).ok()?;
        }
        Some(Placed { value: text, site })
    }

    /// Reads a string and parses it as `T`. The parse error becomes the diagnostic's detail.
    pub fn parsed<T>(&self, name: &str, rule: SpecRule, summary: &str, cx: &mut Cx) -> Option<Placed<T>>
    where
        T: FromStr,
        T::Err: std::fmt::Display,
    {
        let Placed { value, site } = self.text(name, cx)?;
        let invalid = |error: T::Err| cx.reports.error(rule, site, summary, sentence(&error.to_string()));
        Some(Placed { value: value.parse().map_err(invalid).ok()?, site })
    }

    pub fn flag(&self, name: &str, cx: &mut Cx) -> Option<Placed<bool>> {
        let Placed { value, site } = self.plain_value(name, cx)?;
        match value.to_bool() {
            Some(value) => Some(Placed { value, site }),
            None => {
                wrong_type(site, name, "true or false", &value, cx);
                None
            }
        }
    }

    /// Reads a whole number within `range`.
    pub fn whole_number(&self, name: &str, range: std::ops::RangeInclusive<u64>, cx: &mut Cx) -> Option<Placed<u64>> {
        let Placed { value, site } = self.plain_value(name, cx)?;
        let number = value.to_number().and_then(|number| number.to_integer::<u64>());
        match number.filter(|number| range.contains(number)) {
            Some(value) => Some(Placed { value, site }),
            None => {
                let wanted = format!("a whole number from {} to {}", range.start(), range.end());
                wrong_type(site, name, &wanted, &value, cx);
                None
            }
        }
    }

    /// Reads one of a fixed set of keywords.
    pub fn choice<T: Copy>(&self, name: &str, choices: &[(&'static str, T)], cx: &mut Cx) -> Option<T> {
        let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
        Some(choices[self.position_of_choice(name, &words, cx)?].1)
    }

    fn position_of_choice(&self, name: &str, words: &[&str], cx: &mut Cx) -> Option<usize> {
        let all = || words.iter().map(|word| format!("\"{word}\"")).collect::<Vec<_>>().join(" or ");
        // An unquoted keyword, such as `become = yes`.
        if let Some(Expression::Variable(_)) = self.expression(name) {
            let detail = format!("{name} must be {}, in quotes.", all());
            cx.reports.error(SpecRule::Value, self.site_of_attribute(name), "Unquoted keyword", detail);
            return None;
        }
        let Placed { value, site } = self.text(name, cx)?;
        if let Some(position) = words.iter().position(|word| *word == value) {
            return Some(position);
        }
        let hint = text::did_you_mean(&value, words.iter().copied())
            .map_or_else(|| format!("{name} must be {}.", all()), |near| format!("Did you mean \"{near}\"?"));
        cx.reports.error(
            SpecRule::Value,
            site,
            "Unsupported value",
            format!("{} is not a valid value for {name}. {hint}", text::quoted(&value)),
        );
        None
    }

    /// Reads a value that appears in plans, and rejects it if it is sensitive.
    pub fn plain_value(&self, name: &str, cx: &mut Cx) -> Option<Placed<Value>> {
        let placed = self.value(name, cx)?;
        if placed.value.contains_secret() {
            placed.value.collect_texts(&mut cx.secrets);
            reject_secret(placed.site, name, cx);
            return None;
        }
        Some(placed)
    }

    /// Reads a map, with the location of each value if the map is a literal. Invalid entries are reported and skipped.
    pub fn map(&self, name: &str, cx: &mut Cx) -> Option<BTreeMap<String, Placed<Value>>> {
        let mut items: BTreeMap<String, Placed<Value>> = BTreeMap::new();
        if let Some(written) = self.literal_entries(name) {
            for (key, expression, site) in written {
                let value = self.eval(expression, cx);
                items.extend(value.ok().map(|value| (key, Placed { value, site })));
            }
        } else {
            let Placed { value, site } = self.value(name, cx)?;
            let Value::Map(given, _) = value else {
                // The entire map may be sensitive.
                let Placed { value, site } = self.plain_value(name, cx)?;
                wrong_type(site, name, "a map such as { key = value }", &value, cx);
                return None;
            };
            items.extend(given.into_iter().map(|(key, value)| (key, Placed { value, site })));
        }
        // Reject each sensitive entry at its own location.
        items.retain(|key, Placed { value, site }| {
            if value.contains_secret() {
                value.collect_texts(&mut cx.secrets);
                reject_secret(*site, key, cx);
                return false;
            }
            true
        });
        Some(items)
    }

    /// Returns the entries of a map literal with literal keys: the key, the expression, and the span from key to value.
    fn literal_entries(&self, name: &str) -> Option<Vec<(String, &'a Expression, Site)>> {
        let mut expression = self.expression(name)?;
        while let Expression::Parenthesis(inner) = expression {
            expression = inner.inner();
        }
        let Expression::Object(object) = expression else { return None };
        let items = object.iter().map(|(key, value)| {
            let site = Site { file: self.file, start: key.span()?.start, end: value.expr().span()?.end };
            Some((name_of(key)?.to_owned(), value.expr(), site))
        });
        items.collect()
    }
}

pub fn wrong_type(site: Site, name: &str, wanted: &str, value: &Value, cx: &mut Cx) -> Failed {
    cx.reports.error(
        SpecRule::Type,
        site,
        "Incorrect value type",
        format!("{name} must be {wanted}, but got {}.", value.describe()),
    )
}

fn reject_secret(site: Site, name: &str, cx: &mut Cx) -> Failed {
    let detail = format!(
        "{name} is written to plans and journals, which must not contain secrets. Sensitive values are allowed only \
         for passwords, keys and certificates. If it is no secret, wrap it in nonsensitive()."
    );
    cx.reports.error(SpecRule::Secret, site, "Sensitive value not allowed", detail)
}

/// Validates human-readable text, which may span several lines, and trims trailing whitespace such as a heredoc's final
/// newline.
pub fn check_prose(site: Site, name: &str, text: &str, cx: &mut Cx) -> Result<String, Failed> {
    let text = text.trim_end();
    check_characters(site, name, &text.replace(['\n', '\t'], " "), cx).map(|()| text.to_owned())
}

/// Rejects terminal control characters and deceptive characters in a string.
pub fn check_characters(site: Site, name: &str, text: &str, cx: &mut Cx) -> Result<(), Failed> {
    if text.starts_with("-----BEGIN ") {
        let detail = format!("{name} must be a file path, not the file's contents. Remove the call to file(…).");
        return Err(cx.reports.error(SpecRule::Value, site, "File contents instead of a path", detail));
    }
    if let Some(variable) =
        text.strip_prefix('$').and_then(|rest| rest.split('/').next()).filter(|name| is_shell_variable(name))
    {
        let detail = format!(
            "{name} contains ${variable}, but shell variables are not expanded. Write the value itself (in paths, ~/ \
             is the home directory), or declare a variable and set it with QUORATE_VAR_…"
        );
        return Err(cx.reports.error(SpecRule::Value, site, "Unexpanded shell variable", detail));
    }
    let line = text.trim_end_matches(['\n', '\r']);
    if line.len() < text.len() && !line.contains(text::is_unsafe_char) {
        let detail = format!("{name} ends with a newline. If it comes from a file, use chomp(file(…)).");
        return Err(cx.reports.error(SpecRule::Value, site, "Trailing newline", detail));
    }
    match text.chars().find(|c| text::is_unsafe_char(*c)) {
        None => Ok(()),
        Some(c) => {
            let kind = if Hidden::of(c) == Some(Hidden::Direction) {
                "changes the text direction"
            } else if Hidden::of(c) == Some(Hidden::Control) {
                "is a control character"
            } else {
                "is invisible"
            };
            let detail = format!("{name} contains {}, which {kind}. Remove it.", c.escape_unicode());
            Err(cx.reports.error(SpecRule::Characters, site, "Unsafe character", detail))
        }
    }
}

/// Returns whether `name` looks like a shell variable, such as `HOME` or `USER`.
fn is_shell_variable(name: &str) -> bool {
    name.len() > 1 && name.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_')
}

/// Capitalizes a message and ends it with a period.
pub fn sentence(message: &str) -> String {
    let mut chars = message.chars();
    let start: String = chars.next().map(|first| first.to_uppercase().collect()).unwrap_or_default();
    let end = if message.ends_with(['.', '?', '!']) { "" } else { "." };
    format!("{start}{}{end}", chars.as_str())
}
