//! Numbers that behave like OpenTofu's: binary floating point with a 512-bit mantissa, rounded to nearest even.
//!
//! Exact decimals would be simpler to explain, but `floor(0.59 * 100)` would then differ between the two tools.

use std::cmp::Ordering;
use std::fmt;

use num_bigint::{BigInt, BigUint, Sign};

use super::decimal::Decimal;

/// Bits of the mantissa.
const PRECISION: u64 = 512;
/// Magnitudes range from 2^-4096 to 2^4096, which keeps every operation cheap.
const MAX_EXPONENT: i64 = 4096;
/// Limit on the digits and on the decimal exponent of a number in text.
const MAX_DIGITS: usize = 2000;

/// `mantissa * 2^exponent`. The mantissa is odd, or both are zero, so equal numbers have equal fields.
///
/// Operations return `None` when the result is out of range.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Number {
    mantissa: BigInt,
    exponent: i64,
}

impl Number {
    pub const ZERO: Self = Self { mantissa: BigInt::ZERO, exponent: 0 };

    pub fn from_integer(integer: BigInt) -> Option<Self> {
        Self::rounded(integer, 0)
    }

    /// Parses `12`, `-1.5`, `.5` or `1e3`.
    pub fn parse(text: &str) -> Option<Self> {
        let sign = if text.starts_with('-') { Sign::Minus } else { Sign::Plus };
        let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
        let (digits, power) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        let power = i64::from(power.parse::<i32>().ok()?) - fraction.len() as i64;
        Self::from_digits(sign, &[whole, fraction].concat(), power)
    }

    /// Computes `digits * 10^power`.
    fn from_digits(sign: Sign, digits: &str, power: i64) -> Option<Self> {
        let scale = u32::try_from(power.unsigned_abs()).ok().filter(|scale| *scale as usize <= MAX_DIGITS)?;
        if digits.len() > MAX_DIGITS || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let digits = BigInt::from_biguint(sign, digits.parse().ok()?);
        let scale = BigInt::from(5).pow(scale);
        if power < 0 { Self::quotient(&digits, &scale, power) } else { Self::rounded(digits * scale, power) }
    }

    fn rounded(mantissa: BigInt, exponent: i64) -> Option<Self> {
        let (sign, mut magnitude) = mantissa.into_parts();
        let Some(zeros) = magnitude.trailing_zeros() else { return Some(Self::ZERO) };
        let excess = magnitude.bits().saturating_sub(PRECISION);
        if excess > 0 {
            let rounds_up = magnitude.bit(excess - 1) && (zeros < excess - 1 || magnitude.bit(excess));
            magnitude = (magnitude >> excess) + u8::from(rounds_up);
        }
        let zeros = magnitude.trailing_zeros()?;
        magnitude >>= zeros;
        let exponent = exponent + (excess + zeros) as i64;
        let in_range = (exponent + magnitude.bits() as i64).abs() <= MAX_EXPONENT;
        in_range.then(|| Self { mantissa: BigInt::from_biguint(sign, magnitude), exponent })
    }

    /// Computes `dividend / divisor * 2^exponent`. The divisor must not be zero.
    fn quotient(dividend: &BigInt, divisor: &BigInt, exponent: i64) -> Option<Self> {
        let shift = PRECISION + 2 + divisor.bits();
        let shifted = dividend.magnitude() << shift;
        let quotient = &shifted / divisor.magnitude();
        // One more bit records a remainder, so that rounding does not mistake the quotient for a tie.
        let is_inexact = &quotient * divisor.magnitude() != shifted;
        let magnitude = (quotient << 1_u8) + u8::from(is_inexact);
        Self::rounded(BigInt::from_biguint(dividend.sign() * divisor.sign(), magnitude), exponent - shift as i64 - 1)
    }

    /// Returns both mantissas scaled to the smaller exponent, and that exponent.
    fn aligned(&self, other: &Self) -> (BigInt, BigInt, i64) {
        let exponent = self.exponent.min(other.exponent);
        (&self.mantissa << (self.exponent - exponent), &other.mantissa << (other.exponent - exponent), exponent)
    }

    pub fn checked_add(&self, other: &Self) -> Option<Self> {
        let (left, right, exponent) = self.aligned(other);
        Self::rounded(left + right, exponent)
    }

    pub fn checked_sub(&self, other: &Self) -> Option<Self> {
        self.checked_add(&other.negated())
    }

    pub fn checked_mul(&self, other: &Self) -> Option<Self> {
        Self::rounded(&self.mantissa * &other.mantissa, self.exponent + other.exponent)
    }

    pub fn checked_div(&self, other: &Self) -> Option<Self> {
        if *other == Self::ZERO {
            return None;
        }
        Self::quotient(&self.mantissa, &other.mantissa, self.exponent - other.exponent)
    }

    /// The remainder has the sign of `self`. As in OpenTofu, `x % 0` is `x`.
    pub fn checked_rem(&self, other: &Self) -> Option<Self> {
        if *other == Self::ZERO {
            return Some(self.clone());
        }
        let quotient = self.checked_div(other)?;
        let truncated = if quotient.is_negative() { quotient.ceil() } else { quotient.floor() }?;
        self.checked_sub(&other.checked_mul(&truncated)?)
    }

    pub fn negated(&self) -> Self {
        Self { mantissa: -&self.mantissa, exponent: self.exponent }
    }

    pub fn floor(&self) -> Option<Self> {
        if self.exponent >= 0 { Some(self.clone()) } else { Self::from_integer(&self.mantissa >> -self.exponent) }
    }

    pub fn ceil(&self) -> Option<Self> {
        self.negated().floor().map(|floor| floor.negated())
    }

    pub fn is_negative(&self) -> bool {
        self.mantissa.sign() == Sign::Minus
    }

    /// Returns the value if it is a whole number that fits `T`.
    pub fn to_integer<T: TryFrom<BigInt>>(&self) -> Option<T> {
        let shift = u64::try_from(self.exponent).ok()?;
        T::try_from(&self.mantissa << shift).ok()
    }

    /// Returns the approximate length of the decimal form.
    pub fn weight(&self) -> u64 {
        (self.mantissa.bits() + self.exponent.unsigned_abs()) / 3
    }

    /// Returns all decimal digits of the magnitude.
    pub fn exact_digits(&self) -> Decimal {
        // 2^-n is 5^n * 10^-n.
        let (base, power) = if self.exponent < 0 { (5_u8, self.exponent) } else { (2, 0) };
        let scale = BigUint::from(base).pow(self.exponent.unsigned_abs() as u32);
        Decimal::new(&(self.mantissa.magnitude() * scale).to_string(), power)
    }

    /// Returns the fewest decimal digits of the magnitude that parse back to the same number.
    pub fn shortest_digits(&self) -> Decimal {
        let exact = self.exact_digits();
        if self.exponent >= 0 && self.mantissa.bits() + self.exponent.unsigned_abs() <= PRECISION {
            return exact;
        }
        let is_too_short = |count: &i64| {
            let candidate = exact.rounded(*count);
            Self::from_digits(self.mantissa.sign(), candidate.digits(), candidate.power()).as_ref() != Some(self)
        };
        // A decimal digit carries more than three bits.
        let counts: Vec<i64> = (1..=PRECISION as i64 / 3).collect();
        exact.rounded(counts.partition_point(is_too_short) as i64 + 1)
    }
}

impl From<i128> for Number {
    fn from(integer: i128) -> Self {
        if integer == 0 {
            return Self::ZERO;
        }
        let zeros = integer.trailing_zeros();
        Self { mantissa: BigInt::from(integer >> zeros), exponent: i64::from(zeros) }
    }
}

impl Ord for Number {
    fn cmp(&self, other: &Self) -> Ordering {
        let (left, right, _) = self.aligned(other);
        left.cmp(&right)
    }
}

impl PartialOrd for Number {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.is_negative() { "-" } else { "" }, self.shortest_digits().plain())
    }
}
