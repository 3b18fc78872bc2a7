//! The events of one run: as lines, as a diagram, or for other programs.

use core::time::Duration;
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

use super::selection::Selection;
use super::{Error, EventKind, Layout, Scenario};
use crate::cluster::Simulation;
use crate::cluster::observation::Observer;
use crate::history::with_faults::edn;
use crate::kernel::ids::KeyId;
use crate::kernel::time::SimTime;
use crate::scenario::input_error::InputError;
use crate::trace::diagram::Diagram;
use crate::trace::exports::{operations, perfetto};
use crate::trace::recording::{FindKind, Recording, record};
use crate::trace::{self, FindFilter, Lines, Loss, Style, TraceFilter};
use crate::view::playback::is_idle;

/// One run, and a filter for its events. The run is simulated when its events are asked for.
pub struct Trace {
    selection: Selection,
    filter: TraceFilter,
    recording: OnceCell<Recording>,
    /// The keys of the selected operations, while these are the result of [`Trace::find`].
    found_keys: Option<BTreeSet<KeyId>>,
    /// The losses of the writes that [`Trace::find`] has found.
    losses: Vec<Loss>,
    /// Whether the lines include the critical path of each operation.
    explains_latencies: bool,
}

/// The forms of a trace.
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
    /// A row for each operation.
    Csv,
}

/// The operations that [`Trace::find`] looks for.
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
    /// The events of the run of the first seed in the chosen [`setting`](Scenario::setting).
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
pub(super) fn instant(since_start: Duration) -> SimTime {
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

    /// Keeps only these operations: names of steps, or ids such as `users/2#17`.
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

    /// Keeps only events from one virtual time up to another.
    pub fn between(mut self, from: Option<Duration>, to: Option<Duration>) -> Result<Trace, Error> {
        (self.filter.from, self.filter.to) = time_range(from, to)?;
        Ok(self)
    }

    /// Sets whether the trace includes gossip, probes, anti-entropy, transfers and the arrival of each message.
    pub fn background(mut self, background: bool) -> Trace {
        self.filter.all = background;
        self
    }

    /// Whether nothing happens in the run: it has no clients, and its script only inspects.
    pub fn is_idle(&self) -> bool {
        is_idle(&self.selection.config)
    }

    /// Narrows the trace to the operations that `finds` selects. Returns a description of the matches, or `None` if
    /// there are none.
    pub fn find(&mut self, finds: &Finds) -> Result<Option<String>, Error> {
        let kinds = [
            (finds.stale, FindKind::StaleRead),
            (finds.lost, FindKind::LostWrite),
            (finds.failed, FindKind::Failure),
            (finds.conflicts, FindKind::Conflict),
        ];
        let kinds = kinds.into_iter().filter(|(is_asked, _)| *is_asked).map(|(_, kind)| kind).collect();
        let find_filter =
            FindFilter { kinds, slowest: finds.slowest, most: if finds.first_only { 1 } else { usize::MAX } };
        let Selection { scenario, config, .. } = &self.selection;
        let recording = match self.recording.get() {
            Some(whole_run) => whole_run,
            None => &self.filter.search(&find_filter, config).map_err(|error| scenario.error(error.into()))?,
        };
        let found = self.filter.select_finds(&find_filter, recording, config);
        let found = found.map_err(|error| scenario.error(error.into()))?;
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

    /// Records the whole run now, if an export in this format will need that. [`Trace::find`] then simulates nothing.
    #[cfg(feature = "cli")]
    pub(crate) fn prepare_for(&self, format: TraceFormat) {
        if !matches!(format, TraceFormat::Text | TraceFormat::Json) {
            self.recording();
        }
    }

    fn recording(&self) -> &Recording {
        self.recording.get_or_init(|| record(&self.selection.config).0)
    }

    /// A line of text for each event.
    pub fn lines(&self) -> Result<Vec<String>, Error> {
        let mut lines = Vec::new();
        self.for_each_line(false, |line| {
            lines.push(line);
            ControlFlow::Continue(())
        })?;
        Ok(lines)
    }

    /// Passes each line to `each` during the run, as text or as a JSON object, until `each` breaks.
    pub fn for_each_line(&self, json: bool, mut each: impl FnMut(String) -> ControlFlow<()>) -> Result<(), Error> {
        let Selection { scenario, config, .. } = &self.selection;
        let style = if json { Style::Json } else { Style::Text };
        let trace = trace::Trace::new(config, &self.filter, style, &Lines::default());
        let mut trace = trace.map_err(|reason| scenario.error(reason))?;
        trace.found_keys = self.found_keys.clone();
        trace.losses = self.losses.clone().into();
        if self.explains_latencies {
            trace.explain_latencies();
        }
        let ended = trace.simulate(self.filter.to.unwrap_or(SimTime::MAX), |line| {
            if scenario.host.is_stopped() {
                Err(Some(Error::interrupted()))
            } else {
                each(line).continue_value().ok_or(None)
            }
        });
        match ended {
            Err(Some(error)) => Err(error),
            // The caller has seen enough, or the run has ended.
            Err(None) | Ok(_) => Ok(()),
        }
    }

    /// The trace as the content of a file. `layout` applies to diagrams.
    pub fn export(&self, format: TraceFormat, layout: &Layout) -> Result<Vec<u8>, Error> {
        if let TraceFormat::Text | TraceFormat::Json = format {
            let mut text = Vec::new();
            self.for_each_line(format == TraceFormat::Json, |line| {
                text.extend(line.bytes().chain(*b"\n"));
                ControlFlow::Continue(())
            })?;
            return Ok(text);
        }
        self.export_recording(format, layout).map_err(|error| self.selection.scenario.error(error.into()))
    }

    fn export_recording(&self, format: TraceFormat, layout: &Layout) -> Result<Vec<u8>, InputError> {
        let Selection { campaign, config, .. } = &self.selection;
        let filter = &self.filter;
        let recording = self.recording();
        let properties = campaign.expected_properties(self.selection.setting().number);
        let diagram = || Diagram::from_recording(recording, config, filter, properties);
        let chosen = || filter.operations(recording, config);
        let title = &campaign.loaded.name;
        match format {
            TraceFormat::Svg => {
                let diagram = diagram()?;
                diagram.svg(title, &layout.sheet(diagram.width())?)
            }
            #[cfg(not(target_family = "wasm"))]
            TraceFormat::Png => {
                let diagram = diagram()?;
                diagram.png(title, &layout.sheet(diagram.width())?)
            }
            TraceFormat::Mermaid => Ok(diagram()?.mermaid().into_bytes()),
            TraceFormat::Perfetto => {
                Ok(perfetto(recording, config, &filter.messages(recording, config)?, &chosen()?).into_bytes())
            }
            TraceFormat::Edn => Ok(edn(recording, config, &chosen()?)?.into_bytes()),
            TraceFormat::Csv => Ok(operations(recording, config, &chosen()?)),
            TraceFormat::Text | TraceFormat::Json => unreachable!("these are written while the run goes on"),
        }
    }

    /// The setting and the seed of the traced run.
    pub fn run(&self) -> super::Job {
        super::Job { setting: self.selection.setting().number as usize, seed: self.selection.seed }
    }

    /// Steps through the whole run, whatever the filter, for comparing it with another process. `each` gets the number
    /// of events so far, the digest so far, and the lines of the last event. Returns the final event count and digest.
    ///
    /// # Errors
    /// The first error of `each`, which ends the run.
    pub fn step_through<E>(
        &self,
        mut each: impl FnMut(u64, u128, &[String]) -> Result<(), E>,
    ) -> Result<(u64, u128), E> {
        let config = &self.selection.config;
        let lines = Lines::default();
        let everything = TraceFilter { all: true, ..TraceFilter::default() };
        let mut trace = trace::Trace::new(config, &everything, Style::Text, &lines).expect("it asks for no name");
        let mut observers: [&mut dyn Observer; 1] = [&mut trace];
        let mut simulation = Simulation::new(config, &mut observers);
        let mut events = None;
        loop {
            let mut new: Vec<String> =
                std::iter::from_fn(|| lines.take()).map(|line| line.trim_start().into()).collect();
            // Obsolete timeouts do not count as events.
            if events != Some(simulation.events()) || !new.is_empty() {
                events = Some(simulation.events());
                if new.is_empty() {
                    new.push(format!("{:.3} ms  work inside a node", simulation.now().as_ms()));
                }
                each(simulation.events(), simulation.digest(), &new)?;
            }
            if !simulation.step() {
                break;
            }
        }
        let end = simulation.finish();
        each(end.events, end.digest, &["the run ends".into()])?;
        Ok((end.events, end.digest))
    }
}

/// Converts the ends of a time range into virtual times. Fails if `from` is after `to`.
pub(super) fn time_range(
    from: Option<Duration>,
    to: Option<Duration>,
) -> Result<(Option<SimTime>, Option<SimTime>), Error> {
    match (from.map(instant), to.map(instant)) {
        (Some(from), Some(to)) if from > to => Err(Error::input(format!("--from {from} is after --to {to}"))),
        ends => Ok(ends),
    }
}
