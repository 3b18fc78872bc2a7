//! Analyzes the writes to a set of keys: their causal contexts, their merges, and whether they can be concurrent.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::version::MergeRule;
use dynamo_sim_core::workload::ContextRule;

use super::{KeySetFacts, is_write};
use crate::analysis::effects::{Timeline, Timing};
use crate::spec::*;

/// Returns the causal context rules that the writes use. Updates are omitted, since they send the context they just
/// read.
pub(super) fn context_rules(facts: &KeySetFacts<'_>) -> Vec<ContextRule> {
    let steps = facts.operations().filter_map(|step| match step.action.operation()?.context? {
        PutContext::Rule(rule) => Some(*rule),
        PutContext::Step(_) => Some(ContextRule::LastRead),
    });
    facts.groups().filter_map(ClientGroup::write_context).chain(steps).collect()
}

/// Returns whether the script sends a write to a key while the previous write to it may still be in flight.
pub(super) fn has_overlapping_writes(spec: &Spec, timeline: &Timeline<'_>) -> bool {
    let write = |(index, step): (usize, &Step)| {
        if !is_write(&step.action) {
            return None;
        }
        let key = step.action.operation()?.key.clone();
        Some((key, timeline.start(index).earliest, index))
    };
    let mut writes: Vec<_> = spec.script.iter().enumerate().filter_map(write).collect();
    writes.sort();
    let timeout = Timing::new(spec).max_put_time().unwrap_or(Span::MAX);
    writes.windows(2).any(|pair| {
        let (key, _, write) = &pair[0];
        let (next_key, next_start, next) = &pair[1];
        let has_ended = next_start.saturating_sub(timeline.start(*write).latest) >= timeout.0;
        key == next_key && !has_ended && !timeline.waits_for(*next, *write)
    })
}

impl Spec {
    /// Returns the key that `step` takes its context from, if that differs from the key that it writes.
    pub(crate) fn foreign_context_key(&self, step: &Step) -> Option<&str> {
        let write = step.action.operation()?;
        let PutContext::Step(name) = write.context? else { return None };
        let source = self.script.iter().find(|other| other.name.as_ref() == Some(name))?.action.operation()?;
        (source.key != write.key).then_some(source.key)
    }
}

impl KeySetFacts<'_> {
    /// Returns whether any client may delete a key. Without deletes there are no tombstones that could expire.
    pub(super) fn has_deletes(&self) -> bool {
        self.groups().any(ClientGroup::deletes)
            || self.operations().any(|step| matches!(step.action, Action::Delete(_)))
    }

    pub(super) fn has_several_writers(&self) -> bool {
        // A session that does not wait for its previous response is concurrent with itself.
        let writers = |group: &ClientGroup| u64::from(group.count.max(1 + u32::from(group.may_overlap())));
        let sessions: u64 = self.groups().filter(|group| group.writes()).map(writers).sum();
        let steps = self.operations().filter(|step| is_write(&step.action));
        let scripted: BTreeSet<&str> = steps.filter_map(|step| step.client.as_deref()).collect();
        sessions + scripted.len() as u64 > 1 || self.clients.has_script && self.script.has_overlapping_writes
    }

    /// Returns whether any client merges by keeping only one sibling, or treats the values as a different data type.
    pub(super) fn merges_drop_items(&self) -> bool {
        let group_types = self.groups().filter(|group| group.writes()).map(|group| group.data);
        let data_types: Vec<_> = group_types.chain(self.operations().filter_map(update_data_type)).collect();
        data_types.iter().any(|data| matches!(data.merge(), MergeRule::SetNewest | MergeRule::CounterNewest))
            || data_types.windows(2).any(|pair| std::mem::discriminant(&pair[0]) != std::mem::discriminant(&pair[1]))
    }

    pub(super) fn has_writers(&self) -> bool {
        self.groups().any(ClientGroup::writes) || self.operations().any(|step| is_write(&step.action))
    }

    /// Returns whether one write may be coordinated twice, because it is duplicated or forwarded again. Client retries
    /// do not count, because `may_abandon_writes` covers the failed attempt that precedes them.
    pub(super) fn may_coordinate_twice(&self) -> bool {
        self.has_writers() && (self.duplicates_messages() || self.may_forward_twice())
    }

    /// Returns whether a write may fail for its client and still take effect. Assumes that any delay can exceed any
    /// timeout.
    pub(super) fn may_abandon_writes(&self) -> bool {
        let cluster = &self.spec.cluster;
        let scripted =
            self.operations().filter(|step| is_write(&step.action)).filter_map(|step| step.action.operation());
        let group_timeouts = self.groups().filter(|group| group.writes()).map(|group| group.timeout.0.is_some());
        let may_fail = cluster.coordination.write_timeout().is_some()
            || cluster.coordination.peer_timeout.0.is_some()
            || cluster.coordination.admission.timeout.0.is_some()
            || cluster.storage.queue.can_shed()
            || self.has_faults()
            || self.changes_membership();
        group_timeouts
            .chain(scripted.map(|operation| operation.timeout.as_ref().is_none_or(|timeout| timeout.0.is_some())))
            .any(|has_timeout| has_timeout || may_fail)
    }
}

fn update_data_type(step: &Step) -> Option<Data> {
    match &step.action {
        Action::Update(update) => Some(match update.merge {
            Some(UpdateMerge::Newest | UpdateMerge::First | UpdateMerge::Sum) => Data::Set(MergeRule::SetNewest),
            _ => Data::Set(MergeRule::SetUnion),
        }),
        _ => None,
    }
}
