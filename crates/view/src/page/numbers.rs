//! Computes the table cells of the HTML report. The page's script only lays them out, and never chooses a statistic.

use std::collections::BTreeSet;

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic, ZeroMeaning};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::humanize::with_unit;
use dynamo_sim_core::measure::{Metric, OpClass, Stat, Unit};
use dynamo_sim_results::Column;
use dynamo_sim_results::lookup::{MetricReader, ResultFiles};
use dynamo_sim_results::reader::{Results, RunFiles, SweepFiles};
use dynamo_sim_scenario::show::POOLED_PREFIX;
use serde_json::{Map, Value as Json, json};

use crate::cell::{cell_remarks, cell_text};
use crate::figures::common::{OPERATIONS, distinct};
use crate::figures::window_query;
use crate::percentile::{Percentile, WITH_FAILURES};

const PERCENTILE_DIGITS: [&str; 3] = ["50", "99", "999"];

/// The cells of each metric, as JSON text. A large sweep has millions, and as values they take ten times the memory.
#[derive(Default)]
pub(super) struct EncodedEntries(Map<String, Json>);

impl EncodedEntries {
    fn extend(&mut self, entries: impl IntoIterator<Item = (String, Json)>) {
        self.0.extend(entries.into_iter().map(|(name, entry)| (name, entry.to_string().into())));
    }

    /// Encodes the object `data`, with the entries as its field `numbers`.
    pub(super) fn encode_with(self, data: Json) -> String {
        let mut text = data.to_string();
        text.pop();
        text += ",\"numbers\":{";
        for (index, (name, entry)) in self.0.into_iter().enumerate() {
            let separator = if index == 0 { "" } else { "," };
            text += &format!("{separator}{}:{}", Json::from(name), entry.as_str().unwrap_or_default());
        }
        text + "}}"
    }
}

/// Adds the cells of `results` to the page data, except for those of the returned metrics.
pub(super) fn add_cells(data: &mut Json, results: &Results) -> EncodedEntries {
    let numbers = MetricReader::new(results.into());
    let mut entries = EncodedEntries::default();
    let columns = match results {
        Results::Run(run) => {
            entries.extend(run_latencies(run, &numbers));
            data["percentiles"] = OPERATIONS.into_iter().map(|op| (op, run_percentiles(run, op))).collect();
            &run.values.columns
        }
        Results::Sweep(sweep) => {
            add_sweep(data, &mut entries, sweep, &numbers);
            &sweep.values.columns
        }
    };
    data["asked"] = columns
        .iter()
        .filter(|column| column.asked && (!column.is_hidden || column.is_zero()))
        .map(|column| requested_entry(column, numbers.files))
        .collect();
    entries
}

/// Encodes a cell as JSON. A value without remarks becomes just `[value]` or `[value, low, high]`, because a large
/// sweep has very many cells.
fn encode_cell(cell: &Cell, unit: Unit) -> Json {
    let format_number = &|value| with_unit(value, unit);
    let interval = cell.estimate().and_then(|(_, interval)| interval);
    let remarks = cell_remarks(cell, format_number);
    match (cell.value, interval) {
        (Err(MissingReason::NoData), _) => Json::Null,
        (Ok(value), None) if remarks.is_empty() && cell.zero_meaning().is_none() => json!([value]),
        (Ok(value), Some((low, high)))
            if remarks.is_empty() && cell.zero_meaning().is_none() && !cell.is_approximate =>
        {
            json!([value, low, high])
        }
        _ => json!({
            "value": cell.magnitude(),
            "is_beyond": cell.magnitude() == Some(f64::INFINITY),
            "ends": interval,
            "is_approximate": cell.is_approximate,
            "text": (cell.value.is_err() || cell.zero_meaning().is_some()).then(|| cell_text(cell, format_number)),
            "is_guaranteed": cell.zero_meaning() == Some(ZeroMeaning::Guaranteed),
            "remarks": remarks,
        }),
    }
}

/// Encodes the cells of one metric, together with a suffix for its label such as `, median of runs`. Pooled values need
/// no suffix.
fn metric_entry(cells: &[Cell], unit: Unit, files: ResultFiles<'_>) -> Json {
    let statistic = match cells.iter().map(|cell| cell.statistic).max() {
        _ if !files.has_seeds() => "",
        Some(Statistic::Median) => ", median of runs",
        Some(Statistic::Mean) => ", mean of runs",
        Some(Statistic::Pooled) | None => "",
    };
    Json::from_iter([
        ("statistic", statistic.into()),
        ("cells", Json::from_iter(cells.iter().map(|cell| encode_cell(cell, unit)))),
    ])
}

fn requested_entry(column: &Column, files: ResultFiles<'_>) -> Json {
    let cell = |setting: usize| {
        if let ResultFiles::Sweep(sweep) = files { sweep.values.cell(column, setting) } else { column.cell(setting) }
    };
    let metric = column.query().map(|query| query.metric);
    let mut json = metric_entry(
        &(0..column.cells.len()).map(cell).collect::<Vec<_>>(),
        metric.as_ref().map_or(Unit::Fraction, Metric::unit),
        files,
    );
    json["name"] = format!("{} {}", column.of, column.narrowed).trim().into();
    json["column"] = metric.map_or(column.of.clone(), |metric| metric.column()).into();
    json
}

/// Encodes the latencies of each window, recomputed so that failed operations count as slowest. The stored percentiles
/// instead count a failed operation with the time that it took. If no operation failed, the two agree, so the map is
/// empty.
fn run_latencies(run: &RunFiles, numbers: &MetricReader) -> Map<String, Json> {
    if !numbers.files.has_failures() {
        return Map::new();
    }
    let classes = OpClass::ALL.iter();
    let metrics: Vec<_> = classes.flat_map(|class| Stat::ALL.iter().map(|stat| class.latency_metric(*stat))).collect();
    let windows = ["all"].into_iter().chain(run.values.windows.names());
    let queries: Vec<_> = windows
        .flat_map(|window| metrics.iter().map(move |metric| (window, window_query(metric.clone(), window))))
        .collect();
    numbers.preload(queries.iter().map(|(_, query)| query.clone()));
    let cells = queries.iter().map(|(window, query)| (window, query, numbers.cell(query, 0)));
    let cells = cells.filter(|(.., cell)| cell.magnitude().is_some());
    cells
        .map(|(window, query, cell)| {
            (format!("{} in {window}", query.metric.column()), metric_entry(&[cell], Unit::Ms, numbers.files))
        })
        .collect()
}

/// Returns the labels and columns of a run's percentiles: for successes, and also with failures if there were any.
fn run_percentiles(run: &RunFiles, op: &str) -> Json {
    let [successes_only, with_failures] = [false, true].map(|has_failures| {
        PERCENTILE_DIGITS.map(|digits| Percentile {
            op,
            digits,
            includes_failures: has_failures,
            is_median_of_runs: false,
        })
    });
    let metrics = &run.values.metrics;
    let have_all_succeeded = metrics.get(&format!("{op}.success")).and_then(|rate| rate.as_f64()) == Some(1.0);
    let are_successes_stored = metrics.get(&run_column_name(successes_only[0])).is_some();

    let mut percentiles = Vec::from(successes_only);
    if !have_all_succeeded || !are_successes_stored {
        percentiles.extend(with_failures);
    }
    let entries = percentiles.into_iter().map(
        |percentile| json!({ "column": run_column_name(percentile), "label": format!("{op} {}", percentile.label("")) }),
    );
    entries.collect()
}

fn run_column_name(percentile: Percentile) -> String {
    percentile.column_name().replace(POOLED_PREFIX, "")
}

fn add_sweep(data: &mut Json, entries: &mut EncodedEntries, sweep: &SweepFiles, numbers: &MetricReader) {
    let files = numbers.files;
    let settings = &sweep.values.settings;
    let mut names = numbers.column_names();
    data["is_pooled"] = names.iter().any(|name| name.starts_with(POOLED_PREFIX)).into();
    let header = BTreeSet::from_iter(sweep.settings.header());
    names.retain(|name| !name.starts_with(POOLED_PREFIX) && header.contains(&format!("{name}.low")));
    let shown = shown_queries(sweep, &names);
    let differences = numbers.differences();
    numbers.preload(shown.iter().cloned());
    for name in &names {
        let query = shown.iter().find(|query| query.metric.column() == *name);
        let cells = match query {
            Some(query) => (0..settings.len()).map(|setting| numbers.cell(query, setting)).collect(),
            None => numbers.read_column(name, "all"),
        };
        let mut json = metric_entry(&cells, query.map_or(Unit::Ratio, |query| query.metric.unit()), files);
        json["paired"] = json!(differences.consistent_with(name, &cells));
        entries.extend([(name.clone(), json)]);
    }
    entries.extend(harm_entries(sweep, numbers));

    let mut windows = distinct(["all"].into_iter().chain((0..settings.len()).flat_map(|index| numbers.windows(index))));
    windows.retain(|window| window == "all" || has_latencies(numbers, window));
    for (op, digits) in OPERATIONS.into_iter().flat_map(|op| PERCENTILE_DIGITS.map(|digits| (op, digits))) {
        let name = format!("{op}.latency.p{digits}_ms");
        if !names.contains(&name) {
            continue;
        }
        for (window, with_failures) in windows.iter().flat_map(|window| [(window, false), (window, true)]) {
            let mut kinds = Vec::from(Percentile::with_fallbacks(op, digits));
            let mut key = format!("{name} in {window}");
            if with_failures {
                kinds.retain(|kind| kind.includes_failures);
                key += &format!(" {WITH_FAILURES}");
            }
            let kind = kinds.iter().find(|kind| has_values(numbers, &kind.column_name(), window)).unwrap_or(&kinds[0]);
            let cells = numbers.column(&kind.column_name(), window);
            let mut json = metric_entry(&cells, Unit::Ms, files);
            json["label"] = format!("{op} {}", kind.label("")).into();
            // The result files have paired differences only for whole-run latencies that include failed operations.
            let is_paired = window == "all" && (with_failures || !files.has_failures());
            json["paired"] = json!(if is_paired { differences.consistent_with(&name, &cells) } else { Vec::new() });
            entries.extend([(key, json)]);
        }
    }

    entries.extend(worst_success_rates(numbers, settings.len()));
    data["counts"] = json!(numbers.totals(|name| {
        name.starts_with("lost.") && name != "lost.fraction" || name.starts_with("ops.failures.") || name == "ops.count"
    }));
    data["metrics"] = json!(names);
    data["latency_windows"] = json!(windows);
    data["has_faults"] = (0..settings.len()).any(|index| numbers.windows(index).any(|name| name == "during")).into();
}

fn has_values(numbers: &MetricReader, column: &str, window: &str) -> bool {
    numbers.column(column, window).iter().any(|cell| cell.magnitude().is_some())
}

fn has_latencies(numbers: &MetricReader, window: &str) -> bool {
    OPERATIONS.into_iter().any(|op| has_values(numbers, &format!("{op}.latency.p50_ms"), window))
}

/// Returns the pooled rate of each harm, under both its key and the name of its metric.
fn harm_entries(sweep: &SweepFiles, numbers: &MetricReader) -> Vec<(String, Json)> {
    let settings = &sweep.values.settings;
    let mut entries = Vec::new();
    for (kind, metric) in HarmKind::ALL.into_iter().zip([Some("lost.fraction"), Some("stale.fraction"), None]) {
        let mut cells = vec![Cell::missing(MissingReason::NoData, Statistic::Pooled); settings.len()];
        for harm in sweep.values.harms.iter().filter(|harm| harm.kind == kind && harm.setting < settings.len()) {
            cells[harm.setting] = settings[harm.setting].harm_cell(harm);
        }
        if cells.iter().any(|cell| cell.value.is_ok()) {
            for name in [kind.key()].into_iter().chain(metric) {
                entries.push((name.into(), metric_entry(&cells, Unit::Fraction, numbers.files)));
            }
        }
    }
    entries
}

/// Returns the queries that the terminal and the figures also show. Other metrics use the medians in the result files.
fn shown_queries(sweep: &SweepFiles, names: &[String]) -> Vec<Query> {
    let rates = OpClass::ALL.iter().map(|class| class.success_metric());
    let stored = sweep.values.columns.iter().chain(&sweep.values.mechanisms).chain(&sweep.values.varying);
    let shown = stored.filter_map(Column::query).map(|query| query.metric);
    let criteria =
        sweep.values.frontier.iter().flat_map(|frontier| &frontier.of).filter_map(|name| Metric::from_column(name));
    let metrics = rates
        .chain(shown.filter(|metric| !metric.is_pooled_percentile()))
        .chain(criteria.filter(|metric| metric.quantile().is_none()));
    metrics.filter(|metric| names.contains(&metric.column())).map(|metric| window_query(metric, "all")).collect()
}

/// Returns the success rate of each operation class in the worst window of each setting.
fn worst_success_rates(numbers: &MetricReader, settings: usize) -> impl Iterator<Item = (String, Json)> {
    numbers.preload_success_rates();
    OpClass::ALL.iter().map(move |class| {
        let worst_windows: Vec<_> =
            (0..settings).map(|setting| numbers.worst_window(&class.success_metric(), setting)).collect();
        let cells = worst_windows
            .iter()
            .map(|worst| worst.map_or(Cell::missing(MissingReason::NoData, Statistic::Median), |(_, cell)| cell));
        let mut json = metric_entry(&Vec::from_iter(cells), Unit::Fraction, numbers.files);
        json["windows"] = worst_windows.iter().map(|worst| worst.map(|(window, _)| window)).collect();
        (format!("worst.{}", class.as_str()), json)
    })
}
