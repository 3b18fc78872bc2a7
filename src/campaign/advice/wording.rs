//! Numbers and lists in the sentences of a sweep's advice.

use crate::measure::metrics::Unit;
use crate::plot::apart;

/// The digits that a sentence gives of a number.
const DIGITS: usize = 3;

/// A number rounded to so many significant digits.
pub fn significant(value: f64, digits: usize) -> f64 {
    format!("{value:.*e}", digits - 1).parse().unwrap_or(value)
}

/// `25,687`.
pub fn count(number: u64) -> String {
    apart(&number.to_string())
}

/// `1 run`, `1,200 runs`.
pub fn counted(number: usize, noun: &str) -> String {
    format!("{} {noun}{}", count(number as u64), if number == 1 { "" } else { "s" })
}

/// A share as a percentage, which says 0 or 100 only if it is.
pub fn share(value: f64) -> String {
    quantity(value, Unit::Fraction)
}

/// A value with its unit: `19.1 ms`, `99.987%`.
pub fn quantity(value: f64, unit: Unit) -> String {
    with_digits(value, unit, DIGITS)
}

/// A limit, with all the digits that it was given with.
pub fn limit(value: f64, unit: Unit) -> String {
    with_digits(value, unit, 9)
}

/// A value with enough digits to show on which side of a limit it is.
pub fn beside(value: f64, limit: f64, unit: Unit) -> String {
    let differs = |digits: &usize| with_digits(value, unit, *digits) != with_digits(limit, unit, *digits);
    with_digits(value, unit, (DIGITS..9).find(differs).unwrap_or(DIGITS))
}

fn with_digits(value: f64, unit: Unit, digits: usize) -> String {
    let number = |value: f64| {
        let whole_digits = format!("{:.0}", value.abs()).len();
        apart(&significant(value, digits.max(whole_digits)).to_string())
    };
    match unit {
        _ if value == f64::INFINITY => "never".into(),
        // Near 100 % the digits that matter are those of the remainder.
        Unit::Fraction if value > 0.99 && value < 1.0 => {
            format!("{}%", significant(100.0 - significant(100.0 * (1.0 - value), digits - 1), 12))
        }
        Unit::Fraction => format!("{}%", number(100.0 * value)),
        Unit::Ms => format!("{} ms", number(value)),
        Unit::Bytes => format!("{} B", number(value)),
        Unit::PerSecond => format!("{}/s", number(value)),
        Unit::Count | Unit::PerOp | Unit::Ratio => number(value),
    }
}

/// The ends of an interval around a value. One event in a few runs gives a lower end with a dozen zeros, which says nothing.
pub fn interval(value: f64, (low, high): (f64, f64), shown: &dyn Fn(f64) -> String) -> String {
    let low = if low > 0.0 && low < value / 1e3 { format!("≈{}", shown(0.0)) } else { shown(low) };
    format!("[{low}, {}]", if high.is_finite() { shown(high) } else { "∞".into() })
}

/// Names separated by commas. A long list is cut.
pub fn list<'a>(names: impl IntoIterator<Item = &'a str>, shown: usize) -> String {
    let names: Vec<&str> = names.into_iter().collect();
    match names.split_at_checked(shown).filter(|(_, rest)| !rest.is_empty()) {
        Some((first, rest)) => format!("{} and {} more", first.join(", "), count(rest.len() as u64)),
        None => names.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_shares_and_small_remainders_keep_their_digits() {
        let shares = [0.0, 0.000_017_54, 0.085_62, 0.999, 0.999_871_2, 0.999_999_99, 1.0];
        assert_eq!(shares.map(share), ["0%", "0.00175%", "8.56%", "99.9%", "99.987%", "99.999999%", "100%"]);
        assert_eq!(quantity(1_004.3, Unit::Ms), "1,004 ms");
    }

    #[test]
    fn a_value_is_never_rounded_onto_its_limit() {
        assert_eq!(beside(19.96, 20.0, Unit::Ms), "19.96 ms");
        assert_eq!(beside(19.12, 20.0, Unit::Ms), "19.1 ms");
        assert_eq!(beside(20.0, 20.0, Unit::Ms), "20 ms");
        assert_eq!(beside(0.001_000_4, 0.001, Unit::Fraction), "0.10004%");
    }
}
