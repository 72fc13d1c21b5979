//! Decides which values from a host may be stored or shown. Any value may be a secret, whatever its name, so only those that
//! are [known to be harmless](harmless) are kept. The others become digests, by which a change can still be found.

mod harmless;
mod scanner;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::erased::CollectMap as _;
use crate::units::{HIDDEN, Sha256, is_secret, without_secrets};

const DIGEST_PREFIX: &str = "(sha256:";

fn digest(value: &str) -> String {
    format!("{DIGEST_PREFIX}{})", &Sha256::of(value.as_bytes()).to_string()[..8])
}

/// Whether the text lacks a value that the host has.
pub(crate) fn is_redacted(text: &str) -> bool {
    text.contains(HIDDEN) || text.contains(DIGEST_PREFIX)
}

/// Returns the values in a host's file that are not known to be harmless.
pub(crate) fn unknown_values(text: &str) -> impl Iterator<Item = &str> {
    scanner::unknown_values(text).into_iter().map(|value| &text[value])
}

/// Replaces each unknown value in a host's file by its digest. The lines stay where they are.
pub(crate) fn redact(text: &str) -> String {
    redact_only(text, |_| true)
}

/// Like [`redact`], for those unknown values that `is_chosen` selects.
pub(crate) fn redact_only(text: &str, is_chosen: impl Fn(&str) -> bool) -> String {
    let mut redacted = String::with_capacity(text.len());
    let mut copied = 0;
    for value in scanner::unknown_values(text).into_iter().filter(|value| is_chosen(&text[value.clone()])) {
        redacted.push_str(&text[copied..value.start]);
        redacted.push_str(&digest(&text[value.clone()]));
        copied = value.end;
    }
    redacted + &text[copied..]
}

/// Returns the value of a member's option as it may be stored. etcd ignores a variable that it does not know, so people and
/// images use `ETCD_…` for anything.
pub(crate) fn redact_option(name: &str, value: &str) -> String {
    let variable = format!("ETCD_{}", name.to_ascii_uppercase().replace('-', "_"));
    if is_secret(name) {
        HIDDEN.to_owned()
    } else if harmless::is_variable(&variable) {
        without_secrets(value).into_owned()
    } else if value.starts_with("--") {
        redact(value)
    } else if harmless::is_value(value) || is_redacted(value) {
        value.to_owned()
    } else {
        digest(value)
    }
}

/// The unknown values of one file, by their digests.
pub(crate) struct RedactedValues<'a>(BTreeMap<String, &'a str>);

impl<'a> RedactedValues<'a> {
    pub fn of(text: &'a str) -> Self {
        Self(unknown_values(text).map(|value| (digest(value), value)).collect_map())
    }

    pub fn contains(&self, value: &str) -> bool {
        self.0.contains_key(&digest(value))
    }

    /// Puts these values in the place of their digests.
    pub fn reveal(&self, line: &str) -> String {
        self.0.iter().fold(line.to_owned(), |line, (digest, value)| line.replace(digest, value))
    }
}

/// A host's file, to be stored whole for use on another host.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum StorableText {
    /// It lacks at most comments.
    Complete(String),
    /// It lacks variables or directives, but still starts etcd with the same options.
    Partial(String),
    /// An unknown value is in a line that the file cannot do without.
    Unusable,
}

impl StorableText {
    /// Drops the lines that have unknown values. A value that is part of `public` is no secret: a file may name the member or
    /// its address in any way.
    pub fn of(text: &str, public: &[&str]) -> Self {
        let is_unknown = |value: &str| !public.iter().any(|public| public.contains(value));
        let redacted = redact_only(text, is_unknown);
        let mut kept = Vec::new();
        let mut is_complete = true;
        let mut is_continued = false;
        for (line, redacted) in text.split('\n').zip(redacted.split('\n')) {
            let is_alone = !is_continued && !line.trim_end().ends_with('\\');
            is_continued = line.trim_end().ends_with('\\');
            if line == redacted {
                kept.push(line);
            } else if line.trim_start().starts_with(['#', ';']) {
                // A comment is dropped.
            } else if is_alone && is_optional(line) {
                is_complete = false;
            } else {
                return Self::Unusable;
            }
        }
        if is_complete { Self::Complete(kept.join("\n")) } else { Self::Partial(kept.join("\n")) }
    }
}

/// Whether the line is a whole assignment of a variable or a directive, which sets none of etcd's options.
fn is_optional(line: &str) -> bool {
    let Some((name, value)) = line.trim_start().split_once('=') else { return false };
    let is_name = name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
    let sets_option = |word: &str| word.split_once('=').is_some_and(|(name, _)| harmless::is_variable(name));
    let has_options = harmless::is_variable(name) || value.split([' ', '"', '\'']).any(sets_option);
    let starts_etcd = matches!(name, "ExecStart" | "Exec") || value.trim_start_matches(['"', '\'']).starts_with("--");
    is_name && !has_options && !starts_etcd && line.matches('"').count().is_multiple_of(2)
}
