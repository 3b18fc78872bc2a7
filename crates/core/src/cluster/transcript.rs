//! A textual record of what each step of a short script observed, so that a summary can show the whole script.

use std::slice::from_ref;

use super::config::{Action, Inspect, RunConfig, ScriptedKind};
use super::environment::Environment;
use super::outcome::StepResult;
use crate::cluster::script::step_expectations::{
    describe_state, format_clock, format_node_names, format_value, merged_clock, preference_list,
};
use crate::kernel::time::{SimTime, Span};
use crate::protocol::config::StampClock;
use crate::protocol::operation::Outcome;
use crate::version::{Scheme, Version};

/// Scripts that exceed either of these limits get no transcript; a trace suits them better.
const MAX_OPERATIONS: usize = 15;
const MAX_STEPS: usize = 25;
/// Vector clocks longer than this are abbreviated to their number of entries.
const MAX_CLOCK_ENTRIES: usize = 4;

/// The transcript entry of a step that has started.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TranscriptEntry {
    /// The index of the step in the script.
    pub step: u32,
    /// When the step started.
    pub started_at: SimTime,
    /// The versions that the step read or wrote, or the state that it inspected.
    pub observed: String,
}

/// Returns whether runs of this configuration record a transcript.
pub fn is_enabled(config: &RunConfig) -> bool {
    let actions = || config.steps.iter().map(|step| &step.action);
    config.steps.len() <= MAX_STEPS
        && config.steps.iter().all(|step| step.repeat.is_none())
        && actions().filter(|action| matches!(action, Action::Operation(_))).count() <= MAX_OPERATIONS
        && actions().any(|action| matches!(action, Action::Operation(_) | Action::Inspect(_)))
}

/// The transcript of a run in progress. It stays empty unless the script is short.
pub(super) struct Transcript {
    enabled: bool,
    pub entries: Vec<TranscriptEntry>,
}

impl Transcript {
    pub(super) fn new(config: &RunConfig) -> Transcript {
        Transcript { enabled: is_enabled(config), entries: Vec::new() }
    }

    pub(super) fn on_step_start(&mut self, env: &mut Environment<'_>, step: u32) {
        if self.enabled {
            self.entries.push(TranscriptEntry { step, started_at: env.now, observed: describe_inspection(env, step) });
        }
    }

    pub(super) fn on_response(&mut self, config: &RunConfig, result: &StepResult, versions: &[Version]) {
        let entry = self.entries.iter_mut().find(|entry| entry.step == result.step);
        if let (Some(entry), Some(Outcome::Ok), Action::Operation(operation)) =
            (entry, result.outcome, &config.steps[result.step as usize].action)
        {
            let describe = |version: &Version| match operation.kind {
                // The written value is already shown as part of the step.
                ScriptedKind::Put { .. } | ScriptedKind::Delete { .. } => format_version_order(config, version),
                _ => format!("{} {}", format_value(config, version.value()), format_version_order(config, version)),
            };
            const MAX_VERSIONS: usize = 4;
            let overflow = if versions.len() > MAX_VERSIONS {
                Some(format!("{} more", versions.len() - MAX_VERSIONS))
            } else {
                None
            };
            entry.observed =
                versions.iter().take(MAX_VERSIONS).map(describe).chain(overflow).collect::<Vec<_>>().join(" | ");
        }
    }
}

/// Formats the timestamp, dot or vector clock that orders a version among the other versions of its key.
fn format_version_order(config: &RunConfig, version: &Version) -> String {
    let versioning = &config.node.versioning;
    let dot = version.dot();
    match versioning.scheme {
        Scheme::LastWriteWins if versioning.stamp == StampClock::Lamport => format!("(timestamp {})", version.stamp()),
        Scheme::LastWriteWins => {
            let stamp = config.timestamp_of(version);
            format!("(timestamp {}{})", if stamp < 0 { "-" } else { "" }, Span(stamp.unsigned_abs()))
        }
        Scheme::Dotted => format!(
            "(dot {}:{})",
            crate::cluster::script::step_expectations::actor_name(config, dot.actor.node()),
            dot.counter
        ),
        scheme => match merged_clock(from_ref(version), scheme) {
            clock if clock.len() > MAX_CLOCK_ENTRIES => format!("{{{} entries}}", clock.len()),
            clock => format_clock(config, &clock),
        },
    }
}

fn describe_inspection(env: &mut Environment<'_>, step: u32) -> String {
    let step = &env.config.steps[step as usize];
    let Action::Inspect(target) = step.action else { return String::new() };
    let mut parts = describe_state(env, target);
    if let (Inspect::Key(key), Some(list)) = (target, step.expect.as_ref().and_then(|expect| expect.list.as_ref())) {
        parts
            .push(format!("preference list {}", format_node_names(env.config, &preference_list(env, key, list.len()))));
    }
    parts.join("; ")
}
