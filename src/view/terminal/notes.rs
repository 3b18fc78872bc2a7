//! Which notices the screen of a sweep has. The details have the others too.

use super::Verbosity;
use super::grid::Grids;
use crate::campaign::notices::kind::NoticeKind;
use crate::measure::wording::counted;
use crate::results::summary::SummaryOfSweep;

pub(super) fn of_sweep(sweep: &SummaryOfSweep, grids: Option<&Grids<'_>>, verbosity: Verbosity) -> Vec<String> {
    // The table of cases says of each how far it has recovered.
    let is_said = |notice: &&String| {
        sweep.has_cases() && sweep.notice_kinds.of(notice) == NoticeKind::Unrecovered
            || sweep.answer.iter().any(|answer| answer.warnings.contains(notice))
    };
    let all = sweep.notices.iter().filter(|notice| !is_said(notice));
    match verbosity {
        Verbosity::Details => all.cloned().collect(),
        // The table and its sentences leave little of a screen.
        Verbosity::Answer if sweep.has_cases() => joined(all.filter(|notice| can_change_the_answer(notice, sweep)))
            .into_iter()
            .chain(skipped(sweep, grids))
            .collect(),
        Verbosity::Answer => {
            all.filter(|notice| can_change_the_answer(notice, sweep)).cloned().chain(skipped(sweep, grids)).collect()
        }
    }
}

/// A notice stays unless it is known to be harmless. Skipped combinations get one note together, and the stale reads
/// of partial quorums are on the screen.
fn can_change_the_answer(notice: &str, sweep: &SummaryOfSweep) -> bool {
    !matches!(sweep.notice_kinds.of(notice), NoticeKind::Skipped | NoticeKind::PartialQuorum)
}

/// Nobody expects a grid to have an R or W above N.
fn skipped(sweep: &SummaryOfSweep, grids: Option<&Grids<'_>>) -> Option<String> {
    let mut unexpected = sweep.skipped.iter().filter(|one| grids.is_none_or(|grids| !grids.exceeds_n(one)));
    let first = unexpected.next()?;
    let values = Vec::from_iter(first.values.0.iter().map(|(axis, value)| format!("{axis}={value}"))).join(", ");
    Some(match unexpected.count() {
        0 => format!("skipped {values}: {}", first.because),
        more => format!("skipped {values}: {}; and {}", first.because, counted(more, "more combination")),
    })
}

/// Notices, with those that follow each other and begin with the same words before a colon as one.
fn joined<'a>(notices: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for notice in notices {
        match (notice.split_once(": "), all.last_mut()) {
            (Some((subject, rest)), Some(last)) if last.starts_with(&format!("{subject}: ")) => {
                last.push_str(&format!(" • {rest}"));
            }
            _ => all.push(notice.clone()),
        }
    }
    all
}
