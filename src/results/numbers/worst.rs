//! The window of the fault in which the most operations fail.

use crate::results::settings_table::in_window;
use std::collections::BTreeSet;

use super::{Cell, Files, Numbers};
use crate::measure::metrics::{Metric, OpClass};

/// The names of the windows that do not belong to a single fault.
const OTHER_WINDOWS: [&str; 6] = ["all", "before", "after", "settle", "during", "warmup"];

impl<'a> Numbers<'a> {
    /// The windows of a setting's faults and of its recovery. Random faults have none of their own, so `during` stands for them.
    pub fn fault_windows(&self, setting: usize) -> impl Iterator<Item = &'a str> {
        let are_named = self.windows(setting).any(|name| self.is_fault_window(name) && name != "recovery");
        // A sweep that was narrowed to one window has only that.
        let is_alone = matches!(self.files, Files::Sweep(sweep) if sweep.window.is_some());
        self.windows(setting)
            .filter(move |window| is_alone || self.is_fault_window(window) || *window == "during" && !are_named)
    }

    fn is_fault_window(&self, window: &str) -> bool {
        !OTHER_WINDOWS.contains(&window) && !self.parts.own_windows.iter().any(|name| name == window)
    }

    /// Reduces the success rates in all such windows, in one pass over the runs.
    pub fn prepare_success_rates(&self) {
        let Files::Sweep(sweep) = self.files else { return };
        let windows = BTreeSet::from_iter((0..sweep.values.settings.len()).flat_map(|at| self.fault_windows(at)));
        let rates = OpClass::ALL.iter().map(|class| class.success()).filter(|rate| sweep.windows.has(&rate.column()));
        self.prepare(rates.flat_map(|rate| windows.iter().map(move |window| in_window(&rate, window))));
    }

    /// The one in which a success rate is lowest, and that rate.
    pub fn worst_window(&self, rate: &Metric, setting: usize) -> Option<(&'a str, Cell)> {
        let with_rate =
            self.fault_windows(setting).filter(|window| self.cell_in(&rate.column(), window, setting).value.is_ok());
        let all = with_rate.map(|window| (window, self.cell(&in_window(rate, window), setting)));
        all.filter_map(|entry| Some((entry.1.value.ok()?, entry)))
            .min_by(|a, b| a.0.total_cmp(&b.0))
            .map(|(_, entry)| entry)
    }
}
