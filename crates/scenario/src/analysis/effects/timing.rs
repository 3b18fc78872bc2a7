//! Bounds on how long things take without faults. All reasoning about time takes its bounds from here.
//!
//! The destructuring patterns list all fields, without `..`, so a new field causes a compile error until someone
//! decides how it affects timing. Queueing delay has no bound here. Instead, the run itself checks whether its queues
//! have drained by the end, and is inconclusive if they have not.

use dynamo_sim_core::kernel::{Span, ln};
use dynamo_sim_core::network::{Connections, Leg};
use dynamo_sim_core::protocol::{HeartbeatMode, WriteCoordinator, config};

use crate::decode::defaults;
use crate::distributions::delay_for_leg;
use crate::spec::admission::AdmissionLimits;
use crate::spec::*;

/// The quantile of a delay that is treated as its minimum: one message in 10,000 is faster. That is rare enough,
/// because two timestamps tie only if two messages in a row are that fast.
const FAST_TAIL: f64 = 1e-4;
/// The tail probability at which a delay is treated as its maximum: one in a billion takes longer.
const SLOW_TAIL: f64 = 1e-9;
/// The tail probability used for a long series of messages or storage accesses. The series is assumed to take no longer
/// than if each of them took its 95th percentile.
const SERIES_TAIL: f64 = 0.05;
/// The values assumed for a delay that comes from a data file, in nanoseconds: its minimum (1 µs), and its length
/// within a long series of messages or storage accesses (200 ms).
const MEASURED_DELAY_NS: [f64; 2] = [1e3, 2e8];
/// The number of gossip periods in which a heartbeat or a refutation reaches all nodes of a small cluster.
const SPREADING_PERIODS: u64 = 3;

/// The timing bounds of a scenario. Plain numbers are in nanoseconds, and infinite where there is no bound.
pub struct Timing<'a> {
    messages: NetworkTiming<'a>,
    disk: DiskTiming<'a>,
    requests: RequestLimits,
    detector: Detector,
}

struct NetworkTiming<'a> {
    node_delays: Vec<&'a Delay>,
    client_delays: Vec<&'a Delay>,
    /// Whether additional delays come from a file of round trips.
    has_measured_delays: bool,
    can_queue: bool,
    /// Whether some link delivers in order, so that a message can be held up by a slower one of any leg (message type).
    is_fifo: bool,
    connections: Option<&'a Connections>,
    reconnect_every: Span,
}

struct DiskTiming<'a> {
    accesses: Vec<&'a DistSpec<Span>>,
    has_limited_throughput: bool,
}

struct RequestLimits {
    /// The time after which a forwarded put goes to another coordinator.
    forward_timeout: Option<Span>,
    shortest_timeout: Option<Span>,
    can_queue: bool,
    /// The maximum time from arrival to reply: for any request, and for a put.
    max_response_times: [Option<Span>; 2],
}

impl<'a> NetworkTiming<'a> {
    fn new(network: &'a Network) -> NetworkTiming<'a> {
        let Network {
            within_region,
            within_rack,
            between_regions,
            round_trips,
            client,
            links,
            bandwidth,
            fifo,
            connections,
            reconnect_every,
            // These are faults.
            loss: _,
            duplicate: _,
        } = network;
        let local_delays = || [within_region].into_iter().chain(within_rack);
        let mut messages = NetworkTiming {
            node_delays: local_delays().chain(between_regions).collect(),
            client_delays: match client {
                Some(delay) => [delay].into_iter().chain(between_regions).collect(),
                None => local_delays().chain(between_regions).collect(),
            },
            has_measured_delays: round_trips.is_some(),
            can_queue: bandwidth.0.is_some(),
            is_fifo: *fifo,
            connections: connections.as_on(),
            reconnect_every: reconnect_every.0.unwrap_or_default(),
        };
        for Link { delay, bandwidth, fifo, between: _, from: _, to: _, loss: _, duplicate: _ } in links {
            messages.node_delays.extend(delay);
            messages.client_delays.extend(delay);
            messages.can_queue |= bandwidth.as_ref().is_some_and(|limit| limit.0.is_some());
            messages.is_fifo |= *fifo == Some(true);
        }
        messages
    }

    /// Returns the delay between nodes that the slowest of `legs` exceeds with probability `tail`, in nanoseconds. A
    /// delay that comes from a data file is taken to be `measured`.
    fn max_delay(&self, legs: &[Leg], tail: f64, measured: f64) -> f64 {
        let legs = if self.is_fifo { &Leg::ALL[..] } else { legs };
        let leg_delays = legs.iter().map(|leg| max_upper_quantile(&self.node_delays, *leg, tail, measured));
        leg_delays.chain(self.has_measured_delays.then_some(measured)).fold(0.0, f64::max)
    }
}

fn max_upper_quantile(times: &[&DistSpec<Span>], leg: Leg, tail: f64, measured: f64) -> f64 {
    times
        .iter()
        .map(|time| delay_for_leg(time, leg).map_or(measured, |dist| dist.upper_quantile(tail)))
        .fold(0.0, f64::max)
}

impl<'a> DiskTiming<'a> {
    fn new(storage: &'a Storage) -> DiskTiming<'a> {
        let Storage {
            read,
            write,
            cache,
            throughput,
            // These affect only the queue, which is unbounded as soon as an access takes time.
            workers: _,
            workers_per: _,
            write_workers: _,
            queue: _,
            background: _,
            reads_before_writes: _,
            // These can only make an acknowledgement earlier.
            flush: _,
            buffer: _,
            keys_in_memory: _,
            // This has an effect only under a fault.
            stops_on_error: _,
        } = storage;
        let hit = cache.as_on().map(|Cache { hit, count: _ }| hit);
        DiskTiming {
            accesses: [read, write].into_iter().chain(hit).collect(),
            has_limited_throughput: throughput.0.is_some(),
        }
    }

    fn access_time(&self) -> f64 {
        max_upper_quantile(&self.accesses, Leg::AntiEntropy, SERIES_TAIL, MEASURED_DELAY_NS[1])
    }
}

impl RequestLimits {
    fn new(coordination: &Coordination, cpu: Span) -> RequestLimits {
        let Coordination {
            write_coordinator,
            timeout,
            put_timeout,
            peer_timeout,
            derives_peer_timeout: _,
            admission: admission @ AdmissionLimits { limit, queue, timeout: _ },
            // These can only end a request sooner.
            conflicts: _,
            unavailable: _,
            crashed_peers: _,
            propagates_deadline: _,
            writes_fail_fast: _,
            max_siblings: _,
            any_needs_copy: _,
            // A poll has the same limits as for a node that is not a replica.
            busy_queue: _,
            // These act after a coordinator has accepted a request, and within its timeout.
            suspects: _,
            remote_writes: _,
            own_copy: _,
        } = coordination;
        RequestLimits {
            forward_timeout: match write_coordinator {
                WriteCoordinator::Contacted => None,
                WriteCoordinator::Polled => peer_timeout.0.or(Some(config::Coordination::POLLED_TIMEOUT)),
                WriteCoordinator::AnyOfList | WriteCoordinator::First | WriteCoordinator::FastestReader => {
                    peer_timeout.0
                }
            },
            shortest_timeout: [timeout, peer_timeout]
                .into_iter()
                .chain(put_timeout)
                .filter_map(|timeout| timeout.0)
                .min(),
            can_queue: cpu != Span::ZERO || limit.0.is_some() && queue.0 != Some(0),
            max_response_times: [coordination.max_timeout(), coordination.write_timeout()]
                .map(|timeout| admission.max_latency(timeout)),
        }
    }
}

impl<'a> Timing<'a> {
    pub fn new(spec: &'a Spec) -> Timing<'a> {
        let Cluster {
            detector,
            coordination,
            storage,
            cpu,
            // Callers handle these themselves. They compare the period of background work with `round_duration`, and
            // scale its storage accesses by the node capacities.
            membership: _,
            anti_entropy: _,
            hints: _,
            hints_in_flight: _,
            nodes: _,
            // These determine which messages and accesses occur, but not how long each takes.
            spares: _,
            regions: _,
            racks: _,
            data: _,
            ring: _,
            placement: _,
            replication: _,
            reads: _,
            order_policy: _,
            versioning: _,
            detector_policy: _,
            anti_entropy_policies: _,
            read_repair: _,
            transfer: _,
            deletes: _,
        } = &spec.cluster;
        Timing {
            messages: NetworkTiming::new(&spec.network),
            disk: DiskTiming::new(storage),
            requests: RequestLimits::new(coordination, *cpu),
            detector: *detector,
        }
    }

    pub(crate) fn min_client_delay(&self) -> f64 {
        self.client_delay_quantile(FAST_TAIL)
    }

    /// Returns a quantile of the delays on the fastest link between a client and a node, in nanoseconds.
    pub fn client_delay_quantile(&self, fraction: f64) -> f64 {
        let fastest_legs = |delay| {
            [Leg::ClientRequest, Leg::ClientResponse]
                .map(|leg| delay_for_leg(delay, leg).map_or(MEASURED_DELAY_NS[0], |dist| dist.quantile(fraction)))
        };
        self.messages.client_delays.iter().copied().flat_map(fastest_legs).fold(f64::INFINITY, f64::min)
    }

    /// Returns the maximum time until a node gets a response that needs no storage access.
    fn max_round_trip(&self, legs: &[Leg]) -> f64 {
        if self.messages.can_queue || self.requests.can_queue {
            f64::INFINITY
        } else {
            2.0 * self.messages.max_delay(legs, SLOW_TAIL, f64::INFINITY)
        }
    }

    /// Returns whether a put may be forwarded to a second coordinator while the first is merely slow.
    pub(crate) fn may_forward_twice(&self, has_faults: bool) -> bool {
        self.requests
            .forward_timeout
            .is_some_and(|timeout| has_faults || self.max_round_trip(&[Leg::Forward]) >= timeout.0 as f64)
    }

    /// Returns whether a healthy replica may respond too late, and be suspected as a result.
    pub(crate) fn may_respond_late(&self) -> bool {
        self.requests.shortest_timeout.is_some_and(|timeout| {
            self.disk.has_limited_throughput
                || self.disk.access_time() > 0.0
                || self.max_round_trip(&Leg::ALL) >= timeout.0 as f64
        })
    }

    /// Returns the maximum time from the arrival of a request to its reply.
    pub(crate) fn max_request_time(&self) -> Option<Span> {
        self.requests.max_response_times[0]
    }

    pub(crate) fn max_put_time(&self) -> Option<Span> {
        self.requests.max_response_times[1]
    }

    /// Returns how long a connection may stay stalled after a fault that began at most `since` ago: a network partition
    /// if `is_cut`, and otherwise packet loss.
    pub fn max_stall(&self, is_cut: bool, since: Span) -> Span {
        let rules = self.messages.connections.filter(|rules| is_cut || rules.recovers_losses);
        rules.map_or(Span::ZERO, |rules| rules.max_recovery_delay(since).max(self.messages.reconnect_every))
    }

    /// Returns how long a node may keep suspecting a peer that is responding again.
    pub(crate) fn max_stale_suspicion(&self) -> Span {
        let spread = |every: Span| every.0.saturating_mul(SPREADING_PERIODS);
        // The ignored fields determine only when a suspicion begins.
        Span(match self.detector {
            Detector::Perfect => 0,
            Detector::Local { retry_every, failures: _ } | Detector::Gossiped { retry_every, failures: _ } => {
                retry_every.0
            }
            Detector::Phi { heartbeat_every, heartbeats, threshold: _, window: _, longest_interval: _ } => {
                match heartbeats {
                    HeartbeatMode::Direct => heartbeat_every.0,
                    HeartbeatMode::Gossiped => spread(heartbeat_every),
                }
            }
            Detector::Ping { every, announce_every, timeout: _, failures: _, needs_answer: _ } => {
                every.0.saturating_add(announce_every.unwrap_or_default().0)
            }
            Detector::Policy { every } => every.0,
        })
    }

    /// Returns the duration of a background round with this many sequential messages and storage accesses.
    pub(crate) fn round_duration(&self, leg: Leg, messages: u32, accesses: f64) -> Span {
        let message = self.messages.max_delay(&[leg], SERIES_TAIL, MEASURED_DELAY_NS[1]);
        Span((f64::from(messages) * message + accesses * self.disk.access_time()) as u64)
    }
}

/// Estimates how long peers take to suspect an unresponsive node. Request-based detectors take almost no time.
pub fn detection_time(detector: Detector) -> Span {
    match detector {
        Detector::Phi { threshold, heartbeat_every, .. } => {
            Span((threshold * ln(10.0) * heartbeat_every.0 as f64) as u64)
        }
        Detector::Ping { every, timeout, failures, .. } => every * failures.into() + timeout,
        Detector::Local { .. } | Detector::Gossiped { .. } | Detector::Perfect | Detector::Policy { .. } => Span::ZERO,
    }
}

impl Spec {
    /// Returns a copy of this scenario whose timing cannot violate any property's preconditions: nodes process and
    /// exchange messages instantly, and each message to or from a client takes one second.
    pub fn with_ideal_timing(&self) -> Spec {
        let mut ideal = self.clone();
        let [instant, far] = [Span::ZERO, Span::from_secs(1)].map(DistSpec::Constant);
        ideal.network = Network { within_region: instant, client: Some(far), ..defaults() };
        ideal.cluster.storage = defaults();
        ideal.cluster.cpu = Span::ZERO;
        self.with_timing_from(&ideal)
    }

    /// Returns this scenario with the machine and network speeds of `other`. Its protocol and faults are unchanged.
    pub fn with_timing_from(&self, other: &Spec) -> Spec {
        let mut spec = self.clone();
        let network = &self.network;
        let faults = network.links.iter().map(|link| Link { delay: None, bandwidth: None, ..link.clone() });
        let speeds =
            other.network.links.iter().map(|link| Link { loss: None, duplicate: None, fifo: None, ..link.clone() });
        let Network { loss, duplicate, fifo, connections, .. } = spec.network;
        spec.network = Network {
            loss,
            duplicate,
            fifo,
            connections,
            links: faults.chain(speeds).collect(),
            ..other.network.clone()
        };
        let Storage { read, write, workers, write_workers, cache, throughput, .. } = other.cluster.storage.clone();
        spec.cluster.storage =
            Storage { read, write, workers, write_workers, cache, throughput, ..spec.cluster.storage };
        spec.cluster.cpu = other.cluster.cpu;
        spec
    }
}
