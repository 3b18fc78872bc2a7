//! Formats the result of a fit for the terminal.

use crate::campaign::fit::{FORECAST, Fitted, percentile};
use crate::measure::humanize::compact_number;
use crate::view::terminal::{BOLD, RESET, align, notices, paragraph, table};

/// Formats the comparison, the fitted delays, the forecasts, the warnings and the notes.
pub fn text(name: &str, fitted: &Fitted, width: usize) -> String {
    let mut out = format!("{BOLD}{name}{RESET}\n\n");
    let mut rows = table(&["", "", "measured ms", "simulated ms", "error"].map(String::from));
    for series in &fitted.series {
        for (index, quantile) in series.quantiles.iter().enumerate() {
            let error = signed_percent(quantile.error());
            let name = if index == 0 { series.name.clone() } else { String::new() };
            let measured = quantile.bucket_ms.map_or_else(|| milliseconds(quantile.measured_ms), range);
            rows.add_row([name, percentile(quantile.fraction), measured, milliseconds(quantile.simulated_ms), error]);
        }
        if let Some(mean) = series.mean {
            let [measured, simulated] = [mean.measured_ms, mean.simulated_ms].map(milliseconds);
            rows.add_row([String::new(), "mean".into(), measured, simulated, signed_percent(mean.error())]);
        }
    }
    out += &align(&mut rows, 2);
    if !fitted.delays.is_empty() {
        let mut rows = table(&["fitted delay", "P50 ms", "P99 ms", "P50 may be, ms"].map(String::from));
        for delay in &fitted.delays {
            rows.add_row([
                delay.path.clone(),
                milliseconds(delay.p50_ms),
                milliseconds(delay.p99_ms),
                delay.p50_range_ms.map_or("unknown".into(), range),
            ]);
        }
        out += &format!("\n{}", align(&mut rows, 1));
    }
    if !fitted.forecasts.is_empty() {
        let headings = FORECAST.map(|fraction| format!("{} ms", percentile(fraction)));
        let mut rows = table(&[&["forecast".into()], &headings[..]].concat());
        for forecasts in fitted.forecasts.chunks(FORECAST.len()) {
            let name = format!("{} at {}", forecasts[0].operation, forecasts[0].level);
            rows.add_row(std::iter::once(name).chain(forecasts.iter().map(|forecast| range(forecast.range_ms))));
        }
        out += &format!("\n{}", align(&mut rows, 1));
    }
    for (index, warning) in fitted.warnings.iter().enumerate() {
        out += if index == 0 { "\n" } else { "" };
        paragraph(&mut out, &format!("  {BOLD}warning{RESET} "), 10, &warning.text, width, "");
    }
    notices(&mut out, "\n", fitted.notes.iter(), width);
    if let Some(advice) = &fitted.advice {
        out.push('\n');
        paragraph(&mut out, "  ", 2, &format!("To narrow the forecasts, {advice}"), width, BOLD);
    }
    out
}

fn range((low, high): (f64, f64)) -> String {
    let (low, high) = (milliseconds(low), milliseconds(high));
    if low == high { low } else { format!("{low} to {high}") }
}

/// Formats three significant digits, keeping trailing zeros so that columns stay aligned.
fn milliseconds(ms: f64) -> String {
    match ms {
        ..1.0 => format!("{ms:.3}"),
        ..10.0 => format!("{ms:.2}"),
        ..100.0 => format!("{ms:.1}"),
        _ => compact_number(ms),
    }
}

fn signed_percent(error: f64) -> String {
    // Adding 0 turns -0 into 0.
    format!("{:+}%", (100.0 * error).round() + 0.0)
}
