//! The provenance of stored runs: the scenario with its overrides, the data files, the seeds and the build.
//!
//! These must match to merge, add or overwrite runs, but not to read results.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use dynamo_sim_campaign::advice::Sampling;
use dynamo_sim_campaign::runs::UserMetrics;
use dynamo_sim_campaign::{Campaign, SummaryOptions};
use dynamo_sim_core::kernel::ContextHash;
use dynamo_sim_scenario::HASH_PREFIX;
use dynamo_sim_scenario::generate::Generator;
use dynamo_sim_scenario::source::{Dialect, InDialect, Memory, Source};

/// The build ID, which identifies what this source simulates and measures. It is a hash of the metric names and of the
/// files in `tests/golden` that record the expected runs, metrics and stores. When these change, a test in
/// `tests/compat/stored.rs` prints the new value.
pub const BUILD: &str = "7f23c9b0dba4";

/// The 0.1.0 releases stored no build ID. They are distinguished by format and identified by commit.
pub(super) const FIRST_RELEASE: &str = "be0eea6";
pub(super) const SECOND_RELEASE: &str = "1b82a3f";

/// The ID of a build that has version 0.12.0 but computes digests like earlier versions.
const PREVIEW_OF_0_12: &str = "33d34945f9c5";

/// Returns the program's name and version.
pub fn program() -> String {
    format!("dynamo-sim {}", env!("CARGO_PKG_VERSION"))
}

/// A build of the simulator. Binaries compiled from the same source count as the same build on every machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Build {
    /// Name and version.
    pub program: String,
    /// The build ID; see [`BUILD`].
    pub mark: String,
}

impl Build {
    /// Returns the running build.
    pub fn current() -> Build {
        Build { program: program(), mark: BUILD.into() }
    }

    /// Returns the major and minor version.
    fn version(&self) -> Vec<u32> {
        self.program.split([' ', '.']).filter_map(|part| part.parse().ok()).take(2).collect()
    }

    /// Returns the rules by which this build reads a scenario.
    pub fn dialect(&self) -> Dialect {
        Dialect::from_release(&self.version())
    }

    /// Returns the rules by which `--chaos` generates a run in this build.
    pub fn fault_generator(&self) -> Generator {
        match self.version()[..] {
            [0, ..15] => Generator::IndependentFaults,
            [0, 15] => Generator::FirstEpisodes,
            [0, 16] => Generator::UnlimitedWipes,
            [0, 17] => Generator::NoAddedLostDisks,
            _ => Generator::Current,
        }
    }

    /// Returns a source for scenario text that this build stored, without its data files.
    pub fn scenario_source(&self, text: &str) -> Box<dyn Source> {
        Box::new(InDialect { source: Arc::new(Memory::new("scenario.jsonc", text)), dialect: self.dialect() })
    }

    /// Returns how this build hashes large causal contexts when it computes a run's digest.
    pub fn context_hash(&self) -> ContextHash {
        let minor = self.program.split_once(" 0.").and_then(|(_, rest)| rest.split('.').next()?.parse::<u32>().ok());
        let is_earlier = minor.is_some_and(|minor| minor < 12) || self.mark == PREVIEW_OF_0_12;
        if is_earlier { ContextHash::DotByDot } else { ContextHash::Summed }
    }
}

impl fmt::Display for Build {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&sanitize_for_terminal(&format!("{} (build {})", self.program, self.mark)))
    }
}

/// Replaces control characters in stored text with spaces, so that a terminal cannot interpret them.
pub(super) fn sanitize_for_terminal(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// The hash of each data file as 32 hexadecimal digits, keyed by its name in the scenario.
pub type DataHashes = BTreeMap<String, String>;

/// Returns the hashes of a scenario's data files and policies.
pub fn data_hashes(loaded: &dynamo_sim_scenario::Loaded) -> DataHashes {
    loaded.files.hashes.iter().map(|(name, hash)| (name.clone(), format!("{hash:032x}"))).collect()
}

/// Identifies the runs in a journal or directory. [`Provenance`] adds the build and the data files.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Header {
    /// The hash of the scenario and its overrides, as 32 hexadecimal digits.
    pub scenario_hash: String,
    /// Name and version.
    pub program: String,
    /// First and last seed.
    pub seeds: (u64, u64),
    /// The 1-based shard number and the shard count; `None` if the sweep is not sharded.
    pub shard: Option<(u32, u32)>,
}

impl Header {
    /// Creates a header for runs of this program.
    pub fn new(scenario_hash: String, seeds: (u64, u64), shard: Option<(u32, u32)>) -> Header {
        Header { scenario_hash, program: program(), seeds, shard }
    }

    /// Returns the reason, if any, why these runs cannot be merged with those of `other`. Ignores the shard.
    pub fn differs(&self, other: &Header) -> Option<String> {
        if self.program != other.program {
            return Some(format!("was written by {}, but you are running {}", self.program, other.program));
        }
        if self.scenario_hash != other.scenario_hash {
            return Some(
                "was written for a different scenario, or with different --set, --axis or --require values".into(),
            );
        }
        if self.seeds != other.seeds {
            let [found, expected] = [self.seeds, other.seeds].map(|(first, last)| format!("{first}..{last}"));
            return Some(format!("has seeds {found}, expected {expected}"));
        }
        None
    }
}

/// The origin of the runs in a journal or results directory: the scenario, seeds, build and data files.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Provenance {
    /// Scenario, program, seeds and shard.
    pub header: Header,
    /// The build ID; see [`BUILD`].
    pub mark: String,
    /// `None` if the data files were not recorded.
    pub data: Option<DataHashes>,
    /// If the sweep is incomplete: the number of runs present, and the number planned.
    pub partial: Option<(u64, u64)>,
    /// How many of the header's seeds each setting gets.
    pub sampling: Sampling,
    /// The hashes that earlier versions computed for the same scenario.
    pub(super) aliases: Vec<String>,
    /// The series and metrics that the runs recorded on demand.
    pub(super) recorded: Vec<String>,
    /// The user's own metrics that the runs have.
    pub user_metrics: UserMetrics,
    /// The summary options. Runs that differ only in these are the same runs.
    pub(super) options: SummaryOptions,
    /// Whether the runs had `--chaos`. Journals do not store this, because the scenario hash already differs.
    pub(super) has_chaos_flag: bool,
}

impl Provenance {
    /// Returns the provenance of a campaign, or one of its shards, in this build.
    pub fn from_campaign(campaign: &Campaign, shard: Option<(u32, u32)>) -> Provenance {
        let header = Header::new(format!("{:032x}", campaign.loaded.hash), campaign.seeds, shard);
        Provenance::with_data(header, campaign)
    }

    /// Creates a provenance for this build, with the hashes of the campaign's data files.
    pub(super) fn with_data(header: Header, campaign: &Campaign) -> Provenance {
        let data = data_hashes(&campaign.loaded);
        let aliases = campaign.loaded.legacy_hashes().map(|hash| format!("{hash:032x}")).collect();
        Provenance {
            data: Some(data),
            recorded: campaign.loaded.show_config.recorded_names(),
            user_metrics: campaign.user_metrics.clone(),
            options: campaign.options.clone(),
            has_chaos_flag: campaign.loaded.has_chaos_flag,
            aliases,
            sampling: campaign.sampling,
            ..Provenance::from(header)
        }
    }

    /// Returns whether the results keep their journal. They do only if a later sweep can extend it, which rules out
    /// another build's runs and partial results.
    pub fn keeps_journal(&self) -> bool {
        self.build() == Build::current() && self.partial.is_none()
    }

    /// Returns the metrics, series and histograms that the runs recorded on request.
    pub fn recorded(&self) -> &[String] {
        &self.recorded
    }

    /// Returns whether the runs recorded this metric, series or histogram on request.
    pub fn has_recorded(&self, name: &str) -> bool {
        self.recorded.iter().any(|recorded| recorded == name)
    }

    /// Returns the build that simulated the runs.
    pub fn build(&self) -> Build {
        Build { program: self.header.program.clone(), mark: self.mark.clone() }
    }

    /// Returns whether `stored` is the hash of the scenario and its overrides in this or an earlier version.
    pub(super) fn has_scenario_hash(&self, stored: &str) -> bool {
        self.header.scenario_hash == stored || self.aliases.iter().any(|alias| alias == stored)
    }

    /// Returns the header, with the scenario hash of `expected` if its own is an older hash of the same scenario.
    pub(super) fn upgraded_header(&self, expected: &Provenance) -> Header {
        let mut header = self.header.clone();
        if expected.has_scenario_hash(&header.scenario_hash) {
            header.scenario_hash.clone_from(&expected.header.scenario_hash);
        }
        header
    }

    /// Returns a string that identifies the runs within one build. It omits the aliases, which depend on whitespace.
    pub fn identity(&self) -> String {
        format!("{:?}", Provenance { aliases: Vec::new(), ..self.clone() })
    }

    /// Returns the reason, if any, why these runs cannot be merged with `expected`. Ignores the shard.
    pub fn differs(&self, expected: &Provenance) -> Option<String> {
        if self.build() != expected.build() {
            return Some(format!("was written by {}, but you are running {}", self.build(), expected.build()));
        }
        if self.sampling != expected.sampling {
            return Some(format!(
                "was written by {}, not by {}",
                describe_sampling(self.sampling),
                describe_sampling(expected.sampling)
            ));
        }
        let files = || changed_files(self.data.as_ref(), expected.data.as_ref());
        let missing = expected.recorded.iter().find(|name| !self.recorded.contains(name));
        self.upgraded_header(expected)
            .differs(&expected.header)
            .or_else(|| Some(format!("was produced with {}", files()?)))
            .or_else(|| {
                Some(format!("was produced {}", changed_user_metrics(&self.user_metrics, &expected.user_metrics)?))
            })
            .or_else(|| {
                Some(format!(
                    "the stored runs did not record {}; pass this metric to `--show` when starting the runs",
                    missing?
                ))
            })
    }
}

/// The provenance of runs in this build whose data files are not known.
impl From<Header> for Provenance {
    fn from(header: Header) -> Provenance {
        Provenance {
            header,
            mark: BUILD.into(),
            data: None,
            partial: None,
            sampling: Sampling::Fixed,
            aliases: Vec::new(),
            recorded: Vec::new(),
            user_metrics: UserMetrics::new(),
            options: SummaryOptions::default(),
            has_chaos_flag: false,
        }
    }
}

/// Describes the data files or policies that differ. Returns `None` if none do, or if either side lacks hashes.
pub(super) fn changed_files(first: Option<&DataHashes>, other: Option<&DataHashes>) -> Option<String> {
    let first = first?;
    let other = other?;
    let names = first.keys().chain(other.keys().filter(|name| !first.contains_key(*name)));
    let changed: Vec<&str> = names.filter(|name| first.get(*name) != other.get(*name)).map(String::as_str).collect();
    let kind = if changed.iter().all(|name| name.starts_with(HASH_PREFIX)) { "code" } else { "data" };
    if changed.is_empty() {
        return None;
    }
    Some(sanitize_for_terminal(&format!("different {kind} in {}", changed.join(", "))))
}

/// Describes how the user's metrics of `stored` runs differ from the `expected` ones, and what to pass instead. Returns
/// `None` if they do not.
pub(super) fn changed_user_metrics(stored: &UserMetrics, expected: &UserMetrics) -> Option<String> {
    let name = expected.keys().chain(stored.keys()).find(|name| stored.get(*name) != expected.get(*name))?;
    Some(sanitize_for_terminal(&match (stored.get(name), expected.get(name)) {
        (None, _) => format!("without the metric `user.{name}` (leave it out, or simulate those runs again with it)"),
        (_, None) => format!("with the metric `user.{name}` (pass its function again, or start over without it)"),
        _ => format!("with different code in `user.{name}` (restore the function, or simulate those runs again)"),
    }))
}

/// Describes a sampling rule for messages.
pub(super) fn describe_sampling(sampling: Sampling) -> String {
    match sampling {
        Sampling::Fixed => "a sweep with fixed seeds".into(),
        Sampling::Choice => "`choose`".into(),
        Sampling::Precision { target, first } => {
            format!("a sweep with --precision {target} and at least {first} seeds")
        }
    }
}
