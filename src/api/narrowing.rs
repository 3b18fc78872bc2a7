//! Narrows a sweep to some points of its axes, or gives it others. It does so by overrides, which results record, so that
//! their runs can be resumed and replayed like any others.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};

use super::selection::spelled_as_in;
use super::{Error, Scenario};
use crate::measure::humanize::pluralize;
use crate::scenario::decode::Decode;
use crate::scenario::quantity::label_meant;
use crate::scenario::short_forms::{axis_name, long_path, with_omitted_prefix};
use crate::scenario::spec::{Axis, Scalar};
use crate::scenario::sweep::{points_of, written_name};
use crate::scenario::{Draft, Setting};

impl Scenario {
    /// Keeps the settings that match `only` on each of its axes, and the expectations about those settings. Also
    /// returns a note if other expectations were dropped.
    pub(crate) fn narrowed(mut self, only: &[(String, String)]) -> Result<(Scenario, Option<String>), Error> {
        if only.is_empty() {
            return Ok((self, None));
        }
        let draft = Draft::read(self.sharing_source(), &self.set)?;
        let loaded = draft.understand()?;
        let file = draft.to_json();
        let only = spelled_as_in(&loaded, only);
        for (axis, value) in &only {
            let found = self.clone().setting_with(axis, value).chosen_settings(&loaded);
            found.map_err(|error| self.error(format!("--where: {error}")))?;
        }
        let written = file["expect"].as_array().cloned().unwrap_or_default();
        let mut expectations = written.clone();
        let mut settings = Vec::from_iter(&loaded.settings);
        for (number, axis) in loaded.base.sweep.axes.iter().enumerate() {
            let name = written_name(&axis.name.0);
            let all = points_of(axis);
            let is_chosen =
                |point: &Scalar| only.iter().any(|(on, at)| written_name(on) == name && *at == point.label());
            let kept = (0..all.len()).filter(|at| is_chosen(&all[*at])).map(Some).collect();
            let points = Points { axis: name, kept, all };
            if !points.kept.is_empty() {
                settings.retain(|setting| is_chosen(&setting.values[number].value));
                let field = if axis.values.is_some() { "values" } else { "points" };
                let listed = file["sweep"]["axes"][number][field].as_array().into_iter().flatten();
                let kept = points.kept_of(&listed.filter(|point| !point.is_null()).cloned().collect());
                self.set.push((format!("sweep.axes.{name}.{field}"), kept.to_string()));
                for expectation in &mut expectations {
                    *expectation = points.narrow(expectation.take()).unwrap_or_default();
                }
            }
        }
        // A condition may match no remaining setting, if all its remaining combinations are invalid.
        let is_met =
            |condition: &Json| settings.iter().any(|setting| meets(setting, condition, &loaded.base.sweep.axes));
        expectations.retain(|expectation| {
            !expectation.is_null() && is_met(&expectation["where"]) && is_met(&expectation["versus"]["where"])
        });
        let note = self.left_out(&written, &expectations, "--where");
        if expectations != written {
            self.set.push(("expect".into(), Json::Array(expectations).to_string()));
        }
        Ok((self, note))
    }

    /// Adds an axis for each path and its values, or gives these values to the axis that the path has. Also returns a
    /// note if expectations about other values were dropped.
    pub(crate) fn with_axes(mut self, given: &[(String, String)]) -> Result<(Scenario, Option<String>), Error> {
        if given.is_empty() {
            return Ok((self, None));
        }
        let draft = Draft::read(self.sharing_source(), &self.set)?;
        let file_axes = match draft.base() {
            Some(base) => base.sweep.axes,
            None => draft.understand()?.base.sweep.axes,
        };
        let written = draft.to_json()["expect"].as_array().cloned().unwrap_or_default();
        let mut axes: Vec<_> = file_axes.iter().map(Decode::encode).collect();
        let mut expectations = written.clone();

        for (number, (path, values)) in given.iter().enumerate() {
            let refuse = |reason: &str| self.error(format!("--axis {path}: {reason}"));
            let values = axis_values(values).map_err(refuse)?;
            let field = intended_path(path, &file_axes);
            if given[..number].iter().any(|(earlier, _)| draft.is_same_path(field, intended_path(earlier, &file_axes)))
            {
                return Err(refuse("is given twice"));
            }
            let Some(at) = replaced_axis(&draft, &file_axes, path).map_err(|reason| refuse(&reason))? else {
                let paths = file_axes.iter().filter_map(|axis| axis.path.as_deref());
                let name = axis_name(path, paths.chain(given.iter().map(|(path, _)| path.as_str())));
                axes.push(json!({ "name": name, "path": long_path(path), "values": values }));
                continue;
            };
            let all = points_of(&file_axes[at]);
            let kept = values.iter().map(|value| all.iter().position(|point| matches_point(value, point, &all)));
            let points = Points { axis: &file_axes[at].name, kept: kept.collect(), all };
            for expectation in &mut expectations {
                *expectation = points.narrow(expectation.take()).unwrap_or_default();
            }
            axes[at]["values"] = values.into();
        }

        self.set.push(("sweep.axes".into(), Json::Array(axes).to_string()));
        // One by one, since `--require` would add its bounds to an override of the whole list.
        for (number, expectation) in expectations.iter().enumerate() {
            if *expectation != written[number] {
                self.set.push((format!("expect.{number}"), expectation.to_string()));
            }
        }
        let note = self.left_out(&written, &expectations, "--axis");
        Ok((self, note))
    }

    /// A note if `option` has left fewer expectations than were written.
    fn left_out(&self, written: &[Json], left: &[Json], option: &str) -> Option<String> {
        let [written, left] =
            [written, left].map(|all| all.iter().filter(|expectation| !expectation.is_null()).count());
        let file = self.argument();
        let what = pluralize(written - left, "expectation");
        if left < written {
            Some(format!("{file}: note: {option} leaves out {what} about other settings"))
        } else {
            None
        }
    }
}

/// The values of `A,B,C`, with or without brackets around them. Each is JSON, or else a text.
fn axis_values(text: &str) -> Result<Vec<Json>, &'static str> {
    let text = text.trim();
    let list = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    let values = split_outside_braces(list).into_iter();
    let is_thousands = |part: &str| part.starts_with('0') && part.bytes().take_while(u8::is_ascii_digit).count() == 3;
    if values.clone().skip(1).any(is_thousands) {
        return Err("commas separate the values here, so write 1000 for 1,000");
    }
    let values: Vec<Json> = values.map(str::trim).map(axis_value).collect::<Result<_, _>>()?;
    if BTreeSet::from_iter(values.iter().map(Json::to_string)).len() < values.len() {
        return Err("has a value twice");
    }
    Ok(values)
}

fn axis_value(text: &str) -> Result<Json, &'static str> {
    if let Ok(object @ Json::Object(_)) = serde_json::from_str(text) {
        return Ok(object);
    }
    let is_range = text.contains("..") && text.starts_with(char::is_numeric);
    if text.is_empty() || text == "null" || text.contains(['{', '[']) || is_range {
        return Err(
            "needs numbers, words or JSON objects between commas, like r=1,2,3; the file's `sweep.axes` takes lists too",
        );
    }
    Ok(serde_json::from_str(text).unwrap_or_else(|_| text.into()))
}

/// The index of the axis whose name hides a short path such as `nodes`. No name hides `n`, `r` or `w`.
fn axis_hiding(path: &str, axes: &[Axis]) -> Option<usize> {
    if matches!(path, "n" | "r" | "w" | "N" | "R" | "W") || with_omitted_prefix(path).is_none() {
        return None;
    }
    axes.iter().position(|axis| axis.path.is_some() && axis.name.0 == path)
}

fn intended_path<'a>(path: &'a str, axes: &'a [Axis]) -> &'a str {
    axis_hiding(path, axes).and_then(|index| axes[index].path.as_deref()).unwrap_or(path)
}

/// The index of the file's axis that has this path or name. One whose points set the field cannot be replaced.
fn replaced_axis(draft: &Draft<'_>, axes: &[Axis], path: &str) -> Result<Option<usize>, String> {
    if let Some(index) = axis_hiding(path, axes) {
        return Ok(Some(index));
    }
    let is_same_field = |other: &str| draft.is_same_path(path, other);
    for Axis { name, points, .. } in axes {
        if points.iter().flatten().any(|point| point.set.names().any(is_same_field)) {
            return Err(format!("the axis `{name}` sets this field too; `--set sweep.axes.{name}=null` removes it"));
        }
    }
    let by_path = axes.iter().position(|axis| axis.path.as_deref().is_some_and(is_same_field));
    let by_name = axes.iter().position(|axis| axis.path.is_some() && axis.name.0 == path);
    Ok(by_path.or(by_name))
}

/// The parts between those commas that belong to no object.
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

fn meets(setting: &Setting, condition: &Json, axes: &[Axis]) -> bool {
    setting.values.iter().zip(axes).all(|(at, axis)| {
        condition.get(written_name(&at.axis)).is_none_or(|wanted| matches_point(wanted, &at.value, &points_of(axis)))
    })
}

/// Whether the value `wanted` of a `where` condition refers to `point` among the `points` of its axis.
fn matches_point(wanted: &Json, point: &Scalar, points: &[Scalar]) -> bool {
    let wanted = match wanted {
        Json::Array(all) => return all.iter().any(|item| matches_point(item, point, points)),
        Json::String(label) => label.clone(),
        other => other.to_string(),
    };
    label_meant(&wanted, &points.iter().map(Scalar::label).collect::<Vec<_>>()) == Some(&point.label())
}

/// The points of one axis.
struct Points<'a> {
    axis: &'a str,
    all: Vec<Scalar>,
    /// For each point that the axis will have, its index in `all`; `None` for a new point.
    kept: Vec<Option<usize>>,
}

impl Points<'_> {
    /// Filters a list that has one member for each point down to the members of the kept points.
    fn kept_of(&self, list: &Json) -> Json {
        self.kept.iter().map(|at| at.map_or(Json::Null, |at| list[at].clone())).collect()
    }

    fn keeps(&self, value: &Json) -> bool {
        self.kept.iter().flatten().any(|at| matches_point(value, &self.all[*at], &self.all))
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
                    *list = self.kept_of(list);
                }
            }
        }
        Some(expectation)
    }
}
