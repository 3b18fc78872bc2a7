//! The time intervals over which a run is measured, and the gauges that are read at their boundaries.

pub(super) mod gauges;
pub(super) mod series;
pub(super) mod windows;
