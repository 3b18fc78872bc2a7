//! Fits the delays of a scenario to measured latencies, and compares the simulation with the measurements.

use std::cell::Cell;
use std::path::{Path, PathBuf};

use dynamo_sim_campaign::advice::{BEST_FIT_LABEL, FIT_AXIS, is_fit_axis};
use dynamo_sim_campaign::runs::Abort;
use dynamo_sim_core::kernel::exp_m1;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_data::InputError;
#[cfg(not(target_family = "wasm"))]
use dynamo_sim_results::files::{NewFile, mark_provisional, write_batch};
use dynamo_sim_results::{DataHashes, data_hashes};
use dynamo_sim_scenario::Decode;
use dynamo_sim_scenario::analysis::QuorumOverride;
use dynamo_sim_scenario::files::{Label, LatencySeries, MeasurementSetup, latencies};
use dynamo_sim_scenario::generate::rewrite_with_overrides;
use dynamo_sim_scenario::spec::{Arrival, Spec, ValueOrigin};
use dynamo_sim_scenario::values::parse_rate;
use dynamo_sim_search::fit::{
    Batch, Delay, Driver, FitError, FitLimits, FitResult, Latencies, MAX_SERIES, Problem, StopReason,
    background_stalls, skip_unsent_updates,
};
use serde_json::{Map, Value as Json, json};

#[cfg(not(target_family = "wasm"))]
use crate::api::Layout;
#[cfg(not(target_family = "wasm"))]
use crate::api::files::overwrite_guard::{check_overwrite, check_own_output};
#[cfg(not(target_family = "wasm"))]
use crate::api::sweep::plan::check_writable;
use crate::api::{
    ComparedSeries, Error, Figure, FitForecast, FitWarning, FittedDelay, Host, InputFile, Progress, Scenario,
};

/// Measured end-to-end latencies of requests.
#[derive(Clone, Debug, Default)]
pub struct Measurements {
    series: Vec<LatencySeries>,
    notes: Vec<String>,
    files: DataHashes,
}

impl Measurements {
    /// Reads the output of `nodetool proxyhistograms`, of a load generator such as YCSB, an HdrHistogram log, or a
    /// table of samples or quantiles.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the file cannot be read, or if its content cannot be parsed as latencies.
    pub fn load(path: impl AsRef<Path>) -> Result<Measurements, Error> {
        Measurements::default().with("", &InputFile::load(path)?)
    }

    /// Adds a file of measurements. The label supplies facts that the file lacks, as in `--measured LABEL=FILE`: `get`,
    /// `put,client:east`, `level:one,rate:2000/s`, or nothing.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the label is invalid, or if the content cannot be parsed as latencies.
    pub fn with(mut self, label: &str, file: &InputFile) -> Result<Measurements, Error> {
        let label = Label::parse(label).map_err(|error| error.in_file(&file.name))?;
        let parsed = latencies::read(&file.name, &file.text, &label)
            .map_err(|errors| Error::input(errors.render(&file.name)))?;
        self.series.extend(parsed.value);
        self.notes.extend(parsed.notices);
        self.files.extend([file.name_and_hash()]);
        Ok(self)
    }
}

/// Options for [`Scenario::fit_with`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FitOptions {
    /// The delays to adjust: field paths, `network` or `storage`. If the list is empty, the scenario is only compared
    /// with the measurements.
    ///
    /// If the list is not empty and the latencies were measured at a client, `network.client` is adjusted too, unless
    /// the scenario's `origins` field marks that delay as `measured`.
    pub free: Vec<String>,
    /// The number of requests simulated for each measured series in one evaluation; by default 4,000.
    pub samples: u32,
    /// The maximum number of evaluations; by default 200. At the limit, the search ends with the best fit so far.
    pub budget: u32,
}

impl FitOptions {
    /// The allowed values of `samples`.
    pub const SAMPLES: std::ops::RangeInclusive<u32> = 4_000..=1_000_000;

    /// Returns the names that `free` accepts in every scenario. Others, such as `network.links.0.delay`, depend on the
    /// scenario's links.
    pub fn delay_names() -> impl Iterator<Item = &'static str> {
        Delay::names()
    }
}

impl Default for FitOptions {
    fn default() -> FitOptions {
        FitOptions { free: Vec::new(), samples: 4_000, budget: 200 }
    }
}

/// The result of fitting a scenario's free delays to measured latencies, with a comparison of simulation and
/// measurement.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{InputFile, Measurements, Scenario};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "2s",
///   "cluster": { "nodes": 3, "replication": { "r": 3 }, "storage": { "read": "1ms", "workers": "unlimited" } },
///   "network": { "client": "5ms", "within_region": "1ms" },
///   "clients": [{ "rate": "5000/s", "keys": 200, "mix": { "get": 1 } }]
/// }"#)?;
/// let file = InputFile::from_text("latencies.csv", "quantile,get_ms\n0.5,15\n");
/// let measured = Measurements::default().with("", &file)?;
///
/// // With no free delays, such as "network" or "storage", the latencies are only compared.
/// let calibration = scenario.fit(&measured, &[])?;
///
/// // A get takes a client round trip, a replica round trip and a storage read: 10 + 2 + 1 ms.
/// let median = &calibration.series()[0].quantiles[0];
/// assert!((median.measured_ms - 15.0).abs() < 0.1);
/// assert!((median.simulated_ms - 13.0).abs() < 0.1);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Calibration {
    name: String,
    scenario: Scenario,
    /// The sweep axes for `range`: one whose points are the equally good fits, then the scenario's own axes. `None` if
    /// there is only one fit, or if the axis cannot be added.
    axes: Option<Json>,
    fitted: FitResult,
    /// The measurements and the scenario's data files.
    inputs: DataHashes,
}

/// The files that [`Scenario::fit_into`] wrote.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CalibrationFiles {
    /// The fitted scenario; `None` without free delays.
    pub scenario: Option<PathBuf>,
    /// The figure that compares measured and simulated latencies.
    pub figure: PathBuf,
}

impl Scenario {
    /// Adjusts the `free` delays until the simulated latencies match the measured ones. If `free` is empty, the
    /// latencies are only compared. See [`Calibration`] for an example.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::Input`] if there are no measured series or more than 24, if a free delay is unknown, if a measurement
    ///   does not suit the scenario, or if several seeds, random faults or a setting were selected.
    /// - [`Error::Interrupted`] if the host cancels the work.
    /// - [`Error::Bug`] if the simulator or a policy panics.
    pub fn fit(&self, measured: &Measurements, free: &[&str]) -> Result<Calibration, Error> {
        self.fit_with(
            measured,
            &FitOptions { free: free.iter().map(|name| name.to_string()).collect(), ..FitOptions::default() },
        )
    }

    /// Like [`fit`](Scenario::fit), with options.
    ///
    /// # Errors
    ///
    /// Returns any error of [`fit`](Scenario::fit), or [`Error::Input`] if `samples` is outside [`FitOptions::SAMPLES`]
    /// or `budget` is zero.
    pub fn fit_with(&self, measured: &Measurements, options: &FitOptions) -> Result<Calibration, Error> {
        self.calibrate(measured, options, OnInterrupt::Fail)
    }

    /// Fits delays to measured latencies, and writes the fitted scenario and a figure.
    ///
    /// By default the scenario is `NAME-fitted.json`, and the figure is an SVG file beside it, or `NAME-compared.svg`
    /// without free delays. The figure may also be a PNG file.
    ///
    /// # Errors
    ///
    /// - Any error of [`fit_with`](Scenario::fit_with). If the host cancels the search, the best fit so far is written
    ///   before [`Error::Interrupted`] is returned.
    /// - [`Error::Input`] if a scenario path is given without free delays, if the figure's path is the scenario's or
    ///   does not end in `.svg` or `.png`, or if a file would overwrite measurements, finished results or a file that
    ///   the scenario needs.
    /// - [`Error::Output`] if a file cannot be written, or exists and `overwrite` is `false`. An earlier figure of this
    ///   program under the default name is always replaced.
    #[cfg(not(target_family = "wasm"))]
    pub fn fit_into(
        &self,
        measured: &Measurements,
        options: &FitOptions,
        (path, figure): (Option<&Path>, Option<&Path>),
        overwrite: bool,
    ) -> Result<(Calibration, CalibrationFiles), Error> {
        let stem = self.loader().stem();
        let path = match path {
            Some(_) if options.free.is_empty() => {
                return Err(Error::input("--out requires --free, because otherwise no fitted scenario is written"));
            }
            None if options.free.is_empty() => None,
            path => Some(path.map_or(format!("{stem}-fitted.json").into(), Path::to_path_buf)),
        };
        let default_figure =
            || path.as_ref().map_or(format!("{stem}-compared.svg").into(), |path| path.with_extension("svg"));
        let has_default_name = figure.is_none();
        let figure = figure.map_or_else(default_figure, Path::to_path_buf);
        let is_png = figure.extension().is_some_and(|extension| extension == "png");
        if !is_png && figure.extension().is_none_or(|extension| extension != "svg") || path.as_ref() == Some(&figure) {
            return Err(Error::input(
                "--figure: the file name must end in .svg or .png and differ from the fitted scenario's",
            ));
        }
        for output in path.iter().chain([&figure]) {
            self.check_derived_output(output)?;
            check_overwrite(output, &Vec::from_iter(measured.files.keys()))?;
            let is_own_figure = has_default_name && *output == figure && check_own_output(output, b"<svg").is_ok();
            check_writable(output, overwrite || is_own_figure)?;
        }
        let interruption = if path.is_some() { OnInterrupt::KeepBest } else { OnInterrupt::Fail };
        let calibration = self.calibrate(measured, options, interruption)?;
        let drawing = calibration.figure();
        let layout = Layout::default();
        let image = if is_png { drawing.png(&layout)? } else { drawing.svg(&layout)?.into_bytes() };
        let mut files = vec![NewFile::new(&figure, image)];
        if let Some(path) = &path {
            files.extend(self.derived_files(path, &calibration.range_json(None)?));
        }
        write_batch(&files)?;
        if let Some(path) = &path
            && self.host.is_stopped()
        {
            files.iter().try_for_each(mark_provisional)?;
            let error = 100.0 * calibration.fitted.largest_error();
            let reason = format!(
                "interrupted; the best fit so far has a maximum error of {error:.0}% and was written to {}",
                path.display()
            );
            return Err(Error::Interrupted(reason));
        }
        Ok((calibration, CalibrationFiles { scenario: path, figure }))
    }

    fn calibrate(
        &self,
        measured: &Measurements,
        options: &FitOptions,
        interruption: OnInterrupt,
    ) -> Result<Calibration, Error> {
        let effort = validate_fit_limits(measured, options)?;
        self.reject_setting_selection()?;
        let (original, seeds) = self.load_validated()?;
        if self.chaos || seeds.is_some_and(|(first, last)| first != last) {
            return Err(self.input_error("`fit` requires a single seed and does not support random faults".into()));
        }
        let steady = self.steady_state(&original.base, seeds.map(|(first, _)| first));
        let (loaded, _) = steady.load_validated()?;
        let spec = &loaded.settings[0].spec;
        let spec_for_series = |series: &LatencySeries| {
            steady.apply_setup(spec, &series.setup, series.client.as_deref()).map_err(|error| {
                Error::input(format!("cannot apply the consistency level or rate of {}: {error}", series.source))
            })
        };
        let mut series = measured.series.clone();
        let skipped = skip_unsent_updates(&mut series, spec);
        let specs = series.iter().map(spec_for_series).collect::<Result<_, _>>()?;
        let problem = Problem::new((spec, &loaded.files), (&series, specs), &options.free, effort);
        let problem = problem.map_err(|error| self.input_error(error.into()))?;
        // Latencies are also forecast at other consistency levels. Skip any level that is invalid for this scenario.
        let spec_at_level = |level: &'static str| {
            Some((level, steady.apply_setup(spec, &MeasurementSetup::with_level(level), None).ok()?))
        };
        let levels: Vec<_> = ["one", "quorum", "all"].into_iter().filter_map(spec_at_level).collect();
        let mut driver = HostDriver {
            host: &*self.host,
            is_cancellable: true,
            max_runs: problem.max_batches(),
            progress: Cell::new((0, 0, None)),
        };
        let fitted = problem.solve(&levels, &driver).and_then(|solution| {
            driver.is_cancellable = interruption == OnInterrupt::Fail;
            if driver.is_cancellable && solution.stop_reason() == StopReason::Interrupted {
                return Err(FitError::Aborted(Abort::Stopped));
            }
            problem.compare(solution, &driver)
        });
        let mut fitted = fitted.map_err(|error| match error {
            FitError::Input(error) => self.input_error(error.into()),
            FitError::Aborted(abort) => abort.into(),
        })?;
        fitted
            .notes
            .extend(omitted_parts_notice(&original.base, spec).into_iter().chain(measured.notes.iter().cloned()));
        fitted.notes.extend(skipped);
        let mut inputs = data_hashes(&original);
        inputs.extend(measured.files.clone());
        Ok(self.build_calibration(original.name, &original.base, fitted, inputs))
    }

    /// Returns the scenario in normal operation, which is what measured latencies describe.
    fn steady_state(&self, base: &Spec, seed: Option<u64>) -> Scenario {
        let removed = ["chaos", "failures", "expect", "claims", "sweep", "show", "series"]
            .map(|path| (path.into(), "null".into()));
        let pauses = ("script".into(), background_stalls(base).encode().to_string());
        self.clone()
            .overrides(removed)
            // `origins` records where each value came from. Setting it makes the loader mark the delays that are left
            // at their defaults as assumed.
            .overrides([pauses, base.origins.to_override()])
            .overrides(seed.map(|seed| ("seed".into(), seed.to_string())))
    }

    /// Returns `base` with the consistency levels and the total request rate of `setup`. If client groups have their
    /// own levels, only the level of the measured `client` changes.
    fn apply_setup(&self, base: &Spec, setup: &MeasurementSetup, client: Option<&str>) -> Result<Spec, Error> {
        let mut overrides: Vec<(String, String)> = Vec::new();
        let has_own_levels =
            base.clients.iter().map(QuorumOverride::from_group).any(|levels| [levels.r, levels.w] != [(None, None); 2]);
        let measured_group =
            base.clients.iter().position(|group| has_own_levels && Some(group.name.0.as_str()) == client);
        for (field, level) in [("r", &setup.level), ("w", &setup.write_level.clone().or(setup.level.clone()))] {
            let Some(level) = level else { continue };
            if base.clients.iter().any(|group| group.levels.is_some()) {
                return Err(self.input_error(format!(
                    "a client group sets `levels`, whose policy would override level {level}; remove `levels`"
                )));
            }
            if let Some(group) = measured_group {
                overrides.push((format!("clients.{group}.{field}"), level.clone()));
                continue;
            }
            overrides.extend((0..base.clients.len()).map(|group| (format!("clients.{group}.{field}"), "null".into())));
            overrides.push((format!("cluster.replication.{field}"), level.clone()));
        }
        if let Some(rate) = &setup.rate {
            let rates = base.clients.iter().map(|group| match &group.arrival {
                Arrival::Open(open) => Ok(open.rate.per_second()),
                _ => Err(Error::input(format!(
                    "cannot apply a request rate to client group `{}` because its `arrival` is not `open` (open-loop)",
                    group.name
                ))),
            });
            let rates: Vec<f64> = rates.collect::<Result<_, _>>()?;
            let factor = parse_rate(rate).map_err(Error::input)?.per_second() / rates.iter().sum::<f64>();
            let scaled = |(group, rate): (usize, &f64)| {
                (format!("clients.{group}.arrival.open.rate"), format!("{:.6}/s", rate * factor))
            };
            overrides.extend(rates.iter().enumerate().map(scaled));
        }
        let spec = if overrides.is_empty() {
            base.clone()
        } else {
            self.clone().overrides(overrides).load_validated()?.0.settings.remove(0).spec
        };
        // Drop the `settle` period, since no request begins in it. Restore `origins`, which overrides may change, so
        // that series with the same level and load get equal specs and can share their runs.
        Ok(Spec { settle: Default::default(), origins: base.origins.clone(), ..spec })
    }

    fn build_calibration(&self, name: String, base: &Spec, fitted: FitResult, inputs: DataHashes) -> Calibration {
        let mut scenario =
            self.clone().overrides(fitted_delays(&fitted, 0).map(|(path, value)| (path, value.to_string())));
        if !fitted.delays.is_empty() {
            let mut origins = base.origins.clone();
            for delay in &fitted.delays {
                origins.set(
                    &delay.path,
                    if delay.affects_measurements { ValueOrigin::Fitted } else { ValueOrigin::Assumed },
                );
            }
            scenario = scenario.overrides([origins.to_override()]);
            if base.sweep.axes.iter().any(is_fit_axis) {
                scenario = scenario.overrides([(format!("sweep.axes.{FIT_AXIS}"), "null".into())]);
            }
        }

        let mut calibration = Calibration { name, scenario, axes: axes_with_fits(base, &fitted), fitted, inputs };
        if calibration.axes.is_some() && calibration.range().load_validated().is_err() {
            calibration.axes = None;
            let note = format!(
                "other delay values also fit the measurements, but were not added as the sweep axis `{FIT_AXIS}`: that \
                 name is taken, or the sweep would have too many settings"
            );
            calibration.fitted.notes.push(note);
        }
        calibration
    }
}

/// What happens to the best fit so far if the search is interrupted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OnInterrupt {
    Fail,
    #[cfg_attr(target_family = "wasm", expect(dead_code, reason = "only files keep a fit"))]
    KeepBest,
}

fn validate_fit_limits(measured: &Measurements, options: &FitOptions) -> Result<FitLimits, Error> {
    if !FitOptions::SAMPLES.contains(&options.samples) {
        let (min, max) = FitOptions::SAMPLES.into_inner();
        return Err(Error::input(format!("samples: must be between {min} and {max}, got {}", options.samples)));
    }
    if options.budget == 0 {
        return Err(Error::input("budget: must be at least 1 evaluation"));
    }
    if !(1..=MAX_SERIES).contains(&measured.series.len()) {
        let error = InputError::new(format!("found {} measured series", measured.series.len()));
        return Err(error.allowed(format!("1 to {MAX_SERIES}")).into());
    }
    Ok(FitLimits { samples: options.samples as usize, budget: options.budget as usize })
}

/// Returns a notice about the parts of the scenario that the fit did not simulate.
fn omitted_parts_notice(original: &Spec, steady: &Spec) -> Option<String> {
    let kept = steady.script.len();
    let has_other_steps = steady.script.len() < original.script.len();
    let has_other_sections = original.chaos.is_some() || original.failures.is_some() || !original.sweep.axes.is_empty();
    let notice =
        format!("the simulation kept only the script steps that pause or slow nodes ({})", pluralize(kept, "step"));
    match (kept, has_other_steps || has_other_sections) {
        (0, false) => None,
        (0, true) => Some("the simulation ignored the scenario's script, chaos, failures and axes".into()),
        (_, false) => Some(notice),
        (_, true) => Some(format!("{notice}, and ignored chaos, failures and axes")),
    }
}

struct HostDriver<'a> {
    host: &'a dyn Host,
    /// Whether the host may interrupt the runs. It is false for the final comparison of a fit that is to be kept.
    is_cancellable: bool,
    max_runs: u64,
    /// The rounds and runs so far, and the largest relative error of a quantile.
    progress: Cell<(u32, u64, Option<f64>)>,
}

impl Driver for HostDriver<'_> {
    fn simulate(&self, batches: &[Batch<'_>]) -> Result<Vec<Latencies>, FitError> {
        let host = self.host;
        let may_stop = self.is_cancellable;
        let is_stopped = || may_stop && host.is_stopped();
        let results = host.map(batches, |batch| {
            if is_stopped() { Err(Abort::Stopped) } else { host.catch_panic(|| batch.run(&is_stopped)) }
        });
        let (rounds, runs, error) = self.progress.get();
        let runs = runs + batches.len() as u64;
        self.progress.set((rounds, runs, error));
        let results = results.into_iter().collect::<Result<Vec<_>, _>>().map_err(FitError::Aborted)?;
        if is_stopped() {
            return Err(FitError::Aborted(Abort::Stopped));
        }
        host.progress(Progress::Fitting { rounds, runs, runs_max: self.max_runs, error });
        Ok(results.into_iter().collect::<Result<_, _>>()?)
    }

    fn report_progress(&self, error: f64) {
        let (rounds, runs, _) = self.progress.get();
        self.progress.set((rounds + 1, runs, Some(exp_m1(error))));
    }
}

impl Calibration {
    /// Returns the scenario with the delays of the best fit.
    pub fn scenario(&self) -> &Scenario {
        &self.scenario
    }

    /// Returns the best-fit scenario as the text of a file, with all overrides applied. If the file will be saved in
    /// another directory, `files_in` names the directory of its data files.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Scenario`] if the scenario cannot be read with these overrides.
    pub fn scenario_json(&self, files_in: Option<&Path>) -> Result<String, Error> {
        Ok(rewrite_with_overrides(self.scenario.loader(), &self.scenario.set, files_in)?)
    }

    /// Returns the scenario with an extra first axis, `fit`, which has a point for each equally good fit. Sweeping it
    /// shows how much the results vary between the fits. A search that ended early may have found no such fits.
    pub fn range(&self) -> Scenario {
        let mut scenario = self.scenario.clone();
        if self.axes.is_some() {
            // The `fit` axis sets the fitted delays, so drop their overrides: overriding a field that an axis sets is
            // an error.
            let is_fitted = |path: &str| self.delays().iter().any(|delay| path.to_lowercase().starts_with(&delay.path));
            scenario.set.retain(|(path, _)| !is_fitted(path));
        }
        scenario.overrides(self.axes_override())
    }

    /// Returns the scenario of [`range`](Calibration::range) as the text of a file, as `dynamo-sim fit` writes it.
    /// Removing the axis `fit` leaves the best fit.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Scenario`] if the scenario cannot be read with these overrides.
    pub fn range_json(&self, files_in: Option<&Path>) -> Result<String, Error> {
        let scenario = self.scenario.clone().overrides(self.axes_override());
        Ok(rewrite_with_overrides(scenario.loader(), &scenario.set, files_in)?)
    }

    fn axes_override(&self) -> Option<(String, String)> {
        self.axes.as_ref().map(|axes| ("sweep.axes".into(), axes.to_string()))
    }

    /// Returns the predicted P50, P95 and P99 at the consistency levels that were not measured, with their ranges.
    pub fn forecasts(&self) -> &[FitForecast] {
        &self.fitted.forecasts
    }

    /// Returns the measurement that would narrow the forecasts most, if one of them may be more than 20 % off.
    pub fn advice(&self) -> Option<&str> {
        self.fitted.advice.as_deref()
    }

    /// Returns the free delays as they were fitted.
    pub fn delays(&self) -> &[FittedDelay] {
        &self.fitted.delays
    }

    /// Returns the measured and simulated quantiles for each kind of request.
    pub fn series(&self) -> &[ComparedSeries] {
        &self.fitted.series
    }

    /// Returns warnings about latencies that the fit does not match, and about values that the measurements do not
    /// determine.
    pub fn warnings(&self) -> &[FitWarning] {
        &self.fitted.warnings
    }

    /// Returns notices that help to interpret the fit.
    pub fn notes(&self) -> &[String] {
        &self.fitted.notes
    }

    /// Returns the comparison as a figure.
    pub fn figure(&self) -> Figure {
        let drawing = dynamo_sim_plot::Drawing::Chart(dynamo_sim_view::fit::figure(&self.name, &self.fitted));
        Figure { inputs: self.inputs.clone(), ..Figure::from_drawing(drawing) }
    }

    /// Returns everything except the scenario as one JSON object.
    pub fn json(&self) -> String {
        dynamo_sim_data::pretty(&dynamo_sim_view::fit::json(&self.name, &self.fitted))
    }

    /// Returns CSV with a row for each measured quantile.
    pub fn csv(&self) -> String {
        dynamo_sim_view::fit::csv(&self.fitted)
    }

    /// Returns the fit as the command line prints it, `width` columns wide, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> String {
        dynamo_sim_view::fit::text(&self.name, &self.fitted, width)
    }
}

/// Returns the path and value of each delay in the fit with this index. Fit 0 is the best.
fn fitted_delays(fitted: &FitResult, fit: usize) -> impl Iterator<Item = (String, Json)> {
    fitted.delays.iter().map(move |delay| (delay.path.clone(), delay.values[fit].encode()))
}

/// Returns an axis over the equally good fits, followed by the scenario's own axes, or `None` if there is only one fit.
fn axes_with_fits(base: &Spec, fitted: &FitResult) -> Option<Json> {
    let count = fitted.delays.first()?.values.len();
    if count < 2 {
        return None;
    }
    let mut points = Vec::new();
    for fit in 0..count {
        let label = if fit == 0 { BEST_FIT_LABEL.into() } else { format!("alt{fit}") };
        points.push(json!({ "label": label, "set": Map::from_iter(fitted_delays(fitted, fit)) }));
    }
    // Later axes take precedence, so the scenario's own axes may still vary a fitted delay.
    let mut axes = vec![json!({ "name": FIT_AXIS, "points": points })];
    axes.extend(base.sweep.axes.iter().filter(|axis| !is_fit_axis(axis)).map(Decode::encode));
    Some(axes.into())
}
