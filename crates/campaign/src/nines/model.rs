//! A scaled-down model of a setting, in which the protocol repairs the failures of an episode.
//!
//! The data volume and the throttles are scaled down together. Time is compressed too, because a repair of several
//! hours would spend millions of events on gossip. Waits, transfers, network delays and long periods shrink by one
//! factor, while the protocol's timers of about a second do not. These timers are the model's only error, and the
//! factor is chosen so that they stay short compared with a repair.

use std::cell::Cell;
use std::sync::Arc;

use dynamo_sim_core::cluster::{Interest, Observation, Observer, Precomputed, RunConfig, Simulation};
use dynamo_sim_core::kernel::{Dist, NodeId, SimTime, Span};
use dynamo_sim_core::network::Config as Network;
use dynamo_sim_core::protocol::{DiskFate, NodeEvent, Pairs};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::build::{
    DEFAULT_STREAM_RATE, ExpandedFailures, build_run_config, run_config, script_failures,
};
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::spec::{
    Cluster, Detector, Failures, Link, Map, Mechanism, OrNever, OrUnlimited, ReplicaSource, Ring, Select, Spec,
    TokenChoice,
};
use dynamo_sim_scenario::{NameTable, defaults};

use super::episode::{Episode, EpisodeTracker};
use super::failure_sampler::FailureSchedule;
use super::quorums::QuorumRequirements;
use super::ranges::RangeTable;

/// Periods are not shortened below this, since that would cost events and gain no accuracy.
const MIN_PERIOD: Span = Span::from_secs(1);
/// The maximum number of ranges, since each episode places and loads all of them.
const MAX_RANGES: u32 = 1 << 18;
/// The number of events between checks for the end of the episode.
const EVENTS_PER_POLL: u64 = 256;

/// A setting stripped of its clients and faults, in which repairs are simulated.
pub(super) struct RepairModel<'a> {
    /// The stripped scenario, before time is scaled. Its seed determines the ring.
    pub spec: Spec,
    files: &'a Files,
    pub ranges: RangeTable,
    pub quorums: QuorumRequirements,
    pub name_table: NameTable,
    /// The run configuration. If disks can be lost, it includes the keys that represent the data.
    config: RunConfig,
}

/// A time-scaled setting, in which one simulated second represents `factor` real seconds.
pub(super) struct TimeScaledSetting {
    spec: Spec,
    factor: f64,
    precomputed: Arc<Precomputed>,
}

impl<'a> RepairModel<'a> {
    /// Builds the model of a setting.
    ///
    /// # Errors
    /// Fails if the setting cannot be turned into a run, or `nines` does not support its ring.
    pub(super) fn new(spec: &Spec, seed: u64, files: &'a Files) -> Result<RepairModel<'a>, InputError> {
        if spec.cluster.ring == Ring::Modulo {
            return Err(InputError::new("`nines` evaluates key ranges, but a \"modulo\" ring has no ranges")
                .field("cluster.ring"));
        }
        let original_spec = spec;
        let spec = strip_workload(spec, seed);
        let mut config = build_run_config(&spec, seed, files)?;
        let layout = config.layout();
        if layout.segments() > MAX_RANGES {
            let reason = format!("`nines` supports at most {MAX_RANGES} key ranges, got {}", layout.segments());
            return Err(InputError::new(reason).field("cluster.ring"));
        }
        let ranges = RangeTable::new(&layout, data_bytes(&spec));
        if spec.failures.as_ref().is_some_and(Failures::loses_disks) {
            (config.keys, config.texts) = ranges.build_keys();
            config.precomputed = Arc::new(Precomputed::of(&config));
        }
        let quorums = QuorumRequirements::new(original_spec, &config, &ranges)?;
        Ok(RepairModel { quorums, name_table: NameTable::of(&spec), spec, files, ranges, config })
    }

    /// Returns whether failed nodes are replaced by new ones.
    pub(super) fn replaces_nodes(&self) -> bool {
        self.spec.failures.as_ref().is_some_and(Failures::replaces_nodes)
    }

    /// Estimates the time to refill a node in real nanoseconds, assuming one source that sends at its throttle.
    pub(super) fn estimate_copy_time(&self) -> f64 {
        let node_bytes =
            data_bytes(&self.spec) * self.ranges.replication_factor() as f64 / self.ranges.members.len() as f64;
        let cluster = &self.spec.cluster;
        let gossip = cluster.membership.gossip_every.0.map_or(0, |every| every.0);
        let mut waits = gossip as f64 + self.repair_period() * self.rounds_per_cycle();
        if self.replaces_nodes() {
            waits += (cluster.membership.replacement_wait + cluster.transfer.wait).0 as f64;
        }
        node_bytes / refill_rate(&self.spec) * 1e9 + waits
    }

    fn repair_period(&self) -> f64 {
        self.spec.cluster.anti_entropy.as_on().and_then(|repair| repair.every).map_or(0.0, |every| every.0 as f64)
    }

    /// Returns the minimum number of anti-entropy rounds that cover all ranges of a node.
    fn rounds_per_cycle(&self) -> f64 {
        if self.spec.cluster.anti_entropy.as_on().is_none_or(|repair| repair.pairs != Pairs::OneRange) {
            return 1.0;
        }
        let copies = self.ranges.replication_factor();
        ((self.ranges.all.len() * copies * (copies - 1)) as f64 / self.ranges.members.len() as f64).max(1.0)
    }

    /// Returns the largest factor by which time may be compressed. Periods never shrink below `MIN_PERIOD`, so a larger
    /// factor would make waiting for anti-entropy rounds lengthen `copy_time` by more than a tenth.
    pub(super) fn max_time_scale(&self, copy_time: f64) -> f64 {
        self.repair_period().max(0.1 * copy_time / self.rounds_per_cycle()) / MIN_PERIOD.0 as f64
    }

    /// Scales the setting so that one second represents `factor` seconds, and sources are `slowdown` times slower.
    pub(super) fn scale_time(&self, factor: f64, slowdown: f64) -> TimeScaledSetting {
        let mut spec = self.spec.clone();
        let data = data_bytes(&spec);
        let rate = (data > 0.0).then(|| refill_rate(&spec) / slowdown * factor * self.ranges.total_bytes() / data);
        let wait = |wait: Span| Span((wait.0 as f64 / factor) as u64);
        let period = |period: Span| wait(period).max(period.min(MIN_PERIOD));
        let cluster = &mut spec.cluster;
        cluster.membership.replacement_wait = wait(cluster.membership.replacement_wait);
        cluster.transfer.wait = wait(cluster.transfer.wait);
        if let Mechanism::On(ticks) = &mut cluster.membership.handoff_ticks {
            ticks.every = wait(ticks.every).max(Span(1));
        }
        // Episodes take their placement from the model, so choose the cheapest way to generate the unused one.
        cluster.placement.tokens = TokenChoice::Random;
        (cluster.placement.replicas, cluster.placement.replicas_policy) = (ReplicaSource::Ring, None);
        cluster.transfer.throttle = rate;
        cluster.transfer.batch = 1;
        cluster.membership.gossip_every.0 = cluster.membership.gossip_every.0.map(period);
        if let Mechanism::On(repair) = &mut cluster.anti_entropy {
            repair.every = repair.every.map(period);
            repair.throttle = rate;
        }
        let mut config = self.config.clone();
        scale_network(&mut config.network, factor);
        TimeScaledSetting { spec, factor, precomputed: Arc::new(Precomputed::of(&config)) }
    }

    /// Simulates an episode, stopping early if `is_stopped` returns true.
    pub(super) fn simulate_episode(
        &self,
        scaled: &TimeScaledSetting,
        schedule: &FailureSchedule,
        seed: u64,
        is_stopped: &dyn Fn() -> bool,
    ) -> Episode {
        let ExpandedFailures { mut spec, slots, .. } = script_failures(&scaled.spec, &schedule.failures, Span::MAX);
        spec.duration = Some(schedule.horizon);
        let mut config = run_config(&spec, seed, self.files).expect("the setting has made a run before").config;
        scale_network(&mut config.network, scaled.factor);
        // Every episode has the same ring, but its own delays and timer phases.
        config.ring.seed = self.spec.seed.0;
        config.ring.kind = self.config.ring.kind.clone();
        config.placement = self.config.placement.clone();
        config.keys = self.config.keys.clone();
        config.texts = self.config.texts.clone();
        config.precomputed = Arc::clone(&scaled.precomputed);
        let is_finished = Cell::new(false);
        let mut observer = EpisodeObserver {
            tracker: EpisodeTracker::new(&self.ranges, schedule),
            serving: (0..self.ranges.owned.len()).collect(),
            is_up: vec![true; slots.len()],
            slots,
            is_finished: &is_finished,
        };
        {
            let mut observers: [&mut dyn Observer; 1] = [&mut observer];
            let mut simulation = Simulation::new(&config, &mut observers);
            while simulation.steps(EVENTS_PER_POLL) && !is_finished.get() && !is_stopped() {}
        }
        observer.tracker.finish()
    }
}

/// Shortens network delays by `factor`. Turns off message loss, since retransmission timers are not scaled.
fn scale_network(network: &mut Network, factor: f64) {
    network.loss = 0.0;
    for link in &mut network.links {
        link.loss = None;
    }
    let general = [&mut network.within_rack, &mut network.between_regions].into_iter();
    let delays = general.chain(network.links.iter_mut().map(|link| &mut link.delay)).flatten();
    if factor > 1.0 {
        for leg in delays.chain([&mut network.within_region]).flat_map(|delay| &mut delay.legs) {
            *leg = Dist::Scaled { by: 1.0 / factor, of: Box::new(leg.clone()) };
        }
    }
}

/// Returns the size of one copy of all data, in bytes.
pub(super) fn data_bytes(spec: &Spec) -> f64 {
    spec.cluster.data.or(spec.failures.as_ref().and_then(|failures| failures.data)).map_or(0.0, |size| size.0 as f64)
}

/// Returns the rate at which one source refills a node, in bytes per second. No real cluster copies data in no time, so
/// a default applies if the scenario has no limit.
pub(super) fn refill_rate(spec: &Spec) -> f64 {
    configured_refill_rate(spec).unwrap_or(DEFAULT_STREAM_RATE)
}

/// Returns the lower of a source's throttle and the receiver's limit, in bytes per second.
pub(super) fn configured_refill_rate(spec: &Spec) -> Option<f64> {
    let failures = spec.failures.as_ref()?;
    let throttle = if failures.replaces_nodes() {
        spec.cluster.transfer.throttle
    } else {
        spec.cluster.anti_entropy.as_on()?.throttle
    };
    throttle.into_iter().chain(failures.receiver_limit).reduce(f64::min)
}

/// Strips a setting down to what a repair needs. Removes clients and faults, mechanisms that do nothing without writes,
/// and bandwidth and storage limits, which would apply to the few simulated keys instead of the real data volume.
fn strip_workload(spec: &Spec, seed: u64) -> Spec {
    let mut spec = Spec {
        warmup: Span::ZERO,
        duration: None,
        after_recovery: None,
        sample: None,
        settle: Span::ZERO,
        keys: Map(Vec::new()),
        clients: Vec::new(),
        script: Vec::new(),
        chaos: None,
        windows: Map(Vec::new()),
        measure: defaults(),
        expect: Vec::new(),
        ..spec.single(seed)
    };
    spec.network.bandwidth = OrUnlimited(None);
    spec.network.links.retain(is_between_nodes);
    for link in &mut spec.network.links {
        link.bandwidth = link.bandwidth.as_ref().map(|_| OrUnlimited(None));
    }
    let Cluster { storage, hints, anti_entropy, detector, membership, .. } = &mut spec.cluster;
    *storage = defaults();
    *hints = Mechanism::Off;
    if spec.failures.as_ref().is_some_and(Failures::replaces_nodes) {
        // A replacement gets all its data by range transfer, which has its own timeouts. It needs neither anti-entropy
        // nor an active failure detector.
        *anti_entropy = Mechanism::Off;
        *detector = quiet_detector();
    } else if !matches!(detector, Detector::Gossiped { .. }) {
        membership.gossip_every = OrNever(None);
    }
    spec
}

/// Returns a failure detector that sends no messages unless a request fails.
pub(super) fn quiet_detector() -> Detector {
    Detector::Local { failures: 1, retry_every: Span::from_secs(1) }
}

fn is_between_nodes(link: &Link) -> bool {
    fn selects_nodes(select: &Select) -> bool {
        match select {
            Select::Client(_) | Select::Clients | Select::Replicas(_) => false,
            Select::Some(_, inner) => selects_nodes(inner),
            Select::Node(_) | Select::All | Select::Rack(_) | Select::Region(_) => true,
        }
    }
    link.between.iter().flatten().chain(&link.from).chain(&link.to).flat_map(|end| &end.0).all(selects_nodes)
}

/// An observer that forwards a run's events to the `EpisodeTracker`.
struct EpisodeObserver<'a> {
    tracker: EpisodeTracker<'a>,
    /// For each node, its slot: the index of the initial member that it is or replaces.
    slots: Vec<usize>,
    /// For each slot, the node that currently occupies it in the ring.
    serving: Vec<usize>,
    is_up: Vec<bool>,
    is_finished: &'a Cell<bool>,
}

impl EpisodeObserver<'_> {
    fn set_node_up(&mut self, now: Span, node: usize, is_up: bool) {
        self.is_up[node] = is_up;
        let slot = self.slots[node];
        self.tracker.set_serving(now, slot, self.is_up[self.serving[slot]]);
    }
}

impl Observer for EpisodeObserver<'_> {
    fn interest(&self) -> Interest {
        Interest { changes: true, faults: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let now = Span(now.0);
        match *observation {
            Observation::Node { node, note: NodeEvent::Applied { key, .. }, .. } => {
                self.tracker.on_copy(now, self.slots[node.index()], key.0);
            }
            Observation::Down { node, .. } => self.set_node_up(now, node.index(), false),
            Observation::Up { node, .. } => self.set_node_up(now, node.index(), true),
            Observation::DataLost { node, crash: Some(DiskFate::Lost), .. } => {
                self.tracker.on_disk_lost(now, self.slots[node.index()]);
            }
            // A replacement starts serving as soon as any node has it in its ring.
            Observation::Placed { placement, .. } => {
                for node in self.serving.len()..self.slots.len() {
                    let slot = self.slots[node];
                    if node > self.serving[slot] && placement.ring.is_member(NodeId(node as u32)) {
                        self.serving[slot] = node;
                        self.tracker.set_serving(now, slot, self.is_up[node]);
                    }
                }
            }
            _ => return,
        }
        self.is_finished.set(self.tracker.is_finished());
    }
}
