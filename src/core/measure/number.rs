//! The format of numbers in files and sentences.

use std::fmt::Write;

/// Up to six decimals, without trailing zeros, exponent or negative zero. Infinity is `inf`.
pub fn plain(value: f64) -> String {
    if value == f64::INFINITY {
        return "inf".to_string();
    }
    if !value.is_finite() {
        return String::new();
    }
    let millionths = (value * 1e6 + 0.5) as u64;
    // The product is off by less than 2^-9 here, so it rounds as the exact one unless it is near a tie.
    if value >= 0.0 && millionths < 1 << 43 && (value * 1e6 - millionths as f64).abs() < 0.49 {
        return of_millionths(millionths);
    }
    exactly(value)
}

/// Many times faster than [`exactly`]; a sweep writes hundreds of numbers for each run.
fn of_millionths(millionths: u64) -> String {
    // Most counts of a run are 0.
    if millionths == 0 {
        return "0".into();
    }
    let mut text = String::with_capacity(16);
    write!(text, "{}", millionths / 1_000_000).expect("a text takes all");
    let mut rest = millionths % 1_000_000;
    if rest > 0 {
        text.push('.');
    }
    while rest > 0 {
        text.push(char::from(b'0' + (rest / 100_000) as u8));
        rest = rest % 100_000 * 10;
    }
    text
}

fn exactly(value: f64) -> String {
    let text = format!("{value:.6}");
    let text = text.trim_end_matches('0').trim_end_matches('.');
    if text == "-0" { "0".to_string() } else { text.to_string() }
}

/// Formats a number as [`plain`] does, but with at least one decimal, so that all cells of a column have one type
/// whatever their values.
pub fn decimal(value: f64) -> String {
    let text = plain(value);
    if text.ends_with(|c: char| c.is_ascii_digit()) && !text.contains('.') { text + ".0" } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_has_six_decimals_at_most() {
        let written = [1.713204, 0.5, 110_021.0, 1.0 / 3.0, -1e-9, 1e-7, 100.0, 0.0].map(plain);
        assert_eq!(written, ["1.713204", "0.5", "110021", "0.333333", "0", "0", "100", "0"]);
        assert_eq!([100.0, -3.0, 0.5, f64::INFINITY, f64::NAN].map(decimal), ["100.0", "-3.0", "0.5", "inf", ""]);
        assert_eq!(plain(f64::INFINITY), "inf");
        assert_eq!(plain(f64::NAN), "", "what is not a number is no number in a file");
    }

    #[test]
    fn the_short_way_rounds_as_the_exact_one_also_at_ties() {
        for draw in 0..50_000 {
            let bits = crate::kernel::rng::derive(1, draw);
            let millionths = (bits >> (12 + bits % 50)) as f64;
            for value in [0.0, 0.3, 0.485, 0.5, 0.515].map(|more| (millionths + more) / 1e6) {
                assert_eq!(plain(value), exactly(value), "{value:e}");
            }
        }
    }
}
