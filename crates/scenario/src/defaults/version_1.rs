//! Converts version 1 of the file format to version 2, by writing out the defaults in which they differ.
//!
//! A scenario is converted after its overrides and axis values have been applied, because these may set its `store` or
//! restore a default. Later stages never check the version.

use serde_json::Value as Json;

use super::stores::Store;
use crate::syntax::json::{Node, Origin, Value};

/// The defaults of version 1, by path.
const DEFAULTS: [(&str, &str); 4] = [
    ("cluster.versioning", "vector_clock"),
    ("cluster.coordination.peer_timeout", "100ms"),
    ("cluster.read_repair.wait", "100ms"),
    ("untested", "passes"),
];

pub(crate) fn is_version_1(tree: &Node) -> bool {
    matches!(tree.get("version"), Some(Node { value: Value::Number(text), .. }) if text == "1")
}

/// Returns version 1's default at `path`, if version 2 has a different one.
pub(crate) fn default_at(path: &str) -> Option<&'static str> {
    DEFAULTS.iter().find(|(field, _)| *field == path).map(|(_, value)| *value)
}

/// Converts a version 1 tree, and leaves any other unchanged. The axes of a sweep are not converted.
pub(crate) fn convert(tree: &mut Node) {
    if !is_version_1(tree) {
        return;
    }
    tree.get_mut("version").expect("it is 1").value = Value::Number("2".into());

    let store_defaults = Store::from_tree(tree).map_or(&Json::Null, Store::shared_defaults);
    for (path, value) in DEFAULTS {
        let is_set_by_store = !path.split('.').fold(store_defaults, |json, segment| &json[segment]).is_null();
        if !is_set_by_store {
            set_default(tree, path, value);
        }
    }
    keep_disks_of_silent_crashes(tree);
}

/// In version 1, a silent crash keeps the writes that were not flushed.
fn keep_disks_of_silent_crashes(tree: &mut Node) {
    let Some(Node { value: Value::List(steps), .. }) = tree.get_mut("script") else { return };
    for crash in steps.iter_mut().filter_map(|step| step.get_mut("crash")) {
        if crash.get("silent").is_some_and(|silent| silent.value == Value::Bool(true)) {
            set_default(crash, "disk", "kept");
        }
    }
}

/// Like [`convert`], for a generated scenario without axes.
pub fn converted_json(file: &Json) -> Json {
    let mut tree = Node::from_json(file, &Origin::Nowhere);
    convert(&mut tree);
    tree.to_json()
}

/// Sets the value at `path` unless the file does. New nodes get their parent's location, where errors about omitted
/// fields are reported.
fn set_default(object: &mut Node, path: &str, value: &str) {
    let origin = object.origin.clone();
    let Some((name, rest)) = path.split_once('.') else {
        return object.set_if_absent(path, Node::new(Value::Text(value.into()), origin));
    };
    // A missing `cluster` must still be reported as missing.
    if name != "cluster" {
        object.set_if_absent(name, Node::empty_map(origin));
    }
    if let Some(inner) = object.get_mut(name) {
        // A mechanism that is just switched on has all its defaults.
        if inner.as_text() == Some("on") {
            *inner = Node::empty_map(inner.origin.clone());
        }
        set_default(inner, rest, value);
    }
}
