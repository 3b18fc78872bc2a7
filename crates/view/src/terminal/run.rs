//! Renders a run: its verdict, setup, client outcomes, mechanisms, violations and warnings.

use std::fmt::Write;

use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::measure::humanize::{duration_ms, pluralize, truncated_list};
use dynamo_sim_results::summary::{ExpectationKind, SingleRunSummary};

use super::{
    BOLD, DIM, GREEN, NOTHING_TESTED, RED, RESET, Verbosity, YELLOW, expectations, facts, header, metric_tables, notes,
    script, sheet, step_label, verdict_symbol, write_paragraph,
};
use crate::caveats::Caveats;
use crate::outcome_tables::{self, DetailLevel};
use crate::topics;

/// The maximum number of steps listed per outcome.
const LISTED_MAX: usize = 10;

/// Renders one run `width` columns wide.
pub fn render_run(run: &SingleRunSummary, verbosity: Verbosity, width: usize) -> String {
    let mut out = String::new();
    let is_detailed = verbosity == Verbosity::Details;
    header::write_for_run(&mut out, run, width);
    if is_detailed {
        write_size(&mut out, run, width);
    }
    out.push('\n');
    if run.overview.as_ref().is_some_and(|overview| overview.sessions == 0)
        && run.script.is_empty()
        && run.expect.is_empty()
        && !run.has_show
    {
        let text = r#"The scenario has no operations. To generate load, add "clients": [ { "rate": "100/s" } ]."#;
        write_paragraph(&mut out, "  ", 2, text, width, "");
    }
    let outcomes =
        outcome_tables::by_phase::run_sheet(run, if is_detailed { DetailLevel::Full } else { DetailLevel::Standard });
    script::write_steps(&mut out, &Vec::from_iter(&run.script), width);
    out.push('\n');
    sheet::write(&mut out, &outcomes, width);
    if let Some(sentence) = facts::describe_recovery(run) {
        write_paragraph(&mut out, "  ", 2, &sentence, width, "");
    }
    let mut displayed: Vec<_> = outcomes.columns.into_iter().flat_map(|column| column.queries).collect();
    // Metrics requested with `--show` get a line even if the table has them, except in the short output of a scenario
    // that declares `show`.
    let requested =
        metric_tables::run_metric_lines(&run.columns, if run.has_show && !is_detailed { &displayed } else { &[] });
    facts::write(&mut out, &requested, width);
    metric_tables::write_settle_notes(&mut out, &Vec::from_iter(&run.columns), width);
    if is_detailed {
        metric_tables::write_zero_note(&mut out, &run.columns, width);
    }
    facts::write(&mut out, &facts::run_facts(run, verbosity), width);
    super::tail::write(&mut out, &outcome_tables::tail::run_tables(run), width);
    out.push('\n');
    if is_detailed && run.expect.is_empty() && run.steps.iter().all(|step| step.held.is_none()) {
        let _ = writeln!(out, "  {DIM}{NOTHING_TESTED}{RESET}");
    }
    write_steps(&mut out, run, verbosity, width);
    displayed.extend(run.columns.iter().filter_map(|column| column.query()).chain(facts::displayed_queries(run)));
    expectations::write_for_run(&mut out, run, &displayed, verbosity, width);
    write_unasserted_violations(&mut out, run, width);
    notes::write(&mut out, &Caveats::from_run(run), verbosity, width);
    super::collapse_blank_lines(&out) + &format!("{DIM}digest {}{RESET}\n", run.digest)
}

/// Renders a run's client outcomes and mechanism activity for a report, without styles.
pub(crate) fn render_run_outcomes(run: &SingleRunSummary, width: usize) -> String {
    let mut out = String::new();
    sheet::write(&mut out, &outcome_tables::by_phase::run_sheet(run, DetailLevel::Standard), width);
    if let Some(sentence) = facts::describe_recovery(run) {
        write_paragraph(&mut out, "  ", 2, &sentence, width, "");
    }
    facts::write(&mut out, &topics::lines(run, DetailLevel::Standard), width);
    super::collapse_blank_lines(&super::strip_styles(&out))
}

/// Renders the heading of a replay whose digest is compared with a stored or user-supplied digest.
pub fn render_replay_verdict(
    digest: u128,
    stored: Option<u128>,
    expected: Option<u128>,
    caveats: &[String],
    width: usize,
) -> String {
    let (verdict, text) = match (stored, expected) {
        (Some(other), _) if other != digest => {
            (Verdict::Broken, format!("Not reproduced: the stored run has a different digest, {other:032x}."))
        }
        (_, Some(other)) if other != digest => {
            (Verdict::Broken, format!("Not reproduced: the replay does not match the expected digest, {other:032x}."))
        }
        (Some(_), _) => (Verdict::Held, "Reproduced: the digest matches the stored run.".into()),
        (None, Some(_)) => (Verdict::Held, "Reproduced: the replay has the expected digest.".into()),
        (None, None) => return String::new(),
    };
    let (color, symbol) = verdict_symbol(verdict);
    let mut out = String::new();
    write_paragraph(&mut out, &format!("{color}{symbol}{RESET} "), 2, &text, width, BOLD);
    for text in caveats {
        write_paragraph(&mut out, "  ", 2, text, width, YELLOW);
    }
    out + "\n"
}

fn write_size(out: &mut String, run: &SingleRunSummary, width: usize) {
    let overview = run.overview.as_ref();
    let parts = [
        Some(pluralize(run.nodes.0.len(), "node")),
        overview.map(|overview| pluralize(overview.sessions, "session")),
        Some(format!("{} of virtual time", duration_ms(run.virtual_ms))),
        overview.map(|overview| pluralize(overview.events, "event")),
    ];
    write_paragraph(out, "  ", 2, &parts.into_iter().flatten().collect::<Vec<_>>().join(", "), width, DIM);
}

/// Writes the verdicts on steps. If the script is already displayed, only the reasons of failed steps are written.
pub(super) fn write_steps(out: &mut String, run: &SingleRunSummary, verbosity: Verbosity, width: usize) {
    let steps_with = |held: Option<bool>| {
        run.steps.iter().filter(move |step| step.held == held && (run.script.is_empty() || held == Some(false)))
    };
    let limit = verbosity.item_limit(LISTED_MAX);
    let passed: Vec<&str> = steps_with(Some(true)).map(|step| step.step.as_str()).collect();
    if !passed.is_empty() && verbosity == Verbosity::Details {
        let text = if let [only] = passed[..] {
            step_label(only, &[])
        } else {
            format!("steps {}", truncated_list(passed, limit))
        };
        write_paragraph(out, &format!("  {GREEN}✓{RESET} "), 4, &text, width, "");
    }
    for step in steps_with(Some(false)).take(limit) {
        let text = format!("{}: {}", step_label(&step.step, &run.script), step.broken.join("; "));
        write_paragraph(out, &format!("  {RED}✗{RESET} "), 4, &text, width, "");
    }
    if let omitted_count @ 1.. = steps_with(Some(false)).skip(limit).count() {
        let _ = writeln!(out, "  {RED}✗{RESET} and {}", pluralize(omitted_count, "more step"));
    }
    for step in steps_with(None).filter(|step| step.inspects) {
        let found = step.values.as_ref().map_or("not found".into(), |values| values.join(", "));
        write_paragraph(
            out,
            &format!("  {DIM}·{RESET} "),
            4,
            &format!("{}: {found}", step_label(&step.step, &run.script)),
            width,
            "",
        );
    }
}

/// Writes the violations of properties that the scenario does not assert.
fn write_unasserted_violations(out: &mut String, run: &SingleRunSummary, width: usize) {
    let properties =
        run.properties.iter().filter(|property| !property.asserted && !expects_violation(run, &property.name));
    let violated: Vec<&str> = properties
        .clone()
        .filter(|property| property.violations > Some(0))
        .map(|property| property.name.as_str())
        .collect();
    if !violated.is_empty() {
        let text = format!(
            "properties violated, but not required by the scenario ({} of {}): {}",
            violated.len(),
            properties.count(),
            violated.join(", ")
        );
        write_paragraph(out, &format!("  {DIM}·{RESET} "), 4, &text, width, DIM);
    }
}

fn expects_violation(run: &SingleRunSummary, name: &str) -> bool {
    run.expect
        .iter()
        .any(|expectation| ExpectationKind::from_subject(expectation.subject.as_ref()) == ExpectationKind::Breaks(name))
}
