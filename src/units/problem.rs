//! The one type for what is wrong: a refusal, a finding, a warning or an error.

use std::fmt;

use crate::units::{Fix, MemberName, fix};

/// What is wrong, and what to do about it.
///
/// `R` is the rule that it violates. A check or an error type returns it without one, and the code that reports it adds that
/// with [`Problem::under`]. Whether it refuses a plan or only warns is decided by the list that it is in.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem<R = ()> {
    pub rule: R,
    /// The member at fault. `None` for the whole cluster.
    pub member: Option<MemberName>,
    /// The label of that member's host, if it is known.
    pub host: Option<String>,
    /// The option, file or entry of the member list that it is about, if a check can have several problems.
    pub subject: String,
    pub observed: String,
    /// Empty for an error or a warning.
    pub expected: String,
    /// If there is none, the fix of the rule applies.
    pub fixes: Vec<Fix>,
    /// The etcd document or observation that the rule rests on.
    pub source: Option<String>,
    /// The file changes that quorate would make if the spec allowed them, in `diff -u` format.
    pub diff: Vec<String>,
}

impl Problem {
    pub fn new(expected: impl Into<String>, observed: impl Into<String>) -> Self {
        Self::observed(observed).expected(expected)
    }

    pub fn observed(observed: impl Into<String>) -> Self {
        Self { observed: observed.into(), ..Self::default() }
    }
}

impl<R> Problem<R> {
    /// Reports it under this rule.
    pub fn under<New>(self, rule: New) -> Problem<New> {
        let Self { rule: _, member, host, subject, observed, expected, fixes, source, diff } = self;
        Problem { rule, member, host, subject, observed, expected, fixes, source, diff }
    }

    pub fn expected(self, expected: impl Into<String>) -> Self {
        Self { expected: expected.into(), ..self }
    }

    pub fn about(self, subject: impl ToString) -> Self {
        Self { subject: subject.to_string(), ..self }
    }

    /// Begins the message with what has failed because of it.
    pub fn context(self, context: impl fmt::Display) -> Self {
        Self { observed: format!("{context}: {}", self.observed), ..self }
    }

    pub fn fix(self, fix: impl Into<Fix>) -> Self {
        self.fixes([fix])
    }

    pub fn fixes(self, fixes: impl IntoIterator<Item = impl Into<Fix>>) -> Self {
        Self { fixes: fixes.into_iter().map(Into::into).collect(), ..self }
    }

    /// Gives it this fix, unless it has one.
    pub fn or_fix(self, fix: impl FnOnce() -> Fix) -> Self {
        if self.fixes.is_empty() { self.fix(fix()) } else { self }
    }

    /// Prefers the fixes of the underlying error, if there are any.
    pub fn with_hints(self, hints: &[Fix]) -> Self {
        if hints.is_empty() { self } else { self.fix(Fix::join(hints, "; ")) }
    }

    /// Like [`Self::with_hints`], for a refusal.
    pub fn with_plan_hints(self, hints: &[Fix]) -> Self {
        if hints.is_empty() { self } else { self.fix(fix!(Fix::join(hints, "; "), "; then plan again")) }
    }

    /// Returns its fixes as one, which is empty if there are none.
    pub fn joined_fix(&self) -> Fix {
        Fix::join(&self.fixes, "; ")
    }

    /// Returns its fixes as one, or that of the rule.
    pub fn fix_or(&self, of_rule: super::ConstFix) -> Fix {
        if self.fixes.is_empty() { of_rule() } else { self.joined_fix() }
    }

    pub fn set_fix(&mut self, fix: Fix) {
        self.fixes = vec![fix];
    }

    /// Continues the last sentence of the fix, as with an alternative that only a later check knows.
    pub fn extend_fix(&mut self, more: impl Into<Fix>) {
        self.set_fix(fix!(self.joined_fix().without_period(), more.into()));
    }

    /// Returns one problem with the messages of all, and with each of their fixes once.
    pub fn merge<'a>(problems: impl IntoIterator<Item = &'a Self>) -> Problem
    where
        R: 'a,
    {
        let mut messages = Vec::new();
        let mut fixes = Vec::new();
        for problem in problems {
            messages.push(problem.observed.as_str());
            for fix in &problem.fixes {
                if !fixes.contains(&fix) {
                    fixes.push(fix);
                }
            }
        }
        Problem::observed(messages.join("; ")).fixes(fixes)
    }

    /// Returns the message and the fixes as one paragraph, for output that has no separate place for a fix.
    pub fn paragraph(&self) -> Fix {
        let fix = self.joined_fix();
        if fix.is_empty() { Fix::from(&self.observed) } else { fix!(&self.observed, ". ", fix.capitalized()) }
    }
}

/// Only the message.
impl<R> fmt::Display for Problem<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.observed)
    }
}

impl<R: fmt::Debug> std::error::Error for Problem<R> {}

impl From<String> for Problem {
    fn from(message: String) -> Self {
        Self::observed(message)
    }
}

impl From<&str> for Problem {
    fn from(message: &str) -> Self {
        Self::observed(message)
    }
}
