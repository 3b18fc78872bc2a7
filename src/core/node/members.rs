//! Who is in the ring and who answers: gossip of membership changes, failure detection.

pub(crate) mod calm;
pub(super) mod counters;
pub(crate) mod detector;
pub mod gossip;
pub(crate) mod heartbeat;
mod phi;
pub(super) mod ping;
pub(super) mod rumours;
pub(super) mod verdicts;
