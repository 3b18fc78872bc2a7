//! An observer that records client requests and their results, so that a run can be checked later or by other tools.
//! See `docs/reference/histories.md` for the format.
//!
//! Versions and operations are numbered in order of first appearance, so that files are readable and identical for
//! identical runs. Memory grows with the run, because every version's number is kept.

use std::collections::BTreeSet;
use std::io::{self, Write};

use dynamo_sim_core::cluster::{FinishedOperation, Interest, Observation, Observer, RunConfig};
use dynamo_sim_core::kernel::{KeyId, Map, OpId, SimTime};
use dynamo_sim_core::protocol::{NodeEvent, Outcome, logical_write};
use dynamo_sim_core::version::{Scheme, Version, WriteId};
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::narration::TraceFormatter;
use dynamo_sim_trace::op_kind_name;
use serde_json::{Value as Json, json};

use crate::history::Object;
use crate::history::export::header;

/// Writes the history of one run.
pub struct HistoryLog<'a, W> {
    out: W,
    /// The first I/O error; nothing is written after it.
    error: Option<io::Error>,
    config: &'a RunConfig,
    /// The number of each write in the file. If a write is retried or coordinated twice, all its versions get its
    /// number, because the client made one write. Initial values share an id, so the key tells them apart.
    versions: Map<(KeyId, WriteId), u64>,
    operations: Map<OpId, u64>,
}

impl<'a, W: Write> HistoryLog<'a, W> {
    /// Creates a log for a run of `config`, and writes its header to `out`.
    pub fn new(config: &'a RunConfig, out: W) -> HistoryLog<'a, W> {
        let object = match config.node.versioning.scheme {
            Scheme::LastWriteWins => Object::Register,
            Scheme::VectorClock { .. } | Scheme::Dotted => Object::Siblings,
        };
        let mut log = HistoryLog { out, error: None, config, versions: Map::default(), operations: Map::default() };
        log.write_str(&header(object));
        log
    }

    /// Flushes the history at the end of the run, and returns the writer.
    ///
    /// # Errors
    /// Returns the first I/O error that occurred while writing the history.
    pub fn finish(mut self) -> io::Result<W> {
        match self.error {
            Some(error) => Err(error),
            None => self.out.flush().map(|()| self.out),
        }
    }

    fn write_str(&mut self, text: &str) {
        if self.error.is_none() {
            self.error = self.out.write_all(text.as_bytes()).err();
        }
    }

    fn write_event(&mut self, event: &Json) {
        self.write_str(&format!("{event}\n"));
    }

    fn version_id(&mut self, key: KeyId, version: &Version) -> u64 {
        let next = self.versions.len() as u64 + 1;
        *self.versions.entry((key, logical_write(version.write()))).or_insert(next)
    }

    fn versions(&mut self, key: KeyId, versions: &[Version]) -> Vec<u64> {
        let mut seen = BTreeSet::new();
        versions.iter().map(|version| self.version_id(key, version)).filter(|id| seen.insert(*id)).collect()
    }

    fn operation_id(&mut self, op: OpId) -> u64 {
        let next = self.operations.len() as u64 + 1;
        *self.operations.entry(op).or_insert(next)
    }

    fn key_name(&self, key: KeyId) -> String {
        TraceFormatter { config: self.config }.raw_key(key)
    }

    fn on_started(&mut self, now: SimTime, op: OpId, kind: OpKind, client: &str, key: KeyId) {
        let op = self.operation_id(op);
        // An update is recorded as its get and its put, not as an operation of its own.
        if kind != OpKind::Update {
            self.write_event(&json!({
                "at_ns": now.0, "event": "invoke", "op": op, "client": client, "kind": op_kind_name(kind),
                "key": self.key_name(key),
            }));
        }
    }

    fn on_finished(&mut self, finished: &FinishedOperation<'_>) {
        if finished.kind == OpKind::Update {
            return;
        }
        let op = self.operation_id(finished.op);
        let outcome = finished.outcome.word();
        let mut event = json!({ "at_ns": finished.ended_at.0, "event": "return", "op": op, "outcome": outcome });
        if finished.outcome == Outcome::Ok {
            match (finished.kind, finished.written) {
                (OpKind::Get, _) => event["values"] = json!(self.versions(finished.key, finished.read)),
                (_, Some(version)) => event["write"] = json!(self.version_id(finished.key, version)),
                (_, None) => {}
            }
        }
        self.write_event(&event);
    }
}

impl<W: Write> Observer for HistoryLog<'_, W> {
    fn interest(&self) -> Interest {
        Interest { operations: true, changes: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::FirstValue { key, version } => {
                let write = self.version_id(key, version);
                self.write_event(
                    &json!({ "at_ns": now.0, "event": "first", "key": self.key_name(key), "write": write }),
                );
            }
            Observation::Started { op, kind, session, key, .. } => {
                let client = TraceFormatter { config: self.config }.session(session);
                self.on_started(now, op, kind, &client, key);
            }
            Observation::Node { note: NodeEvent::Coordinated { op, key, version, context }, .. } => {
                let op = self.operation_id(*op);
                let context = self.versions(*key, context);
                let known_versions = self.versions.len();
                let write = self.version_id(*key, version);
                if self.versions.len() == known_versions {
                    // This write has already been coordinated.
                    return;
                }
                self.write_event(
                    &json!({ "at_ns": now.0, "event": "write", "op": op, "write": write, "context": context }),
                );
            }
            Observation::Finished(finished) => self.on_finished(finished),
            _ => {}
        }
    }
}
