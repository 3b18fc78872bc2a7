//! Simulated clients, which send requests, time out, retry, merge siblings and write back. The event loop calls
//! [`Clients`]; `workload` generates the operations.
//!
//! An operation has one or two parts: an update, for example, is a get and then a put. Each request sent for a part is
//! an attempt. A `slot` is an index into the table of pending operations.
//!
//! Latency is measured from an operation's intended start, so it includes any wait for a group or session lock.

mod activity;
mod before_window;
pub(super) mod clock;
mod consistency_levels;
mod down_nodes;
mod group;
mod load;
mod merging;
mod multi_get;
mod operation;
pub(super) mod outstanding_requests;
mod pacing;
mod prefetcher;
mod remote_writes;
mod retries;
mod routing;
mod session_cache;
mod stagger;
mod unfinished;
mod unresponsive;
mod update_restart;

use std::rc::Rc;

use slab::Slab;

use crate::cluster::observation::{FinishedOperation, Header, Observation, Reception};
use crate::kernel::ids::{Endpoint, GroupId, OpId, SessionId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::network::Leg;
use crate::node::message::Message;
use crate::node::outputs::Input;
use crate::protocol::config::StampClock;
use crate::protocol::operation::{Outcome, write_id};
use crate::staleness::{ReadVerdict, SentDeletes, Staleness};
use crate::store::InitialValues;
use crate::version::{MergeRule, Siblings, Value, merge_values};
use crate::workload::OpKind;
use crate::workload::config::{Arrival, OperationKind};
use crate::workload::keys::KeySelection;
use crate::workload::session::{PlannedOperation, Session};

use super::config::{Action, ContextSource, Load, RunConfig, ScriptedKind, ScriptedOp};
use super::environment::Environment;
use super::event::{Delivery, Event, RequestTimeout};
use super::keys::{create_key, literal_size, literal_value};
use super::outcome::StepResult;
use super::script::Script;
use group::{DueOperation, GroupRuntime};
use multi_get::PendingMultiGet;
use operation::{ClientResponse, PendingOperation, Stage};
use prefetcher::KeyPrefetcher;
use routing::Router;
use session_cache::SessionCache;

/// The time until a client learns that its connection was refused.
const REFUSAL_DELAY: Span = Span::from_ms(1);

pub(super) struct Clients {
    groups: Vec<GroupRuntime>,
    sessions: Vec<Session>,
    /// The number of operation ids that each scripted client has used.
    scripted_id_counts: Vec<u32>,
    operations: Slab<PendingOperation>,
    multi_gets: Slab<PendingMultiGet>,
    session_cache: SessionCache,
    router: Router,
    prefetcher: Option<KeyPrefetcher>,
    /// Determines which acknowledged writes each read missed; `None` if neither a script nor an observer needs that.
    staleness: Option<Staleness>,
    /// Whether a policy may merge siblings, or an observer watches merges. Only then is `merge_siblings` called.
    has_merge_hooks: bool,
    /// Whether any group has a policy that chooses consistency levels.
    chooses_levels: bool,
    /// The combined effect of the script's active `load` steps; `None` if none is active.
    load: Option<Load>,
    /// The time at which clients were stopped early; `SimTime::MAX` if they were not.
    stop_at: SimTime,
    /// The number of operations left until the next progress report on the `before` window.
    operations_until_report: usize,
    /// The highest latency of a successful operation before the first fault.
    slowest_success: Option<Span>,
}

impl Clients {
    /// Creates the clients of a run. Stale reads are tracked only if operations are observed or the run has scripted
    /// clients.
    pub(super) fn new(config: &RunConfig, initial_values: Rc<InitialValues>, is_observed: bool) -> Clients {
        let session_cache = SessionCache::new(Some(initial_values), config.texts.len() as u32);
        let staleness = if is_observed || !config.scripted.is_empty() {
            let mut staleness = Staleness::of(&config.node.versioning, config.remembered_events);
            staleness.deletes = SentDeletes::with_tombstone_lifetime(config.min_tombstone_lifetime());
            if config.may_misorder_writes() {
                staleness.track_sent_writes();
            }
            Some(staleness)
        } else {
            None
        };
        let sessions = config.groups.iter().map(|group| group.sessions).sum::<u32>() + config.scripted.len() as u32;
        let groups = config.groups.iter().enumerate();
        Clients {
            groups: groups.map(|(id, group)| GroupRuntime::new(group, GroupId(id as u16), config.seed)).collect(),
            sessions: (0..sessions).map(|session| Session::new(config.seed, SessionId(session))).collect(),
            scripted_id_counts: vec![0; sessions as usize],
            operations: Slab::new(),
            multi_gets: Slab::new(),
            session_cache,
            router: Router::new(config),
            prefetcher: None,
            load: None,
            stop_at: SimTime::MAX,
            operations_until_report: 0,
            slowest_success: None,
            has_merge_hooks: !config.scripted.is_empty() || config.groups.iter().any(|group| group.merge.is_some()),
            chooses_levels: config.groups.iter().any(|group| group.levels.is_some()),
            staleness,
        }
    }

    /// Schedules the first operation of each closed-loop session, and the first arrival of every other group.
    pub(super) fn schedule_initial_events(&mut self, env: &mut Environment<'_>) {
        self.prefetcher = KeyPrefetcher::new(env);
        self.has_merge_hooks |= env.interest.merges;
        for (group_index, group) in env.config.groups.iter().enumerate() {
            if stagger::is_in_lockstep(group, &env.config.groups[..group_index]) {
                self.groups[group_index].arrivals.randomize_phase();
            }
            if let Arrival::Closed { .. } = group.arrival {
                for index in 0..group.sessions {
                    if let Some(at) = self.groups[group_index].arrivals.first_start(index) {
                        env.event_queue.schedule(at, Event::SessionReady(SessionId(group.first_session.0 + index)));
                    }
                }
            } else {
                self.schedule_arrival(env, GroupId(group_index as u16));
            }
        }
    }

    fn schedule_arrival(&mut self, env: &mut Environment<'_>, id: GroupId) {
        if let Some(at) = self.groups[id.index()].next_arrival() {
            env.event_queue.schedule(at, Event::Arrival(id));
        }
    }

    pub(super) fn on_arrival(&mut self, env: &mut Environment<'_>, script: &mut Script, id: GroupId) {
        let Some(due) = self.groups[id.index()].take_arrival(env.now, script.windows.open_mask()) else { return };
        env.record_in_digest(u64::from(due.session.0), 0, 7 << 56);
        self.schedule_arrival(env, id);
        self.begin_or_queue(env, script, due);
    }

    /// Begins the next operation of a closed-loop session, unless clients have been stopped.
    pub(super) fn on_session_ready(&mut self, env: &mut Environment<'_>, script: &mut Script, session: SessionId) {
        if env.now >= self.stop_at {
            return;
        }
        env.record_in_digest(u64::from(session.0), 1, 7 << 56);
        let windows = script.windows.open_mask();
        self.begin_or_queue(env, script, DueOperation { session, due_at: env.now, trace_row: None, windows });
    }

    /// Begins an operation that is due, or queues it if another operation holds its lock.
    fn begin_or_queue(&mut self, env: &mut Environment<'_>, script: &mut Script, due: DueOperation) {
        if due.windows & env.before_window_mask != 0 {
            self.report_before_window_progress(env);
        }
        let id = env.transport.session_group(due.session);
        if self.groups[id.index()].lock(due.session).acquire_or_enqueue(due) {
            self.begin_operation(env, script, due);
        }
    }

    /// Samples the kind, key and size of an operation.
    #[inline(always)]
    fn plan_operation(
        &mut self,
        env: &Environment<'_>,
        DueOperation { session, trace_row, .. }: DueOperation,
    ) -> PlannedOperation {
        let id = env.transport.session_group(session);
        let session = &mut self.sessions[session.index()];
        let state = &mut self.groups[id.index()].state;
        match (&env.config.groups[id.index()].arrival, trace_row) {
            (Arrival::Trace(trace), Some(row)) => session.operation_from_trace(trace, row, id, state),
            _ => session.next_operation(state),
        }
    }

    fn begin_operation(&mut self, env: &mut Environment<'_>, script: &mut Script, due: DueOperation) {
        let planned = self.plan_operation(env, due);
        match env.config.groups[env.transport.session_group(due.session).index()].fan_out {
            Some(key_count) if planned.kind == OperationKind::Get => {
                self.start_multi_get(env, script, due, planned, key_count)
            }
            _ => self.begin_planned(env, script, due, planned, None),
        }
    }

    #[inline(always)]
    fn begin_planned(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        DueOperation { session, due_at, windows, .. }: DueOperation,
        mut planned: PlannedOperation,
        multi_get: Option<u32>,
    ) {
        if let Some(load) = self.load {
            planned.key = Clients::choose_key_under_load(load, env, session, planned);
        }
        let id = env.transport.session_group(session);
        let config = &env.config.groups[id.index()];
        let group = &mut self.groups[id.index()];
        let key = match planned.key {
            KeySelection::Existing(key) => key,
            KeySelection::New => {
                let key = create_key(env.config, &mut env.shared);
                group.state.keys.on_key_created(key);
                key
            }
        };
        if let Some(prefetcher) = &mut self.prefetcher {
            prefetcher.on_operation_start(env, key);
            if let Some(staleness) = &self.staleness {
                staleness.prefetch(key);
            }
        }
        // An operation may have two parts with separate messages, so it takes two ids.
        let op_id = OpId::of_session(session, 2 * planned.number);
        let mut op = PendingOperation {
            profile: config.profile,
            timeout: config.timeout,
            is_paced: group.is_paced,
            intended_at: due_at,
            stage_due_at: due_at,
            windows,
            size: planned.size,
            item_selector: planned.item_selector,
            multi_get,
            ..PendingOperation::new(op_id, id, planned.kind, key, env.now)
        };
        if !op.is_read() {
            op.context = self.session_cache.context(session, key, config.context);
            self.session_cache.prepare_write_value(config.data, &mut op, &[], None);
        }
        self.start(env, script, op);
    }

    /// Begins the operation described by a script step.
    pub(super) fn start_scripted(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        step: u32,
        scripted: &ScriptedOp,
    ) {
        let &ScriptedOp { session, key, profile, timeout, via, draws, .. } = scripted;
        let op_id = OpId::scripted(session, self.scripted_id_counts[session.index()]);
        self.scripted_id_counts[session.index()] += 2;
        for (part, draws) in [(op_id, draws), (op_id.second_request(), draws.map(OpId::second_request))] {
            if let Some(borrowed_id) = draws {
                env.shared.borrowed_luck.insert(part, borrowed_id);
            }
            if let Some(picks) = &env.config.steps[step as usize].picks {
                env.shared.picks.insert(part, (**picks).clone());
            }
            env.transport.register_fates(part, step, scripted.fates.clone());
        }
        let kind = match scripted.kind {
            ScriptedKind::Get => OperationKind::Get,
            ScriptedKind::Put { .. } => OperationKind::Put,
            ScriptedKind::Delete { .. } => OperationKind::Delete,
            ScriptedKind::Update { .. } => OperationKind::Update,
        };
        let mut op = PendingOperation {
            profile,
            timeout,
            via,
            step: Some(step),
            windows: script.windows.open_mask(),
            ..PendingOperation::new(op_id, env.transport.session_group(session), kind, key, env.now)
        };
        if let ScriptedKind::Put { context, .. } | ScriptedKind::Delete { context } = &scripted.kind {
            op.context = match context {
                ContextSource::Rule(rule) => self.session_cache.context(session, key, *rule),
                ContextSource::Step(step) => script.step_response(*step),
            };
        }
        if let ScriptedKind::Put { value, .. } = &scripted.kind {
            op.value = literal_value(value, write_id(op_id, 0).0, MergeRule::SetUnion);
            op.size = literal_size(env.config, value);
        }
        self.start(env, script, op);
    }

    /// Adds a prepared operation to the pending operations, and sends its first request.
    fn start(&mut self, env: &mut Environment<'_>, script: &mut Script, mut op: PendingOperation) {
        op.response_seq_at_start = self.session_cache.response_seq;
        if !op.is_read() {
            op.fastest_replica = self.session_cache.fastest_replica(op.session(), op.key);
        }
        if op.stage == Stage::UpdateGet {
            notify_started(env, &op, OpKind::Update, false);
        }
        let slot = self.operations.insert(op);
        self.start_part(env, script, slot);
    }

    /// Starts the next get or put of an operation: notifies the observers, credits the retry budget and sends the
    /// request.
    fn start_part(&mut self, env: &mut Environment<'_>, script: &mut Script, slot: usize) {
        let op = &self.operations[slot];
        let (kind, is_part) = op.metric_kind();
        notify_started(env, op, kind, is_part);
        if kind != OpKind::Get
            && let Some(staleness) = &mut self.staleness
        {
            staleness.on_write_sent(env.now, op.key, op.op);
            if kind == OpKind::Delete {
                staleness.deletes.record_sent(env.now, op.key, op.op, &op.context, env.config.node.versioning.scheme);
            }
        }
        // The repeated get and put of a restarted update are retries, so they earn no tokens for the retry budget.
        if op.is_paced && op.restarts.is_none() {
            self.groups[op.group.index()].pacing.deposit();
        }
        self.send_request(env, script, slot);
    }

    /// Routes and sends one attempt of an operation's current get or put, and sets the client's timeout.
    fn send_request(&mut self, env: &mut Environment<'_>, script: &mut Script, slot: usize) {
        if self.chooses_levels {
            self.choose_level(env, slot);
        }
        let op = &mut self.operations[slot];
        let op_id = op.op;
        let attempt = op.attempt;
        env.outstanding.insert(op_id, attempt, slot as u32);
        if env.quiescence.may_skip() {
            env.resume_repair();
        }
        let Some(to) = self.router.route(env, op) else {
            routing::record_refusal_hits(env, op);
            // No node accepts the connection. The refusal takes time: otherwise a client that retries at once would
            // stop virtual time.
            env.schedule(REFUSAL_DELAY, Event::NoCoordinator(op_id, attempt));
            return;
        };
        op.target_node = Some(to);
        let mut now = env.now;
        if op.is_read() {
            op.read_coordinator = Some(to);
        } else if env.config.node.versioning.stamp == StampClock::Client {
            now = env.client_clocks[op.group.index()].timestamp(now, &env.config.node.versioning);
        }
        if let Some(timeout) = op.timeout {
            env.set_timer(timeout, RequestTimeout::Client(op_id, attempt));
        }
        let from = Endpoint::client(op.session());
        let mut message = op.build_request(now);
        if op.is_paced {
            self.schedule_hedge(env, slot);
        }
        if to.index() < env.node_count {
            env.send(from, Endpoint::node(to), op_id, attempt, &mut message);
        } else {
            // The coordinator runs inside the client, so the request does not cross the network.
            env.dispatch(script, to, Input::Message { from, op: op_id, attempt, message });
        }
    }

    /// Discards the rings that clients have cached, as drivers do when they are notified of a schema change. Each group
    /// fetches the ring before its next request.
    pub(super) fn invalidate_ring_caches(&mut self) {
        self.router.invalidate_ring_caches();
    }

    /// Handles a message that has arrived at a client: a coordinator's response, or a replica's message to the
    /// coordinator inside the client.
    pub(super) fn on_message(&mut self, env: &mut Environment<'_>, script: &mut Script, delivery: &mut Delivery) {
        env.record_arrival(delivery, Reception::Taken);
        let Header { from, to, op, attempt, .. } = delivery.header;
        let response = match delivery.message.take() {
            Message::GetReply { outcome, fastest, siblings } => {
                ClientResponse { outcome, read: siblings, written: None, fastest_replica: Some(fastest) }
            }
            Message::PutReply { outcome, version } => {
                ClientResponse { written: version, ..ClientResponse::without_data(outcome) }
            }
            error @ (Message::Refused(_) | Message::Closed) if delivery.header.leg == Leg::ClientResponse => {
                return self.on_connection_lost(env, script, delivery.header, matches!(error, Message::Closed));
            }
            message => {
                let session = to.as_client().expect("the receiver is a client");
                let group = env.transport.session_group(session);
                if let Message::NotOwner { view, .. } = &message {
                    self.router.merge_view(env, group, view);
                }
                if let Some(coordinator) = env.transport.client_coordinator(group) {
                    env.dispatch(script, coordinator, Input::Message { from, op, attempt, message });
                }
                return;
            }
        };
        if let Some(slot) = env.outstanding.remove_on_response(env.now, op, attempt) {
            self.on_attempt_end(env, script, (slot as usize, attempt), response);
        }
    }

    /// Fails an attempt for which no node accepted the client's connection.
    pub(super) fn on_no_coordinator(&mut self, env: &mut Environment<'_>, script: &mut Script, op: OpId, attempt: u16) {
        if let Some(slot) = env.outstanding.remove(op, attempt) {
            env.record_in_digest(op.0, u64::from(attempt), 8 << 56);
            self.on_attempt_end(
                env,
                script,
                (slot as usize, attempt),
                ClientResponse::without_data(Outcome::NoCoordinator),
            );
        }
    }

    /// Fails an attempt whose client timeout has expired. Returns false if the attempt has already ended.
    pub(super) fn on_timeout(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        op: OpId,
        attempt: u16,
    ) -> bool {
        let Some(slot) = env.outstanding.slot(op, attempt) else { return false };
        env.record_in_digest(op.0, u64::from(attempt), 2 << 56);
        self.router.on_timeout(env, &self.operations[slot as usize], attempt);
        env.outstanding.remove(op, attempt);
        self.on_attempt_end(env, script, (slot as usize, attempt), ClientResponse::without_data(Outcome::Timeout));
        true
    }

    /// Handles the response or timeout of one attempt. A failure is ignored while the other request of a hedged get is
    /// outstanding.
    #[inline(always)]
    fn on_attempt_end(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        (slot, attempt): (usize, u16),
        response: ClientResponse,
    ) {
        if !self.operations[slot].is_paced
            || !self.on_paced_attempt_end(env, slot, attempt, response.outcome == Outcome::Ok)
        {
            self.on_request_result(env, script, slot, response);
        }
    }

    /// Handles the result of a get or put once none of its attempts is outstanding: retries it, starts the operation's
    /// second part, or finishes the operation.
    fn on_request_result(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        slot: usize,
        response: ClientResponse,
    ) {
        if self.chooses_levels {
            self.report_to_level_policy(env.now, slot, response.outcome == Outcome::Ok);
        }
        if response.outcome != Outcome::Ok && self.retry(env, script, slot, response.outcome) {
            return;
        }
        let op = &mut self.operations[slot];
        op.fastest_replica = response.fastest_replica.or(op.fastest_replica);
        let is_ok = response.outcome == Outcome::Ok;
        let mut verdict = None;
        if is_ok {
            if let Some(staleness) = &mut self.staleness {
                staleness.ensure_initial_value(op.key, || self.session_cache.initial_value(op.key));
                match &response.written {
                    Some(version) => staleness.acked(env.now, op.key, version, op.first_sent_at, &op.context),
                    None => {
                        let sent_at =
                            if mutant::is(Mutant::STALENESS_FROM_READ_END) { env.now } else { op.first_sent_at };
                        verdict = Some(staleness.check_read(env.now, op.key, sent_at, &response.read));
                        if env.config.by_region && verdict.is_some_and(|verdict| verdict.is_stale()) {
                            remote_writes::observe_stale_read(env, staleness, op, &response.read);
                        }
                    }
                }
                op.stale = verdict.as_ref().map(ReadVerdict::is_stale).or(op.stale);
            }
            if op.step.is_some() || self.groups[op.group.index()].keeps_contexts {
                let has_overlapped =
                    self.session_cache.record_response(op, &response, env.config.node.versioning.scheme);
                if !has_overlapped {
                    // The operation's second part must not mistake this response for that of an overlapping operation.
                    op.response_seq_at_start = self.session_cache.response_seq;
                }
            }
        }
        if env.before_window_mask != 0 && is_ok {
            self.slowest_success = self.slowest_success.max(Some(env.now.since(op.intended_at)));
        }
        notify_finished(env, op, &response, verdict.as_ref());
        match op.stage {
            Stage::UpdateGet if is_ok => self.start_update_put(env, script, slot, response.read),
            Stage::PutBeforeReadBack if is_ok => {
                let state = &self.groups[op.group.index()].state;
                let wait = self.sessions[op.session().index()].read_back_delay(op.op.number() / 2, state);
                if wait == Span::ZERO {
                    self.on_read_back(env, script, slot as u32);
                } else {
                    op.is_between_parts = true;
                    env.schedule(wait, Event::ReadBack(slot as u32));
                }
            }
            _ => self.finish(env, script, slot, response),
        }
    }

    /// Continues an update after its get has succeeded: merges the siblings, changes the value and sends the put.
    fn start_update_put(&mut self, env: &mut Environment<'_>, script: &mut Script, slot: usize, read: Siblings) {
        let merged = if self.has_merge_hooks && read.len() > 1 { self.merge_siblings(env, slot, &read) } else { None };
        let op = &mut self.operations[slot];
        op.begin_second_part(Stage::UpdatePut, env.now);
        match op.step {
            None => self.session_cache.prepare_write_value(env.config.groups[op.group.index()].data, op, &read, merged),
            Some(step) => {
                op.value = scripted_update_value(env.config, step, &read, merged, write_id(op.op, 0).0);
                op.size = op.value.bytes().unwrap_or(0);
            }
        }
        op.context = read;
        self.start_part(env, script, slot);
    }

    /// Starts the read of a `write_then_read` operation.
    pub(super) fn on_read_back(&mut self, env: &mut Environment<'_>, script: &mut Script, slot: u32) {
        self.operations[slot as usize].begin_second_part(Stage::ReadBack, env.now);
        self.start_part(env, script, slot as usize);
    }

    /// Removes a completed operation. A scripted operation reports its result to the script. Any other operation
    /// releases its lock, and lets a closed-loop session schedule its next operation.
    fn finish(&mut self, env: &mut Environment<'_>, script: &mut Script, slot: usize, response: ClientResponse) {
        let op = self.operations.remove(slot);
        if let Some(step) = op.step {
            let result = StepResult {
                step,
                outcome: Some(response.outcome),
                latency: Some(env.now.since(op.intended_at)),
                coordinator: op.read_coordinator,
                stale: op.stale,
                ..StepResult::default()
            };
            script.on_response(env, op.op, result, response.written.map_or(response.read, Siblings::one));
            return;
        }
        if op.multi_get.is_some_and(|slot| !self.finish_multi_get_part(env, slot, response.outcome)) {
            return;
        }
        self.groups[op.group.index()].last_ended_at = env.now;
        if let Some(due) = self.groups[op.group.index()].lock(op.session()).release() {
            self.groups[op.group.index()].record_lock_wait(env.now.since(due.due_at));
            self.begin_operation(env, script, due);
        }
        let config = &env.config.groups[op.group.index()];
        if let Arrival::Closed { .. } = config.arrival {
            let index = op.session().0 - config.first_session.0;
            if let Some(at) = self.groups[op.group.index()].arrivals.next_start(index, env.now) {
                env.event_queue.schedule(at, Event::SessionReady(op.session()));
            }
        }
    }

    /// Returns how often ring-aware clients refreshed a stale ring.
    pub(super) fn redirects(&self) -> u64 {
        self.router.redirects
    }
}

/// Returns the value that a scripted update writes.
fn scripted_update_value(
    config: &RunConfig,
    step: u32,
    read: &Siblings,
    merged: Option<Value>,
    write_id: u64,
) -> Value {
    let Action::Operation(ScriptedOp { kind: ScriptedKind::Update { add, remove, merge, .. }, .. }) =
        &config.steps[step as usize].action
    else {
        unreachable!("only updates follow a get with a put")
    };
    let mut value = merged.unwrap_or_else(|| merge_values(*merge, read));
    for &item in remove {
        value = value.without_item(item, *merge);
    }
    for &item in add {
        value = value.with_item(item, write_id | 1 << 62, *merge);
    }
    value
}

fn notify_started(env: &mut Environment<'_>, op: &PendingOperation, kind: OpKind, part: bool) {
    if env.interest.operations {
        env.observe_due(op.intended_at, op.windows);
        env.observe(&Observation::Started {
            op: op.op,
            kind,
            group: op.group,
            session: op.session(),
            key: op.key,
            intended_at: op.stage_due_at,
            windows: op.windows,
            part,
        });
    }
}

/// Notifies the observers that a get or put has finished. If that ends an update, the update is reported as well.
#[inline(always)]
fn notify_finished(
    env: &mut Environment<'_>,
    op: &PendingOperation,
    response: &ClientResponse,
    verdict: Option<&ReadVerdict>,
) {
    if !env.interest.operations {
        return;
    }
    let (kind, part) = op.metric_kind();
    let ended_at = env.now;
    env.observe_due(op.intended_at, op.windows);
    let never_tried = if response.outcome != Outcome::Ok { op.next_kind() } else { None };
    let mut notify = |id, kind, part, (intended_at, sent_at)| {
        env.observe_finished(|nodes| FinishedOperation {
            op: id,
            group: op.group,
            session: op.session(),
            kind,
            part,
            key: op.key,
            intended_at,
            sent_at,
            ended_at,
            outcome: response.outcome,
            never_tried: if kind == OpKind::Update { None } else { never_tried },
            windows: op.windows,
            read: &response.read,
            verdict: if kind == OpKind::Update { None } else { verdict },
            written: response.written.as_ref(),
            context: &op.context,
            nodes,
        });
    };
    notify(op.op, kind, part, (op.stage_due_at, op.first_sent_at));
    let is_last_put = op.stage == Stage::UpdatePut && !op.is_between_parts;
    if is_last_put || (op.stage == Stage::UpdateGet && response.outcome != Outcome::Ok) {
        let id = op.restarts.as_ref().map_or(op.op, |restarts| restarts.first_put);
        notify(id, OpKind::Update, false, (op.intended_at, op.started_at));
    }
}
