//! Validates simulation results against closed forms, published numbers and real stores.

mod claims;
mod error_rates;
mod freshness_curves;
mod intervals;
mod ledger;
mod metrics;
mod order_statistics;
mod pbs;
mod percentile_intervals;
mod placement_vectors;
mod stores;
mod workloads;
