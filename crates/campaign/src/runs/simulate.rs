//! Simulates one run and measures it, as a pure function of its configuration.

use std::sync::Arc;

use dynamo_sim_core::check::{Auditor, Checker, CheckerOptions, CoverageTracker, Property, Query, properties};
use dynamo_sim_core::cluster::{Notice, Observer, RunConfig, Simulation};
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::measure::{Metric, MetricValue, Recorder, RunMetrics, Scope, TailRecorder};
use dynamo_sim_data::narration::step_name;
use dynamo_sim_scenario::spec::Store;

use super::facts::Fact;
use super::names::scope;
use super::notices::{load, recovery, throttles};
use super::result::{Checks, RunResult};
use super::sampling_error;
use super::series::resolve_queries;

/// Simulates and measures a run. The result includes all measurements only if `keep_measurements` is set.
pub fn simulate(config: &RunConfig, setting: u32, checks: &Arc<Checks>, keep_measurements: bool) -> RunResult {
    simulate_observed(config, setting, checks, keep_measurements, Vec::new())
}

/// Simulates and measures a run, with additional observers.
pub fn simulate_observed(
    config: &RunConfig,
    setting: u32,
    checks: &Arc<Checks>,
    keep_measurements: bool,
    extra_observers: Vec<&mut dyn Observer>,
) -> RunResult {
    simulate_while(config, setting, checks, keep_measurements, extra_observers, &mut |_| true)
        .expect("nothing stops it")
}

/// The number of events between two checks of whether to continue.
pub const EVENTS_PER_POLL: u64 = 1_024;

/// Simulates a run while `should_continue` returns true. It is called with the virtual time, once right after the
/// set-up and then every `EVENTS_PER_POLL` events. Returns `None` if the run was stopped.
pub fn simulate_while(
    config: &RunConfig,
    setting: u32,
    checks: &Arc<Checks>,
    keep_measurements: bool,
    extra_observers: Vec<&mut dyn Observer>,
    should_continue: &mut dyn FnMut(SimTime) -> bool,
) -> Option<RunResult> {
    let mut built_in = Observers::new(config, checks, keep_measurements);
    let mut end = {
        let mut observers = built_in.as_dyn_observers();
        for other in extra_observers {
            observers.push(other);
        }
        let mut simulation = Simulation::new(config, &mut observers);
        if !should_continue(SimTime::ZERO) {
            return None;
        }
        while simulation.steps(EVENTS_PER_POLL) {
            if !should_continue(simulation.now()) {
                return None;
            }
        }
        simulation.finish()
    };
    let Observers { recorder, judge, auditor, marker, tail } = built_in;

    let (mut violations, judged) = judge.map(Checker::finish).unzip();
    let coverage = marker.map(|marker| marker.finish(&end));
    let measured = recorder.map(|recorder| recorder.finish(config, &end, judged).with_marks(coverage.clone()));
    if let (Some(violations), Some(auditor)) = (&mut violations, auditor) {
        violations.merge(auditor.finish(measured.as_ref()));
    }
    end.violations.extend(violations.iter().flat_map(|violations| violations.sites()));
    let fault_notices = super::notices::ineffective_faults::notices(config, &end, measured.as_ref());
    end.notices.extend(fault_notices);
    if let Some(measured) = &measured {
        let shows_notices = !checks.omits_notices && (keep_measurements || !checks.queries.is_empty());
        if shows_notices {
            end.notices.extend(measurement_notes(config, measured));
        }
        if shows_notices || checks.facts.iter().any(|fact| matches!(fact, Fact::Doubts(_))) {
            end.notices.extend(measurement_doubts(config, measured));
        }
    }
    let evaluate = |query: &Query| Some(measured.as_ref()?.value(&query.metric, &scope(config, &query.narrow)?));
    let fact = |fact: &Fact| (fact.clone(), fact.compute(config, measured.as_ref(), violations.as_ref(), &end.notices));
    let rings = properties::Rings::of(config);
    let mut freshness = std::collections::BTreeMap::new();
    for narrow in &checks.freshness {
        if let (Some(measured), Some(scope)) = (&measured, scope(config, narrow)) {
            freshness.insert(narrow.clone(), measured.tally(scope.window, scope.client).freshness.clone());
        }
    }
    Some(RunResult {
        setting,
        seed: config.seed,
        checks: Arc::clone(checks),
        values: checks
            .queries
            .iter()
            .map(|query| (query.clone(), evaluate(query).unwrap_or(MetricValue::NothingToMeasure)))
            .collect(),
        facts: checks.facts.iter().map(fact).collect(),
        findings: checks
            .properties
            .iter()
            .map(|property| (*property, properties::judge(*property, &rings, violations.as_ref())))
            .collect(),
        first_losses: violations.as_ref().map(|violations| violations.first_losses().clone()).unwrap_or_default(),
        anomalies: violations.as_ref().map(|violations| violations.anomalies().to_vec()).unwrap_or_default(),
        freshness,
        coverage,
        tail: tail.map(|recorder| recorder.finish(config, &end)).unwrap_or_default(),
        user_readings: Vec::new(),
        measured: if keep_measurements { measured } else { None },
        violated_step: end
            .steps
            .iter()
            .find(|step| step.broken.as_ref().is_some_and(|broken| !broken.is_empty()))
            .map(|step| step_name(config, step.step)),
        end,
    })
}

/// Returns the notices about a run's measurements that never affect a verdict.
fn measurement_notes(config: &RunConfig, measured: &RunMetrics) -> Vec<Notice> {
    let mut notices = load::post_run_notices(config, measured);
    notices.extend(sampling_error::notice(config, measured));
    notices.extend(super::notices::partition_noise::notice(config, measured));
    notices
}

/// Returns the notices about a run's measurements that may put expectations in doubt.
fn measurement_doubts(config: &RunConfig, measured: &RunMetrics) -> Vec<Notice> {
    let mut notices = super::notices::missing_operations::notices(config, measured);
    notices.extend(Store::run_gap_notices(config, measured));
    notices.extend(super::notices::checker_memory::undercount_notice(measured));
    notices.extend(throttles::oversized_batch_notices(config, measured));
    notices.extend(recovery::unrecovered_notice(config, measured));
    notices
}

/// Simulates the start of a run as [`simulate`] would, until `should_stop` returns true. `should_stop` is called about
/// every thousand events. Returns the simulated time reached.
pub fn simulate_prefix(config: &RunConfig, checks: &Checks, mut should_stop: impl FnMut(SimTime) -> bool) -> SimTime {
    let mut built_in = Observers::new(config, checks, true);
    let mut observers = built_in.as_dyn_observers();
    let mut simulation = Simulation::new(config, &mut observers);
    while simulation.steps(EVENTS_PER_POLL) && !should_stop(simulation.now()) {}
    simulation.now()
}

/// The observers that measure and check a run.
struct Observers<'a> {
    /// `None` if no metric is needed.
    recorder: Option<Recorder>,
    judge: Option<Checker<'a>>,
    auditor: Option<Auditor<'a>>,
    marker: Option<CoverageTracker<'a>>,
    tail: Option<TailRecorder>,
}

impl<'a> Observers<'a> {
    fn new(config: &'a RunConfig, checks: &Checks, keep_measurements: bool) -> Observers<'a> {
        let requests = MeasurementPlan::new(config, checks);
        let is_audited =
            is_checker_enabled(config) && checks.properties.iter().any(|property| Auditor::is_required_for(*property));
        let recounts = is_audited && requests.checks(Property::MetricsMatchHistory);
        let counts_coverage = checks.counts_coverage
            || requests.number_queries.iter().any(|query| matches!(query.metric, Metric::Marks(_)));

        let mut observers = Observers { recorder: None, judge: None, auditor: None, marker: None, tail: None };
        if keep_measurements || recounts || !checks.queries.is_empty() {
            observers.recorder = Some(requests.build_recorder(config));
        }
        if is_checker_enabled(config) {
            observers.judge = Some(requests.build_checker(config));
        }
        if is_audited {
            observers.auditor = Some(Auditor::new(config));
        }
        if keep_measurements && config.records_tail && config.sample == 1 {
            observers.tail = Some(TailRecorder::new(config));
        }
        if counts_coverage {
            observers.marker = Some(CoverageTracker::new(config));
        }
        observers
    }

    fn as_dyn_observers<'w>(&'w mut self) -> Vec<&'w mut (dyn Observer + 'w)> {
        let mut observers: Vec<&mut dyn Observer> = Vec::new();
        observers.extend(self.recorder.as_mut().map(|recorder| recorder as &mut dyn Observer));
        observers.extend(self.judge.as_mut().map(|judge| judge as &mut dyn Observer));
        observers.extend(self.auditor.as_mut().map(|auditor| auditor as &mut dyn Observer));
        observers.extend(self.marker.as_mut().map(|marker| marker as &mut dyn Observer));
        observers.extend(self.tail.as_mut().map(|tail| tail as &mut dyn Observer));
        observers
    }
}

/// The queries and properties that a run's checks and configuration request.
struct MeasurementPlan<'a> {
    checks: &'a Checks,
    number_queries: Vec<Query>,
    series: Vec<(Query, Scope)>,
}

impl<'a> MeasurementPlan<'a> {
    fn new(config: &RunConfig, checks: &'a Checks) -> MeasurementPlan<'a> {
        let numbers = resolve_queries(config, &config.numbers).map(|(query, _)| query).collect();
        MeasurementPlan { checks, number_queries: numbers, series: resolve_queries(config, &config.series).collect() }
    }

    fn checks(&self, property: Property) -> bool {
        self.checks.properties.contains(&property)
    }

    /// Returns the queries that have one value per run.
    fn scalar_queries(&self) -> impl Iterator<Item = &Query> {
        self.checks.queries.iter().chain(&self.number_queries)
    }

    fn series_queries(&self) -> impl Iterator<Item = &Query> {
        self.series.iter().map(|(query, _)| query)
    }

    /// Returns the metrics that are measured per window only because a query requests it.
    fn windowed_metrics(&self) -> Vec<Metric> {
        let in_windows = self.scalar_queries().filter(|query| query.narrow.window.is_some());
        let metrics = in_windows.chain(self.series_queries()).map(|query| query.metric.clone());
        metrics.filter(Metric::has_windows_on_request).collect()
    }

    fn build_recorder(&self, config: &RunConfig) -> Recorder {
        let series = self.series.iter().map(|(query, scope)| (query.metric.clone(), scope.clone())).collect();
        Recorder::new(config).with_series(config, series).with_gauges(&self.windowed_metrics())
    }

    fn build_checker<'c>(&self, config: &'c RunConfig) -> Checker<'c> {
        let wants = CheckerOptions {
            messages: self.checks(Property::CutsHold) || self.checks(Property::CrashesHold),
            answers: self.checks(Property::AnswersCountOnce),
            histories: self.checks(Property::Linearizable) || self.scalar_queries().any(needs_histories),
            widening: self.scalar_queries().any(|query| matches!(query.metric.row(), Metric::AtomicityWidening(_))),
        };
        let mut judge = Checker::new(config, wants);
        judge.restrict_to(self.checks.properties.iter().copied());
        for property in &self.checks.properties {
            judge.remember_for_property(*property);
        }
        for query in self.scalar_queries().chain(self.series_queries()) {
            judge.remember_for_metric(&query.metric);
        }
        if self.checks(Property::MergesKeepItems) {
            judge.watch_all_merges();
        }
        if self.checks.lists_incidents {
            judge.list_lost_writes();
        }
        if self.series_queries().any(|query| query.metric.needs_judge()) {
            judge.count_by_bucket();
        }
        judge.measure_levels(&self.windowed_metrics());
        let mut queries = self.scalar_queries().chain(self.series_queries());
        if queries.any(|query| query.narrow.region().is_some() && query.metric.needs_judge()) {
            judge.count_by_region();
        }
        judge
    }
}

/// Returns whether the checker is enabled and the run has clients whose operations it can check.
fn is_checker_enabled(config: &RunConfig) -> bool {
    config.measure.judge && (!config.groups.is_empty() || !config.scripted.is_empty())
}

fn needs_histories(query: &Query) -> bool {
    matches!(query.metric, Metric::LinearizableViolations | Metric::LinearizableUndecided)
}
