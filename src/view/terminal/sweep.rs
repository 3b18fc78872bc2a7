//! What a person reads on a terminal when a sweep is over: the answer, the numbers, then the verdicts.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::{DIM, GREEN, RED, RESET, Title, answer, called, harms, head, notices, paragraph, settings, sign, things};
use crate::campaign::Results;
use crate::campaign::advice::Advice;
use crate::campaign::advice::answer::Fit;
use crate::campaign::advice::frontier::Frontier;
use crate::campaign::advice::sampling::Sampling;
use crate::check::{Judgement, Verdict};
use crate::measure::Metric;
use crate::scenario::Loaded;

/// A sweep. `asked` are metrics of whole runs to show besides the usual ones and those of the expectations.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub fn sweep(title: &Title<'_>, loaded: &Loaded, results: &Results, asked: &[Metric]) -> Result<String, String> {
    let Results { folded, kept, judgements, frontier, advice, .. } = results;
    let (mut out, width) = (String::new(), title.width);
    head(&mut out, title);
    let seeds = loaded.settings.iter().map(|setting| kept.of(setting.number).len() as u64).max().unwrap_or(0);
    let (all, runs) = (loaded.settings.len() as u64, kept.runs().len() as u64);
    let up_to = if seeds * all > runs { "up to " } else { "" };
    let about = format!("{}, {up_to}{} each, {}", things(all, "setting"), things(seeds, "seed"), things(runs, "run"));
    paragraph(&mut out, "", 0, &about, width, DIM);
    out.push('\n');
    advice.answer.iter().for_each(|found| answer::answer(&mut out, found, width));
    advice.precision.iter().for_each(|reached| answer::precision(&mut out, reached, width));
    settings::settings(&mut out, loaded, results, asked, width)?;
    harms::harms(&mut out, advice, folded, width)?;
    for run in kept.runs() {
        if let Some(step) = &run.broken_step {
            let (setting, seed) = (run.setting, run.seed);
            let text = format!("{} of setting {setting}, seed {seed} did not come out as expected", called(step));
            paragraph(&mut out, &format!("  {RED}✗{RESET} "), 4, &text, width, "");
        }
    }
    // A choice has its own verdicts, and too few seeds of the settings that fail to compare them.
    if advice.sampling != Sampling::Choice {
        out.push_str(if judgements.is_empty() { "" } else { "\n" });
        judgements
            .chunk_by(|a, b| a.expectation == b.expectation)
            .for_each(|all| expectation(&mut out, all, advice, width));
        frontier.iter().for_each(|frontier| compared(&mut out, frontier, width));
    }
    notices(&mut out, "\n", title.notices.iter().chain(&results.notices), width);
    Ok(out)
}

/// The frontier, and why the first few settings are or are not on it.
fn compared(out: &mut String, frontier: &Frontier, width: usize) {
    const SHOWN: usize = 4;
    out.push('\n');
    let (color, style) = if frontier.conclusive { (GREEN, "") } else { (DIM, DIM) };
    for statement in &frontier.statements {
        paragraph(out, &format!("  {color}▸{RESET} "), 4, statement, width, style);
    }
    let dominated: Vec<&String> = frontier.dominated.iter().map(|one| &one.text).collect();
    let trade_offs: Vec<&String> = frontier.trade_offs.iter().map(|one| &one.text).collect();
    for (texts, noun) in [(dominated, "more dominated setting"), (trade_offs, "more trade-off")] {
        texts.iter().take(SHOWN).for_each(|text| paragraph(out, &format!("  {DIM}·{RESET} "), 4, text, width, ""));
        if texts.len() > SHOWN {
            let _ = writeln!(out, "  {DIM}· {} in summary.json{RESET}", things((texts.len() - SHOWN) as u64, noun));
        }
    }
    if !frontier.notes.is_empty() {
        paragraph(out, "    ", 4, &frontier.notes.join("; "), width, DIM);
    }
}

/// One expectation with its verdicts in all settings, then the settings in which it did not pass.
fn expectation(out: &mut String, all: &[Judgement], advice: &Advice, width: usize) {
    const SHOWN: usize = 10;
    let (first, name) = (&all[0], |judgement: &Judgement| &advice.contenders[judgement.setting as usize].name);
    let worst = all.iter().map(|judgement| judgement.verdict).max().unwrap_or(Verdict::Held);
    let same_text = all.iter().all(|judgement| judgement.text == first.text);
    let text = match (first.text.strip_suffix(" holds"), first.text.strip_suffix(" breaks")) {
        _ if !same_text => format!("{} …", common(all)),
        (Some(property), _) => property.into(),
        (_, Some(property)) => format!("a counterexample to {property}"),
        _ => first.text.clone(),
    };
    let (color, mark) = sign(worst);
    let outcome = outcome(all, advice.contenders.len(), name(first));
    paragraph(out, &format!("  {color}{mark}{RESET} "), 4, &format!("{text}: {outcome}"), width, "");
    let fits = fits(advice, first.expectation as usize);
    // One reason for all settings is said once.
    if all.iter().all(|judgement| judgement.verdict != Verdict::Held && judgement.because == first.because) {
        return paragraph(out, &" ".repeat(6), 6, &first.because, width, DIM);
    }
    let detail = |judgement: &Judgement| match (judgement.verdict, fits.get(&(judgement.setting as usize))) {
        (Verdict::Broken, Some((Fit::Meets, violated, runs))) => {
            Some(format!("meets it on average; violated in {violated} of {runs} runs"))
        }
        (Verdict::Held, Some((Fit::Fails, ..))) => Some("passes as `over` asks, but breaks it on average".into()),
        // The answer has said why.
        (Verdict::Held, _) | (Verdict::Broken, Some((Fit::Fails, ..))) => None,
        _ if same_text => Some(judgement.because.clone()),
        _ => Some(format!("{}: {}", judgement.text, judgement.because)),
    };
    let details: Vec<(&Judgement, String)> = all.iter().filter_map(|one| Some((one, detail(one)?))).collect();
    for (judgement, detail) in details.iter().take(SHOWN) {
        let (color, mark) = sign(judgement.verdict);
        let text = format!("#{} {}: {detail}", judgement.setting, name(judgement));
        paragraph(out, &format!("      {color}{mark}{RESET} "), 8, &text, width, "");
    }
    if details.len() > SHOWN {
        let more = things((details.len() - SHOWN) as u64, "more setting");
        let _ = writeln!(out, "      {DIM}and {more}, in summary.json{RESET}");
    }
}

/// `violated in 2 of 8 settings`. `name` is that of the first setting.
fn outcome(all: &[Judgement], settings: usize, name: &str) -> String {
    let is_demonstration = all[0].text.ends_with(" breaks");
    let word = |verdict| match (verdict, is_demonstration) {
        (Verdict::Held, false) => "passed",
        (Verdict::Broken, false) => "violated",
        (Verdict::Held, true) => "found",
        (Verdict::Broken, true) => "not found",
        (Verdict::NotJudged, _) => "inconclusive",
    };
    let of = |verdict| all.iter().filter(|judgement| judgement.verdict == verdict).count();
    let counts = [Verdict::Broken, Verdict::NotJudged].into_iter().filter(|verdict| of(*verdict) > 0);
    let counts: Vec<String> = counts.map(|verdict| format!("{} in {}", word(verdict), of(verdict))).collect();
    let (passed, about) = (word(Verdict::Held), all.len());
    match all {
        [one] if settings == 1 => word(one.verdict).into(),
        [one] => format!("{} with {name}", word(one.verdict)),
        _ if counts.is_empty() && about < settings => format!("{passed} in all {about} settings that it applies to"),
        _ if counts.is_empty() => format!("{passed} in all {about} settings"),
        _ => format!("{} of {about} settings", counts.join(" and ")),
    }
}

/// The verdict on the metric bounds of an expectation by setting, with the runs that violate them and all runs.
fn fits(advice: &Advice, expectation: usize) -> BTreeMap<usize, (Fit, usize, usize)> {
    let Some(answer) = &advice.answer else { return BTreeMap::new() };
    let fits = answer.settings.iter().filter_map(|setting| {
        let own = answer.bounds.iter().zip(&setting.bounds);
        let own = own.filter(|(bound, _)| bound.expectation == expectation && bound.metric.is_some());
        let (fit, violated) = own.map(|(_, verdict)| (verdict.fit, verdict.violated_runs)).max()?;
        Some((setting.setting, (fit, violated, setting.seeds)))
    });
    fits.collect()
}

/// The words with which all texts of an expectation begin.
fn common(all: &[Judgement]) -> String {
    let mut words: Vec<&str> = all.first().map_or_else(Vec::new, |first| first.text.split(' ').collect());
    for judgement in all {
        let same = words.iter().zip(judgement.text.split(' ')).take_while(|(mine, theirs)| **mine == *theirs).count();
        words.truncate(same);
    }
    words.join(" ")
}
