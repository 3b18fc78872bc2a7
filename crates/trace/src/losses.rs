//! Trace lines that show how acknowledged writes were lost.
//!
//! Which writes are lost is known only after the run, so these lines come from a recording and are merged into the
//! trace by time.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::kernel::{KeyId, NodeId, SimTime};
use dynamo_sim_core::measure::LossCause;
use dynamo_sim_core::version::Version;
use dynamo_sim_data::narration::TraceFormatter;
use serde_json::json;

use super::Trace;
use super::filter::{Kind, LineTags};
use super::recording::{Highlight, HighlightKind, Recording};

/// The loss of an acknowledged write, or of one of its copies.
#[derive(Clone, Debug)]
pub struct Loss {
    at: SimTime,
    /// The node that loses its copy, or `None` for the loss of the write itself.
    node: Option<NodeId>,
    key: KeyId,
    version: Version,
    operation: String,
    cause: LossCause,
}

/// Returns the loss events of the lost writes among `highlights`, in chronological order.
pub(super) fn collect_losses(highlights: &[Highlight], recording: &Recording, names: TraceFormatter<'_>) -> Vec<Loss> {
    let mut by_version = BTreeMap::new();
    for highlight in highlights.iter().filter(|highlight| highlight.kind == HighlightKind::LostWrite) {
        let write = &recording.operations[highlight.operation as usize];
        for &index in &write.created_versions {
            let version = recording.versions[index as usize].version.clone();
            let operation = names.op(write.id, write.step);
            let Highlight { at, key, .. } = *highlight;
            let cause = *recording.loss_causes.get(&write.id).expect("a lost write has a cause");
            by_version.insert(index, Loss { at, node: None, key, version, operation, cause });
        }
    }

    let keys = BTreeSet::from_iter(by_version.values().map(|loss| loss.key));
    let mut losses = Vec::new();
    let mut previous = BTreeMap::new();
    for stored in recording.storage_changes.iter().filter(|stored| keys.contains(&stored.key)) {
        let after: Vec<_> = stored.versions.iter().filter_map(|version| recording.version_index(version)).collect();
        let before = previous.insert((stored.node, stored.key), after.clone()).unwrap_or_default();
        // A write that replaces the copy has its own line.
        if stored.applied_by.is_some() {
            continue;
        }
        for index in before.iter().filter(|index| !after.contains(index)) {
            if let Some(loss) = by_version.get(index) {
                losses.push(Loss { at: stored.at, node: Some(stored.node), ..loss.clone() });
            }
        }
    }

    // Two coordinators may have created two versions of one write. Report the write only once.
    let mut operations = BTreeSet::new();
    for (index, loss) in by_version {
        if operations.insert(recording.versions[index as usize].operation) {
            losses.push(loss);
        }
    }
    losses.sort_by_key(|loss| (loss.at, loss.node.is_none()));
    losses
}

impl Trace<'_> {
    /// Emits the losses strictly before `now`, so that each loss follows the same-instant events that caused it.
    pub(super) fn emit_losses_before(&mut self, now: SimTime) {
        while self.losses.front().is_some_and(|loss| loss.at < now)
            && let Some(loss) = self.losses.pop_front()
        {
            if self.filter.selects_key(loss.key) {
                self.emit_loss(loss);
            }
        }
    }

    fn emit_loss(&mut self, loss: Loss) {
        let key = self.names.key(loss.key);
        let write = format!("{key} = {}", self.names.version(&loss.version));
        let mut fields = vec![("key", json!(key)), ("version", json!(self.names.export_version(&loss.version)))];
        let (tags, actor, text) = match loss.node {
            Some(node) => {
                let name = self.names.node(node);
                fields.push(("node", json!(name)));
                (LineTags::new(Kind::Storage, "copy_lost").node(node), name, format!("loses {write}"))
            }
            None => {
                let cause = loss.cause.word();
                fields.push(("cause", json!(cause)));
                (
                    LineTags::new(Kind::Operations, "write_lost"),
                    "run".into(),
                    format!("{write} is LOST (cause: {cause})"),
                )
            }
        };
        // Mark the line as global so that it passes the filter. Its operation was selected, but may already have been
        // evicted from the table of recent operations.
        self.emit_line(loss.at, &tags.global(), actor, Some(loss.operation), (text, fields));
    }
}
