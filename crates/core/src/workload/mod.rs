//! Generates client workloads from random streams: arrivals, keys, operations and values. `cluster::clients` executes
//! them.
pub(crate) mod arrivals;
pub mod config;
pub(crate) mod keys;
pub(crate) mod mix;
mod sampled;
mod scrambled;
pub(crate) mod session;
pub(crate) mod values;
pub(crate) mod zipf;

pub use arrivals::rate_at;
pub use config::{
    Arrival, Backoff, ContextRule, Data, Failover, GroupConfig, Jitter, KeyDistribution, LoadBalancingStrategy,
    OperationKind, ReplicaOrder, RetryBudgetConfig, RetryPolicy, RetryTarget, Routing, Spacing, Trace, TraceRow,
    UnresponsiveLimits,
};
pub use scrambled::RANK_COUNT as SCRAMBLED_RANKS;
pub use zipf::power_sum as zipf_sum;

/// An operation kind as counted in metrics, in result order. An update's get and put are also counted individually.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[expect(missing_docs, reason = "a variant whose name says it has no comment")]
pub enum OpKind {
    Get,
    Put,
    /// A read-modify-write: get, merge, change, put.
    Update,
    Delete,
}
