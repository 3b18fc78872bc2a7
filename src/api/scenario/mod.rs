//! The [`Scenario`] builder, with its overrides, seeds and limits. Operations such as `run` and `sweep` are implemented
//! in their own modules.

#[cfg(feature = "cli")]
pub(super) mod axis_overrides;
pub(super) mod catalog;
pub(super) mod derived_files;
pub(super) mod derived_source;
pub(super) mod examples;
pub(super) mod selection;
#[cfg(feature = "cli")]
pub(super) mod sla;
pub(super) mod source;

use std::fmt::{self, Display};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::runs::UserMetrics;
use dynamo_sim_campaign::verdicts::Omission;
use dynamo_sim_data::text::read_stream;
use dynamo_sim_results::command::{assignments, quoted};
use dynamo_sim_scenario::generate::swarm;
use dynamo_sim_scenario::show::ShowEntry;
use dynamo_sim_scenario::source::{CachingSource, Dialect, Disk, InDialect};
use dynamo_sim_scenario::{Draft, Loaded, MAX_BYTES, expand_path, memory_estimate, source as loader};
use serde_json::{Value as Json, json};

use self::source::{SharedSource, UserSource};
use super::results::stored_scenario::StoredRuns;
use super::sweep::choose::SweepGoal;
use super::{Error, Host, Policies, Seeds, Source, Threads, UserMetric};

/// The file name of a scenario that was read from standard input.
const STDIN_NAME: &str = "<stdin>";

/// An experiment: a cluster, its clients, faults and expectations, and optionally the axes of a sweep.
///
/// A `Scenario` holds unvalidated text. Each operation, such as [`run`](Scenario::run), validates the text together
/// with the overrides, and reports all problems together.
///
/// # Examples
///
/// ```
/// use dynamo_sim::Scenario;
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
/// }"#)?;
///
/// // A run is determined by its scenario and its seed.
/// let digest = scenario.clone().seed(1).run()?.digest();
/// assert_eq!(scenario.clone().seed(1).run()?.digest(), digest);
/// assert_ne!(scenario.seed(2).run()?.digest(), digest);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone)]
pub struct Scenario {
    pub(super) source: SharedSource,
    /// The overrides as (path, value) pairs, in the order in which they apply.
    pub(super) set: Vec<(String, String)>,
    pub(super) seeds: Option<Seeds>,
    pub(super) chaos: bool,
    /// The rules by which `chaos` samples faults. They are those of an earlier release to repeat one of its runs.
    pub(super) fault_generator: swarm::Generator,
    pub(super) history: bool,
    pub(super) setting: Option<u32>,
    /// The (axis, value) pairs that select a setting.
    pub(super) axis_filters: Vec<(String, String)>,
    pub(super) goal: SweepGoal,
    /// Additional columns for the table of settings.
    pub(super) shown_metrics: Vec<ShowEntry>,
    /// The user's own metrics. Those of stored runs are declared here without being in `metric_functions`.
    pub(super) user_metrics: UserMetrics,
    pub(super) metric_functions: Vec<UserMetric>,
    pub(super) max_memory: u64,
    /// The path of the scenario's file, if it has one. The file need not exist.
    pub(super) file: Option<PathBuf>,
    /// The parts of the user's scenario that drills, `--require` or `--skip-sla` removed.
    pub(super) omissions: Vec<Omission>,
    pub(super) host: Arc<dyn Host>,
    /// The stored runs, if the scenario was restored from results.
    pub(super) stored_runs: Option<Arc<StoredRuns>>,
}

impl Scenario {
    /// The name under which [`open`](Scenario::open) finds the built-in [`profile`](Scenario::profile).
    pub const PROFILE: &str = swarm::BUILT_IN;

    /// The maximum size of a scenario or data file, in bytes.
    pub const MAX_BYTES: usize = MAX_BYTES;

    /// Reads a scenario file. Paths of data files are relative to the scenario file.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the file cannot be read, is not text, or exceeds [`MAX_BYTES`](Scenario::MAX_BYTES).
    /// Its content is validated later.
    pub fn load(path: impl AsRef<Path>) -> Result<Scenario, Error> {
        let source = Disk::open(&path.as_ref().to_string_lossy()).map_err(Error::input)?;
        Ok(Scenario { file: Some(path.as_ref().into()), ..Scenario::from_loader(source) })
    }

    /// Creates a scenario from JSON text, which may contain comments. Data files are relative to the working directory.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] under the conditions of [`from_bytes`](Scenario::from_bytes).
    pub fn from_text(text: &str) -> Result<Scenario, Error> {
        Scenario::from_bytes("scenario.jsonc", text.into(), Path::new("."))
    }

    /// Reads a scenario from bytes. Error messages call the scenario `name`, and data files are relative to
    /// `directory`. Comments are allowed only if `name` ends in `.jsonc`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the bytes are not text, or exceed [`MAX_BYTES`](Scenario::MAX_BYTES). The content is
    /// validated later.
    pub fn from_bytes(name: &str, bytes: Vec<u8>, directory: &Path) -> Result<Scenario, Error> {
        let source = Disk::of(name, bytes, directory).map_err(Error::input)?;
        let file = Path::new(name).file_name();
        Ok(Scenario { file: file.map(|name| directory.join(name)), ..Scenario::from_loader(source) })
    }

    /// Reads a scenario from a stream. Error messages call it `<stdin>`, and suggested commands call it `-`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if reading fails, or if the content is not text or exceeds
    /// [`MAX_BYTES`](Scenario::MAX_BYTES).
    pub fn from_reader(reader: impl std::io::Read) -> Result<Scenario, Error> {
        let bytes = read_stream(reader, MAX_BYTES).map_err(super::files::input_file::read_error(STDIN_NAME))?;
        Scenario::from_bytes(STDIN_NAME, bytes, Path::new("."))
    }

    /// Returns the built-in profile for [`check`](Scenario::check), in which each seed also randomises the cluster's
    /// configuration.
    pub fn profile() -> Scenario {
        Scenario::from_loader(catalog::profile())
    }

    /// Creates a scenario whose text and data files come from a custom [`Source`].
    pub fn from_source(source: impl Source + Send + 'static) -> Scenario {
        Scenario::from_loader(UserSource(source))
    }

    pub(super) fn from_loader(source: impl loader::Source + Send + 'static) -> Scenario {
        let policies = source.policies();
        let merged = dynamo_sim_scenario::resolve_extends(Arc::new(source));
        let is_example = catalog::is_example(merged.text());
        Scenario {
            source: SharedSource(Arc::new(CachingSource::new(merged, policies, is_example))),
            set: Vec::new(),
            seeds: None,
            chaos: false,
            fault_generator: swarm::Generator::Current,
            history: false,
            setting: None,
            axis_filters: Vec::new(),
            goal: SweepGoal::default(),
            shown_metrics: Vec::new(),
            user_metrics: UserMetrics::new(),
            metric_functions: Vec::new(),
            omissions: Vec::new(),
            file: None,
            max_memory: memory_estimate::ALLOWED,
            host: Arc::new(Threads::default()),
            stored_runs: None,
        }
    }

    /// Registers the policies that the scenario may refer to, replacing any registered before.
    pub fn policies(self, policies: &Policies) -> Scenario {
        let source = CachingSource::new(self.shared_source(), policies.0.clone(), self.loader().is_example());
        self.with_source(Arc::new(source))
    }

    /// Interprets overrides and axes as an earlier release did, for a scenario that was stored with that release.
    pub fn of_release(self, major: u32, minor: u32) -> Scenario {
        self.in_dialect(Dialect::from_release(&[major, minor]))
    }

    pub(super) fn in_dialect(self, dialect: Dialect) -> Scenario {
        let source = Scenario::from_loader(InDialect { source: self.shared_source(), dialect }).shared_source();
        self.with_source(source)
    }

    pub(super) fn with_source(self, source: Arc<dyn loader::Source + Send>) -> Scenario {
        Scenario { source: SharedSource(source), ..self }
    }

    /// Returns the source of the scenario's name, text and data files.
    pub fn source(&self) -> &dyn Source {
        &self.source
    }

    /// Returns the source as the loader reads it. It caches parsed data files, so that all runs share them.
    pub(super) fn loader(&self) -> &dyn loader::Source {
        &*self.source.0
    }

    pub(super) fn shared_source(&self) -> Arc<dyn loader::Source + Send> {
        Arc::clone(&self.source.0)
    }

    /// Overrides a field, as `--set` does. The value is parsed as JSON, or else taken as a string, such as `5s`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Scenario`] if the scenario's text is not JSON, or if there is no such field. Values are
    /// validated later, since they may depend on each other.
    ///
    /// # Examples
    ///
    /// ```
    /// use dynamo_sim::{Error, Scenario};
    ///
    /// let scenario = Scenario::example("smallest")?.set("name", "larger")?.set("cluster.nodes", 12)?;
    /// assert_eq!(scenario.validate()?.name(), "larger");
    /// assert!(matches!(scenario.set("cluster.nodez", 12), Err(Error::Scenario(_))));
    /// # Ok::<(), dynamo_sim::Error>(())
    /// ```
    pub fn set(self, path: &str, value: impl Display) -> Result<Scenario, Error> {
        let scenario = self.overrides([(path.into(), value.to_string())]);
        match Draft::read(scenario.loader(), &scenario.set)?.understand() {
            Err(errors) if errors.unknown_fields().any(|field| expand_path(path).starts_with(field)) => {
                Err(errors.into())
            }
            _ => Ok(scenario),
        }
    }

    /// Overrides several fields without checking them. Any problems are reported when the scenario is validated.
    pub fn overrides(mut self, overrides: impl IntoIterator<Item = (String, String)>) -> Scenario {
        self.set.extend(overrides.into_iter().map(|(path, value)| (expand_path(&path), value)));
        self
    }

    /// Adds a sweep axis called `name` that varies the field at `path`. Axes added this way replace those of the file.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Scenario`] if the scenario's text is not JSON, or if an override cannot be applied. `path` and
    /// `values` are validated later.
    ///
    /// # Examples
    ///
    /// ```
    /// use dynamo_sim::Scenario;
    ///
    /// let scenario = Scenario::example("smallest")?
    ///     .axis("r", "cluster.replication.r", 1..=3)?
    ///     .axis("w", "cluster.replication.w", [1, 3])?;
    /// assert_eq!(scenario.validate()?.setting_count(), 3 * 2);
    /// # Ok::<(), dynamo_sim::Error>(())
    /// ```
    pub fn axis(mut self, name: &str, path: &str, values: impl IntoIterator<Item: Display>) -> Result<Scenario, Error> {
        const AXES: &str = "sweep.axes";
        let previous = self.set.iter().rposition(|(path, _)| path == AXES).map(|index| self.set.remove(index).1);
        let mut axes: Vec<Json> = previous.and_then(|axes| serde_json::from_str(&axes).ok()).unwrap_or_default();
        let parse_value = |text: String| serde_json::from_str(&text).unwrap_or(Json::String(text));
        let values: Vec<Json> = values.into_iter().map(|item| parse_value(item.to_string())).collect();
        axes.push(json!({ "name": name, "path": path, "values": values }));
        self.set(AXES, Json::Array(axes))
    }

    /// Records a metric, such as `anti_entropy.bytes` or `ops.success in cut of region:ap`, and adds it to the summary.
    /// A topic, such as `hints`, adds all its metrics, and `tail` adds the [latency breakdown](crate::Results::tail).
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if `metric` is neither a [`Query`](crate::Query) nor a topic.
    pub fn show(mut self, metric: &str) -> Result<Scenario, Error> {
        self.shown_metrics.push(ShowEntry::parse(metric).map_err(show_error(metric))?);
        Ok(self)
    }

    /// Replaces the file's seeds with a single seed.
    pub fn seed(self, seed: u64) -> Scenario {
        self.seeds(seed..=seed)
    }

    /// Replaces the file's seeds with a range, or with a count of seeds that starts at the scenario's `seed`.
    pub fn seeds(self, seeds: impl Into<Seeds>) -> Scenario {
        Scenario { seeds: Some(seeds.into()), ..self }
    }

    /// Sets whether to add the random faults and configuration that [`check`](Scenario::check) generates for the seed.
    pub fn chaos(self, chaos: bool) -> Scenario {
        Scenario { chaos, ..self }
    }

    /// Sets whether a single run records its [`History`](crate::History), as the field `measure.history` does.
    pub fn history(self, history: bool) -> Scenario {
        Scenario { history, ..self }
    }

    /// Selects the setting to trace, replay or shrink by its 0-based number.
    pub fn setting(self, number: u32) -> Scenario {
        Scenario { setting: Some(number), ..self }
    }

    /// Selects the setting to trace, replay or shrink by its value on an axis.
    pub fn setting_with(mut self, axis: &str, value: impl Display) -> Scenario {
        self.axis_filters.push((axis.into(), value.to_string()));
        self
    }

    /// Sets the limit on the estimated memory of a run, in bytes. The default is 4 GiB.
    pub fn max_memory(self, bytes: u64) -> Scenario {
        Scenario { max_memory: bytes, ..self }
    }

    /// Sets the host, which controls threads, cancellation and progress reports. The default host uses one thread per
    /// CPU.
    pub fn host(self, host: Arc<dyn Host>) -> Scenario {
        Scenario { host, ..self }
    }

    /// Returns the shell command that applies the subcommand `verb`, such as `run`, to this scenario.
    pub fn command(&self, verb: &str) -> String {
        self.command_with(verb, "")
    }

    pub(super) fn command_with(&self, verb: &str, options: &str) -> String {
        let file = match self.cli_argument() {
            swarm::BUILT_IN => String::new(),
            file => format!(" {}", quoted(file)),
        };
        let chaos = if self.chaos { " --chaos" } else { "" };
        self.source
            .policies()
            .rewrite_command(&format!("dynamo-sim {verb}{file}{chaos}{options}{}", assignments(&self.set)))
    }

    /// Returns the name that the results of `file` get unless the scenario sets its own.
    #[cfg(feature = "cli")]
    pub(crate) fn default_name(file: &str) -> String {
        dynamo_sim_scenario::source::file_stem(file).into()
    }

    /// Returns the name that the results would get, even if the scenario is invalid or its text is truncated.
    #[cfg(feature = "cli")]
    pub(crate) fn intended_name(&self) -> String {
        use jsonc_parser::tokens::Token;
        if let Some((_, name)) = self.set.iter().rfind(|(path, _)| path == "name") {
            return name.replace(['"', '/'], "");
        }
        let mut scanner = jsonc_parser::Scanner::new(self.loader().text(), &Default::default());
        let mut depth = 0;
        let mut is_name = false;
        let mut is_value = false;
        while let Ok(Some(token)) = scanner.scan() {
            match &token {
                Token::OpenBrace | Token::OpenBracket => depth += 1,
                Token::CloseBrace | Token::CloseBracket => depth -= 1,
                Token::String(name) if is_name && is_value => {
                    return name.chars().filter(|c| !"/\0".contains(*c)).take(255).collect();
                }
                Token::String(field) => is_name = depth == 1 && field == "name",
                _ => {}
            }
            is_value = token == Token::Colon;
        }
        self.loader().stem().into()
    }

    /// Returns the command-line argument that names this scenario.
    pub(super) fn cli_argument(&self) -> &str {
        if self.loader().name() == STDIN_NAME { "-" } else { self.loader().name() }
    }

    /// Creates an [`Error::Input`] that names this scenario's file.
    pub(super) fn input_error(&self, reason: String) -> Error {
        Error::for_file(self.loader().name())(reason)
    }

    /// Returns the first and last requested seed. A count of seeds starts at `default_seed`, the scenario's seed.
    pub(super) fn seed_bounds(&self, default_seed: u64) -> Result<Option<(u64, u64)>, Error> {
        match self.seeds {
            Some(Seeds::Count(0)) => Err(self.input_error("at least one seed is required".into())),
            Some(Seeds::Range(first, last)) if first > last => {
                Err(self.input_error(format!("the seed range {first}..{last} is empty")))
            }
            seeds => Ok(seeds.map(|seeds| seeds.bounds(default_seed))),
        }
    }

    /// Validates the scenario. Also returns the first and last seed, if the caller has replaced the file's seeds.
    pub(super) fn load_validated(&self) -> Result<(Loaded, Option<(u64, u64)>), Error> {
        let (mut loaded, seeds) = if self.chaos {
            let seed = match self.seeds {
                Some(Seeds::Range(first, last)) if first == last => Some(first),
                Some(_) => {
                    return Err(
                        self.input_error("random faults require a single seed; use `check` to run many seeds".into())
                    );
                }
                None => None,
            };
            let source = self.loader();
            let swarm = swarm::Swarm::read_for(self.fault_generator, source, &self.set, swarm::Additions::Chaos)?;
            let (loaded, seed) = swarm.load_seed(seed)?;
            (loaded, Some((seed, seed)))
        } else {
            let loaded = dynamo_sim_scenario::load(self.loader(), &self.set)?;
            let seeds = self.seed_bounds(loaded.base.seed.0)?;
            (loaded, seeds)
        };
        if !self.shown_metrics.is_empty() {
            let parts = loaded.name_catalog();
            for name in &self.shown_metrics {
                loaded.show_config.add_columns(name, &parts).map_err(show_error(&name.to_string()))?;
            }
        }
        Ok((self.check_memory_limit(loaded)?, seeds))
    }

    /// Passes `loaded` through, unless the memory estimate of a setting exceeds the limit.
    pub(super) fn check_memory_limit(&self, loaded: Loaded) -> Result<Loaded, Error> {
        match loaded.settings.iter().map(|setting| &setting.needs).max_by_key(|estimate| estimate.bytes) {
            Some(largest) if largest.bytes > self.max_memory => {
                Err(Error::Memory { bytes: largest.bytes, reason: largest.limit_error(self.max_memory) })
            }
            _ => Ok(loaded),
        }
    }

    /// Plans the runs of all settings with all seeds.
    pub(super) fn build_campaign(&self) -> Result<Campaign, Error> {
        self.reject_setting_selection()?;
        let (loaded, seeds) = self.load_validated()?;
        let mut campaign = Campaign::from_scenario(loaded, seeds).map_err(|reason| self.input_error(reason))?;
        campaign.record_backlog();
        campaign.declare_user_metrics(self.user_metrics.clone());
        campaign.options.show = self.shown_metrics.iter().map(ShowEntry::to_string).collect();
        campaign.options.left_out.clone_from(&self.omissions);
        Ok(campaign)
    }

    /// Fails if a setting was selected, for operations that always cover all settings.
    pub(super) fn reject_setting_selection(&self) -> Result<(), Error> {
        if self.setting.is_some() || !self.axis_filters.is_empty() {
            return Err(self.input_error("only trace, replay and shrink support selecting a setting".into()));
        }
        Ok(())
    }
}

pub(super) fn show_error(name: &str) -> impl Fn(dynamo_sim_data::InputError) -> Error {
    move |reason| Error::input(format!("cannot show {name:?}: {reason}"))
}

impl fmt::Debug for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.loader().name();
        f.debug_struct("Scenario").field("name", &name).field("set", &self.set).finish_non_exhaustive()
    }
}
