//! Renders the latency breakdown.

use super::{paragraph, sheet};
use crate::view::form::tail::TailTable;

pub(super) fn write(out: &mut String, tables: &[TailTable], width: usize) {
    for table in tables {
        out.push('\n');
        for text in &table.above {
            paragraph(out, "  ", 2, text, width, "");
        }
        out.push_str(&sheet::table(&table.sheet, width));
        for text in &table.below {
            paragraph(out, "  ", 2, text, width, "");
        }
    }
}
