//! The simulated cluster: protocol, network, event loop, metrics and checkers.
//!
//! This crate knows nothing of scenario files, result files or text formats, and uses no operating system facilities.
//! `docs/architecture.md` describes its layers, which are one crate because they inline into each other.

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
