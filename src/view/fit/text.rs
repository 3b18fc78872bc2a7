//! The result of a fit on a terminal.

use crate::campaign::fit::{Fitted, percentile};
use crate::measure::wording::brief;
use crate::view::terminal::{BOLD, RESET, align, notices, paragraph, table};

/// The comparison, the fitted delays, the warnings and the notes.
pub fn text(name: &str, fitted: &Fitted, width: usize) -> String {
    let mut out = format!("{BOLD}{name}{RESET}\n\n");
    let mut rows = table(&["", "", "measured ms", "simulated ms", "error"].map(String::from));
    for series in &fitted.series {
        for (number, quantile) in series.quantiles.iter().enumerate() {
            // Adding 0 turns -0 into 0.
            let error = format!("{:+}%", (100.0 * quantile.error()).round() + 0.0);
            let name = if number == 0 { series.name.clone() } else { String::new() };
            let [measured, simulated] = [quantile.measured_ms, quantile.simulated_ms].map(milliseconds);
            rows.add_row([name, percentile(quantile.fraction), measured, simulated, error]);
        }
    }
    out += &align(&mut rows, 2);
    if !fitted.delays.is_empty() {
        let mut rows = table(&["fitted delay", "P50 ms", "P99 ms", "P50 may be, ms"].map(String::from));
        for delay in &fitted.delays {
            let ends = [delay.p50_ms / delay.uncertainty, delay.p50_ms * delay.uncertainty].map(milliseconds);
            rows.add_row([
                delay.path.clone(),
                milliseconds(delay.p50_ms),
                milliseconds(delay.p99_ms),
                ends.join(" to "),
            ]);
        }
        out += &format!("\n{}", align(&mut rows, 1));
    }
    for (number, warning) in fitted.warnings.iter().enumerate() {
        out += if number == 0 { "\n" } else { "" };
        paragraph(&mut out, &format!("  {BOLD}warning{RESET} "), 10, &warning.text, width, "");
    }
    notices(&mut out, "\n", fitted.notes.iter(), width);
    out
}

/// Three significant digits, with the zeros that keep a column aligned.
fn milliseconds(ms: f64) -> String {
    match ms {
        ..1.0 => format!("{ms:.3}"),
        ..10.0 => format!("{ms:.2}"),
        ..100.0 => format!("{ms:.1}"),
        _ => brief(ms),
    }
}
