//! Formats numbers for result files and messages.

use std::fmt::Write;

/// Formats a number with up to six decimals and no trailing zeros, exponent or negative zero. Infinity is `inf`.
pub fn plain(value: f64) -> String {
    let mut text = String::new();
    push_plain(&mut text, value);
    text
}

/// Appends a number as [`plain`] formats it.
pub fn push_plain(text: &mut String, value: f64) {
    let millionths = (value * 1e6 + 0.5) as u64;
    // The product's error is below 2^-9 here, so it rounds correctly except near a tie.
    let rounds_exactly = value >= 0.0 && millionths < 1 << 43 && (value * 1e6 - millionths as f64).abs() < 0.49;
    if rounds_exactly {
        push_millionths(text, millionths);
    } else if value.is_finite() {
        text.push_str(&format_exact(value));
    } else if value == f64::INFINITY {
        text.push_str("inf");
    }
}

/// Appends `millionths` as a decimal. Much faster than [`format_exact`]; sweeps write hundreds of numbers per run.
fn push_millionths(text: &mut String, millionths: u64) {
    let whole = millionths / 1_000_000;
    // Most counts are 0.
    if whole == 0 {
        text.push('0');
    } else {
        write!(text, "{whole}").expect("writing to a String cannot fail");
    }

    let mut fraction = millionths % 1_000_000;
    if fraction > 0 {
        text.push('.');
    }
    while fraction > 0 {
        text.push(char::from(b'0' + (fraction / 100_000) as u8));
        fraction = fraction % 100_000 * 10;
    }
}

fn format_exact(value: f64) -> String {
    let text = format!("{value:.6}");
    let text = text.trim_end_matches('0').trim_end_matches('.');
    if text == "-0" { "0".to_string() } else { text.to_string() }
}

/// Formats a number as [`plain`] does, but with at least one decimal, so that all cells of a column have one type
/// whatever their values.
pub fn decimal(value: f64) -> String {
    let mut text = String::new();
    push_decimal(&mut text, value);
    text
}

/// Appends a number as [`decimal`] formats it.
pub fn push_decimal(text: &mut String, value: f64) {
    let start = text.len();
    push_plain(text, value);
    if value.is_finite() && !text.as_bytes()[start..].contains(&b'.') {
        text.push_str(".0");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_at_most_six_decimals() {
        let formatted = [1.713204, 0.5, 110_021.0, 1.0 / 3.0, -1e-9, 1e-7, 100.0, 0.0].map(plain);
        assert_eq!(formatted, ["1.713204", "0.5", "110021", "0.333333", "0", "0", "100", "0"]);
        assert_eq!([100.0, -3.0, 0.5, f64::INFINITY, f64::NAN].map(decimal), ["100.0", "-3.0", "0.5", "inf", ""]);
        assert_eq!(plain(f64::INFINITY), "inf");
        assert_eq!(plain(f64::NAN), "", "NaN is written as an empty field");
    }

    #[test]
    fn fast_path_matches_exact_rounding_including_ties() {
        for index in 0..50_000 {
            let bits = crate::kernel::rng::derive(1, index);
            let millionths = (bits >> (12 + bits % 50)) as f64;
            for value in [0.0, 0.3, 0.485, 0.5, 0.515].map(|offset| (millionths + offset) / 1e6) {
                assert_eq!(plain(value), format_exact(value), "{value:e}");
            }
        }
    }
}
