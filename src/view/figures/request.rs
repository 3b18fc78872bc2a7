//! The user's options for the figures of a sweep.

use super::common::listed;

use crate::results::summary::{SettingOfSweep, SummaryOfSweep};
use crate::scenario::input_error::InputError;
use crate::scenario::quantity::label_meant;
use crate::scenario::sweep::axis_called;

/// Which settings and which numbers to draw.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// Axes and values. A setting must have one of the values on each of the axes.
    pub only: Vec<(String, String)>,
    /// The percentile of latencies, as in the names of metrics.
    pub percentile: Option<&'static str>,
    /// Whether figures are drawn even from little data.
    pub includes_sparse: bool,
    /// Whether numbers are medians of the runs, whatever their kind.
    pub medians: bool,
}

/// A setting's value on an axis. N, R and W have a value even if the sweep has no axis of that name.
pub fn value_on(setting: &SettingOfSweep, axis: &str) -> Option<String> {
    let lower = axis.to_lowercase();
    let levels = setting.levels.as_ref();
    let called = [axis, &lower].into_iter().find_map(|name| axis_called(name, setting.values.names()));
    match (called, lower.as_str()) {
        (Some(axis), _) => setting.values.get(axis).cloned(),
        (None, "n") => Some(setting.n.to_string()),
        (None, "r") => Some(levels.map_or(setting.r.to_string(), |levels| levels.r.clone())),
        (None, "w") => Some(levels.map_or(setting.w.to_string(), |levels| levels.w.clone())),
        (None, _) => None,
    }
}

impl Request {
    pub fn chooses(&self, setting: &SettingOfSweep) -> bool {
        self.only.iter().all(|(axis, _)| {
            let actual = value_on(setting, axis);
            self.only.iter().any(|(other, value)| other == axis && actual.as_ref() == Some(value))
        })
    }

    /// Normalizes each value to the spelling that its axis uses.
    ///
    /// # Errors
    /// The sweep lacks an axis or a value, or no setting is left.
    pub fn resolve(&mut self, sweep: &SummaryOfSweep) -> Result<(), InputError> {
        for (axis, wanted) in &mut self.only {
            let values: Vec<String> = sweep.settings.iter().filter_map(|setting| value_on(setting, axis)).collect();
            if values.is_empty() {
                let axes: Vec<String> = sweep.axes.iter().map(|axis| axis.name.clone()).collect();
                return Err(InputError::new(format!("the sweep has no axis `{axis}`; the axes are {}", listed(&axes)))
                    .field("--where"));
            }
            let Some(label) = label_meant(wanted, &values) else {
                let values = listed(&super::common::distinct(values.iter().map(String::as_str)));
                return Err(InputError::new(format!(
                    "no setting has {axis}={wanted}; the values are {values}, one for each --where"
                ))
                .field("--where"));
            };
            wanted.clone_from(label);
        }
        let is_any = self.only.is_empty() || sweep.settings.iter().any(|setting| self.chooses(setting));
        if is_any { Ok(()) } else { Err(InputError::new("no setting has all of these values").field("--where")) }
    }
}
