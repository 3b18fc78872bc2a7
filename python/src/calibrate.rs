//! Bindings for `import` and `fit`, which model a scenario on a real cluster.

use pyo3::prelude::*;

use dynamo_sim::{Error, Finding, FitOptions, Import, ImportOptions, InputFile, Measurements, parse};

use crate::cancellation::Stop;
use crate::error::without_gil;
use crate::figures::Drawing;
use crate::scenario::ScenarioArgs;

/// An input file: a path, or a name and the file's contents.
#[derive(FromPyObject)]
pub struct FileArg(String, Option<String>);

impl FileArg {
    fn read(&self) -> Result<InputFile, Error> {
        self.1.as_ref().map_or_else(|| InputFile::load(&self.0), |text| Ok(InputFile::from_text(&self.0, text)))
    }
}

/// The keyword arguments of `import_files`.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub struct ImportArgs {
    store: Option<String>,
    keyspace: Option<String>,
    table: Option<String>,
    nodes: Option<u32>,
    copies: Option<u32>,
    level: Option<String>,
    write_level: Option<String>,
    rate: Option<String>,
    value_size: Option<String>,
    reads: Option<f64>,
    round_trip: Option<String>,
    remote_round_trip: Option<String>,
    overrides: Vec<(String, String)>,
}

/// The subject, text and source of each finding.
type Findings = Vec<(String, String, String)>;

/// Imports a cluster's files. Returns the scenario, four lists of findings (taken from the files, assumed, not
/// simulated, and warnings), and the unknown delays.
#[pyfunction]
pub fn import_files(
    py: Python<'_>,
    files: Vec<FileArg>,
    given: ImportArgs,
) -> PyResult<(String, [Findings; 4], Vec<&'static str>)> {
    without_gil(py, || {
        let mut options = ImportOptions::default();
        options.store = given.store;
        options.keyspace = given.keyspace;
        options.table = given.table;
        options.nodes = given.nodes;
        options.copies = given.copies;
        options.set = given.overrides;
        options.level = given.level;
        options.write_level = given.write_level;
        options.rate = given.rate;
        options.reads = given.reads;
        options.value_size = given.value_size;
        options.round_trip = given.round_trip.as_deref().map(parse::duration).transpose()?;
        options.remote_round_trip = given.remote_round_trip.as_deref().map(parse::duration).transpose()?;
        let files: Vec<InputFile> = files.iter().map(FileArg::read).collect::<Result<_, _>>()?;
        let import = Import::new(&files, &options)?;
        let to_tuple = |finding: &Finding| (finding.subject.clone(), finding.text.clone(), finding.source.clone());
        let findings = [import.taken(), import.assumed(), import.not_simulated(), import.warnings()]
            .map(|list| list.iter().map(to_tuple).collect());
        Ok((import.scenario_json().into(), findings, import.unknown_delays().into()))
    })
}

/// Fits delays, like `dynamo-sim fit`. Returns the best-fit scenario, the scenario with the range of fits, the JSON
/// and CSV output, and the figure, or `None` if stopped.
#[pyfunction]
pub fn fit(
    py: Python<'_>,
    what: ScenarioArgs,
    measured: Vec<(String, FileArg)>,
    search: (Vec<String>, Option<u32>, Option<u32>),
    jobs: usize,
    stop: &Stop,
) -> PyResult<Option<([String; 4], Drawing)>> {
    stop.run_cancellable(py, jobs, |host| {
        let mut options = FitOptions::default();
        options.free = search.0;
        options.samples = search.1.unwrap_or(options.samples);
        options.budget = search.2.unwrap_or(options.budget);
        let add_file =
            |measurements: Measurements, (label, file): &(String, FileArg)| measurements.with(label, &file.read()?);
        let fit = what
            .scenario()?
            .host(host)
            .fit_with(&measured.iter().try_fold(Measurements::default(), add_file)?, &options)?;
        let scenario = fit.scenario_json(Some(what.directory()))?;
        let figure = fit.figure();
        let range = fit.range_json(Some(what.directory()))?;
        Ok(([scenario, range, fit.json(), fit.csv()], Drawing(figure)))
    })
}
