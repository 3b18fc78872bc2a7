//! The table of client outcomes for one run or setting: one row per phase, followed by a row per client group.

use dynamo_sim_results::Setup;
use dynamo_sim_results::outcomes::{OPERATIONS_MIN, Outcome, Window, for_setting, windows};
use dynamo_sim_results::summary::{SettingSummary, SingleRunSummary, SweepSummary};

use super::clients::ClientRows;
use super::labels::window_label;
use super::measure::{self, Measure, RowSource};
use super::{DetailLevel, Sheet, SheetRow, by_operation, findings, legend, whole_run};

pub(crate) fn run_sheet(run: &SingleRunSummary, level: DetailLevel) -> Sheet {
    let mut sheet = phase_rows(&run.outcomes, None, run.setup.as_ref(), legend::sample_factor(run) > 1, level);
    let has_table = !sheet.columns.is_empty();
    if has_table {
        sheet.legend.extend(legend::sample_note(run));
        sheet.legend.extend(legend::run_p999_note(&run.outcomes));
        if sheet.rows.len() > 1 && run.faults.iter().any(|fault| fault.in_warmup) {
            sheet.legend.push("the fault window includes the warm-up".into());
        }
    }
    if level == DetailLevel::Full && run.outcomes.iter().any(|outcome| outcome.count > 0) {
        let windows = listed_windows(&run.outcomes, level);
        let outcomes = listed_outcomes(&run.outcomes, &windows, &ClientRows::new(&run.outcomes, &windows, level));
        let labelled = outcomes.into_iter().map(|outcome| (row_label(outcome, run.setup.as_ref()), outcome));
        by_operation::expand(&mut sheet, run, &Vec::from_iter(labelled));
        if !has_table {
            sheet.legend.insert(0, "latencies in ms".into());
        }
    }
    sheet.findings = findings::for_run(run, has_table);
    sheet
}

pub(crate) fn setting_sheet(sweep: &SweepSummary, index: usize, level: DetailLevel) -> Sheet {
    let Some(setting) = sweep.settings.get(index) else { return Sheet::default() };
    let table = for_setting(&sweep.outcomes, index);
    let mut sheet = phase_rows(table, Some(setting), sweep.setup.as_ref(), sweep.is_sampled, level);
    let has_table = !sheet.columns.is_empty();
    if has_table {
        if level != DetailLevel::HarmsOnly {
            sheet.legend.extend(legend::missing_latencies_note(sweep));
            sheet.legend.extend(legend::sweep_p999_note(sweep, table, level));
        }
        sheet.legend.extend(legend::seeds_note(sweep, setting.runs));
    }
    sheet.findings = findings::setting_findings(sweep, setting, has_table);
    sheet
}

/// Builds a sheet with a row per phase. `setting` is `None` for a single run.
fn phase_rows(
    table: &[Outcome],
    setting: Option<&SettingSummary>,
    setup: Option<&Setup>,
    is_sampled: bool,
    level: DetailLevel,
) -> Sheet {
    let runs = setting.map_or(1, |setting| setting.runs as u64);
    if table.iter().all(|outcome| outcome.count < OPERATIONS_MIN * runs) {
        return Sheet::default();
    }
    let windows = listed_windows(table, level);
    let clients = ClientRows::new(table, &windows, level);
    let mut shown = listed_outcomes(table, &windows, &clients);
    if level == DetailLevel::Standard && !whole_run::extra_percentiles(table).is_empty() {
        shown.extend(table.iter().find(|outcome| outcome.window == Window::Whole && outcome.covers_all_clients()));
    }

    let mut measures = match level {
        DetailLevel::HarmsOnly => measure::harm_measures(&shown),
        DetailLevel::Standard | DetailLevel::Full => measure::all_measures(table, &shown),
    };
    if level == DetailLevel::HarmsOnly && measures.is_empty() {
        return Sheet::default();
    }
    measures.insert(0, Measure::Count);

    let mut sheet = Sheet { labels: vec![String::new()], ..Sheet::default() };
    let mut rows = Vec::new();
    for outcome in &shown {
        rows.push(setting.map_or(RowSource::Run(outcome), |setting| RowSource::Setting(outcome, setting)));
        sheet.rows.push(SheetRow { labels: vec![row_label(outcome, setup)], setting: None });
    }
    sheet.columns = measures.iter().map(|measure| measure.column(&rows, is_sampled)).collect();
    sheet.legend = legend::cell_notes(table, &sheet.columns, &measures, &shown);
    sheet.legend.extend(legend::during_note(&windows, setup));
    sheet.legend.extend(clients.unlisted_note());
    sheet
}

fn listed_windows(table: &[Outcome], level: DetailLevel) -> Vec<Window> {
    let mut windows = windows(table);
    if level == DetailLevel::Full && windows != [Window::Whole] {
        windows.insert(0, Window::Whole);
    }
    windows
}

fn listed_outcomes<'a>(table: &'a [Outcome], windows: &[Window], clients: &ClientRows) -> Vec<&'a Outcome> {
    let mut listed = Vec::new();
    for window in windows {
        for name in clients.names(*window) {
            listed.extend(table.iter().find(|outcome| outcome.window == *window && outcome.clients == name));
        }
    }
    listed
}

fn row_label(outcome: &Outcome, setup: Option<&Setup>) -> String {
    if outcome.covers_all_clients() {
        window_label(outcome.window, setup).into()
    } else {
        format!("  {}", outcome.clients)
    }
}
