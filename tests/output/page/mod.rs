//! Pages of results and of whole runs, looked at in a browser.

#![allow(clippy::disallowed_types, reason = "tests share one sweep")]

mod agreement;
pub mod browser;
mod labels;
mod playback;
mod results;
