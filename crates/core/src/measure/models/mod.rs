//! Analytical models that need no cluster simulation: WARS for staleness, and minimal cut sets for rare failures.

pub mod cut_sets;
pub mod scene;
pub mod wars;
