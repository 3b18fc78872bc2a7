//! Detects items that a client's sibling merge drops although no write removed them (Dynamo §4.4: an addition is never
//! lost). A counter's items are its increments and decrements.

use std::ops::Range;

use super::{AnomalyKind, Checker};
use crate::check::properties::Property;
use crate::cluster::config::{Action, RunConfig, ScriptedKind, ScriptedOp};
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::map::Map;
use crate::version::{MergeRule, Value, Version};
use crate::workload::config::Data;

/// Items already removed by a write or lost by a merge, which cannot be lost again.
#[derive(Default)]
pub(super) struct MergeTracker {
    items: Map<(KeyId, u32), ()>,
    steps: Map<(KeyId, StepSeries), RangeSet>,
}

/// One writer's increments or decrements of a counter, numbered from 0.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct StepSeries {
    writer: u64,
    is_decrement: bool,
}

/// Disjoint ranges in ascending order.
#[derive(Default)]
struct RangeSet(Vec<Range<u64>>);

/// Returns whether any client merges by a policy or a lossy rule; `None` without sets and counters.
pub(super) fn may_drop_items(config: &RunConfig) -> Option<bool> {
    let keeps_items = |rule| matches!(rule, MergeRule::SetUnion | MergeRule::SetOrSet);
    let group_results = config.groups.iter().filter_map(|group| match group.data {
        Data::Set(rule) => Some(group.merge.is_some() || !keeps_items(rule)),
        Data::Counter(rule) => Some(rule != MergeRule::CounterSum),
        Data::Blob(_) => None,
    });
    let step_results = config.steps.iter().filter_map(|step| match &step.action {
        Action::Operation(ScriptedOp { kind: ScriptedKind::Update { merge, policy, .. }, .. }) => {
            Some(policy.is_some() || !keeps_items(*merge))
        }
        _ => None,
    });
    group_results.chain(step_results).max()
}

impl MergeTracker {
    /// Records the context items that a write omits as removed.
    #[inline(never)]
    pub(super) fn on_written(&mut self, key: KeyId, context: &[Version], value: &Value) {
        for_each_missing_item(context, value, |item| _ = self.items.insert((key, item), ()));
        for_each_missing_step(context, value, |series, steps| {
            _ = self.steps.entry((key, series)).or_default().add(steps)
        });
    }
}

impl Checker<'_> {
    /// Checks a client's merge of the siblings returned by `op`, the read of an update.
    #[inline(never)]
    pub(super) fn on_merged(&mut self, op: OpId, key: KeyId, siblings: &[Version], merged: &Value) {
        let Some(merges) = &mut self.merges else { return };
        let config = self.config;
        let session = op.session();
        let group = config.groups.get(config.session_group(session).index());
        let mut lost = 0;
        let mut first_item = None;
        if group.is_some_and(|group| matches!(group.data, Data::Counter(_))) {
            for_each_missing_step(siblings, merged, |series, steps| {
                // A session writes its own totals from memory.
                if series.writer != u64::from(session.0) {
                    lost += merges.steps.entry((key, series)).or_default().add(steps);
                }
            });
        } else {
            for_each_missing_item(siblings, merged, |item| {
                self.sessions.removed_items.on_dropped_by_merge(op.second_request(), item);
                if merges.items.insert((key, item), ()).is_none() {
                    lost += 1;
                    first_item = first_item.or(Some(item));
                }
            });
        }
        *self.metrics.lost_items.get_or_insert(0) += lost;
        if lost > 0 {
            self.list_anomaly(AnomalyKind::DroppedItems, (op, key), None);
        }
        let client = self.session_name(session);
        let key = self.key_name(key);
        let count = siblings.len();
        for _ in 0..lost {
            self.violated(Property::MergesKeepItems, &[key], || {
                let name = |item: u32| config.texts.get(item as usize).cloned().unwrap_or_else(|| format!("#{item}"));
                let description =
                    first_item.map_or("a counter update".into(), |item| format!("set item {}", name(item)));
                format!(
                    "{client} merged {count} siblings of {key} and dropped {description}, which no client had removed"
                )
            });
        }
    }
}

/// Visits the set items in `versions` that `value` lacks.
fn for_each_missing_item(versions: &[Version], value: &Value, mut visit: impl FnMut(u32)) {
    for set in versions.iter().map(Version::value).filter(|value| matches!(value, Value::Set(_))) {
        set.for_each_difference(value, &mut |item, is_in_set| {
            if is_in_set && !value.has_item(item) {
                visit(item);
            }
        });
    }
}

/// Visits the increments and decrements in `versions` that `value` lacks.
fn for_each_missing_step(versions: &[Version], value: &Value, mut visit: impl FnMut(StepSeries, Range<u64>)) {
    let kept = value.writer_totals();
    for totals in versions.iter().flat_map(|version| version.value().writer_totals()) {
        let index = kept.binary_search_by_key(&totals.writer, |kept_totals| kept_totals.writer);
        let (added, subtracted) = index.map_or((0, 0), |index| (kept[index].added, kept[index].subtracted));
        for (is_decrement, steps) in [(false, added..totals.added), (true, subtracted..totals.subtracted)] {
            if !steps.is_empty() {
                visit(StepSeries { writer: totals.writer, is_decrement }, steps);
            }
        }
    }
}

impl RangeSet {
    /// Inserts a range and returns how many numbers were new.
    fn add(&mut self, new: Range<u64>) -> u64 {
        let from = self.0.partition_point(|old| old.end < new.start);
        let to = self.0.partition_point(|old| old.start <= new.end);
        let joined = self.0[from..to].iter().fold(new, |all, old| all.start.min(old.start)..all.end.max(old.end));
        let existing: u64 = self.0.splice(from..to, [joined.clone()]).map(|old| old.end - old.start).sum();
        joined.end - joined.start - existing
    }
}
