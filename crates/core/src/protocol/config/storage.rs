//! How a node stores data: deletes, buffers, queues and workers.

use crate::kernel::dist::Dist;
use crate::kernel::time::Span;

/// When the lifetime of a tombstone begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TombstoneTtlStart {
    Delete,
    /// The lifetime begins when a read has found the tombstone at all owners of the key (Riak).
    AllHaveIt,
}

/// The effect of a delete.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deletes {
    /// A delete writes a tombstone, which each replica keeps for `keep` by its own clock, or forever if `keep` is
    /// `None`.
    Tombstone {
        keep: Option<Span>,
        from: TombstoneTtlStart,
    },
    Remove,
}

impl Deletes {
    /// Deletes write tombstones that expire `keep` after the delete, or never if `keep` is `None`.
    pub const fn kept_for(keep: Option<Span>) -> Deletes {
        Deletes::Tombstone { keep, from: TombstoneTtlStart::Delete }
    }

    /// Whether replicas ever lose the record of a delete, because tombstones expire or are not written at all.
    pub(crate) const fn are_forgotten(self) -> bool {
        !matches!(self, Deletes::Tombstone { keep: None, .. })
    }
}

/// When a write is flushed to disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flush {
    /// Each write is flushed before it is acknowledged.
    BeforeAck,
    /// Writes are flushed together at the given period.
    Every(Span),
}

/// The write buffer, which holds up to `count` objects in memory and writes them to disk later (Dynamo §6.1).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Buffer {
    pub count: u32,
    /// The number of replicas of each write that bypass the buffer and write to disk directly.
    pub durable_copies: u8,
}

/// The read cache, which holds the `count` most recently used objects.
#[derive(Clone, PartialEq, Debug)]
pub struct Cache {
    pub count: u32,
    /// How long a hit takes, in nanoseconds.
    pub hit: Dist,
}

/// How background work shares storage with requests (Dynamo §6.5).
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Background {
    /// Background tasks wait in the same queue as requests, and any number of them may run at once.
    Unlimited,
    /// A fixed number of concurrent tasks, each with one storage access at a time.
    Slices {
        /// The number of background tasks that may access storage at once.
        count: u32,
    },
    /// An admission controller sets the number of tasks by the latency of requests.
    Admission {
        /// The target for the percentile of foreground latency.
        target: Span,
        /// The percentile of foreground read latency that is compared with `target`, as a fraction from 0 to 1.
        percentile: f64,
        /// The length of the sliding window over which the percentile is measured.
        over: Span,
        /// The maximum number of slices, that is, of background tasks that may access storage at once.
        slices: u32,
    },
}

/// When storage sheds reads, writes and repairs. Background work is never shed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Queue {
    /// A request is refused if this many requests already wait for a storage worker. `None` means no limit.
    pub limit: Option<u32>,
    /// A request that has been queued for longer than this is dropped without a response. `None` means no limit.
    pub expire_after: Option<Span>,
    /// Whether a queued request expires after its own timeout, instead of after `expire_after`.
    pub expires_at_timeout: bool,
}

impl Queue {
    pub fn can_shed(self) -> bool {
        self != Queue::default()
    }

    pub(crate) fn has_expiry(self) -> bool {
        self.expire_after.is_some() || self.expires_at_timeout
    }
}

/// Storage and its service times.
#[derive(Clone, PartialEq, Debug)]
pub struct Storage {
    /// Service time of a read, in nanoseconds.
    pub read: Dist,
    /// Service time of a write, in nanoseconds.
    pub write: Dist,
    /// The number of storage accesses that a node serves concurrently. `None` means no limit.
    pub workers: Option<u32>,
    /// Whether each partition on a node has its own queue and its own `workers` workers, instead of sharing them.
    pub workers_per_partition: bool,
    /// Separate queues and workers for reads and writes. If set, `workers` applies to reads.
    pub stages: Option<Stages>,
    pub queue: Queue,
    /// When writes are durable.
    pub flush: Flush,
    pub buffer: Option<Buffer>,
    pub cache: Option<Cache>,
    pub background: Background,
    /// The bytes per second that a node's disk reads and writes. With `None`, a value's size adds no time.
    pub throughput: Option<f64>,
    /// Whether a node shuts down when an access fails, until the disk fault ends.
    pub stops_on_error: bool,
    /// Whether a read of an absent key takes no service time, because the node knows its keys from memory.
    pub keys_in_memory: bool,
    /// Whether a write or a read repair first reads its key.
    pub reads_before_writes: bool,
}

/// Separate workers for reads and for writes, as Cassandra's `concurrent_reads` and `concurrent_writes`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Stages {
    /// `None` means no limit.
    pub write_workers: Option<u32>,
}

impl Stages {
    /// Creates stages with the given number of write workers.
    pub fn new(write_workers: Option<u32>) -> Stages {
        Stages { write_workers }
    }
}

/// The workers that serve a storage job, if storage has [`Stages`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stage {
    Reads,
    /// Writes, read repairs and hints.
    Writes,
    /// Streams, anti-entropy and the buffer writer, which have unlimited workers.
    Tasks,
}

impl Stage {
    pub(crate) const ALL: [Stage; 3] = [Stage::Reads, Stage::Writes, Stage::Tasks];
}

impl Storage {
    /// Returns the nanoseconds that an idle disk takes to transfer `bytes`.
    pub fn transfer_ns(&self, bytes: f64) -> f64 {
        self.throughput.map_or(0.0, |throughput| bytes * 1e9 / throughput)
    }

    /// The number of workers that serve the jobs of a stage; without stages, those that all jobs share. Returns `None`
    /// if workers are unlimited or belong to single partitions.
    pub(crate) fn stage_workers(&self, stage: Stage) -> Option<u32> {
        match (self.stages, stage) {
            (None, _) | (_, Stage::Reads) if self.workers_per_partition => None,
            (None, _) | (_, Stage::Reads) => self.workers,
            (Some(stages), Stage::Writes) => stages.write_workers,
            (Some(_), Stage::Tasks) => None,
        }
    }

    /// Returns the busy time per worker, in nanoseconds, of a node's busiest stage. Per-partition workers are excluded.
    pub fn busiest_workers_ns(&self, stats: &crate::protocol::stats::Stats) -> f64 {
        let per_worker =
            |stage, busy: u64| self.stage_workers(stage).map_or(0.0, |workers| busy as f64 / f64::from(workers));
        match self.stages {
            None => per_worker(Stage::Reads, stats.storage_busy),
            Some(_) => {
                per_worker(Stage::Reads, stats.read_stage_busy).max(per_worker(Stage::Writes, stats.write_stage_busy))
            }
        }
    }
}
