//! Decides which client groups and regions get their own rows.

use std::collections::BTreeSet;

use dynamo_sim_core::check::REGION_PREFIX;
use dynamo_sim_core::measure::Stat;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_results::outcomes::{ALL_CLIENTS, CLASSES, OPERATIONS_MIN, Outcome, Window, for_setting};
use dynamo_sim_results::significantly_exceeds;

use super::DetailLevel;

/// With more groups than this, only harmed or slow groups get rows.
const MAX_GROUP_ROWS: usize = 6;

/// The client groups and regions to list in each window.
///
/// In a run, groups get a row each, because the user named them. Regions get rows only where they differ.
pub(super) struct ClientRows<'a> {
    groups: Vec<&'a str>,
    group_windows: Vec<Window>,
    regions: Vec<&'a str>,
    region_windows: Vec<Window>,
    unlisted_groups: usize,
}

impl<'a> ClientRows<'a> {
    pub(super) fn new(table: &'a [Outcome], windows: &[Window], level: DetailLevel) -> ClientRows<'a> {
        let mut groups = Vec::new();
        let mut regions = Vec::new();
        let mut seen = BTreeSet::new();
        for outcome in table.iter().filter(|outcome| !outcome.covers_all_clients()) {
            let names = if outcome.clients.starts_with(REGION_PREFIX) { &mut regions } else { &mut groups };
            if seen.insert(outcome.clients.as_str()) {
                names.push(outcome.clients.as_str());
            }
        }

        let group_count = groups.len();
        if group_count > MAX_GROUP_ROWS && level != DetailLevel::Full {
            let affected = harmed_or_slow_clients(table);
            groups.retain(|group| affected.contains(group));
        }
        let mut group_windows = windows.to_vec();
        if level == DetailLevel::HarmsOnly {
            group_windows.retain(|window| clients_differ(table, &groups, *window, level));
        }

        let mut region_windows = windows.to_vec();
        if level != DetailLevel::Full {
            region_windows.retain(|window| clients_differ(table, &regions, *window, level));
        }
        regions
            .retain(|region| !client_outcomes(table, region).all(|outcome| duplicates_group(table, outcome, &groups)));

        let unlisted_groups = group_count - groups.len();
        ClientRows { groups, group_windows, regions, region_windows, unlisted_groups }
    }

    /// Returns the names of the clients that have a row in `window`, starting with `ALL_CLIENTS`.
    pub(super) fn names(&self, window: Window) -> Vec<&'a str> {
        let mut names = vec![ALL_CLIENTS];
        if self.group_windows.contains(&window) {
            names.extend(&self.groups);
        }
        if self.region_windows.contains(&window) {
            names.extend(&self.regions);
        }
        names
    }

    /// Returns a note on the groups that have no row.
    pub(super) fn unlisted_note(&self) -> Option<String> {
        (self.unlisted_groups > 0).then(|| pluralize(self.unlisted_groups, "other group") + " saw no harm")
    }
}

fn client_outcomes<'a>(table: &'a [Outcome], clients: &str) -> impl Iterator<Item = &'a Outcome> {
    table.iter().filter(move |outcome| outcome.clients == clients)
}

fn group_by_setting(table: &[Outcome]) -> impl Iterator<Item = &[Outcome]> {
    table.chunk_by(|left, right| left.setting == right.setting)
}

fn harmed_or_slow_clients(table: &[Outcome]) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for outcomes in group_by_setting(table) {
        let outcomes: Vec<&Outcome> = outcomes.iter().collect();
        let harmed = outcomes.iter().copied().filter(|outcome| outcome.has_harm());
        for outcome in harmed.chain(slow_outcomes(&outcomes)) {
            names.insert(outcome.clients.as_str());
        }
    }
    names
}

fn clients_differ(table: &[Outcome], names: &[&str], window: Window, level: DetailLevel) -> bool {
    let names: BTreeSet<&str> = names.iter().copied().collect();
    for outcomes in group_by_setting(table) {
        let peers: Vec<&Outcome> = outcomes
            .iter()
            .filter(|outcome| outcome.window == window && names.contains(outcome.clients.as_str()))
            .collect();
        if level != DetailLevel::HarmsOnly && !slow_outcomes(&peers).is_empty() {
            return true;
        }
        // Compare every pair. Whether a difference is significant depends on both sample sizes, so comparing with the
        // least harmed peer alone is not enough.
        for outcome in peers.iter().filter(|outcome| outcome.has_harm()) {
            if peers.iter().any(|peer| has_more_harm(outcome, peer)) {
                return true;
            }
        }
    }
    false
}

/// Returns whether a region has the same counts as one of `groups`, which suggests that they are the same clients.
fn duplicates_group(table: &[Outcome], region: &Outcome, groups: &[&str]) -> bool {
    let counts = |outcome: &Outcome| [outcome.count, outcome.failed, outcome.stale];
    let mut peers = for_setting(table, region.setting).iter().filter(|peer| peer.window == region.window);
    peers.any(|peer| counts(peer) == counts(region) && groups.contains(&peer.clients.as_str()))
}

/// Returns whether more operations failed than for `other`, or over twice as many reads were stale.
fn has_more_harm(outcome: &Outcome, other: &Outcome) -> bool {
    is_higher_rate([outcome.failed, outcome.count], [other.failed, other.count])
        || is_higher_rate([outcome.stale, outcome.reads], [2 * other.stale, other.reads])
}

/// Returns whether `rate` is significantly higher than `other`. Each is given as `[events, operations]`.
fn is_higher_rate(rate: [u64; 2], other: [u64; 2]) -> bool {
    let with_weight = |[events, operations]: [u64; 2]| (events as f64 / operations as f64, operations as f64);
    rate[1].min(other[1]) >= OPERATIONS_MIN && significantly_exceeds(with_weight(rate), with_weight(other))
}

/// Returns the outcomes in which the P50 or P99 of some operation class is at least twice the lowest such value among
/// `outcomes`. The result may contain duplicates.
fn slow_outcomes<'a>(outcomes: &[&'a Outcome]) -> Vec<&'a Outcome> {
    let mut slow = Vec::new();
    for class in CLASSES {
        for stat in [Stat::P50, Stat::P99] {
            let latencies = outcomes.iter().filter_map(|outcome| outcome.latency(class, stat).value.ok());
            let lowest_ms = latencies.fold(f64::INFINITY, f64::min);
            for outcome in outcomes {
                if let Ok(ms) = outcome.latency(class, stat).value
                    && ms > 0.0
                    && ms >= 2.0 * lowest_ms
                {
                    slow.push(*outcome);
                }
            }
        }
    }
    slow
}
