//! Writes the warnings and notes at the end of a run's or sweep's output.

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_results::summary::SweepSummary;

use super::{RESET, Verbosity, YELLOW, write_notices, write_paragraph};
use crate::caveats::Caveats;
use crate::omissions::describe_omissions;
use crate::outcome_tables::grids::Grids;

/// Writes the doubts, and then the notes. Of the minor notes, the short output has only those on how the scenario was
/// interpreted.
pub(super) fn write(out: &mut String, caveats: &Caveats, verbosity: Verbosity, width: usize) {
    let prefix = format!("  {YELLOW}!{RESET} ");
    for text in &caveats.critical {
        write_paragraph(out, &prefix, 4, text, width, "");
    }
    for text in caveats.notes() {
        write_paragraph(out, &format!("  {YELLOW}note{RESET} "), 7, text, width, "");
    }
    let is_shown =
        |kind| verbosity == Verbosity::Details || matches!(kind, NoticeKind::Remark | NoticeKind::DerivedDefault);
    let assumed = if verbosity == Verbosity::Details { &caveats.assumptions[..] } else { &[] };
    let visible = caveats.info.iter().filter(|notice| is_shown(notice.kind)).map(|notice| &notice.text);
    write_notices(out, "", assumed.iter().chain(visible), width);
}

/// Returns a sweep's caveats, including its skipped combinations. The short output merges those into one notice.
pub(super) fn sweep_caveats(sweep: &SweepSummary, grids: Option<&Grids<'_>>, verbosity: Verbosity) -> Caveats {
    let mut caveats = Caveats::from_sweep(sweep);
    if verbosity == Verbosity::Details {
        caveats.info.extend(sweep.typed_notices().into_iter().filter(|notice| notice.kind == NoticeKind::Skipped));
    } else {
        caveats.limitations.splice(..0, skipped_notices(sweep, grids));
    }
    caveats
}

/// Describes the skipped combinations. Those with R or W above N are omitted if a grid makes that obvious.
fn skipped_notices(sweep: &SweepSummary, grids: Option<&Grids<'_>>) -> Vec<String> {
    let unexpected = sweep
        .skipped
        .iter()
        .filter(|skipped| grids.is_none_or(|grids| !super::grid::exceeds_n(sweep, grids.layout, skipped)));
    describe_omissions(&unexpected.map(|skipped| skipped.omission()).collect::<Vec<_>>())
}
