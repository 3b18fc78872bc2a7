//! How replicas catch up: hinted handoff, read repair and anti-entropy.

use crate::kernel::time::Span;

/// Which node stores the hint for an owner that has missed a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HintHolder {
    /// The next node of the preference list stores the hint (Dynamo §4.6).
    StandIn,
    /// The coordinator stores the hint, and never serves reads from it (Cassandra).
    Coordinator,
}

/// When hints are delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deliver {
    /// Hints are delivered only by the periodic scan of the hint store.
    Scan,
    /// Hints are delivered by the periodic scan, and also as soon as their owner is no longer suspected.
    Recovery,
    /// The first scan that finds the owner alive closes the owner's hint file, and the next scan sends that file. If an
    /// older file is waiting, the newly closed file follows it immediately (Cassandra).
    SecondScan,
    /// A scan delivers hints only once their range has been idle at the stand-in (Riak).
    Idle(Idle),
}

impl Deliver {
    /// Whether scans may skip some hints indefinitely, because their range never becomes idle.
    pub fn may_stall(self) -> bool {
        matches!(self, Deliver::Idle(rule) if rule.max_time_to_idle().is_none())
    }
}

/// How long a stand-in must see no activity on a range before it hands off the hints of that range.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Idle {
    /// The inactivity timeout. A range counts as idle after one to two times this duration without activity.
    pub idle: Span,
    /// The mean period of the storage engine's housekeeping, which restarts the inactivity timeout as a request does.
    /// `None` means no housekeeping.
    pub restarted_every: Option<Span>,
}

impl Idle {
    /// Each period of housekeeping differs from the mean by up to this fraction, as in bitcask's merge check.
    pub(crate) const JITTER: f64 = 0.3;

    /// The longest time from the last request until a range counts as idle. Returns `None` if housekeeping can restart
    /// the inactivity timeout indefinitely.
    pub fn max_time_to_idle(self) -> Option<Span> {
        let max_idle_ns = self.idle.0.saturating_mul(2);
        let Some(period) = self.restarted_every else { return Some(Span(max_idle_ns)) };
        if max_idle_ns as f64 <= period.0 as f64 * (1.0 - Idle::JITTER) {
            Some(Span(max_idle_ns.saturating_mul(2)))
        } else {
            None
        }
    }
}

/// Whether the hint store keeps all writes of a key for an owner, or only the newest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HintRetention {
    Newest,
    /// Every write is kept as a separate hint, as in a log.
    All,
}

/// How a node behaves after a restart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecoveredNode {
    /// The restarted node serves reads immediately, even if its data is stale.
    Serves,
    /// The restarted node serves reads only after it has received the hints that other nodes hold for it.
    Waits,
}

/// Hinted handoff (Dynamo §4.6).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Hints {
    /// How often a node scans its hint store for hints to deliver. `None` disables the scan.
    pub scan_every: Option<Span>,
    pub deliver: Deliver,
    /// How often the buffer of new hints is flushed. A scan does not see hints that are still buffered. Zero means that
    /// hints are not buffered.
    pub flush_every: Span,
    /// The age at which a hint expires. With `None`, hints never expire.
    pub ttl: Option<Span>,
    /// Whether `ttl` is the lifetime of tombstones. If so, an expired hint is never sent, even if it expires between
    /// two scans.
    pub ttl_follows_tombstones: bool,
    pub keeps: HintRetention,
    /// The maximum number of hints that one node may hold.
    pub max_per_node: Option<u64>,
    /// Bytes per second one node may hand off.
    pub throttle: Option<f64>,
    /// Whether `throttle` limits the rate at which an owner receives hints, instead of the rate of each sender. Each of
    /// the other nodes then sends at an equal share of that rate.
    pub throttle_is_shared: bool,
    pub holder: HintHolder,
    /// The hint window: no hint is stored for an owner that has been down for longer than this. `None` means no limit.
    pub window: Option<Span>,
    pub recovered_node: RecoveredNode,
    /// The longest time that a restarted node waits for its hints before it serves reads anyway.
    pub wait_at_most: Span,
}

/// How many hints a node sends to an owner before it waits for an acknowledgement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HintsInFlight {
    /// One batch, whose hints the owner stores one after another.
    Batch,
    /// Further batches follow until `size` bytes are unacknowledged (a page of Cassandra's `HintsReader`).
    Page { size: u64 },
    /// `count` hints, which the owner stores at the same time if its workers are unlimited.
    Concurrent { count: u32 },
    /// Like `Concurrent`, but all owners share the `count` (ScyllaDB's `resource_manager::get_send_units_for`).
    Shared { count: u32 },
}

/// Whether a read waits for its repairs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RepairMode {
    /// Stale replicas are repaired in the background, after the reply to the client (Dynamo §5).
    Async,
    /// The reply waits until the repaired replicas have acknowledged.
    Blocking,
}

/// How read repair treats a stand-in whose answer is stale.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StandIns {
    /// The stand-in receives the missing versions as hints for the owner.
    Repaired,
    /// The stand-in is not repaired.
    PassedOver,
}

/// Read repair (Dynamo §5).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct ReadRepair {
    /// Whether stale replicas are repaired before or after the reply to the client.
    pub mode: RepairMode,
    /// How long the coordinator waits for late answers after the reply.
    pub wait: Span,
    /// The probability that a read triggers read repair.
    pub chance: f64,
    pub stand_ins: StandIns,
}

/// How a node chooses the range and the peer of each anti-entropy exchange.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pairs {
    /// The node picks a random range, and a random other owner of that range.
    Random,
    /// The node goes through its ranges and their other owners round robin.
    InTurn,
    /// Each round repairs all primary ranges of the node, with all their owners.
    All,
    /// A round compares one range with one other owner, in the order of the ring (Riak).
    OneRange,
}

impl Pairs {
    /// Returns after how many rounds of anti-entropy the replicas of every range have met.
    pub fn rounds_to_meet(self, nodes: usize, ranges: u64, n: u32) -> u64 {
        match self {
            // Three passes over all pairs of owners.
            Pairs::OneRange => ranges.saturating_mul(3 * u64::from(n.saturating_sub(1))),
            // Peers are chosen at random, so more peers need more rounds.
            Pairs::Random | Pairs::InTurn | Pairs::All => {
                REPAIR_ROUNDS.max((REPAIR_ROUNDS * nodes.saturating_sub(1) as u64).div_ceil(6))
            }
        }
    }
}

/// The rounds of anti-entropy that a node needs for every six peers that it has. With three replicas, it has then
/// exchanged with another replica in all but one in millions of runs. That estimate counts both other replicas, and
/// that either side of a pair can start the exchange.
pub const REPAIR_ROUNDS: u64 = 20;

/// Merkle anti-entropy (Dynamo §4.7).
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct AntiEntropy {
    /// How often a node starts an anti-entropy round. With `None`, only a script starts rounds.
    pub every: Option<Span>,
    pub pairs: Pairs,
    /// The number of levels below the root in the Merkle tree of a range.
    pub depth: u8,
    /// Bytes per second one node may send.
    pub throttle: Option<f64>,
}
