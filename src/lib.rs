#![doc = include_str!("../docs/rust.md")]
// Deprecated items exist only for released versions; see `released::adapter`.
#![cfg_attr(test, deny(deprecated))]

pub use api::*;
pub use dynamo_sim_core::{ring, store, version};

mod api;
mod encoding;
pub mod history;
mod import;

// Internal layers (see `docs/architecture.md`), and the paths that released versions exported.
#[doc(hidden)]
pub mod campaign;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod cli;
#[doc(hidden)]
mod released;
#[doc(hidden)]
pub mod results;
#[doc(hidden)]
pub mod scenario;
#[doc(hidden)]
pub mod trace;
#[doc(hidden)]
pub mod view;
#[doc(hidden)]
pub use crate::released::root::*;
#[doc(hidden)]
pub use {
    dynamo_sim_core::{cluster, measure, network, protocol, staleness, workload},
    dynamo_sim_plot as plot,
};

#[cfg(doctest)]
#[doc = include_str!("../docs/architecture.md")]
mod architecture {}

#[cfg(doctest)]
#[doc = include_str!("../docs/import.md")]
mod import_manual {}
