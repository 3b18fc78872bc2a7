//! Finds the critical path of each operation.
//!
//! One event releases a response, such as the W-th ack. That event has one cause, and so on back to the operation's
//! intended start. Each nanosecond of this chain belongs to one [`Component`].
//!
//! This is an observer, but it needs to know both the protocol and the network, as only `cluster` does.

mod causes;
mod component;
mod paths;
mod pauses;

pub use component::{Component, Segment, time_by_component};
pub use paths::CriticalPaths;
