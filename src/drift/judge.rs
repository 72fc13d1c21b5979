//! Collects the outcomes and findings of the checks.

use std::collections::BTreeSet;

use crate::drift::{Check, CheckResult, Finding, Outcome};
use crate::facts::inventory::MemberView;
use crate::units::{MemberName, one_line};

/// The text of a finding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FindingText {
    /// The option, file or other member that the finding is about, if the check can have several findings.
    pub subject: String,
    pub declared: String,
    pub found: String,
    /// A hint that overrides the rule's default.
    pub todo: Option<String>,
}

impl FindingText {
    pub fn new(declared: impl Into<String>, found: impl Into<String>) -> Self {
        Self { subject: String::new(), declared: declared.into(), found: found.into(), todo: None }
    }

    pub fn about(self, subject: impl ToString) -> Self {
        Self { subject: subject.to_string(), ..self }
    }

    pub fn todo(self, what: impl Into<String>) -> Self {
        Self { todo: Some(what.into()), ..self }
    }

    /// Prefers the underlying error's hints, if there are any, to the rule's default.
    pub fn with_hints(self, hints: &[String]) -> Self {
        if hints.is_empty() { self } else { self.todo(hints.join("; ")) }
    }
}

/// The findings of a check, which may be empty, or why the check could not be run.
pub type Judged = Result<Vec<FindingText>, String>;

/// Returns the result of a check that has at most one finding.
pub fn one(text: Option<FindingText>) -> Judged {
    Ok(text.into_iter().collect())
}

#[derive(Debug)]
pub struct Judge<'a> {
    ignored: &'a BTreeSet<String>,
    checks: Vec<CheckResult>,
    findings: Vec<Finding>,
}

impl<'a> Judge<'a> {
    /// `ignored` names the checks that the spec ignores.
    pub fn new(ignored: &'a BTreeSet<String>) -> Self {
        Self { ignored, checks: Vec::new(), findings: Vec::new() }
    }

    /// Records the result of a check for the member `view`, or for the cluster if that is `None`.
    pub fn record(&mut self, check: Check, view: Option<&MemberView>, judged: Judged) {
        let outcome = match judged {
            _ if self.ignored.contains(check.name()) => Outcome::Ignored,
            Err(why) => Outcome::NotMade { why: one_line(&why) },
            Ok(text) if text.is_empty() => Outcome::Holds,
            Ok(text) => {
                self.findings.extend(text.into_iter().map(|text| finding(check, view, text)));
                Outcome::Found
            }
        };
        self.checks.push(CheckResult { check, member: view.map(|view| view.name.clone()), outcome });
    }

    /// Returns the recorded outcome of a check, for this member or for the cluster. Without a member, returns the first
    /// outcome in which the check does not pass, if there is one.
    pub fn outcome(&self, check: Check, member: Option<&MemberName>) -> Option<&Outcome> {
        let is_about =
            |result: &&CheckResult| member.is_none() || result.member.is_none() || result.member.as_ref() == member;
        let outcomes =
            self.checks.iter().filter(|result| result.check == check).filter(is_about).map(|result| &result.outcome);
        outcomes.min_by_key(|outcome| **outcome == Outcome::Holds)
    }

    pub fn finish(self) -> (Vec<CheckResult>, Vec<Finding>) {
        (self.checks, self.findings)
    }
}

fn finding(check: Check, view: Option<&MemberView>, text: FindingText) -> Finding {
    Finding {
        check,
        severity: check.severity(),
        member: view.map(|view| view.name.clone()),
        subject: text.subject,
        host: view.map(|view| view.host_label.clone()),
        declared: text.declared,
        found: one_line(&text.found),
        todo: text.todo.unwrap_or_else(|| check.rule().fix.to_owned()),
    }
}
