//! What a person reads on a terminal when a sweep is over.

use std::fmt::Write;

use super::numbers::by_reason;
use super::{DIM, GREEN, RED, RESET, Title, align, brief, called, head, notices, paragraph, sign, table, things};
use crate::campaign::Results;
use crate::campaign::fold::{Aggregate, Numbers};
use crate::campaign::frontier::Frontier;
use crate::check::{Judgement, Verdict};
use crate::measure::Metric;
use crate::measure::metrics::{FailureReason, LossCause, MetricOp, Unit};
use crate::results::tables::{axes, of_setting};
use crate::scenario::sweep::describe;
use crate::scenario::{Loaded, Setting};

/// A sweep: a line a setting with medians over the seeds of what was asked for, then the expectations.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub fn sweep(title: &Title<'_>, loaded: &Loaded, results: &Results, asked: &[Metric]) -> Result<String, String> {
    let Results { folded, kept, judgements, frontier, .. } = results;
    let settings = &loaded.settings;
    let mut out = String::new();
    head(&mut out, title);
    let seeds = settings.iter().map(|setting| kept.of(setting.number).len() as u64).max().unwrap_or(0);
    let up_to = if seeds * settings.len() as u64 > kept.runs().len() as u64 { "up to " } else { "" };
    let about = format!(
        "{}, {up_to}{} each, {}",
        things(settings.len() as u64, "setting"),
        things(seeds, "seed"),
        things(kept.runs().len() as u64, "run")
    );
    paragraph(&mut out, "", 0, &about, title.width, DIM);
    out.push('\n');
    medians(&mut out, title, loaded, folded, asked)?;
    wrong(&mut out, folded, title.width)?;
    for run in kept.runs() {
        if let Some(step) = &run.broken_step {
            let (setting, seed) = (run.setting, run.seed);
            let text = format!("{} of setting {setting}, seed {seed} did not come out as expected", called(step));
            paragraph(&mut out, &format!("  {RED}✗{RESET} "), 4, &text, title.width, "");
        }
    }
    grouped(&mut out, settings, judgements, title.width);
    if let Some(frontier) = frontier {
        compared(&mut out, frontier, title.width);
    }
    notices(&mut out, "\n", title.notices.iter().chain(&results.notices), title.width);
    Ok(out)
}

/// Which settings no other beats, and what beats the first of the others.
fn compared(out: &mut String, frontier: &Frontier, width: usize) {
    const SHOWN: usize = 3;
    out.push('\n');
    for statement in &frontier.statements {
        paragraph(out, &format!("  {GREEN}▸{RESET} "), 4, statement, width, "");
    }
    for dominated in frontier.dominated.iter().take(SHOWN) {
        paragraph(out, &format!("  {DIM}·{RESET} "), 4, &dominated.text, width, "");
    }
    let more = frontier.dominated.len().saturating_sub(SHOWN);
    if more > 0 {
        let _ = writeln!(out, "  {DIM}· {} more in summary.json{RESET}", things(more as u64, "dominated setting"));
    }
    paragraph(out, "    ", 4, &frontier.notes.join("; "), width, DIM);
}

/// A metric's column: its path above its last part and unit.
fn heading(metric: &Metric) -> String {
    let path = metric.to_string();
    let unit = match metric.unit() {
        Unit::Ms => " ms",
        Unit::Bytes => " B",
        Unit::PerSecond => " /s",
        Unit::Count | Unit::Fraction | Unit::PerOp | Unit::Ratio => "",
    };
    match path.rfind('.').filter(|_| !path.contains('(')) {
        Some(dot) => format!("{}\n{}{unit}", &path[..dot], &path[dot + 1..]),
        None => format!("{path}{unit}"),
    }
}

fn widest(cell: &str) -> usize {
    cell.lines().map(|line| line.chars().count()).max().unwrap_or(0)
}

fn medians(
    out: &mut String,
    title: &Title<'_>,
    loaded: &Loaded,
    folded: &Aggregate,
    asked: &[Metric],
) -> Result<(), String> {
    let usual = [
        "ops.success",
        "lost.writes",
        "get.latency.p99",
        "put.latency.p99",
        "get.latency.p999",
        "put.latency.p999",
        "stale.fraction",
    ];
    let usual = usual.iter().filter_map(|path| Metric::from_path(path)).filter(|metric| !asked.contains(metric));
    let wanted: Vec<Metric> = asked.iter().cloned().chain(usual).collect();
    let columns = folded.some_columns(&wanted, |row, metric| row.number(metric))?;
    let median = |numbers: &Vec<Option<f64>>| {
        let values: Vec<f64> = numbers.iter().copied().flatten().collect();
        (!values.is_empty()).then(|| crate::check::evaluate::median(&values))
    };
    // The header is the first row.
    let header = [vec!["#".to_string()], axes(loaded)].concat();
    let named = header.len();
    let mut rows: Vec<Vec<String>> = std::iter::once(header).chain(loaded.settings.iter().map(of_setting)).collect();
    // Two blanks between columns, and one before the first.
    let wide = |cells: &mut dyn Iterator<Item = &String>| cells.map(|cell| widest(cell)).max().unwrap_or(0) + 2;
    let mut used = 1 + (0..named).map(|place| wide(&mut rows.iter().map(|row| &row[place]))).sum::<usize>();
    let mut hidden: u64 = 0;
    for (metric, numbers) in wanted.iter().zip(&columns) {
        let values: Vec<Option<f64>> = numbers.iter().map(median).collect();
        if values.iter().all(Option::is_none) {
            continue;
        }
        let values = values.into_iter().map(|value| value.map_or("–".into(), brief));
        let cells: Vec<String> = std::iter::once(heading(metric)).chain(values).collect();
        let width = wide(&mut cells.iter());
        if used + width > title.width {
            hidden += 1;
            continue;
        }
        used += width;
        rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }
    let mut table = table(&rows[0]);
    table.add_rows(&rows[1..]);
    out.push_str(&align(&mut table, named));
    let mut notes: Vec<String> = Vec::new();
    if folded.count() > loaded.settings.len() {
        notes.push("medians over the seeds".into());
    }
    if hidden > 0 {
        notes.push(format!("{} more in summary.csv", things(hidden, "column")));
    }
    if !notes.is_empty() {
        let _ = writeln!(out, "  {DIM}{}{RESET}", notes.join("; "));
    }
    Ok(())
}

/// What went wrong in all runs together, by reason: a median hides what one of them lost.
fn wrong(out: &mut String, folded: &Aggregate, width: usize) -> Result<(), String> {
    let failures = FailureReason::ALL.iter().map(|reason| Metric::Failures(MetricOp::Ops, *reason));
    let mut metrics: Vec<Metric> = failures.chain(LossCause::ALL.iter().map(|cause| Metric::Lost(*cause))).collect();
    let others = [
        ("unfinished operations", Metric::Unfinished(MetricOp::Ops)),
        ("lost initial values", Metric::LostInitialValues),
        ("unreachable writes", Metric::UnreachableWrites),
    ];
    metrics.extend(others.iter().map(|(_, metric)| metric.clone()));
    let mut sums = Vec::new();
    let sum = |numbers: Numbers| numbers.into_iter().flatten().flatten().reduce(|sum, number| sum + number);
    folded.columns(&metrics, |row, metric| row.number(metric), |_, numbers| sums.push(sum(numbers)))?;
    let (failures, losses) = sums.split_at(FailureReason::ALL.len());
    let (losses, of_others) = losses.split_at(LossCause::ALL.len());
    let others = others.iter().zip(of_others).map(|((what, _), sum)| (*what, sum.map_or("0".into(), brief)));
    let failures = FailureReason::ALL.iter().map(|reason| reason.word()).zip(failures.iter().copied());
    let losses = LossCause::ALL.iter().map(|cause| cause.word()).zip(losses.iter().copied());
    for (what, reasons) in
        [("failed", by_reason(failures)), ("lost writes", by_reason(losses))].into_iter().chain(others)
    {
        if reasons != "0" {
            paragraph(out, "  ", 2, &format!("{what} in all runs: {reasons}"), width, "");
        }
    }
    Ok(())
}

/// The expectations of a sweep: each once, with how many of its settings came out how, then each setting that did not.
fn grouped(out: &mut String, settings: &[Setting], judgements: &[Judgement], width: usize) {
    if judgements.is_empty() {
        return;
    }
    out.push('\n');
    let mut at = 0;
    while let Some(first) = judgements.get(at) {
        let group = judgements[at..].iter().take_while(|judgement| judgement.expectation == first.expectation);
        let group: Vec<&Judgement> = group.collect();
        at += group.len();
        let worst = group.iter().map(|judgement| judgement.verdict).max().expect("a group has a first");
        let of = |verdict: Verdict| group.iter().filter(|judgement| judgement.verdict == verdict).count();
        let (color, mark) = sign(worst);
        let same_text = group.iter().all(|judgement| judgement.text == first.text);
        let labels = |number: u32| {
            let setting = settings.iter().find(|setting| setting.number == number);
            setting.map_or(String::new(), |setting| describe(&setting.values))
        };
        // Of two settings opposite things may be expected.
        let counts = match (group.len(), of(Verdict::Held)) {
            (1, _) if settings.len() == 1 => String::new(),
            (1, _) => format!(" with {}", labels(first.setting)),
            (all, held) if all == held && all < settings.len() => format!(": in all {all} settings that it is about"),
            (all, held) if all == held => format!(": in all {all} settings"),
            (all, held) => format!(": in {held} of {all} settings"),
        };
        let text = if same_text { first.text.clone() } else { format!("{} …", common(&group)) };
        paragraph(out, &format!("  {color}{mark}{RESET} "), 4, &format!("{text}{counts}"), width, "");
        let failed: Vec<&&Judgement> = group.iter().filter(|judgement| judgement.verdict != Verdict::Held).collect();
        // Not judged in all settings for one reason is said once.
        if let Some(one) = failed.first()
            && failed.len() == group.len()
            && failed.iter().all(|judgement| judgement.because == one.because)
        {
            paragraph(out, &" ".repeat(6), 6, &one.because, width, DIM);
            continue;
        }
        const SHOWN: usize = 10;
        for judgement in failed.iter().take(SHOWN) {
            let own = if same_text { String::new() } else { format!("{}: ", judgement.text) };
            let (color, mark) = sign(judgement.verdict);
            let text = format!("#{} {}: {own}{}", judgement.setting, labels(judgement.setting), judgement.because);
            paragraph(out, &format!("      {color}{mark}{RESET} "), 8, &text, width, "");
        }
        if failed.len() > SHOWN {
            let _ = writeln!(out, "      {DIM}and {} settings more, in summary.csv{RESET}", failed.len() - SHOWN);
        }
    }
}

/// The words with which all texts of a group begin.
fn common(group: &[&Judgement]) -> String {
    let mut words: Vec<&str> = group.first().map_or_else(Vec::new, |first| first.text.split(' ').collect());
    for judgement in group {
        let same = words.iter().zip(judgement.text.split(' ')).take_while(|(mine, theirs)| **mine == *theirs).count();
        words.truncate(same);
    }
    words.join(" ")
}
