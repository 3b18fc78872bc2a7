//! Trace lines about the script: its steps, its faults, and the nodes that these faults stop.

use dynamo_sim_core::cluster::{Action, Inspector};
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::measure::humanize::pluralize;
use serde_json::json;

use super::filter::{Kind, LineTags};
use super::{EventSite, Trace};

impl Trace<'_> {
    pub(super) fn on_step(&mut self, now: SimTime, step: u32) {
        let action = &self.names.config.steps[step as usize].action;
        match action {
            Action::Operation(operation) => {
                self.next_step.insert(operation.session, step);
                return;
            }
            // The start of a fault is reported by its own observation.
            Action::Fault(_) => return,
            Action::Inspect(_) | Action::Restart(_) | Action::Cleanup(_) | Action::Run { .. } => {}
            Action::Admin { .. } | Action::Repair { .. } | Action::Replicate { .. } => {}
        }
        let tags = LineTags::new(Kind::Faults, "step").global().detail(matches!(action, Action::Inspect(_)));
        let text = self.names.action(action);
        self.emit_step_line(now, &tags, step, "script", text);
    }

    fn emit_step_line(&mut self, now: SimTime, tags: &LineTags, step: u32, actor: &str, text: String) {
        let name = self.names.step(step);
        // A generated step name would mean nothing to a reader, so only names from the scenario are shown.
        let explicit_name = self.names.config.steps[step as usize].name.clone();
        self.emit_line(now, tags, actor.into(), explicit_name, (text, vec![("step", json!(name))]));
    }

    pub(super) fn on_fault(&mut self, now: SimTime, step: u32, is_start: bool) {
        let config = self.names.config;
        if config.network.connections.is_some()
            && config.steps[step as usize].action.is_fault_that(|facts| facts.blocks_messages())
        {
            self.active_cuts = if is_start { self.active_cuts + 1 } else { self.active_cuts - 1 };
        }
        let text = self.names.action(&self.names.config.steps[step as usize].action);
        let (event, text) = if is_start {
            ("fault_begins", format!("begins: {text}"))
        } else {
            ("fault_ends", format!("ends: {text}"))
        };
        self.emit_step_line(now, &LineTags::new(Kind::Faults, event).global(), step, "fault", text);
    }

    pub(super) fn on_down(&mut self, site: EventSite, crashed: bool) {
        let is_paused = !crashed;
        let was_paused = std::mem::replace(&mut self.paused[site.1.index()], is_paused);
        // Overlapping pauses stop a node only once.
        if was_paused && is_paused {
            return;
        }
        self.emit_node_line(site, LineTags::new(Kind::Faults, "down").global(), |_| {
            let (text, state) = if is_paused { ("is paused", "paused") } else { ("CRASHES", "crashed") };
            (text.into(), vec![("how", json!(state))])
        });
    }

    pub(super) fn on_up(&mut self, site: EventSite) {
        let was_paused = std::mem::take(&mut self.paused[site.1.index()]);
        self.emit_node_line(site, LineTags::new(Kind::Faults, "up").global(), |_| {
            (if was_paused { "resumes".into() } else { "is up again".into() }, Vec::new())
        });
    }

    pub(super) fn on_data_lost(&mut self, site: EventSite, nodes: Inspector<'_>) {
        let Some(state) = nodes.get(site.1) else { return };
        self.views[site.1.index()] = state.view().clone();
        self.emit_node_line(site, LineTags::new(Kind::Faults, "data_lost").global(), |_| {
            let keys = state.table().len();
            let hints = state.hints().len();
            let text = format!("has {} and {} left after the fault", pluralize(keys, "key"), pluralize(hints, "hint"));
            (text, vec![("keys_left", json!(keys)), ("hints_left", json!(hints))])
        });
    }
}
