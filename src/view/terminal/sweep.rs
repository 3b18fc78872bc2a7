//! What a person reads on a terminal when a sweep is over: the answer, the numbers, then the verdicts.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::io;

use super::{
    DIM, Extent, GREEN, NOTHING_TESTED, RED, RESET, Title, answer, called, cases, harms, head, notices, paragraph,
    settings, sign,
};
use crate::campaign::advice::Advice;
use crate::campaign::advice::answer::Fit;
use crate::campaign::advice::frontier::Frontier;
use crate::campaign::advice::sampling::Sampling;
use crate::campaign::{Results, recovery};
use crate::check::expectation::Query;
use crate::check::{Judgement, Verdict};
use crate::measure::wording::counted;
use crate::scenario::Loaded;

/// A sweep. `ranked` is the metric that orders its settings.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub fn sweep(
    title: &Title<'_>,
    loaded: &Loaded,
    results: &Results,
    ranked: Option<&Query>,
    extent: Extent,
) -> io::Result<String> {
    let Results { folded, kept, judgements, frontier, advice, .. } = results;
    let (mut out, width) = (String::new(), title.width);
    head(&mut out, title);
    let seeds = loaded.settings.iter().map(|setting| kept.of(setting.number).len() as u64).max().unwrap_or(0);
    let (all, runs) = (loaded.settings.len() as u64, kept.runs().len() as u64);
    let up_to = if seeds * all > runs { "up to " } else { "" };
    let about =
        format!("{}, {up_to}{} each, {}", counted(all, "setting"), counted(seeds, "seed"), counted(runs, "run"));
    let has_cases = loaded.base.has_cases();
    if !has_cases || seeds > 1 {
        paragraph(&mut out, "", 0, &about, width, DIM);
    }
    out.push('\n');
    advice.answer.iter().for_each(|found| answer::answer(&mut out, advice, found, extent, width));
    advice.precision.iter().for_each(|reached| answer::precision(&mut out, reached, width));
    let is_choice = advice.sampling == Sampling::Choice;
    if has_cases {
        cases::of_sweep(&mut out, loaded, results, extent, width)?;
    }
    if !is_choice && !has_cases || extent == Extent::Details {
        settings::settings(&mut out, loaded, results, ranked, extent, width)?;
        harms::harms(&mut out, advice, folded, extent, width)?;
    }
    let broken: Vec<_> = kept.runs().iter().filter_map(|run| Some((run, run.broken_step.as_ref()?))).collect();
    for (run, step) in broken.iter().take(extent.of(3)) {
        let text =
            format!("{} of setting {}, seed {} did not come out as expected", called(step), run.setting, run.seed);
        paragraph(&mut out, &format!("  {RED}✗{RESET} "), 4, &text, width, "");
    }
    if broken.len() > extent.of(3) {
        let _ =
            writeln!(out, "  {RED}✗{RESET} and steps of {}", counted((broken.len() - extent.of(3)) as u64, "more run"));
    }
    // A choice has its own verdicts, and too few seeds of the other settings to compare them.
    if !is_choice {
        let has_steps = loaded.settings.iter().flat_map(|one| &one.spec.script).any(|step| step.expect.is_some());
        let _ = match (judgements.is_empty(), &advice.answer) {
            (true, _) if has_steps || has_cases => Ok(()),
            (true, _) => writeln!(out, "\n  {DIM}{NOTHING_TESTED}{RESET}"),
            (false, Some(_)) => writeln!(out, "\n  {DIM}The exit status goes by the values of single runs:{RESET}"),
            (false, None) => writeln!(out),
        };
        let expectations = judgements.chunk_by(|a, b| a.expectation == b.expectation);
        expectations.for_each(|all| expectation(&mut out, all, advice, extent, width));
        frontier.iter().for_each(|frontier| compared(&mut out, frontier, extent, width));
    }
    // The table of cases says of each how far it has recovered.
    let is_shown = |notice: &str| has_cases && notice.contains(recovery::TOO_SHORT);
    let is_said =
        |notice: &&String| is_shown(notice) || advice.answer.iter().any(|answer| answer.warnings.contains(notice));
    let mut out = format!("{}\n", out.trim_end_matches('\n'));
    notices(&mut out, "\n", title.notices.iter().chain(&results.notices).filter(|notice| !is_said(notice)), width);
    if extent == Extent::Answer && (is_choice || frontier.as_ref().is_some_and(|frontier| frontier.conclusive)) {
        let _ = writeln!(out, "\n  {DIM}--details prints all settings, tables and reasons{RESET}");
    }
    Ok(out)
}

/// The frontier, and in detail why settings are or are not on it.
fn compared(out: &mut String, frontier: &Frontier, extent: Extent, width: usize) {
    out.push('\n');
    let (color, style) = if frontier.conclusive { (GREEN, "") } else { (DIM, DIM) };
    for statement in frontier.statements.iter().take(extent.of(3)) {
        paragraph(out, &format!("  {color}▸{RESET} "), 4, statement, width, style);
    }
    if extent == Extent::Answer {
        if frontier.statements.len() > 3 {
            let _ = writeln!(
                out,
                "  {color}▸{RESET} {DIM}{}{RESET}",
                counted(frontier.statements.len() as u64 - 3, "more frontier")
            );
        }
        return;
    }
    let texts = frontier.dominated.iter().map(|one| &one.text).chain(frontier.trade_offs.iter().map(|one| &one.text));
    texts.for_each(|text| paragraph(out, &format!("  {DIM}·{RESET} "), 4, text, width, ""));
    if !frontier.notes.is_empty() {
        paragraph(out, "    ", 4, &frontier.notes.join("; "), width, DIM);
    }
}

/// One expectation with its verdicts in all settings, then the settings in which it did not pass.
fn expectation(out: &mut String, all: &[Judgement], advice: &Advice, extent: Extent, width: usize) {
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
        (Verdict::Broken, Some((Fit::Meets, violated @ 1.., runs))) => {
            Some(format!("met by all runs together, but violated in {violated} of {runs} runs"))
        }
        (Verdict::Held, Some((Fit::Fails, ..))) => Some("passes, but all runs together violate it".into()),
        // The answer has said why.
        (Verdict::Held, _) | (Verdict::Broken, Some((Fit::Fails, ..))) => None,
        _ if same_text => Some(judgement.because.clone()),
        _ => Some(format!("{}: {}", judgement.text, judgement.because)),
    };
    let details: Vec<(&Judgement, String)> = all.iter().filter_map(|one| Some((one, detail(one)?))).collect();
    for (judgement, detail) in details.iter().take(extent.of(3)) {
        let (color, mark) = sign(judgement.verdict);
        let text = format!("#{} {}: {detail}", judgement.setting, name(judgement));
        paragraph(out, &format!("      {color}{mark}{RESET} "), 8, &text, width, "");
    }
    if details.len() > extent.of(3) {
        let more = counted((details.len() - extent.of(3)) as u64, "more setting");
        let _ = writeln!(out, "      {DIM}and {more}{RESET}");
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
