//! Fits delays of a scenario to measured latencies, and compares the two.

use std::cell::Cell;
use std::path::{Path, PathBuf};

use super::plan::may_write;
use super::{
    ComparedSeries, Error, Figure, FitWarning, FittedDelay, Host, InputFile, Layout, Progress, Scenario, write_file,
};
use crate::campaign::abort::Abort;
use crate::campaign::fit::{Batch, Delay, Driver, FitError, Fitted, Latencies, Problem};
use crate::kernel::math::exp_m1;
use crate::scenario::Loaded;
use crate::scenario::files::latencies::{self, Label, Series};
use crate::scenario::rewrite::{delay_text, rewritten};
use crate::view;

/// Measured latencies of whole requests.
#[derive(Clone, Debug, Default)]
pub struct Measurements {
    series: Vec<Series>,
    notes: Vec<String>,
}

impl Measurements {
    /// Reads the output of `nodetool proxyhistograms`, an HdrHistogram log, or a table of samples or quantiles.
    pub fn load(path: impl AsRef<Path>) -> Result<Measurements, Error> {
        Measurements::default().with("", &InputFile::load(path)?)
    }

    /// Adds a file. The label says what the file does not, as in `--measured LABEL=FILE`: `get`, `put,client:east`, or
    /// nothing.
    pub fn with(mut self, label: &str, file: &InputFile) -> Result<Measurements, Error> {
        let label = Label::parse(label).map_err(|error| error.in_file(&file.name))?;
        let read =
            latencies::read(&file.name, &file.text, &label).map_err(|wrong| Error::input(wrong.text(&file.name)))?;
        self.series.extend(read.value);
        self.notes.extend(read.notices);
        Ok(self)
    }
}

/// Options of [`Scenario::fit_with`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FitOptions {
    /// The delays to adjust: paths, `network` or `storage`. Without any, the scenario is only compared.
    pub free: Vec<String>,
    /// The simulated requests of each measured series in a step of the search; by default 24 000.
    pub samples: u32,
}

impl FitOptions {
    /// The allowed values of `samples`.
    pub const SAMPLES: std::ops::RangeInclusive<u32> = 4_000..=1_000_000;

    /// The names that `free` takes in every scenario; `network.links.0.delay` and so on depend on its links.
    pub fn delay_names() -> impl Iterator<Item = &'static str> {
        Delay::names()
    }
}

impl Default for FitOptions {
    fn default() -> FitOptions {
        FitOptions { free: Vec::new(), samples: 24_000 }
    }
}

/// A scenario beside measured latencies, after its free delays were fitted to them.
#[derive(Clone, Debug)]
pub struct Calibration {
    name: String,
    scenario: Scenario,
    fitted: Fitted,
}

/// Where [`Scenario::fit_into`] has written its results.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CalibrationFiles {
    /// The fitted scenario; `None` without free delays.
    pub scenario: Option<PathBuf>,
    /// The figure.
    pub figure: PathBuf,
}

impl Scenario {
    /// Adjusts the `free` delays until the simulated latencies match the measured ones. Without any, it only compares.
    pub fn fit(&self, measured: &Measurements, free: &[&str]) -> Result<Calibration, Error> {
        self.fit_with(
            measured,
            &FitOptions { free: free.iter().map(|name| name.to_string()).collect(), ..FitOptions::default() },
        )
    }

    /// The same with options.
    pub fn fit_with(&self, measured: &Measurements, options: &FitOptions) -> Result<Calibration, Error> {
        if !FitOptions::SAMPLES.contains(&options.samples) {
            let (least, most) = FitOptions::SAMPLES.into_inner();
            return Err(Error::input(format!("samples: {} is not in {least} to {most}", options.samples)));
        }
        self.refuse_a_choice()?;
        let (whole, seeds) = self.loaded()?;
        if self.chaos || seeds.is_some_and(|(first, last)| first != last) {
            return Err(self.error("a fit takes one seed and no random faults".into()));
        }
        let steady = self.steady(seeds.map(|(first, _)| first));
        let (loaded, _) = steady.loaded()?;
        let (spec, files) = (&loaded.settings[0].spec, &loaded.files);
        let problem = Problem::new(spec, files, &measured.series, &options.free, options.samples as usize);
        let mut problem = problem.map_err(|error| self.error(error.into()))?;
        // A level that the scenario cannot run at needs no warning.
        let levels =
            ["one", "quorum", "all"].into_iter().filter_map(|level| Some((level, steady.at_level(&loaded, level)?)));
        problem.levels = levels.map(|(level, mut loaded)| (level, loaded.settings.remove(0).spec)).collect();
        let driver = HostDriver { host: &*self.host, rounds: Cell::new(0), runs: Cell::new(0), error: Cell::new(None) };
        let mut fitted = problem.solve(&driver).map_err(|error| match error {
            FitError::Input(error) => self.error(error.into()),
            FitError::Aborted(abort) => abort.into(),
        })?;
        let base = &whole.base;
        if !base.script.is_empty() || base.chaos.is_some() || !base.sweep.axes.is_empty() {
            fitted.notes.push("the scenario was simulated without its script, chaos and axes".into());
        }
        fitted.notes.extend(measured.notes.iter().cloned());
        let values = fitted.delays.iter().map(|delay| (delay.path.clone(), delay_text(&delay.value)));
        Ok(Calibration { name: whole.name, scenario: self.clone().overrides(values), fitted })
    }

    /// The same into files: by default the scenario is `NAME-fitted.json`, and the figure an SVG file beside it, or
    /// `NAME-compared.svg` without free delays. A figure may also be a PNG file.
    #[cfg(not(target_family = "wasm"))]
    pub fn fit_into(
        &self,
        measured: &Measurements,
        options: &FitOptions,
        (path, figure): (Option<&Path>, Option<&Path>),
        overwrite: bool,
    ) -> Result<(Calibration, CalibrationFiles), Error> {
        let stem = self.source.stem();
        let path = match path {
            Some(_) if options.free.is_empty() => {
                return Err(Error::input("--out: without --free no scenario is written"));
            }
            None if options.free.is_empty() => None,
            path => Some(path.map_or(format!("{stem}-fitted.json").into(), Path::to_path_buf)),
        };
        let beside = || path.as_ref().map_or(format!("{stem}-compared.svg").into(), |path| path.with_extension("svg"));
        let figure = figure.map_or_else(beside, Path::to_path_buf);
        let is_png = figure.extension().is_some_and(|end| end == "png");
        if !is_png && figure.extension().is_none_or(|end| end != "svg") || path.as_ref() == Some(&figure) {
            return Err(Error::input("--figure: the figure needs a name of its own that ends in .svg or .png"));
        }
        path.iter().chain([&figure]).try_for_each(|path| may_write(path, overwrite))?;
        let calibration = self.fit_with(measured, options)?;
        let (drawing, layout) = (calibration.figure(), Layout::default());
        let image = if is_png { drawing.png(&layout)? } else { drawing.svg(&layout)?.into_bytes() };
        if let Some(path) = &path {
            let parent =
                |path: &Path| std::path::absolute(path).ok().and_then(|path| path.parent().map(Path::to_path_buf));
            let from = parent(Path::new(self.source.name())).filter(|from| Some(from) != parent(path).as_ref());
            write_file(path, calibration.scenario_json(from.as_deref())?)?;
        }
        write_file(&figure, image)?;
        Ok((calibration, CalibrationFiles { scenario: path, figure }))
    }

    /// The scenario in normal operation, which is what measured latencies describe.
    fn steady(&self, seed: Option<u64>) -> Scenario {
        let removed =
            ["script", "chaos", "expect", "claims", "sweep", "settle"].map(|path| (path.into(), "null".into()));
        self.clone().overrides(removed).overrides(seed.map(|seed| ("seed".into(), seed.to_string())))
    }

    /// The scenario in which all clients read and write at one level.
    fn at_level(&self, own: &Loaded, level: &str) -> Option<Loaded> {
        let of_groups = (0..own.base.clients.len()).map(|number| (format!("clients.{number}"), "null"));
        let places = of_groups.chain([("cluster.replication".into(), level)]);
        let overrides =
            places.flat_map(|(place, value)| ["r", "w"].map(|field| (format!("{place}.{field}"), value.into())));
        Some(self.clone().overrides(overrides).loaded().ok()?.0)
    }
}

struct HostDriver<'a> {
    host: &'a dyn Host,
    rounds: Cell<u32>,
    runs: Cell<u64>,
    error: Cell<Option<f64>>,
}

impl Driver for HostDriver<'_> {
    fn simulate(&self, batches: &[Batch<'_>]) -> Result<Vec<Latencies>, FitError> {
        let host = self.host;
        let results = host.map(batches, |batch| host.guarded(|| batch.run(&|| host.is_stopped())));
        self.runs.set(self.runs.get() + batches.len() as u64);
        host.progress(Progress::Fitting { rounds: self.rounds.get(), runs: self.runs.get(), error: self.error.get() });
        let results = results.into_iter().collect::<Result<Vec<_>, _>>().map_err(FitError::Aborted)?;
        if host.is_stopped() {
            return Err(FitError::Aborted(Abort::Stopped));
        }
        Ok(results.into_iter().collect::<Result<_, _>>()?)
    }

    fn report(&self, error: f64) {
        self.rounds.set(self.rounds.get() + 1);
        self.error.set(Some(exp_m1(error)));
    }
}

impl Calibration {
    /// The scenario with the fitted delays.
    pub fn scenario(&self) -> &Scenario {
        &self.scenario
    }

    /// The same as the text of a file, with all overrides. If the file goes to another directory, `files_in` is the one
    /// that has its data files.
    pub fn scenario_json(&self, files_in: Option<&Path>) -> Result<String, Error> {
        Ok(rewritten(self.scenario.source(), &self.scenario.set, files_in)?)
    }

    /// The free delays as they were fitted.
    pub fn delays(&self) -> &[FittedDelay] {
        &self.fitted.delays
    }

    /// Measured beside simulated quantiles, for each kind of request.
    pub fn series(&self) -> &[ComparedSeries] {
        &self.fitted.series
    }

    /// What the fit has missed, and what the measurements leave open.
    pub fn warnings(&self) -> &[FitWarning] {
        &self.fitted.warnings
    }

    /// What else to know about the numbers.
    pub fn notes(&self) -> &[String] {
        &self.fitted.notes
    }

    /// The comparison as a figure.
    pub fn figure(&self) -> Figure {
        Figure(crate::plot::Drawing::Chart(view::fit::figure(&self.name, &self.fitted)))
    }

    /// Everything but the scenario as one JSON object.
    pub fn json(&self) -> String {
        crate::results::files::pretty(&view::fit::json(&self.name, &self.fitted))
    }

    /// A table with a row for each measured quantile.
    pub fn csv(&self) -> String {
        view::fit::csv(&self.fitted)
    }

    /// What the command line prints, in this many columns, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> String {
        view::fit::text(&self.name, &self.fitted, width)
    }
}
