//! Explains how the items of a set or a counter were dropped, or came back.

use dynamo_sim_core::kernel::SimTime;

use super::Explanation;
use super::causes::Reason;
use super::steps::{Event, Finding, Mention, Step};
use super::tracker::{TrackedOp, WriteTracker};

impl WriteTracker<'_> {
    /// Explains why the merge of the siblings that `read` returned has dropped items.
    pub(super) fn explain_lossy_merge(&self, read: &TrackedOp) -> Explanation {
        let mut steps = Vec::from_iter(self.returned_writes(read).flat_map(|write| self.write_steps(write)));
        steps.push(Step::of_read(read, Finding::ReturnsSiblings));
        self.explanation(read, steps, Reason::LossyMerge { read })
    }

    /// Explains why `read` has returned a removed item or, without a read, why replicas store it at `time`.
    pub(super) fn explain_returned_item(
        &self,
        item: u32,
        read: Option<&TrackedOp>,
        time: SimTime,
    ) -> Option<Explanation> {
        let has_item = |write: &TrackedOp| write.version.as_ref().is_some_and(|version| version.value().has_item(item));
        let is_removal = |write: &&TrackedOp| {
            write.succeeded_by(read.map_or(time, |read| read.started_at))
                && !has_item(write)
                && write.context.iter().filter_map(|seen| self.operation(*seen)).any(has_item)
        };
        let removal = self.writes().rfind(is_removal)?;
        let is_visible = |write: &TrackedOp| match read {
            Some(read) => read.returned(write),
            None => !write.holders(time).is_empty(),
        };
        let visible = self.writes().rfind(|write| has_item(write) && is_visible(write));
        let is_rival = |write: &&TrackedOp| {
            has_item(write)
                && visible.is_some_and(|visible| visible.id == write.id || self.has_seen(visible, write))
                && !self.has_seen(write, removal)
                && !self.has_seen(removal, write)
        };
        let Some((visible, rival)) = visible.zip(self.writes().rfind(is_rival)) else {
            return Some(self.explain_miss(read?, removal, None));
        };

        let mut steps = [self.write_steps(removal), self.write_steps(rival)].concat();
        steps.extend(self.unseen_by_update_steps(removal, rival));
        steps.extend(self.successor_steps(rival, visible));
        let value = Mention::RemovedItem(removal.id, rival.id);
        steps.push(match read {
            Some(read) => Step::of_read(read, Finding::Returns(value)),
            None => Step { at: time, event: Event::RunEnds { value, holders: visible.holders(time), lacking: None } },
        });
        Some(self.explanation(removal, steps, Reason::RestoredItem { removal, rival }))
    }
}
