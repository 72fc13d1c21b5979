//! Hints: what the user can do about an error. They are data beside the message, not part of its `Display`.

use std::fmt::Display;

use crate::legacy::HINT_SEPARATOR;

/// An error that may know what to do about it.
pub trait Hinted: Display {
    /// The hints of this error itself, or of the error that it wraps.
    fn hints(&self) -> Vec<String>;

    /// The message on one line, with all hints. These include any that a `String` field holds in
    /// [packed](Advised::pack) form.
    fn advised(&self) -> Advised {
        let mut advised = Advised::of(&self.to_string());
        advised.advice.extend(self.hints());
        advised
    }

    /// The message with its hints in parentheses, for a notice that has no separate place for them.
    fn with_inline_hints(&self) -> String {
        let Advised { seen, advice } = self.advised();
        let todo = if advice.is_empty() { String::new() } else { format!(" (fix: {})", advice.join("; ")) };
        format!("{seen}{todo}")
    }
}

/// A message and its hints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Advised {
    /// The message, on one line.
    pub seen: String,
    /// What to do, a sentence each; empty where the error has none.
    pub advice: Vec<String>,
}

impl Advised {
    pub(crate) fn new(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { seen: message.into(), advice: vec![hint.into()] }
    }

    /// Encodes both in one string, for an exported field or an `io::Error` that can hold nothing else.
    pub(crate) fn pack(&self) -> String {
        self.advice.iter().fold(self.seen.clone(), |packed, hint| packed + HINT_SEPARATOR + hint)
    }

    /// Decodes a packed string. Any other text is a message without hints.
    pub fn of(text: &str) -> Self {
        let mut parts = text.split(HINT_SEPARATOR).map(one_line);
        Self { seen: parts.next().unwrap_or_default(), advice: parts.collect() }
    }
}

pub(crate) fn one_line(text: &str) -> String {
    text.lines().map(str::trim).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::etcd::EtcdError;
    use crate::execute::ExecuteError;
    use crate::host::HostError;
    use crate::runtime::RuntimeError;

    #[test]
    fn packing_keeps_the_message_and_hints_apart() {
        let advised = Advised::new("h1: cannot connect: refused", "check that the host is up");
        assert_eq!(Advised::of(&advised.pack()), advised);
        assert_eq!(Advised::of("two\nlines"), Advised { seen: "two lines".to_owned(), advice: Vec::new() });
    }

    #[test]
    fn a_wrapped_error_keeps_its_hint_outside_the_message() {
        let cause = HostError::Connect { host: "h1".into(), reason: "refused".into(), fix: "start sshd".into() };
        let error = ExecuteError::Runtime(RuntimeError::Host(cause));
        assert!(!error.to_string().contains("start sshd"));
        assert_eq!(error.advised(), Advised::new(error.to_string(), "start sshd"));
    }

    #[test]
    fn a_hint_that_passed_through_an_io_error_is_recovered() {
        let reason = Advised::new("prohibited", "allow forwarding").pack();
        let advised = EtcdError::Dial { endpoint: "m1".into(), reason }.advised();
        assert!(advised.seen.contains("prohibited") && !advised.seen.contains("allow forwarding"));
        assert_eq!(advised.advice, ["allow forwarding"]);
    }
}
