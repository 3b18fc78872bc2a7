//! The exhaustive search of `check`. It runs every small execution on a scenario's cluster: first those without a
//! fault, then those with one, and so on (`docs/methods/stories.md`).
//!
//! An execution, which the manual calls a *story*, is a script of a few operations on one key. It is an ordinary
//! scenario, and uses the same protocol code and checker as any other run.

mod cases;
mod clients;
mod contacts;
mod faults;
mod goals;
mod lateness;
mod outlook;
mod pace;
mod play;
mod quorums;
mod schedules;
mod scope;
mod script;
mod search;
mod state;
mod story;
mod successors;
#[cfg(test)]
mod tests;

pub(crate) use faults::FaultKindSet;
pub(crate) use goals::{Goal, is_sla};
pub(crate) use play::GoalOutcome;
pub(crate) use schedules::NextStart;
pub(crate) use scope::Scope;
pub(crate) use script::{KEY, PROBING_CLIENT};
pub(crate) use search::{Limits, Search, SearchOutcome};
pub(crate) use story::{Choice, Execution, Onset, OutageKind, Phase};
