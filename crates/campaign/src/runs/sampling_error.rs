//! Estimates the sampling errors of a sampled run, and reports the quantities that may be off by more than 15 %.
//!
//! Each error is relative, and has two parts: two standard deviations of the count, and the bias that arises because
//! simulated keys may get fewer operations than real ones.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Action, Notice, NoticeKind, NoticeSubject, RunConfig, WindowSpan};
use dynamo_sim_core::kernel::{GroupId, Stratum, exp, sqrt};
use dynamo_sim_core::measure::{
    HintCount, Metric, MetricOp, RunMetrics, SamplingError, SamplingErrorGroup, Scope, Stat,
};
use dynamo_sim_core::protocol::{Deliver, HintHolder, HintRetention, Stats};
use dynamo_sim_core::version::Scheme;
use dynamo_sim_core::workload::{Arrival, ContextRule, GroupConfig, KeyDistribution, OperationKind};
use dynamo_sim_scenario::build::has_keys_with_too_few_writes;

const TOLERANCE: f64 = 0.15;
/// The error, in simulated keys, that each source node adds to a transfer. It arises because the throttle does not
/// delay the last batch.
const STREAM_ERROR_KEYS: f64 = 8.0;

/// Returns the quantities that may be off by more than 15 % because the run is sampled. A harm that never occurred is
/// not reported.
pub fn imprecise_quantities(config: &RunConfig, measured: &RunMetrics) -> Vec<SamplingErrorGroup> {
    if measured.has_full_load() {
        return Vec::new();
    }
    let run = SampledRun::new(config, measured);
    let stats = &run.stats;
    let [operations, failures] = run.client_group_errors();
    let hinted = [stats.hints_created, stats.hints_past_window].map(|count| run.count_error(count as f64));
    let held = run.hint_count_error(stats.hints_delivered + stats.hints_held);
    let errors = [
        (SamplingErrorGroup::Operations, operations),
        (SamplingErrorGroup::Failures, failures),
        (SamplingErrorGroup::StaleReads, run.count_error(run.metric_value(&Metric::StaleReads))),
        (SamplingErrorGroup::LostWrites, run.count_error(run.metric_value(&Metric::LostWrites))),
        (SamplingErrorGroup::Hints, hinted.into_iter().fold(held, f64::max)),
        (SamplingErrorGroup::Recovery, run.recovery_time_error() + run.idle_delivery_error()),
        (SamplingErrorGroup::DifferingKeys, run.divergent_key_error()),
        (SamplingErrorGroup::Repair, run.repair_error()),
        (SamplingErrorGroup::Movement, run.movement_error()),
    ];
    errors.into_iter().filter(|(_, error)| *error > TOLERANCE).map(|(quantity, _)| quantity).collect()
}

pub(crate) fn notice(config: &RunConfig, measured: &RunMetrics) -> Option<Notice> {
    let imprecise = imprecise_quantities(config, measured);
    let kind = if imprecise.contains(&SamplingErrorGroup::Recovery) {
        NoticeKind::RoughRecovery
    } else {
        NoticeKind::SampleSize
    };
    let labels = imprecise.into_iter().map(SamplingErrorGroup::label).collect::<Vec<_>>().join(", ");
    if labels.is_empty() {
        return None;
    }
    Some(
        Notice::new(kind, format!("sample: too little of the load is simulated to measure these precisely: {labels}"))
            .with_subject(NoticeSubject::SampleSize),
    )
}

pub(crate) fn is_imprecise(config: &RunConfig, measured: &RunMetrics, metric: &Metric, scope: &Scope) -> bool {
    let metric = &metric.row();
    if let SamplingError::Shared(quantity) = metric.sampling_error() {
        let imprecise = imprecise_quantities(config, measured);
        // Repair is complete only once the hints have arrived, so it is also imprecise if their delivery time
        // (`Recovery`) is.
        return imprecise.contains(&quantity)
            || quantity == SamplingErrorGroup::Repair && imprecise.contains(&SamplingErrorGroup::Recovery)
            || SampledRun::new(config, measured).scoped_error(quantity, metric, scope) > TOLERANCE;
    }

    let events = match metric.sampling_error() {
        SamplingError::OfStaleReads => Metric::StaleReads,
        SamplingError::Like(other) => other,
        _ => metric.clone(),
    };
    let depends_on_writes_per_key =
        matches!(events.sampling_error(), SamplingError::OfKeys | SamplingError::OfStaleReads);
    if depends_on_writes_per_key && has_keys_with_too_few_writes(config) {
        return true;
    }
    let count = measured.value(&events, scope).number().unwrap_or(0.0);
    events.counts_sampled_events() && SampledRun::new(config, measured).count_error(count) > TOLERANCE
}

struct SampledRun<'a> {
    config: &'a RunConfig,
    measured: &'a RunMetrics,
    /// The counters of all nodes, summed over the whole run.
    stats: Stats,
    sample_factor: f64,
    /// The seconds of load during the longest fault.
    during_s: f64,
    /// The seconds of load after that fault.
    after_s: f64,
}

impl<'a> SampledRun<'a> {
    fn new(config: &'a RunConfig, measured: &'a RunMetrics) -> SampledRun<'a> {
        let end = measured.end();
        let mut stats = Stats::default();
        for node_stats in &end.nodes {
            stats.add(node_stats);
        }
        let load_ends = end.load_ended_at.unwrap_or(end.ended_at);
        let spans = end.faults.iter().map(|fault| {
            let to = fault.to.unwrap_or(load_ends).min(load_ends);
            (to.since(fault.from.min(to)), load_ends.since(to))
        });
        let (during, after) = spans.max().unwrap_or_default();
        let sample = config.sample.into();
        let during_s = during.as_secs();
        let after_s = after.as_secs();
        SampledRun { config, measured, stats, sample_factor: sample, during_s, after_s }
    }

    fn metric_value(&self, metric: &Metric) -> f64 {
        self.measured.value(metric, &Scope::default()).number().unwrap_or(0.0)
    }

    /// Returns the relative error of a scaled-up count of independent events.
    fn count_error(&self, count: f64) -> f64 {
        if count > 0.0 { 2.0 * sqrt(self.sample_factor / count) } else { 0.0 }
    }

    /// Returns the error from having few events in a window, at some nodes or for one step, however many the whole run
    /// has.
    fn scoped_error(&self, quantity: SamplingErrorGroup, metric: &Metric, scope: &Scope) -> f64 {
        if *scope == (Scope { client: scope.client, ..Scope::default() }) {
            return 0.0;
        }
        let window = match scope.step {
            Some(step) => self
                .config
                .windows
                .iter()
                .position(|window| window.span == WindowSpan::Step(step))
                .map(|index| index as u32),
            None => Some(scope.window),
        };
        let Some(window) = window else { return 0.0 };
        let window_scope = Scope { window, step: None, ..scope.clone() };
        let number = |metric: &Metric| self.measured.value(metric, &window_scope).number().unwrap_or(0.0);
        let hints_error = || self.count_error(number(&Metric::Hints(HintCount::Created)));
        match *metric {
            Metric::Rate(op) | Metric::Goodput(op) | Metric::Throughput(op) => {
                self.count_error(number(&Metric::Count(op)))
            }
            Metric::Success(op) => self.failure_rate_error(number(&Metric::Count(op)), number(metric)),
            Metric::MultiGetSuccess => self.failure_rate_error(number(&Metric::MultiGetCount), number(metric)),
            _ if metric.counts_sampled_events() => {
                self.count_error(self.measured.value(metric, scope).number().unwrap_or(0.0))
            }
            _ if quantity == SamplingErrorGroup::Hints => hints_error(),
            // The time to deliver hints depends on their number only if delivery is throttled.
            _ if self.config.node.hints.is_some_and(|hints| hints.throttle.is_some())
                && matches!(quantity, SamplingErrorGroup::Recovery | SamplingErrorGroup::Repair) =>
            {
                hints_error()
            }
            _ => 0.0,
        }
    }

    /// Returns the relative error of the failure rate among a scaled-up number of operations.
    fn failure_rate_error(&self, operations: f64, success: f64) -> f64 {
        self.count_error(operations * (1.0 - success)) * sqrt(success)
    }

    /// Returns the largest errors of any client group's operation count and failure rate.
    fn client_group_errors(&self) -> [f64; 2] {
        (0..self.config.groups.len()).fold([0.0; 2], |[operations, failures], group| {
            let tally = self.measured.tally(0, Some(GroupId(group as u16)));
            let [started, ok] =
                tally.started_and_ok(MetricOp::Ops as usize).map(|count| count as f64 * self.sample_factor);
            let rate_error = self.failure_rate_error(started, ok / started.max(1.0));
            [operations.max(self.count_error(started.max(1.0))), failures.max(rate_error)]
        })
    }

    /// Returns the relative error of a scaled-up count of keys that were written within `written_s` seconds (`None` for
    /// all keys), and that no operation repaired in the following `repair_s` seconds.
    fn key_count_error(&self, count: f64, written_s: Option<f64>, repair_s: f64) -> f64 {
        let mut real = 0.0;
        let mut simulated = 0.0;
        let mut variance = 0.0;
        let mut squares = 0.0;
        for stratum in self.config.keys.strata() {
            let probability = |rate_factor: f64| {
                let written = written_s.map_or(1.0, |seconds| 1.0 - exp(-stratum.write_rate * rate_factor * seconds));
                written * exp(-stratum.operation_rate * rate_factor * repair_s)
            };
            let weight = stratum.weight as f64;
            let keys = f64::from(stratum.count) * weight;
            let in_sample = probability(weight / self.sample_factor);
            real += keys * probability(1.0);
            simulated += keys * in_sample;
            variance += keys * weight * in_sample * (1.0 - in_sample);
            squares += keys * weight * in_sample;
        }
        if count == 0.0 || simulated == 0.0 {
            return self.count_error(count);
        }
        // Even if all keys are written, they are spread unevenly over the nodes by about one simulated key. `one_key`
        // is the mean number of real keys that such a key represents.
        let one_key = squares / simulated;
        let noise = if self.config.groups.iter().any(|group| group.keys == KeyDistribution::New) {
            self.count_error(count)
        } else {
            2.0 * sqrt(count * variance / simulated + one_key * one_key) / count
        };
        (simulated / real - 1.0).abs() + noise
    }

    /// Returns the relative error of a scaled-up count of stored hints.
    fn hint_count_error(&self, count: u64) -> f64 {
        let Some(hints) = self.config.node.hints.filter(|hints| hints.keeps == HintRetention::Newest) else {
            return self.count_error(count as f64);
        };
        // Only the newest hint is kept, but a key has one at each holder and for each sibling. Each of these gets only
        // a part of the key's writes, which is modelled as a shorter time.
        let holders = if hints.holder == HintHolder::Coordinator { self.config.node_names.len() } else { 1 };
        let seconds = hints.window.map_or(self.during_s, |window| window.as_secs().min(self.during_s));
        self.key_count_error(count as f64, Some(seconds / holders as f64 / self.estimate_siblings()), 0.0)
    }

    /// Estimates how many siblings a key can accumulate from puts that have not read it.
    fn estimate_siblings(&self) -> f64 {
        const UNBOUNDED: f64 = 1e6;
        if self.config.node.versioning.scheme == Scheme::LastWriteWins {
            return 1.0;
        }
        let mut by_first_key = BTreeMap::new();
        for group in &self.config.groups {
            if group.mix.iter().any(|(kind, _)| *kind == OperationKind::Put) {
                let max_siblings = match group.context {
                    ContextRule::LastSeen => f64::from(group.sessions),
                    _ => UNBOUNDED,
                };
                *by_first_key.entry(group.first_key).or_insert(0.0) += max_siblings;
            }
        }
        by_first_key.into_values().fold(1.0, f64::max)
    }

    /// Returns the relative error of the time to deliver hints, which the node with the most hints determines.
    fn recovery_time_error(&self) -> f64 {
        let Some((hints, throttle)) = self.config.node.hints.and_then(|hints| Some((hints, hints.throttle?))) else {
            return 0.0;
        };
        let senders = if hints.throttle_is_shared { self.config.ring.initial_members.len().max(2) - 1 } else { 1 };
        let throttled_ms = 1e3 * self.stats.hints_bytes_max as f64 * senders as f64 / throttle;
        let throttled_fraction = throttled_ms / self.metric_value(&Metric::RecoveredAfter).max(throttled_ms).max(1.0);
        self.hint_count_error(self.stats.hints_held_max) * self.value_size_factor() * throttled_fraction
    }

    /// Returns the relative error of the recovery time if hints are delivered only once their key range is idle. A
    /// sampled run has fewer requests, so it sends the hints too early, by about the time between two simulated
    /// requests for the range.
    fn idle_delivery_error(&self) -> f64 {
        let recovery_s = self.metric_value(&Metric::RecoveredAfter) / 1e3;
        match self.config.node.hints.map(|hints| hints.deliver) {
            Some(Deliver::Idle(wait)) if recovery_s > 0.0 && self.stats.hints_delivered > 0 => {
                let rate = self.metric_value(&Metric::Rate(MetricOp::Ops)) / self.sample_factor;
                (f64::from(self.config.layout().segments()) / rate).min(2.0 * wait.idle.as_secs()) / recovery_s
            }
            _ => 0.0,
        }
    }

    /// Returns how much more a sum of bytes varies than a count of writes, since groups write values of different
    /// sizes.
    fn value_size_factor(&self) -> f64 {
        let [mut writes, mut bytes, mut squares] = [0.0; 3];
        for group in &self.config.groups {
            let Arrival::Open { rate, .. } = group.arrival else { continue };
            let rate = rate * write_fraction(group);
            let size = group.value_size.mean();
            [writes, bytes, squares] = [writes + rate, bytes + rate * size, squares + rate * size * size];
        }
        (sqrt(writes * squares) / bytes).max(1.0)
    }

    /// Returns the relative error of a scaled-up count of keys that are still out of date `after_s` seconds after the
    /// fault.
    fn stale_key_error(&self, count: f64, after_s: f64) -> f64 {
        let loses_data = self
            .config
            .steps
            .iter()
            .any(|step| matches!(&step.action, Action::Fault(fault) if fault.destroys_durable_data()));
        self.key_count_error(count, (!loses_data).then_some(self.during_s), after_s)
    }

    fn divergent_key_error(&self) -> f64 {
        // Ignore the peak number of divergent keys unless some fault has ended. Until then it may count only writes in
        // flight, which do not deserve a notice.
        let has_ended = self.measured.end().faults.iter().any(|fault| fault.to.is_some());
        let peak = if has_ended { self.metric_value(&Metric::DivergentKeysMax) } else { 0.0 };
        let at_end = self.stale_key_error(self.metric_value(&Metric::DivergentKeysEnd), self.after_s);
        at_end.max(self.stale_key_error(peak, 0.0))
    }

    fn repair_error(&self) -> f64 {
        let recovery_s = self.metric_value(&Metric::RecoveryTime) / 1e3;
        if self.stats.exchange_keys + self.stats.hints_delivered == 0 && recovery_s.is_finite() && recovery_s > 0.0 {
            // Only client operations repaired the keys. The last of all real keys would take longer than the last
            // sampled one.
            return f64::INFINITY;
        }
        self.stale_key_error(self.stats.exchange_keys as f64, recovery_s.min(self.after_s) / 2.0)
    }

    fn movement_error(&self) -> f64 {
        let moves = &self.measured.end().moves;
        if moves.is_empty() {
            return 0.0;
        }
        // A transfer assumes that every simulated key represents as many real keys as the average preloaded key does.
        // That is wrong for keys that the run adds.
        let adds_keys =
            |group: &GroupConfig| write_fraction(group) > 0.0 && (!group.preload || group.keys == KeyDistribution::New);
        let weights = self.config.keys.strata().iter().map(|stratum| stratum.weight as f64);
        let mut weights = weights.chain(self.config.bulk.map(|bulk| bulk.weight));
        let are_unequal = weights.any(|weight| (weight / self.sample_factor - 1.0).abs() > TOLERANCE);
        if are_unequal && self.config.groups.iter().any(adds_keys) {
            return f64::INFINITY;
        }
        let sources: u64 = moves.iter().map(|change| change.nodes_affected.saturating_sub(1)).sum();
        STREAM_ERROR_KEYS * sources as f64 / self.stats.moved_keys.max(1) as f64 + self.moved_siblings_error()
    }

    /// Returns the relative error that siblings cause in the amount of data moved. Siblings enlarge only the keys that
    /// are written, and the fraction of such keys differs between the sample and the real data.
    fn moved_siblings_error(&self) -> f64 {
        let strata = self.config.keys.strata();
        let written_fraction = |size: fn(&Stratum) -> f64| {
            let written: f64 = strata.iter().filter(|stratum| stratum.write_rate > 0.0).map(size).sum();
            written / strata.iter().map(size).sum::<f64>().max(1.0)
        };
        let real = written_fraction(|stratum| f64::from(stratum.count) * stratum.weight as f64);
        let siblings = self.metric_value(&Metric::Siblings(Stat::Mean)).max(1.0);
        (written_fraction(|stratum| stratum.count.into()) - real).abs() * (siblings - 1.0)
    }
}

fn write_fraction(group: &GroupConfig) -> f64 {
    let writes = group.mix.iter().filter(|(kind, _)| *kind != OperationKind::Get).map(|(_, weight)| weight);
    writes.sum::<f64>() / group.mix.iter().map(|(_, weight)| weight).sum::<f64>()
}
