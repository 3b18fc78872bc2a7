//! Formats the setup of a run or a sweep: cluster, load, seeds, overrides and faults.

use crate::encoding::Named;
use crate::measure::humanize::pluralize;
use crate::results::setup::Setup;
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};
use crate::scenario::sweep::written_name;

/// The maximum length of the step descriptions, about two lines. Further steps are only counted.
const LETTERS_MAX: usize = 170;

impl SummaryOfRun {
    /// Returns the description to display, which is empty if overrides may contradict it.
    pub(in crate::view) fn shown_about(&self) -> &str {
        shown_about(&self.about, self.setup.as_ref())
    }
}

impl SummaryOfSweep {
    /// Returns the description to display, which is empty if overrides may contradict it.
    pub(in crate::view) fn shown_about(&self) -> &str {
        shown_about(&self.about, self.setup.as_ref())
    }
}

fn shown_about<'a>(about: &'a str, setup: Option<&Setup>) -> &'a str {
    if setup.is_some_and(|setup| setup.is_about_outdated) { "" } else { about }
}

/// Returns a line with the cluster, the load and the seed, followed by lines for the overrides and the faults.
pub(in crate::view) fn run_lines(run: &SummaryOfRun) -> Vec<String> {
    let size = with_values(&run.setting, format!("seed {}", run.seed));
    lines(run.setup.as_ref(), size, !run.script.is_empty())
}

pub(in crate::view) fn sweep_lines(sweep: &SummaryOfSweep) -> Vec<String> {
    let max_runs = sweep.settings.iter().map(|setting| setting.runs).max().unwrap_or(0);
    let mut seeds = pluralize(max_runs, "seed");
    if sweep.settings.iter().any(|setting| setting.runs < max_runs) {
        seeds.insert_str(0, "up to ");
    }
    let size = match sweep.settings.len() {
        settings @ 2.. if !sweep.has_cases() => format!("{} × {seeds}", pluralize(settings, "setting")),
        1 => with_values(&sweep.settings[0].values, seeds),
        _ => seeds,
    };
    lines(sweep.setup.as_ref(), size, sweep.settings.iter().any(|setting| !setting.script.is_empty()))
}

/// Prepends the axis values to `seeds`. N, R and W are skipped, because the line already shows them.
fn with_values(setting: &Named<String>, seeds: String) -> String {
    let mut phrases = Vec::new();
    for (axis, value) in &setting.0 {
        if !["n", "r", "w"].contains(&axis.as_str()) {
            phrases.push(format!("{}={value}", written_name(axis)));
        }
    }
    phrases.push(seeds);
    phrases.join(", ")
}

/// Builds the setup lines. The steps are omitted if `has_transcript`, because the transcript of a short script already
/// shows its faults.
fn lines(setup: Option<&Setup>, size: String, has_transcript: bool) -> Vec<String> {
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
    while listed < steps.len() && steps[..=listed].join("; ").len() <= LETTERS_MAX {
        listed += 1;
    }
    match steps.len() - listed {
        0 | 1 => steps.join("; "),
        more => format!("{}; and {}", steps[..listed].join("; "), pluralize(more, "more step")),
    }
}
