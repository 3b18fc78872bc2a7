//! Escapes and unescapes users' text in the CSV cells that this program writes.

use std::borrow::Cow;

/// Prefixes an apostrophe to a cell that a spreadsheet would otherwise evaluate as a formula.
pub(crate) fn escape_formula(cell: String) -> String {
    if is_formula(&cell) { format!("'{cell}") } else { cell }
}

/// Removes the apostrophe that [`escape_formula`] has added.
pub fn unescape_formula(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|text| is_formula(text)).unwrap_or(cell)
}

/// Returns whether a cell needs escaping. Numbers and quantities such as `-5ms` do not. A leading apostrophe does, so
/// that unescaping is unambiguous.
fn is_formula(cell: &str) -> bool {
    let Some(rest) = cell.strip_prefix(['+', '-']) else { return cell.starts_with(['=', '@', '\t', '\r', '\'']) };
    let is_quantity = || cell.parse::<f64>().is_ok() || rest.chars().all(|c| c.is_alphanumeric() || c == '.');
    !(rest.is_empty() || cell == "-inf" || rest.starts_with(|c: char| c.is_ascii_digit()) && is_quantity())
}

/// Formats a key as a cell of a trace. A key that the table reader would alter is written as a JSON string.
pub fn encode_key_cell(key: &str) -> String {
    let is_plain = !key.is_empty() && key.trim() == key && !key.contains(char::is_control) && quoted_key(key).is_none();
    if is_plain { key.into() } else { serde_json::Value::from(key).to_string() }
}

/// Decodes a trace cell into its key, reversing [`encode_key_cell`] and [`escape_formula`].
pub(crate) fn decode_key_cell(cell: &str) -> Cow<'_, str> {
    let cell = unescape_formula(cell);
    quoted_key(cell).map_or(cell.into(), Cow::Owned)
}

/// Decodes a key that is written as a JSON string, if the key needed that quoting. In other cells the quotes are part
/// of the key.
fn quoted_key(cell: &str) -> Option<String> {
    let key: String = cell.starts_with('"').then(|| serde_json::from_str(cell).ok())??;
    let needs_quoting =
        key.is_empty() || key.contains(|c: char| c.is_whitespace() || c.is_control()) || key.starts_with('"');
    needs_quoting.then_some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_formulas_but_not_numbers() {
        for label in ["=1+1", "@sum", "-1+1", "+cmd|x", "'", "'=1", "-hints", "+repair", "-A1", "-nan"] {
            assert_eq!(escape_formula(label.into()), format!("'{label}"));
            assert_eq!(unescape_formula(&escape_formula(label.into())), label);
        }
        for label in ["-5ms", "-1.5e-7", "+3", "a=b", "", "-", "-inf"] {
            assert_eq!(escape_formula(label.into()), label);
        }
    }

    #[test]
    fn keys_round_trip() {
        for key in ["basket one", "=x", "'a'", "\"a\"", "\"a b\"", "\"\"", " a", "", "a\nb", "\u{1b}[2J", "größe"] {
            let cell = escape_formula(encode_key_cell(key));
            assert!(cell.trim() == cell && !cell.is_empty() && !cell.contains(char::is_control), "{cell}");
            assert_eq!(decode_key_cell(&cell), key);
        }
    }
}
