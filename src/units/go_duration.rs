//! Durations in the format of etcd's options.

use std::fmt;

/// A duration in the format of Go's `time.ParseDuration` (`1h30m`, `1.5s`), stored in nanoseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GoDuration(pub i64);

/// The units and their lengths in nanoseconds, largest first.
const UNITS: [(&str, i64); 8] = [
    ("h", 3_600_000_000_000),
    ("m", 60_000_000_000),
    ("s", 1_000_000_000),
    ("ms", 1_000_000),
    ("us", 1_000),
    ("µs", 1_000),
    ("μs", 1_000),
    ("ns", 1),
];

impl GoDuration {
    /// Parses a duration. Returns `None` for input that Go rejects: a number without a unit, days, or more than 292
    /// years.
    pub fn parse(text: &str) -> Option<Self> {
        let mut rest = text.strip_prefix(['+', '-']).unwrap_or(text);
        if rest == "0" {
            return Some(Self(0));
        }
        let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
        let mut sum = 0i64;
        loop {
            let (number, tail) = rest.split_at(rest.find(|c| !is_numeric(c))?);
            let (unit, tail) = tail.split_at(tail.find(is_numeric).unwrap_or(tail.len()));
            let (_, unit_nanos) = UNITS.iter().find(|(name, _)| *name == unit)?;
            sum = sum.checked_add(to_nanos(number, *unit_nanos)?)?;
            if tail.is_empty() {
                return Some(Self(if text.starts_with('-') { -sum } else { sum }));
            }
            rest = tail;
        }
    }
}

fn to_nanos(number: &str, unit_nanos: i64) -> Option<i64> {
    match number.parse::<i64>() {
        Ok(whole) => whole.checked_mul(unit_nanos),
        Err(_) => i64::try_from((number.parse::<f64>().ok()? * unit_nanos as f64).round() as i128).ok(),
    }
}

/// Uses the largest unit that gives a whole number.
impl fmt::Display for GoDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match UNITS.iter().find(|(_, unit_nanos)| self.0 != 0 && self.0 % unit_nanos == 0) {
            Some((unit, unit_nanos)) => write!(f, "{}{unit}", self.0 / unit_nanos),
            None => f.write_str("0"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_like_go() {
        for (text, shown) in [("1h30m", "90m"), ("1.5s", "1500ms"), ("-60s", "-1m"), ("0s", "0"), ("7µs", "7us")] {
            assert_eq!(GoDuration::parse(text).unwrap().to_string(), shown);
        }
        for text in ["", "5", "1d", "s", "1h30", "1..5s", "3000000h"] {
            assert_eq!(GoDuration::parse(text), None, "{text}");
        }
    }

    proptest::proptest! {
        #[test]
        fn display_round_trips(nanoseconds in -i64::MAX..=i64::MAX) {
            assert_eq!(GoDuration::parse(&GoDuration(nanoseconds).to_string()), Some(GoDuration(nanoseconds)));
        }
    }
}
