//! Quotes users' text in messages.

/// Quotes a user's text, and escapes only quotes, backslashes and control characters. `Debug` would also escape
/// combining marks and joiners, which many scripts need.
pub fn quote(text: &str) -> String {
    let mut quoted = String::from('"');
    for c in text.chars() {
        if c.is_control() || matches!(c, '"' | '\\') {
            quoted.extend(c.escape_debug());
        } else {
            quoted.push(c);
        }
    }
    quoted + "\""
}
