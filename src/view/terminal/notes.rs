//! The warnings and notes at the end of the screen of a run or a sweep.

use super::grid::Grids;
use super::{RESET, Verbosity, YELLOW, notices, paragraph};
use crate::campaign::runs::notices::kind::{HasNotices, NoticeKind};
use crate::results::summary::SummaryOfSweep;
use crate::view::caveats::Caveats;
use crate::view::omissions::sentences;

/// Writes every warning, the weightiest first, and then the notes. Without the details, these are only the ones that say how
/// the scenario was understood.
pub(super) fn write(out: &mut String, caveats: &Caveats, verbosity: Verbosity, width: usize) {
    let mark = format!("  {YELLOW}!{RESET} ");
    for text in caveats.affecting_answer() {
        paragraph(out, &mark, 4, text, width, "");
    }
    let is_shown =
        |kind| verbosity == Verbosity::Details || matches!(kind, NoticeKind::Remark | NoticeKind::DerivedDefault);
    let assumed = if verbosity == Verbosity::Details { &caveats.assumed[..] } else { &[] };
    let shown = caveats.informing.iter().filter(|notice| is_shown(notice.kind)).map(|notice| &notice.text);
    notices(out, "", assumed.iter().chain(shown), width);
}

/// The caveats of a sweep, including its skipped combinations. The short output merges those into one notice.
pub(super) fn of_sweep(sweep: &SummaryOfSweep, grids: Option<&Grids<'_>>, verbosity: Verbosity) -> Caveats {
    let mut caveats = Caveats::of_sweep(sweep);
    if verbosity == Verbosity::Details {
        caveats.informing.extend(sweep.typed_notices().into_iter().filter(|notice| notice.kind == NoticeKind::Skipped));
    } else {
        caveats.weakening.splice(..0, skipped(sweep, grids));
    }
    caveats
}

/// A notice about skipped combinations. Those with R or W above N are omitted if a grid makes that obvious.
fn skipped(sweep: &SummaryOfSweep, grids: Option<&Grids<'_>>) -> Vec<String> {
    let unexpected = sweep.skipped.iter().filter(|skipped| grids.is_none_or(|grids| !grids.exceeds_n(skipped)));
    sentences(&unexpected.map(|skipped| skipped.omission()).collect::<Vec<_>>())
}
