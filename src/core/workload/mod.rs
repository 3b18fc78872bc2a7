//! The workload: arrivals, keys, operations and values, drawn from random streams.
pub(crate) mod arrivals;
pub mod config;
pub(crate) mod keys;
pub(crate) mod mix;
mod ranks;
mod sampled;
mod scrambled;
pub(crate) mod session;
pub(crate) mod values;
pub(crate) mod zipf;

pub use arrivals::rate_at;
pub use scrambled::RANK_COUNT as SCRAMBLED_RANKS;
pub use zipf::power_sum as zipf_sum;

/// The kind of an operation in counts, in the order of results. The get and the put of an update are counted as well.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[expect(missing_docs, reason = "a variant whose name says it has no comment")]
pub enum OpKind {
    Get,
    Put,
    /// A get, a merge, a change and a put.
    Update,
    Delete,
}
