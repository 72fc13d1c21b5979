//! The limit on the values that are decoded from one text.
//!
//! A value takes far more memory than the two bytes that can spell it, and a map takes more again. So they are counted
//! before they are built.

/// An inventory of 50,000 clusters is well below both limits.
const MAX_VALUES: usize = 2_000_000;
const MAX_MAPS: usize = 500_000;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TooManyValues {
    #[error("more than {MAX_VALUES} values")]
    Values,
    #[error("more than {MAX_MAPS} maps")]
    Maps,
}

#[derive(Debug, Default)]
pub(crate) struct ValueCount {
    values: usize,
    maps: usize,
}

impl ValueCount {
    pub fn add_values(&mut self, count: usize) -> Result<(), TooManyValues> {
        self.values += count;
        if self.values > MAX_VALUES { Err(TooManyValues::Values) } else { Ok(()) }
    }

    /// Counts a map, which must be counted as a value too.
    pub fn add_map(&mut self) -> Result<(), TooManyValues> {
        self.maps += 1;
        if self.maps > MAX_MAPS { Err(TooManyValues::Maps) } else { Ok(()) }
    }
}
