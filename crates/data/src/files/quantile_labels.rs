//! Parses the quantile labels used in tables and reports.

use crate::decimal::Decimal;
use crate::input_error::InputError;
use crate::quantity::{self, ParseContext, QuantityError};

/// The headings that a column of quantile fractions may have.
pub const QUANTILE_HEADINGS: [&str; 9] =
    ["quantile", "percentile", "fraction", "percent", "pct", "probability", "cdf", "q", "p"];

/// Parses a quantile's fraction, written as `0.99`, `99%`, `p99` or `max`.
pub fn parse_quantile(cell: &str, context: ParseContext, in_percent: bool) -> Result<f64, InputError> {
    let number = parse_named_quantile(cell).map_or_else(
        || {
            quantity::parse_number(cell, context)
                .map(|number| if in_percent && !cell.contains('%') { number.shifted(-2) } else { number })
        },
        Ok,
    );
    let fraction = number
        .map(Decimal::to_f64)
        .and_then(|fraction| if fraction <= 1.0 { Ok(fraction) } else { Err(QuantityError::NotANumber) });
    fraction.map_err(|error| error.to_input_error(cell, "fraction", "0 to 1, or 0% to 100%"))
}

pub fn parse_named_quantile(cell: &str) -> Option<Decimal> {
    let lower = cell.to_ascii_lowercase();
    let percent = match lower.as_str() {
        "min" => "0",
        "median" => "50",
        "max" => "100",
        other => other.strip_prefix('p')?,
    };
    let (number, _) = Decimal::split(percent).filter(|(_, rest)| rest.is_empty())?;
    // `p999` is 99.9 %.
    let is_all_nines = percent.len() < 10 && percent.starts_with("99") && number.scale == 0 && !percent.contains('.');
    Some(number.shifted(if is_all_nines { -(percent.len() as i32) } else { -2 }))
}
