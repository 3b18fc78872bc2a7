//! What a user changes in a figure: its labels, and the scales and limits of its axes.

use super::quantity::{RELATIVE, labels_of};
use crate::plot::Drawing;
use crate::plot::figure::{Axis, Scale};
use crate::scenario::input_error::InputError;
use crate::scenario::show::options::{AxisChange, StyleChange};

impl AxisChange {
    /// # Errors
    /// The limits do not suit the axis.
    pub fn apply(&self, axis: &mut Axis) -> Result<(), InputError> {
        axis.scale = self.is_log.map_or(axis.scale.clone(), |is_log| if is_log { Scale::Log } else { Scale::Linear });
        if axis.scale == Scale::Log && [self.least, self.most].contains(&Some(0.0)) {
            return Err(InputError::new(format!(
                "the logarithmic axis {:?} cannot reach 0; add `linear,` before the limits",
                axis.label
            )));
        }
        // A default limit of the figure is dropped if it contradicts the user's limit.
        axis.least = self.least.or(axis
            .least
            .filter(|least| (*least > 0.0 || self.is_log != Some(true)) && self.most.is_none_or(|most| *least < most)));
        axis.most = self.most.or(axis.most.filter(|most| self.least.is_none_or(|least| least < *most)));
        Ok(())
    }
}

/// The length of `old` if it occurs at byte `at` of a label, as the whole label or as a part such as `quorum` in
/// `R=quorum`. Words within a sentence do not match, since consistency levels are called `one`, `any` and `all`.
fn part_at(label: &str, at: usize, old: &str) -> Option<usize> {
    let before = &label[..at];
    let after = label[at..].strip_prefix(old)?;
    let begins =
        before.is_empty() || ["=", "/", ", ", ": ", "; ", &RELATIVE[2..]].iter().any(|mark| before.ends_with(mark));
    let ends = after.is_empty() || ["=", "/", ", ", ": ", "†"].iter().any(|mark| after.starts_with(mark));
    if begins && ends && !old.is_empty() { Some(old.len()) } else { None }
}

/// Splits `OLD=NEW`. Labels may contain `=`, so OLD is the longest prefix that occurs in any label. The name of a
/// metric stands for its label.
pub fn split_rule(rule: &str, labels: &[String]) -> Option<(String, String)> {
    let has = |label: &str, old: &str| label.match_indices(old).any(|(at, _)| part_at(label, at, old).is_some());
    let mut splits = rule.rmatch_indices('=').map(|(at, _)| (rule[..at].trim(), rule[at + 1..].trim()));
    splits.find_map(|(old, new)| {
        // Rules that were written for a figure of medians still apply.
        let pooled = old.replace(", median of runs", "").replace(" median of runs", "");
        // So do those for a size whose label had no unit.
        let meanings = [old.to_string(), pooled, format!("{old} (bytes)")]
            .into_iter()
            .chain(labels_of(old.split(" (").next().unwrap_or(old)));
        let mut meanings = meanings.flat_map(|label| [label.clone(), without_failures(&label)]);
        let label = meanings.find(|old| labels.iter().any(|label| has(label, old)))?;
        let mentions_unit = old.contains('(') || new.contains(['(', '[']);
        let unit = if mentions_unit || new.is_empty() { "" } else { unit_of(&label) };
        let new = format!("{new}{unit}");
        Some((label, new))
    })
}

/// The end of a label such as `Read latency (ms)`, from the blank on.
fn unit_of(label: &str) -> &str {
    match label.rfind(" (") {
        Some(start) if label.ends_with(')') => &label[start..],
        _ => "",
    }
}

/// Removes "with failures" from a label, for results in which nothing failed.
pub fn without_failures(label: &str) -> String {
    label.replace(&format!(" {}", crate::view::percentile::WITH_FAILURES), "")
}

/// Gives a style to the lines that have its label, as their name or a part of it. Returns whether there are any.
pub fn restyle(drawing: &mut Drawing, change: &StyleChange) -> bool {
    let meanings = [labels_of(&change.label), vec![change.label.clone()]].concat();
    // Figures write N, R and W in capitals, and axes have them in small letters.
    let is_meant = |name: &str| {
        let name = name.to_lowercase();
        let has = |label: String| name.match_indices(&label).any(|(at, _)| part_at(&name, at, &label).is_some());
        meanings.iter().map(|label| label.to_lowercase()).any(has)
    };
    let meant = drawing.styles_mut().into_iter().filter(|(name, _)| is_meant(name));
    meant.map(|(_, number)| change.apply(number)).count() > 0
}

/// Replaces labels and their parts. Inserted text is not replaced again.
pub fn rename(drawing: &mut Drawing, rules: &[(String, String)]) {
    for label in drawing.labels_mut() {
        let mut renamed = String::new();
        let mut at = 0;
        while let Some(next) = label[at..].chars().next() {
            let found = rules.iter().filter_map(|(old, new)| Some((part_at(label, at, old)?, new.as_str())));
            let same = (next.len_utf8(), &label[at..at + next.len_utf8()]);
            let (length, text) = found.max_by_key(|(length, _)| *length).unwrap_or(same);
            renamed.push_str(text);
            at += length;
            // Without its name, a value needs no sign.
            at += usize::from(text.is_empty() && label[at..].starts_with('='));
        }
        *label = renamed;
    }
}
