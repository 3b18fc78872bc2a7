//! Identifies the operation that a timer resumes. Only observers use this information, not the protocol.

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::node::Node;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::node::storage::queue::AccessTimes;
use crate::protocol::operation::RequestId;

/// A wait inside a node that ends when a timer fires.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CompletedWait {
    pub op: OpId,
    pub attempt: u16,
    pub kind: WaitKind,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum WaitKind {
    Disk(AccessTimes),
    Admission {
        queued_at: SimTime,
    },
    /// A timeout or a hedge delay.
    Timer {
        silent_peer: Option<NodeId>,
    },
}

impl BackgroundTimer {
    /// Returns the request that this timer belongs to, if any.
    pub(crate) fn request(self) -> Option<RequestId> {
        match self {
            BackgroundTimer::Hedge(id) | BackgroundTimer::Deadline(id) | BackgroundTimer::Late(id) => Some(id),
            _ => None,
        }
    }
}

impl Node {
    /// Returns the wait that `input` will end. Call this before the node handles the input.
    #[inline]
    pub(crate) fn wait_completed_by(&mut self, input: &Input) -> Option<CompletedWait> {
        match *input {
            Input::Wake(BackgroundTimer::Storage(slot)) => {
                let (job, _) = self.memory.storage.in_service(slot);
                let kind = WaitKind::Disk(self.memory.storage.access_times(slot));
                Some(CompletedWait { op: job.op, attempt: job.attempt, kind })
            }
            Input::Wake(BackgroundTimer::NextRequest) => {
                let (queued_at, header) = self.memory.admission.oldest_waiting()?;
                Some(CompletedWait { op: header.op, attempt: header.attempt, kind: WaitKind::Admission { queued_at } })
            }
            Input::Wake(timer) => self.timer_wait(timer.request()?),
            Input::Timer(timer) => self.timer_wait(timer.request()),
            _ => None,
        }
    }

    fn timer_wait(&mut self, id: RequestId) -> Option<CompletedWait> {
        let (header, silent_peer) = self.machines.requests.header_and_silent_peer(id)?;
        Some(CompletedWait { op: header.op, attempt: header.attempt, kind: WaitKind::Timer { silent_peer } })
    }
}
