//! Remembers the axes defined in the scenario file, before overrides narrow them or add others.

use serde_json::Value as Json;

use super::points_of;
use crate::decode::Decode;
use crate::errors::Errors;
use crate::shorthand::normalize;
use crate::spec::{Axis, Sweep};
use crate::syntax::json::Node;
use crate::values::quantity::same_label;

/// The file's original axes, or `None` if no override changes the sweep.
#[derive(Clone, Debug, Default)]
pub(crate) struct FileAxes(Option<Vec<Axis>>);

impl FileAxes {
    /// Records the axes of `tree`, to which `overrides` must not have been applied yet.
    pub(crate) fn new(tree: &Node, overrides: &[(String, String)], schema: &Json) -> FileAxes {
        let is_sweep_path =
            |path: &str| path.split('.').next().is_some_and(|first| first.eq_ignore_ascii_case("sweep"));
        FileAxes(overrides.iter().any(|(path, _)| is_sweep_path(path)).then(|| {
            let mut tree = tree.clone();
            normalize::normalize_axes(&mut tree, schema);
            let sweep = tree.get("sweep").and_then(|sweep| Sweep::decode(sweep, &mut Errors::default()));
            sweep.map_or_else(Vec::new, |sweep| sweep.axes)
        }))
    }

    /// Returns whether the file defines this axis, possibly with different values.
    pub(crate) fn contains(&self, axis: &Axis) -> bool {
        self.0
            .as_ref()
            .is_none_or(|axes| axes.iter().any(|original| original.name == axis.name && original.path == axis.path))
    }

    /// Returns the points that overrides have removed from the file's axes, formatted like `r=1`. `axes` are the axes
    /// after the overrides.
    pub(crate) fn dropped_points(&self, axes: &[Axis]) -> Vec<String> {
        self.0.iter().flatten().filter_map(|original| points_dropped_from(axes, original)).flatten().collect()
    }
}

fn points_dropped_from(axes: &[Axis], original: &Axis) -> Option<Vec<String>> {
    let kept = points_of(axes.iter().find(|axis| axis.name == original.name)?);
    let labels = points_of(original).into_iter().map(|point| point.label());
    let dropped =
        labels.filter(|label| !kept.iter().any(|value| value.label() == *label || same_label(&value.label(), label)));
    Some(dropped.map(|label| format!("{}={label}", original.name)).collect::<Vec<_>>())
}
