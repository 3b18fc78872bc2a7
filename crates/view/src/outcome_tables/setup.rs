//! Formats the setup of a run or a sweep: cluster, load, seeds, overrides and faults.

use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_data::encoding::Named;
use dynamo_sim_results::Setup;
use dynamo_sim_results::summary::{SingleRunSummary, SweepSummary};
use dynamo_sim_scenario::sweep::original_axis_name;

/// The maximum length of the step descriptions, about two lines. Further steps are only counted.
const MAX_STEPS_LENGTH: usize = 170;

/// Returns a line with the cluster, the load and the seed, followed by lines for the overrides and the faults.
pub(crate) fn run_lines(run: &SingleRunSummary) -> Vec<String> {
    let size = with_axis_values(&run.setting, format!("seed {}", run.seed));
    setup_lines(run.setup.as_ref(), size, !run.script.is_empty())
}

pub(crate) fn sweep_lines(sweep: &SweepSummary) -> Vec<String> {
    let max_runs = sweep.settings.iter().map(|setting| setting.runs).max().unwrap_or(0);
    let mut seeds = pluralize(max_runs, "seed");
    if sweep.settings.iter().any(|setting| setting.runs < max_runs) {
        seeds.insert_str(0, "up to ");
    }
    let size = match sweep.settings.len() {
        settings @ 2.. if !sweep.has_cases() => format!("{} × {seeds}", pluralize(settings, "setting")),
        1 => with_axis_values(&sweep.settings[0].values, seeds),
        _ => seeds,
    };
    setup_lines(sweep.setup.as_ref(), size, sweep.settings.iter().any(|setting| !setting.script.is_empty()))
}

/// Prepends the axis values to `seeds`. N, R and W are skipped, because the line already shows them.
fn with_axis_values(setting: &Named<String>, seeds: String) -> String {
    let mut phrases = Vec::new();
    for (axis, value) in &setting.0 {
        if !["n", "r", "w"].contains(&axis.as_str()) {
            phrases.push(format!("{}={value}", original_axis_name(axis)));
        }
    }
    phrases.push(seeds);
    phrases.join(", ")
}

/// Builds the setup lines. The steps are omitted if `has_transcript`, because the transcript of a short script already
/// shows its faults.
fn setup_lines(setup: Option<&Setup>, size: String, has_transcript: bool) -> Vec<String> {
    let Some(setup) = setup else { return vec![size] };
    let mut facts = setup.facts.clone();
    facts.push(size);
    let mut lines = vec![facts.join(", ")];
    if !setup.overrides.is_empty() {
        lines.push(format!("overrides: {}", setup.overrides.join(", ")));
    }
    if !has_transcript && !setup.steps.is_empty() {
        lines.push(steps_line(&setup.steps));
    }
    if !setup.drawn.is_empty() {
        lines.push(setup.drawn.clone());
    }
    lines
}

fn steps_line(steps: &[String]) -> String {
    let mut listed = 1;
    while listed < steps.len() && steps[..=listed].join("; ").len() <= MAX_STEPS_LENGTH {
        listed += 1;
    }
    match steps.len() - listed {
        0 | 1 => steps.join("; "),
        more => format!("{}; and {}", steps[..listed].join("; "), pluralize(more, "more step")),
    }
}
