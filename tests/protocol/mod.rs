//! The mechanisms of the simulated store. `paper` is the place to begin.

mod chance;
mod contracts;
mod cost;
mod determinism;
mod invariants;
mod load;
mod mechanisms;
mod overload;
mod paper;
mod policies;
mod rare_branches;
pub mod relations;
mod steps;
mod unfinished;
