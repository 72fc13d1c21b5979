//! Decides when to run the next check.

use std::time::Duration;

use crate::units::Span;

/// Checks are shifted by up to a tenth of the interval, so that many clusters are not all checked at once.
const JITTER_PERCENT: u32 = 10;

/// The minimum pause between checks, however long the last one took.
const MIN_PAUSE: Duration = Duration::from_secs(1);

/// Returns the pause after a check that lasted `took`. `random` is in `[0, 1)`.
pub fn pause(every: Span, took: Duration, random: f64) -> Duration {
    let jitter = every.duration() * JITTER_PERCENT / 100;
    let earliest = every.duration().saturating_sub(jitter);
    let until = earliest + (2 * jitter).mul_f64(random.clamp(0.0, 1.0));
    until.saturating_sub(took).max(MIN_PAUSE)
}

/// Returns a uniform value in `[0, 1)`. Without system randomness it returns 0.5, which means no jitter.
pub fn random() -> f64 {
    let mut bytes = [0; 4];
    match getrandom::fill(&mut bytes) {
        Ok(()) => f64::from(u32::from_be_bytes(bytes)) / (f64::from(u32::MAX) + 1.0),
        Err(_) => 0.5,
    }
}

/// Returns how long the service stays healthy without completing a check.
pub fn stale_after(every: Span) -> Duration {
    every.duration() * 2 + super::CHECK_TIMEOUT
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_has_ten_percent_jitter() {
        let every = Span::from_secs(900);
        assert_eq!(pause(every, Duration::ZERO, 0.0), Duration::from_secs(810));
        assert_eq!(pause(every, Duration::ZERO, 0.5), Duration::from_secs(900));
        assert_eq!(pause(every, Duration::from_secs(10), 1.0), Duration::from_secs(980));
    }

    #[test]
    fn a_slow_check_is_still_followed_by_a_pause() {
        assert_eq!(pause(Span::from_secs(10), Duration::from_secs(60), 0.5), MIN_PAUSE);
    }

    #[test]
    fn random_numbers_are_below_one_and_differ() {
        let numbers: Vec<f64> = (0..50).map(|_| random()).collect();
        assert!(numbers.iter().all(|number| (0.0..1.0).contains(number)));
        assert!(numbers.windows(2).any(|pair| (pair[0] - pair[1]).abs() > f64::EPSILON));
    }
}
