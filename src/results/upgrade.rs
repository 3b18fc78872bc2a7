//! The advice for a sweep in results format 1 to 3, computed from its `runs.csv` when it is opened.
//!
//! The frontier that these formats store ignores rare harms and durability, so it is replaced. They have windows only as
//! medians, so everything is of whole runs, and a bound on a window stays undecided.

use serde_json::Value as Json;

use super::advice;
use super::reader::{Row as Cells, SweepFiles};
use crate::campaign::Replication;
use crate::campaign::advice::Advice;
use crate::campaign::advice::axes::{AxisRole, Contender};
use crate::campaign::advice::bounds::{Requirement, requirements};
use crate::campaign::advice::evidence::{ALL, Evidence, Questions};
use crate::campaign::advice::frontier::Frontier;
use crate::campaign::advice::promise::Promise;
use crate::campaign::advice::sampling::Sampling;
use crate::campaign::expect::expectations;
use crate::campaign::fold::Row;
use crate::campaign::play::{Checks, RunSummary};
use crate::check::Finding;
use crate::check::expectation::{Narrow, Query};
use crate::measure::metrics::{MetricOp, Stat};
use crate::measure::{Metric, MetricValue};
use crate::protocol::config::{Profile, Quorum};
use crate::scenario::Draft;
use crate::scenario::source::Memory;

/// What the stored scenario says about its settings.
#[derive(Default)]
struct Setup {
    contenders: Vec<Contender>,
    requirements: Vec<Requirement>,
    checks: Checks,
}

/// Puts harms, frontier and answer into the summary.
pub(super) fn add_advice(sweep: &mut SweepFiles) {
    let Some(Setup { contenders, requirements, checks }) = setup(sweep) else { return };
    let questions = Questions { checks: &checks, requirements: &requirements, rank_by: None };
    let is_needed = |metric: &Metric| match metric {
        Metric::Latency(_, stat) if [Stat::P50, Stat::P99, Stat::P999].contains(stat) => true,
        Metric::Count(_) | Metric::Success(_) | Metric::Failures(MetricOp::Ops, _) | Metric::Unfinished(_) => true,
        Metric::StaleReads | Metric::LostWrites | Metric::LostFraction => true,
        _ => checks.queries.iter().any(|query| query.metric == *metric),
    };
    let columns: Vec<(String, Metric)> =
        Metric::all().into_iter().filter(is_needed).map(|one| (one.column(), one)).collect();
    // Findings are not stored by run. An expectation without a value that did not pass may be about a property.
    let mut passed = vec![true; contenders.len()];
    for judgement in sweep.summary["expect"].as_array().into_iter().flatten() {
        let setting = judgement["setting"].as_u64().and_then(|setting| passed.get_mut(setting as usize));
        if let Some(passed) = setting.filter(|_| judgement["value"].is_null() && judgement["unit"] == "count") {
            *passed &= judgement["held"] == true;
        }
    }
    let mut evidence = Evidence { settings: vec![Vec::new(); contenders.len()] };
    for (run, row) in sweep.runs.rows().filter_map(|cells| run(cells, &columns, &checks, &passed)) {
        evidence.add(&run, &row, questions);
    }
    advice::write_frontier(&mut sweep.summary, Frontier::of(&contenders, &evidence).as_ref());
    advice::write(&mut sweep.summary, &Advice::new(contenders, &evidence, questions, Sampling::Fixed, 0));
}

fn setup(sweep: &SweepFiles) -> Option<Setup> {
    let set = sweep.manifest["set"].as_object().into_iter().flatten();
    let set: Vec<(String, String)> =
        set.filter_map(|(path, value)| Some((path.clone(), value.as_str()?.into()))).collect();
    let source = Memory::new("scenario.jsonc", &sweep.scenario);
    let (draft, settings) = (Draft::read(&source, &set).ok(), sweep.summary["settings"].as_array()?);
    let loaded = draft.as_ref().and_then(|draft| draft.understand().ok());
    let whole = loaded.filter(|loaded| loaded.settings.len() == settings.len()).and_then(|loaded| {
        let (contenders, expectations) =
            (Contender::all(&loaded, loaded.base.seed.0).ok()?, expectations(&loaded).ok()?);
        Some(Setup {
            contenders,
            requirements: requirements(&loaded, &expectations),
            checks: Checks::of(&expectations),
        })
    });
    // Results do not hold the data files of a scenario. Without them its bounds are unknown, but not its axes.
    whole.or_else(|| {
        let axes = AxisRole::all(&draft?.base()?.sweep.axes);
        let contender = |setting: &Json| {
            let labels = setting["values"].as_object()?.values().map(|label| label.as_str().map(String::from));
            let [n, r, w] = ["n", "r", "w"].map(|name| setting[name].as_u64().and_then(|count| count.try_into().ok()));
            let quorum = if setting["quorum"] == "strict" { Quorum::Strict } else { Quorum::Sloppy };
            let profile = Profile::new((n?, r?, w?), quorum, None);
            let replication = Replication::of_profile(&profile, &[], setting["nodes"].as_u64()? as usize);
            Some(Contender::new(&axes, &labels.collect::<Option<Vec<_>>>()?, replication, vec![Promise::of(&profile)]))
        };
        Some(Setup { contenders: settings.iter().map(contender).collect::<Option<_>>()?, ..Setup::default() })
    })
}

/// A row of `runs.csv` as a run. `passed` tells for each setting whether all its properties passed.
fn run(cells: Cells<'_>, columns: &[(String, Metric)], checks: &Checks, passed: &[bool]) -> Option<(RunSummary, Row)> {
    let setting: u32 = cells.text("setting").parse().ok()?;
    let value =
        |(column, metric): &(String, Metric)| Some((metric.clone(), MetricValue::Number(cells.number(column)?)));
    let mut row = Row { columns: columns.iter().filter_map(value).collect(), ..Row::default() };
    row.unavailability = row.number(&Metric::Success(MetricOp::Ops)).map(|success| 1.0 - success);
    let whole_runs = [Narrow::default(), Narrow { window: Some(ALL.into()), ..Narrow::default() }];
    let answer = |query: &Query| match row.number(&query.metric) {
        _ if !whole_runs.contains(&query.narrow) => MetricValue::NotJudged,
        Some(number) => MetricValue::Number(number),
        None if query.metric.samples_needed() > 1 => MetricValue::TooFewSamples,
        None => MetricValue::NothingToMeasure,
    };
    let finding = if *passed.get(setting as usize)? { Finding::Held } else { Finding::NotJudged("it is not stored") };
    let run = RunSummary {
        setting,
        seed: cells.text("seed").parse().ok()?,
        digest: 0,
        broken_step: None,
        answers: checks.queries.iter().map(answer).collect(),
        findings: vec![finding; checks.properties.len()],
        failed: (cells.text("status") == "failed").then(String::new),
    };
    Some((run, row))
}
