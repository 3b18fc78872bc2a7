//! Builds the cells of a sweep's summary. The meaning of a zero is determined per setting, from its guarantees.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_campaign::harms::HarmExt;
use dynamo_sim_campaign::harms::HarmKindExt;
use dynamo_sim_campaign::harms::{CheckHarmKind, Harm, HarmKind, ruled_out_by, zero_guarantees};
use dynamo_sim_campaign::statistics::{Cell, ZeroMeaning};
use dynamo_sim_core::check::Property;
use dynamo_sim_core::measure::Metric;

use super::{SettingSummary, SweepSummary};
use crate::settings_table::Column;

impl SettingSummary {
    /// Returns the rate of one of this setting's harms.
    pub fn harm_cell(&self, harm: &Harm) -> Cell {
        harm.cell(self.rules_out(harm.kind.to_check_kind()))
    }

    /// Annotates a harm rate with the meaning of a zero.
    pub fn annotate_harm_zero(&self, kind: HarmKind, rate: Cell) -> Cell {
        Cell { meaning_if_zero: Some(self.zero_meaning(self.rules_out(kind.to_check_kind()))), ..rate }
    }

    fn zero_meaning(&self, is_ruled_out: bool) -> ZeroMeaning {
        if is_ruled_out { ZeroMeaning::Guaranteed } else { ZeroMeaning::NotObserved { runs: self.runs } }
    }

    /// Annotates a cell with the meaning of a zero, if the metric is a harm or a success rate.
    pub fn annotate_zero(&self, metric: &Metric, cell: Cell) -> Cell {
        let needed = zero_guarantees(metric);
        let is_guaranteed = |property: &Property| {
            self.guarantees.iter().any(|guarantee| guarantee.guaranteed && guarantee.property == property.name())
        };
        let is_harm = !needed.is_empty()
            || CheckHarmKind::from_metric(metric).is_some()
            || matches!(metric, Metric::Success(_) | Metric::MultiGetSuccess);
        let zero = self.zero_meaning(ruled_out_by(metric).is_some() && needed.iter().all(is_guaranteed));
        // For a success rate, the absence of harm is 1, not 0.
        let harmless_value = if metric.is_more_better() { 1.0 } else { 0.0 };
        Cell { meaning_if_zero: (is_harm && cell.value == Ok(harmless_value)).then_some(zero), ..cell }
    }
}

impl SweepSummary {
    /// Returns a setting's cell in one of the summary's columns.
    pub fn cell(&self, column: &Column, setting: usize) -> Cell {
        let cell = column.cell(setting);
        let metric = Metric::from_path(&column.of);
        let kind = HarmKind::ALL.into_iter().find(|kind| kind.key() == column.of);
        match (self.settings.get(setting), metric, kind) {
            (Some(setting), Some(metric), _) => setting.annotate_zero(&metric, cell),
            (Some(setting), None, Some(kind)) => setting.annotate_harm_zero(kind, cell),
            _ => cell,
        }
    }
}
