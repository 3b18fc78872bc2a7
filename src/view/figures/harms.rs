//! Lost writes, stale reads and failures by setting: totals over all runs, since a median hides a rare harm.

use super::common::{Estimate, MOST_NAMES, capital, listed};
use super::settings::{Setting, Settings};
use crate::campaign::advice::harms::{Harm, HarmKind};
use crate::kernel::sort;
use crate::measure::wording::{count, counted, share, significant};
use crate::plot::scorecard::{Cell, Column, Row, Scorecard};

/// What the share of a harm is a share of.
fn whole(kind: HarmKind) -> &'static str {
    match kind {
        HarmKind::LostWrites => "acknowledged writes",
        HarmKind::StaleReads => "successful reads",
        HarmKind::FailedOperations => "all operations",
    }
}

/// The harm whose share or number a column of `summary.csv` is.
pub fn kind_of(column: &str) -> Option<HarmKind> {
    match column {
        "lost.writes" | "lost.fraction" => Some(HarmKind::LostWrites),
        "stale.reads" | "stale.fraction" => Some(HarmKind::StaleReads),
        _ => None,
    }
}

/// The pooled share with its interval. The upper bound of a zero is about runs, so it is said in words instead.
pub fn pooled(harm: &Harm) -> Estimate {
    (harm.fraction, (harm.total > 0 && harm.runs > 1).then_some((harm.low, harm.high)))
}

/// What the zeros among some harms rule out, by the one with the fewest runs.
pub fn zero_note<'a>(harms: impl Iterator<Item = &'a Harm>) -> Option<String> {
    let zero = harms.filter(|harm| harm.total == 0).min_by_key(|harm| harm.runs)?;
    Some(format!(
        "0 means none seen: after {}, up to {} of runs may still have some.",
        counted(zero.runs, "run"),
        share(zero.high)
    ))
}

/// One kind of harm, if any setting has it.
pub fn figure(settings: &Settings, kind: HarmKind, name: &str) -> Option<Scorecard> {
    let mut all: Vec<(&Setting, &Harm)> =
        settings.list.iter().filter_map(|setting| Some((setting, setting.harm(kind)?))).collect();
    sort::by(&mut all, |a, b| b.1.fraction.total_cmp(&a.1.fraction));
    let (worst, most) = *all.first().filter(|(_, harm)| harm.total > 0 && all.len() > 1)?;
    let harmed = all.iter().filter(|(_, harm)| harm.total > 0).count();
    let title = format!(
        "{} in {} of {}; worst: {}, with {} in {} of {}",
        capital(kind.words()),
        count(harmed as u64),
        counted(all.len(), "setting"),
        settings.label(worst),
        count(most.total),
        count(most.runs_with as u64),
        counted(most.runs, "run"),
    );
    let mut notes = Vec::new();
    if all.len() > MOST_NAMES {
        notes.push(format!("Not drawn: {} with a smaller share.", counted(all.len() - MOST_NAMES, "setting")));
        all.truncate(MOST_NAMES);
    }
    sort::by_key(&mut all, |(setting, _)| setting.number);
    if all.iter().any(|(_, harm)| harm.total == 0) {
        notes.push("In brackets: up to this share of runs may have some, although none was seen.".into());
    }
    let rough: Vec<String> =
        all.iter().filter(|(_, harm)| harm.is_rough()).map(|(setting, _)| settings.label(setting)).collect();
    match rough.len() {
        0 => {}
        some if some == harmed => notes.push("The intervals are rough, because fewer than 10 runs had any.".into()),
        _ => notes.push(format!("Rough intervals, because fewer than 10 runs had any: {}.", listed(&rough))),
    }
    let reach = |harm: &Harm| pooled(harm).1.map_or(harm.fraction, |(_, high)| high.min(2.0 * most.fraction));
    let longest = all.iter().map(|(_, harm)| reach(harm)).fold(0.0, f64::max);
    let column = |title: String, most| Column { title, most, ..Column::default() };
    Some(Scorecard {
        name: name.into(),
        title,
        about: settings.about("Shares are pooled over all runs, with 95 % confidence intervals."),
        keys: settings.keys(),
        columns: vec![
            column(format!("Share of {}", whole(kind)), Some(longest)),
            column("Runs with any".into(), Some(1.0)),
            column("Total".into(), None),
        ],
        rows: all.iter().map(|(setting, harm)| row(settings, setting, harm)).collect(),
        notes,
    })
}

fn row(settings: &Settings, setting: &Setting, harm: &Harm) -> Row {
    let (fraction, interval) = pooled(harm);
    let bound = if harm.total == 0 { format!(" (≤ {})", share(harm.high)) } else { String::new() };
    let runs = format!("{} of {}{bound}", count(harm.runs_with as u64), count(harm.runs as u64));
    let cells = vec![
        Cell { value: Some(fraction), interval, text: share_text(fraction), ..Cell::default() },
        Cell { value: Some(harm.runs_with as f64 / harm.runs as f64), text: runs, ..Cell::default() },
        Cell { text: count(harm.total), ..Cell::default() },
    ];
    Row { labels: settings.parts(setting), cells, setting: Some(setting.number as u64), ..Row::default() }
}

/// A share in two digits, which is all that its interval supports.
pub fn share_text(fraction: f64) -> String {
    match fraction {
        0.0 => "0".into(),
        ..0.1 => share(significant(fraction, 2)),
        _ => share(fraction),
    }
}
