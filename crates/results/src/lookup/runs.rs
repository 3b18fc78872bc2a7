//! Reads the metrics of each stored run from whichever files contain them.

use std::collections::BTreeMap;
use std::io::BufReader;

use dynamo_sim_campaign::aggregate::{Distributions, OperationSubset, Row};
use dynamo_sim_core::check::{Query, QueryFilter, REGION_PREFIX};
use dynamo_sim_core::measure::{Metric, MetricValue};
use dynamo_sim_data::encoding::Named;
use dynamo_sim_data::packed_run::Values;

use super::tidy_tables::TidyTable;
use super::{MetricReader, ResultFiles};
use crate::error::{Cause, StoredError};
use crate::journal::{FINISHED, finished};
use crate::outcomes::{Outcome, builder};
use crate::reader::SweepFiles;
use crate::summary::{SingleRunSummary, Value};
use crate::upgrade::rows::upgrade_row;

/// A callback that receives a run's setting, seed, metrics and latencies.
type RunVisitor<'a> = dyn FnMut(usize, u64, &Row, &Distributions) + 'a;

/// The setting, seed, metrics and latencies of each run.
pub(super) type DecodedRuns = Vec<(usize, u64, Row, Distributions)>;

/// Up to this many runs stay in memory once they are read, since each figure asks for other metrics. A run with
/// regions, client groups and faults takes about 200 kB.
const MAX_CACHED_RUNS: usize = 400;

impl MetricReader<'_> {
    /// Rebuilds the outcome table, for result formats that do not store all of it.
    pub(crate) fn rebuild_outcomes(&self) -> Result<Vec<Outcome>, StoredError> {
        let compares_phases = matches!(self.files, ResultFiles::Sweep(sweep) if !sweep.values.phases.is_empty());
        let options = builder::TableOptions { compares_phases, has_throughput: false, approximation: None };
        let table = builder::build_table(options, |visit| {
            self.for_each_run(&mut |setting, _, row, latencies| visit(setting, row, latencies))
        })?;
        Ok(builder::filter_for_storage(table))
    }

    pub(super) fn for_each_run(&self, visit: &mut RunVisitor<'_>) -> Result<(), StoredError> {
        if let Some(runs) = self.run_cache.get() {
            runs.iter().for_each(|(setting, seed, row, latencies)| visit(*setting, *seed, row, latencies));
            return Ok(());
        }
        let is_small = match self.files {
            ResultFiles::Run(_) => true,
            ResultFiles::Sweep(sweep) => sweep.run_count() <= MAX_CACHED_RUNS,
        };
        let mut runs = Vec::new();
        self.read_runs(&mut |setting, seed, row, latencies| {
            let row = upgrade_row(row, self.manifest);
            visit(setting, seed, &row, &latencies);
            if is_small {
                runs.push((setting, seed, row, latencies));
            }
        })?;
        if is_small {
            _ = self.run_cache.set(runs);
        }
        Ok(())
    }

    fn read_runs(&self, visit: &mut dyn FnMut(usize, u64, Row, Distributions)) -> Result<(), StoredError> {
        if matches!(self.files, ResultFiles::Sweep(_)) && self.store.contains(FINISHED) {
            let lines = BufReader::new(self.store.reader(FINISHED)?);
            return finished::for_each_run(&self.store.file_path(FINISHED), lines, visit);
        }
        let columns = BTreeMap::from_iter(Metric::all().into_iter().map(|metric| (metric.column(), metric)));
        let mut rows = match self.files {
            ResultFiles::Sweep(sweep) => rows_from_csv(sweep, &columns),
            ResultFiles::Run(run) => [(
                (0, run.values.seed),
                Row {
                    samples: self.read_run_samples()?.into_iter().collect(),
                    ..row_from_summary(&run.values, &columns)
                },
            )]
            .into(),
        };
        let seed_column = 1 + self.settings().first().map_or(0, |axes| axes.len());
        // Parsing a metric's name costs more than the rest of a row, and each group repeats the names.
        let mut metrics = BTreeMap::new();
        self.for_each_csv_row(TidyTable::Slices.file_name(), &mut |cells| {
            let &[seed, window, group, region, nodes, step, metric, _, value, ref lower_bound @ ..] =
                cells.get(seed_column..)?
            else {
                return None;
            };
            let row = rows.get_mut(&(cells[0].parse().ok()?, seed.parse().ok()?))?;
            if !metrics.contains_key(metric) {
                metrics.insert(metric.to_string(), Metric::from_path(metric));
            }
            let Some(metric) = metrics[metric].clone() else { return Some(()) };
            let query = Query { metric, narrow: parse_filter([window, group, region, nodes, step]) };
            match lower_bound.first().and_then(|lower_bound| lower_bound.parse().ok()) {
                // The other files record only that the duration has not ended.
                Some(lower_bound) => row.replace(query, MetricValue::AtLeast(lower_bound)),
                None => row.asked.push((query, value.parse().map_or(MetricValue::TooFewSamples, to_metric_value))),
            }
            Some(())
        })?;
        for ((setting, seed), row) in rows {
            visit(setting, seed, row, Distributions::default());
        }
        Ok(())
    }

    /// Calls `read` with the cells of each row of `file`, if it was stored. `read` returns `None` for a malformed row.
    pub(super) fn for_each_csv_row(
        &self,
        file: &str,
        read: &mut dyn FnMut(&[&str]) -> Option<()>,
    ) -> Result<(), StoredError> {
        if !self.has_file(file) {
            return Ok(());
        }
        dynamo_sim_data::tidy_csv::for_each_row(&mut self.store.reader(file)?, read)
            .map_err(|line| Cause::DamagedLine.at_line(self.store.file_path(file), line))
    }
}

/// Parses the cells of a table row that say which operations it covers.
pub(super) fn parse_filter([window, group, region, nodes, step]: [&str; 5]) -> QueryFilter {
    let non_empty = |name: &str| (!name.is_empty()).then(|| name.to_string());
    QueryFilter {
        window: non_empty(window).filter(|name| name != "all"),
        client: non_empty(group).or(non_empty(region).map(|name| format!("{REGION_PREFIX}{name}"))),
        nodes: non_empty(nodes).map(|nodes| nodes.split(' ').map(String::from).collect()),
        step: non_empty(step),
    }
}

fn to_metric_value(number: f64) -> MetricValue {
    if number.is_finite() { MetricValue::Number(number) } else { MetricValue::Never }
}

fn sorted_values(values: impl Iterator<Item = (Metric, MetricValue)>) -> Values {
    BTreeMap::from_iter(values).into_iter().collect()
}

fn rows_from_csv(sweep: &SweepFiles, columns: &BTreeMap<String, Metric>) -> BTreeMap<(usize, u64), Row> {
    let columns: Vec<_> = columns.iter().filter(|(column, _)| sweep.runs.has(column)).collect();
    let runs = sweep.runs.rows().filter_map(|cells| {
        let values = columns.iter().filter_map(|(column, metric)| {
            // The file does not distinguish too few samples from no data.
            let too_few = || metric.quantile().filter(|q| *q < 1.0).map(|_| MetricValue::TooFewSamples);
            Some(((*metric).clone(), cells.number(column).map(to_metric_value).or_else(too_few)?))
        });
        let row = Row { columns: sorted_values(values), ..Row::default() };
        Some(((cells.text("setting").parse().ok()?, cells.text("seed").parse().ok()?), row))
    });
    runs.collect()
}

fn row_from_summary(run: &SingleRunSummary, columns: &BTreeMap<String, Metric>) -> Row {
    let during = run
        .overview
        .iter()
        .flat_map(|overview| &overview.clients_during.0)
        .map(|client| (Some("during".into()), client));
    let client_values = run.clients.0.iter().map(|client| (None, client)).chain(during);
    let node_values = run.nodes.0.iter().flat_map(|(node, values)| {
        let narrow = QueryFilter { nodes: Some(vec![node.clone()]), ..QueryFilter::default() };
        summary_values(columns, values)
            .into_iter()
            .map(move |(metric, value)| (Query { metric, narrow: narrow.clone() }, value))
    });
    Row {
        columns: summary_values(columns, &run.metrics),
        windows: run.windows.0.iter().map(|(name, values)| (name.clone(), summary_values(columns, values))).collect(),
        parts: client_values
            .map(|(window, (name, values))| {
                (OperationSubset { window, clients: Some(name.clone()) }, summary_values(columns, values))
            })
            .collect(),
        asked: node_values.collect(),
        unfinished_times: run.unfinished_times.clone(),
        ..Row::default()
    }
}

fn summary_values(columns: &BTreeMap<String, Metric>, values: &Named<Value>) -> Values {
    sorted_values(values.0.iter().filter_map(|(column, value)| {
        let metric = columns.get(column)?.clone();
        // The file uses null both for a duration that never ended and for too few samples.
        let missing = if metric.samples_needed() == 1 && metric.is_of_the_whole_run() {
            MetricValue::Never
        } else {
            MetricValue::TooFewSamples
        };
        Some((metric, value.as_f64().map_or(missing, MetricValue::Number)))
    }))
}
