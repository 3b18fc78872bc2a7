//! The observer behind the table of operations. It keeps far less than a [`Recording`](crate::recording::Recording).

use dynamo_sim_core::cluster::{
    Action, FinishedOperation, Interest, Observation, Observer, Reception, ResendKind, RunConfig, WindowSpan,
};
use dynamo_sim_core::kernel::{GroupId, KeyId, Map, NodeId, OpId, SessionId, SimTime, Span};
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::protocol::{NodeEvent, Outcome, operation_of};
use dynamo_sim_core::version::{Siblings, Version};
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::narration::parent_op;
use smallvec::SmallVec;

/// One operation. An update includes its get and its put.
#[derive(Clone, Debug)]
pub(super) struct RecordedOperation {
    /// The index in a recording's list of operations, which also has the parts of updates.
    pub index: u32,
    pub id: OpId,
    pub step: Option<u32>,
    pub group: GroupId,
    pub session: SessionId,
    pub kind: OpKind,
    pub key: KeyId,
    pub intended_at: SimTime,
    /// A bit mask of the measurement windows in which the operation counts.
    pub windows: u64,
    pub resent_count: u32,
    pub response: Response,
}

/// What the client learnt, and from whom.
#[derive(Clone, Debug, Default)]
pub(super) struct Response {
    /// The end time and outcome; `None` if the run ended first.
    pub end: Option<(SimTime, Outcome)>,
    pub coordinator: Option<NodeId>,
    pub quorum: Quorum,
    /// `None` unless a get succeeded.
    pub read: Option<Read>,
    pub written: Option<Version>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Quorum {
    pub replicas: SmallVec<NodeId, 4>,
    pub has_stand_in: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Read {
    pub versions: Siblings,
    /// The `index` of the operation that wrote each version, except for initial values.
    pub writers: SmallVec<u32, 2>,
    pub missed_count: u32,
    pub staleness: Span,
}

/// A get, put or delete that is in flight.
struct Request {
    operation: usize,
    /// The quorum of each attempt that has reached one.
    quorums: SmallVec<(u16, Quorum), 1>,
    /// The attempt whose response arrived last.
    answered_attempt: Option<u16>,
}

/// Observes a run, and builds its [`Operations`](super::Operations).
pub struct OperationRecorder<'a> {
    pub(super) config: &'a RunConfig,
    pub(super) operations: Vec<RecordedOperation>,
    started_count: u32,
    requests: Map<OpId, Request>,
    /// The index of each update that is in flight, by the ID of its first get and of each restart.
    updates: Map<OpId, usize>,
    /// For each put and delete, the `index` of its operation.
    writers: Map<OpId, u32>,
    /// For each scripted client, the script step of its next operation.
    next_step: Map<SessionId, u32>,
}

impl<'a> OperationRecorder<'a> {
    pub fn new(config: &'a RunConfig) -> OperationRecorder<'a> {
        OperationRecorder {
            config,
            operations: Vec::new(),
            started_count: 0,
            requests: Map::default(),
            updates: Map::default(),
            writers: Map::default(),
            next_step: Map::default(),
        }
    }

    fn on_started(&mut self, started: RecordedOperation, is_part: bool) {
        let RecordedOperation { id, kind, .. } = started;
        self.started_count += 1;
        let operation = if is_part {
            let Some(&update) = self.updates.get(&parent_op(id)) else { return };
            update
        } else {
            self.operations.push(started);
            self.operations.len() - 1
        };
        if matches!(kind, OpKind::Put | OpKind::Delete) {
            self.writers.insert(id, self.operations[operation].index);
        }
        if kind == OpKind::Update {
            self.updates.insert(id, operation);
        } else {
            self.requests.insert(id, Request { operation, quorums: SmallVec::new(), answered_attempt: None });
        }
    }

    fn on_finished(&mut self, finished: &FinishedOperation<'_>) {
        let index = if finished.kind == OpKind::Update {
            self.updates.remove(&parent_op(finished.op))
        } else {
            self.finish_request(finished)
        };
        if let Some(index) = index
            && !finished.part
        {
            let response = &mut self.operations[index].response;
            response.end = Some((finished.ended_at, finished.outcome));
            response.written = finished.written.cloned();
        }
    }

    /// Records the quorum and the result of a request, and returns the index of its operation. An update keeps those of
    /// its last get.
    fn finish_request(&mut self, finished: &FinishedOperation<'_>) -> Option<usize> {
        let Request { operation, quorums, answered_attempt } = self.requests.remove(&finished.op)?;
        let response = &mut self.operations[operation].response;
        if finished.outcome == Outcome::Ok && (finished.kind == OpKind::Get || !finished.part) {
            let mut used =
                quorums.into_iter().filter(|(attempt, _)| answered_attempt.is_none_or(|last| last == *attempt));
            response.quorum = used.next_back().map(|(_, quorum)| quorum).unwrap_or_default();
        }
        if let Some(verdict) = finished.verdict
            && finished.kind == OpKind::Get
        {
            let staleness = if verdict.is_stale() { verdict.age(finished.sent_at) } else { Span::ZERO };
            let writers = finished.read.iter().filter_map(|version| self.writers.get(&operation_of(version.write())));
            response.read = Some(Read {
                versions: finished.read.clone(),
                writers: writers.copied().collect(),
                missed_count: verdict.missed,
                staleness,
            });
        }
        Some(operation)
    }

    /// Removes the operations that were due from `until` on from `before`, as the metrics do. Those that are still in
    /// flight count in `during`.
    fn on_first_fault(&mut self, until: SimTime) {
        let [before, during] = [WindowSpan::Before, WindowSpan::During].map(|span| self.config.window_mask(span));
        for operation in &mut self.operations {
            if operation.intended_at >= until && operation.windows & before != 0 {
                operation.windows &= !before;
                if operation.response.end.is_none() {
                    operation.windows |= during;
                }
            }
        }
    }
}

impl Observer for OperationRecorder<'_> {
    fn interest(&self) -> Interest {
        // Node events reach observers only if some observer wants `notes`.
        Interest { operations: true, notes: true, messages: true, faults: true, answers: true, ..Interest::default() }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Started { op, kind, group, session, key, intended_at, windows, part } => {
                let started = RecordedOperation {
                    index: self.started_count,
                    id: op,
                    step: self.next_step.remove(&session),
                    group,
                    session,
                    kind,
                    key,
                    intended_at,
                    windows,
                    resent_count: 0,
                    response: Response::default(),
                };
                self.on_started(started, part);
            }
            Observation::Finished(finished) => self.on_finished(finished),
            Observation::UpdateRestarts { put, get, .. } => {
                if let Some(&update) = self.updates.get(&parent_op(put)) {
                    self.updates.insert(get, update);
                    self.operations[update].resent_count += 1;
                }
            }
            Observation::Resent { op, resend: ResendKind::Retry { .. } | ResendKind::Hedge, .. } => {
                if let Some(request) = self.requests.get(&op) {
                    self.operations[request.operation].resent_count += 1;
                }
            }
            Observation::Node { note: &NodeEvent::Counted { op, attempt, ref from, has_stand_in, .. }, .. } => {
                if let Some(request) = self.requests.get_mut(&op) {
                    request.quorums.push((attempt, Quorum { replicas: from.clone(), has_stand_in }));
                }
            }
            Observation::Arrived { header, end: Reception::Taken, .. } if header.leg == Leg::ClientResponse => {
                if let Some(request) = self.requests.get_mut(&header.op) {
                    request.answered_attempt = Some(header.attempt);
                    if header.op == parent_op(header.op) || self.operations[request.operation].kind != OpKind::Update {
                        self.operations[request.operation].response.coordinator = header.from.as_node();
                    }
                }
            }
            Observation::StepBegins { step } => {
                if let Action::Operation(operation) = &self.config.steps[step as usize].action {
                    self.next_step.insert(operation.session, step);
                }
            }
            Observation::BeforeReaches { until, is_final: true } => self.on_first_fault(until),
            _ => {}
        }
    }
}
