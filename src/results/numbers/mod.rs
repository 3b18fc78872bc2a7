//! Looks up any metric in stored results by name. For a metric that the results lack, the error says how to record it.

mod runs;
pub(crate) mod series;
mod window;
pub(crate) mod write;

use super::command::{assignments, quoted};
use super::error::{StoredError, system};
use super::file_store::Store;
use super::reader::Results;
pub(crate) use crate::campaign::series::FaultSpan;
pub(crate) use crate::campaign::slice::{Estimate, Slice};
use crate::check::expectation::{Narrow, Query};
use crate::scenario::Draft;
use crate::scenario::input_error::InputError;
use crate::scenario::show::parts::Parts;
use crate::scenario::source::Memory;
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

pub(crate) struct Numbers<'a> {
    store: &'a Store,
    pub files: &'a Results,
    pub parts: Parts,
    /// The field `series` of the stored scenario.
    written_series: Vec<String>,
    /// Whether the stored scenario can be run in place: it needs no data files, and has no comments, which a `.json`
    /// file must not have.
    is_self_contained: bool,
    has_chaos: bool,
}

impl<'a> Numbers<'a> {
    pub fn new(store: &'a Store, files: &'a Results) -> Numbers<'a> {
        let text = match files {
            Results::Run(run) => &run.scenario,
            Results::Sweep(sweep) => &sweep.scenario,
        };
        let (source, mut parts, mut written_series) =
            (Memory::new("scenario.jsonc", text), Parts::default(), Vec::new());
        let draft = Draft::read(&source, files.manifest().overrides());
        for spec in draft.iter().flat_map(Draft::combinations).filter_map(|(_, own)| own.base()) {
            parts.add(&spec);
            written_series = spec.series;
        }
        // The manifest does not name `--chaos`, but its hash covers what was drawn.
        let hash = u128::from_str_radix(&files.manifest().scenario_hash, 16).unwrap_or_default();
        let has_chaos = matches!(files, Results::Run(_)) && draft.is_ok_and(|draft| !draft.has_hash(hash));
        parts.is_disturbed |= has_chaos;
        let is_self_contained =
            files.manifest().data.is_none() && serde_json::from_str::<serde_json::Value>(text).is_ok();
        Numbers { store, files, parts, written_series, is_self_contained, has_chaos }
    }

    /// The name of each axis and the value on it, by setting.
    pub fn settings(&self) -> Vec<&'a [(String, String)]> {
        match self.files {
            Results::Run(run) => vec![&run.values.setting.0],
            Results::Sweep(sweep) => sweep.values.settings.iter().map(|setting| &setting.values.0[..]).collect(),
        }
    }

    fn has(&self, file: &str) -> bool {
        self.files.manifest().files.get(file).is_some()
    }

    /// The values of each query in all runs. A query without data gives an empty slice, and one that was not stored is
    /// an error.
    pub fn slices(&self, queries: &[Query]) -> Result<Vec<Slice>, Unanswered> {
        queries.iter().try_for_each(|query| self.parts.check(query))?;
        let (slices, manifest) = (self.gather(queries)?, self.files.manifest());
        let is_current = manifest.format() >= 10 && manifest.merged_by.is_none();
        let was_measured = |slice: &Slice| {
            slice.is_stored()
                || is_current && self.parts.stores(&slice.query)
                || manifest.recorded.contains(&slice.stored.to_string())
        };
        let lacking =
            Vec::from_iter(slices.iter().filter(|slice| !was_measured(slice)).map(|slice| slice.query.to_string()));
        let Some(first) = lacking.first() else { return Ok(slices) };
        let options: String = lacking.iter().map(|name| format!(" --show {}", quoted(name))).collect();
        Err(self.not_stored_error(&format!("`{first}`"), &options).into())
    }

    fn gather(&self, queries: &[Query]) -> Result<Vec<Slice>, StoredError> {
        let count = self.settings().len();
        let mut slices = Vec::from_iter(queries.iter().map(|query| Slice::new(query, &self.parts, count)));
        self.each_run(&mut |setting, seed, row, latencies| {
            slices.iter_mut().for_each(|slice| slice.add(setting, seed, row, latencies));
        })?;
        let Results::Sweep(sweep) = self.files else { return Ok(slices) };
        for slice in slices.iter_mut().filter(|slice| slice.settings.iter().all(|own| own.runs.is_empty())) {
            let Query { metric, narrow } = &slice.stored;
            for row in sweep.windows.rows() {
                let is_it = *narrow == Narrow { window: Some(row.text("window").into()), ..Narrow::default() };
                let own = row.number("setting").and_then(|setting| slice.settings.get_mut(setting as usize));
                if let Some(own) = own.filter(|_| is_it) {
                    let [median, low, high] = ["", ".low", ".high"].map(|end| row.number(&(metric.column() + end)));
                    own.stored_median = median.map(|median| (median, low.zip(high)));
                }
            }
        }
        Ok(slices)
    }

    /// An error that says `what` was not stored, with the command that would store it using the additional `options`.
    pub fn not_stored_error(&self, what: &str, options: &str) -> InputError {
        let which = match self.files.manifest().has_current_format() {
            true => "these results".into(),
            false => format!("results of {}", self.files.build()),
        };
        InputError::new(format!("{which} lack {what}")).hint(format!("to store it: {}", self.command(options)))
    }

    /// The command that simulates the same runs with further options. It leaves these results as they are.
    fn command(&self, options: &str) -> String {
        let manifest = self.files.manifest();
        let (first, last) = manifest.seeds_run().unwrap_or_default();
        let (verb, name) = match self.files {
            Results::Run(run) => ("run", &run.values.scenario),
            Results::Sweep(sweep) => ("sweep", &sweep.values.scenario),
        };
        let directory =
            self.store.path().map(|path| path.to_string_lossy().trim_end_matches(std::path::is_separator).to_string());
        let file = directory
            .as_ref()
            .filter(|_| self.is_self_contained)
            .map_or("SCENARIO".into(), |path| quoted(&format!("{path}/scenario.json")));
        let out_dirs =
            directory.iter().flat_map(|path| (1..).map(move |more| format!("{path}{}", "-more".repeat(more))));
        let out: String = out_dirs
            .filter(|path| !std::path::Path::new(path).exists())
            .take(1)
            .map(|path| format!(" -o {}", quoted(&path)))
            .collect();
        // Set the name explicitly, since the stored scenario's file name differs from the original.
        let mut set = manifest.overrides().to_vec();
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
        let (mut text, settings, path) = (Vec::new(), self.settings(), self.store.path_of(kind.file()));
        let axes = Vec::from_iter(settings.iter().take(1).flat_map(|values| *values).map(|(axis, _)| axis.clone()));
        let mut table = kind.begin(&mut text, &axes).map_err(system(&path))?;
        self.each_run(&mut |setting, seed, row, _| {
            let labels = settings.get(setting).into_iter().flat_map(|values| *values).map(|(_, label)| label.clone());
            let cells = [setting.to_string()].into_iter().chain(labels).collect();
            kind.add(&mut table, cells, seed, row).expect("memory can be written");
        })?;
        Ok(text)
    }
}
