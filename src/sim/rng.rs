//! A seeded random number generator that gives the same numbers on every machine and in every build.

use crate::sim::choices::ChoiceLog;

/// SplitMix64, which is small, fast, and good enough for drawing faults.
#[derive(Debug, Clone)]
pub struct Rng {
    state: u64,
    pub choices: ChoiceLog,
}

impl Rng {
    pub fn new(seed: u64) -> Self {
        // Mix the seed, so that adjacent seeds are unrelated.
        let mut rng = Self { state: seed ^ 0x9e37_79b9_7f4a_7c15, choices: ChoiceLog::default() };
        rng.next();
        rng.next();
        rng
    }

    pub fn next(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a number from 0 to `bound - 1`, or 0 if `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        if bound == 0 { 0 } else { self.next() % bound }
    }

    pub fn index(&mut self, bound: usize) -> usize {
        usize::try_from(self.below(bound as u64)).unwrap_or(0)
    }

    /// Returns a number from `low` to `high`, inclusive.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low) + 1)
    }

    pub fn percent(&mut self, chance: u64) -> bool {
        self.below(100) < chance
    }

    /// Returns a random element of a non-empty list.
    pub fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.index(from.len())]
    }
}
