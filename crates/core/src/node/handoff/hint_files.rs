//! Cassandra's hint dispatcher ([`Deliver::SecondScan`]), which sends only closed hint files.
//!
//! The first scan that finds an owner up closes the owner's current file, and the second scan sends that file. Files
//! are not modelled: one sequence number per owner separates the closed files from the open file.

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::node::Context;
use crate::protocol::config::Deliver;

use super::Handoff;
use super::redirect::has_left;

impl Handoff {
    /// Marks all hint files on disk as closed, as a restarted process does (`HintsCatalog.load`).
    pub(super) fn load_hint_files(&mut self, cx: &mut Context) {
        for owner in cx.disk.hints.owners() {
            self.closed.insert(owner, cx.hint_flush_watermark());
        }
    }

    /// Sends the closed hint files of `owner` and, if its hints can be delivered, closes its current file.
    pub(super) fn dispatch_hint_files(&mut self, cx: &mut Context, owner: NodeId) {
        // `HintsDispatchTrigger` skips an owner whose hints are still being sent.
        let closes_file = has_left(cx, owner) || cx.trusts(owner) && !self.is_sending(owner);
        // Cassandra's dispatcher continues until no closed file is left. If it has an older file to send, as after a
        // kill that the first scans had not noticed, it also finds the file that this scan closes.
        let closed_below = self.closed_below(owner);
        if closes_file && cx.disk.hints.of_owner(owner).any(|(hint_key, _)| hint_key.seq < closed_below) {
            self.closed.insert(owner, cx.hint_flush_watermark());
        }
        self.hand_over(cx, owner);
        if closes_file {
            self.closed.insert(owner, cx.hint_flush_watermark());
        }
    }

    /// Returns the sequence number below which the hints of `owner` may be sent. Cassandra's dispatcher sends only
    /// hints in closed files; other delivery modes send all flushed hints.
    pub(super) fn sendable_watermark(&self, cx: &mut Context, owner: NodeId) -> u64 {
        let needs_closed_file = cx.shared.config.hints.is_some_and(|hints| hints.deliver == Deliver::SecondScan)
            && !mutant::is(Mutant::DELIVERS_AT_FIRST_SCAN);
        if needs_closed_file { self.closed_below(owner) } else { cx.hint_flush_watermark() }
    }

    fn closed_below(&self, owner: NodeId) -> u64 {
        self.closed.get(&owner).copied().unwrap_or(0)
    }
}
