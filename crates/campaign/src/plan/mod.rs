//! Plans the runs of a scenario ([`Campaign`]), and combines the finished runs into [`Results`].

use crate::advice::answer::AnswerExt;
use crate::verdicts::expect::for_single_run;
use dynamo_sim_scenario::Setting;
pub(crate) mod backfill;
mod evaluation;
mod idle_axes;
pub(crate) mod rounds;
mod sample_counts;

use std::collections::BTreeSet;
use std::sync::Arc;

use dynamo_sim_core::check::{Expectation, ExpectationResult, Property, Subject};
use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject, Precomputed, RunConfig};
use dynamo_sim_core::kernel::{ContextHash, mutant};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::{Loaded, build};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::advice::Advice;
use super::advice::axes::Contender;
use super::advice::bounds::Requirement;
use super::advice::evidence::{AdviceRequest, Evidence};
use super::advice::frontier::Frontier;
use super::advice::ranking::RankBy;
use super::advice::replication::Replication;
use super::advice::sampling::Sampling;
use super::advice::sequential_test::SequentialTest;
use super::aggregate::Aggregate;
use super::nines::Risks;
use super::runs::facts::Fact;
use super::runs::notices::load::predict_overload;
use super::runs::result::Checks;
use super::runs::status::Status;
use super::runs::summaries::RunSummaries;
use super::runs::user_metrics::{UserMetrics, user_query};
use super::verdicts::checklist::{Checklist, Omission};
use super::verdicts::{bound_rule, expect, in_flight, sampling_caveats};
use super::{advice, aggregate};
use crate::runs::status::StatusExt;

/// The maximum number of runs in one campaign. A larger request is assumed to be a typing error.
pub const MAX_RUNS: u64 = 1_000_000;

/// Options that affect the summary of results but no run.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct SummaryOptions {
    /// The ranking given with `--by`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The metrics given with `--show`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub show: Vec<String>,
    /// The items that drills or `--require` removed from the user's scenario.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<Omission>,
}

/// A validated plan to run each setting of a scenario with each seed.
#[derive(Clone, Debug)]
pub struct Campaign {
    /// The scenario and its settings.
    pub loaded: Loaded,
    /// The scenario's expectations, resolved for its settings.
    pub expectations: Vec<Expectation>,
    /// What each run must evaluate for the expectations.
    pub checks: Arc<Checks>,
    /// The first and last seed.
    pub seeds: (u64, u64),
    /// How many of these seeds each setting gets.
    pub sampling: Sampling,
    /// The expectations that are bounds for all settings.
    pub requirements: Vec<Requirement>,
    /// The metric or axis that ranks the settings in the answer; `None` to rank by cost.
    pub rank_by: Option<RankBy>,
    /// Whether there is an answer even for a single setting, a single seed, or bounds that are all properties.
    pub needs_answer: bool,
    /// The user's summary options. The manifest records them so that a replay can use them too.
    pub options: SummaryOptions,
    /// The user's own metrics that the runs have.
    pub user_metrics: UserMetrics,
    /// How large causal contexts are hashed into the digest. It differs from the default only while runs of an earlier
    /// build are repeated.
    pub context_hash: ContextHash,
    /// The computed durability and availability risks that expectations about nines need.
    risks: Arc<Risks>,
    /// Data computed for the first run and shared by the others, if there are several.
    pub precomputed: Arc<Precomputed>,
}

/// The results of all runs of a campaign.
#[derive(Clone, Debug)]
pub struct Results {
    /// The metrics of each run, and the distributions by setting.
    pub folded: Aggregate,
    /// Each run with its digest and its verdicts.
    pub kept: RunSummaries,
    /// The verdicts on the expectations.
    pub judgements: Vec<ExpectationResult>,
    /// The settings that no other dominates, if any compete.
    pub frontier: Option<Frontier>,
    /// The harms of each setting, and which settings meet the bounds.
    pub advice: Advice,
    /// Caveats about the runs, such as overloaded disks and links.
    pub notices: Vec<Notice>,
    pub checklist: Checklist,
}

/// Returns the notices from building a run, plus a prediction of overload.
fn notices_before_run(config: &RunConfig, built: Vec<Notice>) -> Vec<Notice> {
    let overload = predict_overload(config)
        .map(|text| Notice::new(NoticeKind::PredictedOverload, text).with_subject(NoticeSubject::OfferedLoad));
    built.into_iter().chain(overload).collect()
}

impl Campaign {
    /// Plans the runs of a scenario. `seeds` gives the first and the last seed; `None` uses the scenario's own.
    ///
    /// # Errors
    /// Fails if this build does not support an expectation, or there would be more than [`MAX_RUNS`] runs.
    pub fn from_scenario(loaded: Loaded, seeds: Option<(u64, u64)>) -> Result<Campaign, String> {
        let mut campaign = Campaign::without_nines(loaded, seeds)?;
        campaign.risks = Arc::new(Risks::compute(&campaign.loaded, &campaign.expectations)?);
        campaign.rebuild_requirements();
        Ok(campaign)
    }

    /// Rebuilds `requirements` from the expectations.
    pub fn rebuild_requirements(&mut self) {
        self.requirements = advice::bounds::requirements(&self.loaded, &self.expectations);
        for requirement in &mut self.requirements {
            requirement.set_risks(&self.risks, self.loaded.settings.len());
        }
    }

    /// Builds a campaign without estimates of nines and without bounds, for callers that only check runs.
    pub fn without_nines(loaded: Loaded, seeds: Option<(u64, u64)>) -> Result<Campaign, String> {
        let seeds = seeds.unwrap_or_else(|| loaded.base.sweep.seeds.bounds(loaded.base.seed.0));
        let runs = (seeds.1 - seeds.0).saturating_add(1).saturating_mul(loaded.settings.len() as u64);
        if runs > MAX_RUNS {
            return Err(format!("the number of runs must be at most {MAX_RUNS}, got {runs}"));
        }
        let expectations = expect::expectations(&loaded)?;
        let mut campaign = Campaign {
            checks: Arc::new(bound_rule::required_checks(&loaded, &expectations)),
            requirements: Vec::new(),
            risks: Arc::default(),
            loaded,
            expectations,
            seeds,
            sampling: Sampling::Fixed,
            rank_by: None,
            needs_answer: false,
            context_hash: ContextHash::default(),
            options: SummaryOptions::default(),
            user_metrics: UserMetrics::new(),
            precomputed: Arc::default(),
        };
        // An invalid configuration is reported later, when its run is to be simulated.
        if runs > 1
            && let Ok((first, _)) = campaign.config(0, seeds.0)
        {
            campaign.precomputed = Arc::new(Precomputed::of(&first));
        }
        Ok(campaign)
    }

    /// Returns the setting index and seed of each run, in order.
    pub fn jobs(&self) -> Vec<(usize, u64)> {
        let (first, last) = self.seeds;
        let settings = 0..self.loaded.settings.len();
        settings.flat_map(|setting| (first..=last).map(move |seed| (setting, seed))).collect()
    }

    /// Returns the maximum number of seeds per setting.
    pub fn budget(&self) -> usize {
        (self.seeds.1 - self.seeds.0) as usize + 1
    }

    /// Returns whether the campaign has exactly one run.
    pub fn is_single(&self) -> bool {
        self.loaded.settings.len() == 1 && self.seeds.0 == self.seeds.1
    }

    /// Makes runs also check the properties that the expectation `all` does not assert, because the results of a single
    /// run list them too.
    pub fn with_all_properties(mut self) -> Campaign {
        Arc::make_mut(&mut self.checks).add_unasserted(&self.expectations);
        self
    }

    /// Returns the scenario of one run, with the expectations that apply to its setting alone.
    pub fn standalone_spec(&self, setting: &Setting, seed: u64) -> Spec {
        let expectations = self.loaded.base.expect.iter().zip(&self.expectations);
        let expect = expectations.filter_map(|(declared, resolved)| for_single_run(declared, resolved, setting.number));
        Spec { expect: expect.collect(), ..setting.spec.single(seed) }
    }

    /// Declares the user's own metrics, and gives each a column.
    pub fn declare_user_metrics(&mut self, metrics: UserMetrics) {
        let shown = &mut self.loaded.show_config;
        for query in metrics.keys().filter_map(|name| user_query(name)) {
            if !shown.columns.contains(&query) {
                shown.columns.push(query.clone());
                shown.columns_by_name.push(vec![query]);
            }
        }
        self.user_metrics = metrics;
    }

    /// Returns a user's metric that an expectation, a column, a figure or the ranking names, but that is not declared.
    pub fn undeclared_user_metric(&self) -> Option<&Metric> {
        let ranked = self.rank_by.as_ref().and_then(RankBy::query);
        let queries = self.checks.queries.iter().chain(&self.loaded.show_config.user_metrics).chain(ranked);
        let mut metrics = queries.map(|query| &query.metric);
        metrics.find(|metric| matches!(metric, Metric::User(name) if !self.user_metrics.contains_key(name.as_str())))
    }

    /// Makes each run record whether its queues grow, so that bounds can be applied to the results later.
    pub fn record_backlog(&mut self) {
        Arc::make_mut(&mut self.checks).facts.insert(Fact::Backlog);
    }

    /// Returns the properties that expectations cover in the setting with this number.
    pub fn expected_properties(&self, number: u32) -> BTreeSet<Property> {
        let mut expected = BTreeSet::new();
        for expectation in &self.expectations {
            if let Subject::Property { properties, .. } = &expectation.subject
                && let Some(index) = expectation.settings.iter().position(|setting| *setting == number)
            {
                expected.extend(&properties[index]);
            }
        }
        expected
    }

    /// Builds the configuration of one run, and returns it with the notices about it.
    ///
    /// # Errors
    /// Fails if the setting passes validation but cannot be turned into a run.
    pub fn config(&self, setting: usize, seed: u64) -> Result<(RunConfig, Vec<Notice>), String> {
        self.config_for_spec(&self.loaded.settings[setting].spec, seed)
    }

    /// Like [`Campaign::config`], but takes the spec, such as one with a check's random values.
    pub fn config_for_spec(&self, spec: &Spec, seed: u64) -> Result<(RunConfig, Vec<Notice>), String> {
        let built = build::run_config(spec, seed, &self.loaded.files);
        let mut built = built.map_err(|errors| errors.join("\n"))?;
        built
            .notices
            .extend(mutant::planted().map(|mutant| Notice::new(NoticeKind::WrongGuarantee, mutant::notice(mutant))));
        built.config.context_hash = self.context_hash;
        built.config.precomputed = Arc::clone(&self.precomputed);
        let config = &mut built.config;
        let shown = &self.loaded.show_config;
        [config.series, config.numbers] =
            [&shown.series, &[&shown.extra_metrics[..], &shown.extra_histograms].concat()]
                .map(|queries| queries.iter().map(ToString::to_string).collect());
        config.records_tail = shown.records_tail;
        config.region_totals = aggregate::subsets::has_regions(config)
            || shown.extra_metrics.iter().any(|query| query.narrow.region().is_some());
        Ok((built.config, built.notices))
    }

    /// Configures the first run of each setting, so that errors are found before anything is simulated. Returns N, R
    /// and W by setting, and the distinct notices about the scenario and the runs.
    ///
    /// # Errors
    /// Fails if a setting passes validation but cannot be turned into a run.
    pub fn first_runs(&self) -> Result<(Vec<Replication>, Vec<Notice>), String> {
        let mut notices = self.loaded.notices.clone();
        notices.extend(self.risks.notices().into_iter().map(|text| Notice::new(NoticeKind::Estimate, text)));
        let mut seen: BTreeSet<String> = notices.iter().map(|notice| notice.text.clone()).collect();
        let mut replication = Vec::new();
        for setting in 0..self.loaded.settings.len() {
            let (config, built) = self.config(setting, self.seeds.0)?;
            let run_notices = notices_before_run(&config, built);
            replication.push(Replication::for_setting(&self.loaded.settings[setting].spec, &config));
            notices.extend(run_notices.into_iter().filter(|notice| seen.insert(notice.text.clone())));
        }
        Ok((replication, notices))
    }

    /// Returns the notices about the configuration of a setting's first run.
    ///
    /// # Errors
    /// Fails if the setting passes validation but cannot be turned into a run.
    pub fn configuration_notices(&self, setting: usize) -> Result<Vec<Notice>, InputError> {
        let (config, built) = self.config(setting, self.seeds.0).map_err(InputError::new)?;
        Ok(notices_before_run(&config, built))
    }

    /// Evaluates the finished runs and builds the results.
    ///
    /// # Errors
    /// Fails if rows stored outside memory cannot be read.
    pub fn conclude(&self, aggregate: Aggregate) -> Result<Results, String> {
        let mut summaries = aggregate.summaries_for_verdicts(&self.checks);
        let mut judgements = self.evaluate(&summaries);
        self.mark_violating(&mut summaries, &judgements);
        let evidence = self.collect_evidence(&aggregate).map_err(|error| error.to_string())?;
        let unrecovered = advice::evidence::recovery_warnings(&evidence);
        let contenders = Contender::for_all_settings(&self.loaded, self.seeds.0)?;
        let facts = advice::frontier::setting_facts(&self.loaded);
        let frontier = Frontier::with_ranking(&contenders, &facts, &evidence, self.rank_by.as_ref());
        self.pass_by_pooled_runs(&mut judgements, &summaries, &contenders, &evidence);
        self.name_inconclusive_seeds(&mut judgements, &summaries);
        let mut advice =
            Advice::new(contenders, evidence, self.advice_request(), self.sampling, &self.trial(), self.needs_answer);
        let sampling_notices = sampling_caveats::notices(&self.loaded, &self.expectations, &summaries, &judgements);
        let mut notices: Vec<_> =
            sampling_notices.into_iter().map(|text| Notice::new(NoticeKind::SampledCase, text)).collect();
        notices.extend(
            advice::notices::sweep_notices(&self.loaded, &aggregate, &mut advice).map_err(|error| error.to_string())?,
        );
        notices.extend(in_flight::notices(&self.loaded, &self.expectations, &summaries, &judgements));
        notices.extend(unrecovered.into_iter().map(|text| Notice::new(NoticeKind::Unrecovered, text)));
        Ok(Results {
            checklist: self.checklist(&judgements),
            folded: aggregate,
            kept: summaries,
            judgements,
            frontier,
            advice,
            notices,
        })
    }

    /// Extracts the per-run measurements on which the advice is based.
    ///
    /// # Errors
    /// Fails if rows stored outside memory cannot be read.
    pub fn collect_evidence(&self, aggregate: &Aggregate) -> std::io::Result<Evidence> {
        Evidence::from_aggregate(aggregate, self.loaded.settings.len(), self.advice_request(), self.trial().tail)
    }

    /// Returns the test of settings against bounds, which runs after each round for `choose` and once for any other
    /// sweep.
    pub fn trial(&self) -> SequentialTest<'_> {
        let schedule =
            if self.sampling == Sampling::Choice { self.sampling.analysis_schedule(self.budget()) } else { Vec::new() };
        SequentialTest::new(&self.requirements, self.loaded.settings.len(), schedule)
    }

    fn advice_request(&self) -> AdviceRequest<'_> {
        AdviceRequest { requirements: &self.requirements, rank_by: self.rank_by.as_ref() }
    }
}

impl Results {
    /// Returns the overall verdict. For `choose`, it is a pass if some setting meets the bounds, and a violation if all
    /// fail.
    pub fn verdict(&self) -> Status {
        self.checklist.status(match self.advice.answer.as_ref() {
            _ if self.kept.failed_runs().next().is_some() => Status::Failed,
            Some(answer) if self.advice.sampling == Sampling::Choice => answer.status(),
            _ => Status::from_judgements(
                &self.judgements,
                self.kept.as_slice().iter().any(|run| run.violated_step.is_some()),
            ),
        })
    }

    /// Returns the overall verdict as it appears in result files.
    pub fn status(&self) -> &'static str {
        self.verdict().key()
    }
}
