//! Finds the critical path of each operation.
//!
//! A response is triggered by one event, such as the W-th ack. Each event has one cause, forming a chain back to the
//! operation's intended start. Every nanosecond of the chain is attributed to one [`Component`].
//!
//! This observer lives in `cluster` because it needs both the protocol and the network.

mod causes;
mod component;
mod paths;
mod pauses;

pub use component::{Component, ComponentExt, Segment, time_by_component};
pub use paths::CriticalPaths;
