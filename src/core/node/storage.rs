//! A node's storage: its queue and workers, what a replica does with versions, and what a crash can undo of it.

pub(crate) mod admission;
pub(super) mod buffer;
pub(super) mod cache;
mod lanes;
mod progress;
pub(super) mod queue;
pub(super) mod replica;
mod shedding;
pub(super) mod tombstones;
pub(super) mod workers;
