//! The one type for what is wrong: a failed check, the reason for a refusal, or an error.

use crate::units::{Fix, MemberName, fix};

#[derive(Debug, Clone, Default, PartialEq, Eq, thiserror::Error)]
#[error("{observed}")]
pub struct Problem {
    /// The option, file or entry of the member list that it is about, if a check can have several problems.
    pub(crate) subject: String,
    /// The member at fault, if a check of the whole cluster can name one.
    pub(crate) member: Option<MemberName>,
    /// Empty for an error.
    pub(crate) expected: String,
    pub(crate) observed: String,
    /// If there is none, the fix of the rule applies.
    pub(crate) fixes: Vec<Fix>,
}

impl Problem {
    pub(crate) fn new(expected: impl Into<String>, observed: impl Into<String>) -> Self {
        Self::observed(observed).expected(expected)
    }

    pub(crate) fn observed(observed: impl Into<String>) -> Self {
        Self { observed: observed.into(), ..Self::default() }
    }

    pub(crate) fn expected(self, expected: impl Into<String>) -> Self {
        Self { expected: expected.into(), ..self }
    }

    pub(crate) fn about(self, subject: impl ToString) -> Self {
        Self { subject: subject.to_string(), ..self }
    }

    pub(crate) fn fix(self, fix: impl Into<Fix>) -> Self {
        self.fixes([fix])
    }

    pub(crate) fn fixes(self, fixes: impl IntoIterator<Item = impl Into<Fix>>) -> Self {
        Self { fixes: fixes.into_iter().map(Into::into).collect(), ..self }
    }

    /// Prefers the hints of the underlying error, if there are any.
    pub(crate) fn with_hints(self, hints: &[String]) -> Self {
        if hints.is_empty() { self } else { self.fix(Fix::join(hints, "; ")) }
    }

    /// Like [`Self::with_hints`], for a refusal.
    pub(crate) fn with_plan_hints(self, hints: &[String]) -> Self {
        if hints.is_empty() { self } else { self.fix(fix!(Fix::join(hints, "; "), "; then plan again")) }
    }

    /// Returns the fixes of all problems, each once.
    pub(crate) fn distinct_fixes(problems: &[Self]) -> Vec<Fix> {
        let mut fixes = Vec::new();
        for fix in problems.iter().flat_map(|problem| &problem.fixes) {
            if !fixes.contains(fix) {
                fixes.push(fix.clone());
            }
        }
        fixes
    }

    /// Returns its fixes as one.
    pub(crate) fn own_fix(&self) -> Option<Fix> {
        (!self.fixes.is_empty()).then(|| Fix::join(&self.fixes, "; "))
    }
}

impl From<String> for Problem {
    fn from(message: String) -> Self {
        Self::observed(message)
    }
}
