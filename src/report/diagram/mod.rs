//! A few messages of a run as a sequence diagram: time runs down, and each client and node is a column.
//!
//! A message is a level line in the row in which it arrives, unless its sender has done something else meanwhile: only then
//! it is slanted. So the order of events on each column is that of the run.

mod draw;
mod labels;
mod mermaid;

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::config::{Action, Fault, RunConfig};
use crate::kernel::ids::{Endpoint, KeyId, NodeId};
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::report::recording::{Made, Message, Recording, What};
use crate::report::trace::names::Names;
use crate::report::trace::words::length;
use crate::version::{Scheme, Version};

/// Messages that a reader can follow; with more, a figure is a wall.
const MOST: usize = 40;

/// A pause is longer than this many median steps.
const PAUSE: u64 = 6;

/// So many rows have at most one pause among them.
const ROWS_A_PAUSE: usize = 8;

/// A sequence diagram before it is drawn.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Diagram {
    /// Columns in the order in which they first take part.
    participants: Vec<Participant>,
    /// From the top down.
    rows: Vec<Row>,
    brackets: Vec<Bracket>,
}

#[derive(Clone, PartialEq, Debug)]
struct Participant {
    name: String,
    is_client: bool,
}

#[derive(Clone, PartialEq, Debug)]
enum Row {
    /// Time has gone on to this instant without anything to show.
    Time(SimTime),
    /// Something that concerns all.
    Rule(String),
    /// Something at one column.
    Note(usize, String),
    Message(Arrow),
    /// The arrival of a message that was sent in this row.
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
    /// In a later row.
    ArrivesLater,
    Lost,
}

/// Two rows that belong together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Bracket {
    rows: (usize, usize),
    why: Why,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Why {
    /// Neither write had seen the other.
    Concurrent,
    /// The read missed the write.
    Missed,
}

/// A place in the order of rows: the time, then what comes first of one instant.
type Slot = (SimTime, u8, usize);

const RULES: u8 = 0;
const ARRIVALS: u8 = 1;
const NOTES: u8 = 2;
const VERDICTS: u8 = 3;
const SENDS: u8 = 4;

/// A message with its place.
struct Flight<'a> {
    message: &'a Message,
    number: usize,
    /// Whether its sending has a row of its own.
    is_late: bool,
}

impl Flight<'_> {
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

/// What a row says, before columns and rows have numbers.
enum Item {
    Rule(String),
    Note(Endpoint, String),
    Sending(usize),
    Arrival(usize),
}

/// Collects what a diagram shows.
struct Draft<'a> {
    recording: &'a Recording,
    names: Names<'a>,
    flights: Vec<Flight<'a>>,
    /// Indices of the operations that the messages serve.
    operations: BTreeSet<u32>,
    items: BTreeMap<Slot, Item>,
    /// Slots of the versions that are made.
    made: BTreeMap<u32, Slot>,
    brackets: Vec<(Slot, Slot, Why)>,
}

impl Diagram {
    /// The diagram of some messages of a run, by their indices.
    ///
    /// # Errors
    /// If there are none, or more than a figure has room for.
    pub fn of(recording: &Recording, config: &RunConfig, messages: &[u32]) -> Result<Diagram, String> {
        let names = Names { config };
        let shown = messages.iter().map(|index| &recording.messages[*index as usize]);
        let shown: Vec<&Message> = shown.filter(|message| message.from != message.to).collect();
        let operations: BTreeSet<u32> = shown.iter().filter_map(|message| message.operation).collect();
        if shown.len() > MOST {
            return Err(too_many(recording, names, shown.len(), &operations));
        }
        if shown.is_empty() {
            return Err("there is no message to draw".into());
        }
        let flight = |(number, message)| Flight { message, number, is_late: false };
        let mut draft = Draft {
            recording,
            names,
            flights: shown.into_iter().enumerate().map(flight).collect(),
            operations,
            items: BTreeMap::new(),
            made: BTreeMap::new(),
            brackets: Vec::new(),
        };
        draft.add_versions();
        draft.add_verdicts();
        draft.add_siblings();
        draft.add_faults();
        draft.add_messages();
        Ok(draft.finish())
    }
}

/// What to ask for instead.
fn too_many(recording: &Recording, names: Names<'_>, count: usize, operations: &BTreeSet<u32>) -> String {
    let wholes = operations.iter().map(|at| &recording.operations[*at as usize]);
    let first = wholes.map(|operation| names.op(operation.id, operation.step)).next();
    let example = first.map_or(String::new(), |name| format!(", like --op {name}"));
    format!(
        "{count} messages, and a diagram has room for {MOST}: choose with --op, --key, --node, --kind, --from and --to{example}"
    )
}

impl<'a> Draft<'a> {
    fn window(&self) -> (SimTime, SimTime) {
        let first = self.flights.iter().map(|flight| flight.message.sent).min();
        let last = self.flights.iter().map(|flight| flight.arrival().0).max();
        (first.unwrap_or_default(), last.unwrap_or_default())
    }

    fn takes_part(&self, end: Endpoint) -> bool {
        self.flights.iter().any(|flight| flight.message.from == end || flight.message.to == end)
    }

    fn add(&mut self, at: SimTime, rank: u8, item: Item) -> Slot {
        let slot = (at, rank, self.items.len() + self.flights.len());
        self.items.insert(slot, item);
        slot
    }

    /// Who made a version: a node, or the client that coordinates by itself.
    fn maker(&self, made: &Made) -> Option<Endpoint> {
        let node = made.version.dot().actor.node();
        if node.index() < self.names.config.node_names.len() {
            return Some(Endpoint::node(node));
        }
        made.operation.map(|of| Endpoint::client(self.recording.operations[of as usize].session))
    }

    fn add_versions(&mut self) {
        let made = self.operations.iter().flat_map(|of| &self.recording.operations[*of as usize].made);
        let made: BTreeSet<u32> = made.copied().collect();
        for index in made {
            let made = &self.recording.versions[index as usize];
            let Some(maker) = self.maker(made).filter(|maker| self.takes_part(*maker)) else { continue };
            let (version, unseen) = (labels::version(self.names, &made.version), self.unseen_by(index));
            let clause = unseen.map_or(String::new(), |(earlier, _)| {
                let earlier = &self.recording.versions[earlier as usize].version;
                format!(", has not seen {}", self.names.identity(earlier))
            });
            let slot = self.add(made.at, NOTES, Item::Note(maker, format!("{version}{clause}")));
            self.brackets.extend(unseen.map(|(_, earlier)| (earlier, slot, Why::Concurrent)));
            self.made.insert(index, slot);
            if let Some(lost) = made.lost {
                self.add(lost, VERDICTS, Item::Rule(format!("{version} is LOST")));
            }
        }
    }

    /// The last write of the same key before a write that had not seen it. Where the last write wins nobody asks for that.
    fn unseen_by(&self, later: u32) -> Option<(u32, Slot)> {
        if self.names.config.node.versioning.scheme == Scheme::LastWriteWins {
            return None;
        }
        let key = self.recording.versions[later as usize].key;
        let seen = self.recording.history_of(later);
        let is_unseen = |earlier: u32| self.recording.versions[earlier as usize].key == key && !seen.contains(&earlier);
        self.made.iter().rev().find(|(earlier, _)| is_unseen(**earlier)).map(|(earlier, slot)| (*earlier, *slot))
    }

    /// What clients learnt other than by an answer: failures, and what their reads missed.
    fn add_verdicts(&mut self) {
        for of in self.operations.clone() {
            let operation = &self.recording.operations[of as usize];
            let Some(ends) = operation.ends else { continue };
            let client = Endpoint::client(operation.session);
            if let Some(text) = labels::verdict(self.recording, self.names, operation) {
                let slot = self.add(ends, VERDICTS, Item::Note(client, text));
                let missed = operation.missed_versions.iter().filter_map(|missed| self.made.get(missed));
                self.brackets.extend(missed.map(|missed| (*missed, slot, Why::Missed)));
            }
        }
    }

    /// Replicas that come to keep a version of these operations beside others.
    fn add_siblings(&mut self) {
        let (first, last) = self.window();
        let made =
            |version: &Version| self.recording.index_of(version).is_some_and(|index| self.made.contains_key(&index));
        let keys: BTreeSet<_> = self.operations.iter().map(|of| self.recording.operations[*of as usize].key).collect();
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
                let values: Vec<String> = stored.versions.iter().map(|one| labels::value(self.names, one)).collect();
                let text = format!("keeps {}", values.join(" | "));
                self.add(stored.at, NOTES, Item::Note(Endpoint::node(stored.node), text));
            }
        }
    }

    /// Faults that were on meanwhile. Nodes that go down say so themselves.
    fn add_faults(&mut self) {
        let (first, last) = self.window();
        for span in self.recording.spans.iter().filter(|span| span.from <= last && span.to >= first) {
            let (begins, ends) = (span.from, span.to);
            match &span.what {
                What::Fault(step) => {
                    let action = &self.names.config.steps[*step as usize].action;
                    if matches!(action, Action::Fault(Fault::Crash { .. } | Fault::Pause { .. })) {
                        continue;
                    }
                    let text = self.names.action(action);
                    let begin = if begins < first {
                        format!("since {}", length(begins.since(SimTime::ZERO)))
                    } else {
                        "begins".into()
                    };
                    self.add(begins.max(first), RULES, Item::Rule(format!("{begin}: {text}")));
                    if ends <= last {
                        self.add(ends, RULES, Item::Rule(format!("ends: {text}")));
                    }
                }
                What::Crashed(node, _) => self.add_stop((begins.max(first), ends), *node, ["down", "up again"]),
                What::Paused(node) => self.add_stop((begins.max(first), ends), *node, ["paused", "goes on"]),
                What::Suspects(..) => {}
            }
        }
    }

    fn add_stop(&mut self, (begins, ends): (SimTime, SimTime), node: NodeId, [down, up]: [&str; 2]) {
        let end = Endpoint::node(node);
        if self.takes_part(end) {
            self.add(begins, RULES, Item::Note(end, down.into()));
            if ends <= self.window().1 {
                self.add(ends, RULES, Item::Note(end, up.into()));
            }
        }
    }

    /// Gives messages their rows.
    fn add_messages(&mut self) {
        // A sender must not seem to send after what it did later. Each message that gets a row of its own for its sending may
        // bring another one to it.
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

    fn is_out_of_order(&self, flight: &Flight<'_>) -> bool {
        let (sender, sent, slot) = (flight.message.from, flight.message.sent, flight.sending());
        if flight.is_late || flight.is_lost() {
            return false;
        }
        let ends = self.flights.iter().flat_map(|other| {
            let sending = (other.message.from, other.message.sent, other.sending());
            let arrival = (other.message.to, other.message.arrives, other.arrival());
            [Some(sending), (!other.is_lost()).then_some(arrival)].into_iter().flatten()
        });
        let notes = self.items.iter().filter_map(|(slot, item)| match item {
            Item::Note(at, _) => Some((*at, slot.0, *slot)),
            _ => None,
        });
        ends.chain(notes).any(|(at, when, place)| at == sender && when > sent && place < slot)
    }

    fn finish(self) -> Diagram {
        let mut diagram = Diagram::default();
        // A level arrow stands where it arrives, and begins before.
        let begins = |slot: &Slot, item: &Item| match item {
            Item::Sending(number) => self.flights[*number].message.sent,
            _ => slot.0,
        };
        let times: Vec<SimTime> = self.items.iter().map(|(slot, item)| begins(slot, item)).collect();
        let pause = longest_step(&times);
        let mut row_of: BTreeMap<Slot, usize> = BTreeMap::new();
        let mut sent_in = vec![0; self.flights.len()];
        let mut before = None;
        for (slot, item) in &self.items {
            let begin = begins(slot, item);
            if before.is_none_or(|before| begin.since(before) > pause) {
                diagram.rows.push(Row::Time(begin));
            }
            let is_same_instant = before.replace(slot.0) == Some(begin);
            row_of.insert(*slot, diagram.rows.len());
            let row = match item {
                Item::Rule(text) => Row::Rule(text.clone()),
                Item::Note(at, text) => Row::Note(diagram.column(*at, self.names), text.clone()),
                Item::Arrival(number) => {
                    Row::Arrival(sent_in[*number], self.arrow(&self.flights[*number], &mut diagram))
                }
                Item::Sending(number) => {
                    let arrow = self.arrow(&self.flights[*number], &mut diagram);
                    sent_in[*number] = diagram.rows.len();
                    // What goes to several at once is said once.
                    if let Some(Row::Message(last)) = diagram.rows.last()
                        && (last.fate, last.from, &last.text) == (Fate::ArrivesLater, arrow.from, &arrow.text)
                        && arrow.fate == Fate::ArrivesLater
                        && is_same_instant
                    {
                        sent_in[*number] -= 1;
                        continue;
                    }
                    Row::Message(arrow)
                }
            };
            diagram.rows.push(row);
        }
        let bracket = |(one, other, why): &(Slot, Slot, Why)| Bracket { rows: (row_of[one], row_of[other]), why: *why };
        diagram.brackets = self.brackets.iter().map(bracket).collect();
        diagram
    }

    fn arrow(&self, flight: &Flight<'_>, diagram: &mut Diagram) -> Arrow {
        let message = flight.message;
        let fate = match (flight.is_lost(), flight.is_late) {
            (true, _) => Fate::Lost,
            (false, true) => Fate::ArrivesLater,
            (false, false) => Fate::Arrives,
        };
        Arrow {
            from: diagram.column(message.from, self.names),
            to: diagram.column(message.to, self.names),
            text: labels::message(self.recording, self.names, message),
            is_answer: labels::is_answer(self.recording, message),
            fate,
        }
    }
}

impl Diagram {
    /// The column of a client or node; a new one if it has none.
    fn column(&mut self, end: Endpoint, names: Names<'_>) -> usize {
        let participant = Participant { name: names.end(end), is_client: end.as_client().is_some() };
        self.participants.iter().position(|known| *known == participant).unwrap_or_else(|| {
            self.participants.push(participant);
            self.participants.len() - 1
        })
    }
}

/// The longest step between rows that is no pause.
fn longest_step(times: &[SimTime]) -> Span {
    // Not in order: a message may begin before the row above it.
    let mut steps: Vec<Span> = times.windows(2).map(|pair| pair[1].since(pair[0])).filter(|step| step.0 > 0).collect();
    sort::ascending(&mut steps);
    let median = steps.get(steps.len() / 2).map_or(Span::MAX, |median| *median * PAUSE);
    let shorter = steps.len().checked_sub(2 + times.len() / ROWS_A_PAUSE).map_or(Span::ZERO, |place| steps[place]);
    median.max(shorter)
}
