//! Parses and expands the entries of a metric list. An entry is a single metric, a topic of several metrics, or `tail`.

use std::fmt;

use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, Stat, Topic};
use dynamo_sim_data::InputError;

use super::catalog::NameCatalog;
use super::tail;
use crate::metrics::parse_query;

/// A parsed entry of a metric list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ShowEntry {
    Metric(Query),
    Topic(Topic, QueryFilter),
    /// The entry `tail`, which requests the latency breakdown for a window.
    Tail {
        window: String,
    },
}

impl ShowEntry {
    pub fn parse(text: &str) -> Result<ShowEntry, InputError> {
        if let Ok((name, narrow)) = QueryFilter::split(text)
            && let Some(topic) = Topic::from_name(name)
        {
            return Ok(ShowEntry::Topic(topic, narrow));
        }
        if let Some(window) = tail::parse_window(text)? {
            return Ok(ShowEntry::Tail { window });
        }
        parse_query(text).map(ShowEntry::Metric)
    }

    /// Expands the entry into queries. A topic omits metrics that these runs cannot have, and fails only if none is
    /// left.
    pub fn queries(&self, catalog: &NameCatalog) -> Result<Vec<Query>, InputError> {
        self.queries_split_by(TopicSplit::default(), catalog)
    }

    pub(crate) fn queries_split_by(&self, split: TopicSplit, catalog: &NameCatalog) -> Result<Vec<Query>, InputError> {
        let names = match self {
            ShowEntry::Tail { .. } => {
                return Err(InputError::new("`tail` is a table of several values; specify a single metric"));
            }
            ShowEntry::Metric(query) => {
                catalog.check_query(query)?;
                return Ok(vec![query.clone()]);
            }
            ShowEntry::Topic(topic, narrow) => topic_metric_names(*topic, narrow, split, catalog),
        };
        let attempts = names.iter().map(|name| {
            let parsed = parse_query(name)?;
            catalog.check_query(&parsed)?;
            Ok(parsed)
        });
        collect_successes(attempts)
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
pub(crate) fn topic_metric_names(
    topic: Topic,
    narrow: &QueryFilter,
    split: TopicSplit,
    catalog: &NameCatalog,
) -> Vec<String> {
    let is_single_node = split.by_node || narrow.nodes.as_ref().is_some_and(|nodes| nodes.len() == 1);
    let is_per_window = split.by_time || narrow.window.is_some() || catalog.lacks_repair_totals;
    let mut names = Vec::new();
    for metric in topic.metrics() {
        let metric = match metric.per_window() {
            // The imbalance of a single node is meaningless, so show its fraction of the load instead.
            Metric::MaxOverMean(load) if is_single_node => Metric::LoadShare(load),
            Metric::SiblingsWhenFound if catalog.lacks_repair_totals => Metric::Siblings(Stat::Mean),
            Metric::AntiEntropyUnneeded if catalog.lacks_repair_totals => Metric::AntiEntropyWasted,
            per_window if is_per_window => per_window,
            _ => metric,
        };
        names.push(format!("{metric}{narrow}"));
    }
    names
}

/// Collects the successful results. If all attempts failed, returns the first error.
pub fn collect_successes<T, E>(attempts: impl IntoIterator<Item = Result<T, E>>) -> Result<Vec<T>, E> {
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

impl fmt::Display for ShowEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ShowEntry::Tail { window } => f.write_str(&tail::format_name(window)),
            ShowEntry::Metric(query) => query.fmt(f),
            ShowEntry::Topic(topic, narrow) => write!(f, "{}{narrow}", topic.name()),
        }
    }
}
