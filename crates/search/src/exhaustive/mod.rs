//! The exhaustive search of `check`. It runs every small execution on a scenario's cluster: first those without a
//! fault, then those with one, and so on (`docs/methods/stories.md`).
//!
//! An execution is a script of a few operations on one key. It is an ordinary scenario, and uses the same protocol code
//! and checker as any other run.

mod cases;
mod clients;
mod contacts;
mod execution;
mod faults;
mod goal_tracker;
mod goal_violations;
mod goals;
mod job;
mod links;
mod nondeterminism;
mod quorums;
mod schedules;
mod scope;
mod script;
mod scripted_faults;
mod search;
mod state;
mod successors;
#[cfg(test)]
mod tests;
mod timing;
mod traffic;
mod updates;

pub use execution::{Choice, Execution, Onset, OutageKind, Phase};
pub use faults::FaultKindSet;
pub use goals::{Goal, is_sla};
pub use job::GoalOutcome;
pub use schedules::NextStart;
pub use scope::{GoalSelection, Scope};
pub use script::{KEY, PROBING_CLIENT};
pub use search::{Limits, Search, SearchOutcome};
