//! Reads input files, and prevents commands from overwriting their inputs or finished results.

pub(super) mod input_file;
#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a browser writes no figures to files"))]
pub(super) mod overwrite_guard;
