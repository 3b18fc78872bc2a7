//! What the clients of one run or one setting saw: a row for each phase, and below it one for each group.

use super::measure::Measure;
use super::{Contents, OPERATIONS_MIN, Sheet, SheetRow, clients, during_note, findings, window_label, windows};
use crate::results::outcomes::{Outcome, WHOLE, of_setting};
use crate::results::setup::Setup;
use crate::results::summary::{SettingOfSweep, SummaryOfRun, SummaryOfSweep};

pub(in crate::view) fn of_run(run: &SummaryOfRun, contents: Contents) -> Sheet {
    let mut sheet = table(&run.outcomes, None, run.setup.as_ref(), contents);
    let sample = run.overview.as_ref().map_or(1, |overview| overview.sample);
    if !sheet.columns.is_empty() {
        sheet.legend.extend((sample > 1).then(|| findings::sample_note(sample)));
        sheet.legend.extend(findings::longer_for_p999(&run.outcomes));
        let has_warmup = sheet.rows.len() > 1 && run.faults.iter().any(|fault| fault.in_warmup);
        sheet.legend.extend(has_warmup.then(|| "the fault's time includes the warm-up".into()));
    }
    Sheet { findings: findings::of_run(run, !sheet.columns.is_empty()), ..sheet }
}

pub(in crate::view) fn of_one_setting(sweep: &SummaryOfSweep, setting: usize, contents: Contents) -> Sheet {
    let (own, outcomes) = (sweep.settings.get(setting), of_setting(&sweep.outcomes, setting));
    let mut sheet = table(outcomes, own, sweep.setup.as_ref(), contents);
    if !sheet.columns.is_empty() {
        let runs = own.map_or(1, |setting| setting.runs);
        sheet
            .legend
            .extend((contents != Contents::Harms).then(|| findings::p999_hint(outcomes, runs, false)).flatten());
        sheet.legend.extend(findings::seeds_note(sweep, runs));
    }
    Sheet { findings: findings::of_one_setting(sweep, setting, !sheet.columns.is_empty()), ..sheet }
}

fn table(all: &[Outcome], setting: Option<&SettingOfSweep>, setup: Option<&Setup>, contents: Contents) -> Sheet {
    let runs = setting.map_or(1, |setting| setting.runs as u64);
    if all.iter().all(|one| one.count < OPERATIONS_MIN * runs) {
        return Sheet::default();
    }
    let mut windows = windows(all);
    if contents == Contents::All && windows != [WHOLE] {
        windows.insert(0, WHOLE);
    }
    let listed = clients::listed(all, &windows, contents);
    let places =
        windows.iter().flat_map(|window| listed.in_window(window).into_iter().map(move |clients| (*window, clients)));
    let shown = Vec::from_iter(
        places.filter_map(|(window, clients)| all.iter().find(|one| one.window == window && one.clients == clients)),
    );
    let mut measures = Measure::harms(&shown);
    measures.extend(if contents == Contents::Harms { Vec::new() } else { Measure::latencies(&shown) });
    if measures.is_empty() && contents == Contents::Harms {
        return Sheet::default();
    }
    let label = |one: &Outcome| match &one.clients[..] {
        "" => window_label(&one.window, setup).to_string(),
        clients => format!("  {clients}"),
    };
    let rows = Vec::from_iter(shown.iter().map(|one| Some((Some(*one), setting))));
    let columns = Vec::from_iter([Measure::Count].iter().chain(&measures).map(|measure| measure.column("", &rows)));
    let mut legend = findings::legend(&columns, &measures, &shown);
    legend.extend(during_note(&windows, setup).into_iter().chain(listed.note));
    Sheet {
        labels: vec![String::new()],
        rows: shown.iter().map(|one| SheetRow { labels: vec![label(one)], setting: None }).collect(),
        columns,
        legend,
        ..Sheet::default()
    }
}
