//! A node's storage as a server: jobs take time, queue for workers, and background work makes way.
//!
//! A batch of hints, of a transfer or of an exchange is one job and costs what its items cost: each is an access of its
//! own, and after each the job goes to the end of its queue. So a batch that takes a minute keeps a request waiting for
//! one access, as on a disk that many threads share, and it never occupies more than one worker.
//!
//! It knows how long jobs wait and which is next; what a job does is the business of `replica`.

use std::collections::VecDeque;

use slab::Slab;

use crate::kernel::ids::{KeyId, NodeId, OpId, SegmentId};
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;
use crate::node::storage::lanes::Lanes;
use crate::version::Version;

/// One task for storage.
#[derive(Debug)]
pub struct Job {
    /// Who wants the answer: another node, or this one.
    pub from: NodeId,
    /// The operation it belongs to; names its draws.
    pub op: OpId,
    /// Which try of the client's.
    pub attempt: u16,
    /// What to do.
    pub work: JobWork,
}

/// What a task does.
#[derive(Debug)]
pub enum JobWork {
    /// What this message asks of a replica: a read, a write, a repair, or a batch of hints.
    Asked(Message),
    /// Work of a conversation: reads or writes so many objects, then goes on with what is kept elsewhere.
    Background { task: BackgroundTask, writes: bool, objects: u32 },
}

/// Whose background task it is, and its number there.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BackgroundTask {
    Transfer(u32),
    AntiEntropy(u32),
    BufferWriter,
}

impl JobWork {
    /// Whether it makes way for requests under admission control.
    pub fn is_background(&self) -> bool {
        matches!(self, JobWork::Asked(Message::Hints { .. }) | JobWork::Background { .. })
    }

    /// How often storage is accessed for it, at least once: a batch costs what its items cost.
    pub fn accesses(&self) -> u32 {
        match self {
            JobWork::Asked(Message::Hints { hints, .. }) => hints.len().max(1) as u32,
            JobWork::Asked(_) => 1,
            JobWork::Background { objects, .. } => (*objects).max(1),
        }
    }

    /// Whether it is a batch that somebody waits for, who may take a long time for a loss.
    pub fn is_awaited(&self) -> bool {
        self.is_background() && !matches!(self, JobWork::Background { task: BackgroundTask::BufferWriter, .. })
    }

    /// Whether it writes.
    pub fn writes(&self) -> bool {
        !matches!(self, JobWork::Asked(Message::Read { .. }) | JobWork::Background { writes: false, .. })
    }
}

/// A job before or with a worker.
#[derive(Debug)]
struct Queued {
    job: Job,
    /// When it was pushed, or had its last access.
    since: SimTime,
    /// When its present access began, once it has a worker.
    served_at: SimTime,
    /// Accesses that are done.
    done: u32,
    /// Of a request, where partitions have their own queues.
    lane: SegmentId,
}

/// An access that a worker begins.
#[derive(Debug)]
pub struct Access<'a> {
    /// Names the worker's job until the access is over.
    pub slot: u32,
    /// What it is for.
    pub job: &'a Job,
    /// Its number within the job, from 0.
    pub number: u32,
    /// Since when it had waited.
    pub since: SimTime,
}

/// A job whose last access is over.
#[derive(Debug)]
pub struct Finished {
    pub job: Job,
    /// When that access began to wait.
    pub since: SimTime,
    /// When it got a worker.
    pub served_at: SimTime,
}

/// The queue before the workers. Memory: a crash forgets it.
#[derive(Debug)]
pub struct StorageQueue {
    /// What is served.
    slots: Slab<Queued>,
    background_busy: u32,
    workers: u32,
    /// A request goes straight to a worker while fewer are busy: never, where it must pass its lane.
    ready_below: u32,
    lanes: Option<Box<Lanes<Queued>>>,
    /// Background tasks served at a time; as many as there are workers unless something limits them.
    pub slices: Option<u32>,
    waiting: VecDeque<Queued>,
    /// How many of `waiting` are background jobs.
    background_in_line: u32,
    waiting_background: VecDeque<Queued>,
}

impl StorageQueue {
    /// An idle storage with so many workers; `None`: any number.
    pub fn new(workers: Option<u32>, slices: Option<u32>) -> StorageQueue {
        StorageQueue {
            slots: Slab::new(),
            background_busy: 0,
            workers: workers.unwrap_or(u32::MAX),
            ready_below: workers.unwrap_or(u32::MAX),
            lanes: None,
            slices,
            waiting: VecDeque::new(),
            background_in_line: 0,
            waiting_background: VecDeque::new(),
        }
    }

    /// The same with a lane of so many workers for each partition, or without lanes.
    pub(crate) fn with_lanes(self, workers: Option<u32>) -> StorageQueue {
        let Some(workers) = workers else { return self };
        StorageQueue { ready_below: 0, lanes: Some(Box::new(Lanes::new(workers))), ..self }
    }

    /// Puts a request at the end of its lane.
    pub(super) fn push_to_lane(&mut self, now: SimTime, job: Job, lane: SegmentId) {
        let queued = Queued { job, since: now, served_at: now, done: 0, lane };
        self.waiting.extend(self.lanes.as_mut().and_then(|lanes| lanes.admit(lane, queued)));
    }

    pub(super) fn is_lane_full(&self, lane: SegmentId, limit: u32) -> bool {
        self.lanes.as_ref().is_some_and(|lanes| lanes.is_full(lane, limit))
    }

    /// A job is done or dropped: the next request of its lane goes on.
    #[inline(always)]
    fn leave_lane(&mut self, queued: &Queued) {
        if let Some(lanes) = &mut self.lanes
            && !queued.job.work.is_background()
        {
            self.waiting.extend(lanes.release(queued.lane));
        }
    }

    /// Puts a job at the end of its queue.
    pub fn push(&mut self, now: SimTime, job: Job) {
        self.enqueue(Queued { job, since: now, served_at: now, done: 0, lane: SegmentId(0) });
    }

    fn enqueue(&mut self, queued: Queued) {
        let is_background = queued.job.work.is_background();
        if self.slices.is_some() && is_background {
            self.waiting_background.push_back(queued);
        } else {
            self.background_in_line += u32::from(is_background);
            self.waiting.push_back(queued);
        }
    }

    /// Takes the next job that a worker is free for, and gives it a slot.
    pub fn start(&mut self, now: SimTime) -> Option<Access<'_>> {
        if self.slots.len() >= self.workers as usize {
            return None;
        }
        let queued = match self.waiting.pop_front() {
            Some(next) => {
                self.background_in_line -= u32::from(next.job.work.is_background());
                next
            }
            None if self.background_busy < self.slices.unwrap_or(0) => self.waiting_background.pop_front()?,
            None => return None,
        };
        Some(self.serve(Queued { served_at: now, ..queued }))
    }

    /// Whether `limit` requests wait that no worker is free for.
    pub fn is_full(&self, limit: u32) -> bool {
        let free = self.workers.saturating_sub(self.slots.len() as u32);
        self.waiting.len() as u64 - u64::from(self.background_in_line) >= u64::from(limit) + u64::from(free)
    }

    /// Takes out the first job if it is a request that has waited longer than `longest`, and says how long.
    pub fn take_expired(&mut self, now: SimTime, longest: impl Fn(&Job) -> Option<Span>) -> Option<(Job, Span)> {
        self.waiting.front().filter(|first| longest(&first.job).is_some_and(|most| now.since(first.since) > most))?;
        let first = self.waiting.pop_front()?;
        self.leave_lane(&first);
        Some((first.job, now.since(first.since)))
    }

    /// Whether a worker is free and no job waits.
    #[inline]
    pub fn is_ready(&self) -> bool {
        self.slots.len() < self.ready_below as usize && !self.has_waiting()
    }

    /// Gives a request's job to a worker, which [`StorageQueue::is_ready`] has found.
    #[inline(always)]
    pub fn start_at_once(&mut self, now: SimTime, job: Job) -> Access<'_> {
        self.serve(Queued { job, since: now, served_at: now, done: 0, lane: SegmentId(0) })
    }

    #[inline(always)]
    fn serve(&mut self, queued: Queued) -> Access<'_> {
        self.background_busy += u32::from(queued.job.work.is_background());
        let place = self.slots.vacant_entry();
        let slot = place.key() as u32;
        let Queued { job, since, done, .. } = place.insert(queued);
        Access { slot, job, number: *done, since: *since }
    }

    /// An access is over. Takes out the job if that was its last; otherwise it goes to the end of its queue.
    pub fn finish(&mut self, now: SimTime, slot: u32) -> Option<Finished> {
        let mut queued = self.slots.remove(slot as usize);
        self.background_busy -= u32::from(queued.job.work.is_background());
        self.leave_lane(&queued);
        queued.done += 1;
        if queued.done == queued.job.work.accesses() {
            return Some(Finished { job: queued.job, since: queued.since, served_at: queued.served_at });
        }
        queued.since = now;
        self.enqueue(queued);
        None
    }

    /// The batches that somebody waits for: who, and by which operation.
    pub fn awaited(&self) -> impl Iterator<Item = (NodeId, OpId)> + '_ {
        let served = self.slots.iter().map(|(_, queued)| queued);
        let queued = served.chain(&self.waiting).chain(&self.waiting_background);
        queued.filter(|queued| queued.job.work.is_awaited()).map(|queued| (queued.job.from, queued.job.op))
    }

    /// The jobs that are served or wait ahead of background work.
    pub fn jobs(&self) -> impl Iterator<Item = &Job> {
        let in_lanes = self.lanes.iter().flat_map(|lanes| lanes.iter());
        self.slots.iter().map(|(_, queued)| queued).chain(&self.waiting).chain(in_lanes).map(|queued| &queued.job)
    }

    /// Versions of a key that are being written or wait for it, first come first.
    pub fn writes_of(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        self.jobs().filter_map(move |job| match &job.work {
            JobWork::Asked(Message::Write { key: other, version, .. }) if *other == key => Some(version),
            _ => None,
        })
    }

    /// Jobs that wait.
    pub fn len(&self) -> usize {
        self.waiting.len() + self.waiting_background.len() + self.lanes.as_ref().map_or(0, |lanes| lanes.waiting)
    }

    /// Whether a job waits that a free worker could take.
    #[inline(always)]
    pub(super) fn has_waiting(&self) -> bool {
        self.waiting.len() + self.waiting_background.len() > 0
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
            work: JobWork::Asked(Message::Read {
                vnode: 0,
                request: RequestId(0),
                key: KeyId(0),
                as_owner: true,
                part: crate::node::message::ReadPart::Data,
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
        assert_eq!(queue.len(), 2);
        let Finished { job, since, .. } = queue.finish(SimTime(9), 1).expect("a read is one access");
        assert_eq!((job.op.0, since), (1, SimTime(1)));
        assert_eq!(started(&mut queue), [2]);
    }

    #[test]
    fn without_slices_background_tasks_stand_in_the_one_queue() {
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
    fn a_batch_costs_an_access_for_each_item_and_lets_requests_through_in_between() {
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
    fn with_slices_requests_go_first_and_so_many_background_tasks_at_a_time() {
        let mut queue = StorageQueue::new(Some(4), Some(2));
        for number in 0..5 {
            queue.push(SimTime::ZERO, background(number));
        }
        queue.push(SimTime::ZERO, read(9));
        assert_eq!(started(&mut queue), [9, 0, 1], "a worker stays free for requests");
        queue.slices = Some(1);
        queue.finish(SimTime::ZERO, 1);
        assert!(started(&mut queue).is_empty(), "one slice, and one is busy");
        queue.finish(SimTime::ZERO, 2);
        assert_eq!(started(&mut queue), [2]);
    }

    /// Mean time from arrival to departure in units of the mean service time, of Poisson arrivals at one worker.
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
                    let Finished { since, .. } = queue.finish(SimTime(at), slot).expect("a read is one access");
                    total += at - since.0;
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
    fn sojourn_times_are_those_of_queueing_theory() {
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
