//! Renders a sweep: its verdict, setup, client outcomes, mechanisms, violations and warnings.

use crate::columns::Columns;
use crate::outcome_tables::by_setting::sweep_sheet;
use crate::outcome_tables::metrics::{metrics_sheet, others_sheet};
use std::fmt::Write;

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::advice::Frontier;
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_results::summary::{SweepSummary, ViolatedStep};

use super::{
    BOLD, DIM, GREEN, NOTHING_TESTED, RED, RESET, Verbosity, cases, expectations, grid, harms, header, metric_tables,
    notes, recommendation, script, sheet, step_label, write_paragraph,
};
use crate::columns::metrics::has_custom_table;
use crate::outcome_tables::grids::Grids;
use crate::outcome_tables::{self, DetailLevel, Sheet};

/// Renders a sweep `width` columns wide. `is_choice` says that the sweep comes from `choose`.
pub fn render_sweep(sweep: &SweepSummary, is_choice: bool, verbosity: Verbosity, width: usize) -> String {
    let sweep = &*sweep.for_display();
    let mut out = String::new();
    write_header(&mut out, sweep, is_choice, width);
    out.push('\n');
    if let Some(recommendation) = &sweep.answer {
        recommendation::write_bounds(&mut out, sweep, recommendation, is_choice, verbosity, width);
    }
    if let Some(precision) = &sweep.precision {
        recommendation::write_precision(&mut out, precision, width);
    }
    cases::write(&mut out, sweep, is_choice, verbosity, width);
    script::write_for_sweep(&mut out, sweep, width);
    let chosen = Columns::choose(sweep);
    let grids = Grids::new(sweep, &chosen).filter(|_| !is_choice).and_then(|grids| grid::fit(grids, width));
    let tail_tables = outcome_tables::tail::sweep_tables(sweep);
    let tail_leads = !tail_tables.is_empty() && !sweep.columns.iter().any(|column| column.asked);
    if tail_leads {
        super::tail::write(&mut out, &tail_tables, width);
        out.push('\n');
    }
    let displayed = write_metrics(&mut out, sweep, &chosen, grids.as_ref(), is_choice, verbosity, width);
    if !tail_leads {
        super::tail::write(&mut out, &tail_tables, width);
    }
    out.push('\n');
    if let Some(recommendation) = &sweep.answer {
        recommendation::write_alternatives(&mut out, sweep, recommendation, is_choice, verbosity, width);
    }
    if verbosity == Verbosity::Details {
        harms::write_details(&mut out, sweep, width);
        out.push('\n');
    }
    write_violated_steps(&mut out, sweep, verbosity, width);
    // `choose` has its own verdicts, and its other settings have too few seeds to compare.
    if !is_choice {
        expectations::write_for_sweep(&mut out, sweep, &displayed, verbosity, width);
    }
    if !is_choice && verbosity == Verbosity::Details {
        if sweep.expect.is_empty() && !sweep.has_step_expectations && !sweep.has_cases() {
            let _ = writeln!(out, "  {DIM}{NOTHING_TESTED}{RESET}");
        }
        if let Some(frontier) = &sweep.frontier {
            write_frontier(&mut out, frontier, width);
        }
    }
    notes::write(&mut out, &notes::sweep_caveats(sweep, grids.as_ref(), verbosity), verbosity, width);
    super::collapse_blank_lines(&out)
}

/// Renders a sweep's client outcomes for a report, without styles.
pub(crate) fn render_sweep_outcomes(sweep: &SweepSummary, is_choice: bool, width: usize) -> String {
    let sweep = &*sweep.for_display();
    let mut out = String::new();
    let chosen = Columns::choose(sweep);
    let grids = Grids::new(sweep, &chosen).filter(|_| !is_choice).and_then(|grids| grid::fit(grids, width));
    write_metrics(&mut out, sweep, &chosen, grids.as_ref(), is_choice, Verbosity::Summary, width);
    super::collapse_blank_lines(&super::strip_styles(&out))
}

/// Writes the verdict and the setup. A recommendation or the worst case either replaces the verdict or follows it.
pub(super) fn write_header(out: &mut String, sweep: &SweepSummary, is_choice: bool, width: usize) {
    let worst = if sweep.answer.is_none() { crate::cases::headline(sweep) } else { None };
    let has_verdict = !sweep.expect.is_empty() || sweep.has_step_expectations || sweep.status != Status::Passed;
    let mut lead = String::new();
    let reservation = is_choice.then(|| crate::omissions::passed_verdict_suffix(&sweep.left_out));
    if let Some(recommendation) = &sweep.answer {
        recommendation::write_statement(&mut lead, recommendation, reservation.as_deref(), width);
    }
    if let Some(text) = &worst {
        write_paragraph(&mut lead, if has_verdict { "  " } else { "" }, 2, text, width, BOLD);
    }
    if sweep.status == Status::Failed || lead.is_empty() || has_verdict && !is_choice {
        return header::write_for_sweep(out, sweep, &lead, width);
    }
    let mut setup_lines = outcome_tables::setup::sweep_lines(sweep);
    setup_lines[0].insert_str(0, &format!("{}: ", sweep.scenario));
    out.push_str(&lead);
    header::write_setup(out, if is_choice { "" } else { sweep.shown_about() }, &setup_lines, 0, width);
}

/// Writes the client outcomes and the scenario's named metrics. Returns the metrics written.
fn write_metrics(
    out: &mut String,
    sweep: &SweepSummary,
    chosen: &Columns<'_>,
    grids: Option<&Grids<'_>>,
    is_choice: bool,
    verbosity: Verbosity,
    width: usize,
) -> Vec<Query> {
    let contents = match verbosity {
        Verbosity::Details => DetailLevel::Full,
        Verbosity::Summary if has_custom_table(sweep) && sweep.settings.len() == 1 => DetailLevel::HarmsOnly,
        Verbosity::Summary => DetailLevel::Standard,
    };
    let displayed = match verbosity {
        _ if sweep.has_cases() => metric_tables::write_requested_columns(out, sweep, width),
        Verbosity::Summary if is_choice => {
            sheet::write(out, &best_setting_sheet(sweep), width);
            out.push('\n');
            metric_tables::write_requested_columns(out, sweep, width)
        }
        _ if sweep.settings.len() == 1 => {
            let table = outcome_tables::by_phase::setting_sheet(sweep, 0, contents);
            let mut phases = String::new();
            sheet::write(&mut phases, &table, width);
            let displayed: Vec<Query> = table.columns.into_iter().flat_map(|column| column.queries).collect();
            // Metrics requested with `--show` get a line even if the table has them, unless the scenario declares
            // `show`.
            let mut lines = String::new();
            let named_metrics = metric_tables::write_sweep_metrics(
                &mut lines,
                sweep,
                if sweep.has_show { &displayed } else { &[] },
                width,
            );
            let is_requested = sweep.columns.iter().any(|column| column.asked);
            out.push_str(&if is_requested { [lines, phases] } else { [phases, lines] }.join("\n"));
            [named_metrics, displayed].concat()
        }
        Verbosity::Summary => write_tables(out, sweep, chosen, grids, width),
        Verbosity::Details => {
            if let Some(grids) = grids {
                write_grids(out, grids, contents, width);
                out.push('\n');
            }
            write_table(out, &sweep_sheet(sweep, chosen, contents), width)
        }
    };
    if verbosity == Verbosity::Details {
        metric_tables::write_zero_note(out, &sweep.columns, width);
        out.push('\n');
        metric_tables::write_details(out, sweep, width);
    }
    displayed
}

/// Builds the table for the setting that `choose` recommends, or the best so far.
fn best_setting_sheet(sweep: &SweepSummary) -> Sheet {
    let best = sweep.answer.as_ref().and_then(|answer| answer.best_so_far.or(Some(answer.settings.first()?.setting)));
    let best = best.unwrap_or(0);
    // Suppress the legend's `--seeds` hint, because the `choose` command rejects that flag for stored results.
    let sweep = SweepSummary { chooses_its_seeds: true, ..sweep.clone() };
    let mut table = outcome_tables::by_phase::setting_sheet(&sweep, best, DetailLevel::Standard);
    table.labels.fill(sweep.setting_name(best).into());
    table
}

/// Writes the named metrics, the client outcomes and the other metrics of several settings. Returns the metrics written.
fn write_tables(
    out: &mut String,
    sweep: &SweepSummary,
    chosen: &Columns<'_>,
    grids: Option<&Grids<'_>>,
    width: usize,
) -> Vec<Query> {
    let outcomes = grids.is_none().then(|| sweep_sheet(sweep, chosen, DetailLevel::Standard));
    let mut named = metrics_sheet(sweep, &chosen.named);
    let mut others = others_sheet(sweep, chosen);
    for sheet in [&mut named, &mut others] {
        sheet.legend.retain(|note| outcomes.as_ref().is_none_or(|outcomes| !outcomes.legend.contains(note)));
    }

    let mut displayed = write_table(out, &named, width);
    metric_tables::write_settle_notes(out, &chosen.named, width);
    out.push('\n');
    if let Some(grids) = grids {
        write_grids(out, grids, DetailLevel::Standard, width);
    }
    if let Some(outcomes) = &outcomes {
        displayed.extend(write_table(out, outcomes, width));
    }
    out.push('\n');
    displayed.extend(write_table(out, &others, width));
    metric_tables::write_settle_notes(out, &chosen.others, width);
    displayed
}

/// Writes a table, and returns its metrics.
fn write_table(out: &mut String, table: &Sheet, width: usize) -> Vec<Query> {
    sheet::write(out, table, width);
    table.all_columns().flat_map(|column| column.queries.clone()).collect()
}

fn write_grids(out: &mut String, grids: &Grids<'_>, level: DetailLevel, width: usize) {
    out.push_str(&grid::render(grids));
    sheet::write_notes(out, &grids.legend(level), &grids.findings(), width);
}

pub(super) fn write_violated_steps(out: &mut String, sweep: &SweepSummary, verbosity: Verbosity, width: usize) {
    let steps = &sweep.violated_steps;
    let limit = verbosity.item_limit(3);
    for ViolatedStep { setting, seed, step } in steps.iter().take(limit) {
        let script = sweep.settings.get(*setting as usize).map_or(&[][..], |setting| &setting.script);
        let setting_prefix = if sweep.settings.len() > 1 {
            format!("{}, ", sweep.setting_name(*setting as usize))
        } else {
            String::new()
        };
        let text = format!("{setting_prefix}seed {seed}: {} had an unexpected result", step_label(step, script));
        write_paragraph(out, &format!("  {RED}✗{RESET} "), 4, &text, width, "");
    }
    if steps.len() > limit {
        let runs = pluralize(steps.len() - limit, "more run");
        let _ = writeln!(out, "  {RED}✗{RESET} {runs} had unexpected step results");
    }
}

/// Writes the Pareto frontier, and why settings are or are not on it.
fn write_frontier(out: &mut String, frontier: &Frontier, width: usize) {
    out.push('\n');
    let (color, style) = if frontier.conclusive { (GREEN, "") } else { (DIM, DIM) };
    for statement in &frontier.statements {
        write_paragraph(out, &format!("  {color}▸{RESET} "), 4, statement, width, style);
    }
    let texts = frontier
        .dominated
        .iter()
        .map(|dominated| &dominated.text)
        .chain(frontier.trade_offs.iter().map(|trade_off| &trade_off.text));
    for text in texts {
        write_paragraph(out, &format!("  {DIM}·{RESET} "), 4, text, width, "");
    }
    if !frontier.notes.is_empty() {
        write_paragraph(out, "    ", 4, &frontier.notes.join("; "), width, DIM);
    }
    out.push('\n');
}
