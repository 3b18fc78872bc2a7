//! The lines that say what ran.

use crate::encoding::Named;
use crate::measure::humanize::pluralize;
use crate::results::setup::Setup;
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};
use crate::scenario::sweep::written_name;

/// Further steps are only counted once their sentences have this many letters, which are about two lines.
const LETTERS_MAX: usize = 170;

impl SummaryOfRun {
    /// The description to display, which is empty if overrides may contradict it.
    pub(in crate::view) fn shown_about(&self) -> &str {
        shown_about(&self.about, self.setup.as_ref())
    }
}

impl SummaryOfSweep {
    /// The description to display, which is empty if overrides may contradict it.
    pub(in crate::view) fn shown_about(&self) -> &str {
        shown_about(&self.about, self.setup.as_ref())
    }
}

fn shown_about<'a>(about: &'a str, setup: Option<&Setup>) -> &'a str {
    if setup.is_some_and(|setup| setup.is_about_outdated) { "" } else { about }
}

/// The cluster, the load and the seed, and then lines for the overrides and the faults.
pub(in crate::view) fn run_lines(run: &SummaryOfRun) -> Vec<String> {
    let size = with_values(&run.setting, format!("seed {}", run.seed));
    lines(run.setup.as_ref(), size, !run.script.is_empty())
}

pub(in crate::view) fn sweep_lines(sweep: &SummaryOfSweep) -> Vec<String> {
    let most_runs = sweep.settings.iter().map(|setting| setting.runs).max().unwrap_or(0);
    let mut seeds = pluralize(most_runs, "seed");
    if sweep.settings.iter().any(|setting| setting.runs < most_runs) {
        seeds.insert_str(0, "up to ");
    }
    let size = match sweep.settings.len() {
        settings @ 2.. if !sweep.has_cases() => format!("{} × {seeds}", pluralize(settings, "setting")),
        1 => with_values(&sweep.settings[0].values, seeds),
        _ => seeds,
    };
    lines(sweep.setup.as_ref(), size, sweep.settings.iter().any(|setting| !setting.script.is_empty()))
}

/// The line has N, R and W already.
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

/// The transcript of a short script has its faults already.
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
    let mut named = 1;
    while named < steps.len() && steps[..=named].join("; ").len() <= LETTERS_MAX {
        named += 1;
    }
    match steps.len() - named {
        0 | 1 => steps.join("; "),
        more => format!("{}; and {}", steps[..named].join("; "), pluralize(more, "more step")),
    }
}
