//! Overrides that are valid as one value, although they look like the several values of an axis.

use super::json::Node;
use super::{layout, paths};

/// A notice that says how such an override was read. `understood` gives the decoded scenario.
pub(super) fn notice(path: &str, typed: &str, understood: impl FnOnce() -> Node) -> Option<String> {
    let list = typed.trim().strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    let parts: Vec<_> = list.unwrap_or(typed).split(',').map(str::trim).collect();
    if parts.len() <= 1 || !parts.iter().all(|part| part.starts_with(|c: char| c.is_ascii_digit())) {
        return None;
    }
    let reading = match (list, path.rsplit('.').next()?) {
        (Some(_), "r" | "w") => "one level, whose counts must all be met".into(),
        (Some(_), _) => return None,
        (None, _) => {
            let value = layout::inline(&paths::get(&understood(), path)?.to_json());
            (!value.contains(typed)).then(|| format!("one value, {}", value.trim_matches('"')))?
        }
    };
    Some(format!("{path}: {typed} is read as {reading}; to try several values, write each in full in `sweep --axis`"))
}
