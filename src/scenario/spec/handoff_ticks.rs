//! `cluster.membership.handoff_ticks`.

use super::super::decode::object;
use crate::kernel::time::Span;

object! {
    /// The pace at which the partitions of a membership change begin to move.
    pub struct HandoffTicks {
        /// The time between two ticks.
        every: Span = "10s",
        /// The partitions that begin at each.
        partitions: u32 = 8,
    }
}
