//! Looks up any metric in stored results by name. For a metric that the results lack, the error says how to record it.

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

/// Why stored results give no answer.
#[derive(Debug)]
pub(crate) enum Unanswered {
    /// The name is wrong, or its number was not stored.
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

pub(crate) struct Numbers<'a> {
    manifest: &'a ManifestFile,
    store: &'a Store,
    pub files: Files<'a>,
    pub parts: Parts,
    steps: steps::Steps,
    /// The field `series` of the stored scenario.
    written_series: Vec<String>,
    /// Whether the stored scenario can be run in place: it needs no data files, and has no comments, which a `.json`
    /// file must not have.
    is_self_contained: bool,
    /// Whether the faults and settings of a single run were drawn, so that the stored scenario lacks them.
    pub has_chaos: bool,
    pub rule: Rule,
    /// Whether the interval of a mean is its 95 % confidence interval instead of the range of the seeds.
    pub has_mean_intervals: bool,
    /// The numbers that [`Numbers::prepare`] has reduced, by setting.
    prepared: RefCell<BTreeMap<Query, Vec<Cell>>>,
    rows: Vec<Vec<(&'a str, Row<'a>)>>,
    /// The columns of a sweep's tables, once they were asked for.
    columns: RefCell<BTreeMap<(String, String), BySetting>>,
}

/// A cell for each setting.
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
        // The manifest does not name `--chaos`, but its hash covers what was drawn.
        let hash = u128::from_str_radix(&manifest.scenario_hash, 16).unwrap_or_default();
        let has_chaos = matches!(files, Files::Run(_)) && draft.is_ok_and(|draft| !draft.has_hash(hash));
        parts.is_disturbed |= has_chaos;
        let is_self_contained =
            manifest.data.is_none() && !has_references && serde_json::from_str::<serde_json::Value>(text).is_ok();
        if let Files::Sweep(sweep) = files {
            // Every run with totals has this metric. The format does not tell, because old shards can be merged.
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

    /// The name of each axis and the value on it, by setting.
    pub fn settings(&self) -> Vec<&'a [(String, String)]> {
        match self.files {
            Files::Run(run) => vec![&run.values.setting.0],
            Files::Sweep(sweep) => sweep.values.settings.iter().map(|setting| &setting.values.0[..]).collect(),
        }
    }

    fn has(&self, file: &str) -> bool {
        self.manifest.files.get(file).is_some() || self.store.has(file)
    }

    /// The values of each query in all runs. A query without data gives an empty slice, and one that was not stored is
    /// an error.
    pub fn slices(&self, queries: &[Query]) -> Result<Vec<Slice>, Unanswered> {
        queries.iter().try_for_each(|query| self.parts.check(query))?;
        let slices = self.gather(queries)?;
        self.check_measured(&slices)?;
        Ok(slices)
    }

    /// The columns for `--show`. Of a topic, the results may lack all numbers but one.
    pub fn asked_columns(&self, names: &[ShownName]) -> Result<Vec<Column>, Unanswered> {
        let mut slices = Vec::new();
        let mut named = Vec::new();
        for name in names {
            let mut gathered = self.gather(&name.queries(&self.parts)?)?;
            if gathered.iter().any(|slice| self.was_measured(slice)) {
                gathered.retain(|slice| self.was_measured(slice));
            }
            named.push(gathered.iter().map(|slice| slice.query.clone()).collect());
            slices.extend(gathered);
        }
        self.check_measured(&slices)?;
        Ok(asked::without_idle(slices.iter().map(Column::of_slice).collect(), &named))
    }

    fn was_measured(&self, slice: &Slice) -> bool {
        let manifest = self.manifest;
        let is_current = manifest.format() >= 10
            && manifest.merged_by.is_none()
            && (matches!(self.files, Files::Run(_)) || self.store.has(FINISHED));
        // Shards, and the runs that a sweep takes over, may differ in what they were asked to record.
        slice.is_in_some_runs && !slice.is_missing_in_some_runs
            || self.parts.stores(&slice.query) && (is_current || slice.is_stored())
            || manifest.recorded.contains(&slice.stored.to_string())
    }

    fn check_measured(&self, slices: &[Slice]) -> Result<(), InputError> {
        let Some(lacking) = slices.iter().find(|slice| !self.was_measured(slice)) else { return Ok(()) };
        let further = slices.iter().filter(|slice| !self.was_measured(slice) || !self.parts.stores(&slice.query));
        let further: Vec<_> = further.map(|slice| slice.query.clone()).collect();
        Err(self.not_stored_error(&format!("`{}`", lacking.query), &show_options(&further)))
    }

    /// The samples behind each of these statistics, by setting.
    pub fn samples(&self, queries: &[Query]) -> Result<BTreeMap<Query, Vec<Samples>>, Unanswered> {
        let mut samples = BTreeMap::new();
        for slice in self.slices(queries)? {
            let Some(pooled) = slice.settings.iter().map(pooled_samples).collect() else {
                let what = format!("the histogram of `{}`", slice.query).replacen(".p99", "", 1);
                return Err(self.not_stored_error(&what, &show_options(queries)).into());
            };
            samples.insert(slice.query, pooled);
        }
        Ok(samples)
    }

    /// Reduces numbers for [`Numbers::cell`] in one pass over the runs. If those cannot be read, the tables of medians
    /// still serve the standard figures.
    pub fn prepare(&self, queries: impl IntoIterator<Item = Query>) {
        let mut prepared = self.prepared.borrow_mut();
        let queries: Vec<_> = queries.into_iter().filter(|query| !prepared.contains_key(query)).collect();
        let slices = self.gather(&queries).unwrap_or_else(|_| self.with_stored_medians(self.empty_slices(&queries)));
        prepared.extend(slices.iter().map(|slice| (slice.query.clone(), self.cells(slice))));
    }

    /// The cell of each setting.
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

    /// A number that runs store unasked, in one setting.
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

    /// Gives a number that no run has its medians from `summary.csv` or `windows.csv`.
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

    /// An error that says `what` was not stored, with the command that would store it using the additional `options`.
    pub fn not_stored_error(&self, what: &str, options: &str) -> InputError {
        let which = if self.manifest.has_current_format() {
            "these results".into()
        } else {
            format!("results of {}", self.manifest.build())
        };
        InputError::new(format!("{which} lack {what}")).hint(format!("to store it: {}", self.command(options)))
    }

    /// The command that simulates the same runs with further options. It leaves these results as they are.
    fn command(&self, options: &str) -> String {
        let verb = if matches!(self.files, Files::Run(_)) { "run" } else { "sweep" };
        self.command_for(
            verb,
            self.manifest.overrides().to_vec(),
            self.manifest.seeds_run().unwrap_or_default(),
            options,
        )
    }

    /// The command that simulates the stored scenario with these overrides and seeds, into a new directory.
    pub fn command_for(
        &self,
        verb: &str,
        mut set: Vec<(String, String)>,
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
            directory.iter().flat_map(|path| (1..).map(move |more| format!("{path}{}", "-more".repeat(more))));
        let out: String = out_dirs
            .filter(|path| !std::path::Path::new(path).exists())
            .take(1)
            .map(|path| format!(" -o {}", quoted(&path)))
            .collect();
        // Set the name explicitly, since the stored scenario's file name differs from the original.
        if self.is_self_contained
            && crate::scenario::names::parse_name(name).is_ok()
            && set.iter().all(|(path, _)| path != "name")
        {
            set.push((
                "name".into(),
                if name.starts_with(char::is_alphabetic) { name.clone() } else { format!("{name:?}") },
            ));
        }
        let chaos = if self.has_chaos { " --chaos" } else { "" };
        let policies = if manifest.policies.is_empty() { "" } else { " --policies FILE" };
        format!("dynamo-sim{policies} {verb} {file}{chaos} --seeds {first}..{last}{}{options}{out}", assignments(&set))
    }

    /// A CSV table of all stored values of each run, or of all its series.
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

/// The samples of all runs of a setting, unless those of a run are not stored.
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
