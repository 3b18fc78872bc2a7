//! What the clients of several settings saw: a row for each setting and group, and the phases side by side.

use super::measure::{Measure, is_as_before};
use super::{
    Contents, OPERATIONS_MIN, Sheet, SheetColumn, SheetRow, clients, during_note, findings, window_label, windows,
};
use crate::campaign::advice::answer::Fit;
use crate::campaign::harms::{Among, CheckHarmKind, HarmKind};
use crate::check::Verdict;
use crate::check::expectation::Query;
use crate::measure::wording::{brief, counted, share, significant};
use crate::results::numbers::{Cell, Statistic};
use crate::results::outcomes::{Outcome, PHASES, WHOLE, find};
use crate::results::summary::{SettingOfSweep, SummaryOfSweep};
use crate::scenario::sweep::written_name;
use crate::view::cell::{NO_DATA, text};

pub(in crate::view) const SETTINGS_ON_A_SCREEN: usize = 20;

pub(in crate::view) fn of_sweep(sweep: &SummaryOfSweep, contents: Contents) -> Sheet {
    let all = &sweep.outcomes[..];
    let has_load = all.iter().any(|one| one.count >= OPERATIONS_MIN) && !sweep.is_script();
    let (windows, settings) = (windows(all), shown_settings(sweep, contents));
    let listed = clients::listed(all, &windows, contents);
    let names = || [""].into_iter().chain(listed.clients.iter().map(|(name, _)| *name));
    let places = settings.iter().flat_map(|setting| names().map(move |clients| (*setting, clients)));
    let places =
        Vec::from_iter(places.filter(|(at, clients)| clients.is_empty() || find(all, *at, WHOLE, clients).is_some()));
    let of_window = |window: &str| {
        let own = listed.in_window(window);
        let row = |(at, clients): &(usize, &str)| {
            own.contains(clients).then(|| (find(all, *at, window, clients), sweep.settings.get(*at)))
        };
        Vec::from_iter(places.iter().map(row))
    };
    let (mut columns, mut measures, mut shown, mut repeats) = (Vec::new(), Vec::new(), Vec::new(), false);
    let mut without_columns = Vec::new();
    for window in windows.iter().filter(|_| has_load) {
        let (rows, phase) =
            (of_window(window), if *window == WHOLE { "" } else { window_label(window, sweep.setup.as_ref()) });
        let outcomes = Vec::from_iter(rows.iter().filter_map(|row| row.as_ref()?.0));
        let mut latencies = if contents == Contents::Harms { Vec::new() } else { Measure::latencies(&outcomes) };
        if contents == Contents::Usual && PHASES[1..].contains(window) {
            let count = latencies.len();
            latencies.retain(|measure| !outcomes.iter().all(|one| repeats_before(*measure, one, all)));
            repeats |= latencies.len() < count;
        }
        let own = [Measure::harms(&outcomes), latencies].concat();
        without_columns.extend((own.is_empty() && contents == Contents::Usual && *window != WHOLE).then_some(phase));
        columns.extend(own.iter().map(|measure| measure.column(phase, &rows)));
        measures.extend(own);
        shown.extend(outcomes);
    }
    let mut legend = findings::legend(&columns, &measures, &shown);
    legend.extend(left_out(&without_columns, repeats));
    legend.extend(findings::despite_overlap(sweep));
    legend.extend(
        during_note(&windows, sweep.setup.as_ref())
            .filter(|_| !columns.is_empty())
            .into_iter()
            .chain(listed.note.clone()),
    );
    let runs = sweep.settings.iter().map(|one| one.runs).min().unwrap_or(1);
    legend.extend((contents != Contents::Harms && has_load).then(|| findings::p999_hint(all, runs, false)).flatten());
    let more = sweep.settings.len() - settings.len();
    legend.extend((more > 0).then(|| format!("{} with --details", counted(more, "more setting"))));
    let findings = findings::of_table(sweep, !columns.is_empty());
    let mut rarer = Vec::new();
    for (kind, column) in lasting_harms(sweep, &places) {
        let is_main = [CheckHarmKind::LostWrites, CheckHarmKind::ShadowedWrites].contains(&kind) && !sweep.is_script();
        match is_main || contents == Contents::All {
            true => columns.push(column),
            false => rarer.extend(findings::by_name(sweep, kind).map(|sentence| (column, sentence))),
        }
    }
    let (labels, rows) = labels(sweep, &places, contents == Contents::All);
    Sheet { labels, rows, columns, rarer, findings, legend }
}

/// Says which phases are missing altogether, or else that some latencies are.
pub(in crate::view) fn left_out(phases: &[&str], has_repeats: bool) -> Option<String> {
    match phases {
        [] => has_repeats.then(|| "latencies within 10% of before are left out".into()),
        _ => Some(format!("{}: no harm; latencies within 10% of before are left out", phases.join(" and "))),
    }
}

/// Whether a latency of a later phase says nothing new.
fn repeats_before(measure: Measure, outcome: &Outcome, all: &[Outcome]) -> bool {
    let before = find(all, outcome.setting, PHASES[0], &outcome.clients).and_then(|before| measure.value(before));
    measure.value(outcome).is_none_or(|ms| before.is_some_and(|before| is_as_before(ms, before)))
}

/// Of a long sweep: the best of its answer, the violated settings, the worst by each number, and an even selection.
fn shown_settings(sweep: &SummaryOfSweep, contents: Contents) -> Vec<usize> {
    let count = sweep.settings.len();
    if count <= SETTINGS_ON_A_SCREEN || contents == Contents::All {
        return (0..count).collect();
    }
    let all = Vec::from_iter(&sweep.outcomes);
    let worst = [Measure::harms(&all), Measure::latencies(&all)].concat().into_iter().filter_map(|measure| {
        let values = all.iter().filter_map(|one| Some((measure.value(one)?, one.setting)));
        values.max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, setting)| setting)
    });
    let losses = sweep.harms.iter().filter(|harm| harm.kind == HarmKind::LostWrites && harm.total > 0);
    let most_lost = losses.max_by(|a, b| a.fraction.total_cmp(&b.fraction)).map(|harm| harm.setting);
    let ranked = sweep.answer.iter().flat_map(|answer| &answer.settings).map(|one| one.setting);
    let violated = sweep.expect.iter().filter(|one| one.held == Verdict::Broken).map(|one| one.setting);
    let even = (0..SETTINGS_ON_A_SCREEN).map(|row| row * (count - 1) / (SETTINGS_ON_A_SCREEN - 1));
    let first = ranked.take(SETTINGS_ON_A_SCREEN / 2).chain(violated.take(3)).chain(most_lost).chain(worst);
    let mut shown: Vec<usize> = Vec::new();
    for setting in first.chain(even.clone().step_by(2)).chain(even).filter(|setting| *setting < count) {
        shown.extend((shown.len() < SETTINGS_ON_A_SCREEN && !shown.contains(&setting)).then_some(setting));
    }
    shown.sort_unstable();
    shown
}

/// The columns of the harms that are counted for whole runs: a share of the acknowledged writes, or a count per run.
fn lasting_harms(sweep: &SummaryOfSweep, places: &[(usize, &str)]) -> Vec<(CheckHarmKind, SheetColumn)> {
    let lost = |at: usize| sweep.harms.iter().find(|harm| (harm.setting, harm.kind) == (at, HarmKind::LostWrites));
    let total = |kind: CheckHarmKind, one: &SettingOfSweep| match kind {
        CheckHarmKind::LostWrites => lost(one.setting).map_or(0, |harm| harm.total),
        _ => one.other_harms.get(kind.key()).copied().unwrap_or(0),
    };
    let column = |kind: CheckHarmKind| {
        let declared = kind.declaration();
        let is_share = declared.among == Among::AcknowledgedWrites;
        let cell = |at: usize| {
            let one = sweep.settings.get(at)?;
            let among = if is_share { lost(at)?.operations } else { one.runs as u64 };
            let value = Cell::new((total(kind, one) as f64 / among.max(1) as f64, None), Statistic::Pooled);
            let number = |value: f64| {
                if is_share { share(value.min(1.0)) } else { brief(significant(value, 3).max(value.floor())) }
            };
            Some(text(&one.with_zero(&declared.metric, value), &number))
        };
        let cells = places.iter().map(|(at, clients)| match clients.is_empty() {
            true => cell(*at).unwrap_or_else(|| NO_DATA.into()),
            false => String::new(),
        });
        let (first, last) = declared.noun[1].rsplit_once(' ').unwrap_or_default();
        let per_run = if is_share || sweep.settings.iter().all(|one| one.runs == 1) { "" } else { " per run" };
        let metrics = [&declared.metric].into_iter().chain(&declared.related);
        SheetColumn {
            name: vec![first.into(), format!("{last}{per_run}")],
            cells: cells.collect(),
            queries: metrics.map(|metric| Query { metric: metric.clone(), narrow: Default::default() }).collect(),
            ..SheetColumn::default()
        }
    };
    let kinds = [CheckHarmKind::LostWrites].into_iter().chain(CheckHarmKind::others());
    kinds
        .filter(|kind| sweep.settings.iter().any(|one| total(*kind, one) > 0))
        .map(|kind| (kind, column(kind)))
        .collect()
}

/// The sign of a setting's verdict, if the sweep has an answer or has not passed.
pub(in crate::view) fn verdict_sign(sweep: &SummaryOfSweep, setting: usize) -> Option<&'static str> {
    if let Some(answer) = &sweep.answer {
        return answer.settings.iter().find(|one| one.setting == setting).map(|one| match one.fit {
            Fit::Meets => "✓",
            Fit::Undecided => "?",
            Fit::Fails => "✗",
        });
    }
    let of_steps = sweep.violated_steps.iter().map(|one| (one.setting as usize, Verdict::Broken));
    let all = sweep.expect.iter().map(|one| (one.setting, one.held)).chain(of_steps);
    all.clone().find(|(_, verdict)| *verdict != Verdict::Held)?;
    Some(match all.filter(|(at, _)| *at == setting).map(|(_, verdict)| verdict).max() {
        Some(Verdict::Broken) => "✗",
        Some(Verdict::NotJudged) => "?",
        Some(Verdict::Held) => "✓",
        None if sweep.has_step_expectations => "✓",
        None => " ",
    })
}

/// The headings and the names of the rows: verdict, number and values of each setting, and its seeds if their number varies.
fn labels(sweep: &SummaryOfSweep, places: &[(usize, &str)], has_numbers: bool) -> (Vec<String>, Vec<SheetRow>) {
    type Label<'a> = (String, Box<dyn Fn(&SettingOfSweep) -> String + 'a>);
    let mut all: Vec<Label<'_>> = Vec::new();
    if sweep.settings.iter().any(|one| verdict_sign(sweep, one.setting).is_some()) {
        all.push((String::new(), Box::new(|one| verdict_sign(sweep, one.setting).unwrap_or_default().into())));
    }
    if has_numbers && !sweep.axes.is_empty() {
        all.push(("#".into(), Box::new(|one| one.setting.to_string())));
    }
    for axis in &sweep.axes {
        all.push((
            written_name(&axis.name).into(),
            Box::new(|one| one.values.get(&axis.name).cloned().unwrap_or_default()),
        ));
    }
    // Named points may stand for quorums that their names do not tell.
    let quorums = |one: &SettingOfSweep| [one.n, one.r, one.w];
    let varies = |at: &usize| sweep.settings.windows(2).any(|two| quorums(&two[0])[*at] != quorums(&two[1])[*at]);
    let is_named = |one: &SettingOfSweep| {
        one.levels.is_none() && one.values.0.iter().all(|(_, label)| !label.contains(char::is_numeric))
    };
    if (0..3).filter(varies).count() > 1 && sweep.settings.iter().all(is_named) {
        all.push(("N/R/W".into(), Box::new(|one| format!("{}/{}/{}", one.n, one.r, one.w))));
    }
    if sweep.settings.windows(2).any(|two| two[0].runs != two[1].runs) {
        all.push(("seeds".into(), Box::new(|one| one.runs.to_string())));
    }
    let has_clients = places.iter().any(|(_, clients)| !clients.is_empty());
    let row = |(at, clients): &(usize, &str)| {
        let own =
            all.iter().map(|(_, label)| if clients.is_empty() { label(&sweep.settings[*at]) } else { String::new() });
        let whose = has_clients.then(|| if clients.is_empty() { "all" } else { clients }.to_string());
        SheetRow { labels: own.chain(whose).collect(), setting: clients.is_empty().then_some(*at) }
    };
    let rows = places.iter().map(row).collect();
    (all.into_iter().map(|(heading, _)| heading).chain(has_clients.then(|| "clients".into())).collect(), rows)
}

/// A sheet with a numbered row for each setting, and no columns yet.
#[cfg(feature = "cli")]
pub(in crate::view) fn numbered(sweep: &SummaryOfSweep) -> Sheet {
    let (labels, rows) = labels(sweep, &Vec::from_iter((0..sweep.settings.len()).map(|at| (at, ""))), true);
    Sheet { labels, rows, ..Sheet::default() }
}
