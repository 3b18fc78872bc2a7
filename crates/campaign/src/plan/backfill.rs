//! Derives what new bounds need from a stored run that was simulated without them.
//!
//! A row omits a metric both when there was nothing to measure and when it was not recorded. The two lead to different
//! verdicts, so an omitted metric is an error unless other numbers of the run show which case applies.

use std::sync::Arc;

use dynamo_sim_core::check::{Property, Query, QueryFilter};
use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::measure::{Distribution, Kind, Metric, MetricOp, MetricValue, Samples};
use dynamo_sim_scenario::show::NameCatalog;
use dynamo_sim_scenario::spec::Arrival;

use super::Campaign;
use crate::advice::ranking::RankBy;
use crate::aggregate::slice::stored_samples;
use crate::aggregate::{Record, Row};
use crate::runs::backlog::Backlog;
use crate::runs::bound_metrics::{adjust, percentile_with_failures};
use crate::runs::facts::{Fact, FactValue};
use crate::runs::opportunity::{Activity, LimitOpportunity, Need, ceiling, is_about_faults};
use crate::runs::region_timeline::RegionTimeline;
use crate::runs::result::RunSummary;
use crate::runs::{DoubtSet, unfinished};
use crate::statistics::latencies::{LatencyPool, Percentile};
use crate::statistics::reduction::RunContribution;
use crate::verdicts::bound_rule::counted_op;
use crate::verdicts::untested::removes_items;

/// Data that a bound needs but a stored run lacks.
#[derive(Debug)]
pub enum MissingData {
    Value(Box<Query>),
    /// The histogram or weight needed to pool the value across runs.
    Samples(Box<Query>),
    Property(Property),
    /// The facts that say which properties a run has tested.
    PropertyFacts,
}

impl MissingData {
    fn value(query: &Query) -> MissingData {
        MissingData::Value(Box::new(query.clone()))
    }

    fn samples(query: &Query) -> MissingData {
        MissingData::Samples(Box::new(query.clone()))
    }
}

/// Completes stored runs for the bounds and the ranking of a campaign.
pub struct Backfill<'a> {
    campaign: &'a Campaign,
    parts: NameCatalog,
}

impl<'a> Backfill<'a> {
    pub fn new(campaign: &'a Campaign) -> Backfill<'a> {
        Backfill { campaign, parts: campaign.loaded.name_catalog() }
    }

    /// Fills in the values, facts and histograms that the bounds and the ranking need. `record` must hold the run's
    /// whole row, including the parts that are read only on demand.
    pub fn complete(&self, record: &mut Record) -> Result<(), MissingData> {
        let checks = Arc::clone(&record.summary.checks);
        if let Some(error) = record.summary.failed.take() {
            record.summary = RunSummary::failed(record.summary.setting, record.summary.seed, &checks, error);
            return Ok(());
        }

        for (index, query) in checks.queries.iter().enumerate() {
            // Nines are computed from the scenario.
            if !matches!(query.metric, Metric::Nines(_)) {
                record.summary.values[index] = self.poolable_value(query, record)?;
            }
        }
        for (index, fact) in checks.facts.iter().enumerate() {
            if record.summary.facts[index] == FactValue::NotStored {
                record.summary.facts[index] = self.fact(fact, record)?;
            }
        }
        if let Some(query) = self.campaign.rank_by.as_ref().and_then(RankBy::query) {
            let value = self.poolable_value(query, record)?;
            // Store the value explicitly. The row may have held it only for an expectation that has since been removed.
            record.row.asked.push((query.clone(), value));
        }
        Ok(())
    }

    /// Returns a query's value, and ensures that the record has its samples and weight under the same query.
    fn poolable_value(&self, query: &Query, record: &mut Record) -> Result<MetricValue, MissingData> {
        let value = self.value(query, record)?;
        let Record { row, distributions, .. } = record;
        let Query { metric, narrow } = query;
        let was_requested = row.expected.iter().chain(&row.asked).any(|(requested, _)| requested == query);
        let is_pooled = matches!(metric.kind(), Kind::Share | Kind::Distribution) && metric.quantile() != Some(1.0);
        if was_requested
            || !is_pooled
            || metric.is_user_defined()
            || value == MetricValue::NothingToMeasure
            || Percentile::from_query(query).is_some()
        {
            return Ok(value);
        }

        if metric.quantile().is_some() || matches!(metric, Metric::FreshAt(_)) {
            stored_samples(query, false, row, distributions).ok_or_else(|| MissingData::samples(query))?;
        } else if value.number().is_some() && row.weight(metric, narrow).is_none() {
            let run = RunContribution::from_row(&self.parts.stored_query(query), 0, row, distributions);
            let weight = run.weight.ok_or_else(|| MissingData::samples(query))?;
            row.single_weights.push((query.clone(), MetricValue::Number(weight)));
        }
        Ok(value)
    }

    /// Returns a query's value. For a latency percentile, also ensures that the record has the histogram.
    fn value(&self, query: &Query, record: &mut Record) -> Result<MetricValue, MissingData> {
        let stored = self.parts.stored_query(query);
        let row = &record.row;
        let has_forgotten =
            |course: &RegionTimeline| course.notice_kinds.iter().any(|(_, kind)| kind == NoticeKind::ForgottenSessions);
        if matches!(query.metric, Metric::SessionViolations(_) | Metric::SessionPerMillion(_))
            && row.course.as_deref().is_some_and(has_forgotten)
        {
            return Err(MissingData::value(query));
        }
        let value = row.value(&query.metric, &query.narrow).or_else(|| stored_or_implied_value(&stored, row));
        if matches!(query.metric, Metric::SlowerThan(..)) && value.is_none() {
            let run = RunContribution::from_row(&stored, 0, row, &record.distributions);
            if run.value.number().is_some() {
                return Ok(run.value);
            }
        }
        let needs_histogram = value != Some(MetricValue::NothingToMeasure) && row.sample_factor() == 1;
        let percentile = match Percentile::from_query(query) {
            Some(percentile) if needs_histogram => percentile,
            _ => return value.ok_or_else(|| MissingData::value(query)),
        };

        if record.distributions.ranked_latencies(&percentile).is_none() {
            let pool =
                self.equivalent_pool(&percentile, &stored.narrow, record).ok_or_else(|| MissingData::samples(query))?;
            record.distributions.pools.insert(percentile.population, pool);
        }
        if let Some(value) = value {
            return Ok(value);
        }
        Ok(match RunContribution::from_row(query, 0, &record.row, &record.distributions).value {
            // Recompute the milliseconds as a live run does, by multiplying nanoseconds by 1e-6. Dividing by 1e6 can
            // give a result that differs in the last bit.
            MetricValue::Number(ms) => MetricValue::Number((ms * 1e6).round() * 1e-6),
            other => other,
        })
    }

    /// Returns the latencies of the same operations stored under another name, such as `during` for the only fault.
    fn equivalent_pool(&self, percentile: &Percentile, narrow: &QueryFilter, record: &Record) -> Option<LatencyPool> {
        let distribution = match percentile.metric.distribution()? {
            // A `LatencyPool` also counts the failures, so look up the distribution that includes them.
            Distribution::LatencyOk(_) => Distribution::Latency(percentile.population.class()),
            other => other,
        };
        let query = Query { metric: distribution.p99(), narrow: narrow.clone() };
        let is_fault = narrow.window.as_ref().is_some_and(|window| self.parts.fault_windows.contains(window));
        let Samples::Histogram(ok, failed) = stored_samples(&query, is_fault, &record.row, &record.distributions)?
        else {
            return None;
        };
        Some(LatencyPool { ok, failed })
    }

    fn fact(&self, fact: &Fact, record: &mut Record) -> Result<FactValue, MissingData> {
        match fact {
            Fact::ValueForBound(query) => Ok(FactValue::ValueForBound(self.value_for_bound(query, record)?)),
            Fact::Backlog => {
                let clients = &self.campaign.loaded.settings[record.summary.setting as usize].spec.clients;
                let are_closed = clients.iter().all(|group| matches!(group.arrival, Arrival::Closed { .. }));
                Ok(if are_closed { FactValue::Backlog(Backlog::ClosedLoop) } else { FactValue::NotStored })
            }
            Fact::Reads(Query { metric: Metric::FreshAt(after), narrow }) if *narrow == QueryFilter::default() => {
                let [_, reads] = record.distributions.freshness.counts_at(after.0);
                Ok(FactValue::Reads(reads))
            }
            Fact::Reads(query) | Fact::IsImprecise(query) => Err(MissingData::samples(query)),
            Fact::LimitOpportunity(query) => Ok(FactValue::LimitOpportunity(self.opportunity(query, record))),
            Fact::Doubts(query) => {
                let notices = record.row.course.as_deref().map_or_else(Vec::new, RegionTimeline::typed_notices);
                Ok(FactValue::Doubts(DoubtSet::from_notices(&notices, query.as_ref())))
            }
            Fact::Ceiling(query) => Ok(self.ceiling(query, record).map_or(FactValue::Absent, FactValue::Ceiling)),
            Fact::Opportunities | Fact::LateWrite => Err(MissingData::PropertyFacts),
        }
    }

    /// Whole-run counts stand in for those that a row lacks, since they are at least as high.
    fn ceiling(&self, query: &Query, Record { summary, row, .. }: &Record) -> Option<u64> {
        let has_warmup = self.campaign.loaded.settings[summary.setting as usize].spec.warmup.0 > 0;
        let narrow = self.parts.stored_query(query).narrow;
        ceiling(&query.metric, has_warmup, &|metric| {
            row.value(metric, &narrow).map_or(row.number(metric), MetricValue::number)
        })
    }

    /// A row has fewer details than a finished run, so whole-run numbers stand in for those that it lacks.
    fn opportunity(&self, query: &Query, Record { summary, row, distributions }: &Record) -> LimitOpportunity {
        let spec = &self.campaign.loaded.settings[summary.setting as usize].spec;
        let QueryFilter { window, client, step, .. } = self.parts.stored_query(query).narrow;
        let has_succeeded = |op| row.number(&Metric::Success(op)) > Some(0.0);
        let names_faults =
            is_about_faults(&query.metric) || matches!(window.as_deref(), Some("during" | "after" | "recovery"));
        let ineffective = row.course.as_ref().map_or(&[][..], |course| &course.ineffective_faults);
        let has_no_effect = match step.iter().chain(&query.narrow.window).find(|name| ineffective.contains(name)) {
            Some(_) => true,
            None => {
                names_faults
                    && row.number(&Metric::FaultsHits) == Some(0.0)
                    && row.number(&Metric::MovementTime).is_none()
            }
        };
        let operations = QueryFilter { window, client, ..QueryFilter::default() };
        let activity = Activity {
            in_scope: &|metric| row.value(metric, &operations).map_or(row.number(metric), MetricValue::number),
            whole_run: &|metric| row.number(metric),
            has_read_after_write: distributions.freshness.reads() > 0,
            has_removals: has_succeeded(MetricOp::Delete) || removes_items(spec) && has_succeeded(MetricOp::Update),
            fault_need: has_no_effect.then_some(Need::EffectiveFault),
        };
        activity.opportunity(&query.metric)
    }

    fn value_for_bound(&self, query: &Query, record: &mut Record) -> Result<MetricValue, MissingData> {
        let value = self.value(query, record)?;
        let Some(percentile) = Percentile::from_query(query) else {
            let narrow = self.parts.stored_query(query).narrow;
            let unfinished = unfinished::find(&record.row.unfinished_times, query).filter(|time| !time.is_stalled);
            return Ok(adjust(&query.metric, value, unfinished.map(|time| time.lasted_ms), &|metric| {
                record.row.value(metric, &narrow)?.number()
            }));
        };
        if record.row.sample_factor() > 1 {
            return Err(MissingData::samples(query));
        }
        let times = record.distributions.ranked_latencies(&percentile);
        Ok(times.and_then(|times| percentile_with_failures(&percentile, times)).unwrap_or(value))
    }
}

/// Returns the value stored in a row, or the one that its other values imply.
fn stored_or_implied_value(Query { metric, narrow }: &Query, row: &Row) -> Option<MetricValue> {
    if let Some(value) = row.value(metric, narrow) {
        return Some(value);
    }
    let never_opened = match narrow.window.as_deref() {
        None | Some("all" | "settle") => false,
        Some(window) => row.windows.iter().all(|(name, _)| name != window),
    };
    // `FaultsUnhit` is missing only if the run had no faults, so there was nothing to measure.
    if never_opened || *metric == Metric::FaultsUnhit {
        return Some(MetricValue::NothingToMeasure);
    }
    // A row has no metrics for a kind of operation that the run never started.
    if matches!(metric, Metric::Count(_)) && row.number(metric).is_none() {
        return Some(MetricValue::Number(0.0));
    }

    let is_zero = |metric: Metric| {
        stored_or_implied_value(&Query { metric, narrow: narrow.clone() }, row) == Some(MetricValue::Number(0.0))
    };
    let is_empty = match metric.row() {
        Metric::StaleFraction => is_zero(Metric::Count(MetricOp::Get)) || is_zero(Metric::Success(MetricOp::Get)),
        Metric::LatencyOk(op, _) => is_zero(Metric::Count(op)) || is_zero(Metric::Success(op)),
        _ => match counted_op(metric) {
            Some(class) => is_zero(class.count_metric()),
            None => metric.events().and_then(|events| row.value(&events, narrow)) == Some(MetricValue::Number(0.0)),
        },
    };
    is_empty.then_some(MetricValue::NothingToMeasure)
}
