//! JSON to text and back. `serde_json`'s functions are generic, so they are optimised only if they are called from here.

use serde_json::Value as Json;

/// # Errors
/// The bytes are not JSON.
#[inline(never)]
pub fn parse(bytes: &[u8]) -> serde_json::Result<Json> {
    serde_json::from_slice(bytes)
}

/// Formats JSON for result files: indented by two spaces, with a final newline.
pub fn pretty(json: &Json) -> String {
    let mut text = serde_json::to_string_pretty(json).expect("a JSON value has a text");
    text.push('\n');
    text
}
