//! Finds the axis of a sweep that varies the load, and each setting's position on it.

use dynamo_sim_scenario::spec::Axis;
use dynamo_sim_scenario::sweep::{original_axis_name, points_of};
use dynamo_sim_scenario::values::AxisUnit;

use super::axes::Role;

/// The position of a setting on the load axis.
#[derive(Clone, PartialEq, Debug)]
pub struct LoadPoint {
    pub(super) load: f64,
    /// A label such as `2500/s`, or `clients=8` for a plain number.
    pub(super) label: String,
    /// The setting's values on the other axes. Settings that share them form one curve over load.
    pub(super) curve: String,
}

/// Returns the index and unit of the numeric load axis that has the most values.
pub(super) fn load_axis(axes: &[Axis]) -> Option<(usize, AxisUnit)> {
    let numeric =
        axes.iter().enumerate().filter(|(_, axis)| Role::from_axis(axis) == Role::Load).filter_map(|(index, axis)| {
            let labels: Vec<String> = points_of(axis).iter().map(|point| point.label()).collect();
            Some((labels.len(), index, AxisUnit::detect(&labels)?))
        });
    numeric.filter(|(count, ..)| *count > 1).max_by_key(|(count, ..)| *count).map(|(_, index, unit)| (index, unit))
}

impl LoadPoint {
    /// Locates the setting with these labels, one for each axis, on the [`load_axis`].
    pub fn from_labels(axes: &[Axis], labels: &[String], (index, unit): (usize, AxisUnit)) -> Option<LoadPoint> {
        let describe = |index: usize| format!("{}={}", original_axis_name(&axes[index].name), labels[index]);
        let others = (0..labels.len()).filter(|other| *other != index);
        Some(LoadPoint {
            load: unit.parse_value(labels.get(index)?)?,
            label: if unit == AxisUnit::PerSecond { labels[index].clone() } else { describe(index) },
            curve: others.map(describe).collect::<Vec<_>>().join(" "),
        })
    }
}
