//! In CI, a healthy project is green and a broken one is red.

mod harmful_edits;
mod injected_failures;
pub mod project;
mod scenario_selection;
