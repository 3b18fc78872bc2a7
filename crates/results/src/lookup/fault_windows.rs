//! Finds the fault window with the highest failure rate.

use std::collections::BTreeSet;

use dynamo_sim_campaign::statistics::Cell;
use dynamo_sim_core::measure::{Metric, OpClass};

use super::{MetricReader, ResultFiles};
use crate::settings_table::in_window;

/// The names of the windows that do not belong to a single fault.
const BUILT_IN_WINDOWS: [&str; 6] = ["all", "before", "after", "settle", "during", "warmup"];

impl<'a> MetricReader<'a> {
    /// Returns whether this is a sweep with faults but at most one per setting, so that `during` covers exactly that
    /// fault. Always `false` for a sweep that was restricted to one window.
    pub fn has_single_fault(&self) -> bool {
        let ResultFiles::Sweep(sweep) = self.files else { return false };
        let Some(setup) = &sweep.values.setup else { return false };
        self.parts.has_disruptions && !setup.has_several_faults && sweep.window.is_none()
    }

    /// Returns the windows of a setting's named steps and of its recovery.
    pub fn step_windows(&self, setting: usize) -> impl Iterator<Item = &'a str> {
        self.windows(setting).filter(|window| self.is_fault_window(window))
    }

    /// Returns the windows of a setting's faults and of its recovery.
    ///
    /// The window `during` stands in for unnamed and random faults, which have no window of their own. If there is only
    /// one fault, `during` is also preferred to that fault's window, which omits the requests that were in flight when
    /// the fault began.
    pub fn fault_windows(&self, setting: usize) -> impl Iterator<Item = &'a str> {
        let uses_during = self.has_single_fault() || self.step_windows(setting).all(|name| self.is_recovery(name));
        // A sweep that was restricted to one window has no others.
        let is_narrowed = matches!(self.files, ResultFiles::Sweep(sweep) if sweep.window.is_some());
        self.windows(setting).filter(move |&window| match window {
            _ if is_narrowed => true,
            "during" => uses_during,
            _ if self.steps.fault_names.contains(window) => !uses_during,
            _ => self.is_fault_window(window),
        })
    }

    /// Returns whether `window` is the built-in window of the recovery, rather than a step of that name.
    pub fn is_recovery(&self, window: &str) -> bool {
        window == "recovery" && !self.steps.fault_names.contains(window)
    }

    fn is_fault_window(&self, window: &str) -> bool {
        !BUILT_IN_WINDOWS.contains(&window) && !self.parts.declared_windows.iter().any(|name| name == window)
    }

    /// Preloads the success rates of all fault windows in one pass over the runs.
    pub fn preload_success_rates(&self) {
        let ResultFiles::Sweep(sweep) = self.files else { return };
        let windows =
            BTreeSet::from_iter((0..sweep.values.settings.len()).flat_map(|setting| self.fault_windows(setting)));
        let rates =
            OpClass::ALL.iter().map(|class| class.success_metric()).filter(|rate| sweep.windows.has(&rate.column()));
        self.preload(rates.flat_map(|rate| windows.iter().map(move |window| in_window(rate.clone(), window))));
    }

    /// Returns the fault window in which the success rate `rate` is lowest, with its cell.
    pub fn worst_window(&self, rate: &Metric, setting: usize) -> Option<(&'a str, Cell)> {
        let with_rate = self
            .fault_windows(setting)
            .filter(|window| self.column_cell(&rate.column(), window, setting).value.is_ok());
        let candidates = with_rate.map(|window| (window, self.cell(&in_window(rate.clone(), window), setting)));
        candidates
            .filter_map(|entry| Some((entry.1.value.ok()?, entry)))
            .min_by(|a, b| a.0.total_cmp(&b.0))
            .map(|(_, entry)| entry)
    }
}
