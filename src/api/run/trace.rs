//! Traces the events of one run, as text lines, as a diagram, or in formats for other tools.

use core::time::Duration;
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

use dynamo_sim_core::cluster::{Observer, Simulation};
use dynamo_sim_core::kernel::{KeyId, SimTime};
use dynamo_sim_data::InputError;
use dynamo_sim_trace::recording::{HighlightKind, Recording, record};
use dynamo_sim_trace::{
    Diagram, HighlightFilter, Lines, Loss, Operations, Style, TraceFilter, perfetto_json, record_operations,
};
use dynamo_sim_view::playback::is_idle;

use crate::api::scenario::selection::Selection;
use crate::api::{Error, EventKind, Layout, Scenario};
use crate::history::edn_export::export_edn;

/// One run with a filter for its events. The run is simulated when its events are requested.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{Layout, Scenario, TraceFormat};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "cluster": { "nodes": 3 },
///   "script": [
///     { "at": "0ms", "client": "alice", "put": { "key": "K", "value": "v1" } },
///     { "at": "500ms", "client": "bob", "get": { "key": "K" } }
///   ]
/// }"#)?;
/// let trace = scenario.trace()?.keys(["K"]);
/// assert!(trace.lines()?.iter().any(|line| line.contains("bob")));
///
/// // The CSV has a header and one row per operation.
/// let csv = trace.export(TraceFormat::Csv, &Layout::default())?;
/// assert_eq!(String::from_utf8_lossy(&csv).lines().count(), 1 + 2);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
pub struct Trace {
    selection: Selection,
    filter: TraceFilter,
    recording: OnceCell<Recording>,
    /// The keys of the operations that [`Trace::find`] selected. Cleared when operations are selected by name instead.
    found_keys: Option<BTreeSet<KeyId>>,
    /// The lost writes that [`Trace::find`] found.
    losses: Vec<Loss>,
    /// Whether the lines include the critical path of each operation.
    explains_latencies: bool,
}

/// The export formats of a trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum TraceFormat {
    /// A line of text for each event.
    Text,
    /// A JSON object for each event.
    Json,
    /// A sequence diagram of at most 60 messages.
    Svg,
    /// The sequence diagram as a PNG image.
    #[cfg(not(target_family = "wasm"))]
    Png,
    /// The sequence diagram as Mermaid text, which READMEs and wikis render.
    Mermaid,
    /// Trace events for Perfetto.
    Perfetto,
    /// The history of the operations for Jepsen's tools.
    Edn,
    /// CSV with a row for each operation.
    Csv,
}

/// The kinds of operations that [`Trace::find`] searches for.
#[doc(alias = "FindOptions")]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Finds {
    /// Reads that missed an acknowledged write, with the writes that they missed.
    pub stale: bool,
    /// Acknowledged writes that were lost, with the writes that replaced them.
    pub lost: bool,
    /// Operations that failed.
    pub failed: bool,
    /// Writes that became siblings, with the writes concurrent with them.
    pub conflicts: bool,
    /// How many of the slowest successful operations to find. Their lines include their critical paths.
    pub slowest: usize,
    /// Keeps only the first match, so that the trace fits into a diagram.
    pub first_only: bool,
}

impl Scenario {
    /// Creates a trace of the run of the first seed in the selected [`setting`](Scenario::setting). See [`Trace`] for
    /// an example.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::SeveralSettings`] if the scenario has several settings and the selection does not narrow them to one.
    /// - [`Error::Input`] if the selected setting or seed is invalid, or if the run cannot be configured.
    pub fn trace(&self) -> Result<Trace, Error> {
        Ok(Trace {
            selection: self.select(1)?,
            filter: TraceFilter::default(),
            recording: OnceCell::new(),
            found_keys: None,
            losses: Vec::new(),
            explains_latencies: false,
        })
    }
}

/// Converts a duration since the start of a run into virtual time, saturating at the largest time.
pub(in crate::api) fn to_sim_time(since_start: Duration) -> SimTime {
    u64::try_from(since_start.as_nanos()).map_or(SimTime::MAX, SimTime)
}

impl Trace {
    /// Keeps only events of these keys.
    pub fn keys(mut self, keys: impl IntoIterator<Item: Into<String>>) -> Trace {
        self.filter.keys.extend(keys.into_iter().map(Into::into));
        self
    }

    /// Keeps only events of these nodes.
    pub fn nodes(mut self, nodes: impl IntoIterator<Item: Into<String>>) -> Trace {
        self.filter.nodes.extend(nodes.into_iter().map(Into::into));
        self
    }

    /// Keeps only these operations, given as step names or as IDs such as `users/2#17`.
    pub fn operations(mut self, operations: impl IntoIterator<Item: Into<String>>) -> Trace {
        self.found_keys = None;
        self.filter.ops.extend(operations.into_iter().map(Into::into));
        self
    }

    /// Keeps only events of these kinds.
    pub fn kinds(mut self, kinds: impl IntoIterator<Item = EventKind>) -> Trace {
        self.filter.kinds.extend(kinds);
        self
    }

    /// Keeps only events between two virtual times. `None` leaves that end open.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if `from` is after `to`.
    pub fn between(mut self, from: Option<Duration>, to: Option<Duration>) -> Result<Trace, Error> {
        (self.filter.from, self.filter.to) = time_range(from, to)?;
        Ok(self)
    }

    /// Sets whether the trace includes gossip, probes, anti-entropy, transfers and the arrival of each message.
    pub fn background(mut self, background: bool) -> Trace {
        self.filter.all = background;
        self
    }

    /// Returns whether nothing happens in the run: it has no clients, and its script only inspects state.
    pub fn is_idle(&self) -> bool {
        is_idle(&self.selection.config)
    }

    /// Narrows the trace to the operations that `finds` selects. Returns a description of the matches, or `None` if
    /// there are none.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the filter names a key, node or operation that the run does not have.
    pub fn find(&mut self, finds: &Finds) -> Result<Option<String>, Error> {
        let kinds = [
            (finds.stale, HighlightKind::StaleRead),
            (finds.lost, HighlightKind::LostWrite),
            (finds.failed, HighlightKind::Failure),
            (finds.conflicts, HighlightKind::Conflict),
        ];
        let kinds = kinds.into_iter().filter(|(is_requested, _)| *is_requested).map(|(_, kind)| kind).collect();
        let find_filter = HighlightFilter {
            kinds,
            slowest_count: finds.slowest,
            limit: if finds.first_only { 1 } else { usize::MAX },
        };
        let Selection { scenario, config, .. } = &self.selection;
        let recording = match self.recording.get() {
            Some(whole_run) => whole_run,
            None => &self
                .filter
                .record_matching_highlights(&find_filter, config)
                .map_err(|error| scenario.input_error(error.into()))?,
        };
        let found = self.filter.select_highlights(&find_filter, recording, config);
        let found = found.map_err(|error| scenario.input_error(error.into()))?;
        self.explains_latencies = finds.slowest > 0;
        let Some(found) = found else {
            self.found_keys = None;
            self.losses.clear();
            return Ok(None);
        };
        self.found_keys = Some(found.keys);
        self.losses = found.losses;
        Ok(Some(found.description))
    }

    /// Records the whole run now if an export in this format will need it, so that [`Trace::find`] need not simulate.
    #[cfg(feature = "cli")]
    pub(crate) fn prepare_for(&self, format: TraceFormat) {
        if !matches!(format, TraceFormat::Text | TraceFormat::Json | TraceFormat::Csv) {
            self.recording();
        }
    }

    fn recording(&self) -> &Recording {
        self.recording.get_or_init(|| record(&self.selection.config).0)
    }

    /// Simulates the run and returns a line of text for each event.
    ///
    /// # Errors
    ///
    /// See [`for_each_line`](Trace::for_each_line).
    pub fn lines(&self) -> Result<Vec<String>, Error> {
        let mut lines = Vec::new();
        self.for_each_line(false, |line| {
            lines.push(line);
            ControlFlow::Continue(())
        })?;
        Ok(lines)
    }

    /// Simulates the run and passes each line to `on_line`, as text or as a JSON object, until the callback breaks.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the filter names a key, node or operation that the run does not have.
    /// - [`Error::Interrupted`] if the host cancels the work.
    pub fn for_each_line(&self, json: bool, mut on_line: impl FnMut(String) -> ControlFlow<()>) -> Result<(), Error> {
        let Selection { scenario, config, .. } = &self.selection;
        let style = if json { Style::Json } else { Style::Text };
        let trace = dynamo_sim_trace::Trace::new(config, &self.filter, style, &Lines::default());
        let mut trace = trace.map_err(|reason| scenario.input_error(reason))?;
        trace.highlight_keys = self.found_keys.clone();
        trace.losses = self.losses.clone().into();
        if self.explains_latencies {
            trace.enable_critical_paths();
        }
        let outcome = trace.simulate(self.filter.to.unwrap_or(SimTime::MAX), |line| {
            if scenario.host.is_stopped() {
                Err(Some(Error::interrupted()))
            } else {
                on_line(line).continue_value().ok_or(None)
            }
        });
        match outcome {
            Err(Some(error)) => Err(error),
            // The callback broke, or the run ended.
            Err(None) | Ok(_) => Ok(()),
        }
    }

    /// Returns the trace as the content of a file. `layout` applies only to diagrams.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the filter names something that the run does not have, if the selected events cannot be
    ///   expressed in the format (such as too many messages for a diagram), or if the layout is invalid.
    /// - [`Error::Interrupted`] if the host cancels an export as text, JSON or CSV.
    pub fn export(&self, format: TraceFormat, layout: &Layout) -> Result<Vec<u8>, Error> {
        if let TraceFormat::Text | TraceFormat::Json = format {
            let mut text = Vec::new();
            self.for_each_line(format == TraceFormat::Json, |line| {
                text.extend(line.bytes().chain(*b"\n"));
                ControlFlow::Continue(())
            })?;
            return Ok(text);
        }
        if format == TraceFormat::Csv {
            return Ok(self.selected_operations()?.csv());
        }
        self.export_recording(format, layout).map_err(|error| self.selection.scenario.input_error(error.into()))
    }

    /// Simulates the run and returns its operations, as far as the filter selects them.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if the filter names something that the run does not have. Also if the scenario was
    ///   [restored from results](crate::Results::scenario), and they lack this run or have another digest for it.
    /// - [`Error::Interrupted`] if the host cancels the work.
    ///
    /// # Examples
    ///
    /// ```
    /// use dynamo_sim::Scenario;
    ///
    /// let scenario = Scenario::from_text(r#"{
    ///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
    /// }"#)?;
    /// let operations = scenario.trace()?.operation_table()?;
    /// assert!(operations.rows().all(|row| row.attempts == 1 && !row.stand_in));
    /// # Ok::<(), dynamo_sim::Error>(())
    /// ```
    pub fn operation_table(&self) -> Result<Operations, Error> {
        let Selection { scenario, seed, .. } = &self.selection;
        let stored = scenario.stored_digest(self.selection.setting().number, *seed)?;
        let operations = self.selected_operations()?;
        match stored {
            Some(stored) if stored != operations.digest() => Err(Error::input(format!(
                "the repeated run has the digest {:032x}, but the stored one has {stored:032x}; `replay` shows why",
                operations.digest()
            ))),
            Some(_) | None => Ok(operations),
        }
    }

    fn selected_operations(&self) -> Result<Operations, Error> {
        let Selection { scenario, config, .. } = &self.selection;
        let mut selection = None;
        if self.filter != TraceFilter::default() {
            let selected = self.filter.select_operations(self.recording(), config);
            selection = Some(selected.map_err(|error| scenario.input_error(error.into()))?);
        }
        record_operations(config, selection.as_ref(), &|| scenario.host.is_stopped()).ok_or_else(Error::interrupted)
    }

    fn export_recording(&self, format: TraceFormat, layout: &Layout) -> Result<Vec<u8>, InputError> {
        let Selection { campaign, config, .. } = &self.selection;
        let filter = &self.filter;
        let recording = self.recording();
        let properties = campaign.expected_properties(self.selection.setting().number);
        let diagram = || Diagram::from_recording(recording, config, filter, properties);
        let selected = || filter.select_operations(recording, config);
        let title = &campaign.loaded.name;
        match format {
            TraceFormat::Svg => {
                let diagram = diagram()?;
                diagram.to_svg(title, &layout.sheet(diagram.preferred_width())?)
            }
            #[cfg(not(target_family = "wasm"))]
            TraceFormat::Png => {
                let diagram = diagram()?;
                diagram.to_png(title, &layout.sheet(diagram.preferred_width())?)
            }
            TraceFormat::Mermaid => Ok(diagram()?.to_mermaid().into_bytes()),
            TraceFormat::Perfetto => {
                Ok(perfetto_json(recording, config, &filter.select_messages(recording, config)?, &selected()?)
                    .into_bytes())
            }
            TraceFormat::Edn => Ok(export_edn(recording, config, &selected()?)?.into_bytes()),
            TraceFormat::Text | TraceFormat::Json | TraceFormat::Csv => unreachable!("these need no recording"),
        }
    }

    /// Returns the setting and the seed of the traced run.
    pub fn run(&self) -> crate::api::Job {
        crate::api::Job { setting: self.selection.setting().number as usize, seed: self.selection.seed }
    }

    /// Steps through the whole run, ignoring the filter, so that it can be compared with a run in another process.
    ///
    /// `on_step` receives the number of events so far, the digest so far, and the lines of the latest event. Returns
    /// the final event count and digest.
    ///
    /// # Errors
    ///
    /// Returns the first error from `on_step`, which ends the run.
    pub fn step_through<E>(
        &self,
        mut on_step: impl FnMut(u64, u128, &[String]) -> Result<(), E>,
    ) -> Result<(u64, u128), E> {
        let config = &self.selection.config;
        let lines = Lines::default();
        let filter = TraceFilter { all: true, ..TraceFilter::default() };
        let mut trace =
            dynamo_sim_trace::Trace::new(config, &filter, Style::Text, &lines).expect("it asks for no name");
        let mut observers: [&mut dyn Observer; 1] = [&mut trace];
        let mut simulation = Simulation::new(config, &mut observers);
        let mut events = None;
        loop {
            let mut new_lines: Vec<String> =
                std::iter::from_fn(|| lines.take()).map(|line| line.trim_start().into()).collect();
            // A step that only discards an obsolete timeout does not advance the event count, and is not reported.
            if events != Some(simulation.events()) || !new_lines.is_empty() {
                events = Some(simulation.events());
                if new_lines.is_empty() {
                    new_lines.push(format!("{:.3} ms  internal event (no details recorded)", simulation.now().as_ms()));
                }
                on_step(simulation.events(), simulation.digest(), &new_lines)?;
            }
            if !simulation.step() {
                break;
            }
        }
        let end = simulation.finish();
        on_step(end.events, end.digest, &["end of run".into()])?;
        Ok((end.events, end.digest))
    }
}

/// Converts the ends of a time range into virtual times. Fails if `from` is after `to`.
pub(in crate::api) fn time_range(
    from: Option<Duration>,
    to: Option<Duration>,
) -> Result<(Option<SimTime>, Option<SimTime>), Error> {
    match (from.map(to_sim_time), to.map(to_sim_time)) {
        (Some(from), Some(to)) if from > to => Err(Error::input(format!("--from {from} is after --to {to}"))),
        ends => Ok(ends),
    }
}
