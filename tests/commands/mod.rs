//! End-to-end tests of each command.

pub mod check;
mod choose;
pub mod compare;
mod completions;
mod drill;
mod example;
mod fit;
mod history;
mod import;
mod list;
mod nines;
mod plot;
mod predict;
mod replay;
mod run;
mod shrink;
mod sweep;
mod trace;
