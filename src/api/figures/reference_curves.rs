//! Adds reference curves from a user's table to a figure, converting their units and assigning them to panels.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::LEVEL_SEPARATOR;
use dynamo_sim_core::measure::humanize::{pluralize, round_significant};
use dynamo_sim_data::InputError;
use dynamo_sim_plot::figure::{Axis, NumberFormat};
use dynamo_sim_plot::{Drawing, ReferencePanels};
use dynamo_sim_results::summary::SettingSummary;
use dynamo_sim_scenario::files::{Amount, Curves, Prediction, Reference, ReferencePoint};
use dynamo_sim_scenario::values::same_label;
use dynamo_sim_view::figures::{add_predictions, axis_value, unit_size_on_axis};

/// Draws a reference, and returns notices. Returns `None` if this kind of figure does not support this kind of
/// reference.
///
/// # Errors
///
/// Fails if the reference's units do not match the axes, or if its rows belong to no panel.
pub(in crate::api) fn add(
    drawing: &mut Drawing,
    settings: &[SettingSummary],
    reference: &Reference,
) -> Result<Option<Vec<String>>, InputError> {
    match reference {
        Reference::Curves(table) => {
            drawing.reference_panels().map(|area| add_curves(drawing, &area, settings, table)).transpose()
        }
        Reference::Predictions(all_predictions) => {
            let predicted = |number: usize| {
                let predictions = all_predictions.iter().filter(|prediction| {
                    settings.get(number).is_some_and(|setting| matches_setting(prediction, setting))
                });
                predictions.map(|prediction| (prediction.after_ms, prediction.stale)).collect()
            };
            Ok(add_predictions(drawing, &predicted).then(Vec::new))
        }
    }
}

/// A reference point with its coordinates on the axes of a figure.
type PlacedPoint<'a> = (&'a ReferencePoint, (f64, f64));

fn add_curves(
    drawing: &mut Drawing,
    area: &ReferencePanels,
    settings: &[SettingSummary],
    table: &Curves,
) -> Result<Vec<String>, InputError> {
    let mut points: Vec<PlacedPoint> = Vec::new();
    for point in &table.points {
        let x = axis_coordinate(point.x, &area.x).map_err(|error| error.on_line(point.line).field("x"))?;
        let y = axis_coordinate(point.y, &area.y).map_err(|error| error.on_line(point.line).field("y"))?;
        points.push((point, (x, y)));
    }

    let axes = axis_columns(table, area, settings);
    let mut drawn_lines = BTreeSet::new();
    for (panel, numbers) in area.panels.iter().enumerate() {
        let shown: Vec<_> = numbers.iter().filter_map(|number| settings.get(*number as usize)).collect();
        let mut in_panel = points.clone();
        if !axes.is_empty() {
            in_panel.retain(|(point, _)| shown.iter().any(|setting| belongs_to_setting(point, setting, table, &axes)));
        }
        drawn_lines.extend(in_panel.iter().map(|(point, _)| point.line));
        for (name, curve) in group_into_curves(&in_panel, &axes) {
            drawing.add_reference_to_panel(panel, name, &curve);
        }
    }
    let names = axes.iter().map(|column| table.extra_headings[*column].as_str()).collect::<Vec<_>>().join(", ");
    if drawn_lines.is_empty() {
        let error = InputError::new("in these columns, no row of the file matches a setting shown in the figure")
            .on_line(table.points[0].line);
        return Err(error
            .field(&names)
            .hint("use the same values as the sweep, or leave a cell empty to match all values"));
    }

    let mut notices = Vec::new();
    let omitted = points.iter().filter(|(point, _)| !drawn_lines.contains(&point.line)).count();
    if omitted > 0 {
        notices.push(format!(
            "{} not drawn, because no panel matches the given values of {names}",
            pluralize(omitted, "point")
        ));
    }
    if axes.is_empty() && area.panels.len() > 1 && !settings.is_empty() {
        notices.push(
            "the reference is repeated in every panel; to select a panel, add a column named after a sweep axis".into(),
        );
    }
    if area.y.form == NumberFormat::Percent && points.iter().any(|(_, (_, y))| *y > 1.0) {
        notices.push("y exceeds 100%; if the values are percentages, name the column `y (%)`".into());
    }
    Ok(notices)
}

/// Returns the extra columns that are named after a sweep axis. A column for the horizontal axis is skipped, since it
/// only repeats x.
fn axis_columns(table: &Curves, area: &ReferencePanels, settings: &[SettingSummary]) -> Vec<usize> {
    let Some(setting) = settings.first() else { return Vec::new() };
    let horizontal = area.x.label.split(" (").next();
    let is_axis = |name: &str| axis_value(setting, name).is_some() && horizontal != Some(name);
    (0..table.extra_headings.len()).filter(|column| is_axis(&table.extra_headings[*column])).collect()
}

/// Returns whether a point belongs to a setting. An empty cell matches all values.
fn belongs_to_setting(point: &ReferencePoint, setting: &SettingSummary, table: &Curves, axes: &[usize]) -> bool {
    axes.iter().all(|&column| match (&point.extra_cells[column], axis_value(setting, &table.extra_headings[column])) {
        (Some(cell), Some(label)) => labels_match([cell.clone(), label]),
        _ => true,
    })
}

fn axis_coordinate(amount: Amount, axis: &Axis) -> Result<f64, InputError> {
    let Some(unit) = amount.unit else { return Ok(amount.value) };
    let size = unit_size_on_axis(axis, unit).ok_or_else(|| {
        InputError::new(format!("the unit is incompatible with the axis {:?}", axis.label))
            .hint("omit the unit to use the unit of the axis")
    })?;
    // Rounding removes the error of the conversion, which could put a point beyond the limit of an axis.
    Ok(round_significant(amount.value / size, 12))
}

/// Returns whether two labels mean the same value, as `2` and `2.0` or `1s` and `1000ms` do.
fn labels_match(labels: [String; 2]) -> bool {
    let [label, other] = &labels;
    label.eq_ignore_ascii_case(other) || same_label(label, other)
}

/// Joins points with the same series name and the same values on `axes` into curves. A series that returns to its first
/// x starts a new curve.
fn group_into_curves<'a>(points: &[PlacedPoint<'a>], axes: &[usize]) -> Vec<(&'a str, Vec<(f64, f64)>)> {
    // An axis does not split a series into curves if its value is different at every point of the series. For example,
    // each point of a trade-off curve has its own R.
    let divides = |axis: &usize| {
        let values: BTreeSet<_> = points.iter().map(|(point, _)| (&point.series, &point.extra_cells[*axis])).collect();
        values.len() < points.len()
    };
    let dividing: Vec<usize> = axes.iter().copied().filter(divides).collect();
    let mut curves = Vec::<(&str, Vec<(f64, f64)>)>::new();
    let mut latest = BTreeMap::new();
    for &(point, position) in points {
        let key = (&point.series, dividing.iter().map(|axis| &point.extra_cells[*axis]).collect::<Vec<_>>());
        let number = latest.entry(key).or_insert(curves.len());
        match curves.get_mut(*number).filter(|(_, curve)| curve[0].0 != position.0 || curve.len() == 1) {
            Some((_, curve)) => curve.push(position),
            None => {
                *number = curves.len();
                curves.push((&point.series, vec![position]));
            }
        }
    }
    curves
}

/// Returns whether a prediction has the N, R and W of a setting, and its value on each axis that both have.
fn matches_setting(prediction: &Prediction, setting: &SettingSummary) -> bool {
    let cell = |column: &str| prediction.cells.iter().find(|(name, _)| name == column).map(|(_, cell)| cell);
    let has_value = |(axis, value): &(String, String)| {
        cell(&format!("{axis}_axis")).or_else(|| cell(axis)).is_none_or(|cell| cell == value)
    };
    let quorum = [("n", setting.n), ("r", setting.r), ("w", setting.w)];
    // A prediction assumes one read level and one write level. If a setting's clients use different levels, its plotted
    // line combines all of them, so no prediction matches it.
    let is_mixed =
        setting.levels.iter().flat_map(|levels| [&levels.r, &levels.w]).any(|level| level.contains(LEVEL_SEPARATOR));
    !is_mixed
        && quorum.iter().all(|(name, count)| cell(name) == Some(&count.to_string()))
        && setting.values.0.iter().all(has_value)
}
