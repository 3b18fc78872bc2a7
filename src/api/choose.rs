//! Bounds on metrics, and sweeps that add seeds until they can choose a setting or reach a precision.

use crate::campaign::verdicts::checklist::{Excuse, Omission};
use crate::campaign::verdicts::expect::expectations;
use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::{Error, Plan, Scenario, Sweep};
use crate::campaign::advice::axes::{CANDIDATES, FITS, QUORUM_PATHS, Role, is_of_fits};
use crate::campaign::advice::precision::FIRST_ANALYSIS;
use crate::campaign::advice::promise::{candidates, level_of, levels};
use crate::campaign::advice::ranking::RankBy;
use crate::campaign::advice::sampling::Sampling;
use crate::campaign::statistics::estimate::SEEDS_MIN;
use crate::campaign::{Campaign, MAX_RUNS, Replication};
use crate::measure::humanize::truncated_list;
use crate::scenario::decode::Decode;
use crate::scenario::effects::own_quorums;
use crate::scenario::errors::nearest;
use crate::scenario::levels::written;
use crate::scenario::show::parts::PHASES;
use crate::scenario::spec::Axis;
use crate::scenario::sweep::{axis_called, resolve_axis, written_name};
use crate::scenario::{Draft, Loaded, load, requirement};

/// The default budgets, in seeds for each setting.
const CHOICE_BUDGET: u64 = 80;
const PRECISION_BUDGET: u64 = 200;

pub(super) const NO_BOUNDS: &str = "no bounds to choose by: give some, like --require 'get.latency.p999<20ms', or write \
                                    expectations without `where` and `versus`";

const AXES: &str = "sweep.axes";

/// The options of a sweep that adds seeds adaptively or ranks its settings.
#[derive(Clone, Debug, Default)]
pub(super) struct Goal {
    pub precision: Option<f64>,
    pub budget: Option<u64>,
    rank_by: Option<String>,
}

impl Scenario {
    /// Adds a bound such as `get.latency.p999<20ms` or `ops.success in down>=99.9%`, or the name of a property. The bounds
    /// that are given in this way replace the expectations of the file.
    pub fn require(mut self, bound: &str) -> Result<Scenario, Error> {
        const EXPECT: &str = "expect";
        let expectation =
            requirement::parse(bound).map_err(|reason| Error::input(format!("bound {bound:?}: {reason}")))?;
        let earlier = self.set.iter().rposition(|(path, _)| path == EXPECT).map(|at| self.set.remove(at).1);
        if earlier.is_none() {
            self.left_out.extend(self.replaced_expectations());
        }
        let mut all: Vec<Json> = earlier.and_then(|all| serde_json::from_str(&all).ok()).unwrap_or_default();
        all.push(expectation);
        Ok(self.overrides([(EXPECT.into(), Json::Array(all).to_string())]))
    }

    /// The scenario's own expectations. One that is invalid with them has none to name.
    fn replaced_expectations(&self) -> Vec<Omission> {
        let has_any = Draft::read(self.sharing_source(), &self.set).is_ok_and(|draft| draft.says("expect"));
        let loaded = if has_any { load(self.sharing_source(), &self.set).ok() } else { None };
        let all = loaded.and_then(|loaded| expectations(&loaded).ok()).unwrap_or_default();
        all.iter()
            .map(|expectation| Omission::new(&expectation.text(0), "--require replaces the expectations", Excuse::User))
            .collect()
    }

    /// Ranks the settings of the [`Answer`](crate::Answer) by a metric, such as `put.latency.p99` or
    /// `put.latency.p99 in before`, or along an axis, such as `nodes`. `highest NAME` and `lowest NAME` set the
    /// direction of a metric. This ranking takes precedence over cost. An axis
    /// must have been added before the call.
    pub fn rank_by(mut self, metric_or_axis: &str) -> Result<Scenario, Error> {
        self.goal.rank_by = Some(metric_or_axis.trim().into());
        self.order(|| Ok(self.clone().overrides([("expect".into(), "[]".into())]).campaign()?.loaded))?;
        Ok(self)
    }

    /// Parses the ranking that `rank_by` requested. A name of both a metric and an axis means the metric.
    fn order(&self, loaded: impl FnOnce() -> Result<Loaded, Error>) -> Result<Option<RankBy>, Error> {
        let Some(text) = &self.goal.rank_by else { return Ok(None) };
        let wrong = |reason: &str| Err(Error::input(format!("cannot rank by {text:?}: {reason}")));
        let (direction, name) = RankBy::direction(text);
        let no_metric = match crate::scenario::metrics::query(name) {
            Ok(query) => {
                return Ok(Some(RankBy::Metric {
                    prefers_more: direction.unwrap_or(query.metric.is_more_better()),
                    query,
                }));
            }
            Err(reason) if direction.is_some() => {
                return wrong(&format!("only a metric takes `highest` or `lowest`: {reason}"));
            }
            Err(reason) => reason.to_string(),
        };
        let loaded = loaded()?;
        let axes = &loaded.base.sweep.axes;
        let called = axis_called(&resolve_axis(text, &loaded.base), axes.iter().map(|axis| &*axis.name));
        let names: Vec<&str> = axes.iter().map(|axis| written_name(&axis.name)).collect();
        match (axes.iter().position(|axis| Some(&*axis.name) == called), nearest(text, names.iter().copied())) {
            (Some(at), _) if axes[at].cases => wrong("cases are no choice: all of them must pass"),
            (Some(at), _) if Role::of(&axes[at]) == Role::Load => {
                wrong("a load is no choice; without --by, the answer says between which loads a bound breaks")
            }
            (Some(at), _) => Ok(Some(RankBy::axis(&loaded, at))),
            (None, Some(near)) => wrong(&format!("no such metric or axis; did you mean `{near}`?")),
            (None, None) if names.is_empty() => wrong(&no_metric),
            (None, None) => wrong(&format!("the axes are {}, and it is no metric: {no_metric}", names.join(", "))),
        }
    }

    /// Lets a sweep add seeds until the 95 % intervals of its headline latencies lie within `share` of their estimates,
    /// such as 0.02. Each setting gets at least 40 seeds, or the scenario's number of seeds if that is larger. Also
    /// sets the precision of [`nines`](Scenario::nines).
    pub fn precision(mut self, share: f64) -> Scenario {
        self.goal.precision = Some(share);
        self
    }

    /// Limits the seeds of each setting: by default 80 for [`choose`](Scenario::choose), and 200 for a sweep with a
    /// [`precision`](Scenario::precision). For [`nines`](Scenario::nines) the budget counts simulated failure episodes.
    pub fn budget(mut self, seeds: u64) -> Scenario {
        self.goal.budget = Some(seeds);
        self
    }

    /// Finds the cheapest setting that meets all bounds, in memory. Only a setting that may be the answer gets more
    /// than five seeds. A scenario without axes gets an axis with the usual choices of N, R and W.
    ///
    /// The status is `Passed` if some setting meets the bounds, `Violated` if all fail, and otherwise `Inconclusive`.
    pub fn choose(&self) -> Result<Sweep, Error> {
        self.plan_choice()?.sweep()
    }

    /// Plans the runs of [`choose`](Scenario::choose) without simulating them, so that the caller can write them to a
    /// directory, estimate their cost or distribute them.
    pub fn plan_choice(&self) -> Result<Plan, Error> {
        if self.goal.precision.is_some() {
            return Err(
                self.error("a choice adds seeds until its verdicts are sure; a precision goes with a sweep".into())
            );
        }
        let scenario = self.clone().with_candidates()?;
        let mut campaign = scenario.campaign()?;
        if scenario.set[self.set.len()..].iter().any(|(path, _)| path.ends_with(FITS)) {
            let notice = "only the best fit is used; `sweep --require` with the chosen setting tests the others";
            campaign.loaded.notices.push(format!("sweep.axes.{FITS}: {notice}"));
        }
        if scenario.set[self.set.len()..].iter().any(|(path, _)| path == AXES) {
            let notices = kept_quorums(&campaign.loaded);
            campaign.loaded.notices.extend(notices);
        }
        if campaign.requirements.is_empty() {
            return Err(self.error(NO_BOUNDS.into()));
        }
        let budget = self.goal.budget.or(self.seeds.map(|_| campaign.budget() as u64)).unwrap_or(CHOICE_BUDGET);
        scenario.plan(scenario.sampled(campaign, Sampling::Choice, budget)?)
    }

    /// Adds an axis of candidate values for N, R and W, unless the scenario has an axis other than cases (such as
    /// drills). A value is not varied if an override fixes it or no client uses it.
    fn with_candidates(self) -> Result<Scenario, Error> {
        // The scenario is loaded without its bounds, because its own N, R and W may rule a bound out.
        let probe = self.clone().overrides([("expect".into(), "[]".into())]).campaign()?;
        if probe.loaded.base.sweep.axes.iter().any(is_of_fits) {
            return self.overrides([(format!("sweep.axes.{FITS}"), "null".into())]).with_candidates();
        }
        let cases = &probe.loaded.base.sweep.axes;
        if !cases.iter().all(|axis| axis.cases) {
            return Ok(self);
        }
        let replication = &probe.loaded.base.cluster.replication;
        let own_levels =
            [written(replication.r, replication.read_level), written(replication.w, replication.write_level)];
        let has_levels = replication.read_level.is_some() || replication.write_level.is_some();
        let unused = own_quorums(&probe.loaded.base).map(|(_, is_unused)| is_unused);
        let is_fixed = [0, 1, 2].map(|at| unused[at] || self.set.iter().any(|(set, _)| set == QUORUM_PATHS[at]));
        if replication.per_region.is_some() {
            let regions = crate::scenario::name_table::NameTable::of(&probe.loaded.base).regions.len();
            return Ok(self.with_levels(regions, own_levels, [is_fixed[1], is_fixed[2]], cases));
        }
        let (config, _) = probe.config(0, probe.seeds.0).map_err(|reason| self.error(reason))?;
        let Replication { n, r, w, nodes, .. } = Replication::of(&config);
        let file_quorums = [n, r, w].map(u32::from);
        let fitting = candidates(file_quorums, nodes as u32).into_iter();
        let points = fitting.filter(|quorums| (0..3).all(|at| !is_fixed[at] || quorums[at] == file_quorums[at])).map(
            |quorums| {
                let value = |at: usize| match at {
                    1 | 2 if quorums == file_quorums || is_fixed[at] => own_levels[at - 1].clone(),
                    1 | 2 if has_levels => level_of(quorums[at], quorums[0]).map_or(json!(quorums[at]), Json::from),
                    _ => json!(quorums[at]),
                };
                let set: Json = (0..3).filter(|at| !is_fixed[*at]).map(|at| (QUORUM_PATHS[at], value(at))).collect();
                json!({ "label": label(&[0, 1, 2].map(value)), "set": set })
            },
        );
        let axis = json!({ "name": CANDIDATES, "points": points.collect::<Json>() });
        Ok(self.with_axis(axis, cases))
    }

    /// Replaces the sweep's axes by `axis`, followed by the axes in `cases`.
    fn with_axis(self, axis: Json, cases: &[Axis]) -> Scenario {
        let axes: Json = std::iter::once(axis).chain(cases.iter().map(Decode::encode)).collect();
        self.overrides([(AXES.into(), axes.to_string())])
    }

    /// Adds an axis of consistency levels that includes the scenario's own levels. Replication factors are not varied.
    fn with_levels(self, regions: usize, written: [Json; 2], is_fixed: [bool; 2], cases: &[Axis]) -> Scenario {
        let paths = [QUORUM_PATHS[1], QUORUM_PATHS[2]];
        let free: Vec<usize> = (0..2).filter(|at| !is_fixed[*at]).collect();
        if free.is_empty() {
            return self;
        }
        let pairs = levels(regions).into_iter().map(|pair| pair.map(Json::from)).chain([written]);
        let pairs = pairs.map(|pair| free.iter().map(|at| pair[*at].clone()).collect::<Vec<Json>>());
        let pairs: BTreeMap<String, Vec<Json>> = pairs.map(|pair| (label(&pair), pair)).collect();
        let points = pairs.into_iter().map(|(label, pair)| {
            let set: Json = free.iter().map(|at| paths[*at]).zip(pair).collect();
            json!({ "label": label, "set": set })
        });
        let name: Vec<&str> = free.iter().map(|at| ["read", "write"][*at]).collect();
        self.with_axis(json!({ "name": name.join("_"), "points": points.collect::<Json>() }), cases)
    }

    /// Plans the runs of a sweep, with adaptive sampling if a precision was requested.
    pub(super) fn sweep_campaign(&self) -> Result<Campaign, Error> {
        let campaign = self.campaign()?;
        let Some(target) = self.goal.precision else {
            return match self.goal.budget {
                Some(_) => Err(self.error("a budget goes with a precision or a choice".into())),
                None => self.ranked(campaign),
            };
        };
        if !(1e-6..=1.0).contains(&target) {
            return Err(self.error(format!("a precision is a share above 0 and at most 1, like 0.02 (got {target})")));
        }
        let first = campaign.budget().max(FIRST_ANALYSIS) as u64;
        let budget = self.goal.budget.unwrap_or(first.max(PRECISION_BUDGET));
        // The target is rounded to six decimals so that it survives a round trip through the journal.
        let sampling = Sampling::Precision { target: (target * 1e6).round() / 1e6, first: first.min(budget) as usize };
        self.sampled(campaign, sampling, budget)
    }

    fn sampled(&self, mut campaign: Campaign, sampling: Sampling, budget: u64) -> Result<Campaign, Error> {
        if budget < SEEDS_MIN as u64 {
            return Err(self.error(format!("a budget of {budget} is too small: a verdict needs {SEEDS_MIN} seeds")));
        }
        let runs = budget.saturating_mul(campaign.loaded.settings.len() as u64);
        if runs > MAX_RUNS {
            return Err(self.error(format!("a budget of {budget} seeds allows {runs} runs, more than {MAX_RUNS}")));
        }
        let last = campaign.seeds.0.checked_add(budget - 1);
        campaign.seeds.1 =
            last.ok_or_else(|| self.error(format!("a budget of {budget} seeds goes beyond the last seed")))?;
        campaign.sampling = sampling;
        self.ranked(campaign)
    }

    fn ranked(&self, mut campaign: Campaign) -> Result<Campaign, Error> {
        if self.goal.rank_by.is_some() && campaign.requirements.is_empty() {
            return Err(
                self.error("settings are ranked among those that meet the bounds, and there is no bound".into())
            );
        }
        campaign.options.by.clone_from(&self.goal.rank_by);
        campaign.rank_by = self.order(|| Ok(campaign.loaded.clone()))?;
        if let Some(RankBy::Metric { query, .. }) = &mut campaign.rank_by {
            let parts = campaign.loaded.parts();
            // Fault phases are not validated as windows. Without faults they simply give no ranking, and the answer
            // says so.
            let window = query.narrow.window.clone().filter(|name| !PHASES.contains(&name.as_str()));
            let narrow = crate::check::expectation::Narrow { window, ..query.narrow.clone() };
            parts
                .check(&super::Query { narrow, ..query.clone() })
                .map_err(|reason| Error::input(format!("cannot rank by \"{query}\": {reason}")))?;
            campaign.loaded.shown.store(query, &parts);
            *query = parts.stored_name(query);
        }
        Ok(campaign)
    }
}

/// Returns notices about client groups that set their own N, R or W, which the candidates therefore do not vary.
fn kept_quorums(loaded: &Loaded) -> Vec<String> {
    let kept = own_quorums(&loaded.base).into_iter().zip(["n", "r", "w"]).filter(|((groups, _), _)| !groups.is_empty());
    let notice = |((groups, _), field): ((Vec<&str>, bool), &str)| {
        let names = truncated_list(groups.iter().copied(), 4);
        let options: Vec<_> = groups.iter().map(|group| format!("--set clients.{group}.{field}=null")).collect();
        format!("clients {names} keep their own `{field}` in every candidate; `{}` lets it vary", options.join(" "))
    };
    kept.map(notice).collect()
}

/// Formats a candidate as `3/one/quorum`. A level without a name is called `own`, since it can only come from the
/// scenario itself.
fn label(values: &[Json]) -> String {
    values.iter().map(quorum_label).collect::<Vec<_>>().join("/")
}

fn quorum_label(value: &Json) -> String {
    match value {
        Json::String(name) => name.clone(),
        Json::Number(count) => count.to_string(),
        _ => "own".into(),
    }
}
