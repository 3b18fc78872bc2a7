//! Looks up metrics in stored results by name. If a metric was not stored, the error explains how to record it.

mod differences;
pub(super) mod distributions;
mod fault_windows;
mod latency_ccdf;
mod runs;
pub(crate) mod series;
mod single_window;
mod step_labels;
mod tables;
pub(crate) mod tidy_tables;

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use dynamo_sim_campaign::aggregate::{MetricSlice, SettingSlice};
use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::statistics::{Approximation, Cell, MissingReason, ReduceOptions, Statistic, TAIL_95};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, Samples};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::Draft;
use dynamo_sim_scenario::show::{NameCatalog, POOLED_PREFIX, ShowEntry};
use dynamo_sim_scenario::sweep::axis_paths;
pub use latency_ccdf::MIN_SLOWER_OPERATIONS;
pub use series::{SeriesByQuery, SeriesPoint, SeriesPointExt, sparse_buckets_note};
pub use tidy_tables::TidyTable;

use super::command::{assignments, quoted};
use super::error::{StoredError, io_error};
use super::file_store::Store;
use super::journal::FINISHED;
use super::manifest::ManifestFile;
use super::reader::{Results, Row, RunFiles, SweepFiles};
use crate::settings_table::{Column, requested};

/// An error from querying stored results.
#[derive(Debug)]
pub enum LookupError {
    /// The name is invalid, or the metric was not stored.
    InvalidQuery(InputError),
    Unreadable(StoredError),
}

impl From<InputError> for LookupError {
    fn from(error: InputError) -> LookupError {
        LookupError::InvalidQuery(error)
    }
}

impl From<StoredError> for LookupError {
    fn from(error: StoredError) -> LookupError {
        LookupError::Unreadable(error)
    }
}

#[derive(Clone, Copy)]
pub enum ResultFiles<'a> {
    Run(&'a RunFiles),
    Sweep(&'a SweepFiles),
}

impl ResultFiles<'_> {
    pub fn has_seeds(self) -> bool {
        matches!(self, ResultFiles::Sweep(sweep) if sweep.values.seeds.len() > 1)
    }

    pub fn has_failures(self) -> bool {
        match self {
            ResultFiles::Run(run) => run.values.harm_count(CheckHarmKind::FailedOperations).is_some(),
            ResultFiles::Sweep(sweep) => sweep.values.has_failures(),
        }
    }
}

impl<'a> From<&'a Results> for ResultFiles<'a> {
    fn from(results: &'a Results) -> ResultFiles<'a> {
        match results {
            Results::Run(run) => ResultFiles::Run(run),
            Results::Sweep(sweep) => ResultFiles::Sweep(sweep),
        }
    }
}

/// Answers metric queries from the stored results of a run or sweep.
pub struct MetricReader<'a> {
    manifest: &'a ManifestFile,
    store: &'a Store,
    pub files: ResultFiles<'a>,
    pub parts: NameCatalog,
    steps: step_labels::StepNames,
    /// The `series` field of the stored scenario.
    declared_series: Vec<String>,
    /// Whether the stored scenario can be run in place: it needs no data files, and has no comments, which a `.json`
    /// file must not have.
    is_self_contained: bool,
    /// Whether a single run's faults and settings were randomly generated, so that the stored scenario lacks them.
    pub has_chaos: bool,
    pub rule: ReduceOptions,
    /// Whether the interval of a mean is its 95 % confidence interval rather than the range across seeds.
    pub has_mean_intervals: bool,
    /// The cells cached by `preload`, one per setting.
    cell_cache: RefCell<BTreeMap<Query, Vec<Cell>>>,
    /// The runs, once they have been read, unless there are too many.
    run_cache: OnceCell<runs::DecodedRuns>,
    rows: Vec<Vec<(&'a str, Row<'a>)>>,
    /// A cache of the columns read from a sweep's tables.
    column_cache: RefCell<BTreeMap<(String, String), CellsBySetting>>,
}

/// One cell per setting.
type CellsBySetting = Rc<[Cell]>;

impl<'a> MetricReader<'a> {
    pub fn new(files: ResultFiles<'a>) -> MetricReader<'a> {
        let (text, manifest, store) = match files {
            ResultFiles::Run(run) => (&run.scenario, &run.origin, &run.store),
            ResultFiles::Sweep(sweep) => (&sweep.scenario, &sweep.origin, &sweep.store),
        };
        let source = manifest.provenance().build().scenario_source(text);
        let mut parts = NameCatalog::default();
        let mut steps = step_labels::StepNames::default();
        let mut written_series = Vec::new();
        let draft = Draft::read(&*source, manifest.overrides());
        let mut has_references = false;
        parts.axis_paths = draft.iter().filter_map(Draft::decode_base).flat_map(|base| axis_paths(&base)).collect();
        for spec in draft.iter().flat_map(Draft::combinations).filter_map(|(_, draft)| draft.decode_base()) {
            parts.add_spec(&spec);
            steps.add_script(&spec);
            has_references |= spec.show.iter().flat_map(|show| &show.figures).any(|figure| figure.reference.is_some());
            written_series = spec.series;
        }
        parts.has_disruptions |= manifest.chaos;
        let is_self_contained =
            manifest.data.is_none() && !has_references && serde_json::from_str::<serde_json::Value>(text).is_ok();
        if let ResultFiles::Sweep(sweep) = files {
            // Every run that stores the totals of repair work also has this metric. The format version would not tell,
            // because merging old shards produces results in the current format.
            parts.lacks_repair_totals = !sweep.runs.has(&Metric::SuspicionsAfterFault.column());
            if parts.nodes.is_empty() {
                parts.add_windows(sweep.windows.rows().map(|row| row.text("window")));
            }
            let is_other =
                |name: &String| Metric::from_column(name.strip_prefix(POOLED_PREFIX).unwrap_or(name)).is_none();
            parts.other_columns =
                sweep.settings.metrics().into_iter().chain(sweep.windows.metrics()).filter(is_other).collect();
        }
        MetricReader {
            manifest,
            store,
            files,
            parts,
            steps,
            declared_series: written_series,
            is_self_contained,
            has_chaos: manifest.chaos,
            rule: ReduceOptions::default(),
            has_mean_intervals: false,
            cell_cache: RefCell::default(),
            run_cache: OnceCell::new(),
            rows: tables::rows_by_setting(files),
            column_cache: RefCell::default(),
        }
    }

    /// Returns the `(axis, value)` pairs of each setting.
    pub fn settings(&self) -> Vec<&'a [(String, String)]> {
        match self.files {
            ResultFiles::Run(run) => vec![&run.values.setting.0],
            ResultFiles::Sweep(sweep) => sweep.values.settings.iter().map(|setting| &setting.values.0[..]).collect(),
        }
    }

    fn has_file(&self, file: &str) -> bool {
        self.manifest.files.get(file).is_some() || self.store.contains(file)
    }

    /// Returns the values of each query in all runs. A query without data gives an empty slice, and one that was not
    /// stored is an error.
    pub fn slices(&self, queries: &[Query]) -> Result<Vec<MetricSlice>, LookupError> {
        queries.iter().try_for_each(|query| self.parts.check_query(query))?;
        let slices = self.collect_slices(queries)?;
        self.ensure_measured(&slices)?;
        Ok(slices)
    }

    /// Builds the columns for `--show`. A name that stands for a topic (a group of metrics) is accepted if at least one
    /// of its metrics was stored.
    pub fn requested_columns(&self, names: &[ShowEntry]) -> Result<Vec<Column>, LookupError> {
        let mut slices = Vec::new();
        let mut queries_by_name = Vec::new();
        for name in names {
            let mut name_slices = self.collect_slices(&name.queries(&self.parts)?)?;
            if name_slices.iter().any(|slice| self.was_measured(slice)) {
                name_slices.retain(|slice| self.was_measured(slice));
            }
            queries_by_name.push(name_slices.iter().map(|slice| slice.query.clone()).collect());
            slices.extend(name_slices);
        }
        self.ensure_measured(&slices)?;
        Ok(requested::hide_idle_topic_columns(slices.iter().map(Column::from_slice).collect(), &queries_by_name))
    }

    fn was_measured(&self, slice: &MetricSlice) -> bool {
        let manifest = self.manifest;
        if let Metric::User(name) = slice.query.metric {
            return manifest.user_metrics.contains_key(name.as_str());
        }
        let is_current = manifest.contents().has_default_metrics
            && (matches!(self.files, ResultFiles::Run(_)) || self.store.contains(FINISHED));
        // Require the metric in every run: shards, and runs reused from an earlier sweep, may have been asked to record
        // different metrics.
        slice.is_present_in_some_runs && !slice.is_missing_in_some_runs
            || self.parts.stores_by_default(&slice.query) && (is_current || slice.is_stored())
            || manifest.recorded.contains(&slice.stored.to_string())
    }

    fn ensure_measured(&self, slices: &[MetricSlice]) -> Result<(), InputError> {
        let Some(missing) = slices.iter().find(|slice| !self.was_measured(slice)) else { return Ok(()) };
        if missing.query.metric.is_user_defined() {
            let known: Vec<_> = self.manifest.user_metrics.keys().map(|name| format!("user.{name}")).collect();
            let hint = if known.is_empty() {
                "pass its function when starting the runs".into()
            } else {
                format!("they have {}", known.join(", "))
            };
            return Err(InputError::new(format!("these results do not include `{}`", missing.query)).hint(hint));
        }
        let to_record =
            slices.iter().filter(|slice| !self.was_measured(slice) || !self.parts.stores_by_default(&slice.query));
        let to_record: Vec<_> = to_record.map(|slice| slice.query.clone()).collect();
        Err(self.not_stored_error(&format!("`{}`", missing.query), &format_show_options(&to_record)))
    }

    /// Returns the samples underlying each of these statistics, by setting.
    pub fn samples(&self, queries: &[Query]) -> Result<BTreeMap<Query, Vec<Samples>>, LookupError> {
        let mut samples = BTreeMap::new();
        for slice in self.slices(queries)? {
            let Some(pooled) = slice.settings.iter().map(pooled_samples).collect() else {
                let description = format!("the histogram of `{}`", slice.query).replacen(".p99", "", 1);
                return Err(self.not_stored_error(&description, &format_show_options(queries)).into());
            };
            samples.insert(slice.query, pooled);
        }
        Ok(samples)
    }

    /// Computes the cells for [`Self::cell`] in one pass over the runs. If the runs cannot be read, falls back to the
    /// stored medians, which suffice for the standard figures.
    pub fn preload(&self, queries: impl IntoIterator<Item = Query>) {
        let mut prepared = self.cell_cache.borrow_mut();
        let queries: Vec<_> = queries.into_iter().filter(|query| !prepared.contains_key(query)).collect();
        let slices =
            self.collect_slices(&queries).unwrap_or_else(|_| self.with_stored_medians(self.empty_slices(&queries)));
        prepared.extend(slices.iter().map(|slice| (slice.query.clone(), self.cells(slice))));
    }

    /// Reduces a slice to one cell per setting.
    pub fn cells(&self, slice: &MetricSlice) -> Vec<Cell> {
        let mut cells = slice.cells(self.rule);
        if self.has_mean_intervals
            && !slice.query.metric.is_user_defined()
            && cells.iter().all(|cell| cell.statistic == Statistic::Mean)
        {
            cells = slice.cells(ReduceOptions { tail: Some(TAIL_95), ..self.rule });
            // Counts and levels are never negative.
            for (low, _) in cells.iter_mut().filter_map(|cell| cell.interval.as_mut()) {
                *low = low.max(0.0);
            }
        }
        let ResultFiles::Sweep(sweep) = self.files else { return cells };
        sweep
            .values
            .settings
            .iter()
            .zip(cells)
            .map(|(setting, cell)| setting.annotate_zero(&slice.query.metric, cell))
            .collect()
    }

    /// Returns one setting's cell for a metric that runs store by default.
    pub fn cell(&self, query: &Query, setting: usize) -> Cell {
        if !self.cell_cache.borrow().contains_key(query) {
            self.preload([query.clone()]);
        }
        self.cell_cache.borrow()[query]
            .get(setting)
            .copied()
            .unwrap_or(Cell::missing(MissingReason::NoData, Statistic::Median))
    }

    fn empty_slices(&self, queries: &[Query]) -> Vec<MetricSlice> {
        let count = self.settings().len();
        let mut slices: Vec<_> = queries.iter().map(|query| MetricSlice::new(query, &self.parts, count)).collect();
        if let ResultFiles::Sweep(sweep) = self.files {
            for slice in &mut slices {
                for (setting, stored) in slice.settings.iter_mut().zip(&sweep.values.settings) {
                    setting.approximation =
                        stored.has_stable_queues.then_some(Approximation { timeout_ms: stored.timeout_ms });
                }
            }
        }
        slices
    }

    fn collect_slices(&self, queries: &[Query]) -> Result<Vec<MetricSlice>, StoredError> {
        let mut slices = self.empty_slices(queries);
        if !slices.is_empty() {
            self.for_each_run(&mut |setting, seed, row, latencies| {
                slices.iter_mut().for_each(|slice| slice.add(setting, seed, row, latencies))
            })?;
        }
        Ok(self.with_stored_medians(slices))
    }

    /// Fills the slices that no run has data for with the medians from `summary.csv` or `windows.csv`.
    fn with_stored_medians(&self, mut slices: Vec<MetricSlice>) -> Vec<MetricSlice> {
        for slice in slices.iter_mut().filter(|slice| !slice.is_present_in_some_runs) {
            let Query { metric, narrow: QueryFilter { window, client: None, nodes: None, step: None } } = &slice.stored
            else {
                continue;
            };
            let medians = self.column(&metric.column(), window.as_deref().unwrap_or("all"));
            for (setting_slice, median) in slice.settings.iter_mut().zip(medians.iter()) {
                setting_slice.stored_median = Some(*median).filter(|median| median.magnitude().is_some());
            }
        }
        slices
    }

    /// Returns an error saying that `subject` was not stored, with a command that stores it by adding `options`.
    pub fn not_stored_error(&self, subject: &str, options: &str) -> InputError {
        let results_label = if self.manifest.has_current_format() {
            "these results".into()
        } else {
            format!("results from {}", self.manifest.build())
        };
        InputError::new(format!("{results_label} do not include {subject}"))
            .hint(format!("to store it, run: {}", self.rerun_command(options)))
    }

    /// Returns the command that repeats the runs with additional options, without overwriting these results.
    fn rerun_command(&self, options: &str) -> String {
        let subcommand = if matches!(self.files, ResultFiles::Run(_)) { "run" } else { "sweep" };
        self.build_command(
            subcommand,
            self.manifest.overrides().to_vec(),
            self.manifest.seed_range().unwrap_or_default(),
            options,
        )
    }

    /// Returns the command that simulates the stored scenario with these overrides and seeds into a new directory.
    pub fn build_command(
        &self,
        subcommand: &str,
        mut overrides: Vec<(String, String)>,
        (first, last): (u64, u64),
        options: &str,
    ) -> String {
        let manifest = self.manifest;
        let name = match self.files {
            ResultFiles::Run(run) => &run.values.scenario,
            ResultFiles::Sweep(sweep) => &sweep.values.scenario,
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
            && dynamo_sim_scenario::values::parse_name(name).is_ok()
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
    pub fn render_table(&self, kind: TidyTable) -> Result<Vec<u8>, StoredError> {
        if kind == TidyTable::Series && self.has_file(kind.file_name()) {
            return self.store.read_bytes(kind.file_name());
        }
        let mut text = Vec::new();
        let settings = self.settings();
        let path = self.store.file_path(kind.file_name());
        let axes: Vec<_> = settings.iter().take(1).flat_map(|values| *values).map(|(axis, _)| axis.clone()).collect();
        let mut table = kind.create_writer(&mut text, &axes).map_err(io_error(&path))?;
        self.for_each_run(&mut |setting, seed, row, _| {
            let labels = settings.get(setting).into_iter().flat_map(|values| *values).map(|(_, label)| label.clone());
            let cells = [setting.to_string()].into_iter().chain(labels).collect();
            kind.write_run(&mut table, cells, seed, row).expect("memory can be written");
        })?;
        Ok(text)
    }
}
fn format_show_options(queries: &[Query]) -> String {
    queries.iter().map(|query| format!(" --show {}", quoted(&query.to_string()))).collect()
}

/// Pools the samples of all runs of a setting. Returns `None` if any run's samples were not stored.
fn pooled_samples(setting: &SettingSlice) -> Option<Samples> {
    if setting.stored_median.is_some() {
        return None;
    }
    let mut runs = Vec::new();
    for run in setting.runs.iter().filter(|run| run.has_data()) {
        runs.push((run.seed, run.samples.as_ref()?));
    }
    Some(Samples::pooled(&runs))
}
