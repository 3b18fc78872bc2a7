//! Distinguishes scenarios from other JSON files by their top-level fields.

use super::json::Node;

/// Whether a tree is the summary or the manifest of results.
pub(super) fn is_result_file(tree: &Node) -> bool {
    let has = |field: &str| tree.get(field).is_some();
    has("format") && (has("scenario") || has("scenario_hash")) && !has("version")
}
