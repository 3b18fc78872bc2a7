//! Writes tables.

use std::io::Write;

use crate::files::cell_escape::escape_formula;
use crate::measure::Metric;
use crate::measure::number::{push_decimal, push_plain};

/// A CSV file that is written row by row.
pub struct CsvWriter<'a> {
    writer: csv::Writer<&'a mut dyn Write>,
    written: Result<(), csv::Error>,
}

impl<'a> CsvWriter<'a> {
    pub fn new(out: &'a mut dyn Write, header: Vec<String>) -> CsvWriter<'a> {
        let writer = csv::WriterBuilder::new().terminator(csv::Terminator::Any(b'\n')).from_writer(out);
        let mut lines = CsvWriter { writer, written: Ok(()) };
        lines.write_row(header);
        lines
    }

    /// Writes one row. After the first error, further rows are dropped.
    pub fn write_row(&mut self, row: Vec<String>) {
        if self.written.is_ok() {
            self.written = self.writer.write_record(row.into_iter().map(escape_formula));
        }
    }

    /// Writes one row: the `labels`, the `numbers` of the `metrics`, and the numbers of `further` columns. All cells of
    /// a column have one type, whatever their values.
    pub fn write_numbers(
        &mut self,
        labels: Vec<String>,
        metrics: &[Metric],
        numbers: &[Option<f64>],
        further: &[Option<f64>],
    ) {
        let mut row = csv::ByteRecord::from_iter(labels.into_iter().map(escape_formula));
        let mut cell = String::new();
        for (column, number) in numbers.iter().chain(further).enumerate() {
            cell.clear();
            match *number {
                Some(number) if metrics.get(column).is_some_and(Metric::is_whole) => push_plain(&mut cell, number),
                Some(number) => push_decimal(&mut cell, number),
                None => {}
            }
            row.push_field(cell.as_bytes());
        }
        if self.written.is_ok() {
            self.written = self.writer.write_byte_record(&row);
        }
    }

    /// # Errors
    /// The first I/O error that occurred while rows were written.
    pub fn finish(mut self) -> std::io::Result<()> {
        self.written?;
        self.writer.flush()
    }
}
