//! Computes the data that older formats lack when their results are opened.
//!
//! Formats 1 to 4 have no guarantees, so these are derived from the scenario. The frontier of formats 1 to 3 ignores
//! rare harms and durability, so the advice is recomputed from `runs.csv`. Those formats store windows only as medians,
//! so only whole runs are used, and a bound on a window or a percentile stays undecided. The verdicts of format 4 rest
//! on averages of runs and may have been reached too early, so they are recomputed from the journal. Before format 7
//! the table of cases was not stored, so it is also computed from the journal.

use dynamo_sim_campaign::advice::AnswerExt;
pub(crate) mod contents;
pub(super) mod rows;
mod topic_metrics;

use dynamo_sim_campaign::advice::pareto_frontier;
use std::sync::Arc;

use dynamo_sim_campaign::advice::{
    ALL, Advice, AdviceRequest, AxisInfo, Bound, COMPARISONS, Contender, Evidence, QuorumGuarantees, RankBy,
    Requirement, Sampling, SequentialTest, requirements,
};
use dynamo_sim_campaign::aggregate::{Aggregate, Distributions, Row};
use dynamo_sim_campaign::harms::{guarantees, refuting_metrics};
use dynamo_sim_campaign::runs::{Checks, RunSummary};
use dynamo_sim_campaign::verdicts::expectations;
use dynamo_sim_campaign::{Campaign, ClientLevels, Replication, Status};
use dynamo_sim_core::check::{PropertyResult, Query, QueryFilter, Verdict};
use dynamo_sim_core::measure::{Metric, MetricOp, MetricValue, Stat, Unit};
use dynamo_sim_core::protocol::QuorumSettings;
use dynamo_sim_scenario::values::AxisUnit;
use dynamo_sim_scenario::{Draft, Loaded};

use super::journal::{self, Codec, DamagePolicy};
use super::lookup::{MetricReader, ResultFiles};
use super::manifest::ManifestFile;
use super::reader::{Row as Buckets, RunFiles, SweepFiles};
use super::run_dir::StoredResults;
use super::summary::expectation_kind::ExpectationSubject;
use super::summary::{SettingSummary, SweepSummary, Value};
use super::sweep::{has_step_expectations, stored_levels};
use super::{cases, ongoing};
use crate::legacy_text::{
    add_run_fields_from_legacy_text, add_sweep_fields_from_legacy_text, decision_from_legacy_text,
    kinds_from_legacy_text, rankings_from_legacy_text,
};

/// The inputs for recomputing advice, derived from the stored scenario.
#[derive(Default)]
struct AdviceInputs {
    contenders: Vec<Contender>,
    requirements: Vec<Requirement>,
    checks: Arc<Checks>,
}

/// Formats before 15 do not say whether their scenario is an example, whose `about` an override may contradict.
const MAY_BE_EXAMPLE: bool = true;

/// Parses the stored scenario and passes it to `f`. The `Loaded` is `None` if the scenario needs data files, which
/// these results do not hold.
fn with_scenario<T>(text: &str, manifest: &ManifestFile, f: impl FnOnce(Option<&Draft>, Option<Loaded>) -> T) -> T {
    let source = manifest.provenance().build().scenario_source(text);
    let draft = Draft::read(&*source, &manifest.set.0).ok();
    f(draft.as_ref(), draft.as_ref().and_then(|draft| draft.understand().ok()))
}

pub(super) fn upgrade_run(run: &mut RunFiles) {
    if run.origin.format() < 16 {
        run.origin.chaos = had_chaos_flag(run);
    }
    for verdict in &mut run.values.expect {
        verdict.decision.get_or_insert_with(|| decision_from_legacy_text(verdict.held, &verdict.because));
    }
    if run.origin.format() < 8 {
        for verdict in &mut run.values.expect {
            verdict.subject = Some(ExpectationSubject::from_legacy_text(&verdict.text));
        }
        run.values.notice_kinds = kinds_from_legacy_text(&run.values.notices);
    }
    if run.origin.format() < 15 {
        add_run_fields_from_legacy_text(&mut run.values);
    }
    if run.origin.format() < 7 {
        add_from_scenario(run);
    }
    if run.values.setup.is_none() {
        let numbers = MetricReader::new(ResultFiles::Run(run));
        let setup = with_scenario(&run.scenario, &run.origin, |_, loaded| {
            let loaded = loaded.filter(|loaded| !numbers.has_chaos && loaded.settings.len() == 1)?;
            Some(super::setup::Setup::new(&loaded, &[&loaded.settings[0].spec], &[run.values.seed]))
        });
        run.values.outcomes = numbers.rebuild_outcomes().unwrap_or_default();
        run.values.setup = setup;
    }
    if run.origin.format() < 15 {
        topic_metrics::add_topic_metrics(&mut run.values);
        run.values.setup =
            run.values.setup.take().map(|setup| setup.with_overrides(MAY_BE_EXAMPLE, run.origin.overrides()));
    }
    run.values.withdraw_violated_guarantees();
}

/// Infers whether a run had `--chaos` from its hash, which then covers generated values that the scenario lacks.
fn had_chaos_flag(run: &RunFiles) -> bool {
    let hash = u128::from_str_radix(&run.origin.scenario_hash, 16).unwrap_or_default();
    let source = run.origin.build().scenario_source(&run.scenario);
    Draft::read(&*source, run.origin.overrides()).is_ok_and(|draft| !draft.has_hash(hash))
}

fn add_from_scenario(run: &mut RunFiles) {
    let (about, loaded) = with_scenario(&run.scenario, &run.origin, |draft, loaded| {
        (draft.and_then(Draft::decode_base).map(|base| base.about), loaded)
    });
    run.values.about = about.unwrap_or_default().replace(char::is_control, " ");
    if run.origin.format() < 5
        && let Some(loaded) = &loaded
        && let [setting] = &loaded.settings[..]
    {
        run.values.guarantees = guarantees(&setting.spec);
    }
}

pub(super) fn upgrade_sweep(sweep: &mut SweepFiles) {
    for verdict in &mut sweep.values.expect {
        verdict.decision.get_or_insert_with(|| decision_from_legacy_text(verdict.held, &verdict.because));
    }
    if sweep.origin.format() < 4 {
        mark_load_axes(&mut sweep.values);
    }
    if sweep.origin.format() < 5 {
        add_guarantees_and_advice(sweep);
    }
    if sweep.origin.format() < 7 {
        add_names_and_cases(sweep);
    }
    if sweep.origin.format() < 8 {
        sweep.values.answer.iter_mut().flat_map(|answer| &mut answer.bounds).for_each(add_comparison_and_scope);
        apply_client_levels(sweep);
        for verdict in &mut sweep.values.expect {
            verdict.subject = Some(ExpectationSubject::from_legacy_text(&verdict.text));
        }
        for setting in sweep.values.answer.iter_mut().flat_map(|answer| &mut answer.settings) {
            setting.unconfirmed |= setting.text.starts_with("not confirmed");
        }
        let setting_notices = sweep.values.settings.iter().flat_map(|setting| &setting.notices);
        sweep.values.notice_kinds = kinds_from_legacy_text(sweep.values.notices.iter().chain(setting_notices));
    }
    if sweep.origin.format() == 8 {
        for verdict in &mut sweep.values.expect {
            if let Some(subject) = &mut verdict.subject {
                subject.is_of_mean = ExpectationSubject::from_legacy_text(&verdict.text).is_of_mean;
            }
        }
    }
    if sweep.origin.format() < 15 {
        add_sweep_fields_from_legacy_text(&mut sweep.values);
    }
    if sweep.origin.format() < 11 {
        withdraw_violated_guarantees(sweep);
    }
    if sweep.origin.format() < 14 {
        sweep.values.chooses_its_seeds = sweep.origin.is_choice() || sweep.values.precision.is_some();
    }
    if sweep.origin.format() < 15 {
        add_keys_in_repair(sweep);
        sweep.values.setup =
            sweep.values.setup.take().map(|setup| setup.with_overrides(MAY_BE_EXAMPLE, sweep.origin.overrides()));
    }
    if sweep.values.setup.is_none() {
        let setup = with_scenario(&sweep.scenario, &sweep.origin, |_, loaded| {
            let loaded = loaded.filter(|loaded| loaded.settings.len() == sweep.values.settings.len())?;
            let specs: Vec<_> = loaded.settings.iter().map(|setting| &setting.spec).collect();
            Some(super::setup::Setup::new(&loaded, &specs, &sweep.values.seeds))
        });
        // Without outcomes, the output still has the whole-run harms and the stored latencies.
        let outcomes = MetricReader::new(ResultFiles::Sweep(sweep)).rebuild_outcomes().unwrap_or_default();
        sweep.values.outcomes = outcomes;
        sweep.values.setup = setup;
    } else if sweep.origin.format() < 14 && !sweep.values.phases.is_empty() {
        add_intervals(sweep);
    }
}

/// Marks every axis of rates as one that varies the load, since formats 1 to 3 do not say which do.
fn mark_load_axes(summary: &mut SweepSummary) {
    for axis in &mut summary.axes {
        let labels: Vec<String> =
            summary.settings.iter().filter_map(|setting| setting.values.get(&axis.name).cloned()).collect();
        axis.load = AxisUnit::detect(&labels) == Some(AxisUnit::PerSecond);
    }
}

fn add_keys_in_repair(sweep: &mut SweepFiles) {
    for run in sweep.runs.rows() {
        let index = run.text("setting").parse::<usize>().ok();
        if let Some(setting) = index.and_then(|index| sweep.values.settings.get_mut(index)) {
            setting.count_keys_in_repair(|metric| run.number(&metric.column()));
        }
    }
}

/// Recomputes the intervals for `during` and `after`, which format 13 lacks. Without the runs, figures have no error
/// bars.
fn add_intervals(sweep: &mut SweepFiles) {
    let Ok(table) = MetricReader::new(ResultFiles::Sweep(sweep)).rebuild_outcomes() else { return };
    for stored in &mut sweep.values.outcomes {
        let recomputed = super::outcomes::find(&table, stored.setting, stored.window, &stored.clients);
        let Some(recomputed) = recomputed.filter(|recomputed| recomputed.count == stored.count) else { continue };
        stored.harms.clone_from(&recomputed.harms);
        for (stored, recomputed) in stored.operations.iter_mut().zip(&recomputed.operations) {
            stored.intervals_ms.clone_from(&recomputed.intervals_ms);
            stored.max_ms = recomputed.max_ms;
        }
    }
}

fn withdraw_violated_guarantees(sweep: &mut SweepFiles) {
    let mut violated = std::collections::BTreeSet::new();
    for (property, column) in refuting_metrics().map(|(property, metric)| (property, metric.column())) {
        let runs = sweep.runs.rows().filter(|run| run.number(&column) > Some(0.0));
        violated.extend(runs.filter_map(|run| Some((run.number("setting")? as usize, property))));
    }
    if sweep.values.withdraw_guarantees(&violated)
        && let Some(answer) = sweep.values.answer.take()
    {
        let loaded = with_scenario(&sweep.scenario, &sweep.origin, |_, loaded| loaded);
        sweep.values.answer = loaded.and_then(|loaded| recompute_advice(sweep, loaded, &answer.order)?.answer);
        if sweep.origin.provenance().sampling == Sampling::Choice && sweep.values.status != Status::Failed {
            sweep.values.status = sweep.values.answer.as_ref().map_or(Status::Inconclusive, |answer| answer.status());
        }
    }
}

/// Parses the comparison and scope, which formats 4 to 7 store only as text: `METRIC [in WINDOW] [SCOPE] SIGN LIMIT`.
fn add_comparison_and_scope(bound: &mut Bound) {
    let split = |(kind, sign)| Some((kind, bound.text.rsplit_once(&format!(" {sign} "))?.0));
    if let (None, Some((kind, subject))) = (bound.comparison, COMPARISONS.into_iter().find_map(split)) {
        let words_before = if bound.window.is_some() { 3 } else { 1 };
        bound.scope = subject.splitn(words_before + 1, ' ').nth(words_before).map(String::from);
        bound.comparison = Some(kind);
    }
}

/// Applies the clients' own levels, since formats 1 to 7 always store the cluster's N, R and W.
fn apply_client_levels(sweep: &mut SweepFiles) {
    let loaded = with_scenario(&sweep.scenario, &sweep.origin, |_, loaded| loaded);
    let Some(loaded) = loaded.filter(|loaded| loaded.settings.len() == sweep.values.settings.len()) else { return };
    for (stored, setting) in sweep.values.settings.iter_mut().zip(&loaded.settings) {
        let levels = ClientLevels::from_spec(&setting.spec);
        let Replication { n, r, w, quorum, .. } = levels.replication(stored.nodes);
        stored.n = n;
        stored.r = r;
        stored.w = w;
        stored.quorum = quorum;
        stored.levels = stored_levels(&levels);
    }
}

fn add_names_and_cases(sweep: &mut SweepFiles) {
    let (base, loaded) = with_scenario(&sweep.scenario, &sweep.origin, |draft, loaded| {
        (
            draft.and_then(Draft::decode_base),
            loaded.filter(|loaded| loaded.settings.len() == sweep.values.settings.len()),
        )
    });
    let axes = base.as_ref().map_or_else(Vec::new, |base| AxisInfo::from_axes(&base.sweep.axes));
    for (setting, row) in sweep.values.settings.iter_mut().zip(sweep.settings.rows()) {
        setting.name = contender(&axes, setting).name;
        setting.runs = row.number("seeds").unwrap_or(0.0) as usize;
    }
    // The verdicts for one expectation are consecutive, in setting order.
    let verdicts = sweep.values.expect.chunk_by_mut(|verdict, next| verdict.setting < next.setting);
    for (number, group) in verdicts.enumerate() {
        for verdict in group.iter_mut() {
            verdict.expectation = number;
        }
    }
    sweep.values.has_step_expectations = loaded.as_ref().is_some_and(has_step_expectations)
        || base.iter().flat_map(|base| &base.script).any(|step| step.expect.is_some());
    if !sweep.values.has_cases() {
        return;
    }
    let cases = loaded.and_then(|loaded| {
        let mut campaign = Campaign::from_scenario(loaded, Some(sweep.origin.provenance().header.seeds)).ok()?;
        let aggregate = load_journal_runs(sweep, &mut campaign)?;
        let contenders: Vec<_> = sweep.values.settings.iter().map(|setting| contender(&axes, setting)).collect();
        cases::build_tables(&campaign.loaded, &contenders, &aggregate).ok()
    });
    let notice = match &cases {
        None => {
            "the table of cases needs the journal and the data files, which these results lack; regions.csv has its numbers"
        }
        Some(cases) if cases.iter().flat_map(|table| &table.rows).any(|row| row.sample > 1) => {
            "in results of this format, a sample spreads the load over as many keys as fill `cluster.data`, so it has too \
             few stale reads"
        }
        Some(_) => "",
    };
    if !notice.is_empty() {
        sweep.values.notices.push(notice.into());
    }
    sweep.values.cases = cases.unwrap_or_default();
}

fn contender(axes: &[AxisInfo], setting: &SettingSummary) -> Contender {
    let labels: Vec<String> = setting.values.0.iter().map(|(_, label)| label.clone()).collect();
    let quorums = QuorumSettings::new((setting.n, setting.r, setting.w), setting.quorum, None);
    let replication = Replication::from_profile(&quorums, &[], setting.nodes);
    Contender::new(axes, &labels, replication, vec![QuorumGuarantees::from_quorums(&quorums)])
}

/// Loads the runs from a sweep's journal, if it is present and intact.
fn load_journal_runs(sweep: &SweepFiles, campaign: &mut Campaign) -> Option<Aggregate> {
    StoredResults::read(&sweep.path).and_then(|stored| stored.verify_file(journal::FINISHED)).ok()?;
    let journal_path = sweep.path.join(journal::FINISHED);
    let mut codec = Codec::for_campaign(campaign);
    let mut aggregate = Aggregate::default();
    ongoing::aggregate_journal(&journal_path, &mut codec, |_| None, DamagePolicy::Reject, &mut aggregate, true).ok()?;
    codec.restrict_to_checked_properties(campaign);
    Some(aggregate)
}

fn add_guarantees_and_advice(sweep: &mut SweepFiles) {
    let (setup, loaded) = with_scenario(&sweep.scenario, &sweep.origin, |draft, loaded| {
        let loaded = loaded.filter(|loaded| loaded.settings.len() == sweep.values.settings.len());
        (
            loaded
                .as_ref()
                .and_then(AdviceInputs::from_scenario)
                .or_else(|| AdviceInputs::from_axes(draft?, &sweep.values.settings)),
            loaded,
        )
    });
    for (stored, setting) in sweep.values.settings.iter_mut().zip(loaded.iter().flat_map(|loaded| &loaded.settings)) {
        stored.guarantees = guarantees(&setting.spec);
    }
    let was_chosen = sweep.origin.provenance().sampling == Sampling::Choice;
    let answer = sweep.values.answer.take();
    let precision = sweep.values.precision.take();
    let order = answer.as_ref().map_or("", |answer| &answer.order);
    let recomputed = match loaded {
        Some(loaded) if sweep.origin.format() == 4 => recompute_advice(sweep, loaded, order),
        _ => None,
    };
    match recomputed {
        Some(advice) => {
            sweep.values.answer = advice.answer;
            sweep.values.precision = advice.precision;
        }
        None if sweep.origin.format() < 4 => setup.into_iter().for_each(|setup| add_advice(sweep, setup)),
        None if answer.is_some() || precision.is_some() => sweep.values.notices.push(
            "the verdicts of these results rest on averages of runs, and they lack the journal or the data files that \
             verdicts about all operations need; run the sweep again"
                .into(),
        ),
        None => {}
    }
    if was_chosen && sweep.values.status != Status::Failed {
        sweep.values.status = sweep.values.answer.as_ref().map_or(Status::Inconclusive, |answer| answer.status());
    }
    // Round-trip through JSON, so that numbers are rounded as in newly written results.
    sweep.values =
        crate::summary::SweepSummary::parse(sweep.values.to_file().as_bytes()).expect("what was written can be read");
}

/// Recomputes the advice from a sweep's journal, if that is present and intact. `order` is the ranking of the stored
/// recommendation.
fn recompute_advice(sweep: &SweepFiles, loaded: Loaded, order: &str) -> Option<Advice> {
    let origin = sweep.origin.provenance();
    let mut campaign = Campaign::from_scenario(loaded, Some(origin.header.seeds)).ok()?;
    if campaign.requirements.is_empty() && origin.sampling == Sampling::Fixed {
        return None;
    }
    let (direction, metric) = RankBy::parse_direction(rankings_from_legacy_text(order).next().unwrap_or_default());
    campaign.sampling = origin.sampling;
    campaign.rank_by =
        direction.zip(metric.parse().ok()).map(|(prefers_more, query)| RankBy::Metric { query, prefers_more });
    let aggregate = load_journal_runs(sweep, &mut campaign)?;
    Some(campaign.conclude(aggregate).ok()?.advice)
}

/// Computes the harms, frontier and recommendation from `runs.csv`, and stores them in the summary.
fn add_advice(sweep: &mut SweepFiles, AdviceInputs { contenders, requirements, checks }: AdviceInputs) {
    let questions = AdviceRequest { requirements: &requirements, rank_by: None };
    let is_needed = |metric: &Metric| match metric {
        Metric::Latency(_, stat) if [Stat::P50, Stat::P99, Stat::P999].contains(stat) => true,
        Metric::Count(_) | Metric::Success(_) | Metric::Failures(MetricOp::Ops, _) | Metric::Unfinished(_) => true,
        Metric::StaleReads | Metric::LostWrites | Metric::LostFraction => true,
        _ => checks.queries.iter().any(|query| query.metric == *metric),
    };
    let columns: Vec<(String, Metric)> =
        Metric::all().into_iter().filter(is_needed).map(|metric| (metric.column(), metric)).collect();
    // Findings are not stored per run. Treat a setting's properties as inconclusive if an expectation without a value
    // did not pass, since it may be about a property.
    let mut passed = vec![true; contenders.len()];
    for judgement in sweep
        .values
        .expect
        .iter()
        .filter(|verdict| (verdict.value, verdict.unit) == (Value::Unknown, Some(Unit::Count)))
    {
        if let Some(passed) = passed.get_mut(judgement.setting) {
            *passed &= judgement.held == Verdict::Held;
        }
    }
    let mut evidence = Evidence::new(contenders.len());
    for (run, row) in sweep.runs.rows().filter_map(|cells| run_from_csv_row(cells, &columns, &checks, &passed)) {
        evidence.add(&run, &row, &Distributions::default(), questions);
    }
    sweep.values.set_frontier(pareto_frontier(&contenders, &evidence));
    let trial = SequentialTest::new(&requirements, contenders.len(), Vec::new());
    let advice = Advice::new(contenders, evidence, questions, Sampling::Fixed, &trial, false);
    sweep.values.harms = advice.harms;
    sweep.values.answer = advice.answer;
}

impl AdviceInputs {
    fn from_scenario(loaded: &Loaded) -> Option<AdviceInputs> {
        let contenders = Contender::for_all_settings(loaded, loaded.base.seed.0).ok()?;
        let expectations = expectations(loaded).ok()?;
        Some(AdviceInputs {
            contenders,
            requirements: requirements(loaded, &expectations),
            checks: Checks::from_expectations(&expectations).into(),
        })
    }

    /// Builds the inputs from the axes alone, for a scenario whose data files are missing. The bounds cannot be loaded
    /// without those files.
    fn from_axes(draft: &Draft, settings: &[SettingSummary]) -> Option<AdviceInputs> {
        let axes = AxisInfo::from_axes(&draft.decode_base()?.sweep.axes);
        Some(AdviceInputs {
            contenders: settings.iter().map(|setting| contender(&axes, setting)).collect(),
            ..AdviceInputs::default()
        })
    }
}

/// Converts a row of `runs.csv` to a run. `passed` records for each setting whether all its properties passed.
fn run_from_csv_row(
    cells: Buckets<'_>,
    columns: &[(String, Metric)],
    checks: &Arc<Checks>,
    passed: &[bool],
) -> Option<(RunSummary, Row)> {
    let setting: u32 = cells.text("setting").parse().ok()?;
    let mut row = Row::default();
    for (column, metric) in columns {
        if let Some(number) = cells.number(column) {
            row.columns.push((metric.clone(), MetricValue::Number(number)));
        }
    }
    row.unavailability = row.number(&Metric::Success(MetricOp::Ops)).map(|success| 1.0 - success);

    let finding = if *passed.get(setting as usize)? {
        PropertyResult::Held
    } else {
        PropertyResult::NotJudged("it is not stored")
    };
    let run = RunSummary {
        setting,
        seed: cells.text("seed").parse().ok()?,
        digest: 0,
        violated_step: None,
        checks: Arc::clone(checks),
        values: checks.queries.iter().map(|query| stored_answer(query, &row)).collect(),
        facts: Vec::new(),
        findings: vec![finding; checks.properties.len()],
        failed: (cells.text("status") == "failed").then(String::new),
    };
    Some((run, row))
}

fn stored_answer(query: &Query, row: &Row) -> MetricValue {
    let whole_runs = [QueryFilter::default(), QueryFilter { window: Some(ALL.into()), ..QueryFilter::default() }];
    if !whole_runs.contains(&query.narrow) {
        return MetricValue::NotJudged;
    }
    match row.number(&query.metric) {
        Some(number) => MetricValue::Number(number),
        None if query.metric.samples_needed() > 1 => MetricValue::TooFewSamples,
        None => MetricValue::NothingToMeasure,
    }
}
