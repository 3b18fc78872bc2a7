//! Restricts a sweep to some points of its axes (`--where`), or adds axes and replaces their points (`--axis`). Both
//! work through overrides, which results record, so that their runs can be resumed and replayed like any others.

use std::collections::BTreeSet;

use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_scenario::spec::{Axis, Scalar};
use dynamo_sim_scenario::sweep::{original_axis_name, points_of};
use dynamo_sim_scenario::values::find_label;
use dynamo_sim_scenario::{Decode, Draft, Setting, axis_name, expand_path, with_omitted_prefix};
use serde_json::{Value as Json, json};

use super::selection::normalize_filters;
use crate::api::{Error, Scenario};

impl Scenario {
    /// Keeps the settings that match `only` on each of its axes, and the expectations about those settings. Also
    /// returns a note if other expectations were dropped.
    pub(crate) fn filter_settings(mut self, only: &[(String, String)]) -> Result<(Scenario, Option<String>), Error> {
        if only.is_empty() {
            return Ok((self, None));
        }
        let draft = Draft::read(self.loader(), &self.set)?;
        let loaded = draft.understand()?;
        let file = draft.to_json();
        let only = normalize_filters(&loaded, only);
        for (axis, value) in &only {
            let found = self.clone().setting_with(axis, value).matching_settings(&loaded);
            found.map_err(|error| self.input_error(format!("--where: {error}")))?;
        }
        let original = file["expect"].as_array().cloned().unwrap_or_default();
        let mut expectations = original.clone();
        let mut settings = Vec::from_iter(&loaded.settings);
        for (number, axis) in loaded.base.sweep.axes.iter().enumerate() {
            let name = original_axis_name(&axis.name.0);
            let all_points = points_of(axis);
            let is_chosen = |point: &Scalar| {
                only.iter().any(|(key, label)| original_axis_name(key) == name && *label == point.label())
            };
            let kept = (0..all_points.len()).filter(|index| is_chosen(&all_points[*index])).map(Some).collect();
            let points = PointMapping { axis: name, kept, original: all_points };
            if !points.kept.is_empty() {
                settings.retain(|setting| is_chosen(&setting.values[number].value));
                let field = if axis.values.is_some() { "values" } else { "points" };
                let listed = file["sweep"]["axes"][number][field].as_array().into_iter().flatten();
                let kept = points.remap(&listed.filter(|point| !point.is_null()).cloned().collect());
                self.set.push((format!("sweep.axes.{name}.{field}"), kept.to_string()));
                for expectation in &mut expectations {
                    *expectation = points.narrow(expectation.take()).unwrap_or_default();
                }
            }
        }
        // A `where` condition may name only kept points and still match no setting, because invalid combinations of
        // points are skipped. Drop such expectations too.
        let is_met = |condition: &Json| {
            settings.iter().any(|setting| matches_condition(setting, condition, &loaded.base.sweep.axes))
        };
        expectations.retain(|expectation| {
            !expectation.is_null() && is_met(&expectation["where"]) && is_met(&expectation["versus"]["where"])
        });
        let note = self.dropped_expectations_note(&original, &expectations, "--where");
        if expectations != original {
            self.set.push(("expect".into(), Json::Array(expectations).to_string()));
        }
        Ok((self, note))
    }

    /// Adds an axis for each path and its values, or replaces the values of the existing axis for that path. Also
    /// returns a note if expectations about other values were dropped. This is the option `--axis`, so values are
    /// separated by commas, as in `("r", "1,2")`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Scenario`] if the scenario is invalid, and [`Error::Input`] if a path or its values are.
    pub fn with_axes(mut self, requested: &[(String, String)]) -> Result<(Scenario, Option<String>), Error> {
        if requested.is_empty() {
            return Ok((self, None));
        }
        let draft = Draft::read(self.loader(), &self.set)?;
        let file_axes = match draft.decode_base() {
            Some(base) => base.sweep.axes,
            None => draft.understand()?.base.sweep.axes,
        };
        let original = draft.to_json()["expect"].as_array().cloned().unwrap_or_default();
        let mut axes: Vec<_> = file_axes.iter().map(Decode::encode).collect();
        let mut expectations = original.clone();

        for (number, (path, values)) in requested.iter().enumerate() {
            let invalid = |reason: &str| self.input_error(format!("--axis {path}: {reason}"));
            let values = parse_axis_values(values).map_err(invalid)?;
            let field = resolve_path(path, &file_axes);
            if requested[..number]
                .iter()
                .any(|(earlier, _)| draft.is_same_path(field, resolve_path(earlier, &file_axes)))
            {
                return Err(invalid("specified more than once"));
            }
            let Some(index) = axis_to_replace(&draft, &file_axes, path).map_err(|reason| invalid(&reason))? else {
                let paths = file_axes.iter().filter_map(|axis| axis.path.as_deref());
                let name = axis_name(path, paths.chain(requested.iter().map(|(path, _)| path.as_str())));
                axes.push(json!({ "name": name, "path": expand_path(path), "values": values }));
                continue;
            };
            let all_points = points_of(&file_axes[index]);
            let kept =
                values.iter().map(|value| all_points.iter().position(|point| matches_point(value, point, &all_points)));
            let points = PointMapping { axis: &file_axes[index].name, kept: kept.collect(), original: all_points };
            for expectation in &mut expectations {
                *expectation = points.narrow(expectation.take()).unwrap_or_default();
            }
            axes[index]["values"] = values.into();
        }

        self.set.push(("sweep.axes".into(), Json::Array(axes).to_string()));
        // Override each expectation separately, since `--require` would add its bounds to an override of the whole
        // list.
        for (number, expectation) in expectations.iter().enumerate() {
            if *expectation != original[number] {
                self.set.push((format!("expect.{number}"), expectation.to_string()));
            }
        }
        let note = self.dropped_expectations_note(&original, &expectations, "--axis");
        Ok((self, note))
    }

    /// Returns a note if `option` has dropped any of the original expectations.
    fn dropped_expectations_note(&self, original: &[Json], remaining: &[Json], option: &str) -> Option<String> {
        let [original, remaining] = [original, remaining]
            .map(|expectations| expectations.iter().filter(|expectation| !expectation.is_null()).count());
        let file = self.cli_argument();
        let dropped = pluralize(original - remaining, "expectation");
        if remaining < original {
            Some(format!("{file}: note: ignoring {dropped} for settings that {option} removes from the sweep"))
        } else {
            None
        }
    }
}

/// Parses `A,B,C`, with or without surrounding brackets. Each value is parsed as JSON, or else taken as a string. Only a
/// JSON list may have lists or `null` as values.
fn parse_axis_values(text: &str) -> Result<Vec<Json>, &'static str> {
    let text = text.trim();
    if let Ok(values) = serde_json::from_str::<Vec<Json>>(text)
        && values.iter().any(|value| value.is_array() || value.is_null())
    {
        return Ok(values);
    }
    let list = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    let values = split_outside_braces(list).into_iter();
    let is_thousands = |part: &str| part.starts_with('0') && part.bytes().take_while(u8::is_ascii_digit).count() == 3;
    if values.clone().skip(1).any(is_thousands) {
        return Err("commas separate values here; write 1000 instead of 1,000");
    }
    let values: Vec<Json> = values.map(str::trim).map(parse_axis_value).collect::<Result<_, _>>()?;
    if BTreeSet::from_iter(values.iter().map(Json::to_string)).len() < values.len() {
        return Err("contains a duplicate value");
    }
    Ok(values)
}

fn parse_axis_value(text: &str) -> Result<Json, &'static str> {
    if let Ok(object @ Json::Object(_)) = serde_json::from_str(text) {
        return Ok(object);
    }
    let is_range = text.contains("..") && text.starts_with(char::is_numeric);
    if text.is_empty() || text == "null" || text.contains(['{', '[']) || is_range {
        return Err("expected comma-separated numbers, words or JSON objects, such as r=1,2,3; for list values, use \
             `sweep.axes` in the file");
    }
    Ok(serde_json::from_str(text).unwrap_or_else(|_| text.into()))
}

/// Returns the index of the axis whose name equals an abbreviated field path, such as `nodes` for `cluster.nodes`. The
/// name then refers to that axis instead of the field. `n`, `r` and `w` always refer to their fields.
fn shadowing_axis(path: &str, axes: &[Axis]) -> Option<usize> {
    if matches!(path, "n" | "r" | "w" | "N" | "R" | "W") || with_omitted_prefix(path).is_none() {
        return None;
    }
    axes.iter().position(|axis| axis.path.is_some() && axis.name.0 == path)
}

fn resolve_path<'a>(path: &'a str, axes: &'a [Axis]) -> &'a str {
    shadowing_axis(path, axes).and_then(|index| axes[index].path.as_deref()).unwrap_or(path)
}

/// Returns the index of the file's axis with this path or name. Fails if an axis with explicit `points` also sets the
/// field, since `--axis` cannot replace that kind of axis.
fn axis_to_replace(draft: &Draft<'_>, axes: &[Axis], path: &str) -> Result<Option<usize>, String> {
    if let Some(index) = shadowing_axis(path, axes) {
        return Ok(Some(index));
    }
    let is_same_field = |other: &str| draft.is_same_path(path, other);
    for Axis { name, points, .. } in axes {
        if points.iter().flatten().any(|point| point.set.names().any(is_same_field)) {
            return Err(format!(
                "axis `{name}` already sets this field; remove that axis with `--set sweep.axes.{name}=null`"
            ));
        }
    }
    let by_path = axes.iter().position(|axis| axis.path.as_deref().is_some_and(is_same_field));
    let by_name = axes.iter().position(|axis| axis.path.is_some() && axis.name.0 == path);
    Ok(by_path.or(by_name))
}

/// Splits `list` at the commas that are outside any JSON object.
fn split_outside_braces(list: &str) -> Vec<&str> {
    let mut depth = 0;
    let parts = list.split(|character| {
        match character {
            '{' => depth += 1,
            '}' => depth -= 1,
            _ => {}
        }
        character == ',' && depth <= 0
    });
    parts.collect()
}

fn matches_condition(setting: &Setting, condition: &Json, axes: &[Axis]) -> bool {
    setting.values.iter().zip(axes).all(|(point, axis)| {
        condition
            .get(original_axis_name(&point.axis))
            .is_none_or(|wanted| matches_point(wanted, &point.value, &points_of(axis)))
    })
}

/// Returns whether the value `wanted` of a `where` condition refers to `point` among the `points` of its axis.
fn matches_point(wanted: &Json, point: &Scalar, points: &[Scalar]) -> bool {
    let wanted = match wanted {
        Json::Array(items) => return items.iter().any(|item| matches_point(item, point, points)),
        Json::String(label) => label.clone(),
        other => other.to_string(),
    };
    find_label(&wanted, &points.iter().map(Scalar::label).collect::<Vec<_>>()) == Some(&point.label())
}

/// Maps the new points of one axis to its original points.
struct PointMapping<'a> {
    axis: &'a str,
    original: Vec<Scalar>,
    /// For each point that the axis will have, its index in `original`; `None` for a new point.
    kept: Vec<Option<usize>>,
}

impl PointMapping<'_> {
    /// Filters a list that has one member for each point down to the members of the kept points.
    fn remap(&self, list: &Json) -> Json {
        self.kept.iter().map(|index| index.map_or(Json::Null, |index| list[index].clone())).collect()
    }

    fn keeps(&self, value: &Json) -> bool {
        self.kept.iter().flatten().any(|index| matches_point(value, &self.original[*index], &self.original))
    }

    /// Narrows an expectation to the kept points. Returns `None` if it needs a point that is not kept.
    fn narrow(&self, mut expectation: Json) -> Option<Json> {
        for condition in ["/where", "/versus/where"] {
            match expectation.pointer_mut(condition).and_then(|condition| condition.get_mut(self.axis)) {
                Some(value) if !self.keeps(value) => return None,
                Some(Json::Array(values)) => values.retain(|value| self.keeps(value)),
                _ => {}
            }
        }
        if expectation["along"] == self.axis {
            for bound in ["at_least", "above", "at_most", "below", "equals", "close_to"] {
                if let Some(list) = expectation.get_mut(bound).filter(|bound| bound.is_array()) {
                    if self.kept.iter().all(Option::is_none) {
                        return None;
                    }
                    *list = self.remap(list);
                }
            }
        }
        Some(expectation)
    }
}
