//! Parses, validates and formats metric queries:
//! `METRIC [in WINDOW] [of GROUP | of region:NAME | of STEP] [at NODE …]`.

use std::fmt;
use std::str::FromStr;

use super::expectation::{Query, QueryFilter};
use crate::measure::metrics::{FilterDimension, Metric};

/// The prefix that selects a region instead of a client group. It is unambiguous because names cannot contain colons.
/// On its own, it denotes clients without a region.
pub const REGION_PREFIX: &str = "region:";

/// An error from parsing or validating a [`Query`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum QueryError {
    /// The text is not in query syntax.
    Form,
    /// No metric has this path.
    UnknownMetric(String),
    /// The metric does not support this filter.
    NotMeasuredPer {
        /// The path of the metric.
        metric: String,
        /// `window`, `group`, `region` or `node`.
        part: &'static str,
    },
    /// The metric with this path requires an `at NODE` filter.
    NeedsNode(String),
}

impl fmt::Display for QueryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            QueryError::Form => {
                f.write_str("the syntax is METRIC [in WINDOW] [of GROUP | of region:NAME | of STEP] [at NODE]")
            }
            QueryError::UnknownMetric(path) => write!(f, "unknown metric {path:?}"),
            QueryError::NotMeasuredPer { metric, part } => {
                write!(f, "`{metric}` is not measured per {part}")?;
                Metric::from_path(metric).iter().try_for_each(|known| write!(f, " because {}", known.why_not_per(part)))
            }
            QueryError::NeedsNode(metric) => write!(f, "`{metric}` requires a node, for example `{metric} at n1`"),
        }
    }
}

impl std::error::Error for QueryError {}

impl QueryFilter {
    /// Returns advice on how to get more samples. Only some windows grow with `duration`.
    pub fn advice_for_more_samples(&self) -> String {
        match self.window.as_deref() {
            None | Some("all" | "after") => "raise `duration`".into(),
            Some("before") => "start the first fault later".into(),
            Some(window) => format!("lengthen the window `{window}` or raise the request rate"),
        }
    }

    /// Splits a query into its first word and its filters. The name after `of` is always stored as `client`.
    ///
    /// # Errors
    /// Returns [`QueryError::Form`] if the text is not in query syntax.
    pub fn split(text: &str) -> Result<(&str, QueryFilter), QueryError> {
        let mut words = text.split_whitespace().peekable();
        let mut narrow = QueryFilter::default();
        let first = words.next().ok_or(QueryError::Form)?;
        while let Some(keyword) = words.next() {
            let name = words.next().filter(|name| *name != REGION_PREFIX).ok_or(QueryError::Form)?.to_string();
            let is_repeated = match keyword {
                "in" => narrow.window.replace(name).is_some(),
                "of" => narrow.client.replace(name).is_some(),
                "at" => {
                    let others = std::iter::from_fn(|| words.next_if(|word| !["in", "of", "at"].contains(word)));
                    narrow.nodes.replace([name].into_iter().chain(others.map(String::from)).collect()).is_some()
                }
                _ => return Err(QueryError::Form),
            };
            if is_repeated {
                return Err(QueryError::Form);
            }
        }
        Ok((first, narrow))
    }

    /// Returns the selected client region, if any.
    pub fn region(&self) -> Option<&str> {
        self.client.as_deref()?.strip_prefix(REGION_PREFIX)
    }

    /// Returns the selected client group, if any.
    pub fn group(&self) -> Option<&str> {
        if self.region().is_none() { self.client.as_deref() } else { None }
    }
}

/// The methods of [`Query`] that the root crate does not export.
pub trait QueryExt {
    /// Parses a query without checking that the metric supports its filters. The metric may carry the unit suffix of
    /// its column name.
    fn as_written(text: &str) -> Result<Query, QueryError>;

    /// Checks that the metric supports the filters, and returns the query in canonical form.
    fn checked(self) -> Result<Query, QueryError>;
}

impl QueryExt for Query {
    fn as_written(text: &str) -> Result<Query, QueryError> {
        let (path, mut narrow) = QueryFilter::split(text)?;
        let metric = Metric::from_column(path).ok_or_else(|| QueryError::UnknownMetric(path.into()))?;
        if metric.narrowing() == FilterDimension::Step && narrow.region().is_none() {
            narrow.step = narrow.client.take();
        }
        Ok(Query { metric, narrow })
    }

    fn checked(mut self) -> Result<Query, QueryError> {
        self.narrow.window.take_if(|window| window == "all");
        let Query { metric, narrow } = &self;
        let parts = [
            ("window", narrow.window.is_some(), metric.has_windows()),
            ("group", narrow.group().is_some(), metric.has_groups()),
            ("region", narrow.region().is_some(), metric.has_groups()),
            ("node", narrow.nodes.is_some(), metric.has_nodes()),
        ];
        match parts.into_iter().find(|(_, is_set, is_supported)| *is_set && !is_supported) {
            Some((part, ..)) => Err(QueryError::NotMeasuredPer { metric: metric.to_string(), part }),
            None if metric.needs_node() && narrow.nodes.is_none() => Err(QueryError::NeedsNode(metric.to_string())),
            None => Ok(self),
        }
    }
}

impl FromStr for Query {
    type Err = QueryError;

    fn from_str(text: &str) -> Result<Query, QueryError> {
        Query::as_written(text)?.checked()
    }
}

/// Writes each filter with a leading space.
impl fmt::Display for QueryFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes = self.nodes.as_ref().map(|nodes| nodes.join(" "));
        let parts = [("in", &self.window), ("of", &self.client), ("at", &nodes), ("of", &self.step)];
        parts
            .into_iter()
            .try_for_each(|(keyword, name)| name.iter().try_for_each(|name| write!(f, " {keyword} {name}")))
    }
}

impl fmt::Display for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.metric, self.narrow)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_and_format(text: &str) -> String {
        text.parse::<Query>().map_or_else(|error| error.to_string(), |query| query.to_string())
    }

    #[test]
    fn display_and_parse_round_trip() {
        for name in ["ops.success in cut of region:ap", "hints.created in in at n1 n2", "recovery.time of cut"] {
            assert_eq!(parse_and_format(name), name);
        }
        assert_eq!(parse_and_format(" get.latency.p99_ms  of web in all"), "get.latency.p99 of web");
        for metric in Metric::all().into_iter().filter(|metric| !metric.needs_node()) {
            assert_eq!(parse_and_format(&metric.column()), metric.to_string());
        }
    }

    #[test]
    fn unsupported_filters_and_bad_syntax_are_rejected() {
        assert!(
            parse_and_format("lost.writes in cut").starts_with("`lost.writes` is not measured per window because ")
        );
        assert!(
            parse_and_format("hints.created of region:ap")
                .starts_with("`hints.created` is not measured per region because ")
        );
        assert!(parse_and_format("get.count at n1").starts_with("`get.count` is not measured per node because "));
        for text in ["", "get.count in", "get.count in a in b", "get.count during cut", "get.count of region:"] {
            assert_eq!(text.parse::<Query>(), Err(QueryError::Form), "{text}");
        }
    }
}
