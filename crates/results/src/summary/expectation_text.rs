//! Formats a metric expectation for display: the measure, its value and the target.

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::advice::COMPARISONS;
use dynamo_sim_campaign::runs::RunsWithFacts;
use dynamo_sim_campaign::verdicts::bound_rule;
use dynamo_sim_core::check::{BoundKind, Comparison, ExpectationResult, Query, SeedAggregation, Subject, Tolerance};
use dynamo_sim_core::measure::Unit;
use dynamo_sim_core::measure::humanize::{compact_number, distinct_from_limit, exact_with_unit};
use dynamo_sim_scenario::Setting;
use dynamo_sim_scenario::sweep::original_axis_name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The formatted parts of an expectation's output line.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ExpectationText {
    /// The metric, with its baseline if any: `get.latency.p99, buffer=on / buffer=off`.
    pub measure: String,
    /// The metric alone; empty if its baseline is a different metric. Since format 15.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub query: String,
    /// The axes on which the baseline differs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub compared_axes: Vec<String>,
    /// The value with its unit, and with enough digits to distinguish it from its limit.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub measured: String,
    /// The bounds, such as `≤ 20 ms`.
    pub target: String,
}

/// The value that an expectation measured in one seed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SeedValue {
    /// Null for a duration that never ended.
    pub value: Option<f64>,
    pub words: String,
}

impl SeedValue {
    /// Returns the lowest and highest values across seeds. Empty for a single seed, and for an expectation on a mean or
    /// median, whose verdict already shows the checked value.
    pub(crate) fn min_and_max(
        judgement: &ExpectationResult,
        campaign: &Campaign,
        runs: &dyn RunsWithFacts,
    ) -> Vec<SeedValue> {
        let Some(expectation) = campaign.expectations.get(judgement.expectation as usize) else { return Vec::new() };
        let Some([mut low, mut high]) = bound_rule::range_across_seeds(expectation, judgement.setting, runs) else {
            return Vec::new();
        };
        // A single region may have violated the bound, with a value outside the range for all clients.
        if let Some(worst) = judgement.broken_by.and(judgement.value) {
            low = low.min(worst);
            high = high.max(worst);
        }

        let lower_bounds = bound_rule::lower_bound_range(expectation, judgement.setting, runs);
        let mut extremes = Vec::new();
        for (index, value) in [low, high].into_iter().enumerate() {
            let (sign, shown) = match lower_bounds {
                Some(bounds) if value == f64::INFINITY => ("≥ ", bounds[index]),
                _ => ("", value),
            };
            let seed_judgement = ExpectationResult { value: Some(shown), ..judgement.clone() };
            if let Some(text) = ExpectationText::from_judgement(&seed_judgement, campaign) {
                extremes.push(SeedValue {
                    value: value.is_finite().then_some(value),
                    words: format!("{sign}{}", text.measured),
                });
            }
        }
        extremes
    }
}

impl ExpectationText {
    /// Returns `None` for a property expectation.
    pub(crate) fn from_judgement(judgement: &ExpectationResult, campaign: &Campaign) -> Option<ExpectationText> {
        let expectation = campaign.expectations.get(judgement.expectation as usize)?;
        let Subject::Metric { query, versus, bounds, within } = &expectation.subject else { return None };
        let index = expectation.settings.binary_search(&judgement.setting).ok()?;
        let bounds: Vec<_> =
            bounds.iter().filter_map(|bound| Some((bound.kind, expectation.bound_at(bound, index)?))).collect();
        let mut text = ExpectationText {
            measure: query.to_string(),
            query: query.to_string(),
            compared_axes: Vec::new(),
            measured: judgement
                .value
                .map_or(String::new(), |value| format_measured(value, &bounds, *within, judgement.unit)),
            target: format_target(&bounds, *within, judgement.unit) + &aggregation_suffix(expectation.over),
        };
        let is_latency = query.metric.distribution().is_some_and(|samples| samples.op_class().is_some());
        if is_latency && judgement.value == Some(f64::INFINITY) {
            text.measured = "failures".into();
        }
        if let Some(versus) = versus {
            let setting = |index: u32| campaign.loaded.settings.get(index as usize);
            let settings = [setting(judgement.setting)?, setting(versus.settings[index]?)?];
            text.append_baseline([query, &versus.query], settings, versus.comparison);
        }
        Some(text)
    }

    fn append_baseline(&mut self, queries: [&Query; 2], [current, baseline]: [&Setting; 2], comparison: Comparison) {
        let sign = if comparison == Comparison::Ratio { "/" } else { "−" };
        if queries[0] != queries[1] {
            self.query.clear();
            self.measure += &format!(" {sign} {}", queries[1]);
        }
        let pairs = current
            .values
            .iter()
            .zip(&baseline.values)
            .filter(|(current, baseline)| current.value.label() != baseline.value.label());
        for (current, baseline) in pairs {
            self.measure += &format!(
                ", {}={} {sign} {}",
                original_axis_name(&current.axis),
                current.value.label(),
                baseline.value.label()
            );
            self.compared_axes.push(current.axis.clone());
        }
    }
}

/// Returns the divisor, unit and suffix for printing a value. Long durations are printed in seconds.
fn display_scale(value: f64, unit: Unit) -> (f64, Unit, &'static str) {
    if unit == Unit::Ms && value.is_finite() && value.abs() >= 1e3 { (1e3, Unit::Ratio, " s") } else { (1.0, unit, "") }
}

fn format_exact(value: f64, unit: Unit) -> String {
    let (divisor, unit, suffix) = display_scale(value, unit);
    exact_with_unit(value / divisor, unit) + suffix
}

fn format_measured(value: f64, bounds: &[(BoundKind, f64)], within: Option<Tolerance>, unit: Unit) -> String {
    let limits = bounds.iter().flat_map(|(kind, limit)| match (kind, within) {
        (BoundKind::CloseTo, Some(Tolerance::Absolute(tolerance))) => [limit - tolerance, limit + tolerance],
        (BoundKind::CloseTo, Some(Tolerance::Relative(tolerance))) => {
            [limit * (1.0 - tolerance), limit * (1.0 + tolerance)]
        }
        _ => [*limit; 2],
    });
    let nearest = limits.min_by(|a, b| (a - value).abs().total_cmp(&(b - value).abs())).unwrap_or(value);
    let (divisor, unit, suffix) = display_scale(value, unit);
    distinct_from_limit(value / divisor, nearest / divisor, unit) + suffix
}

fn format_target(bounds: &[(BoundKind, f64)], within: Option<Tolerance>, unit: Unit) -> String {
    let format_bound = |(kind, limit): &(BoundKind, f64)| match (kind, within, format_exact(*limit, unit)) {
        (BoundKind::CloseTo, Some(Tolerance::Absolute(tolerance)), limit) => {
            format!("{limit} ± {}", format_exact(tolerance, unit))
        }
        // For a fraction, print an absolute tolerance, since a relative percentage would be read as percentage points.
        (BoundKind::CloseTo, Some(Tolerance::Relative(tolerance)), text) if unit == Unit::Fraction => {
            format!("{text} ± {}", format_exact(tolerance * limit.abs(), unit))
        }
        (BoundKind::CloseTo, Some(Tolerance::Relative(tolerance)), limit) => {
            format!("{limit} ± {}", format_exact(tolerance, Unit::Fraction))
        }
        (BoundKind::CloseTo, Some(Tolerance::StandardErrors(tolerance)), limit) => {
            format!("{limit} ± {} standard errors", compact_number(tolerance))
        }
        (BoundKind::CloseTo | BoundKind::Equals, _, limit) => limit,
        (_, _, limit) => {
            format!(
                "{} {limit}",
                COMPARISONS.iter().find(|(candidate, _)| candidate == kind).map_or("", |(_, sign)| sign)
            )
        }
    };
    match bounds {
        [(BoundKind::AtLeast, min), (BoundKind::AtMost, max)] => {
            format!("{} to {}", format_exact(*min, unit), format_exact(*max, unit))
        }
        _ => bounds.iter().map(format_bound).collect::<Vec<_>>().join(" and "),
    }
}

fn aggregation_suffix(over: Option<SeedAggregation>) -> String {
    match over {
        None | Some(SeedAggregation::Each) => String::new(),
        Some(SeedAggregation::Mean) => " (mean)".into(),
        Some(SeedAggregation::Median) => " (median)".into(),
        Some(SeedAggregation::Some) => " in at least one seed".into(),
        Some(SeedAggregation::Share(fraction)) => format!(" in {} of seeds", exact_with_unit(fraction, Unit::Fraction)),
    }
}
