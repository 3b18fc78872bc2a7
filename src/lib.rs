#![doc = include_str!("../docs/rust.md")]

pub use api::*;
pub use dynamo_sim_core::{ring, store, version};

mod api;
#[cfg(feature = "cli")]
pub mod cli;
pub mod history;

use dynamo_sim_campaign as campaign;
use dynamo_sim_core::{check, cluster, kernel, measure, protocol, workload};
use dynamo_sim_import as import;
use dynamo_sim_plot as plot;
use dynamo_sim_results as results;
use dynamo_sim_scenario as scenario;
use dynamo_sim_search as search;
use dynamo_sim_trace as trace;
use dynamo_sim_view as view;

#[cfg(doctest)]
#[doc = include_str!("../docs/architecture.md")]
mod architecture {}

#[cfg(doctest)]
#[doc = include_str!("../docs/import.md")]
mod import_manual {}
