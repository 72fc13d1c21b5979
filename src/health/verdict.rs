//! The three results of a check.

use crate::units::MemberName;

/// The problems that a check found, which are none if it passed.
pub(crate) type Judged = Result<Vec<Problem>, NotMade>;

/// Why a check has neither passed nor failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum NotMade {
    /// It should have run, but something that it reads could not be read.
    Unknown(String),
    /// There is nothing to check, or the spec rules the check out.
    NotApplicable(String),
}

impl NotMade {
    pub fn unknown(why: impl Into<String>) -> Self {
        Self::Unknown(why.into())
    }

    pub fn not_applicable(why: impl Into<String>) -> Self {
        Self::NotApplicable(why.into())
    }
}

/// One failure of a check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Problem {
    /// The option, file or entry of the member list that it is about, if the check can have several problems.
    pub subject: String,
    /// The member at fault, if a check of the whole cluster can name one.
    pub member: Option<MemberName>,
    pub expected: String,
    pub observed: String,
    /// Overrides the advice of the check's rule.
    pub hint: Option<String>,
}

impl Problem {
    pub fn new(expected: impl Into<String>, observed: impl Into<String>) -> Self {
        Self { subject: String::new(), member: None, expected: expected.into(), observed: observed.into(), hint: None }
    }

    pub fn about(self, subject: impl ToString) -> Self {
        Self { subject: subject.to_string(), ..self }
    }

    pub fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// Prefers the hints of the underlying error, if there are any.
    pub fn with_hints(self, hints: &[String]) -> Self {
        if hints.is_empty() { self } else { self.hint(hints.join("; ")) }
    }
}

/// Returns the result of a check that has at most one problem.
pub(crate) fn one(problem: Option<Problem>) -> Judged {
    Ok(problem.into_iter().collect())
}
