//! The user's options for the figures of a sweep.

use super::common::listed;

use crate::results::summary::{SettingOfSweep, SummaryOfSweep};
use crate::scenario::input_error::InputError;
use crate::scenario::quantity::label_meant;
use crate::scenario::sweep::axis_called;

/// Selects the settings and statistics to plot.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// Pairs of axis and value. A setting must match one of the values on each listed axis.
    pub only: Vec<(String, String)>,
    /// The latency percentile, spelled as in metric names.
    pub percentile: Option<&'static str>,
    /// Whether to build figures even from sparse data.
    pub includes_sparse: bool,
    /// Whether to use the median over runs for every kind of metric.
    pub medians: bool,
}

/// Returns a setting's value on `axis`. N, R and W have values even if the sweep has no such axis.
pub fn value_on(setting: &SettingOfSweep, axis: &str) -> Option<String> {
    let lower = axis.to_lowercase();
    let levels = setting.levels.as_ref();
    let matched_axis = [axis, &lower].into_iter().find_map(|name| axis_called(name, setting.values.names()));
    match (matched_axis, lower.as_str()) {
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
    /// Fails if the sweep lacks an axis or value, or if no setting matches.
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
        let has_match = self.only.is_empty() || sweep.settings.iter().any(|setting| self.chooses(setting));
        if has_match { Ok(()) } else { Err(InputError::new("no setting has all of these values").field("--where")) }
    }
}
