//! The table of client outcomes for a sweep: a block of rows for each phase, with a row for each setting.

use dynamo_sim_results::outcomes::{ALL_CLIENTS, OPERATIONS_MIN, Outcome, Window, find, windows};
use dynamo_sim_results::summary::SweepSummary;

use super::clients::ClientRows;
use super::labels::{RowKey, labelled_sheet};
use super::measure::{self, Measure, RowSource};
use super::selection::{shown_settings, unlisted_note};
use super::{DetailLevel, Sheet, SheetColumn, findings, legend, run_harms, shorten, whole_run};

pub(crate) fn sweep_sheet(sweep: &SweepSummary, level: DetailLevel) -> Sheet {
    let has_load = !sweep.is_script() && sweep.outcomes.iter().any(|outcome| outcome.count >= OPERATIONS_MIN);
    let table = if has_load { &sweep.outcomes[..] } else { &[] };
    let (blocks, clients) = layout(sweep, table, level);

    let keys = row_keys(sweep, &blocks, &clients);
    let rows: Vec<_> = keys.iter().map(|key| row_source(sweep, table, key)).collect();
    let outcomes: Vec<_> = rows.iter().filter_map(RowSource::outcome).collect();
    let measures = sweep_measures(sweep, table, &outcomes);
    let mut columns: Vec<SheetColumn> =
        measures.iter().map(|measure| measure.column(&rows, sweep.is_sampled)).collect();
    let mut notes = legend::cell_notes(table, &columns, &measures, &outcomes);
    // A script has too few operations for rates.
    let mut harm_sentences = Vec::new();
    if sweep.is_script() && level != DetailLevel::Full {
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
        notes.extend(legend::during_note(&blocks, sweep.setup.as_ref()));
        notes.extend(legend::varying_load_note(sweep));
    }
    notes.extend(clients.unlisted_note());
    if has_load {
        notes.extend(legend::missing_latencies_note(sweep));
        notes.extend(legend::sweep_p999_note(sweep, table, level));
    }
    if sheet.rows.iter().any(|row| row.setting.is_some()) {
        notes.extend(unlisted_note(sweep, &settings));
    }
    sheet.legend = notes;
    sheet.findings = findings::for_sweep_table(sweep, !measures.is_empty());
    sheet.findings.harms.splice(..0, harm_sentences);
    sheet
}

/// Returns the outcomes behind the rows of the default table, before it is shortened.
pub(crate) fn row_outcomes(sweep: &SweepSummary) -> Vec<&Outcome> {
    let (blocks, clients) = layout(sweep, &sweep.outcomes, DetailLevel::Standard);
    let keys = row_keys(sweep, &blocks, &clients);
    keys.iter().filter_map(|key| find(&sweep.outcomes, key.setting?, key.window, key.clients)).collect()
}

/// Returns the windows that get a block of rows, and the clients that get a row in each.
fn layout<'a>(sweep: &SweepSummary, table: &'a [Outcome], level: DetailLevel) -> (Vec<Window>, ClientRows<'a>) {
    let mut blocks = windows(table);
    let has_whole_run_values = !whole_run::extra_percentiles(table).is_empty() || !run_harms::seen(sweep).is_empty();
    if has_whole_run_values && blocks != [Window::Whole] {
        blocks.push(Window::Whole);
    }
    let mut clients = ClientRows::new(table, &blocks, level);
    if level != DetailLevel::Full {
        clients.merge_agreeing_groups(table);
    }
    (blocks, clients)
}

fn row_keys<'a>(sweep: &SweepSummary, blocks: &[Window], clients: &ClientRows<'a>) -> Vec<RowKey<'a>> {
    let mut keys = Vec::new();
    for &window in blocks {
        let names = clients.names(window);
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

fn sweep_measures(sweep: &SweepSummary, table: &[Outcome], shown: &[&Outcome]) -> Vec<Measure> {
    let mut measures = measure::all_measures(table, shown);
    let listed = shown_settings(sweep, DetailLevel::Standard);
    let compared: Vec<_> = shown.iter().copied().filter(|outcome| listed.contains(&outcome.setting)).collect();
    measure::add_p90(&mut measures, &compared);
    // A brief fault may have only a few operations, whose percentages mean little without their number.
    let is_brief = |outcome: &&Outcome| outcome.covers_all_clients() && outcome.count < OPERATIONS_MIN;
    if shown.iter().any(|outcome| is_brief(outcome) && outcome.has_harm()) {
        measures.insert(0, Measure::Count);
    }
    measures
}
