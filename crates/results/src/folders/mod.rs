//! The rules for result folders that all commands share.
//!
//! | question | modules |
//! |---|---|
//! | Which folder does a command write to? | `names`, `destination` |
//! | What may it overwrite there? | `replacement`, `backup` |
//! | Which results does a folder hold, and which are current? | `finder`, `latest`, `suite`, `pairing` |

mod backup;
pub mod destination;
pub mod finder;
pub mod latest;
pub mod names;
pub mod pairing;
pub mod replacement;
pub mod suite;
