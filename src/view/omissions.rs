//! The words for what was asked and has no verdict, which all reports share.

use crate::campaign::verdicts::checklist::{Excuse, Omission};
use crate::measure::humanize::{pluralize, truncated_list, with_commas};

/// The most settings that a sentence names.
const SETTINGS_MAX: usize = 6;
/// The most that a sentence names of what the user has left out.
const OWN_CHOICES_MAX: usize = 3;

impl Omission {
    /// What follows its name.
    pub(in crate::view) fn predicate(&self) -> String {
        match (self.excuse, &self.settings[..]) {
            (Excuse::Invalid, _) => format!("skipped: {}", self.because),
            (_, []) => format!("not judged, since {}", self.because),
            (_, settings) => {
                let separator = if settings.iter().any(|setting| setting.contains(',')) { "; " } else { ", " };
                let named = settings[..settings.len().min(SETTINGS_MAX)].join(separator);
                let more = settings.len().saturating_sub(SETTINGS_MAX);
                let more = if more > 0 { format!(" and {} more", with_commas(more as u64)) } else { String::new() };
                format!("not judged in {named}{more}, since {}", self.because)
            }
        }
    }
}

/// A sentence for each reason. One sentence stands for all invalid combinations.
pub(crate) fn sentences<'a>(omissions: impl IntoIterator<Item = &'a Omission>) -> Vec<String> {
    let (invalid, others): (Vec<_>, Vec<_>) =
        omissions.into_iter().partition(|omission| omission.excuse == Excuse::Invalid);
    let mut by_predicate: Vec<((String, Excuse), Vec<&str>)> = Vec::new();
    for omission in others {
        let predicate = (omission.predicate(), omission.excuse);
        match by_predicate.iter_mut().find(|(known, _)| *known == predicate) {
            Some((_, all)) if all.contains(&omission.what.as_str()) => {}
            Some((_, all)) => all.push(&omission.what),
            None => by_predicate.push((predicate, vec![&omission.what])),
        }
    }
    let skipped = invalid.split_first().map(|(Omission { what, because, .. }, more)| match more.len() {
        0 => format!("skipped {what}: {because}"),
        more => format!("skipped {what}: {because}; and {}", pluralize(more, "more combination")),
    });
    let all = by_predicate.into_iter().map(|((predicate, excuse), names)| {
        format!(
            "{}: {predicate}",
            truncated_list(names, if excuse == Excuse::User { OWN_CHOICES_MAX } else { usize::MAX })
        )
    });
    all.chain(skipped).collect()
}

/// What a first line adds to a pass, as in `; 2 not judged`.
pub(in crate::view) fn reservation(omissions: &[Omission]) -> String {
    let unexcused = omissions.iter().filter(|omission| omission.excuse <= Excuse::Design);
    let (whole, partly): (Vec<_>, Vec<_>) = unexcused.partition(|omission| omission.settings.is_empty());
    let partly = std::collections::BTreeSet::from_iter(partly.iter().map(|omission| &omission.what));
    let parts = [(whole.len(), "not judged"), (partly.len(), "not judged in some settings")];
    let parts = parts.into_iter().filter(|(number, _)| *number > 0);
    parts.map(|(number, words)| format!("; {} {words}", pluralize(number, "expectation"))).collect()
}

/// The verdict of a command that is inconclusive only for what it has left out.
pub(in crate::view) fn inconclusive(omissions: &[Omission]) -> Option<&'static str> {
    match omissions.iter().map(|omission| omission.excuse).min()? {
        Excuse::None => Some("something that was asked was not judged"),
        Excuse::Design => Some("nothing that the scenario expects was judged"),
        Excuse::User | Excuse::Invalid => None,
    }
}
