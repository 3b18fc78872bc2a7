//! Renders the latency breakdown.

use super::{sheet, write_paragraph};
use crate::outcome_tables::tail::TailTable;

pub(super) fn write(out: &mut String, tables: &[TailTable], width: usize) {
    for table in tables {
        out.push('\n');
        for text in &table.above {
            write_paragraph(out, "  ", 2, text, width, "");
        }
        out.push_str(&sheet::render(&table.sheet, width));
        for text in &table.below {
            write_paragraph(out, "  ", 2, text, width, "");
        }
    }
}
