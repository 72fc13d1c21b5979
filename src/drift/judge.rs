//! Collects what checks come to.

use std::collections::BTreeSet;

use crate::drift::{Check, Finding, Made, Outcome};
use crate::observe::inventory::MemberView;
use crate::units::{MemberName, one_line};

/// The words of a finding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Words {
    /// What in the member it is about, where a check may find several: an option, a file, another member.
    pub subject: String,
    pub declared: String,
    pub found: String,
    /// In place of what the rule says is to be done.
    pub todo: Option<String>,
}

impl Words {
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

/// What a check comes to: what it found, which may be nothing; or why it could not be made.
pub type Judged = Result<Vec<Words>, String>;

/// A check that asks for one thing.
pub fn one(words: Option<Words>) -> Judged {
    Ok(words.into_iter().collect())
}

#[derive(Debug)]
pub struct Judge<'a> {
    ignored: &'a BTreeSet<String>,
    checks: Vec<Made>,
    findings: Vec<Finding>,
}

impl<'a> Judge<'a> {
    /// `ignored`: checks whose findings are meant.
    pub fn new(ignored: &'a BTreeSet<String>) -> Self {
        Self { ignored, checks: Vec::new(), findings: Vec::new() }
    }

    /// `view`: the member that it is about; of the cluster without.
    pub fn take(&mut self, check: Check, view: Option<&MemberView>, judged: Judged) {
        let outcome = match judged {
            _ if self.ignored.contains(check.name()) => Outcome::Ignored,
            Err(why) => Outcome::NotMade { why: one_line(&why) },
            Ok(words) if words.is_empty() => Outcome::Holds,
            Ok(words) => {
                self.findings.extend(words.into_iter().map(|words| finding(check, view, words)));
                Outcome::Found
            }
        };
        self.checks.push(Made { check, member: view.map(|view| view.name.clone()), outcome });
    }

    /// The outcome of a check that was already taken, for this member or for the cluster. Without a member, the first
    /// outcome in which the check does not pass, if there is one.
    pub fn outcome(&self, check: Check, member: Option<&MemberName>) -> Option<&Outcome> {
        let is_about = |made: &&Made| member.is_none() || made.member.is_none() || made.member.as_ref() == member;
        let outcomes = self.checks.iter().filter(|made| made.check == check).filter(is_about).map(|made| &made.outcome);
        outcomes.min_by_key(|outcome| **outcome == Outcome::Holds)
    }

    pub fn finish(self) -> (Vec<Made>, Vec<Finding>) {
        (self.checks, self.findings)
    }
}

fn finding(check: Check, view: Option<&MemberView>, words: Words) -> Finding {
    Finding {
        check,
        severity: check.severity(),
        member: view.map(|view| view.name.clone()),
        subject: words.subject,
        host: view.map(|view| view.host_label.clone()),
        declared: words.declared,
        found: one_line(&words.found),
        todo: words.todo.unwrap_or_else(|| check.rule().fix.to_owned()),
    }
}
