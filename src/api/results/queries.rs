//! Queries stored results for any metric by name: in a window, for a client group or region, or over time.

use std::fmt::Display;

use dynamo_sim_core::measure::MetricValue;
use dynamo_sim_results::lookup::{LookupError, MetricReader, TidyTable};
use dynamo_sim_results::reader;
use dynamo_sim_results::summary::Summary;
use dynamo_sim_scenario::metrics::parse_query;
use dynamo_sim_scenario::show::ShowEntry;

use crate::api::scenario::show_error;
use crate::api::{Error, Results, SeriesPoint};

/// The value of a metric in one run.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct RunValue {
    /// The number of the setting.
    pub setting: usize,
    /// The seed of the run.
    pub seed: u64,
    /// The value, in the metric's unit. It is `None` with too few samples, and infinite for a time that was never
    /// reached.
    pub value: Option<f64>,
}

impl Results {
    /// Returns the value of a metric in each run that has data for it. The name is a [`Query`](crate::Query), such as
    /// `ops.success in cut of region:ap`.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the name is invalid, or if the metric was not stored. In the latter case, the message
    ///   includes the command that stores it.
    /// - [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn values(&self, name: impl Display) -> Result<Vec<RunValue>, Error> {
        let numbers = self.numbers()?;
        let slice =
            numbers.slices(&[parse_query(&name.to_string())?]).map_err(|error| self.query_error(error))?.remove(0);
        let mut values = Vec::new();
        for (setting, setting_slice) in slice.settings.iter().enumerate() {
            let runs = setting_slice.runs.iter().filter(|run| {
                slice.is_present_in_some_runs
                    && (!slice.is_missing_in_some_runs || run.value != MetricValue::NothingToMeasure)
            });
            values.extend(runs.map(|run| RunValue { setting, seed: run.seed, value: run.value.number() }));
        }
        if values.is_empty() && slice.is_stored() {
            Err(self.query_error(numbers.not_stored_error(&format!("per-run values of `{name}`"), "").into()))
        } else {
            Ok(values)
        }
    }

    /// Returns the values of one of the scenario's `series`, for each time bucket of each run.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the name is invalid, or if the series was not recorded. In the latter case, the message
    ///   includes the command that records it.
    /// - [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn series(&self, name: impl Display) -> Result<Vec<SeriesPoint>, Error> {
        let found =
            self.numbers()?.series(&[parse_query(&name.to_string())?]).map_err(|error| self.query_error(error))?;
        Ok(found.into_values().flatten().collect())
    }

    /// Returns the terminal's table as CSV, with a row for each setting, phase, group of clients and measure. A
    /// percentile that falls among the failed operations is `inf`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn table_csv(&self) -> Result<Vec<u8>, Error> {
        Ok(dynamo_sim_view::tidy_table::csv(self.tables()?))
    }

    /// Returns all stored metrics as CSV, with a row for each run, window, group or region, and metric.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn slices_csv(&self) -> Result<Vec<u8>, Error> {
        Ok(self.numbers()?.render_table(TidyTable::Slices)?)
    }

    /// Returns all series as CSV, with a row for each run, series and bucket.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn series_csv(&self) -> Result<Vec<u8>, Error> {
        Ok(self.numbers()?.render_table(TidyTable::Series)?)
    }

    /// Adds metrics to the text and the report of these results, as [`Scenario::show`](crate::Scenario::show) does
    /// before the runs. No file changes.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if a name is invalid, or if the runs did not store it.
    /// - [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn show(mut self, names: impl IntoIterator<Item: Display>) -> Result<Results, Error> {
        let mut parsed = Vec::new();
        let mut tail_windows = Vec::new();
        for name in names {
            let text = name.to_string();
            match ShowEntry::parse(&text).map_err(show_error(&text))? {
                ShowEntry::Tail { window } if tail_windows.contains(&window) => {}
                ShowEntry::Tail { window } => tail_windows.push(window),
                other => parsed.push(other),
            }
        }
        if !tail_windows.is_empty() {
            self.show_tail(&tail_windows)?;
        }
        if parsed.is_empty() {
            return Ok(self);
        }
        let requested = self.numbers()?.requested_columns(&parsed).map_err(|error| self.query_error(error))?;
        let columns = match &mut self.summary {
            Summary::Run(run) => &mut run.columns,
            Summary::Sweep(sweep) => &mut sweep.columns,
        };
        for column in requested {
            column.merge_into(columns);
        }
        match self.tables.get_mut().expect("the numbers were read from them") {
            reader::Results::Run(run) => run.values.columns.clone_from(columns),
            reader::Results::Sweep(sweep) => sweep.values.columns.clone_from(columns),
        }
        Ok(self)
    }

    /// Renders only the topics in `names`, after [`show`](Results::show) has accepted them. Returns `None` unless one
    /// of the names is a topic.
    #[cfg(feature = "cli")]
    pub(crate) fn topic_text(&self, names: &[impl Display], width: usize) -> Result<Option<String>, Error> {
        let mut parsed = Vec::new();
        for name in names.iter().map(ToString::to_string) {
            parsed.push(ShowEntry::parse(&name).map_err(show_error(&name))?);
        }
        if parsed.iter().all(|name| matches!(name, ShowEntry::Metric(_))) {
            return Ok(None);
        }
        parsed.retain(|name| !matches!(name, ShowEntry::Tail { .. }));
        let mut view =
            dynamo_sim_view::terminal::TopicView { columns: Vec::new(), has_tail: parsed.len() < names.len() };
        for column in self.numbers()?.requested_columns(&parsed).map_err(|error| self.query_error(error))? {
            column.merge_into(&mut view.columns);
        }
        Ok(Some(match &self.summary {
            Summary::Run(run) => view.render_run(run, width),
            Summary::Sweep(sweep) => view.render_sweep(sweep, self.manifest.is_choice(), width),
        }))
    }

    pub(in crate::api) fn numbers(&self) -> Result<MetricReader<'_>, Error> {
        Ok(MetricReader::new(self.tables()?.into()))
    }

    pub(in crate::api) fn query_error(&self, error: LookupError) -> Error {
        match error {
            LookupError::InvalidQuery(error) => {
                Error::for_file(&self.path().map_or(self.name().into(), |path| path.to_string_lossy()))(error)
            }
            LookupError::Unreadable(error) => error.into(),
        }
    }
}
