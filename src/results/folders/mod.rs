//! Folders of results.

pub(super) mod earlier_builds;
pub(crate) mod finder;
