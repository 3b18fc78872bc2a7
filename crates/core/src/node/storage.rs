//! A node's storage engine: its queue and workers, how a replica reads and stores versions, and which writes a crash
//! can lose.

pub(crate) mod admission;
mod bandwidth;
pub(super) mod buffer;
pub(super) mod cache;
mod lanes;
mod progress;
pub(super) mod queue;
pub(super) mod replica;
mod shedding;
mod slowdown;
pub(super) mod tombstones;
pub(super) mod workers;
