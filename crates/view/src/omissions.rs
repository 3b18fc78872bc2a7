//! Describes omissions, which are requested checks that got no verdict. All reports share this text.

use dynamo_sim_campaign::verdicts::{Omission, OmissionKind};
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list, with_commas};

/// The maximum number of settings listed in one sentence.
const MAX_LISTED_SETTINGS: usize = 6;
/// The maximum number of user-excluded items listed in one sentence.
const MAX_LISTED_EXCLUSIONS: usize = 3;

/// Puts an omission into words.
pub(crate) trait Explanation {
    /// Formats the explanation that follows the name of the omitted item.
    fn explanation(&self) -> String;
}

impl Explanation for Omission {
    fn explanation(&self) -> String {
        match (self.excuse, &self.settings[..]) {
            (OmissionKind::InvalidSetting, _) => format!("skipped: {}", self.because),
            (_, []) => format!("not evaluated because {}", self.because),
            (_, settings) => {
                let separator = if settings.iter().any(|setting| setting.contains(',')) { "; " } else { ", " };
                let listed = settings[..settings.len().min(MAX_LISTED_SETTINGS)].join(separator);
                let more = settings.len().saturating_sub(MAX_LISTED_SETTINGS);
                let more = if more > 0 { format!(" and {} more", with_commas(more as u64)) } else { String::new() };
                format!("not evaluated in {listed}{more}, because {}", self.because)
            }
        }
    }
}

/// Describes the omissions that make a result inconclusive, and then the others.
pub(crate) fn describe_omissions_by_effect(omissions: &[Omission]) -> (Vec<String>, Vec<String>) {
    let (unexcused, excused): (Vec<_>, Vec<_>) =
        omissions.iter().partition(|omission| omission.excuse == OmissionKind::Unexcused);
    (describe_omissions(unexcused), describe_omissions(excused))
}

/// Formats one sentence per reason, and a single sentence for all invalid combinations.
pub fn describe_omissions<'a>(omissions: impl IntoIterator<Item = &'a Omission>) -> Vec<String> {
    let (invalid, others): (Vec<_>, Vec<_>) =
        omissions.into_iter().partition(|omission| omission.excuse == OmissionKind::InvalidSetting);
    let mut by_predicate: Vec<((String, OmissionKind), Vec<&str>)> = Vec::new();
    for omission in others {
        let predicate = (omission.explanation(), omission.excuse);
        match by_predicate.iter_mut().find(|(key, _)| *key == predicate) {
            Some((_, names)) if names.contains(&omission.what.as_str()) => {}
            Some((_, names)) => names.push(&omission.what),
            None => by_predicate.push((predicate, vec![&omission.what])),
        }
    }
    let skipped = invalid.split_first().map(|(Omission { what, because, .. }, more)| match more.len() {
        0 => format!("skipped {what}: {because}"),
        more => format!("skipped {what}: {because}; and {}", pluralize(more, "more combination")),
    });
    let sentences = by_predicate.into_iter().map(|((predicate, excuse), names)| {
        format!(
            "{}: {predicate}",
            truncated_list(
                names,
                if excuse == OmissionKind::ExcludedByUser { MAX_LISTED_EXCLUSIONS } else { usize::MAX }
            )
        )
    });
    sentences.chain(skipped).collect()
}

/// Formats the qualifier appended to a passing verdict, as in `; 2 expectations not evaluated`.
pub(crate) fn passed_verdict_suffix(omissions: &[Omission]) -> String {
    let unexcused = omissions.iter().filter(|omission| omission.excuse <= OmissionKind::Unsupported);
    let (complete, partial): (Vec<_>, Vec<_>) = unexcused.partition(|omission| omission.settings.is_empty());
    let partial = std::collections::BTreeSet::from_iter(partial.iter().map(|omission| &omission.what));
    let parts = [(complete.len(), "not evaluated"), (partial.len(), "not evaluated in some settings")];
    let parts = parts.into_iter().filter(|(count, _)| *count > 0);
    parts.map(|(count, label)| format!("; {} {label}", pluralize(count, "expectation"))).collect()
}

/// Returns the reason to report if a command is inconclusive only because of its omissions.
pub(crate) fn inconclusive_reason(omissions: &[Omission]) -> Option<&'static str> {
    match omissions.iter().map(|omission| omission.excuse).min()? {
        OmissionKind::Unexcused => Some("a requested check was not evaluated"),
        OmissionKind::Unsupported => Some("none of the scenario's expectations was evaluated"),
        OmissionKind::ExcludedByUser | OmissionKind::InvalidSetting => None,
    }
}
