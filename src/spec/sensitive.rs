//! Finds the parts of a text that may be sensitive, map keys included, so that errors do not repeat them.
//!
//! This works on tokens, because it must also work on text that does not parse.

use std::ops::Range;

use super::scan::{self, Token, TokenKind};
use crate::erased::Order as _;

/// Shorter fragments reveal nothing of a value.
const MIN_FRAGMENT: usize = 3;

/// An attribute's name and the location of its value.
struct Attribute<'t> {
    name: &'t str,
    start: usize,
    value: Range<usize>,
    /// The offset of the enclosing `variable` block.
    variable: Option<usize>,
}

/// Returns the attributes at a nesting depth: 0 in a variable file, 1 in the blocks of a spec.
fn attributes(text: &str, wanted_depth: usize) -> Vec<Attribute<'_>> {
    let tokens = scan::scan(text).tokens;
    let mut found: Vec<Attribute> = Vec::new();
    let mut depth = 0_usize;
    let mut variable = None;
    let mut is_in_value = false;
    for (index, token) in tokens.iter().enumerate() {
        let next = tokens.get(index + 1);
        match token.kind {
            TokenKind::Open(_) => depth += 1,
            TokenKind::Close(_) => depth = depth.saturating_sub(1),
            TokenKind::Ident if depth == wanted_depth && !is_in_value => {
                if let Some(equals) = next.filter(|next| matches!(next.word(text), "=" | ":")) {
                    let name = token.word(text);
                    let start = token.range.start;
                    let value = equals.range.end..text.len();
                    found.push(Attribute { name, start, value, variable });
                    is_in_value = true;
                }
            }
            TokenKind::Ident if depth == 0 && next.is_some_and(is_label) => {
                variable = (token.word(text) == "variable").then_some(token.range.start);
            }
            _ => {}
        }
        let ends_value = depth < wanted_depth || (depth == wanted_depth && token.kind == TokenKind::Newline);
        if is_in_value && ends_value {
            is_in_value = false;
            if let Some(last) = found.last_mut() {
                last.value.end = token.range.start;
            }
        }
    }
    found
}

fn is_label(token: &Token) -> bool {
    matches!(token.kind, TokenKind::Quoted | TokenKind::Ident)
}

/// Returns the ranges of the defaults of sensitive variables in a spec.
pub fn sensitive_defaults(text: &str) -> Vec<Range<usize>> {
    let all = attributes(text, 1);
    let variable_blocks = all.chunk_by(|a, b| a.variable == b.variable).filter(|block| block[0].variable.is_some());
    let defaults = variable_blocks.filter_map(|block| {
        let value = |name: &str| block.iter().find(|attribute| attribute.name == name).map(|found| found.value.clone());
        let default = value("default")?;
        // An unclosed default swallows the lines after it.
        let is_sensitive = value("sensitive").map_or_else(
            || text[default.clone()].contains("sensitive"),
            |flag| !text[flag].trim_start().starts_with("false"),
        );
        is_sensitive.then_some(default)
    });
    defaults.collect()
}

/// Returns the text of a variable file without the variable names.
pub fn values_of(text: &str) -> String {
    let mut values = String::new();
    let mut at = 0;
    for attribute in attributes(text, 0) {
        values.push_str(&text[at..attribute.start]);
        at = attribute.value.start;
    }
    values + &text[at..]
}

/// Redacts the values in a variable file from a message about that file.
pub fn without_values(message: &str, text: &str) -> String {
    without_fragments(message, &values_of(text))
}

/// Redacts the words of a sensitive text from a message.
pub fn without_fragments(message: &str, sensitive: &str) -> String {
    let is_revealing = |fragment: &&str| fragment.chars().count() >= MIN_FRAGMENT;
    let words = sensitive.split(|c: char| c.is_whitespace() || "\"'`()[]{},".contains(c));
    let words = words.flat_map(|word| std::iter::once(word).chain(word.split(|c: char| !c.is_alphanumeric())));
    // A syntax error quotes from where the parser stopped, which can be inside a word.
    let quoted = message.split('"').map(|quote| quote.trim_end_matches('…')).filter(|quote| sensitive.contains(quote));
    let mut fragments: Vec<&str> = words.chain(quoted).filter(is_revealing).collect();
    fragments.order_by_key(|fragment| std::cmp::Reverse(fragment.len()));
    fragments.dedup();
    fragments.into_iter().fold(message.to_owned(), |message, fragment| message.replace(fragment, "…"))
}
