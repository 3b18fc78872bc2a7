//! The simulator as a WebAssembly module, which turns scenarios into result files and HTML pages.
//!
//! The entry point is [`exports::answer`], which takes a JSON request and returns a JSON response. Result files are
//! byte-identical to those that the command line writes.

// Clippy honors this attribute for `thread_local!` only at the crate root.
#![expect(clippy::disallowed_macros, reason = "the last results outlive their request, and no run sees them")]

#[cfg(target_family = "wasm")]
mod exports;
#[cfg_attr(not(target_family = "wasm"), expect(dead_code, reason = "only the module's exports call it"))]
mod requests;
