//! Lists the client operations that are still unfinished at the end of a run.

use crate::cluster::environment::Environment;
use crate::cluster::outcome::UnfinishedOperation;
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::time::SimTime;
use crate::workload::OpKind;
use crate::workload::config::OperationKind;

use super::group::{DueOperation, GroupRuntime};
use super::operation::PendingOperation;
use super::{Clients, multi_get};

impl Clients {
    /// Returns whether no operation is in progress. Lock queues need no check: an operation waits for a lock only while
    /// another is in progress.
    pub(crate) fn is_idle(&self) -> bool {
        self.operations.is_empty()
    }

    /// Returns the due times of all running and queued operations.
    pub(crate) fn due_times(&self) -> impl Iterator<Item = SimTime> {
        self.outstanding_operations().map(|(due_at, _)| due_at)
    }

    /// Returns the due time and window mask of each running or queued operation.
    pub(super) fn outstanding_operations(&self) -> impl Iterator<Item = (SimTime, u64)> {
        let waiting = self.groups.iter().flat_map(GroupRuntime::waiting).map(|due| (due.due_at, due.windows));
        self.operations.iter().map(|(_, op)| (op.intended_at, op.windows)).chain(waiting)
    }

    /// Lists the running and queued operations with their due times, including gets and puts that never started.
    /// Notifies observers of unfinished multi-gets.
    pub(crate) fn collect_unfinished(&mut self, env: &mut Environment<'_>) -> Vec<(UnfinishedOperation, SimTime)> {
        let mut unfinished = Vec::new();
        for (_, op) in &self.operations {
            unfinished.extend(unfinished_parts(op, true).skip(usize::from(op.is_between_parts)));
        }
        for (_, pending) in &self.multi_gets {
            multi_get::notify_multi_get_end(env, pending.operation, None);
        }
        for due in self.groups.iter().flat_map(GroupRuntime::waiting).collect::<Vec<DueOperation>>() {
            let kind = self.plan_operation(env, due).kind;
            let group = env.transport.session_group(due.session);
            let op = PendingOperation::new(OpId::of_session(due.session, 0), group, kind, KeyId(0), due.due_at);
            let op = PendingOperation { windows: due.windows, ..op };
            let fan_out = if kind == OperationKind::Get { env.config.groups[group.index()].fan_out } else { None };
            if fan_out.is_some() {
                multi_get::notify_multi_get_end(env, due, None);
            }
            unfinished.extend((0..fan_out.unwrap_or(1)).flat_map(|_| unfinished_parts(&op, false)));
        }
        unfinished
    }
}

/// Lists an operation's unfinished parts: its current get or put, the enclosing update if any, and the get or put that
/// would have followed.
fn unfinished_parts(op: &PendingOperation, has_started: bool) -> impl Iterator<Item = (UnfinishedOperation, SimTime)> {
    let (kind, is_part) = op.metric_kind();
    let group = op.group;
    let session = op.session();
    let windows = op.windows;
    let current = UnfinishedOperation { kind, is_part, has_started, group, session, windows };
    let update = is_part.then_some(UnfinishedOperation { kind: OpKind::Update, is_part: false, ..current });
    let next = op.next_kind().map(|kind| UnfinishedOperation { kind, has_started: false, ..current });
    [Some(current), update, next].into_iter().flatten().map(|part| (part, op.intended_at))
}
