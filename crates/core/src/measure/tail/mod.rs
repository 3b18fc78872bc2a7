//! The latency breakdown: where the slowest operations spent their time.
//!
//! [`TailRecorder`] adds the critical paths of a run to [`TailSums`]. A `TailBand` is computed from those sums after
//! any number of runs have been merged.

mod band;
mod recorder;
mod sums;

pub use recorder::TailRecorder;
pub use sums::{BucketSums, OperationSums, TailSums};
