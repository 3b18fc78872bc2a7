//! Detects the units of sweep axes.

mod axis;

pub use axis::{AxisUnit, find_label, same_label};
