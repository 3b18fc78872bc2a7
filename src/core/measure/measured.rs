//! The metrics of a run, for every window, group and node.
//!
//! It is built once, after the run.

use std::cell::RefCell;
use std::cmp::Reverse;

use super::formulas::{At, recovery};
use super::judged::Judged;
use super::load::{Holdings, all_loads};
use super::metrics::{LoadKind, Metric, OpClass};
use super::recorder::Recorder;
use super::regions::RegionBucket;
use super::sample::Scaling;
use super::tally::Tally;
use super::timeline::Row;
use super::window::WindowTotals;
use crate::cluster::config::RunConfig;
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
    /// A latency that unfinished operations decide. It is at least this, the value of those that ended.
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
    all: Vec<Tally>,
    pub(super) end: RunEnd,
    pub(super) holdings: Holdings,
    /// The loads of the nodes and their total, by window, then by kind.
    loads: Vec<(Vec<(NodeId, f64)>, f64)>,
    /// By step: the one that stands for it in a [`Scope`].
    pub(super) first_turns: Vec<u32>,
    /// Of each node's storage; nothing for any number.
    workers: Option<u32>,
    queue: Queue,
    requests_expire: bool,
    admission_limit: Option<u32>,
    sample: u32,
    /// The real keys and bytes that a change of the members moves for each simulated one.
    moved_weight: f64,
    has_racks: bool,
    has_retries: bool,
    has_hedges: bool,
    has_budget: bool,
    has_multi_gets: bool,
    /// What policies may choose for reads and for writes.
    listed_levels: [Vec<LevelName>; 2],
    has_overwrites: bool,
    pub(super) has_hints: bool,
    pub(super) has_read_repair: bool,
    has_anti_entropy: bool,
    pub(super) has_gossip: bool,
    /// Rare states, if they were counted.
    pub(super) marks: Option<Coverage>,
}

impl Measured {
    /// Computes the metrics of a run that is over.
    pub fn new(config: &RunConfig, end: &RunEnd, recorder: Recorder, judged: Option<Judged>) -> Measured {
        let all = (0..recorder.windows.len()).filter(|_| recorder.groups != 1).map(|window| {
            let mut all = Tally::default();
            recorder.tallies[window * recorder.groups..][..recorder.groups].iter().for_each(|tally| all.add(tally));
            all
        });
        let (n, per_region) = end.copies.as_ref().map_or((config.node.n, &config.node.per_region), |(n, of)| (*n, of));
        let ring = crate::ring::Config { replicas: n.into(), ..config.ring.clone() };
        let holdings = Holdings::after(&ring, per_region, &end.changes);
        // A node that joins or leaves has no share in the work of a window in which it served nothing.
        let mut throughout = holdings.clone();
        let changed = end.changes.iter().flat_map(|command| command.change().nodes());
        changed.for_each(|node| throughout.holds.get_mut(node.index()).into_iter().for_each(|holds| *holds = false));
        // What remains on the disk of a former member is no longer data of the cluster.
        let mut stored = end.stored_keys.clone();
        let removed = end.changes.iter().filter_map(|command| command.change().removes());
        for node in removed.filter(|node| holdings.holds.get(node.index()) != Some(&true)) {
            stored[node.index()] = 0;
        }
        let loads = |window: &WindowTotals| {
            let of = |kind: &LoadKind| {
                let is_of_data = matches!(kind, LoadKind::Stored | LoadKind::Ring | LoadKind::Primary);
                let holdings = if is_of_data { &holdings } else { &throughout };
                let loads = all_loads(*kind, &window.nodes, &config.node.capacity, &stored, holdings);
                let total = loads.iter().map(|(_, load)| load).sum();
                (loads, total)
            };
            LoadKind::ALL.iter().map(of).collect::<Vec<_>>()
        };
        Measured {
            all: all.collect(),
            end: end.clone(),
            loads: recorder.windows.iter().flat_map(loads).collect(),
            holdings,
            first_turns: (0..config.steps.len() as u32).map(|step| config.first_turn(step)).collect(),
            workers: config.workers_of_a_node(),
            queue: config.node.storage.queue,
            requests_expire: config.node.requests_expire(),
            admission_limit: config.node.coordination.admission.limit,
            sample: config.sample,
            moved_weight: config.bulk.map_or(1.0, |bulk| bulk.weight),
            has_racks: config.has_racks(),
            has_retries: config.groups.iter().any(|group| group.retries > 0),
            has_hedges: config.groups.iter().any(|group| group.driver.hedge != Hedge::Never),
            listed_levels: [0, 1].map(|side| {
                let choices = config.groups.iter().flat_map(|group| &group.levels);
                choices.flat_map(|choice| &choice.among[side]).copied().map(LevelName::of).collect()
            }),
            has_budget: config.groups.iter().any(|group| group.driver.retry.budget.is_some()),
            has_multi_gets: config.groups.iter().any(|group| group.fan_out.is_some()),
            has_overwrites: config.node.versioning.puts_overwrite(),
            has_hints: config.node.hints.is_some(),
            has_read_repair: config.node.read_repair.is_some(),
            has_anti_entropy: config.has_anti_entropy(),
            has_gossip: config.node.membership.gossip_every.is_some(),
            marks: None,
            recorder,
            judged,
        }
    }

    /// Adds the counts of rare states.
    pub fn with_marks(self, marks: Option<Coverage>) -> Measured {
        Measured { marks, ..self }
    }

    /// The real operations that a simulated one stands for. Metrics are multiplied by it; tallies, totals and timelines
    /// are not. Hints and differing keys are real numbers everywhere.
    pub fn sample(&self) -> u64 {
        self.sample.into()
    }

    /// Whether all operations were simulated, so that queues and latencies are the real ones.
    pub fn has_full_load(&self) -> bool {
        self.sample == 1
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
        self.recorder.outages.of_fault(fault.step, fault.from, fault.to).all
    }

    /// How many of those had begun before the fault, and so belong to other windows than its own.
    pub fn failures_begun_before(&self, fault: &FaultResult) -> u64 {
        self.recorder.outages.of_fault(fault.step, fault.from, fault.to).begun_before
    }

    /// How long after a fault the data were whole again; nothing if it did not end or the run had no judge.
    pub fn recovery_from(&self, fault: &FaultResult) -> Option<MetricValue> {
        // They are in the order of these ends, and there may be a million.
        let (all, end) = (&self.judged.as_ref()?.recoveries, fault.to?);
        let at_its_end = all[all.partition_point(|one| one.from < end)..].iter().take_while(|one| one.from == end);
        at_its_end.copied().find(|one| one.step == fault.step).map(recovery)
    }

    /// The buckets of the timeline.
    pub fn timeline(&self) -> &[Row] {
        &self.recorder.timeline.rows
    }

    /// The timeline of each region, then that of clients in none; empty unless regions are measured.
    pub fn timelines_by_region(&self) -> &[Vec<RegionBucket>] {
        self.recorder.regions.as_ref().map_or(&[], |regions| &regions.timelines)
    }

    /// Whether a scope's clients are those of a region.
    pub(super) fn is_region(&self, client: Option<GroupId>) -> bool {
        client.is_some_and(|client| client.index() >= self.recorder.groups)
    }

    /// The tally of a window, of a group or all groups.
    ///
    /// # Panics
    /// If there is no such window or group.
    pub fn tally(&self, window: u32, client: Option<GroupId>) -> &Tally {
        match client {
            None if self.all.is_empty() => &self.recorder.tallies[window as usize],
            None => &self.all[window as usize],
            Some(region) if self.is_region(client) => {
                let regions = self.recorder.regions.as_ref().expect("regions are measured where they are asked for");
                regions.tally(window, region.index() - self.recorder.groups)
            }
            Some(group) => &self.recorder.tallies[window as usize * self.recorder.groups + group.index()],
        }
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
        let all = Metric::all().into_iter().filter(|metric| wanted(metric) && self.is_in_files(metric, scope));
        let latencies = RefCell::default();
        let values = all.map(|metric| {
            let value = self.real_value(&metric, At { run: self, scope, latencies: &latencies });
            (metric, value)
        });
        values.filter(|(_, value)| !matches!(value, MetricValue::NothingToMeasure | MetricValue::NotJudged)).collect()
    }

    /// As [`Measured::values`]. It is not generic, so it is optimised with this crate whoever calls it.
    #[inline(never)]
    pub fn values_where(&self, scope: &Scope, wanted: fn(&Metric) -> bool) -> Vec<(Metric, MetricValue)> {
        self.values(scope, wanted)
    }

    /// Files omit kinds of operations without any, shares that need a node, and mechanisms that are off.
    fn is_in_files(&self, metric: &Metric, scope: &Scope) -> bool {
        let kind = match metric {
            Metric::Count(op) | Metric::Rate(op) | Metric::Success(op) | Metric::SuccessWorst(op) => *op,
            Metric::Failures(op, _) | Metric::Goodput(op) | Metric::Latency(op, _) | Metric::LatencySent(op, _) => *op,
            Metric::Unfinished(op) | Metric::LatencyOk(op, _) | Metric::Throughput(op) => *op,
            metric if metric.needs_node() => return scope.nodes.is_some(),
            // Expectations may use metrics of a mechanism that is off; files omit them.
            Metric::Hints(_) | Metric::HintsReplaced | Metric::HintsHeldMax | Metric::HintsBytesMax => {
                return self.has_hints;
            }
            Metric::Tries(op) if self.has_retries || self.has_hedges => *op,
            Metric::Tries(_) => return false,
            Metric::HedgesSent | Metric::HedgesWon => return self.has_hedges,
            Metric::LevelShare(side, level) => return self.listed_levels[*side as usize].contains(level),
            Metric::RetriesDenied => return self.has_budget,
            Metric::MultiGetCount
            | Metric::MultiGetSuccess
            | Metric::MultiGetLatency(_)
            | Metric::MultiGetUnfinished => {
                return self.has_multi_gets;
            }
            Metric::RunSample => return !self.has_full_load(),
            Metric::OverwrittenWrites => return self.has_overwrites,
            Metric::QueueRefused => return self.queue.limit.is_some(),
            Metric::QueueExpired => return self.requests_expire,
            Metric::AdmissionWaited | Metric::AdmissionWaitMean | Metric::AdmissionRefused => {
                return self.admission_limit.is_some();
            }
            Metric::BytesAcrossRacks | Metric::BytesAcrossRegions => return self.has_racks,
            Metric::ReadRepairWrites => return self.has_read_repair,
            Metric::AntiEntropy(_) | Metric::AntiEntropyBytes | Metric::AntiEntropyFullScan => {
                return self.has_anti_entropy;
            }
            Metric::MovementKeys | Metric::MovementScanned | Metric::MovementDuplicates => return self.has_moves(),
            Metric::MovementBytes | Metric::MovementNodesAffected => return self.has_moves(),
            _ => return true,
        };
        let tallies = [self.tally(0, None), self.tally(scope.window, scope.client)];
        tallies.iter().any(|tally| tally.started_and_ok(kind as usize)[0] > 0)
    }

    /// The sample counts of distributions such as `get.latency`.
    pub fn samples(&self, scope: &Scope) -> Vec<(String, u64)> {
        let tally = self.tally(scope.window, scope.client);
        let mut samples = Vec::new();
        for op in OpClass::ALL.iter().filter(|_| self.has_full_load()) {
            samples.push((format!("{}.latency", op.word()), tally.latency(op.index(), None, false).count()));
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
        self.real_value(metric, At { run: self, scope, latencies: &RefCell::default() })
    }

    fn real_value(&self, metric: &Metric, at: At<'_>) -> MetricValue {
        match (metric.scaling(), self.value_at(metric, at)) {
            (Scaling::Unknown, _) if !self.has_full_load() => MetricValue::NothingToMeasure,
            (Scaling::Sampled, MetricValue::Number(number)) => MetricValue::Number(number * f64::from(self.sample)),
            (Scaling::Moved, MetricValue::Number(number)) => MetricValue::Number(self.moved(number)),
            (_, value) => value,
        }
    }

    /// The values of several metrics as they were simulated. It is faster than asking for each where they are about the
    /// same latencies.
    pub(crate) fn values_of(&self, metrics: impl Iterator<Item = Metric>, scope: &Scope) -> Vec<MetricValue> {
        let latencies = RefCell::default();
        metrics.map(|metric| self.value_at(&metric, At { run: self, scope, latencies: &latencies })).collect()
    }

    fn value_at(&self, metric: &Metric, at: At<'_>) -> MetricValue {
        if !self.was_open(at.scope.window) && at.scope.window > 0 {
            return MetricValue::NothingToMeasure;
        }
        at.value(metric)
    }

    pub(super) fn has_moves(&self) -> bool {
        !self.end.moves.is_empty()
    }

    /// Whether views are worth comparing: nodes gossip, or do not although members came or went.
    pub(super) fn has_views(&self) -> bool {
        self.has_gossip || self.has_moves()
    }

    /// The load of each node, in the order of their numbers, and their total.
    pub(super) fn loads(&self, kind: LoadKind, window: u32) -> &(Vec<(NodeId, f64)>, f64) {
        &self.loads[window as usize * LoadKind::ALL.len() + kind as usize]
    }

    pub(super) fn window(&self, scope: &Scope) -> &WindowTotals {
        &self.recorder.windows[scope.window as usize]
    }

    /// The node in question whose storage is busiest, with the utilisation of its workers, or of its throughput if that
    /// is higher. Returns `None` if storage takes no time, or if neither is limited.
    pub fn busiest_storage(&self, scope: &Scope) -> Option<(NodeId, f64)> {
        let workers = self.workers.and_then(|workers| self.busiest(scope, workers, |stats| stats.storage_busy));
        let pipe = self.busiest(scope, 1, |stats| stats.pipe_busy);
        pipe.into_iter().chain(workers).max_by(|one, other| one.1.total_cmp(&other.1))
    }

    /// The node in `scope` whose CPU is busiest, with its utilisation. Returns `None` if requests cost no CPU time.
    pub fn busiest_cpu(&self, scope: &Scope) -> Option<(NodeId, f64)> {
        self.busiest(scope, 1, |stats| stats.cpu_busy)
    }

    /// The coordinator in `scope` with the most requests in progress, with their mean share of its limit. For a sample
    /// this is an estimate for the full load. Returns `None` if admission has no limit.
    pub fn busiest_coordinator(&self, scope: &Scope) -> Option<(NodeId, f64)> {
        let microseconds_per_ns = f64::from(self.admission_limit?) / 1e3;
        self.most_used(scope, microseconds_per_ns / f64::from(self.sample), |stats| stats.admission_busy)
    }

    fn busiest(&self, scope: &Scope, workers: u32, busy: fn(&Stats) -> u64) -> Option<(NodeId, f64)> {
        self.most_used(scope, workers.into(), busy).filter(|_| self.has_full_load())
    }

    /// `capacity` is the most by which `busy` can grow in a nanosecond.
    fn most_used(&self, scope: &Scope, capacity: f64, busy: fn(&Stats) -> u64) -> Option<(NodeId, f64)> {
        let window = self.window(scope);
        let time = window.length.0 as f64 * capacity;
        let is_asked = |node: &NodeId| scope.nodes.as_ref().is_none_or(|nodes| nodes.contains(node));
        let all = (0..window.nodes.len() as u32).map(NodeId).filter(is_asked);
        let busy = all.map(|node| (busy(&window.nodes[node.index()]), node));
        let (busy, node) =
            busy.max_by_key(|(busy, node)| (*busy, Reverse(*node))).filter(|(busy, _)| *busy > 0 && time > 0.0)?;
        // An access counts when it begins, also if the window ends before it.
        Some((node, (busy as f64 / time).min(1.0)))
    }

    /// The totals of the nodes in question, in the window.
    pub fn stats(&self, scope: &Scope) -> Stats {
        let mut sum = Stats::default();
        let all = &self.window(scope).nodes;
        match &scope.nodes {
            None => all.iter().for_each(|stats| sum.add(stats)),
            Some(nodes) => nodes.iter().for_each(|node| sum.add(&all[node.index()])),
        }
        sum
    }
}
