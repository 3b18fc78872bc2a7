//! Exports a table as CSV, Markdown or LaTeX. Labels are escaped, so they never become markup.

mod latex;

use dynamo_sim_core::measure::humanize::round_significant;
use dynamo_sim_plot::grids::Cell;
use dynamo_sim_plot::table::Table;
use dynamo_sim_results::tables::APPROXIMATE_SUFFIX;
pub use latex::latex;

use super::ci::markdown::escape_inline;

/// Returns the CSV header and records. Each value takes three columns (value, low, high), and rates are fractions.
/// At the end, each value with an approximate interval in some row has a column that says in which.
pub fn csv_records(table: &Table) -> Vec<Vec<String>> {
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
    let mut approximate_columns = Vec::new();
    for (index, column) in table.columns.iter().enumerate() {
        if table.rows.iter().any(|row| row.cells[index].is_approximate) {
            approximate_columns.push(index);
            header.push(format!("{}{APPROXIMATE_SUFFIX}", column.name));
        }
    }

    let mut records = vec![header];
    for row in &table.rows {
        let mut record: Vec<_> = row.setting.map(|number| number.to_string()).into_iter().collect();
        record.extend_from_slice(&row.labels);
        for cell in &row.cells {
            let (low, high) = cell.interval.unzip();
            for number in [cell.value, low, high] {
                record.push(number.map_or(String::new(), |number| round_significant(number, 6).to_string()));
            }
        }
        record.extend(approximate_columns.iter().map(|index| u8::from(row.cells[*index].is_approximate).to_string()));
        records.push(record);
    }
    records
}

/// Returns the two Markdown header lines as one string, and one line per row.
pub(crate) fn markdown_lines(table: &Table) -> (String, Vec<String>) {
    let line = |cells: Vec<String>| {
        format!("| {} |", cells.iter().map(|cell| escape_inline(cell, "\\|")).collect::<Vec<_>>().join(" | "))
    };
    let cell = |cell: &Cell| {
        if cell.detail.is_empty() { cell.text.clone() } else { format!("{} ({})", cell.text, cell.detail) }
    };
    let headings = table.label_headings.iter().chain(table.columns.iter().map(|column| &column.heading)).cloned();
    let header = format!(
        "{}\n|{}{}\n",
        line(headings.collect()),
        "---|".repeat(table.label_headings.len()),
        "--:|".repeat(table.columns.len())
    );
    let rows =
        table.rows.iter().map(|row| line(row.labels.iter().cloned().chain(row.cells.iter().map(cell)).collect()));
    (header, rows.collect())
}

/// Formats the table as Markdown, optionally followed by its caption.
pub fn markdown(table: &Table, has_caption: bool) -> String {
    let (header, rows) = markdown_lines(table);
    let mut text = format!("{header}{}\n", rows.join("\n"));
    if has_caption {
        for paragraph in caption_paragraphs(table) {
            text += &format!("\n{}\n", super::ci::markdown::escape_line(&paragraph));
        }
    }
    text
}

fn caption_paragraphs(table: &Table) -> impl Iterator<Item = String> {
    let key = table.key().into_iter().map(|entry| entry.text + ".");
    [format!("{}. {}", table.title, table.subtitle)].into_iter().chain(table.notes.clone()).chain(key)
}
