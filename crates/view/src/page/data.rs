//! The data that the HTML report embeds: the files of a run or a sweep as one JSON value.

use crate::columns::Columns;
use crate::outcome_tables::grids::Grids;
use crate::outcome_tables::metrics::{metrics_sheet, others_sheet};
use std::path::Path;

use dynamo_sim_core::measure::humanize::capitalize;
use dynamo_sim_results::reader::{Results, RunFiles, SweepFiles, Table};
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{Cause, StoredError};
use dynamo_sim_scenario::sweep::original_axis_name;
use dynamo_sim_scenario::without_addresses;
use serde_json::{Value as Json, json};

use crate::cases::{CaseSelection, CaseSheet};
use crate::caveats::Caveats;
use crate::outcome_tables::tail::TailTable;
use crate::outcome_tables::{self, DetailLevel, Sheet};
use crate::{ONE_WORKER_NOTICE, assumed_delays_notice, replicas};

/// Builds the JSON data of a page.
///
/// # Errors
/// Fails if a result file lacks something that the page needs.
pub(super) fn page_data(results: &Results) -> Result<Json, StoredError> {
    match results {
        Results::Run(run) => Ok(run_data(run)),
        Results::Sweep(sweep) => sweep_data(sweep),
    }
}

fn run_data(run: &RunFiles) -> Json {
    json!({
        "kind": "run",
        "name": run.values.scenario,
        "title": format!("run with seed {}", run.values.seed),
        "about": run.values.shown_about(),
        "notices": notices_json(Caveats::from_run(&run.values)),
        "ran": outcome_tables::setup::run_lines(&run.values),
        "seen": sheet_json(outcome_tables::by_phase::run_sheet(&run.values, DetailLevel::Standard)),
        "replicas": replicas::describe(&run.values).map(|(_, text)| capitalize(&text)),
        "topics": crate::topics::lines(&run.values, DetailLevel::Standard),
        "one_worker": run.values.assumes_one_worker.then_some(ONE_WORKER_NOTICE),
        "assumed_delays": assumed_delays_notice(&run.values.assumed_delays, usize::MAX),
        "has_step_expectations": run.values.steps.iter().any(|step| step.held.is_some()),
        "summary": run.values,
        "manifest": run.origin,
        "scenario": without_addresses(&run.scenario),
        "tail": tail_tables_json(outcome_tables::tail::run_tables(&run.values)),
    })
}

/// Returns the commands that reproduce the first violating runs. They contain no path, so that the page does not depend
/// on where the results are stored.
fn replay_commands(sweep: &SweepFiles) -> Vec<String> {
    let setting = |number| (sweep.values.settings.len() > 1).then_some(number);
    let runs = sweep.values.violating_runs.iter().take(3);
    runs.map(|run| {
        dynamo_sim_results::command::replay_command(Path::new(""), &sweep.origin, setting(run.setting), run.seed)
    })
    .collect()
}

fn sweep_data(sweep: &SweepFiles) -> Result<Json, StoredError> {
    let shown = sweep.values.for_display();
    let mut data = json!({
        "kind": "sweep",
        "name": sweep.values.scenario,
        "title": "sweep",
        "about": sweep.values.shown_about(),
        "headline": if shown.answer.is_none() { crate::cases::headline(&shown) } else { None },
        "ran": outcome_tables::setup::sweep_lines(&shown),
        "one_worker": sweep.values.assumes_one_worker.then_some(ONE_WORKER_NOTICE),
        "has_step_expectations": sweep.values.has_step_expectations,
        "assumed_delays": assumed_delays_notice(&sweep.values.assumed_delays(), usize::MAX),
        "notices": notices_json(Caveats::from_sweep(&shown)),
        "repeats": replay_commands(sweep),
        "cases": cases_json(&sweep.values, sweep.origin.is_choice()),
        "manifest": sweep.origin,
        "scenario": without_addresses(&sweep.scenario),
        "axis_names": sweep.values.axes.iter().map(|axis| (&axis.name[..], original_axis_name(&axis.name))).collect::<Json>(),
        "runs": sweep.run_count(),
    });
    add_tables(&mut data, &shown, sweep.origin.is_choice());
    // These large values are assigned separately, because `json!` would copy them.
    data["summary"] = json!(shown);
    // The page uses the formatted outcome and tail tables, so it does not need their raw data.
    data["summary"].as_object_mut().map(|summary| summary.shift_remove("outcomes"));
    data["summary"].as_object_mut().map(|summary| summary.shift_remove("tail"));
    data["tail"] = tail_tables_json(outcome_tables::tail::sweep_tables(&shown));
    data["staleness"] = table_json(&sweep.path.join("staleness.csv"), &sweep.staleness)?;
    Ok(data)
}

/// Adds the tables or grids of the terminal. For `choose`, they cover the top-ranked setting. Cases have their own table:
/// they differ in duration, so their whole-run metrics are not comparable.
fn add_tables(data: &mut Json, sweep: &SweepSummary, is_choice: bool) {
    if sweep.has_cases() {
        return;
    }
    if is_choice || sweep.settings.len() == 1 {
        let first = sweep.answer.iter().flat_map(|answer| &answer.settings).next().map_or(0, |fit| fit.setting);
        let mut sheet = outcome_tables::by_phase::setting_sheet(sweep, first, DetailLevel::Standard);
        if sweep.settings.len() > 1 {
            sheet.labels = vec![sweep.setting_name(first).into()];
        }
        data["seen"] = sheet_json(sheet);
        return;
    }

    let chosen = Columns::choose(sweep);
    data["named"] = sheet_json(metrics_sheet(sweep, &chosen.named));
    data["others"] = sheet_json(others_sheet(sweep, &chosen));
    let Some(grids) = Grids::new(sweep, &chosen) else {
        data["seen"] = sheet_json(outcome_tables::by_setting::sweep_sheet(sweep, &chosen, DetailLevel::Standard));
        return;
    };
    let legend = grids.legend(DetailLevel::Standard);
    data["seen"] = sheet_json(Sheet { legend, findings: grids.findings(), ..Sheet::default() });
    data["seen"]["grids"] = json!(grids.panels());
}

fn sheet_json(sheet: Sheet) -> Json {
    let columns = sheet.columns.iter().map(|column| {
        let name = format!("{} {}", column.subject, column.name.join(" "));
        json!({ "name": name.trim(), "cells": column.cells, "harmed": column.harmed_rows })
    });
    json!({
        "labels": sheet.labels,
        "rows": sheet.rows.iter().map(|row| &row.labels).collect::<Vec<_>>(),
        "columns": Vec::from_iter(columns),
        "common": sheet.common_line(),
        "findings": sheet.findings.harms.join(" "),
        "unseen": sheet.findings.unseen,
        "legend": sheet.full_legend().join("; "),
    })
}

fn tail_tables_json(tables: Vec<TailTable>) -> Json {
    tables
        .into_iter()
        .map(|table| json!({ "above": table.above, "sheet": sheet_json(table.sheet), "below": table.below }))
        .collect()
}

fn notices_json(
    Caveats { omissions: left_out, critical: voiding, warnings, limitations: weakening, info: informing, .. }: Caveats,
) -> Json {
    let warnings = [left_out, voiding, warnings].concat();
    let informing: Vec<_> = informing.into_iter().map(|notice| notice.text).collect();
    json!({ "warnings": warnings, "weakening": weakening, "informing": informing })
}

/// Encodes the table of cases as the terminal shows it, plus the full table if the short one omits rows.
fn cases_json(sweep: &SweepSummary, is_choice: bool) -> Option<Json> {
    let sheet = |selection| CaseSheet::from_sweep(sweep, selection, usize::MAX);
    let chosen = if is_choice { sheet(CaseSelection::WorstOfRecommended) } else { None };
    let CaseSheet { rows, losses, findings, legend, assumptions, .. } =
        chosen.or_else(|| sheet(CaseSelection::Worst))?;
    let full = sheet(CaseSelection::All).map(|all_rows| all_rows.rows).filter(|all_rows| all_rows.len() > rows.len());
    Some(json!({
        "rows": rows, "all": full, "losses": losses, "findings": findings, "legend": legend, "assumptions": assumptions,
    }))
}

/// Encodes a table as header and rows. Cells stay strings, so that the page shows exactly what the file contains.
fn table_json(path: &Path, table: &Table) -> Result<Json, StoredError> {
    if !table.has("setting") {
        return Err(Cause::MissingColumn("setting").at_line(path, 1));
    }
    let rows: Json = table.rows().map(|row| row.texts().collect::<Json>()).collect();
    Ok(Json::from_iter([("header", json!(table.header())), ("rows", rows)]))
}
