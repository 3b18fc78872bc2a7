//! The terminal's table as data: one row per setting, phase, clients and measure.

use crate::outcome_tables::measure::Measure;
use std::collections::BTreeSet;

use dynamo_sim_campaign::harms::{CheckHarmKind, CheckHarmKindExt, HarmExt, HarmKind};
use dynamo_sim_campaign::statistics::{Cell, MissingReason};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass, Stat, plain};
use dynamo_sim_data::to_csv;
use dynamo_sim_results::lookup::MetricReader;
use dynamo_sim_results::outcomes::{CLASSES, Outcome, PERCENTILES, Window};
use dynamo_sim_results::reader::Results;
use dynamo_sim_results::summary::SweepSummary;

use crate::cell::with_stored_interval;
use crate::columns::Columns;
use crate::outcome_tables::run_harms;

const COLUMNS: [&str; 9] =
    ["phase", "client", "measure", "value", "low", "high", "approximate", "failure_rate", "operations"];

struct Row<'a> {
    setting: usize,
    window: &'a str,
    clients: &'a str,
    measure: String,
    cell: Cell,
    /// The metric whose stored samples give the interval that the table lacks.
    query: Option<Query>,
    /// Whether `query` is a success rate, of which `cell` is the complement.
    is_complement: bool,
    failure_rate: Option<f64>,
    operations: Option<u64>,
}

/// Returns the table as CSV.
pub fn csv(results: &Results) -> Vec<u8> {
    let (outcomes, settings) = match results {
        Results::Run(run) => (&run.values.outcomes, vec![&run.values.setting]),
        Results::Sweep(sweep) => {
            (&sweep.values.outcomes, sweep.values.settings.iter().map(|row| &row.values).collect())
        }
    };
    let numbers = MetricReader::new(results.into());
    let mut rows = Vec::new();
    if let Results::Sweep(sweep) = results {
        rows = sweep_rows(&sweep.values, outcomes, &numbers);
        rows.sort_by_key(|row| row.setting);
    } else {
        rows.extend(outcomes.iter().flat_map(|outcome| outcome_rows(outcome, &[])));
        rows.extend(user_metric_rows(results, &numbers));
    }

    let mut header = vec!["setting".to_string()];
    for axis in settings.iter().take(1).flat_map(|values| values.names()) {
        let mut name = axis.to_string();
        while header.contains(&name) || COLUMNS.contains(&name.as_str()) {
            name += "_axis";
        }
        header.push(name);
    }
    header.extend(COLUMNS.map(String::from));

    let queries = BTreeSet::from_iter(rows.iter().filter_map(|row| row.query.clone()));
    numbers.preload(queries);
    let mut records = vec![header];
    for row in &rows {
        let Some(values) = settings.get(row.setting) else { continue };
        let mut record = vec![row.setting.to_string()];
        record.extend(values.0.iter().map(|(_, value)| value.clone()));
        record.extend(row.cells(&numbers));
        records.push(record);
    }
    to_csv(records)
}

/// Returns the rows of an outcome. P90 and the maximum are among them only if `chosen` has them.
fn outcome_rows<'a>(outcome: &'a Outcome, chosen: &[Measure]) -> Vec<Row<'a>> {
    let row = |metric: Metric, cell, class: Option<OpClass>| {
        let operations = class.and_then(|class| outcome.operation(class));
        Row {
            setting: outcome.setting,
            window: outcome.window.key(),
            clients: &outcome.clients,
            measure: metric.column(),
            cell,
            query: Some(Query { metric, narrow: outcome.window.to_filter(&outcome.clients) }),
            is_complement: false,
            failure_rate: operations.map(|operations| operations.failure_rate()),
            operations: Some(operations.map_or(outcome.count, |operations| operations.count)),
        }
    };
    let failures = |class: OpClass, cell| Row {
        measure: format!("{}.failed.fraction", class.as_str()),
        is_complement: true,
        ..row(class.success_metric(), cell, Some(class))
    };

    let mut rows = vec![failures(MetricOp::Ops.into(), outcome.harm(HarmKind::FailedOperations))];
    if outcome.reads > 0 {
        let stale = row(Metric::StaleFraction, outcome.harm(HarmKind::StaleReads), None);
        rows.push(Row { operations: Some(outcome.reads), ..stale });
    }
    if outcome.throughput_per_s.is_some() {
        rows.push(row(Metric::Throughput(MetricOp::Ops), outcome.throughput(), None));
    }
    for class in CLASSES {
        let Some(operations) = outcome.operation(class) else { continue };
        rows.push(failures(class, outcome.failure_rate(class)));
        if !operations.has_latencies() {
            continue;
        }
        for stat in PERCENTILES {
            rows.push(row(class.latency_metric(stat), operations.latency_with_failures(class, stat), Some(class)));
            if let Some(op) = class.single_op() {
                rows.push(row(Metric::LatencyOk(op, stat), operations.success_latency(stat), Some(class)));
            }
        }
        for stat in [Stat::P90, Stat::Max] {
            if chosen.iter().any(|measure| measure.latency() == Some((class, stat))) {
                rows.push(row(Measure::Latency(class, stat).metric(), operations.success_latency(stat), Some(class)));
            }
        }
    }
    rows
}

fn whole_run_row(setting: usize, measure: String, cell: Cell) -> Row<'static> {
    Row {
        setting,
        window: Window::Whole.key(),
        clients: "",
        measure,
        cell,
        query: None,
        is_complement: false,
        failure_rate: None,
        operations: None,
    }
}

/// Returns the rows for the user's metrics of a single run. A sweep has them among its named metrics.
fn user_metric_rows(run: &Results, numbers: &MetricReader) -> Vec<Row<'static>> {
    let names = run.manifest().user_metrics.keys();
    let metrics = names.filter_map(|name| Metric::from_path(&format!("user.{name}")));
    metrics
        .map(|metric| {
            let measure = metric.column();
            whole_run_row(0, measure, numbers.cell(&Query { metric, narrow: Default::default() }, 0))
        })
        .collect()
}

/// Returns the rows for the named metrics, the `outcomes`, the harms of whole runs, and the other metrics.
fn sweep_rows<'a>(sweep: &SweepSummary, outcomes: &'a [Outcome], numbers: &MetricReader) -> Vec<Row<'a>> {
    let chosen = Columns::choose(sweep);
    let mut seen: Vec<_> = outcomes.iter().flat_map(|outcome| outcome_rows(outcome, &chosen.measures)).collect();
    let mut displayed: BTreeSet<_> = seen.iter().filter_map(|row| row.query.clone()).collect();
    for harm in sweep.harms.iter().filter(|harm| harm.kind == HarmKind::LostWrites) {
        let lost = whole_run_row(harm.setting, Metric::LostFraction.column(), harm.cell(false));
        seen.push(Row { operations: Some(harm.operations), ..lost });
        displayed.insert(Query { metric: Metric::LostFraction, narrow: Default::default() });
    }

    let mut metric_rows = |query: Query, cell: &dyn Fn(usize) -> Cell| {
        let measure = format!("{}{}", query.metric.column(), query.narrow);
        let row =
            |setting| Row { query: Some(query.clone()), ..whole_run_row(setting, measure.clone(), cell(setting)) };
        if displayed.insert(query.clone()) { (0..sweep.settings.len()).map(row).collect() } else { Vec::new() }
    };
    let mut rows = Vec::new();
    for (column, query) in chosen.named.iter().filter_map(|column| Some((column, column.query()?))) {
        rows.extend(metric_rows(query, &|setting| column.cell(setting)));
    }
    rows.extend(seen);
    for kind in run_harms::seen(sweep).into_iter().filter(|kind| *kind != CheckHarmKind::LostWrites) {
        let query = Query { metric: kind.declaration().metric.clone(), narrow: Default::default() };
        rows.extend(metric_rows(query.clone(), &|setting| numbers.cell(&query, setting)));
    }
    for column in chosen.others.iter().chain(&chosen.unchanged) {
        rows.extend(column.query().into_iter().flat_map(|query| metric_rows(query, &|setting| column.cell(setting))));
    }
    rows
}

impl Row<'_> {
    /// Returns the table's cell, with the interval from the stored samples.
    fn complete_cell(&self, numbers: &MetricReader) -> Cell {
        let Some(query) = &self.query else { return self.cell };
        let mut stored = numbers.cell(query, self.setting);
        if self.is_complement {
            stored = stored.complement();
        }
        // The table of a single run lacks the percentiles that rank failures last.
        if self.cell.value == Err(MissingReason::NoData) && stored.statistic == self.cell.statistic {
            return stored;
        }
        with_stored_interval(self.cell, &stored)
    }

    fn cells(&self, numbers: &MetricReader) -> [String; 9] {
        let cell = self.complete_cell(numbers);
        let format = |number: Option<f64>| match number {
            Some(f64::INFINITY) => "inf".into(),
            // Rates can be far below the six decimals of other result files.
            Some(number) if number.abs() < 1.0 => number.to_string(),
            Some(number) => plain(number),
            None => String::new(),
        };
        let value = cell.value.ok().or(cell.magnitude().filter(|value| value.is_infinite()));
        let interval = cell.estimate().and_then(|(_, interval)| interval);
        let (low, high) = interval.unzip();
        [
            self.window.into(),
            self.clients.into(),
            self.measure.clone(),
            format(value),
            format(low),
            format(high),
            interval.map_or(String::new(), |_| u8::from(cell.is_approximate).to_string()),
            format(self.failure_rate),
            self.operations.map_or(String::new(), |count| count.to_string()),
        ]
    }
}
