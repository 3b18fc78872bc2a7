//! Tests that the CI workflow passes healthy projects and fails broken ones.

mod harmful_edits;
mod injected_failures;
pub mod project;
mod scenario_selection;
