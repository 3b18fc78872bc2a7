//! The runtime state of a client group: its arrival process and the locks that serialise its operations.

use std::collections::VecDeque;

use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::{SimTime, Span};
use crate::protocol::plugin::PolicyInstance;
use crate::protocol::policy::Merge;
use crate::workload::arrivals::{Arrivals, ScheduledArrival};
use crate::workload::config::{Arrival, ContextRule, GroupConfig, KeyDistribution, OperationKind};
use crate::workload::session::GroupState;

use super::consistency_levels::LevelChooser;
use super::pacing::Pacing;

/// An operation that is due but has not begun, because it may have to wait for a lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct DueOperation {
    pub session: SessionId,
    pub due_at: SimTime,
    pub trace_row: Option<u32>,
    /// A bit mask of the measurement windows that were open when the operation was due.
    pub windows: u64,
}

pub(super) struct GroupRuntime {
    pub arrivals: Arrivals,
    pub state: GroupState,
    /// Whether sessions keep contexts between operations, because some writes have no read of their own.
    pub keeps_contexts: bool,
    /// Whether the group's clients hedge reads, back off before retries or have a retry budget.
    pub is_paced: bool,
    pub pacing: Pacing,
    pub merge: Option<Box<PolicyInstance<dyn Merge>>>,
    pub level_chooser: Option<Box<LevelChooser>>,
    /// The time of the latest arrival. `None` for closed-loop groups, which offer load until their last operation ends.
    pub last_arrived_at: Option<SimTime>,
    pub last_ended_at: SimTime,
    /// The number of operations that waited for a lock, and their total wait.
    pub lock_waits: (u64, Span),
    first_session: SessionId,
    /// Either one lock for the whole group, or one per session.
    locks: Vec<OperationLock>,
    next: Option<ScheduledArrival>,
}

impl GroupRuntime {
    pub(super) fn new(config: &GroupConfig, id: GroupId, seed: u64) -> GroupRuntime {
        let writes_without_read = |kind: &OperationKind| {
            matches!(kind, OperationKind::Put | OperationKind::Delete | OperationKind::WriteThenRead)
        };
        // A client named in a trace writes with the context of its last response.
        let trace_names_clients = matches!(&config.arrival, Arrival::Trace(trace) if trace.names_clients());
        let locks = match (config.one_at_a_time, trace_names_clients && !config.trace_overlaps) {
            (true, _) => vec![OperationLock::Free],
            (false, true) => (0..config.sessions).map(|_| OperationLock::Free).collect(),
            (false, false) => vec![OperationLock::Disabled],
        };
        GroupRuntime {
            arrivals: Arrivals::new(config, id, seed),
            state: GroupState::new(config),
            keeps_contexts: (trace_names_clients || config.mix.iter().any(|(kind, _)| writes_without_read(kind)))
                && config.keys != KeyDistribution::New
                && config.context != ContextRule::None,
            is_paced: config.driver.paces_requests(),
            pacing: Pacing::new(config),
            merge: config
                .merge
                .as_ref()
                .map(|merge| Box::new(merge.instantiate(Stream::new(seed, Purpose::Merge, id.0.into())))),
            level_chooser: config.levels.as_ref().map(|levels| Box::new(LevelChooser::new(levels, id, seed))),
            last_arrived_at: None,
            last_ended_at: config.start,
            lock_waits: (0, Span::ZERO),
            first_session: config.first_session,
            next: None,
            locks,
        }
    }

    /// Advances to the next arrival of an open-loop group or a trace, and returns its time.
    pub(super) fn next_arrival(&mut self) -> Option<SimTime> {
        self.next = self.arrivals.next();
        self.next.as_ref().map(|arrival| arrival.at)
    }

    /// Returns the lock that a session's operations must acquire.
    pub(super) fn lock(&mut self, session: SessionId) -> &mut OperationLock {
        let index = if self.locks.len() > 1 { session.0 - self.first_session.0 } else { 0 };
        &mut self.locks[index as usize]
    }

    pub(super) fn record_lock_wait(&mut self, wait: Span) {
        self.lock_waits = (self.lock_waits.0 + u64::from(wait > Span::ZERO), self.lock_waits.1 + wait);
    }

    /// Takes the arrival that [`GroupRuntime::next_arrival`] scheduled for `now`. Returns `None` if a load change has
    /// moved or cancelled it.
    pub(super) fn take_arrival(&mut self, now: SimTime, windows: u64) -> Option<DueOperation> {
        let ScheduledArrival { at, session_index, trace_row, .. } = self.next.take_if(|next| next.at == now)?;
        self.last_arrived_at = Some(at);
        Some(DueOperation { session: SessionId(self.first_session.0 + session_index), due_at: at, trace_row, windows })
    }

    pub(super) fn cancel_arrival(&mut self) {
        self.next = None;
    }

    /// Sets the arrival rate of an open-loop group to `factor` times its configured rate. Returns the new time of the
    /// next arrival.
    pub(super) fn set_rate_factor(&mut self, config: &GroupConfig, now: SimTime, factor: f64) -> Option<SimTime> {
        let Arrival::Open { rate, phases, .. } = &config.arrival else { return None };
        self.arrivals.change_rate(rate * factor, phases, now, self.next.take());
        self.next_arrival()
    }

    /// Returns the operations waiting for a lock.
    pub(super) fn waiting(&self) -> impl Iterator<Item = DueOperation> {
        let queues = self
            .locks
            .iter()
            .filter_map(|lock| if let OperationLock::Held(waiting) = lock { Some(waiting) } else { None });
        queues.flatten().copied()
    }

    pub(super) fn waiting_mut(&mut self) -> impl Iterator<Item = &mut DueOperation> {
        self.locks
            .iter_mut()
            .filter_map(|lock| if let OperationLock::Held(waiting) = lock { Some(waiting) } else { None })
            .flatten()
    }
}

/// A FIFO lock that serialises the operations of a group or session.
#[derive(Debug)]
pub(super) enum OperationLock {
    /// Operations may overlap.
    Disabled,
    Free,
    /// An operation holds the lock, and the queued operations are waiting for it.
    Held(VecDeque<DueOperation>),
}

impl OperationLock {
    /// Tries to acquire the lock, and returns whether the operation may begin now. Otherwise the operation is queued.
    pub(super) fn acquire_or_enqueue(&mut self, due: DueOperation) -> bool {
        match self {
            OperationLock::Disabled => {}
            OperationLock::Free => *self = OperationLock::Held(VecDeque::new()),
            OperationLock::Held(waiting) => {
                waiting.push_back(due);
                return false;
            }
        }
        true
    }

    /// Passes the lock to the operation that has waited longest, and returns that operation. Frees the lock if none
    /// waits.
    pub(super) fn release(&mut self) -> Option<DueOperation> {
        let OperationLock::Held(waiting) = self else { return None };
        let next = waiting.pop_front();
        if next.is_none() {
            *self = OperationLock::Free;
        }
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lock_is_granted_in_fifo_order() {
        let due =
            |session| DueOperation { session: SessionId(session), due_at: SimTime::ZERO, trace_row: None, windows: 0 };
        let mut lock = OperationLock::Free;
        assert!(
            lock.acquire_or_enqueue(due(1)) && !lock.acquire_or_enqueue(due(2)) && !lock.acquire_or_enqueue(due(3))
        );
        assert_eq!(lock.release(), Some(due(2)));
        assert!(!lock.acquire_or_enqueue(due(1)), "the second operation should hold the lock");
        assert_eq!((lock.release(), lock.release(), lock.release()), (Some(due(3)), Some(due(1)), None));
        assert!(lock.acquire_or_enqueue(due(4)), "the lock should be free again");
        assert!(OperationLock::Disabled.acquire_or_enqueue(due(1)));
    }
}
