//! Builds a sequence diagram from a few messages of a run. Time runs downwards, and each client and node is a column.
//!
//! A message is normally a horizontal arrow in the row of its arrival. If its sender does something else before it
//! arrives, the arrow is slanted instead, so that the events in each column appear in their true order.
//!
//! `scope` selects the content, and `draw` and `mermaid` render the diagram.

mod draw;
mod incidents;
mod labels;
mod mermaid;
mod scope;
pub(crate) mod violations;

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::runs::{Checks, simulate};
use dynamo_sim_core::check::Property;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{Endpoint, KeyId, NodeId, SimTime, Span};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::version::{Scheme, Version};
use dynamo_sim_data::InputError;
use dynamo_sim_data::narration::TraceFormatter;
use incidents::{Incident, IncidentKind};
use scope::Scope;

use crate::TraceFilter;
use crate::recording::{CreatedVersion, Message, Recording};

/// A gap between rows counts as a pause if it is longer than this many times the median gap.
const PAUSE_FACTOR: u64 = 6;

/// Limits time markers to about one for every this many rows. Only the longest pauses get one.
const ROWS_PER_PAUSE: usize = 8;

/// A sequence diagram before it is drawn.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Diagram {
    /// Columns in the order of their first messages.
    participants: Vec<Participant>,
    /// The rows, from top to bottom.
    rows: Vec<DiagramRow>,
    brackets: Vec<Bracket>,
    outages: Vec<Outage>,
}

/// The rows in which a node is crashed or paused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Outage {
    column: usize,
    from: usize,
    /// `None` if the outage lasts beyond the last row.
    to: Option<usize>,
}

#[derive(Clone, PartialEq, Debug)]
struct Participant {
    name: String,
    is_client: bool,
}

#[derive(Clone, PartialEq, Debug)]
enum DiagramRow {
    /// A marker that time has advanced to this instant without any event to show.
    Time(SimTime),
    /// A horizontal rule for an event that concerns the whole cluster.
    Rule(String),
    /// A note at the column with this index.
    Note(usize, String),
    /// A violation, shown at one column or across all columns.
    Violation(Option<usize>, String),
    Message(Arrow),
    /// The arrival of a message that was sent in the row with this index.
    Arrival(usize, Arrow),
}

#[derive(Clone, PartialEq, Debug)]
struct Arrow {
    from: usize,
    to: usize,
    text: String,
    is_response: bool,
    delivery: Delivery,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Delivery {
    SameRow,
    /// The message arrives in a later row.
    LaterRow,
    Lost,
}

/// A bracket that links two related rows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Bracket {
    rows: (usize, usize),
    kind: BracketKind,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum BracketKind {
    /// Neither write had seen the other.
    Concurrent,
    /// The read missed the write.
    Missed,
}

/// The sort key of a row: its time, followed by a rank and an index that break ties at the same instant.
type Slot = (SimTime, u8, usize);

// The ranks of rows at the same instant, from top to bottom.
const RULE_RANK: u8 = 0;
const ARRIVAL_RANK: u8 = 1;
const NOTE_RANK: u8 = 2;
const OUTCOME_RANK: u8 = 3;
const SEND_RANK: u8 = 4;
const VIOLATION_RANK: u8 = 5;

/// A message that the diagram shows.
struct DrawnMessage<'a> {
    message: &'a Message,
    index: usize,
    /// Whether the send gets its own row, which makes the arrow slanted.
    is_slanted: bool,
}

impl DrawnMessage<'_> {
    fn is_lost(&self) -> bool {
        self.message.status.is_lost()
    }

    fn arrival_slot(&self) -> Slot {
        if self.is_lost() { self.send_slot() } else { (self.message.arrives_at, ARRIVAL_RANK, self.index) }
    }

    fn send_slot(&self) -> Slot {
        let is_horizontal = !self.is_slanted && !self.is_lost();
        if is_horizontal { self.arrival_slot() } else { (self.message.sent_at, SEND_RANK, self.index) }
    }
}

/// The content of a row, before columns and rows are numbered.
enum Item {
    Rule(String),
    Note(Endpoint, String),
    Violation(Option<Endpoint>, String),
    Send(usize),
    Arrival(usize),
}

/// Collects a diagram's items and arranges them in rows and columns.
struct DiagramBuilder<'a> {
    recording: &'a Recording,
    names: TraceFormatter<'a>,
    messages: Vec<DrawnMessage<'a>>,
    scope: &'a Scope,
    items: BTreeMap<Slot, Item>,
    /// The slot in which each version is created, by the index of the version.
    version_slots: BTreeMap<u32, Slot>,
    brackets: Vec<(Slot, Slot, BracketKind)>,
    /// The slots of the notes at which nodes go down and come back up.
    outages: Vec<(Slot, Option<Slot>)>,
}

impl Diagram {
    /// Builds the diagram of the events that `filter` selects, including violations of `properties`.
    ///
    /// # Errors
    /// Fails if the filter names something that does not exist in the run, selects nothing, or selects more than fits
    /// into a figure.
    pub fn from_recording(
        recording: &Recording,
        config: &RunConfig,
        filter: &TraceFilter,
        properties: BTreeSet<Property>,
    ) -> Result<Diagram, InputError> {
        let run = simulate(config, 0, &Checks { properties, ..Checks::default() }.into(), false);
        let scope = Scope::from_filter(recording, config, filter, &run)?;
        let shown = scope.messages.iter().map(|index| &recording.messages[*index as usize]);
        let to_drawn = |(number, message)| DrawnMessage { message, index: number, is_slanted: false };
        let mut builder = DiagramBuilder {
            recording,
            names: TraceFormatter { config },
            messages: shown.enumerate().map(to_drawn).collect(),
            scope: &scope,
            items: BTreeMap::new(),
            version_slots: BTreeMap::new(),
            brackets: Vec::new(),
            outages: Vec::new(),
        };
        builder.add_versions();
        builder.add_outcome_notes();
        builder.add_siblings();
        builder.add_incidents(incidents::collect_incidents(recording, config, &run.end.moves, &scope));
        builder.add_violations();
        builder.add_messages();
        Ok(builder.finish())
    }
}

impl<'a> DiagramBuilder<'a> {
    fn is_participant(&self, endpoint: Endpoint) -> bool {
        self.messages.iter().any(|drawn| drawn.message.from == endpoint || drawn.message.to == endpoint)
    }

    fn add(&mut self, time: SimTime, rank: u8, item: Item) -> Slot {
        let slot = (time, rank, self.items.len() + self.messages.len());
        self.items.insert(slot, item);
        slot
    }

    /// Returns the creator of a version: a node, or a client that acts as its own coordinator.
    fn creator(&self, created: &CreatedVersion) -> Option<Endpoint> {
        let node = created.version.dot().actor.node();
        if node.index() < self.names.config.node_names.len() {
            return Some(Endpoint::node(node));
        }
        created.operation.map(|op_index| Endpoint::client(self.recording.operations[op_index as usize].session))
    }

    fn add_versions(&mut self) {
        let created = self
            .scope
            .operations
            .iter()
            .flat_map(|op_index| &self.recording.operations[*op_index as usize].created_versions);
        let created: BTreeSet<u32> = created.copied().collect();
        for index in created {
            let created = &self.recording.versions[index as usize];
            let Some(creator) = self.creator(created).filter(|creator| self.is_participant(*creator)) else { continue };
            let version = labels::version_label(self.names, &created.version);
            let concurrent = self.concurrent_predecessor(index);
            if let Some(lost) = created.lost_at {
                self.add(lost, VIOLATION_RANK, Item::Violation(None, format!("{version} is LOST")));
            }
            if self.scope.is_client_view {
                continue;
            }
            let clause = concurrent.map_or(String::new(), |(earlier, _)| {
                let earlier = &self.recording.versions[earlier as usize].version;
                format!(", has not seen {}", self.names.version_id(earlier))
            });
            let slot = self.add(created.at, NOTE_RANK, Item::Note(creator, format!("{version}{clause}")));
            self.brackets.extend(concurrent.map(|(_, earlier)| (earlier, slot, BracketKind::Concurrent)));
            self.version_slots.insert(index, slot);
        }
    }

    /// Among the versions already drawn, returns the latest one of the same key that version `later` had not seen, with
    /// its slot. Returns `None` under last write wins, where concurrency is not tracked.
    fn concurrent_predecessor(&self, later: u32) -> Option<(u32, Slot)> {
        if self.names.config.node.versioning.scheme == Scheme::LastWriteWins {
            return None;
        }
        let key = self.recording.versions[later as usize].key;
        let seen = self.recording.ancestors(later);
        let is_unseen = |earlier: u32| self.recording.versions[earlier as usize].key == key && !seen.contains(&earlier);
        self.version_slots
            .iter()
            .rev()
            .find(|(earlier, _)| is_unseen(**earlier))
            .map(|(earlier, slot)| (*earlier, *slot))
    }

    /// Adds notes for the outcomes that no response shows: client timeouts, and the writes that reads missed.
    fn add_outcome_notes(&mut self) {
        for &index in &self.scope.operations {
            let operation = &self.recording.operations[index as usize];
            let Some(ended_at) = operation.ended_at else { continue };
            let client = Endpoint::client(operation.session);
            if let Some(text) = labels::outcome_note(self.recording, self.names, operation) {
                let item = if operation.missed_count > 0 {
                    Item::Violation(Some(client), text)
                } else {
                    Item::Note(client, text)
                };
                let slot = self.add(ended_at, OUTCOME_RANK, item);
                let missed = operation.missed_versions.iter().filter_map(|missed| self.version_slots.get(missed));
                self.brackets.extend(missed.map(|missed| (*missed, slot, BracketKind::Missed)));
            }
        }
    }

    /// Adds a note wherever a replica stores one of the diagram's versions as a sibling of others.
    fn add_siblings(&mut self) {
        let Scope { from: first, to: last, ref keys, .. } = *self.scope;
        let is_drawn = |version: &Version| {
            self.recording.version_index(version).is_some_and(|index| self.version_slots.contains_key(&index))
        };
        let mut before: BTreeMap<(NodeId, KeyId), &[Version]> = BTreeMap::new();
        let mut shown = Vec::new();
        for stored in
            self.recording.storage_changes.iter().filter(|stored| stored.at <= last && keys.contains(&stored.key))
        {
            let before = before.insert((stored.node, stored.key), &stored.versions).unwrap_or_default();
            let has_new_version = stored.versions.iter().any(|version| !before.contains(version) && is_drawn(version));
            if has_new_version && stored.versions.len() > 1 && stored.at >= first {
                shown.push(stored);
            }
        }
        for stored in shown {
            if self.is_participant(Endpoint::node(stored.node)) {
                let values: Vec<String> =
                    stored.versions.iter().map(|version| labels::value_label(self.names, version)).collect();
                let text = format!("keeps {}", values.join(" | "));
                self.add(stored.at, NOTE_RANK, Item::Note(Endpoint::node(stored.node), text));
            }
        }
    }

    fn add_incidents(&mut self, incidents: Vec<Incident>) {
        let mut down: BTreeMap<NodeId, Slot> = BTreeMap::new();
        for Incident { at, node, text, kind } in incidents {
            if kind == IncidentKind::Deletion && self.scope.is_client_view {
                continue;
            }
            let Some(node) = node else {
                self.add(at, RULE_RANK, Item::Rule(text));
                continue;
            };
            let rank = if kind == IncidentKind::Deletion { NOTE_RANK } else { RULE_RANK };
            // The note names its node, since a long note also covers other columns.
            let text = format!("{} {text}", self.names.node(node));
            let slot = self.add(at, rank, Item::Note(Endpoint::node(node), text));
            match kind {
                IncidentKind::Down => _ = down.entry(node).or_insert(slot),
                IncidentKind::Up => self.outages.extend(down.remove(&node).map(|from| (from, Some(slot)))),
                IncidentKind::Deletion | IncidentKind::Other => {}
            }
        }
        self.outages.extend(down.into_values().map(|from| (from, None)));
    }

    fn add_violations(&mut self) {
        for violation in &self.scope.violations {
            let text = format!("VIOLATED {}: {}", violation.subject, violation.example);
            self.add(violation.at, VIOLATION_RANK, Item::Violation(None, text));
        }
    }

    /// Assigns rows to messages.
    fn add_messages(&mut self) {
        // A message must not appear to be sent after its sender's later events. Giving one send its own row may put
        // another message out of order, so repeat until none is.
        while let Some(index) = self.messages.iter().position(|drawn| self.is_out_of_order(drawn)) {
            self.messages[index].is_slanted = true;
        }
        for (number, drawn) in self.messages.iter().enumerate() {
            self.items.insert(drawn.send_slot(), Item::Send(number));
            if drawn.is_slanted {
                self.items.insert(drawn.arrival_slot(), Item::Arrival(number));
            }
        }
    }

    fn is_out_of_order(&self, drawn: &DrawnMessage<'_>) -> bool {
        let sender = drawn.message.from;
        let sent = drawn.message.sent_at;
        let slot = drawn.send_slot();
        if drawn.is_slanted || drawn.is_lost() {
            return false;
        }
        let message_events = self.messages.iter().flat_map(|other| {
            let sending = (other.message.from, other.message.sent_at, other.send_slot());
            let arrival = (other.message.to, other.message.arrives_at, other.arrival_slot());
            [Some(sending), (!other.is_lost()).then_some(arrival)].into_iter().flatten()
        });
        let notes = self.items.iter().filter_map(|(slot, item)| match item {
            Item::Note(endpoint, _) | Item::Violation(Some(endpoint), _) => Some((*endpoint, slot.0, *slot)),
            _ => None,
        });
        message_events
            .chain(notes)
            .any(|(endpoint, time, other_slot)| endpoint == sender && time > sent && other_slot < slot)
    }

    fn finish(self) -> Diagram {
        let mut diagram = Diagram::default();
        for endpoint in self.messages.iter().flat_map(|drawn| [drawn.message.from, drawn.message.to]) {
            diagram.column(endpoint, self.names);
        }
        let row_by_slot = self.add_rows(&mut diagram);

        for (from, to, kind) in &self.brackets {
            diagram.brackets.push(Bracket { rows: (row_by_slot[from], row_by_slot[to]), kind: *kind });
        }
        for (from, to) in &self.outages {
            let DiagramRow::Note(column, _) = diagram.rows[row_by_slot[from]] else {
                unreachable!("an outage begins at a note")
            };
            diagram.outages.push(Outage { column, from: row_by_slot[from], to: to.map(|to| row_by_slot[&to]) });
        }
        if self.messages.is_empty() {
            for node in &self.scope.nodes {
                diagram.column(Endpoint::node(*node), self.names);
            }
        }
        if self.scope.omitted_count > 0 {
            diagram.rows.push(DiagramRow::Rule(format!(
                "not shown: {}",
                pluralize(self.scope.omitted_count, "background message")
            )));
        }
        diagram
    }

    /// Returns the time at which an item starts. A horizontal arrow is in the row of its arrival, but was sent earlier.
    fn start_time(&self, slot: &Slot, item: &Item) -> SimTime {
        match item {
            Item::Send(number) => self.messages[*number].message.sent_at,
            _ => slot.0,
        }
    }

    /// Adds a row for each item and a time marker after each pause. Returns the row index of each slot.
    fn add_rows(&self, diagram: &mut Diagram) -> BTreeMap<Slot, usize> {
        let always_shows_time = |slot: &Slot| matches!(slot.1, RULE_RANK | VIOLATION_RANK);
        let times: Vec<SimTime> = self
            .items
            .iter()
            .filter(|(slot, _)| !always_shows_time(slot))
            .map(|(slot, item)| self.start_time(slot, item))
            .collect();
        let thresholds = GapThresholds::from_times(&times);

        let mut row_by_slot: BTreeMap<Slot, usize> = BTreeMap::new();
        let mut send_rows = vec![0; self.messages.len()];
        let mut previous_time = None;
        for (slot, item) in &self.items {
            let start = self.start_time(slot, item);
            let max_gap = match item {
                // A reader looks up faults and violations by their times.
                _ if always_shows_time(slot) => Span::ZERO,
                Item::Send(number) if self.messages[*number].message.operation.is_none() => thresholds.pause,
                _ => thresholds.marker,
            };
            if previous_time.is_none_or(|previous_time| start.since(previous_time) > max_gap) {
                diagram.rows.push(DiagramRow::Time(start));
            }

            let is_same_instant = previous_time.replace(slot.0) == Some(start);
            row_by_slot.insert(*slot, diagram.rows.len());
            let row = match item {
                Item::Rule(text) => DiagramRow::Rule(text.clone()),
                Item::Note(endpoint, text) => DiagramRow::Note(diagram.column(*endpoint, self.names), text.clone()),
                Item::Violation(endpoint, text) => {
                    DiagramRow::Violation(endpoint.map(|endpoint| diagram.column(endpoint, self.names)), text.clone())
                }
                Item::Arrival(number) => {
                    DiagramRow::Arrival(send_rows[*number], self.arrow(&self.messages[*number], diagram))
                }
                Item::Send(number) => {
                    let arrow = self.arrow(&self.messages[*number], diagram);
                    send_rows[*number] = diagram.rows.len();
                    // A message that goes to several receivers at the same time is labelled only once.
                    if let Some(DiagramRow::Message(last)) = diagram.rows.last()
                        && (last.delivery, last.from, &last.text) == (Delivery::LaterRow, arrow.from, &arrow.text)
                        && arrow.delivery == Delivery::LaterRow
                        && is_same_instant
                    {
                        send_rows[*number] -= 1;
                        continue;
                    }
                    DiagramRow::Message(arrow)
                }
            };
            diagram.rows.push(row);
        }
        row_by_slot
    }

    fn arrow(&self, drawn: &DrawnMessage<'_>, diagram: &mut Diagram) -> Arrow {
        let message = drawn.message;
        let fate = match (drawn.is_lost(), drawn.is_slanted) {
            (true, _) => Delivery::Lost,
            (false, true) => Delivery::LaterRow,
            (false, false) => Delivery::SameRow,
        };
        let text = labels::message_label(self.recording, self.names, message, &self.scope.keys);
        Arrow {
            from: diagram.column(message.from, self.names),
            to: diagram.column(message.to, self.names),
            text: self.name_in_violations(message).map_or(text.clone(), |name| format!("{name}: {text}")),
            is_response: labels::is_response(self.recording, message),
            delivery: fate,
        }
    }

    /// Returns the name by which a violation refers to this request's operation, so that a reader can find the arrow.
    fn name_in_violations(&self, message: &Message) -> Option<String> {
        if message.leg != Leg::ClientRequest {
            return None;
        }
        let index = message.operation?;
        let operation = &self.recording.operations[index as usize];
        self.scope.violations.iter().find_map(|violation| violation.operation_name(operation, self.names))
    }
}

impl Diagram {
    /// Returns the index of a client's or node's column, adding the column if necessary.
    fn column(&mut self, endpoint: Endpoint, names: TraceFormatter<'_>) -> usize {
        let participant = Participant { name: names.endpoint(endpoint), is_client: endpoint.as_client().is_some() };
        self.participants.iter().position(|known| *known == participant).unwrap_or_else(|| {
            self.participants.push(participant);
            self.participants.len() - 1
        })
    }
}

/// Thresholds for the time gap between consecutive rows.
struct GapThresholds {
    /// Longer gaps are pauses.
    pause: Span,
    /// Only longer gaps get a time marker. This exceeds `pause` if the operations have many pauses.
    marker: Span,
}

impl GapThresholds {
    fn from_times(times: &[SimTime]) -> GapThresholds {
        // The times are not sorted, since a message may be sent before the time of the row above it.
        let gaps = times.windows(2).map(|pair| pair[1].since(pair[0]));
        let mut gaps: Vec<Span> = gaps.filter(|gap| gap.0 > 0).collect();
        gaps.sort();
        let pause = gaps.get(gaps.len() / 2).map_or(Span::MAX, |median| *median * PAUSE_FACTOR);
        let marker_cutoff =
            gaps.len().checked_sub(2 + times.len() / ROWS_PER_PAUSE).map_or(Span::ZERO, |index| gaps[index]);
        GapThresholds { pause, marker: pause.max(marker_cutoff) }
    }
}
