//! What each step of a short script saw, in words, so that a summary can show the whole script.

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

/// A longer script is better read in a trace.
const OPERATIONS_MAX: usize = 15;
const STEPS_MAX: usize = 25;
/// Of a longer vector clock, only the number of entries is given.
const ENTRIES_MAX: usize = 4;

/// A step that has begun.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TranscriptEntry {
    /// Its number in the script.
    pub step: u32,
    /// When it began.
    pub started_at: SimTime,
    /// The versions that it read or wrote, or the state that it inspected.
    pub observed: String,
}

/// Whether runs of this configuration keep a transcript.
pub fn is_enabled(config: &RunConfig) -> bool {
    let actions = || config.steps.iter().map(|step| &step.action);
    config.steps.len() <= STEPS_MAX
        && config.steps.iter().all(|step| step.repeat.is_none())
        && actions().filter(|action| matches!(action, Action::Operation(_))).count() <= OPERATIONS_MAX
        && actions().any(|action| matches!(action, Action::Operation(_) | Action::Inspect(_)))
}

/// Stays empty unless the script is short.
pub(super) struct Transcript {
    is_kept: bool,
    pub entries: Vec<TranscriptEntry>,
}

impl Transcript {
    pub fn new(config: &RunConfig) -> Transcript {
        Transcript { is_kept: is_enabled(config), entries: Vec::new() }
    }

    pub fn on_step_start(&mut self, env: &mut Environment<'_>, step: u32) {
        if self.is_kept {
            self.entries.push(TranscriptEntry { step, started_at: env.now, observed: inspected(env, step) });
        }
    }

    pub fn on_response(&mut self, config: &RunConfig, result: &StepResult, answer: &[Version]) {
        let entry = self.entries.iter_mut().find(|entry| entry.step == result.step);
        if let (Some(entry), Some(Outcome::Ok), Action::Operation(operation)) =
            (entry, result.outcome, &config.steps[result.step as usize].action)
        {
            let described = |version: &Version| match operation.kind {
                // The step itself says what it writes.
                ScriptedKind::Put { .. } | ScriptedKind::Delete { .. } => identity(config, version),
                _ => format!("{} {}", format_value(config, version.value()), identity(config, version)),
            };
            const VERSIONS_MAX: usize = 4;
            let more =
                if answer.len() > VERSIONS_MAX { Some(format!("{} more", answer.len() - VERSIONS_MAX)) } else { None };
            entry.observed = Vec::from_iter(answer.iter().take(VERSIONS_MAX).map(described).chain(more)).join(" | ");
        }
    }
}

/// What orders a version among the others of its key.
fn identity(config: &RunConfig, version: &Version) -> String {
    let versioning = &config.node.versioning;
    let dot = version.dot();
    match versioning.scheme {
        Scheme::LastWriteWins if versioning.stamp == StampClock::Lamport => format!("(timestamp {})", version.stamp()),
        Scheme::LastWriteWins => format!("(timestamp {})", Span(version.stamp())),
        Scheme::Dotted => format!(
            "(dot {}:{})",
            crate::cluster::script::step_expectations::actor_name(config, dot.actor.node()),
            dot.counter
        ),
        scheme => match merged_clock(from_ref(version), scheme) {
            clock if clock.len() > ENTRIES_MAX => format!("{{{} entries}}", clock.len()),
            clock => format_clock(config, &clock),
        },
    }
}

fn inspected(env: &mut Environment<'_>, step: u32) -> String {
    let step = &env.config.steps[step as usize];
    let Action::Inspect(what) = step.action else { return String::new() };
    let mut parts = describe_state(env, what);
    if let (Inspect::Key(key), Some(list)) = (what, step.expect.as_ref().and_then(|expect| expect.list.as_ref())) {
        parts
            .push(format!("preference list {}", format_node_names(env.config, &preference_list(env, key, list.len()))));
    }
    parts.join("; ")
}
