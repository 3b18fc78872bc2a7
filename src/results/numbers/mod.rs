//! Looks up metrics in stored results by name. If a metric was not stored, the error explains how to record it.

mod differences;
pub(super) mod distributions;
mod runs;
pub(crate) mod series;
mod steps;
mod tables;
mod tails;
mod window;
mod worst;
pub(crate) mod write;

use super::command::{assignments, quoted};
use super::error::{StoredError, system};
use super::file_store::Store;
use super::journal::FINISHED;
use super::manifest::ManifestFile;
use super::reader::{Results, Row, RunFiles, SweepFiles};
pub(crate) use crate::campaign::aggregate::slice::Slice;
use crate::campaign::aggregate::slice::SliceOfSetting;
use crate::campaign::harms::CheckHarmKind;
pub(crate) use crate::campaign::runs::series::FaultSpan;
pub(crate) use crate::campaign::statistics::cell::{Cell, Estimate, FAILED_MIN, Gap, Statistic, Zero};
use crate::campaign::statistics::estimate::TAIL;
pub(crate) use crate::campaign::statistics::reduction::Rule;
use crate::check::expectation::{Narrow, Query};
use crate::measure::Metric;
pub(crate) use crate::measure::samples::Samples;
use crate::results::settings_table::{Column, asked};
use crate::scenario::Draft;
use crate::scenario::input_error::InputError;
use crate::scenario::show::custom::POOLED;
use crate::scenario::show::name::ShownName;
use crate::scenario::show::parts::Parts;
use crate::scenario::sweep::axis_paths;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
pub(crate) use tails::SLOWER_OPERATIONS_MIN;
use write::TidyTable;

/// An error from querying stored results.
#[derive(Debug)]
pub(crate) enum Unanswered {
    /// The name is invalid, or the metric was not stored.
    Input(InputError),
    Unreadable(StoredError),
}

impl From<InputError> for Unanswered {
    fn from(error: InputError) -> Unanswered {
        Unanswered::Input(error)
    }
}

impl From<StoredError> for Unanswered {
    fn from(error: StoredError) -> Unanswered {
        Unanswered::Unreadable(error)
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Files<'a> {
    Run(&'a RunFiles),
    Sweep(&'a SweepFiles),
}

impl Files<'_> {
    pub fn has_seeds(self) -> bool {
        matches!(self, Files::Sweep(sweep) if sweep.values.seeds.len() > 1)
    }

    pub fn has_failures(self) -> bool {
        match self {
            Files::Run(run) => run.values.harm(CheckHarmKind::FailedOperations).is_some(),
            Files::Sweep(sweep) => sweep.values.has_failures(),
        }
    }
}

impl<'a> From<&'a Results> for Files<'a> {
    fn from(results: &'a Results) -> Files<'a> {
        match results {
            Results::Run(run) => Files::Run(run),
            Results::Sweep(sweep) => Files::Sweep(sweep),
        }
    }
}

/// Answers metric queries from the stored results of a run or sweep.
pub(crate) struct Numbers<'a> {
    manifest: &'a ManifestFile,
    store: &'a Store,
    pub files: Files<'a>,
    pub parts: Parts,
    steps: steps::Steps,
    /// The `series` field of the stored scenario.
    written_series: Vec<String>,
    /// Whether the stored scenario can be run in place: it needs no data files, and has no comments, which a `.json`
    /// file must not have.
    is_self_contained: bool,
    /// Whether a single run's faults and settings were randomly generated, so that the stored scenario lacks them.
    pub has_chaos: bool,
    pub rule: Rule,
    /// Whether the interval of a mean is its 95 % confidence interval rather than the range across seeds.
    pub has_mean_intervals: bool,
    /// The cells cached by `preload`, one per setting.
    prepared: RefCell<BTreeMap<Query, Vec<Cell>>>,
    rows: Vec<Vec<(&'a str, Row<'a>)>>,
    /// A cache of the columns read from a sweep's tables.
    columns: RefCell<BTreeMap<(String, String), BySetting>>,
}

/// One cell per setting.
type BySetting = Rc<[Cell]>;

impl<'a> Numbers<'a> {
    pub fn new(files: Files<'a>) -> Numbers<'a> {
        let (text, manifest, store) = match files {
            Files::Run(run) => (&run.scenario, &run.origin, &run.store),
            Files::Sweep(sweep) => (&sweep.scenario, &sweep.origin, &sweep.store),
        };
        let source = manifest.provenance().build().scenario_source(text);
        let mut parts = Parts::default();
        let mut steps = steps::Steps::default();
        let mut written_series = Vec::new();
        let draft = Draft::read(&*source, manifest.overrides());
        let mut has_references = false;
        parts.axis_paths = draft.iter().filter_map(Draft::base).flat_map(|base| axis_paths(&base)).collect();
        for spec in draft.iter().flat_map(Draft::combinations).filter_map(|(_, draft)| draft.base()) {
            parts.add(&spec);
            steps.add(&spec);
            has_references |= spec.show.iter().flat_map(|show| &show.figures).any(|figure| figure.reference.is_some());
            written_series = spec.series;
        }
        // The manifest does not record `--chaos`, but its hash covers the generated values.
        let hash = u128::from_str_radix(&manifest.scenario_hash, 16).unwrap_or_default();
        let has_chaos = matches!(files, Files::Run(_)) && draft.is_ok_and(|draft| !draft.has_hash(hash));
        parts.is_disturbed |= has_chaos;
        let is_self_contained =
            manifest.data.is_none() && !has_references && serde_json::from_str::<serde_json::Value>(text).is_ok();
        if let Files::Sweep(sweep) = files {
            // Every run with totals has this metric. The format version is not enough, because old shards can be
            // merged.
            parts.lacks_totals = !sweep.runs.has(&Metric::SuspicionsAfterFault.column());
            if parts.nodes.is_empty() {
                parts.add_windows(sweep.windows.rows().map(|row| row.text("window")));
            }
            let is_other = |name: &String| Metric::from_column(name.strip_prefix(POOLED).unwrap_or(name)).is_none();
            parts.other_columns =
                sweep.settings.metrics().into_iter().chain(sweep.windows.metrics()).filter(is_other).collect();
        }
        Numbers {
            manifest,
            store,
            files,
            parts,
            steps,
            written_series,
            is_self_contained,
            has_chaos,
            rule: Rule::default(),
            has_mean_intervals: false,
            prepared: RefCell::default(),
            rows: tables::rows(files),
            columns: RefCell::default(),
        }
    }

    /// Returns the `(axis, value)` pairs of each setting.
    pub fn settings(&self) -> Vec<&'a [(String, String)]> {
        match self.files {
            Files::Run(run) => vec![&run.values.setting.0],
            Files::Sweep(sweep) => sweep.values.settings.iter().map(|setting| &setting.values.0[..]).collect(),
        }
    }

    fn has(&self, file: &str) -> bool {
        self.manifest.files.get(file).is_some() || self.store.has(file)
    }

    /// Returns the values of each query in all runs. A query without data gives an empty slice, and one that was not
    /// stored is an error.
    pub fn slices(&self, queries: &[Query]) -> Result<Vec<Slice>, Unanswered> {
        queries.iter().try_for_each(|query| self.parts.check(query))?;
        let slices = self.gather(queries)?;
        self.check_measured(&slices)?;
        Ok(slices)
    }

    /// Builds the columns for `--show`. A topic needs only one of its metrics to be stored.
    pub fn asked_columns(&self, names: &[ShownName]) -> Result<Vec<Column>, Unanswered> {
        let mut slices = Vec::new();
        let mut queries_by_name = Vec::new();
        for name in names {
            let mut name_slices = self.gather(&name.queries(&self.parts)?)?;
            if name_slices.iter().any(|slice| self.was_measured(slice)) {
                name_slices.retain(|slice| self.was_measured(slice));
            }
            queries_by_name.push(name_slices.iter().map(|slice| slice.query.clone()).collect());
            slices.extend(name_slices);
        }
        self.check_measured(&slices)?;
        Ok(asked::without_idle(slices.iter().map(Column::of_slice).collect(), &queries_by_name))
    }

    fn was_measured(&self, slice: &Slice) -> bool {
        let manifest = self.manifest;
        let is_current = manifest.format() >= 10
            && manifest.merged_by.is_none()
            && (matches!(self.files, Files::Run(_)) || self.store.has(FINISHED));
        // Shards, and runs that a sweep reuses, may have been asked to record different metrics.
        slice.is_in_some_runs && !slice.is_missing_in_some_runs
            || self.parts.stores(&slice.query) && (is_current || slice.is_stored())
            || manifest.recorded.contains(&slice.stored.to_string())
    }

    fn check_measured(&self, slices: &[Slice]) -> Result<(), InputError> {
        let Some(missing) = slices.iter().find(|slice| !self.was_measured(slice)) else { return Ok(()) };
        let to_record = slices.iter().filter(|slice| !self.was_measured(slice) || !self.parts.stores(&slice.query));
        let to_record: Vec<_> = to_record.map(|slice| slice.query.clone()).collect();
        Err(self.not_stored_error(&format!("`{}`", missing.query), &show_options(&to_record)))
    }

    /// Returns the samples underlying each of these statistics, by setting.
    pub fn samples(&self, queries: &[Query]) -> Result<BTreeMap<Query, Vec<Samples>>, Unanswered> {
        let mut samples = BTreeMap::new();
        for slice in self.slices(queries)? {
            let Some(pooled) = slice.settings.iter().map(pooled_samples).collect() else {
                let description = format!("the histogram of `{}`", slice.query).replacen(".p99", "", 1);
                return Err(self.not_stored_error(&description, &show_options(queries)).into());
            };
            samples.insert(slice.query, pooled);
        }
        Ok(samples)
    }

    /// Computes the cells for [`Self::cell`] in one pass over the runs. If the runs cannot be read, falls back to the
    /// stored medians, which suffice for the standard figures.
    pub fn prepare(&self, queries: impl IntoIterator<Item = Query>) {
        let mut prepared = self.prepared.borrow_mut();
        let queries: Vec<_> = queries.into_iter().filter(|query| !prepared.contains_key(query)).collect();
        let slices = self.gather(&queries).unwrap_or_else(|_| self.with_stored_medians(self.empty_slices(&queries)));
        prepared.extend(slices.iter().map(|slice| (slice.query.clone(), self.cells(slice))));
    }

    /// Reduces a slice to one cell per setting.
    pub fn cells(&self, slice: &Slice) -> Vec<Cell> {
        let mut cells = slice.cells(self.rule);
        if self.has_mean_intervals && cells.iter().all(|cell| cell.statistic == Statistic::Mean) {
            cells = slice.cells(Rule { tail: Some(TAIL), ..self.rule });
            // Counts and levels are never negative.
            for (low, _) in cells.iter_mut().filter_map(|cell| cell.interval.as_mut()) {
                *low = low.max(0.0);
            }
        }
        let Files::Sweep(sweep) = self.files else { return cells };
        sweep
            .values
            .settings
            .iter()
            .zip(cells)
            .map(|(setting, cell)| setting.with_zero(&slice.query.metric, cell))
            .collect()
    }

    /// Returns one setting's cell for a metric that runs store by default.
    pub fn cell(&self, query: &Query, setting: usize) -> Cell {
        if !self.prepared.borrow().contains_key(query) {
            self.prepare([query.clone()]);
        }
        self.prepared.borrow()[query].get(setting).copied().unwrap_or(Cell::gap(Gap::NoData, Statistic::Median))
    }

    fn empty_slices(&self, queries: &[Query]) -> Vec<Slice> {
        let count = self.settings().len();
        queries.iter().map(|query| Slice::new(query, &self.parts, count)).collect()
    }

    fn gather(&self, queries: &[Query]) -> Result<Vec<Slice>, StoredError> {
        let mut slices = self.empty_slices(queries);
        if !slices.is_empty() {
            self.each_run(&mut |setting, seed, row, latencies| {
                slices.iter_mut().for_each(|slice| slice.add(setting, seed, row, latencies))
            })?;
        }
        Ok(self.with_stored_medians(slices))
    }

    /// Fills the slices that no run has data for with the medians from `summary.csv` or `windows.csv`.
    fn with_stored_medians(&self, mut slices: Vec<Slice>) -> Vec<Slice> {
        for slice in slices.iter_mut().filter(|slice| !slice.is_in_some_runs) {
            let Query { metric, narrow: Narrow { window, client: None, nodes: None, step: None } } = &slice.stored
            else {
                continue;
            };
            let medians = self.column(&metric.column(), window.as_deref().unwrap_or("all"));
            for (setting_slice, median) in slice.settings.iter_mut().zip(medians.iter()) {
                setting_slice.stored_median = Some(*median).filter(|median| median.size().is_some());
            }
        }
        slices
    }

    /// Returns an error saying that `subject` was not stored, with a command that stores it by adding `options`.
    pub fn not_stored_error(&self, subject: &str, options: &str) -> InputError {
        let results_label = if self.manifest.has_current_format() {
            "these results".into()
        } else {
            format!("results of {}", self.manifest.build())
        };
        InputError::new(format!("{results_label} lack {subject}"))
            .hint(format!("to store it: {}", self.command(options)))
    }

    /// Returns the command that repeats the runs with additional options, without overwriting these results.
    fn command(&self, options: &str) -> String {
        let subcommand = if matches!(self.files, Files::Run(_)) { "run" } else { "sweep" };
        self.command_for(
            subcommand,
            self.manifest.overrides().to_vec(),
            self.manifest.seeds_run().unwrap_or_default(),
            options,
        )
    }

    /// Returns the command that simulates the stored scenario with these overrides and seeds into a new directory.
    pub fn command_for(
        &self,
        subcommand: &str,
        mut overrides: Vec<(String, String)>,
        (first, last): (u64, u64),
        options: &str,
    ) -> String {
        let manifest = self.manifest;
        let name = match self.files {
            Files::Run(run) => &run.values.scenario,
            Files::Sweep(sweep) => &sweep.values.scenario,
        };
        let directory =
            self.store.path().map(|path| path.to_string_lossy().trim_end_matches(std::path::is_separator).to_string());
        let file = match &directory {
            Some(path) if self.is_self_contained => quoted(&format!("{path}/scenario.json")),
            _ => "SCENARIO".into(),
        };
        let out_dirs =
            directory.iter().flat_map(|path| (1..).map(move |count| format!("{path}{}", "-more".repeat(count))));
        let out: String = out_dirs
            .filter(|path| !std::path::Path::new(path).exists())
            .take(1)
            .map(|path| format!(" -o {}", quoted(&path)))
            .collect();
        // Set the name explicitly, since the stored scenario's file name differs from the original.
        if self.is_self_contained
            && crate::scenario::names::parse_name(name).is_ok()
            && overrides.iter().all(|(path, _)| path != "name")
        {
            overrides.push((
                "name".into(),
                if name.starts_with(char::is_alphabetic) { name.clone() } else { format!("{name:?}") },
            ));
        }
        let chaos = if self.has_chaos { " --chaos" } else { "" };
        let policies = if manifest.policies.is_empty() { "" } else { " --policies FILE" };
        format!(
            "dynamo-sim{policies} {subcommand} {file}{chaos} --seeds {first}..{last}{}{options}{out}",
            assignments(&overrides)
        )
    }

    /// Returns a CSV table of each run's stored values or series.
    pub fn table(&self, kind: TidyTable) -> Result<Vec<u8>, StoredError> {
        if kind == TidyTable::Series && self.has(kind.file()) {
            return self.store.bytes(kind.file());
        }
        let mut text = Vec::new();
        let settings = self.settings();
        let path = self.store.path_of(kind.file());
        let axes: Vec<_> = settings.iter().take(1).flat_map(|values| *values).map(|(axis, _)| axis.clone()).collect();
        let mut table = kind.begin(&mut text, &axes).map_err(system(&path))?;
        self.each_run(&mut |setting, seed, row, _| {
            let labels = settings.get(setting).into_iter().flat_map(|values| *values).map(|(_, label)| label.clone());
            let cells = [setting.to_string()].into_iter().chain(labels).collect();
            kind.add(&mut table, cells, seed, row).expect("memory can be written");
        })?;
        Ok(text)
    }
}
fn show_options(queries: &[Query]) -> String {
    queries.iter().map(|query| format!(" --show {}", quoted(&query.to_string()))).collect()
}

/// Pools the samples of all runs of a setting. Returns `None` if any run's samples were not stored.
fn pooled_samples(setting: &SliceOfSetting) -> Option<Samples> {
    if setting.stored_median.is_some() {
        return None;
    }
    let mut runs = Vec::new();
    for run in setting.runs.iter().filter(|run| run.has_data()) {
        runs.push((run.seed, run.samples.as_ref()?));
    }
    Some(Samples::pooled(&runs))
}
