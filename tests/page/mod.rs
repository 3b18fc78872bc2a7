//! Pages of results and of whole runs, looked at in a browser.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "tests look for a browser, start programs, say what they left out, and share one sweep"
)]

mod browser;
mod playback;
mod results;
