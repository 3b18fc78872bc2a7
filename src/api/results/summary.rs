//! The summary of stored results, for programs that read the tables themselves.

use std::path::Path;

use dynamo_sim_results::StoredResults;
use dynamo_sim_results::summary::{SUMMARY_FILE, Summary};

use crate::api::{Error, Results};

impl Results {
    /// Opens a directory like [`open`](Results::open), but loads its tables only when they are needed, since they may
    /// be larger than memory. Results of an earlier format need them immediately.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] under the conditions of [`open`](Results::open). A damaged table may be reported only
    /// when it is first needed.
    pub fn open_lazily(path: impl AsRef<Path>) -> Result<Results, Error> {
        let stored = StoredResults::read(path.as_ref())?;
        if stored.decoded.needs_upgrade() || stored.decoded.shard.is_some() {
            return Results::open(path);
        }
        Results::open_written(path.as_ref())
    }

    /// Returns `summary.json` in the current format. Values that an earlier format lacks are computed from its other
    /// files.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if the file is missing or has changed.
    pub fn summary_json(&self) -> Result<Vec<u8>, Error> {
        if !self.manifest.needs_upgrade() {
            return self.file(SUMMARY_FILE);
        }
        let text = match &self.summary {
            Summary::Run(run) => run.to_file(),
            Summary::Sweep(sweep) => sweep.to_file(),
        };
        Ok(text.into())
    }
}
