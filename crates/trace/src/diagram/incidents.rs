//! Collects the cluster events in a diagram's time range: faults, membership changes, and copies that disappear.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::cluster::{Action, Fault, MembershipChangeResult, RunConfig};
use dynamo_sim_core::kernel::{KeyId, NodeId, SimTime};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::protocol::DiskFate;
use dynamo_sim_core::version::Version;
use dynamo_sim_data::narration::{TraceFormatter, format_duration, join_truncated};

use super::labels;
use super::scope::Scope;
use crate::recording::{HintOutcome, Recording, SpanKind, StateSpan};

/// A fault may repeat thousands of times. Beyond this number only the first and the last incidents are drawn.
const MAX_INCIDENTS: usize = 60;

/// A cluster event, drawn as a note at a node or as a rule across all columns.
#[derive(Clone, Debug)]
pub(super) struct Incident {
    pub at: SimTime,
    /// `None` if the incident concerns the whole cluster.
    pub node: Option<NodeId>,
    pub text: String,
    pub kind: IncidentKind,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum IncidentKind {
    /// A node crashes or pauses.
    Down,
    Up,
    /// A node deletes a copy as part of the protocol.
    Deletion,
    Other,
}

struct IncidentCollector<'a> {
    names: TraceFormatter<'a>,
    scope: &'a Scope,
    /// Descriptions of the copies that disappear, by time and node. If a fault destroyed them, `with_losses` moves them
    /// into that fault's note. The rest get notes of their own.
    removed: BTreeMap<(SimTime, NodeId), Vec<String>>,
    /// The crashes by time and node. A crash ends the span of an earlier pause or crash, and that end must not be drawn
    /// as a restart.
    crashes: BTreeSet<(SimTime, NodeId)>,
    incidents: Vec<Incident>,
}

/// Returns the incidents within a scope, in chronological order.
pub(super) fn collect_incidents(
    recording: &Recording,
    config: &RunConfig,
    moves: &[MembershipChangeResult],
    scope: &Scope,
) -> Vec<Incident> {
    let names = TraceFormatter { config };
    let crashes = recording.spans.iter().filter_map(|span| match span.kind {
        SpanKind::Crashed(node, _) if span.from < span.to || !span.has_ended => Some((span.from, node)),
        _ => None,
    });
    let removed = removed_copies(recording, names, scope);
    let mut collector = IncidentCollector { names, scope, removed, crashes: crashes.collect(), incidents: Vec::new() };
    for span in recording.spans.iter().filter(|span| span.from <= scope.to && span.to >= scope.from) {
        collector.add_span(span);
    }
    for change in moves.iter().filter(|change| change.from <= scope.to && change.to.is_none_or(|to| to >= scope.from)) {
        if let Action::Admin { command, .. } = config.steps[change.step as usize].action {
            collector.add_rules(change.from, change.to, &names.command(command));
        }
    }
    for ((time, node), copies) in std::mem::take(&mut collector.removed) {
        collector.add(
            time,
            Some(node),
            format!("drops {}", join_truncated(copies.into_iter(), ", ")),
            IncidentKind::Deletion,
        );
    }
    let mut incidents = collector.incidents;
    incidents.sort_by_key(|incident| incident.at);
    if incidents.len() > MAX_INCIDENTS {
        let middle = MAX_INCIDENTS / 2..incidents.len() - MAX_INCIDENTS / 2;
        let text = format!("not shown: {}", pluralize(middle.len(), "fault event"));
        let gap = Incident { at: incidents[middle.start].at, node: None, text, kind: IncidentKind::Other };
        incidents.splice(middle, [gap]);
    }
    incidents
}

/// Finds the versions and hints that disappear from a node without being replaced by a newer version.
fn removed_copies(
    recording: &Recording,
    names: TraceFormatter<'_>,
    scope: &Scope,
) -> BTreeMap<(SimTime, NodeId), Vec<String>> {
    let mut removed: BTreeMap<(SimTime, NodeId), Vec<String>> = BTreeMap::new();
    let mut add = |time, node, prefix: &str, key, version: &Version| {
        if scope.covers(time) && scope.nodes.contains(&node) {
            let copy = format!("{prefix}{} = {}", names.key(key), labels::version_label(names, version));
            removed.entry((time, node)).or_default().push(copy);
        }
    };
    let mut previous: BTreeMap<(NodeId, KeyId), &[Version]> = BTreeMap::new();
    for stored in recording.storage_changes.iter().filter(|stored| scope.keys.contains(&stored.key)) {
        let before = previous.insert((stored.node, stored.key), &stored.versions).unwrap_or_default();
        for version in before.iter().filter(|version| stored.applied_by.is_none() && !stored.versions.contains(version))
        {
            add(stored.at, stored.node, "", stored.key, version);
        }
    }
    for hint in recording.hints.iter().filter(|hint| scope.keys.contains(&hint.key)) {
        if let Some((time, HintOutcome::Lost | HintOutcome::Expired | HintOutcome::Full)) = hint.removal {
            add(time, hint.holder, "hint ", hint.key, &hint.version);
        }
    }
    removed
}

impl IncidentCollector<'_> {
    fn add(&mut self, at: SimTime, node: Option<NodeId>, text: String, kind: IncidentKind) {
        self.incidents.push(Incident { at: at.max(self.scope.from), node, text, kind });
    }

    fn add_span(&mut self, span: &StateSpan) {
        match span.kind {
            SpanKind::Fault(step) => self.add_fault(span, step),
            SpanKind::Crashed(node, disk) => {
                let crashes = if disk == Some(DiskFate::Lost) { "crashes and loses its disk" } else { "crashes" };
                self.add_outage(span, node, [crashes, "is down", "restarts"]);
            }
            SpanKind::Paused(node) => self.add_outage(span, node, ["pauses", "is paused", "resumes"]),
            SpanKind::Suspects(..) => {}
        }
    }

    fn add_fault(&mut self, span: &StateSpan, step: u32) {
        let action = &self.names.config.steps[step as usize].action;
        let Action::Fault(fault) = action else { return };
        let shown: Vec<NodeId> = fault.nodes().iter().copied().filter(|node| self.scope.nodes.contains(node)).collect();
        let is_elsewhere = shown.is_empty() && !fault.nodes().is_empty();
        match fault {
            _ if is_elsewhere && !self.scope.is_unfiltered => {}
            Fault::Wipe { .. } if !self.scope.covers(span.from) => {}
            Fault::Wipe { .. } if is_elsewhere => {
                self.add(span.from, None, self.names.action(action), IncidentKind::Other)
            }
            Fault::Wipe { .. } => {
                for node in shown {
                    let text = self.with_losses("is wiped", span.from, node);
                    self.add(span.from, Some(node), text, IncidentKind::Other);
                }
            }
            // Crashes and pauses of shown nodes are drawn from each node's own span, by `add_outage`.
            _ if fault.stops_nodes() && !is_elsewhere => {}
            _ => self.add_rules(span.from, span.has_ended.then_some(span.to), &self.names.action(action)),
        }
    }

    fn add_outage(&mut self, span: &StateSpan, node: NodeId, [stop_label, down_label, restart_label]: [&str; 3]) {
        if !self.scope.nodes.contains(&node) {
            return;
        }
        let text = if self.scope.covers(span.from) {
            self.with_losses(stop_label, span.from, node)
        } else {
            format!("{down_label} {}", since_label(span.from))
        };
        self.add(span.from, Some(node), text, IncidentKind::Down);
        if span.has_ended && self.scope.covers(span.to) && !self.crashes.contains(&(span.to, node)) {
            self.add(span.to, Some(node), restart_label.into(), IncidentKind::Up);
        }
    }

    /// Adds horizontal rules across all columns for the start and the end of an incident.
    fn add_rules(&mut self, from: SimTime, to: Option<SimTime>, text: &str) {
        let prefix = if self.scope.covers(from) { "begins".into() } else { since_label(from) };
        self.add(from, None, format!("{prefix}: {text}"), IncidentKind::Other);
        if let Some(to) = to.filter(|to| self.scope.covers(*to)) {
            self.add(to, None, format!("ends: {text}"), IncidentKind::Other);
        }
    }

    /// Appends the copies that `node` loses at `time` to `text`, so that they are not also reported separately.
    fn with_losses(&mut self, text: &str, time: SimTime, node: NodeId) -> String {
        match self.removed.remove(&(time, node)) {
            Some(copies) => format!("{text}, loses {}", join_truncated(copies.into_iter(), ", ")),
            None => text.into(),
        }
    }
}

fn since_label(time: SimTime) -> String {
    format!("since {}", format_duration(time.since(SimTime::ZERO)))
}
