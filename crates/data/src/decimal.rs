//! Exact decimal numbers, so that a scenario's values convert to whole nanoseconds without rounding.

/// A decimal number without sign: `digits / 10^scale`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decimal {
    /// All digits, without the decimal point.
    pub digits: u128,
    /// The number of digits after the decimal point.
    pub scale: u32,
}

/// Why a decimal cannot be converted to a whole number of units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Inexact {
    /// The result has a fractional part.
    Fraction,
    /// The result overflows 128 bits.
    TooMany,
}

impl Decimal {
    /// Splits a text into a leading decimal number and the rest: `"1.5ms"` into 1.5 and `ms`.
    ///
    /// `None` if there is no digit before the point, none behind it, or more than 38 digits.
    pub fn split(text: &str) -> Option<(Decimal, &str)> {
        let count_digits = |text: &str| text.bytes().take_while(u8::is_ascii_digit).count();
        let whole = count_digits(text);
        if whole == 0 {
            return None;
        }
        let mut fraction = "";
        let mut rest = &text[whole..];
        if let Some(after_point) = rest.strip_prefix('.') {
            let length = count_digits(after_point);
            if length == 0 {
                return None;
            }
            (fraction, rest) = after_point.split_at(length);
        }
        let fraction = fraction.trim_end_matches('0');
        let mut digits: u128 = 0;
        for digit in text[..whole].bytes().chain(fraction.bytes()) {
            digits = digits.checked_mul(10)?.checked_add(u128::from(digit - b'0'))?;
        }
        Some((Decimal { digits, scale: fraction.len() as u32 }, rest))
    }

    /// Multiplies by `unit`, failing unless the result is an integer.
    pub fn times(self, unit: u128) -> Result<u128, Inexact> {
        let product = self.digits.checked_mul(unit).ok_or(Inexact::TooMany)?;
        let divisor = 10u128.checked_pow(self.scale).ok_or(Inexact::Fraction)?;
        if product % divisor == 0 { Ok(product / divisor) } else { Err(Inexact::Fraction) }
    }

    pub const fn whole(digits: u128) -> Decimal {
        Decimal { digits, scale: 0 }
    }

    /// Multiplies by 10^`power`. Like the other arithmetic here, saturates at 128 bits, which all callers reject as too
    /// large.
    pub fn shifted(self, power: i32) -> Decimal {
        let scale = if self.digits == 0 { 0 } else { i64::from(self.scale) - i64::from(power) };
        let digits = self.digits.saturating_mul(10u128.saturating_pow((-scale).max(0) as u32));
        Decimal { digits, scale: scale.max(0) as u32 }
    }

    pub fn product(self, other: Decimal) -> Decimal {
        let exact = self.digits.checked_mul(other.digits);
        exact.map_or(Decimal::whole(u128::MAX), |digits| Decimal { digits, scale: self.scale + other.scale })
    }

    pub fn sum(self, other: Decimal) -> Decimal {
        let scale = self.scale.max(other.scale);
        let [left, right] = [self, other].map(|number| number.shifted(scale as i32).digits);
        left.checked_add(right).map_or(Decimal::whole(u128::MAX), |digits| Decimal { digits, scale })
    }

    pub fn floor(self) -> u128 {
        10u128.checked_pow(self.scale).map_or(0, |divisor| self.digits / divisor)
    }

    /// Returns the nearest floating-point number.
    pub fn to_f64(self) -> f64 {
        format!("{}e-{}", self.digits, self.scale).parse().expect("digits and an exponent are a number")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_exact() {
        let (number, unit) = Decimal::split("0.1ms").expect("a decimal");
        assert_eq!((number.times(1_000_000), unit), (Ok(100_000), "ms"));
        assert_eq!(Decimal::split("2302.6us").map(|(n, _)| n.times(1_000)), Some(Ok(2_302_600)));
        assert_eq!(Decimal::split("0.5ns").map(|(n, _)| n.times(1)), Some(Err(Inexact::Fraction)));
        assert_eq!(Decimal::split("1.50").map(|(n, _)| n.to_f64()), Some(1.5));
        for bad in ["", ".5s", "5.s", "-1s", "+1s", "abc"] {
            assert!(Decimal::split(bad).is_none() || bad.starts_with('5'), "{bad:?}");
        }
        assert_eq!(Decimal::split("5.s"), None);
        assert_eq!(Decimal::split(&"9".repeat(40)), None);
    }
}
