//! Implements version 2 of the file format as an extra layer of defaults, below those of the store and the file.
//!
//! Applying the layer converts the tree to version 1, so later stages never check the version.

use super::stores;
use crate::scenario::syntax::json::{Node, Value};

/// The constant defaults of version 2, by path. It has one more default, which depends on other fields: see
/// `derived_defaults::peer_timeout`.
const DEFAULTS: [(&[&str], &str); 2] = [(&["cluster", "versioning"], "dotted"), (&["untested"], "inconclusive")];

pub(crate) fn is_version_2(tree: &Node) -> bool {
    matches!(tree.get("version"), Some(Node { value: Value::Number(text), .. }) if text == "2")
}

/// Returns the tree with the defaults of its store and format version filled in.
pub(crate) fn with_defaults(tree: &Node) -> Node {
    let mut tree = stores::apply_store_defaults(tree).unwrap_or_else(|| tree.clone());
    if !is_version_2(&tree) {
        return tree;
    }
    let version = tree.get_mut("version").expect("it is 2");
    version.value = Value::Number("1".into());
    let origin = version.origin.clone();
    for (path, value) in DEFAULTS {
        let (name, parent_path) = path.split_last().expect("a path has a step");
        if let Some(object) = parent_path.iter().try_fold(&mut tree, |node, segment| node.get_mut(segment)) {
            object.set_if_absent(name, Node::new(Value::Text(value.into()), origin.clone()));
        }
    }
    tree
}
