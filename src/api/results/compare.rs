//! Compares two sets of results to find regressions.

use dynamo_sim_campaign::verdicts::{Omission, OmissionKind};
use dynamo_sim_compare::{ComparisonReport, ComparisonSide};
use dynamo_sim_results::journal::FINISHED;
use dynamo_sim_results::untrusted::FileReader;

use super::stored_source::StoredSource;
use crate::api::{Changes, Error, Results};

/// Options for [`Results::compare_with`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct CompareOptions {
    /// The relative difference above which a value counts as worse or better; by default 0.05.
    pub tolerance: f64,
}

impl Default for CompareOptions {
    fn default() -> CompareOptions {
        CompareOptions { tolerance: dynamo_sim_compare::DEFAULT_TOLERANCE }
    }
}

impl Results {
    /// Finds the regressions and improvements of `new` relative to these results. Nothing is simulated.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the two results have no setting in common.
    /// - [`Error::Stored`] if a result file is missing, damaged or has changed.
    ///
    /// # Examples
    ///
    /// ```
    /// use dynamo_sim::{Scenario, Status};
    ///
    /// let scenario = Scenario::from_text(r#"{
    ///   "version": 2, "duration": "1s",
    ///   "cluster": { "nodes": 3, "replication": { "r": 2, "w": 2, "quorum": "strict" } },
    ///   "network": { "client": "1ms", "within_region": { "exponential": { "mean": "10ms" } } },
    ///   "clients": [{ "rate": "40/s", "mix": { "write_then_read": 1 } }]
    /// }"#)?.seeds(5);
    /// let old = scenario.sweep()?;
    /// let new = scenario.set("cluster.replication.r", 1)?.sweep()?;
    ///
    /// // R + W no longer exceeds N, so the guarantee against stale reads is lost.
    /// assert_eq!(old.compare(&new)?.status(), Status::Violated);
    /// # Ok::<(), dynamo_sim::Error>(())
    /// ```
    pub fn compare(&self, new: &Results) -> Result<Changes, Error> {
        self.compare_with(new, &CompareOptions::default())
    }

    /// Like [`compare`](Results::compare), with options.
    ///
    /// # Errors
    ///
    /// Returns any error of [`compare`](Results::compare), or [`Error::Input`] if the tolerance is not between 0 and 1.
    pub fn compare_with(&self, new: &Results, options: &CompareOptions) -> Result<Changes, Error> {
        if !(0.0..=1.0).contains(&options.tolerance) {
            return Err(Error::input("tolerance must be between 0% and 100%, such as 5% or 0.05"));
        }
        let journals = (self.open_journal()?, new.open_journal()?);
        let sources = [StoredSource::from_results(self)?, StoredSource::from_results(new)?];
        let missing = [(self, "old"), (new, "new")].into_iter().filter_map(|(results, side)| {
            let partial = results.manifest.partial.as_ref()?;
            let absent = partial.of.saturating_sub(partial.runs);
            let description = format!("{absent} of the {} runs planned for the {side} results", partial.of);
            Some(Omission::new(&description, "the runs are missing", OmissionKind::ExcludedByUser))
        });
        let missing = Vec::from_iter(missing);
        let old = ComparisonSide::new(self.tables()?, journals.0, &sources[0])?;
        let new = ComparisonSide::new(new.tables()?, journals.1, &sources[1])?;
        let mut changes = ComparisonReport::from_sides([&old, &new], options.tolerance).map_err(Error::input)?;
        changes.left_out.extend(missing);
        Ok(Changes::from_report(changes))
    }

    fn open_journal(&self) -> Result<Option<Box<dyn FileReader + '_>>, Error> {
        if !self.file_names().any(|name| name == FINISHED) {
            return Ok(None);
        }
        self.verify([])?;
        Ok(Some(self.store.reader(FINISHED)?))
    }
}
