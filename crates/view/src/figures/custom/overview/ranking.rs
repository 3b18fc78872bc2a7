//! Limits the overview to the panels in which the settings differ most.

use dynamo_sim_campaign::statistics::{Cell, MissingReason};
use dynamo_sim_core::measure::Unit;
use dynamo_sim_results::outcomes::Window;

use super::curves::Curve;
use crate::figures::common::{PANELS_MAX, distinct, format_list, lowercase_first};
use crate::figures::metric_labels::QuantityLabels;

/// A panel with at least this [`spread`] tells the settings apart. It corresponds to a ratio of 1.25.
const CLEAR_SPREAD: f64 = 0.2;
/// Added to rates before comparing them, so that one failed operation does not differ greatly from none.
const RATE_FLOOR: f64 = 0.001;

/// Why a quantity deserves a panel, the strongest reason first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relevance {
    Requested,
    SeenByClients,
    Internal,
}

struct Panel {
    window: Window,
    label: String,
    relevance: Relevance,
    spread: f64,
}

impl Panel {
    fn has(&self, curve: &Curve) -> bool {
        self.window == curve.window && self.label == curve.axis_label
    }
}

/// Returns the range of the values as a fraction of the highest: 0 if they are equal, and at most 1. Missing values
/// reduce it, so that complete lines are preferred.
fn spread(curve: &Curve, cells: &[Cell]) -> f64 {
    // The panel of failures shows a latency that they hide.
    let known = cells.iter().filter(|cell| cell.value != Err(MissingReason::TooManyFailures));
    let values: Vec<_> = known.filter_map(Cell::magnitude).collect();
    // A harm that no setting cures matters as much as one that some do, so it is compared with zero.
    let is_rate = curve.quantity.unit() == Unit::Fraction;
    let is_harm = is_rate && curve.relevance == Relevance::SeenByClients;
    let lowest = if is_harm { 0.0 } else { values.iter().copied().fold(f64::INFINITY, f64::min) };
    let highest = values.iter().copied().fold(0.0, f64::max);
    let floor = if is_rate { RATE_FLOOR } else { 0.0 };
    if lowest >= highest {
        return 0.0;
    }
    (1.0 - (lowest + floor) / (highest + floor)) * values.len() as f64 / cells.len() as f64
}

/// Removes the curves of all but the best panels, and returns a note that names the others. `cells` has each curve's
/// cell for each setting.
pub(super) fn keep_best_panels(curves: &mut Vec<Curve>, cells: &[Vec<Cell>]) -> Option<String> {
    let mut panels: Vec<Panel> = Vec::new();
    for (curve, cells) in curves.iter().zip(cells) {
        let spread = spread(curve, cells);
        match panels.iter_mut().find(|panel| panel.has(curve)) {
            Some(panel) => panel.spread = panel.spread.max(spread),
            None => {
                let label = curve.axis_label.clone();
                panels.push(Panel { window: curve.window, label, relevance: curve.relevance, spread });
            }
        }
    }
    if panels.len() <= PANELS_MAX {
        return None;
    }

    panels.sort_by(|a, b| b.spread.total_cmp(&a.spread));
    panels.sort_by_key(|panel| {
        (panel.relevance != Relevance::Requested, panel.spread < CLEAR_SPREAD, panel.spread == 0.0, panel.relevance)
    });
    let varying = panels.iter().take(PANELS_MAX).filter(|panel| panel.spread > 0.0).count();
    let omitted = panels.split_off(if varying > 0 { varying } else { PANELS_MAX });
    curves.retain(|curve| panels.iter().any(|panel| panel.has(curve)));

    let mut names = Vec::new();
    let mut has_other_phases = false;
    for panel in &omitted {
        if panels.iter().any(|drawn| drawn.label == panel.label) {
            has_other_phases = true;
        } else {
            names.push(lowercase_first(panel.label.split(" (").next().unwrap_or_default()));
        }
    }
    if has_other_phases {
        names.insert(0, "the other phases of these measures".into());
    }
    let names = format_list(&distinct(names.iter().map(String::as_str)));
    Some(format!("Not drawn, but in the sweep's table: {names}."))
}
