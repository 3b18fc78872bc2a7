//! Makes text safe for a terminal. Control characters may come from labels, keys and file names.

/// The codes with which this program styles its own text.
const STYLES: [&str; 6] = ["\x1b[0m", "\x1b[1m", "\x1b[2m", "\x1b[31m", "\x1b[32m", "\x1b[33m"];

/// Escapes all control characters except line ends and tabs.
pub(crate) fn escape_data(text: &str) -> String {
    escape_except(text, &[])
}

/// Like [`escape_data`], but keeps the program's own styles.
pub(crate) fn escape_styled(text: &str) -> String {
    escape_except(text, &STYLES)
}

/// Removes the styles. Other codes are escaped first, since an unterminated one would swallow the text after it.
pub(crate) fn strip_styles(text: &str) -> String {
    anstream::adapter::strip_str(&escape_styled(text)).to_string()
}

fn escape_except(text: &str, codes: &[&str]) -> String {
    let mut escaped = String::with_capacity(text.len());
    for (offset, c) in text.char_indices() {
        if !c.is_control() || matches!(c, '\n' | '\t') || codes.iter().any(|code| text[offset..].starts_with(code)) {
            escaped.push(c);
        } else {
            escaped.extend(c.escape_default());
        }
    }
    escaped
}
