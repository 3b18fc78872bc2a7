#![doc = include_str!("../docs/rust.md")]

pub use api::*;
pub use dynamo_sim_core::{ring, store, version};

mod api;
mod encoding;
pub mod history;
mod import;

// Internal layers (see `docs/architecture.md`).
#[doc(hidden)]
pub mod campaign;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod cli;
#[doc(hidden)]
pub mod results;
#[doc(hidden)]
pub mod scenario;
#[doc(hidden)]
pub mod trace;
#[doc(hidden)]
pub mod view;
#[doc(hidden)]
pub use {
    dynamo_sim_core::{check, cluster, kernel, measure, network, node, protocol, staleness, workload},
    dynamo_sim_plot as plot,
};

#[cfg(doctest)]
#[doc = include_str!("../docs/architecture.md")]
mod architecture {}

#[cfg(doctest)]
#[doc = include_str!("../docs/import.md")]
mod import_manual {}
