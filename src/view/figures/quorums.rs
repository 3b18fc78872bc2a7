//! Every choice of R and W in a grid for each N: its harms in the cells, its latencies in the margins.

use super::availability::{fault_words, worst_failures};
use super::common::{Estimate, capital, distinct};
use super::harms::zero_note;
use super::levels::{self, Group, Latencies, Measures, Parameter, has_named_levels};
use super::phases::{self, Stages};
use super::settings::{Setting, Settings};
use crate::campaign::harms::HarmKind;
use crate::check::evaluate::median;
use crate::measure::wording::significant;
use crate::plot::apart;
use crate::plot::grids::{Cell as GridCell, Grid, Grids, Section, Side};
use crate::plot::legend::{Key, Sign};
use crate::results::numbers::{Cell, Zero};
use crate::view::numbers::failed_range;

/// A margin shows a range of latencies instead of their median if they differ by more than this factor.
const SIMILAR: f64 = 1.5;
const GUARANTEED: &str = "✓";
const NONE_SEEN: &str = "0";
const MEDIAN_ZERO: &str = "0*";

/// A figure for each combination of the axes other than N, R and W.
pub fn grids(settings: &Settings) -> Vec<Grids> {
    let groups = levels::groups(settings);
    if groups.is_empty() {
        return Vec::new();
    }
    let latencies = Latencies::from_settings(settings);
    let figure_of = |(group, name, note)| {
        let mut figure = figure(settings, &latencies, group)?;
        figure.notes.extend(note);
        Some(Grids { name, ..figure })
    };
    with_shared_shades(levels::files("quorums", &groups).into_iter().filter_map(figure_of).collect())
}

/// The grids before, during and after a fault.
pub fn under_faults(settings: &Settings, name: &str) -> Vec<Grids> {
    let figure_of = |file: Stages| {
        let mut sections = Vec::new();
        for (stage, kind) in
            file.rows.iter().flat_map(|row| [HarmKind::StaleReads, HarmKind::FailedOperations].map(|kind| (row, kind)))
        {
            let margins = (kind == HarmKind::StaleReads).then_some(stage as &dyn Measures);
            if margins.is_none()
                && stage.settings.iter().filter_map(|one| stage.harm(one, kind)).all(|harm| harm.zero().is_some())
            {
                continue;
            }
            let cell = |setting: &Setting| harm_cell(setting, stage.harm(setting, kind));
            let [reads, writes] = [Parameter::R, Parameter::W].map(|side| stage.percentile(side));
            let names =
                if reads == writes { format!("{reads} latency") } else { format!("read {reads}, write {writes}") };
            sections.push(Section {
                title: format!("{}: {} (%)", stage.title, kind.words()),
                aside: margins.map_or(String::new(), |_| format!("Margins: {names} (ms)")),
                grids: Parameter::N.split(&stage.settings).iter().map(|(_, own)| grid(own, margins, &cell)).collect(),
            });
        }
        let lost = |setting: &Setting| setting.harm_cell(HarmKind::LostWrites);
        let last = &file.rows[file.rows.len() - 1].settings;
        if last.iter().filter_map(|one| lost(one)).any(|harm| harm.zero().is_none()) {
            let cell = |setting: &Setting| harm_cell(setting, lost(setting));
            let grids = Parameter::N.split(last).iter().map(|(_, own)| grid(own, None, &cell)).collect();
            sections.push(Section { title: "Whole runs: lost writes (%)".into(), aside: String::new(), grids });
        }
        Grids {
            name: file.name,
            darkest: 0.0,
            lightest: 0.0,
            has_shares: true,
            title: format!("Stale reads by R and W, without and with the fault{}", file.with),
            about: settings.about("Darker is worse."),
            legend: legend(&file.settings, &sections),
            sections,
            notes: [
                file.notes,
                vec![margin_note()],
                Vec::from_iter(zero_note(&file.settings, &[HarmKind::StaleReads])),
            ]
            .concat(),
        }
    };
    with_shared_shades(phases::files(settings, name).into_iter().map(figure_of).collect())
}

fn margin_note() -> String {
    format!("A margin has the median of its row or column, or the range if its ends differ more than {SIMILAR} times.")
}

fn with_shared_shades(mut figures: Vec<Grids>) -> Vec<Grids> {
    let cells = figures
        .iter()
        .flat_map(|figure_of| &figure_of.sections)
        .flat_map(|section| &section.grids)
        .flat_map(|grid| &grid.cells);
    let darkest = cells.flatten().flatten().filter_map(|cell| cell.value).fold(0.0, f64::max);
    figures.iter_mut().for_each(|figure_of| figure_of.darkest = darkest);
    figures
}

fn figure(settings: &Settings, latencies: &Latencies, group: &Group) -> Option<Grids> {
    let all = &group.settings[..];
    let mut kinds = HarmKind::in_grids();
    kinds.retain(|&kind| {
        all.iter().filter_map(|one| one.harm(kind)).any(|harm| harm.total > 0 || kind == HarmKind::StaleReads)
    });
    let failures = || all.iter().filter_map(|setting| worst_failures(setting));
    let mut notes = latencies.notes(settings, all, &[Parameter::R, Parameter::W]);
    notes.push(margin_note());
    let mut sections: Vec<Section> = Vec::new();
    for &kind in &kinds {
        let is_of_faults = kind == HarmKind::FailedOperations && failures().any(|worst| worst.share > 0.0);
        let cell = |setting: &Setting| {
            if is_of_faults { failures_cell(setting) } else { harm_cell(setting, setting.harm_cell(kind)) }
        };
        let margins = sections.is_empty().then_some(latencies as &dyn Measures);
        let when = if is_of_faults { format!(" {}", fault_words(all)) } else { String::new() };
        let run = if is_of_faults && failures().any(|worst| !worst.is_pooled) { ", median run" } else { "" };
        sections.push(Section {
            title: format!("{}{when}{run} (%)", capital(kind.words())),
            aside: margins.map_or(String::new(), |_| format!("Margins: {} latency (ms)", latencies.name())),
            grids: Parameter::N.split(all).iter().map(|(_, own)| grid(own, margins, &cell)).collect(),
        });
    }
    notes.extend(zero_note(all, &kinds));
    let with = if group.label.is_empty() { String::new() } else { format!(", {}", group.label) };
    Some(Grids {
        name: String::new(),
        darkest: 0.0,
        lightest: 0.0,
        has_shares: true,
        title: format!("{} by R and W{with}", capital(kinds.first()?.words())),
        about: settings.about("Darker is worse."),
        legend: legend(all, &sections),
        sections,
        notes,
    })
}

fn grid(settings: &[&Setting], margins: Option<&dyn Measures>, cell: &dyn Fn(&Setting) -> GridCell) -> Grid {
    let side = |parameter: Parameter, operation: &str| {
        let margin = |measures: &dyn Measures| {
            let tails = |own: &[&Setting]| {
                Vec::from_iter(
                    own.iter().filter_map(|one| measures.tail(one, parameter)).filter(|cell| cell.size().is_some()),
                )
            };
            parameter.split(settings).iter().map(|(_, own)| margin(&tails(own))).collect()
        };
        Side {
            key: parameter.letter().into(),
            labels: parameter.values(settings),
            margin_title: operation.into(),
            margin: margins.map_or_else(Vec::new, margin),
        }
    };
    let (rows, columns) = (side(Parameter::R, "read"), side(Parameter::W, "write"));
    let row = |(_, own): &(String, Vec<&Setting>)| {
        let find =
            |w: &String| own.iter().find(|setting| Parameter::W.value_in(setting) == w).map(|setting| cell(setting));
        columns.labels.iter().map(find).collect()
    };
    Grid {
        title: settings[0].stored.n_label(),
        cells: Parameter::R.split(settings).iter().map(row).collect(),
        rows,
        columns,
    }
}

/// If failures reach the percentile in any setting of a row or column, their share stands in the place of its times.
fn margin(tails: &[Cell]) -> String {
    if let Some(failed) = failed_range(tails.iter().filter_map(|tail| tail.failures())) {
        return format!(
            "{}{failed} fail",
            if tails.iter().all(|tail| tail.failures().is_some()) { "" } else { "up to " }
        );
    }
    let times = Vec::from_iter(tails.iter().filter_map(|tail| tail.value.ok()));
    match [f64::min, f64::max].map(|end| times.iter().copied().reduce(end)) {
        [Some(least), Some(most)] if most > SIMILAR * least => format!("{}–{}", two_digits(least), two_digits(most)),
        [Some(_), _] => two_digits(median(&times)),
        [None, _] => "–".into(),
    }
}

/// Formats a value with two significant digits: `0.40`, `6.0`, `170`.
fn two_digits(value: f64) -> String {
    let rounded = significant(value, 2);
    let scaled = std::iter::successors(Some(rounded), |value| Some(value * 10.0));
    apart(&format!("{rounded:.*}", scaled.take_while(|value| *value > 0.0 && *value < 9.95).count()))
}

fn cell(setting: &Setting, estimate: Option<Estimate>, zero: &str) -> GridCell {
    let (value, interval) = estimate.unzip();
    let text = match value {
        None => "–".into(),
        Some(0.0) => zero.into(),
        Some(0.995..1.0) => ">99".into(),
        Some(share) => two_digits(100.0 * share),
    };
    GridCell {
        value,
        interval: interval.flatten(),
        text,
        detail: String::new(),
        is_beyond: setting.overlaps(),
        setting: setting.number as u64,
    }
}

fn harm_cell(setting: &Setting, harm: Option<Cell>) -> GridCell {
    let zero = if harm.and_then(|harm| harm.zero()) == Some(Zero::Guaranteed) { GUARANTEED } else { NONE_SEEN };
    cell(setting, harm.and_then(|harm| harm.estimate()), zero)
}

fn failures_cell(setting: &Setting) -> GridCell {
    let worst = worst_failures(setting);
    let is_of_all_runs = worst.as_ref().is_some_and(|worst| worst.is_pooled)
        || setting.harm(HarmKind::FailedOperations).is_some_and(|harm| harm.total == 0);
    cell(
        setting,
        worst.map(|worst| (worst.share, worst.interval)),
        if is_of_all_runs { NONE_SEEN } else { MEDIAN_ZERO },
    )
}

fn legend(settings: &[&Setting], sections: &[Section]) -> Vec<Key> {
    let cells = || sections.iter().flat_map(|section| &section.grids).flat_map(|grid| &grid.cells).flatten().flatten();
    let rule = if has_named_levels(settings) { "reads and writes always overlap" } else { "R+W>N" };
    let mut keys = vec![match [true, false].map(|is_beyond| cells().any(|cell| cell.is_beyond == is_beyond)) {
        [true, true] => Sign::Border.means(format!("beyond it, {rule}")),
        [true, false] => Sign::None.means(format!("{rule} in every cell")),
        [false, _] => Sign::None.means("in every cell, a read may miss a write's replicas"),
    }];
    for (text, meaning) in [
        (GUARANTEED, "never (guaranteed)"),
        (NONE_SEEN, "none seen"),
        (MEDIAN_ZERO, "some failed, but at other times or in few runs"),
    ] {
        keys.extend(cells().any(|cell| cell.text == text).then(|| Sign::None.means(format!("{text}: {meaning}"))));
    }
    let overlapping = settings.iter().filter(|setting| setting.overlaps());
    let reasons = distinct(overlapping.filter_map(|setting| setting.guarantee(HarmKind::StaleReads)?.err())).join("; ");
    keys.extend((!reasons.is_empty()).then(|| Sign::None.means(format!("Overlap is no guarantee here: {reasons}."))));
    keys
}
