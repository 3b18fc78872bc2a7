//! Extracts one run's measurement of the quantity that a bound limits.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use dynamo_sim_core::check::{BoundKind, PropertyResult, Query};
use dynamo_sim_core::measure::{Kind, Metric, MetricOp, MetricValue};

use super::requirement::{Requirement, Target};
use crate::aggregate::{Distributions, Row};
use crate::harms::HarmKind;
use crate::harms::refutation::is_refuted;
use crate::runs::facts::RunFacts;
use crate::runs::result::RunSummary;
use crate::statistics::estimate::EventCount;
use crate::statistics::reduction::RunContribution;
use crate::verdicts::adjusted_values::adjusted_value;
use crate::verdicts::bound_rule;
use crate::verdicts::sampled::SampleBasis;
use crate::verdicts::unsettled::may_still_converge;

/// One run's measurement of the quantity that a bound limits.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Reading {
    /// The counts behind a fraction. For a success rate, the events are the failures.
    Events(EventCount),
    /// The counts for a bound on a percentile. `over_limit` counts the operations that failed or exceeded the limit,
    /// and `near_limit` those slower than halfway between the median and the limit.
    Percentile {
        over_limit: EventCount,
        near_limit: u64,
        /// The value of the percentile. `None` if too many operations failed, such as over 1 % for P99.
        time_ns: Option<u64>,
    },
    /// Any other number; for a property, 1 if it was violated.
    Value(f64),
    /// A lower bound on the value, such as a latency that depends on operations which never finished.
    AtLeast(f64),
    /// The run had nothing to measure.
    Absent,
    /// The run had nothing to measure because no event occurred, which meets any upper bound.
    NoEvent,
    TooFewSamples,
    /// The run ended with an error of the simulator or of a policy.
    Failed,
    /// The run did not store the value.
    Unknown,
    /// The results have an older format without the latencies.
    NotStored,
    /// The property cannot hold in this configuration.
    Impossible,
    /// The harm did not occur, and the configuration guarantees that it cannot.
    GuaranteedZero,
    /// A run that the user scaled down with `sample`: the value, its counts if it is a fraction, and the evidence
    /// behind it.
    Sampled {
        value: Option<f64>,
        events: Option<EventCount>,
        basis: SampleBasis,
    },
    /// The bound does not apply to this case, which lacks the bound's window or cannot measure its metric.
    Exempt,
}

impl Reading {
    pub(super) fn events(self) -> Option<EventCount> {
        match self {
            Reading::Events(events) | Reading::Percentile { over_limit: events, .. } => Some(events),
            Reading::Sampled { events, .. } => events,
            _ => None,
        }
    }

    pub(super) fn basis(self) -> Option<SampleBasis> {
        if let Reading::Sampled { basis, .. } = self { Some(basis) } else { None }
    }

    pub(super) fn near_limit_events(self) -> Option<EventCount> {
        if let Reading::Percentile { over_limit: beyond, near_limit: near, .. } = self {
            Some(EventCount { count: near, ..beyond })
        } else {
            None
        }
    }
}

/// Returns whether a guarantee meets the bound and no run contradicts it, in which case any number of seeds suffices.
pub(in crate::advice) fn is_guaranteed_zero(readings: &[Reading]) -> bool {
    readings.contains(&Reading::GuaranteedZero)
        && readings.iter().all(|reading| matches!(reading, Reading::GuaranteedZero | Reading::Absent))
}

/// Returns a reading for a scaled-down (sampled) run if its failures alone exceed what the percentile allows, such as 1
/// % for P99. Such a run measures no latencies, but a failed operation counts as slower than any limit.
fn sampled_failures_reading(
    metric: &Metric,
    row: &Row,
    for_bound: &dyn Fn(&Metric) -> Option<MetricValue>,
) -> Option<Reading> {
    let op = bound_rule::counted_op(metric)?;
    if for_bound(metric) != Some(MetricValue::Never) {
        return None;
    }
    let operations = for_bound(&op.count_metric())?.number()? / row.sample_factor() as f64;
    let count = (operations * (1.0 - for_bound(&op.success_metric())?.number()?)).round() as u64;
    Some(Reading::Percentile {
        over_limit: EventCount { count, operations: operations as u64 },
        near_limit: count,
        time_ns: None,
    })
}

/// Recovers the event and operation counts behind a fraction, if the run has them. `row` only has counts for all
/// clients together.
fn event_counts(
    query: &Query,
    fraction: f64,
    row: &Row,
    for_bound: &dyn Fn(&Metric) -> Option<MetricValue>,
) -> Option<EventCount> {
    let number = |metric: Metric| match query.narrow.client {
        Some(_) => for_bound(&metric)?.number(),
        None => row.number_in_window(query.narrow.window.as_deref(), &metric),
    };
    let (fraction, operations) = match query.metric {
        Metric::LostFraction => (fraction, row.events(HarmKind::LostWrites)?.operations as f64),
        Metric::StaleFraction => {
            (fraction, number(Metric::Count(MetricOp::Get))? * number(Metric::Success(MetricOp::Get))?)
        }
        Metric::Success(op) => (1.0 - fraction, number(Metric::Count(op))?),
        Metric::SlowerThan(class, _) => (fraction, number(class.count_metric())?),
        Metric::MultiGetSuccess => (1.0 - fraction, number(Metric::MultiGetCount)?),
        _ => return None,
    };
    Some(EventCount { count: (fraction * operations).round() as u64, operations: operations.round() as u64 })
}

impl Requirement {
    /// Returns whether the configuration guarantees that the bounded harm cannot occur, and this run shows no violation
    /// of that guarantee. If one run does, the guarantee is void for all runs of the setting.
    fn is_ruled_out(&self, run: &RunSummary, row: &Row) -> bool {
        let Some(Some(clients)) = self.guaranteed_clients.get(run.setting as usize) else { return false };
        self.zero_guarantees().into_iter().all(|property| {
            !is_refuted(property, &|metric| row.value(metric, clients)?.number())
                && (clients.client.is_some() || run.violated_properties().all(|violated| violated != property))
        })
    }

    /// Measures a bound on a percentile from a run's latencies. Returns `None` for other bounds, or without latencies.
    pub fn read_latencies(&self, latencies: &Distributions) -> Option<Reading> {
        let Target::Metric { kind, limit, percentile: Some(percentile), .. } = &self.target else { return None };
        let threshold_ns = ((limit * 1e6).round() as u64)
            .saturating_add(u64::from(matches!(kind, BoundKind::AtMost | BoundKind::Above)));
        let times = latencies.ranked_latencies(percentile)?;
        let over_limit = EventCount {
            count: times.count_at_least(threshold_ns, self.bound.is_upper),
            operations: times.total_count(),
        };
        Some(Reading::Percentile {
            over_limit,
            near_limit: times.count_above_midpoint(threshold_ns),
            time_ns: times.quantile(percentile.q),
        })
    }

    /// Extracts a run's measurement for this bound.
    pub(in crate::advice) fn read(&self, run: &RunSummary, row: &Row, latencies: &Distributions) -> Reading {
        match &self.target {
            _ if self.settings.as_ref().is_some_and(|settings| settings.binary_search(&run.setting).is_err()) => {
                Reading::Exempt
            }
            _ if self.is_nines_bound() => {
                self.computed_nines.get(run.setting as usize).copied().unwrap_or(Reading::Unknown)
            }
            _ if run.failed.is_some() => Reading::Failed,
            Target::Metric { query, limit, percentile, sampled, .. } => {
                let sampled = sampled.get(run.setting as usize).and_then(Option::as_ref);
                let basis = sampled.and_then(|query| query.basis(run));
                let sampled_reading = |value, events| basis.map(|basis| Reading::Sampled { value, events, basis });
                let for_bound = |metric: &Metric| run.value_for_bound(metric, &query.narrow);
                let limit = self.over.is_none().then_some(*limit);
                match adjusted_value(run, query, self.bound.is_upper, limit).or_else(|| for_bound(&query.metric)) {
                    _ if sampled.is_some_and(|sampled| sampled.needs_full_load) => {
                        let unmeasured =
                            self.settings.as_ref().map(|_| Reading::Exempt).or(sampled_reading(None, None));
                        sampled_failures_reading(&query.metric, row, &for_bound)
                            .or(unmeasured)
                            .unwrap_or(Reading::Absent)
                    }
                    Some(MetricValue::NothingToMeasure) => match row.absence_reason(query) {
                        // A sampled run may have missed the events.
                        Some(_) if self.bound.is_upper && basis.is_none() => {
                            if self.is_ruled_out(run, row) {
                                Reading::GuaranteedZero
                            } else {
                                Reading::NoEvent
                            }
                        }
                        _ => Reading::Absent,
                    },
                    _ if percentile.is_some() => self.read_latencies(latencies).unwrap_or(Reading::NotStored),
                    Some(MetricValue::Number(0.0)) if self.is_ruled_out(run, row) => Reading::GuaranteedZero,
                    Some(MetricValue::Number(value)) => {
                        let events = event_counts(query, value, row, &for_bound)
                            .map(|events| events.to_simulated(row.sample_factor()));
                        sampled_reading(Some(value), events)
                            .unwrap_or(events.map_or(Reading::Value(value), Reading::Events))
                    }
                    Some(MetricValue::Never) => Reading::Value(f64::INFINITY),
                    Some(MetricValue::AtLeast(minimum)) => Reading::AtLeast(minimum),
                    Some(MetricValue::TooFewSamples) => Reading::TooFewSamples,
                    Some(MetricValue::NotJudged) | None => Reading::Unknown,
                }
            }
            Target::Properties { asserted, is_all, has_sampling_caveat } => {
                let asserted = asserted.get(run.setting as usize).map_or(&[][..], Vec::as_slice);
                let findings =
                    run.checks.properties.iter().zip(&run.findings).filter(|(property, _)| asserted.contains(property));
                let late_write = run.late_write();
                let findings = findings.filter(|(property, _)| !(*is_all && late_write.exempts(**property)));
                let findings: Vec<&PropertyResult> = findings.map(|(_, finding)| finding).collect();
                if asserted.is_empty() && !is_all {
                    Reading::Impossible
                } else if !is_all && asserted.iter().any(|property| may_still_converge(*property, run)) {
                    Reading::Unknown
                } else if findings.iter().any(|finding| matches!(finding, PropertyResult::Violated { .. })) {
                    Reading::Value(1.0)
                } else if findings.iter().any(|finding| **finding != PropertyResult::Held) {
                    Reading::Unknown
                } else if has_sampling_caveat.get(run.setting as usize) == Some(&true) {
                    Reading::Sampled { value: Some(0.0), events: None, basis: SampleBasis::NoEvent }
                } else {
                    Reading::Value(0.0)
                }
            }
        }
    }

    /// Returns whether combining the runs into one value needs more than each run's `Reading`, namely the denominator
    /// of a fraction or mean, or the samples of a distribution. Only a run's whole row has those.
    pub(in crate::advice) fn needs_whole_row(&self) -> bool {
        let is_pooled = |query: &Query| matches!(query.metric.kind(), Kind::Share | Kind::Distribution);
        self.percentile().is_none() && self.query().is_some_and(is_pooled)
    }

    /// Returns the denominator or samples needed to combine this run with the others, or `None` if `reading` is enough.
    pub(in crate::advice) fn pooling_input(
        &self,
        reading: Reading,
        seed: u64,
        row: &Row,
        latencies: &Distributions,
    ) -> Option<RunContribution> {
        let query = self.query()?;
        if !self.needs_whole_row() || reading.events().is_some() {
            return None;
        }
        Some(RunContribution {
            value: self.metric_value(reading),
            ..RunContribution::from_row(query, seed, row, latencies)
        })
    }
}
