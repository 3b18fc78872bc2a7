//! Tests scenario files: their format, overrides, limits and error messages.

mod axis_values;
mod dependent_fields;
mod equivalent_forms;
mod error_hints;
mod error_messages;
mod error_suggestions;
mod extends;
pub mod fuzz;
mod ineffective_fields;
mod limits;
mod memory_estimate;
mod overrides;
mod replica_sets;
mod schema;
mod short_forms;
mod short_paths;
mod step_advice;
mod switches;
mod undetected_outages;
mod version_2;
