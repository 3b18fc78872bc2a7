//! Reads input files, and prevents commands from overwriting their inputs or finished results.

pub(super) mod input_file;
pub(super) mod overwrite_guard;
