//! The subject of a stored expectation: a metric or a property.

use crate::check::expectation::{Expectation, Over, Subject};
use crate::encoding::record;

const ALL_PROPERTIES: &str = "all properties";

record! {
    /// The metric or the property of an expectation.
    #[derive(Clone, PartialEq, Eq, Debug)]
    pub(crate) struct ExpectationSubject {
        pub metric: Option<String> [Sparse],
        /// The name of the property, or `all properties`.
        pub property: Option<String> [Sparse],
        /// Whether a run must violate the property.
        pub must_break: bool [Sparse],
        /// Whether the expectation applies to the mean across seeds. Since format 9.
        pub is_of_mean: bool [Sparse],
    }
}

impl ExpectationSubject {
    pub fn from_expectation(expectation: &Expectation) -> ExpectationSubject {
        let (metric, property, must_break) = match &expectation.subject {
            Subject::Metric { query, .. } => (Some(query.metric.to_string()), None, false),
            Subject::Property { properties, is_all, must_break } => {
                let named = if *is_all { None } else { properties.iter().flatten().next() };
                (None, Some(named.map_or(ALL_PROPERTIES, |property| property.name()).into()), *must_break)
            }
        };
        ExpectationSubject { metric, property, must_break, is_of_mean: expectation.over == Some(Over::Mean) }
    }

    /// Parses the text that formats 1 to 7 store: `PROPERTY holds`, `PROPERTY breaks`, or one that starts with a
    /// metric.
    pub fn from_legacy_text(text: &str) -> ExpectationSubject {
        let (metric, property) = match text.rsplit_once(' ') {
            Some((property, "holds" | "breaks")) => (None, Some(property.into())),
            _ => (text.split_whitespace().next().map(String::from), None),
        };
        ExpectationSubject {
            metric,
            property,
            must_break: text.ends_with(" breaks"),
            is_of_mean: text.contains("mean over seeds"),
        }
    }
}

#[cfg(feature = "cli")]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ExpectationKind<'a> {
    /// The named property must hold.
    Holds(&'a str),
    /// A run must violate the named property.
    Breaks(&'a str),
    /// A metric must be within bounds.
    Metric,
}

#[cfg(feature = "cli")]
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
