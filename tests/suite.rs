//! All tests from outside but those of planted bugs, as one program: it is built once and keeps all processors busy.
//!
//! `cargo test judge::` runs the tests of one file.

mod advice;
mod bad_input;
mod chance;
mod check;
mod choose;
mod claims;
mod command_line;
mod common;
mod completions;
mod determinism;
mod diagrams;
mod edges;
mod error_rates;
mod examples;
mod exports;
mod front_door;
mod fuzz;
mod histories;
mod history_of_runs;
mod input;
mod intervals;
mod invariants;
mod judge;
mod judge_keeps;
mod judge_watched;
mod layers;
mod ledger;
mod mechanisms;
mod nines;
mod old_paths;
mod old_scenarios;
mod order_statistics;
mod page;
mod pbs;
mod placement_vectors;
mod plot;
mod predict;
mod readme;
mod scenario_format;
mod shrink;
mod stored;
mod sweep;
mod trace;
mod words;
