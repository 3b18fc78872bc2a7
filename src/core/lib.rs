//! The simulated cluster: protocol, network, event loop, and what measures and judges a run.
//!
//! A crate of its own so that it is built once, with every optimisation, while the code above it changes. The layers and
//! the rules that they follow are described in the crate `dynamo-sim`, which exports all of this.

pub mod check;
pub mod cluster;
pub mod kernel;
pub mod measure;
pub mod network;
pub mod node;
pub mod protocol;
#[doc(hidden)]
mod released;
pub mod ring;
pub mod staleness;
pub mod store;
pub mod version;
pub mod workload;

#[doc(hidden)]
pub use released::root::*;
