//! The conditions of guarantees are written by hand, so they are tested from both sides: no run contradicts a guarantee,
//! and each threat does harm in some run.

mod conditions;
mod counterexamples;
mod equivalent_forms;
mod field_generator;
mod generator;
mod random_search;
mod witnesses;
