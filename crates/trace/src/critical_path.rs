//! Trace lines that break an operation's latency down along its critical path.

use dynamo_sim_core::cluster::ComponentExt;
use std::cmp::Reverse;

use dynamo_sim_core::cluster::{Component, CriticalPaths, FinishedOperation, Segment, time_by_component};
use dynamo_sim_core::kernel::{SimTime, Span};
use dynamo_sim_core::protocol::Outcome;
use serde_json::{Value as Json, json};

use super::filter::LineTags;
use super::{Kind, LineContent, Trace};

impl Trace<'_> {
    /// Enables critical path lines after each successful operation.
    pub fn enable_critical_paths(&mut self) {
        self.critical_paths = Some(CriticalPaths::new(self.names.config));
    }

    pub(super) fn emit_critical_path(&mut self, now: SimTime, finished: &FinishedOperation<'_>) {
        let Some(paths) = &self.critical_paths else { return };
        let tags = |event| LineTags::new(Kind::Operations, event).key(finished.key).op(Some(finished.op));
        if finished.part || finished.outcome != Outcome::Ok || !self.is_shown(now, &tags("latency")) {
            return;
        }

        let mut lines = Vec::new();
        for segment in paths.latest() {
            // Message lines already show the network delays.
            let is_network = matches!(
                segment.component,
                Component::ClientNetwork
                    | Component::LocalNetwork
                    | Component::CrossRegionNetwork
                    | Component::SecondRound
            );
            if !is_network {
                lines.push((tags("critical_wait"), self.segment_content(segment)));
            }
        }
        lines.push((tags("latency"), latency_breakdown(paths.latest())));

        let client = self.names.session(finished.session);
        for (tags, text) in lines {
            self.emit_line(now, &tags, client.clone(), self.op_name(&tags), text);
        }
    }

    fn segment_content(&self, segment: &Segment) -> LineContent {
        let component = segment.component.name();
        let node = segment.node.map(|node| self.names.node(node));
        let location =
            node.as_ref().map_or(String::new(), |node| format!(" {} {node}", segment.component.preposition()));
        let from_ms = segment.from.as_ms();
        let duration_ms = segment.duration().as_ms();

        let text = format!(
            "critical path: {component}{location}, {} ms starting at {} ms",
            format_millis(segment.duration().0),
            format_millis(segment.from.0)
        );
        let fields = vec![
            ("component", json!(component)),
            ("node", json!(node)),
            ("from_ms", json!(from_ms)),
            ("duration_ms", json!(duration_ms)),
        ];
        (text, fields)
    }
}

/// Formats nanoseconds as milliseconds, truncated to microseconds like the other times in a trace.
fn format_millis(ns: u64) -> String {
    format!("{}.{:03}", ns / 1_000_000, ns / 1_000 % 1_000)
}

/// Formats the latency as a sum of its components, largest first.
fn latency_breakdown(path: &[Segment]) -> LineContent {
    let mut times = Vec::from_iter(time_by_component(path));
    times.sort_by_key(|(_, time)| Reverse(*time));
    let latency = Span(times.iter().map(|(_, time)| time.0).sum());

    let mut text = format!("latency {} ms", format_millis(latency.0));
    for (index, (component, time)) in times.iter().enumerate() {
        let sign = if index == 0 { '=' } else { '+' };
        text += &format!(" {sign} {} {}", component.name(), format_millis(time.0));
    }
    let components = Json::from_iter(times.iter().map(|(component, time)| (component.name(), time.as_ms())));
    (text, vec![("latency_ms", json!(latency.as_ms())), ("components_ms", components)])
}
