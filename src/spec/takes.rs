//! The value types of etcd options, as far as etcd's flag parser enforces them.

use crate::units::{Bytes, GoDuration, Span};

/// An etcd option that `settings` can set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OptionName {
    pub name: String,
    pub takes: Takes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Takes {
    /// A string, or an etcd-specific type.
    Text,
    /// A whole number.
    Whole {
        below_zero: bool,
    },
    /// A duration in Go's format.
    Duration,
    Bool,
}

/// The values that Go's `strconv.ParseBool` accepts.
const BOOLS: [&str; 12] = ["1", "t", "T", "TRUE", "true", "True", "0", "f", "F", "FALSE", "false", "False"];

impl Takes {
    /// Rewrites a size or duration that etcd would reject, such as `8Gi` or `5min`, into the format that etcd accepts.
    pub(crate) fn normalize(self, option: &str, value: String) -> String {
        let rewritten = match self {
            Self::Whole { .. }
                if option.split('-').any(|word| word == "bytes") && value.ends_with(char::is_alphabetic) =>
            {
                Bytes::parse(&value).map(|size| size.0.to_string())
            }
            Self::Duration if GoDuration::parse(&value).is_none() => value.parse().ok().map(go_duration),
            Self::Text | Self::Whole { .. } | Self::Duration | Self::Bool => None,
        };
        rewritten.unwrap_or(value)
    }

    /// Returns a description of the expected value if `value` is invalid.
    pub fn refuses(self, value: &str) -> Option<&'static str> {
        let (is_valid, expected) = match self {
            Self::Text => return None,
            Self::Whole { below_zero: true } => (is_whole::<i64>(value), "a whole number, without a unit"),
            Self::Whole { below_zero: false } => {
                (is_whole::<u64>(value), "a non-negative whole number, without a unit")
            }
            Self::Duration => {
                (GoDuration::parse(value).is_some(), "a duration with a unit, such as \"500ms\", \"10s\" or \"1h30m\"")
            }
            Self::Bool => (BOOLS.contains(&value), "true or false"),
        };
        (!is_valid).then_some(expected)
    }
}

/// Formats a duration in the largest Go unit that divides it evenly. Go has no unit for days.
fn go_duration(span: Span) -> String {
    let millis = span.duration().as_millis();
    let mut units = [(3_600_000, "h"), (60_000, "m"), (1000, "s")].into_iter();
    let (length, unit) = units.find(|(length, _)| millis.is_multiple_of(*length)).unwrap_or((1, "ms"));
    format!("{}{unit}", millis / length)
}

/// Checks decimal integers only. Other forms that Go accepts (`0x10`, `1_000`) are left for etcd to validate.
fn is_whole<T: std::str::FromStr>(value: &str) -> bool {
    value.parse::<T>().is_ok() || value.starts_with('0') || value.contains('_')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_validated_as_in_go() {
        let cases: [(Takes, &[&str], &[&str]); 4] = [
            (
                Takes::Whole { below_zero: false },
                &["0", "100", "0x10", "1_000"],
                &["100ms", "-1", "8GB", "", "1.5", "ä"],
            ),
            (Takes::Whole { below_zero: true }, &["-1", "8589934592"], &["8GB", "ten"]),
            (
                Takes::Duration,
                &["0", "5s", "1h30m", "1.5s", "-1ms", "100µs"],
                &["5", "5 s", "1d", "", "s", "5sec", ".s", "ä"],
            ),
            (Takes::Bool, &["true", "0", "F"], &["yes", "on", ""]),
        ];
        for (takes, good, bad) in cases {
            for value in good {
                assert_eq!(takes.refuses(value), None, "{takes:?} {value}");
            }
            for value in bad {
                assert!(takes.refuses(value).is_some(), "{takes:?} {value}");
            }
        }
    }
}
