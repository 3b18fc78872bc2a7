//! An expectation on a metric as a reader sees it: what was measured, the value, and the target.

use crate::campaign::Campaign;
use crate::campaign::advice::bounds::COMPARISONS;
use crate::campaign::runs::facts::RunsWithFacts;
use crate::campaign::verdicts::bound_rule;
use crate::check::Judgement;
use crate::check::expectation::{BoundKind, Comparison, Over, Query, Subject, Within};
use crate::encoding::record;
use crate::measure::humanize::{compact_number, distinct_from_limit, exact_with_unit};
use crate::measure::metrics::Unit;
use crate::scenario::Setting;
use crate::scenario::sweep::written_name;

record! {
    /// The parts of the line of an expectation.
    #[derive(Clone, PartialEq, Eq, Debug, Default)]
    pub(crate) struct ExpectationWords {
        /// The number, with its baseline if it has one: `get.latency.p99, buffer=on / buffer=off`.
        pub measure: String,
        /// The number alone; empty if its baseline is another number. Since format 15.
        pub query: String [Sparse],
        /// The axes on which the baseline differs.
        pub compared_axes: Vec<String> [Sparse],
        /// The value with its unit, and with the digits that tell it from its limit.
        pub measured: String [Sparse],
        /// `≤ 20 ms`.
        pub target: String,
    }
}

record! {
    /// What an expectation measured in one seed.
    #[derive(Clone, PartialEq, Debug)]
    pub(crate) struct SeedValue {
        /// Null for a time that was never reached.
        pub value: Option<f64>,
        pub words: String,
    }
}

impl SeedValue {
    /// The lowest and the highest. Empty if the judgement shows what it judged: a mean or a median.
    pub fn range(judgement: &Judgement, campaign: &Campaign, runs: &dyn RunsWithFacts) -> Vec<SeedValue> {
        let Some(expectation) = campaign.expectations.get(judgement.expectation as usize) else { return Vec::new() };
        let Some([mut low, mut high]) = bound_rule::range_of_seeds(expectation, judgement.setting, runs) else {
            return Vec::new();
        };
        // One region may have violated it, with a value beyond those of all clients.
        if let Some(worst) = judgement.broken_by.and(judgement.value) {
            low = low.min(worst);
            high = high.max(worst);
        }

        let lower_bounds = bound_rule::lower_bounds(expectation, judgement.setting, runs);
        let mut ends = Vec::new();
        for (end, value) in [low, high].into_iter().enumerate() {
            let (sign, shown) = match lower_bounds {
                Some(bounds) if value == f64::INFINITY => ("≥ ", bounds[end]),
                _ => ("", value),
            };
            let judged = Judgement { value: Some(shown), ..judgement.clone() };
            if let Some(words) = ExpectationWords::from_judgement(&judged, campaign) {
                ends.push(SeedValue {
                    value: value.is_finite().then_some(value),
                    words: format!("{sign}{}", words.measured),
                });
            }
        }
        ends
    }
}

impl ExpectationWords {
    /// `None` for a property.
    pub fn from_judgement(judgement: &Judgement, campaign: &Campaign) -> Option<ExpectationWords> {
        let expectation = campaign.expectations.get(judgement.expectation as usize)?;
        let Subject::Metric { query, versus, bounds, within } = &expectation.subject else { return None };
        let index = expectation.settings.binary_search(&judgement.setting).ok()?;
        let bounds: Vec<_> =
            bounds.iter().filter_map(|bound| Some((bound.kind, expectation.bound_at(bound, index)?))).collect();
        let mut words = ExpectationWords {
            measure: query.to_string(),
            query: query.to_string(),
            compared_axes: Vec::new(),
            measured: judgement.value.map_or(String::new(), |value| measured(value, &bounds, *within, judgement.unit)),
            target: target(&bounds, *within, judgement.unit) + &over_seeds(expectation.over),
        };
        let is_latency = query.metric.distribution().is_some_and(|samples| samples.op_class().is_some());
        if is_latency && judgement.value == Some(f64::INFINITY) {
            words.measured = "failures".into();
        }
        if let Some(versus) = versus {
            let setting = |number: u32| campaign.loaded.settings.get(number as usize);
            let settings = [setting(judgement.setting)?, setting(versus.settings[index]?)?];
            words.name_baseline([query, &versus.query], settings, versus.comparison);
        }
        Some(words)
    }

    fn name_baseline(&mut self, queries: [&Query; 2], [judged, other]: [&Setting; 2], comparison: Comparison) {
        let sign = if comparison == Comparison::Ratio { "/" } else { "−" };
        if queries[0] != queries[1] {
            self.query.clear();
            self.measure += &format!(" {sign} {}", queries[1]);
        }
        let pairs = judged
            .values
            .iter()
            .zip(&other.values)
            .filter(|(judged, other)| judged.value.label() != other.value.label());
        for (judged, other) in pairs {
            self.measure +=
                &format!(", {}={} {sign} {}", written_name(&judged.axis), judged.value.label(), other.value.label());
            self.compared_axes.push(judged.axis.clone());
        }
    }
}

/// The divisor, unit and suffix with which to print a value. Long times are printed in seconds.
fn scale(value: f64, unit: Unit) -> (f64, Unit, &'static str) {
    if unit == Unit::Ms && value.is_finite() && value.abs() >= 1e3 { (1e3, Unit::Ratio, " s") } else { (1.0, unit, "") }
}

fn exact(value: f64, unit: Unit) -> String {
    let (divisor, unit, suffix) = scale(value, unit);
    exact_with_unit(value / divisor, unit) + suffix
}

fn measured(value: f64, bounds: &[(BoundKind, f64)], within: Option<Within>, unit: Unit) -> String {
    let ends = bounds.iter().flat_map(|(kind, at)| match (kind, within) {
        (BoundKind::CloseTo, Some(Within::Absolute(far))) => [at - far, at + far],
        (BoundKind::CloseTo, Some(Within::Relative(far))) => [at * (1.0 - far), at * (1.0 + far)],
        _ => [*at; 2],
    });
    let nearest = ends.min_by(|a, b| (a - value).abs().total_cmp(&(b - value).abs())).unwrap_or(value);
    let (divisor, unit, suffix) = scale(value, unit);
    distinct_from_limit(value / divisor, nearest / divisor, unit) + suffix
}

fn target(bounds: &[(BoundKind, f64)], within: Option<Within>, unit: Unit) -> String {
    let bound_words = |(kind, at): &(BoundKind, f64)| match (kind, within, exact(*at, unit)) {
        (BoundKind::CloseTo, Some(Within::Absolute(far)), at) => format!("{at} ± {}", exact(far, unit)),
        // For a share, print an absolute tolerance, since a relative percentage would be read as percentage points.
        (BoundKind::CloseTo, Some(Within::Relative(far)), text) if unit == Unit::Fraction => {
            format!("{text} ± {}", exact(far * at.abs(), unit))
        }
        (BoundKind::CloseTo, Some(Within::Relative(far)), at) => format!("{at} ± {}", exact(far, Unit::Fraction)),
        (BoundKind::CloseTo, Some(Within::StandardErrors(far)), at) => {
            format!("{at} ± {} standard errors", compact_number(far))
        }
        (BoundKind::CloseTo | BoundKind::Equals, _, at) => at,
        (_, _, at) => {
            format!("{} {at}", COMPARISONS.iter().find(|(listed, _)| listed == kind).map_or("", |(_, sign)| sign))
        }
    };
    match bounds {
        [(BoundKind::AtLeast, least), (BoundKind::AtMost, most)] => {
            format!("{} to {}", exact(*least, unit), exact(*most, unit))
        }
        _ => bounds.iter().map(bound_words).collect::<Vec<_>>().join(" and "),
    }
}

fn over_seeds(over: Option<Over>) -> String {
    match over {
        None | Some(Over::Each) => String::new(),
        Some(Over::Mean) => " (mean)".into(),
        Some(Over::Median) => " (median)".into(),
        Some(Over::Some) => " in some seed".into(),
        Some(Over::Share(share)) => format!(" in {} of the seeds", exact_with_unit(share, Unit::Fraction)),
    }
}
