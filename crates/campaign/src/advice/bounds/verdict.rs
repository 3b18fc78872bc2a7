//! Evaluates a bound over the runs of a setting.
//!
//! | kind of metric | the bound applies to |
//! |---|---|
//! | fraction, rate, mean, percentile | the pooled value, with its interval |
//! | count, level | the mean per run, with its interval |
//! | maximum, minimum, one value per run | every run, or the statistic that `over` names |
//!
//! The metrics in the first two rows are not checked per run, because with enough seeds some run would violate any
//! bound on a varying quantity.

use dynamo_sim_core::check::{BoundKind, Query, SeedAggregation};
use dynamo_sim_core::measure::{GaugeStat, Kind, Metric, MetricValue, Unit, humanize};

use super::reading::{Reading, is_guaranteed_zero};
use super::requirement::{Requirement, Target};
use super::{BoundFit, Fit};
use crate::advice::latency::PooledLatency;
use crate::harms::total::missed_problem_note;
use crate::nines::{NEAR_LIMIT_MESSAGE, safety_factor};
use crate::statistics::cell::{Cell, MissingReason, Statistic};
use crate::statistics::estimate::{
    Estimate, EventCount, MIN_SEEDS, mean, median, pooled_fraction, slow_fraction_upper_limit,
};
use crate::statistics::reduction::{ReduceOptions, RunContribution, reduce};
use crate::verdicts::sampled::SamplingCaveat;

/// The estimate that is compared with a bound's limit.
#[derive(Clone, Copy, Default)]
struct BoundEstimate {
    value: Option<f64>,
    interval: Option<(f64, f64)>,
    /// A lower bound, set instead of `value` if the value depends on durations that had not ended.
    lower_bound: Option<f64>,
    /// The failure rate, which replaces `value` if failed operations invalidate a mean latency.
    failure_rate: Option<f64>,
    /// The number of runs behind the estimate.
    runs: usize,
    /// Whether the samples of all runs are pooled, so that a single run need not have enough.
    pools_samples: bool,
}

fn percentile_range(readings: &[Reading]) -> Option<(f64, f64)> {
    let times = readings.iter().filter_map(|reading| match reading {
        Reading::Percentile { time_ns, .. } => Some(time_ns.map_or(f64::INFINITY, |ns| ns as f64 / 1e6)),
        _ => None,
    });
    times.clone().reduce(f64::min).zip(times.reduce(f64::max))
}

impl Requirement {
    /// Evaluates the bound over some runs. `tail` is the one-sided error probability of the interval. A bound can be
    /// met only at the last analysis, because stopping after the first uneventful runs would nearly always miss the bad
    /// ones.
    pub fn analyze(&self, readings: &[Reading], tail: f64, is_last: bool) -> InterimAnalysis {
        self.analyze_pooled(readings, &[], tail, is_last, true)
    }

    /// Like [`Requirement::analyze`], with the runs' weights and samples in the order of `readings`.
    pub(in crate::advice) fn analyze_pooled(
        &self,
        readings: &[Reading],
        parts: &[Option<&RunContribution>],
        tail: f64,
        is_last: bool,
        is_choice: bool,
    ) -> InterimAnalysis {
        if let Some(&Query { metric: Metric::Nines(kind), .. }) = self.query() {
            return self.analyze_nines(safety_factor(kind), readings.first().copied().unwrap_or(Reading::Unknown));
        }
        let is_guaranteed = is_guaranteed_zero(readings);
        if is_guaranteed || !readings.is_empty() && readings.iter().all(|reading| *reading == Reading::Exempt) {
            let (value, note) = if is_guaranteed { (Some(0.0), "guaranteed") } else { (None, "does not apply") };
            let verdict = BoundFit {
                fit: Fit::Meets,
                value,
                low: value,
                high: value,
                violated_runs: 0,
                note: note.into(),
                failed: None,
            };
            return InterimAnalysis {
                verdict,
                is_undecidable: false,
                straddles_limit: false,
                lacks_pooled_samples: false,
                subset: None,
                percentile_range: None,
            };
        }
        // `NoEvent` means, for example, that a run has no age of stale reads because no read was stale. Treat it as
        // zero if runs are evaluated one by one, or if no run had an event. Otherwise such a run just adds no samples
        // to the pool.
        if readings.contains(&Reading::NoEvent)
            && (self.applies_to_each_run() || self.over.is_some() || readings.iter().all(has_no_event))
        {
            let zero = |reading: &Reading| if *reading == Reading::NoEvent { Reading::Value(0.0) } else { *reading };
            return self.analyze_pooled(&readings.iter().map(zero).collect::<Vec<_>>(), &[], tail, is_last, is_choice);
        }

        let violated_runs = readings.iter().filter(|reading| self.is_violated_by(**reading)).count();
        let estimate = self.estimate(readings, parts, tail);
        let is_per_run = self.applies_to_each_run();
        // Whether the bound allows each end of the interval.
        let allowed_ends = match estimate.interval {
            Some((low, high)) if !is_per_run => Some([low, high].map(|end| self.allows_reading(end))),
            _ => None,
        };
        let has_enough_seeds = estimate.runs >= MIN_SEEDS;
        let is_clearly_met = has_enough_seeds && (is_per_run || allowed_ends == Some([true; 2]));
        let is_clearly_violated = has_enough_seeds && allowed_ends == Some([false; 2]);
        let is_refuted = readings.contains(&Reading::Impossible) || is_per_run && violated_runs > 0;
        let fails = is_refuted || is_clearly_violated;

        let caveat = self.sampling_caveat(readings, is_last);
        let mut undecidable_reason = caveat
            .map(SamplingCaveat::message_with_advice)
            .or_else(|| self.undecidable_reason(readings, &estimate, fails));
        let mut lacks_pooled_samples = false;
        if undecidable_reason.is_none() && is_last && !fails {
            undecidable_reason = self.too_few_samples_note(readings, is_choice);
            lacks_pooled_samples = undecidable_reason.is_some();
        }
        let is_within = estimate.value.is_none_or(|value| self.allows_reading(value));
        let fit = if fails {
            Fit::Fails
        } else if is_clearly_met && is_within && undecidable_reason.is_none() && is_last {
            Fit::Meets
        } else {
            Fit::Undecided
        };
        if fails && caveat.is_some() {
            undecidable_reason = None;
        }
        let note = if fit == Fit::Meets {
            missed_problem_note(estimate.runs)
        } else {
            undecidable_reason.clone().unwrap_or_default()
        };
        let (low, high) = if self.forbids_any_event() { (None, None) } else { estimate.interval.unzip() };
        InterimAnalysis {
            verdict: BoundFit {
                fit,
                value: estimate.value,
                low,
                high,
                violated_runs,
                note,
                failed: estimate.failure_rate,
            },
            is_undecidable: undecidable_reason.is_some(),
            lacks_pooled_samples,
            straddles_limit: allowed_ends.is_some_and(|[low, high]| low != high),
            subset: None,
            percentile_range: percentile_range(readings),
        }
    }

    fn is_violated_by(&self, reading: Reading) -> bool {
        let needed = self.percentile().map_or(0, |percentile| percentile.metric.samples_needed());
        let has_too_few_samples = reading.events().is_some_and(|events| events.operations < needed);
        let may_still_meet = matches!(reading, Reading::AtLeast(_)) && !self.bound.is_upper;
        !has_too_few_samples && !may_still_meet && self.value(reading).is_some_and(|value| !self.allows_reading(value))
    }

    /// Evaluates a bound on the nines of durability or availability. They are computed rather than measured, so more
    /// seeds change nothing. If the computed value is only a lower bound, the verdict must also hold for `margin` times
    /// that value.
    fn analyze_nines(&self, margin: f64, reading: Reading) -> InterimAnalysis {
        let value = self.value(reading);
        let worst_case = value.map(|value| if matches!(reading, Reading::AtLeast(_)) { margin * value } else { value });
        let (fit, note) = match [value, worst_case].map(|end| end.map(|end| self.allows(end))) {
            [Some(true), Some(true)] => (Fit::Meets, ""),
            [Some(false), Some(false)] => (Fit::Fails, ""),
            [None, _] => (Fit::Undecided, "the `nines` estimate is inconclusive"),
            _ => (Fit::Undecided, NEAR_LIMIT_MESSAGE),
        };
        let verdict =
            BoundFit { fit, value, low: value, high: worst_case, violated_runs: 0, note: note.into(), failed: None };
        InterimAnalysis {
            verdict,
            is_undecidable: fit == Fit::Undecided,
            straddles_limit: false,
            lacks_pooled_samples: false,
            subset: None,
            percentile_range: None,
        }
    }

    /// Replaces the value and interval of a percentile with those that tables show, in milliseconds. The verdict itself
    /// was reached from the fraction of operations slower than the limit.
    pub(in crate::advice) fn convert_to_latency(&self, analysis: &mut InterimAnalysis, latencies: &[PooledLatency]) {
        let Some(percentile) = self.percentile() else { return };
        let latency = latencies.iter().find(|latency| latency.percentile == *percentile);
        // A sampled run has no latencies, so the measured fraction is the failure rate.
        let failed_in_sample = if latency.is_none() { analysis.verdict.value } else { None };
        let finite = |time: Option<f64>| time.filter(|time| time.is_finite());
        let value = latency.map(|latency| latency.value);
        let (low, high) = latency.and_then(|latency| latency.interval).unzip();
        analysis.verdict.value = finite(value);
        analysis.verdict.low = finite(low);
        analysis.verdict.high = finite(high);
        analysis.verdict.failed = latency
            .filter(|latency| latency.value.is_infinite())
            .map(|latency| latency.failed.fraction())
            .or(failed_in_sample);
    }

    /// Returns whether a single event violates the bound, so that no interval can lie within the limit.
    pub(crate) fn forbids_any_event(&self) -> bool {
        match &self.target {
            Target::Properties { .. } => true,
            _ if self.is_nines_bound() => false,
            Target::Metric { percentile: Some(percentile), .. } => percentile.q == 1.0,
            Target::Metric { query, kind, limit, .. } => match kind {
                BoundKind::AtMost => {
                    *limit == 0.0 && (!query.metric.is_user_defined() || query.metric.unit() == Unit::Fraction)
                }
                BoundKind::Below => *limit <= 1.0 && query.metric.is_whole(),
                _ => *limit >= 1.0 && query.metric.unit() == Unit::Fraction,
            },
        }
    }

    /// Returns whether a single run beyond the limit violates the bound.
    pub(in crate::advice) fn applies_to_each_run(&self) -> bool {
        self.forbids_any_event()
            || self.over.is_none()
                && !self.is_nines_bound()
                && self.query().is_some_and(|query| is_per_run_metric(&query.metric))
    }

    pub(super) fn metric_value(&self, reading: Reading) -> MetricValue {
        match reading {
            Reading::AtLeast(least) => MetricValue::AtLeast(least),
            Reading::TooFewSamples => MetricValue::TooFewSamples,
            Reading::Absent | Reading::NoEvent => MetricValue::NothingToMeasure,
            _ => self.value(reading).map_or(MetricValue::NotJudged, MetricValue::Number),
        }
    }

    fn counts_failures(&self) -> bool {
        self.query().is_some_and(|query| matches!(query.metric, Metric::Success(_) | Metric::MultiGetSuccess))
    }

    fn value(&self, reading: Reading) -> Option<f64> {
        match reading {
            Reading::Events(events) if self.counts_failures() => Some(1.0 - events.fraction()),
            Reading::Events(events) | Reading::Percentile { over_limit: events, .. } => Some(events.fraction()),
            Reading::Value(value) | Reading::AtLeast(value) => Some(value),
            Reading::Absent
            | Reading::NoEvent
            | Reading::TooFewSamples
            | Reading::Failed
            | Reading::Unknown
            | Reading::NotStored => None,
            Reading::GuaranteedZero => Some(0.0),
            Reading::Sampled { value, .. } => value,
            Reading::Impossible | Reading::Exempt => None,
        }
    }

    fn estimate(&self, readings: &[Reading], parts: &[Option<&RunContribution>], tail: f64) -> BoundEstimate {
        let values: Vec<_> = readings.iter().filter_map(|reading| self.value(*reading)).collect();
        let events: Vec<_> = readings.iter().filter_map(|reading| reading.events()).collect();
        let from_estimate = |Estimate { value, interval }| BoundEstimate {
            value: Some(value),
            interval,
            runs: values.len(),
            ..BoundEstimate::default()
        };
        let is_unfinished = readings.iter().any(|reading| matches!(reading, Reading::AtLeast(_)));
        let across_runs = |estimate: Estimate| {
            if is_unfinished {
                BoundEstimate::at_least(estimate.value, estimate.interval.map_or(0.0, |(low, _)| low), values.len())
            } else {
                from_estimate(estimate)
            }
        };
        let bound_estimate = match (self.query(), self.over) {
            (Some(query), None) if events.is_empty() || events.len() < values.len() => {
                let mut runs = Vec::new();
                for (index, reading) in readings.iter().enumerate() {
                    let part = parts.get(index).copied().flatten().cloned();
                    runs.push(part.unwrap_or(RunContribution::new(0, self.metric_value(*reading))));
                }
                self.estimate_from_cell(
                    &reduce(&query.metric, &runs, ReduceOptions { tail: Some(tail), ..ReduceOptions::default() }),
                    &runs,
                    tail,
                )
            }
            _ if values.is_empty() => BoundEstimate::default(),
            (_, Some(SeedAggregation::Median)) => across_runs(median(&values, tail)),
            (None, _) | (_, Some(_)) => across_runs(mean(&values, tail)),
            (Some(_), None) => from_estimate(self.estimate_from_events(readings, &events, tail)),
        };
        let max_value =
            if self.query().is_some_and(|query| query.metric.unit() == Unit::Fraction) { 1.0 } else { f64::INFINITY };
        let can_be_negative = self.query().is_some_and(|query| query.metric.is_user_defined());
        let min_value = if can_be_negative { f64::NEG_INFINITY } else { 0.0 };
        BoundEstimate {
            interval: bound_estimate.interval.map(|(low, high)| (low.max(min_value), high.min(max_value))),
            ..bound_estimate
        }
    }

    fn estimate_from_cell(&self, cell: &Cell, runs: &[RunContribution], tail: f64) -> BoundEstimate {
        let values: Vec<_> = runs.iter().filter_map(|run| run.value.or_infinite()).collect();
        let pools_samples =
            !self.applies_to_each_run() && runs.iter().all(|run| run.samples.is_some() || !run.has_data());
        let count = if pools_samples { runs.iter().filter(|run| run.has_data()).count() } else { values.len() };
        let infinite_interval = Some((f64::INFINITY, f64::INFINITY));
        let estimate = match (cell.value, cell.lower_bound) {
            (Ok(value), _) => {
                // If pooling gives no interval, derive one from the spread of the runs.
                let spread = || {
                    let Estimate { value: center, interval } =
                        mean(Some(&values).filter(|list| !list.is_empty())?, tail);
                    let half_width = if center.is_finite() { interval?.1 - center } else { center };
                    Some((value - half_width, value + half_width))
                };
                let interval = if cell.statistic != Statistic::Median { cell.interval } else { None };
                let pools_samples = pools_samples && interval.is_some();
                BoundEstimate {
                    value: Some(value),
                    interval: interval.or_else(spread),
                    pools_samples,
                    ..BoundEstimate::default()
                }
            }
            (Err(MissingReason::NeverEnded), Some(minimum)) => {
                BoundEstimate { pools_samples, ..BoundEstimate::at_least(minimum, minimum, count) }
            }
            (Err(MissingReason::NeverEnded), None) => {
                BoundEstimate { value: Some(f64::INFINITY), interval: infinite_interval, ..BoundEstimate::default() }
            }
            (Err(MissingReason::TooManyFailures), _) => BoundEstimate {
                failure_rate: Some(cell.failure_rate),
                interval: infinite_interval,
                ..BoundEstimate::default()
            },
            (
                Err(MissingReason::Off | MissingReason::NoEvent | MissingReason::NoData | MissingReason::TooFewSamples),
                _,
            ) => BoundEstimate::default(),
        };
        let range = || Some((values.iter().copied().reduce(f64::min)?, values.iter().copied().reduce(f64::max)?));
        BoundEstimate {
            runs: count,
            interval: if self.applies_to_each_run() { range() } else { estimate.interval },
            ..estimate
        }
    }

    /// Estimates the pooled fraction of operations that failed, were stale or were too slow.
    fn estimate_from_events(&self, readings: &[Reading], events: &[EventCount], tail: f64) -> Estimate {
        let Estimate { value, interval } = pooled_fraction(events, tail);
        let near: Vec<EventCount> = readings.iter().filter_map(|reading| reading.near_limit_events()).collect();
        let upper_limit =
            if self.bound.is_upper { slow_fraction_upper_limit(value, events, &near, tail) } else { None };
        let interval = interval.map(|(low, high)| (low, upper_limit.unwrap_or(high)));
        if self.counts_failures() {
            Estimate { value: 1.0 - value, interval: interval.map(|(low, high)| (1.0 - high, 1.0 - low)) }
        } else {
            Estimate { value, interval }
        }
    }

    /// Returns why sampled runs cannot show that the bound is met, if they cannot.
    fn sampling_caveat(&self, readings: &[Reading], is_last: bool) -> Option<SamplingCaveat> {
        let bases: Vec<_> = readings.iter().filter_map(|reading| reading.basis()).collect();
        let caveat = match &self.target {
            Target::Metric { query, kind, limit, .. } => {
                SamplingCaveat::for_bound(&query.metric, (*kind, *limit), &bases)
            }
            Target::Properties { .. } => bases.first().map(|_| SamplingCaveat::NoneSeen),
        };
        // More seeds may still yield enough operations without a failure.
        caveat.filter(|caveat| {
            *caveat != SamplingCaveat::NoneSeen || is_last || self.forbids_any_event() || !self.counts_failures()
        })
    }

    /// Returns why these runs cannot show that the bound holds, however many more follow; `None` if they still can.
    fn undecidable_reason(&self, readings: &[Reading], estimate: &BoundEstimate, fails: bool) -> Option<String> {
        let needed = self.query().map_or(1, |query| query.metric.samples_needed());
        let is_undecided = |minimum: f64| !fails && (self.bound.is_upper || !self.allows(minimum));
        let reason = readings.iter().find_map(|reading| match *reading {
            Reading::Impossible => Some("cannot be met with this configuration".into()),
            Reading::TooFewSamples if !estimate.pools_samples => {
                Some(format!("too few samples: each run needs {}", humanize::with_commas(needed)))
            }
            Reading::AtLeast(minimum) if self.applies_to_each_run() && is_undecided(minimum) => {
                Some(self.unfinished_note())
            }
            Reading::NotStored => {
                Some("results in an older format lack the required latencies; run the sweep again".into())
            }
            Reading::Failed => Some("a run failed with an error".into()),
            Reading::Unknown => Some("some runs have no value for this metric".into()),
            _ => None,
        });
        if reason.is_some() {
            return reason;
        }

        if let Some(minimum) = estimate.lower_bound {
            // If the lower bound exceeds an upper limit, more seeds may still show that the bound fails.
            let may_fail_later = self.bound.is_upper && !self.allows(minimum);
            if is_undecided(minimum) && !may_fail_later {
                return Some(self.unfinished_note());
            }
        }
        (estimate.runs == 0).then(|| "no data".into())
    }

    /// Returns a note if the runs together have too few samples for the percentile. Tables show no value in that case,
    /// so the bound must not count as met.
    fn too_few_samples_note(&self, readings: &[Reading], is_choice: bool) -> Option<String> {
        let needed = self.percentile()?.metric.samples_needed();
        let operations: u64 =
            readings.iter().filter_map(|reading| reading.near_limit_events()).map(|events| events.operations).sum();
        if !(1..needed).contains(&operations) {
            return None;
        }
        let remedy = if self.needs_samples_per_run && !is_choice {
            self.query()?.narrow.advice_for_more_samples()
        } else {
            "add seeds".into()
        };
        Some(format!(
            "too few samples: got {}, need {}; {remedy}",
            humanize::with_commas(operations),
            humanize::with_commas(needed)
        ))
    }

    fn unfinished_note(&self) -> String {
        match self.query().and_then(|query| query.metric.distribution()?.op_class()) {
            Some(_) => "the result depends on operations that never finished".into(),
            None if self.query().is_some_and(|query| Metric::RECOVERY_TIMES.contains(&query.metric)) => {
                "still in progress when some runs ended; raise `settle`".into()
            }
            None => {
                let cause = self.query().and_then(|query| query.metric.cause_of_lower_bound());
                cause.unwrap_or("still in progress when some runs ended").into()
            }
        }
    }
}

fn is_per_run_metric(metric: &Metric) -> bool {
    matches!(metric.kind(), Kind::PerRun | Kind::Level(GaugeStat::Max | GaugeStat::Min))
        || metric.quantile() == Some(1.0)
}

impl BoundEstimate {
    /// Creates an estimate with only a lower bound. `low` is the lower end of that bound's interval.
    fn at_least(lower_bound: f64, low: f64, runs: usize) -> BoundEstimate {
        BoundEstimate {
            lower_bound: Some(lower_bound),
            interval: Some((low, f64::INFINITY)),
            runs,
            ..BoundEstimate::default()
        }
    }
}

/// The verdict on one bound from the runs so far.
#[derive(Clone, PartialEq, Debug)]
pub struct InterimAnalysis {
    /// The verdict as stored in results.
    pub verdict: BoundFit,
    /// Whether more seeds cannot make the bound hold.
    pub is_undecidable: bool,
    /// Whether the interval has values on both sides of the limit.
    pub straddles_limit: bool,
    /// Whether it is undecidable only because the pooled runs have too few samples, which more seeds would add.
    pub(in crate::advice) lacks_pooled_samples: bool,
    /// The index in `Requirement::subsets` of the evaluated region or client group; `None` for all clients.
    pub(in crate::advice) subset: Option<usize>,
    /// For a percentile, its minimum and maximum over the individual runs, in milliseconds.
    pub(in crate::advice) percentile_range: Option<(f64, f64)>,
}

fn has_no_event(reading: &Reading) -> bool {
    matches!(reading, Reading::NoEvent | Reading::GuaranteedZero | Reading::Absent)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statistics::estimate::TAIL_95;

    fn new_requirement(path: &str, kind: BoundKind, limit: f64) -> Requirement {
        let query = Query { metric: Metric::from_path(path).expect("a metric"), narrow: Default::default() };
        Requirement::new(0, &query, kind, limit).expect("it has a good side")
    }

    fn interim_and_final_fit(requirement: &Requirement, readings: &[Reading]) -> [Fit; 2] {
        [false, true].map(|is_last| requirement.analyze(readings, TAIL_95, is_last).verdict.fit)
    }

    fn event_readings(counts: &[u64]) -> Vec<Reading> {
        counts.iter().map(|count| Reading::Events(EventCount { count: *count, operations: 10_000 })).collect()
    }

    #[test]
    fn percentile_bound_uses_fraction_over_limit() {
        let bound = new_requirement("get.latency.p99", BoundKind::Below, 20.0);
        let (good, bad) = (event_readings(&[50, 55, 45, 60, 40, 52]), event_readings(&[200, 210, 190, 220, 180, 205]));
        assert_eq!(
            [interim_and_final_fit(&bound, &good), interim_and_final_fit(&bound, &bad)],
            [[Fit::Undecided, Fit::Meets], [Fit::Fails; 2]]
        );
        let slower = new_requirement("get.latency.p99", BoundKind::Above, 20.0);
        assert_eq!(
            [interim_and_final_fit(&slower, &good), interim_and_final_fit(&slower, &bad)],
            [[Fit::Fails; 2], [Fit::Undecided, Fit::Meets]]
        );
        assert_eq!(interim_and_final_fit(&bound, &good[..4]), [Fit::Undecided; 2]);
        // In one run of 40, all operations are slow. That is 2.5 % of all operations, more than the 1 % that P99
        // allows, although the other 39 runs look perfect.
        let analysis = bound.analyze(&[event_readings(&[0; 39]), event_readings(&[10_000])].concat(), TAIL_95, true);
        assert_eq!(
            (analysis.verdict.fit, analysis.verdict.value, analysis.verdict.violated_runs),
            (Fit::Undecided, Some(0.025), 1)
        );
        for missing in [Reading::NotStored, Reading::Unknown] {
            let analysis = bound.analyze(&[&good[..], &[missing]].concat(), TAIL_95, true);
            assert!(analysis.is_undecidable && analysis.verdict.fit == Fit::Undecided, "{missing:?}");
        }
        assert_eq!(interim_and_final_fit(&bound, &[&good[..], &[Reading::Absent]].concat())[1], Fit::Meets);
    }

    #[test]
    fn fraction_bound_is_met_only_at_last_analysis() {
        let bounds = [
            new_requirement("stale.fraction", BoundKind::Below, 0.001),
            new_requirement("ops.success", BoundKind::AtLeast, 0.999),
        ];
        for bound in bounds {
            assert_eq!(interim_and_final_fit(&bound, &event_readings(&[1; 20])), [Fit::Undecided, Fit::Meets]);
            // If 20 runs show no problem, the upper confidence limit for the fraction of runs with one is 1 −
            // 0.025^(1/20) = 0.168, or about 1 in 6.
            let note = bound.analyze(&event_readings(&[1; 20]), TAIL_95, true).verdict.note;
            assert_eq!(note, "based on 20 runs; a problem that affects fewer than 1 in 6 runs could be missed");
        }
    }

    #[test]
    fn per_run_metric_is_checked_in_each_run_unless_over_is_set() {
        let ending_with = |last: Reading| [&[Reading::Value(1.0); 39][..], &[last]].concat();
        for name in ["vulnerability.max", "convergence.time", "hints.held_max"] {
            let bound = new_requirement(name, BoundKind::Below, 5.0);
            assert_eq!(interim_and_final_fit(&bound, &ending_with(Reading::Value(4.0))), [Fit::Undecided, Fit::Meets]);
            assert_eq!(interim_and_final_fit(&bound, &ending_with(Reading::AtLeast(4.0))), [Fit::Undecided; 2]);
            for beyond in [Reading::Value(6.0), Reading::AtLeast(6.0), Reading::Value(f64::INFINITY)] {
                assert_eq!(interim_and_final_fit(&bound, &ending_with(beyond)), [Fit::Fails; 2]);
            }
            let [mean_bound, median_bound] =
                [SeedAggregation::Mean, SeedAggregation::Median].map(|over| bound.clone().over(Some(over)));
            assert_eq!(interim_and_final_fit(&mean_bound, &ending_with(Reading::Value(6.0)))[1], Fit::Meets);
            assert_eq!(interim_and_final_fit(&mean_bound, &ending_with(Reading::Value(f64::INFINITY)))[1], Fit::Fails);
            assert_eq!(
                interim_and_final_fit(&median_bound, &ending_with(Reading::Value(f64::INFINITY)))[1],
                Fit::Meets
            );
        }
    }

    #[test]
    fn single_event_violates_zero_bound() {
        let none = [Reading::Value(0.0); 40];
        for bound in [
            new_requirement("lost.writes", BoundKind::Equals, 0.0),
            new_requirement("lost.writes", BoundKind::Below, 1.0),
        ] {
            assert_eq!(interim_and_final_fit(&bound, &none), [Fit::Undecided, Fit::Meets]);
            assert_eq!(interim_and_final_fit(&bound, &[&none[..], &[Reading::Value(1.0)]].concat()), [Fit::Fails; 2]);
            assert_eq!(interim_and_final_fit(&bound, &[Reading::Value(1.0)]), [Fit::Fails; 2]);
        }
    }
}
