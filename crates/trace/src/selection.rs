//! Applies a trace filter to a recording, to select messages, operations and highlights.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{KeyId, OpId, SimTime};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_data::InputError;
use dynamo_sim_data::narration::{NotableCriteria, TraceFormatter, find_notable_keys, join_truncated};

use super::filter::{Kind, LineTags, ResolvedFilter, TraceFilter};
use super::losses::{Loss, collect_losses};
use super::messages::event_kind;
use super::node_events::writing_operation;
use super::recent_ops::RecentOps;
use crate::recording::{Highlight, HighlightKind, Message, Operation, Recording, record_highlights};

impl TraceFilter {
    /// Returns the indices of the messages that the filter selects. Hints and repairs belong to the operation that
    /// wrote their version, and responses to the operation of their request.
    ///
    /// # Errors
    /// Fails if the filter names a key, node or operation that does not exist in the run.
    pub fn select_messages(&self, recording: &Recording, config: &RunConfig) -> Result<Vec<u32>, InputError> {
        let filter = ResolvedFilter::new(self, config)?;
        let mut recent = RecentOps::default();
        let mut operations = recording.operations.iter().peekable();
        let mut selected = BTreeSet::new();
        for (index, message) in (0..).zip(&recording.messages) {
            while let Some(operation) = operations.next_if(|operation| operation.started_at <= message.sent_at) {
                recent.record_start(operation.id, operation.key, operation.step);
            }
            let is_selected_response =
                message.operation.is_none() && message.cause.is_some_and(|cause| selected.contains(&cause));
            let tags = recorded_message_tags(recording, message);
            if filter.matches(message.sent_at, &tags, &recent) || (is_selected_response && filter.shows_kind(tags.kind))
            {
                selected.insert(index);
            }
        }
        Ok(selected.into_iter().collect())
    }

    /// Returns the indices of the operations that the filter selects, excluding the parts of updates.
    ///
    /// # Errors
    /// Fails if the filter names a key, node or operation that does not exist in the run.
    pub fn select_operations(&self, recording: &Recording, config: &RunConfig) -> Result<BTreeSet<u32>, InputError> {
        let filter = ResolvedFilter::new(self, config)?;
        let is_selected = |operation: &Operation| {
            let mut recent = RecentOps::default();
            recent.record_start(operation.id, operation.key, operation.step);
            let mut tags = LineTags::new(Kind::Operations, "").key(operation.key).op(Some(operation.id));
            tags.nodes.extend(operation.coordinator);
            filter.matches(operation.started_at, &tags, &recent)
        };
        let top_level = (0..).zip(&recording.operations).filter(|(_, operation)| !operation.is_part);
        Ok(top_level.filter(|(_, operation)| is_selected(operation)).map(|(index, _)| index).collect())
    }

    /// Simulates the run and records the keys that may have the requested highlights.
    ///
    /// # Errors
    /// Fails if the filter names a key, node or operation that does not exist in the run.
    pub fn record_matching_highlights(
        &self,
        highlight_filter: &HighlightFilter,
        config: &RunConfig,
    ) -> Result<Recording, InputError> {
        let HighlightFilter { kinds, slowest_count: slowest, .. } = highlight_filter;
        let selected_keys = ResolvedFilter::new(self, config)?.keys();
        // Only a recording shows which writes are lost or conflict.
        if selected_keys.is_some() || kinds.iter().any(|kind| kind.concerns_storage()) {
            return Ok(record_highlights(config, selected_keys));
        }

        let criteria = NotableCriteria {
            stale: kinds.contains(&HighlightKind::StaleRead),
            failed: kinds.contains(&HighlightKind::Failure),
            slowest_count: *slowest,
            time_range: self.from.unwrap_or_default()..=self.to.unwrap_or(SimTime::MAX),
        };
        let keys = find_notable_keys(config, criteria);
        Ok(if keys.is_empty() { Recording::default() } else { record_highlights(config, Some(keys)) })
    }

    /// Narrows the filter to the requested highlights and their related operations, or returns `None` if there are
    /// none. The filter's keys and time range decide which highlights are chosen. The time range is then cleared, so
    /// that the chosen operations are shown in full.
    ///
    /// # Errors
    /// Fails if the filter names a key, node or operation that does not exist in the run.
    pub fn select_highlights(
        &mut self,
        highlight_filter: &HighlightFilter,
        recording: &Recording,
        config: &RunConfig,
    ) -> Result<Option<SelectedHighlights>, InputError> {
        let filter = ResolvedFilter::new(self, config)?;
        let from = self.from.take().unwrap_or_default();
        let to = self.to.take().unwrap_or(SimTime::MAX);
        let is_selected = |key, time| filter.selects_key(key) && (from..=to).contains(&time);
        let highlights = recording.highlights.iter().filter(|highlight| {
            highlight_filter.kinds.contains(&highlight.kind) && is_selected(highlight.key, highlight.at)
        });
        let slowest = recording.slowest_operations(highlight_filter.slowest_count, |operation| {
            is_selected(operation.key, operation.started_at)
        });
        let highlights: Vec<Highlight> = highlights.copied().chain(slowest).collect();
        let names = TraceFormatter { config };
        let shown = &highlights[..highlights.len().min(highlight_filter.limit)];
        let related: BTreeSet<u32> =
            shown.iter().flat_map(|highlight| recording.related_operations(highlight)).collect();
        let related = related.iter().map(|index| &recording.operations[*index as usize]);
        self.ops = related.map(|operation| names.op(operation.id, operation.step)).collect();
        let mut description = describe_highlights(&highlights, recording, names);
        if let (Some(first), Some(next)) = (highlights.first(), highlights.get(highlight_filter.limit)) {
            let next = Some(next.at).filter(|next| *next > first.at);
            let next = next.map_or(String::new(), |next| format!("; use --from {}ms to see the next", next.as_ms()));
            description.push_str(&format!(" (the first is shown{next})"));
        }
        if highlights.is_empty() {
            return Ok(None);
        }
        let keys = highlights.iter().map(|highlight| highlight.key).collect();
        Ok(Some(SelectedHighlights { description, keys, losses: collect_losses(shown, recording, names) }))
    }
}

/// The highlights that a filter was narrowed to.
pub struct SelectedHighlights {
    pub description: String,
    pub keys: BTreeSet<KeyId>,
    pub losses: Vec<Loss>,
}

/// Describes the highlights, with a count and a list of operations for each kind.
fn describe_highlights(highlights: &[Highlight], recording: &Recording, names: TraceFormatter<'_>) -> String {
    let kinds = [
        (HighlightKind::StaleRead, "stale read"),
        (HighlightKind::LostWrite, "lost write"),
        (HighlightKind::Conflict, "conflicting write"),
        (HighlightKind::Failure, "failed operation"),
        (HighlightKind::Slowest, "slow operation"),
    ];
    let descriptions = kinds.iter().filter_map(|(kind, noun)| {
        let matching: Vec<&Highlight> = highlights.iter().filter(|highlight| highlight.kind == *kind).collect();
        let operations = matching.iter().map(|highlight| &recording.operations[highlight.operation as usize]);
        let operations = operations.map(|operation| names.op(operation.id, operation.step));
        if matching.is_empty() {
            return None;
        }
        Some(format!("{}: {}", pluralize(matching.len(), noun), join_truncated(operations, ", ")))
    });
    descriptions.collect::<Vec<_>>().join("; ")
}

/// Specifies which highlights to search a run for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HighlightFilter {
    pub kinds: Vec<HighlightKind>,
    /// The number of slowest operations to find.
    pub slowest_count: usize,
    /// The maximum number of highlights to show, earliest first.
    pub limit: usize,
}

fn recorded_message_tags(recording: &Recording, message: &Message) -> LineTags {
    let op = message.operation.map(|index| recording.operations[index as usize].id);
    let writing_op = || -> Option<OpId> { message.payload.iter().find_map(writing_operation) };
    let mut tags =
        LineTags::new(event_kind(message.leg), "sent").detail(message.from == message.to).op(op.or_else(writing_op));
    tags.keys.extend(message.keys());
    tags.nodes.extend([message.from, message.to].into_iter().filter_map(|endpoint| endpoint.as_node()));
    tags
}
