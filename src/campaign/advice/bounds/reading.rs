//! Extracts one run's measurement of the quantity that a bound limits.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::requirement::{Requirement, Target};
use crate::campaign::aggregate::{Distributions, Row};
use crate::campaign::harms::HarmKind;
use crate::campaign::harms::refutation::is_refuted;
use crate::campaign::runs::facts::Facts;
use crate::campaign::runs::result::RunSummary;
use crate::campaign::statistics::estimate::Events;
use crate::campaign::statistics::reduction::RunPart;
use crate::campaign::verdicts::bound_rule;
use crate::campaign::verdicts::sampled::Basis;
use crate::campaign::verdicts::unsettled::may_be_mended;
use crate::check::Finding;
use crate::check::expectation::{BoundKind, Query};
use crate::measure::metrics::{Kind, MetricOp};
use crate::measure::{Metric, MetricValue};

/// One run's measurement of the quantity that a bound limits.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Reading {
    /// The counts behind a fraction. For a success rate, the events are the failures.
    Events(Events),
    /// The counts for a bound on a percentile. `over_limit` counts the operations that failed or exceeded the limit,
    /// and
    /// `near_limit` those slower than halfway between the median and the limit.
    Slow {
        beyond: Events,
        near: u64,
        /// The percentile itself, unless failures reach it.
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
    /// The run failed, or did not store the value.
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
        events: Option<Events>,
        basis: Basis,
    },
    /// The bound does not apply to this case, which lacks the bound's window or cannot measure its metric.
    Exempt,
}

impl Reading {
    pub(super) fn events(self) -> Option<Events> {
        match self {
            Reading::Events(events) | Reading::Slow { beyond: events, .. } => Some(events),
            Reading::Sampled { events, .. } => events,
            _ => None,
        }
    }

    pub(super) fn basis(self) -> Option<Basis> {
        if let Reading::Sampled { basis, .. } = self { Some(basis) } else { None }
    }

    pub(super) fn near(self) -> Option<Events> {
        if let Reading::Slow { beyond, near, .. } = self { Some(Events { count: near, ..beyond }) } else { None }
    }
}

/// Returns whether a guarantee meets the bound and no run contradicts it, in which case any number of seeds suffices.
pub(in crate::campaign::advice) fn are_guaranteed_zeros(readings: &[Reading]) -> bool {
    readings.contains(&Reading::GuaranteedZero)
        && readings.iter().all(|reading| matches!(reading, Reading::GuaranteedZero | Reading::Absent))
}

/// Returns a reading from the failures of a sampled run, if they alone reach a latency percentile.
fn failures_in_sample(
    metric: &Metric,
    row: &Row,
    for_bound: &dyn Fn(&Metric) -> Option<MetricValue>,
) -> Option<Reading> {
    let op = bound_rule::counted_op(metric)?;
    if for_bound(metric) != Some(MetricValue::Never) {
        return None;
    }
    let operations = for_bound(&op.count_metric())?.number()? / row.sample() as f64;
    let count = (operations * (1.0 - for_bound(&op.success_metric())?.number()?)).round() as u64;
    Some(Reading::Slow { beyond: Events { count, operations: operations as u64 }, near: count, time_ns: None })
}

/// Recovers the event and operation counts behind a fraction, if the run has them. `row` only has counts for all
/// clients together.
fn counts(
    query: &Query,
    fraction: f64,
    row: &Row,
    for_bound: &dyn Fn(&Metric) -> Option<MetricValue>,
) -> Option<Events> {
    let number = |metric: Metric| match query.narrow.client {
        Some(_) => for_bound(&metric)?.number(),
        None => row.number_during(query.narrow.window.as_deref(), &metric),
    };
    let (fraction, operations) = match query.metric {
        Metric::LostFraction => return row.events(HarmKind::LostWrites),
        Metric::StaleFraction => {
            (fraction, number(Metric::Count(MetricOp::Get))? * number(Metric::Success(MetricOp::Get))?)
        }
        Metric::Success(op) => (1.0 - fraction, number(Metric::Count(op))?),
        Metric::MultiGetSuccess => (1.0 - fraction, number(Metric::MultiGetCount)?),
        _ => return None,
    };
    Some(Events { count: (fraction * operations).round() as u64, operations: operations.round() as u64 })
}

impl Requirement {
    /// Returns whether a guarantee rules the harm out and this run does not refute it. One refuting run voids it for
    /// all.
    fn is_ruled_out(&self, run: &RunSummary, row: &Row) -> bool {
        let Some(Some(clients)) = self.ruled_out.get(run.setting as usize) else { return false };
        self.guarantees_of_zero().into_iter().all(|property| {
            !is_refuted(property, &|metric| row.value(metric, clients)?.number())
                && (clients.client.is_some() || run.violated().all(|violated| violated != property))
        })
    }

    /// Counts the operations of a run that failed or were slower than the percentile's limit. Operations in the
    /// histogram bucket that contains the limit count against the bound.
    pub fn beyond(&self, latencies: &Distributions) -> Option<Events> {
        self.read_latencies(latencies)?.events()
    }

    /// Measures a bound on a percentile from a run's latencies. Returns `None` for other bounds, or without latencies.
    pub fn read_latencies(&self, latencies: &Distributions) -> Option<Reading> {
        let Target::Metric { kind, limit, percentile: Some(percentile), .. } = &self.target else { return None };
        let threshold_ns = ((limit * 1e6).round() as u64)
            .saturating_add(u64::from(matches!(kind, BoundKind::AtMost | BoundKind::Above)));
        let times = latencies.times(percentile)?;
        let over_limit =
            Events { count: times.count_at_least(threshold_ns, self.bound.is_upper), operations: times.total_count() };
        Some(Reading::Slow {
            beyond: over_limit,
            near: times.count_above_midpoint(threshold_ns),
            time_ns: times.quantile(percentile.q),
        })
    }

    /// Extracts a run's measurement for this bound.
    pub(in crate::campaign::advice) fn read(&self, run: &RunSummary, row: &Row, latencies: &Distributions) -> Reading {
        match &self.target {
            _ if self.settings.as_ref().is_some_and(|settings| settings.binary_search(&run.setting).is_err()) => {
                Reading::Exempt
            }
            _ if self.is_about_nines() => self.known.get(run.setting as usize).copied().unwrap_or(Reading::Unknown),
            _ if run.failed.is_some() => Reading::Unknown,
            Target::Metric { query, percentile, sampled, .. } => {
                let sampled = sampled.get(run.setting as usize).and_then(Option::as_ref);
                let basis = sampled.and_then(|query| query.basis(run));
                let sampled_reading = |value, events| basis.map(|basis| Reading::Sampled { value, events, basis });
                let for_bound = |metric: &Metric| run.for_bound(metric, &query.narrow);
                match run.value(query).or_else(|| for_bound(&query.metric)) {
                    _ if row.sample() > 1 && query.metric.needs_full_load() => {
                        let unmeasured =
                            self.settings.as_ref().map(|_| Reading::Exempt).or(sampled_reading(None, None));
                        failures_in_sample(&query.metric, row, &for_bound).or(unmeasured).unwrap_or(Reading::Absent)
                    }
                    Some(MetricValue::NothingToMeasure) => match row.absence(query) {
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
                        let events = counts(query, value, row, &for_bound).map(|events| events.simulated(row.sample()));
                        sampled_reading(Some(value), events)
                            .unwrap_or(events.map_or(Reading::Value(value), Reading::Events))
                    }
                    Some(MetricValue::Never) => Reading::Value(f64::INFINITY),
                    Some(MetricValue::AtLeast(minimum)) => Reading::AtLeast(minimum),
                    Some(MetricValue::TooFewSamples) => Reading::TooFewSamples,
                    Some(MetricValue::NotJudged) | None => Reading::Unknown,
                }
            }
            Target::Properties { asserted, is_all, in_doubt: has_sampling_caveat } => {
                let asserted = asserted.get(run.setting as usize).map_or(&[][..], Vec::as_slice);
                let findings =
                    run.checks.properties.iter().zip(&run.findings).filter(|(property, _)| asserted.contains(property));
                let late_write = run.late_write();
                let findings = findings.filter(|(property, _)| !(*is_all && late_write.excuses(**property)));
                let findings: Vec<&Finding> = findings.map(|(_, finding)| finding).collect();
                if asserted.is_empty() && !is_all {
                    Reading::Impossible
                } else if !is_all && asserted.iter().any(|property| may_be_mended(*property, run)) {
                    Reading::Unknown
                } else if findings.iter().any(|finding| matches!(finding, Finding::Violated { .. })) {
                    Reading::Value(1.0)
                } else if findings.iter().any(|finding| **finding != Finding::Held) {
                    Reading::Unknown
                } else if has_sampling_caveat.get(run.setting as usize) == Some(&true) {
                    Reading::Sampled { value: Some(0.0), events: None, basis: Basis::NoEvent }
                } else {
                    Reading::Value(0.0)
                }
            }
        }
    }

    /// Returns whether pooling needs a weight or samples, which a run's reading lacks.
    pub(in crate::campaign::advice) fn needs_whole_row(&self) -> bool {
        let is_pooled = |query: &Query| matches!(query.metric.kind(), Kind::Share | Kind::Distribution);
        self.percentile().is_none() && self.query().is_some_and(is_pooled)
    }

    /// Returns a run's contribution to the pooled value, if its reading is not enough.
    pub(in crate::campaign::advice) fn part_of(
        &self,
        reading: Reading,
        seed: u64,
        row: &Row,
        latencies: &Distributions,
    ) -> Option<RunPart> {
        let query = self.query()?;
        if !self.needs_whole_row() || reading.events().is_some() {
            return None;
        }
        Some(RunPart { value: self.as_metric(reading), ..RunPart::of_row(query, seed, row, latencies) })
    }
}
