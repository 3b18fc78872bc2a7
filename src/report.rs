//! The paths that released versions had for what is in `results`, `trace`, `history` and `view`.

pub use crate::history::{self as histories, log as history_log};
pub use crate::results::{command, merge, ongoing, provenance, reader as results};
pub use crate::results::{single, summary, sweep, tables};
#[cfg(feature = "cli")]
pub use crate::view::predict;
pub use crate::view::{figures, junit, page, playback, seeds};
pub use crate::{plot, trace};
pub use run_dir::{Manifest, May, OutputError, RunDir};

pub mod journal {
    pub use crate::results::journal::*;
    pub use crate::results::provenance::Header;
}

pub mod run_dir {
    pub use crate::results::files::{OutputError, pretty, sorted_entries, write_new};
    pub use crate::results::provenance::program;
    pub use crate::results::run_dir::*;
}

// Until the command line uses the new paths.
#[cfg(feature = "cli")]
pub(crate) use crate::{trace::diagram, trace::recording, view::terminal};
#[cfg(feature = "cli")]
pub(crate) mod exports {
    pub(crate) use crate::history::with_faults::edn;
    pub(crate) use crate::trace::exports::*;
}
