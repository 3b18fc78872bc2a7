//! Non-generic wrappers around `serde_json`, whose generic functions are optimised only if instantiated in this crate.

use serde_json::Value as Json;

/// Formats JSON for result files: indented by two spaces, with a final newline.
pub fn pretty(json: &Json) -> String {
    let mut text = serde_json::to_string_pretty(json).expect("serialising a JSON value cannot fail");
    text.push('\n');
    text
}
