//! Results as people and CI systems read them: figures, pages and text. Nothing here prints.

pub mod figures;
mod html;
pub mod junit;
mod numbers;
pub mod page;
#[cfg_attr(
    not(feature = "cli"),
    allow(dead_code, unused_imports, reason = "pages of many seeds are the command line's")
)]
pub mod playback;
#[cfg(feature = "cli")]
pub mod predict;
pub mod seeds;
#[cfg(feature = "cli")]
pub(crate) mod terminal;
