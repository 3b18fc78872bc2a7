//! Orders settings that have the same verdict: by cost, by a metric, or along an axis.

use std::cmp::Ordering;

use dynamo_sim_core::check::Query;
use dynamo_sim_scenario::Loaded;
use dynamo_sim_scenario::sweep::{original_axis_name, points_of};
use dynamo_sim_scenario::values::AxisUnit;

use super::axes::Contender;
use super::bounds::format_query;
use super::evidence::Evidence;
use crate::statistics::cell::MissingReason;

/// The primary sort key of settings. Cost breaks ties.
#[derive(Clone, PartialEq, Debug)]
pub enum RankBy {
    /// Settings with the preferred values of the metric come first.
    Metric {
        /// The metric to rank by.
        query: Query,
        /// Whether the highest value comes first.
        prefers_more: bool,
    },
    /// Settings with lower values on the axis come first. For an axis that is not numeric, the listed order applies.
    Axis {
        /// The name of the axis in the scenario.
        name: String,
        /// Whether its values are numbers, rates, durations or sizes.
        is_numeric: bool,
        /// Each setting's value on the axis, or the index of that value if the axis is not numeric.
        values: Vec<f64>,
    },
}

impl RankBy {
    /// Splits `highest NAME` or `lowest NAME` into whether higher values are preferred, and the name.
    pub fn parse_direction(text: &str) -> (Option<bool>, &str) {
        let strip =
            |(word, prefers_more): (&str, bool)| Some((Some(prefers_more), text.strip_prefix(word)?.trim_start()));
        [("highest ", true), ("lowest ", false)].into_iter().find_map(strip).unwrap_or((None, text))
    }

    /// Creates a ranking along the axis with this index.
    pub fn from_axis(loaded: &Loaded, index: usize) -> RankBy {
        let axis = &loaded.base.sweep.axes[index];
        let labels: Vec<String> = points_of(axis).iter().map(|point| point.label()).collect();
        // These labels are not numbers, so they rank last.
        let is_finite = |label: &&String| !["unlimited", "never", "forever"].contains(&label.as_str());
        let unit = AxisUnit::detect(&labels.iter().filter(is_finite).cloned().collect::<Vec<_>>());
        let value = |label: String| match unit {
            Some(unit) => unit.parse_value(&label),
            None => labels.iter().position(|other| *other == label).map(|value| value as f64),
        };
        let values =
            loaded.settings.iter().map(|setting| value(setting.values[index].value.label()).unwrap_or(f64::INFINITY));
        RankBy::Axis {
            name: original_axis_name(&axis.name).into(),
            is_numeric: unit.is_some(),
            values: values.collect(),
        }
    }

    /// Describes the order, as in `lowest put.latency.p99` or `fewest nodes`.
    fn describe(&self) -> String {
        match self {
            RankBy::Metric { query, prefers_more: true } => format!("highest {}", format_query(query)),
            RankBy::Metric { query, .. } => format!("lowest {}", format_query(query)),
            RankBy::Axis { name, .. } if self.is_count_axis() => format!("fewest {name}"),
            RankBy::Axis { name, is_numeric: true, .. } => format!("lowest {name}"),
            RankBy::Axis { name, .. } => format!("first listed {name}"),
        }
    }

    /// Returns whether this is an axis of integers with a plural name, such as `nodes`.
    pub(super) fn is_count_axis(&self) -> bool {
        matches!(self, RankBy::Axis { name, is_numeric: true, values }
            if name.ends_with('s') && !name.ends_with("ss") && values.iter().all(|value| value.trunc() == *value))
    }

    /// Starts the sentence saying that a setting ranks first. The caller appends "the bounds".
    pub(super) fn winner_phrase(&self, setting: usize, setting_name: &str) -> String {
        match self {
            RankBy::Axis { name, values, .. }
                if self.is_count_axis()
                    && values[setting] > 1.0
                    && setting_name == format!("{name}={}", values[setting]) =>
            {
                format!("{} {name} is the minimum that meets", values[setting])
            }
            _ => format!("{setting_name} has the {} among the settings that meet", self.describe()),
        }
    }

    pub fn query(&self) -> Option<&Query> {
        match self {
            RankBy::Metric { query, .. } => Some(query),
            RankBy::Axis { .. } => None,
        }
    }
}

/// An ordering of the settings, in which ties are possible.
pub(crate) struct Ranking<'a> {
    /// The requested ranking; `None` if there is none, or if no run has its metric.
    pub by: Option<&'a RankBy>,
    /// The sort key of each setting. Smaller keys come first.
    keys: Vec<SortKey>,
}

#[derive(Clone, Copy, PartialEq)]
struct SortKey {
    /// The position in the requested ranking, in the form that `Cell::rank_key` returns.
    rank: (u8, f64),
    cost: (u32, u32),
    lacks_samples: bool,
}

fn compare_ranks(a: &(u8, f64), b: &(u8, f64)) -> Ordering {
    a.0.cmp(&b.0).then(a.1.total_cmp(&b.1))
}

impl<'a> Ranking<'a> {
    pub(crate) fn new(contenders: &[Contender], evidence: &Evidence, by: Option<&'a RankBy>) -> Ranking<'a> {
        let has_gap = |gap: MissingReason, setting: usize| evidence.ranks[setting].value == Err(gap);
        let by = by.filter(|by| {
            by.query().is_none() || !(0..contenders.len()).all(|setting| has_gap(MissingReason::NoData, setting))
        });
        let rank = |setting: usize| match by {
            None => (0, 0.0),
            Some(RankBy::Axis { values, .. }) => (0, values[setting]),
            Some(RankBy::Metric { prefers_more, .. }) => evidence.ranks[setting].rank_key(*prefers_more),
        };
        let mut keys = vec![SortKey { rank: (0, 0.0), cost: (0, 0), lacks_samples: false }; contenders.len()];
        // A candidate is ranked by its worst case among those that have the metric.
        for cases in super::cases::group_by_candidate(contenders) {
            let with_data = cases
                .iter()
                .filter(|case| by.and_then(RankBy::query).is_none() || !has_gap(MissingReason::NoData, **case));
            let key = SortKey {
                rank: with_data.map(|case| rank(*case)).max_by(compare_ranks).unwrap_or(rank(cases[0])),
                cost: cases.iter().map(|case| contenders[*case].cost()).max().unwrap_or_default(),
                lacks_samples: cases.iter().any(|case| has_gap(MissingReason::TooFewSamples, *case)),
            };
            for case in &cases {
                keys[*case] = key;
            }
        }
        Ranking { by, keys }
    }

    /// Returns the setting's value in the requested ranking, where lower is better. It is infinite if the exact value
    /// is unknown, and 0 if no ranking was requested.
    pub(super) fn key(&self, setting: usize) -> f64 {
        if let (0, value) = self.keys[setting].rank { value } else { f64::INFINITY }
    }

    /// Returns whether the setting has too few samples to be ranked.
    pub(crate) fn lacks_samples(&self, setting: usize) -> bool {
        self.keys[setting].lacks_samples
    }

    pub(crate) fn compare(&self, a: usize, b: usize) -> Ordering {
        compare_ranks(&self.keys[a].rank, &self.keys[b].rank).then(self.keys[a].cost.cmp(&self.keys[b].cost))
    }

    /// Describes the order; empty if all settings tie.
    pub(crate) fn describe_order(&self) -> String {
        match self.by {
            Some(by) => by.describe(),
            None if self.keys.windows(2).all(|pair| pair[0] == pair[1]) => String::new(),
            None => "lowest N, then lowest R+W".into(),
        }
    }
}
