//! Builds the cells of a sweep's summary. The meaning of a zero is determined per setting, from its guarantees.

use super::{SettingOfSweep, SummaryOfSweep};
use crate::campaign::harms::total::Harm;
use crate::campaign::harms::{CheckHarmKind, HarmKind, guarantees_of_zero, ruled_out_by};
use crate::campaign::statistics::cell::{Cell, Zero};
use crate::check::Property;
use crate::measure::Metric;
use crate::results::settings_table::Column;

impl SettingOfSweep {
    /// Returns the rate of one of this setting's harms.
    pub(crate) fn harm_cell(&self, harm: &Harm) -> Cell {
        harm.cell(self.rules_out(harm.kind.in_catalogue()))
    }

    /// Annotates a harm rate with the meaning of a zero.
    pub(crate) fn with_zero_of(&self, kind: HarmKind, rate: Cell) -> Cell {
        Cell { if_zero: Some(self.zero(self.rules_out(kind.in_catalogue()))), ..rate }
    }

    fn zero(&self, is_ruled_out: bool) -> Zero {
        if is_ruled_out { Zero::Guaranteed } else { Zero::Unseen { runs: self.runs } }
    }

    /// Annotates a cell with the meaning of a zero, if the metric is a harm or a success rate.
    pub(crate) fn with_zero(&self, metric: &Metric, cell: Cell) -> Cell {
        let needed = guarantees_of_zero(metric);
        let is_guaranteed = |property: &Property| {
            self.guarantees.iter().any(|guarantee| guarantee.guaranteed && guarantee.property == property.name())
        };
        let is_harm = !needed.is_empty()
            || CheckHarmKind::of_metric(metric).is_some()
            || matches!(metric, Metric::Success(_) | Metric::MultiGetSuccess);
        let zero = self.zero(ruled_out_by(metric).is_some() && needed.iter().all(is_guaranteed));
        // For a success rate, the absence of harm is 1, not 0.
        let harmless_value = if metric.is_more_better() { 1.0 } else { 0.0 };
        Cell { if_zero: (is_harm && cell.value == Ok(harmless_value)).then_some(zero), ..cell }
    }
}

impl SummaryOfSweep {
    /// Returns a setting's cell in one of the summary's columns.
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
