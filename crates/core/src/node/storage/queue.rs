//! A node's storage as a queueing system: jobs wait for workers, and background work can yield to requests.
//!
//! A batch of hints, of a range transfer or of anti-entropy is one job with one storage access for each item. After
//! each access the job returns to the end of its queue. So a batch that takes a minute delays a request by only one
//! access, as on a disk that many threads share, and never occupies more than one worker.
//!
//! With stages, reads and writes each have workers and a queue of their own, as in Cassandra.
//!
//! The queue decides only which job runs next. `replica` implements the effects of jobs.

use std::collections::VecDeque;

use slab::Slab;

use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;
use crate::node::storage::lanes::Lanes;
use crate::protocol::config::{Config, Stage};
use crate::version::Version;

/// One task for storage.
#[derive(Debug)]
pub(crate) struct Job {
    /// The node that waits for the job's result, which may be this node itself.
    pub from: NodeId,
    /// The operation that the job belongs to. The job's random draws, such as its service time, are keyed by this id.
    pub op: OpId,
    /// The number of the client's attempt at the operation.
    pub attempt: u16,
    pub work: JobWork,
}

/// The work that a storage job performs.
#[derive(Debug)]
pub(crate) enum JobWork {
    /// A request to this replica: a read, a write, a read repair, or a batch of hints.
    Request(Message),
    /// Reads or writes `objects` objects for a background task. The job only models the time taken; the task keeps the
    /// data, and resumes when the job is done.
    Background { task: BackgroundTask, writes: bool, objects: u32 },
}

/// The mechanism that submitted a background job, with the id by which that mechanism finds its task again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum BackgroundTask {
    Transfer(u32),
    AntiEntropy(u32),
    BufferWriter,
}

impl JobWork {
    /// Whether this is background work, which yields to requests under admission control.
    pub(crate) fn is_background(&self) -> bool {
        matches!(self, JobWork::Request(Message::Hints { .. }) | JobWork::Background { .. })
    }

    /// The number of storage accesses that the job needs: one for each item of a batch, and at least one.
    pub(crate) fn accesses(&self, stores_hints_at_once: bool) -> u32 {
        match self {
            JobWork::Request(Message::Hints { hints, .. }) if !stores_hints_at_once => hints.len().max(1) as u32,
            JobWork::Request(_) => 1,
            JobWork::Background { objects, .. } => (*objects).max(1),
        }
    }

    /// Whether a node waits for this batch, and needs progress reports so as not to mistake a delay for a lost message.
    pub(crate) fn needs_progress_reports(&self) -> bool {
        self.is_background() && !matches!(self, JobWork::Background { task: BackgroundTask::BufferWriter, .. })
    }

    /// Returns the stage that serves this work. Cassandra applies hints and read repairs as writes. Streams, repairs
    /// and flushes have dedicated threads.
    pub(crate) fn stage(&self) -> Stage {
        match self {
            JobWork::Request(Message::Read { .. }) => Stage::Reads,
            JobWork::Request(_) => Stage::Writes,
            JobWork::Background { .. } => Stage::Tasks,
        }
    }

    pub(crate) fn is_write(&self) -> bool {
        !matches!(self, JobWork::Request(Message::Read { .. }) | JobWork::Background { writes: false, .. })
    }
}

/// A job that is waiting for a worker or being served by one.
#[derive(Debug)]
struct Queued {
    job: Job,
    /// When the job last entered the queue: at its submission, or at the end of its previous access.
    queued_at: SimTime,
    /// When the job's current access began. Meaningful only once the job has a worker.
    started_at: SimTime,
    /// When the current access will end at the disk's current speed.
    ends_at: SimTime,
    /// The number of storage accesses that the job has completed.
    done: u32,
    /// The partition in whose queue the request waited. Unused unless partitions have separate queues.
    lane: SegmentId,
    /// The index of the pool that serves the job.
    pool: u8,
}

/// Workers, and the jobs that wait for them.
#[derive(Debug)]
struct Pool {
    workers: u32,
    busy: u32,
    waiting: VecDeque<Queued>,
    /// How many of `waiting` are background jobs.
    background_in_queue: u32,
    /// Background jobs wait here if slices limit them.
    waiting_background: VecDeque<Queued>,
}

impl Pool {
    fn new(workers: Option<u32>) -> Pool {
        let (waiting, waiting_background) = Default::default();
        Pool { workers: workers.unwrap_or(u32::MAX), busy: 0, waiting, background_in_queue: 0, waiting_background }
    }

    #[inline(always)]
    fn len(&self) -> usize {
        self.waiting.len() + self.waiting_background.len()
    }
}

/// A storage access that a worker has just started.
#[derive(Debug)]
pub(crate) struct Access<'a> {
    /// The handle to pass to [`StorageQueue::finish`] when the access ends.
    pub slot: u32,
    pub job: &'a Job,
    /// The index of this access among those of its job, from 0.
    pub index: u32,
    /// When this access began to wait for a worker.
    pub queued_at: SimTime,
}

/// The timeline of an access that is in service.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AccessTimes {
    pub queued_at: SimTime,
    /// When a worker started the access.
    pub started_at: SimTime,
    /// When the transfer began, after earlier accesses had released the disk's bandwidth.
    pub transfer_started_at: SimTime,
    pub ends_at: SimTime,
}

/// A job whose last access is over.
#[derive(Debug)]
pub(crate) struct FinishedJob {
    pub job: Job,
    /// When the job's last access began to wait for a worker.
    pub queued_at: SimTime,
    /// When a worker started the job's last access.
    pub started_at: SimTime,
}

/// The jobs that are waiting for storage workers or being served. The queue is volatile, so a crash empties it.
#[derive(Debug)]
pub(crate) struct StorageQueue {
    /// The jobs that workers are currently serving.
    slots: Slab<Queued>,
    background_busy: u32,
    /// The worker pools, indexed by [`Stage`]. Without stages, the first pool serves all jobs.
    pools: [Pool; 3],
    has_stages: bool,
    /// Whether a batch of hints takes one access instead of one for each hint.
    pub stores_hints_at_once: bool,
    /// The number of jobs that wait in all pools.
    waiting: usize,
    lanes: Option<Box<Lanes<Queued>>>,
    /// The maximum number of background jobs that are served at once. With `None`, only the number of workers limits
    /// them, and they share a queue with requests.
    pub background_limit: Option<u32>,
    /// When the disk will have transferred the bytes of all accesses in service.
    pub(super) bandwidth_free_at: SimTime,
    /// The transfer start time of each slot's latest access. Kept only for observers of node steps.
    pub(super) transfer_starts: Vec<SimTime>,
}

impl StorageQueue {
    /// Creates an empty queue with `workers` workers, of which at most `slices` serve background jobs. `None` means no
    /// limit.
    pub(crate) fn new(workers: Option<u32>, slices: Option<u32>) -> StorageQueue {
        StorageQueue {
            slots: Slab::new(),
            background_busy: 0,
            pools: [workers, None, None].map(Pool::new),
            has_stages: false,
            stores_hints_at_once: false,
            waiting: 0,
            lanes: None,
            background_limit: slices,
            bandwidth_free_at: SimTime::ZERO,
            transfer_starts: Vec::new(),
        }
    }

    /// Creates the empty queue of a node with this storage.
    pub(crate) fn from_config(config: &Config, slices: Option<u32>) -> StorageQueue {
        let storage = &config.storage;
        let workers_per_lane = if storage.workers_per_partition { storage.workers } else { None };
        StorageQueue {
            pools: Stage::ALL.map(|stage| Pool::new(storage.stage_workers(stage))),
            has_stages: storage.stages.is_some(),
            stores_hints_at_once: config.stores_hints_at_once(),
            lanes: workers_per_lane.map(Lanes::new).map(Box::new),
            ..StorageQueue::new(None, slices)
        }
    }

    #[inline(always)]
    fn pool_of(&self, work: &JobWork) -> u8 {
        if self.has_stages { work.stage() as u8 } else { 0 }
    }

    #[inline(always)]
    fn queued(&self, now: SimTime, job: Job) -> Queued {
        Queued {
            pool: self.pool_of(&job.work),
            job,
            queued_at: now,
            started_at: now,
            ends_at: now,
            done: 0,
            lane: SegmentId(0),
        }
    }

    /// Appends a request to the queue of the partition `lane`.
    pub(super) fn push_to_lane(&mut self, now: SimTime, job: Job, lane: SegmentId) {
        let queued = Queued { lane, ..self.queued(now, job) };
        let lanes = self.lanes.as_mut().expect("a request has a lane only if partitions have queues");
        if let Some(admitted) = lanes.admit(lane, queued) {
            self.enqueue(admitted);
        }
    }

    /// The length of the queue in which a write to the partition `lane` would wait.
    pub(super) fn write_queue_len(&self, lane: SegmentId) -> usize {
        self.lanes.as_ref().map_or_else(|| self.len(Stage::Writes), |lanes| lanes.waiting_in(lane))
    }

    pub(super) fn is_lane_full(&self, lane: SegmentId, limit: u32) -> bool {
        self.lanes.as_ref().is_some_and(|lanes| lanes.is_full(lane, limit))
    }

    /// Frees the partition's worker that a finished or dropped request held, so that the partition's next request can
    /// start.
    #[inline(always)]
    fn leave_lane(&mut self, queued: &Queued) {
        if let Some(lanes) = &mut self.lanes
            && !queued.job.work.is_background()
            && let Some(next) = lanes.release(queued.lane)
        {
            self.enqueue(next);
        }
    }

    /// Puts a job at the end of its queue.
    pub(crate) fn push(&mut self, now: SimTime, job: Job) {
        self.enqueue(self.queued(now, job));
    }

    fn enqueue(&mut self, queued: Queued) {
        let is_background = queued.job.work.is_background();
        let pool = &mut self.pools[usize::from(queued.pool)];
        self.waiting += 1;
        if self.background_limit.is_some() && is_background {
            pool.waiting_background.push_back(queued);
        } else {
            pool.background_in_queue += u32::from(is_background);
            pool.waiting.push_back(queued);
        }
    }

    /// Starts the next waiting job on a free worker. Returns `None` if no job can start now.
    pub(crate) fn start(&mut self, now: SimTime) -> Option<Access<'_>> {
        let count = if self.has_stages { self.pools.len() } else { 1 };
        let pools = &mut self.pools[..count];
        let queued = match pools.iter_mut().find(|pool| pool.busy < pool.workers && !pool.waiting.is_empty()) {
            Some(pool) => {
                let next = pool.waiting.pop_front().expect("the pool has a waiting job");
                pool.background_in_queue -= u32::from(next.job.work.is_background());
                next
            }
            None if self.background_busy < self.background_limit.unwrap_or(0) => {
                // The pools share the slices, so the job that has waited longest gets the next one.
                let ready = pools.iter_mut().filter(|pool| pool.busy < pool.workers && pool.len() > 0);
                let pool = ready.min_by_key(|pool| pool.waiting_background[0].queued_at)?;
                pool.waiting_background.pop_front().expect("the pool has a waiting background job")
            }
            None => return None,
        };
        self.waiting -= 1;
        Some(self.serve(Queued { started_at: now, ..queued }))
    }

    /// Whether at least `limit` requests wait in the queue that `work` would join, not counting those that a free
    /// worker is about to take.
    pub(crate) fn is_full(&self, work: &JobWork, limit: u32) -> bool {
        let pool = &self.pools[usize::from(self.pool_of(work))];
        let free = pool.workers - pool.busy;
        pool.waiting.len() as u64 - u64::from(pool.background_in_queue) >= u64::from(limit) + u64::from(free)
    }

    /// Removes a job from the head of its queue if it has expired, given when it began to wait. Returns the job and its
    /// waiting time.
    pub(crate) fn take_expired(
        &mut self,
        now: SimTime,
        has_expired: impl Fn(&Job, SimTime) -> bool,
    ) -> Option<(Job, Span)> {
        let head_has_expired =
            |pool: &&mut Pool| pool.waiting.front().is_some_and(|head| has_expired(&head.job, head.queued_at));
        let first =
            self.pools.iter_mut().find(head_has_expired)?.waiting.pop_front().expect("the pool has an expired job");
        self.waiting -= 1;
        self.leave_lane(&first);
        Some((first.job, now.since(first.queued_at)))
    }

    /// Whether a worker is free for `work` and no job waits for it. No request may skip the queue of its partition.
    #[inline(always)]
    pub(crate) fn can_start_now(&self, work: &JobWork) -> bool {
        let pool = &self.pools[usize::from(self.pool_of(work))];
        pool.busy < pool.workers && pool.len() == 0 && self.lanes.is_none()
    }

    /// Starts a request without queueing it. The caller must have checked [`StorageQueue::can_start_now`].
    #[inline(always)]
    pub(crate) fn start_immediately(&mut self, now: SimTime, job: Job) -> Access<'_> {
        self.serve(self.queued(now, job))
    }

    #[inline(always)]
    fn serve(&mut self, queued: Queued) -> Access<'_> {
        self.background_busy += u32::from(queued.job.work.is_background());
        self.pools[usize::from(queued.pool)].busy += 1;
        let entry = self.slots.vacant_entry();
        let slot = entry.key() as u32;
        let Queued { job, queued_at, done, .. } = entry.insert(queued);
        Access { slot, job, index: *done, queued_at: *queued_at }
    }

    /// Returns the job that is being served in `slot`, and the index of its current access.
    pub(in crate::node) fn in_service(&self, slot: u32) -> (&Job, u32) {
        let Queued { job, done, .. } = &self.slots[slot as usize];
        (job, *done)
    }

    pub(in crate::node) fn access_times(&self, slot: u32) -> AccessTimes {
        let Queued { queued_at, started_at, ends_at, .. } = self.slots[slot as usize];
        // A stale entry from an earlier access in this slot is never later than `started_at`.
        let transfer_started_at =
            self.transfer_starts.get(slot as usize).map_or(started_at, |&at| at.clamp(started_at, ends_at));
        AccessTimes { queued_at, started_at, transfer_started_at, ends_at }
    }

    /// Records that the transfer of the access in `slot` starts when bandwidth is next free.
    #[cold]
    pub(super) fn record_transfer_start(&mut self, slot: u32) {
        let slot = slot as usize;
        if self.transfer_starts.len() <= slot {
            self.transfer_starts.resize(slot + 1, SimTime::ZERO);
        }
        self.transfer_starts[slot] = self.bandwidth_free_at;
    }

    /// Records when the access in `slot` will end.
    #[inline(always)]
    pub(super) fn set_end_time(&mut self, slot: u32, at: SimTime) {
        self.slots[slot as usize].ends_at = at;
    }

    /// Lists the accesses that end after `now`, each with its slot and its remaining time.
    pub(super) fn in_progress(&self, now: SimTime) -> impl Iterator<Item = (u32, Span)> + '_ {
        let unfinished = self.slots.iter().filter(move |(_, queued)| queued.ends_at > now);
        unfinished.map(move |(slot, queued)| (slot as u32, queued.ends_at.since(now)))
    }

    /// Returns the stage that serves the access in `slot`, or `None` without stages.
    #[inline(always)]
    pub(super) fn separate_stage(&self, slot: u32) -> Option<Stage> {
        self.has_stages.then(|| Stage::ALL[usize::from(self.slots[slot as usize].pool)])
    }

    /// Ends the access in `slot`. Returns the job if this was its last access; otherwise the job returns to the end of
    /// its queue.
    #[inline(always)]
    pub(crate) fn finish(&mut self, now: SimTime, slot: u32) -> Option<FinishedJob> {
        let mut queued = self.slots.remove(slot as usize);
        self.background_busy -= u32::from(queued.job.work.is_background());
        self.pools[usize::from(queued.pool)].busy -= 1;
        self.leave_lane(&queued);
        queued.done += 1;
        if queued.done == queued.job.work.accesses(self.stores_hints_at_once) {
            return Some(FinishedJob { job: queued.job, queued_at: queued.queued_at, started_at: queued.started_at });
        }
        queued.queued_at = now;
        self.enqueue(queued);
        None
    }

    /// Lists the waiting node and the operation id of each queued or running batch that needs progress reports.
    pub(crate) fn awaited_batches(&self) -> impl Iterator<Item = (NodeId, OpId)> + '_ {
        let served = self.slots.iter().map(|(_, queued)| queued);
        let queued =
            served.chain(self.pools.iter().flat_map(|pool| pool.waiting.iter().chain(&pool.waiting_background)));
        queued.filter(|queued| queued.job.work.needs_progress_reports()).map(|queued| (queued.job.from, queued.job.op))
    }

    /// Lists the running and waiting jobs, except background jobs that wait in their separate, low-priority queue.
    pub(crate) fn jobs(&self) -> impl Iterator<Item = &Job> {
        let in_lanes = self.lanes.iter().flat_map(|lanes| lanes.iter());
        let waiting = self.pools.iter().flat_map(|pool| &pool.waiting);
        self.slots.iter().map(|(_, queued)| queued).chain(waiting).chain(in_lanes).map(|queued| &queued.job)
    }

    /// Lists the versions of `key` that are being written, followed by those whose writes are queued, in queue order.
    pub(crate) fn pending_writes(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        self.jobs().filter_map(move |job| match &job.work {
            JobWork::Request(Message::Write { key: other, version, .. }) if *other == key => Some(version),
            _ => None,
        })
    }

    /// The number of jobs that wait for the workers of a stage, excluding those being served. Without stages, that is
    /// all jobs.
    #[inline(always)]
    pub(crate) fn len(&self, stage: Stage) -> usize {
        if self.has_stages { self.pools[stage as usize].len() } else { self.waiting_count() }
    }

    /// The length of the longest queue.
    pub(crate) fn longest_queue_len(&self) -> usize {
        [Stage::Reads, Stage::Writes, Stage::Tasks].into_iter().map(|stage| self.len(stage)).fold(0, usize::max)
    }

    /// The number of jobs that wait in all queues.
    #[inline(always)]
    pub(crate) fn waiting_count(&self) -> usize {
        self.waiting + self.lanes.as_ref().map_or(0, |lanes| lanes.waiting)
    }

    /// Whether any job is waiting in a worker pool.
    #[inline(always)]
    pub(super) fn has_waiting(&self) -> bool {
        self.waiting > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::dist::Dist;
    use crate::kernel::math;
    use crate::kernel::rng::{Purpose, Stream};
    use crate::kernel::time::Span;
    use crate::protocol::operation::RequestId;

    fn read(number: u32) -> Job {
        Job {
            from: NodeId(0),
            op: OpId(u64::from(number)),
            attempt: 0,
            work: JobWork::Request(Message::Read {
                vnode: 0,
                request: RequestId(0),
                key: KeyId(0),
                as_owner: true,
                part: crate::node::message::ReadPart::Data,
                deadline: Message::NO_DEADLINE,
            }),
        }
    }

    fn background(number: u32) -> Job {
        batch(number, 1)
    }

    fn batch(number: u32, objects: u32) -> Job {
        let work = JobWork::Background { task: BackgroundTask::AntiEntropy(number), writes: false, objects };
        Job { from: NodeId(0), op: OpId(u64::from(number)), attempt: 0, work }
    }

    fn started(queue: &mut StorageQueue) -> Vec<u64> {
        let mut ops = Vec::new();
        while let Some(access) = queue.start(SimTime::ZERO) {
            ops.push(access.job.op.0);
        }
        ops
    }

    #[test]
    fn workers_take_jobs_in_order() {
        let mut queue = StorageQueue::new(Some(2), None);
        for number in 0..4 {
            queue.push(SimTime(u64::from(number)), read(number));
        }
        assert_eq!(started(&mut queue), [0, 1]);
        assert_eq!(queue.len(Stage::Reads), 2);
        let FinishedJob { job, queued_at, .. } = queue.finish(SimTime(9), 1).expect("a read is one access");
        assert_eq!((job.op.0, queued_at), (1, SimTime(1)));
        assert_eq!(started(&mut queue), [2]);
    }

    #[test]
    fn without_slices_background_jobs_share_request_queue() {
        let mut queue = StorageQueue::new(Some(1), None);
        for job in [background(0), read(1), background(2)] {
            queue.push(SimTime::ZERO, job);
        }
        for expected in 0..3 {
            assert_eq!(started(&mut queue), [expected]);
            queue.finish(SimTime::ZERO, 0);
        }
    }

    #[test]
    fn batch_takes_one_access_per_item_and_interleaves_with_requests() {
        for slices in [None, Some(1)] {
            let mut queue = StorageQueue::new(Some(1), slices);
            queue.push(SimTime::ZERO, batch(7, 3));
            let mut order = started(&mut queue);
            queue.push(SimTime(1), read(1));
            queue.push(SimTime(1), read(2));
            let mut finished = Vec::new();
            for now in 2..7 {
                finished.extend(queue.finish(SimTime(now), 0).map(|finished| finished.job.op.0));
                order.extend(started(&mut queue));
            }
            assert_eq!(order, [7, 1, 2, 7, 7], "{slices:?}");
            assert_eq!(finished, [1, 2, 7], "{slices:?}");
        }
    }

    #[test]
    fn with_slices_requests_go_first_and_background_tasks_are_limited() {
        let mut queue = StorageQueue::new(Some(4), Some(2));
        for number in 0..5 {
            queue.push(SimTime::ZERO, background(number));
        }
        queue.push(SimTime::ZERO, read(9));
        assert_eq!(started(&mut queue), [9, 0, 1], "a worker stays free for requests");
        queue.background_limit = Some(1);
        queue.finish(SimTime::ZERO, 1);
        assert!(started(&mut queue).is_empty(), "one slice, and one is busy");
        queue.finish(SimTime::ZERO, 2);
        assert_eq!(started(&mut queue), [2]);
    }

    /// Simulates Poisson arrivals at one worker. Returns the mean time from arrival to departure, in units of the mean
    /// service time.
    fn mean_sojourn(load: f64, service: &Dist, seed: u64) -> f64 {
        const SERVICE: f64 = 1e6;
        let sampler = service.compile();
        let (mut arrivals, mut services) =
            (Stream::new(seed, Purpose::Arrival, 0), Stream::new(seed, Purpose::Service, 0));
        let mut queue = StorageQueue::new(Some(1), None);
        let (mut next_arrival, mut done): (u64, Option<(u64, u32)>) = (0, None);
        let (mut total, mut served, mut number) = (0u64, 0u64, 0);
        while served < 400_000 {
            let now = match done {
                Some((at, slot)) if at <= next_arrival => {
                    let FinishedJob { queued_at, .. } = queue.finish(SimTime(at), slot).expect("a read is one access");
                    total += at - queued_at.0;
                    served += 1;
                    done = None;
                    at
                }
                _ => {
                    let now = next_arrival;
                    queue.push(SimTime(now), read(number));
                    number += 1;
                    next_arrival = now + (-math::ln(1.0 - arrivals.unit()) * SERVICE / load) as u64;
                    now
                }
            };
            if let Some(access) = queue.start(SimTime::ZERO) {
                done = Some((now + sampler.sample(services.bits()), access.slot));
            }
        }
        Span(total / served).0 as f64 / SERVICE
    }

    #[test]
    fn sojourn_times_match_queueing_theory() {
        for load in [0.5, 0.8] {
            // M/M/1: 1 / (μ − λ). M/D/1: 1 + ρ / (2 (1 − ρ)), in units of the service time.
            for (service, expected) in [
                (Dist::Exponential { mean: 1e6 }, 1.0 / (1.0 - load)),
                (Dist::Constant(1_000_000), 1.0 + load / (2.0 * (1.0 - load))),
            ] {
                let mean = mean_sojourn(load, &service, 1);
                assert!((mean / expected - 1.0).abs() < 0.05, "{service:?} at {load}: {mean}, expected {expected}");
            }
        }
    }
}
