//! Analyses a finished recording: finds when writes were lost and which writes stale reads missed, and collects the
//! notable operations as highlights.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::check::Loss;
use dynamo_sim_core::kernel::{Map, OpId, SimTime, Span};
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::staleness::{MISSED_SHOWN, ReadVerdict};
use dynamo_sim_core::workload::OpKind;

use super::{Highlight, HighlightKind, Operation, Recording};

/// The number of slowest operations to include in the highlights.
const SLOWEST_COUNT: usize = 10;

impl Operation {
    /// Returns the time from the operation's intended start to its end, or `None` if it has not ended.
    pub fn latency(&self) -> Option<Span> {
        self.ended_at.map(|ended_at| ended_at.since(self.intended_at))
    }
}

impl Recording {
    /// Returns the `count` slowest successful operations that match `predicate`, slowest first. An update counts as one
    /// operation.
    pub(crate) fn slowest_operations(&self, count: usize, predicate: impl Fn(&Operation) -> bool) -> Vec<Highlight> {
        let is_candidate = |operation: &Operation| {
            !operation.is_part && operation.outcome == Some(Outcome::Ok) && predicate(operation)
        };
        let candidates = (0..).zip(&self.operations).filter(|(_, operation)| is_candidate(operation));
        let mut ranked: Vec<_> = candidates.map(|(index, operation)| (Reverse(operation.latency()), index)).collect();
        if count < ranked.len() {
            ranked.select_nth_unstable(count);
            ranked.truncate(count);
        }
        ranked.sort();
        ranked.into_iter().map(|(_, operation)| self.new_highlight(HighlightKind::Slowest, operation, None)).collect()
    }

    /// Returns the operations related to a highlight: its own operation first, then the writes that a read missed, or
    /// that are concurrent with a write or have replaced it.
    pub(crate) fn related_operations(&self, highlight: &Highlight) -> Vec<u32> {
        let subject = &self.operations[highlight.operation as usize];
        let changed = self.storage_changes.partition_point(|stored| stored.at < highlight.at);
        let changed = self.storage_changes[changed..]
            .iter()
            .take_while(|stored| stored.at == highlight.at && highlight.kind.concerns_storage());
        let stored_versions =
            changed.filter(|stored| stored.key == highlight.key).flat_map(|stored| stored.versions.iter());
        let versions = subject
            .missed_versions
            .iter()
            .copied()
            .chain(stored_versions.filter_map(|version| self.version_index(version)));
        let mut operations = vec![highlight.operation];
        for operation in versions.filter_map(|version| self.versions[version as usize].operation) {
            if !operations.contains(&operation) {
                operations.push(operation);
            }
        }
        operations
    }

    /// Fills in the missed writes, the lost writes and the list of highlights.
    pub(super) fn collect_highlights(&mut self, stale: &[(u32, ReadVerdict)], losses: &BTreeMap<OpId, Loss>) {
        self.identify_missed_writes(stale);
        self.mark_lost_writes(losses);
        let stale = stale.iter().map(|(operation, _)| (HighlightKind::StaleRead, *operation));
        let failed = (0..)
            .zip(&self.operations)
            .filter(|(_, op)| !op.is_part && op.outcome.is_some_and(|outcome| outcome != Outcome::Ok));
        let ended = stale.chain(failed.map(|(operation, _)| (HighlightKind::Failure, operation)));
        let ended = ended
            .map(|(kind, operation)| self.new_highlight(kind, operation, self.operations[operation as usize].ended_at));
        let lost = self.versions.iter().filter_map(|created| Some((created.operation?, created.lost_at?)));
        let lost = lost.map(|(operation, time)| self.new_highlight(HighlightKind::LostWrite, operation, Some(time)));
        let mut highlights: Vec<Highlight> = ended.chain(lost).chain(self.find_conflicts()).collect();
        highlights.sort_by_key(|highlight| (highlight.at, highlight.kind, highlight.operation));
        // Two coordinators may have created two versions of one lost put.
        highlights.dedup();
        highlights.extend(self.slowest_operations(SLOWEST_COUNT, |_| true));
        self.highlights = highlights;
    }

    /// Creates a highlight for an operation. `time` defaults to the operation's start.
    fn new_highlight(&self, kind: HighlightKind, operation: u32, time: Option<SimTime>) -> Highlight {
        let recorded = &self.operations[operation as usize];
        Highlight { at: time.unwrap_or(recorded.started_at), kind, key: recorded.key, operation }
    }

    /// Identifies the writes that stale reads missed, by the acknowledgement times in each read's verdict.
    fn identify_missed_writes(&mut self, stale: &[(u32, ReadVerdict)]) {
        let acked =
            (0..).zip(&self.versions).filter_map(|(index, created)| Some(((created.key, created.acked_at?), index)));
        let mut acked: Vec<_> = acked.collect();
        acked.sort();
        for (operation, verdict) in stale {
            let operation = &mut self.operations[*operation as usize];
            let missed_times = &verdict.oldest_missed[..MISSED_SHOWN.min(verdict.missed as usize)];
            for (position, acked_at) in missed_times.iter().enumerate() {
                let target = (operation.key, *acked_at);
                // Several writes may have been acknowledged at the same instant, and each must be matched only once.
                let duplicates = missed_times[..position].iter().filter(|earlier| *earlier == acked_at).count();
                let first = acked.partition_point(|(entry, _)| *entry < target);
                if let Some((entry, index)) = acked.get(first + duplicates)
                    && *entry == target
                {
                    operation.missed_versions.push(*index);
                }
            }
        }
    }

    /// Returns the time until which each version was held as a copy or a hint. One that is still held counts up to the
    /// time at which it was stored, because a copy that remains of a lost write is stranded.
    fn held_until(&self) -> Vec<SimTime> {
        let mut until: Vec<SimTime> = self.versions.iter().map(|created| created.at).collect();
        let mut next_change = Map::default();
        for stored in self.storage_changes.iter().rev() {
            let replaced_at = next_change.insert((stored.node, stored.key), stored.at).unwrap_or(stored.at);
            for index in stored.versions.iter().filter_map(|version| self.version_index(version)) {
                until[index as usize] = until[index as usize].max(replaced_at);
            }
        }
        for hint in &self.hints {
            if let Some(index) = self.version_index(&hint.version) {
                until[index as usize] = until[index as usize].max(hint.removal.map_or(hint.at, |(time, _)| time));
            }
        }
        until
    }

    /// Marks the lost writes that the final state does not show, as of their last copy.
    pub(super) fn mark_hidden_losses(&mut self, writes: &[OpId]) {
        let writes = BTreeSet::from_iter(writes);
        let held_until = self.held_until();
        for operation in self.operations.iter().filter(|operation| writes.contains(&operation.id)) {
            for &index in &operation.created_versions {
                let created = &mut self.versions[index as usize];
                created.hidden_loss_at = created.acked_at.map(|_| held_until[index as usize]);
            }
        }
    }

    /// Marks the writes that the checker found lost, as of their last copy or the incident that completed the loss.
    fn mark_lost_writes(&mut self, losses: &BTreeMap<OpId, Loss>) {
        let held_until = self.held_until();
        for operation in &self.operations {
            let Some(loss) = losses.get(&operation.id) else { continue };
            let last_copy = operation.created_versions.iter().map(|index| held_until[*index as usize]).max();
            for &index in &operation.created_versions {
                let created = &mut self.versions[index as usize];
                created.lost_at = created.acked_at.and(last_copy.max(loss.completed_at()));
            }
            self.loss_causes.insert(operation.id, loss.cause);
        }
    }

    /// Finds the writes that were stored or read as siblings. Each set of siblings is represented by its latest write.
    fn find_conflicts(&self) -> Vec<Highlight> {
        let stored = self.storage_changes.iter().map(|stored| (&stored.versions, stored.at));
        let reads = self.operations.iter().filter(|operation| operation.kind == OpKind::Get);
        let returned = reads.filter_map(|read| Some((&read.read, read.ended_at?)));
        let mut first_seen: BTreeMap<u32, SimTime> = BTreeMap::new();
        for (siblings, time) in stored.chain(returned).filter(|(siblings, _)| siblings.len() > 1) {
            if let Some(latest) = siblings.iter().filter_map(|version| self.version_index(version)).max() {
                let first = first_seen.entry(latest).or_insert(time);
                *first = time.min(*first);
            }
        }

        let mut finds = Vec::new();
        for (version, time) in first_seen {
            if let Some(operation) = self.versions[version as usize].operation {
                finds.push(self.new_highlight(HighlightKind::Conflict, operation, Some(time)));
            }
        }
        finds
    }
}
