//! Builds a sweep's result files from its aggregated runs.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use dynamo_sim_campaign::advice::{Answer, AnswerExt, Contender, Role, Sampling};
use dynamo_sim_campaign::aggregate::{Aggregate, headline};
use dynamo_sim_campaign::harms::{CheckHarmKind, CheckHarmKindExt, guarantees, refuting_metrics, ruled_out_by};
use dynamo_sim_campaign::runs::RunSummary;
use dynamo_sim_campaign::statistics::{level, median_interval, neighbours, paired};
use dynamo_sim_campaign::verdicts::{OmissionKind, is_sampled};
use dynamo_sim_campaign::{Campaign, ClientLevels, Replication, Results};
use dynamo_sim_core::check::{ExpectationResult, Property};
use dynamo_sim_core::cluster::Notice;
use dynamo_sim_core::measure::{FailureReason, LossCause, Metric, MetricOp, OpClass, Unit, decimal};
use dynamo_sim_data::encoding::Named;
use dynamo_sim_data::{CsvWriter, Numbers, pretty, to_csv, to_strings};
use dynamo_sim_scenario::spec::{Arrival, Axis};
use dynamo_sim_scenario::sweep::{AxisValue, original_axis_name, points_of};
use dynamo_sim_scenario::values::AxisUnit;
use dynamo_sim_scenario::{Loaded, Setting};
use serde_json::{Map, json};

use super::lookup::tidy_tables::{TidyTable, add_common_faults};
use super::notices::SettingNotices;
use super::outcomes::sample_size::{PercentileBasis, seeds_for_p999};
use super::settings_table::MetricColumns;
use super::setup::Setup;
use super::summary::expectation_text::{ExpectationText, SeedValue};
use super::summary::script;
use super::{cases, ineffective_axes, outcomes, phases, settings_table};
use crate::files::OutputError;
use crate::run_dir::RunDir;
use crate::summary::expectation_kind::ExpectationSubject;
use crate::summary::run_summary::{assumed_delays, number, value_origins};
use crate::summary::{
    AxisSummary, FailedRun, Levels, SettingSummary, SkippedSetting, SweepExpectation, SweepSummary, Value,
    ViolatedStep, round_to_six_decimals,
};
use crate::tables;
use crate::tables::{axes, header, of_setting};

/// The quantiles in `latency.csv`. They are finer than for a single run, because pooled runs have more samples.
const QUANTILES: [f64; 20] = [
    0.01, 0.05, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 0.95, 0.98, 0.99, 0.995, 0.998, 0.999, 0.9995, 0.9999, 1.0,
];

type FileWriter<'a> = Box<dyn Fn(&mut dyn Write) -> io::Result<()> + 'a>;

/// A finished sweep.
#[derive(Clone, Copy)]
pub struct Sweep<'a> {
    /// The scenario and its seeds.
    pub campaign: &'a Campaign,
    /// The results of the sweep's runs.
    pub results: &'a Results,
    /// N, R and W by setting.
    pub replication: &'a [Replication],
    /// The runs in which the simulator failed, as (setting number, seed, error message, command to repeat the run).
    pub failed: &'a [(u32, u64, String, String)],
    /// Caveats about the scenario.
    pub notices: &'a [Notice],
}

fn labels_by_axis(values: &[AxisValue]) -> Named<String> {
    values.iter().map(|value| (value.axis.clone(), value.value.label())).collect()
}

/// Returns one setting's values in a column, by seed.
fn setting_values(numbers: &Numbers, setting: u32) -> &[Option<f64>] {
    numbers.get(setting as usize).map_or(&[], Vec::as_slice)
}

impl Sweep<'_> {
    /// Writes all files except the scenario and the manifest. `long` adds `long.csv` and `slices.csv`; results without
    /// a journal always get the latter.
    ///
    /// # Errors
    /// Fails if a file cannot be written or the run data cannot be read back. The error names the path.
    pub fn write(&self, directory: &mut RunDir, long: bool) -> Result<(), OutputError> {
        let path = directory.path().to_path_buf();
        let keeps_journal = directory.provenance().keeps_journal();
        for (name, content) in self.streamed_files(long, keeps_journal) {
            directory.stream(name, |out| content(out).map_err(|error| error.to_string()))?;
        }
        let files = self.summary_files().map_err(|error| OutputError { path, reason: error.to_string() })?;
        files.iter().try_for_each(|(name, bytes)| directory.write(name, bytes))
    }

    /// Builds the sweep's files in memory, which suits only sweeps with few runs.
    ///
    /// # Errors
    /// Fails if the run data cannot be read.
    pub fn files(&self) -> Result<Vec<(&'static str, Vec<u8>)>, String> {
        self.files_in_memory(false, true).map_err(|error| error.to_string())
    }

    pub fn files_in_memory(&self, long: bool, keeps_journal: bool) -> io::Result<Vec<(&'static str, Vec<u8>)>> {
        let mut files = self.summary_files()?;
        for (name, content) in self.streamed_files(long, keeps_journal) {
            let mut bytes = Vec::new();
            content(&mut bytes)?;
            files.push((name, bytes));
        }
        Ok(files)
    }

    /// Returns the name and writer function of each table that grows with the number of runs.
    fn streamed_files(&self, long: bool, keeps_journal: bool) -> Vec<(&'static str, FileWriter<'_>)> {
        let loaded = &self.campaign.loaded;
        let Results { folded: aggregate, kept: summaries, judgements, .. } = self.results;
        let runs: FileWriter =
            Box::new(|out| tables::runs(loaded, aggregate, summaries, judgements, out).map_err(io::Error::other));
        let mut writers = vec![("runs.csv", runs)];
        if long {
            writers.push(("long.csv", Box::new(|out| self.write_long_csv(out))));
        }
        // Results without a journal always get `slices.csv`, since no other file has these values.
        let tidy =
            [(TidyTable::Slices, long || !keeps_journal), (TidyTable::Series, !loaded.show_config.series.is_empty())];
        for (table, _) in tidy.into_iter().filter(|(_, is_wanted)| *is_wanted) {
            writers.push((table.file_name(), Box::new(move |out| table.write_sweep(loaded, aggregate, out))));
        }
        writers
    }

    /// Builds the files that summarize each setting, whose size does not grow with the number of seeds.
    fn summary_files(&self) -> io::Result<Vec<(&'static str, Vec<u8>)>> {
        let Results { folded: aggregate, kept: summaries, judgements, .. } = self.results;
        let mut settings = tables::summary_rows(&self.campaign.loaded, aggregate, summaries, judgements)?;
        tables::append_harms(&mut settings, &self.results.advice.harms);
        let whole_runs: Vec<_> = (0..self.results.advice.pooled_latencies.len()).map(|index| (index, "all")).collect();
        tables::append_pooled(&mut settings, &self.results.advice, &whole_runs);
        let summary = self.build_summary()?;
        let mut files = vec![
            ("summary.csv", to_csv(settings)),
            ("summary.json", summary.to_file().into_bytes()),
            ("latency.csv", self.latency_csv()),
            super::histograms::build_file(&self.campaign.loaded, aggregate),
            ("staleness.csv", self.staleness_csv()),
            ("windows.csv", self.windows_csv()?),
            ("differences.csv", self.differences_csv()?),
        ];
        if let Some(tail) = &summary.tail {
            files.push(super::tail::build_file(&self.campaign.loaded, tail));
        }
        if self.campaign.loaded.base.records_region_metrics() {
            files.extend(super::region_timelines::build_files(aggregate)?);
        }
        Ok(files)
    }

    /// Renders `summary.json`.
    ///
    /// # Panics
    /// Panics if the run data cannot be read.
    pub fn summary(&self) -> String {
        self.build_summary().expect("the runs can be read").to_file()
    }

    fn build_summary(&self) -> io::Result<SweepSummary> {
        let loaded = &self.campaign.loaded;
        let Results { folded: aggregate, kept: summaries, judgements, frontier, advice, .. } = self.results;
        let setting_notices = SettingNotices::collect(self.campaign, aggregate, advice.recommended_settings())?;
        let settings = self.setting_summaries()?;
        let runs: Vec<usize> = settings.iter().map(|setting| setting.runs).collect();

        let ranked = self.campaign.rank_by.as_ref().and_then(|by| by.query());
        let skipped = loaded.skipped.iter();
        let skipped = skipped.map(|skipped| SkippedSetting {
            values: labels_by_axis(&skipped.values),
            because: skipped.because.clone(),
        });
        let failed = |(setting, seed, because, replay)| FailedRun { setting, seed, because, replay };
        let is_choice_wanted =
            advice.sampling == Sampling::Choice || self.campaign.rank_by.is_some() || loaded.has_required_bounds();
        let seeds: Vec<u64> = aggregate.seeds().into_iter().collect();
        let has_sampled_cases =
            loaded.base.has_cases() && loaded.settings.iter().any(|setting| is_sampled(&setting.spec));
        let has_curves = !has_sampled_cases && quorums_vary(&settings);
        let mut groups = loaded.settings.iter().flat_map(|setting| &setting.spec.clients);
        let has_throughput = groups.any(|group| matches!(group.arrival, Arrival::Closed(_)));
        let options =
            outcomes::builder::TableOptions { compares_phases: has_curves, has_throughput, approximation: None };
        let table = outcomes::builder::build_sweep_table(aggregate, advice, options)?;
        let MetricColumns { mechanisms, varying } = settings_table::metric_columns(loaded, aggregate, ranked)?;
        let seeds_for_p999 = outcomes::QUORUM_OPS
            .map(|class| seeds_for_p999(&table, class, PercentileBasis::All, &|setting| runs[setting]));
        let mut summary = SweepSummary {
            format: 1,
            scenario: loaded.name.clone(),
            about: loaded.about.clone(),
            status: self.results.verdict(),
            level: Some(round_to_six_decimals(level(seeds.len()))),
            setup: Some(Setup::new(
                loaded,
                &loaded.settings.iter().map(|setting| &setting.spec).collect::<Vec<_>>(),
                &seeds,
            )),
            phases: phases::build_phases(&table),
            outcomes: outcomes::builder::filter_for_storage(table),
            mechanisms,
            varying,
            frontier_during: if frontier.is_some() {
                advice.fault_latencies.iter().map(Metric::column).collect()
            } else {
                Vec::new()
            },
            topics: settings_table::active_topics(loaded, aggregate)?,
            seeds,
            axes: loaded.base.sweep.axes.iter().map(summarize_axis).collect(),
            settings,
            skipped: skipped.collect(),
            expect: judgements
                .iter()
                .map(|judgement| summarize_expectation(judgement, self.campaign, summaries))
                .collect(),
            left_out: self
                .results
                .checklist
                .omissions
                .iter()
                .filter(|omission| omission.excuse != OmissionKind::InvalidSetting)
                .cloned()
                .collect(),
            frontier: None,
            statements: Vec::new(),
            failed: self.failed.iter().cloned().map(failed).collect(),
            notices: Vec::new(),
            notice_kinds: Default::default(),
            harms: advice.harms.clone(),
            answer: advice.answer.clone(),
            is_answer_hidden: !is_choice_wanted && advice.answer.as_ref().is_some_and(Answer::has_too_few_seeds),
            chooses_its_seeds: advice.sampling == Sampling::Choice || advice.precision.is_some(),
            precision: advice.precision.clone(),
            columns: settings_table::named_columns(loaded, self.results, ranked)?,
            violating_runs: violating_runs(summaries),
            figures: loaded.show_config.figures.clone(),
            styles: loaded.show_config.styles.clone(),
            has_show: loaded.show_config.is_declared(),
            tail: super::summary::latency_bands::summarize_sweep(loaded, aggregate),
            tail_latencies: settings_table::tail_latencies(&self.campaign.loaded, self.results)?,
            seeds_for_p999: if has_curves { seeds_for_p999.into_iter().flatten().max() } else { None },
            assumes_one_worker: loaded.assumes_one_worker,
            is_sampled: aggregate.metrics().contains(&Metric::RunSample),
            cases: cases::build_tables(loaded, &advice.contenders, aggregate)?,
            totals: totals(aggregate)?,
            has_step_expectations: has_step_expectations(loaded),
            violated_steps: summaries.as_slice().iter().filter_map(|run| violated_step(run)).collect(),
        };
        setting_notices.add_to(&mut summary, self.notices.to_vec(), &short_names(&advice.contenders), &runs);
        summary.add_notices(self.results.notices.clone());
        summary.add_notices(ineffective_axes::ineffective_axis_notices(loaded, aggregate, &summary.settings)?);
        summary.set_frontier(frontier.clone());
        summary.withdraw_guarantees(&self.violated_properties()?);
        add_caveat(&mut summary);
        Ok(summary)
    }

    fn setting_summaries(&self) -> io::Result<Vec<SettingSummary>> {
        let loaded = &self.campaign.loaded;
        let Results { folded: aggregate, kept: summaries, advice, .. } = self.results;
        let settings = loaded.settings.iter().zip(self.replication).zip(&advice.contenders);
        let mut settings: Vec<_> = settings
            .map(|((loaded_setting, replication), contender)| SettingSummary {
                name: contender.name.clone(),
                write_spreads: contender.policy_write_spreads.clone(),
                runs: summaries.for_setting(loaded_setting.number).len(),
                has_stable_queues: advice.has_stable_queues[loaded_setting.number as usize],
                timeout_ms: contender.timeout_ms,
                script: script::setting_transcript(self.campaign, aggregate, loaded_setting.number as usize),
                ..summarize_setting(loaded_setting, replication)
            })
            .collect();
        add_other_harms(&mut settings, aggregate)?;
        if !loaded.show_config.series.is_empty() {
            add_common_faults(&mut settings, aggregate)?;
        }
        Ok(settings)
    }

    fn violated_properties(&self) -> io::Result<BTreeSet<(usize, Property)>> {
        let mut violated = BTreeSet::new();
        let evidence = Vec::from_iter(refuting_metrics());
        self.results.folded.for_each_metric_column(
            &evidence.iter().map(|(_, metric)| metric.clone()).collect::<Vec<_>>(),
            |metric, numbers| {
                for (setting, _) in
                    numbers.iter().enumerate().filter(|(_, runs)| runs.iter().any(|value| *value > Some(0.0)))
                {
                    violated.extend(
                        evidence
                            .iter()
                            .filter(|(_, listed)| listed == metric)
                            .map(|(property, _)| (setting, *property)),
                    );
                }
            },
        )?;
        for run in self.results.kept.as_slice() {
            violated.extend(run.violated_properties().map(|property| (run.setting as usize, property)));
        }
        Ok(violated)
    }

    /// Builds `latency.csv`, pooling the samples of all seeds.
    fn latency_csv(&self) -> Vec<u8> {
        let loaded = &self.campaign.loaded;
        let mut rows = vec![header(loaded, &["op", "outcome", "quantile", "latency_ms", "samples"])];
        for setting in &loaded.settings {
            let latency = self.results.folded.distributions(setting.number).map(|pooled| &pooled.latency);
            for ((kind, outcome), histogram) in latency.into_iter().flatten() {
                let quantile_rows =
                    tables::quantile_cells(&QUANTILES, histogram.count, histogram.max, |q| histogram.quantile(q));
                let labels = to_strings(&[OpClass::ALL[*kind].as_str(), tables::OUTCOMES[*outcome]]);
                rows.extend(quantile_rows.map(|cells| [of_setting(setting), labels.clone(), cells.to_vec()].concat()));
            }
        }
        to_csv(rows)
    }

    /// Builds `staleness.csv`, pooling the reads of all seeds.
    fn staleness_csv(&self) -> Vec<u8> {
        let loaded = &self.campaign.loaded;
        let mut rows = vec![header(loaded, &tables::STALENESS_COLUMNS)];
        for setting in &loaded.settings {
            let Some(pooled) = self.results.folded.distributions(setting.number) else { continue };
            let freshness_rows = tables::freshness_rows(&pooled.freshness);
            rows.extend(freshness_rows.into_iter().map(|cells| [of_setting(setting), cells].concat()));
        }
        to_csv(rows)
    }

    /// Builds `windows.csv`, with one row per setting and window, in the runs' window order.
    fn windows_csv(&self) -> io::Result<Vec<u8>> {
        let aggregate = &self.results.folded;
        let columns = aggregate.window_metrics();
        let mut header = header(&self.campaign.loaded, &["window", "seeds"]);
        header.extend(columns.iter().flat_map(tables::median_columns));
        let mut rows = vec![header];
        let mut row_keys = Vec::new();
        for setting in &self.campaign.loaded.settings {
            for (name, window) in aggregate.windows(setting.number) {
                rows.push([of_setting(setting), vec![name.to_string(), window.seeds.to_string()]].concat());
                row_keys.push((setting.number, name));
            }
        }
        let names: BTreeSet<&str> = row_keys.iter().map(|(_, name)| *name).collect();
        let wanted: Vec<(&str, &Metric)> =
            names.iter().flat_map(|name| columns.iter().map(move |metric| (*name, metric))).collect();
        aggregate
            .columns(
                &wanted,
                |row, (name, metric)| row.number_in(name, metric),
                |(name, _), numbers| {
                    for ((setting, _), row) in
                        row_keys.iter().zip(&mut rows[1..]).filter(|((_, row_window), _)| row_window == name)
                    {
                        row.extend(tables::median_cells(setting_values(&numbers, *setting)));
                    }
                },
            )
            .map_err(io::Error::other)?;
        let sources: Vec<_> = row_keys.iter().map(|(setting, window)| (*setting as usize, *window)).collect();
        tables::append_pooled(&mut rows, &self.results.advice, &sources);
        Ok(to_csv(rows))
    }

    /// Writes `long.csv`, with one row per run, window and metric. The `all` window has every metric; other windows
    /// have only the main ones.
    fn write_long_csv(&self, out: &mut dyn Write) -> io::Result<()> {
        let loaded = &self.campaign.loaded;
        let mut writer = CsvWriter::new(out, header(loaded, &["seed", "window", "metric", "unit", "value"]));
        self.results.folded.for_each_run(|run, row| {
            let whole_run = std::iter::once(("all", &row.columns));
            let windows = whole_run.chain(row.windows.iter().map(|(window, values)| (window.as_str(), values)));
            for (window, (metric, value)) in
                windows.flat_map(|(name, values)| values.iter().map(move |entry| (name, entry)))
            {
                // A quantile of too few samples has no value.
                let Some(number) = value.number() else { continue };
                let cells = [&run.seed.to_string(), window, &metric.to_string(), metric.unit().name()];
                let setting = of_setting(&loaded.settings[run.setting as usize]);
                writer.write_row([setting, to_strings(&cells), vec![decimal(number)]].concat());
            }
        })?;
        writer.finish()
    }

    /// Builds `differences.csv`, with one row per pair of neighbouring settings and headline metric.
    fn differences_csv(&self) -> io::Result<Vec<u8>> {
        let axes = axes(&self.campaign.loaded);
        let pairs = neighbours(&self.campaign.loaded);
        let mut rows = vec![Vec::new(); pairs.len()];
        self.results.folded.for_each_metric_column(
            &if pairs.is_empty() { Vec::new() } else { headline() },
            |metric, numbers| {
                for ((setting, versus, axis), rows) in pairs.iter().zip(&mut rows) {
                    let Some(difference) =
                        paired(setting_values(&numbers, *setting), setting_values(&numbers, *versus))
                    else {
                        continue;
                    };
                    let mut row = vec![setting.to_string(), versus.to_string(), axes[*axis].clone(), metric.column()];
                    row.extend([difference.median, difference.low, difference.high, difference.level].map(decimal));
                    row.push(difference.seeds.to_string());
                    rows.push(row);
                }
            },
        )?;
        let header =
            to_strings(&["setting", "versus", "axis", "metric", "difference", "low", "high", "level", "seeds"]);
        Ok(to_csv(std::iter::once(header).chain(rows.into_iter().flatten()).collect()))
    }
}

/// Returns the names by which notices refer to settings. If only the case varies, the case name is enough.
fn short_names(contenders: &[Contender]) -> Vec<String> {
    contenders.iter().map(short_name).collect()
}

fn short_name(contender: &Contender) -> String {
    match &contender.case {
        Some(case) if case.candidate_key.is_empty() => cases::case_name(&case.label).into(),
        _ => contender.name.clone(),
    }
}

pub(super) fn has_step_expectations(loaded: &Loaded) -> bool {
    loaded.settings.iter().flat_map(|setting| &setting.spec.script).any(|step| step.expect.is_some())
}

/// If a recommended setting meets a bound because its configuration rules the harm out, appends any caveat about that
/// guarantee to the recommendation.
fn add_caveat(SweepSummary { answer, settings, .. }: &mut SweepSummary) {
    let Some(answer) = answer else { return };
    let metrics = answer.bounds.iter().filter_map(|bound| Metric::from_path(bound.metric.as_ref()?));
    let mut kinds = metrics.filter_map(|metric| CheckHarmKind::from_property(ruled_out_by(&metric)?));
    let caveat = kinds.find_map(|kind| answer.best.iter().find_map(|best| settings[*best].caveat(kind)));
    answer.statement.extend(caveat.map(|caveat| format!("; {caveat}")));
}

fn add_other_harms(settings: &mut [SettingSummary], aggregate: &Aggregate) -> io::Result<()> {
    let mut columns: BTreeMap<Metric, Numbers> = BTreeMap::new();
    aggregate
        .for_each_metric_column(&other_harm_metrics(), |metric, numbers| _ = columns.insert(metric.clone(), numbers))?;
    let seeds = aggregate.seeds().len();
    for (index, setting) in settings.iter_mut().enumerate() {
        for seed in 0..seeds {
            setting.count_keys_in_repair(|metric| *columns.get(metric)?.get(index)?.get(seed)?);
        }
        for kind in CheckHarmKind::non_headline() {
            let in_run = |seed: usize| kind.total(&|metric| *columns.get(metric)?.get(index)?.get(seed)?);
            let counts: Vec<_> = (0..seeds).filter_map(in_run).filter(|count| *count > 0.0).collect();
            if !counts.is_empty() {
                setting.other_harms.0.push((kind.key().into(), counts.iter().sum::<f64>() as u64));
                setting.runs_with_other_harms.0.push((kind.key().into(), counts.len()));
            }
        }
    }
    Ok(())
}

fn quorums_vary(settings: &[SettingSummary]) -> bool {
    settings.windows(2).any(|pair| (pair[0].r, pair[0].w, &pair[0].levels) != (pair[1].r, pair[1].w, &pair[1].levels))
}

fn other_harm_metrics() -> Vec<Metric> {
    let mut metrics = vec![Metric::ResurrectedItems, Metric::DivergentKeysEnd];
    for kind in CheckHarmKind::non_headline() {
        metrics.push(kind.declaration().metric.clone());
        metrics.extend(kind.overlap_metric());
    }
    metrics
}

/// Sums failures, losses and rarer harms over all runs of all settings.
fn totals(aggregate: &Aggregate) -> io::Result<Named<Value>> {
    let failures = FailureReason::ALL.iter().map(|reason| Metric::Failures(MetricOp::Ops, *reason));
    let mut metrics: Vec<Metric> = failures.chain(LossCause::ALL.iter().copied().map(LossCause::metric)).collect();
    metrics.extend([Metric::Unfinished(MetricOp::Ops), Metric::MaskedKeys]);
    metrics.extend(other_harm_metrics());
    let mut totals: Vec<(String, Value)> = Vec::new();
    let add = |metric: &Metric, numbers: Numbers| {
        let Some(sum) = numbers.into_iter().flatten().flatten().reduce(|sum, count| sum + count) else { return };
        // Store `resurrected.lasting` even if it is zero. If it were missing, readers would assume an earlier format
        // and count all resurrected items as lasting.
        let has_resurrections = totals.iter().any(|(name, _)| *name == Metric::ResurrectedItems.column());
        if sum > 0.0 || *metric == Metric::ResurrectedLasting && has_resurrections {
            totals.push((metric.column(), Value::new(Some(sum), Unit::Count)));
        }
    };
    aggregate.for_each_metric_column(&metrics, add)?;
    Ok(Named(totals))
}

fn summarize_axis(axis: &Axis) -> AxisSummary {
    let values: Vec<String> = points_of(axis).iter().map(|point| point.label()).collect();
    let unit = AxisUnit::detect(&values).filter(|unit| *unit != AxisUnit::None);
    AxisSummary {
        name: axis.name.to_string(),
        unit: unit.and_then(AxisUnit::name).map(String::from),
        numbers: unit.iter().flat_map(|unit| values.iter().map(|label| unit.parse_value(label))).collect(),
        values,
        load: Role::from_axis(axis) == Role::Load,
        cases: axis.cases,
        path: axis.path.clone().filter(|path| path.ends_with(&format!(".{}", original_axis_name(&axis.name)))),
    }
}

fn summarize_setting(setting: &Setting, replication: &Replication) -> SettingSummary {
    let levels = ClientLevels::from_spec(&setting.spec);
    SettingSummary {
        setting: setting.number as usize,
        values: labels_by_axis(&setting.values),
        n: replication.n,
        r: replication.r,
        w: replication.w,
        quorum: replication.quorum,
        nodes: replication.nodes,
        levels: stored_levels(&levels),
        guarantees: guarantees(&setting.spec),
        write_spreads: Vec::new(),
        name: String::new(),
        runs: 0,
        has_stable_queues: false,
        timeout_ms: None,
        runs_with_other_harms: Named::default(),
        other_harms: Named::default(),
        keys_in_repair: None,
        faults: Vec::new(),
        has_other_faults: false,
        per_region: levels.per_region,
        lacks_settle: setting.spec.settle == Default::default(),
        script: Vec::new(),
        notices: Vec::new(),
        origins: value_origins(&setting.spec),
        assumed_delays: assumed_delays(&setting.spec),
    }
}

/// Returns the labels of R and W, or `None` if both are plain counts.
pub(super) fn stored_levels(levels: &ClientLevels) -> Option<Levels> {
    let [_, r, w] = levels.labels();
    [&r, &w].iter().any(|label| label.parse::<u8>().is_err()).then(|| Levels { r, w, overlap: levels.overlap() })
}

fn violating_runs(runs: &dynamo_sim_campaign::RunSummaries) -> Vec<super::summary::ViolatingRun> {
    let violating = runs
        .as_slice()
        .iter()
        .filter(|run| run.violated_step.is_some() || runs.violating.contains(&(run.setting, run.seed)));
    violating
        .take(10)
        .map(|run| super::summary::ViolatingRun { setting: run.setting as usize, seed: run.seed })
        .collect()
}

fn summarize_expectation(
    judgement: &ExpectationResult,
    campaign: &Campaign,
    runs: &dynamo_sim_campaign::RunSummaries,
) -> SweepExpectation {
    let subject = campaign.expectations.get(judgement.expectation as usize).map(ExpectationSubject::from_expectation);
    SweepExpectation {
        text: judgement.text.clone(),
        setting: judgement.setting as usize,
        value: Value::new(judgement.value, judgement.unit),
        unit: Some(judgement.unit),
        held: judgement.verdict,
        decision: Some(campaign.decision(judgement, runs)),
        because: judgement.because.clone(),
        claim: judgement.claim.clone(),
        expectation: judgement.expectation as usize,
        short_reason: judgement.short_reason(subject.as_ref().and_then(|subject| subject.property.as_deref())),
        subject,
        words: ExpectationText::from_judgement(judgement, campaign),
        seeds_range: SeedValue::min_and_max(judgement, campaign, runs),
        seed: judgement.broken_by.and_then(|index| Some(runs.for_setting(judgement.setting).get(index as usize)?.seed)),
    }
}

/// Renders the report of an interrupted sweep: which runs are done, and each setting's medians so far.
///
/// # Errors
/// Fails if the run data cannot be read.
pub fn unfinished(campaign: &Campaign, runs: usize, aggregate: &Aggregate) -> Result<String, String> {
    let Campaign { loaded, seeds, .. } = campaign;
    let is_done = |seed: &u64| loaded.settings.iter().all(|setting| aggregate.has(setting.number, *seed));
    let mut metrics = vec![Map::new(); loaded.settings.len()];
    aggregate.metric_columns(&aggregate.metrics(), |metric, numbers| {
        let cell = |value: f64| number(value, Unit::Fraction);
        for (setting, metrics) in loaded.settings.iter().zip(&mut metrics) {
            let values: Vec<f64> = setting_values(&numbers, setting.number).iter().copied().flatten().collect();
            let Some(median_interval) = median_interval(&values) else { continue };
            let [median, low, high, level] =
                [median_interval.median, median_interval.low, median_interval.high, median_interval.level].map(cell);
            metrics.insert(metric.column(), json!({ "median": median, "low": low, "high": high, "level": level }));
        }
    })?;
    let settings = loaded.settings.iter().zip(metrics).map(|(setting, metrics)| {
        let seeds: Vec<u64> = (seeds.0..=seeds.1).filter(|seed| aggregate.has(setting.number, *seed)).collect();
        json!({ "setting": setting.number, "values": labels_by_axis(&setting.values), "seeds_done": seeds, "metrics": metrics })
    });
    Ok(pretty(&json!({
        "complete": false,
        "scenario": loaded.name,
        "runs_done": aggregate.count(),
        "runs": runs,
        "seeds_done": aggregate.seeds().into_iter().filter(is_done).collect::<Vec<u64>>(),
        "seeds": [seeds.0, seeds.1],
        "settings": settings.collect::<Vec<_>>(),
    })))
}

fn violated_step(run: &RunSummary) -> Option<ViolatedStep> {
    Some(ViolatedStep { setting: run.setting, seed: run.seed, step: run.violated_step.clone()? })
}
