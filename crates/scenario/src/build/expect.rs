//! Builds the expected outcome of a scripted step.

use dynamo_sim_core::cluster::{ExpectedVersion, Literal, StepExpect};
use dynamo_sim_core::kernel::{NodeId, Span};
use dynamo_sim_core::protocol::Outcome;

use super::Builder;
use crate::spec as from;

impl Builder<'_> {
    /// Builds a step's expectation. For an operation, the expected outcome defaults to `ok`.
    pub(super) fn build_expectation(&mut self, path: &str, step: &from::Step, expect: &from::StepExpect) -> StepExpect {
        StepExpect {
            outcome: expect.outcome.or((!matches!(step.action, from::Action::Inspect(_))).then_some(Outcome::Ok)),
            values: expect.values.as_ref().map(|values| self.intern_literals(values)),
            versions: expect
                .versions
                .as_ref()
                .map(|versions| versions.iter().map(|version| self.build_expected_version(path, version)).collect()),
            context: expect.context.as_ref().map(|clock| self.build_clock(&format!("{path}.context"), clock)),
            latency: expect
                .latency
                .map(|bound| (bound.at_least.unwrap_or(Span::ZERO), bound.at_most.unwrap_or(Span::MAX))),
            coordinator: expect.coordinator.as_ref().map(|node| self.node_id(node)),
            stale: expect.stale,
            copies: expect.copies.as_ref().map(|copies| {
                copies.iter().map(|(value, count)| (Literal::Text(self.texts.intern(value)), *count)).collect()
            }),
            holders: expect.holders.as_ref().map(|holders| {
                holders.iter().map(|(node, values)| (self.node_id(node), self.intern_literals(values))).collect()
            }),
            hints: expect
                .hints
                .as_ref()
                .map(|hints| hints.iter().map(|(node, owners)| (self.node_id(node), self.node_ids(owners))).collect()),
            list: expect.list.as_ref().map(|nodes| self.node_ids(nodes)),
            members: expect.members.as_ref().map(|nodes| self.node_ids(nodes)),
            suspects: expect.suspects.as_ref().map(|nodes| self.node_ids(nodes)),
        }
    }

    fn intern_literals(&mut self, values: &[from::ItemValue]) -> Vec<Literal> {
        values.iter().map(|value| self.texts.intern_literal(value)).collect()
    }

    fn build_clock(&mut self, path: &str, clock: &from::Map<u64>) -> Vec<(NodeId, u32)> {
        clock.iter().map(|(node, count)| (self.node_id(node), self.checked_u32(path, *count))).collect()
    }

    fn build_expected_version(&mut self, path: &str, version: &from::VersionSpec) -> ExpectedVersion {
        let path = format!("{path}.versions");
        ExpectedVersion {
            value: self.texts.intern_literal(&version.value),
            clock: version.clock.as_ref().map(|clock| self.build_clock(&path, clock)),
            dot: version.dot.as_ref().map(|dot| {
                let (node, count) = dot.split_once(':').unwrap_or((dot, ""));
                let count = count.parse::<u32>().unwrap_or_else(|_| {
                    self.record_error(
                        &path,
                        format!("invalid `dot` field: expected a node and a counter such as \"A:2\", got {dot:?}"),
                    );
                    0
                });
                (self.node_id(node), count)
            }),
        }
    }
}
