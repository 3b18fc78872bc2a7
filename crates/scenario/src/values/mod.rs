//! The basic value types of scenario files: containers, names, numbers and quantities with units.

pub(crate) mod containers;
pub(crate) mod names;
pub mod numbers;
pub(crate) mod quantity;
pub mod scalars;

pub use names::{Select, Selector, parse_name};
pub use numbers::Seeds;
pub use quantity::{AxisUnit, find_label, same_label};
pub use scalars::{Size, Throughput, duration_text, parse_duration, parse_rate};
