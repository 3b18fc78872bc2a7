//! The subject of a stored expectation: a metric or a property.

use dynamo_sim_core::check::{BoundKind, Expectation, QueryFilter, SeedAggregation, Subject};
use dynamo_sim_data::encoding::is_default;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const ALL_PROPERTIES: &str = "all properties";

/// The metric or the property of an expectation.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ExpectationSubject {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metric: Option<String>,
    /// The name of the property, or `all properties`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub property: Option<String>,
    /// Whether a run must violate the property.
    #[serde(default, skip_serializing_if = "is_default")]
    pub must_break: bool,
    /// Whether the expectation applies to the mean across seeds. Since format 9.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_of_mean: bool,
    /// The upper limit on the metric, if it is the same in all settings and covers all clients. Since format 16.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upper_limit: Option<f64>,
    /// The window of `upper_limit`, unless it is the whole run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
}

impl ExpectationSubject {
    pub(crate) fn from_expectation(expectation: &Expectation) -> ExpectationSubject {
        let (metric, property, must_break) = match &expectation.subject {
            Subject::Metric { query, .. } => (Some(query.metric.to_string()), None, false),
            Subject::Property { properties, is_all, must_break } => {
                let named = if *is_all { None } else { properties.iter().flatten().next() };
                (None, Some(named.map_or(ALL_PROPERTIES, |property| property.name()).into()), *must_break)
            }
        };
        let is_of_mean = expectation.over == Some(SeedAggregation::Mean);
        let (upper_limit, window) = upper_limit(expectation).unzip();
        ExpectationSubject { metric, property, must_break, is_of_mean, upper_limit, window: window.flatten() }
    }

    /// Parses the text that formats 1 to 7 store: `PROPERTY holds`, `PROPERTY breaks`, or one that starts with a
    /// metric.
    pub(crate) fn from_legacy_text(text: &str) -> ExpectationSubject {
        let (metric, property) = match text.rsplit_once(' ') {
            Some((property, "holds" | "breaks")) => (None, Some(property.into())),
            _ => (text.split_whitespace().next().map(String::from), None),
        };
        ExpectationSubject {
            metric,
            property,
            must_break: text.ends_with(" breaks"),
            is_of_mean: text.contains("mean over seeds"),
            ..ExpectationSubject::default()
        }
    }
}

/// Returns an expectation's upper limit with its window.
fn upper_limit(expectation: &Expectation) -> Option<(f64, Option<String>)> {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
    let window = query.narrow.window.clone();
    let is_general = expectation.points.is_empty()
        && query.narrow == QueryFilter { window: window.clone(), ..QueryFilter::default() };
    let bound = bounds.iter().find(|bound| is_general && matches!(bound.kind, BoundKind::Below | BoundKind::AtMost))?;
    Some((expectation.bound_at(bound, 0)?, window))
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExpectationKind<'a> {
    /// The named property must hold.
    Holds(&'a str),
    /// A run must violate the named property.
    Breaks(&'a str),
    /// A metric must be within bounds.
    Metric,
}

impl ExpectationKind<'_> {
    /// Every property that the configuration guarantees must hold.
    pub const ALL_HOLD: ExpectationKind<'static> = ExpectationKind::Holds(ALL_PROPERTIES);

    pub fn from_subject(subject: Option<&ExpectationSubject>) -> ExpectationKind<'_> {
        match subject {
            Some(ExpectationSubject { property: Some(name), must_break: true, .. }) => ExpectationKind::Breaks(name),
            Some(ExpectationSubject { property: Some(name), .. }) => ExpectationKind::Holds(name),
            _ => ExpectationKind::Metric,
        }
    }
}
