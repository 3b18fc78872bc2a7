//! How numbers are written for people.

/// The digits of a quantile as a percentage: 50 is 50, 999 is 99.9, 9999 is 99.99.
pub(super) fn percentile_from_digits(digits: &str) -> String {
    if digits.len() > 2 && !digits.contains('.') {
        format!("{}.{}", &digits[..2], &digits[2..])
    } else {
        digits.to_string()
    }
}

/// A size in the largest decimal unit that it reaches.
pub(super) fn bytes<T: std::fmt::Display>(bytes: f64, rounded: fn(f64) -> T) -> String {
    let units = [(1e12, "TB"), (1e9, "GB"), (1e6, "MB"), (1e3, "kB")];
    let (size, unit) = units.into_iter().find(|(size, _)| bytes >= *size).unwrap_or((1.0, "B"));
    format!("{} {unit}", rounded(bytes / size))
}
