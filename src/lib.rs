#![doc = include_str!("../docs/rust.md")]

pub use api::*;
pub use dynamo_sim_core::{ring, store, version};

mod api;
#[cfg(feature = "cli")]
pub mod cli;
pub mod history;

#[cfg(doctest)]
#[doc = include_str!("../docs/architecture.md")]
mod architecture {}

#[cfg(doctest)]
#[doc = include_str!("../docs/import.md")]
mod import_manual {}
