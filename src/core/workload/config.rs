//! The configuration of clients: arrivals, keys and operations.
//!
//! Plain data, built and checked by `scenario`.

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

/// Spacing of an open group's arrivals.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Spacing {
    /// Exponential gaps.
    Poisson,
    /// Equal gaps.
    Even,
}

/// An interval in which the rate is multiplied.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Phase {
    /// When it first begins.
    pub from: SimTime,
    /// How long it lasts; `None`: to the end.
    pub lasts: Option<Span>,
    /// The period of its recurrence.
    pub every: Option<Span>,
    /// The factor on the rate. The factors of overlapping phases multiply.
    pub factor: f64,
}

/// One row of a trace. There may be millions of them.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct TraceRow {
    pub at: Span,
    /// The number of the key among those of the trace.
    pub key: u32,
    /// The number of the client, if the trace names clients.
    pub client: Option<u32>,
    /// Bytes of the value that is written; drawn if the trace does not say it.
    pub size: Option<u32>,
    pub operation: OperationKind,
}

/// Recorded operations, and how they are replayed.
#[derive(Clone, PartialEq, Debug)]
pub struct Trace {
    /// In the order of time; all runs share them.
    pub rows: Arc<Vec<TraceRow>>,
    /// The keys by the numbers that rows have for them.
    pub keys: Arc<[KeyId]>,
    /// Nanoseconds that are added to the time of each row, before it is divided by `speed`.
    pub offset: i64,
    /// How many times faster than recorded the trace is replayed.
    pub speed: f64,
    /// The time after which the trace begins again, as it was recorded.
    pub period: Option<Span>,
}

impl Trace {
    /// When a row begins for the nth time, from 0; `None` if that is before the run.
    pub fn time(&self, row: &TraceRow, round: u64) -> Option<SimTime> {
        let rounds = i128::from(round) * self.period.map_or(0, |period| i128::from(period.0));
        let at = u64::try_from(i128::from(row.at.0) + i128::from(self.offset) + rounds).ok()?;
        // As floats, recorded times of more than a hundred days would be rounded.
        Some(SimTime(if self.speed == 1.0 { at } else { (at as f64 / self.speed).round() as u64 }))
    }

    /// How many operations begin before a time; about so many if the trace begins again.
    pub fn expected(&self, stop: SimTime) -> f64 {
        match self.period {
            Some(period) => {
                let recorded = stop.0 as f64 * self.speed - self.offset as f64;
                (recorded / period.0 as f64).max(0.0) * self.rows.len() as f64
            }
            None => self.rows.iter().filter(|row| self.time(row, 0).is_some_and(|at| at < stop)).count() as f64,
        }
    }

    /// Whether its operations are those of clients that it names.
    pub fn names_clients(&self) -> bool {
        self.rows.first().is_some_and(|row| row.client.is_some())
    }
}

/// How the operations of a group arrive.
#[derive(Clone, PartialEq, Debug)]
pub enum Arrival {
    /// Arrivals are independent of answers; latency counts from the intended start.
    Open {
        /// The rate of the whole group, in operations per nanosecond.
        rate: f64,
        spacing: Spacing,
        /// Changes of the rate.
        phases: Vec<Phase>,
    },
    /// Each session waits for its answer, thinks, and continues.
    Closed {
        /// Thinking time in nanoseconds.
        think: Dist,
    },
    Trace(Trace),
}

/// The distribution of keys.
#[derive(Clone, PartialEq, Debug)]
pub enum KeyChoice {
    Uniform {
        count: u64,
    },
    /// The i-th most popular key has a weight of 1/i^exponent.
    Zipf {
        count: u64,
        exponent: f64,
    },
    /// A sample of such keys: each stands for so many of neighbouring ranks. Zipf over fewer keys would be less skewed.
    ZipfByRank {
        count: u64,
        exponent: f64,
        ranks_per_key: u64,
        /// The hottest keys stand for fewer ranks, so that each has about this share of the operations at most.
        share_max: f64,
        /// Moves the keys that stand for several ranks to other places on the ring.
        shift: u64,
    },
    /// The keys of a sample: `real` chooses among the real keys, for which those of `strata` stand in order.
    Sampled {
        real: Box<KeyChoice>,
        strata: Vec<crate::kernel::weights::Stratum>,
        /// The real operations that a simulated one stands for.
        sample: u32,
    },
    /// As Zipf, by recency of writes.
    Latest {
        count: u64,
        exponent: f64,
    },
    /// Some keys get a share of the traffic.
    Hot {
        count: u64,
        /// How many of them are hot.
        hot: u64,
        /// Share of the operations on hot keys.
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

/// The operations of clients.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum OperationKind {
    Get,
    /// Gets, merges, changes, puts.
    Update,
    /// An update that removes an item.
    Remove,
    /// A put with the session's context.
    Put,
    /// A delete with the session's context.
    Delete,
    /// A put, and a read some time after its answer.
    WriteThenRead,
}

/// The type of values and the merge rule for siblings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Data {
    /// Opaque bytes.
    Blob(MergeRule),
    /// A set, the shopping cart.
    Set(MergeRule),
    /// A counter with increments.
    Counter(MergeRule),
}

impl Data {
    /// The rule by which clients merge siblings.
    pub const fn merge(self) -> MergeRule {
        match self {
            Data::Blob(rule) | Data::Set(rule) | Data::Counter(rule) => rule,
        }
    }
}

/// The context of a put.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ContextRule {
    /// That of the session's last answer for the key, read or write.
    LastSeen,
    /// That of its last read.
    LastRead,
    /// None: a blind put.
    None,
}

/// How a load balancer chooses a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pick {
    Random,
    /// Round robin.
    InTurn,
    /// Session i always uses the i-th node.
    Sticky,
}

/// What a load balancer does when none of its region's nodes can be reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Failover {
    /// It sends requests to the nearest region that has one.
    Nearest,
    /// It refuses them.
    Never,
}

/// How requests are routed (Dynamo §5, §6.4).
#[derive(Clone, PartialEq, Debug)]
pub enum Routing {
    /// By a load balancer that knows which nodes are up, but not the ring.
    LoadBalancer {
        /// Its nodes; `None`: those of the session's region.
        among: Option<Vec<NodeId>>,
        pick: Pick,
        failover: Failover,
    },
    /// The client polls the ring and contacts a replica.
    RingAware {
        /// Period of the polls.
        poll: Span,
    },
    /// The client polls the ring and coordinates its requests itself.
    ClientDriven {
        /// Period of the polls.
        poll: Span,
    },
}

/// Where a retry goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RetryTarget {
    /// Where a first attempt might go.
    Any,
    Same,
    /// To a node that the operation has not tried, while there is one.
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

/// The wait before a retry: `base` before the first, and twice as long before each further one, up to `cap`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Backoff {
    pub base: Span,
    pub cap: Span,
    pub jitter: Jitter,
}

/// A token bucket of a group. Each retry or hedge takes a token, and each first request adds a part of one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RetryBudgetConfig {
    /// What a first request adds, in units of which [`RetryBudgetConfig::UNITS_PER_TOKEN`] make a token.
    pub deposit: u64,
    /// The tokens at the start, and at most.
    pub burst: u32,
}

impl RetryBudgetConfig {
    /// Whole numbers keep ten deposits of a tenth from adding up to less than a token.
    pub const UNITS_PER_TOKEN: u64 = 1_000_000;
}

/// Which failures are retried, where and when.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RetryRule {
    pub on: Vec<Outcome>,
    pub to: RetryTarget,
    pub backoff: Option<Backoff>,
    pub budget: Option<RetryBudgetConfig>,
}

impl Default for RetryRule {
    /// Every failure that may pass, anywhere.
    fn default() -> RetryRule {
        let on = vec![Outcome::Timeout, Outcome::TooFewReplicas, Outcome::NoCoordinator];
        RetryRule { on, to: RetryTarget::Any, backoff: None, budget: None }
    }
}

/// The replica that a client which knows the ring contacts first.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum ReplicaOrder {
    #[default]
    Random,
    /// The first of the preference list.
    List,
    /// One of its rack, or of its region, or of the nearest other region.
    Nearest,
    /// Of two random ones that with fewer open requests of this driver, if there are three or more (the Java driver).
    TwoChoices,
}

/// How clients deal with regions and failures, as the drivers of real stores do.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Driver {
    /// Whether clients that know the ring contact only nodes of their own region.
    pub stays_local: bool,
    /// Which replica such a client prefers.
    pub order: ReplicaOrder,
    /// Whether [`ReplicaOrder::TwoChoices`] tries those replicas last that are busy and hardly answer.
    pub avoids_slow_replicas: bool,
    /// If clients learn of failures only by their effects: how often they try to reconnect to a node that they have
    /// given up. `None`: they know at once whom they can reach.
    pub reconnect: Option<Span>,
    /// How long it then keeps a node that is silent.
    pub unresponsive_limits: UnresponsiveLimits,
    pub retry: RetryRule,
    /// When a get is sent to a second node as well.
    pub hedge: Hedge,
    /// Whether a get goes to another node if its connection closes.
    pub resends_gets: bool,
    /// Whether a put does.
    pub resends_puts: bool,
}

/// When a driver gives up a node whose requests time out. By default it does so at the first.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct UnresponsiveLimits {
    pub max_silence: Span,
    /// It also does when more requests than this have timed out.
    pub max_timed_out: Option<u32>,
    /// While so many requests wait for a silent node, further ones go to other replicas.
    pub max_in_flight: Option<u32>,
}

impl Driver {
    /// Whether a request goes to another node if its connection closes.
    pub(crate) fn resends_on_close(&self, is_get: bool) -> bool {
        if is_get { self.resends_gets } else { self.resends_puts }
    }

    /// Whether clients hedge, back off or have a budget.
    pub fn paces_requests(&self) -> bool {
        self.hedge != Hedge::Never || self.retry.backoff.is_some() || self.retry.budget.is_some()
    }
}

/// The levels among which a policy chooses for each request. The arrays have those of reads, then those of writes.
#[derive(Clone, PartialEq, Debug)]
pub struct LevelPolicyConfig {
    pub policy: Plugin<dyn Levels>,
    pub candidates: [Vec<ConsistencyLevel>; 2],
    /// One for each of `among`.
    pub profiles: [Vec<QuorumSettingsId>; 2],
}

/// A group of identical sessions.
#[derive(Clone, PartialEq, Debug)]
pub struct GroupConfig {
    pub name: String,
    pub sessions: u32,
    /// Number of the first session; the others follow.
    pub first_session: SessionId,
    pub start: SimTime,
    /// No operation begins at or after this.
    pub stop: SimTime,
    /// Operations of one session; `None`: unlimited.
    pub operations: Option<u64>,
    pub arrival: Arrival,
    pub keys: KeyChoice,
    /// Number of the first key of `keys` that are counted; key i is `first_key + i`.
    pub first_key: KeyId,
    /// Whether the keys exist from the beginning.
    pub preload: bool,
    /// Operations and their weights.
    pub mix: Vec<(OperationKind, f64)>,
    /// Time between the answer to a write and its read, in nanoseconds.
    pub read_after: Dist,
    pub data: Data,
    /// Merges the siblings of a set in place of the rule of `data`.
    pub merge: Option<Plugin<dyn Merge>>,
    /// Bytes of a value.
    pub value_size: Dist,
    /// The context of a put.
    pub context: ContextRule,
    pub routing: Routing,
    /// With `levels`, that of the fewest responses.
    pub profile: QuorumSettingsId,
    pub levels: Option<LevelPolicyConfig>,
    /// The client's own timeout; `None`: never.
    pub timeout: Option<Span>,
    /// The number of retries after a failure.
    pub retries: u32,
    pub driver: Driver,
    /// Whether a perfect lock admits one operation of the group at a time.
    pub one_at_a_time: bool,
    /// Whether the rows of one client of a trace may overlap.
    pub trace_overlaps: bool,
    /// If set, each get of the mix is a multi-get of this many keys.
    pub fan_out: Option<u32>,
}

impl GroupConfig {
    /// Each kind of operation with the mean number of them that one arrival begins. A multi-get counts as its gets.
    pub fn operations_of_arrival(&self) -> impl Iterator<Item = (OperationKind, f64)> {
        let total: f64 = self.mix.iter().map(|(_, weight)| weight).sum();
        let keys = |kind| if kind == OperationKind::Get { self.fan_out.map_or(1.0, f64::from) } else { 1.0 };
        self.mix.iter().map(move |&(kind, weight)| (kind, keys(kind) * weight / total))
    }

    /// The mean number of operations that one arrival begins: 1 without multi-gets.
    pub fn operations_per_arrival(&self) -> f64 {
        self.fan_out.map_or(1.0, |_| self.operations_of_arrival().map(|(_, count)| count).sum())
    }
}
