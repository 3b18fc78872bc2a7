//! The axes that a scenario's file has written, which overrides may have narrowed or joined by others.

use serde_json::Value as Json;

use super::decode::Decode;
use super::errors::Errors;
use super::json::Node;
use super::quantity::same_label;
use super::spec::{Axis, Sweep};
use super::spelling;
use super::sweep::points_of;

/// `None` if no override has touched them.
#[derive(Clone, Debug, Default)]
pub(super) struct FileAxes(Option<Vec<Axis>>);

impl FileAxes {
    /// `tree` does not have the overrides yet.
    pub fn new(tree: &Node, overrides: &[(String, String)], schema: &Json) -> FileAxes {
        let is_of_the_sweep =
            |path: &str| path.split('.').next().is_some_and(|first| first.eq_ignore_ascii_case("sweep"));
        FileAxes(overrides.iter().any(|(path, _)| is_of_the_sweep(path)).then(|| {
            let mut tree = tree.clone();
            spelling::respell_axes(&mut tree, schema);
            let sweep = tree.get("sweep").and_then(|sweep| Sweep::decode(sweep, &mut Errors::default()));
            sweep.map_or_else(Vec::new, |sweep| sweep.axes)
        }))
    }

    /// Whether the file has this axis, perhaps with other values.
    pub fn has(&self, axis: &Axis) -> bool {
        self.0.as_ref().is_none_or(|all| all.iter().any(|known| known.name == axis.name && known.path == axis.path))
    }

    /// The points that these axes lack although the file's axes of their names have them, as in `r=1`.
    pub fn dropped_points(&self, axes: &[Axis]) -> Vec<String> {
        self.0.iter().flatten().filter_map(|written| points_dropped_from(axes, written)).flatten().collect()
    }
}

fn points_dropped_from(axes: &[Axis], written: &Axis) -> Option<Vec<String>> {
    let kept = points_of(axes.iter().find(|axis| axis.name == written.name)?);
    let labels = points_of(written).into_iter().map(|point| point.label());
    let gone =
        labels.filter(|label| !kept.iter().any(|value| value.label() == *label || same_label(&value.label(), label)));
    Some(gone.map(|label| format!("{}={label}", written.name)).collect::<Vec<_>>())
}
