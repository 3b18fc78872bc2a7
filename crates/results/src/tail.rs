//! Writes the latency breakdown as `tail.csv`.

use dynamo_sim_core::measure::decimal;
use dynamo_sim_data::tidy_csv::TidyCsvWriter;
use dynamo_sim_data::to_csv;
use dynamo_sim_scenario::Loaded;

use super::summary::latency_breakdown::TailSummary;
use super::tables::{axes, of_setting};

const COLUMNS: [&str; 10] =
    ["window", "op", "failed", "slowest", "operations", "component", "mean_ms", "largest_in", "node", "node_fraction"];

/// Builds `tail.csv`, which has a row for each component of each band.
pub(super) fn build_file(loaded: &Loaded, summary: &TailSummary) -> (&'static str, Vec<u8>) {
    let mut bytes = Vec::new();
    // `TidyCsvWriter` writes the header, and renames an axis that has the name of a column.
    TidyCsvWriter::new(&mut bytes, &axes(loaded), &COLUMNS).expect("memory can be written");

    let mut rows = Vec::new();
    for breakdown in &summary.breakdowns {
        for band in &breakdown.bands {
            for time in &band.components {
                let mut row = of_setting(&loaded.settings[breakdown.setting]);
                row.extend([
                    breakdown.window.clone(),
                    breakdown.operation.clone(),
                    breakdown.failed.to_string(),
                    decimal(band.slowest),
                    band.operations.to_string(),
                    time.component.name().into(),
                    decimal(time.mean_ms),
                    time.largest_in.to_string(),
                    time.node.clone().unwrap_or_default(),
                    time.node_fraction.map(decimal).unwrap_or_default(),
                ]);
                rows.push(row);
            }
        }
    }
    bytes.extend(to_csv(rows));
    ("tail.csv", bytes)
}
