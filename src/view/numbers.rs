//! How numbers are written for people.

/// The digits of a quantile as a percentage: 50 is 50, 999 is 99.9, 9999 is 99.99.
pub(super) fn with_point(digits: &str) -> String {
    if digits.len() > 2 { format!("{}.{}", &digits[..2], &digits[2..]) } else { digits.to_string() }
}
