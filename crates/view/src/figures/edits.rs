//! Applies the user's edits to a figure: labels, line styles, and axis scales and limits.

use dynamo_sim_plot::Drawing;
use dynamo_sim_scenario::show::StyleOverride;

use super::earlier_labels::{from_released_label, to_current_wording};
use super::metric_labels::{RELATIVE_TO, possible_labels};

/// Returns the length of `old` if it occurs at byte `offset`, as the whole label or as a part such as `quorum` in
/// `R=quorum`. Words within a sentence do not match, since consistency levels are called `one`, `any` and `all`.
fn match_part_at(label: &str, offset: usize, old: &str) -> Option<usize> {
    let before = &label[..offset];
    let after = label[offset..].strip_prefix(old)?;
    let starts_at_boundary = before.is_empty()
        || ["=", "/", ", ", ": ", "; ", &RELATIVE_TO[2..]].iter().any(|separator| before.ends_with(separator));
    let ends_at_boundary =
        after.is_empty() || ["=", "/", ", ", ": ", "†"].iter().any(|separator| after.starts_with(separator));
    if starts_at_boundary && ends_at_boundary && !old.is_empty() { Some(old.len()) } else { None }
}

/// Parses `OLD=NEW`. Labels may contain `=`, so OLD is the longest prefix that occurs in any label. A metric name
/// matches that metric's label, and a label in its earlier wording matches the current one.
pub fn parse_rename_rule(rule: &str, labels: &[String]) -> Option<(String, String)> {
    let contains_part = |label: &str, old: &str| {
        label.match_indices(old).any(|(offset, _)| match_part_at(label, offset, old).is_some())
    };
    let mut splits = rule.rmatch_indices('=').map(|(offset, _)| (rule[..offset].trim(), rule[offset + 1..].trim()));
    splits.find_map(|(old, new)| {
        let candidates = label_variants(old)
            .into_iter()
            .chain(
                possible_labels(old.split(" (").next().unwrap_or(old))
                    .into_iter()
                    .flat_map(|label| label_variants(&label)),
            )
            .chain(label_variants(&to_current_wording(old)))
            .chain(from_released_label(old).flat_map(|label| label_variants(&label)));
        let mut candidates = candidates.flat_map(|label| [label.clone(), strip_failures_qualifier(&label)]);
        let label = candidates.find(|old| labels.iter().any(|label| contains_part(label, old)))?;
        let mentions_unit = old.contains('(') || new.contains(['(', '[']);
        let unit = if mentions_unit || new.is_empty() { "" } else { unit_suffix(&label) };
        let new = format!("{new}{unit}");
        Some((label, new))
    })
}

/// Returns `label`, followed by the other forms in which a figure may show it.
fn label_variants(label: &str) -> [String; 4] {
    // Without "median of runs", so that a rule written for a figure of medians matches a pooled one.
    let pooled = label.replace(", median of runs", "").replace(" median of runs", "");
    // With " (bytes)", so that a rule written for a size label without a unit still matches.
    let with_bytes = format!("{label} (bytes)");
    // Long durations are drawn in seconds.
    let in_seconds = label.replace("(ms)", "(s)");
    [label.to_string(), pooled, with_bytes, in_seconds]
}

/// Returns the unit suffix of a label such as `Read latency (ms)`, including the leading space.
fn unit_suffix(label: &str) -> &str {
    match label.rfind(" (") {
        Some(start) if label.ends_with(')') => &label[start..],
        _ => "",
    }
}

/// Removes "with failures" from a label, for results in which nothing failed.
pub fn strip_failures_qualifier(label: &str) -> String {
    label.replace(&format!(" {}", crate::percentile::WITH_FAILURES), "")
}

/// Restyles the lines whose name, or a part of it, is the label in `change`. Returns whether any matched.
pub fn restyle(drawing: &mut Drawing, change: &StyleOverride) -> bool {
    let candidates = [possible_labels(&change.label), vec![change.label.clone()]].concat();
    restyle_matching(drawing, change, &candidates)
        || restyle_matching(drawing, change, &[to_current_wording(&change.label)])
        || restyle_matching(drawing, change, &Vec::from_iter(from_released_label(&change.label)))
}

/// Restyles the lines whose name, or a part of it, is one of `candidates`. Returns whether any matched.
fn restyle_matching(drawing: &mut Drawing, change: &StyleOverride, candidates: &[String]) -> bool {
    // Figures write N, R and W in upper case, but axis names are lower case.
    let is_match = |name: &str| {
        let name = name.to_lowercase();
        let contains_part = |label: String| {
            name.match_indices(&label).any(|(offset, _)| match_part_at(&name, offset, &label).is_some())
        };
        candidates.iter().map(|label| label.to_lowercase()).any(contains_part)
    };
    let matching = drawing.styles_mut().into_iter().filter(|(name, _)| is_match(name));
    matching.map(|(_, style)| change.apply(style)).count() > 0
}

/// Replaces labels and their parts. Inserted text is not replaced again.
pub fn rename(drawing: &mut Drawing, rules: &[(String, String)]) {
    for label in drawing.labels_mut() {
        let mut renamed = String::new();
        let mut offset = 0;
        while let Some(next) = label[offset..].chars().next() {
            let matches =
                rules.iter().filter_map(|(old, new)| Some((match_part_at(label, offset, old)?, new.as_str())));
            let unchanged = (next.len_utf8(), &label[offset..offset + next.len_utf8()]);
            let (length, text) = matches.max_by_key(|(length, _)| *length).unwrap_or(unchanged);
            renamed.push_str(text);
            offset += length;
            // If a name was removed, also skip the `=` before its value.
            offset += usize::from(text.is_empty() && label[offset..].starts_with('='));
        }
        *label = renamed;
    }
}
