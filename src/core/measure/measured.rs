//! The metrics of a run, for every window, group and node.
//!
//! It is built once, after the run.

use std::cell::RefCell;

use super::Lazy;
use super::formulas::{LatencyCache, MetricContext};
use super::judged::Judged;
use super::load::{LazyMemberLoads, MemberLoads, NodeLoads};
use super::metric_config::MetricConfig;
use super::metrics::Distribution;
use super::metrics::{Feature, Metric, MetricOp, OpClass, OutputCondition, Scaling};
use super::recorder::Recorder;
use super::regions::RegionBucket;
use super::samples::{Samples, WeightedValue};
use super::series::BucketValue;
use super::tally::Tally;
use super::timeline::TimelineRow;
use super::window::WindowTotals;
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::cluster::outcome::{FaultResult, RunEnd};
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::Span;
use crate::measure::metrics::LevelName;
use crate::protocol::config::{Hedge, Queue};
use crate::protocol::coverage::Coverage;
use crate::protocol::stats::Stats;

/// The value of a metric.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum MetricValue {
    /// In the metric's unit.
    Number(f64),
    /// A quantile q of fewer than 10/(1−q) samples.
    TooFewSamples,
    /// It did not happen before the end of the run, so it exceeds any bound.
    Never,
    /// The run had no judge.
    NotJudged,
    /// There was nothing to measure.
    NothingToMeasure,
    /// A time that had not ended with the run, or a statistic that depends on such times. It is at least this.
    AtLeast(f64),
}

impl MetricValue {
    /// The number, if there is one.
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

    /// The number that files hold. A time that has not ended is infinite, so that it drops out of no statistic.
    pub fn or_infinite(self) -> Option<f64> {
        if let MetricValue::AtLeast(_) = self { Some(f64::INFINITY) } else { self.number() }
    }
}

/// The part of a run that a metric covers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Scope {
    /// Number of the window; 0 is `all`.
    pub window: u32,
    /// One group of clients; all if none is named. The numbers after the last group are the regions, then no region.
    pub client: Option<GroupId>,
    /// Some nodes, in order and each once; all if none are named.
    pub nodes: Option<Vec<NodeId>>,
    /// One fault, by its step.
    pub step: Option<u32>,
}

/// The metrics of a run.
#[derive(Clone, Debug)]
pub struct Measured {
    pub(super) recorder: Recorder,
    judged: Option<Judged>,
    /// The tally of all groups together, by window; empty if there is just one group.
    all: Vec<Lazy<Box<Tally>>>,
    pub(super) end: RunEnd,
    members: LazyMemberLoads,
    /// By window, then by kind.
    loads: Vec<Lazy<Vec<NodeLoads>>>,
    pub(super) series: Vec<Vec<BucketValue>>,
    setup: MetricConfig,
    queue: Queue,
    requests_expire: bool,
    /// The real keys and bytes that a change of the members moves for each simulated one.
    moved_weight: f64,
    has_racks: bool,
    has_capacities: bool,
    has_peer_timeout: bool,
    /// The numbers of the windows `before` and `settle`, if the run has them.
    pub(super) before_window: Option<u32>,
    pub(super) settle_window: Option<u32>,
    /// The sum over all nodes in `settle`, which every total of repair work needs.
    settle_stats: Lazy<Box<Stats>>,
    has_retries: bool,
    has_hedges: bool,
    has_budget: bool,
    has_multi_gets: bool,
    /// What policies may choose for reads and for writes.
    listed_levels: [Vec<LevelName>; 2],
    has_overwrites: bool,
    has_anti_entropy: bool,
    /// Rare states, if they were counted.
    pub(super) coverage: Option<Coverage>,
}

impl Measured {
    /// Computes the metrics of a run that is over.
    pub fn new(config: &RunConfig, end: &RunEnd, mut recorder: Recorder, judged: Option<Judged>) -> Measured {
        Measured {
            all: vec![Lazy::new(); if recorder.group_count == 1 { 0 } else { recorder.windows.len() }],
            end: end.clone(),
            loads: vec![Lazy::new(); recorder.windows.len()],
            members: LazyMemberLoads::new(config, end, recorder.last_ring.take()),
            series: Vec::new(),
            setup: MetricConfig::from_config(config),
            queue: config.node.storage.queue,
            requests_expire: config.node.requests_expire(),
            moved_weight: config.bulk.map_or(1.0, |bulk| bulk.weight),
            has_capacities: config.node.capacity.iter().any(|capacity| ![0.0, 1.0].contains(capacity)),
            before_window: window_with(config, WindowSpan::Before),
            settle_window: window_with(config, WindowSpan::Settle),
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

    /// Adds the counts of rare states.
    pub fn with_marks(self, marks: Option<Coverage>) -> Measured {
        Measured { coverage: marks, ..self }
    }

    /// The real operations that a simulated one stands for. Metrics are multiplied by it; tallies, totals and timelines
    /// are not. Hints and differing keys are real numbers everywhere.
    pub fn sample(&self) -> u64 {
        self.setup.sample_factor.into()
    }

    /// Whether all operations were simulated, so that queues and latencies are the real ones.
    pub fn has_full_load(&self) -> bool {
        self.setup.sample_factor == 1
    }

    /// The real number of keys or bytes that a change of the members has moved.
    pub fn moved(&self, simulated: f64) -> f64 {
        (simulated * self.moved_weight).round()
    }

    /// How the run ended.
    pub fn end(&self) -> &RunEnd {
        &self.end
    }

    /// The results of the judge, if the run had one.
    pub fn judged(&self) -> Option<&Judged> {
        self.judged.as_ref()
    }

    /// How many operations were under way during a fault and failed.
    pub fn failures_during(&self, fault: &FaultResult) -> u64 {
        self.recorder.fault_failures.failures_for_fault(fault.step, fault.from, fault.to).total
    }

    /// How many of those had begun before the fault, and so belong to other windows than its own.
    pub fn failures_begun_before(&self, fault: &FaultResult) -> u64 {
        self.recorder.fault_failures.failures_for_fault(fault.step, fault.from, fault.to).started_before_fault
    }

    /// The values by bucket of each series that the recorder was asked for.
    pub fn series(&self) -> &[Vec<BucketValue>] {
        &self.series
    }

    /// The buckets of the timeline.
    pub fn timeline(&self) -> &[TimelineRow] {
        &self.recorder.timeline.rows
    }

    /// The timeline of each region, then that of clients in none; empty unless regions are measured.
    pub fn timelines_by_region(&self) -> &[Vec<RegionBucket>] {
        self.recorder.regions.as_ref().map_or(&[], |regions| &regions.timelines)
    }

    /// Whether a scope's clients are those of a region.
    pub(super) fn is_region_scope(&self, client: Option<GroupId>) -> bool {
        client.is_some_and(|client| client.index() >= self.recorder.group_count)
    }

    /// The tally of a window, of a group or all groups.
    ///
    /// # Panics
    /// If there is no such window or group.
    pub fn tally(&self, window: u32, client: Option<GroupId>) -> &Tally {
        match client {
            None if self.all.is_empty() => &self.recorder.tallies[window as usize],
            None => self.all[window as usize].get_or_init(|| {
                let mut all = Box::<Tally>::default();
                for group in 0..self.recorder.group_count {
                    all.add(self.tally(window, Some(GroupId(group as u16))));
                }
                all
            }),
            Some(clients) => &self.recorder.tallies[clients.index() * self.recorder.windows.len() + window as usize],
        }
    }

    pub(super) fn members(&self) -> &MemberLoads {
        self.members.get_or_init(&self.end)
    }

    /// The loads in a window, by kind.
    pub(super) fn window_loads(&self, window: u32) -> &[NodeLoads] {
        self.loads[window as usize].get_or_init(|| self.members().loads(&self.recorder.windows[window as usize]))
    }

    /// Whether a window ever opened.
    pub fn was_open(&self, window: u32) -> bool {
        self.recorder.windows.get(window as usize).is_some_and(|window| window.was_open)
    }

    /// How long a window was open.
    pub fn length_of(&self, window: u32) -> Span {
        self.recorder.windows.get(window as usize).map_or(Span::ZERO, |window| window.length)
    }

    /// The wanted metrics with a value that files contain, in the order of the vocabulary.
    pub fn values(&self, scope: &Scope, wanted: impl Fn(&Metric) -> bool) -> Vec<(Metric, MetricValue)> {
        self.values_among(&Vec::from_iter(Metric::all().into_iter().filter(wanted)), scope)
    }

    /// Those of some metrics with a value that files contain.
    pub fn values_among(&self, metrics: &[Metric], scope: &Scope) -> Vec<(Metric, MetricValue)> {
        let [values, _] = self.values_and_weights(metrics, scope);
        values
    }

    /// As [`Measured::values_among`], and then the weights that follow neither from counts nor from freshness.
    pub fn values_and_weights(&self, metrics: &[Metric], scope: &Scope) -> [Vec<(Metric, MetricValue)>; 2] {
        let latencies = RefCell::default();
        let at = self.at(scope, &latencies);
        let stats = scope.client.is_none().then(|| self.stats(scope));
        let at = MetricContext { stats: stats.as_ref(), ..at };
        let mut values = Vec::new();
        let mut weights = Vec::new();
        for metric in metrics.iter().filter(|metric| self.is_in_files(metric, scope)) {
            let WeightedValue { value, weight } = self.value_at(metric, &at);
            let value = self.scale_to_full_load(metric, value);
            if !matches!(value, MetricValue::NothingToMeasure | MetricValue::NotJudged) {
                values.push((metric.clone(), value));
                let counted =
                    |(class, only_ok): (OpClass, bool)| at.tally.started_and_ok(class.index())[usize::from(only_ok)];
                debug_assert!(
                    weight == 0.0 || metric.counted_among().is_none_or(|among| counted(among) as f64 == weight),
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

    /// As [`Measured::values`]. It is not generic, so it is optimised with this crate whoever calls it.
    #[inline(never)]
    pub fn values_where(&self, scope: &Scope, wanted: fn(&Metric) -> bool) -> Vec<(Metric, MetricValue)> {
        self.values(scope, wanted)
    }

    /// Files omit kinds of operations without any, shares that need a node, and mechanisms that are off.
    fn is_in_files(&self, metric: &Metric, scope: &Scope) -> bool {
        let has_operations = |op: MetricOp| {
            let tallies = [self.tally(0, None), self.tally(scope.window, scope.client)];
            tallies.iter().any(|tally| tally.started_and_ok(op as usize)[0] > 0)
        };
        match metric.presence() {
            OutputCondition::Always => true,
            OutputCondition::With(feature) => self.has(feature),
            OutputCondition::WithOperations(op) => has_operations(op),
            OutputCondition::WithResends(op) => (self.has_retries || self.has_hedges) && has_operations(op),
            OutputCondition::WithLevel(side, level) => self.listed_levels[side as usize].contains(&level),
            OutputCondition::ForNodes => scope.nodes.is_some(),
        }
    }

    fn has(&self, feature: Feature) -> bool {
        match feature {
            Feature::Hints => self.setup.has_hints,
            Feature::ReadRepair => self.setup.has_read_repair,
            Feature::AntiEntropy => self.has_anti_entropy,
            Feature::Gossip => self.setup.has_gossip,
            Feature::Moves => self.has_membership_changes(),
            Feature::Hedges => self.has_hedges,
            Feature::RetryBudget => self.has_budget,
            Feature::MultiGets => self.has_multi_gets,
            Feature::Sample => !self.has_full_load(),
            Feature::Overwrites => self.has_overwrites,
            Feature::Timestamps => self.setup.has_timestamps,
            Feature::QueueLimit => self.queue.limit.is_some(),
            Feature::Expiry => self.requests_expire,
            Feature::Admission => self.setup.admission_limit.is_some(),
            Feature::Capacities => self.has_capacities,
            Feature::PeerTimeouts => self.has_peer_timeout,
            Feature::Racks => self.has_racks,
        }
    }

    /// The sample counts of distributions such as `get.latency`.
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

    /// The value of a metric.
    ///
    /// # Panics
    /// If the scope names a window or group that the run does not have.
    pub fn value(&self, metric: &Metric, scope: &Scope) -> MetricValue {
        self.weighted(metric, scope).value
    }

    /// As [`Measured::value`], with its weight.
    pub fn weighted(&self, metric: &Metric, scope: &Scope) -> WeightedValue {
        let value = self.value_at(metric, &self.at(scope, &RefCell::default()));
        WeightedValue { value: self.scale_to_full_load(metric, value.value), ..value }
    }

    /// The reads from which `fresh_at` is estimated; `None` for other metrics, and where no read can be stale.
    pub fn reads_behind(&self, metric: &Metric, scope: &Scope) -> Option<u64> {
        let (Metric::FreshAt(after), freshness) = (metric, &self.tally(scope.window, scope.client).freshness) else {
            return None;
        };
        if self.setup.is_guaranteed_fresh(freshness) {
            return None;
        }
        Some(freshness.around(after.0)[1])
    }

    /// The samples of a distribution; `None` if the run has none, or has not measured it.
    pub fn samples_of(&self, distribution: Distribution, scope: &Scope) -> Option<Samples> {
        let is_known = self.has_full_load() || !distribution.p99().needs_full_load();
        if !is_known || !self.was_open(scope.window) {
            return None;
        }
        self.at(scope, &RefCell::default()).distribution_samples(distribution).filter(|all| all.count(distribution) > 0)
    }

    fn at<'a>(&'a self, scope: &'a Scope, latencies: &'a LatencyCache<'a>) -> MetricContext<'a> {
        let window = scope.window as usize;
        let nodes = self.recorder.node_count;
        MetricContext {
            run: Some(self),
            all_clients_tally: self.tally(scope.window, None),
            queue_waits: &self.recorder.queue_waits[window * nodes..][..nodes],
            ..MetricContext::new(
                &self.setup,
                self.tally(scope.window, scope.client),
                self.window(scope),
                scope,
                latencies,
            )
        }
    }

    /// The value for the real cluster, from the simulated one.
    pub(super) fn scale_to_full_load(&self, metric: &Metric, value: MetricValue) -> MetricValue {
        match (metric.scaling(), value) {
            (Scaling::Unknown, _) if !self.has_full_load() => MetricValue::NothingToMeasure,
            (Scaling::Sampled, MetricValue::Number(number)) => {
                MetricValue::Number(number * f64::from(self.setup.sample_factor))
            }
            (Scaling::Moved, MetricValue::Number(number)) => MetricValue::Number(self.moved(number)),
            (_, value) => value,
        }
    }

    /// The values of several metrics as they were simulated. It is faster than asking for each where they are about the
    /// same latencies.
    pub(crate) fn unscaled_values(&self, metrics: impl Iterator<Item = Metric>, scope: &Scope) -> Vec<MetricValue> {
        let latencies = RefCell::default();
        let at = self.at(scope, &latencies);
        metrics.map(|metric| self.value_at(&metric, &at).value).collect()
    }

    /// The value in another window, as it was simulated.
    pub(super) fn unscaled_value_in_window(&self, window: Option<u32>, metric: &Metric, scope: &Scope) -> MetricValue {
        let Some(window) = window.filter(|window| self.was_open(*window)) else {
            return MetricValue::NothingToMeasure;
        };
        let scope = Scope { window, ..scope.clone() };
        let mut stats = None;
        if Some(window) == self.settle_window && scope.nodes.is_none() {
            stats = Some(&**self.settle_stats.get_or_init(|| Box::new(self.stats(&scope))));
        }
        MetricContext { stats, ..self.at(&scope, &RefCell::default()) }.value(metric).value
    }

    fn value_at(&self, metric: &Metric, at: &MetricContext<'_>) -> WeightedValue {
        if !self.was_open(at.scope.window) && at.scope.window > 0 {
            return MetricValue::NothingToMeasure.into();
        }
        at.value(metric)
    }

    pub(super) fn has_membership_changes(&self) -> bool {
        !self.end.moves.is_empty()
    }

    /// Whether views are worth comparing: nodes gossip, or do not although members came or went.
    pub(super) fn has_view_metrics(&self) -> bool {
        self.setup.has_gossip || self.has_membership_changes()
    }

    fn window(&self, scope: &Scope) -> &WindowTotals {
        &self.recorder.windows[scope.window as usize]
    }

    /// The node in question whose storage is busiest, with the utilisation of its workers, or of its throughput if that
    /// is higher. Returns `None` if disk latency is not modelled, or if neither is limited.
    pub fn busiest_storage(&self, scope: &Scope) -> Option<(NodeId, f64)> {
        self.setup.busiest_storage(self.window(scope), scope)
    }

    /// The node in `scope` whose CPU is busiest, with its utilisation. Returns `None` if requests cost no CPU time.
    pub fn busiest_cpu(&self, scope: &Scope) -> Option<(NodeId, f64)> {
        self.setup.busiest_cpu(self.window(scope), scope)
    }

    /// The coordinator in `scope` with the most requests in progress, with their mean share of its limit. For a sample
    /// this is an estimate for the full load. Returns `None` if admission has no limit.
    pub fn busiest_coordinator(&self, scope: &Scope) -> Option<(NodeId, f64)> {
        self.setup.busiest_coordinator(self.window(scope), scope)
    }

    /// The totals of the nodes in question, in the window.
    pub fn stats(&self, scope: &Scope) -> Stats {
        self.window(scope).stats(scope.nodes.as_deref())
    }
}

fn window_with(config: &RunConfig, span: WindowSpan) -> Option<u32> {
    config.windows.iter().position(|window| window.span == span).map(|index| index as u32)
}
