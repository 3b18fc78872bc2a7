//! The rules for result folders that all commands share.
//!
//! | question | modules |
//! |---|---|
//! | Which folder does a command write to? | `names`, `destination` |
//! | What may it overwrite there? | `replacement`, `backup` |
//! | Which results does a folder hold, and which are current? | `finder`, `latest`, `suite`, `pairing` |

mod backup;
#[cfg(feature = "cli")]
pub(crate) mod destination;
pub(crate) mod finder;
#[cfg(not(target_family = "wasm"))]
pub(crate) mod latest;
pub(crate) mod names;
#[cfg(feature = "cli")]
pub(crate) mod pairing;
pub(crate) mod replacement;
#[cfg(feature = "cli")]
pub(crate) mod suite;
