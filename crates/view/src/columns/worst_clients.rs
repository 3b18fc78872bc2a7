//! Finds the client group or region that is clearly worst off in some setting, which the rows of all clients would hide.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::check::REGION_PREFIX;
use dynamo_sim_core::measure::Stat;
use dynamo_sim_core::measure::humanize::{duration_ms, precise_percent, truncated_list};
use dynamo_sim_results::outcomes::{CLASSES, OPERATIONS_MIN, Outcome, Window, windows};
use dynamo_sim_results::significantly_exceeds;
use dynamo_sim_results::summary::SweepSummary;

use crate::outcome_tables::measure::{Measure, class_label};
use crate::percentile::stat_label;
use crate::scope_labels::describe_window;

const MAX_RIVALS: usize = 3;

/// Two groups, or two regions, that clearly differ in one setting and window.
pub(crate) struct Gap<'a> {
    pub measure: Measure,
    pub worst: &'a Outcome,
    best: &'a Outcome,
    /// The values of `worst` and `best`.
    values: [f64; 2],
    /// The peers of `worst` that are worst off in other settings.
    rivals: BTreeSet<&'a str>,
}

/// Returns the widest gap in failures, or else in stale reads, medians or P99, among the settings that `is_shown`
/// accepts.
pub(crate) fn widest_gap(sweep: &SweepSummary, is_shown: impl Fn(usize) -> bool) -> Option<Gap<'_>> {
    let mut peer_sets = Vec::new();
    for window in windows(&sweep.outcomes) {
        let settings = sweep.outcomes.chunk_by(|left, right| left.setting == right.setting);
        for outcomes in settings.filter(|outcomes| is_shown(outcomes[0].setting)) {
            let parts = outcomes.iter().filter(|outcome| outcome.window == window && !outcome.covers_all_clients());
            let (regions, groups): (Vec<_>, Vec<_>) = parts.partition(|part| part.clients.starts_with(REGION_PREFIX));
            peer_sets.extend([groups, regions].into_iter().filter(|peers| peers.len() > 1));
        }
    }

    let latencies = |stat| CLASSES.map(|class| Measure::Latency(class, stat)).to_vec();
    let tiers = [vec![Measure::FailedOperations], vec![Measure::Stale], latencies(Stat::P50), latencies(Stat::P99)];
    tiers.iter().find_map(|measures| {
        let gaps = peer_sets.iter().flat_map(|peers| measures.iter().flat_map(|measure| gaps(peers, *measure)));
        let mut by_setting: BTreeMap<_, Gap<'_>> = BTreeMap::new();
        for gap in gaps {
            let key = (gap.worst.setting, gap.is_between_regions());
            // Of equal gaps, the first is kept.
            if by_setting.get(&key).is_none_or(|widest| gap.width() > widest.width()) {
                by_setting.insert(key, gap);
            }
        }
        let worst = Vec::from_iter(by_setting.values().map(|gap| (gap.worst, gap.is_between_regions())));
        let mut gap = by_setting.into_values().reduce(|a, b| if b.width() > a.width() { b } else { a })?;
        for (other, is_region) in worst {
            if is_region == gap.is_between_regions() && other.clients != gap.worst.clients {
                gap.rivals.insert(&other.clients);
            }
        }
        Some(gap)
    })
}

/// Returns the clear gaps between the best of `peers` and the others.
fn gaps<'a>(peers: &[&'a Outcome], measure: Measure) -> Vec<Gap<'a>> {
    let operations = |outcome: &Outcome| if measure == Measure::Stale { outcome.reads } else { outcome.count };
    let known: Vec<_> = peers.iter().filter_map(|peer| Some((*peer, measure.cell(peer).value.ok()?))).collect();
    let reliable = known.iter().filter(|(peer, _)| operations(peer) >= OPERATIONS_MIN);
    let Some(&(best, lowest)) = reliable.min_by(|a, b| a.1.total_cmp(&b.1)) else { return Vec::new() };

    let is_clear = |peer: &Outcome, value: f64| {
        let exceeds = |rate| significantly_exceeds((value, operations(peer) as f64), (rate, operations(best) as f64));
        match measure {
            Measure::FailedOperations => exceeds(lowest),
            // Stale reads come in bursts, so chance moves their rate further.
            Measure::Stale => exceeds(2.0 * lowest),
            _ => value > 0.0 && value >= 2.0 * lowest,
        }
    };
    let clear = known.into_iter().filter(|(peer, value)| is_clear(peer, *value));
    clear.map(|(worst, value)| Gap { measure, worst, best, values: [value, lowest], rivals: BTreeSet::new() }).collect()
}

impl Gap<'_> {
    fn is_between_regions(&self) -> bool {
        self.worst.clients.starts_with(REGION_PREFIX)
    }

    fn width(&self) -> f64 {
        self.values[0] - self.values[1]
    }

    /// Formats a sentence such as ``Worst off is `b`, with r=3: 100% failed during faults, against 0% for `a`.``
    pub(crate) fn describe(&self, sweep: &SweepSummary) -> String {
        let [worst, best] = self.values;
        let (worst, best) = match self.measure {
            Measure::Latency(class, stat) => {
                (format!("{} {} is {}", class_label(class), stat_label(stat), duration_ms(worst)), duration_ms(best))
            }
            Measure::Stale => (format!("{} of reads were stale", precise_percent(worst)), precise_percent(best)),
            _ => (format!("{} of operations failed", precise_percent(worst)), precise_percent(best)),
        };
        let when = match self.worst.window {
            Window::Whole => String::new(),
            phase => format!(" {}", describe_window(phase.key())),
        };
        let setting = sweep.setting_name(self.worst.setting);
        let rivals = Vec::from_iter(self.rivals.iter().map(|name| format!("`{name}`")));
        let rivals = truncated_list(rivals.iter().map(String::as_str), MAX_RIVALS);
        let elsewhere = if self.rivals.is_empty() { String::new() } else { format!(" In other settings: {rivals}.") };
        format!(
            "Worst off is `{}`, with {setting}: {worst}{when}, against {best} for `{}`.{elsewhere}",
            self.worst.clients, self.best.clients
        )
    }
}
