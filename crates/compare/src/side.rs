//! Loads the settings and runs of one side of a comparison from stored results.

use std::collections::BTreeMap;

use dynamo_sim_campaign::aggregate::Row;
use dynamo_sim_campaign::harms::{PropertyGuarantee, PropertyGuaranteeExt, guarantees, withdraw};
use dynamo_sim_core::cluster::Notice;
use dynamo_sim_core::measure::{Metric, MetricValue, OpClass};
use dynamo_sim_results::journal::{FINISHED, FinishedJournal};
use dynamo_sim_results::reader::Results;
use dynamo_sim_results::untrusted::FileReader;
use dynamo_sim_results::{StoredError, command, reader};
use dynamo_sim_scenario::Draft;
use dynamo_sim_scenario::analysis::WriteSpread;
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::source::Source;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::sweep::original_axis_name;

use super::run::StoredRun;

/// The stored results of one side, old or new.
pub struct ComparisonSide<'a> {
    pub(super) results: &'a Results,
    pub(super) journal: Option<FinishedJournal<'a>>,
    /// The stored scenario, with its data files.
    source: &'a dyn Source,
    /// The rows of `runs.csv`, keyed by setting.
    rows: BTreeMap<usize, Vec<reader::Row<'a>>>,
}

pub(super) struct StoredSetting {
    pub index: usize,
    /// The value on each axis, independent of axis order.
    pub values: BTreeMap<String, String>,
    pub name: String,
    /// `None` if this build cannot read the stored scenario.
    pub spec: Option<Spec>,
    /// Whether the ring can be built from `spec`. That needs its file of replica sets, and no placement policy.
    pub has_placement: bool,
    /// The spread of writes under a placement policy; empty without one, and before format 17.
    pub policy_write_spreads: Vec<WriteSpread>,
    pub guarantees: Vec<PropertyGuarantee>,
    pub notices: Vec<Notice>,
}

/// Maps the axis labels of each readable setting to its scenario and its [`StoredSetting::has_placement`].
type SpecsByLabels = BTreeMap<Vec<String>, (Spec, bool)>;

impl StoredSetting {
    /// Creates a setting, removing its scenario from `specs`.
    fn new(
        number: usize,
        values: &[(String, String)],
        specs: &mut SpecsByLabels,
        stored_guarantees: &[PropertyGuarantee],
        policy_write_spreads: &[WriteSpread],
        notices: Vec<Notice>,
    ) -> StoredSetting {
        let labels: Vec<_> = values.iter().map(|(_, label)| label.clone()).collect();
        let (spec, has_placement) = specs.remove(&labels).unzip();
        // Derive both sides' guarantees with this build's rules, so that a corrected rule does not look like a change.
        let mut guarantees = match &spec {
            Some(spec) => guarantees(spec),
            None => stored_guarantees.to_vec(),
        };
        withdraw(&mut guarantees, &|property| {
            stored_guarantees.iter().any(|guarantee| guarantee.is_withdrawn() && guarantee.property == property.name())
        });

        let mut name_parts = Vec::new();
        for (axis, value) in values {
            name_parts.push(if axis == DRILL_AXIS {
                value.clone()
            } else {
                format!("{}={value}", original_axis_name(axis))
            });
        }
        StoredSetting {
            index: number,
            values: values.iter().cloned().collect(),
            name: name_parts.join(" "),
            spec,
            has_placement: has_placement == Some(true),
            policy_write_spreads: policy_write_spreads.into(),
            guarantees,
            notices,
        }
    }

    /// Returns whether the setting replays a trace that the results have no copy of.
    pub(super) fn is_missing_trace(&self) -> bool {
        self.spec.iter().flat_map(|spec| &spec.clients).any(|group| group.is_trace() && group.trace().is_none())
    }
}

pub(super) const DRILL_AXIS: &str = "drill";

impl<'a> ComparisonSide<'a> {
    pub fn new(
        files: &'a Results,
        journal: Option<Box<dyn FileReader + 'a>>,
        source: &'a dyn Source,
    ) -> Result<ComparisonSide<'a>, StoredError> {
        let journal = journal.map(|file| FinishedJournal::new(&files.path().join(FINISHED), file)).transpose()?;
        let mut rows: BTreeMap<usize, Vec<_>> = BTreeMap::new();
        if let Results::Sweep(sweep) = files {
            for row in sweep.runs.rows().filter(|row| row.text("status") != "failed") {
                rows.entry(row.number("setting").unwrap_or(0.0) as usize).or_default().push(row);
            }
        }
        Ok(ComparisonSide { results: files, journal, source, rows })
    }

    /// Returns whether the settings are cases, such as drills.
    pub(super) fn has_cases(&self) -> bool {
        matches!(self.results, Results::Sweep(sweep) if sweep.values.has_cases())
    }

    /// Returns the settings that have runs.
    pub(super) fn load_settings(&self, reads_traces: bool) -> Vec<StoredSetting> {
        let mut specs = self.load_specs(reads_traces);
        match self.results {
            Results::Run(run) => {
                let run = &run.values;
                let notices = run.typed_notices();
                vec![StoredSetting::new(0, &run.setting.0, &mut specs, &run.guarantees, &run.write_spreads, notices)]
            }
            Results::Sweep(sweep) => {
                let sweep = &sweep.values;
                let mut settings = Vec::new();
                for stored in sweep.settings.iter().filter(|stored| self.rows.contains_key(&stored.setting)) {
                    // A sweep with a single setting stores its notices at the top level.
                    let notices = if sweep.settings.len() == 1 { &sweep.notices } else { &stored.notices };
                    let notices = sweep.notice_kinds.notices(notices);
                    settings.push(StoredSetting::new(
                        stored.setting,
                        &stored.values.0,
                        &mut specs,
                        &stored.guarantees,
                        &stored.write_spreads,
                        notices,
                    ));
                }
                settings
            }
        }
    }

    fn load_specs(&self, reads_traces: bool) -> SpecsByLabels {
        let mut specs = SpecsByLabels::new();
        let Ok(draft) = Draft::read(self.source, self.results.manifest().overrides()) else { return specs };
        let mut data_files = Files::default();
        for (labels, setting) in draft.combinations() {
            let spec = if reads_traces {
                setting.decode_with_traces(&mut data_files)
            } else {
                setting.decode_with_all_defaults()
            };
            if let Some(mut spec) = spec {
                let has_placement = setting.read_placement(&mut spec, &mut data_files);
                specs.insert(labels, (spec, has_placement));
            }
        }
        specs
    }

    /// Returns the number of runs in which the simulator or a policy failed. Such runs have no metrics.
    pub(super) fn failed_run_count(&self) -> usize {
        if let Results::Sweep(sweep) = self.results { sweep.values.failed.len() } else { 0 }
    }

    /// Returns the runs of a setting, sorted by seed.
    pub(super) fn load_runs(&self, setting: usize) -> Result<Vec<StoredRun>, StoredError> {
        if let Results::Run(run) = self.results {
            // Among the compared metrics, null always means a duration that never ended.
            let metric_value =
                |metric: &Metric| Some(run.values.metrics.get(&metric.column())?.as_f64().unwrap_or(f64::INFINITY));
            let mut row = Row::default();
            for column in run.values.columns.iter().filter(|column| column.asked) {
                if let (Some(query), Ok(value)) = (column.query(), column.cell(0).value) {
                    row.asked.push((query, MetricValue::Number(value)));
                }
            }
            let stored = StoredRun::from_metrics(run.values.seed, &run.values.digest, &metric_value);
            return Ok(vec![StoredRun { record: (row, Default::default()).into(), ..stored }]);
        }

        let rows = self.rows.get(&setting).into_iter().flatten();
        let Some(journal) = &self.journal else {
            let columns: Vec<_> = Metric::all().into_iter().map(|metric| (metric.column(), metric)).collect();
            return Ok(rows.map(|row| run_from_csv_row(row, &columns)).collect());
        };
        let mut runs = Vec::new();
        for row in rows {
            let seed = row.text("seed").parse().unwrap_or(0);
            runs.push(StoredRun::from_record(seed, row.text("digest"), journal.run(setting, seed)?, self.has_cases()));
        }
        Ok(runs)
    }

    /// Returns a latency quantile of successful operations, in milliseconds, over all whole runs of a setting.
    pub(super) fn latency_quantile(&self, setting: usize, op: OpClass, q: f64) -> Option<f64> {
        let table = match self.results {
            Results::Run(run) => &run.latency,
            Results::Sweep(sweep) => &sweep.latency,
        };
        let mut rows = table.rows().filter(|row| row.number("setting").is_none_or(|index| index == setting as f64));
        rows.find(|row| (row.text("op"), row.text("outcome"), row.number("quantile")) == (op.as_str(), "ok", Some(q)))?
            .number("latency_ms")
    }

    /// Returns the command that replays a run from the stored scenario.
    pub(super) fn replay_command(&self, setting: usize, seed: u64) -> String {
        let has_axes = matches!(self.results, Results::Sweep(sweep) if sweep.values.settings.len() > 1);
        command::replay_command(self.results.path(), self.results.manifest(), has_axes.then_some(setting), seed)
    }

    pub(super) fn scenario_text(&self) -> &str {
        match self.results {
            Results::Run(run) => &run.scenario,
            Results::Sweep(sweep) => &sweep.scenario,
        }
    }
}

/// Builds a run from a row of `runs.csv`, for results without a journal.
fn run_from_csv_row(csv_row: &reader::Row<'_>, columns: &[(String, Metric)]) -> StoredRun {
    let mut row = Row::default();
    for (column, metric) in columns {
        let Some(number) = csv_row.number(column) else { continue };
        let value = if number.is_finite() { MetricValue::Number(number) } else { MetricValue::Never };
        row.columns.push((metric.clone(), value));
    }

    let seed = csv_row.text("seed").parse().unwrap_or(0);
    let mut run = StoredRun::from_metrics(seed, csv_row.text("digest"), &|metric| csv_row.number(&metric.column()));
    run.record = (row, Default::default()).into();
    run
}
