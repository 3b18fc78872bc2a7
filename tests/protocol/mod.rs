//! Tests of the simulated store's protocol mechanisms. Start with `paper`.

mod contracts;
mod determinism;
mod in_flight_operations;
mod invariants;
mod load;
mod mechanisms;
pub mod metamorphic;
mod overload;
mod paper;
mod policies;
mod rare_branches;
mod resource_use;
mod script_steps;
mod seed_independence;
