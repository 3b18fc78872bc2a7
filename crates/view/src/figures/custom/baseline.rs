//! Divides each setting's values by those of its baseline setting. For example, with `--baseline r=1`, the baseline of
//! `r=2, w=3` is `r=1, w=3`.

use std::collections::BTreeMap;

use dynamo_sim_campaign::aggregate::MetricSlice;
use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic, ZeroMeaning};
use dynamo_sim_core::check::Query;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::show::{DataSource, PlottedQuantity};
use dynamo_sim_scenario::sweep::{find_axis, original_axis_name};
use dynamo_sim_scenario::values::find_label;

use super::Subject;
use crate::figures::common::{distinct, format_list, lowercase_first, value_label};
use crate::figures::settings::Settings;

pub(super) struct Baseline<'a> {
    pub label: String,
    settings: &'a Settings<'a>,
    /// Each setting's baseline, or `None` if the sweep skipped it.
    by_setting: Vec<Option<usize>>,
}

impl<'a> Baseline<'a> {
    pub(super) fn new(
        assignments: &[(String, String)],
        settings: Option<&'a Settings<'a>>,
    ) -> Result<Baseline<'a>, InputError> {
        const OPTION: &str = "--baseline";
        let Some(settings) = settings else {
            return Err(InputError::new("requires the results of a sweep, not of a single run").field(OPTION));
        };
        let all_settings = settings.numbers.settings();
        let axes = all_settings.first().copied().unwrap_or_default().iter().map(|(axis, _)| axis.as_str());

        let mut fixed = BTreeMap::new();
        let mut labels = Vec::new();
        for (name, wanted) in assignments {
            let axis = find_axis(name, axes.clone()).or_else(|| find_axis(&name.to_lowercase(), axes.clone()));
            let Some(index) = axes.clone().position(|candidate| Some(candidate) == axis) else {
                return Err(InputError::unknown("axis", name, axes.map(original_axis_name)).field(OPTION));
            };
            let values = distinct(all_settings.iter().map(|setting| setting[index].1.as_str()));
            let Some(value) = find_label(wanted, &values) else {
                return Err(InputError::unknown("value", wanted, values.iter().map(String::as_str)).field(OPTION));
            };
            labels.push(value_label(&all_settings[0][index].0, value));
            fixed.insert(index, value.clone());
        }

        let index_by_values = BTreeMap::from_iter(all_settings.iter().copied().zip(0..));
        let mut baselines = Vec::new();
        for values in &all_settings {
            let mut wanted = values.to_vec();
            for (index, value) in &fixed {
                wanted[*index].1.clone_from(value);
            }
            baselines.push(index_by_values.get(&wanted[..]).copied());
        }
        Ok(Baseline { label: labels.join(", "), settings, by_setting: baselines })
    }

    /// Returns a metric's ratio for each subject. Adds notes on those that lack a value or an interval.
    pub(super) fn ratios(
        &self,
        metric: &PlottedQuantity,
        subjects: &[Subject],
        slices: &[MetricSlice],
        cells: &BTreeMap<&Query, Vec<Cell>>,
        notes: &mut Vec<String>,
    ) -> Result<Vec<Cell>, InputError> {
        if slices.iter().any(MetricSlice::has_only_medians) {
            let error = InputError::new("ratios require per-run values, but these results store only medians");
            return Err(error.field("--baseline").hint("run the sweep again"));
        }
        let mut ratios = Vec::new();
        let mut subjects_by_note = BTreeMap::<&str, Vec<String>>::new();
        for subject in subjects {
            let query = metric.query_for(subject.split).expect("a column has no baseline");
            let slice = slices.iter().find(|slice| slice.query == query).expect("each query has a slice");
            let cell = cells[&query][subject.setting];
            let baseline = self.by_setting[subject.setting];
            let medians = cell.statistic == Statistic::Median;
            let is_failure_rate = matches!(metric.source, DataSource::Failures(_));
            let ratio = baseline.map(|baseline| slice.ratio([subject.setting, baseline], medians, is_failure_rate));
            let mut ratio = ratio.unwrap_or(Cell::missing(MissingReason::NoData, cell.statistic));
            let is_exact = baseline == Some(subject.setting) || cell.zero_meaning() == Some(ZeroMeaning::Guaranteed);
            if is_exact {
                ratio = Cell { interval: None, is_approximate: false, ..ratio };
            }
            let template = match (ratio.value, ratio.interval) {
                // The metric itself already has a note.
                _ if cell.value.is_err() => None,
                _ if baseline.is_none() => {
                    Some("No ratio for {} in these settings, because the sweep skipped their baseline")
                }
                (Err(_), _) => Some("No ratio for {}, because the baseline value is 0 or missing"),
                (_, None) if !is_exact && self.settings.seed_count_range.1 > 1 => {
                    Some("No confidence interval could be computed for the ratio of {}")
                }
                (_, Some((_, f64::INFINITY))) => {
                    Some("Too few runs to compute an upper confidence limit for the ratio of {}")
                }
                _ if ratio.omitted_runs > 0 => Some("The ratio of {} excludes seeds for which it is undefined"),
                _ => None,
            };
            if let Some(template) = template {
                subjects_by_note.entry(template).or_default().push(subject.label(|_| true));
            }
            ratios.push(ratio);
        }
        let sentence = |(template, labels): (&str, Vec<String>)| {
            format!("{}: {}", template.replace("{}", &metric.to_string()), format_list(&labels))
                .trim_end_matches([':', ' '])
                .to_string()
                + "."
        };
        notes.extend(subjects_by_note.into_iter().map(sentence));
        Ok(ratios)
    }

    /// Describes the ratios and their intervals.
    pub(super) fn description(&self, ratios: &[Vec<Cell>]) -> String {
        let known =
            || ratios.iter().flatten().filter(|ratio| ratio.value.is_ok() && self.settings.seed_count_range.1 > 1);
        let (medians, others): (Vec<_>, Vec<_>) = known().partition(|ratio| ratio.statistic == Statistic::Median);
        let other_note = others.first().map(|_| "Ratios have 95 % confidence intervals from paired seeds.".to_string());
        let median_note = medians.first().map(|_| {
            let prefix = if others.is_empty() {
                "Ratios are computed from paired seeds"
            } else {
                "The exception is metrics that are not pooled across runs, whose ratios are computed per seed"
            };
            format!("{prefix}: {}", lowercase_first(&self.settings.describe_statistic(medians.iter().copied())))
        });
        other_note.into_iter().chain(median_note).collect::<Vec<_>>().join(" ")
    }
}
