//! Writes CSV tables, escaping cells that a spreadsheet would evaluate as formulas.

use std::io::Write;

use dynamo_sim_core::measure::{Metric, push_decimal, push_plain};

use crate::files::cell_escape::escape_formula;

/// A CSV file that is written row by row.
pub struct CsvWriter<'a> {
    writer: csv::Writer<&'a mut dyn Write>,
    status: Result<(), csv::Error>,
}

impl<'a> CsvWriter<'a> {
    pub fn new(out: &'a mut dyn Write, header: Vec<String>) -> CsvWriter<'a> {
        let writer = csv::WriterBuilder::new().terminator(csv::Terminator::Any(b'\n')).from_writer(out);
        let mut csv_writer = CsvWriter { writer, status: Ok(()) };
        csv_writer.write_row(header);
        csv_writer
    }

    /// Writes one row. After the first error, further rows are dropped.
    pub fn write_row(&mut self, row: Vec<String>) {
        if self.status.is_ok() {
            self.status = self.writer.write_record(row.into_iter().map(escape_formula));
        }
    }

    /// Writes one row: the `labels`, the `numbers` of the `metrics`, and any `extra` columns. All cells in a column are
    /// formatted as the same type, whatever their values.
    pub fn write_numbers(
        &mut self,
        labels: Vec<String>,
        metrics: &[Metric],
        numbers: &[Option<f64>],
        extra: &[Option<f64>],
    ) {
        let mut row = csv::ByteRecord::from_iter(labels.into_iter().map(escape_formula));
        let mut cell = String::new();
        for (column, number) in numbers.iter().chain(extra).enumerate() {
            cell.clear();
            match *number {
                Some(number) if metrics.get(column).is_some_and(Metric::is_whole) => push_plain(&mut cell, number),
                Some(number) => push_decimal(&mut cell, number),
                None => {}
            }
            row.push_field(cell.as_bytes());
        }
        if self.status.is_ok() {
            self.status = self.writer.write_byte_record(&row);
        }
    }

    /// Flushes the writer.
    ///
    /// # Errors
    /// Returns the first I/O error that occurred while writing.
    pub fn finish(mut self) -> std::io::Result<()> {
        self.status?;
        self.writer.flush()
    }
}

/// Encodes rows as CSV. The first row is the header.
pub fn to_csv(rows: Vec<Vec<String>>) -> Vec<u8> {
    let mut text = Vec::new();
    let mut rows = rows.into_iter();
    let mut writer = CsvWriter::new(&mut text, rows.next().unwrap_or_default());
    for row in rows {
        writer.write_row(row);
    }
    writer.finish().expect("rows of one length are written to memory");
    text
}

pub fn to_strings(fields: &[&str]) -> Vec<String> {
    fields.iter().map(|field| field.to_string()).collect()
}
