//! Hints: what the user can do about an error. They are data beside the message, not part of its `Display`.

use std::fmt::Display;

use super::{Fix, Problem, TypedFixes};

/// An error that may know what to do about it.
pub trait Hinted: Display {
    /// The fixes of this error itself, or of the error that it wraps.
    #[doc(hidden)]
    fn fixes(&self) -> Vec<Fix> {
        Vec::new()
    }

    /// The message on one line, with its fixes.
    #[doc(hidden)]
    fn problem(&self) -> Problem {
        Problem::observed(one_line(&self.to_string())).fixes(self.fixes())
    }

    /// The fixes as text.
    fn hints(&self) -> Vec<String> {
        Fix::texts(&self.fixes())
    }

    /// The message on one line, with its hints.
    fn advised(&self) -> Advised {
        Advised { seen: one_line(&self.to_string()), advice: self.hints() }
    }

    /// The message with its hints in parentheses, for a notice that has no separate place for them.
    fn with_inline_hints(&self) -> String {
        let Advised { seen, advice } = self.advised();
        let todo = if advice.is_empty() { String::new() } else { format!(" (fix: {})", advice.join("; ")) };
        format!("{seen}{todo}")
    }
}

/// The exported form of a problem.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{seen}")]
pub struct Advised {
    /// The message, on one line.
    pub seen: String,
    /// What to do, a sentence each; empty where the error has none.
    pub advice: Vec<String>,
}

impl From<Problem> for Advised {
    fn from(problem: Problem) -> Self {
        Self { advice: Fix::texts(&problem.fixes), seen: problem.observed }
    }
}

impl From<Advised> for Problem {
    fn from(Advised { seen, advice }: Advised) -> Self {
        Self::observed(seen).fixes(TypedFixes::default().of(&advice))
    }
}

impl From<String> for Advised {
    fn from(message: String) -> Self {
        Self { seen: message, advice: Vec::new() }
    }
}

pub(crate) fn one_line(text: &str) -> String {
    text.lines().map(str::trim).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::execute::ExecuteError;
    use crate::host::HostError;
    use crate::runtime::RuntimeError;

    #[test]
    fn packing_keeps_the_message_and_hints_apart() {
        let advised = Advised::from(Problem::observed("h1: cannot connect: refused").fix("check that the host is up"));
        assert_eq!(Advised::of(&advised.pack()), advised);
        assert_eq!(Advised::of("two\nlines"), Advised { seen: "two lines".to_owned(), advice: Vec::new() });
    }

    #[test]
    fn a_wrapped_error_keeps_its_hint_outside_the_message() {
        let cause = HostError::Connect { host: "h1".into(), reason: "refused".into(), fix: "start sshd".into() };
        let error = ExecuteError::Runtime(RuntimeError::Host(cause));
        assert!(!error.to_string().contains("start sshd"));
        assert_eq!(error.advised(), Advised::from(Problem::observed(error.to_string()).fix("start sshd")));
    }
}
