//! Builds the transcript of a short script, which lists each step with its result.

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_core::cluster::{
    Action, Inspect, Literal, RunConfig, RunOutcome, ScriptedKind, ScriptedOp, StepResult, TranscriptEntry, transcript,
};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::measure::humanize::{span, timestamp};
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_data::encoding::null_as_infinity;
use dynamo_sim_data::narration::{TraceFormatter, format_outcome, quote_if_needed};
use dynamo_sim_data::text::escape_control_chars;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::round_to_six_decimals;

/// A sweep stores its scripts if it has at most this many settings, each with one run of at most `MAX_EVENTS` events.
const MAX_SETTINGS: usize = 4;
const MAX_EVENTS: f64 = 100_000.0;

/// A step of a short script.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ScriptLine {
    pub step: String,
    #[serde(deserialize_with = "null_as_infinity")]
    pub at_ms: f64,
    /// A description of the action.
    pub action: String,
    /// The value that the step returned or found.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub result: String,
    /// Whether the step's own expectations passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held: Option<bool>,
}

pub(super) fn run_transcript(config: &RunConfig, end: &RunOutcome) -> Vec<ScriptLine> {
    end.transcript.iter().map(|entry| script_line(config, end, entry)).collect()
}

fn script_line(config: &RunConfig, end: &RunOutcome, entry: &TranscriptEntry) -> ScriptLine {
    let TranscriptEntry { step, started_at, observed, .. } = entry;
    let names = TraceFormatter { config };
    let step_result = end.steps.iter().find(|result| result.step == *step);
    let inspection = if observed.is_empty() { "no copy".into() } else { observed.clone() };
    let (action, result) = match &config.steps[*step as usize].action {
        Action::Operation(operation) => {
            (format_request(names, operation, step_result), format_response(operation, step_result, observed))
        }
        Action::Inspect(Inspect::Key(key)) => (format!("inspect {}", names.key(*key)), inspection),
        Action::Inspect(Inspect::Node(node)) => (format!("inspect {}", names.node(*node)), inspection),
        other => {
            let to = end.faults.iter().find(|fault| fault.step == *step).and_then(|fault| fault.to);
            let until = to.filter(|to| to > started_at).map(|to| format!(", until {}", timestamp(to)));
            (names.action(other) + &until.unwrap_or_default(), String::new())
        }
    };
    ScriptLine {
        step: names.step(*step),
        at_ms: round_to_six_decimals(started_at.as_ms()),
        action,
        result: escape_control_chars(&result).into(),
        held: step_result.and_then(|result| result.broken.as_ref()).map(Vec::is_empty),
    }
}

/// Returns the transcript of a setting's script by simulating its run again. Transcripts are not stored in the journal,
/// since one would take up most of a small run's line. Empty if the repeated run has a different digest, as can happen
/// with another build.
pub(crate) fn setting_transcript(campaign: &Campaign, aggregate: &Aggregate, setting: usize) -> Vec<ScriptLine> {
    let settings = &campaign.loaded.settings;
    let is_small = settings.len() <= MAX_SETTINGS && aggregate.count() == settings.len();
    if !is_small || settings[setting].spec.script.is_empty() {
        return Vec::new();
    }
    rerun_for_transcript(campaign, aggregate, setting).unwrap_or_default()
}

/// Repeats a setting's only run to get its transcript, if that is cheap and reproduces the run.
fn rerun_for_transcript(campaign: &Campaign, aggregate: &Aggregate, setting: usize) -> Option<Vec<ScriptLine>> {
    let run = aggregate.setting_runs(setting as u32).next()?;
    let events = aggregate.whole_row(run).ok()?.number(&Metric::RunEvents)?;
    if events > MAX_EVENTS {
        return None;
    }
    let (config, _) = campaign.config(setting, run.seed).ok()?;
    if !transcript::is_enabled(&config) {
        return None;
    }
    let end = dynamo_sim_core::cluster::run(&config, &mut []);
    (end.digest == run.digest).then(|| run_transcript(&config, &end))
}

/// Formats a request, such as `ann: put K = v1 via A`.
fn format_request(names: TraceFormatter<'_>, operation: &ScriptedOp, result: Option<&StepResult>) -> String {
    let text = |index: &u32| quote_if_needed(&names.config.texts[*index as usize]);
    let signed =
        |sign: char, items: &[u32]| String::from_iter(items.iter().map(|item| format!(" {sign}{}", text(item))));
    let (verb, rest) = match &operation.kind {
        ScriptedKind::Get => ("get", String::new()),
        ScriptedKind::Put { value: Literal::Text(value), .. } => ("put", format!(" = {}", text(value))),
        ScriptedKind::Put { value: Literal::Set(items), .. } => {
            ("put", format!(" = [{}]", items.iter().map(text).collect::<Vec<_>>().join(", ")))
        }
        ScriptedKind::Delete { .. } => ("delete", String::new()),
        ScriptedKind::Update { add, remove, .. } => ("update", signed('+', add) + &signed('-', remove)),
    };
    let via = operation.via.or(result.and_then(|result| result.coordinator));
    let via = via.map_or(String::new(), |node| format!(" via {}", names.node(node)));
    format!("{}: {verb} {}{rest}{via}", names.session(operation.session), names.key(operation.key))
}

/// Formats a response, such as `v0 {A: 1} in 2 ms, stale`.
fn format_response(operation: &ScriptedOp, result: Option<&StepResult>, observed: &str) -> String {
    let Some(StepResult { outcome: Some(outcome), latency, stale, .. }) = result else { return "no response".into() };
    let description = match (outcome, &operation.kind) {
        (Outcome::Ok, ScriptedKind::Get) if observed.is_empty() => "not found".into(),
        (Outcome::Ok, ScriptedKind::Get) => observed.into(),
        _ => format!("{} {observed}", format_outcome(*outcome)),
    };
    let latency_text = latency.map_or(String::new(), |latency| format!(" in {}", span(latency)));
    format!("{}{latency_text}{}", description.trim_end(), if *stale == Some(true) { ", stale" } else { "" })
}
