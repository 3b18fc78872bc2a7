//! The user's options for the figures of a sweep.

use dynamo_sim_data::InputError;
use dynamo_sim_results::summary::{SettingSummary, SweepSummary};
use dynamo_sim_scenario::sweep::find_axis;
use dynamo_sim_scenario::values::find_label;

use super::common::format_list;

/// Selects the settings and statistics to plot.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// Pairs of axis and value. A setting must match one of the values on each listed axis.
    pub filters: Vec<(String, String)>,
    /// The latency percentile, spelled as in metric names.
    pub percentile: Option<&'static str>,
    /// Whether to build figures even from sparse data.
    pub includes_sparse: bool,
    /// Whether to use the median over runs for every kind of metric.
    pub medians: bool,
    /// Whether a table omits its intervals.
    pub no_intervals: bool,
}

/// Returns a setting's value on `axis`. N, R and W have values even if the sweep has no such axis.
pub fn axis_value(setting: &SettingSummary, axis: &str) -> Option<String> {
    let lower = axis.to_lowercase();
    let levels = setting.levels.as_ref();
    let matched_axis = [axis, &lower].into_iter().find_map(|name| find_axis(name, setting.values.names()));
    match (matched_axis, lower.as_str()) {
        (Some(axis), _) => setting.values.get(axis).cloned(),
        (None, "n") => Some(setting.n.to_string()),
        (None, "r") => Some(levels.map_or(setting.r.to_string(), |levels| levels.r.clone())),
        (None, "w") => Some(levels.map_or(setting.w.to_string(), |levels| levels.w.clone())),
        (None, _) => None,
    }
}

impl Request {
    pub fn selects(&self, setting: &SettingSummary) -> bool {
        self.filters.iter().all(|(axis, _)| {
            let actual = axis_value(setting, axis);
            self.filters.iter().any(|(other, value)| other == axis && actual.as_ref() == Some(value))
        })
    }

    /// Normalizes each value to the spelling that its axis uses.
    ///
    /// # Errors
    /// Fails if the sweep lacks an axis or value, or if no setting matches.
    pub fn resolve(&mut self, sweep: &SweepSummary) -> Result<(), InputError> {
        for (axis, wanted) in &mut self.filters {
            let values: Vec<String> = sweep.settings.iter().filter_map(|setting| axis_value(setting, axis)).collect();
            if values.is_empty() {
                let axes: Vec<String> = sweep.axes.iter().map(|axis| axis.name.clone()).collect();
                return Err(InputError::new(format!(
                    "the sweep has no axis `{axis}`; available axes: {}",
                    format_list(&axes)
                ))
                .field("--where"));
            }
            let Some(label) = find_label(wanted, &values) else {
                let values = format_list(&super::common::distinct(values.iter().map(String::as_str)));
                return Err(InputError::new(format!(
                    "no setting has {axis}={wanted}; specify a single value out of {values}"
                ))
                .field("--where"));
            };
            wanted.clone_from(label);
        }
        let has_match = self.filters.is_empty() || sweep.settings.iter().any(|setting| self.selects(setting));
        if has_match {
            Ok(())
        } else {
            Err(InputError::new("no setting matches all of these filters").field("--where"))
        }
    }
}
