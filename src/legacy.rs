//! Text that earlier releases stored or handed to callers, and that this release must still recognize.
//!
//! NEVER REWORD anything in this file: these strings are formats, not messages.

/// In journals without a failure cause, the reason for a failed start begins like this if every member exited.
pub(crate) const ALL_MEMBERS_EXITED: &str = "no member came up: ";

/// Precedes each hint in an exported `String` that holds both a message and its hints.
pub(crate) const HINT_SEPARATOR: &str = "\n  do: ";
