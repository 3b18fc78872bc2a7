//! Membership and failure detection (Dynamo §4.8). The paper's rules are in `gossip` and `detector`.
//!
//! | file | subject |
//! |---|---|
//! | `gossip` | how membership changes spread (§4.8.1, §4.8.2) |
//! | `detector` | which peers a node suspects (§4.8.3) |
//! | `heartbeat` | the detector's probes, heartbeats and timers |
//! | `phi` | phi accrual, as in Cassandra |
//! | `counters` | heartbeats that travel with gossip, as in Cassandra |
//! | `ping` | pings, as in ScyllaDB and Garage |
//! | `rumours` | gossiped suspicion, as in SWIM |
//! | `steady_state` | the heartbeat history with which a run begins |
//! | `detector_policy` | failure detection by a pluggable policy |
//! | `quiescence` | pings that the simulator skips, for speed |

pub(super) mod counters;
pub(crate) mod detector;
pub(super) mod detector_policy;
pub(crate) mod gossip;
pub(crate) mod heartbeat;
mod phi;
pub(super) mod ping;
pub(crate) mod quiescence;
pub(super) mod rumours;
pub(crate) mod steady_state;
