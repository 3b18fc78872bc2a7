//! Formats the rates of lost writes, stale reads and failures, and explains their zeros.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::harms::HarmKindExt;
use dynamo_sim_campaign::statistics::{Cell, ZeroMeaning};
use dynamo_sim_core::measure::humanize::{precise_percent, round_significant};
use dynamo_sim_plot::scorecard::Cell as Bar;

use super::settings::Setting;
use crate::cell::{cell_text, unseen_zeros_note};

/// Returns the harm that a `summary.csv` column measures, as a rate or a count.
pub(super) fn harm_kind_for_column(column: &str) -> Option<HarmKind> {
    match column {
        "lost.writes" | "lost.fraction" => Some(HarmKind::LostWrites),
        "stale.reads" | "stale.fraction" => Some(HarmKind::StaleReads),
        _ => HarmKind::ALL.into_iter().find(|kind| column == rate_column(*kind)),
    }
}

/// Returns the `summary.csv` column that holds a harm's pooled rate.
pub(super) fn rate_column(kind: HarmKind) -> String {
    format!("harms.{}.fraction", kind.key())
}

/// Returns the whole-run cells of these harms for `settings`.
fn harm_cells(settings: &[&Setting], kinds: &[HarmKind]) -> Vec<Cell> {
    settings.iter().flat_map(|setting| kinds.iter().filter_map(|kind| setting.harm_cell(*kind))).collect()
}

/// Returns a note that an unobserved harm is not ruled out.
pub(super) fn unseen_zero_note(settings: &[&Setting], kinds: &[HarmKind]) -> Option<String> {
    unseen_zeros_note(&harm_cells(settings, kinds)).map(|limit| limit + ".")
}

/// Returns the assumptions behind guaranteed zeros, if there are any.
pub(super) fn guaranteed_zero_note(settings: &[&Setting], kinds: &[HarmKind]) -> Option<String> {
    harm_cells(settings, kinds)
        .iter()
        .find(|cell| cell.zero_meaning() == Some(ZeroMeaning::Guaranteed))
        .map(|_| guarantee_assumptions(settings, kinds))
}

/// Describes what the guaranteed zeros of these harms assume, and what they do not cover.
pub(super) fn guarantee_assumptions(settings: &[&Setting], kinds: &[HarmKind]) -> String {
    let note = "Never: ruled out by the configuration, given the faults in this scenario";
    let caveat =
        settings.iter().find_map(|setting| kinds.iter().find_map(|kind| setting.stored.caveat(kind.to_check_kind())));
    caveat.map_or(format!("{note}."), |caveat| format!("{note}; {caveat}."))
}

/// Converts a cell to a scorecard bar. Unbounded values get the longest bar.
pub(super) fn bar(cell: &Cell, format_value: &dyn Fn(f64) -> String) -> Bar {
    Bar {
        value: cell.magnitude(),
        interval: cell.estimate().and_then(|(_, interval)| interval),
        is_approximate: cell.is_approximate,
        text: cell_text(cell, format_value),
        ..Bar::default()
    }
}

/// Returns the notes that explain guaranteed and unobserved zeros.
pub(super) fn zero_notes(settings: &[&Setting], kinds: &[HarmKind]) -> Vec<String> {
    guaranteed_zero_note(settings, kinds).into_iter().chain(unseen_zero_note(settings, kinds)).collect()
}

/// Formats a rate below 10% with two digits, since its confidence interval supports no more.
pub(super) fn format_rate(fraction: f64) -> String {
    match fraction {
        0.0 => "0".into(),
        ..0.1 => precise_percent(round_significant(fraction, 2)),
        _ => precise_percent(fraction),
    }
}
