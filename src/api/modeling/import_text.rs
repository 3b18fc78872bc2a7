//! Formats the findings of `import` for the terminal.

use dynamo_sim_import::{Finding, Findings};
use dynamo_sim_view::terminal::{BOLD, RESET, write_paragraph};

/// Formats the findings by category, one per line: subject, text, and source in parentheses.
pub(super) fn text(findings: &Findings, width: usize) -> String {
    const MAX_SUBJECT_WIDTH: usize = 22;
    let lists = [
        ("Imported", &findings.taken),
        ("Assumed values, and how to set them", &findings.assumed),
        ("Not simulated", &findings.not_simulated),
        ("Warnings, and how to resolve them", &findings.warnings),
    ];
    let lengths = lists.iter().flat_map(|(_, list)| *list).map(|finding| finding.subject.chars().count());
    let subject_width = lengths.filter(|length| *length <= MAX_SUBJECT_WIDTH).max().unwrap_or(0);
    let mut out = String::new();
    for (title, list) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
        out += &format!("{BOLD}{title}{RESET}\n");
        for Finding { subject, text, source, .. } in list {
            write_paragraph(
                &mut out,
                &format!("  {subject:<subject_width$}  "),
                subject_width + 4,
                &format!("{text} ({source})"),
                width,
                "",
            );
        }
        out.push('\n');
    }
    out
}
