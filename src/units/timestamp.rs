//! Formats RFC 3339 timestamps for display.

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
