//! A column for each mechanism that an axis or a step names.

use std::io;

use super::{Column, StoredCell, asked, varying};
use crate::campaign::aggregate::Aggregate;
use crate::check::expectation::{Narrow, Query};
use crate::measure::Metric;
use crate::measure::metrics::MetricOp;
use crate::scenario::Loaded;

/// The column of the metric that ranks the settings, then those of the axes, then those of the steps. A mechanism that did
/// nothing in any setting has none.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(in crate::results) fn mechanisms(
    loaded: &Loaded,
    aggregate: &Aggregate,
    ranked: Option<&Query>,
) -> io::Result<Vec<Column>> {
    // The table of cases has their recovery.
    let (of_axes, of_steps) = match loaded.base.has_cases() {
        true => Default::default(),
        false => (varying::of_axes(loaded, aggregate)?, of_steps(loaded, aggregate)),
    };
    let mut queries = Vec::from_iter(ranked.cloned());
    for metric in of_axes.iter().chain(&of_steps) {
        let query = Query { metric: metric.clone(), narrow: Narrow::default() };
        queries.extend((!queries.contains(&query)).then_some(query));
    }
    let columns =
        queries.iter().zip(asked::of_sweep(loaded, &queries, aggregate)?).filter_map(|(query, mut column)| {
            // Runs count attempts only if their clients can make several.
            if query.metric == Metric::Tries(MetricOp::Ops) {
                let uncounted = column.cells.iter_mut().filter(|cell| cell.value.is_none());
                uncounted.for_each(|cell| *cell = StoredCell::from_value(Some(1.0)));
            }
            let is_needed = Some(query) == ranked || query.metric == varying::FALSE_ALARMS;
            (is_needed || column.has_news()).then_some(Column { asked: false, ..column })
        });
    Ok(columns.collect())
}

/// A fault names the recovery from it, and a change of the members the data that moves.
fn of_steps(loaded: &Loaded, aggregate: &Aggregate) -> Vec<Metric> {
    let (measured, steps) = (aggregate.metrics(), || loaded.settings.iter().flat_map(|setting| &setting.spec.script));
    let all = [Metric::RecoveryTime, Metric::MovementTime, Metric::MovementReassigned].into_iter();
    all.filter(|metric| measured.contains(metric) && steps().any(|step| step.action.disturbs())).collect()
}
