//! Tests the HTML report and playback pages, mostly in a browser.

#![allow(clippy::disallowed_types, reason = "tests share one sweep")]

pub mod browser;
mod labels;
pub mod matches_terminal;
mod playback;
mod report;
