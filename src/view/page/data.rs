//! The data that the HTML report embeds: the files of a run or a sweep as one JSON value.

use std::path::Path;

use serde_json::{Value as Json, json};

use crate::encoding::Encoded;
use crate::measure::humanize::capitalize;
use crate::results::error::{Cause, StoredError};
use crate::results::reader::{Results, RunFiles, SweepFiles, Table};
use crate::results::summary::SummaryOfSweep;
use crate::scenario::sweep::written_name;
use crate::view::cases::{CaseSheet, Selection};
use crate::view::caveats::Caveats;
use crate::view::form::tail::TailTable;
use crate::view::form::{self, Contents, Sheet};
use crate::view::{ONE_WORKER, assumed_delays, replicas};

/// Builds the JSON data of a page.
///
/// # Errors
/// Fails if a result file lacks something that the page needs.
pub(super) fn page_data(results: &Results) -> Result<Json, StoredError> {
    match results {
        Results::Run(run) => Ok(of_run(run)),
        Results::Sweep(sweep) => of_sweep(sweep),
    }
}

fn of_run(run: &RunFiles) -> Json {
    json!({
        "kind": "run",
        "name": run.values.scenario,
        "title": format!("run of seed {}", run.values.seed),
        "about": run.values.shown_about(),
        "notices": notices(Caveats::of_run(&run.values)),
        "ran": form::setup::run_lines(&run.values),
        "seen": sheet(form::by_phase::run_sheet(&run.values, Contents::Usual)),
        "replicas": replicas::describe(&run.values).map(|(_, text)| capitalize(&text)),
        "topics": crate::view::topics::lines(&run.values, Contents::Usual),
        "one_worker": run.values.assumes_one_worker.then_some(ONE_WORKER),
        "assumed_delays": assumed_delays(&run.values.assumed_delays, usize::MAX),
        "has_step_expectations": run.values.steps.iter().any(|step| step.held.is_some()),
        "summary": run.values.encode(),
        "manifest": run.origin.encode(),
        "scenario": run.scenario,
        "tail": tail_tables(form::tail::run_tables(&run.values)),
    })
}

/// Returns the commands that reproduce the first violating runs. They contain no path, so that the page does not depend
/// on where the results are stored.
fn repeats(sweep: &SweepFiles) -> Vec<String> {
    let setting = |number| (sweep.values.settings.len() > 1).then_some(number);
    let runs = sweep.values.violating_runs.iter().take(3);
    runs.map(|run| crate::results::command::replay(Path::new(""), &sweep.origin, setting(run.setting), run.seed))
        .collect()
}

fn of_sweep(sweep: &SweepFiles) -> Result<Json, StoredError> {
    let shown = sweep.values.as_shown();
    let mut data = json!({
        "kind": "sweep",
        "name": sweep.values.scenario,
        "title": "sweep",
        "about": sweep.values.shown_about(),
        "headline": if shown.answer.is_none() { crate::view::cases::headline(&shown) } else { None },
        "ran": form::setup::sweep_lines(&shown),
        "seen": seen_in_sweep(&shown, sweep.origin.is_choice()).map(sheet),
        "one_worker": sweep.values.assumes_one_worker.then_some(ONE_WORKER),
        "has_step_expectations": sweep.values.has_step_expectations,
        "assumed_delays": assumed_delays(&sweep.values.assumed_delays(), usize::MAX),
        "notices": notices(Caveats::of_sweep(&shown)),
        "repeats": repeats(sweep),
        "cases": cases(&sweep.values, sweep.origin.is_choice()),
        "manifest": sweep.origin.encode(),
        "scenario": sweep.scenario,
        "axis_names": sweep.values.axes.iter().map(|axis| (&axis.name[..], written_name(&axis.name))).collect::<Json>(),
        "runs": sweep.run_count(),
    });
    // These large values are assigned separately, because `json!` would copy them.
    data["summary"] = shown.encode();
    // The page already has the formatted tables for the parts of these that it shows.
    data["summary"].as_object_mut().map(|summary| summary.shift_remove("outcomes"));
    data["summary"].as_object_mut().map(|summary| summary.shift_remove("tail"));
    data["tail"] = tail_tables(form::tail::sweep_tables(&shown));
    data["staleness"] = rows(&sweep.path.join("staleness.csv"), &sweep.staleness)?;
    Ok(data)
}

/// Builds the table of client outcomes. For `choose`, it covers the top-ranked setting. Returns `None` for a sweep with
/// cases, which have their own table.
fn seen_in_sweep(sweep: &SummaryOfSweep, is_choice: bool) -> Option<Sheet> {
    let first = sweep.answer.iter().flat_map(|answer| &answer.settings).next().map_or(0, |fit| fit.setting);
    if sweep.has_cases() {
        return None;
    }
    Some(match sweep.settings.len() {
        1 => form::by_phase::setting_sheet(sweep, 0, Contents::Usual),
        _ if is_choice => Sheet {
            labels: vec![sweep.name_of(first).into()],
            ..form::by_phase::setting_sheet(sweep, first, Contents::Usual)
        },
        _ => form::by_setting::sweep_sheet(sweep, Contents::Usual),
    })
}

fn sheet(mut sheet: Sheet) -> Json {
    sheet.columns.extend(sheet.rarer.drain(..).map(|(column, _)| column));
    let columns = sheet.columns.iter().map(|column| {
        let name = format!("{} {}", column.subject, column.name.join(" "));
        json!({ "phase": column.phase, "name": name.trim(), "cells": column.cells, "harmed": column.harmed_rows })
    });
    json!({
        "labels": sheet.labels,
        "rows": sheet.rows.iter().map(|row| &row.labels).collect::<Vec<_>>(),
        "columns": Vec::from_iter(columns),
        "findings": sheet.findings.harms.join(" "),
        "unseen": sheet.findings.unseen,
        "legend": sheet.full_legend().join("; "),
    })
}

fn tail_tables(tables: Vec<TailTable>) -> Json {
    tables
        .into_iter()
        .map(|table| json!({ "above": table.above, "sheet": sheet(table.sheet), "below": table.below }))
        .collect()
}

fn notices(Caveats { left_out, voiding, warnings, weakening, informing, .. }: Caveats) -> Json {
    let warnings = [left_out, voiding, warnings].concat();
    let informing: Vec<_> = informing.into_iter().map(|notice| notice.text).collect();
    json!({ "warnings": warnings, "weakening": weakening, "informing": informing })
}

/// Encodes the table of cases as the terminal shows it, plus the full table if the short one omits rows.
fn cases(sweep: &SummaryOfSweep, is_choice: bool) -> Option<Json> {
    let sheet = |selection| CaseSheet::from_sweep(sweep, selection, usize::MAX);
    let chosen = if is_choice { sheet(Selection::WorstOfTheAnswer) } else { None };
    let CaseSheet { rows, losses, findings, legend, assumptions, .. } = chosen.or_else(|| sheet(Selection::Worst))?;
    let full = sheet(Selection::All).map(|all_rows| all_rows.rows).filter(|all_rows| all_rows.len() > rows.len());
    Some(json!({
        "rows": rows, "all": full, "losses": losses, "findings": findings, "legend": legend, "assumptions": assumptions,
    }))
}

/// Encodes a table as header and rows. Cells stay strings, so that the page shows exactly what the file contains.
fn rows(path: &Path, table: &Table) -> Result<Json, StoredError> {
    if !table.has("setting") {
        return Err(Cause::NoColumn("setting").at_line(path, 1));
    }
    let rows: Json = table.rows().map(|row| row.texts().collect::<Json>()).collect();
    Ok(Json::from_iter([("header", json!(table.header())), ("rows", rows)]))
}
