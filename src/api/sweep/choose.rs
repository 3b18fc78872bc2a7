//! Bounds on metrics, and adaptive sweeps that add seeds until they can choose a setting or reach a precision.

use std::collections::BTreeMap;

use dynamo_sim_campaign::advice::{
    CANDIDATES_AXIS, FIRST_ANALYSIS_SEEDS, FIT_AXIS, QUORUM_PATHS, RankBy, Role, Sampling, candidate_levels,
    candidate_quorums, is_fit_axis, level_name,
};
use dynamo_sim_campaign::runs::Better;
use dynamo_sim_campaign::statistics::MIN_SEEDS;
use dynamo_sim_campaign::verdicts::{Omission, OmissionKind, expectations};
use dynamo_sim_campaign::{Campaign, MAX_RUNS, Replication};
use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_data::nearest;
use dynamo_sim_scenario::analysis::{encode_level, quorum_overrides};
use dynamo_sim_scenario::metrics::requirement;
use dynamo_sim_scenario::show::FAULT_PHASES;
use dynamo_sim_scenario::spec::{Axis, ReplicaSource};
use dynamo_sim_scenario::sweep::{find_axis, original_axis_name, resolve_axis};
use dynamo_sim_scenario::{Decode, Draft, Loaded, load};
use serde_json::{Value as Json, json};

use crate::api::{Error, Plan, Scenario, Sweep};

/// The default limits on the seeds per setting: for `choose`, and for a sweep with a target precision.
const CHOICE_BUDGET: u64 = 80;
const PRECISION_BUDGET: u64 = 200;

pub(in crate::api) const NO_BOUNDS_ERROR: &str = "`choose` requires at least one bound; pass one such as --require \
'get.latency.p999<20ms', or add an expectation that uses neither `where` nor `versus`";

const AXES: &str = "sweep.axes";

/// The options of a sweep that adds seeds adaptively or ranks its settings.
#[derive(Clone, Debug, Default)]
pub(in crate::api) struct SweepGoal {
    pub precision: Option<f64>,
    pub budget: Option<u64>,
    rank_by: Option<String>,
}

impl Scenario {
    /// Adds a bound, such as `get.latency.p999<20ms` or `ops.success in down>=99.9%`, or the name of a property. Bounds
    /// added this way replace the expectations of the file.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the bound cannot be parsed.
    pub fn require(mut self, bound: &str) -> Result<Scenario, Error> {
        const EXPECT: &str = "expect";
        let expectation =
            requirement::parse(bound).map_err(|reason| Error::input(format!("invalid bound {bound:?}: {reason}")))?;
        let previous = self.set.iter().rposition(|(path, _)| path == EXPECT).map(|index| self.set.remove(index).1);
        if previous.is_none() {
            self.omissions.extend(self.replaced_expectations());
        }
        let mut bounds: Vec<Json> = previous.and_then(|bounds| serde_json::from_str(&bounds).ok()).unwrap_or_default();
        bounds.push(expectation);
        Ok(self.overrides([(EXPECT.into(), Json::Array(bounds).to_string())]))
    }

    /// Lists the scenario's own expectations as omissions. The list is empty if the scenario is invalid with them.
    fn replaced_expectations(&self) -> Vec<Omission> {
        let has_any = Draft::read(self.loader(), &self.set).is_ok_and(|draft| draft.says("expect"));
        let loaded = if has_any { load(self.loader(), &self.set).ok() } else { None };
        let replaced = loaded.and_then(|loaded| expectations(&loaded).ok()).unwrap_or_default();
        replaced
            .iter()
            .map(|expectation| {
                Omission::new(&expectation.text(0), "--require replaces the expectations", OmissionKind::ExcludedByUser)
            })
            .collect()
    }

    /// Ranks the settings of the [`Answer`](crate::Answer) by a metric, such as `put.latency.p99` or
    /// `put.latency.p99 in before`, or along an axis, such as `nodes`.
    ///
    /// `highest NAME` and `lowest NAME` set the direction of a metric. This ranking takes precedence over cost. An axis
    /// must have been added before this call.
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if there is no such metric or axis, if the axis varies cases or the load, or if a direction
    ///   is given for an axis.
    /// - [`Error::Scenario`] or [`Error::Memory`] as for [`validate`](Scenario::validate), if the name is not a metric
    ///   and the scenario is loaded to look up its axes.
    pub fn rank_by(mut self, metric_or_axis: &str) -> Result<Scenario, Error> {
        self.goal.rank_by = Some(metric_or_axis.trim().into());
        self.parse_ranking(|| Ok(self.clone().overrides([("expect".into(), "[]".into())]).build_campaign()?.loaded))?;
        Ok(self)
    }

    /// Parses the ranking that `rank_by` requested. If a metric and an axis share the name, the metric wins.
    fn parse_ranking(&self, loaded: impl FnOnce() -> Result<Loaded, Error>) -> Result<Option<RankBy>, Error> {
        let Some(text) = &self.goal.rank_by else { return Ok(None) };
        let invalid = |reason: &str| Err(Error::input(format!("cannot rank by {text:?}: {reason}")));
        let (direction, name) = RankBy::parse_direction(text);
        let metric_error = match dynamo_sim_scenario::metrics::parse_query(name) {
            Ok(query) => {
                let is_more_better = match query.metric {
                    Metric::User(name) => {
                        self.user_metrics.get(name.as_str()).is_some_and(|metric| metric.better == Some(Better::Higher))
                    }
                    _ => query.metric.is_more_better(),
                };
                return Ok(Some(RankBy::Metric { prefers_more: direction.unwrap_or(is_more_better), query }));
            }
            Err(reason) if direction.is_some() => {
                return invalid(&format!("`highest` and `lowest` apply only to metrics: {reason}"));
            }
            Err(reason) => reason.to_string(),
        };
        let loaded = loaded()?;
        let axes = &loaded.base.sweep.axes;
        let axis_name = find_axis(&resolve_axis(text, &loaded.base), axes.iter().map(|axis| &*axis.name));
        let names: Vec<&str> = axes.iter().map(|axis| original_axis_name(&axis.name)).collect();
        match (axes.iter().position(|axis| Some(&*axis.name) == axis_name), nearest(text, names.iter().copied())) {
            (Some(index), _) if axes[index].cases => invalid(
                "this axis sets `cases`, so its values are tests that must all pass, not alternatives; rank by another \
                 axis or a metric",
            ),
            (Some(index), _) if Role::from_axis(&axes[index]) == Role::Load => invalid(
                "cannot rank settings by an axis that varies the load; omit --by to see the load at which a bound \
                 starts to fail",
            ),
            (Some(index), _) => Ok(Some(RankBy::from_axis(&loaded, index))),
            (None, Some(suggestion)) => invalid(&format!("unknown metric or axis; did you mean `{suggestion}`?")),
            (None, None) if names.is_empty() => invalid(&metric_error),
            (None, None) => invalid(&format!("{metric_error}; or rank by an axis ({})", names.join(", "))),
        }
    }

    /// Makes a sweep add seeds until the 95 % intervals of its headline latencies lie within a fraction of their
    /// estimates, such as 0.02.
    ///
    /// Each setting gets at least 40 seeds, or the scenario's number of seeds if that is larger. Also sets the
    /// precision of [`nines`](Scenario::nines).
    pub fn precision(mut self, fraction: f64) -> Scenario {
        self.goal.precision = Some(fraction);
        self
    }

    /// Limits the seeds of each setting: by default 80 for [`choose`](Scenario::choose), and 200 for a sweep with a
    /// [`precision`](Scenario::precision). For [`nines`](Scenario::nines) the budget counts simulated failure episodes.
    pub fn budget(mut self, seeds: u64) -> Scenario {
        self.goal.budget = Some(seeds);
        self
    }

    /// Finds the cheapest setting that meets all bounds, in memory.
    ///
    /// Only a setting that may become the recommendation gets more than five seeds. A scenario without axes gets an
    /// axis with the usual choices of N, R and W. The status is `Passed` if some setting meets the bounds, `Violated`
    /// if all fail, and otherwise `Inconclusive`.
    ///
    /// # Errors
    ///
    /// Returns any error of [`plan_choice`](Scenario::plan_choice) or [`Plan::sweep`].
    ///
    /// # Examples
    ///
    /// ```
    /// use dynamo_sim::Scenario;
    ///
    /// let scenario = Scenario::from_text(r#"{
    ///   "version": 2, "duration": "400ms",
    ///   "cluster": { "nodes": 3, "versioning": "dotted", "replication": { "n": 3, "w": 2, "quorum": "strict" } },
    ///   "network": { "client": "0s", "within_region": { "exponential": { "mean": "5ms" } } },
    ///   "clients": [{ "rate": "500/s", "keys": 5, "mix": { "get": 1, "put": 1 } }]
    /// }"#)?;
    /// let scenario = scenario.axis("r", "cluster.replication.r", [1, 2])?;
    /// let choice = scenario.require("stale.reads=0")?.budget(12).choose()?;
    ///
    /// // R = 1 is cheaper, but only R + W > N rules out stale reads.
    /// let best = choice.answer().expect("a choice has an answer").best[0];
    /// assert_eq!(choice.settings()[best].value("r"), Some("2"));
    /// # Ok::<(), dynamo_sim::Error>(())
    /// ```
    pub fn choose(&self) -> Result<Sweep, Error> {
        self.plan_choice()?.sweep()
    }

    /// Plans the runs of [`choose`](Scenario::choose) without simulating them, so that the caller can write them to a
    /// directory, estimate their cost or distribute them.
    ///
    /// # Errors
    ///
    /// - Any error of [`validate`](crate::Scenario::validate).
    /// - [`Error::Input`] if there are no bounds, if a [`precision`](Scenario::precision) is set, or if the
    ///   [`budget`](Scenario::budget) is below five seeds or allows more than a million runs.
    pub fn plan_choice(&self) -> Result<Plan, Error> {
        if self.goal.precision.is_some() {
            return Err(self.input_error(
                "a precision applies only to `sweep`; `choose` adds seeds until its verdicts are conclusive".into(),
            ));
        }
        let scenario = self.clone().with_candidates()?;
        let mut campaign = scenario.build_campaign()?;
        if scenario.set[self.set.len()..].iter().any(|(path, _)| path.ends_with(FIT_AXIS)) {
            let notice = "`choose` uses only the best fit from `dynamo-sim fit`; to test the alternative fits, run `sweep \
                 --require` with the chosen setting";
            campaign.loaded.notices.push(Notice::new(NoticeKind::Input, format!("sweep.axes.{FIT_AXIS}: {notice}")));
        }
        if scenario.set[self.set.len()..].iter().any(|(path, _)| path == AXES) {
            let notices = fixed_quorum_notices(&campaign.loaded);
            campaign.loaded.notices.extend(notices.into_iter().map(|text| Notice::new(NoticeKind::FieldEffect, text)));
        }
        if campaign.requirements.is_empty() {
            return Err(self.input_error(NO_BOUNDS_ERROR.into()));
        }
        let budget = self.goal.budget.or(self.seeds.map(|_| campaign.budget() as u64)).unwrap_or(CHOICE_BUDGET);
        scenario.plan(scenario.apply_sampling(campaign, Sampling::Choice, budget)?)
    }

    /// Adds an axis of candidate values for N, R and W, unless the scenario already has an axis to choose along. Axes
    /// of cases, such as drills, do not count. N, R or W stays fixed if an override sets it, or if no client uses it.
    fn with_candidates(self) -> Result<Scenario, Error> {
        // Load the scenario without its bounds, which may be invalid for the file's own N, R and W but valid for a
        // candidate.
        let probe = self.clone().overrides([("expect".into(), "[]".into())]).build_campaign()?;
        if probe.loaded.base.sweep.axes.iter().any(is_fit_axis) {
            return self.overrides([(format!("sweep.axes.{FIT_AXIS}"), "null".into())]).with_candidates();
        }
        let cases = &probe.loaded.base.sweep.axes;
        if !cases.iter().all(|axis| axis.cases) {
            return Ok(self);
        }
        let replication = &probe.loaded.base.cluster.replication;
        let file_levels =
            [encode_level(replication.r, replication.read_level), encode_level(replication.w, replication.write_level)];
        let has_levels = replication.read_level.is_some() || replication.write_level.is_some();
        let unused = quorum_overrides(&probe.loaded.base).map(|(_, is_unused)| is_unused);
        let is_fixed =
            [0, 1, 2].map(|index| unused[index] || self.set.iter().any(|(set, _)| set == QUORUM_PATHS[index]));
        if replication.per_region.is_some() {
            let regions = dynamo_sim_scenario::NameTable::of(&probe.loaded.base).regions.len();
            return Ok(self.with_levels(regions, file_levels, [is_fixed[1], is_fixed[2]], cases));
        }
        let (config, _) = probe.config(0, probe.seeds.0).map_err(|reason| self.input_error(reason))?;
        let Replication { n, r, w, nodes, .. } = Replication::of(&config);
        let file_quorums = [n, r, w].map(u32::from);
        let mut max_n = nodes;
        for setting in &probe.loaded.settings {
            if let ReplicaSource::Sets(sets) = &setting.spec.cluster.placement.replicas {
                max_n = sets.iter().map(Vec::len).fold(max_n, usize::min);
            }
        }
        // A W below `dw` would look cheaper, but waits for just as many acknowledgements.
        let reaches_dw = |&[n, _, w]: &[u32; 3]| is_fixed[2] || replication.dw.is_none_or(|dw| w >= dw.resolve(n));
        let feasible = candidate_quorums(file_quorums, max_n as u32).into_iter().filter(reaches_dw);
        let points = feasible
            .filter(|quorums| (0..3).all(|index| !is_fixed[index] || quorums[index] == file_quorums[index]))
            .map(|quorums| {
                let value = |index: usize| match index {
                    1 | 2 if quorums == file_quorums || is_fixed[index] => file_levels[index - 1].clone(),
                    1 | 2 if has_levels => {
                        level_name(quorums[index], quorums[0]).map_or(json!(quorums[index]), Json::from)
                    }
                    _ => json!(quorums[index]),
                };
                let set: Json =
                    (0..3).filter(|index| !is_fixed[*index]).map(|index| (QUORUM_PATHS[index], value(index))).collect();
                json!({ "label": candidate_label(&[0, 1, 2].map(value)), "set": set })
            });
        let axis = json!({ "name": CANDIDATES_AXIS, "points": points.collect::<Json>() });
        Ok(self.with_axis(axis, cases))
    }

    /// Replaces the sweep's axes with `axis`, followed by the axes in `cases`.
    fn with_axis(self, axis: Json, cases: &[Axis]) -> Scenario {
        let axes: Json = std::iter::once(axis).chain(cases.iter().map(Decode::encode)).collect();
        self.overrides([(AXES.into(), axes.to_string())])
    }

    /// Adds an axis of consistency levels that includes the scenario's own levels. Replication factors are not varied.
    fn with_levels(self, regions: usize, file_levels: [Json; 2], is_fixed: [bool; 2], cases: &[Axis]) -> Scenario {
        let paths = [QUORUM_PATHS[1], QUORUM_PATHS[2]];
        let free: Vec<usize> = (0..2).filter(|index| !is_fixed[*index]).collect();
        if free.is_empty() {
            return self;
        }
        let pairs = candidate_levels(regions).into_iter().map(|pair| pair.map(Json::from)).chain([file_levels]);
        let pairs = pairs.map(|pair| free.iter().map(|index| pair[*index].clone()).collect::<Vec<Json>>());
        let pairs: BTreeMap<String, Vec<Json>> = pairs.map(|pair| (candidate_label(&pair), pair)).collect();
        let points = pairs.into_iter().map(|(label, pair)| {
            let set: Json = free.iter().map(|index| paths[*index]).zip(pair).collect();
            json!({ "label": label, "set": set })
        });
        let name: Vec<&str> = free.iter().map(|index| ["read", "write"][*index]).collect();
        self.with_axis(json!({ "name": name.join("_"), "points": points.collect::<Json>() }), cases)
    }

    /// Plans the runs of a sweep, with adaptive sampling if a precision was requested.
    pub(in crate::api) fn sweep_campaign(&self) -> Result<Campaign, Error> {
        let campaign = self.build_campaign()?;
        let Some(target) = self.goal.precision else {
            return match self.goal.budget {
                Some(_) => {
                    Err(self
                        .input_error("a budget applies only to `choose`, or to a sweep with a target precision".into()))
                }
                None => self.apply_ranking(campaign),
            };
        };
        if !(1e-6..=1.0).contains(&target) {
            return Err(self.input_error(format!(
                "precision must be a fraction between 0.000001 and 1 (for example 0.02), got {target}"
            )));
        }
        let first = campaign.budget().max(FIRST_ANALYSIS_SEEDS) as u64;
        let budget = self.goal.budget.unwrap_or(first.max(PRECISION_BUDGET));
        // The target is rounded to six decimals so that it survives a round trip through the journal.
        let sampling = Sampling::Precision { target: (target * 1e6).round() / 1e6, first: first.min(budget) as usize };
        self.apply_sampling(campaign, sampling, budget)
    }

    /// Sets the sampling rule, and extends the campaign's seeds to `budget` per setting.
    fn apply_sampling(&self, mut campaign: Campaign, sampling: Sampling, budget: u64) -> Result<Campaign, Error> {
        if budget < MIN_SEEDS as u64 {
            return Err(
                self.input_error(format!("budget must be at least {MIN_SEEDS} seeds to reach a verdict, got {budget}"))
            );
        }
        let runs = budget.saturating_mul(campaign.loaded.settings.len() as u64);
        if runs > MAX_RUNS {
            return Err(self.input_error(format!(
                "a budget of {budget} seeds allows {runs} runs, which exceeds the limit of {MAX_RUNS}"
            )));
        }
        let last = campaign.seeds.0.checked_add(budget - 1);
        campaign.seeds.1 = last.ok_or_else(|| {
            self.input_error(format!("a budget of {budget} seeds would exceed the largest possible seed"))
        })?;
        campaign.sampling = sampling;
        self.apply_ranking(campaign)
    }

    /// Applies the ranking that `rank_by` requested, and makes the runs store its metric.
    pub(super) fn apply_ranking(&self, mut campaign: Campaign) -> Result<Campaign, Error> {
        if self.goal.rank_by.is_some() && campaign.requirements.is_empty() {
            return Err(self.input_error(
                "ranking requires at least one bound, because only settings that meet the bounds are ranked".into(),
            ));
        }
        campaign.options.by.clone_from(&self.goal.rank_by);
        campaign.rank_by = self.parse_ranking(|| Ok(campaign.loaded.clone()))?;
        if let Some(RankBy::Metric { query, .. }) = &mut campaign.rank_by {
            let parts = campaign.loaded.name_catalog();
            // The windows `before`, `during`, `after` and `recovery` exist only if there are faults, but are accepted
            // regardless. Without faults they give no ranking, and the recommendation says so.
            let window = query.narrow.window.clone().filter(|name| !FAULT_PHASES.contains(&name.as_str()));
            let narrow = dynamo_sim_core::check::QueryFilter { window, ..query.narrow.clone() };
            parts
                .check_query(&crate::api::Query { narrow, ..query.clone() })
                .map_err(|reason| Error::input(format!("cannot rank by \"{query}\": {reason}")))?;
            campaign.loaded.show_config.ensure_stored(query, &parts);
            *query = parts.stored_query(query);
        }
        Ok(campaign)
    }
}

/// Returns notices about client groups that set their own N, R or W, which the candidates therefore do not vary.
fn fixed_quorum_notices(loaded: &Loaded) -> Vec<String> {
    let fixed =
        quorum_overrides(&loaded.base).into_iter().zip(["n", "r", "w"]).filter(|((groups, _), _)| !groups.is_empty());
    let notice = |((groups, _), field): ((Vec<&str>, bool), &str)| {
        let names = truncated_list(groups.iter().copied(), 4);
        let options: Vec<_> = groups.iter().map(|group| format!("--set clients.{group}.{field}=null")).collect();
        format!(
            "client groups that set their own `{field}` ({names}) keep it in every candidate setting; use `{}` to \
             let it vary",
            options.join(" ")
        )
    };
    fixed.map(notice).collect()
}

/// Formats a candidate's N, R and W, as in `3/one/quorum`. A level that is neither a name nor a count can only be the
/// scenario's own level, so it is shown as `own`.
fn candidate_label(values: &[Json]) -> String {
    values.iter().map(quorum_label).collect::<Vec<_>>().join("/")
}

fn quorum_label(value: &Json) -> String {
    match value {
        Json::String(name) => name.clone(),
        Json::Number(count) => count.to_string(),
        _ => "own".into(),
    }
}
