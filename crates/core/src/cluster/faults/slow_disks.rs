//! Reschedules storage timers when a fault changes a disk's speed.
//!
//! The event queue cannot cancel events, so each access gets a second timer, and the first is ignored when it fires.

use std::collections::BTreeMap;

use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::node::outputs::BackgroundTimer;

use crate::cluster::environment::Environment;
use crate::cluster::event::Event;

/// How many timers to ignore, by time, node, incarnation and slot.
#[derive(Default)]
pub(crate) struct CancelledTimers(BTreeMap<(SimTime, NodeId, u32, u32), u32>);

impl CancelledTimers {
    /// Returns whether a timer firing now was cancelled, and consumes the cancellation.
    #[inline(always)]
    pub(crate) fn take(&mut self, now: SimTime, node: NodeId, incarnation: u32, timer: BackgroundTimer) -> bool {
        !self.0.is_empty()
            && matches!(timer, BackgroundTimer::Storage(slot) if self.remove((now, node, incarnation, slot)))
    }

    #[inline(never)]
    fn remove(&mut self, timer: (SimTime, NodeId, u32, u32)) -> bool {
        let Some(count) = self.0.remove(&timer) else { return false };
        if count > 1 {
            self.0.insert(timer, count - 1);
        }
        true
    }
}

/// Sets the factor by which faults slow a node's disk down. Returns the number of in-progress accesses affected.
pub(crate) fn set_slowdown(env: &mut Environment<'_>, node: NodeId, factor: f64) -> u64 {
    let rescheduled = env.nodes[node.index()].set_storage_fault(env.now, factor);
    let incarnation = env.processes.incarnation(node);
    for access in &rescheduled {
        *env.cancelled_timers.0.entry((access.from, node, incarnation, access.slot)).or_default() += 1;
        let timer = BackgroundTimer::Storage(access.slot);
        env.event_queue.schedule(access.to, Event::BackgroundTimer { node, incarnation, timer });
    }
    rescheduled.len() as u64
}
