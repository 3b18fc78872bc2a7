//! Lanes: a separate queue and workers for each partition, since each of Riak's vnodes is a process of its own. A
//! request waits in its lane, and then goes to the node's storage queue, which in this mode has unlimited workers.
//! Background work bypasses the lanes.

use std::collections::{BTreeMap, VecDeque};

use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::node::Context;
use crate::node::message::Message;
use crate::node::storage::queue::{Job, JobWork};

/// The maximum number of ring segments that are searched, from a key onwards, for a partition of a given node.
const SEARCHED_SEGMENTS_MAX: u32 = 256;

#[derive(Debug)]
struct Lane<T> {
    busy: u32,
    waiting: VecDeque<T>,
}

#[derive(Debug)]
pub(super) struct Lanes<T> {
    workers: u32,
    lanes: BTreeMap<SegmentId, Lane<T>>,
    /// The total number of requests that wait in all lanes.
    pub waiting: usize,
}

impl<T> Lanes<T> {
    pub(super) fn new(workers: u32) -> Lanes<T> {
        Lanes { workers, lanes: BTreeMap::new(), waiting: 0 }
    }

    /// Returns `request` if its lane has a free worker, which the request then occupies. Otherwise queues the request
    /// and returns `None`.
    pub(super) fn admit(&mut self, lane: SegmentId, request: T) -> Option<T> {
        let lane = self.lanes.entry(lane).or_insert_with(|| Lane { busy: 0, waiting: VecDeque::new() });
        if lane.busy < self.workers {
            lane.busy += 1;
            return Some(request);
        }
        lane.waiting.push_back(request);
        self.waiting += 1;
        None
    }

    /// Frees the worker of a request that has ended. Returns the next waiting request of the lane, which takes that
    /// worker over.
    pub(super) fn release(&mut self, lane: SegmentId) -> Option<T> {
        let lane = self.lanes.get_mut(&lane).expect("it was admitted");
        let next = lane.waiting.pop_front();
        if next.is_some() {
            self.waiting -= 1
        } else {
            lane.busy -= 1
        }
        next
    }

    pub(super) fn is_full(&self, lane: SegmentId, limit: u32) -> bool {
        self.lanes.get(&lane).is_some_and(|lane| lane.busy == self.workers && lane.waiting.len() >= limit as usize)
    }

    pub(super) fn waiting_in(&self, lane: SegmentId) -> usize {
        self.lanes.get(&lane).map_or(0, |lane| lane.waiting.len())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.lanes.values().flat_map(|lane| &lane.waiting)
    }
}

impl Context<'_> {
    /// Returns the length of the queue in which a write of `key` would wait, if it has reached `busy_queue`.
    #[inline]
    pub(crate) fn busy_queue_length(&mut self, key: KeyId) -> Option<u32> {
        let limit = self.shared.config.coordination.busy_queue? as usize;
        if self.memory.storage.waiting_count() < limit {
            return None;
        }
        let lane = self.partition_of(key, self.id, 0);
        let length = self.memory.storage.write_queue_len(lane);
        (length >= limit).then_some(length as u32)
    }

    /// Returns the partition in whose queue `job` must wait. Returns `None` for background work, or if partitions have
    /// no separate queues.
    pub(super) fn lane_for(&mut self, job: &Job) -> Option<SegmentId> {
        let storage = &self.shared.config.storage;
        match job.work {
            _ if !storage.workers_per_partition || storage.workers.is_none() => None,
            JobWork::Request(Message::Read { key, vnode, .. } | Message::Write { key, vnode, owner: None, .. }) => {
                Some(self.partition_of(key, self.id, vnode))
            }
            JobWork::Request(Message::Write { key, owner, .. } | Message::Repair { key, owner, .. }) => {
                Some(self.partition_of(key, owner.unwrap_or(self.id), 0))
            }
            JobWork::Request(_) | JobWork::Background { .. } => None,
        }
    }

    /// Returns the partition that puts `node` in the preference list of `key`. Walking the ring from the key, that is
    /// the node's first partition for `vnode` 0, its second for `vnode` 1, and so on.
    fn partition_of(&mut self, key: KeyId, node: NodeId, vnode: u8) -> SegmentId {
        let placement = self.placement();
        let first = self.shared.keys.segment(key);
        let onward =
            (first.0..first.0 + SEARCHED_SEGMENTS_MAX).map(|segment| SegmentId(segment % placement.ring.segments()));
        onward.filter(|&segment| placement.ring.list(segment)[0] == node).nth(vnode.into()).unwrap_or(first)
    }
}
