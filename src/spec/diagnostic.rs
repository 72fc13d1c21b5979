//! Errors and warnings about a spec. They are collected during loading and shown together at the end.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

use super::sensitive;
use crate::erased::Order as _;
use crate::spec::rule::SpecRule;
use crate::spec::source::{Site, Sources};
use crate::spec::text;
use crate::units::{Absent, abridged};

/// Errors beyond this limit are counted but not shown.
pub const MAX_SHOWN: usize = 100;

/// A longer summary or detail loses its middle.
const MAX_MESSAGE_BYTES: usize = 2000;

/// Limits the search for intended names. Without it, the cost would be the number of errors times the number of names.
const MAX_COMPARISONS: usize = 60_000;
/// The placeholder for a secret.
pub const REDACTED: &str = "(sensitive value)";
/// Shorter secrets are not redacted from messages, because they would match too many ordinary words.
const MIN_SECRET_LEN: usize = 4;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    Error,
    Warning,
}

/// An error or warning about the spec.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}{summary}", place_prefix(.place.as_deref()))]
pub struct Diagnostic {
    pub severity: Severity,
    /// The rule name. Pass it to `quorate explain` for details.
    pub rule: SpecRule,
    /// A short description of the problem.
    pub summary: String,
    /// The cause of the problem and how to fix it.
    pub detail: String,
    pub place: Option<Box<Place>>,
}

impl Diagnostic {
    pub(super) fn internal(summary: &str, detail: impl Into<String>) -> Self {
        let summary = summary.to_owned();
        Self { severity: Severity::Error, rule: SpecRule::Internal, summary, detail: detail.into(), place: None }
    }
}

/// A location in a file. Lines and columns start at 1, and columns count characters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    pub file: String,
    pub line: usize,
    pub column: usize,
    /// The source lines, truncated to fit a screen. Empty if they may contain a secret.
    pub snippet: String,
    /// The number of characters cut from the start of the snippet.
    pub(super) window: usize,
    /// The byte range of the snippet that the diagnostic refers to.
    pub(super) label: Range<usize>,
}

impl Place {
    /// Removes the snippet but keeps the location.
    pub fn hide(&mut self) {
        self.snippet = String::new();
        self.window = 0;
        self.label = 0..0;
    }
}

fn place_prefix(place: Option<&Place>) -> String {
    place.map(|place| format!("{}:{}:{}: ", place.file, place.line, place.column)).unwrap_or_default()
}

/// All diagnostics of an invalid spec: at least one error, plus any warnings.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct Diagnostics(pub Vec<Diagnostic>);

impl fmt::Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (count, diagnostic) in self.0.iter().enumerate() {
            if count > 0 {
                f.write_str("\n")?;
            }
            write!(f, "{diagnostic}")?;
        }
        Ok(())
    }
}

/// Exposes the snippet to miette with the line and column numbers of the original file.
impl miette::SourceCode for Place {
    fn read_span<'a>(
        &'a self,
        span: &miette::SourceSpan,
        context_lines_before: usize,
        context_lines_after: usize,
    ) -> Result<Box<dyn miette::SpanContents<'a> + 'a>, miette::MietteError> {
        let inner = self.snippet.as_str().read_span(span, context_lines_before, context_lines_after)?;
        // miette counts bytes, but our columns count characters.
        let before = &self.snippet[..self.snippet.floor_char_boundary(inner.span().offset())];
        let characters = before.chars().rev().take_while(|c| *c != '\n').count();
        let column = if inner.line() == 0 && inner.column() > 0 { characters + self.window } else { characters };
        Ok(Box::new(miette::MietteSpanContents::new_named(
            self.file.clone(),
            inner.data(),
            *inner.span(),
            inner.line() + self.line - 1,
            column,
            inner.line_count(),
        )))
    }
}

impl miette::Diagnostic for Diagnostic {
    fn code<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        Some(Box::new(self.rule.name()))
    }

    fn severity(&self) -> Option<miette::Severity> {
        Some(match self.severity {
            Severity::Error => miette::Severity::Error,
            Severity::Warning => miette::Severity::Warning,
        })
    }

    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        (!self.detail.is_empty()).then(|| Box::new(&self.detail) as Box<dyn fmt::Display>)
    }

    fn source_code(&self) -> Option<&dyn miette::SourceCode> {
        let place = self.place.as_deref()?;
        (!place.snippet.is_empty()).then_some(place as &dyn miette::SourceCode)
    }

    fn labels(&self) -> Option<Box<dyn Iterator<Item = miette::LabeledSpan> + '_>> {
        let place = self.place.as_deref()?;
        let label = miette::LabeledSpan::new_with_span(None, place.label.clone());
        (!place.snippet.is_empty()).then(|| Box::new(std::iter::once(label)) as Box<dyn Iterator<Item = _>>)
    }
}

/// The diagnostics collected so far, and what is needed to suppress follow-on errors.
#[derive(Debug, Default)]
pub struct Reports {
    reports: Vec<Report>,
    /// The words in source that could not be parsed. Something that appears missing may be declared there.
    unread: BTreeSet<String>,
    /// Whether an entire file could not be read, in which case anything may be declared in it.
    incomplete: bool,
    /// How many names have been compared with misspelled ones.
    comparisons: Cell<usize>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Report {
    severity: Severity,
    rule: SpecRule,
    summary: String,
    detail: String,
    site: Option<Site>,
    /// Whether [`Reports::forget_rules_after`] must keep it.
    is_pinned: bool,
    /// What this machine lacks, if that is all that is wrong.
    absent: Option<Absent>,
}

impl Report {
    pub fn absent(&self) -> Option<&Absent> {
        self.absent.as_ref()
    }

    fn identity(&self) -> (Option<Site>, &str, &str) {
        (self.site, &self.summary, &self.detail)
    }

    fn hide(&mut self, sensitive: &str) {
        self.summary = sensitive::without_fragments(&self.summary, sensitive);
        self.detail = sensitive::without_fragments(&self.detail, sensitive);
    }
}

/// Marks a failure whose cause has already been reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Failed;

impl Reports {
    pub fn error(
        &mut self,
        rule: SpecRule,
        site: Site,
        summary: impl Into<String>,
        detail: impl Into<String>,
    ) -> Failed {
        self.push(Severity::Error, rule, Some(site), (summary.into(), detail.into()))
    }

    /// Reports an error without a source location, such as a variable from the command line or the environment.
    pub fn error_outside(&mut self, rule: SpecRule, summary: impl Into<String>, detail: impl Into<String>) -> Failed {
        self.push(Severity::Error, rule, None, (summary.into(), detail.into()))
    }

    /// Reports that something is missing, unless one of the `keywords` that would declare it occurs in source that
    /// could not be parsed.
    pub fn missing(
        &mut self,
        rule: SpecRule,
        site: Site,
        keywords: &[&str],
        (summary, detail): (impl Into<String>, impl Into<String>),
    ) -> Failed {
        if self.may_be_unread(keywords) { Failed } else { self.error(rule, site, summary, detail) }
    }

    /// Returns whether one of `keywords` may occur in source that could not be parsed.
    pub fn may_be_unread(&self, keywords: &[&str]) -> bool {
        self.incomplete || keywords.iter().any(|word| self.unread.contains(*word))
    }

    pub fn warning(
        &mut self,
        rule: SpecRule,
        site: Option<Site>,
        summary: impl Into<String>,
        detail: impl Into<String>,
    ) {
        self.push(Severity::Warning, rule, site, (summary.into(), detail.into()));
    }

    fn push(
        &mut self,
        severity: Severity,
        rule: SpecRule,
        site: Option<Site>,
        (summary, detail): (String, String),
    ) -> Failed {
        let summary = abridged(&summary, MAX_MESSAGE_BYTES);
        let detail = abridged(&detail, MAX_MESSAGE_BYTES);
        self.reports.push(Report { severity, rule, summary, detail, site, is_pinned: false, absent: None });
        Failed
    }

    /// Returns those of the spec's own names that a hint may still search. Once many hints have been made, there are none.
    pub(in crate::spec) fn names_for_hint<'n>(&self, names: impl IntoIterator<Item = &'n String>) -> Vec<&'n str> {
        let left = MAX_COMPARISONS - self.comparisons.get();
        let names: Vec<&str> = names.into_iter().take(left).map(String::as_str).collect();
        self.comparisons.set(self.comparisons.get() + names.len());
        names
    }

    /// Records a part of a file that was skipped.
    pub fn mark_unread(&mut self, text: &str) {
        let keywords = text.split(|c: char| !(c.is_alphanumeric() || "_-".contains(c))).filter(|word| !word.is_empty());
        self.unread.extend(keywords.map(str::to_owned));
    }

    pub fn mark_incomplete(&mut self) {
        self.incomplete = true;
    }

    pub fn count(&self) -> usize {
        self.reports.len()
    }

    /// Discards the reports after `count`. Used by `try()` and `can()`.
    pub fn forget_after(&mut self, count: usize) {
        self.reports.truncate(count);
    }

    /// Discards the reports after `count` that have one of these rules, unless they are pinned.
    pub fn forget_rules_after(&mut self, count: usize, rules: &[SpecRule]) {
        let later = self.take_after(count);
        self.reports.extend(later.into_iter().filter(|report| report.is_pinned || !rules.contains(&report.rule)));
    }

    /// Notes the cause of the reports after `count`.
    pub fn mark_absent_after(&mut self, count: usize, absent: &Absent) {
        self.reports[count..].iter_mut().for_each(|report| report.absent = Some(absent.clone()));
    }

    /// Removes and returns the reports after `count` that only say that something is absent.
    pub fn take_absences_after(&mut self, count: usize) -> Vec<Report> {
        self.reports.extract_if(count.., |report| report.absent.is_some()).collect()
    }

    pub fn add(&mut self, reports: Vec<Report>) {
        self.reports.extend(reports);
    }

    pub fn add_as_warnings(&mut self, errors: Vec<Report>) {
        let as_warning = |error| Report { severity: Severity::Warning, absent: None, ..error };
        self.reports.extend(errors.into_iter().map(as_warning));
    }

    pub fn pin_after(&mut self, count: usize) {
        self.reports[count..].iter_mut().for_each(|report| report.is_pinned = true);
    }

    /// Removes and returns the reports after `count`, so that the caller can reword them.
    pub fn take_after(&mut self, count: usize) -> Vec<Report> {
        self.reports.split_off(count)
    }

    /// Redacts the values in `text` from the reports after `count`.
    pub fn hide_after(&mut self, count: usize, text: &str) {
        if self.reports.len() > count {
            let values = sensitive::values_of(text);
            self.reports[count..].iter_mut().for_each(|report| report.hide(&values));
        }
    }

    /// Redacts the defaults of sensitive variables from syntax errors. Returns the sites whose lines contain such a
    /// default.
    fn hide_sensitive_defaults(&mut self, sources: &Sources) -> BTreeSet<Site> {
        let mut by_file = BTreeMap::new();
        let mut hidden = BTreeSet::new();
        for report in &mut self.reports {
            let Some(site) = report.site else { continue };
            let text = sources.text(site.file);
            let defaults = by_file.entry(site.file).or_insert_with(|| sensitive::sensitive_defaults(text));
            let lines = sources.lines_around(site);
            for default in defaults.iter().filter(|default| default.start <= lines.end && lines.start <= default.end) {
                hidden.insert(site);
                if matches!(report.rule, SpecRule::Syntax | SpecRule::Duplicate) {
                    report.hide(&text[default.clone()]);
                }
            }
        }
        hidden
    }

    /// Adds the reports for the elements of a `for_each`. A report common to all elements appears once, and the others
    /// are prefixed with the element's key.
    pub fn add_per_element(&mut self, per_element: Vec<(&str, Vec<Report>)>) {
        let mut counts: BTreeMap<(Option<Site>, &str, &str), usize> = BTreeMap::new();
        for (_, reports) in &per_element {
            for identity in reports.iter().map(Report::identity).collect::<BTreeSet<_>>() {
                *counts.entry(identity).or_default() += 1;
            }
        }
        let is_common =
            |report: &Report| per_element.len() > 1 && counts.get(&report.identity()) == Some(&per_element.len());
        let with_key = |key: &str, report: &Report| {
            let detail = if is_common(report) {
                report.detail.clone()
            } else {
                format!("For {}: {}", text::quoted(key), report.detail)
            };
            Report { detail, ..report.clone() }
        };
        let all = per_element.iter().flat_map(|(key, reports)| reports.iter().map(|report| with_key(key, report)));
        self.reports.extend(all.collect::<Vec<_>>());
    }

    /// Puts `prefix` before the details of the reports after `count`.
    pub fn prefix_after(&mut self, count: usize, prefix: &str) {
        for report in &mut self.reports[count..] {
            report.detail = abridged(&format!("{prefix}{}", report.detail), MAX_MESSAGE_BYTES);
        }
    }

    pub fn has_errors(&self) -> bool {
        self.reports.iter().any(|report| report.severity == Severity::Error)
    }

    /// Returns all diagnostics in file order, with secrets redacted.
    pub fn finish(mut self, sources: &Sources, secrets: &[String]) -> Vec<Diagnostic> {
        self.reports.order_by_key(|report| (report.severity, report.site));
        let mut seen = BTreeSet::new();
        self.reports.retain(|report| seen.insert((report.site, report.summary.clone(), report.detail.clone())));
        let first_dropped = self.reports.get(MAX_SHOWN).map(|report| report.severity);
        let dropped = self.reports.len().saturating_sub(MAX_SHOWN);
        self.reports.truncate(MAX_SHOWN);
        let hidden = self.hide_sensitive_defaults(sources);
        if self.reports.is_empty() {
            return Vec::new();
        }
        let literals = sources.texts().flat_map(text::literal_secrets);
        let redactor = Redactor::new(secrets.iter().map(String::as_str).chain(literals));
        let mut shown: Vec<Diagnostic> = self
            .reports
            .into_iter()
            .map(|report| Diagnostic {
                severity: report.severity,
                rule: report.rule,
                summary: redactor.message(text::plain(&report.summary)),
                detail: redactor.message(text::plain(&report.detail)),
                place: report.site.map(|site| {
                    let mut place = redactor.place(sources.place(site));
                    // An undeclared variable cannot be marked sensitive, so assume that it is.
                    if report.rule == SpecRule::VariableUndeclared || hidden.contains(&site) {
                        place.hide();
                    }
                    Box::new(place)
                }),
            })
            .collect();
        if let Some(severity) = first_dropped {
            shown.push(Diagnostic {
                severity,
                rule: SpecRule::Limits,
                summary: format!("{dropped} more not shown"),
                detail: format!("Only the first {MAX_SHOWN} are shown. Fix them, then run the command again."),
                place: None,
            });
        }
        shown
    }
}

/// The forms in which secrets can appear in diagnostics.
#[derive(Default)]
struct Redactor<'a> {
    in_messages: Vec<String>,
    in_snippets: Vec<&'a str>,
}

impl<'a> Redactor<'a> {
    fn new(secrets: impl Iterator<Item = &'a str>) -> Self {
        let is_long_enough = |text: &&str| text.chars().count() >= MIN_SECRET_LEN;
        let mut redactor = Self::default();
        for secret in secrets.filter(is_long_enough) {
            // A message may quote only the start of a long value, or escape its control characters.
            let quoted = text::quoted(secret).trim_matches(['"', '…']).to_owned();
            redactor.in_messages.extend([secret.to_owned(), text::plain(secret), quoted]);
            redactor.in_snippets.extend(secret.lines().filter(is_long_enough).map(str::trim));
        }
        redactor.in_messages.dedup();
        redactor
    }

    fn message(&self, mut text: String) -> String {
        for form in &self.in_messages {
            if text.contains(form.as_str()) {
                text = text.replace(form.as_str(), REDACTED);
            }
        }
        text
    }

    /// Hides the entire snippet if it contains a secret, because the label would reveal the secret's length.
    fn place(&self, mut place: Place) -> Place {
        if self.in_snippets.iter().any(|line| place.snippet.contains(*line)) {
            place.hide();
        }
        place
    }
}
