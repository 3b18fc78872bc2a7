//! Formats the result of a fit for the terminal.

use dynamo_sim_core::measure::humanize::compact_number;
use dynamo_sim_search::fit::{FORECAST_QUANTILES, FitResult, percentile_label};

use crate::terminal::{BOLD, RESET, new_table, render_table, write_notices, write_paragraph};

/// Formats the comparison, the fitted delays, the forecasts, the warnings and the notes.
pub fn text(name: &str, fitted: &FitResult, width: usize) -> String {
    let mut out = format!("{BOLD}{name}{RESET}\n\n");
    let mut rows = new_table(&["", "", "measured ms", "simulated ms", "error"].map(String::from));
    for series in &fitted.series {
        for (index, quantile) in series.quantiles.iter().enumerate() {
            let error = signed_percent(quantile.error());
            let name = if index == 0 { series.name.clone() } else { String::new() };
            let measured = quantile.bucket_ms.map_or_else(|| format_ms(quantile.measured_ms), format_range);
            rows.add_row([
                name,
                percentile_label(quantile.fraction),
                measured,
                format_ms(quantile.simulated_ms),
                error,
            ]);
        }
        if let Some(mean) = series.mean {
            let [measured, simulated] = [mean.measured_ms, mean.simulated_ms].map(format_ms);
            rows.add_row([String::new(), "mean".into(), measured, simulated, signed_percent(mean.error())]);
        }
    }
    out += &render_table(&mut rows, 2);
    if !fitted.delays.is_empty() {
        let mut rows = new_table(&["fitted delay", "P50 ms", "P99 ms", "P50 range, ms"].map(String::from));
        for delay in &fitted.delays {
            rows.add_row([
                delay.path.clone(),
                format_ms(delay.p50_ms),
                format_ms(delay.p99_ms),
                delay.p50_range_ms.map_or("unknown".into(), format_range),
            ]);
        }
        out += &format!("\n{}", render_table(&mut rows, 1));
    }
    if !fitted.forecasts.is_empty() {
        let headings = FORECAST_QUANTILES.map(|fraction| format!("{} ms", percentile_label(fraction)));
        let mut rows = new_table(&[&["forecast".into()], &headings[..]].concat());
        for forecasts in fitted.forecasts.chunks(FORECAST_QUANTILES.len()) {
            let name = format!("{} at {}", forecasts[0].operation, forecasts[0].level);
            rows.add_row(std::iter::once(name).chain(forecasts.iter().map(|forecast| format_range(forecast.range_ms))));
        }
        out += &format!("\n{}", render_table(&mut rows, 1));
    }
    for (index, warning) in fitted.warnings.iter().enumerate() {
        out += if index == 0 { "\n" } else { "" };
        write_paragraph(&mut out, &format!("  {BOLD}warning{RESET} "), 10, &warning.text, width, "");
    }
    write_notices(&mut out, "\n", fitted.notes.iter(), width);
    if let Some(advice) = &fitted.advice {
        out.push('\n');
        write_paragraph(
            &mut out,
            "  ",
            2,
            &format!("To narrow the latency ranges forecast above, {advice}"),
            width,
            BOLD,
        );
    }
    out
}

fn format_range((low, high): (f64, f64)) -> String {
    let (low, high) = (format_ms(low), format_ms(high));
    if low == high { low } else { format!("{low} to {high}") }
}

/// Formats three significant digits, keeping trailing zeros so that columns stay aligned.
fn format_ms(ms: f64) -> String {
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
