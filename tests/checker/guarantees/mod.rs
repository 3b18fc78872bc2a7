//! Tests the preconditions of guarantees. They are written by hand, so they are tested in both directions: no run
//! violates a guarantee, and each violated precondition (`ViolatedPrecondition`) causes harm in some run.

mod conditions;
mod counterexamples;
mod equivalent_forms;
mod field_generator;
mod generator;
mod precondition_examples;
mod random_search;
