//! Plots the measured quantiles as dots on the simulated latency distribution.

use dynamo_sim_plot::figure::{Figure, NumberFormat, Panel, Point, Scale, SeriesStyle};
use dynamo_sim_search::fit::{ComparedSeries, FitResult};

use crate::figures::common::{LINES_MAX, PANELS_MAX, axis, distinct, not_drawn_note, series, uppercase_first};

fn point(fraction: f64, ms: f64) -> Point {
    Point { x: ms, y: 1.0 - fraction, ..Point::default() }
}

/// Builds the figure, with one panel per operation and one colour per series.
pub fn figure(name: &str, fitted: &FitResult) -> Figure {
    let mut panels = Vec::new();
    let mut notes = Vec::new();
    for operation in distinct(fitted.series.iter().map(|series| series.operation)).iter().take(PANELS_MAX) {
        let operation_series: Vec<&ComparedSeries> =
            fitted.series.iter().filter(|series| series.operation == operation).collect();
        let mut lines = Vec::new();
        for (index, compared) in operation_series.iter().enumerate().take(LINES_MAX) {
            let (names, colors) = match operation_series.len() {
                1 => (["simulated", "measured"], [0, 1]),
                _ => ([compared.name.as_str(); 2], [index; 2]),
            };
            let last = compared.quantiles.last().map_or(0.0, |quantile| quantile.fraction);
            let curve = |includes: &dyn Fn(f64) -> bool| -> Vec<Point> {
                compared
                    .curve
                    .iter()
                    .filter(|(fraction, _)| includes(*fraction))
                    .map(|(fraction, ms)| point(*fraction, *ms))
                    .collect()
            };
            let dots = compared.quantiles.iter().map(|quantile| point(quantile.fraction, quantile.measured_ms));
            lines.push(series(names[0], colors[0], SeriesStyle::Line, curve(&|fraction| fraction <= last)));
            let extrapolated = curve(&|fraction| fraction >= last);
            if extrapolated.len() > 1 {
                lines.push(series(names[0], colors[0], SeriesStyle::Dashed, extrapolated));
            }
            lines.push(series(names[1], colors[1], SeriesStyle::Dots, dots.collect()));
        }
        notes.extend(not_drawn_note(
            &operation_series.iter().map(|series| series.name.clone()).collect::<Vec<_>>(),
            LINES_MAX,
        ));
        let y = axis(format!("{}s above this latency", uppercase_first(operation)), Scale::Log, NumberFormat::Percent);
        panels.push(Panel { title: String::new(), y, series: lines });
    }
    let paths: Vec<&str> = fitted.delays.iter().map(|delay| delay.path.as_str()).collect();
    let model =
        if paths.is_empty() { "with no delays fitted".into() } else { format!("with {} fitted", paths.join(", ")) };
    if !fitted.warnings.is_empty() && !paths.is_empty() {
        notes.push("The fit has warnings; review them before using this model for forecasts.".into());
    }
    Figure {
        name: "fit".into(),
        title: format!(
            "Simulated and measured latencies differ by up to {:.0}%",
            (100.0 * fitted.largest_error()).round()
        ),
        about: format!(
            "{name}, {model}. Dots are measured and lines are simulated; thin dashes extend beyond the last \
             measured quantile."
        ),
        x: axis("Latency (ms)", Scale::Log, NumberFormat::Milliseconds),
        panels,
        shades: Vec::new(),
        notes,
    }
}
