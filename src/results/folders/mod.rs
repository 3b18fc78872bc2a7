//! The rules for folders of results, which all commands share.
//!
//! | question | answered in |
//! |---|---|
//! | Which folder does a command write? | `names`, `place` |
//! | What may it replace there? | `replacement`, `earlier_builds` |
//! | Which results does a folder hold, and which are current? | `finder`, `renewed`, `pairing` |

mod earlier_builds;
pub(crate) mod finder;
pub(crate) mod names;
#[cfg(feature = "cli")]
pub(crate) mod pairing;
#[cfg(feature = "cli")]
pub(crate) mod place;
#[cfg(feature = "cli")]
pub(crate) mod renewed;
pub(crate) mod replacement;
