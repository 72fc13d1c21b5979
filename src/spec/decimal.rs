//! The decimal digits of an unsigned number, and their `%f`, `%e` and `%g` formats.

/// The number `0.DIGITS * 10^point`. `digits` has no trailing zeros and is empty for zero.
#[derive(Debug, Clone, Default)]
pub struct Decimal {
    digits: String,
    point: i64,
}

impl Decimal {
    /// Creates `digits * 10^power`. `digits` must have no leading zeros.
    pub fn new(digits: &str, power: i64) -> Self {
        match digits.trim_end_matches('0') {
            "" => Self::default(),
            significant => Self { digits: significant.to_owned(), point: digits.len() as i64 + power },
        }
    }

    pub fn digits(&self) -> &str {
        &self.digits
    }

    /// Returns the power of ten of the last digit.
    pub fn power(&self) -> i64 {
        self.point - self.digits.len() as i64
    }

    /// Rounds to `count` significant digits, ties to even.
    pub fn rounded(&self, count: i64) -> Self {
        let Ok(length) = usize::try_from(count) else { return Self::default() };
        let Some((kept, dropped)) = self.digits.split_at_checked(length) else { return self.clone() };
        let rounds_up = dropped > "5" || (dropped == "5" && kept.ends_with(['1', '3', '5', '7', '9']));
        if !rounds_up {
            return Self::new(kept, self.point - count);
        }
        let mut digits = kept.trim_end_matches('9').to_owned();
        let Some(last) = digits.pop() else { return Self::new("1", self.point) };
        digits.push(char::from(last as u8 + 1));
        Self { digits, point: self.point }
    }

    /// Returns the digits in a range of positions, counted from the first digit and padded with zeros.
    fn slice(&self, positions: std::ops::Range<i64>) -> String {
        let digit = |position| usize::try_from(position).ok().and_then(|index| self.digits.as_bytes().get(index));
        positions.map(|position| digit(position).map_or('0', |digit| char::from(*digit))).collect()
    }

    /// Formats all digits without an exponent.
    pub fn plain(&self) -> String {
        self.fixed((-self.power()).max(0))
    }

    /// Formats as `%f` with `places` decimal places.
    pub fn fixed(&self, places: i64) -> String {
        let rounded = self.rounded(self.point + places);
        let whole = if rounded.point > 0 { rounded.slice(0..rounded.point) } else { "0".to_owned() };
        let point = if places > 0 { "." } else { "" };
        format!("{whole}{point}{}", rounded.slice(rounded.point..rounded.point + places))
    }

    /// Formats as `%e` with `places` decimal places.
    pub fn scientific(&self, places: i64) -> String {
        let rounded = self.rounded(places + 1);
        let exponent = if rounded.digits.is_empty() { 0 } else { rounded.point - 1 };
        let point = if places > 0 { "." } else { "" };
        format!("{}{point}{}e{exponent:+03}", rounded.slice(0..1), rounded.slice(1..places + 1))
    }

    /// Formats as `%g`: all digits, with an exponent if it is below -4 or at least `threshold`.
    pub fn general(&self, threshold: i64) -> String {
        if (-4..threshold).contains(&(self.point - 1)) {
            self.plain()
        } else {
            self.scientific(self.digits.len() as i64 - 1)
        }
    }
}
