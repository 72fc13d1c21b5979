//! One block or file body, read attribute by attribute: what it may hold is declared once, unknown names are reported
//! with the nearest known one, and every reader reports at the expression it read.

use std::collections::BTreeMap;
use std::str::FromStr;

use hcl_edit::Span as _;
use hcl_edit::expr::Expression;
use hcl_edit::structure::{Block, Body, Structure};

use super::diagnostic::Failed;
use super::eval::{Cx, site_of};
use super::mismatch::name_of;
use super::names::{instead, meant, nearest};
use super::rule::SpecRule;
use super::source::{FileId, Site};
use super::text;
use super::value::Value;

/// A value and where it stands.
#[derive(Debug, Clone)]
pub struct Placed<T> {
    pub value: T,
    pub site: Site,
}

/// A block under reading.
#[derive(Clone, Copy)]
pub struct Section<'a> {
    pub file: FileId,
    body: &'a Body,
    /// What it may hold: what has nearly such a name is reported, and read as that.
    known: &'static Known,
    /// What it is called in messages: `member block`.
    what: &'a str,
    /// The block's own name, where something missing is reported.
    pub site: Site,
}

/// What a section may hold.
pub struct Known {
    pub attributes: &'static [&'static str],
    pub blocks: &'static [&'static str],
}

/// Whether a text is needed that must not be shown.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Secrecy {
    Refused,
    Allowed,
}

/// Before it is known what a block may hold.
const NOTHING: &Known = &Known { attributes: &[], blocks: &[] };

impl<'a> Section<'a> {
    pub fn of_block(file: FileId, block: &'a Block, what: &'a str, cx: &Cx) -> Self {
        let otherwise = cx.sources.whole(file);
        let ident = site_of(file, &block.ident, otherwise);
        let end = block.labels.last().and_then(hcl_edit::Span::span).map_or(ident.end, |span| span.end);
        Self { file, body: &block.body, known: NOTHING, what, site: Site { end, ..ident } }
    }

    /// Tells what it may hold.
    #[must_use]
    pub fn knowing(self, known: &'static Known) -> Self {
        Self { known, ..self }
    }

    /// Both.
    #[must_use]
    pub fn expecting(self, known: &'static Known, cx: &mut Cx) -> Self {
        let own = self.knowing(known);
        own.expect(cx);
        own
    }

    /// Reports everything in it that is not known.
    pub fn expect(&self, cx: &mut Cx) {
        let known = self.known;
        for structure in self.body {
            match structure {
                Structure::Attribute(attribute) => {
                    let name = attribute.key.as_str();
                    if !known.attributes.contains(&name) {
                        let site = site_of(self.file, &attribute.key, self.site);
                        // Its value may be wrong as well. Of one that is read as another that is found there.
                        if meant(name, known.attributes).is_none() {
                            let _ = cx.eval(self.file, &attribute.value);
                        }
                        let hint = instead(name, known, self.what, cx);
                        cx.reports.error(
                            SpecRule::UnknownSetting,
                            site,
                            "Unknown attribute",
                            format!("{} is not known here. {hint}", text::quoted(name)),
                        );
                    }
                }
                Structure::Block(block) => {
                    let name = block.ident.as_str();
                    if !known.blocks.contains(&name) {
                        let site = site_of(self.file, &block.ident, self.site);
                        let hint = if known.attributes.contains(&name) {
                            format!("{name} is an attribute: write {name} = …")
                        } else {
                            nearest(name, "a block", known.blocks, self.what)
                        };
                        cx.reports.error(
                            SpecRule::UnknownSetting,
                            site,
                            "Unknown block",
                            format!("{} is not known here. {hint}", text::quoted(name)),
                        );
                    }
                }
            }
        }
    }

    /// The label that is the name of what the block declares. Of several, as in Terraform, the last one is taken for it.
    pub fn name_label(&self, block: &'a Block, what: &str, example: &str, cx: &mut Cx) -> Option<&'a str> {
        let (summary, detail) = match block.labels.len() {
            1 => return block.labels.first().map(hcl_edit::structure::BlockLabel::as_str),
            0 => (format!("{what} without a name"), format!("Write {example}.")),
            count => {
                (format!("{what} with {count} labels"), format!("A {} has one, its name: write {example}.", self.what))
            }
        };
        cx.reports.error(SpecRule::Label, self.site, summary, detail);
        block.labels.last().map(hcl_edit::structure::BlockLabel::as_str)
    }

    pub fn blocks(&self, name: &str) -> Vec<&'a Block> {
        let is_meant =
            |block: &&Block| block.has_ident(name) || meant(block.ident.as_str(), self.known.blocks) == Some(name);
        self.body.blocks().filter(is_meant).collect()
    }

    /// The only block of a name; a second one is reported.
    pub fn block(&self, name: &str, cx: &mut Cx) -> Option<&'a Block> {
        let blocks = self.blocks(name);
        for double in blocks.iter().skip(1) {
            let site = site_of(self.file, &double.ident, self.site);
            let detail = format!("A {} has one {name} block. Put both together.", self.what);
            cx.reports.error(SpecRule::Duplicate, site, "Block given twice", detail);
        }
        blocks.first().copied()
    }

    pub fn has(&self, name: &str) -> bool {
        self.expression(name).is_some()
    }

    pub fn expression(&self, name: &str) -> Option<&'a Expression> {
        let misspelt = || {
            self.body.attributes().find(|attribute| meant(attribute.key.as_str(), self.known.attributes) == Some(name))
        };
        self.body.get_attribute(name).or_else(misspelt).map(|attribute| &attribute.value)
    }

    pub fn site_of_attribute(&self, name: &str) -> Site {
        self.expression(name).map_or(self.site, |expression| site_of(self.file, expression, self.site))
    }

    /// The value of an attribute; null counts as not given.
    pub fn value(&self, name: &str, cx: &mut Cx) -> Option<Placed<Value>> {
        let expression = self.expression(name)?;
        let site = site_of(self.file, expression, self.site);
        let value = cx.eval(self.file, expression).ok()?;
        (value != Value::Null).then_some(Placed { value, site })
    }

    /// Says that an attribute must be given, unless it is.
    pub fn require(&self, name: &str, example: &str, cx: &mut Cx) {
        let Some(expression) = self.expression(name) else {
            let detail = format!("A {} needs {name}, such as: {example}", self.what);
            cx.reports.missing(SpecRule::Missing, self.site, &[name], ("Missing attribute", detail));
            return;
        };
        if cx.eval(self.file, expression) == Ok(Value::Null) {
            let detail = format!("{name} is null. A {} needs it, such as: {example}", self.what);
            cx.reports.error(SpecRule::Missing, self.site_of_attribute(name), "Missing value", detail);
        }
    }

    pub fn text(&self, name: &str, cx: &mut Cx) -> Option<Placed<String>> {
        self.text_with(name, Secrecy::Refused, cx)
    }

    /// A text for people: of several lines, if they like.
    pub fn prose(&self, name: &str, cx: &mut Cx) -> Option<Placed<String>> {
        let Placed { value, site } = self.plain_value(name, cx)?;
        let Some(text) = text_of(&value) else {
            wrong_type(site, name, "a string", &value, cx);
            return None;
        };
        check_prose(site, name, &text, cx).ok().map(|value| Placed { value, site })
    }

    /// A text that may be secret: what reads it never shows or stores it.
    pub fn secret_text(&self, name: &str, cx: &mut Cx) -> Option<Placed<String>> {
        self.text_with(name, Secrecy::Allowed, cx)
    }

    fn text_with(&self, name: &str, secrecy: Secrecy, cx: &mut Cx) -> Option<Placed<String>> {
        let Placed { value, site } = self.value(name, cx)?;
        if value.holds_secret() {
            value.collect_texts(&mut cx.secrets);
            if secrecy == Secrecy::Refused {
                refuse_secret(site, name, cx);
                return None;
            }
        }
        let Some(text) = text_of(&value) else {
            wrong_type(site, name, "a string", &value, cx);
            return None;
        };
        if secrecy == Secrecy::Refused {
            check_characters(site, name, &text, cx).ok()?;
        }
        Some(Placed { value: text, site })
    }

    /// A text that is read into a type of its own; its error is the detail.
    pub fn parsed<T>(&self, name: &str, rule: SpecRule, summary: &str, cx: &mut Cx) -> Option<Placed<T>>
    where
        T: FromStr,
        T::Err: std::fmt::Display,
    {
        let Placed { value, site } = self.text(name, cx)?;
        match value.parse() {
            Ok(value) => Some(Placed { value, site }),
            Err(error) => {
                cx.reports.error(rule, site, summary, sentence(&T::Err::to_string(&error)));
                None
            }
        }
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

    /// A whole number within bounds.
    pub fn whole(&self, name: &str, range: std::ops::RangeInclusive<u64>, cx: &mut Cx) -> Option<Placed<u64>> {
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

    /// One of a few words.
    pub fn choice<T: Copy>(&self, name: &str, choices: &[(&'static str, T)], cx: &mut Cx) -> Option<T> {
        let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
        // `become = yes`.
        if let Some(Expression::Variable(_)) = self.expression(name) {
            let all = words.iter().map(|word| format!("\"{word}\"")).collect::<Vec<_>>().join(" or ");
            let detail = format!("{name} is {all}, in quotes.");
            cx.reports.error(SpecRule::Value, self.site_of_attribute(name), "Word without quotes", detail);
            return None;
        }
        let Placed { value, site } = self.text(name, cx)?;
        if let Some((_, chosen)) = choices.iter().find(|(word, _)| *word == value) {
            return Some(*chosen);
        }
        let hint = text::did_you_mean(&value, words.iter().copied()).map_or_else(
            || {
                format!(
                    "{name} is {}.",
                    words.iter().map(|word| format!("\"{word}\"")).collect::<Vec<_>>().join(" or ")
                )
            },
            |near| format!("Did you mean \"{near}\"?"),
        );
        cx.reports.error(
            SpecRule::Value,
            site,
            "Unknown value",
            format!("{} is not one of the words for {name}. {hint}", text::quoted(&value)),
        );
        None
    }

    /// A value that is shown in plans: a secret is refused.
    pub fn plain_value(&self, name: &str, cx: &mut Cx) -> Option<Placed<Value>> {
        let placed = self.value(name, cx)?;
        if placed.value.holds_secret() {
            placed.value.collect_texts(&mut cx.secrets);
            refuse_secret(placed.site, name, cx);
            return None;
        }
        Some(placed)
    }

    /// A map, with the place of each of its values where it is written out. What is wrong with one of them is told, and the others are
    /// read.
    pub fn map(&self, name: &str, cx: &mut Cx) -> Option<BTreeMap<String, Placed<Value>>> {
        let mut items: BTreeMap<String, Placed<Value>> = BTreeMap::new();
        if let Some(written) = self.written_out(name) {
            for (key, expression, site) in written {
                let value = cx.eval(self.file, expression);
                items.extend(value.ok().map(|value| (key, Placed { value, site })));
            }
        } else {
            let Placed { value, site } = self.value(name, cx)?;
            let Value::Map(given, _) = value else {
                // A whole map may be secret.
                let Placed { value, site } = self.plain_value(name, cx)?;
                wrong_type(site, name, "a map: { key = value }", &value, cx);
                return None;
            };
            items.extend(given.into_iter().map(|(key, value)| (key, Placed { value, site })));
        }
        // What is secret of it is refused where it stands.
        items.retain(|key, Placed { value, site }| {
            if value.holds_secret() {
                value.collect_texts(&mut cx.secrets);
                refuse_secret(*site, key, cx);
                return false;
            }
            true
        });
        Some(items)
    }

    /// The items of a map that stands here with plain keys: each with its key, its expression, and its place from key to value.
    fn written_out(&self, name: &str) -> Option<Vec<(String, &'a Expression, Site)>> {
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

/// Strings, and numbers and bools as HCL converts them.
fn text_of(value: &Value) -> Option<String> {
    value.to_text()
}

pub fn wrong_type(site: Site, name: &str, wanted: &str, value: &Value, cx: &mut Cx) -> Failed {
    cx.reports.error(SpecRule::Type, site, "Wrong type", format!("{name} must be {wanted}; this is {}.", value.show()))
}

fn refuse_secret(site: Site, name: &str, cx: &mut Cx) -> Failed {
    let detail = format!(
        "{name} is written into plans and journals, and secrets are kept out of those. Sensitive values may stand in a \
         client block only, as certificates, key and password."
    );
    cx.reports.error(SpecRule::Secret, site, "Sensitive value", detail)
}

/// A text for people may have several lines, as a heredoc always has; the end of the last one is none of it.
pub fn check_prose(site: Site, name: &str, text: &str, cx: &mut Cx) -> Result<String, Failed> {
    let text = text.trim_end();
    check_characters(site, name, &text.replace(['\n', '\t'], " "), cx).map(|()| text.to_owned())
}

/// No text of a spec holds characters that a terminal acts on or that deceive the reader.
pub fn check_characters(site: Site, name: &str, text: &str, cx: &mut Cx) -> Result<(), Failed> {
    if text.starts_with("-----BEGIN ") {
        let detail = format!("{name} is the path of a file, and not what is in it: write it without file(…).");
        return Err(cx.reports.error(SpecRule::Value, site, "Content in place of a path", detail));
    }
    if let Some(variable) =
        text.strip_prefix('$').and_then(|rest| rest.split('/').next()).filter(|name| is_of_shell(name))
    {
        let detail = format!(
            "{name} holds ${variable}, which only a shell fills in. Write what it stands for (in paths ~/ is the home), or declare a variable, \
             and give it a value by QUORATE_VAR_…"
        );
        return Err(cx.reports.error(SpecRule::Value, site, "Variable of a shell", detail));
    }
    let line = text.trim_end_matches(['\n', '\r']);
    if line.len() < text.len() && !line.contains(text::is_treacherous) {
        let detail = format!("{name} ends with a line break, as a file does: write chomp(file(…)).");
        return Err(cx.reports.error(SpecRule::Value, site, "Line break at the end", detail));
    }
    match text.chars().find(|c| text::is_treacherous(*c)) {
        None => Ok(()),
        Some(c) => {
            let kind = if text::is_bidi(c) {
                "changes the direction of text"
            } else if text::is_control(c) {
                "is a control character"
            } else {
                "cannot be seen"
            };
            let detail = format!("{name} holds {}, which {kind}. Take it out.", c.escape_unicode());
            Err(cx.reports.error(SpecRule::Characters, site, "Unsafe character", detail))
        }
    }
}

/// `HOME`, `USER`.
fn is_of_shell(name: &str) -> bool {
    name.len() > 1 && name.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_')
}

/// A message as a sentence of its own.
pub fn sentence(message: &str) -> String {
    let mut chars = message.chars();
    let start: String = chars.next().map(|first| first.to_uppercase().collect()).unwrap_or_default();
    let end = if message.ends_with(['.', '?', '!']) { "" } else { "." };
    format!("{start}{}{end}", chars.as_str())
}
