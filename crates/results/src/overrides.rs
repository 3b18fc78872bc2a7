//! Describes the overrides of a scenario for headers and subtitles.

use dynamo_sim_data::text::escape_control_chars;
use dynamo_sim_scenario::Loaded;

/// Longer values are truncated. The manifest has them in full.
const VALUE_CHARS_MAX: usize = 48;

/// The top-level fields that do not change what is simulated, or that a header already shows.
const UNLISTED: [&str; 9] = ["name", "about", "claims", "seed", "expect", "untested", "show", "series", "sweep"];

fn is_listed(path: &str) -> bool {
    !UNLISTED.contains(&path.split('.').next().unwrap_or(path))
}

/// Returns `path=value` for each override that changes the simulation. For a repeated path, the last value wins.
pub(super) fn labels(overrides: &[(String, String)]) -> Vec<String> {
    let mut labels = Vec::new();
    for (index, (path, value)) in overrides.iter().enumerate() {
        // Objects merge, so a later one does not replace an earlier one.
        let is_replaced = overrides[index + 1..].iter().any(|later| later.0 == *path && !later.1.starts_with('{'));
        if is_listed(path) && !is_replaced {
            labels.push(escape_control_chars(&format!("{path}={}", abbreviate(value))).into_owned());
        }
    }
    labels
}

fn abbreviate(value: &str) -> String {
    let value = value.split_whitespace().collect::<Vec<_>>().join(" ");
    match value.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &value[..end]),
        None => value,
    }
}

/// Returns whether the scenario is a shipped example with overrides. An example's `about` states its result, which the
/// overrides may have changed.
pub(super) fn is_about_outdated(is_example: bool, overrides: &[(String, String)]) -> bool {
    let changes_runs = overrides.iter().any(|(path, _)| is_listed(path) || path.starts_with("sweep.axes"));
    is_example && changes_runs && overrides.iter().all(|(path, _)| path != "about")
}

/// Returns the description to display, or an empty string if overrides may contradict it.
pub fn display_about(loaded: &Loaded) -> &str {
    if is_about_outdated(loaded.is_example, loaded.user_overrides()) { "" } else { &loaded.about }
}
