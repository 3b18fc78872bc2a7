//! The network model, which uses a message's sender, receiver, size and leg to decide whether and when it arrives.
//!
//! The network never inspects payloads, has no event queue, and knows nothing about the protocol or crashes. The caller
//! (`cluster`) supplies the time and delivers the messages.
//!
//! A message's delay is a function of the run's seed and the message's identity (operation, leg, replica, attempt), so
//! other messages, clients and faults do not perturb the sample. Messages are independent unless FIFO order or
//! bandwidth is configured, as the WARS model assumes (Bailis et al., "Probabilistically Bounded Staleness", §5.1).

pub(crate) mod config;
pub(crate) mod counts;
mod delay;
pub(crate) mod envelope;
pub(crate) mod faults;
pub(crate) mod leg;
mod links;
mod path_table;
pub(crate) mod topology;

use std::collections::{BTreeMap, VecDeque};

pub use config::{ClientSite, Config, Connections, Delay, EndpointSet, LinkRule, NodePlace, REGIONS_MAX, check};
pub(crate) use counts::TrafficTotals;
pub use delay::DelaySampler;
pub use envelope::{DropReason, Envelope, MessageFate};
use faults::NetworkFaults;
pub use faults::{Degrade, FaultId, PartitionSpec};
pub use leg::{Leg, TrafficClass};
use links::{LinkOverride, PathProperties, compile_overrides};
use path_table::PathTable;
pub use topology::{LONGEST, Topology};

use crate::kernel::ids::{Endpoint, GroupId, NodeId, SessionId};
use crate::kernel::rng::{Keyed, Purpose, derive, tag, unit};
use crate::kernel::sampler::{Sampler, SamplerCache};
use crate::kernel::time::{SimTime, Span};

/// A bandwidth limit that transmits one message at a time.
#[derive(Clone, Debug)]
struct Pipe {
    bytes_per_second: f64,
    free_at: SimTime,
    /// The total length of the busy intervals already removed from `busy_intervals`.
    past_busy_time: Span,
    /// The remaining busy intervals, as `(start, end)`. There may be gaps, because a message reaches the second pipe of
    /// a path only after leaving the first.
    busy_intervals: VecDeque<(SimTime, SimTime)>,
}

impl Pipe {
    fn new(bytes_per_second: f64) -> Pipe {
        Pipe { bytes_per_second, free_at: SimTime::ZERO, past_busy_time: Span::ZERO, busy_intervals: VecDeque::new() }
    }

    /// Queues a message that is sent at `now` and reaches this pipe at `ready_at`. Returns when its last byte leaves.
    fn transmit(&mut self, now: SimTime, ready_at: SimTime, bytes: u64) -> SimTime {
        let transmit_time = Span((bytes as f64 * 1e9 / self.bytes_per_second).round() as u64).min(Span::MAX);
        let start = self.free_at.max(ready_at);
        // The cap lies far beyond the end of any run.
        self.free_at = (start + transmit_time).min(SimTime(Span::MAX.0));
        while let Some((start, end)) = self.busy_intervals.front().copied().filter(|(_, end)| *end <= now) {
            self.past_busy_time = self.past_busy_time + end.since(start);
            self.busy_intervals.pop_front();
        }
        match self.busy_intervals.back_mut() {
            Some((_, end)) if *end == start => *end = self.free_at,
            _ => self.busy_intervals.push_back((start, self.free_at)),
        }
        self.free_at
    }

    /// Returns the total time that the pipe has been busy up to `now`.
    fn busy_time(&self, now: SimTime) -> Span {
        self.busy_intervals
            .iter()
            .fold(self.past_busy_time, |sum, (start, end)| sum + now.min(*end).since(now.min(*start)))
    }
}

/// The simulated network of one run.
#[derive(Clone, Debug)]
pub struct Network {
    rng: Keyed,
    paths: PathTable,
    /// [`PathTable::uniform_samplers`] without and with a client endpoint. Lets most messages skip the path lookup.
    uniform_samplers: [[Option<Sampler>; Leg::COUNT]; 2],
    /// [`PathTable::uniform_loss`], or 0.
    uniform_loss: f64,
    /// Whether `uniform_loss` is 0. Implies no loss only if the paths are uniform.
    is_lossless: bool,
    /// Whether cuts affect node-to-node messages only on arrival, where the caller may buffer them.
    has_connections: bool,
    /// Whether the caller handles random loss, by calling [`Network::should_drop_packet`] on each arrival.
    recovers_losses: bool,
    /// Whether only delay and `uniform_loss` apply: no FIFO order, duplication, bandwidth limits, overrides or faults.
    is_uniform: bool,
    is_uniform_without_faults: bool,
    totals: TrafficTotals,
    latest_arrival: SimTime,
    overrides: Vec<LinkOverride>,
    faults: NetworkFaults,
    node_count: usize,
    /// One pipe per node if nodes have a bandwidth limit, followed by the pipes of links.
    pipes: Vec<Pipe>,
    node_pipe_count: u32,
    /// The latest arrival time for each `(sender, receiver)` pair. Only kept for FIFO paths.
    last_arrivals: BTreeMap<(Endpoint, Endpoint), SimTime>,
}

impl Network {
    /// Creates the network for a run with the given seed.
    ///
    /// # Panics
    /// Panics if `network::check` rejects the configuration.
    pub fn new(config: &Config, seed: u64) -> Network {
        Network::with_samplers(config, seed, &SamplerCache::default())
    }

    /// Creates a network as [`Network::new`] does, but with delay samplers that are shared with other runs.
    pub(crate) fn with_samplers(config: &Config, seed: u64, samplers: &SamplerCache) -> Network {
        let errors = config::check_fields(config);
        assert!(errors.is_empty(), "invalid network configuration: {errors:?}");
        let topology = Topology::new(config);
        let mut paths = PathTable::new(config, &topology, samplers);
        let overrides = compile_overrides(config, &mut paths, samplers);
        let is_uniform_without_faults =
            paths.uniform_loss().is_some() && overrides.is_empty() && config.bandwidth.is_none();
        let node_pipe_count = config.bandwidth.map_or(0, |_| config.nodes.len());
        let node_pipes = config.bandwidth.into_iter().flat_map(|bandwidth| vec![Pipe::new(bandwidth); node_pipe_count]);
        Network {
            rng: Keyed::new(seed),
            uniform_samplers: [false, true].map(|with_client| paths.uniform_samplers(with_client)),
            uniform_loss: paths.uniform_loss().unwrap_or(0.0),
            is_lossless: paths.uniform_loss().is_none_or(|loss| loss == 0.0),
            has_connections: config.connections.is_some(),
            recovers_losses: config.recovers_losses(),
            is_uniform: is_uniform_without_faults,
            is_uniform_without_faults,
            totals: TrafficTotals::default(),
            latest_arrival: SimTime::ZERO,
            overrides,
            faults: NetworkFaults::default(),
            node_count: config.nodes.len(),
            pipes: node_pipes.chain(paths.pipes.iter().map(|bandwidth| Pipe::new(*bandwidth))).collect(),
            node_pipe_count: node_pipe_count as u32,
            last_arrivals: BTreeMap::new(),
            paths,
        }
    }

    /// Sends a message and returns its fate. A loopback message arrives immediately, regardless of faults.
    #[inline(always)]
    pub fn send(&mut self, now: SimTime, envelope: &Envelope) -> MessageFate {
        if envelope.from == envelope.to {
            self.totals.legs[envelope.leg.index()].loopback += 1;
            return MessageFate::Deliver(now);
        }
        self.totals.record_sent(envelope.leg, envelope.bytes);
        if !self.is_uniform
            || self.uniform_loss > 0.0 && unit(message_bits(self.rng, Purpose::Loss, envelope)) < self.uniform_loss
        {
            return self.send_slow(now, *envelope);
        }
        MessageFate::Deliver(self.sample_arrival(now, envelope, |_| envelope.group))
    }

    /// Returns whether delay is currently the network's only effect on messages.
    #[inline(always)]
    pub(crate) fn is_currently_delay_only(&self) -> bool {
        self.is_uniform && self.is_lossless
    }

    /// A fast path for [`Network::send`], valid while [`Network::is_currently_delay_only`]. Ignores `envelope.group`;
    /// the few paths that need the client's group look it up by session in `group_of`.
    #[inline(always)]
    pub(crate) fn send_fast(&mut self, now: SimTime, envelope: &Envelope, group_of: &[GroupId]) -> SimTime {
        if envelope.from == envelope.to {
            self.totals.legs[envelope.leg.index()].loopback += 1;
            return now;
        }
        self.totals.record_sent(envelope.leg, envelope.bytes);
        self.sample_arrival(now, envelope, |session| group_of[session.index()])
    }

    #[inline(always)]
    fn sample_arrival(
        &mut self,
        now: SimTime,
        envelope: &Envelope,
        group_of: impl Fn(SessionId) -> GroupId,
    ) -> SimTime {
        let &Envelope { from, to, leg, .. } = envelope;
        let bits = message_bits(self.rng, Purpose::Delay, envelope);
        let with_client = from.as_node().is_none() || to.as_node().is_none();
        let delay = match &self.uniform_samplers[usize::from(with_client)][leg.index()] {
            Some(sampler) => sampler.sample(bits),
            None => {
                let group = from.as_client().or(to.as_client()).map_or(GroupId(0), group_of);
                let (from, to) = self.locations(from, to, group);
                self.paths.sample_class(self.paths.path_class(from, to), leg, bits)
            }
        };
        let arrival = now + Span(delay);
        self.latest_arrival = self.latest_arrival.max(arrival);
        arrival
    }

    #[inline(never)]
    fn send_slow(&mut self, now: SimTime, envelope: Envelope) -> MessageFate {
        let (from, to) = self.locations(envelope.from, envelope.to, envelope.group);
        let fate = self.decide_fate(now, &envelope, from, to);
        self.totals.record_fate(envelope.leg, fate);
        self.latest_arrival = self.latest_arrival.max(fate.latest_arrival());
        fate
    }

    fn decide_fate(&mut self, now: SimTime, envelope: &Envelope, from: u32, to: u32) -> MessageFate {
        let leg = envelope.leg;
        let bits_for = |purpose| message_bits(self.rng, purpose, envelope);
        let properties = PathProperties::resolve(&self.paths, &self.overrides, from, to);
        // Lost messages also consume bandwidth, so that a loss or cut does not change when other messages depart.
        let limited_sender = self.limited_sender(envelope.from);
        let departure = if properties.pipes.is_empty() {
            limited_sender.map_or(now, |node| self.pipes[node.index()].transmit(now, now, envelope.bytes))
        } else {
            // The message passes through all pipes in sequence before the path's delays apply.
            let pipes = properties.pipes.iter().map(|pipe| (self.node_pipe_count + pipe) as usize);
            pipes.fold(now, |ready_at, pipe| self.pipes[pipe].transmit(now, ready_at, envelope.bytes))
        };
        let may_be_buffered = self.has_connections && envelope.from.as_node().and(envelope.to.as_node()).is_some();
        if !may_be_buffered && self.faults.drops_at_send(from, to) {
            return MessageFate::Lost(DropReason::Cut);
        }
        if !self.recovers_losses && self.faults.should_drop(properties.loss, || unit(bits_for(Purpose::Loss)), from, to)
        {
            return MessageFate::Lost(DropReason::Chance);
        }
        let delay_bits = bits_for(Purpose::Delay);
        let delay = self.paths.sample(properties.hops, leg, delay_bits);
        let mut first = departure + self.faults.slowdown(from, to, delay_bits).apply(delay);
        self.faults.count_slowdown(delay, from, to);
        let mut second = None;
        if self.faults.should_duplicate(properties.duplicate, || unit(bits_for(Purpose::Duplicate)), from, to) {
            // The duplicate has its own delay, but departs with the original because the sender transmits only once.
            let delay_bits = derive(bits_for(Purpose::Duplicate), 1);
            let delay = self.paths.sample(properties.hops, leg, delay_bits);
            second = Some(departure + self.faults.slowdown(from, to, delay_bits).apply(delay));
        }
        if properties.fifo {
            let last = self.last_arrivals.entry((envelope.from, envelope.to)).or_insert(SimTime::ZERO);
            first = first.max(*last);
            second = second.map(|second| second.max(first));
            *last = second.unwrap_or(first);
        }
        match second {
            None => MessageFate::Deliver(first),
            Some(second) => MessageFate::Twice(first, second),
        }
    }

    /// Returns when all messages sent so far between two endpoints will have passed the bandwidth limits on their path;
    /// `None` if it has no limit.
    pub(crate) fn last_departure(&self, (from, to, group): (Endpoint, Endpoint, GroupId)) -> Option<SimTime> {
        let (source, target) = self.locations(from, to, group);
        let pipe = match PathProperties::resolve(&self.paths, &self.overrides, source, target).pipes.last() {
            Some(pipe) => (self.node_pipe_count + pipe) as usize,
            None => self.limited_sender(from)?.index(),
        };
        Some(self.pipes[pipe].free_at)
    }

    /// Returns the sender if it is a node whose outgoing bandwidth is limited.
    #[inline(always)]
    fn limited_sender(&self, from: Endpoint) -> Option<NodeId> {
        if self.node_pipe_count > 0 { from.as_node() } else { None }
    }

    /// Returns whether the given (zero-based) transmission of a message is randomly lost.
    pub(crate) fn should_drop_packet(&mut self, envelope: &Envelope, transmission: u32) -> bool {
        let (from, to) = self.locations(envelope.from, envelope.to, envelope.group);
        let loss = PathProperties::resolve(&self.paths, &self.overrides, from, to).loss;
        let sample = || unit(derive(message_bits(self.rng, Purpose::Loss, envelope), transmission.into()));
        self.faults.should_drop(loss, sample, from, to)
    }

    /// Returns the mean fault-free round-trip time of `leg`, capped at [`Connections::MAX_ROUND_TRIP`].
    pub(crate) fn mean_round_trip(&self, (from, to, group): (Endpoint, Endpoint, GroupId), leg: Leg) -> Span {
        let (from, to) = self.locations(from, to, group);
        let mean = |from, to| {
            self.paths.mean_delay_for_hops(PathProperties::resolve(&self.paths, &self.overrides, from, to).hops, leg)
        };
        Span((mean(from, to) + mean(to, from)).round() as u64).min(Connections::MAX_ROUND_TRIP)
    }

    /// Returns the delay that [`Network::send`] would sample, ignoring FIFO order, bandwidth and loss.
    #[cfg(test)]
    fn delay_of(&self, envelope: &Envelope) -> Span {
        if envelope.from == envelope.to {
            return Span::ZERO;
        }
        let (from, to) = self.locations(envelope.from, envelope.to, envelope.group);
        let properties = PathProperties::resolve(&self.paths, &self.overrides, from, to);
        let delay_bits = message_bits(self.rng, Purpose::Delay, envelope);
        let delay = self.paths.sample(properties.hops, envelope.leg, delay_bits);
        self.faults.slowdown(from, to, delay_bits).apply(delay)
    }

    /// Records a message whose fate the caller has decided, for example from a script.
    pub(crate) fn charge(&mut self, leg: Leg, bytes: u64, fate: MessageFate) {
        self.totals.record_sent(leg, bytes);
        self.totals.record_fate(leg, fate);
        self.latest_arrival = self.latest_arrival.max(fate.latest_arrival());
    }

    /// Returns whether delay is the network's only effect on messages in the absence of faults.
    pub(crate) fn is_delay_only(&self) -> bool {
        self.is_uniform_without_faults && self.is_lossless
    }

    /// Returns whether every message arrives in the absence of faults.
    pub(crate) fn has_no_random_loss(&self) -> bool {
        self.paths.is_lossless()
    }

    /// Records messages as delivered without simulating them.
    pub(crate) fn record_delivered(&mut self, leg: Leg, messages: u64, bytes: u64) {
        self.totals.legs[leg.index()].add(&counts::TrafficCounts { messages, bytes, ..Default::default() });
    }

    /// Returns whether no cut is active, and no healed cut can still drop a message in flight.
    #[inline]
    pub(crate) fn has_no_cuts(&self) -> bool {
        self.faults.has_no_cuts()
    }

    /// Returns whether a message sent at `sent_at` and arriving at `now` has escaped all cuts.
    ///
    /// Call this for each copy on arrival; dropped copies are counted as lost. A cut that starts at the instant of
    /// arrival drops the message if it was added before this call.
    pub fn passes_at_delivery(
        &mut self,
        now: SimTime,
        sent_at: SimTime,
        endpoints: (Endpoint, Endpoint, GroupId),
        leg: Leg,
    ) -> bool {
        let is_cut = self.is_cut_in_flight(now, sent_at, endpoints);
        if is_cut {
            self.record_in_flight_loss(leg);
        }
        !is_cut
    }

    /// Records the loss of a message that was cut in flight, or whose connection was abandoned.
    pub(crate) fn record_in_flight_loss(&mut self, leg: Leg) {
        self.totals.legs[leg.index()].record_loss(DropReason::Cut);
        self.totals.cut_in_flight += 1;
    }

    /// Returns whether a cut dropped a message that would arrive at `now`.
    pub(crate) fn is_cut_in_flight(
        &mut self,
        now: SimTime,
        sent_at: SimTime,
        (from, to, group): (Endpoint, Endpoint, GroupId),
    ) -> bool {
        if from == to {
            return false;
        }
        let (from, to) = self.locations(from, to, group);
        let dropped = self.faults.drops_in_flight(now, sent_at, from, to);
        self.is_uniform = self.is_uniform_without_faults && self.faults.is_empty();
        dropped
    }

    /// Starts a network partition. One fault may consist of several cuts, as in a ring partition.
    ///
    /// # Panics
    /// Panics if `spec` names an unknown endpoint, or its groups overlap.
    pub fn add_cut(&mut self, fault: FaultId, spec: &PartitionSpec) {
        self.faults.add_cut(&self.paths, fault, spec);
        self.is_uniform = false;
    }

    /// Starts degrading the links selected by `spec`.
    ///
    /// # Panics
    /// Panics as [`Network::add_cut`] does, or if a probability or factor is out of range.
    pub(crate) fn add_link_fault(&mut self, fault: FaultId, spec: &PartitionSpec, degrade: Degrade) {
        self.faults.add_link_fault(&self.paths, fault, spec, degrade);
        self.is_uniform = false;
    }

    /// Starts multiplying the delay of all messages to or from `nodes` by `factor`. One fault applies only once to a
    /// message, even if both endpoints are slow.
    ///
    /// # Panics
    /// Panics if a node does not exist, or `factor` is negative or not finite.
    pub(crate) fn set_slow(&mut self, fault: FaultId, nodes: &[NodeId], factor: f64) {
        self.faults.add_slow_nodes(self.node_count, fault, nodes, factor);
        self.is_uniform = false;
    }

    /// Disables the fast paths until `fault` is removed.
    pub(crate) fn begin_fault(&mut self, fault: FaultId) {
        self.faults.begin(fault);
        self.is_uniform = false;
    }

    /// Removes all parts of a fault of any kind. Does nothing if the fault does not exist.
    pub(crate) fn remove_fault(&mut self, now: SimTime, fault: FaultId) {
        self.faults.remove(now, fault, self.latest_arrival);
        self.is_uniform = self.is_uniform_without_faults && self.faults.is_empty();
    }

    /// Returns how many messages `fault` has dropped, duplicated or delayed so far.
    pub fn hits(&self, fault: FaultId) -> u64 {
        self.faults.hits(fault)
    }

    /// Returns whether an active cut drops messages from `from` to `to`.
    pub(crate) fn cut_between(&self, from: Endpoint, to: Endpoint, group: GroupId) -> bool {
        let (a, b) = self.locations(from, to, group);
        from != to && self.faults.is_cut(a, b)
    }

    /// Returns whether no active cut separates the two endpoints in either direction.
    pub fn reachable(&self, a: Endpoint, b: Endpoint, group: GroupId) -> bool {
        !self.cut_between(a, b, group) && !self.cut_between(b, a, group)
    }

    /// Returns whether a cut separates the two endpoints, and counts hits as if a message had been sent.
    pub(crate) fn record_cut_hits(&mut self, a: Endpoint, b: Endpoint, group: GroupId) -> bool {
        let (a, b) = self.locations(a, b, group);
        self.faults.drops_at_send(a, b) || self.faults.drops_at_send(b, a)
    }

    /// Returns the region of an endpoint, or `None` for a client without a region.
    #[inline(always)]
    pub fn region_of(&self, endpoint: Endpoint, group: GroupId) -> Option<u32> {
        self.paths.region(self.paths.location(endpoint, group))
    }

    /// Returns the mean fault-free delay of a request from `client` to `node`, in nanoseconds.
    pub fn distance(&self, client: Endpoint, node: Endpoint, group: GroupId) -> f64 {
        let (client, node) = self.locations(client, node, group);
        self.paths.mean_delay(client, node, Leg::ClientRequest)
    }

    /// Returns the mean fault-free delay between two nodes, in nanoseconds.
    pub(crate) fn mean_delay(&self, from: Endpoint, to: Endpoint, leg: Leg) -> f64 {
        let (from, to) = self.locations(from, to, GroupId(0));
        self.paths.mean_delay(from, to, leg)
    }

    /// Returns read round-trip times, in nanoseconds, that are exceeded with at most about probability `tail`. Ignores
    /// faults and link overrides.
    ///
    /// Columns are the replica's region. Rows are the coordinator: a node in each region, a client in each region, a
    /// client without a region, and a node in the replica's rack.
    pub(crate) fn tail_round_trips(&self, tail: f64) -> Vec<Vec<u64>> {
        self.paths.tail_round_trips(tail)
    }

    /// Changes the bandwidth of `node`, which must already have a limit.
    pub(crate) fn set_bandwidth(&mut self, node: crate::kernel::ids::NodeId, bytes_per_second: f64) {
        self.pipes[..self.node_pipe_count as usize][node.index()].bytes_per_second = bytes_per_second;
    }

    /// Returns the total busy time of each bandwidth limit so far: nodes first, then links.
    pub fn busy(&self, now: SimTime) -> Vec<Span> {
        self.pipes.iter().map(|pipe| pipe.busy_time(now)).collect()
    }

    /// Returns the traffic counters.
    pub const fn totals(&self) -> &TrafficTotals {
        &self.totals
    }

    #[inline(always)]
    fn locations(&self, from: Endpoint, to: Endpoint, group: GroupId) -> (u32, u32) {
        (self.paths.location(from, group), self.paths.location(to, group))
    }
}

/// Returns the deterministic random bits for a message and purpose.
#[inline]
fn message_bits(rng: Keyed, purpose: Purpose, envelope: &Envelope) -> u64 {
    rng.bits(purpose, envelope.op, tag(envelope.leg as u8, envelope.replica, envelope.attempt))
}

#[cfg(test)]
mod tests;
