//! A decimal number with a unit, such as `1.5GB` or `10 s`.

/// More digits than this could overflow when multiplied by a unit.
const MAX_DIGITS: usize = 24;

pub(super) struct Quantity<'t> {
    numerator: u128,
    denominator: u128,
    /// Empty if the number has no unit.
    pub unit: &'t str,
}

impl<'t> Quantity<'t> {
    /// Parses the quantity at the start of `text`. Returns it and the remaining text, without leading spaces.
    pub fn parse(text: &'t str) -> Option<(Self, &'t str)> {
        let split = |text: &'t str, belongs: fn(char) -> bool| {
            let (taken, rest) = text.split_at(text.find(|c| !belongs(c)).unwrap_or(text.len()));
            (taken, rest.trim_start())
        };
        let (number, rest) = split(text, |c| c.is_ascii_digit() || c == '.');
        let (unit, rest) = split(rest, |c| c.is_ascii_alphabetic());
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        if number.len() > MAX_DIGITS {
            return None;
        }
        let numerator = [whole, fraction].concat().parse().ok()?;
        Some((Self { numerator, denominator: 10_u128.pow(fraction.len() as u32), unit }, rest))
    }

    /// Multiplies the number by the size of its unit, rounding down.
    pub fn times(&self, unit: u64) -> Option<u64> {
        u64::try_from(self.numerator.checked_mul(unit.into())? / self.denominator).ok()
    }

    pub fn is_zero(&self) -> bool {
        self.numerator == 0
    }
}
