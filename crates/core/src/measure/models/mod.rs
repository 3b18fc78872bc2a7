//! Analytical models that need no cluster simulation: WARS for staleness, and minimal cut sets for rare failures.

pub(crate) mod cut_sets;
pub(crate) mod scene;
pub mod wars;
