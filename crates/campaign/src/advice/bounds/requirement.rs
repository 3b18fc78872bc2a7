//! Collects the expectations that apply to every setting as bounds.

use dynamo_sim_core::check::{BoundKind, Expectation, Property, Query, QueryFilter, SeedAggregation, Subject};
use dynamo_sim_core::measure::{Metric, Unit, humanize};
use dynamo_sim_scenario::Loaded;

use super::reading::Reading;
use super::{Bound, comparison_symbol};
use crate::harms::zero_guarantees;
use crate::nines::Risks;
use crate::runs::facts::RunFacts;
use crate::runs::result::RunSummary;
use crate::statistics::latencies::Percentile;
use crate::verdicts::bound_rule;
use crate::verdicts::bound_rule::ClientSubset;
use crate::verdicts::sampled::{SampledQuery, SamplingCaveat, caveats_affect_verdict};
use crate::verdicts::untested::{OpportunityRule, Untested};

/// A bound, together with the data needed to evaluate it.
#[derive(Clone, PartialEq, Debug)]
pub struct Requirement {
    /// The bound as stored in results.
    pub bound: Bound,
    pub(super) target: Target,
    /// For a bound on the nines of durability or availability: the value for each setting, which is computed without a
    /// run. Empty for other bounds.
    pub(super) computed_nines: Vec<Reading>,
    /// The settings that it applies to, in order; `None` for all.
    pub(super) settings: Option<Vec<u32>>,
    /// For each setting, the clients (all, or one group) who are guaranteed never to suffer the bounded harm, or `None`
    /// if there is no such guarantee. Empty if no guarantee can meet this kind of bound.
    pub(super) guaranteed_clients: Vec<Option<QueryFilter>>,
    /// By setting: the rule that says whether its runs could have violated the bound.
    opportunity_rules: Vec<Option<OpportunityRule>>,
    /// The statistic over runs that the expectation names.
    pub(super) over: Option<SeedAggregation>,
    /// Whether a sweep passes only if every single run has enough samples for the metric. False for a bound from
    /// `--require`, where the samples of all runs count together.
    pub(super) needs_samples_per_run: bool,
    /// This bound, narrowed to each region and each group of clients.
    pub(in crate::advice) subsets: Vec<(ClientSubset, Requirement)>,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Target {
    Metric {
        query: Query,
        kind: BoundKind,
        limit: f64,
        percentile: Option<Percentile>,
        /// By setting: the query, if the user has scaled that setting down with `sample`.
        sampled: Vec<Option<SampledQuery>>,
    },
    /// The properties asserted in each setting.
    Properties {
        asserted: Vec<Vec<Property>>,
        is_all: bool,
        /// By setting: whether the setting is sampled, so that the absence of a violation proves nothing.
        has_sampling_caveat: Vec<bool>,
    },
}

/// Collects the expectations that act as bounds on every setting. Skips those with `where`, `versus` or `along`, which
/// describe particular settings. Also skips those that must hold for only some seeds, which merely show that something
/// can happen.
pub fn requirements(loaded: &Loaded, expectations: &[Expectation]) -> Vec<Requirement> {
    let mut requirements = Vec::new();
    for (index, (declared, expectation)) in loaded.base.expect.iter().zip(expectations).enumerate() {
        let is_setting_specific = declared.where_.is_some() || declared.versus.is_some() || declared.along.is_some();
        if is_setting_specific || matches!(expectation.over, Some(SeedAggregation::Some | SeedAggregation::Share(_))) {
            continue;
        }
        match &expectation.subject {
            Subject::Property { must_break: true, .. } => {}
            Subject::Property { properties, is_all, .. } => {
                let text =
                    if *is_all { "all properties".into() } else { declared.property.clone().unwrap_or_default() };
                let bound = Bound {
                    text,
                    expectation: index,
                    metric: None,
                    window: None,
                    limit: None,
                    is_upper: true,
                    comparison: None,
                    scope: None,
                };
                let target = Target::Properties {
                    asserted: properties.clone(),
                    is_all: *is_all,
                    has_sampling_caveat: Vec::new(),
                };
                requirements.push(Requirement::for_all_settings(bound, target));
            }
            Subject::Metric { query, bounds, .. } => {
                let limits = bounds.iter().filter_map(|bound| Some((bound.kind, expectation.bound_at(bound, 0)?)));
                let settings = loaded.base.has_cases().then(|| expectation.settings.clone());
                requirements.extend(limits.filter_map(|(kind, limit)| {
                    let requirement_for = |query: &Query| {
                        let base = Requirement::new(index, query, kind, limit)?.over(expectation.over);
                        Some(Requirement {
                            settings: settings.clone(),
                            guaranteed_clients: base.find_guaranteed_clients(loaded),
                            needs_samples_per_run: !loaded.has_required_bounds(),
                            ..base
                        })
                    };
                    let subsets = bound_rule::client_subsets(loaded, expectation).into_iter();
                    let subsets = subsets
                        .filter_map(|subset| requirement_for(&subset.query).map(|requirement| (subset, requirement)));
                    Some(Requirement { subsets: subsets.collect(), ..requirement_for(query)? })
                }));
            }
        }
    }
    for requirement in &mut requirements {
        let rule = |setting| OpportunityRule::new(loaded, &expectations[requirement.bound.expectation], setting);
        requirement.opportunity_rules = loaded.settings.iter().map(rule).collect();
    }
    if caveats_affect_verdict(loaded) {
        for requirement in &mut requirements {
            requirement.mark_sampled_settings(loaded);
        }
    }
    requirements
}

impl Requirement {
    fn for_all_settings(bound: Bound, target: Target) -> Requirement {
        let (computed_nines, guaranteed_clients, subsets) = Default::default();
        Requirement {
            bound,
            target,
            computed_nines,
            settings: None,
            guaranteed_clients,
            opportunity_rules: Vec::new(),
            over: None,
            needs_samples_per_run: false,
            subsets,
        }
    }

    /// Creates a requirement. Returns `None` for a comparison that is not one-sided, such as `close_to`.
    pub fn new(expectation: usize, query: &Query, kind: BoundKind, limit: f64) -> Option<Requirement> {
        let unit = query.metric.unit();
        let comparison = Some(kind);
        let sign = comparison_symbol(kind)?;
        let kind = match kind {
            BoundKind::Below | BoundKind::AtMost | BoundKind::Above | BoundKind::AtLeast => kind,
            BoundKind::Equals if limit == 0.0 => BoundKind::AtMost,
            BoundKind::Equals if limit == 1.0 && unit == Unit::Fraction => BoundKind::AtLeast,
            BoundKind::Equals | BoundKind::CloseTo => return None,
        };
        let bound = Bound {
            text: format!("{} {sign} {}", format_query(query), humanize::exact_with_unit(limit, unit)),
            expectation,
            metric: Some(query.metric.column()),
            window: query.narrow.window.clone(),
            limit: Some(limit),
            is_upper: matches!(kind, BoundKind::Below | BoundKind::AtMost),
            comparison,
            scope: format_scope(query),
        };
        // Other percentiles are tested as a fraction of slow operations. That does not work for a bound such as `max >
        // 1s`, which one slow operation per run satisfies.
        let percentile = Percentile::from_query(query).filter(|percentile| percentile.q < 1.0 || bound.is_upper);
        let target = Target::Metric { query: query.clone(), kind, limit, percentile, sampled: Vec::new() };
        Some(Requirement::for_all_settings(bound, target))
    }

    /// Applies the bound to the mean or median of the runs, if it would otherwise apply to each run.
    pub(super) fn over(mut self, over: Option<SeedAggregation>) -> Requirement {
        let suffix = match over {
            Some(SeedAggregation::Mean) => " (mean)",
            Some(SeedAggregation::Median) => " (median)",
            _ => return self,
        };
        if self.applies_to_each_run() && !self.forbids_any_event() {
            self.bound.text += suffix;
            self.over = over;
        }
        self
    }

    /// Returns the verdict on a run that could not have violated the bound, or `None` if it could.
    pub(in crate::advice) fn untested(&self, run: &RunSummary) -> Option<Untested> {
        let rule = self.opportunity_rules.get(run.setting as usize)?.as_ref()?;
        rule.untested(&|fact| run.fact(fact))
    }

    pub(super) fn zero_guarantees(&self) -> Vec<Property> {
        self.query().map_or_else(Vec::new, |query| {
            zero_guarantees(&query.metric.events().unwrap_or_else(|| query.metric.clone()))
        })
    }

    fn find_guaranteed_clients(&self, loaded: &Loaded) -> Vec<Option<QueryFilter>> {
        let properties = self.zero_guarantees();
        if properties.is_empty() || !self.bound.is_upper || !self.allows(0.0) {
            return Vec::new();
        }
        let group = self.query().and_then(|query| query.narrow.client.as_deref());
        let clients = loaded.settings.iter().map(|setting| {
            let has_all = |group: &Option<&str>| {
                properties.iter().all(|property| setting.spec.is_guaranteed_for(*group, *property))
            };
            [None].into_iter().chain(group.map(Some)).find(has_all)
        });
        clients.map(|group| Some(QueryFilter { client: group?.map(String::from), ..QueryFilter::default() })).collect()
    }

    fn mark_sampled_settings(&mut self, loaded: &Loaded) {
        let specs = loaded.settings.iter().map(|setting| &setting.spec);
        match &mut self.target {
            Target::Metric { query, sampled, .. } => {
                sampled.extend(specs.map(|spec| SampledQuery::new(loaded, spec, query)))
            }
            Target::Properties { is_all: true, .. } => {}
            Target::Properties { asserted, has_sampling_caveat, .. } => {
                has_sampling_caveat.extend(
                    specs
                        .zip(asserted)
                        .map(|(spec, properties)| SamplingCaveat::for_properties(spec, properties).is_some()),
                );
            }
        }
    }

    /// Returns whether this is a bound on the nines of durability or availability, which are computed rather than
    /// measured in a run.
    pub(crate) fn is_nines_bound(&self) -> bool {
        self.query().is_some_and(|query| matches!(query.metric, Metric::Nines(_)))
    }

    /// Stores the computed nines of the first `settings` settings, if this is a bound on nines.
    pub(crate) fn set_risks(&mut self, risks: &Risks, settings: usize) {
        let Some(&Query { metric: Metric::Nines(kind), .. }) = self.query() else { return };
        let reading = |setting: u32| match risks.value(setting, kind) {
            Some((value, true)) => Reading::AtLeast(value),
            Some((value, false)) => Reading::Value(value),
            None => Reading::Unknown,
        };
        self.computed_nines = (0..settings as u32).map(reading).collect();
    }

    /// Returns the latency percentile that the bound limits, if any.
    pub fn percentile(&self) -> Option<&Percentile> {
        match &self.target {
            Target::Metric { percentile, .. } => percentile.as_ref(),
            Target::Properties { .. } => None,
        }
    }

    /// Returns the measured quantity, or `None` for a property.
    pub fn query(&self) -> Option<&Query> {
        match &self.target {
            Target::Metric { query, .. } => Some(query),
            Target::Properties { .. } => None,
        }
    }

    /// Returns whether a value satisfies the bound.
    pub fn allows(&self, value: f64) -> bool {
        let Target::Metric { ref query, kind, limit, .. } = self.target else { return value == 0.0 };
        let slack = query.metric.unit().slack(limit);
        match kind {
            BoundKind::Below => value < limit,
            BoundKind::Above => value > limit,
            BoundKind::AtLeast => value >= limit - slack,
            BoundKind::AtMost | BoundKind::Equals | BoundKind::CloseTo => value <= limit + slack,
        }
    }

    /// Returns whether a measurement satisfies the bound. For a percentile, `value` is the fraction of operations over
    /// the limit.
    pub(crate) fn allows_reading(&self, value: f64) -> bool {
        match self.percentile() {
            Some(percentile) => (value <= (1.0 - percentile.q) * (1.0 + 1e-9)) == self.bound.is_upper,
            None => self.allows(value),
        }
    }
}

/// Formats a metric with the window, client group, nodes or fault that it is narrowed to.
pub(crate) fn format_query(query: &Query) -> String {
    query.to_string()
}

/// Formats the clients, nodes or step that a query is narrowed to.
pub(super) fn format_scope(query: &Query) -> Option<String> {
    let narrow = dynamo_sim_core::check::QueryFilter { window: None, ..query.narrow.clone() };
    narrow.to_string().strip_prefix(' ').map(String::from)
}
