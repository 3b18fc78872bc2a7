//! Tells which stories are alike, so that only the first of them needs to go on.
//!
//! A state has a row of numbers for each node. Rows are sorted, so that states are equal which only swap nodes of one
//! class.

use xxhash_rust::xxh3::xxh3_128;

use super::probe::Observed;
use super::scope::Scope;
use super::story::{Choice, Story};
use crate::kernel::ids::NodeId;
use crate::kernel::sort;
use crate::network::Leg;
use crate::scenario::spec::Versioning;

/// What tells a node from the others of its class.
pub(super) type Row = Vec<u64>;

fn push_list(row: &mut Row, items: impl IntoIterator<Item = u64>) {
    row.extend(items);
    row.push(u64::MAX);
}

impl Scope {
    /// The rows of the nodes after a story.
    pub(super) fn rows(&self, story: &Story, seen: &Observed) -> Vec<Row> {
        let outages = story.outages();
        // Who has coordinated a write, and who has lost data since, shows in clocks that are not exact.
        let minds_the_past = match &self.spec.cluster.versioning {
            Versioning::Dotted(dotted) => !dotted.new_id_after_wipe,
            Versioning::LastWriteWins(_) => story.choices().any(|choice| matches!(choice, Choice::Skew(_))),
            Versioning::VectorClock(_) | Versioning::NewestSibling => true,
        };
        let cast = &self.casts[story.cast];
        let minds_the_past = minds_the_past || cast.writer.keeps_its_node() || cast.reader().keeps_its_node();
        let rows = self.parts.iter().zip(&seen.nodes).map(|(part, state)| {
            let outage = outages.iter().find(|(node, _)| *node == part.node).map_or(0, |(_, how)| 1 + *how as u64);
            let is_suspected = seen.nodes.iter().any(|other| other.suspects.contains(&part.node));
            let mut row = vec![part.class, outage, state.suspects.len() as u64];
            row.extend([is_suspected, state.is_unflushed, state.is_coordinating].map(u64::from));
            row.extend(story.has_join().then_some(state.view));
            push_list(&mut row, state.versions.iter().copied());
            push_list(&mut row, state.awaited.iter().copied());
            push_list(&mut row, state.hints.iter().map(|(_, write)| *write));
            let hints = seen.nodes.iter().flat_map(|other| &other.hints);
            push_list(&mut row, hints.filter(|(owner, _)| *owner == part.node).map(|(_, write)| *write));
            for phase in story.phases.iter().filter(|_| minds_the_past) {
                let loses_data =
                    |it: &Choice| matches!(it, Choice::Crash(node, _) | Choice::Wipe(node) if *node == part.node);
                let has_part =
                    phase.operation.map_or(phase.choices.iter().any(loses_data), |(_, via)| via == part.node);
                row.push(u64::from(has_part));
            }
            row
        });
        rows.collect()
    }

    /// The rows of the nodes within the last phase: their state before it, their choices, and their part in its operation.
    /// With `is_rough`, all faults are alike, and only what they change counts.
    pub(super) fn rows_within(&self, story: &Story, seen: &Observed, before: &[Row], is_rough: bool) -> Vec<Row> {
        let phase = story.last();
        let rows = self.parts.iter().zip(before).map(|(part, before)| {
            let own = phase.choices.iter().filter(|choice| choice.node() == Some(part.node));
            let mut codes = Vec::from_iter(own.map(|it| if is_rough { u64::from(it.is_fault()) } else { it.code() }));
            sort::ascending(&mut codes);
            let mut row = before.clone();
            push_list(&mut row, codes);
            if let Some((_, via)) = phase.operation {
                row.extend([via == part.node, seen.coordinator == Some(part.node)].map(u64::from));
                row.extend(
                    [Leg::ReadRequest, Leg::WriteRequest]
                        .map(|leg| u64::from(seen.messages.contains(&(leg, part.node)))),
                );
                row.extend(
                    [Leg::ReadResponse, Leg::WriteAck].map(|leg| u64::from(seen.counted.contains(&(leg, part.node)))),
                );
            }
            row
        });
        rows.collect()
    }

    /// A hash of the rows, of the operations so far, and of the choices that hit no single node.
    pub(super) fn key(&self, story: &Story, seen: &Observed, rows: &[Row], relations: bool) -> u128 {
        let mut all = vec![story.cast as u64, story.phases.len() as u64];
        for phase in &story.phases {
            let lasts = |choice: &&Choice| matches!(choice, Choice::Skew(_) | Choice::Join(_));
            push_list(
                &mut all,
                phase.choices.iter().filter(lasts).map(|it| it.code()).chain(phase.operation.map(|it| it.0.code())),
            );
        }
        push_list(&mut all, seen.history.iter().copied());
        let mut order = Vec::from_iter(0..rows.len());
        sort::by(&mut order, |one, other| rows[*one].cmp(&rows[*other]));
        for at in &order {
            push_list(&mut all, rows[*at].iter().copied());
            let state = &seen.nodes[*at];
            if relations && !(state.suspects.is_empty() && state.hints.is_empty()) {
                let nodes = || order.iter().map(|at| self.parts[*at].node);
                let has_hint = |node: NodeId| state.hints.iter().any(|(owner, _)| *owner == node);
                push_list(
                    &mut all,
                    nodes().map(|node| 2 * u64::from(state.suspects.contains(&node)) + u64::from(has_hint(node))),
                );
            }
        }
        xxh3_128(&Vec::from_iter(all.into_iter().flat_map(u64::to_le_bytes)))
    }
}
