//! Warns of values in a user's files that the axes keep from every run.

use super::spec::{Seeds, Sweep};
use std::collections::BTreeMap;

use super::errors::{Bases, Errors};
use super::json::{Node, Origin, Value};
use super::paths;
use crate::measure::humanize::truncated_list;

/// The most paths that a notice names.
const NAMED_MAX: usize = 8;

/// The axes of a tree, each with its name and its list of values or points.
fn axes(tree: &Node) -> impl Iterator<Item = (&str, &Node, &Node)> {
    let all = match paths::get(tree, "sweep.axes") {
        Some(Node { value: Value::List(axes), .. }) => &axes[..],
        _ => &[],
    };
    all.iter()
        .filter_map(|axis| Some((axis.get("name")?.as_text()?, axis, axis.given("values").or(axis.given("points"))?)))
}

fn members(list: &Node) -> &[Node] {
    if let Value::List(members) = &list.value { members } else { &[] }
}

/// A `null` takes a member out of any list, but whoever writes it among values means a setting without the field.
pub(super) fn of_null_values(tree: &Node, cx: &mut Errors) {
    for (name, _, list) in axes(tree) {
        if members(list)
            .iter()
            .any(|member| member.value == Value::Null && matches!(member.origin, Origin::File { .. }))
        {
            cx.notice(format!(
                r#"sweep.axes.{name}: `null` is no value, so it has no setting; for one without the field, give the axis `points`, with {{ "label": "without", "set": {{ PATH: null }} }}"#
            ));
        }
    }
}

/// A range of seeds in a base leaves no room for the `seed` of a file that extends it.
pub(super) fn of_an_unused_seed(tree: &Node, sweep: &Sweep, bases: &Bases, cx: &mut Errors) {
    let file = |path: &str| bases.file_of(&paths::get(tree, path).filter(|node| node.value != Value::Null)?.origin);
    if let (Seeds::Range(..), Some(seed_file), Some(base)) = (sweep.seeds, file("seed"), file("sweep.seeds"))
        && seed_file < base
    {
        cx.notice(r#"seed has no effect: a base has a range of `sweep.seeds`; "sweep": { "seeds": 1 } runs this seed"#);
    }
}

/// A value, or an axis with one of its paths, that no combination has had so far.
struct Unused<'a> {
    path: String,
    /// The value, or else the name of the axis.
    written: Result<&'a Node, &'a str>,
    /// The number of its file, which is higher for a base.
    file: usize,
    /// The axis that has replaced it.
    replaced_by: Option<String>,
}

/// Finds the values that an axis of a base replaces in every combination. A file replaces what its base has, but axes apply
/// after the files are merged.
pub(super) struct Replaced<'a> {
    bases: &'a Bases,
    tree: &'a Node,
    unused: Vec<Unused<'a>>,
}

impl<'a> Replaced<'a> {
    /// `None` if no base has an axis.
    pub fn new(tree: &'a Node, bases: &'a Bases) -> Option<Replaced<'a>> {
        let last = axes(tree).filter_map(|(.., list)| bases.file_of(&list.origin)).max().filter(|file| *file > 0)?;
        let mut all = Replaced { bases, tree, unused: Vec::new() };
        all.add_values(tree, String::new());
        for (name, axis, list) in axes(tree) {
            let sets = members(list).iter().filter_map(|point| point.get("set"));
            let of_points = sets.flat_map(|set| if let Value::Map(entries) = &set.value { &entries[..] } else { &[] });
            let paths = axis.get("path").and_then(Node::as_text).into_iter().chain(of_points.map(|point| &*point.name));
            for path in std::collections::BTreeSet::from_iter(paths) {
                all.add(path.into(), Err(name), &list.origin);
            }
        }
        all.unused.retain(|value| value.file < last);
        Some(all)
    }

    fn add(&mut self, path: String, written: Result<&'a Node, &'a str>, origin: &Origin) {
        self.unused.extend(self.bases.file_of(origin).map(|file| Unused { path, written, file, replaced_by: None }));
    }

    fn add_values(&mut self, node: &'a Node, path: String) {
        let below = |step: &str| if path.is_empty() { step.into() } else { format!("{path}.{step}") };
        match &node.value {
            _ if path == "sweep" || path == "expect" => {}
            Value::Map(entries) => entries.iter().for_each(|entry| self.add_values(&entry.node, below(&entry.name))),
            Value::List(list) => {
                (0..).zip(list).for_each(|(at, member)| self.add_values(member, below(&at.to_string())))
            }
            _ => self.add(path, Ok(node), &node.origin),
        }
    }

    /// Takes the tree of the next combination.
    pub fn see(&mut self, combination: &Node) {
        self.unused.retain_mut(|written| {
            let (node, is_exact) = nearest(combination, &written.path);
            let is_kept = match written.written {
                Ok(value) if value.value == Value::Null && !is_exact => true,
                Ok(value) => is_exact && (node == value || is_opened(value, node)),
                Err(name) => has_value_of(name, node),
            };
            written.replaced_by = axis_in(node).map(String::from).or(written.replaced_by.take());
            !is_kept
        });
    }

    pub fn add_notices(self, cx: &mut Errors) {
        let files =
            BTreeMap::from_iter(axes(self.tree).map(|(name, _, list)| (name, self.bases.file_of(&list.origin))));
        let mut by_axis: BTreeMap<(&str, usize), Vec<&str>> = BTreeMap::new();
        for unused in &self.unused {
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
            // Results hold no paths.
            let base = self.bases.files[file].0.rsplit(['/', '\\']).next().unwrap_or_default();
            cx.notice(format!(
                r#"{} {have} no effect: the axis `{axis}` of {base} sets {them} in every run; "sweep": null removes the axes of a base"#,
                truncated_list(paths, NAMED_MAX)
            ));
        }
    }
}

/// The node at a path, or else the last one on the way there.
fn nearest<'a>(tree: &'a Node, path: &str) -> (&'a Node, bool) {
    let above = path.rmatch_indices('.').map(|(end, _)| &path[..end]);
    let found =
        [path].into_iter().chain(above).find_map(|candidate| Some((paths::get(tree, candidate)?, candidate == path)));
    found.unwrap_or((tree, false))
}

/// Whether a word, such as `"on"` or the name of a form, has only become the object that it stands for.
fn is_opened(word: &Node, node: &Node) -> bool {
    matches!(node.value, Value::Map(_)) && word.as_text().is_some_and(|word| word == "on" || node.get(word).is_some())
}

fn children(node: &Node) -> Vec<&Node> {
    match &node.value {
        Value::Map(entries) => entries.iter().map(|entry| &entry.node).collect(),
        _ => members(node).iter().collect(),
    }
}

fn has_value_of(name: &str, node: &Node) -> bool {
    matches!(&node.origin, Origin::Point { axis, .. } if **axis == *name)
}

/// The first axis that has set the node, or something in it.
fn axis_in(node: &Node) -> Option<&str> {
    if let Origin::Point { axis, .. } = &node.origin {
        Some(axis)
    } else {
        children(node).into_iter().find_map(axis_in)
    }
}
