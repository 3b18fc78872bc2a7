//! The simulator as a WebAssembly module: a scenario in, files of results and pages out.
//!
//! The module has one way in, [`exports::answer`]: a request in JSON gets an answer in JSON. What files hold is what the
//! command line writes, byte for byte.

// Clippy takes this for `thread_local!` only at the root of a crate.
#![expect(clippy::disallowed_macros, reason = "the last results outlive their request, and no run sees them")]

#[cfg_attr(not(target_family = "wasm"), expect(dead_code, reason = "only the module's exports call it"))]
mod answers;
#[cfg(target_family = "wasm")]
mod exports;
