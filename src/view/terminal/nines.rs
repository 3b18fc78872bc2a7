//! Nines for a terminal: durability, availability, and how far they can be trusted.

use std::fmt::Write;

use super::{BOLD, DIM, RESET, Title, YELLOW, align, head, notices, paragraph, table};
use crate::campaign::nines::{Finding, Goal, Harm, Row};
use crate::measure::wording::{brief, count, duration};

/// All settings.
pub fn nines(title: &Title<'_>, goal: &Goal, rows: &[Row]) -> String {
    let mut out = String::new();
    head(&mut out, title);
    let about = format!("seed {}; ± is the 95 % interval; failures are taken as independent", goal.seed);
    paragraph(&mut out, "", 0, &about, title.width, DIM);
    if rows.iter().any(|row| row.findings[Harm::Loss as usize] != Finding::Impossible) {
        let header = ["any loss", "nines", "share lost", "nines", "mean loss", "repair"];
        section(&mut out, "Durability in a year", &header, rows, |row| {
            let size = row.loss_size.map(|share| if row.data > 0.0 { bytes(share * row.data) } else { number(share) });
            let repair = row.repair_time.map(|time| duration(time.as_ms()));
            let others = [size, repair].map(|cell| cell.unwrap_or_else(|| "–".into()));
            [cells(row, Harm::Loss), cells(row, Harm::LostShare), others].concat()
        });
    }
    section(&mut out, "Share of time without a quorum", &["reads", "nines", "writes", "nines"], rows, |row| {
        [cells(row, Harm::Reads), cells(row, Harm::Writes)].concat()
    });
    section(&mut out, "Evidence", &["episodes", "effective", "mean weight", "time scale"], rows, |row| {
        let weight = row.mean_weight.map_or("–".into(), |(mean, error)| format!("{mean:.2} ±{:.2}", 1.96 * error));
        vec![count(row.episodes), count(row.effective as u64), weight, format!("1:{}", count(row.time_scale as u64))]
    });
    for (number, doubt) in by_text(rows, |row| &row.doubts).iter().enumerate() {
        out.push_str(if number == 0 { "\n" } else { "" });
        paragraph(&mut out, &format!("  {YELLOW}?{RESET} "), 4, &format!("inconclusive: {doubt}"), title.width, "");
    }
    notices(&mut out, "\n", by_text(rows, |row| &row.notes).iter().chain(title.notices), title.width);
    out
}

/// A table with a row for each setting.
fn section(out: &mut String, heading: &str, header: &[&str], rows: &[Row], cells: impl Fn(&Row) -> Vec<String>) {
    let has_axes = !rows[0].values.is_empty();
    let axes = has_axes.then_some("#").into_iter().chain(rows[0].values.iter().map(|(axis, _)| axis.as_str()));
    let left = axes.clone().count();
    let mut shown = table(&axes.chain(header.iter().copied()).map(String::from).collect::<Vec<_>>());
    for row in rows {
        let values = row.values.iter().map(|(_, value)| value.clone());
        shown.add_row(has_axes.then(|| row.setting.to_string()).into_iter().chain(values).chain(cells(row)));
    }
    let _ = write!(out, "\n  {BOLD}{heading}{RESET}\n{}", align(&mut shown, left));
}

/// The estimate of a harm with its interval, and its nines.
fn cells(row: &Row, harm: Harm) -> [String; 2] {
    match row.findings[harm as usize] {
        Finding::Impossible => ["–".into(), "–".into()],
        Finding::Inconclusive => ["?".into(), "?".into()],
        Finding::Known(risk) => {
            [format!("{} ±{:.0}%", number(risk.value), 100.0 * risk.precision()), format!("{:.1}", risk.nines())]
        }
    }
}

/// Two significant digits.
fn number(share: f64) -> String {
    if share >= 0.0995 { format!("{share:.2}") } else { format!("{share:.1e}") }
}

fn bytes(bytes: f64) -> String {
    let units = [(1e12, "TB"), (1e9, "GB"), (1e6, "MB"), (1e3, "kB")];
    let (size, unit) = units.into_iter().find(|(size, _)| bytes >= *size).unwrap_or((1.0, "B"));
    format!("{} {unit}", brief(bytes / size))
}

/// Each text once, after the settings that have it, unless all do.
fn by_text(rows: &[Row], texts: impl Fn(&Row) -> &Vec<String>) -> Vec<String> {
    let mut found: Vec<(&String, Vec<String>)> = Vec::new();
    for row in rows {
        for text in texts(row) {
            match found.iter_mut().find(|(known, _)| *known == text) {
                Some((_, settings)) => settings.push(format!("#{}", row.setting)),
                None => found.push((text, vec![format!("#{}", row.setting)])),
            }
        }
    }
    let line = |(text, settings): (&String, Vec<String>)| match settings.len() == rows.len() {
        true => text.clone(),
        false => format!("{}: {text}", settings.join(", ")),
    };
    found.into_iter().map(line).collect()
}
