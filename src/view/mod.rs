//! Results as people and CI systems read them: figures, pages and text. Nothing here prints.

pub(crate) mod check;
pub mod figures;
pub(crate) mod fit;
mod html;
#[cfg(feature = "cli")]
pub(crate) mod import;
pub mod junit;
pub(crate) mod nines;
mod numbers;
pub mod page;
pub mod playback;
#[cfg(feature = "cli")]
pub mod predict;
pub mod seeds;
#[cfg(feature = "cli")]
pub(crate) mod terminal;

/// For wherever failures are shown before the first fault.
const IN_FLIGHT: &str = "operations count where they began, so a fault fails some of those just before it";
