//! What the clients of some keys write, and whether a write can be concurrent with another.

use std::collections::BTreeSet;

use super::{Facts, is_write};
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::effects::Timeline;
use crate::scenario::effects::Timing;
use crate::scenario::spec::*;
use crate::version::MergeRule;
use crate::workload::config::ContextRule;

/// The rules for the causal context that the writes carry. An update carries the context that it has just read.
pub(super) fn contexts(facts: &Facts<'_>) -> Vec<ContextRule> {
    let steps = facts.operations().filter_map(|step| match step.action.operation()?.context? {
        PutContext::Rule(rule) => Some(*rule),
        PutContext::Step(_) => Some(ContextRule::LastRead),
    });
    facts.groups().filter_map(ClientGroup::context_of_writes).chain(steps).collect()
}

/// Whether the script sends a write to a key while the previous write to it may still be unanswered.
pub(super) fn has_overlapping_writes(spec: &Spec, timeline: &Timeline<'_>) -> bool {
    let write = |(at, step): (usize, &Step)| {
        if !is_write(&step.action) {
            return None;
        }
        let key = step.action.operation()?.key.clone();
        Some((key, timeline.begin(at).earliest, at))
    };
    let mut writes: Vec<_> = spec.script.iter().enumerate().filter_map(write).collect();
    sort::ascending(&mut writes);
    let timeout = Timing::of(spec).longest_put().unwrap_or(Span::MAX);
    writes.windows(2).any(|pair| {
        let (key, _, write) = &pair[0];
        let (next_key, next_begins, next) = &pair[1];
        let has_ended = next_begins.saturating_sub(timeline.begin(*write).latest) >= timeout.0;
        key == next_key && !has_ended && !timeline.waits_for(*next, *write)
    })
}

impl Spec {
    /// The key whose context a step carries, if it writes another key.
    pub(in crate::scenario) fn foreign_key_in_context(&self, step: &Step) -> Option<&str> {
        let write = step.action.operation()?;
        let PutContext::Step(name) = write.context? else { return None };
        let source = self.script.iter().find(|other| other.name.as_ref() == Some(name))?.action.operation()?;
        (source.key != write.key).then_some(source.key)
    }
}

impl Facts<'_> {
    /// Whether any client may delete a key. Without deletes there are no tombstones that could expire.
    pub(super) fn deletes(&self) -> bool {
        self.groups().any(ClientGroup::deletes)
            || self.operations().any(|step| matches!(step.action, Action::Delete(_)))
    }

    pub(super) fn has_several_writers(&self) -> bool {
        // A session that does not wait for its last answer is concurrent with itself.
        let writers = |group: &ClientGroup| u64::from(group.count.max(1 + u32::from(group.may_overlap())));
        let sessions: u64 = self.groups().filter(|group| group.writes()).map(writers).sum();
        let steps = self.operations().filter(|step| is_write(&step.action));
        let scripted: BTreeSet<&str> = steps.filter_map(|step| step.client.as_deref()).collect();
        sessions + scripted.len() as u64 > 1 || self.clients.has_script && self.script.has_overlapping_writes
    }

    /// Whether some client merges by keeping one sibling, or as if the values were of another type.
    pub(super) fn merges_drop_items(&self) -> bool {
        let of_groups = self.groups().filter(|group| group.writes()).map(|group| group.data);
        let all: Vec<_> = of_groups.chain(self.operations().filter_map(updated_data)).collect();
        all.iter().any(|data| matches!(data.merge(), MergeRule::SetNewest | MergeRule::CounterNewest))
            || all.windows(2).any(|pair| std::mem::discriminant(&pair[0]) != std::mem::discriminant(&pair[1]))
    }

    pub(super) fn has_writers(&self) -> bool {
        self.groups().any(ClientGroup::writes) || self.operations().any(|step| is_write(&step.action))
    }

    /// Whether a write may get a second coordinator. A client's retry follows a try that it has abandoned.
    pub(super) fn coordinates_twice(&self) -> bool {
        self.has_writers() && (self.duplicates_messages() || self.forwards_again())
    }

    /// Whether a write may fail for its client and still take effect. Any delay is assumed to be able to exceed any
    /// timeout.
    pub(super) fn abandons_writes(&self) -> bool {
        let cluster = &self.spec.cluster;
        let scripted =
            self.operations().filter(|step| is_write(&step.action)).filter_map(|step| step.action.operation());
        let of_groups = self.groups().filter(|group| group.writes()).map(|group| group.timeout.0.is_some());
        let may_fail = cluster.coordination.timeout_of_puts().is_some()
            || cluster.coordination.peer_timeout.0.is_some()
            || cluster.coordination.admission.timeout.0.is_some()
            || cluster.storage.queue.can_shed()
            || self.has_faults()
            || self.changes_membership();
        of_groups
            .chain(scripted.map(|operation| operation.timeout.as_ref().is_none_or(|timeout| timeout.0.is_some())))
            .any(|gives_up| gives_up || may_fail)
    }
}

fn updated_data(step: &Step) -> Option<Data> {
    match &step.action {
        Action::Update(update) => Some(match update.merge {
            Some(UpdateMerge::Newest | UpdateMerge::First | UpdateMerge::Sum) => Data::Set(MergeRule::SetNewest),
            _ => Data::Set(MergeRule::SetUnion),
        }),
        _ => None,
    }
}
