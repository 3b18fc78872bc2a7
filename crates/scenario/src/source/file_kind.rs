//! Distinguishes scenarios from other JSON files by their top-level fields.

use crate::syntax::json::Node;

/// Returns whether `tree` is a results summary or manifest.
pub(crate) fn is_result_file(tree: &Node) -> bool {
    let has = |field: &str| tree.get(field).is_some();
    has("format") && (has("scenario") || has("scenario_hash")) && !has("version")
}
