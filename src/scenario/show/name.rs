//! An entry in a list of numbers: one number, or a topic that stands for several.

use std::fmt;

use super::parts::Parts;
use super::tail;
use crate::check::expectation::{Narrow, Query};
use crate::measure::metrics::{Metric, Stat, Topic};
use crate::scenario::input_error::InputError;
use crate::scenario::metrics::query;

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

    /// Its numbers. A topic leaves out those that these runs cannot have, and fails only if none is left.
    pub fn queries(&self, parts: &Parts) -> Result<Vec<Query>, InputError> {
        self.queries_split_by(TopicSplit::default(), parts)
    }

    pub fn queries_split_by(&self, split: TopicSplit, parts: &Parts) -> Result<Vec<Query>, InputError> {
        let names = match self {
            ShownName::Tail { .. } => return Err(InputError::new("`tail` is a table, and a number is needed here")),
            ShownName::Number(number) => {
                parts.check(number)?;
                return Ok(vec![number.clone()]);
            }
            ShownName::Topic(topic, narrow) => names_in(*topic, narrow, split, parts),
        };
        let attempts = names.iter().map(|name| {
            let number = query(name)?;
            parts.check(&number)?;
            Ok(number)
        });
        successes(attempts)
    }
}

/// The dimensions by which a view splits the numbers of a topic.
#[derive(Clone, Copy, Default)]
pub(crate) struct TopicSplit {
    pub by_node: bool,
    /// By window, or by bucket of a series.
    pub by_time: bool,
}

/// The names of a topic's numbers in a part of a run, whether or not runs measure them there.
pub(crate) fn names_in(topic: Topic, narrow: &Narrow, split: TopicSplit, parts: &Parts) -> Vec<String> {
    let is_about_one_node = split.by_node || narrow.nodes.as_ref().is_some_and(|nodes| nodes.len() == 1);
    let is_per_window = split.by_time || narrow.window.is_some() || parts.lacks_totals;
    let mut names = Vec::new();
    for metric in topic.metrics() {
        let metric = match metric.per_window() {
            // One node is always in balance with itself.
            Metric::MaxOverMean(load) if is_about_one_node => Metric::LoadShare(load),
            Metric::SiblingsWhenFound if parts.lacks_totals => Metric::Siblings(Stat::Mean),
            Metric::AntiEntropyUnneeded if parts.lacks_totals => Metric::AntiEntropyWasted,
            per_window if is_per_window => per_window,
            _ => metric,
        };
        names.push(format!("{metric}{narrow}"));
    }
    names
}

/// The attempts that succeeded or, if none did, the first error.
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
            ShownName::Number(number) => number.fmt(f),
            ShownName::Topic(topic, narrow) => write!(f, "{}{narrow}", topic.name()),
        }
    }
}
