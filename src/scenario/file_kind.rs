//! Distinguishes scenarios from other JSON files by their top-level fields.

use super::json::Node;

/// Whether a tree is the summary or the manifest of results.
pub(super) fn is_result_file(tree: &Node) -> bool {
    let has = |field: &str| tree.get(field).is_some();
    has("format") && (has("scenario") || has("scenario_hash")) && !has("version")
}

/// Whether a file is a JSON object with any field of a scenario. It need not be valid, since a base may be incomplete.
#[cfg(feature = "cli")]
pub(crate) fn looks_like_scenario(path: &std::path::Path) -> bool {
    use super::errors::Errors;
    use super::json::{self, Value};
    use super::source::{Disk, Source};

    // Reading a pipe or a terminal would block.
    if !path.is_file() {
        return false;
    }
    let Ok(source) = Disk::open(&path.to_string_lossy()) else { return false };
    let Some(tree) = json::parse(source.text(), true, &mut Errors::default()) else { return false };
    let Value::Map(entries) = &tree.value else { return false };

    let schema = super::shared_schema();
    let fields = &schema["$defs"]["Spec"]["properties"];
    entries.iter().any(|entry| fields.get(entry.name.to_ascii_lowercase()).is_some())
}
