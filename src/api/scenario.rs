//! A scenario with its overrides, seeds and limits. Each action, such as `run` or `sweep`, is in a file of its own.

use crate::campaign::verdicts::checklist::Omission;
use std::fmt::{self, Display};
use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::{Value as Json, json};

use super::choose::Goal;
use super::stored_scenario::StoredRuns;
use super::{Error, Host, Policies, Seeds, Source, Threads};
use crate::campaign::Campaign;
use crate::results::command::{assignments, quoted};
use crate::scenario::json::MAX_BYTES;
use crate::scenario::short_forms::long_path;
use crate::scenario::show::name::ShownName;
use crate::scenario::source::{CachingSource, Disk};
use crate::scenario::text::read_stream;
use crate::scenario::{self, Draft, Loaded, memory_estimate, swarm};

/// The name of a scenario from standard input.
const STANDARD_INPUT: &str = "<stdin>";

/// An experiment: a cluster, its clients, faults and expectations, and perhaps the axes of a sweep.
///
/// A `Scenario` holds the unvalidated text. Each action, such as `run`, validates the text together with the overrides,
/// and reports all problems at once.
#[derive(Clone)]
pub struct Scenario {
    pub(super) source: Arc<dyn Source + Send>,
    /// The plain source that callers see in place of `source`. [`Scenario::with_source`] replaces both.
    pub(super) plain_source: Arc<dyn Source + Send>,
    pub(super) set: Vec<(String, String)>,
    pub(super) seeds: Option<Seeds>,
    pub(super) chaos: bool,
    pub(super) history: bool,
    pub(super) setting: Option<u32>,
    pub(super) points: Vec<(String, String)>,
    pub(super) goal: Goal,
    /// Further columns of the table of settings.
    pub(super) shown: Vec<ShownName>,
    pub(super) max_memory: u64,
    /// Where its file would be, if it was read from one.
    pub(super) file: Option<PathBuf>,
    /// What drills or `--require` have taken out of the user's scenario.
    pub(super) left_out: Vec<Omission>,
    pub(super) host: Arc<dyn Host>,
    /// The stored runs, if the scenario was restored from results.
    pub(super) stored: Option<Arc<StoredRuns>>,
}

impl Scenario {
    /// The name of the [`profile`](Scenario::profile), which [`open`](Scenario::open) understands.
    pub const PROFILE: &str = swarm::BUILT_IN;

    /// The size of the largest scenario or data file that is read, in bytes.
    pub const MAX_BYTES: usize = MAX_BYTES;

    /// Reads a scenario file. Paths of data files are relative to the scenario file.
    pub fn load(path: impl AsRef<Path>) -> Result<Scenario, Error> {
        let source = Disk::open(&path.as_ref().to_string_lossy()).map_err(Error::input)?;
        Ok(Scenario { file: Some(path.as_ref().into()), ..Scenario::from_source(source) })
    }

    /// A scenario from its JSON, in which comments are allowed. Data files are relative to the working directory.
    pub fn from_text(text: &str) -> Result<Scenario, Error> {
        Scenario::from_bytes("scenario.jsonc", text.into(), Path::new("."))
    }

    /// Reads a scenario from bytes. Error messages call the scenario `name`, and data files are relative to
    /// `directory`. Comments are allowed only if `name` ends in `.jsonc`.
    pub fn from_bytes(name: &str, bytes: Vec<u8>, directory: &Path) -> Result<Scenario, Error> {
        let source = Disk::of(name, bytes, directory).map_err(Error::input)?;
        let file = Path::new(name).file_name();
        Ok(Scenario { file: file.map(|name| directory.join(name)), ..Scenario::from_source(source) })
    }

    /// Reads a scenario from a stream, which messages call `<stdin>` and commands `-`.
    pub fn from_reader(reader: impl std::io::Read) -> Result<Scenario, Error> {
        let bytes = read_stream(reader, MAX_BYTES).map_err(super::input::unreadable(STANDARD_INPUT))?;
        Scenario::from_bytes(STANDARD_INPUT, bytes, Path::new("."))
    }

    /// The built-in profile of [`check`](Scenario::check), which draws the cluster's settings for each seed as well.
    pub fn profile() -> Scenario {
        Scenario::from_source(swarm::built_in())
    }

    /// A scenario whose text and data files come from a custom [`Source`].
    pub fn from_source(source: impl Source + Send + 'static) -> Scenario {
        let source = Arc::new(CachingSource::new(source.policies(), scenario::extends::resolved(Arc::new(source))));
        Scenario {
            plain_source: Arc::new(CachingSource::without_sharing(source.clone())),
            source,
            set: Vec::new(),
            seeds: None,
            chaos: false,
            history: false,
            setting: None,
            points: Vec::new(),
            goal: Goal::default(),
            shown: Vec::new(),
            left_out: Vec::new(),
            file: None,
            max_memory: memory_estimate::ALLOWED,
            host: Arc::new(Threads::default()),
            stored: None,
        }
    }

    /// Registers the policies that the scenario may refer to, replacing any registered before.
    pub fn policies(self, policies: &Policies) -> Scenario {
        let source = Arc::new(CachingSource::new(policies.clone(), Arc::clone(&self.source)));
        self.with_source(source)
    }

    pub(super) fn with_source(self, source: Arc<dyn Source + Send>) -> Scenario {
        Scenario { plain_source: Arc::new(CachingSource::without_sharing(Arc::clone(&source))), source, ..self }
    }

    /// The source of the scenario's name, text and data files.
    pub fn source(&self) -> &dyn Source {
        &*self.plain_source
    }

    /// The source whose runs share parsed data files. Their distributions only refer to shared samples, so neither this
    /// source nor a configuration built from it may be handed to a caller.
    pub(super) fn sharing_source(&self) -> &dyn Source {
        &*self.source
    }

    /// Overrides a field, as `--set` does: the value is JSON, or else a text such as `5s`.
    ///
    /// # Errors
    /// The scenario's text is not JSON, or there is no such field. Values are checked later, since they may depend on
    /// each other.
    pub fn set(self, path: &str, value: impl Display) -> Result<Scenario, Error> {
        let scenario = self.overrides([(path.into(), value.to_string())]);
        match Draft::read(scenario.sharing_source(), &scenario.set)?.understand() {
            Err(errors) if errors.unknown_fields().any(|field| long_path(path).starts_with(field)) => {
                Err(errors.into())
            }
            _ => Ok(scenario),
        }
    }

    /// Overrides several fields, whose problems are reported later with all others.
    pub fn overrides(mut self, overrides: impl IntoIterator<Item = (String, String)>) -> Scenario {
        self.set.extend(overrides.into_iter().map(|(path, value)| (long_path(&path), value)));
        self
    }

    /// Varies a field in a sweep. The axes that are given in this way replace those of the file.
    pub fn axis(mut self, name: &str, path: &str, values: impl IntoIterator<Item: Display>) -> Result<Scenario, Error> {
        const AXES: &str = "sweep.axes";
        let earlier = self.set.iter().rposition(|(path, _)| path == AXES).map(|at| self.set.remove(at).1);
        let mut axes: Vec<Json> = earlier.and_then(|axes| serde_json::from_str(&axes).ok()).unwrap_or_default();
        let value = |text: String| serde_json::from_str(&text).unwrap_or(Json::String(text));
        let values: Vec<Json> = values.into_iter().map(|item| value(item.to_string())).collect();
        axes.push(json!({ "name": name, "path": path, "values": values }));
        self.set(AXES, Json::Array(axes))
    }

    /// Adds a number to the screen, such as `anti_entropy.bytes` or `ops.success in cut of region:ap`. The runs store it.
    /// A topic, such as `hints`, adds its numbers. `tail` adds the [latency breakdown](super::Results::tail).
    ///
    /// # Errors
    /// The text is neither a [`Query`](crate::Query) nor a topic.
    pub fn show(mut self, metric: &str) -> Result<Scenario, Error> {
        self.shown.push(ShownName::parse(metric).map_err(cannot_show(metric))?);
        Ok(self)
    }

    /// Replaces the file's seeds by a single seed.
    pub fn seed(self, seed: u64) -> Scenario {
        self.seeds(seed..=seed)
    }

    /// Replaces the file's seeds by a range, or by a count of seeds that starts at the scenario's `seed`.
    pub fn seeds(self, seeds: impl Into<Seeds>) -> Scenario {
        Scenario { seeds: Some(seeds.into()), ..self }
    }

    /// Adds the random faults and settings that [`check`](Scenario::check) draws for the seed.
    pub fn chaos(self, chaos: bool) -> Scenario {
        Scenario { chaos, ..self }
    }

    /// Records the operations of a single run, as `measure.history` does.
    pub fn history(self, history: bool) -> Scenario {
        Scenario { history, ..self }
    }

    /// Chooses the setting to trace, replay or shrink by its number, from 0.
    pub fn setting(self, number: u32) -> Scenario {
        Scenario { setting: Some(number), ..self }
    }

    /// Chooses the setting to trace, replay or shrink by its value on an axis.
    pub fn setting_with(mut self, axis: &str, value: impl Display) -> Scenario {
        self.points.push((axis.into(), value.to_string()));
        self
    }

    /// The limit for the estimated memory of a run, in bytes; by default 4 GiB.
    pub fn max_memory(self, bytes: u64) -> Scenario {
        Scenario { max_memory: bytes, ..self }
    }

    /// Sets the host, which controls threads, cancellation and progress reports; by default there is a thread for each
    /// CPU.
    pub fn host(self, host: Arc<dyn Host>) -> Scenario {
        Scenario { host, ..self }
    }

    /// The shell command that applies the subcommand `verb`, such as `run`, to this scenario.
    pub fn command(&self, verb: &str) -> String {
        self.command_with(verb, "")
    }

    pub(super) fn command_with(&self, verb: &str, options: &str) -> String {
        let file = match self.argument() {
            swarm::BUILT_IN => String::new(),
            file => format!(" {}", quoted(file)),
        };
        let chaos = if self.chaos { " --chaos" } else { "" };
        self.source.policies().command(&format!("dynamo-sim {verb}{file}{chaos}{options}{}", assignments(&self.set)))
    }

    /// The name that the results of a file have unless its scenario gives another.
    #[cfg(feature = "cli")]
    pub(crate) fn default_name(file: &str) -> String {
        scenario::source::stem_of(file).into()
    }

    /// The name that its results would have, even if the scenario is invalid or its text is cut off.
    #[cfg(feature = "cli")]
    pub(crate) fn intended_name(&self) -> String {
        use jsonc_parser::tokens::Token;
        if let Some((_, name)) = self.set.iter().rfind(|(path, _)| path == "name") {
            return name.replace(['"', '/'], "");
        }
        let mut scanner = jsonc_parser::Scanner::new(self.source.text(), &Default::default());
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
        self.source.stem().into()
    }

    /// The command-line argument that names this scenario.
    pub(super) fn argument(&self) -> &str {
        if self.source.name() == STANDARD_INPUT { "-" } else { self.source.name() }
    }

    /// Turns a reason into an error about this scenario.
    pub(super) fn error(&self, reason: String) -> Error {
        Error::about(self.source.name())(reason)
    }

    /// The first and the last requested seed. A count of seeds starts at `default_seed`, the scenario's seed.
    pub(super) fn seed_bounds(&self, default_seed: u64) -> Result<Option<(u64, u64)>, Error> {
        match self.seeds {
            Some(Seeds::Count(0)) => Err(self.error("at least one seed is needed".into())),
            Some(Seeds::Range(first, last)) if first > last => Err(self.error("the range of seeds is empty".into())),
            seeds => Ok(seeds.map(|seeds| seeds.bounds(default_seed))),
        }
    }

    /// Validates the scenario. Also returns the first and last seed, if the caller has replaced the file's seeds.
    pub(super) fn loaded(&self) -> Result<(Loaded, Option<(u64, u64)>), Error> {
        let (mut loaded, seeds) = if self.chaos {
            let seed = match self.seeds {
                Some(Seeds::Range(first, last)) if first == last => Some(first),
                Some(_) => return Err(self.error("random faults are drawn for one seed; `check` runs many".into())),
                None => None,
            };
            let (loaded, seed) = swarm::load(self.sharing_source(), &self.set, seed)?;
            (loaded, Some((seed, seed)))
        } else {
            let loaded = scenario::load(self.sharing_source(), &self.set)?;
            let seeds = self.seed_bounds(loaded.base.seed.0)?;
            (loaded, seeds)
        };
        if !self.shown.is_empty() {
            let parts = loaded.parts();
            for name in &self.shown {
                loaded.shown.add_columns(name, &parts).map_err(cannot_show(&name.to_string()))?;
            }
        }
        Ok((self.affordable(loaded)?, seeds))
    }

    pub(super) fn affordable(&self, loaded: Loaded) -> Result<Loaded, Error> {
        match loaded.settings.iter().map(|setting| &setting.needs).max_by_key(|needs| needs.bytes) {
            Some(most) if most.bytes > self.max_memory => {
                Err(Error::Memory { bytes: most.bytes, reason: most.refusal(self.max_memory) })
            }
            _ => Ok(loaded),
        }
    }

    /// Plans the runs of all settings with all seeds.
    pub(super) fn campaign(&self) -> Result<Campaign, Error> {
        self.refuse_a_choice()?;
        let (loaded, seeds) = self.loaded()?;
        let mut campaign = Campaign::from_scenario(loaded, seeds).map_err(|reason| self.error(reason))?;
        campaign.record_backlog();
        campaign.options.show = self.shown.iter().map(ShownName::to_string).collect();
        campaign.options.left_out.clone_from(&self.left_out);
        Ok(campaign)
    }

    pub(super) fn refuse_a_choice(&self) -> Result<(), Error> {
        if self.setting.is_some() || !self.points.is_empty() {
            return Err(self.error("a setting can be chosen only for trace, replay and shrink".into()));
        }
        Ok(())
    }
}

pub(super) fn cannot_show(name: &str) -> impl Fn(scenario::input_error::InputError) -> Error {
    move |reason| Error::input(format!("cannot show {name:?}: {reason}"))
}

impl fmt::Debug for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.source.name();
        f.debug_struct("Scenario").field("name", &name).field("set", &self.set).finish_non_exhaustive()
    }
}

impl From<u64> for Seeds {
    fn from(count: u64) -> Seeds {
        Seeds::Count(count)
    }
}

impl From<RangeInclusive<u64>> for Seeds {
    fn from(range: RangeInclusive<u64>) -> Seeds {
        Seeds::Range(*range.start(), *range.end())
    }
}

impl From<Range<u64>> for Seeds {
    fn from(range: Range<u64>) -> Seeds {
        if range.is_empty() { Seeds::Count(0) } else { Seeds::Range(range.start, range.end - 1) }
    }
}
