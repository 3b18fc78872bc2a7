//! Which mechanisms had work in a sweep, and which numbers of a topic are worth a column.

use std::io;

use super::varying::{Difference, words_of_axes};
use super::{Column, StoredCell};
use crate::campaign::aggregate::Aggregate;
use crate::kernel::sort;
use crate::measure::metrics::{Kind, LoadKind, Metric, Topic};
use crate::scenario::Loaded;

/// The signs that a sweep asks about a topic, the strongest first.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct Relevance {
    is_on_an_axis: bool,
    is_configured: bool,
    /// Of its numbers other than counts, which grow with any load.
    spread: f64,
}

/// The names of the topics that had work, the most relevant first.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(in crate::results) fn active_topics(loaded: &Loaded, aggregate: &Aggregate) -> io::Result<Vec<String>> {
    let measured = aggregate.metrics();
    let mut metrics: Vec<_> = Topic::ALL.iter().flat_map(|topic| topic.metrics()).collect();
    metrics.retain(|metric| measured.contains(metric));
    let mut active = Vec::new();
    aggregate.of_metrics(&metrics, |metric, numbers| {
        if numbers.iter().flatten().any(|number| *number > Some(0.0)) {
            active.push(Difference::of(metric, numbers));
        }
    })?;

    let axis_words = words_of_axes(loaded);
    let written_fields = loaded.written_cluster_fields();
    let mut topics = Vec::new();
    for &topic in Topic::ALL {
        let numbers: Vec<_> = active.iter().filter(|number| topic.heading(&number.metric).is_some()).collect();
        if numbers.is_empty() {
            continue;
        }
        let spreads = numbers.iter().filter(|number| number.metric.kind() != Kind::Count).map(|number| number.spread);
        let relevance = Relevance {
            is_on_an_axis: axis_words.iter().any(|word| topic.scenario_fields().contains(word)),
            is_configured: written_fields.iter().any(|field| topic.scenario_fields().contains(&field.as_str())),
            spread: spreads.fold(1.0, f64::max),
        };
        topics.push((topic, relevance));
    }
    sort::by(&mut topics, |(_, a), (_, b)| b.partial_cmp(a).expect("a spread is a number"));
    Ok(topics.iter().map(|(topic, _)| topic.name().into()).collect())
}

impl Column {
    /// Whether it was measured, and is zero wherever it was.
    pub(crate) fn is_zero(&self) -> bool {
        !self.has_news() && self.cells.iter().any(|cell| cell.value == Some(0.0))
    }

    pub(super) fn has_news(&self) -> bool {
        let has_news = |cell: &StoredCell| cell.value > Some(0.0) || cell.never || cell.runs_unfinished.is_some();
        self.in_settle.is_some() || self.cells.iter().any(has_news)
    }
}

/// Hides those of a topic's columns that are empty, zero or a repetition. If all are, the first that was measured stays.
pub(crate) fn hide_idle(columns: &mut [Column]) {
    let mut previous: &[StoredCell] = &[];
    for column in columns.iter_mut() {
        let is_repetition = column.cells == previous && column.query().is_some_and(|query| may_repeat(&query.metric));
        column.is_hidden = is_repetition || !column.has_news();
        previous = &column.cells;
    }
    if !columns.is_empty() && columns.iter().all(|column| column.is_hidden) {
        let first_zero = columns.iter().position(Column::is_zero);
        columns[first_zero.unwrap_or(0)].is_hidden = false;
    }
}

/// Whether a number usually equals the one before it in its topic: capacities are equal, and each copy is sent once.
fn may_repeat(metric: &Metric) -> bool {
    match metric.per_window() {
        Metric::MaxOverMean(kind) | Metric::LoadShare(kind) => kind == LoadKind::LoadPerCapacity,
        other => other == Metric::MovementKeys,
    }
}
