//! What a crash leaves of a node, and what a lost disk takes.

use std::rc::Rc;

use crate::kernel::ids::KeyId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::SimTime;
use crate::node::commons::Commons;
use crate::node::machines::Machines;
use crate::node::members::detector::Detector;
use crate::node::{Memory, Node};
use crate::protocol::disk::DiskFate;
use crate::ring::View;
use crate::store::{InitialValues, Share, Table};
use crate::version::{Siblings, Version, Whole};

impl Node {
    /// Makes room for so many keys that will be there before the run begins.
    pub fn expect(&mut self, keys: usize) {
        self.disk.table.reserve(keys);
    }

    /// It begins with its so many initial values.
    pub(crate) fn begin_with(&mut self, values: &Rc<InitialValues>, keys: u32) {
        self.disk.table = Table::with_initial(Share { values: Rc::clone(values), node: self.id }, keys);
    }

    /// Puts a version there without any event: what existed before the run began.
    #[inline]
    pub fn preload(&mut self, commons: &Commons, key: KeyId, version: &Version) {
        let change = self.disk.table.apply(key, version, self.disk.scheme, Whole::Write);
        self.disk.change_root(commons, key, change.old, change.new);
    }

    /// The process dies. What is in memory is gone, and of the disk what its fate takes.
    /// Returns how many hints were lost with it.
    pub fn crash(&mut self, commons: &mut Commons, fate: DiskFate) -> u64 {
        // The buffer's objects were in memory, whatever the disk does.
        self.stats.requests_cut_short += self.machines.requests.open.len() as u64;
        self.stats.exchanges_cut_short += self.machines.exchanges.open() as u64;
        let buffered = std::mem::take(&mut self.disk.buffered);
        let mut undone = self.disk.undo(commons, buffered);
        let mut hints_lost = 0;
        match fate {
            DiskFate::Kept => {}
            DiskFate::TailLost => {
                let mut unflushed = std::mem::take(&mut self.disk.unflushed);
                let tail = unflushed.sorted_keys().into_iter().filter_map(|key| Some((key, unflushed.remove(&key)?)));
                undone += self.disk.undo(commons, tail.collect());
            }
            DiskFate::Lost => {
                hints_lost = self.wipe(commons);
                self.stats.keys_undone += std::mem::take(&mut undone);
            }
        }
        self.stats.keys_undone += undone;
        if undone > 0 {
            // Others may hold writes that this node coordinated and no longer knows. Counting on from what it has left, it
            // would give their clocks to other values, which nobody could tell from them.
            self.disk.new_actor(commons);
        }
        self.disk.unflushed.clear();
        self.hardware.cpu_free_at = SimTime::ZERO;
        self.disk.lives += 1;
        self.memory = Memory::new(commons, self.disk.lives);
        let peers = self.machines.gossip.peers.take();
        self.machines = Machines::new(self.disk.lives);
        self.machines.gossip.peers = peers;
        if !mutant::is(Mutant::M41) {
            self.memory.detector = Detector::after(self.id, self.disk.denied);
        }
        if mutant::is(Mutant::M38) {
            self.disk.view = View::below(commons.changes.initial());
        }
        hints_lost
    }

    /// All data is lost. Returns how many hints were.
    pub fn wipe(&mut self, commons: &mut Commons) -> u64 {
        let hints = self.disk.hints.len();
        self.stats.hints_lost += hints;
        self.stats.hints_held = 0;
        self.stats.hints_bytes = 0;
        self.disk.table.clear();
        self.disk.hints.clear();
        self.disk.roots = None;
        self.disk.unflushed.clear();
        self.disk.buffered.clear();
        self.disk.tombstones.clear();
        self.disk.issued.clear();
        self.disk.last_stamp = 0;
        self.disk.new_actor(commons);
        hints
    }

    /// These keys are lost; a node that has lost data must not count on from what it no longer knows.
    pub fn wipe_keys(&mut self, commons: &mut Commons, keys: &[KeyId]) {
        for &key in keys {
            if commons.config.versioning.new_id_after_wipe {
                self.disk.keep_only(commons, key, Siblings::new());
            } else {
                // The node also forgets its counters, and will use the same dots again.
                self.disk.set_key(commons, key, Siblings::new());
                self.disk.issued.remove(&key);
            }
            self.disk.unflushed.remove(&key);
            self.disk.buffered.remove(&key);
        }
        self.disk.new_actor(commons);
    }
}
