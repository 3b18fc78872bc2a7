//! The numbers of the report's tables for which the result files have another statistic than figures and screens.

use serde_json::{Value as Json, json};

use crate::check::expectation::Query;
use crate::encoding::Encoded;
use crate::measure::metrics::{Metric, OpClass, Stat};
use crate::results::numbers::{Cell, Numbers};
use crate::results::reader::Results;
use crate::results::settings_table::{Column, StoredCell};
use crate::view::figures::common::distinct;
use crate::view::figures::in_window;

/// By name: the statistic, and a cell with its interval for each setting.
pub(super) fn of(results: &Results) -> Json {
    let numbers = Numbers::new(results.into());
    let (queries, settings) = (queries(results, &numbers), numbers.settings().len());
    numbers.prepare(queries.iter().cloned());
    let entry = |query: &Query| {
        let all = Vec::from_iter((0..settings).map(|setting| numbers.cell(query, setting)));
        let Column { average, cells, .. } = Column::from_cells(query, &all);
        let cell = |(stored, cell): (&StoredCell, &Cell)| {
            let mut json = stored.encode();
            json["interval"] = json!(cell.interval);
            json
        };
        let has_data = cells.iter().any(|cell| *cell != StoredCell::default());
        has_data.then(|| {
            (
                query.to_string(),
                json!({ "average": average.encode(), "cells": Json::from_iter(cells.iter().zip(&all).map(cell)) }),
            )
        })
    };
    queries.iter().filter_map(entry).collect()
}

/// For each metric of the table of settings, its name in files, which ends with its unit.
pub(super) fn file_columns(results: &Results) -> Json {
    let columns = match results {
        Results::Run(run) => &run.values.columns,
        Results::Sweep(sweep) => &sweep.values.columns,
    };
    columns.iter().filter_map(|one| Some((one.of.clone(), one.query()?.metric.column()))).collect()
}

fn queries(results: &Results, numbers: &Numbers) -> Vec<Query> {
    let (metrics, windows, others): (Vec<Metric>, _, _) = match results {
        // The files count a failure with the time that it took.
        Results::Run(run) => {
            let classes = OpClass::ALL.iter().filter(|_| numbers.files.has_failures());
            (
                classes.flat_map(|class| Stat::ALL.iter().map(|stat| class.latency(*stat))).collect(),
                distinct(run.values.windows.names()),
                Vec::new(),
            )
        }
        // The files have medians.
        Results::Sweep(sweep) => {
            let rates =
                OpClass::ALL.iter().map(|class| class.success()).filter(|rate| sweep.settings.has(&rate.column()));
            let shown = sweep.values.columns.iter().filter_map(Column::query).map(|query| query.metric);
            let criteria = sweep
                .values
                .frontier
                .iter()
                .flat_map(|frontier| &frontier.of)
                .filter_map(|name| Metric::from_column(name));
            let others = shown
                .filter(|metric| !metric.is_pooled_percentile())
                .chain(criteria.filter(|metric| metric.quantile().is_none()));
            let others =
                others.filter(|metric| sweep.settings.has(&metric.column())).map(|metric| in_window(metric, "all"));
            (rates.collect(), distinct(sweep.windows.rows().map(|row| row.text("window"))), others.collect())
        }
    };
    let windows = ["all"].into_iter().chain(windows.iter().map(String::as_str));
    windows
        .flat_map(|window| metrics.iter().map(move |metric| in_window(metric.clone(), window)))
        .chain(others)
        .collect()
}
