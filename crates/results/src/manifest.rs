//! The contents of `manifest.json` in every format: the provenance of the runs and the hashes of the files.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use dynamo_sim_campaign::SummaryOptions;
use dynamo_sim_campaign::advice::Sampling;
use dynamo_sim_campaign::runs::UserMetrics;
use dynamo_sim_data::encoding::{Named, is_default, null_as_some};
use dynamo_sim_scenario::HASH_PREFIX;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::provenance::{
    Build, DataHashes, FIRST_RELEASE, Header, Provenance, SECOND_RELEASE, changed_files, changed_user_metrics,
    describe_sampling, sanitize_for_terminal,
};

/// The format that this program writes. `docs/reference/results.md` lists what each format added.
pub(super) const FORMAT: u64 = 18;

/// The revision of the messages that this program stores. Increment it when messages are reworded but the version
/// stays the same. Within one revision, `compare` matches notices by their text, and `replay` checks the numbers in
/// messages.
pub(super) const MESSAGE_REVISION: u64 = 1;

/// An entry in the manifest's `recorded` list, which marks runs that were simulated for a sweep with different bounds.
/// It tells `replay` not to expect identical files, since a new sweep may store different data.
pub const REEVALUATED_MARKER: &str = "the numbers of an earlier sweep";

/// All fields of format 1.
const FORMAT_1_FIELDS: [&str; 7] = ["scenario_hash", "program", "set", "shard", "seeds", "digests", "files"];

/// Returns whether a manifest is in format 1, which has no hash of itself. Any field unknown to format 1 rules this
/// out, so corrupting the name of the hash field cannot disable the check.
pub(super) fn is_format_1(manifest: &Json) -> bool {
    manifest.as_object().is_some_and(|fields| {
        fields.contains_key("files") && fields.keys().all(|field| FORMAT_1_FIELDS.contains(&field.as_str()))
    })
}

/// The manifest of a results directory.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ManifestFile {
    /// The format version; missing in formats 1 and 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<u64>,
    /// The hash of the scenario and its overrides.
    pub scenario_hash: String,
    /// Name and version of the program that simulated the runs.
    pub program: String,
    /// The build ID, which identifies what that program simulates and measures.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<String>,
    /// The revision of the stored messages. It distinguishes programs that differ only in their wording.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) message_revision: Option<u64>,
    /// The value of each override, by path.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub set: Named<String>,
    /// All overrides in order, if a path was set twice, which `set` cannot represent. Since format 8.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set_in_order: Vec<(String, String)>,
    /// Whether the runs had `--chaos`. Since format 16.
    #[serde(default, skip_serializing_if = "is_default")]
    pub chaos: bool,
    /// The 1-based shard number and the shard count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<(u32, u32)>,
    /// The seeds that ran in at least one setting.
    pub seeds: Vec<u64>,
    /// The run digests, ordered by setting and then seed.
    pub digests: Vec<String>,
    /// The build that merged the runs, if a different build simulated them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub merged_by: Option<String>,
    /// The hash of each data file; null if they were not recorded.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "null_as_some")]
    pub data: Option<Option<DataHashes>>,
    /// The hash of the code of each policy in use.
    #[serde(default, skip_serializing_if = "is_default")]
    pub policies: DataHashes,
    /// The user's own metrics. Since format 18.
    #[serde(default, skip_serializing_if = "is_default")]
    pub user_metrics: UserMetrics,
    /// Present if runs are missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial: Option<PartialRuns>,
    /// Present if seeds were added adaptively.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sampling: Option<SamplingRule>,
    /// The series and metrics that the runs recorded on demand. Since format 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recorded: Vec<String>,
    /// The `--by` and `--show` options, if any. Since format 13.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<SummaryOptions>,
    /// The hash of each other file.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub files: Named<String>,
    /// The hash of the manifest without this field. Format 1 has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub xxh3: Option<String>,
}

/// How many of the planned runs are present.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PartialRuns {
    pub runs: u64,
    pub of: u64,
}

/// The rule by which seeds were added.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SamplingRule {
    rule: RuleName,
    /// The requested precision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    target: Option<f64>,
    /// The number of seeds in the first round.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    first: Option<usize>,
    /// The first and the last seed that the budget allows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seeds: Option<(u64, u64)>,
}

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum RuleName {
    Choice,
    Precision,
}

impl SamplingRule {
    /// Returns `None` for fixed seeds.
    pub(super) fn from_sampling(sampling: Sampling, seeds: Option<(u64, u64)>) -> Option<SamplingRule> {
        match sampling {
            Sampling::Fixed => None,
            Sampling::Choice => Some(SamplingRule { rule: RuleName::Choice, target: None, first: None, seeds }),
            Sampling::Precision { target, first } => {
                Some(SamplingRule { rule: RuleName::Precision, target: Some(target), first: Some(first), seeds })
            }
        }
    }

    pub(super) fn decode_sampling(rule: Option<&SamplingRule>) -> Sampling {
        match rule {
            Some(SamplingRule { rule: RuleName::Choice, .. }) => Sampling::Choice,
            Some(&SamplingRule { target: Some(target), first: Some(first), .. }) => {
                Sampling::Precision { target, first }
            }
            _ => Sampling::Fixed,
        }
    }
}

impl ManifestFile {
    /// Returns the format version, inferring it for formats 1 and 2.
    pub(super) fn format(&self) -> u64 {
        self.format.unwrap_or(if self.xxh3.is_none() { 1 } else { 2 })
    }

    /// Returns the path and value of each override, in the order applied.
    pub fn overrides(&self) -> &[(String, String)] {
        if self.set_in_order.is_empty() { &self.set.0 } else { &self.set_in_order }
    }

    /// Returns whether these stored results prevent `runs` from being written to their directory.
    pub fn conflicts_with(&self, runs: &Provenance) -> bool {
        self.describe_mismatch(runs).is_some() && !self.is_superseded_by(runs)
    }

    /// Returns whether the manifest belongs to a sweep, rather than a single run or a shard.
    pub fn is_sweep(&self) -> bool {
        self.files.get("runs.csv").is_some()
    }

    /// Returns whether `choose` produced these results.
    pub fn is_choice(&self) -> bool {
        SamplingRule::decode_sampling(self.sampling.as_ref()) == Sampling::Choice
    }

    /// Returns the build that simulated the runs.
    pub fn build(&self) -> Build {
        let default_id = match self.format() {
            1 => FIRST_RELEASE,
            2 => SECOND_RELEASE,
            _ => "unknown",
        };
        Build { program: self.program.clone(), mark: self.build.as_deref().unwrap_or(default_id).into() }
    }

    /// Returns whether `summary.json` lacks data that is computed from the tables when the results are opened.
    pub fn needs_upgrade(&self) -> bool {
        self.format() < 12
    }

    pub fn has_current_format(&self) -> bool {
        self.format() == FORMAT
    }

    /// Returns whether both results use the same wording in their messages.
    pub fn has_same_messages(&self, other: &ManifestFile) -> bool {
        self.build() == other.build() && self.message_revision == other.message_revision
    }

    /// Returns the hashes of the data files and policies, or `None` if they were not recorded.
    fn input_hashes(&self) -> Option<DataHashes> {
        let mut data = self.data.clone().unwrap_or_else(|| (self.format() >= 3).then(DataHashes::new))?;
        data.extend(self.policies.iter().map(|(name, hash)| (format!("{HASH_PREFIX}{name}"), hash.clone())));
        Some(data)
    }

    /// Returns the provenance of the runs.
    pub fn provenance(&self) -> Provenance {
        let Build { program, mark } = self.build();
        let planned = self.sampling.as_ref().and_then(|rule| rule.seeds).or_else(|| self.seed_range());
        let scenario_hash = self.scenario_hash.clone();
        let seeds = planned.unwrap_or_default();
        Provenance {
            header: Header { scenario_hash, program, seeds, shard: self.shard },
            mark,
            data: self.input_hashes(),
            partial: self.partial.as_ref().map(|partial| (partial.runs, partial.of)),
            sampling: SamplingRule::decode_sampling(self.sampling.as_ref()),
            aliases: Vec::new(),
            recorded: self.recorded.clone(),
            user_metrics: self.user_metrics.clone(),
            options: self.request.clone().unwrap_or_default(),
            has_chaos_flag: self.chaos,
        }
    }

    /// Returns the first and last seed that ran in any setting.
    pub fn seed_range(&self) -> Option<(u64, u64)> {
        Some((*self.seeds.first()?, *self.seeds.last()?))
    }

    /// Stores the provenance of `runs` in the manifest.
    pub(super) fn set_provenance(&mut self, runs: &Provenance) {
        self.program = runs.header.program.clone();
        self.build = Some(runs.mark.clone());
        self.merged_by = if runs.build() != Build::current() { Some(Build::current().to_string()) } else { None };
        let mut data = DataHashes::new();
        for (name, hash) in runs.data.iter().flatten() {
            match name.strip_prefix(HASH_PREFIX) {
                Some(policy) => self.policies.insert(policy.into(), hash.clone()),
                None => data.insert(name.clone(), hash.clone()),
            };
        }
        self.data = match runs.data {
            None => Some(None),
            Some(_) if data.is_empty() => None,
            Some(_) => Some(Some(data)),
        };
        self.chaos = runs.has_chaos_flag;
        self.recorded.clone_from(&runs.recorded);
        self.user_metrics.clone_from(&runs.user_metrics);
        self.request = Some(runs.options.clone()).filter(|options| *options != SummaryOptions::default());
        self.partial = runs.partial.map(|(runs, of)| PartialRuns { runs, of });
        self.sampling = SamplingRule::from_sampling(runs.sampling, Some(runs.header.seeds));
    }

    /// Returns whether the stored results have the same scenario as `runs` but a different build. Always false for a
    /// newer format, which may have files that this build would not find.
    pub(super) fn is_superseded_by(&self, runs: &Provenance) -> bool {
        runs.has_scenario_hash(&self.scenario_hash) && self.build() != runs.build() && self.format() <= FORMAT
    }

    pub fn has_scenario_and_build_of(&self, runs: &Provenance) -> bool {
        runs.has_scenario_hash(&self.scenario_hash) && self.build() == runs.build()
    }

    /// Describes the metrics that the stored results recorded on request and that `runs` lack.
    pub(super) fn describe_extra_metrics(&self, runs: &Provenance) -> Option<String> {
        let extra = self.recorded.iter().find(|name| !runs.has_recorded(name) && *name != REEVALUATED_MARKER)?;
        Some(sanitize_for_terminal(&format!("results that also recorded {extra}")))
    }

    /// Describes how the stored results differ from `runs`, or returns `None` if they are the same runs.
    pub(super) fn describe_mismatch(&self, runs: &Provenance) -> Option<String> {
        let provenance = self.provenance();
        let has_more_runs = match (provenance.partial, runs.partial) {
            (Some((stored, _)), Some((new, _))) => stored > new,
            (None, Some(_)) => true,
            (_, None) => false,
        };
        Some(if provenance.build() != runs.build() {
            format!("results from {} instead of {}", provenance.build(), runs.build())
        } else if !runs.has_scenario_hash(&self.scenario_hash) {
            "results for a different scenario, or with different --set or --require values".into()
        } else if let Some(files) = changed_files(provenance.data.as_ref(), runs.data.as_ref()) {
            format!("results produced with {files}")
        } else if let Some(metrics) = changed_user_metrics(&self.user_metrics, &runs.user_metrics) {
            format!("results produced {metrics}")
        } else if provenance.sampling != runs.sampling {
            format!("results of {}", describe_sampling(provenance.sampling))
        } else if provenance.header.seeds != runs.header.seeds {
            "results for different seeds".into()
        } else if provenance.header.shard != runs.header.shard {
            "results for a different shard".into()
        } else if has_more_runs {
            "results with more runs".into()
        } else {
            return None;
        })
    }
}

pub const MANIFEST: &str = "manifest.json";
