//! Expectations as rows: what was measured and where, the value, and the target.

use crate::campaign::harms::CheckHarmKind;
use crate::campaign::verdicts::ruling::Decision;
use crate::check::Verdict;
use crate::measure::metrics::Unit;
use crate::measure::wording::{counted, quantity, times};
use crate::results::summary::expectation_kind::ExpectationKind;
use crate::results::summary::expectation_words::ExpectationWords;
use crate::results::summary::{
    ExpectationOfRun, ExpectationOfSweep, PropertyOutcome, SummaryOfRun, SummaryOfSweep, Value,
};
use crate::scenario::sweep::written_name;

/// The most values of an axis that a row names.
const NAMED_MAX: usize = 4;

#[derive(Clone, PartialEq)]
pub(super) struct ExpectationRow {
    pub verdict: Verdict,
    pub subject: String,
    /// Empty for a property.
    pub measured: String,
    pub target: String,
}

/// The parts of an expectation's text. Earlier result formats have the target only within that text.
fn words_of(
    words: Option<&ExpectationWords>,
    text: &str,
    value: Option<Value>,
    unit: Option<Unit>,
) -> ExpectationWords {
    words.cloned().unwrap_or_else(|| {
        let measured = value.and_then(Value::number).map(|value| quantity(value, unit.unwrap_or(Unit::Ratio)));
        ExpectationWords { measure: text.into(), measured: measured.unwrap_or_default(), ..ExpectationWords::default() }
    })
}

fn expected(target: &str) -> String {
    if target.is_empty() { String::new() } else { format!("expected {target}") }
}

/// The row of a run's expectation, and the reason to print below that row.
pub(super) fn of_run(one: &ExpectationOfRun, run: &SummaryOfRun) -> (ExpectationRow, String) {
    let properties = &run.properties;
    let verdict = if one.decision == Some(Decision::NotTested) { Verdict::NotJudged } else { one.held };
    let row = |subject: String| ExpectationRow { verdict, subject, measured: String::new(), target: String::new() };
    let because =
        if one.held == Verdict::NotJudged { format!("inconclusive: {}", one.because) } else { one.because.clone() };
    let subject = match (one.held, ExpectationKind::from_subject(one.subject.as_ref())) {
        (_, ExpectationKind::Metric) => {
            let ExpectationWords { measure, measured, target, .. } =
                words_of(one.words.as_ref(), &one.text, one.value, one.unit);
            let is_plain = only_repeats_the_value(one.held, &one.because);
            let because = if is_plain && !measured.is_empty() { String::new() } else { because };
            return (ExpectationRow { measured, target: expected(&target), ..row(measure) }, because);
        }
        (Verdict::NotJudged, _) => one.text.clone(),
        (Verdict::Broken, ExpectationKind::Holds(name)) => match properties.iter().find(|one| one.name == name) {
            Some(PropertyOutcome { asserted: true, violations: Some(violations), because: Some(example), .. }) => {
                // The findings above have the count of a harm.
                let mut kinds = CheckHarmKind::ALL
                    .into_iter()
                    .filter(|kind| kind.declaration().ruled_out_by.is_some_and(|it| it.name() == name));
                let is_said =
                    kinds.any(|kind| kind != CheckHarmKind::StaleReads && run.harm(kind) == Some(*violations));
                let times = if is_said { String::new() } else { format!(" {}", times(*violations)) };
                return (row(format!("{name}: violated{times}")), example.clone());
            }
            _ => format!("{name}: violated"),
        },
        (Verdict::Broken, ExpectationKind::Breaks(name)) => format!("{name}: expected a violation"),
        (Verdict::Held, ExpectationKind::ALL_HOLD) => {
            format!(
                "all properties hold that the configuration guarantees ({})",
                properties.iter().filter(|one| one.asserted).count()
            )
        }
        (Verdict::Held, ExpectationKind::Holds(name)) => name.into(),
        (Verdict::Held, ExpectationKind::Breaks(name)) => format!("{name}: violated, as expected"),
    };
    (row(subject), because)
}

/// The rows for one expectation. Settings with the same verdict, baseline and target share a row. If some settings did
/// not pass, only these get rows.
pub(super) fn of_sweep(all: &[ExpectationOfSweep], sweep: &SummaryOfSweep) -> Vec<ExpectationRow> {
    let worst = all.iter().map(|one| one.held).max().unwrap_or(Verdict::Held);
    let of_property = |text: String| {
        let subject = format!("{text}: {}", outcome(all, sweep));
        let verdict = if all.iter().any(|one| one.decision == Some(Decision::NotTested)) {
            worst.max(Verdict::NotJudged)
        } else {
            worst
        };
        vec![ExpectationRow { verdict, subject, measured: String::new(), target: String::new() }]
    };
    match ExpectationKind::from_subject(all[0].subject.as_ref()) {
        ExpectationKind::Holds(property) => return of_property(property.into()),
        ExpectationKind::Breaks(property) => return of_property(format!("a counterexample to {property}")),
        ExpectationKind::Metric => {}
    }
    let mut groups: Vec<Vec<(&ExpectationOfSweep, ExpectationWords)>> = Vec::new();
    for judgement in all.iter().filter(|judgement| judgement.held != Verdict::Held || worst == Verdict::Held) {
        let words = words_of(judgement.words.as_ref(), &judgement.text, Some(judgement.value), judgement.unit);
        let key = (judgement.held, &words.measure, &words.target);
        match groups.iter_mut().find(|group| (group[0].0.held, &group[0].1.measure, &group[0].1.target) == key) {
            Some(group) => group.push((judgement, words)),
            None => groups.push(vec![(judgement, words)]),
        }
    }
    groups.iter().map(|group| row(group, all.len(), sweep)).collect()
}

fn row(group: &[(&ExpectationOfSweep, ExpectationWords)], judged: usize, sweep: &SummaryOfSweep) -> ExpectationRow {
    let ((first, words), settings) = (&group[0], Vec::from_iter(group.iter().map(|(one, _)| one.setting)));
    let values = || {
        group
            .iter()
            .flat_map(|(one, words)| match &one.seeds_range[..] {
                [] => vec![(one.value.number(), &words.measured[..])],
                ends => ends.iter().map(|end| (end.value, &end.words[..])).collect(),
            })
            .map(|(value, words)| (value.unwrap_or(f64::INFINITY), words))
            .filter(|one| !one.1.is_empty())
    };
    let measured = match values().min_by(|a, b| a.0.total_cmp(&b.0)).zip(values().max_by(|a, b| a.0.total_cmp(&b.0))) {
        Some(((_, least), (_, most))) if least != most => {
            let unit = most.rfind(' ').map_or("", |at| &most[at..]);
            format!("{} to {most}", least.strip_suffix(unit).unwrap_or(least))
        }
        Some(((_, only), _)) => only.into(),
        None => String::new(),
    };
    let place = match first.held {
        Verdict::Broken if judged > 1 => format!(": violated in {} of {judged} settings", group.len()),
        Verdict::NotJudged if judged > 1 => format!(": inconclusive in {} of {judged} settings", group.len()),
        verdict => {
            let parts = selection(&settings, &words.compared_axes, sweep).into_iter().map(|part| format!(", {part}"));
            String::from_iter(parts) + if verdict == Verdict::NotJudged { ": inconclusive" } else { "" }
        }
    };
    ExpectationRow {
        verdict: first.held,
        subject: format!("{}{place}", words.measure),
        measured,
        target: expected(&words.target),
    }
}

/// The axis values that identify these settings, such as `quorum=strict` or `w=2|3`. Empty if all settings are meant.
fn selection(settings: &[usize], except: &[String], sweep: &SummaryOfSweep) -> Vec<String> {
    let (mut parts, mut left) = (Vec::new(), Vec::from_iter(&sweep.settings));
    for axis in &sweep.axes {
        let has = |value: &&String| {
            settings
                .iter()
                .filter_map(|at| sweep.settings.get(*at))
                .any(|one| one.values.get(&axis.name) == Some(value))
        };
        let (values, before) = (Vec::from_iter(axis.values.iter().filter(has).map(String::as_str)), left.len());
        left.retain(|one| one.values.get(&axis.name).is_some_and(|value| values.contains(&value.as_str())));
        if left.len() < before && !except.contains(&axis.name) {
            parts.push(
                (values.len() <= NAMED_MAX).then(|| format!("{}={}", written_name(&axis.name), values.join("|"))),
            );
        }
    }
    let named = parts.into_iter().collect::<Option<Vec<_>>>().filter(|_| left.len() == settings.len());
    named.unwrap_or_else(|| vec![format!("in {}", counted(settings.len(), "setting"))])
}

/// Summarizes the verdicts, as in `violated in 2 of 8 settings`.
fn outcome(all: &[ExpectationOfSweep], sweep: &SummaryOfSweep) -> String {
    let is_demonstration = matches!(ExpectationKind::from_subject(all[0].subject.as_ref()), ExpectationKind::Breaks(_));
    let word = |verdict| match (verdict, is_demonstration) {
        (Verdict::Held, false) => "passed",
        (Verdict::Broken, false) => "violated",
        (Verdict::Held, true) => "found",
        (Verdict::Broken, true) => "not found",
        (Verdict::NotJudged, _) => "inconclusive",
    };
    let count_of = |verdict| all.iter().filter(|judgement| judgement.held == verdict).count();
    let counts = [Verdict::Broken, Verdict::NotJudged].into_iter().filter(|verdict| count_of(*verdict) > 0);
    let mut counts: Vec<String> = counts.map(|verdict| format!("{} in {}", word(verdict), count_of(verdict))).collect();
    let untested = all.iter().filter(|one| one.decision == Some(Decision::NotTested)).count();
    counts.extend((untested > 0).then(|| format!("not tested in {untested}")));
    let (passed, about, settings) = (word(Verdict::Held), all.len(), sweep.settings.len());
    let each = if about == 2 { "both".into() } else { format!("all {about}") };
    match all {
        [one, ..] if untested == about => one.because.clone(),
        [one] if settings == 1 => word(one.held).into(),
        [one] => format!("{} with {}", word(one.held), sweep.name_of(one.setting)),
        _ if counts.is_empty() && about < settings => format!("{passed} in {each} settings that it applies to"),
        _ if counts.is_empty() => format!("{passed} in {each} settings"),
        _ => format!("{} of {about} settings", counts.join(" and ")),
    }
}

/// Whether a reason says no more than the measured value, which has a column of its own.
pub(super) fn only_repeats_the_value(verdict: Verdict, because: &str) -> bool {
    verdict == Verdict::Broken && because.strip_prefix("measured ").is_some_and(|value| !value.contains(' '))
}
