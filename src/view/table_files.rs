//! A table as CSV, Markdown and LaTeX. Whatever a label holds stays text.

mod latex;

pub(crate) use latex::latex;

use super::ci::markdown::literal;
use crate::measure::humanize::round_significant;
use crate::plot::grids::Cell;
use crate::plot::table::Table;

/// The header and the rows of the CSV file. Each number has three columns, and shares are fractions.
pub(crate) fn rows(table: &Table) -> Vec<Vec<String>> {
    let has_settings = table.rows.iter().any(|row| row.setting.is_some());
    let mut header = Vec::new();
    if has_settings {
        header.push("setting".into());
    }
    for key in &table.label_headings {
        header.push(if has_settings && key == "setting" { format!("{key}_axis") } else { key.clone() });
    }
    for column in &table.columns {
        header.extend(["", ".low", ".high"].map(|suffix| format!("{}{suffix}", column.name)));
    }

    let mut records = vec![header];
    for row in &table.rows {
        let mut record: Vec<_> = row.setting.map(|number| number.to_string()).collect();
        record.extend_from_slice(&row.labels);
        for cell in &row.cells {
            let (low, high) = cell.interval.unzip();
            for number in [cell.value, low, high] {
                record.push(number.map_or(String::new(), |number| round_significant(number, 6).to_string()));
            }
        }
        records.push(record);
    }
    records
}

/// The two lines of the header, and a line for each row.
pub(crate) fn markdown_lines(table: &Table) -> (String, Vec<String>) {
    let line = |cells: Vec<String>| {
        format!("| {} |", cells.iter().map(|cell| literal(cell, "\\|")).collect::<Vec<_>>().join(" | "))
    };
    let cell = |cell: &Cell| {
        if cell.detail.is_empty() { cell.text.clone() } else { format!("{} ({})", cell.text, cell.detail) }
    };
    let headings = table.label_headings.iter().chain(table.columns.iter().map(|column| &column.heading)).cloned();
    let head = format!(
        "{}\n|{}{}\n",
        line(headings.collect()),
        "---|".repeat(table.label_headings.len()),
        "--:|".repeat(table.columns.len())
    );
    let rows =
        table.rows.iter().map(|row| line(row.labels.iter().cloned().chain(row.cells.iter().map(cell)).collect()));
    (head, rows.collect())
}

/// The table, followed by the paragraphs of its caption if that is wanted.
pub(crate) fn markdown(table: &Table, has_caption: bool) -> String {
    let (head, rows) = markdown_lines(table);
    let mut text = format!("{head}{}\n", rows.join("\n"));
    if has_caption {
        for paragraph in caption(table) {
            text += &format!("\n{}\n", super::ci::markdown::line(&paragraph));
        }
    }
    text
}

fn caption(table: &Table) -> impl Iterator<Item = String> {
    [format!("{}. {}", table.title, table.subtitle)].into_iter().chain(table.notes.clone())
}
