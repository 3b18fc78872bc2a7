//! One side of a conversation: what it has found to differ, what it still has to send, and what it does next. It knows
//! neither storage nor other conversations.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;
use crate::node::outputs::Outputs;
use crate::store::Tree;
use crate::store::merkle::{self, Difference};
use crate::version::Siblings;

use super::message::{Branches, ExchangeMessage, LeafKeys};

/// Keys in one batch. Names and hashes of as many lie side by side on disk, and one read brings them.
pub(super) const BATCH: usize = 64;
/// Bytes after which a batch is full.
const BATCH_BYTES: f64 = 1e6;
/// Batches that are read or under way at a time.
const WINDOW: u32 = 16;
/// Names the draws of receipts apart from those of other messages of the conversation.
pub(super) const TAKEN_ATTEMPTS: u16 = 1 << 15;

/// What a side does next once it has sent all its keys.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Last {
    /// Ask for the keys that it lacks.
    Want,
    /// End the conversation.
    Done,
}

/// Whose turn it is, as one side sees it.
#[derive(Clone, Debug)]
pub(super) enum Turn {
    /// Waits for the other's hashes or leaves of this step.
    Descend {
        step: u32,
    },
    /// Reads the keys of differing leaves from storage, to send them at this step. So many reads are not done.
    ReadLeaves {
        reads: u32,
        step: u32,
        leaves: Vec<LeafKeys>,
    },
    Send {
        last: Last,
    },
    /// Takes keys. It notes what the sender turns out to lack if its own turn to send will come.
    Receive {
        notes_lacking: bool,
    },
}

/// What a side that sends keys does next.
#[derive(Debug)]
pub(super) enum Next {
    Wait,
    /// The throttle lets no batch go before.
    Pause(SimTime),
    /// Read a batch of so many bytes: keys, and what of them the other is known to have.
    Read {
        keys: Vec<(KeyId, Siblings)>,
        bytes: u64,
    },
    Last(Last),
}

#[derive(Debug)]
pub(super) struct Conversation {
    pub op: OpId,
    pub peer: NodeId,
    pub is_begun_here: bool,
    /// Whether it is part of a repair.
    pub is_ordered: bool,
    pub has_answer: bool,
    pub turn: Turn,
    /// The trees that differ, as they were when the other's hashes first came.
    pub trees: BTreeMap<SegmentId, Tree>,
    /// The ranges that differ. Until it ends no other conversation compares them: a node that has lost its disk would get
    /// every key from each of its fellow owners.
    pub ranges: BTreeSet<SegmentId>,
    /// Keys to send, with what of them the other is known to have.
    pub outbox: VecDeque<(KeyId, Siblings)>,
    /// Keys that the other has and this side does not.
    pub wanted: Vec<KeyId>,
    /// Tasks that storage has not done.
    pub jobs: u32,
    /// Batches sent and not yet taken.
    pub in_the_air: BTreeSet<u32>,
    pub next_batch: u32,
    /// Batches that came, to know them when they come twice.
    pub batches_seen: BTreeSet<u32>,
    /// When the throttle lets the next batch go.
    pub paused_until: Option<SimTime>,
    /// When the other side is next told that this one only waits for its throttle.
    pub report_at: SimTime,
    /// Since when the other side's silence counts: from its last message, or from the last batch that it was sent.
    pub news_at: SimTime,
    /// When to look whether it is still alive.
    pub check_at: SimTime,
    /// Messages sent: names their draws.
    sent: u16,
    pub begun_at: SimTime,
}

impl Conversation {
    pub fn new(op: OpId, peer: NodeId, is_begun_here: bool, now: SimTime, patience: Span) -> Conversation {
        Conversation {
            op,
            peer,
            is_begun_here,
            is_ordered: false,
            has_answer: false,
            turn: Turn::Descend { step: if is_begun_here { 1 } else { 2 } },
            trees: BTreeMap::new(),
            ranges: BTreeSet::new(),
            outbox: VecDeque::new(),
            wanted: Vec::new(),
            jobs: 0,
            in_the_air: BTreeSet::new(),
            next_batch: 0,
            batches_seen: BTreeSet::new(),
            paused_until: None,
            report_at: now,
            news_at: now,
            check_at: now + patience,
            sent: 0,
            begun_at: now,
        }
    }

    pub fn send(&mut self, out: &mut Outputs, message: ExchangeMessage) {
        // Even numbers from the one side, odd ones from the other, so that no two messages share a draw.
        let attempt = (self.sent.wrapping_mul(2) % TAKEN_ATTEMPTS) | u16::from(self.is_begun_here);
        self.sent = self.sent.wrapping_add(1);
        out.send(Endpoint::node(self.peer), self.op, attempt, Message::Exchange(Box::new(message)));
    }

    /// Whether this is the step of the descent that is waited for.
    pub fn awaits(&self, step: u32) -> bool {
        matches!(self.turn, Turn::Descend { step: awaited } if awaited == step)
    }

    /// Compares the other's hashes of a node's children. Returns the children that differ.
    pub fn differing(&self, level: u32, theirs: &Branches) -> Option<Vec<u32>> {
        let tree = self.trees.get(&theirs.range)?;
        Some(merkle::differing_children(tree, &theirs.hashes, level, &theirs.nodes))
    }

    /// These nodes of a level differ: what lies below them.
    pub fn descend(&mut self, step: u32, level: u32, differing: Vec<(SegmentId, Vec<u32>)>) -> ExchangeMessage {
        self.turn = Turn::Descend { step: step + 1 };
        let below = |(range, nodes): (SegmentId, Vec<u32>)| {
            let hashes = self.trees[&range].children_of(level, &nodes);
            Branches { range, nodes, hashes }
        };
        ExchangeMessage::Children { step, level, branches: differing.into_iter().map(below).collect() }
    }

    /// These leaves differ: their keys are read, and then sent. Returns how many reads it takes.
    pub fn read_leaves(&mut self, step: u32, differing: Vec<(SegmentId, Vec<u32>)>) -> u32 {
        let mut leaves = Vec::new();
        for (range, nodes) in differing {
            let tree = &self.trees[&range];
            leaves.extend(nodes.into_iter().map(|leaf| LeafKeys {
                range,
                leaf,
                entries: tree.leaf_keys(leaf).to_vec(),
            }));
        }
        let keys: usize = leaves.iter().map(|leaf| leaf.entries.len()).sum();
        let reads = keys.div_ceil(BATCH).max(1) as u32;
        self.trees.clear();
        self.turn = Turn::ReadLeaves { reads, step, leaves };
        self.jobs += reads;
        reads
    }

    /// The other's keys in the leaves that differ: now it is clear which keys do, and this side sends first.
    pub fn compare_leaves(&mut self, leaves: &[LeafKeys]) {
        for theirs in leaves {
            let Some(tree) = self.trees.get(&theirs.range) else { continue };
            for difference in merkle::differing_keys(tree.leaf_keys(theirs.leaf), &theirs.entries) {
                match difference {
                    Difference::Missing(key) => self.wanted.push(key),
                    // Which of two differing sets is newer the hashes do not show. The other side sends back what it
                    // turns out to have beyond ours.
                    Difference::RemoteMissing(key) | Difference::Different(key) => {
                        self.outbox.push_back((key, Siblings::new()));
                    }
                }
            }
        }
        self.trees.clear();
        self.turn = Turn::Send { last: Last::Want };
    }

    /// What to do next if it is this side's turn to send. A throttle is a rate in bytes per second, and when it lets a batch
    /// go.
    pub fn next(&mut self, now: SimTime, throttle: Option<(f64, SimTime)>, bytes_of: impl Fn(KeyId) -> u64) -> Next {
        let Turn::Send { last } = self.turn else { return Next::Wait };
        let under_way = self.jobs + self.in_the_air.len() as u32;
        if self.outbox.is_empty() {
            return if under_way == 0 { Next::Last(last) } else { Next::Wait };
        }
        if under_way >= WINDOW || self.paused_until.is_some() {
            return Next::Wait;
        }
        if let Some((_, free_at)) = throttle.filter(|(_, free_at)| *free_at > now) {
            self.paused_until = Some(free_at);
            return Next::Pause(free_at);
        }
        // Batches of about a second, so that the throttle does not send in bursts.
        let limit = throttle.map_or(BATCH_BYTES, |(rate, _)| rate.min(BATCH_BYTES));
        let (mut keys, mut bytes) = (Vec::new(), 0);
        while keys.len() < BATCH && (bytes as f64) < limit {
            let Some((key, theirs)) = self.outbox.pop_front() else { break };
            bytes += bytes_of(key);
            keys.push((key, theirs));
        }
        self.jobs += 1;
        Next::Read { keys, bytes }
    }

    /// It is time to look whether the other side is still there. Returns when to look again, or nothing if it is given up.
    pub fn check(&mut self, now: SimTime, patience: Span) -> Option<SimTime> {
        // Waiting for one's own storage or throttle is no reason to give the other up.
        let is_busy = self.jobs > 0 || self.paused_until.is_some();
        self.check_at = if is_busy { now } else { self.news_at } + patience;
        (self.check_at > now).then_some(self.check_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_side_sends_its_keys_in_batches_and_then_asks_for_what_it_lacks() {
        let patience = Span::from_secs(5);
        let mut side = Conversation::new(OpId(1), NodeId(1), true, SimTime::ZERO, patience);
        let next = |side: &mut Conversation, throttle| side.next(SimTime(7), throttle, |_| 100);
        assert!(side.awaits(1) && matches!(next(&mut side, None), Next::Wait), "the trees are compared first");
        side.turn = Turn::Send { last: Last::Want };
        side.outbox = (0..70).map(|key| (KeyId(key), Siblings::new())).collect();
        assert!(matches!(next(&mut side, Some((1e6, SimTime(9)))), Next::Pause(SimTime(9))));
        assert!(matches!(next(&mut side, None), Next::Wait), "the throttle holds it back");
        side.paused_until = None;
        assert!(matches!(next(&mut side, None), Next::Read { keys, bytes: 6_400 } if keys.len() == 64));
        assert!(matches!(next(&mut side, Some((150.0, SimTime(3)))), Next::Read { bytes: 200, .. }));
        assert!(matches!(next(&mut side, None), Next::Read { bytes: 400, .. }));
        assert!(matches!(next(&mut side, None), Next::Wait), "three batches are not taken");
        assert_eq!(side.check(SimTime::ZERO + patience, patience), Some(SimTime::ZERO + patience + patience));
        side.jobs = 0;
        assert!(matches!(next(&mut side, None), Next::Last(Last::Want)));
        assert_eq!(side.check(SimTime::ZERO + patience, patience), None, "nothing has come from the other side");
    }
}
