//! Moves jobs through storage: queues them for a worker, samples their service times, and returns each result to its
//! requester.

use crate::kernel::ids::NodeId;
use crate::kernel::rng::{Purpose, derive, tag};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::message::{Message, ReadPart};
use crate::node::outputs::BackgroundTimer;
use crate::node::shared::Shared;
use crate::node::storage::cache::Cache;
use crate::node::storage::queue::{Access, BackgroundTask, FinishedJob, Job, JobWork};
use crate::node::storage::{buffer, shedding};
use crate::protocol::node_event::NodeEvent;
use crate::protocol::stats::Stats;

/// The result of a storage job that one of this node's own state machines submitted.
pub(crate) enum JobResult {
    /// The reply to a local request, in the form in which a remote coordinator would have received it.
    Response(Message),
    Task(BackgroundTask),
}

/// The cost of a storage access, excluding transfer time.
#[derive(Clone, Copy)]
struct Service {
    /// The service time on a healthy node of capacity 1.
    time_ns: u64,
    is_from_memory: bool,
    /// Whether the key was in the cache, which benefits only reads.
    is_hit: bool,
}

impl Context<'_> {
    /// Submits a job to storage. A job that takes no time is done immediately. Returns a result only if the job has
    /// already ended and the result is for this node itself.
    pub(crate) fn submit(&mut self, mut job: Job) -> Option<JobResult> {
        if self.out.interest.steps
            && job.from == self.id
            && let JobWork::Request(message) = &job.work
        {
            self.out.record_local(job.op, job.attempt, message);
        }
        if shedding::is_past_deadline(self, &job) {
            shedding::report_expiry(self, &job, Span::ZERO);
            return None;
        }
        if self.shared.instant_storage || self.is_in_memory(&job) {
            return self.execute_job(job, Span::ZERO);
        }
        if let JobWork::Request(Message::Write { durable, .. }) = &mut job.work {
            // A write that is queued for the disk goes to the disk, even if the write buffer has room again by then.
            *durable = true;
        }
        if self.memory.storage.can_start_now(&job.work) && !job.work.is_background() {
            self.stats.record_queue_length(1);
            let access = self.memory.storage.start_immediately(self.now, job);
            let slot = access.slot;
            let service = service_time(self.shared, self.id, &access, &mut self.memory.cache, self.stats);
            self.serve(slot, service);
            return None;
        }
        let lane = self.lane_for(&job);
        if shedding::should_refuse(self, &job, lane) {
            return shedding::refuse(self, job);
        }
        let needs_progress_reports = job.work.needs_progress_reports();
        let stage = job.work.stage();
        match lane {
            Some(lane) => self.memory.storage.push_to_lane(self.now, job, lane),
            None => self.memory.storage.push(self.now, job),
        }
        self.stats.record_queue_length(self.memory.storage.len(stage) as u64);
        if needs_progress_reports {
            self.start_progress_timer();
        }
        self.start_jobs();
        None
    }

    /// Whether the write buffer can serve `job` from memory, so that the job needs no storage worker (Dynamo §6.1).
    fn is_in_memory(&mut self, job: &Job) -> bool {
        let Some(buffer) = self.shared.config.storage.buffer else { return false };
        match &job.work {
            JobWork::Request(Message::Read { key, .. }) => {
                let is_buffered = self.disk.buffered.contains_key(key);
                self.stats.cache_hits += u64::from(is_buffered);
                is_buffered
            }
            JobWork::Request(Message::Write { key, owner, durable, .. }) => {
                // A hint goes to the hint store, which is not buffered.
                !durable
                    && owner.is_none_or(|owner| owner == self.id)
                    && buffer::has_room_for(&self.disk.buffered, *key, buffer.count)
            }
            _ => false,
        }
    }

    /// Starts waiting jobs on any free storage workers.
    #[inline(always)]
    pub(crate) fn start_jobs(&mut self) {
        if self.memory.storage.has_waiting() {
            self.start_waiting_jobs();
        }
    }

    #[inline(never)]
    fn start_waiting_jobs(&mut self) {
        while self.memory.storage.has_waiting() {
            shedding::drop_expired(self);
            let Some(access) = self.memory.storage.start(self.now) else { break };
            let waited = self.now.since(access.queued_at);
            self.stats.queue_wait += waited.0;
            if waited > Span::ZERO && self.out.interest.waits {
                self.out.notify(NodeEvent::Waited { waited });
            }
            let slot = access.slot;
            let service = service_time(self.shared, self.id, &access, &mut self.memory.cache, self.stats);
            self.serve(slot, service);
        }
    }

    /// Schedules the end of the access in `slot`, at this node's speed.
    #[inline(always)]
    fn serve(&mut self, slot: u32, service: Service) {
        let is_free = self.shared.config.storage.keys_in_memory && self.reads_absent_key(slot);
        let (mut time_ns, is_from_memory) = if is_free { (0, true) } else { (service.time_ns, service.is_from_memory) };
        if self.shared.config.storage.reads_before_writes {
            time_ns = time_ns.saturating_add(self.read_before_write(slot, service.is_hit));
        }
        let capacity = self.shared.config.capacity_of(self.id);
        let factor = self.hardware.storage_factor;
        let mut service = if factor == capacity { time_ns } else { (time_ns as f64 * (factor / capacity)) as u64 };
        if self.shared.config.storage.throughput.is_some() && !is_from_memory {
            service = service.saturating_add(self.reserve_bandwidth(slot, factor / capacity).0);
        }
        self.stats.queue_tasks += 1;
        let storage = &mut self.memory.storage;
        let ends_at = self.now + Span(service);
        storage.set_end_time(slot, ends_at);
        self.stats.update_busy_time(storage.separate_stage(slot), |busy| busy.wrapping_add(ends_at.since(self.now).0));
        self.out.set_background_timer(Span(service), BackgroundTimer::Storage(slot));
    }

    #[inline(never)]
    fn reads_absent_key(&mut self, slot: u32) -> bool {
        match self.memory.storage.in_service(slot).0.work {
            JobWork::Request(Message::Read { vnode, as_owner, key, .. }) => {
                self.vnode_versions(vnode, as_owner, key).is_empty()
            }
            _ => false,
        }
    }

    /// Returns the time to read the object that the access in `slot` overwrites, or 0 unless the access is a write or a
    /// read repair.
    #[inline(never)]
    fn read_before_write(&mut self, slot: u32, is_hit: bool) -> u64 {
        let job = self.memory.storage.in_service(slot).0;
        let (key, vnode) = match job.work {
            JobWork::Request(Message::Write { key, vnode, .. }) => (key, vnode),
            JobWork::Request(Message::Repair { key, .. }) => (key, 0),
            _ => return 0,
        };
        if self.shared.config.storage.keys_in_memory && self.disk.local_versions(key).is_empty() {
            return 0;
        }
        let bits =
            self.shared.draws.bits(Purpose::Service, self.shared.draw_key(job.op), tag(3, self.id.0, job.attempt));
        let sampler = if is_hit { &self.shared.hit_time } else { &self.shared.read_time };
        sampler.sample(derive(bits, vnode.into()))
    }

    /// Ends the storage access in `slot`, and executes the job if this was its last access. The caller must handle
    /// the result and then call `start_jobs`.
    pub(crate) fn on_storage_done(&mut self, slot: u32) -> Option<JobResult> {
        let finished = self.memory.storage.finish(self.now, slot);
        // Only background jobs have more than one access.
        let background = finished.as_ref().is_none_or(|finished| finished.job.work.is_background());
        self.stats.background_done += u64::from(background);
        let FinishedJob { job, queued_at, started_at } = finished?;
        if let (Some(latencies), JobWork::Request(Message::Read { .. })) = (&mut self.memory.read_latencies, &job.work)
        {
            latencies.record(self.now, self.now.since(queued_at));
        }
        self.execute_job(job, self.now.since(started_at))
    }
}

/// Samples the service time of a storage access, and updates the read cache.
#[inline(always)]
fn service_time(shared: &Shared, me: NodeId, access: &Access, cache: &mut Cache, stats: &mut Stats) -> Service {
    let Access { job, index, .. } = access;
    let is_hit = match (&shared.config.storage.cache, &job.work) {
        (Some(config), JobWork::Request(Message::Read { key, .. } | Message::Write { key, .. })) => {
            cache.touch(*key, config.count)
        }
        _ => false,
    };
    let (kind, sampler) = if job.work.is_write() {
        (1, &shared.write_time)
    } else if is_hit {
        (2, &shared.hit_time)
    } else {
        (0, &shared.read_time)
    };
    let is_from_memory = kind == 2;
    stats.cache_hits += u64::from(is_from_memory);
    if let Some(time_ns) = sampler.constant() {
        return Service { time_ns, is_from_memory, is_hit };
    }
    let bits = shared.draws.bits(Purpose::Service, shared.draw_key(job.op), tag(kind, me.0, job.attempt));
    let index = match job.work {
        JobWork::Request(Message::Read { vnode, part, .. }) => {
            index + 2 * u32::from(vnode) + u32::from(part == ReadPart::DataAfterMismatch)
        }
        JobWork::Request(Message::Write { vnode, .. }) => index + u32::from(vnode),
        _ => *index,
    };
    Service {
        time_ns: sampler.sample(if index == 0 { bits } else { derive(bits, u64::from(index)) }),
        is_from_memory,
        is_hit,
    }
}
