//! Converts the labels of a sweep axis to numbers, in a unit that suits their magnitude.

use dynamo_sim_plot::figure::{Axis, NumberFormat};
use dynamo_sim_scenario::sweep::original_axis_name;
use dynamo_sim_scenario::values::AxisUnit;

use super::settings::{Setting, Settings};

/// An axis whose labels are numbers, percentages, rates, durations or sizes.
pub(super) struct NumericAxis {
    pub name: String,
    /// The name to display.
    title: String,
    pub unit: AxisUnit,
    /// The displayed unit, and its size in multiples of `unit`.
    pub display_unit: (&'static str, f64),
    pub form: NumberFormat,
}

impl NumericAxis {
    pub(super) fn from_settings(settings: &Settings, name: &str) -> Option<NumericAxis> {
        Some(NumericAxis {
            title: settings.axis_label(name),
            ..NumericAxis::from_labels(name, &settings.values(name))?
        })
    }

    pub(super) fn from_labels(name: &str, labels: &[String]) -> Option<NumericAxis> {
        let unit = AxisUnit::detect(labels)?;
        let units = display_units(unit);
        let max = labels.iter().filter_map(|label| unit.parse_value(label)).fold(0.0, f64::max);
        let display_unit = units.iter().rev().find(|(_, size)| max >= 3.0 * size).unwrap_or(&units[0]);
        Some(NumericAxis {
            name: name.into(),
            title: original_axis_name(name).into(),
            unit,
            display_unit: *display_unit,
            form: if labels.iter().any(|label| label.ends_with('%')) {
                NumberFormat::Percent
            } else {
                NumberFormat::Plain
            },
        })
    }

    /// Returns a setting's coordinate on this axis.
    pub(super) fn position(&self, setting: &Setting) -> Option<f64> {
        self.position_of_label(setting.value(&self.name))
    }

    pub(super) fn position_of_label(&self, label: &str) -> Option<f64> {
        Some(self.unit.parse_value(label)? / self.display_unit.1)
    }

    /// Returns the axis name with its unit.
    pub(super) fn label(&self) -> String {
        match self.display_unit.0 {
            "" => self.title.clone(),
            unit => format!("{} ({unit})", self.title),
        }
    }
}

/// Returns the units in which an axis may be drawn, each with its size in multiples of `unit`.
fn display_units(unit: AxisUnit) -> &'static [(&'static str, f64)] {
    match unit {
        AxisUnit::None => &[("", 1.0)],
        AxisUnit::Ms => &[("µs", 1e-3), ("ms", 1.0), ("s", 1e3), ("min", 6e4), ("h", 3.6e6), ("days", 8.64e7)],
        AxisUnit::PerSecond => &[("per hour", 1.0 / 3_600.0), ("per minute", 1.0 / 60.0), ("per second", 1.0)],
        AxisUnit::Bytes => &[("bytes", 1.0), ("kB", 1e3), ("MB", 1e6), ("GB", 1e9)],
        AxisUnit::BytesPerSecond => &[("bytes/s", 1.0), ("kB/s", 1e3), ("MB/s", 1e6), ("GB/s", 1e9)],
    }
}

/// Returns the size of a plot axis's unit in multiples of `unit`, or `None` if the axis measures something else. The
/// unit is parsed from the parentheses in the axis label.
pub fn unit_size_on_axis(axis: &Axis, unit: AxisUnit) -> Option<f64> {
    let find_in_label = |unit| display_units(unit).iter().find(|(name, _)| axis.label.contains(&format!("({name})")));
    let units = [AxisUnit::Ms, AxisUnit::PerSecond, AxisUnit::Bytes, AxisUnit::BytesPerSecond];
    let (label_unit, size) =
        units.into_iter().find_map(|unit| Some((unit, find_in_label(unit)?.1))).unwrap_or((AxisUnit::None, 1.0));
    (label_unit == unit).then_some(size)
}
