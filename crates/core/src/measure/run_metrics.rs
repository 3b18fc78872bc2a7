//! Queries a finished run's metrics for any window, client group or node.
//!
//! Built once from the `Recorder` and the checker's results; `formulas` computes the values.

use std::cell::RefCell;

use serde::{Deserialize, Serialize};

use super::Lazy;
use super::checker_metrics::CheckerMetrics;
use super::formulas::{LatencyCache, MetricContext};
use super::load::{LazyMemberLoads, MemberLoads, NodeLoads};
use super::metric_config::MetricConfig;
use super::metrics::{Distribution, Feature, Metric, MetricOp, OpClass, OutputCondition, Scaling};
use super::recorder::Recorder;
use super::regions::RegionBucket;
use super::samples::{Samples, WeightedValue};
use super::series::BucketValue;
use super::tally::Tally;
use super::timeline::TimelineRow;
use super::window::WindowTotals;
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::cluster::outcome::{FaultResult, RunOutcome};
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::Span;
use crate::measure::metrics::LevelName;
use crate::protocol::config::{Hedge, Queue};
use crate::protocol::coverage::Coverage;
use crate::protocol::stats::Stats;

/// The value of a metric.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub enum MetricValue {
    /// In the metric's unit.
    Number(f64),
    /// A q-quantile with fewer than 10/(1−q) samples.
    TooFewSamples,
    /// The event did not happen before the run ended, so its time exceeds any bound.
    Never,
    /// The run had no checker, or cannot determine the value.
    NotJudged,
    /// There was nothing to measure.
    NothingToMeasure,
    /// A lower bound for a duration still ongoing when the run ended, or for a statistic that depends on one.
    AtLeast(f64),
}

impl MetricValue {
    /// Returns the numeric value, if any. `Never` is infinite.
    pub fn number(self) -> Option<f64> {
        match self {
            MetricValue::Number(number) => Some(number),
            MetricValue::Never => Some(f64::INFINITY),
            MetricValue::TooFewSamples
            | MetricValue::NotJudged
            | MetricValue::NothingToMeasure
            | MetricValue::AtLeast(_) => None,
        }
    }

    /// Returns the number written to files. Unfinished durations are infinite, so that no statistic omits them.
    pub fn or_infinite(self) -> Option<f64> {
        if let MetricValue::AtLeast(_) = self { Some(f64::INFINITY) } else { self.number() }
    }
}

/// The part of a run that a metric covers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Scope {
    /// The window index; 0 is `all`.
    pub window: u32,
    /// A client group, or `None` for all. IDs after the last group denote regions, then clients without a region.
    pub client: Option<GroupId>,
    /// Sorted, distinct nodes, or `None` for all.
    pub nodes: Option<Vec<NodeId>>,
    /// A single fault, identified by its step.
    pub step: Option<u32>,
}

/// The metrics of a finished run.
#[derive(Clone, Debug)]
pub struct RunMetrics {
    pub(super) recorder: Recorder,
    judged: Option<CheckerMetrics>,
    /// Per-window tallies summed over all groups; empty if there is only one group.
    combined_tallies: Vec<Lazy<Box<Tally>>>,
    pub(super) end: RunOutcome,
    members: LazyMemberLoads,
    /// Indexed by window, then by kind.
    loads: Vec<Lazy<Vec<NodeLoads>>>,
    pub(super) series: Vec<Vec<BucketValue>>,
    config: MetricConfig,
    queue: Queue,
    requests_expire: bool,
    /// The scale factor from simulated to real keys and bytes moved by membership changes.
    moved_weight: f64,
    has_racks: bool,
    has_capacities: bool,
    has_peer_timeout: bool,
    /// The indices of the `before` and `settle` windows, if present.
    pub(super) before_window: Option<u32>,
    pub(super) settle_window: Option<u32>,
    /// The cached sum over all nodes in `settle`, needed by every repair total.
    settle_stats: Lazy<Box<Stats>>,
    has_retries: bool,
    has_hedges: bool,
    has_budget: bool,
    has_multi_gets: bool,
    /// The consistency levels that policies may choose: `[reads, writes]`.
    listed_levels: [Vec<LevelName>; 2],
    has_overwrites: bool,
    has_anti_entropy: bool,
    /// Rare-state coverage counts, if recorded.
    pub(super) coverage: Option<Coverage>,
}

impl RunMetrics {
    /// Creates the metrics of a finished run.
    pub fn new(
        config: &RunConfig,
        end: &RunOutcome,
        mut recorder: Recorder,
        judged: Option<CheckerMetrics>,
    ) -> RunMetrics {
        RunMetrics {
            combined_tallies: vec![Lazy::new(); if recorder.group_count == 1 { 0 } else { recorder.windows.len() }],
            end: end.clone(),
            loads: vec![Lazy::new(); recorder.windows.len()],
            members: LazyMemberLoads::new(config, end, recorder.last_ring.take()),
            series: Vec::new(),
            config: MetricConfig::from_config(config),
            queue: config.node.storage.queue,
            requests_expire: config.node.requests_expire(),
            moved_weight: config.bulk.map_or(1.0, |bulk| bulk.weight),
            has_capacities: config.node.capacity.iter().any(|capacity| ![0.0, 1.0].contains(capacity)),
            before_window: find_window(config, WindowSpan::Before),
            settle_window: find_window(config, WindowSpan::Settle),
            settle_stats: Lazy::new(),
            has_peer_timeout: config.node.coordination.peer_timeout.is_some(),
            has_racks: config.spans_racks(),
            has_retries: config.groups.iter().any(|group| group.retries > 0),
            has_hedges: config.groups.iter().any(|group| group.driver.hedge != Hedge::Never),
            listed_levels: [0, 1].map(|side| {
                let choices = config.groups.iter().flat_map(|group| &group.levels);
                choices.flat_map(|choice| &choice.candidates[side]).copied().map(LevelName::from_level).collect()
            }),
            has_budget: config.groups.iter().any(|group| group.driver.retry.budget.is_some()),
            has_multi_gets: config.groups.iter().any(|group| group.fan_out.is_some()),
            has_overwrites: config.node.versioning.puts_overwrite(),
            has_anti_entropy: config.has_anti_entropy(),
            coverage: None,
            recorder,
            judged,
        }
    }

    /// Attaches rare-state coverage counts.
    pub fn with_marks(self, coverage: Option<Coverage>) -> RunMetrics {
        RunMetrics { coverage, ..self }
    }

    /// Returns how many real operations each simulated one represents. Metrics are scaled by this factor; tallies,
    /// totals and timelines are not. Hint and divergent-key counts are always at full scale.
    pub fn sample(&self) -> u64 {
        self.config.sample_factor.into()
    }

    /// Returns whether every operation was simulated, so that queues and latencies are realistic.
    pub fn has_full_load(&self) -> bool {
        self.config.sample_factor == 1
    }

    /// Scales keys or bytes moved by a membership change to their real amount.
    pub fn moved(&self, simulated: f64) -> f64 {
        (simulated * self.moved_weight).round()
    }

    /// Returns how the run ended.
    pub fn end(&self) -> &RunOutcome {
        &self.end
    }

    /// Returns the checker's results, if the run had one.
    pub fn judged(&self) -> Option<&CheckerMetrics> {
        self.judged.as_ref()
    }

    /// Counts failed operations that overlapped `fault`, from their intended start to their failure.
    pub fn failures_during(&self, fault: &FaultResult) -> u64 {
        self.recorder.fault_failures.failures_for_fault(fault.step, fault.from, fault.to).total
    }

    /// Counts failures during `fault` that started before it, and so belong to other windows.
    pub fn failures_begun_before(&self, fault: &FaultResult) -> u64 {
        self.recorder.fault_failures.failures_for_fault(fault.step, fault.from, fault.to).started_before_fault
    }

    /// Returns the per-bucket values of each requested series.
    pub fn series(&self) -> &[Vec<BucketValue>] {
        &self.series
    }

    /// Returns the timeline's buckets.
    pub fn timeline(&self) -> &[TimelineRow] {
        &self.recorder.timeline.rows
    }

    /// Returns each region's timeline, then one for clients without a region. Empty unless regions are measured.
    pub fn timelines_by_region(&self) -> &[Vec<RegionBucket>] {
        self.recorder.regions.as_ref().map_or(&[], |regions| &regions.timelines)
    }

    /// Returns whether `client` denotes a region.
    pub(super) fn is_region_scope(&self, client: Option<GroupId>) -> bool {
        client.is_some_and(|client| client.index() >= self.recorder.group_count)
    }

    /// Returns a window's tally for one group or all groups.
    ///
    /// # Panics
    /// If there is no such window or group.
    pub fn tally(&self, window: u32, client: Option<GroupId>) -> &Tally {
        match client {
            None if self.combined_tallies.is_empty() => &self.recorder.tallies[window as usize],
            None => self.combined_tallies[window as usize].get_or_init(|| {
                let mut combined = Box::<Tally>::default();
                for group in 0..self.recorder.group_count {
                    combined.add(self.tally(window, Some(GroupId(group as u16))));
                }
                combined
            }),
            Some(clients) => &self.recorder.tallies[clients.index() * self.recorder.windows.len() + window as usize],
        }
    }

    pub(super) fn members(&self) -> &MemberLoads {
        self.members.get_or_init(&self.end)
    }

    /// Returns a window's loads, indexed by kind.
    pub(super) fn window_loads(&self, window: u32) -> &[NodeLoads] {
        self.loads[window as usize].get_or_init(|| self.members().loads(&self.recorder.windows[window as usize]))
    }

    /// Returns whether a window ever opened.
    pub fn was_open(&self, window: u32) -> bool {
        self.recorder.windows.get(window as usize).is_some_and(|window| window.was_open)
    }

    /// Returns how long a window was open.
    pub fn length_of(&self, window: u32) -> Span {
        self.recorder.windows.get(window as usize).map_or(Span::ZERO, |window| window.length)
    }

    /// Returns the `wanted` metrics that appear in result files, with their values, in metric table order.
    pub fn values(&self, scope: &Scope, wanted: impl Fn(&Metric) -> bool) -> Vec<(Metric, MetricValue)> {
        self.values_among(&Metric::all().into_iter().filter(wanted).collect::<Vec<_>>(), scope)
    }

    /// Returns those of `metrics` that appear in result files, with their values.
    pub fn values_among(&self, metrics: &[Metric], scope: &Scope) -> Vec<(Metric, MetricValue)> {
        let [values, _] = self.values_and_weights(metrics, scope);
        values
    }

    /// Like [`RunMetrics::values_among`], but also returns the weights that cannot be derived from counts or freshness.
    pub fn values_and_weights(&self, metrics: &[Metric], scope: &Scope) -> [Vec<(Metric, MetricValue)>; 2] {
        let latency_cache = RefCell::default();
        let context = self.context(scope, &latency_cache);
        let stats = scope.client.is_none().then(|| self.stats(scope));
        let context = MetricContext { stats: stats.as_ref(), ..context };
        let mut values = Vec::new();
        let mut weights = Vec::new();
        for metric in metrics.iter().filter(|metric| self.is_reported(metric, scope)) {
            let WeightedValue { value, weight } = self.evaluate(metric, &context);
            let value = self.scale_to_full_load(metric, value);
            if !matches!(value, MetricValue::NothingToMeasure | MetricValue::NotJudged) {
                values.push((metric.clone(), value));
                let counted = |(class, successes_only): (OpClass, bool)| {
                    context.tally.started_and_ok(class.index())[usize::from(successes_only)]
                };
                debug_assert!(
                    weight == 0.0 || metric.counted_among().is_none_or(|class| counted(class) as f64 == weight),
                    "{metric}"
                );
                let is_needed =
                    weight > 0.0 && metric.counted_among().is_none() && !matches!(metric, Metric::FreshAt(_));
                if is_needed {
                    weights.push((metric.clone(), MetricValue::Number(weight)));
                }
            }
        }
        [values, weights]
    }

    /// Like [`RunMetrics::values`], but not generic, so it is optimised with this crate regardless of the caller.
    #[inline(never)]
    pub fn values_where(&self, scope: &Scope, wanted: fn(&Metric) -> bool) -> Vec<(Metric, MetricValue)> {
        self.values(scope, wanted)
    }

    /// Returns whether result files include `metric`. They omit unused operation kinds, per-node shares without a node,
    /// and disabled mechanisms.
    fn is_reported(&self, metric: &Metric, scope: &Scope) -> bool {
        let has_operations = |op: MetricOp| {
            let tallies = [self.tally(0, None), self.tally(scope.window, scope.client)];
            tallies.iter().any(|tally| tally.started_and_ok(op as usize)[0] > 0)
        };
        match metric.presence() {
            OutputCondition::Always => true,
            OutputCondition::With(feature) => self.has_feature(feature),
            OutputCondition::WithOperations(op) => has_operations(op),
            OutputCondition::WithResends(op) => (self.has_retries || self.has_hedges) && has_operations(op),
            OutputCondition::WithLevel(side, level) => self.listed_levels[side as usize].contains(&level),
            OutputCondition::ForNodes => scope.nodes.is_some(),
        }
    }

    fn has_feature(&self, feature: Feature) -> bool {
        match feature {
            Feature::Hints => self.config.has_hints,
            Feature::ReadRepair => self.config.has_read_repair,
            Feature::AntiEntropy => self.has_anti_entropy,
            Feature::Gossip => self.config.has_gossip,
            Feature::Moves => self.has_membership_changes(),
            Feature::Hedges => self.has_hedges,
            Feature::RetryBudget => self.has_budget,
            Feature::MultiGets => self.has_multi_gets,
            Feature::Sample => !self.has_full_load(),
            Feature::Overwrites => self.has_overwrites,
            Feature::Timestamps => self.config.has_timestamps,
            Feature::QueueLimit => self.queue.limit.is_some(),
            Feature::Expiry => self.requests_expire,
            Feature::Admission => self.config.admission_limit.is_some(),
            Feature::Capacities => self.has_capacities,
            Feature::PeerTimeouts => self.has_peer_timeout,
            Feature::Racks => self.has_racks,
        }
    }

    /// Returns the sample counts of distributions such as `get.latency`.
    pub fn samples(&self, scope: &Scope) -> Vec<(String, u64)> {
        let tally = self.tally(scope.window, scope.client);
        let mut samples = Vec::new();
        if self.has_full_load() {
            for op in OpClass::ALL {
                samples.push((format!("{}.latency", op.as_str()), tally.latency(op.index(), None, false).count()));
            }
        }
        samples.push(("stale.age".into(), tally.stale_age.count()));
        samples.push(("siblings".into(), tally.siblings.count()));
        samples.push(("fresh_at".into(), tally.freshness.reads()));
        samples.retain(|(_, count)| *count > 0);
        samples
    }

    /// Returns the value of a metric.
    ///
    /// # Panics
    /// If the scope names a window or group that the run does not have.
    pub fn value(&self, metric: &Metric, scope: &Scope) -> MetricValue {
        self.weighted(metric, scope).value
    }

    /// Like [`RunMetrics::value`], but includes the weight.
    pub fn weighted(&self, metric: &Metric, scope: &Scope) -> WeightedValue {
        let value = self.evaluate(metric, &self.context(scope, &RefCell::default()));
        WeightedValue { value: self.scale_to_full_load(metric, value.value), ..value }
    }

    /// Counts the reads behind a `fresh_at` estimate. Returns `None` for other metrics, or if reads cannot be stale.
    pub fn reads_behind(&self, metric: &Metric, scope: &Scope) -> Option<u64> {
        let (Metric::FreshAt(after), freshness) = (metric, &self.tally(scope.window, scope.client).freshness) else {
            return None;
        };
        if self.config.is_guaranteed_fresh(freshness) {
            return None;
        }
        Some(freshness.counts_at(after.0)[1])
    }

    /// Returns a distribution's samples, or `None` if it is empty or was not measured.
    pub fn samples_of(&self, distribution: Distribution, scope: &Scope) -> Option<Samples> {
        let is_known = self.has_full_load() || !distribution.p99().needs_full_load();
        if !is_known || !self.was_open(scope.window) {
            return None;
        }
        self.context(scope, &RefCell::default())
            .distribution_samples(distribution)
            .filter(|samples| samples.count(distribution) > 0)
    }

    fn context<'a>(&'a self, scope: &'a Scope, latency_cache: &'a LatencyCache<'a>) -> MetricContext<'a> {
        let window = scope.window as usize;
        let nodes = self.recorder.node_count;
        MetricContext {
            run: Some(self),
            all_clients_tally: self.tally(scope.window, None),
            queue_waits: &self.recorder.queue_waits[window * nodes..][..nodes],
            ..MetricContext::new(
                &self.config,
                self.tally(scope.window, scope.client),
                self.window(scope),
                scope,
                latency_cache,
            )
        }
    }

    /// Scales a simulated value to the real cluster's load.
    pub(super) fn scale_to_full_load(&self, metric: &Metric, value: MetricValue) -> MetricValue {
        match (metric.scaling(), value) {
            (Scaling::Unknown, _) if !self.has_full_load() => MetricValue::NothingToMeasure,
            _ if self.config.detects_by_sampled_load && metric.measures_detection() => MetricValue::NothingToMeasure,
            (Scaling::Sampled, MetricValue::Number(number)) => {
                MetricValue::Number(number * f64::from(self.config.sample_factor))
            }
            (Scaling::Moved, MetricValue::Number(number)) => MetricValue::Number(self.moved(number)),
            (_, value) => value,
        }
    }

    /// Returns the unscaled values of several metrics. Faster than separate calls when they share a latency
    /// distribution.
    pub(crate) fn unscaled_values(&self, metrics: impl Iterator<Item = Metric>, scope: &Scope) -> Vec<MetricValue> {
        let latency_cache = RefCell::default();
        let context = self.context(scope, &latency_cache);
        metrics.map(|metric| self.evaluate(&metric, &context).value).collect()
    }

    /// Returns the unscaled value in another window.
    pub(super) fn unscaled_value_in_window(&self, window: Option<u32>, metric: &Metric, scope: &Scope) -> MetricValue {
        let Some(window) = window.filter(|window| self.was_open(*window)) else {
            return MetricValue::NothingToMeasure;
        };
        let scope = Scope { window, ..scope.clone() };
        let mut stats = None;
        if Some(window) == self.settle_window && scope.nodes.is_none() {
            stats = Some(&**self.settle_stats.get_or_init(|| Box::new(self.stats(&scope))));
        }
        MetricContext { stats, ..self.context(&scope, &RefCell::default()) }.value(metric).value
    }

    fn evaluate(&self, metric: &Metric, context: &MetricContext<'_>) -> WeightedValue {
        if !self.was_open(context.scope.window) && context.scope.window > 0 {
            return MetricValue::NothingToMeasure.into();
        }
        context.value(metric)
    }

    pub(super) fn has_membership_changes(&self) -> bool {
        !self.end.moves.is_empty()
    }

    /// Returns whether membership views can differ: gossip is enabled or membership changed.
    pub(super) fn has_view_metrics(&self) -> bool {
        self.config.has_gossip || self.has_membership_changes()
    }

    fn window(&self, scope: &Scope) -> &WindowTotals {
        &self.recorder.windows[scope.window as usize]
    }

    /// Returns the node in `scope` with the busiest storage, and the higher of its worker and throughput utilisation.
    /// Returns `None` if disk latency is not modelled, or if neither is limited.
    pub fn busiest_storage(&self, scope: &Scope) -> Option<(NodeId, f64)> {
        self.config.busiest_storage(self.window(scope), scope)
    }

    /// Returns the node in `scope` with the busiest CPU and its utilisation, or `None` if requests cost no CPU time.
    pub fn busiest_cpu(&self, scope: &Scope) -> Option<(NodeId, f64)> {
        self.config.busiest_cpu(self.window(scope), scope)
    }

    /// Returns the coordinator in `scope` with the most in-flight requests, and their mean fraction of its limit. For
    /// sampled runs this is a full-load estimate. Returns `None` if admission is unlimited.
    pub fn busiest_coordinator(&self, scope: &Scope) -> Option<(NodeId, f64)> {
        self.config.busiest_coordinator(self.window(scope), scope)
    }

    /// Returns the window's totals for the nodes in `scope`.
    pub fn stats(&self, scope: &Scope) -> Stats {
        self.window(scope).stats(scope.nodes.as_deref())
    }
}

fn find_window(config: &RunConfig, span: WindowSpan) -> Option<u32> {
    config.windows.iter().position(|window| window.span == span).map(|index| index as u32)
}
