//! The table of client outcomes for a sweep: a block of rows for each phase, with a row for each setting.

use dynamo_sim_results::outcomes::{ALL_CLIENTS, Outcome, Window, find};
use dynamo_sim_results::summary::SweepSummary;

use super::clients::ClientRows;
use super::labels::{RowKey, labelled_sheet};
use super::measure::RowSource;
use super::selection::{shown_settings, unlisted_note};
use super::{DetailLevel, Sheet, SheetColumn, findings, legend, metrics, run_harms, shorten};
use crate::columns::{Columns, loaded_outcomes, measures};

/// Builds the table. At the full level, client groups and regions get rows, and grids do not limit the measures.
pub(crate) fn sweep_sheet(sweep: &SweepSummary, chosen: &Columns<'_>, level: DetailLevel) -> Sheet {
    let table = loaded_outcomes(sweep);
    let is_full = level == DetailLevel::Full;
    let clients = is_full.then(|| ClientRows::new(table, &chosen.windows, level));
    let keys = row_keys(sweep, &chosen.windows, clients.as_ref());
    let rows: Vec<_> = keys.iter().map(|key| row_source(sweep, table, key)).collect();
    let outcomes: Vec<_> = rows.iter().filter_map(RowSource::outcome).collect();
    let measures = if is_full { measures::for_table(sweep, &outcomes) } else { chosen.measures.clone() };
    let mut columns: Vec<SheetColumn> =
        measures.iter().map(|measure| measure.column(&rows, sweep.is_sampled)).collect();
    let mut notes = legend::cell_notes(table, &columns, &measures, &outcomes);
    // A script has too few operations for rates.
    let mut harm_sentences = Vec::new();
    if sweep.is_script() && !is_full {
        harm_sentences
            .extend(run_harms::seen(sweep).into_iter().filter_map(|kind| run_harms::harm_sentence(sweep, kind)));
    } else {
        columns.extend(run_harms::columns(sweep, &keys));
    }

    let settings = shown_settings(sweep, level);
    let mut sheet = match level {
        DetailLevel::Full => Sheet { columns, ..labelled_sheet(sweep, &keys, true) },
        DetailLevel::Standard | DetailLevel::HarmsOnly => shorten::shortened_sheet(sweep, &keys, columns, &settings),
    };

    notes.extend(legend::quorum_overlap_note(sweep));
    if !measures.is_empty() {
        notes.extend(legend::during_note(&chosen.windows, sweep.setup.as_ref()));
        notes.extend(legend::varying_load_note(sweep));
    }
    if !table.is_empty() {
        notes.extend(legend::missing_latencies_note(sweep));
        notes.extend(legend::sweep_p999_note(sweep, table, level));
    }
    if sheet.rows.iter().any(|row| row.setting.is_some()) {
        notes.extend(unlisted_note(sweep, &settings));
    }
    if sheet.all_columns().next().is_some() {
        notes.extend(metrics::outcome_notes(sweep, &sheet));
        sheet.legend = notes;
    }
    sheet.findings = findings::for_sweep_table(sweep, !measures.is_empty());
    sheet.findings.harms.splice(..0, harm_sentences);
    if !is_full {
        sheet.findings.harms.extend(findings::unsynced_sentence(sweep, chosen));
    }
    sheet
}

fn row_keys<'a>(sweep: &SweepSummary, blocks: &[Window], clients: Option<&ClientRows<'a>>) -> Vec<RowKey<'a>> {
    let mut keys = Vec::new();
    for &window in blocks {
        let names = clients.map_or(vec![ALL_CLIENTS], |clients| clients.names(window));
        for setting in 0..sweep.settings.len() {
            for &name in &names {
                if name == ALL_CLIENTS || find(&sweep.outcomes, setting, window, name).is_some() {
                    keys.push(RowKey { window, setting: Some(setting), clients: name });
                }
            }
        }
    }
    keys
}

fn row_source<'a>(sweep: &'a SweepSummary, table: &'a [Outcome], key: &RowKey<'_>) -> RowSource<'a> {
    match key.setting.and_then(|setting| find(table, setting, key.window, key.clients)) {
        _ if key.setting.is_some_and(|setting| sweep.has_failed(setting)) => RowSource::Failed,
        Some(outcome) => RowSource::Setting(outcome, &sweep.settings[outcome.setting]),
        None => RowSource::NoOperations,
    }
}
