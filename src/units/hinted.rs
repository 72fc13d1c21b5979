//! Hints: what the user can do about an error. They are data beside the message, not part of its `Display`.

use std::fmt::Display;

use super::{Fix, Problem};

/// An error that may know what to do about it.
pub trait Hinted: Display {
    /// The fixes of this error itself, or of the error that it wraps.
    fn fixes(&self) -> Vec<Fix> {
        Vec::new()
    }

    /// The message on one line, with its fixes.
    fn problem(&self) -> Problem {
        Problem::observed(one_line(&self.to_string())).fixes(self.fixes())
    }

    /// The message, with each fix on a line of its own.
    #[cfg(test)]
    fn with_fixes(&self) -> String {
        self.fixes().iter().fold(self.problem().observed, |text, fix| format!("{text}\n  do: {fix}"))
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
    fn a_wrapped_error_keeps_its_hint_outside_the_message() {
        let cause = HostError::Connect { host: "h1".into(), reason: "refused".into(), fix: "start sshd".into() };
        let error = ExecuteError::Runtime(RuntimeError::Host(cause));
        assert!(!error.to_string().contains("start sshd"));
        assert_eq!(error.problem(), Problem::observed(error.to_string()).fix("start sshd"));
    }
}
