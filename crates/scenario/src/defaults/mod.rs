//! Defaults that depend on the store, the format version or the script.

pub(super) mod spares;
pub(crate) mod stores;
pub(crate) mod version_1;

use super::syntax::json::Node;

/// Returns the tree in version 2, with the defaults of its store filled in.
pub(crate) fn with_defaults(tree: &Node) -> Node {
    let mut tree = stores::apply_store_defaults(tree).unwrap_or_else(|| tree.clone());
    version_1::convert(&mut tree);
    tree
}
