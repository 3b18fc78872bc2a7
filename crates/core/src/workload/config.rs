//! Client configuration: arrivals, keys, operations and driver behaviour.
//!
//! These types are plain data, built and validated by `scenario`.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::sync::Arc;

use crate::kernel::dist::Dist;
use crate::kernel::ids::{KeyId, NodeId, SessionId};
use crate::kernel::time::{SimTime, Span};
use crate::protocol::config::{Hedge, QuorumSettingsId};
use crate::protocol::operation::Outcome;
use crate::protocol::plugin::Plugin;
use crate::protocol::policy::{ConsistencyLevel, Levels, Merge};
use crate::version::MergeRule;

/// The spacing of an open-loop group's arrivals.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Spacing {
    /// Exponential gaps.
    Poisson,
    /// Equal gaps.
    Even,
}

/// An interval during which the arrival rate is scaled.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Phase {
    /// The start of the first occurrence.
    pub from: SimTime,
    /// The duration; `None` means until the end.
    pub lasts: Option<Span>,
    /// The recurrence period.
    pub every: Option<Span>,
    /// The rate multiplier. Factors of overlapping phases multiply.
    pub factor: f64,
}

/// One row of a trace. There may be millions of them.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct TraceRow {
    pub at: Span,
    /// The key's index in [`Trace::keys`].
    pub key: u32,
    /// The client's index, if the trace names clients.
    pub client: Option<u32>,
    /// The written value's size in bytes; sampled if the trace omits it.
    pub size: Option<u32>,
    pub operation: OperationKind,
}

/// Recorded operations, and how they are replayed.
#[derive(Clone, PartialEq, Debug)]
pub struct Trace {
    /// The rows in chronological order, shared by all runs.
    pub rows: Arc<Vec<TraceRow>>,
    /// The keys, indexed by [`TraceRow::key`].
    pub keys: Arc<[KeyId]>,
    /// Nanoseconds added to each row's time before it is divided by `speed`.
    pub offset: i64,
    /// How many times faster than recorded the trace is replayed.
    pub speed: f64,
    /// The period, in recorded time, after which the trace repeats.
    pub period: Option<Span>,
}

impl Trace {
    /// Returns a row's start time in repetition `round` (from 0); `None` if that is before the run.
    pub fn time(&self, row: &TraceRow, round: u64) -> Option<SimTime> {
        let round_offset = i128::from(round) * self.period.map_or(0, |period| i128::from(period.0));
        let at = u64::try_from(i128::from(row.at.0) + i128::from(self.offset) + round_offset).ok()?;
        // Converting to a float would round recorded times beyond about a hundred days.
        Some(SimTime(if self.speed == 1.0 { at } else { (at as f64 / self.speed).round() as u64 }))
    }

    /// Returns the number of operations that begin before `stop`; approximate if the trace repeats.
    pub fn expected(&self, stop: SimTime) -> f64 {
        match self.period {
            Some(period) => {
                let recorded = stop.0 as f64 * self.speed - self.offset as f64;
                (recorded / period.0 as f64).max(0.0) * self.rows.len() as f64
            }
            None => self.rows.iter().filter(|row| self.time(row, 0).is_some_and(|at| at < stop)).count() as f64,
        }
    }

    /// Returns whether the rows name their clients.
    pub(crate) fn names_clients(&self) -> bool {
        self.rows.first().is_some_and(|row| row.client.is_some())
    }
}

/// How the operations of a group arrive.
#[derive(Clone, PartialEq, Debug)]
pub enum Arrival {
    /// Open loop: arrivals are independent of responses, and latency is measured from the intended start.
    Open {
        /// The rate of the whole group, in operations per nanosecond.
        rate: f64,
        spacing: Spacing,
        /// Scheduled rate changes.
        phases: Vec<Phase>,
    },
    /// Closed loop: each session waits for its response, thinks, and continues.
    Closed {
        /// Think time in nanoseconds.
        think: Dist,
    },
    Trace(Trace),
}

/// The distribution of keys.
#[derive(Clone, PartialEq, Debug)]
pub enum KeyDistribution {
    Uniform {
        count: u64,
    },
    /// The i-th most popular key has a weight of 1/i^exponent.
    Zipf {
        count: u64,
        exponent: f64,
    },
    /// The keys of a sampled run: `real` chooses a real key, and the keys of `strata` represent those in order.
    Sampled {
        real: Box<KeyDistribution>,
        strata: Vec<crate::kernel::weights::Stratum>,
        /// The number of real operations per simulated operation.
        sample: u32,
    },
    /// Zipf, ranked by write recency.
    Latest {
        count: u64,
        exponent: f64,
    },
    /// A hot subset of keys receives a fixed fraction of the traffic.
    Hot {
        count: u64,
        /// The number of hot keys.
        hot: u64,
        /// The fraction of operations on hot keys.
        share: f64,
    },
    /// Round robin.
    Sequential {
        count: u64,
    },
    /// Every write creates a key; reads use earlier keys.
    New,
    Only(Vec<KeyId>),
    /// YCSB's `zipfian`: Zipf over ten billion ranks, which are hashed onto the keys.
    ScrambledZipf {
        count: u64,
        exponent: f64,
    },
}

/// The kind of a client operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum OperationKind {
    Get,
    /// A read-modify-write: get, merge, change, put.
    Update,
    /// An update that removes an item.
    Remove,
    /// A put with the session's context.
    Put,
    /// A delete with the session's context.
    Delete,
    /// A put, followed by a read some time after its response.
    WriteThenRead,
}

/// The type of values and the merge rule for siblings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Data {
    /// Opaque bytes.
    Blob(MergeRule),
    /// A set, like Dynamo's shopping cart.
    Set(MergeRule),
    /// A counter with increments.
    Counter(MergeRule),
}

impl Data {
    /// Returns the rule by which clients merge siblings.
    pub const fn merge(self) -> MergeRule {
        match self {
            Data::Blob(rule) | Data::Set(rule) | Data::Counter(rule) => rule,
        }
    }
}

/// Selects the causal context that a put carries.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ContextRule {
    /// The context of the session's last read or write response for the key.
    LastSeen,
    /// The context of the session's last read.
    LastRead,
    /// No context: a blind put.
    None,
}

/// How a load balancer chooses a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LoadBalancingStrategy {
    Random,
    /// Round robin.
    RoundRobin,
    /// Session i always uses the i-th node.
    Sticky,
}

/// What a load balancer does when none of its region's nodes can be reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Failover {
    /// Sends requests to the nearest region with a reachable node.
    Nearest,
    /// Refuses the requests.
    Never,
}

/// How requests are routed (Dynamo §5, §6.4).
#[derive(Clone, PartialEq, Debug)]
pub enum Routing {
    /// A load balancer that knows which nodes are up, but not the ring.
    LoadBalancer {
        /// The backend nodes; `None` means those in the session's region.
        among: Option<Vec<NodeId>>,
        pick: LoadBalancingStrategy,
        failover: Failover,
    },
    /// The client polls the ring and contacts a replica.
    RingAware {
        /// The polling interval.
        poll: Span,
    },
    /// The client polls the ring and coordinates its requests itself.
    ClientDriven {
        /// The polling interval.
        poll: Span,
    },
}

/// Where a retry goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RetryTarget {
    /// Any node eligible for a first attempt.
    Any,
    Same,
    /// A node that the operation has not tried, if any remains.
    Next,
}

/// How a backoff is randomized (Brooker, "Exponential Backoff and Jitter", 2015).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Jitter {
    None,
    /// Uniform between half of the backoff and all of it.
    Equal,
    /// Uniform between zero and the backoff.
    Full,
    /// Uniform between the base and three times the last wait.
    Decorrelated,
}

/// Exponential retry backoff: the delay starts at `base` and doubles with each retry, up to `cap`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Backoff {
    pub base: Span,
    pub cap: Span,
    pub jitter: Jitter,
}

/// A per-group token bucket. Each retry or hedge takes a token, and each first attempt adds a fraction of one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RetryBudgetConfig {
    /// The units added per first attempt; [`RetryBudgetConfig::UNITS_PER_TOKEN`] units make a token.
    pub deposit: u64,
    /// The initial and maximum number of tokens.
    pub burst: u32,
}

impl RetryBudgetConfig {
    /// The fixed-point scale. With floats, ten deposits of 0.1 would sum to less than a token.
    pub const UNITS_PER_TOKEN: u64 = 1_000_000;
}

/// Which failures are retried, where and when.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RetryPolicy {
    pub on: Vec<Outcome>,
    pub to: RetryTarget,
    pub backoff: Option<Backoff>,
    pub budget: Option<RetryBudgetConfig>,
}

impl Default for RetryPolicy {
    /// Retries every transient failure, on any node.
    fn default() -> RetryPolicy {
        let on = vec![Outcome::Timeout, Outcome::TooFewReplicas, Outcome::NoCoordinator];
        RetryPolicy { on, to: RetryTarget::Any, backoff: None, budget: None }
    }
}

/// Which replica a ring-aware client contacts first.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ReplicaOrder {
    #[default]
    Random,
    /// The first replica in the preference list.
    List,
    /// A replica in the client's rack, else its region, else the nearest other region.
    Nearest,
    /// Of two random replicas, the one with fewer in-flight requests from this driver. As in the Java driver, load is
    /// compared only if there are at least three replicas.
    TwoChoices,
}

/// How clients handle regions and failures, modelled on real database drivers.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Driver {
    /// Whether ring-aware clients contact only nodes in their own region.
    pub stays_local: bool,
    /// Which replica a ring-aware client prefers.
    pub order: ReplicaOrder,
    /// Whether [`ReplicaOrder::TwoChoices`] deprioritises busy replicas that rarely respond.
    pub avoids_slow_replicas: bool,
    /// The reconnection interval for nodes marked down, if clients detect failures only through their own requests.
    /// With `None`, clients always know which nodes are reachable.
    pub reconnect: Option<Span>,
    /// When to mark an unresponsive node down, if `reconnect` is set.
    pub unresponsive_limits: UnresponsiveLimits,
    pub retry: RetryPolicy,
    /// When a get is sent to a second node as well.
    pub hedge: Hedge,
    /// Whether a get is resent to another node if its connection closes.
    pub resends_gets: bool,
    /// Like `resends_gets`, for puts.
    pub resends_puts: bool,
}

/// When a driver marks a node down after timeouts. By default, the first timeout suffices.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct UnresponsiveLimits {
    pub max_silence: Span,
    /// The node is also marked down after more timeouts than this.
    pub max_timed_out: Option<u32>,
    /// While this many requests await an unresponsive node, further requests go to other replicas.
    pub max_in_flight: Option<u32>,
}

impl Driver {
    /// Returns whether a request is resent to another node if its connection closes.
    pub(crate) fn resends_on_close(&self, is_get: bool) -> bool {
        if is_get { self.resends_gets } else { self.resends_puts }
    }

    /// Returns whether clients hedge, back off or have a retry budget.
    pub(crate) fn paces_requests(&self) -> bool {
        self.hedge != Hedge::Never || self.retry.backoff.is_some() || self.retry.budget.is_some()
    }
}

/// A policy that chooses each request's consistency level. In the arrays, index 0 is for reads and 1 for writes.
#[derive(Clone, PartialEq, Debug)]
pub struct LevelPolicyConfig {
    pub policy: Plugin<dyn Levels>,
    pub candidates: [Vec<ConsistencyLevel>; 2],
    /// The quorum settings for each entry of `candidates`.
    pub profiles: [Vec<QuorumSettingsId>; 2],
}

/// A group of identical sessions.
#[derive(Clone, PartialEq, Debug)]
pub struct GroupConfig {
    pub name: String,
    pub sessions: u32,
    /// The first session's id; the others follow consecutively.
    pub first_session: SessionId,
    pub start: SimTime,
    /// No operation begins at or after this time.
    pub stop: SimTime,
    /// The operation limit per session; `None` means unlimited.
    pub operations: Option<u64>,
    pub arrival: Arrival,
    pub keys: KeyDistribution,
    /// The first key's id, if `keys` has a count; key i is `first_key + i`.
    pub first_key: KeyId,
    /// Whether the keys exist from the beginning.
    pub preload: bool,
    /// Operations and their weights.
    pub mix: Vec<(OperationKind, f64)>,
    /// The delay between a write's response and its read-back, in nanoseconds.
    pub read_after: Dist,
    pub data: Data,
    /// A policy that merges set siblings, overriding the rule in `data`.
    pub merge: Option<Plugin<dyn Merge>>,
    /// The value size in bytes.
    pub value_size: Dist,
    /// Which context puts carry.
    pub context: ContextRule,
    pub routing: Routing,
    /// The quorum settings. With `levels`, those requiring the fewest responses.
    pub profile: QuorumSettingsId,
    pub levels: Option<LevelPolicyConfig>,
    /// The client-side timeout, if any.
    pub timeout: Option<Span>,
    /// The number of retries after a failure.
    pub retries: u32,
    pub driver: Driver,
    /// Whether an ideal lock serialises the group's operations.
    pub one_at_a_time: bool,
    /// Whether operations of the same trace client may overlap.
    pub trace_overlaps: bool,
    /// If set, each get of the mix is a multi-get of this many keys.
    pub fan_out: Option<u32>,
}

impl GroupConfig {
    /// Returns each operation kind with its mean count per arrival. A multi-get counts as its individual gets.
    pub fn operations_of_arrival(&self) -> impl Iterator<Item = (OperationKind, f64)> {
        let total: f64 = self.mix.iter().map(|(_, weight)| weight).sum();
        let key_count = |kind| if kind == OperationKind::Get { self.fan_out.map_or(1.0, f64::from) } else { 1.0 };
        self.mix.iter().map(move |&(kind, weight)| (kind, key_count(kind) * weight / total))
    }

    /// Returns the mean number of operations per arrival: 1 without multi-gets.
    pub fn operations_per_arrival(&self) -> f64 {
        self.fan_out.map_or(1.0, |_| self.operations_of_arrival().map(|(_, count)| count).sum())
    }
}
