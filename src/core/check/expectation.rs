//! Expectations of a set of runs as plain values. Settings and axes are numbers here, not names.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::measure::humanize::{exact_with_unit, round_significant};
use crate::measure::metrics::{Metric, Unit};
use crate::measure::number::plain;

use super::properties::Property;

/// A comparison with a number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BoundKind {
    AtLeast,
    AtMost,
    Above,
    Below,
    Equals,
    /// Near this, by `within`.
    CloseTo,
}

impl BoundKind {
    /// The word in a scenario file.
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

/// One bound, in the unit of what is compared.
#[derive(Clone, PartialEq, Debug)]
pub struct Bound {
    pub kind: BoundKind,
    /// One value for all settings, or one for each point along an axis; `None` skips the point.
    pub values: Vec<Option<f64>>,
}

/// The tolerance of `close_to`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Within {
    /// In the unit of the metric.
    Absolute(f64),
    /// As a share of the bound.
    Relative(f64),
    /// In standard errors of the mean over the seeds.
    StandardErrors(f64),
}

/// How the values of several seeds are judged.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Over {
    /// In each of them.
    Each,
    /// In their mean.
    Mean,
    Median,
    /// In at least one.
    Some,
    /// In this share of them.
    Share(f64),
}

/// How a value is compared with that of another setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Comparison {
    /// The quotient of the two.
    Ratio,
    Difference,
}

/// The part of a run that a metric is restricted to, by the names in results.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Narrow {
    /// A window; `all` if none.
    pub window: Option<String>,
    /// A group of clients.
    pub client: Option<String>,
    /// Nodes; all if none are named.
    pub nodes: Option<Vec<String>>,
    pub step: Option<String>,
}

/// The name of a number: a metric of a run, or of a part of it. It is parsed from and displayed as
/// `METRIC [in WINDOW] [of GROUP | of region:NAME | of STEP] [at NODE]`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Query {
    #[doc(hidden)]
    pub metric: Metric,
    #[doc(hidden)]
    pub narrow: Narrow,
}

/// The other side of a comparison.
#[derive(Clone, PartialEq, Debug)]
pub struct Versus {
    pub query: Query,
    /// For each of [`Expectation::settings`] the setting that it is compared with, if that one exists.
    pub settings: Vec<Option<u32>>,
    pub comparison: Comparison,
}

/// The subject of an expectation.
#[derive(Clone, PartialEq, Debug)]
pub enum Subject {
    Metric {
        query: Query,
        versus: Option<Box<Versus>>,
        /// All of them must hold.
        bounds: Vec<Bound>,
        /// The tolerance of `close_to`.
        within: Option<Within>,
    },
    Property {
        /// For each of [`Expectation::settings`], the properties that are asserted there.
        properties: Vec<Vec<Property>>,
        /// Whether the file says `all`.
        is_all: bool,
        /// Whether the expectation is that a violation is found.
        must_break: bool,
    },
}

/// What must come out.
#[derive(Clone, PartialEq, Debug)]
pub struct Expectation {
    pub subject: Subject,
    /// Numbers of the settings that the expectation applies to.
    pub settings: Vec<u32>,
    /// For each setting its point on the axis, if bounds are lists; else empty.
    pub points: Vec<u32>,
    /// `None` means each seed, or one of them where a property must break.
    pub over: Option<Over>,
    /// The claim of the ledger that the expectation decides.
    pub claim: Option<String>,
}

impl Expectation {
    /// The expectation in words, for the `place`-th of [`Expectation::settings`]: `stale.reads equals 1`.
    pub fn text(&self, place: usize) -> String {
        match &self.subject {
            Subject::Property { properties, is_all, must_break } => {
                let name = match (is_all, properties.get(place).and_then(|list| list.first())) {
                    (false, Some(property)) => property.name(),
                    _ => "all properties",
                };
                format!("{name} {}", if *must_break { "breaks" } else { "holds" })
            }
            Subject::Metric { query, versus, bounds, within } => {
                let mut text = query.to_string();
                let mut unit = query.metric.unit();
                if let Some(versus) = versus {
                    let word = match versus.comparison {
                        Comparison::Ratio => "divided by",
                        Comparison::Difference => "minus",
                    };
                    if versus.comparison == Comparison::Ratio {
                        unit = Unit::Ratio;
                    }
                    let same = versus.query == *query;
                    let other = if same { "that of the other setting".to_string() } else { versus.query.to_string() };
                    text.push_str(&format!(" {word} {other}"));
                }
                let bounds = bounds.iter().filter_map(|bound| {
                    let value = self.bound_at(bound, place)?;
                    let near = match (bound.kind, within) {
                        (BoundKind::CloseTo, Some(Within::Absolute(far))) => format!(" within {}", shown(*far, unit)),
                        (BoundKind::CloseTo, Some(Within::Relative(far))) => format!(" within {}%", plain(far * 100.0)),
                        (BoundKind::CloseTo, Some(Within::StandardErrors(far))) => format!(" within {}se", plain(*far)),
                        _ => String::new(),
                    };
                    Some(format!(" {} {}{near}", bound.kind.word(), shown(value, unit)))
                });
                text.push_str(&bounds.collect::<Vec<_>>().join(" and"));
                match self.over {
                    None | Some(Over::Each) => {}
                    Some(Over::Mean) => text.push_str(", mean over seeds"),
                    Some(Over::Median) => text.push_str(", median over seeds"),
                    Some(Over::Some) => text.push_str(", in some seed"),
                    Some(Over::Share(share)) => text.push_str(&format!(", in {}% of the seeds", plain(share * 100.0))),
                }
                text
            }
        }
    }

    /// The value of a bound for the `place`-th setting.
    pub fn bound_at(&self, bound: &Bound, place: usize) -> Option<f64> {
        match bound.values.as_slice() {
            [only] => *only,
            many => many.get(*self.points.get(place)? as usize).copied().flatten(),
        }
    }
}

/// A number with its unit.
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
