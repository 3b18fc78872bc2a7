//! Expands a sweep into the Cartesian product of its axes. The last axis varies fastest.

pub(crate) mod combinations;
pub(super) mod file_axes;

use std::sync::Arc;

pub use combinations::axis_labels;
use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_data::text::escape_control_chars;
use serde_json::Value as Json;

use super::errors::Errors;
use super::overrides::paths;
use super::overrides::switches::{SwitchRule, kept_settings_at};
use super::shorthand::aliases;
use super::shorthand::normalize::normalize_path;
use super::shorthand::short_forms::{MAX_AXES, expand_path, has_other_fields, target_path};
use super::spec::{Axis, Expectation, Scalar, Spec, Sweep};
use super::syntax::json::{Node, Origin, Value};
use super::{Setting, Skipped};

/// The maximum number of settings in a sweep.
pub const MAX_SETTINGS: u64 = 10_000;
/// The maximum total number of JSON values in all settings. Each setting is a copy of the scenario.
const MAX_TOTAL_VALUES: u64 = 1 << 25;

const DUPLICATE_NAME_HINT: &str =
    r#"to name each axis explicitly, use a list: `"axes": [ { "name": …, "path": …, "values": […] } ]`"#;

/// The value or label of one axis in a setting.
#[derive(Clone, Debug, PartialEq)]
pub struct AxisValue {
    /// The name of the axis.
    pub axis: String,
    /// The point's value, or its label as a string.
    pub value: Scalar,
}

/// Returns whether result tables have a built-in (non-axis) column with this name.
pub fn is_column(name: &str) -> bool {
    let columns = "setting seed seeds digest status broken op outcome quantile latency_ms samples after_ms fresh low high \
                   level independent reads follows_gap window metric unit value";
    columns.split(' ').any(|column| column == name) || Metric::all().iter().any(|metric| metric.column() == name)
}

/// Returns a free name for an axis that clashes with a built-in column, so that adding a column never invalidates a
/// scenario.
pub fn disambiguate_name(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let mut name = format!("{name}_axis");
    while is_column(&name) || is_taken(&name) {
        name.push_str("_axis");
    }
    name
}

/// Returns an axis name as written in the scenario, without the suffix that avoids a clash with a column.
pub fn original_axis_name(axis: &str) -> &str {
    axis.strip_suffix("_axis").filter(|name| is_column(name)).unwrap_or(axis)
}

/// Finds the axis that `name` refers to among the axis names in results. `name` may be the name in the scenario file.
pub fn find_axis<'a>(name: &str, axes: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let is_match = |axis: &&str| *axis == name || axis.trim_end_matches("_axis") == name && is_column(name);
    // Prefer an exact match, and then the longest name. If the user has axes `seed` and `seed_axis`, the first was
    // renamed to `seed_axis_axis`.
    axes.into_iter().filter(is_match).max_by_key(|axis| (*axis == name, axis.len()))
}

/// Returns the name and path of each axis that sets a single field. A path into a client group is listed twice: by the
/// group's name and by its index.
pub fn axis_paths(base: &Spec) -> Vec<(String, String)> {
    let mut entries = Vec::new();
    for (name, path) in base.sweep.axes.iter().filter_map(|axis| Some((&axis.name.0, axis.path.as_ref()?))) {
        entries.push((name.clone(), path.clone()));
        for (index, group) in base.clients.iter().enumerate() {
            let [by_index, by_name] = [format!("clients.{index}."), format!("clients.{}.", group.name)];
            let alias = |from: &str, to: &str| Some((name.clone(), format!("{to}{}", path.strip_prefix(from)?)));
            entries.extend(alias(&by_index, &by_name).or_else(|| alias(&by_name, &by_index)));
        }
    }
    entries
}

/// Returns the name of the axis that sets the field at `path`. The path may be abbreviated, as for `--axis`.
pub(crate) fn find_axis_by_dotted_path<'a>(path: &str, axes: &'a [(String, String)]) -> Option<&'a str> {
    // Text without a dot is a name, not a path.
    if path.contains('.') { find_axis_by_path(path, axes) } else { None }
}

/// Resolves the name or path of an axis to its name. A name takes precedence, and unknown text is returned unchanged.
pub fn resolve_axis(name_or_path: &str, base: &Spec) -> String {
    if find_axis(name_or_path, base.sweep.axes.iter().map(|axis| &*axis.name)).is_some() {
        return name_or_path.into();
    }
    find_axis_by_path(name_or_path, &axis_paths(base)).unwrap_or(name_or_path).into()
}

fn find_axis_by_path<'a>(path: &str, axes: &'a [(String, String)]) -> Option<&'a str> {
    let path = expand_path(path);
    let found = axes.iter().find(|(_, axis_path)| expand_path(axis_path).eq_ignore_ascii_case(&path));
    found.map(|(name, _)| original_axis_name(name))
}

/// Renames the axes that clash with built-in columns, and updates all references to them.
pub(super) fn rename_clashing_axes(
    base: &mut Spec,
    settings: &mut [Setting],
    skipped: &mut [Skipped],
    cx: &mut Errors,
) {
    for index in 0..base.sweep.axes.len() {
        let old = base.sweep.axes[index].name.0.clone();
        if !is_column(&old) {
            continue;
        }
        let new = disambiguate_name(&old, |name| base.sweep.axes.iter().any(|axis| axis.name.0 == name));
        cx.notice(NoticeKind::Input, format!(
            "sweep.axes.{old}: {old:?} is already a result column, so this axis is renamed to {new:?} in the results"
        ));
        base.sweep.axes[index].name.0.clone_from(&new);
        let values = settings.iter_mut().map(|setting| &mut setting.values);
        for values in values.chain(skipped.iter_mut().map(|skipped| &mut skipped.values)) {
            values[index].axis.clone_from(&new);
        }
        for Expectation { where_, versus, along, .. } in &mut base.expect {
            let conditions = where_.iter_mut().chain(versus.iter_mut().flat_map(|versus| &mut versus.where_));
            let names = conditions.flat_map(|condition| &mut condition.0).map(|(name, _)| name);
            for name in names.chain(along.as_mut().map(|along| &mut along.0)).filter(|name| **name == old) {
                name.clone_from(&new);
            }
        }
    }
}

/// One combination of axis points.
#[derive(Clone, Debug, PartialEq)]
pub struct Combination {
    /// The value on each axis, in the order of the axes.
    pub values: Vec<AxisValue>,
    /// The scenario with these values applied.
    pub tree: Node,
}

/// Formats a combination for messages: `n=3, r=2`.
pub fn describe(values: &[AxisValue]) -> String {
    values
        .iter()
        .map(|value| format!("{}={}", original_axis_name(&value.axis), escape_control_chars(&value.value.label())))
        .collect::<Vec<_>>()
        .join(", ")
}

/// Returns the values or labels of an axis, in order.
pub fn points_of(axis: &Axis) -> Vec<Scalar> {
    match (&axis.values, &axis.points) {
        (Some(values), _) => values.clone(),
        (None, Some(points)) => points.iter().map(|point| Scalar::Text(point.label.clone())).collect(),
        (None, None) => Vec::new(),
    }
}

/// Returns the number of combinations in a sweep.
pub fn size(sweep: &Sweep) -> u64 {
    sweep.axes.iter().fold(1u64, |size, axis| size.saturating_mul(points_of(axis).len() as u64))
}

/// Validates the size of the sweep, and checks that axis names and the points of each axis are unique.
pub(crate) fn check_axes(spec: &Spec, tree: &Node, cx: &mut Errors) {
    let axes = &spec.sweep.axes;
    if axes.len() > MAX_AXES {
        return cx.error_in(tree, "sweep.axes", format!("too many axes: the limit is {MAX_AXES}, got {}", axes.len()));
    }
    let size = size(&spec.sweep);
    if size > MAX_SETTINGS {
        return cx.error_in(
            tree,
            "sweep.axes",
            format!("too many combinations: the limit is {MAX_SETTINGS}, got {size}"),
        );
    }
    let values = tree.value_count();
    if size * values > MAX_TOTAL_VALUES {
        let message = format!(
            "the sweep is too large: {size} combinations × {values} values in the scenario exceeds the limit of \
             {MAX_TOTAL_VALUES}; use fewer combinations or a shorter scenario"
        );
        return cx.error_in(tree, "sweep.axes", message);
    }
    for (axis_index, axis) in axes.iter().enumerate() {
        let path = format!("sweep.axes.{}", axis.name);
        if axes[..axis_index].iter().any(|earlier| earlier.name == axis.name) {
            cx.error_in(tree, &path, format!("duplicate axis name {:?}; {DUPLICATE_NAME_HINT}", axis.name.0));
        }
        let point_paths = axis.points.iter().flatten().flat_map(|point| point.set.names());
        for field in point_paths.chain(axis.path.as_deref()).filter_map(|path| path.split('.').next()) {
            let hint = match field {
                "seed" | "sweep" => "use `sweep.seeds` or --seeds to run each setting with several seeds",
                "expect" => "use `where` to restrict an expectation to specific settings",
                _ => continue,
            };
            let text = format!("{path}: an axis cannot vary `{field}` because it is shared by all settings; {hint}");
            cx.notice(dynamo_sim_core::cluster::NoticeKind::IgnoredAxis, text);
        }
        let points = points_of(axis);
        for (point_index, point) in points.iter().enumerate() {
            if points[..point_index].iter().any(|earlier| earlier.same_as(point)) {
                cx.error_in(tree, &path, format!("duplicate axis value {:?}", point.label()));
            }
        }
    }
    let runs = size.saturating_mul(spec.sweep.seeds.count());
    if runs > 1 << 32 {
        cx.error_in(tree, "sweep.seeds", format!("too many runs: the limit is 2^32, got {runs}"));
    }
    let base = spec.seed.0;
    if let super::spec::Seeds::Count(count) = spec.sweep.seeds
        && base.checked_add(count - 1).is_none()
    {
        cx.error_in(
            tree,
            "sweep.seeds",
            format!("{count} seeds starting at {base} would exceed the maximum seed, 2^64−1"),
        );
    }
}

/// Returns the combination at `index`. Returns `None`, with an error in `cx`, if an axis has an invalid path.
pub fn combination(index: u64, sweep: &Sweep, tree: &Node, schema: &Json, cx: &mut Errors) -> Option<Combination> {
    let is_version_1 = super::defaults::version_1::is_version_1(tree);
    let switches = if is_version_1 { SwitchRule::ResetInVersion1 } else { SwitchRule::Keep };
    combination_with_rules(
        index,
        sweep,
        (tree, &|_| AxisRules { replaces_objects: is_version_1, switches }),
        schema,
        cx,
    )
}

/// How the values of an axis are applied. This depends on the file's format version and dialect.
pub(super) struct AxisRules {
    /// Whether a short form replaces the whole object, rather than only the field that it abbreviates.
    pub replaces_objects: bool,
    pub switches: SwitchRule,
}

/// Like [`combination`], but with separate `rules` for each axis.
pub(super) fn combination_with_rules(
    index: u64,
    sweep: &Sweep,
    (tree, rules): (&Node, &dyn Fn(&Axis) -> AxisRules),
    schema: &Json,
    cx: &mut Errors,
) -> Option<Combination> {
    let mut tree = tree.clone();
    let mut values = Vec::with_capacity(sweep.axes.len());
    let mut is_valid = true;
    let mut stride = size(sweep);
    for axis in &sweep.axes {
        let points = points_of(axis);
        stride /= points.len().max(1) as u64;
        let point_index = (index / stride.max(1)) as usize % points.len().max(1);
        let value = points.get(point_index)?.clone();
        let label = match &value {
            Scalar::Text(text) => format!("{text:?}"),
            other => other.label(),
        };
        let origin = Origin::Point { axis: Arc::from(axis.name.0.as_str()), point: label.into() };
        // An axis of cases, or an axis `fit` of alternative fitted models, keeps the `origins` entry that says how the
        // replaced value was obtained. For example, twice an assumed load is still assumed.
        let set = if axis.cases || axis.name.0 == "fit" && axis.points.is_some() {
            paths::set_keeping_provenance
        } else {
            paths::set_explicit
        };
        for (path, node) in point_assignments(axis, point_index, &value, &origin) {
            let (long_path, node) = aliases::resolve(path, node, &tree, schema);
            let mut field = target_path(&node, &long_path, &tree, schema);
            if field != long_path && rules(axis).replaces_objects {
                if has_other_fields(&tree, &field) {
                    cx.notice(NoticeKind::Input, format!(
                        "sweep.axes.{}: in version 1, a shorthand value replaces all of {path} and resets its other \
                         fields to their defaults; to keep them, use the path {field} or version 2",
                        axis.name
                    ));
                }
                field = long_path;
            }
            if let Some(override_origin) =
                paths::get(&tree, &field).and_then(|value| shadowed_override(axis, path, value, schema))
                && !(rules(axis).switches == SwitchRule::Keep && switches_on(axis, path, &tree, schema))
            {
                let reason =
                    format!("this override has no effect because the sweep axis {:?} sets the same field", axis.name.0);
                cx.error_at(path.to_string(), &override_origin, reason);
                is_valid = false;
            }
            let result = match kept_settings_at(&node, &field, &tree, schema) {
                Some(kept) => match rules(axis).switches.reset_notice(path) {
                    Some(notice) => {
                        cx.notice(NoticeKind::Input, format!("sweep.axes.{}: {notice}", axis.name));
                        set(&mut tree, &field, node, schema)
                    }
                    None => paths::set_keeping_provenance(&mut tree, &field, kept, schema),
                },
                None => set(&mut tree, &field, node, schema),
            };
            if let Err(message) = result {
                cx.error_at(path.to_string(), &origin, message);
                is_valid = false;
            }
        }
        values.push(AxisValue { axis: axis.name.to_string(), value });
    }
    is_valid.then_some(Combination { values, tree })
}

/// Returns whether some point of the axis enables the mechanism at `path`, and therefore uses its settings in `tree`.
fn switches_on(axis: &Axis, path: &str, tree: &Node, schema: &Json) -> bool {
    let points = points_of(axis);
    let mut assignments = points
        .iter()
        .enumerate()
        .flat_map(|(point_index, value)| point_assignments(axis, point_index, value, &Origin::Nowhere));
    assignments
        .any(|(assigned_path, node)| assigned_path == path && kept_settings_at(&node, path, tree, schema).is_some())
}

/// Returns the origin of a command-line override that has no effect because every point of the axis sets the same
/// field.
fn shadowed_override(axis: &Axis, path: &str, existing: &Node, schema: &Json) -> Option<Origin> {
    let origin = &existing.origin;
    let Origin::Command(text) = origin else { return None };
    let is_same_path = text
        .split_once('=')
        .is_some_and(|(assigned_path, _)| normalize_path(assigned_path, schema).eq_ignore_ascii_case(path));
    let is_set_by_all_points =
        axis.points.iter().flatten().all(|point| point.set.iter().any(|(assigned_path, _)| assigned_path == path));
    if is_same_path && is_set_by_all_points { Some(origin.clone()) } else { None }
}

/// Returns the paths and values that one point of an axis sets.
fn point_assignments<'a>(axis: &'a Axis, point_index: usize, value: &Scalar, origin: &Origin) -> Vec<(&'a str, Node)> {
    if let (Some(path), Some(_)) = (&axis.path, &axis.values) {
        let node = match value {
            Scalar::Number(text) => Value::Number(text.clone()),
            Scalar::Text(text) => Value::Text(text.clone()),
            Scalar::Bool(value) => Value::Bool(*value),
        };
        return vec![(path.as_str(), Node::new(node, origin.clone()))];
    }
    let point = axis.points.as_ref().and_then(|points| points.get(point_index));
    point
        .into_iter()
        .flat_map(|point| point.set.iter())
        .map(|(path, node)| (path, node.clone().moved_to(origin)))
        .collect()
}
