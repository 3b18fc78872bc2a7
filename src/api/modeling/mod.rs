//! Analytical estimates (`nines`, `predict`), and scenarios modelled on a real cluster (`import`, `fit`).

pub(super) mod fit;
pub(super) mod import;
#[cfg(feature = "cli")]
mod import_text;
pub(super) mod nines;
pub(super) mod predict;
