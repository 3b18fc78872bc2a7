//! A few messages of a run as a sequence diagram: time runs down, and each client and node is a column.
//!
//! A message is a horizontal arrow in the row of its arrival. It is slanted only if its sender has done something else
//! in the meantime. The order of events on each column is therefore that of the run.

mod draw;
mod faults;
mod labels;
mod mermaid;
mod scope;
pub(crate) mod violations;

use std::collections::{BTreeMap, BTreeSet};

use crate::campaign::runs::result::Checks;
use crate::campaign::runs::simulate::simulate;
use crate::check::Property;
use crate::cluster::config::RunConfig;
use crate::kernel::ids::{Endpoint, KeyId, NodeId};
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::pluralize;
use crate::network::Leg;
use crate::scenario::input_error::InputError;
use crate::trace::TraceFilter;
use crate::trace::recording::{CreatedVersion, Message, Recording};
use crate::version::{Scheme, Version};
use dynamo_sim_data::narration::names::TraceFormatter;
use faults::{Incident, IncidentKind};
use scope::Scope;

/// A gap between rows counts as a pause if it is longer than this many times the median gap.
const PAUSE: u64 = 6;

/// At most one pause is marked for this many rows.
const ROWS_PER_PAUSE: usize = 8;

/// A sequence diagram before it is drawn.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Diagram {
    /// Columns in the order of their first messages.
    participants: Vec<Participant>,
    /// From the top down.
    rows: Vec<DiagramRow>,
    brackets: Vec<Bracket>,
    outages: Vec<Outage>,
}

/// The rows in which a node is crashed or paused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Outage {
    column: usize,
    from: usize,
    /// `None` if it lasts beyond the last row.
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
    /// Whether it answers a request.
    is_answer: bool,
    fate: Fate,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Fate {
    Arrives,
    /// The message arrives in a later row.
    ArrivesLater,
    Lost,
}

/// A bracket that links two related rows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Bracket {
    rows: (usize, usize),
    why: BracketKind,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum BracketKind {
    /// Neither write had seen the other.
    Concurrent,
    /// The read missed the write.
    Missed,
}

/// The sort key of a row: its time, followed by tie-breakers for events at the same instant.
type Slot = (SimTime, u8, usize);

const RULES: u8 = 0;
const ARRIVALS: u8 = 1;
const NOTES: u8 = 2;
const VERDICTS: u8 = 3;
const SENDS: u8 = 4;
const VIOLATIONS: u8 = 5;

/// A message that the diagram shows.
struct DrawnMessage<'a> {
    message: &'a Message,
    number: usize,
    /// Whether the sending gets a row of its own, which makes the arrow slanted.
    is_late: bool,
}

impl DrawnMessage<'_> {
    fn is_lost(&self) -> bool {
        self.message.end.is_lost()
    }

    fn arrival(&self) -> Slot {
        if self.is_lost() { self.sending() } else { (self.message.arrives, ARRIVALS, self.number) }
    }

    fn sending(&self) -> Slot {
        let is_level = !self.is_late && !self.is_lost();
        if is_level { self.arrival() } else { (self.message.sent, SENDS, self.number) }
    }
}

/// The content of a row, before columns and rows are numbered.
enum Item {
    Rule(String),
    Note(Endpoint, String),
    Violation(Option<Endpoint>, String),
    Sending(usize),
    Arrival(usize),
}

/// Collects what a diagram shows.
struct Draft<'a> {
    recording: &'a Recording,
    names: TraceFormatter<'a>,
    flights: Vec<DrawnMessage<'a>>,
    scope: &'a Scope,
    items: BTreeMap<Slot, Item>,
    /// The slot in which each version is created, by the index of the version.
    made: BTreeMap<u32, Slot>,
    brackets: Vec<(Slot, Slot, BracketKind)>,
    /// The slots of the notes at which nodes go down and come back up.
    outages: Vec<(Slot, Option<Slot>)>,
}

impl Diagram {
    /// Builds the diagram of the events that the filters select, with the violations of the asserted properties.
    ///
    /// # Errors
    /// The filters name something that the run does not have, or select nothing or more than a figure has room for.
    pub fn from_recording(
        recording: &Recording,
        config: &RunConfig,
        asked: &TraceFilter,
        properties: BTreeSet<Property>,
    ) -> Result<Diagram, InputError> {
        let run = simulate(config, 0, &Checks { properties, ..Checks::default() }.into(), false);
        let scope = Scope::from_filter(recording, config, asked, &run)?;
        let shown = scope.messages.iter().map(|index| &recording.messages[*index as usize]);
        let flight = |(number, message)| DrawnMessage { message, number, is_late: false };
        let mut draft = Draft {
            recording,
            names: TraceFormatter { config },
            flights: shown.enumerate().map(flight).collect(),
            scope: &scope,
            items: BTreeMap::new(),
            made: BTreeMap::new(),
            brackets: Vec::new(),
            outages: Vec::new(),
        };
        draft.add_versions();
        draft.add_verdicts();
        draft.add_siblings();
        draft.add_incidents(faults::incidents(recording, config, &run.end.moves, &scope));
        draft.add_violations();
        draft.add_messages();
        Ok(draft.finish())
    }
}

impl<'a> Draft<'a> {
    fn takes_part(&self, end: Endpoint) -> bool {
        self.flights.iter().any(|flight| flight.message.from == end || flight.message.to == end)
    }

    fn add(&mut self, at: SimTime, rank: u8, item: Item) -> Slot {
        let slot = (at, rank, self.items.len() + self.flights.len());
        self.items.insert(slot, item);
        slot
    }

    /// The creator of a version: a node, or a client that acts as its own coordinator.
    fn maker(&self, made: &CreatedVersion) -> Option<Endpoint> {
        let node = made.version.dot().actor.node();
        if node.index() < self.names.config.node_names.len() {
            return Some(Endpoint::node(node));
        }
        made.operation.map(|of| Endpoint::client(self.recording.operations[of as usize].session))
    }

    fn add_versions(&mut self) {
        let made = self.scope.operations.iter().flat_map(|of| &self.recording.operations[*of as usize].made);
        let made: BTreeSet<u32> = made.copied().collect();
        for index in made {
            let made = &self.recording.versions[index as usize];
            let Some(maker) = self.maker(made).filter(|maker| self.takes_part(*maker)) else { continue };
            let version = labels::version(self.names, &made.version);
            let unseen = self.concurrent_predecessor(index);
            if let Some(lost) = made.lost {
                self.add(lost, VIOLATIONS, Item::Violation(None, format!("{version} is LOST")));
            }
            if self.scope.is_client_view {
                continue;
            }
            let clause = unseen.map_or(String::new(), |(earlier, _)| {
                let earlier = &self.recording.versions[earlier as usize].version;
                format!(", has not seen {}", self.names.version_id(earlier))
            });
            let slot = self.add(made.at, NOTES, Item::Note(maker, format!("{version}{clause}")));
            self.brackets.extend(unseen.map(|(_, earlier)| (earlier, slot, BracketKind::Concurrent)));
            self.made.insert(index, slot);
        }
    }

    /// The latest earlier write to the same key that the write `later` had not seen. Returns `None` under last write
    /// wins, where concurrency is not tracked.
    fn concurrent_predecessor(&self, later: u32) -> Option<(u32, Slot)> {
        if self.names.config.node.versioning.scheme == Scheme::LastWriteWins {
            return None;
        }
        let key = self.recording.versions[later as usize].key;
        let seen = self.recording.history_of(later);
        let is_unseen = |earlier: u32| self.recording.versions[earlier as usize].key == key && !seen.contains(&earlier);
        self.made.iter().rev().find(|(earlier, _)| is_unseen(**earlier)).map(|(earlier, slot)| (*earlier, *slot))
    }

    /// Adds notes for the outcomes that no response shows: failures, and the writes that reads missed.
    fn add_verdicts(&mut self) {
        for &of in &self.scope.operations {
            let operation = &self.recording.operations[of as usize];
            let Some(ends) = operation.ends else { continue };
            let client = Endpoint::client(operation.session);
            if let Some(text) = labels::verdict(self.recording, self.names, operation) {
                let item =
                    if operation.missed > 0 { Item::Violation(Some(client), text) } else { Item::Note(client, text) };
                let slot = self.add(ends, VERDICTS, item);
                let missed = operation.missed_versions.iter().filter_map(|missed| self.made.get(missed));
                self.brackets.extend(missed.map(|missed| (*missed, slot, BracketKind::Missed)));
            }
        }
    }

    /// Adds a note wherever a replica stores a version of these operations as a sibling of others.
    fn add_siblings(&mut self) {
        let Scope { from: first, to: last, ref keys, .. } = *self.scope;
        let made =
            |version: &Version| self.recording.index_of(version).is_some_and(|index| self.made.contains_key(&index));
        let mut before: BTreeMap<(NodeId, KeyId), &[Version]> = BTreeMap::new();
        let mut shown = Vec::new();
        for stored in self.recording.stored.iter().filter(|stored| stored.at <= last && keys.contains(&stored.key)) {
            let before = before.insert((stored.node, stored.key), &stored.versions).unwrap_or_default();
            let is_news = stored.versions.iter().any(|version| !before.contains(version) && made(version));
            if is_news && stored.versions.len() > 1 && stored.at >= first {
                shown.push(stored);
            }
        }
        for stored in shown {
            if self.takes_part(Endpoint::node(stored.node)) {
                let values: Vec<String> =
                    stored.versions.iter().map(|version| labels::value(self.names, version)).collect();
                let text = format!("keeps {}", values.join(" | "));
                self.add(stored.at, NOTES, Item::Note(Endpoint::node(stored.node), text));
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
                self.add(at, RULES, Item::Rule(text));
                continue;
            };
            let rank = if kind == IncidentKind::Deletion { NOTES } else { RULES };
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
            self.add(violation.at, VIOLATIONS, Item::Violation(None, text));
        }
    }

    /// Gives messages their rows.
    fn add_messages(&mut self) {
        // A message must not appear to be sent after its sender's later events. Giving one sending its own row may put
        // another message out of order, so this repeats.
        while let Some(late) = self.flights.iter().position(|flight| self.is_out_of_order(flight)) {
            self.flights[late].is_late = true;
        }
        for (number, flight) in self.flights.iter().enumerate() {
            self.items.insert(flight.sending(), Item::Sending(number));
            if flight.is_late {
                self.items.insert(flight.arrival(), Item::Arrival(number));
            }
        }
    }

    fn is_out_of_order(&self, flight: &DrawnMessage<'_>) -> bool {
        let sender = flight.message.from;
        let sent = flight.message.sent;
        let slot = flight.sending();
        if flight.is_late || flight.is_lost() {
            return false;
        }
        let ends = self.flights.iter().flat_map(|other| {
            let sending = (other.message.from, other.message.sent, other.sending());
            let arrival = (other.message.to, other.message.arrives, other.arrival());
            [Some(sending), (!other.is_lost()).then_some(arrival)].into_iter().flatten()
        });
        let notes = self.items.iter().filter_map(|(slot, item)| match item {
            Item::Note(at, _) | Item::Violation(Some(at), _) => Some((*at, slot.0, *slot)),
            _ => None,
        });
        ends.chain(notes).any(|(at, when, place)| at == sender && when > sent && place < slot)
    }

    fn finish(self) -> Diagram {
        let mut diagram = Diagram::default();
        for end in self.flights.iter().flat_map(|flight| [flight.message.from, flight.message.to]) {
            diagram.column(end, self.names);
        }
        let row_of = self.add_rows(&mut diagram);

        for (from, to, why) in &self.brackets {
            diagram.brackets.push(Bracket { rows: (row_of[from], row_of[to]), why: *why });
        }
        for (from, to) in &self.outages {
            let DiagramRow::Note(column, _) = diagram.rows[row_of[from]] else {
                unreachable!("an outage begins at a note")
            };
            diagram.outages.push(Outage { column, from: row_of[from], to: to.map(|to| row_of[&to]) });
        }
        if self.flights.is_empty() {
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

    /// A horizontal arrow is in the row of its arrival, but the message was sent earlier.
    fn begin_of(&self, slot: &Slot, item: &Item) -> SimTime {
        match item {
            Item::Sending(number) => self.flights[*number].message.sent,
            _ => slot.0,
        }
    }

    /// Adds a row for each item, and the time after each pause. Returns the row of each slot.
    fn add_rows(&self, diagram: &mut Diagram) -> BTreeMap<Slot, usize> {
        let is_dated = |slot: &Slot| matches!(slot.1, RULES | VIOLATIONS);
        let times: Vec<SimTime> = self
            .items
            .iter()
            .filter(|(slot, _)| !is_dated(slot))
            .map(|(slot, item)| self.begin_of(slot, item))
            .collect();
        let steps = TimeStepLimits::from_times(&times);

        let mut row_of: BTreeMap<Slot, usize> = BTreeMap::new();
        let mut sent_in = vec![0; self.flights.len()];
        let mut before = None;
        for (slot, item) in &self.items {
            let begin = self.begin_of(slot, item);
            let longest = match item {
                // A reader looks up faults and violations by their times.
                _ if is_dated(slot) => Span::ZERO,
                Item::Sending(number) if self.flights[*number].message.operation.is_none() => steps.usual,
                _ => steps.unmarked,
            };
            if before.is_none_or(|before| begin.since(before) > longest) {
                diagram.rows.push(DiagramRow::Time(begin));
            }

            let is_same_instant = before.replace(slot.0) == Some(begin);
            row_of.insert(*slot, diagram.rows.len());
            let row = match item {
                Item::Rule(text) => DiagramRow::Rule(text.clone()),
                Item::Note(at, text) => DiagramRow::Note(diagram.column(*at, self.names), text.clone()),
                Item::Violation(at, text) => {
                    DiagramRow::Violation(at.map(|at| diagram.column(at, self.names)), text.clone())
                }
                Item::Arrival(number) => {
                    DiagramRow::Arrival(sent_in[*number], self.arrow(&self.flights[*number], diagram))
                }
                Item::Sending(number) => {
                    let arrow = self.arrow(&self.flights[*number], diagram);
                    sent_in[*number] = diagram.rows.len();
                    // A message that goes to several receivers at the same time is labelled only once.
                    if let Some(DiagramRow::Message(last)) = diagram.rows.last()
                        && (last.fate, last.from, &last.text) == (Fate::ArrivesLater, arrow.from, &arrow.text)
                        && arrow.fate == Fate::ArrivesLater
                        && is_same_instant
                    {
                        sent_in[*number] -= 1;
                        continue;
                    }
                    DiagramRow::Message(arrow)
                }
            };
            diagram.rows.push(row);
        }
        row_of
    }

    fn arrow(&self, flight: &DrawnMessage<'_>, diagram: &mut Diagram) -> Arrow {
        let message = flight.message;
        let fate = match (flight.is_lost(), flight.is_late) {
            (true, _) => Fate::Lost,
            (false, true) => Fate::ArrivesLater,
            (false, false) => Fate::Arrives,
        };
        let text = labels::message(self.recording, self.names, message, &self.scope.keys);
        Arrow {
            from: diagram.column(message.from, self.names),
            to: diagram.column(message.to, self.names),
            text: self.name_in_violations(message).map_or(text.clone(), |name| format!("{name}: {text}")),
            is_answer: labels::is_answer(self.recording, message),
            fate,
        }
    }

    /// The name by which a violation refers to this request's operation, so that a reader can find the arrow.
    fn name_in_violations(&self, message: &Message) -> Option<String> {
        if message.leg != Leg::ClientRequest {
            return None;
        }
        let index = message.operation?;
        let operation = &self.recording.operations[index as usize];
        self.scope.violations.iter().find_map(|violation| violation.name_of(operation, self.names))
    }
}

impl Diagram {
    /// The index of a client's or node's column, which is added if it does not exist yet.
    fn column(&mut self, end: Endpoint, names: TraceFormatter<'_>) -> usize {
        let participant = Participant { name: names.endpoint(end), is_client: end.as_client().is_some() };
        self.participants.iter().position(|known| *known == participant).unwrap_or_else(|| {
            self.participants.push(participant);
            self.participants.len() - 1
        })
    }
}

/// Thresholds for the time between one row and the next.
struct TimeStepLimits {
    /// A longer step is a pause.
    usual: Span,
    /// Where operations have many pauses, only those longer than this get a row.
    unmarked: Span,
}

impl TimeStepLimits {
    fn from_times(times: &[SimTime]) -> TimeStepLimits {
        // The times are not sorted, since a message may be sent before the time of the row above it.
        let steps = times.windows(2).map(|pair| pair[1].since(pair[0]));
        let mut steps: Vec<Span> = steps.filter(|step| step.0 > 0).collect();
        sort::ascending(&mut steps);
        let usual = steps.get(steps.len() / 2).map_or(Span::MAX, |median| *median * PAUSE);
        let shorter =
            steps.len().checked_sub(2 + times.len() / ROWS_PER_PAUSE).map_or(Span::ZERO, |index| steps[index]);
        TimeStepLimits { usual, unmarked: usual.max(shorter) }
    }
}
