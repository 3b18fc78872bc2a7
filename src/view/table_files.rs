//! A table as CSV, Markdown and LaTeX. Whatever a label holds stays text.

mod latex;

pub(crate) use latex::latex;

use super::ci::markdown::literal;
use crate::measure::wording::significant;
use crate::plot::grids::Cell;
use crate::plot::table::{Row, Table};

/// The header and the rows of the CSV file. Each number has three columns, and shares are fractions.
pub(crate) fn rows(table: &Table) -> Vec<Vec<String>> {
    let has_settings = table.rows.iter().any(|row| row.setting.is_some());
    let names = table.columns.iter().flat_map(|column| ["", ".low", ".high"].map(|end| column.name.clone() + end));
    let key = |key: &String| if has_settings && key == "setting" { format!("{key}_axis") } else { key.clone() };
    let header = has_settings.then(|| "setting".into()).into_iter().chain(table.keys.iter().map(key)).chain(names);
    let numbers = |cell: &Cell| {
        let (low, high) = cell.interval.unzip();
        [cell.value, low, high].map(|value| value.map_or(String::new(), |value| significant(value, 6).to_string()))
    };
    let row = |row: &Row| {
        let setting = row.setting.map(|number| number.to_string());
        setting.into_iter().chain(row.labels.clone()).chain(row.cells.iter().flat_map(numbers)).collect()
    };
    std::iter::once(header.collect()).chain(table.rows.iter().map(row)).collect()
}

/// The two lines of the header, and a line for each row.
pub(crate) fn markdown_lines(table: &Table) -> (String, Vec<String>) {
    let line = |cells: Vec<String>| {
        format!("| {} |", Vec::from_iter(cells.iter().map(|cell| literal(cell, "\\|"))).join(" | "))
    };
    let cell = |cell: &Cell| {
        if cell.detail.is_empty() { cell.text.clone() } else { format!("{} ({})", cell.text, cell.detail) }
    };
    let headings = table.keys.iter().chain(table.columns.iter().map(|column| &column.heading)).cloned();
    let head = format!(
        "{}\n|{}{}\n",
        line(headings.collect()),
        "---|".repeat(table.keys.len()),
        "--:|".repeat(table.columns.len())
    );
    let rows =
        table.rows.iter().map(|row| line(row.labels.iter().cloned().chain(row.cells.iter().map(cell)).collect()));
    (head, rows.collect())
}

/// The table, followed by the paragraphs of its caption if that is wanted.
pub(crate) fn markdown(table: &Table, has_caption: bool) -> String {
    let (head, rows) = markdown_lines(table);
    let caption =
        caption(table).filter(|_| has_caption).map(|text| format!("\n{}\n", super::ci::markdown::line(&text)));
    format!("{head}{}\n{}", rows.join("\n"), String::from_iter(caption))
}

fn caption(table: &Table) -> impl Iterator<Item = String> {
    [format!("{}. {}", table.title, table.about)].into_iter().chain(table.notes.clone())
}
