//! The rules for result folders that all commands share.
//!
//! | question | modules |
//! |---|---|
//! | Which folder does a command write to? | `names`, `destination` |
//! | What may it overwrite there? | `replacement`, `backup` |
//! | How does it replace that? | `writer` |
//! | Which results does a folder hold, and which are current? | `finder`, `latest`, `suite`, `pairing` |

mod backup;
pub(crate) mod destination;
pub(crate) mod finder;
pub(crate) mod latest;
pub(crate) mod names;
pub(crate) mod pairing;
pub(crate) mod replacement;
pub(crate) mod suite;
mod writer;

pub use destination::{ChosenFolder, FolderKind, FolderRequest, NewRuns, has_matching_journal};
pub use finder::{FoundResults, has_results_nearby};
pub use latest::{Versions, mark_as_latest};
pub use names::{RESULT_FILES, default_folder, numbered_names};
pub use pairing::{Candidate, PairStatus, Pairing, pair_results};
pub use replacement::{EarlierResults, FORCE, FolderContents, Permission, interrupted_sweep_error, is_result_file};
pub use suite::{LIST, ResultStatus, SuiteFolder};
pub use writer::FolderWriter;
