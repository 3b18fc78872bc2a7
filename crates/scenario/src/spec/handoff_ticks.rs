//! The field `cluster.membership.handoff_ticks`, which paces partition transfers.

use dynamo_sim_core::kernel::Span;

use super::super::decode::object;

object! {
    /// The rate at which partition transfers start during a membership change.
    pub struct HandoffTicks {
        /// The time between two ticks.
        every: Span = "10s",
        /// The number of partition transfers that start at each tick.
        partitions: u32 = 8,
    }
}
