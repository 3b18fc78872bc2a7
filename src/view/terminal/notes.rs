//! Writes the notices of a run or a sweep to the terminal, by severity.

use super::grid::Grids;
use super::{DIM, RESET, Verbosity, YELLOW, notices, paragraph};
use crate::campaign::runs::notices::kind::{HasNotices, NoticeKind};
use crate::measure::wording::counted;
use crate::results::summary::SummaryOfSweep;
use crate::view::caveats::Caveats;

/// A list of notices is cut off after this many lines, to leave room for the numbers.
pub(super) const LINES_MAX: usize = 4;

/// Writes the notices that invalidate the answer.
pub(super) fn write_voiding(out: &mut String, caveats: &Caveats, verbosity: Verbosity, width: usize) {
    list(out, &caveats.voiding, YELLOW, verbosity.item_limit(LINES_MAX), width);
}

/// Writes the caveats that weaken the answer: all warnings and assumptions, and about `lines` lines of notices.
pub(super) fn write_weakening(out: &mut String, caveats: &Caveats, lines: usize, width: usize) {
    list(out, &caveats.warnings, YELLOW, usize::MAX, width);
    list(out, &caveats.assumed, "", usize::MAX, width);
    list(out, &caveats.weakening, "", lines, width);
}

/// Writes the purely informative notices, in the details or if there are no other notices. A derived default
/// is always written.
pub(super) fn write_informing(out: &mut String, caveats: &Caveats, verbosity: Verbosity, width: usize) {
    let shows_all =
        verbosity == Verbosity::Details || caveats.affecting_answer().count() + caveats.informing.len() == 1;
    let shown = caveats.informing.iter().filter(|notice| shows_all || notice.kind == NoticeKind::DerivedDefault);
    notices(out, "\n", shown.map(|notice| &notice.text), width);
}

fn list(out: &mut String, all: &[String], style: &str, lines: usize, width: usize) {
    let (start, mark) = (out.len(), format!("  {YELLOW}!{RESET} "));
    for (at, text) in all.iter().enumerate() {
        if out[start..].lines().count() >= lines && at + 1 < all.len() {
            let more = format!("{} with --details", counted(all.len() - at, "more warning"));
            return paragraph(out, &mark, 4, &more, width, DIM);
        }
        paragraph(out, &mark, 4, text, width, style);
    }
}

/// The caveats of a sweep, including its skipped combinations. The short output merges those into one notice.
pub(super) fn of_sweep(sweep: &SummaryOfSweep, grids: Option<&Grids<'_>>, verbosity: Verbosity) -> Caveats {
    let mut caveats = Caveats::of_sweep(sweep);
    if verbosity == Verbosity::Details {
        caveats.informing.extend(sweep.typed_notices().into_iter().filter(|notice| notice.kind == NoticeKind::Skipped));
    } else {
        // Only remarks are kept, since the output already shows stale reads of partial quorums and the verdicts on
        // settings.
        caveats.informing.retain(|notice| matches!(notice.kind, NoticeKind::Remark | NoticeKind::DerivedDefault));
        caveats.weakening.splice(..0, skipped(sweep, grids));
    }
    caveats
}

/// A notice about skipped combinations. Those with R or W above N are omitted if a grid makes that obvious.
fn skipped(sweep: &SummaryOfSweep, grids: Option<&Grids<'_>>) -> Option<String> {
    let mut unexpected = sweep.skipped.iter().filter(|one| grids.is_none_or(|grids| !grids.exceeds_n(one)));
    let first = unexpected.next()?;
    let values = Vec::from_iter(first.values.0.iter().map(|(axis, value)| format!("{axis}={value}"))).join(", ");
    Some(match unexpected.count() {
        0 => format!("skipped {values}: {}", first.because),
        more => format!("skipped {values}: {}; and {}", first.because, counted(more, "more combination")),
    })
}
