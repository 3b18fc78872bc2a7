//! The exhaustive search of `check`: tries every small story on a scenario's cluster, first those without a fault, then
//! those with one, and so on (`docs/methods/stories.md`).
//!
//! A story is a script of a few operations on one key. It is an ordinary scenario, with the protocol and the judge of
//! any run.

mod cast;
mod faults;
mod goals;
mod moves;
mod plots;
mod probe;
mod script;
mod search;
mod stage;
mod state;
mod story;
#[cfg(test)]
mod tests;

pub(crate) use goals::Goal;
pub(crate) use plots::Next;
pub(crate) use script::KEY;
pub(crate) use search::{Answer, Limits, Search, Searched};
pub(crate) use stage::Stage;
pub(crate) use story::{Act, Outage, Story, Twist};
