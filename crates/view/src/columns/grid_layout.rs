//! Arranges the settings of a sweep over R and W in panels.

use dynamo_sim_data::encoding::Named;
use dynamo_sim_results::summary::{AxisSummary, SettingSummary, SweepSummary};

use crate::outcome_tables::labels::Quorum;

/// The maximum number of panels. With more combinations of the other axes, a table is easier to read.
const PANELS_MAX: usize = 6;

pub(crate) struct GridLayout<'a> {
    sweep: &'a SweepSummary,
    pub r: &'a AxisSummary,
    pub w: &'a AxisSummary,
    /// The settings for each combination of the other axes.
    pub panels: Vec<Vec<&'a SettingSummary>>,
}

/// Finds the axis that varies `quorum` (N, R or W): the one whose label equals that value in every setting.
fn quorum_axis(sweep: &SweepSummary, quorum: Quorum) -> Option<&AxisSummary> {
    let is_match = |axis: &AxisSummary, setting: &SettingSummary| {
        setting.values.get(&axis.name).is_some_and(|label| label.eq_ignore_ascii_case(&quorum.value(setting)))
    };
    sweep.axes.iter().find(|axis| sweep.settings.iter().all(|setting| is_match(axis, setting)))
}

impl<'a> GridLayout<'a> {
    /// Returns `None` unless one axis varies R and another W. Cases, `choose` and `--precision` have tables of their own.
    pub(super) fn new(sweep: &'a SweepSummary) -> Option<GridLayout<'a>> {
        let r = quorum_axis(sweep, Quorum::R)?;
        let w = quorum_axis(sweep, Quorum::W)?;
        let has_own_table = sweep.has_cases() || sweep.chooses_its_seeds || sweep.precision.is_some();
        if r.name == w.name || r.values.len().min(w.values.len()) < 2 || sweep.settings.len() < 2 || has_own_table {
            return None;
        }
        let empty = || GridLayout { sweep, r, w, panels: Vec::new() };
        // A grid for each N says more than a few rows of a very long table, unless those have the recommended settings.
        let has_answer = sweep.answer.is_some() && !sweep.is_answer_hidden;
        empty().with_settings(|_| true).or_else(|| empty().with_panel_per_n().filter(|_| !has_answer))
    }

    /// Adds the settings that differ from the first only in N, R and W.
    fn with_panel_per_n(self) -> Option<GridLayout<'a>> {
        quorum_axis(self.sweep, Quorum::N).filter(|n| n.values.len() > 1)?;
        let first = &self.sweep.settings[0];
        let fixed_axes = self.axes_besides_quorums();
        self.with_settings(|setting| fixed_axes.iter().all(|axis| setting.values.get(axis) == first.values.get(axis)))
    }

    /// Keeps only the settings that `is_shown` accepts. Returns `None` if they need too many panels.
    fn with_settings(mut self, is_shown: impl Fn(&SettingSummary) -> bool) -> Option<GridLayout<'a>> {
        for setting in self.sweep.settings.iter().filter(|setting| is_shown(setting)) {
            match self.panel_index(&setting.values) {
                Some(index) => self.panels[index].push(setting),
                None if self.panels.len() == PANELS_MAX => return None,
                None => self.panels.push(vec![setting]),
            }
        }
        Some(self)
    }

    /// Returns whether every setting has a cell.
    pub(crate) fn is_complete(&self) -> bool {
        self.panels.iter().map(Vec::len).sum::<usize>() == self.sweep.settings.len()
    }

    /// Returns whether the panels differ in something other than N.
    pub(super) fn has_other_axes(&self) -> bool {
        self.is_complete() && !self.axes_besides_quorums().is_empty()
    }

    pub(crate) fn axes_besides_quorums(&self) -> Vec<&'a str> {
        let n = quorum_axis(self.sweep, Quorum::N);
        self.panel_axes().filter(|axis| n.is_none_or(|n| n.name != *axis)).collect()
    }

    pub(crate) fn panel_axes(&self) -> impl Iterator<Item = &'a str> {
        self.sweep.axes.iter().map(|axis| &axis.name[..]).filter(|name| *name != self.r.name && *name != self.w.name)
    }

    fn panel_index(&self, values: &Named<String>) -> Option<usize> {
        self.panels.iter().position(|panel| self.panel_axes().all(|axis| panel[0].values.get(axis) == values.get(axis)))
    }
}
