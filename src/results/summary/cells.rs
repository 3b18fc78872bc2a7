//! The cells of a sweep's summary. Only a setting knows what a zero means, since only it knows its guarantees.

use super::{SettingOfSweep, SummaryOfSweep};
use crate::campaign::harms::total::Harm;
use crate::campaign::harms::{CheckHarmKind, HarmKind, guarantees_of_zero, ruled_out_by};
use crate::campaign::statistics::cell::{Cell, Zero};
use crate::check::Property;
use crate::measure::Metric;
use crate::results::settings_table::Column;

impl SettingOfSweep {
    /// The share of one of its harms.
    pub(crate) fn harm_cell(&self, harm: &Harm) -> Cell {
        harm.cell(self.rules_out(harm.kind.in_catalogue()))
    }

    /// Tells the share of a harm what its zero means.
    pub(crate) fn with_zero_of(&self, kind: HarmKind, share: Cell) -> Cell {
        Cell { if_zero: Some(self.zero(self.rules_out(kind.in_catalogue()))), ..share }
    }

    fn zero(&self, is_ruled_out: bool) -> Zero {
        if is_ruled_out { Zero::Guaranteed } else { Zero::Unseen { runs: self.runs } }
    }

    /// Tells a cell of this setting what its zero means, if the metric is a harm or a success rate.
    pub(crate) fn with_zero(&self, metric: &Metric, cell: Cell) -> Cell {
        let needed = guarantees_of_zero(metric);
        let is_kept = |property: &Property| {
            self.guarantees.iter().any(|guarantee| guarantee.guaranteed && guarantee.property == property.name())
        };
        let is_harm = !needed.is_empty()
            || CheckHarmKind::of_metric(metric).is_some()
            || matches!(metric, Metric::Success(_) | Metric::MultiGetSuccess);
        let zero = self.zero(ruled_out_by(metric).is_some() && needed.iter().all(is_kept));
        // A success rate of zero is no absence of harm.
        let none = if metric.is_more_better() { 1.0 } else { 0.0 };
        Cell { if_zero: (is_harm && cell.value == Ok(none)).then_some(zero), ..cell }
    }
}

impl SummaryOfSweep {
    /// The cell of a setting in one of its columns.
    pub(crate) fn cell(&self, column: &Column, setting: usize) -> Cell {
        let cell = column.cell(setting);
        let metric = Metric::from_path(&column.of);
        let kind = HarmKind::ALL.into_iter().find(|kind| kind.key() == column.of);
        match (self.settings.get(setting), metric, kind) {
            (Some(setting), Some(metric), _) => setting.with_zero(&metric, cell),
            (Some(setting), None, Some(kind)) => setting.with_zero_of(kind, cell),
            _ => cell,
        }
    }
}
