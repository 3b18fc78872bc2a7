//! Suggested fixes for invalid scenarios, and warnings about values that are probably unintended.

pub(super) mod ambiguous_overrides;
pub(crate) mod fixes;
pub(super) mod late_deadlines;
pub(super) mod sweep_warnings;
