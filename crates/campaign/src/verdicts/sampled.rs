//! Decides, for all commands, what a sampled (scaled-down) run can show.
//!
//! A sampled run can show that a bound is violated. It cannot show that a bound is met if it does not measure the
//! metric, if the value is imprecise, or if it merely saw none of an event that the configuration allows.

use dynamo_sim_core::check::{BoundKind, Property, Query};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{Metric, MetricValue, SamplingError};
use dynamo_sim_scenario::Loaded;
use dynamo_sim_scenario::spec::{Detector, DistSpec, Spec};

use crate::harms::zero_guarantees;
use crate::runs::doubts::counts_outcomes;
use crate::runs::facts::RunFacts;

/// The statistical rule of three: if no event was seen, the expected number of events may still be as high as three, at
/// 95 % confidence.
const MAX_UNSEEN_EVENTS: f64 = 3.0;

/// The reason why a sampled run cannot show that a bound is met.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SamplingCaveat {
    NoQueues,
    NoneSeen,
    Imprecise,
    PossibleOverload,
}

/// The evidence behind a value of one sampled run.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum SampleBasis {
    /// Enough events, or a guarantee.
    Sufficient,
    /// No evidence: the value depends on queues, which a sampled run does not have.
    NoQueues,
    /// Too few events, or keys with too few writes.
    Imprecise,
    /// The run saw no event, but the configuration allows the event, so a larger run might have one.
    NoEvent,
    /// The number of simulated operations, none of which failed.
    NoFailure(f64),
    /// Only part of the load was simulated, and the full load may overload the cluster.
    LightLoad,
}

impl SamplingCaveat {
    /// Returns why the sampled runs of one setting cannot show that a bound is met, if they cannot.
    pub fn for_bound(metric: &Metric, (kind, limit): (BoundKind, f64), runs: &[SampleBasis]) -> Option<SamplingCaveat> {
        let is_lower = matches!(kind, BoundKind::AtLeast | BoundKind::Above);
        let is_upper = matches!(kind, BoundKind::AtMost | BoundKind::Below);
        // A bound that requires harm is met as soon as a sampled run shows that harm.
        let requires_harm = if metric.is_more_better() { is_upper } else { is_lower };
        let without_failure =
            |run: &SampleBasis| if let SampleBasis::NoFailure(count) = run { Some(*count) } else { None };
        match runs.iter().map(without_failure).sum::<Option<f64>>() {
            _ if runs.contains(&SampleBasis::NoQueues) => Some(SamplingCaveat::NoQueues),
            _ if runs.is_empty() || requires_harm => None,
            _ if runs.contains(&SampleBasis::Imprecise) => Some(SamplingCaveat::Imprecise),
            _ if runs.contains(&SampleBasis::LightLoad) => Some(SamplingCaveat::PossibleOverload),
            // No operation failed. Faults fail the same fraction of operations in a sample as at full load, so this
            // confirms a success rate below 100 % if there were enough operations: 3,000 for 99.9 %.
            Some(operations) if !is_lower || (1.0 - limit) * operations < MAX_UNSEEN_EVENTS => {
                Some(SamplingCaveat::NoneSeen)
            }
            None if runs.iter().all(|run| *run == SampleBasis::NoEvent) => Some(SamplingCaveat::NoneSeen),
            _ => None,
        }
    }

    /// Returns the caveat, if any, for named properties that no run violated.
    pub(crate) fn for_properties(spec: &Spec, named: &[Property]) -> Option<SamplingCaveat> {
        if !is_sampled(spec) || named.iter().all(|property| spec.is_guaranteed_for(None, *property)) {
            return None;
        }
        Some(SamplingCaveat::NoneSeen)
    }

    pub const fn message(self) -> &'static str {
        match self {
            SamplingCaveat::NoQueues => "a sampled run does not measure latency or load",
            SamplingCaveat::NoneSeen => "sampling can miss rare violations",
            SamplingCaveat::PossibleOverload => {
                "a sampled run does not show whether the full load overloads the cluster"
            }
            SamplingCaveat::Imprecise => "only a rough estimate in a sampled run",
        }
    }

    pub fn message_with_advice(self) -> String {
        format!("{}; use `--set sample=null` to simulate all operations", self.message())
    }
}

/// A query in a sampled setting.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct SampledQuery {
    query: Query,
    sample_factor: f64,
    is_ruled_out: bool,
    may_overload: bool,
    pub needs_full_load: bool,
}

impl SampledQuery {
    /// Returns `None` if the setting runs at full load.
    pub(crate) fn new(loaded: &Loaded, spec: &Spec, query: &Query) -> Option<SampledQuery> {
        if !is_sampled(spec) {
            return None;
        }
        let sample_factor = spec.sample?.into();
        let needed = guaranteeing_properties(&query.metric);
        let is_ruled_out = !needed.is_empty()
            && needed.iter().all(|property| spec.is_guaranteed_for(query.narrow.client.as_deref(), *property));
        // A drill that was scaled down automatically is accompanied by a drill at full load, which would reveal an
        // overload. So only a user's own `sample` can hide one.
        let may_overload =
            caveats_affect_verdict(loaded) && counts_outcomes(&query.metric) && has_limited_capacity(spec);
        let needs_full_load = needs_full_load(spec, &query.metric);
        Some(SampledQuery { query: query.clone(), sample_factor, is_ruled_out, may_overload, needs_full_load })
    }

    /// Returns the evidence behind a run's value, or `None` if the run had nothing to measure.
    pub(crate) fn basis(&self, run: &dyn RunFacts) -> Option<SampleBasis> {
        let Query { metric, narrow } = &self.query;
        if self.needs_full_load {
            return Some(SampleBasis::NoQueues);
        }
        let is_perfect = run.value(&self.query)?.number()? == if metric.is_more_better() { 1.0 } else { 0.0 };
        let no_failure = |count: Metric| {
            let full_scale_count = run.value_for_bound(&count, narrow).and_then(MetricValue::number);
            SampleBasis::NoFailure(full_scale_count.unwrap_or(0.0) / self.sample_factor)
        };
        Some(match *metric {
            _ if self.may_overload => SampleBasis::LightLoad,
            Metric::Success(op) if is_perfect => no_failure(Metric::Count(op)),
            Metric::MultiGetSuccess if is_perfect => no_failure(Metric::MultiGetCount),
            _ if is_perfect && self.is_ruled_out => SampleBasis::Sufficient,
            _ if is_perfect && (metric.counts_sampled_events() || !guaranteeing_properties(metric).is_empty()) => {
                SampleBasis::NoEvent
            }
            _ if run.is_imprecise(&self.query) => SampleBasis::Imprecise,
            _ => SampleBasis::Sufficient,
        })
    }
}

/// Returns whether a sampled run of `spec` cannot measure `metric`.
pub(super) fn needs_full_load(spec: &Spec, metric: &Metric) -> bool {
    let counts_timeouts = matches!(spec.cluster.detector, Detector::Local { .. } | Detector::Gossiped { .. });
    metric.needs_full_load() || counts_timeouts && metric.measures_detection()
}

pub fn is_sampled(spec: &Spec) -> bool {
    spec.sample.is_some_and(|sample| sample > 1)
}

/// Returns whether a caveat makes a verdict inconclusive. An automatically sampled case, such as a long drill, has no
/// full-size run to fall back on, so it gets a notice instead.
pub(crate) fn caveats_affect_verdict(loaded: &Loaded) -> bool {
    !loaded.base.has_cases() || loaded.base.sample.is_some()
}

fn guaranteeing_properties(metric: &Metric) -> Vec<Property> {
    zero_guarantees(if metric.sampling_error() == SamplingError::OfStaleReads { &Metric::StaleReads } else { metric })
}

/// Returns whether operations can queue behind each other anywhere.
fn has_limited_capacity(Spec { cluster, network, clients, .. }: &Spec) -> bool {
    let storage = &cluster.storage;
    cluster.cpu != Span::ZERO
        || cluster.coordination.admission.limit.0.is_some()
        || storage.throughput.0.is_some()
        || [&storage.read, &storage.write].iter().any(|time| **time != DistSpec::Constant(Span::ZERO))
        || network.bandwidth.0.is_some()
        || network.links.iter().any(|link| link.bandwidth.is_some())
        || clients.iter().any(|group| group.one_at_a_time)
}
