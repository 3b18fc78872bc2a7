//! Warns about values in scenario files that no run uses because of the sweep.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::measure::humanize::truncated_list;

use crate::errors::{Errors, SourceMap};
use crate::overrides::paths;
use crate::spec::{Seeds, Sweep};
use crate::syntax::json::{Node, Origin, Value};

/// The maximum number of paths listed in one notice.
const MAX_LISTED_PATHS: usize = 8;

/// Returns the name, the node and the `values` or `points` list of each axis.
fn axes(tree: &Node) -> impl Iterator<Item = (&str, &Node, &Node)> {
    let axis_nodes = match paths::get(tree, "sweep.axes") {
        Some(Node { value: Value::List(axes), .. }) => &axes[..],
        _ => &[],
    };
    axis_nodes.iter().filter_map(|axis| {
        Some((axis.get("name")?.as_text()?, axis, axis.get_non_null("values").or(axis.get_non_null("points"))?))
    })
}

fn list_items(list: &Node) -> &[Node] {
    if let Value::List(items) = &list.value { items } else { &[] }
}

/// Warns about `null` among the values of an axis. A `null` list item is dropped, but the author intended a setting
/// without the field.
pub(crate) fn warn_null_values(tree: &Node, cx: &mut Errors) {
    for (name, _, list) in axes(tree) {
        if list_items(list).iter().any(|item| item.value == Value::Null && matches!(item.origin, Origin::File { .. })) {
            cx.notice(NoticeKind::Input, format!(
                r#"sweep.axes.{name}: `null` values are ignored; to add a setting that omits the field, use `points` with {{ "label": "without", "set": {{ PATH: null }} }}"#
            ));
        }
    }
}

/// Warns if a file's `seed` has no effect because a base file sets a range of seeds.
pub(crate) fn warn_unused_seed(tree: &Node, sweep: &Sweep, bases: &SourceMap, cx: &mut Errors) {
    let file_at =
        |path: &str| bases.file_index(&paths::get(tree, path).filter(|node| node.value != Value::Null)?.origin);
    if let (Seeds::Range(..), Some(seed_file), Some(range_file)) =
        (sweep.seeds, file_at("seed"), file_at("sweep.seeds"))
        && seed_file < range_file
    {
        cx.notice(NoticeKind::IdleField, r#"seed has no effect because a base file sets a range in `sweep.seeds`; add "sweep": { "seeds": 1 } to run this seed"#);
    }
}

/// A value that an axis has overwritten in every combination seen so far. It was written directly in a file, or set by
/// another axis.
struct ShadowedValue<'a> {
    path: String,
    /// The value as written in the file, or `Err` with the name of the axis that sets it.
    source: Result<&'a Node, &'a str>,
    /// The index of the file that defines it. Bases have higher indices.
    file: usize,
    /// The axis that overwrote it.
    replaced_by: Option<String>,
}

/// Finds values that an axis of a base file overwrites in every combination. A file normally takes precedence over its
/// base, but axes are applied after the files are merged.
pub(crate) struct ShadowTracker<'a> {
    bases: &'a SourceMap,
    tree: &'a Node,
    candidates: Vec<ShadowedValue<'a>>,
}

impl<'a> ShadowTracker<'a> {
    /// Returns `None` if no base has an axis.
    pub(crate) fn new(tree: &'a Node, bases: &'a SourceMap) -> Option<ShadowTracker<'a>> {
        let deepest_file =
            axes(tree).filter_map(|(.., list)| bases.file_index(&list.origin)).max().filter(|file| *file > 0)?;
        let mut tracker = ShadowTracker { bases, tree, candidates: Vec::new() };
        tracker.add_values(tree, String::new());
        for (name, axis, list) in axes(tree) {
            let sets = list_items(list).iter().filter_map(|point| point.get("set"));
            let assignments =
                sets.flat_map(|set| if let Value::Map(entries) = &set.value { &entries[..] } else { &[] });
            let paths =
                axis.get("path").and_then(Node::as_text).into_iter().chain(assignments.map(|point| &*point.name));
            for path in std::collections::BTreeSet::from_iter(paths) {
                tracker.add(path.into(), Err(name), &list.origin);
            }
        }
        tracker.candidates.retain(|value| value.file < deepest_file);
        Some(tracker)
    }

    fn add(&mut self, path: String, source: Result<&'a Node, &'a str>, origin: &Origin) {
        self.candidates.extend(self.bases.file_index(origin).map(|file| ShadowedValue {
            path,
            source,
            file,
            replaced_by: None,
        }));
    }

    fn add_values(&mut self, node: &'a Node, path: String) {
        let child_path = |segment: &str| if path.is_empty() { segment.into() } else { format!("{path}.{segment}") };
        match &node.value {
            _ if path == "sweep" || path == "expect" => {}
            Value::Map(entries) => {
                entries.iter().for_each(|entry| self.add_values(&entry.node, child_path(&entry.name)))
            }
            Value::List(list) => {
                (0..).zip(list).for_each(|(index, item)| self.add_values(item, child_path(&index.to_string())))
            }
            _ => self.add(path, Ok(node), &node.origin),
        }
    }

    /// Stops tracking the values that survive in `combination`.
    pub(crate) fn observe(&mut self, combination: &Node) {
        self.candidates.retain_mut(|candidate| {
            let (node, is_exact) = nearest_node(combination, &candidate.path);
            let is_kept = match candidate.source {
                Ok(value) if value.value == Value::Null && !is_exact => true,
                Ok(value) => is_exact && (node == value || is_expanded_shorthand(value, node)),
                Err(name) => is_set_by_axis(name, node),
            };
            candidate.replaced_by = find_overwriting_axis(node).map(String::from).or(candidate.replaced_by.take());
            !is_kept
        });
    }

    pub(crate) fn add_notices(self, cx: &mut Errors) {
        let files =
            BTreeMap::from_iter(axes(self.tree).map(|(name, _, list)| (name, self.bases.file_index(&list.origin))));
        let mut by_axis: BTreeMap<(&str, usize), Vec<&str>> = BTreeMap::new();
        for unused in &self.candidates {
            let Some((axis, Some(file))) = unused.replaced_by.as_deref().and_then(|axis| files.get_key_value(axis))
            else {
                continue;
            };
            if *file > unused.file {
                by_axis.entry((axis, *file)).or_default().push(&unused.path);
            }
        }
        for ((axis, file), paths) in by_axis {
            let (have, them) = if paths.len() == 1 { ("has", "it") } else { ("have", "them") };
            // Results must not contain file system paths.
            let base = self.bases.files[file].0.rsplit(['/', '\\']).next().unwrap_or_default();
            cx.notice(NoticeKind::IdleField, format!(
                r#"{} {have} no effect because the axis `{axis}` in {base} overrides {them} in every run; add "sweep": null to remove the inherited axes"#,
                truncated_list(paths, MAX_LISTED_PATHS)
            ));
        }
    }
}

/// Returns the node at `path` and `true`, or else its nearest existing ancestor and `false`.
fn nearest_node<'a>(tree: &'a Node, path: &str) -> (&'a Node, bool) {
    let ancestors = path.rmatch_indices('.').map(|(end, _)| &path[..end]);
    let found = [path]
        .into_iter()
        .chain(ancestors)
        .find_map(|candidate| Some((paths::get(tree, candidate)?, candidate == path)));
    found.unwrap_or((tree, false))
}

/// Returns whether `node` is just the object form of the shorthand `word`, such as `"on"` or a variant name.
fn is_expanded_shorthand(word: &Node, node: &Node) -> bool {
    matches!(node.value, Value::Map(_)) && word.as_text().is_some_and(|word| word == "on" || node.get(word).is_some())
}

fn children(node: &Node) -> Vec<&Node> {
    match &node.value {
        Value::Map(entries) => entries.iter().map(|entry| &entry.node).collect(),
        _ => list_items(node).iter().collect(),
    }
}

fn is_set_by_axis(name: &str, node: &Node) -> bool {
    matches!(&node.origin, Origin::Point { axis, .. } if **axis == *name)
}

/// Returns the first axis that set `node` or one of its descendants.
fn find_overwriting_axis(node: &Node) -> Option<&str> {
    if let Origin::Point { axis, .. } = &node.origin {
        Some(axis)
    } else {
        children(node).into_iter().find_map(find_overwriting_axis)
    }
}
