//! The basic value types of scenario files: containers, names, numbers and quantities with units.

pub mod containers;
pub mod names;
pub mod numbers;
pub mod quantity;
pub mod scalars;
