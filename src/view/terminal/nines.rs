//! Renders the output of `nines`: durability, availability, and how far the estimates can be trusted.

use std::fmt::Write;

use super::{BOLD, DIM, RESET, Title, YELLOW, new_table, render_table, write_notices, write_paragraph, write_title};
use crate::campaign::nines::{
    Bias, CrossCheck, EpisodeOptions, RiskOutcome, SettingRisks, distinct_messages, independence_note,
};
use crate::measure::humanize::{compact_number, duration_ms, with_commas};
use crate::measure::metrics::RiskKind::{
    self, AnyLoss, LostShare, LostWrite, ReadOutages, Reads, WriteOutages, Writes,
};
use crate::view::numbers::format_bytes;

const NO_VALUE: &str = "–";

/// Renders the nines of all settings.
pub fn render_nines(title: &Title<'_>, goal: &EpisodeOptions, rows: &[SettingRisks]) -> String {
    let mut out = String::new();
    write_title(&mut out, title);
    write_paragraph(&mut out, "", 0, &format!("computed for the ring of seed {}", goal.seed), title.width, DIM);
    if rows.iter().any(|row| row.outcomes[AnyLoss as usize] != RiskOutcome::Impossible) {
        let header =
            ["lost write", "nines", "any loss", "nines", "share lost", "nines", "mean loss", "repair", "main cause"];
        write_section(&mut out, "Durability in a year", &header, rows, |row| {
            let size = row.loss_size.map(|fraction| {
                if row.data_bytes > 0.0 {
                    format_bytes(fraction * row.data_bytes, compact_number)
                } else {
                    format_number(fraction)
                }
            });
            let repair = row.repair_time.map(|time| duration_ms(time.as_ms()));
            let others = [size, repair, main_cause(row, AnyLoss)].map(|cell| cell.unwrap_or_else(|| NO_VALUE.into()));
            [&risk_cells(row, LostWrite)[..], &risk_cells(row, AnyLoss), &risk_cells(row, LostShare), &others].concat()
        });
    }
    let reads_match_writes = rows.iter().all(|row| row.outcomes[Reads as usize] == row.outcomes[Writes as usize]);
    let separate = [("Reads", Reads, ReadOutages), ("Writes", Writes, WriteOutages)];
    for (name, time, outages) in
        if reads_match_writes { vec![("Reads and writes", Reads, ReadOutages)] } else { separate.into() }
    {
        let header = ["share of time", "nines", "outages a year", "main cause"];
        write_section(&mut out, &format!("{name} without a quorum"), &header, rows, |row| {
            let [outages, _] = risk_cells(row, outages);
            [risk_cells(row, time), [outages, main_cause(row, time).unwrap_or_else(|| NO_VALUE.into())]].concat()
        });
    }
    if rows.iter().any(|row| row.cross_check.is_some()) {
        let header = ["any loss", "simulated", "share lost", "simulated", "episodes"];
        write_section(
            &mut out,
            "Check by episodes: single disks alone, with the 95 % interval",
            &header,
            rows,
            |row| row.cross_check.as_ref().map_or_else(|| vec![NO_VALUE.into(); header.len()], check_cells),
        );
    }
    write_legend(&mut out, rows, title.width);
    let notes = distinct_messages(rows, |row| row.notes.clone()).into_iter().chain(independence_note(rows));
    write_notices(&mut out, "\n", notes.collect::<Vec<_>>().iter().chain(title.notices), title.width);
    out
}

/// Writes the legend for the symbols in the tables.
fn write_legend(out: &mut String, rows: &[SettingRisks], width: usize) {
    let mut entries = Vec::new();
    for caveat in distinct_messages(rows, |row| row.inconclusive_reasons.clone()) {
        entries.push(("?", format!("inconclusive: {caveat}")));
    }
    for bias in distinct_messages(rows, SettingRisks::bias_notes) {
        entries.push(("*", bias));
    }
    let mut risks = rows.iter().flat_map(|row| RiskKind::ALL.iter().filter_map(|kind| row.risk(*kind)));
    if risks.any(|risk| risk.bias == Some(Bias::UpperBound)) {
        entries.push(("≤", "at most: failures overlap so often that some events count twice".into()));
    }

    if !entries.is_empty() {
        out.push('\n');
    }
    for (symbol, text) in entries {
        write_paragraph(out, &format!("  {YELLOW}{symbol}{RESET} "), 4, &text, width, "");
    }
}

/// Writes a table with one row per setting, omitting the last column if it is empty.
fn write_section(
    out: &mut String,
    heading: &str,
    header: &[&str],
    rows: &[SettingRisks],
    cells: impl Fn(&SettingRisks) -> Vec<String>,
) {
    let is_last_empty = rows.iter().all(|row| cells(row)[header.len() - 1] == NO_VALUE);
    let header = &header[..header.len() - usize::from(is_last_empty)];
    let has_axes = !rows[0].values.is_empty();
    let mut headings: Vec<_> = rows[0].values.iter().map(|(axis, _)| axis.clone()).collect();
    if has_axes {
        headings.insert(0, "#".into());
    }
    let left_aligned = headings.len();
    headings.extend(header.iter().copied().map(String::from));

    let mut output = new_table(&headings);
    for row in rows {
        let mut line: Vec<_> = row.values.iter().map(|(_, value)| value.clone()).collect();
        if has_axes {
            line.insert(0, row.setting.to_string());
        }
        line.extend(cells(row).into_iter().take(header.len()));
        output.add_row(line);
    }
    let _ = write!(out, "\n  {BOLD}{heading}{RESET}\n{}", render_table(&mut output, left_aligned));
}

/// Formats a risk with its bias symbol, and its nines.
fn risk_cells(row: &SettingRisks, kind: RiskKind) -> [String; 2] {
    match row.outcomes[kind as usize] {
        RiskOutcome::Impossible => [NO_VALUE.into(), NO_VALUE.into()],
        RiskOutcome::Inconclusive => ["?".into(), "?".into()],
        RiskOutcome::Estimated(risk) => {
            let symbol = risk.bias.map_or("", |bias| if bias == Bias::MayBeLow { "* " } else { "≤ " });
            let nines = if risk.value > 0.0 { format!("{:.1}", risk.nines()) } else { NO_VALUE.into() };
            [format!("{symbol}{}", format_number(risk.value)), nines]
        }
    }
}

fn main_cause(row: &SettingRisks, kind: RiskKind) -> Option<String> {
    row.causes[kind as usize].as_ref().map(|cause| format!("{} {:.0}%", cause.name, 100.0 * cause.share))
}

fn check_cells(check: &CrossCheck) -> Vec<String> {
    let pair = |index: usize| {
        let simulated = check.simulated[index]
            .map(|risk| format!("{} ±{:.0}%", format_number(risk.value), 100.0 * risk.precision()));
        [format_number(check.analytic[index]), simulated.unwrap_or_else(|| "?".into())]
    };
    [0, 1].into_iter().flat_map(pair).chain([with_commas(check.episodes)]).collect()
}

/// Formats a value with two significant digits, or with three if it is at least 1.
fn format_number(value: f64) -> String {
    match value {
        0.0 | 1.0.. => compact_number(value),
        0.0995.. => format!("{value:.2}"),
        _ => format!("{value:.1e}"),
    }
}
