//! The effects of a scenario's clients and faults, independent of how its file spells them.
//!
//! Analyses use this module instead of reading `mix`, a trace, or the `at`, `after`, `for` and `repeat` of steps.
//! Whatever cannot be known before a run is treated conservatively: a trace that was not read has every kind of
//! operation, and a fault with an unknown end outlasts the load.

mod clients;
mod fingerprint;
pub(super) mod key_sharing;
mod timeline;
mod timing;

pub(crate) use clients::own_quorums;
pub(crate) use fingerprint::Fingerprint;
pub(crate) use timeline::Timeline;
pub(crate) use timing::{Timing, detection_time};
