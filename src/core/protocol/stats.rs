//! Running totals of a node, which only grow, and a few gauges.
//!
//! They influence no decision. Windows in results are differences of two snapshots.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

/// How a total joins that of another node, and an earlier one of its own.
enum Kind {
    Sum,
    Gauge,
    Maximum,
}

impl Kind {
    fn add(self, one: u64, other: u64) -> u64 {
        if let Kind::Maximum = self { one.max(other) } else { one.saturating_add(other) }
    }

    fn since(self, now: u64, earlier: u64) -> u64 {
        if let Kind::Sum = self { now.wrapping_sub(earlier) } else { now }
    }
}

/// Declares the totals, each with its kind.
macro_rules! stats {
    ($( $(#[doc = $doc:literal])* $field:ident: $kind:ident, )+) => {
        /// Totals of a node since the beginning of the run, across restarts.
        #[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
        pub struct Stats { $( $(#[doc = $doc])* pub $field: u64, )+ }

        impl Stats {
            /// Adds the totals of another node; maxima are combined.
            pub fn add(&mut self, other: &Stats) {
                $( self.$field = Kind::$kind.add(self.$field, other.$field); )+
            }

            /// The difference to an earlier snapshot; gauges and maxima are the current ones.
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
    /// Requests to a node that, by its own ring, does not own the key, although the sender assumed it.
    misrouted: Sum,
    hints_created: Sum,
    /// Hints acknowledged by their owner.
    hints_delivered: Sum,
    hints_expired: Sum,
    /// Hints refused because the store was full.
    hints_dropped: Sum,
    /// Hints lost with a disk.
    hints_lost: Sum,
    /// Hints that were younger than the period of flushes when their holder was killed, and have survived.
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
    /// Oldest hint seen at a scan, in nanoseconds.
    hints_age_max: Maximum,
    repairs_sent: Sum,
    /// Read repairs that changed the replica.
    repairs_useful: Sum,
    /// Anti-entropy exchanges begun.
    exchanges: Sum,
    hashes: Sum,
    /// Keys sent by anti-entropy.
    exchange_keys: Sum,
    /// Keys sent by anti-entropy that were equal at the receiver.
    exchange_wasted: Sum,
    /// Bytes of keys sent by anti-entropy.
    exchange_bytes: Sum,
    /// Bytes of keys sent by anti-entropy that changed the receiver.
    exchange_useful_bytes: Sum,
    /// Bytes that a comparison key by key would have sent.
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
    /// Sum of the granted slices over all samples of the admission controller.
    slices_granted: Sum,
    /// Samples of the admission controller.
    slice_samples: Sum,
    /// Total waiting time of storage accesses, in nanoseconds.
    queue_wait: Sum,
    /// Storage accesses that waited.
    queue_tasks: Sum,
    queue_length_max: Maximum,
    /// Time that accesses took workers of storage, in nanoseconds, all workers together.
    storage_busy: Sum,
    /// Entries truncated from clocks.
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
    /// Requests that expired in the queue of storage or of the CPU.
    queue_expired: Sum,
    /// Time that requests took of the CPU, in nanoseconds.
    cpu_busy: Sum,
    /// Bytes to nodes in another rack of its region, and to and from clients there.
    bytes_across_racks: Sum,
    /// The same with other regions.
    bytes_across_regions: Sum,
}

impl Stats {
    /// Requests served: the load of Dynamo §6.2.
    pub fn load(&self) -> u64 {
        self.reads + self.writes
    }
}
