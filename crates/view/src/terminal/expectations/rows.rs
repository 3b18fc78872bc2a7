//! Formats expectations as rows: what was measured and where, the value, and the target.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_campaign::harms::{CLIENT_VISIBLE, CheckHarmKind};
use dynamo_sim_campaign::verdicts::Decision;
use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::measure::Unit;
use dynamo_sim_core::measure::humanize::{occurrences, pluralize, with_unit};
use dynamo_sim_results::summary::{
    ExpectationKind, ExpectationText, PropertyOutcome, RunExpectation, SingleRunSummary, SweepExpectation,
    SweepSummary, Value,
};
use dynamo_sim_scenario::sweep::original_axis_name;

/// The maximum number of axis values that a row lists.
const AXIS_VALUES_MAX: usize = 4;

#[derive(Clone, PartialEq)]
pub(super) struct ExpectationRow {
    pub verdict: Verdict,
    pub subject: String,
    /// Empty for a property.
    pub measured: String,
    pub target: String,
}

/// Returns the parts of an expectation's text. Earlier result formats store the target only within that text.
fn expectation_parts(
    words: Option<&ExpectationText>,
    text: &str,
    value: Option<Value>,
    unit: Option<Unit>,
) -> ExpectationText {
    words.cloned().unwrap_or_else(|| {
        let measured = value.and_then(Value::as_f64).map(|value| with_unit(value, unit.unwrap_or(Unit::Ratio)));
        ExpectationText { measure: text.into(), measured: measured.unwrap_or_default(), ..ExpectationText::default() }
    })
}

fn format_target(target: &str) -> String {
    if target.is_empty() { String::new() } else { format!("expected {target}") }
}

/// Returns the row for a run's expectation, and the reason to print below it.
pub(super) fn run_row(expectation: &RunExpectation, run: &SingleRunSummary) -> (ExpectationRow, String) {
    let properties = &run.properties;
    let verdict = if expectation.decision == Some(Decision::NotTested) { Verdict::NotJudged } else { expectation.held };
    let row = |subject: String| ExpectationRow { verdict, subject, measured: String::new(), target: String::new() };
    let reason = if expectation.held == Verdict::NotJudged {
        format!("inconclusive: {}", expectation.because)
    } else {
        expectation.because.clone()
    };
    let subject = match (expectation.held, ExpectationKind::from_subject(expectation.subject.as_ref())) {
        (_, ExpectationKind::Metric) => {
            let ExpectationText { measure, measured, target, .. } =
                expectation_parts(expectation.words.as_ref(), &expectation.text, expectation.value, expectation.unit);
            let is_plain = expectation.short_reason.as_ref().is_some_and(String::is_empty);
            let reason = if is_plain && !measured.is_empty() { String::new() } else { reason };
            return (ExpectationRow { measured, target: format_target(&target), ..row(measure) }, reason);
        }
        (Verdict::NotJudged, _) => expectation.text.clone(),
        (Verdict::Broken, ExpectationKind::Holds(name)) => match properties
            .iter()
            .find(|property| property.name == name)
        {
            Some(PropertyOutcome { asserted: true, violations: Some(violations), because: Some(example), .. }) => {
                // Omit the number of violations if the output above already shows it as the count of a harm.
                let mut kinds = CheckHarmKind::ALL
                    .into_iter()
                    .filter(|kind| kind.declaration().ruled_out_by.is_some_and(|property| property.name() == name));
                let is_count_shown =
                    kinds.any(|kind| kind != CheckHarmKind::StaleReads && run.harm_count(kind) == Some(*violations));
                let times = if is_count_shown { String::new() } else { format!(" {}", occurrences(*violations)) };
                return (row(format!("{name}: violated{times}")), example.clone());
            }
            _ => format!("{name}: violated"),
        },
        (Verdict::Broken, ExpectationKind::Breaks(name)) => format!("{name}: expected a violation"),
        (Verdict::Held, ExpectationKind::ALL_HOLD) => {
            let asserted = Vec::from_iter(
                properties.iter().filter(|property| property.asserted).map(|property| &property.name[..]),
            );
            let mut others = Vec::from(CLIENT_VISIBLE.map(|property| property.name()));
            others.retain(|name| !asserted.contains(name));
            let subject = format!("all properties guaranteed by the configuration hold ({})", asserted.len());
            return (
                row(subject),
                if others.is_empty() { reason } else { format!("not asserted: {}", others.join(", ")) },
            );
        }
        (Verdict::Held, ExpectationKind::Holds(name)) => name.into(),
        (Verdict::Held, ExpectationKind::Breaks(name)) => format!("{name}: violated, as expected"),
    };
    (row(subject), reason)
}

/// Builds the rows for one expectation. Settings with the same verdict, measure and target share a row. If some
/// settings did not pass, only these get rows.
pub(super) fn sweep_rows(verdicts: &[SweepExpectation], sweep: &SweepSummary) -> Vec<ExpectationRow> {
    let worst = verdicts.iter().map(|verdict| verdict.held).max().unwrap_or(Verdict::Held);
    let property_rows = |text: String| {
        let subject = format!("{text}: {}", summarize_verdicts(verdicts, sweep));
        let verdict = if verdicts.iter().any(|verdict| verdict.decision == Some(Decision::NotTested)) {
            worst.max(Verdict::NotJudged)
        } else {
            worst
        };
        vec![ExpectationRow { verdict, subject, measured: String::new(), target: String::new() }]
    };
    match ExpectationKind::from_subject(verdicts[0].subject.as_ref()) {
        ExpectationKind::Holds(property) => return property_rows(property.into()),
        ExpectationKind::Breaks(property) => return property_rows(format!("a counterexample to {property}")),
        ExpectationKind::Metric => {}
    }

    let mut groups: Vec<Vec<(&SweepExpectation, ExpectationText)>> = Vec::new();
    for judgement in verdicts.iter().filter(|judgement| judgement.held != Verdict::Held || worst == Verdict::Held) {
        let words = expectation_parts(judgement.words.as_ref(), &judgement.text, Some(judgement.value), judgement.unit);
        let similar = groups.iter_mut().find(|group| {
            let (first, first_words) = &group[0];
            first.held == judgement.held && first_words.measure == words.measure && first_words.target == words.target
        });
        match similar {
            Some(group) => group.push((judgement, words)),
            None => groups.push(vec![(judgement, words)]),
        }
    }
    groups.iter().map(|group| group_row(group, verdicts.len(), sweep)).collect()
}

fn group_row(
    group: &[(&SweepExpectation, ExpectationText)],
    setting_count: usize,
    sweep: &SweepSummary,
) -> ExpectationRow {
    let (first, words) = &group[0];
    let settings: Vec<_> = group.iter().map(|(verdict, _)| verdict.setting).collect();
    let values = || {
        group
            .iter()
            .flat_map(|(verdict, words)| match &verdict.seeds_range[..] {
                [] => vec![(verdict.value.as_f64(), &words.measured[..])],
                ends => ends.iter().map(|end| (end.value, &end.words[..])).collect(),
            })
            .map(|(value, words)| (value.unwrap_or(f64::INFINITY), words))
            .filter(|entry| !entry.1.is_empty())
    };
    let measured = match values().min_by(|a, b| a.0.total_cmp(&b.0)).zip(values().max_by(|a, b| a.0.total_cmp(&b.0))) {
        Some(((_, min), (_, max))) if min != max => {
            let unit = max.rfind(' ').map_or("", |start| &max[start..]);
            format!("{} to {max}", min.strip_suffix(unit).unwrap_or(min))
        }
        Some(((_, only), _)) => only.into(),
        None => String::new(),
    };
    let scope = match first.held {
        Verdict::Broken if setting_count > 1 => format!(": violated in {} of {setting_count} settings", group.len()),
        Verdict::NotJudged if setting_count > 1 => {
            format!(": inconclusive in {} of {setting_count} settings", group.len())
        }
        verdict => {
            let parts =
                describe_settings(&settings, &words.compared_axes, sweep).into_iter().map(|part| format!(", {part}"));
            String::from_iter(parts) + if verdict == Verdict::NotJudged { ": inconclusive" } else { "" }
        }
    };
    ExpectationRow {
        verdict: first.held,
        subject: format!("{}{scope}", words.measure),
        measured,
        target: format_target(&words.target),
    }
}

/// Returns the axis values that identify `settings`, such as `quorum=strict` or `w=2|3`; empty for all settings.
fn describe_settings(settings: &[usize], except: &[String], sweep: &SweepSummary) -> Vec<String> {
    let selected: Vec<_> = settings.iter().filter_map(|index| sweep.settings.get(*index)).collect();
    let by_count = vec![format!("in {}", pluralize(settings.len(), "setting"))];

    let mut conditions = Vec::new();
    let mut matching = Vec::from_iter(&sweep.settings);
    for axis in &sweep.axes {
        let mut values = axis.values.clone();
        values.retain(|value| selected.iter().any(|setting| setting.values.get(&axis.name) == Some(value)));
        let before = matching.len();
        matching.retain(|setting| setting.values.get(&axis.name).is_some_and(|value| values.contains(value)));
        if matching.len() == before || except.contains(&axis.name) {
            continue;
        }
        if values.len() > AXIS_VALUES_MAX {
            return by_count;
        }
        conditions.push(format!("{}={}", original_axis_name(&axis.name), values.join("|")));
    }
    if matching.len() == settings.len() { conditions } else { by_count }
}

/// Summarizes the verdicts, as in `violated in 2 of 8 settings`.
fn summarize_verdicts(verdicts: &[SweepExpectation], sweep: &SweepSummary) -> String {
    let is_demonstration =
        matches!(ExpectationKind::from_subject(verdicts[0].subject.as_ref()), ExpectationKind::Breaks(_));
    let verdict_label = |verdict| match (verdict, is_demonstration) {
        (Verdict::Held, false) => "passed",
        (Verdict::Broken, false) => "violated",
        (Verdict::Held, true) => "found",
        (Verdict::Broken, true) => "not found",
        (Verdict::NotJudged, _) => "inconclusive",
    };

    let mut counts = Vec::new();
    for verdict in [Verdict::Broken, Verdict::NotJudged] {
        let count = verdicts.iter().filter(|judgement| judgement.held == verdict).count();
        if count > 0 {
            counts.push(format!("{} in {count}", verdict_label(verdict)));
        }
    }
    let untested = verdicts.iter().filter(|verdict| verdict.decision == Some(Decision::NotTested)).count();
    if untested > 0 {
        counts.push(format!("not tested in {untested}"));
    }

    let passed = verdict_label(Verdict::Held);
    let total = verdicts.len();
    let settings = sweep.settings.len();
    let quantifier = if total == 2 { "both".into() } else { format!("all {total}") };
    match verdicts {
        [first, ..] if untested == total => first.because.clone(),
        [only] if settings == 1 => verdict_label(only.held).into(),
        [only] => format!("{} with {}", verdict_label(only.held), sweep.setting_name(only.setting)),
        _ if counts.is_empty() && total < settings => format!("{passed} in {quantifier} applicable settings"),
        _ if counts.is_empty() => format!("{passed} in {quantifier} settings"),
        _ => format!("{} of {total} settings", counts.join(" and ")),
    }
}
