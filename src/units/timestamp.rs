//! Points in time, and their RFC 3339 form.

use std::time::{Duration, SystemTime};

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// A time in RFC 3339, to the millisecond.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(try_from = "String", into = "String")]
pub struct Timestamp(
    /// Since the Unix epoch.
    pub(crate) u64,
);

pub fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

impl Timestamp {
    pub(crate) fn now() -> Self {
        Self(millis(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()))
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let nanos = OffsetDateTime::parse(text, &Rfc3339).ok()?.unix_timestamp_nanos();
        u64::try_from(nanos / 1_000_000).ok().map(Self)
    }

    pub(crate) fn plus(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(millis(duration)))
    }

    pub(crate) fn minus(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(millis(duration)))
    }

    /// Zero if `earlier` is later.
    pub(crate) fn since(self, earlier: Self) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }

    /// Numbers the periods of this length since the epoch.
    pub(crate) fn period(self, length: Duration) -> u64 {
        self.0 / millis(length).max(1)
    }

    pub(crate) fn to_utc(self) -> OffsetDateTime {
        OffsetDateTime::from_unix_timestamp_nanos(i128::from(self.0) * 1_000_000).unwrap_or(OffsetDateTime::UNIX_EPOCH)
    }
}

impl std::fmt::Display for Timestamp {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let utc = self.to_utc();
        let (hour, minute, second, milli) = self.to_utc().to_hms_milli();
        write!(f, "{}T{hour:02}:{minute:02}:{second:02}.{milli:03}Z", utc.date())
    }
}

impl From<Timestamp> for String {
    fn from(timestamp: Timestamp) -> Self {
        timestamp.to_string()
    }
}

impl TryFrom<String> for Timestamp {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        Self::parse(&text).ok_or("not a time in RFC 3339")
    }
}

/// Removes fractional seconds: `2026-01-02T03:04:05.678Z` becomes `2026-01-02T03:04:05Z`.
pub fn whole_second(timestamp: &str) -> String {
    let parts = timestamp.strip_suffix('Z').and_then(|timestamp| timestamp.split_once('.'));
    match parts {
        Some((whole, part)) if part.bytes().all(|byte| byte.is_ascii_digit()) => format!("{whole}Z"),
        _ => timestamp.to_owned(),
    }
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drops_only_the_fraction_of_a_timestamp() {
        assert_eq!(whole_second("2026-01-02T03:04:05.678901234Z"), "2026-01-02T03:04:05Z");
        for other in ["2026-01-02T03:04:05Z", "", "never.", "x.yZ"] {
            assert_eq!(whole_second(other), other);
        }
    }
}
