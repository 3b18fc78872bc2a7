//! Event-level views of a run.
//!
//! [`Trace`] is an observer that emits one line per event, as text or JSON, while the run is in progress. Its memory
//! does not grow with the run: it keeps only the latest operations, the latest writes of each key, each node's view of
//! the membership, and the messages queued at paused nodes.
//!
//! `recording` stores a whole run instead, for `diagram` and `exports`. `explain` finds out why a write is missing.
//! This crate does not search, and does not know how results are stored.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

mod critical_path;
mod detail_events;
mod diagram;
pub mod explain;
mod exports;
mod filter;
mod line;
mod losses;
mod messages;
mod node_events;
mod recent_ops;
pub mod recording;
mod selection;
mod steps;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

pub use diagram::Diagram;
pub use diagram::violations::{Violation, collect_violations};
use dynamo_sim_campaign::runs::EVENTS_PER_POLL;
use dynamo_sim_core::cluster::{
    CriticalPaths, FinishedOperation, InitialValue, Interest, Observation, Observer, ResendKind, RunConfig, RunOutcome,
    Simulation,
};
use dynamo_sim_core::kernel::{KeyId, Map, NodeId, OpId, SessionId, SimTime, Span};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::protocol::{Admin, ConsistencyLevel, Outcome};
use dynamo_sim_core::ring::View;
use dynamo_sim_core::staleness::Staleness;
use dynamo_sim_core::version::Version;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::narration::{KeyFilter, TraceFormatter, format_duration, format_outcome};
use explain::WriteTracker;
pub use exports::{OperationRecorder, OperationRow, Operations, perfetto_json, record_operations};
pub use filter::{Kind, TraceFilter};
use filter::{LineTags, ResolvedFilter};
use line::{ColumnWidths, Line};
pub use line::{Lines, Style};
pub use losses::Loss;
use messages::MessageKey;
use recent_ops::RecentOps;
pub use selection::HighlightFilter;
use serde_json::{Value as Json, json};

/// An observer that turns the events of a run into lines.
#[derive(Debug)]
pub struct Trace<'a> {
    names: TraceFormatter<'a>,
    filter: ResolvedFilter,
    /// If the trace shows highlights, such as stale reads, the keys of those operations. Only these keys need to be
    /// observed.
    pub highlight_keys: Option<BTreeSet<KeyId>>,
    /// The lost writes and copies that an earlier recording of this run found, in chronological order. Each is removed
    /// when its line is emitted.
    pub losses: VecDeque<Loss>,
    style: Style,
    /// Whether related events are merged into one line. With `all` or JSON output, each event gets its own line.
    merges_lines: bool,
    column_widths: ColumnWidths,
    lines: Lines,
    staleness: Staleness,
    tracker: WriteTracker<'a>,
    critical_paths: Option<CriticalPaths>,
    recent: RecentOps,
    /// For each scripted client, the script step of its next operation.
    next_step: Map<SessionId, u32>,
    /// The "begins" line of a get, put or delete, held back for now. It is dropped if the line for the client's request
    /// follows, since that says the same.
    deferred_line: Option<(OpId, Line)>,
    /// Consecutive changes of one node's failure detector, which are merged into one line.
    suspicion_batch: Option<SuspicionBatch>,
    /// Messages queued at paused nodes.
    queued_messages: BTreeSet<MessageKey>,
    /// The number of active network partitions. Counted only if the network has connections, which delay messages
    /// instead of dropping them.
    active_cuts: u32,
    /// The scheduled arrival time of each in-flight message, by message number. Used only if the network has
    /// connections.
    arrival_times: dynamo_sim_core::kernel::Map<u32, SimTime>,
    paused: Vec<bool>,
    /// Each node's view of the membership.
    views: Vec<View>,
    /// The description of each membership change, by its number.
    change_descriptions: BTreeMap<u32, String>,
    /// The command whose membership change is about to appear in a view.
    pending_command: Option<Admin>,
}

/// The peers that a node starts to suspect, or to trust again, at one instant.
#[derive(Debug)]
struct SuspicionBatch {
    site: EventSite,
    is_suspicion: bool,
    line: Line,
    peers: Vec<String>,
}

/// Returns the lowercase name of an operation kind.
pub fn op_kind_name(kind: OpKind) -> &'static str {
    match kind {
        OpKind::Get => "get",
        OpKind::Put => "put",
        OpKind::Delete => "delete",
        OpKind::Update => "update",
    }
}

/// The time and the node of an event.
type EventSite = (SimTime, NodeId);

/// The content of a line: its text, and its fields for JSON.
type LineContent = (String, Vec<(&'static str, Json)>);

impl<'a> Trace<'a> {
    /// Simulates the run up to `until`, and passes each line to `on_line` as it is produced.
    ///
    /// # Errors
    /// Returns the first error from `on_line`, which aborts the run.
    pub fn simulate<E>(mut self, until: SimTime, mut on_line: impl FnMut(String) -> Result<(), E>) -> Result<(), E> {
        let config = self.names.config;
        let lines = self.lines.clone();
        let mut drain_lines = || std::iter::from_fn(|| lines.take()).try_for_each(&mut on_line);
        let end = {
            let keys = self.highlight_keys.take().or_else(|| self.filter.keys());
            let mut filtered = KeyFilter::new(&mut self, keys);
            let mut observers: [&mut dyn Observer; 1] = [&mut filtered];
            let mut simulation = Simulation::new(config, &mut observers);
            while simulation.now() <= until && simulation.steps(EVENTS_PER_POLL) {
                drain_lines()?;
            }
            // An incomplete run has no digest.
            (simulation.now() <= until).then(|| simulation.finish())
        };
        self.finish(end.as_ref());
        drain_lines()
    }

    /// Creates a trace that appends its output to `lines`.
    ///
    /// # Errors
    /// Fails if the filter names a key, node or operation that does not exist in the run.
    pub fn new(config: &'a RunConfig, filter: &TraceFilter, style: Style, lines: &Lines) -> Result<Trace<'a>, String> {
        let names = TraceFormatter { config };
        let [client, node, op] = names.column_widths();
        let initial_members = &config.ring.initial_members;
        let initial_view = View::below(initial_members.len() as u32);
        let node_count = config.node_names.len() as u32;
        Ok(Trace {
            names,
            filter: ResolvedFilter::new(filter, config)?,
            highlight_keys: None,
            losses: VecDeque::new(),
            style,
            merges_lines: style == Style::Text && !filter.all,
            column_widths: ColumnWidths { actor: (client.max(node) + node + 4).clamp(6, 32), op: op.min(20) },
            lines: lines.clone(),
            staleness: Staleness::of(&config.node.versioning, config.remembered_events),
            tracker: WriteTracker::new(config, None),
            critical_paths: None,
            recent: RecentOps::default(),
            next_step: Map::default(),
            deferred_line: None,
            suspicion_batch: None,
            queued_messages: BTreeSet::new(),
            active_cuts: 0,
            arrival_times: Default::default(),
            paused: vec![false; node_count as usize],
            views: (0..node_count)
                .map(|node| if initial_members.contains(&NodeId(node)) { initial_view.clone() } else { View::empty() })
                .collect(),
            change_descriptions: BTreeMap::new(),
            pending_command: None,
        })
    }

    /// Ends the trace with the script steps that violated their expectations, and the run's digest. Both are omitted if
    /// `end` is `None`, as for a run that was stopped early.
    pub fn finish(mut self, end: Option<&RunOutcome>) {
        self.emit_losses_before(SimTime::MAX);
        self.flush();
        let Some(end) = end else { return };
        for step in &end.steps {
            for deviation in step.broken.iter().flatten() {
                let tags = LineTags::new(Kind::Faults, "step_broken").global();
                let name = self.names.step(step.step);
                let fields = vec![("step", json!(name))];
                let text = format!("expectation failed: {deviation}");
                self.emit_line(end.ended_at, &tags, "script".into(), Some(name), (text, fields));
            }
        }
        let tags = LineTags::new(Kind::Faults, "end").global();
        let digest = format!("{:032x}", end.digest);
        let text = format!("ends after {}, digest {digest}", pluralize(end.events, "event"));
        let fields = vec![("events", json!(end.events)), ("digest", json!(digest))];
        self.emit_line(end.ended_at, &tags, "run".into(), None, (text, fields));
    }

    /// Emits the pending suspicion batch and the deferred start line, if any.
    fn flush(&mut self) {
        if self.suspicion_batch.is_none() && self.deferred_line.is_none() {
            return;
        }
        let batch = self.suspicion_batch.take().map(|batch| {
            let peers = batch.peers.join(", ");
            let text =
                if batch.is_suspicion { format!("suspects {peers}") } else { format!("no longer suspects {peers}") };
            Line { text, ..batch.line }
        });
        for line in batch.into_iter().chain(self.deferred_line.take().map(|(_, line)| line)) {
            self.lines.push(line.render(self.style, self.column_widths));
        }
    }

    fn op_name(&self, tags: &LineTags) -> Option<String> {
        tags.op.map(|op| self.names.op(op, self.recent.step(op)))
    }

    fn is_shown(&self, now: SimTime, tags: &LineTags) -> bool {
        self.filter.matches(now, tags, &self.recent)
    }

    fn emit_line(
        &mut self,
        now: SimTime,
        tags: &LineTags,
        actor: String,
        op: Option<String>,
        (text, fields): LineContent,
    ) {
        if self.is_shown(now, tags) {
            self.flush();
            let line = Line { at: now, kind: tags.kind, event: tags.event, actor, op, text, fields };
            self.lines.push(line.render(self.style, self.column_widths));
        }
    }

    /// Emits a line about an event at a node. In JSON, the fields from `content` follow the node's name.
    fn emit_node_line(
        &mut self,
        (now, node): EventSite,
        tags: LineTags,
        content: impl FnOnce(TraceFormatter<'a>) -> LineContent,
    ) {
        let tags = tags.node(node);
        if !self.is_shown(now, &tags) {
            return;
        }
        let actor = self.names.node(node);
        let (text, extra_fields) = content(self.names);
        let fields = self.style.json_fields(|| {
            let mut fields = vec![("node", json!(actor))];
            if let [key] = tags.keys.as_slice() {
                fields.push(("key", json!(self.names.key(*key))));
            }
            fields.extend(extra_fields);
            fields
        });
        let op = self.op_name(&tags);
        self.emit_line(now, &tags, actor, op, (text, fields));
    }

    fn on_initial_value(&mut self, now: SimTime, key: KeyId, version: &Version) {
        self.staleness.first_value(key, version);
        // Only initial values that the script names get a line, because there may be thousands of generated keys.
        let is_named = matches!(self.names.config.keys.first_value(key), Some(InitialValue::Literal(_)));
        let tags = LineTags::new(Kind::Storage, "first_value").detail(!is_named).key(key);
        if self.is_shown(now, &tags) {
            let key = self.names.key(key);
            let text = format!("{key} = {} on all its replicas", self.names.version(version));
            let fields = vec![("key", json!(key)), ("version", json!(self.names.export_version(version)))];
            self.emit_line(now, &tags, "start".into(), None, (text, fields));
        }
    }

    fn on_level_chosen(&mut self, now: SimTime, (op, key): (OpId, KeyId), level: ConsistencyLevel) {
        let tags = LineTags::new(Kind::Operations, "level").key(key).op(Some(op));
        let actor = self.names.session(op.session());
        let value = if let ConsistencyLevel::Count(count) = level { json!(count) } else { json!(level.to_string()) };
        let fields = vec![("client", json!(actor)), ("key", json!(self.names.key(key))), ("level", value)];
        self.emit_line(now, &tags, actor, self.op_name(&tags), (format!("chooses consistency level {level}"), fields));
    }

    fn on_resent(&mut self, now: SimTime, (op, key): (OpId, KeyId), resend: ResendKind) {
        let (event, text) = match resend {
            // The line of the retried message already shows the attempt number.
            ResendKind::Retry { after: Span::ZERO } => return,
            ResendKind::Retry { after } => {
                ("backoff", format!("backs off for {} before retrying", format_duration(after)))
            }
            ResendKind::Hedge => ("hedge", "sends a hedged get".into()),
            ResendKind::HedgeWon => ("hedge_won", "uses the response to its hedged get".into()),
            ResendKind::Denied => ("denied", "sends no further request: retry budget exhausted".into()),
        };
        let tags = LineTags::new(Kind::Operations, event).key(key).op(Some(op));
        let actor = self.names.session(op.session());
        let fields = vec![("client", json!(actor)), ("key", json!(self.names.key(key)))];
        self.emit_line(now, &tags, actor, self.op_name(&tags), (text, fields));
    }

    fn on_update_restart(&mut self, now: SimTime, [put, get]: [OpId; 2], key: KeyId, after: Span) {
        let tags = LineTags::new(Kind::Operations, "restart").key(key).op(Some(put));
        if !self.is_shown(now, &tags) {
            return;
        }
        let actor = self.names.session(put.session());
        let next = self.names.op(get, None);
        let text = format!("put refused: the update restarts as {next} after {}", format_duration(after));
        let fields = vec![("client", json!(actor)), ("key", json!(self.names.key(key)))];
        self.emit_line(now, &tags, actor, self.op_name(&tags), (text, fields));
    }

    fn on_started(&mut self, now: SimTime, (op, kind, is_part): (OpId, OpKind, bool), session: SessionId, key: KeyId) {
        let step = self.next_step.remove(&session);
        self.recent.record_start(op, key, step);
        if kind == OpKind::Get {
            self.recent.record_read(op);
        }
        let tags = LineTags::new(Kind::Operations, "started").detail(is_part).key(key).op(Some(op));
        if !self.is_shown(now, &tags) {
            return;
        }
        self.flush();
        let actor = self.names.session(session);
        let text = format!("begins: {} {}", op_kind_name(kind), self.names.key(key));
        let fields = self.style.json_fields(|| {
            vec![
                ("client", json!(actor)),
                ("key", json!(self.names.key(key))),
                ("operation", json!(op_kind_name(kind))),
                ("part", json!(is_part)),
            ]
        });
        let op_name = self.op_name(&tags);
        let line = Line { at: now, kind: tags.kind, event: tags.event, actor, op: op_name, text, fields };
        let may_be_redundant = self.merges_lines && kind != OpKind::Update && self.filter.shows_kind(Kind::Messages);
        if may_be_redundant {
            self.deferred_line = Some((op, line));
        } else {
            self.lines.push(line.render(self.style, self.column_widths));
        }
    }

    fn on_finished(&mut self, now: SimTime, finished: &FinishedOperation<'_>) {
        let is_ok = finished.outcome == Outcome::Ok;
        let is_get = finished.kind == OpKind::Get;
        let verdict = if is_ok && is_get {
            Some(self.staleness.read(finished.key, finished.sent_at, finished.read))
        } else {
            None
        };
        if is_ok
            && matches!(finished.kind, OpKind::Put | OpKind::Delete)
            && let Some(version) = finished.written
        {
            self.staleness.acked(now, finished.key, version, finished.sent_at, finished.context);
        }
        // An update is reported as a whole. Of its parts, only a successful read is shown by default.
        let is_detail = finished.part && !(is_ok && is_get);
        let tags =
            LineTags::new(Kind::Operations, "finished").detail(is_detail).key(finished.key).op(Some(finished.op));
        if !self.is_shown(now, &tags) {
            return;
        }
        let latency = finished.ended_at.since(finished.intended_at);
        let actor = self.names.session(finished.session);
        let key = self.names.key(finished.key);
        let mut text = format!("{} {key}: ", op_kind_name(finished.kind));
        let mut fields = self.style.json_fields(|| {
            vec![
                ("client", json!(actor)),
                ("key", json!(key)),
                ("operation", json!(op_kind_name(finished.kind))),
                ("part", json!(finished.part)),
                ("outcome", json!(finished.outcome.word())),
                ("latency_ms", json!(latency.as_ms())),
            ]
        });
        if is_ok && is_get {
            text.push_str(&self.names.versions(finished.read));
            fields.append(&mut self.style.json_fields(|| {
                vec![
                    ("values", finished.read.iter().map(|version| self.names.export_value(version.value())).collect()),
                    ("versions", finished.read.iter().map(|version| self.names.export_version(version)).collect()),
                ]
            }));
        } else {
            text.push_str(&format_outcome(finished.outcome));
        }
        text.push_str(&format!(", after {}", format_duration(latency)));
        if let Some(verdict) = verdict {
            fields.push(("missed", json!(verdict.missed)));
            if verdict.is_stale() {
                let age = format_duration(verdict.age(finished.sent_at));
                let writes = pluralize(verdict.missed, "acknowledged write");
                let oldest = if verdict.missed == 1 { "" } else { "the oldest " };
                text.push_str(&format!("  STALE: misses {writes}, {oldest}{age} old"));
                if let Some(reason) = self.tracker.stale_read_summary(finished.op) {
                    text.push_str(&format!("; {reason}"));
                    fields.push(("why", json!(reason)));
                }
            }
        }
        let op = self.op_name(&tags);
        self.emit_line(now, &tags, actor, op, (text, fields));
    }
}

impl Observer for Trace<'_> {
    fn interest(&self) -> Interest {
        Interest { steps: self.critical_paths.is_some(), ..self.tracker.interest() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        self.emit_losses_before(now);
        self.tracker.observe(now, observation);
        if let Some(paths) = &mut self.critical_paths {
            paths.observe(now, observation);
        }
        match observation {
            Observation::FirstValue { key, version } => self.on_initial_value(now, *key, version),
            Observation::Started { op, kind, session, key, part, .. } => {
                self.on_started(now, (*op, *kind, *part), *session, *key);
            }
            Observation::LevelChosen { op, key, level, .. } => self.on_level_chosen(now, (*op, *key), *level),
            Observation::Resent { op, key, resend, .. } => self.on_resent(now, (*op, *key), *resend),
            &Observation::UpdateRestarts { put, get, key, after, .. } => {
                self.on_update_restart(now, [put, get], key, after)
            }
            Observation::Finished(finished) => {
                self.on_finished(now, finished);
                self.emit_critical_path(now, finished);
            }
            Observation::Node { node, note, nodes, .. } => self.on_node_event((now, *node), note, *nodes),
            Observation::Sent { header, message, fate, .. } => self.on_sent(now, *header, message, *fate),
            Observation::Arrived { header, sent_at, message, end } => {
                self.on_arrived(now, *header, *sent_at, message, *end);
            }
            Observation::StepBegins { step } => self.on_step(now, *step),
            Observation::FaultBegins { step } => self.on_fault(now, *step, true),
            Observation::FaultEnds { step, .. } => self.on_fault(now, *step, false),
            Observation::Down { node, crashed, .. } => self.on_down((now, *node), *crashed),
            Observation::Up { node, .. } => self.on_up((now, *node)),
            Observation::DataLost { node, nodes, .. } => self.on_data_lost((now, *node), *nodes),
            // These observations are not events of the run.
            Observation::Placed { .. }
            | Observation::Over(_)
            | Observation::Merged { .. }
            | Observation::MultiGetEnded(_)
            | Observation::WindowOpens { .. }
            | Observation::WindowCloses { .. }
            | Observation::Bucket { .. }
            | Observation::Due { .. }
            | Observation::MissedOnlyRemoteWrites
            | Observation::BeforeReaches { .. }
            | Observation::Levels(_)
            | Observation::MembersChanged(_)
            | Observation::SeriesBoundary { .. }
            | Observation::SeriesDrained { .. }
            | Observation::Handled(_)
            | Observation::RingFetched { .. }
            | Observation::Inspected { .. }
            | Observation::LoadWindow { .. } => {}
        }
    }
}
