//! Merkle anti-entropy as a conversation of messages (Dynamo §4.7).
//!
//! One conversation compares all ranges that two nodes share: first the roots, then level by level the
//! children of what differs, then the key lists of differing leaves, and at last the versions of
//! differing keys, both ways. The sides take turns; each message holds the sender's hashes of the children of nodes
//! that the sender found to differ. Keys go in batches, several under way at a time, and reading or storing a batch is a
//! background task for storage that costs what its keys cost, so that load and admission control (Dynamo §6.5) slow it
//! down.
//!
//! Each message names the conversation by its operation. What is lost ends the conversation after a timeout,
//! and the next round takes up what is left; what comes twice or too late is ignored, except that keys are
//! stored whenever they come.
//!
//! | file | what |
//! |---|---|
//! | `rounds` | when to begin, and with whom |
//! | `repairs` | a node's ranges with all their owners |
//! | `ranges` | who owns which range, and the trees |
//! | `conversation` | the state of one side, and what it does next |
//!
//! This file keeps the conversations and has storage do what they need.

mod conversation;
mod message;
mod ranges;
mod repairs;
mod rounds;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SegmentId};
use crate::kernel::map::Map;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::Context;
use crate::node::members::heartbeat;
use crate::node::message::{KEY_BYTES, Message};
use crate::node::outputs::Wake;
use crate::node::storage::queue::{BackgroundTask, Job, JobWork};
use crate::protocol::marks::Mark;
use crate::protocol::note::{AppliedBy, Note};
use crate::ring::Ring;
use crate::version::{self, Siblings};

pub use message::ExchangeMessage;
pub use ranges::OwnedRanges;
pub use repairs::Order;

use conversation::{Conversation, Last, Next, TAKEN_ATTEMPTS, Turn};
use message::{Branches, HASH_BYTES, LeafKeys, RangeRoot, item_bytes};

/// A conversation in which nothing comes for so long is given up.
const PATIENCE: Span = Span::from_secs(5);
/// How often a side that waits for its throttle tells the other that it is still there.
const REPORT_EVERY: Span = Span::from_ms(1_250);
/// Conversations that one node answers at a time; what is begun beyond that is turned down.
const ANSWERED_MAX: usize = 8;

/// What storage does for a conversation.
#[derive(Debug)]
enum Task {
    /// Reads some keys of differing leaves.
    ReadLeaves { number: u32 },
    /// Reads a batch to send: keys, and what of them the other has.
    Read { number: u32, keys: Vec<(KeyId, Siblings)> },
    /// Stores a batch that came.
    Store { from: NodeId, op: OpId, batch: u32, items: Vec<(KeyId, Siblings)> },
}

/// Conversations under way. Memory: a crash forgets them.
#[derive(Debug, Default)]
pub(crate) struct Exchanges {
    conversations: BTreeMap<u32, Conversation>,
    next: u32,
    /// What storage is doing for them.
    tasks: Map<u32, Task>,
    next_task: u32,
    /// Rounds begun in this life.
    rounds: u32,
    /// When the throttle lets the next batch of any conversation go.
    free_at: SimTime,
    repairs: repairs::Repairs,
}

/// Sets the timer of a conversation that waits for the throttle: for the end of the wait, or for its next report.
fn pause(cx: &mut Context, number: u32, conversation: &mut Conversation, until: SimTime) {
    conversation.report_at = cx.now + REPORT_EVERY;
    cx.out.wake(until.min(conversation.report_at).since(cx.now), Wake::Exchange(number));
}

impl Exchanges {
    /// How many conversations are under way.
    pub fn open(&self) -> usize {
        self.conversations.len()
    }

    fn find(&self, peer: NodeId, op: OpId) -> Option<u32> {
        self.conversations.iter().find(|(_, c)| c.peer == peer && c.op == op).map(|(&number, _)| number)
    }

    /// Whether this side has the last turn of a conversation, after which the peer sends nothing back.
    pub fn sends_last(&self, peer: NodeId, op: OpId) -> bool {
        self.find(peer, op).is_some_and(|at| matches!(self.conversations[&at].turn, Turn::Send { last: Last::Done }))
    }

    fn get_mut(&mut self, number: u32) -> Option<&mut Conversation> {
        self.conversations.get_mut(&number)
    }

    /// The other side's storage is at work. Returns whether it is for a conversation.
    pub fn on_progress(&mut self, now: SimTime, peer: NodeId, op: OpId) -> bool {
        let conversation = self.find(peer, op).and_then(|number| self.get_mut(number));
        conversation.map(|conversation| conversation.news_at = now).is_some()
    }

    /// Whether a conversation makes the owners of a range agree.
    fn is_comparing(&self, range: SegmentId) -> bool {
        self.conversations.values().any(|conversation| conversation.ranges.contains(&range))
    }

    fn has_begun_with(&self, peer: NodeId) -> bool {
        self.conversations.values().any(|conversation| conversation.is_begun_here && conversation.peer == peer)
    }

    /// Begins to compare all ranges that this node shares with a peer.
    fn begin(&mut self, cx: &mut Context, peer: NodeId) {
        if cx.commons.config.anti_entropy.is_none() || peer == cx.id {
            return;
        }
        let placement = cx.placement();
        let mut owned = ranges::owned(cx, &placement)[cx.id.index()].clone();
        owned.retain(|&range| !self.is_comparing(range));
        self.compare(cx, peer, owned, false);
    }

    /// Begins a conversation about those of these ranges that a peer owns too. Returns whether there are any.
    fn compare(&mut self, cx: &mut Context, peer: NodeId, mut shared: Vec<SegmentId>, is_ordered: bool) -> bool {
        let placement = cx.placement();
        let ring = &placement.ring;
        shared.retain(|&range| ring.holds(peer, range));
        if shared.is_empty() {
            return false;
        }
        let segments = shared.iter().flat_map(|&range| ranges::segments_of(ring, range));
        let keys: u64 = segments.map(|segment| cx.commons.keys.keys_of(segment).len() as u64).sum();
        let roots = shared.iter().map(|&range| RangeRoot { is_ordered, ..ranges::root_of(cx, ring, range) }).collect();
        cx.stats.exchanges += 1;
        // What comparing key by key would take: each key's name and the hash of its versions.
        cx.stats.full_scan_bytes += keys * (KEY_BYTES + HASH_BYTES);
        let op = cx.conversation();
        let number = self.open_conversation(cx, op, peer, (true, is_ordered));
        self.send(cx, number, ExchangeMessage::Roots(roots));
        true
    }

    fn open_conversation(&mut self, cx: &mut Context, op: OpId, peer: NodeId, kind: (bool, bool)) -> u32 {
        let (is_begun_here, is_ordered) = kind;
        let number = self.next;
        self.next += 1;
        cx.out.wake(PATIENCE, Wake::Exchange(number));
        let mut conversation = Conversation::new(op, peer, is_begun_here, cx.now, PATIENCE);
        conversation.is_ordered = is_ordered;
        self.conversations.insert(number, conversation);
        number
    }

    fn send(&mut self, cx: &mut Context, number: u32, message: ExchangeMessage) {
        if let Some(conversation) = self.get_mut(number) {
            conversation.send(cx.out, message);
        }
    }

    /// Takes a conversation out, and lets the repair go on that has begun it.
    fn remove(&mut self, cx: &mut Context, number: u32, is_complete: bool) -> Option<Conversation> {
        let conversation = self.conversations.remove(&number)?;
        if conversation.is_ordered && conversation.is_begun_here {
            self.repairs.on_exchange_over(cx, conversation.peer, is_complete);
        }
        Some(conversation)
    }

    /// Ends a conversation.
    fn end(&mut self, cx: &mut Context, number: u32) {
        if let Some(mut conversation) = self.remove(cx, number, true) {
            conversation.send(cx.out, ExchangeMessage::Done);
            cx.out.note_change(|| Note::ExchangeOver { with: conversation.peer, op: conversation.op });
        }
    }

    pub fn on_message(&mut self, cx: &mut Context, from: NodeId, op: OpId, message: ExchangeMessage) {
        let found = self.find(from, op);
        if let Some(conversation) = found.and_then(|number| self.get_mut(number)) {
            conversation.news_at = cx.now;
            conversation.has_answer = true;
        }
        match (message, found) {
            (ExchangeMessage::Roots(roots), None) => self.on_roots(cx, from, op, &roots),
            (ExchangeMessage::Keys { batch, items }, number) => self.on_keys(cx, (from, op, number), batch, items),
            (ExchangeMessage::Roots(_), Some(_)) | (_, None) => {}
            (ExchangeMessage::Children { step, level, branches }, Some(number)) => {
                self.on_children(cx, number, (step, level), &branches);
            }
            (ExchangeMessage::Leaves { step, leaves }, Some(number)) => self.on_leaves(cx, number, step, &leaves),
            (ExchangeMessage::Taken { batch }, Some(number)) => {
                if self.get_mut(number).is_some_and(|conversation| conversation.in_the_air.remove(&batch)) {
                    self.send_keys(cx, number);
                }
            }
            (ExchangeMessage::Want(keys), Some(number)) => self.on_want(cx, number, keys),
            (ExchangeMessage::Done, Some(number)) => _ = self.remove(cx, number, true),
        }
    }

    /// Somebody wants to compare these ranges.
    fn on_roots(&mut self, cx: &mut Context, from: NodeId, op: OpId, roots: &[RangeRoot]) {
        let answered = self.conversations.values().filter(|conversation| !conversation.is_begun_here).count();
        // Two nodes that begin at once would send everything twice: the smaller one's conversation goes on.
        let has_crossed = self.has_begun_with(from) && cx.id < from;
        let is_ordered = roots.iter().any(|root| root.is_ordered);
        let number = self.open_conversation(cx, op, from, (false, is_ordered));
        if !is_ordered && (answered >= ANSWERED_MAX || has_crossed) {
            self.end(cx, number);
            return;
        }
        let ring = cx.placement().ring.clone();
        let mut differing = Vec::new();
        for theirs in roots {
            let range = theirs.range;
            let is_range = ring.range_ends().binary_search(&range).is_ok();
            if !is_range || !ring.holds(cx.id, range) || !ring.holds(from, range) {
                continue;
            }
            let mine = ranges::root_of(cx, &ring, range);
            let differs = mine.segments == theirs.segments && mine.root != theirs.root;
            if differs && (is_ordered || !self.is_comparing(range)) {
                self.add_tree(cx, &ring, number, range);
                differing.push((range, vec![0]));
            }
        }
        self.go_down(cx, number, (1, 0), differing);
    }

    /// The other's hashes of the children of nodes that differ.
    fn on_children(&mut self, cx: &mut Context, number: u32, (step, level): (u32, u32), branches: &[Branches]) {
        if !self.conversations[&number].awaits(step) {
            return;
        }
        self.build_trees(cx, number, branches.iter().map(|branch| branch.range));
        let mut differing = Vec::new();
        for theirs in branches {
            if let Some(nodes) = self.conversations[&number].differing(level, theirs) {
                cx.stats.hashes += theirs.hashes.len() as u64;
                if !nodes.is_empty() {
                    differing.push((theirs.range, nodes));
                }
            }
        }
        self.go_down(cx, number, (step + 1, level + 1), differing);
    }

    /// The side that began has no trees before it learns which ranges differ.
    fn build_trees(&mut self, cx: &mut Context, number: u32, ranges: impl Iterator<Item = SegmentId>) {
        let ring = cx.placement().ring.clone();
        for range in ranges {
            let is_built = self.conversations[&number].trees.contains_key(&range);
            // The ring may have changed since the roots were sent, or another conversation has come to the range first.
            let is_free = self.conversations[&number].is_ordered || !self.is_comparing(range);
            if !is_built && is_free && ring.range_ends().binary_search(&range).is_ok() {
                self.add_tree(cx, &ring, number, range);
            }
        }
    }

    /// A range differs, and this conversation is about it from now on.
    fn add_tree(&mut self, cx: &mut Context, ring: &Ring, number: u32, range: SegmentId) {
        let conversation = self.get_mut(number).expect("the caller found it");
        conversation.trees.insert(range, ranges::tree_of(cx, ring, range));
        conversation.ranges.insert(range);
    }

    /// These nodes of a level differ: sends what lies below them.
    fn go_down(
        &mut self,
        cx: &mut Context,
        number: u32,
        (step, level): (u32, u32),
        differing: Vec<(SegmentId, Vec<u32>)>,
    ) {
        if differing.is_empty() {
            self.end(cx, number);
            return;
        }
        let conversation = self.get_mut(number).expect("the caller found it");
        if level < ranges::depth(cx) {
            let message = conversation.descend(step, level, differing);
            conversation.send(cx.out, message);
            return;
        }
        let with = (conversation.peer, conversation.op);
        for _ in 0..conversation.read_leaves(step, differing) {
            self.submit(cx, with, Task::ReadLeaves { number });
        }
    }

    /// The other's keys in the leaves that differ.
    fn on_leaves(&mut self, cx: &mut Context, number: u32, step: u32, leaves: &[LeafKeys]) {
        if self.conversations[&number].awaits(step) {
            self.build_trees(cx, number, leaves.iter().map(|leaf| leaf.range));
            self.get_mut(number).expect("its step was looked at just now").compare_leaves(leaves);
            self.send_keys(cx, number);
        }
    }

    /// Sends as many batches as may be under way, and once all are taken what comes last.
    fn send_keys(&mut self, cx: &mut Context, number: u32) {
        let throttle = cx.commons.config.anti_entropy.and_then(|config| config.throttle);
        while let Some(conversation) = self.conversations.get_mut(&number) {
            let bytes_of = |key: KeyId| item_bytes(&Siblings::from(cx.disk.table.get(key)));
            match conversation.next(cx.now, throttle.map(|rate| (rate, self.free_at)), bytes_of) {
                Next::Wait => return,
                Next::Pause(until) => return pause(cx, number, conversation, until),
                Next::Read { keys, bytes } => {
                    let with = (conversation.peer, conversation.op);
                    if let Some(rate) = throttle {
                        self.free_at = cx.now + Span((bytes as f64 / rate * 1e9) as u64);
                    }
                    self.submit(cx, with, Task::Read { number, keys });
                }
                Next::Last(Last::Want) => {
                    conversation.turn = Turn::Receive { notes_lacking: false };
                    let wanted = std::mem::take(&mut conversation.wanted);
                    return conversation.send(cx.out, ExchangeMessage::Want(wanted));
                }
                Next::Last(Last::Done) => return self.end(cx, number),
            }
        }
    }

    /// Keys have come. They are stored even if the conversation is forgotten here: their journey need not be in vain.
    fn on_keys(
        &mut self,
        cx: &mut Context,
        (from, op, number): (NodeId, OpId, Option<u32>),
        batch: u32,
        items: Vec<(KeyId, Siblings)>,
    ) {
        if let Some(conversation) = number.and_then(|number| self.get_mut(number)) {
            if !conversation.batches_seen.insert(batch) {
                return;
            }
            conversation.jobs += 1;
        }
        self.submit(cx, (from, op), Task::Store { from, op, batch, items });
    }

    /// The other has sent all that it could, and lacks these keys.
    fn on_want(&mut self, cx: &mut Context, number: u32, keys: Vec<KeyId>) {
        let conversation = self.get_mut(number).expect("the caller found it");
        if let Turn::Receive { notes_lacking: true } = conversation.turn {
            if mutant::is(Mutant::M46) {
                self.end(cx, number);
                return;
            }
            conversation.outbox.extend(keys.into_iter().map(|key| (key, Siblings::new())));
            conversation.turn = Turn::Send { last: Last::Done };
            self.send_keys(cx, number);
        }
    }

    /// The throttle lets the next batch go, or it is time to see whether the other is still there.
    pub fn on_time(&mut self, cx: &mut Context, number: u32) {
        let Some(conversation) = self.get_mut(number) else { return };
        if conversation.paused_until.is_some_and(|until| until <= cx.now) {
            conversation.paused_until = None;
            // The other side had nothing to answer meanwhile.
            conversation.news_at = cx.now;
            self.send_keys(cx, number);
            // Another conversation may have taken the turn.
            if let Some(waiting) = self.get_mut(number).filter(|conversation| conversation.paused_until.is_some())
                && waiting.jobs == 0
                && waiting.in_the_air.is_empty()
            {
                cx.report_progress(waiting.peer, waiting.op);
            }
        } else if let Some(until) = conversation.paused_until.filter(|_| conversation.report_at <= cx.now) {
            cx.report_progress(conversation.peer, conversation.op);
            pause(cx, number, conversation, until);
        }
        let Some(conversation) = self.get_mut(number).filter(|conversation| cx.now >= conversation.check_at) else {
            return;
        };
        if let Some(next) = conversation.check(cx.now, PATIENCE) {
            cx.out.wake(next.since(cx.now), Wake::Exchange(number));
            return;
        }
        let (peer, is_unanswered) = (conversation.peer, conversation.is_begun_here && !conversation.has_answer);
        self.remove(cx, number, false);
        cx.out.reach(Mark::ExchangeSilent);
        if is_unanswered {
            heartbeat::on_peer_timeout(cx, peer);
        }
    }

    /// Gives storage a task of a conversation with a peer, who waits for it.
    fn submit(&mut self, cx: &mut Context, (peer, op): (NodeId, OpId), task: Task) {
        let (writes, objects) = match &task {
            Task::ReadLeaves { .. } => (false, 1),
            Task::Read { keys, .. } => (false, keys.len() as u32),
            Task::Store { items, .. } => (true, items.len() as u32),
        };
        let place = self.next_task;
        self.next_task = place.wrapping_add(1);
        self.tasks.insert(place, task);
        let work = JobWork::Background { task: BackgroundTask::AntiEntropy(place), writes, objects };
        if cx.submit(Job { from: peer, op, attempt: place as u16, work }).is_some() {
            self.on_stored(cx, place);
        }
    }

    /// Storage has done something for a conversation.
    pub fn on_stored(&mut self, cx: &mut Context, place: u32) {
        match self.tasks.remove(&place).expect("a task is done once") {
            Task::ReadLeaves { number } => self.on_leaf_read(cx, number),
            Task::Read { number, keys } => self.on_batch_read(cx, number, keys),
            Task::Store { from, op, batch, items } => self.on_batch_stored(cx, (from, op), batch, items),
        }
    }

    fn on_leaf_read(&mut self, cx: &mut Context, number: u32) {
        let Some(conversation) = self.get_mut(number) else { return };
        conversation.jobs -= 1;
        let Turn::ReadLeaves { reads, step, leaves } = &mut conversation.turn else { return };
        *reads -= 1;
        if *reads == 0 {
            let message = ExchangeMessage::Leaves { step: *step, leaves: std::mem::take(leaves) };
            conversation.turn = Turn::Receive { notes_lacking: true };
            conversation.send(cx.out, message);
        }
    }

    /// A batch is read: what is held now is sent, not what was when the trees were compared.
    fn on_batch_read(&mut self, cx: &mut Context, number: u32, keys: Vec<(KeyId, Siblings)>) {
        let Some(conversation) = self.get_mut(number) else { return };
        conversation.jobs -= 1;
        let mut items = Vec::with_capacity(keys.len());
        for (key, theirs) in keys {
            let lacking = version::missing(cx.disk.table.get(key), &theirs);
            if !lacking.is_empty() {
                cx.stats.exchange_keys += 1;
                cx.stats.exchange_bytes += item_bytes(&lacking);
                items.push((key, lacking));
            }
        }
        if items.is_empty() {
            self.send_keys(cx, number);
            return;
        }
        let batch = conversation.next_batch;
        conversation.next_batch += 1;
        conversation.in_the_air.insert(batch);
        conversation.news_at = cx.now;
        cx.out.note_change(|| Note::KeysExchanged {
            to: conversation.peer,
            op: conversation.op,
            begun_at: conversation.begun_at,
            keys: items.iter().map(|(key, _)| *key).collect(),
        });
        conversation.send(cx.out, ExchangeMessage::Keys { batch, items });
    }

    fn on_batch_stored(
        &mut self,
        cx: &mut Context,
        (from, op): (NodeId, OpId),
        batch: u32,
        items: Vec<(KeyId, Siblings)>,
    ) {
        let mut conversation = self.find(from, op).and_then(|number| self.get_mut(number));
        for (key, theirs) in items {
            cx.stats.exchange_wasted += u64::from(theirs.same(cx.disk.table.get(key)));
            let mut is_useful = false;
            for version in theirs.iter() {
                is_useful |= cx.apply_by(key, version, AppliedBy::AntiEntropy);
            }
            cx.stats.exchange_useful_bytes += u64::from(is_useful) * item_bytes(&theirs);
            if let Some(conversation) = &mut conversation
                && let Turn::Receive { notes_lacking: true } = conversation.turn
                && !version::missing(cx.disk.table.get(key), &theirs).is_empty()
            {
                conversation.outbox.push_back((key, theirs));
            }
        }
        if let Some(conversation) = conversation {
            conversation.jobs = conversation.jobs.saturating_sub(1);
        }
        // Also for a conversation that is forgotten here: the sender may go on with what is left.
        let message = Message::Exchange(Box::new(ExchangeMessage::Taken { batch }));
        cx.out.send(Endpoint::node(from), op, TAKEN_ATTEMPTS | batch as u16, message);
    }
}
