//! Orders the invocations and returns of one key, and feeds them to the key's model.
//!
//! A return is checked once every operation that was invoked before it has ended, so that the model knows the responses
//! of all concurrent operations.
//!
//! A put joins the history only when it is acknowledged or a read returns it, and counts as having returned then. Any
//! other put can be left out: had it taken effect, it would either have been overwritten unseen, or be a sibling that
//! every later read returns. Timed-out puts therefore cost nothing.

use std::collections::{BTreeMap, VecDeque};

use smallvec::SmallVec;

use super::operation::{Call, Operation, Tick, Values, values_of};
use super::register::RegisterStates;
use super::siblings::SiblingStates;
use super::states::Budget;
use super::{RecordedWrites, Response};
use crate::check::linear::KeyVerdict;
use crate::kernel::ids::OpId;
use crate::protocol::operation::logical_write;
use crate::version::{Scheme, Version, WeakVersion, WriteId};

/// The number of later operations for which the check waits for one in flight. If that one then succeeds after all,
/// the key is undecided.
const MAX_WAIT_FOR_RESPONSE: usize = 100_000;

/// The number of later operations for which the check waits for a failed delete to be coordinated. A
/// tombstone that is created even later cannot explain the reads that were checked before it existed.
const MAX_WAIT_FOR_TOMBSTONE: usize = 1_000;

/// The number of unobserved puts below which none is forgotten.
const MIN_SWEEP_LEN: usize = 16;

/// A client's request.
struct Request {
    op: OpId,
    invoked: Tick,
    is_delete: bool,
    /// For how many later requests this one may delay the check.
    max_wait: usize,
}

/// A put that has been neither acknowledged nor read.
struct UnobservedPut {
    op: OpId,
    invoked: Tick,
    replaces: Values,
    /// One version for each time that a node coordinated the put.
    versions: SmallVec<WeakVersion, 1>,
}

enum Model {
    Register(RegisterStates),
    Siblings(SiblingStates),
}

/// The part of a key's history that has not been checked yet.
pub(super) struct KeyHistory {
    clock: Tick,
    /// The requests since the oldest one that delays the check, in order of invocation.
    requests: VecDeque<Request>,
    unobserved: BTreeMap<WriteId, UnobservedPut>,
    /// The length of `unobserved` at which puts that can no longer be read are forgotten.
    sweep_len: usize,
    /// The operations that the model has not seen yet, in order of invocation.
    queued: VecDeque<Operation>,
    /// The operations that were invoked before the last checked return, and return after it.
    active: Vec<Operation>,
    /// The returns that have not been checked yet, in order.
    returns: VecDeque<Tick>,
    model: Model,
    /// The verdict, once it cannot be `Legal`.
    failure: Option<KeyVerdict>,
}

impl KeyHistory {
    pub(super) fn new(scheme: Scheme, initial: Option<WriteId>) -> KeyHistory {
        let model = match scheme {
            Scheme::LastWriteWins => Model::Register(RegisterStates::new(initial)),
            Scheme::VectorClock { .. } | Scheme::Dotted => Model::Siblings(SiblingStates::new(initial)),
        };
        KeyHistory {
            clock: 0,
            requests: VecDeque::new(),
            unobserved: BTreeMap::new(),
            sweep_len: MIN_SWEEP_LEN,
            queued: VecDeque::new(),
            active: Vec::new(),
            returns: VecDeque::new(),
            model,
            failure: None,
        }
    }

    pub(super) fn verdict(&self) -> KeyVerdict {
        self.failure.clone().unwrap_or(KeyVerdict::Legal)
    }

    /// Returns the number of requests and operations in memory.
    #[cfg(test)]
    pub(super) fn retained(&self) -> usize {
        self.requests.len() + self.unobserved.len() + self.queued.len() + self.active.len()
    }

    fn tick(&mut self) -> Tick {
        self.clock += 1;
        self.clock
    }

    pub(super) fn on_started(&mut self, op: OpId, is_delete: bool) {
        if self.failure.is_none() {
            let invoked = self.tick();
            self.requests.push_back(Request { op, invoked, is_delete, max_wait: MAX_WAIT_FOR_RESPONSE });
        }
    }

    pub(super) fn on_version_created(
        &mut self,
        op: OpId,
        version: &Version,
        context: &[Version],
        recorded: &mut RecordedWrites,
    ) {
        let id = logical_write(version.write());
        if self.failure.is_some() || recorded.contains(id) {
            return;
        }
        // A forgotten request is older than every unchecked operation, so its exact time does not matter.
        let invoked = self.requests.iter().rfind(|request| request.op == op).map_or(0, |request| request.invoked);
        let replaces = values_of(context);
        if version.is_tombstone() {
            recorded.insert(id);
            self.enqueue(Operation { op, invoked, returned: None, call: Call::Delete { id, replaces } });
            return;
        }

        let put = UnobservedPut { op, invoked, replaces, versions: SmallVec::new() };
        self.unobserved.entry(id).or_insert(put).versions.push(version.weak());
        if self.unobserved.len() >= self.sweep_len {
            self.unobserved.retain(|_, put| !put.versions.iter().all(WeakVersion::is_gone));
            self.sweep_len = MIN_SWEEP_LEN.max(2 * self.unobserved.len());
        }
    }

    pub(super) fn on_finished(&mut self, op: OpId, response: Response<'_>, recorded: &mut RecordedWrites) {
        if self.failure.is_some() {
            return;
        }
        let Some(request) = self.requests.iter_mut().rfind(|request| request.op == op) else {
            if !matches!(response, Response::Failed) {
                self.fail(KeyVerdict::Undecided);
            }
            return;
        };
        let invoked = request.invoked;
        let may_delete_later = request.is_delete && matches!(response, Response::Failed);
        request.max_wait = if may_delete_later { MAX_WAIT_FOR_TOMBSTONE } else { 0 };

        match response {
            Response::Read(versions) => {
                let values = values_of(versions);
                for &id in &values {
                    self.observe_put(id, recorded);
                }
                let returned = Some(self.add_return());
                self.enqueue(Operation { op, invoked, returned, call: Call::Read(values) });
            }
            Response::Written(version) if version.is_tombstone() => self.close_delete(logical_write(version.write())),
            Response::Written(version) => self.observe_put(logical_write(version.write()), recorded),
            Response::Failed => {}
        }
    }

    fn add_return(&mut self) -> Tick {
        let now = self.tick();
        self.returns.push_back(now);
        now
    }

    fn enqueue(&mut self, operation: Operation) {
        let index = self.queued.partition_point(|other| other.invoked <= operation.invoked);
        self.queued.insert(index, operation);
    }

    /// Adds a put to the history, unless it is already part of it.
    fn observe_put(&mut self, id: WriteId, recorded: &mut RecordedWrites) {
        let Some(UnobservedPut { op, invoked, replaces, .. }) = self.unobserved.remove(&id) else { return };
        recorded.insert(id);
        if let Model::Register(register) = &mut self.model {
            register.expect_put(id, invoked);
        }
        let returned = Some(self.add_return());
        self.enqueue(Operation { op, invoked, returned, call: Call::Put { id, replaces } });
    }

    fn close_delete(&mut self, acknowledged: WriteId) {
        let now = self.add_return();
        let is_acknowledged = |call: &Call| matches!(call, Call::Delete { id, .. } if *id == acknowledged);
        match self.queued.iter_mut().rfind(|operation| is_acknowledged(&operation.call)) {
            Some(delete) => delete.returned = Some(now),
            None => self.fail(KeyVerdict::Undecided),
        }
    }

    /// Checks the returns that no longer wait for a request.
    pub(super) fn check_ended_operations(&mut self, budget: u64) {
        while self.requests.front().is_some_and(|oldest| self.requests.len() > oldest.max_wait) {
            self.requests.pop_front();
        }
        let horizon = self.requests.front().map_or(Tick::MAX, |oldest| oldest.invoked);
        self.check_before(horizon, budget);
    }

    /// Checks all returns at the end of the run.
    pub(super) fn check_remaining_operations(&mut self, budget: u64) {
        self.check_before(Tick::MAX, budget);
    }

    fn check_before(&mut self, horizon: Tick, budget: u64) {
        // Invocations are passed on even if nothing returns, so that failed deletes do not accumulate here.
        loop {
            let next_return = self.returns.front().copied().filter(|time| *time < horizon);
            let checked = if let Some(operation) = self.pop_invoked_before(next_return.unwrap_or(horizon)) {
                self.check_invocation(operation)
            } else if let Some(now) = next_return {
                self.returns.pop_front();
                self.check_return(now, Budget(budget))
            } else {
                return;
            };
            if let Err(verdict) = checked {
                return self.fail(verdict);
            }
        }
    }

    fn pop_invoked_before(&mut self, time: Tick) -> Option<Operation> {
        if self.queued.front()?.invoked < time { self.queued.pop_front() } else { None }
    }

    fn check_invocation(&mut self, operation: Operation) -> Result<(), KeyVerdict> {
        match &mut self.model {
            Model::Register(register) => register.on_invoked(&operation),
            Model::Siblings(siblings) => siblings.on_invoked(&operation),
        }
        self.require_state(operation.op)?;
        if operation.returned.is_some() {
            self.active.push(operation);
        }
        Ok(())
    }

    fn check_return(&mut self, now: Tick, mut budget: Budget) -> Result<(), KeyVerdict> {
        let index = self.active.iter().position(|operation| operation.returned == Some(now));
        let index = index.expect("an operation is invoked before it returns");
        let returning = &self.active[index];
        let outcome = match &mut self.model {
            Model::Register(register) => register.on_returned(now, returning, &self.active, &mut budget),
            Model::Siblings(siblings) => siblings.on_returned(now, returning, &self.active, &mut budget),
        };
        outcome.map_err(|_| KeyVerdict::Undecided)?;
        let op = self.active.swap_remove(index).op;
        self.require_state(op)
    }

    /// Blames `op` if no linearization is left.
    fn require_state(&self, op: OpId) -> Result<(), KeyVerdict> {
        let is_empty = match &self.model {
            Model::Register(register) => register.is_empty(),
            Model::Siblings(siblings) => siblings.is_empty(),
        };
        if is_empty { Err(KeyVerdict::Illegal { witness: op.0 }) } else { Ok(()) }
    }

    /// Stores the verdict and frees the history.
    fn fail(&mut self, verdict: KeyVerdict) {
        *self = KeyHistory { failure: Some(verdict), ..KeyHistory::new(Scheme::LastWriteWins, None) };
    }
}
