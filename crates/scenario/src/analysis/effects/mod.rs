//! Describes what a scenario's clients and faults do, independently of how the file expresses it.
//!
//! Analyses use this module instead of reading `mix`, a trace, or the `at`, `after`, `for` and `repeat` of steps.
//! Anything that cannot be known before a run is treated conservatively: a trace that has not been loaded has every
//! kind of operation, and a fault with an unknown end outlasts the load.

mod clients;
mod fingerprint;
pub(crate) mod key_sharing;
mod timeline;
mod timing;

pub use clients::quorum_overrides;
pub use fingerprint::Fingerprint;
pub use timeline::Timeline;
pub use timing::{Timing, detection_time};
