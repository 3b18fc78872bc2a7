//! Version 2 of the format, which is one more layer of defaults below those of the store and the file.
//!
//! The layer turns a tree into one of version 1, so nothing later asks for the version.

use super::json::{Node, Value};
use super::stores;

/// The constant defaults of version 2, by their paths. `peer_timeout` has the one that depends on other fields.
const DEFAULTS: [(&[&str], &str); 2] = [(&["cluster", "versioning"], "dotted"), (&["untested"], "inconclusive")];

pub(super) fn is_second(tree: &Node) -> bool {
    matches!(tree.get("version"), Some(Node { value: Value::Number(text), .. }) if text == "2")
}

/// The tree with the defaults of its store and its version written out.
pub(super) fn with_defaults(tree: &Node) -> Node {
    let mut tree = stores::expanded(tree).unwrap_or_else(|| tree.clone());
    if !is_second(&tree) {
        return tree;
    }
    let version = tree.get_mut("version").expect("it is 2");
    version.value = Value::Number("1".into());
    let origin = version.origin.clone();
    for (path, word) in DEFAULTS {
        let (name, above) = path.split_last().expect("a path has a step");
        if let Some(object) = above.iter().try_fold(&mut tree, |node, step| node.get_mut(step)) {
            object.set_if_absent(name, Node::new(Value::Text(word.into()), origin.clone()));
        }
    }
    tree
}
