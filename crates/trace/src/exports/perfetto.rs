//! Exports a recording as JSON trace events, which Perfetto (ui.perfetto.dev) and Chrome's `about:tracing` can open.
//!
//! Nodes and client groups become processes, and operations become slices on the threads of their sessions. A message
//! is a flow from a slice at its sender to one at its receiver. Source: "Trace Event Format", Google, 2016.
//!
//! A flow is bound to its two slices by `bind_id`. Separate flow events are bound by time, which joins the wrong slices
//! whenever a node handles several messages at one instant.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use dynamo_sim_core::cluster::{Action, Reception, RunConfig};
use dynamo_sim_core::kernel::{Endpoint, NodeId, OpId, SessionId, SimTime, Span};
use dynamo_sim_core::workload::Routing;
use dynamo_sim_data::narration::{TraceFormatter, drop_reason_keyword, parent_op};

use crate::op_kind_name;
use crate::recording::{MessageStatus, Recording, SpanKind};

/// The duration of the slices at a message's ends. Sending and receiving take no time, but a flow must be bound to a
/// slice.
const MIN_SLICE_DURATION: Span = Span(1);

/// An entry in the time-ordered list of events.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    /// A slice with its duration and index. Longer slices sort first, so that shorter ones nest within them.
    Slice(std::cmp::Reverse<Span>, u32),
    Sent(u32),
    Arrived(u32),
    /// An increment or decrement of the number of hints that a node holds, or of peers that it suspects.
    CounterChange(Counter, NodeId, i32),
    /// The queueing time of a storage task that begins now.
    QueueWait(NodeId, Span),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Counter {
    Hints,
    Suspects,
}

/// The process id for faults. The ids of nodes follow, then those of client groups. Perfetto reserves 0 for the
/// kernel's idle task.
const FAULTS_PID: u32 = 1;

/// A thread of a process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Track {
    /// The occurrences of the fault of the step with this index.
    Fault(u32),
    Messages(NodeId),
    /// The intervals in which a node is crashed or paused.
    State(NodeId),
    /// One lane of a session. Overlapping operations get additional lanes. Messages are on the first lane.
    Session(SessionId, u32),
}

impl Track {
    fn from_endpoint(endpoint: Endpoint) -> Track {
        match (endpoint.as_node(), endpoint.as_client()) {
            (Some(node), _) => Track::Messages(node),
            (None, Some(session)) => Track::Session(session, 0),
            (None, None) => unreachable!("an end is a node or a client"),
        }
    }
}

struct Slice {
    track: Track,
    name: String,
    duration: Span,
    arguments: String,
}

struct PerfettoWriter<'a> {
    recording: &'a Recording,
    names: TraceFormatter<'a>,
    text: String,
    slices: Vec<Slice>,
    events: Vec<(SimTime, Event)>,
    /// The latest operation and its end time, for each lane of each session.
    lanes: BTreeMap<SessionId, Vec<(OpId, SimTime)>>,
    /// The `tid` of each track in use.
    threads: BTreeMap<Track, u32>,
}

/// Returns the trace events for the messages and operations with the given indices, and for all faults and counters.
pub fn perfetto_json(
    recording: &Recording,
    config: &RunConfig,
    messages: &[u32],
    operations: &BTreeSet<u32>,
) -> String {
    let mut writer = PerfettoWriter {
        recording,
        names: TraceFormatter { config },
        text: String::from("{\"displayTimeUnit\":\"ms\",\"traceEvents\":[\n"),
        slices: Vec::new(),
        events: Vec::with_capacity(2 * messages.len()),
        lanes: BTreeMap::new(),
        threads: BTreeMap::new(),
    };
    writer.add_operations(operations);
    writer.add_fault_spans();
    writer.add_counters();
    for &index in messages {
        let message = &recording.messages[index as usize];
        writer.threads.extend([message.from, message.to].map(|endpoint| (Track::from_endpoint(endpoint), 0)));
        writer.events.push((message.sent_at, Event::Sent(index)));
        if matches!(message.status, MessageStatus::Arrived(Reception::Taken)) {
            writer.events.push((message.arrives_at.max(message.sent_at + MIN_SLICE_DURATION), Event::Arrived(index)));
        }
    }
    writer.events.sort_unstable();
    writer.write()
}

fn json_string(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Formats nanoseconds as microseconds with a fraction.
fn format_micros(ns: u64) -> String {
    format!("{}.{:03}", ns / 1_000, ns % 1_000)
}

impl PerfettoWriter<'_> {
    /// Returns the `pid` and `tid` of a track.
    fn track_ids(&self, track: Track) -> (u32, u32) {
        let process = match track {
            Track::Fault(_) => FAULTS_PID,
            Track::Messages(node) | Track::State(node) => self.node_pid(node),
            Track::Session(session, _) => self.session_pid(session),
        };
        (process, self.threads[&track])
    }

    /// Returns the `pid` of a node. A coordinator that is embedded in clients belongs to the process of their group.
    fn node_pid(&self, node: NodeId) -> u32 {
        let config = self.names.config;
        let Some(hidden_index) = node.index().checked_sub(config.node_names.len()) else {
            return FAULTS_PID + 1 + node.0;
        };
        let mut groups = config.groups.iter().filter(|group| matches!(group.routing, Routing::ClientDriven { .. }));
        self.session_pid(groups.nth(hidden_index).expect("a hidden node belongs to a group").first_session)
    }

    fn session_pid(&self, session: SessionId) -> u32 {
        let config = self.names.config;
        let group = config.groups.partition_point(|group| group.first_session.0 + group.sessions <= session.0);
        let first_scripted = config.groups.last().map_or(0, |group| group.first_session.0 + group.sessions);
        let offset = if session.0 < first_scripted {
            group as u32
        } else {
            config.groups.len() as u32 + session.0 - first_scripted
        };
        FAULTS_PID + 1 + config.node_names.len() as u32 + offset
    }

    fn add_slice(&mut self, time: SimTime, slice: Slice) {
        let order = std::cmp::Reverse(slice.duration);
        self.events.push((time, Event::Slice(order, self.slices.len() as u32)));
        self.threads.insert(slice.track, 0);
        self.slices.push(slice);
    }

    /// Adds the slices of the selected operations, including the get and the put of each update.
    fn add_operations(&mut self, selected: &BTreeSet<u32>) {
        let recording = self.recording;
        let selected: BTreeSet<OpId> =
            selected.iter().map(|index| parent_op(recording.operations[*index as usize].id)).collect();
        for operation in
            recording.operations.iter().filter(|operation| selected.contains(&recording.parent_id(operation.id)))
        {
            let ended_at = operation.ended_at.unwrap_or(recording.end).max(operation.started_at + MIN_SLICE_DURATION);
            // A script may begin an operation before the same client's previous operation has finished.
            let lanes = self.lanes.entry(operation.session).or_default();
            let parent_id = recording.parent_id(operation.id);
            let free_lane = lanes
                .iter()
                .position(|(last, end)| (operation.is_part && *last == parent_id) || *end <= operation.started_at);
            let lane = free_lane.unwrap_or(lanes.len());
            if lane == lanes.len() {
                lanes.push((parent_id, ended_at));
            }
            lanes[lane] = (parent_id, ended_at.max(lanes[lane].1));
            let track = Track::Session(operation.session, lane as u32);
            let outcome = operation.outcome.map_or("under way", |outcome| outcome.word());
            let name = self.names.op(operation.id, operation.step);
            let arguments = format!(
                "\"operation\":{},\"outcome\":\"{outcome}\",\"missed_writes\":{}",
                json_string(&name),
                operation.missed_count
            );
            let name = format!("{} {}", op_kind_name(operation.kind), self.names.key(operation.key));
            self.add_slice(
                operation.started_at,
                Slice { track, name, duration: ended_at.since(operation.started_at), arguments },
            );
        }
    }

    /// Adds slices for faults, and for nodes that are down or paused.
    fn add_fault_spans(&mut self) {
        let recording = self.recording;
        for (index, span) in recording.spans.iter().enumerate() {
            let (track, name) = match &span.kind {
                SpanKind::Fault(step) => {
                    let action: &Action = &self.names.config.steps[*step as usize].action;
                    (Track::Fault(*step), self.names.action(action))
                }
                SpanKind::Crashed(node, _) => (Track::State(*node), "crashed".to_string()),
                SpanKind::Paused(node) => (Track::State(*node), "paused".to_string()),
                SpanKind::Suspects(node, _) => {
                    self.events.push((span.from, Event::CounterChange(Counter::Suspects, *node, 1)));
                    self.events.push((span.to, Event::CounterChange(Counter::Suspects, *node, -1)));
                    continue;
                }
            };
            let length = span.to.since(span.from).max(MIN_SLICE_DURATION);
            self.add_slice(
                span.from,
                Slice { track, name, duration: length, arguments: format!("\"stretch\":{index}") },
            );
        }
    }

    fn add_counters(&mut self) {
        for hint in &self.recording.hints {
            self.events.push((hint.at, Event::CounterChange(Counter::Hints, hint.holder, 1)));
            self.events
                .extend(hint.removal.map(|(end, _)| (end, Event::CounterChange(Counter::Hints, hint.holder, -1))));
        }
        self.events.extend(
            self.recording.queue_waits.iter().map(|(time, node, waited)| (*time, Event::QueueWait(*node, *waited))),
        );
    }

    fn write(mut self) -> String {
        self.write_metadata();
        let mut counts: BTreeMap<(Counter, NodeId), i32> = BTreeMap::new();
        let mut events = std::mem::take(&mut self.events).into_iter().peekable();
        while let Some((time, event)) = events.next() {
            match event {
                Event::Slice(_, index) => {
                    let Slice { track, name, duration: length, arguments } = &self.slices[index as usize];
                    let (process, thread) = self.track_ids(*track);
                    let _ = writeln!(
                        self.text,
                        "{{\"ph\":\"X\",\"pid\":{process},\"tid\":{thread},\"ts\":{},\"dur\":{},\"name\":{},\"args\":{{{arguments}}}}},",
                        format_micros(time.0),
                        format_micros(length.0),
                        json_string(name)
                    );
                }
                Event::Sent(index) => self.write_message_slice(time, index, true),
                Event::Arrived(index) => self.write_message_slice(time, index, false),
                Event::CounterChange(counter, node, delta) => {
                    let count = counts.entry((counter, node)).or_default();
                    *count += delta;
                    // If a counter changes several times at one instant, only its last value is written.
                    let is_same = |(next_time, next): &(SimTime, Event)| {
                        *next_time == time
                            && matches!(next, Event::CounterChange(kind, other, _) if (*kind, *other) == (counter, node))
                    };
                    if events.peek().is_some_and(is_same) {
                        continue;
                    }
                    let name = if counter == Counter::Hints { "hints" } else { "suspects" };
                    let count = f64::from(*count);
                    self.write_counter(time, node, name, count);
                }
                Event::QueueWait(node, waited) => self.write_counter(time, node, "storage queue (ms)", waited.as_ms()),
            }
        }
        // JSON does not allow a trailing comma.
        self.text.truncate(self.text.trim_end().trim_end_matches(',').len());
        self.text.push_str("\n]}\n");
        self.text
    }

    fn write_counter(&mut self, time: SimTime, node: NodeId, name: &str, value: f64) {
        let process = self.node_pid(node);
        let time = format_micros(time.0);
        let _ = writeln!(
            self.text,
            "{{\"ph\":\"C\",\"pid\":{process},\"ts\":{time},\"name\":\"{name}\",\"args\":{{\"value\":{value}}}}},"
        );
    }

    /// Writes the sending or the receipt of a message as a slice, with a flow if the message arrives.
    fn write_message_slice(&mut self, time: SimTime, index: u32, is_sender: bool) {
        let message = &self.recording.messages[index as usize];
        let (process, thread) = self.track_ids(Track::from_endpoint(if is_sender { message.from } else { message.to }));
        let time = format_micros(time.0);
        let length = format_micros(MIN_SLICE_DURATION.0);
        let leg = message.leg.name();
        let arrives = matches!(message.status, MessageStatus::Arrived(Reception::Taken));
        let fate = match message.status {
            _ if !is_sender => "taken",
            MessageStatus::InFlight => "under way",
            MessageStatus::Lost(reason) => drop_reason_keyword(reason),
            MessageStatus::Arrived(Reception::Taken) => "sent",
            MessageStatus::Arrived(Reception::Stopped) => "cut on its way",
            MessageStatus::Arrived(Reception::ReceiverDown) => "receiver down",
            MessageStatus::Arrived(Reception::ReceiverPaused) => "receiver paused",
        };
        let lost = if is_sender && message.status.is_lost() { "LOST " } else { "" };
        let direction = if is_sender { "flow_out" } else { "flow_in" };
        let flow =
            if arrives { format!("\"bind_id\":\"{:#x}\",\"{direction}\":true,", index + 1) } else { String::new() };
        let _ = writeln!(
            self.text,
            "{{\"ph\":\"X\",\"pid\":{process},\"tid\":{thread},\"ts\":{time},\"dur\":{length},\"cat\":\"message\",\
             \"name\":\"{lost}{leg}\",{flow}\"args\":{{\"message\":{index},\"fate\":\"{fate}\"}}}},"
        );
    }

    /// Assigns thread IDs, and writes the names of processes and threads.
    fn write_metadata(&mut self) {
        let config = self.names.config;
        let clients = dynamo_sim_data::narration::group_names(config);
        let processes = std::iter::once("faults").chain(config.node_names.iter().map(String::as_str)).chain(clients);
        let mut ids = FAULTS_PID..;
        for (name, process) in processes.zip(&mut ids) {
            let name = json_string(name);
            let _ = writeln!(
                self.text,
                "{{\"ph\":\"M\",\"pid\":{process},\"ts\":0,\"name\":\"process_name\",\"args\":{{\"name\":{name}}}}},\n\
                 {{\"ph\":\"M\",\"pid\":{process},\"ts\":0,\"name\":\"process_sort_index\",\"args\":{{\"sort_index\":{process}}}}},"
            );
        }
        // As in Linux, threads and processes share one ID space: a thread with the ID of a process is its main thread.
        for (thread, id) in self.threads.values_mut().zip(ids) {
            *thread = id;
        }
        for &track in self.threads.keys() {
            let (process, thread) = self.track_ids(track);
            let name = json_string(&match track {
                Track::Fault(step) => self.names.step(step),
                Track::Messages(_) => "messages".into(),
                Track::State(_) => "process".into(),
                Track::Session(session, _) => self.names.session(session),
            });
            let _ = writeln!(
                self.text,
                "{{\"ph\":\"M\",\"pid\":{process},\"tid\":{thread},\"ts\":0,\"name\":\"thread_name\",\"args\":{{\"name\":{name}}}}},"
            );
        }
    }
}
