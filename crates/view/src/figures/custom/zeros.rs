//! Distinguishes a harm's two kinds of zero in a custom figure: unobserved and guaranteed.

use dynamo_sim_campaign::statistics::{Cell, ZeroMeaning};
use dynamo_sim_core::check::QueryFilter;
use dynamo_sim_plot::Drawing;
use dynamo_sim_plot::facets::LabelPlacement;
use dynamo_sim_scenario::show::{CustomFigure, FigureKind, PlottedQuantity, XAxis};

use super::Subject;
use crate::cell::{ZERO_LABELS, unseen_zeros_note, zero_label_index};
use crate::figures::common::{distinct, format_list};
use crate::figures::harms::{guarantee_assumptions, harm_kind_for_column};
use crate::figures::settings::Settings;

/// Returns the notes on a figure's zeros. `cells_by_metric` has one cell per subject for each metric.
pub(super) fn notes(
    figure: &CustomFigure,
    subjects: &[Subject],
    cells_by_metric: &[(&PlottedQuantity, Vec<Cell>)],
    settings: &Settings,
) -> Vec<String> {
    let cells = || cells_by_metric.iter().flat_map(|(_, cells)| subjects.iter().zip(cells));
    let guaranteed = cells().filter(|(_, cell)| cell.zero_meaning() == Some(ZeroMeaning::Guaranteed));
    let guaranteed: Vec<_> = guaranteed.map(|(subject, _)| subject.label(|_| true)).collect();
    let limit = unseen_zeros_note(cells().map(|(_, cell)| cell)).map(|limit| limit + ".");
    // A marker or bar at zero looks the same whether the zero is guaranteed or only observed. If both occur, list the
    // guaranteed ones.
    let guaranteed_note =
        if limit.is_some() && !guaranteed.is_empty() && matches!(figure.kind, FigureKind::Markers | FigureKind::Bars) {
            Some(format!(
                "The value is guaranteed to be zero with {}.",
                format_list(&distinct(guaranteed.iter().map(String::as_str)))
            ))
        } else {
            None
        };
    let kinds: Vec<_> = cells_by_metric.iter().filter_map(|(metric, _)| harm_kind_for_column(&metric.column)).collect();
    let assumptions_note = guaranteed.first().map(|_| guarantee_assumptions(&Vec::from_iter(&settings.list), &kinds));
    [limit, guaranteed_note, assumptions_note].into_iter().flatten().collect()
}

/// Moves each marker with a zero value to a band below the axis, labelled "none seen" or "never", as in the standard
/// trade-off curves. Applies only to figures whose markers are connected by lines.
pub(super) fn assign_zero_bands(drawing: &mut Drawing, figure: &CustomFigure, settings: &Settings) {
    let (Drawing::Facets(facets), [y]) = (drawing, &figure.y[..]) else { return };
    let covers_whole_runs =
        figure.x != XAxis::Time && figure.splits[0].is_empty() && y.narrow == QueryFilter::default();
    let Some(kind) = harm_kind_for_column(&y.column) else { return };
    if !covers_whole_runs || facets.label_placement != LabelPlacement::End {
        return;
    }
    for dot in facets.panels_mut().flat_map(|panel| &mut panel.lines).flat_map(|line| &mut line.dots) {
        dot.zero_band = dot
            .point
            .setting
            .and_then(|number| settings.find(number as usize)?.harm_cell(kind)?.zero_meaning())
            .map(zero_label_index);
    }
    facets.zero_bands = ZERO_LABELS.map(String::from).into();
}
