//! Applies a filter to a recorded run, to select messages, operations and notable operations ("finds").

use std::collections::BTreeSet;

use super::filter::{Filter, Kind, LineTags, TraceFilter};
use super::losses::{Loss, losses};
use super::messages::kind_of;
use super::node_events::op_of;
use super::recent::Recent;
use crate::cluster::config::RunConfig;
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::time::SimTime;
use crate::measure::humanize::pluralize;
use crate::scenario::input_error::InputError;
use crate::trace::recording::{Find, FindKind, Message, Operation, Recording, record_finds};
use dynamo_sim_data::narration::formatting::join_truncated;
use dynamo_sim_data::narration::names::TraceFormatter;
use dynamo_sim_data::narration::notable_keys::{NotableCriteria, find_notable_keys};

impl TraceFilter {
    /// The indices of the messages that the filter selects. Hints and repairs belong to the operation that wrote their
    /// version, and responses to the operation of their request.
    ///
    /// # Errors
    /// The filter names a key, node or operation that the run does not have.
    pub(crate) fn messages(&self, recording: &Recording, config: &RunConfig) -> Result<Vec<u32>, InputError> {
        let filter = Filter::new(self, config)?;
        let mut recent = Recent::default();
        let mut begun = recording.operations.iter().peekable();
        let mut picked = BTreeSet::new();
        for (index, message) in (0..).zip(&recording.messages) {
            while let Some(operation) = begun.next_if(|operation| operation.begins <= message.sent) {
                recent.begins(operation.id, operation.key, operation.step);
            }
            let answers = message.operation.is_none() && message.cause.is_some_and(|cause| picked.contains(&cause));
            let about = about(recording, message);
            if filter.wants(message.sent, &about, &recent) || (answers && filter.shows(about.kind)) {
                picked.insert(index);
            }
        }
        Ok(picked.into_iter().collect())
    }

    /// The indices of the operations that the filter selects, without the parts of updates.
    ///
    /// # Errors
    /// The filter names a key, node or operation that the run does not have.
    pub(crate) fn operations(&self, recording: &Recording, config: &RunConfig) -> Result<BTreeSet<u32>, InputError> {
        let filter = Filter::new(self, config)?;
        let is_wanted = |operation: &Operation| {
            let mut recent = Recent::default();
            recent.begins(operation.id, operation.key, operation.step);
            let mut about = LineTags::new(Kind::Operations, "").key(operation.key).op(Some(operation.id));
            about.nodes.extend(operation.coordinator);
            filter.wants(operation.begins, &about, &recent)
        };
        let wholes = (0..).zip(&recording.operations).filter(|(_, operation)| !operation.part);
        Ok(wholes.filter(|(_, operation)| is_wanted(operation)).map(|(index, _)| index).collect())
    }

    /// Records the keys that have the requested finds.
    ///
    /// # Errors
    /// The filter names a key, node or operation that the run does not have.
    pub(crate) fn search(&self, find_filter: &FindFilter, config: &RunConfig) -> Result<Recording, InputError> {
        let FindFilter { kinds, slowest, .. } = find_filter;
        let asked_keys = Filter::new(self, config)?.keys();
        // Only a recording shows which writes are lost or conflict.
        if asked_keys.is_some() || kinds.iter().any(|kind| kind.is_of_writes()) {
            return Ok(record_finds(config, asked_keys));
        }

        let wanted = NotableCriteria {
            stale: kinds.contains(&FindKind::StaleRead),
            failed: kinds.contains(&FindKind::Failure),
            slowest_count: *slowest,
            time_range: self.from.unwrap_or_default()..=self.to.unwrap_or(SimTime::MAX),
        };
        let keys = find_notable_keys(config, wanted);
        Ok(if keys.is_empty() { Recording::default() } else { record_finds(config, Some(keys)) })
    }

    /// Narrows the filter to the requested finds and their related operations. Keys and times choose among the finds,
    /// but do not truncate them. Returns `None` if there are none.
    ///
    /// # Errors
    /// The filter names a key, node or operation that the run does not have.
    pub(crate) fn select_finds(
        &mut self,
        find_filter: &FindFilter,
        recording: &Recording,
        config: &RunConfig,
    ) -> Result<Option<SelectedFinds>, InputError> {
        let filter = Filter::new(self, config)?;
        let from = self.from.take().unwrap_or_default();
        let to = self.to.take().unwrap_or(SimTime::MAX);
        let is_asked = |key, at| filter.has_key(key) && (from..=to).contains(&at);
        let finds =
            recording.finds.iter().filter(|find| find_filter.kinds.contains(&find.kind) && is_asked(find.key, find.at));
        let slowest = recording.slowest(find_filter.slowest, |operation| is_asked(operation.key, operation.begins));
        let finds: Vec<Find> = finds.copied().chain(slowest).collect();
        let names = TraceFormatter { config };
        let shown = &finds[..finds.len().min(find_filter.most)];
        let neighbours: BTreeSet<u32> = shown.iter().flat_map(|find| recording.neighbours(find)).collect();
        let neighbours = neighbours.iter().map(|index| &recording.operations[*index as usize]);
        self.ops = neighbours.map(|operation| names.op(operation.id, operation.step)).collect();
        let mut said = describe_finds(&finds, recording, names);
        if let (Some(first), Some(next)) = (finds.first(), finds.get(find_filter.most)) {
            let next = Some(next.at).filter(|next| *next > first.at);
            let next = next.map_or(String::new(), |next| format!("; --from {}ms shows the next", next.as_ms()));
            said.push_str(&format!(" (the first is shown{next})"));
        }
        if finds.is_empty() {
            return Ok(None);
        }
        let keys = finds.iter().map(|find| find.key).collect();
        Ok(Some(SelectedFinds { description: said, keys, losses: losses(shown, recording, names) }))
    }
}

/// The finds to which a filter was narrowed.
pub(crate) struct SelectedFinds {
    pub description: String,
    pub keys: BTreeSet<KeyId>,
    pub losses: Vec<Loss>,
}

/// Describes the finds by kind, with their number and their operations.
fn describe_finds(finds: &[Find], recording: &Recording, names: TraceFormatter<'_>) -> String {
    let kinds = [
        (FindKind::StaleRead, "stale read"),
        (FindKind::LostWrite, "lost write"),
        (FindKind::Conflict, "conflicting write"),
        (FindKind::Failure, "failed operation"),
        (FindKind::Slowest, "slow operation"),
    ];
    let each = kinds.iter().filter_map(|(kind, what)| {
        let of_kind: Vec<&Find> = finds.iter().filter(|find| find.kind == *kind).collect();
        let operations = of_kind.iter().map(|find| &recording.operations[find.operation as usize]);
        let operations = operations.map(|operation| names.op(operation.id, operation.step));
        if of_kind.is_empty() {
            return None;
        }
        Some(format!("{}: {}", pluralize(of_kind.len(), what), join_truncated(operations, ", ")))
    });
    each.collect::<Vec<_>>().join("; ")
}

/// Selects the kinds of notable operations to find in a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct FindFilter {
    pub kinds: Vec<FindKind>,
    /// The number of slowest operations to find.
    pub slowest: usize,
    /// The largest number of finds to show, the earliest first.
    pub most: usize,
}

fn about(recording: &Recording, message: &Message) -> LineTags {
    let op = message.operation.map(|at| recording.operations[at as usize].id);
    let made_by = || -> Option<OpId> { message.carries.iter().find_map(op_of) };
    let mut about =
        LineTags::new(kind_of(message.leg), "sent").detail(message.from == message.to).op(op.or_else(made_by));
    about.keys.extend(message.keys());
    about.nodes.extend([message.from, message.to].into_iter().filter_map(|end| end.as_node()));
    about
}
