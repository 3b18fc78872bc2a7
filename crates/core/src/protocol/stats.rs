//! Running totals of a node, which only grow, and a few gauges.
//!
//! The protocol bases no decision on these numbers. The totals of a measurement window are the difference of two
//! snapshots.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::config::Stage;
use crate::kernel::time::SimTime;

/// The kind of a statistic, which decides how it is combined across nodes and how two snapshots are subtracted.
enum Kind {
    Sum,
    Gauge,
    Maximum,
}

impl Kind {
    fn add(self, left: u64, right: u64) -> u64 {
        if let Kind::Maximum = self { left.max(right) } else { left.saturating_add(right) }
    }

    fn since(self, now: u64, earlier: u64) -> u64 {
        if let Kind::Sum = self { now.wrapping_sub(earlier) } else { now }
    }
}

/// Declares the struct `Stats` from a list of fields, each with its [`Kind`].
macro_rules! stats {
    ($( $(#[doc = $doc:literal])* $field:ident: $kind:ident, )+) => {
        /// Totals of a node since the beginning of the run, across restarts.
        #[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
        pub struct Stats { $( $(#[doc = $doc])* pub $field: u64, )+ }

        impl Stats {
            /// Adds the totals of another node. For a maximum, the larger value is kept.
            pub fn add(&mut self, other: &Stats) {
                $( self.$field = Kind::$kind.add(self.$field, other.$field); )+
            }

            /// Returns how much each counter has grown since the snapshot `earlier`. Gauges and maxima keep their
            /// current values.
            pub fn since(&self, earlier: &Stats) -> Stats {
                Stats { $( $field: Kind::$kind.since(self.$field, earlier.$field), )+ }
            }
        }
    };
}

stats! {
    reads: Sum,
    /// Replica writes served, stand-in copies included.
    writes: Sum,
    gets_coordinated: Sum,
    puts_coordinated: Sum,
    /// Requests forwarded to a node that may coordinate them.
    forwarded: Sum,
    /// Requests that were sent to this node as an owner of a key that, by its own ring, it does not own.
    misrouted: Sum,
    hints_created: Sum,
    /// Hints acknowledged by their owner.
    hints_delivered: Sum,
    hints_expired: Sum,
    /// Hints refused because the store was full.
    hints_dropped: Sum,
    /// Hints lost with a disk.
    hints_lost: Sum,
    /// Hints that were younger than the flush period when their holder was killed, and that survived the crash
    /// nonetheless.
    hints_unflushed_at_crash: Sum,
    /// Hints replaced by a newer write for the same owner and key.
    hints_replaced: Sum,
    /// Delivered hints that the owner had already.
    hints_duplicated: Sum,
    /// Hints held now.
    hints_held: Gauge,
    /// Most hints held at a time.
    hints_held_max: Maximum,
    /// Bytes of hints held now.
    hints_bytes: Gauge,
    /// Most bytes of hints held at a time.
    hints_bytes_max: Maximum,
    /// The greatest age that a hint has reached, in nanoseconds.
    hints_age_max: Maximum,
    repairs_sent: Sum,
    /// Read repairs that changed the replica.
    repairs_useful: Sum,
    /// Anti-entropy exchanges begun.
    exchanges: Sum,
    hashes: Sum,
    /// Keys sent by anti-entropy.
    exchange_keys: Sum,
    /// Keys sent by anti-entropy of which the receiver already had identical versions.
    exchange_wasted: Sum,
    /// Bytes of keys sent by anti-entropy.
    exchange_bytes: Sum,
    /// Bytes of keys sent by anti-entropy that changed the receiver.
    exchange_useful_bytes: Sum,
    /// Bytes of the lists of keys and hashes that anti-entropy would have sent in the place of Merkle trees.
    full_scan_bytes: Sum,
    /// Merkle trees rebuilt because their range changed.
    trees_rebuilt: Sum,
    /// Keys received through transfers.
    moved_keys: Sum,
    /// Bytes received through transfers.
    moved_bytes: Sum,
    /// Keys scanned to find those to transfer.
    scanned_keys: Sum,
    /// Keys received through transfers that the node had already.
    duplicate_keys: Sum,
    gossip_rounds: Sum,
    suspicions: Sum,
    /// Accesses of storage by background tasks.
    background_done: Sum,
    /// The sum, over all decisions of the admission controller, of the slices granted to background tasks.
    slices_granted: Sum,
    /// Decisions of the admission controller. Dividing `slices_granted` by this count gives the mean number of slices.
    slice_samples: Sum,
    /// Total waiting time of storage accesses, in nanoseconds.
    queue_wait: Sum,
    /// Storage accesses that a worker has started, whether or not they had to wait.
    queue_tasks: Sum,
    queue_length_max: Maximum,
    /// The busy time of all storage workers together, in nanoseconds.
    storage_busy: Sum,
    /// Entries that truncation removed from vector clocks.
    clock_truncated: Sum,
    /// Requests refused because they would have created siblings.
    refused: Sum,
    /// Reads answered from the cache or the write buffer.
    cache_hits: Sum,
    /// Writes taken by the write buffer.
    buffered_writes: Sum,
    /// Keys that crashes reverted to their flushed versions.
    keys_undone: Sum,
    /// Requests that ended because their coordinator crashed.
    requests_cut_short: Sum,
    /// Anti-entropy exchanges that ended because a node crashed.
    exchanges_cut_short: Sum,
    /// Further nodes that were asked because a replica had not answered within the peer timeout.
    asked_after_timeout: Sum,
    /// Reads that asked one replica more than they needed.
    hedged_reads: Sum,
    /// Reads that needed a second round because digests differed.
    digest_mismatches: Sum,
    /// Hints that were not made because their owner had been down for longer than the window.
    hints_past_window: Sum,
    /// Requests that a full storage queue refused.
    queue_refused: Sum,
    /// Requests that expired in the queue of storage or of the CPU, or that arrived after their deadline.
    queue_expired: Sum,
    /// The CPU time spent on requests, in nanoseconds.
    cpu_busy: Sum,
    /// Bytes sent to nodes in other racks of this node's region, plus bytes to and from clients in those racks.
    bytes_across_racks: Sum,
    /// Bytes sent to nodes in other regions, plus bytes to and from clients in those regions.
    bytes_across_regions: Sum,
    /// The time in which the disk transferred bytes, in nanoseconds.
    pipe_busy: Sum,
    /// Requests that had to wait for admission at this coordinator.
    admission_waited: Sum,
    /// Requests that have left the admission queue.
    admission_dequeued: Sum,
    /// The total queueing time of dequeued requests, in microseconds.
    admission_wait: Sum,
    /// Requests that were refused because the admission queue was full, or because their time ran out in it.
    admission_refused: Sum,
    /// The time from admission to reply of all requests together, in microseconds. It is counted only under a limit.
    admission_busy: Sum,
    /// The longest time that one batch of a transfer was charged by its throttle, in nanoseconds.
    transfer_charge_max: Maximum,
    /// The longest time that one batch of hints was charged by its throttle, in nanoseconds.
    hints_charge_max: Maximum,
    /// The longest time that one batch of anti-entropy was charged by its throttle, in nanoseconds.
    exchange_charge_max: Maximum,
    /// The part of `storage_busy` spent by read workers. Counted only with stages.
    read_stage_busy: Sum,
    /// The part of `storage_busy` spent by write workers.
    write_stage_busy: Sum,
    /// Gets that failed, and were not sent again, because this node's crash closed their connection.
    gets_closed: Sum,
    /// Puts that failed, and were not sent again, because this node's crash closed their connection.
    puts_closed: Sum,
    /// The peak queue length since an observer last read the peaks. The next two fields cover the same interval.
    queue_length_peak: Maximum,
    hints_held_peak: Maximum,
    hints_bytes_peak: Maximum,
    /// Bytes of the messages that compare Merkle trees, with their headers.
    tree_bytes: Sum,
    /// Coordinated gets and puts that asked a stand-in.
    sloppy_requests: Sum,
    /// The part of `hints_created` caused by read repair.
    hints_by_read_repair: Sum,
    /// Rounds of anti-entropy that were due but started no exchange.
    rounds_skipped: Sum,
    /// Requests of client-side coordinators. Those coordinators are not nodes, so the first node's totals hold this and
    /// the other `client_*` counters.
    client_requests: Sum,
    client_sloppy_requests: Sum,
    client_repairs_sent: Sum,
    client_clock_truncated: Sum,
    client_stand_in_repairs: Sum,
    /// The part of `repairs_sent` that went to stand-ins.
    stand_in_repairs: Sum,
    /// Keys received through anti-entropy that did not change this node.
    exchange_unneeded: Sum,
    /// Gets that were still unanswered at a peer timeout, and then asked another node. The first node's total includes
    /// client-side coordinators.
    reads_past_peer_timeout: Sum,
    /// Like `reads_past_peer_timeout`, but for puts and deletes, including those forwarded to a silent node.
    writes_past_peer_timeout: Sum,
    /// Messages with which this node looked for differing keys in the anti-entropy exchanges that it began.
    exchange_round_trips: Sum,
    client_gets: Sum,
    client_hedged_reads: Sum,
    client_digest_mismatches: Sum,
}

impl Stats {
    /// Requests served: the load of Dynamo §6.2.
    pub fn load(&self) -> u64 {
        self.reads + self.writes
    }

    /// Adds the totals of a coordinator within a client.
    pub(crate) fn add_client(&mut self, client: &Stats) {
        self.client_requests += client.gets_coordinated + client.puts_coordinated;
        self.client_gets += client.gets_coordinated;
        self.client_hedged_reads += client.hedged_reads;
        self.client_digest_mismatches += client.digest_mismatches;
        self.client_sloppy_requests += client.sloppy_requests;
        self.client_repairs_sent += client.repairs_sent;
        self.client_stand_in_repairs += client.stand_in_repairs;
        self.reads_past_peer_timeout += client.reads_past_peer_timeout;
        self.writes_past_peer_timeout += client.writes_past_peer_timeout;
        self.client_clock_truncated += client.clock_truncated;
    }

    #[inline(always)]
    pub(crate) fn record_queue_length(&mut self, length: u64) {
        if length > self.queue_length_peak {
            self.queue_length_peak = length;
            self.queue_length_max = self.queue_length_max.max(length);
        }
    }

    /// Updates the maximum hint age from the oldest hint's creation time. Call this before removing hints.
    pub(crate) fn record_hint_age(&mut self, oldest_at: Option<SimTime>, now: SimTime) {
        self.hints_age_max = self.hints_age_max.max(oldest_at.map_or(0, |at| now.since(at).0));
    }

    /// Changes the busy time of storage, and that of a stage if it has workers of its own.
    #[inline(always)]
    pub(crate) fn update_busy_time(&mut self, stage: Option<Stage>, change: impl Fn(u64) -> u64) {
        self.storage_busy = change(self.storage_busy);
        match stage {
            Some(Stage::Reads) => self.read_stage_busy = change(self.read_stage_busy),
            Some(Stage::Writes) => self.write_stage_busy = change(self.write_stage_busy),
            Some(Stage::Tasks) | None => {}
        }
    }
}
/// The peak values of a node's gauges over an interval.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Peaks {
    pub queue_length: u64,
    pub hints_held: u64,
    pub hints_bytes: u64,
}

impl Peaks {
    pub(crate) fn max(&self, other: &Peaks) -> Peaks {
        Peaks {
            queue_length: self.queue_length.max(other.queue_length),
            hints_held: self.hints_held.max(other.hints_held),
            hints_bytes: self.hints_bytes.max(other.hints_bytes),
        }
    }
}
