//! The simulated cluster: protocol, network, event loop, metrics and checkers.
//!
//! This is a separate crate so that it is compiled once, fully optimised, while the code above it changes. The
//! `dynamo-sim` crate re-exports all of it, and describes the layers and their rules.

pub mod check;
pub mod cluster;
pub mod kernel;
pub mod measure;
pub mod network;
pub mod node;
pub mod protocol;
pub mod ring;
pub mod staleness;
pub mod store;
pub mod version;
pub mod workload;
