//! Data types for expectations on a set of runs, which `evaluate` checks. Settings and axes are identified by index;
//! `scenario` resolves their names.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::properties::Property;
use crate::cluster::NoticeKind;
use crate::measure::humanize::{exact_with_unit, round_significant};
use crate::measure::metrics::{Metric, Unit};
use crate::measure::number::plain;

/// The comparison operator of a bound.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BoundKind {
    AtLeast,
    AtMost,
    Above,
    Below,
    Equals,
    /// Equal up to the tolerance given by `within`.
    #[serde(skip_deserializing)]
    #[schemars(skip)]
    CloseTo,
}

impl BoundKind {
    /// Returns the keyword used in scenario files.
    pub const fn word(self) -> &'static str {
        match self {
            BoundKind::AtLeast => "at_least",
            BoundKind::AtMost => "at_most",
            BoundKind::Above => "above",
            BoundKind::Below => "below",
            BoundKind::Equals => "equals",
            BoundKind::CloseTo => "close_to",
        }
    }
}

/// A bound, in the unit of the compared value.
#[derive(Clone, PartialEq, Debug)]
pub struct Bound {
    pub kind: BoundKind,
    /// One value for all settings, or one for each point along an axis; `None` skips the point.
    pub values: Vec<Option<f64>>,
}

/// The tolerance of `close_to`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Tolerance {
    /// In the unit of the metric.
    Absolute(f64),
    /// As a fraction of the bound.
    Relative(f64),
    /// In standard errors of the mean over the seeds.
    StandardErrors(f64),
}

/// How an expectation aggregates over seeds.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum SeedAggregation {
    /// Must hold for every seed.
    Each,
    /// Must hold for the mean across seeds.
    Mean,
    Median,
    /// Must hold for at least one seed.
    Some,
    /// Must hold for at least this fraction of seeds.
    Share(f64),
}

/// How a value is compared with that of another setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Comparison {
    /// The value divided by the other value.
    Ratio,
    Difference,
}

/// A filter that restricts a metric to part of a run, using the names in the results.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct QueryFilter {
    /// The time window; `None` means `all`.
    pub window: Option<String>,
    /// A client group, or `region:NAME`.
    pub client: Option<String>,
    /// The nodes; `None` means all nodes.
    pub nodes: Option<Vec<String>>,
    pub step: Option<String>,
}

/// A metric, optionally restricted to part of a run. Parsed from and displayed as
/// `METRIC [in WINDOW] [of GROUP | of region:NAME | of STEP] [at NODE]`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Query {
    #[doc(hidden)]
    pub metric: Metric,
    #[doc(hidden)]
    pub narrow: QueryFilter,
}

/// The right-hand side of a comparison.
#[derive(Clone, PartialEq, Debug)]
pub struct Versus {
    pub query: Query,
    /// For each of [`Expectation::settings`], the setting to compare with, if it exists.
    pub settings: Vec<Option<u32>>,
    pub comparison: Comparison,
}

/// The subject of an expectation.
#[derive(Clone, PartialEq, Debug)]
pub enum Subject {
    Metric {
        query: Query,
        versus: Option<Box<Versus>>,
        /// The bounds, all of which must hold.
        bounds: Vec<Bound>,
        /// The tolerance of `close_to`.
        within: Option<Tolerance>,
    },
    Property {
        /// For each of [`Expectation::settings`], the properties that are asserted there.
        properties: Vec<Vec<Property>>,
        /// Whether the scenario specifies `all` rather than one property.
        is_all: bool,
        /// Whether a violation is expected.
        must_break: bool,
    },
}

/// An assertion about a metric or property across a set of runs.
#[derive(Clone, PartialEq, Debug)]
pub struct Expectation {
    pub subject: Subject,
    /// Indices of the settings that the expectation applies to.
    pub settings: Vec<u32>,
    /// Each setting's position on the axis if bounds are lists; otherwise empty.
    pub points: Vec<u32>,
    /// How to aggregate over seeds. The default is every seed, or at least one if a violation is expected.
    pub over: Option<SeedAggregation>,
    /// The entry in the claims ledger that this expectation tests.
    pub claim: Option<String>,
    /// The doubts despite which the expectation may pass.
    pub accepted: Vec<NoticeKind>,
}

impl Expectation {
    /// Formats the expectation for the setting at `position` in [`Expectation::settings`], e.g. `stale.reads equals 1`.
    pub fn text(&self, position: usize) -> String {
        match &self.subject {
            Subject::Property { properties, is_all, must_break } => {
                let name = match (is_all, properties.get(position).and_then(|list| list.first())) {
                    (false, Some(property)) => property.name(),
                    _ => "all properties",
                };
                format!("{name} {}", if *must_break { "breaks" } else { "holds" })
            }
            Subject::Metric { query, versus, bounds, within } => {
                let mut text = query.to_string();
                let mut unit = query.metric.unit();
                if let Some(versus) = versus {
                    let operator = match versus.comparison {
                        Comparison::Ratio => "divided by",
                        Comparison::Difference => "minus",
                    };
                    if versus.comparison == Comparison::Ratio {
                        unit = Unit::Ratio;
                    }
                    let is_same_query = versus.query == *query;
                    let other =
                        if is_same_query { "that of the other setting".to_string() } else { versus.query.to_string() };
                    text.push_str(&format!(" {operator} {other}"));
                }
                let bounds = bounds.iter().filter_map(|bound| {
                    let value = self.bound_at(bound, position)?;
                    let tolerance = match (bound.kind, within) {
                        (BoundKind::CloseTo, Some(Tolerance::Absolute(margin))) => {
                            format!(" within {}", shown(*margin, unit))
                        }
                        (BoundKind::CloseTo, Some(Tolerance::Relative(margin))) => {
                            format!(" within {}%", plain(margin * 100.0))
                        }
                        (BoundKind::CloseTo, Some(Tolerance::StandardErrors(margin))) => {
                            format!(" within {}se", plain(*margin))
                        }
                        _ => String::new(),
                    };
                    Some(format!(" {} {}{tolerance}", bound.kind.word(), shown(value, unit)))
                });
                text.push_str(&bounds.collect::<Vec<_>>().join(" and"));
                match self.over {
                    None | Some(SeedAggregation::Each) => {}
                    Some(SeedAggregation::Mean) => text.push_str(", mean over seeds"),
                    Some(SeedAggregation::Median) => text.push_str(", median over seeds"),
                    Some(SeedAggregation::Some) => text.push_str(", in some seed"),
                    Some(SeedAggregation::Share(fraction)) => {
                        text.push_str(&format!(", in {}% of the seeds", plain(fraction * 100.0)))
                    }
                }
                text
            }
        }
    }

    /// Returns the value of `bound` for the setting at `position`, or `None` if the bound skips that setting.
    pub fn bound_at(&self, bound: &Bound, position: usize) -> Option<f64> {
        match bound.values.as_slice() {
            [only] => *only,
            values => values.get(*self.points.get(position)? as usize).copied().flatten(),
        }
    }
}

/// Formats `value` with its unit.
pub fn shown(value: f64, unit: Unit) -> String {
    if value == f64::INFINITY {
        return "infinity".into();
    }
    if unit == Unit::Ms && value.abs() >= 1_000.0 {
        return format!("{}s", plain(value / 1_000.0));
    }
    let suffix = match unit {
        Unit::Ms => "ms",
        Unit::Bytes => "B",
        Unit::PerSecond => "/s",
        Unit::Count | Unit::Fraction | Unit::PerOp | Unit::Ratio => "",
        Unit::Risk => return exact_with_unit(round_significant(value, 6), unit),
    };
    format!("{}{suffix}", plain(value))
}
