//! Parses and expands the entries of a metric list. An entry is a single metric, a topic of several metrics, or `tail`.

use std::fmt;

use super::parts::Parts;
use super::tail;
use crate::check::expectation::{Narrow, Query};
use crate::measure::metrics::{Metric, Stat, Topic};
use crate::scenario::input_error::InputError;
use crate::scenario::metrics::query;

/// A parsed entry of a metric list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum ShownName {
    Number(Query),
    Topic(Topic, Narrow),
    /// The latency breakdown.
    Tail {
        window: String,
    },
}

impl ShownName {
    pub fn parse(text: &str) -> Result<ShownName, InputError> {
        if let Ok((name, narrow)) = Narrow::split(text)
            && let Some(topic) = Topic::from_name(name)
        {
            return Ok(ShownName::Topic(topic, narrow));
        }
        if let Some(window) = tail::parse_window(text)? {
            return Ok(ShownName::Tail { window });
        }
        query(text).map(ShownName::Number)
    }

    /// Expands the entry into queries. A topic omits metrics that these runs cannot have, and fails only if none is
    /// left.
    pub fn queries(&self, catalog: &Parts) -> Result<Vec<Query>, InputError> {
        self.queries_split_by(TopicSplit::default(), catalog)
    }

    pub fn queries_split_by(&self, split: TopicSplit, catalog: &Parts) -> Result<Vec<Query>, InputError> {
        let names = match self {
            ShownName::Tail { .. } => return Err(InputError::new("`tail` is a table, and a number is needed here")),
            ShownName::Number(query) => {
                catalog.check(query)?;
                return Ok(vec![query.clone()]);
            }
            ShownName::Topic(topic, narrow) => names_in(*topic, narrow, split, catalog),
        };
        let attempts = names.iter().map(|name| {
            let parsed = query(name)?;
            catalog.check(&parsed)?;
            Ok(parsed)
        });
        successes(attempts)
    }
}

/// The dimensions by which a view splits the metrics of a topic.
#[derive(Clone, Copy, Default)]
pub(crate) struct TopicSplit {
    pub by_node: bool,
    /// By window, or by bucket of a series.
    pub by_time: bool,
}

/// Returns the names of a topic's metrics with the filter `narrow` applied, whether or not runs measure them.
pub(crate) fn names_in(topic: Topic, narrow: &Narrow, split: TopicSplit, catalog: &Parts) -> Vec<String> {
    let is_single_node = split.by_node || narrow.nodes.as_ref().is_some_and(|nodes| nodes.len() == 1);
    let is_per_window = split.by_time || narrow.window.is_some() || catalog.lacks_totals;
    let mut names = Vec::new();
    for metric in topic.metrics() {
        let metric = match metric.per_window() {
            // The imbalance of a single node is meaningless, so show its fraction of the load instead.
            Metric::MaxOverMean(load) if is_single_node => Metric::LoadShare(load),
            Metric::SiblingsWhenFound if catalog.lacks_totals => Metric::Siblings(Stat::Mean),
            Metric::AntiEntropyUnneeded if catalog.lacks_totals => Metric::AntiEntropyWasted,
            per_window if is_per_window => per_window,
            _ => metric,
        };
        names.push(format!("{metric}{narrow}"));
    }
    names
}

/// Collects the successful results. If all attempts failed, returns the first error.
pub(crate) fn successes<T, E>(attempts: impl IntoIterator<Item = Result<T, E>>) -> Result<Vec<T>, E> {
    let mut values = Vec::new();
    let mut first_error = None;
    for attempt in attempts {
        match attempt {
            Ok(value) => values.push(value),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    match first_error {
        Some(error) if values.is_empty() => Err(error),
        _ => Ok(values),
    }
}

impl fmt::Display for ShownName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ShownName::Tail { window } => f.write_str(&tail::name_in(window)),
            ShownName::Number(query) => query.fmt(f),
            ShownName::Topic(topic, narrow) => write!(f, "{}{narrow}", topic.name()),
        }
    }
}
