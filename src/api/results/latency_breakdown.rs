//! The latency breakdown of stored results.

use dynamo_sim_plot::Drawing;
use dynamo_sim_results::command::quoted;
use dynamo_sim_results::reader;
use dynamo_sim_results::summary::{LatencyBreakdown, Summary, TailSummary};
use dynamo_sim_scenario::show::format_name;
use dynamo_sim_view::figures;
use dynamo_sim_view::figures::Request;

use crate::api::{Error, Results};

impl Results {
    /// Returns where operations spent their time, for each setting, window and type of operation. Settings that use
    /// `sample` to simulate only a fraction of the load have no latencies, and are omitted.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the runs did not record the breakdown. Pass `"tail"` to
    ///   [`Scenario::show`](crate::Scenario::show) before running them.
    /// - [`Error::Stored`] if a result file is missing, damaged or has changed.
    pub fn tail(&self) -> Result<&[LatencyBreakdown], Error> {
        Ok(&self.require_tail("all")?.breakdowns)
    }

    pub(in crate::api) fn stored_tail(&self) -> Option<&TailSummary> {
        match &self.summary {
            Summary::Run(run) => run.tail.as_ref(),
            Summary::Sweep(sweep) => sweep.tail.as_ref(),
        }
    }

    fn require_tail(&self, window: &str) -> Result<&TailSummary, Error> {
        if window != "all" {
            self.numbers()?.parts.check_window(window).map_err(|error| self.query_error(error.into()))?;
        }
        if let Some(tail) = self.stored_tail() {
            return Ok(tail);
        }
        let option = format!(" --show {}", quoted(&format_name(window)));
        Err(self.query_error(self.numbers()?.not_stored_error("the latency breakdown", &option).into()))
    }

    /// Selects the windows whose breakdown the text and the report show.
    pub(in crate::api) fn show_tail(&mut self, windows: &[String]) -> Result<(), Error> {
        for window in windows {
            self.require_tail(window)?;
        }
        self.tables()?;
        let in_summary = match &mut self.summary {
            Summary::Run(run) => &mut run.tail,
            Summary::Sweep(sweep) => &mut sweep.tail,
        };
        let in_tables = match self.tables.get_mut().expect("they were just loaded") {
            reader::Results::Run(run) => &mut run.values.tail,
            reader::Results::Sweep(sweep) => &mut sweep.values.tail,
        };
        for tail in [in_summary, in_tables].into_iter().flatten() {
            tail.shown_windows = windows.to_vec();
        }
        Ok(())
    }

    pub(in crate::api) fn tail_figure(&self, request: &Request, window: &str) -> Result<Drawing, Error> {
        figures::figure(self.tables()?, self.require_tail(window)?, request, window)
            .map_err(|error| self.query_error(error.into()))
    }

    /// Returns the breakdown figures that accompany the built-in ones: for `window`, or else for each requested window.
    pub(in crate::api) fn default_tail_figures(&self, request: &Request, window: &Option<String>) -> Vec<Drawing> {
        let Some(tail) = self.stored_tail() else { return Vec::new() };
        let windows = if window.is_some() { window.as_slice() } else { &tail.shown_windows };
        windows.iter().filter_map(|window| self.tail_figure(request, window).ok()).collect()
    }
}
