//! The simulator as a WebAssembly module: a scenario in, files of results and pages out.
//!
//! The module has one way in, [`exports::answer`]: a request in JSON gets an answer in JSON. What files hold is what the
//! command line writes, byte for byte.

#[cfg_attr(not(target_family = "wasm"), expect(dead_code, reason = "only the module's exports call it"))]
mod answers;
#[cfg(target_family = "wasm")]
mod exports;
