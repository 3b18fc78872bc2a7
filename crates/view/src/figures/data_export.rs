//! Exports a figure's data as a tidy table: one row per plotted point, with its setting's axis values.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_core::measure::humanize::round_significant;
use dynamo_sim_plot::{Coordinate, DataRecord, Drawing};
use dynamo_sim_results::summary::SettingSummary;

use super::settings::{guarantee, quorums_overlap};

pub const LEADING_COLUMNS: [&str; 3] = ["panel", "series", "setting"];
const TRAILING_COLUMNS: [&str; 13] = [
    "x",
    "x_low",
    "x_high",
    "y",
    "y_low",
    "y_high",
    "overlap",
    "guaranteed",
    "x_label",
    "y_label",
    "x_approximate",
    "y_approximate",
    "marked_failure_rate",
];

/// Returns the header and the rows. `settings` is empty unless the figure shows a sweep.
pub fn rows(drawing: &Drawing, settings: &[SettingSummary]) -> Vec<Vec<String>> {
    let axes: Vec<&str> = settings.iter().take(1).flat_map(|setting| setting.values.names()).collect();
    let mut header = LEADING_COLUMNS.map(String::from).to_vec();
    for axis in &axes {
        let mut name = axis.to_string();
        while header.contains(&name) || TRAILING_COLUMNS.contains(&name.as_str()) {
            name += "_axis";
        }
        header.push(name);
    }
    header.extend(TRAILING_COLUMNS.map(String::from));
    let row = |datum: DataRecord| {
        let setting = datum.setting.and_then(|number| settings.get(number as usize));
        let mut row = vec![datum.panel, datum.series, datum.setting.map_or(String::new(), |number| number.to_string())];
        row.extend(
            axes.iter().map(|axis| setting.and_then(|setting| setting.values.get(axis)).cloned().unwrap_or_default()),
        );
        row.extend([&datum.x, &datum.y].into_iter().flat_map(coordinate_cells));
        let guaranteed =
            setting.and_then(|setting| guarantee(setting, HarmKind::StaleReads)).map(|verdict| verdict.is_ok());
        row.extend(
            [setting.map(quorums_overlap), guaranteed]
                .map(|flag| flag.map_or(String::new(), |flag| u8::from(flag).to_string())),
        );
        let approximate = [&datum.x, &datum.y].map(approximate_cell);
        row.extend([datum.x.label, datum.y.label]);
        row.extend(approximate);
        row.push(format_value(datum.marked_failure_rate));
        row
    };
    std::iter::once(header).chain(drawing.data().into_iter().map(row)).collect()
}

fn approximate_cell(coordinate: &Coordinate) -> String {
    coordinate.interval.map_or(String::new(), |_| u8::from(coordinate.is_approximate).to_string())
}

fn format_value(value: Option<f64>) -> String {
    // Rounding removes the floating-point error of rates that were subtracted from 1.
    value.map_or(String::new(), |value| round_significant(value, 10).to_string())
}

fn coordinate_cells(coordinate: &Coordinate) -> [String; 3] {
    let (low, high) = coordinate.interval.unzip();
    [coordinate.name.clone().unwrap_or_else(|| format_value(coordinate.value)), format_value(low), format_value(high)]
}
