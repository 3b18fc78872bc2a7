//! Compares measured and simulated latencies after `fit`, as a figure, JSON, CSV and terminal text.

mod figure;
#[cfg(feature = "cli")]
mod text;

use dynamo_sim_core::measure::decimal;
use dynamo_sim_search::fit::{
    ComparedMean, ComparedQuantile, ComparedSeries, FitResult, FittedDelay, Forecast, Warning,
};
pub use figure::figure;
use serde_json::{Value as Json, json};
#[cfg(feature = "cli")]
pub use text::text;

fn round_to_six_decimals(value: f64) -> f64 {
    (value * 1e6).round() / 1e6
}

fn rounded_interval((low, high): (f64, f64)) -> [f64; 2] {
    [low, high].map(round_to_six_decimals)
}

/// Returns the result of a fit as JSON, without the fitted scenario.
pub fn json(name: &str, fitted: &FitResult) -> Json {
    json!({
        "scenario": name,
        "delays": Json::from_iter(fitted.delays.iter().map(delay_json)),
        "series": Json::from_iter(fitted.series.iter().map(series_json)),
        "forecasts": Json::from_iter(fitted.forecasts.iter().map(forecast_json)),
        "advice": fitted.advice,
        "warnings": Json::from_iter(fitted.warnings.iter().map(warning_json)),
        "notes": fitted.notes,
    })
}

fn delay_json(delay: &FittedDelay) -> Json {
    let FittedDelay { path, p50_ms, p99_ms, uncertainty, p50_range_ms, .. } = delay;
    json!({
        "path": path,
        "p50_ms": round_to_six_decimals(*p50_ms),
        "p99_ms": round_to_six_decimals(*p99_ms),
        "uncertainty": round_to_six_decimals(*uncertainty),
        "p50_range_ms": p50_range_ms.map(rounded_interval),
    })
}

fn series_json(series: &ComparedSeries) -> Json {
    json!({
        "name": series.name,
        "op": series.operation,
        "client": series.client,
        "level": series.level,
        "rate": series.rate,
        "timed_at": if series.is_at_coordinator { "coordinator" } else { "client" },
        "quantiles": Json::from_iter(series.quantiles.iter().map(quantile_json)),
        "mean": series.mean.map(mean_json),
    })
}

fn quantile_json(quantile: &ComparedQuantile) -> Json {
    let ComparedQuantile { fraction, measured_ms, bucket_ms, simulated_ms, .. } = quantile;
    json!({
        "quantile": fraction,
        "measured_ms": round_to_six_decimals(*measured_ms),
        "bucket_ms": bucket_ms.map(rounded_interval),
        "simulated_ms": simulated_ms,
        "error": round_to_six_decimals(quantile.error()),
    })
}

fn mean_json(mean: ComparedMean) -> Json {
    let [measured_ms, simulated_ms, error] =
        [mean.measured_ms, mean.simulated_ms, mean.error()].map(round_to_six_decimals);
    json!({ "measured_ms": measured_ms, "simulated_ms": simulated_ms, "error": error })
}

fn forecast_json(&Forecast { level, operation, fraction, best_ms, range_ms, .. }: &Forecast) -> Json {
    json!({ "level": level, "op": operation, "quantile": fraction, "best_ms": best_ms, "range_ms": rounded_interval(range_ms) })
}

fn warning_json(warning: &Warning) -> Json {
    json!({ "kind": warning.kind.name(), "level": warning.level, "text": warning.text })
}

/// Returns CSV with one row per measured quantile. Names of operations, groups and levels need no quoting, but a rate
/// in a series name may contain a comma, which is removed.
pub fn csv(fitted: &FitResult) -> String {
    let mut text = String::from("series,op,client,quantile,measured_ms,simulated_ms,error\n");
    for series in &fitted.series {
        for quantile in &series.quantiles {
            let numbers = [
                quantile.fraction,
                round_to_six_decimals(quantile.measured_ms),
                quantile.simulated_ms,
                round_to_six_decimals(quantile.error()),
            ]
            .map(decimal)
            .join(",");
            let client = series.client.as_deref().unwrap_or("");
            text += &format!("{},{},{client},{numbers}\n", series.name.replace(',', ""), series.operation);
        }
    }
    text
}
