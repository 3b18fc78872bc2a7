//! The textual form of scenarios: JSON parsing, normalization, short forms and pretty-printing.

pub(crate) mod file_kind;
pub mod json;
pub(super) mod normalize;
pub(crate) mod pretty_print;
pub(crate) mod short_forms;
