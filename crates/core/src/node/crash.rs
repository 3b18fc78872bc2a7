//! Changes to a node's data from outside the protocol: initial values, crashes and lost disks.

use std::rc::Rc;

use crate::kernel::ids::KeyId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::SimTime;
use crate::kernel::weights::KeyWeights;
use crate::node::dispatch::StateMachines;
use crate::node::members::detector::Detector;
use crate::node::shared::Shared;
use crate::node::{Memory, Node};
use crate::protocol::disk::DiskFate;
use crate::ring::View;
use crate::store::{InitialValues, NodeInitialValues, Table};
use crate::version::{ClockScope, Siblings, Version};

impl Node {
    /// Reserves room in the table for `keys` keys that will be preloaded.
    pub fn expect(&mut self, keys: usize) {
        self.disk.table.reserve(keys);
    }

    /// Gives the node its share of the initial values, which has `keys` keys.
    pub(crate) fn set_initial_values(&mut self, values: &Rc<InitialValues>, keys: u32) {
        self.disk.table = Table::with_initial(NodeInitialValues { values: Rc::clone(values), node: self.id }, keys);
    }

    /// Sets the number of real hints that each stored hint represents in a sampled run.
    pub(crate) fn set_hint_weights(&mut self, keys: &KeyWeights) {
        self.disk.hints.set_weights(keys);
    }

    /// Stores a version without any event, as data that existed before the run began.
    #[inline]
    pub fn preload(&mut self, shared: &Shared, key: KeyId, version: &Version) {
        let change = self.disk.table.apply(key, version, self.disk.scheme, ClockScope::Write);
        self.disk.update_root(shared, key, change.old, change.new);
    }

    /// Crashes the node's process. Its memory is lost, and `fate` says how much of the disk survives. Returns the
    /// number of hints that were lost.
    pub fn crash(&mut self, shared: &mut Shared, fate: DiskFate) -> u64 {
        // Open requests, exchanges and the write buffer are in memory, so they are lost even if the disk survives.
        self.stats.requests_cut_short += self.requests_open() as u64;
        self.stats.exchanges_cut_short += self.machines.exchanges.in_progress() as u64;
        let buffered = std::mem::take(&mut self.disk.buffered);
        let mut undone = self.disk.undo(shared, buffered);
        let mut hints_lost = 0;
        match fate {
            DiskFate::Kept => {}
            DiskFate::TailLost => {
                let mut unflushed = std::mem::take(&mut self.disk.unflushed);
                let keys = unflushed.sorted_keys().into_iter();
                let tail = keys.map(|key| (key, unflushed.remove(&key).expect("the key comes from this map")));
                undone += self.disk.undo(shared, tail.collect());
            }
            DiskFate::Lost => {
                hints_lost = self.wipe(shared);
                self.stats.keys_undone += std::mem::take(&mut undone);
            }
        }
        self.stats.keys_undone += undone;
        if undone > 0 {
            // Other nodes may hold writes that this node coordinated and has now lost. If it kept counting under the
            // same actor id, it would give their clocks to different values, which no replica could distinguish.
            self.disk.renew_actor_id(shared);
        }
        self.disk.unflushed.clear();
        self.hardware.cpu_free_at = SimTime::ZERO;
        self.disk.incarnation += 1;
        self.memory = Memory::new(shared, self.disk.incarnation);
        let peers = self.machines.gossip.peers.take();
        self.machines = StateMachines::new(self.disk.incarnation);
        self.machines.gossip.peers = peers;
        if !mutant::is(Mutant::RESETS_INCARNATION) {
            self.memory.detector = Detector::new(self.id, self.disk.refutation_number);
        }
        if mutant::is(Mutant::RESTARTS_WITH_INITIAL_VIEW) {
            self.disk.view = View::below(shared.changes.initial_count());
        }
        hints_lost
    }

    /// Erases all data on the node's disk. Returns the number of hints that were lost.
    pub fn wipe(&mut self, shared: &mut Shared) -> u64 {
        let hints = self.disk.hints.len();
        self.stats.hints_lost += self.disk.hints.weighted_len();
        self.stats.hints_held = 0;
        self.stats.hints_bytes = 0;
        self.disk.table.clear();
        self.disk.hints.clear();
        self.disk.roots = None;
        self.disk.unflushed.clear();
        self.disk.buffered.clear();
        self.disk.tombstones.clear();
        self.disk.issued_counters.clear();
        self.disk.last_stamp = 0;
        self.disk.renew_actor_id(shared);
        hints
    }

    /// Erases `keys` from the node's disk. With `new_id_after_wipe` the node takes a new actor id, so that it does not
    /// reuse the clock counters of the lost versions.
    pub(crate) fn wipe_keys(&mut self, shared: &mut Shared, keys: &[KeyId]) {
        for &key in keys {
            if shared.config.versioning.new_id_after_wipe {
                self.disk.retain_versions(shared, key, Siblings::new());
            } else {
                // The node also forgets its counters, and will use the same dots again.
                self.disk.set_key(shared, key, Siblings::new());
                self.disk.issued_counters.remove(&key);
            }
            self.disk.unflushed.remove(&key);
            self.disk.buffered.remove(&key);
        }
        self.disk.renew_actor_id(shared);
    }
}
