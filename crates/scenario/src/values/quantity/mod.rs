//! Quantities with units: re-exports the parser from `dynamo-sim-data`, and detects the units of sweep axes.

mod axis;

pub use axis::{AxisUnit, find_label, same_label};
pub use dynamo_sim_data::quantity::*;
