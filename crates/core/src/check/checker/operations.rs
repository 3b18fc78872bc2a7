//! Tracks the start and end of operations, feeds the key histories, and checks that each ends once and fails only with
//! cause.

use super::Checker;
use super::backlog::{CompletedOp, DeferredEvent};
use super::linearizability::Response;
use super::sessions::{InFlightOp, Sessions};
use crate::check::properties::Property;
use crate::cluster::observation::FinishedOperation;
use crate::kernel::ids::{GroupId, KeyId, OpId};
use crate::measure::humanize::{pluralize, span};
use crate::protocol::operation::Outcome;
use crate::version::Version;
use crate::workload::OpKind;

pub(super) fn is_definite_failure(outcome: Outcome) -> bool {
    matches!(outcome, Outcome::TooFewReplicas | Outcome::NoCoordinator | Outcome::Refused)
}

impl Checker<'_> {
    /// Adds a starting operation to its key's history, after the initial value if it is the first.
    #[inline(never)]
    pub(super) fn add_to_histories(&mut self, key: KeyId, op: OpId, kind: OpKind) {
        let is_first = self.has_history.get(key).is_none();
        self.has_history.set(key, ());
        let initial = if is_first { self.replicas.initial_values().and_then(|values| values.get(key)) } else { None };
        if let Some(linear) = &mut self.linear {
            if is_first {
                linear.add_key(key, initial);
            }
            linear.on_started(key, op, kind == OpKind::Delete);
        }
        if let Some(widening_tracker) = &mut self.widening_tracker {
            if let Some(version) = initial {
                widening_tracker.record_initial_value(key, version);
            }
            widening_tracker.on_started(self.now, op);
        }
    }

    #[inline(always)]
    pub(super) fn on_operation_started(&mut self, op: OpId, stats_scope: (u64, GroupId), is_second_part: bool) {
        self.sessions.last_active_at = self.now;
        let Sessions { in_flight, turn, last_read_turn, .. } = &mut self.sessions;
        let first_turn = if is_second_part { *last_read_turn } else { *turn };
        in_flight.insert(op.session(), op, InFlightOp { stats_scope, started_at: self.now, turn: *turn, first_turn });
        turn.0 += 1;
    }

    /// Handles the completion of any operation except a whole update.
    #[inline(never)]
    pub(super) fn on_operation_finished(&mut self, finished: &FinishedOperation<'_>) {
        let &FinishedOperation { op, key, kind, outcome, sent_at, windows, group, nodes, .. } = finished;
        if let Some(linear) = &mut self.linear {
            let response = match (outcome, finished.written) {
                (Outcome::Ok, _) if kind == OpKind::Get => Response::Read(finished.read),
                (Outcome::Ok, Some(version)) => Response::Written(version),
                _ => Response::Failed,
            };
            linear.on_finished(key, op, response);
        }
        if let Some(widening_tracker) = &mut self.widening_tracker {
            widening_tracker.on_finished(self.now, finished);
        }
        if self.fault_state.has_nodes_awaiting_hints() {
            self.flush_backlog();
            self.fault_state.update_nodes_awaiting_hints(self.now, nodes);
        }
        if let Some(verdict) = finished.verdict.filter(|verdict| verdict.is_stale()) {
            if self.sessions.irregular_keys.insert(key) {
                self.metrics.irregular_keys += self.config.keys.weight(key);
            }
            self.list_anomaly(super::AnomalyKind::StaleRead, (finished.op, key), None);
            let name = self.session_name(finished.session);
            let key = self.key_name(key);
            self.violated(Property::Regular, &[key], || {
                let age = span(verdict.age(sent_at));
                let missed = pluralize(verdict.missed, "acknowledged write");
                let oldest = if verdict.missed == 1 { " that" } else { ", of which the oldest" };
                let is_deleted = !finished.read.is_empty() && finished.read.iter().all(Version::is_tombstone);
                let tombstone = if is_deleted { "a tombstone of " } else { "" };
                format!("{name} read {tombstone}{key} and missed {missed}{oldest} was {age} old")
            });
        }
        self.opportunities.record_operation(group, kind, outcome == Outcome::Ok);
        let completed = CompletedOp {
            op,
            key,
            outcome,
            sent_at,
            windows: self.metrics.cohort_tag(windows, group, op.session()),
            group,
        };
        match kind {
            OpKind::Get => self.defer(move || DeferredEvent::ReadEnded(completed, finished.read.clone())),
            _ => self.defer(move || DeferredEvent::WriteEnded(completed, finished.written.cloned())),
        }
        self.flush_backlog_if_full(nodes);
    }

    /// Removes an in-flight operation, checking that it ends once and fails only with cause.
    #[inline(always)]
    pub(super) fn close_operation(&mut self, completed: &CompletedOp, kind: OpKind) -> Option<InFlightOp> {
        let key = completed.key;
        let started = self.sessions.in_flight.remove(completed.op.session(), completed.op);
        if started.is_none() {
            let name = self.session_name(completed.op.session());
            self.violated(Property::OneReplyPerRequest, &[], || format!("an operation by {name} completed twice"));
        }
        let started_at = started.map_or(self.now, |in_flight| in_flight.started_at);
        let short_ring = self.fault_state.short_rings.on_operation_ended(completed.op);
        if self.fault_state.requires_fault(completed.outcome)
            && !self.fault_state.has_scripted_delivery(completed.op.session())
            && self.fault_state.was_fault_free_since(started_at)
            && !self.may_lack_replicas(completed, kind, short_ring)
        {
            let name = self.session_name(completed.op.session());
            let key = self.key_name(key);
            self.violated(Property::AvailableWhenReachable, &[key], || {
                format!(
                    "an operation by {name} on {key} failed ({}) although there was no fault",
                    completed.outcome.word()
                )
            });
        }
        started
    }
}
