//! Warns about overrides that look like a comma-separated list of axis values but parse as a single value.

use crate::display::pretty_print;
use crate::overrides::paths;
use crate::syntax::json::Node;

/// Returns a notice that explains how such an override was parsed. `decoded_tree` produces the decoded scenario.
pub(crate) fn ambiguity_notice(path: &str, input: &str, decoded_tree: impl FnOnce() -> Node) -> Option<String> {
    let list = input.trim().strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    let parts: Vec<_> = list.unwrap_or(input).split(',').map(str::trim).collect();
    if parts.len() <= 1 || !parts.iter().all(|part| part.starts_with(|c: char| c.is_ascii_digit())) {
        return None;
    }
    let interpretation = match (list, path.rsplit('.').next()?) {
        (Some(_), "r" | "w") => "a single value: each request must meet all of these replica counts".into(),
        (Some(_), _) => return None,
        (None, _) => {
            let value = pretty_print::format_inline(&paths::get(&decoded_tree(), path)?.to_json());
            (!value.contains(input)).then(|| format!("the single value {}", value.trim_matches('"')))?
        }
    };
    Some(format!(
        "{path}: {input} is interpreted as {interpretation}; to try several values, use `sweep --axis {path}=A,B` and \
         repeat any unit in each value"
    ))
}
