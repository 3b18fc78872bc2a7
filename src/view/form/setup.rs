//! The lines that say what ran.

use crate::encoding::Named;
use crate::measure::wording::counted;
use crate::results::setup::Setup;
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};
use crate::scenario::sweep::written_name;

/// Further steps are only counted once their sentences have this many letters, which are about two lines.
const LETTERS_MAX: usize = 170;

/// The cluster, the load and the seed, and then a line for the faults.
pub(in crate::view) fn of_run(run: &SummaryOfRun) -> Vec<String> {
    let size = with_values(&run.setting, format!("seed {}", run.seed));
    lines(run.setup.as_ref(), size, !run.script.is_empty())
}

pub(in crate::view) fn of_sweep(sweep: &SummaryOfSweep) -> Vec<String> {
    let runs = || sweep.settings.iter().map(|setting| setting.runs);
    let most = runs().max().unwrap_or(0);
    let seeds = format!("{}{}", if runs().any(|runs| runs < most) { "up to " } else { "" }, counted(most, "seed"));
    let size = match sweep.settings.len() {
        settings @ 2.. if !sweep.has_cases() => format!("{} × {seeds}", counted(settings, "setting")),
        1 => with_values(&sweep.settings[0].values, seeds),
        _ => seeds,
    };
    lines(sweep.setup.as_ref(), size, sweep.settings.iter().any(|setting| !setting.script.is_empty()))
}

/// The line has N, R and W already.
fn with_values(setting: &Named<String>, seeds: String) -> String {
    let others = setting.0.iter().filter(|(axis, _)| !["n", "r", "w"].contains(&&axis[..]));
    Vec::from_iter(others.map(|(axis, value)| format!("{}={value}", written_name(axis))).chain([seeds])).join(", ")
}

/// The transcript of a short script has its faults already.
fn lines(setup: Option<&Setup>, size: String, has_transcript: bool) -> Vec<String> {
    let Some(setup) = setup else { return vec![size] };
    let mut steps = if has_transcript { Vec::new() } else { setup.steps.clone() };
    let told =
        (2..=steps.len()).take_while(|count| steps[..*count].join("; ").len() <= LETTERS_MAX).last().unwrap_or(1);
    if steps.len() > told + 1 {
        let more = steps.split_off(told).len();
        steps.push(format!("and {}", counted(more, "more step")));
    }
    let all = [[&setup.facts[..], &[size]].concat().join(", "), steps.join("; "), setup.drawn.clone()];
    all.into_iter().filter(|line| !line.is_empty()).collect()
}
