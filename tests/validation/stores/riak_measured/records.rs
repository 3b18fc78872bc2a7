//! Reads the counts recorded for the real Riak cluster, and collects the same counts from simulated runs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use dynamo_sim::version::{Version, WriteId};
use dynamo_sim_core::kernel::KeyId;
use dynamo_sim_core::protocol::{NodeEvent, Outcome};
use dynamo_sim_core::workload::OpKind;

use super::*;

pub const SEEDS: RangeInclusive<u64> = 1..=10;

fn read_csv(side: &str, file: &str) -> Vec<Vec<String>> {
    read(format!("tests/data/riak/{side}/{file}.csv"))
        .lines()
        .map(|line| line.split(',').map(String::from).collect())
        .collect()
}

/// Sums a column over all runs, for one window and the groups whose names start with any of `groups`.
pub fn recorded_sum(side: &str, file: &str, groups: &[&str], window: &str, column: &str) -> f64 {
    let rows = read_csv(side, file);
    let index = rows[0].iter().position(|name| name == column).unwrap();
    let matching = rows.iter().filter(|row| groups.iter().any(|group| row[1].starts_with(group)) && row[2] == window);
    matching.map(|row| row[index].parse::<f64>().unwrap()).sum()
}

/// Returns the mean of an experiment's timings whose names contain `pattern`.
pub fn mean_timing(side: &str, experiment: &str, pattern: &str) -> f64 {
    let rows = read_csv(side, "timings");
    mean(
        rows.iter()
            .filter(|row| row[0].starts_with(experiment) && row[1].contains(pattern))
            .map(|row| row[2].parse().unwrap()),
    )
}

pub fn mean(values: impl Iterator<Item = f64>) -> f64 {
    let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    sum / count
}

struct Operation {
    group: usize,
    started_at: f64,
    counts: Vec<(&'static str, usize)>,
}

/// Observations from all runs of a scenario. Times are in seconds.
#[derive(Default)]
pub struct Runs {
    groups: Vec<String>,
    operations: Vec<Operation>,
    pub suspicion_times: Vec<f64>,
    pub trust_times: Vec<f64>,
    /// Per run: the time of the last hint delivery for each stand-in and range.
    handoffs: Vec<BTreeMap<(u32, u32), f64>>,
    pub ends: Vec<RunOutcome>,
    /// Writes of the current run that saw their key's initial value, directly or transitively.
    descendants: BTreeSet<WriteId>,
    /// Number of keys whose final versions do not descend from the initial value.
    pub initial_values_missing: usize,
}

impl Observer for Runs {
    fn interest(&self) -> Interest {
        Interest { operations: true, notes: true, changes: true, ..Interest::default() }
    }

    fn observe(&mut self, at: SimTime, observation: &Observation<'_>) {
        let now = at.as_ms() / 1e3;
        match observation {
            Observation::Node { note: NodeEvent::Suspected { .. }, .. } => self.suspicion_times.push(now),
            Observation::Node { note: NodeEvent::Trusted { .. }, .. } => self.trust_times.push(now),
            Observation::Node { node, note: NodeEvent::HintDelivered { key, .. }, nodes } => {
                self.handoffs.last_mut().unwrap().insert((node.0, nodes.keys.segment(*key).0), now);
            }
            Observation::Node { note: NodeEvent::Coordinated { version, context, .. }, .. }
                if self.descends_from_initial(context) =>
            {
                self.descendants.insert(version.write());
            }
            Observation::Over(ending) => {
                let is_missing =
                    |&key: &KeyId| !ending.nodes.iter().any(|node| self.descends_from_initial(node.versions(key)));
                self.initial_values_missing += (0..ending.nodes.keys.len()).map(KeyId).filter(is_missing).count();
                self.descendants.clear();
            }
            Observation::Finished(op) if op.kind != OpKind::Update => {
                let (began, is_ok, is_get) =
                    (op.sent_at.as_ms() / 1e3, op.outcome == Outcome::Ok, op.kind == OpKind::Get);
                let [total, failed, slow] =
                    if is_get { ["gets", "get_failed", "get_slow"] } else { ["puts", "put_failed", "put_slow"] };
                let counts = vec![
                    (total, 1),
                    (failed, (!is_ok).into()),
                    (slow, (now - began > 1.0).into()),
                    ("values", op.read.len()),
                    ("not_found", (is_get && is_ok && op.read.is_empty()).into()),
                    ("stale", op.verdict.is_some_and(|verdict| verdict.is_stale()).into()),
                ];
                self.operations.push(Operation { group: op.group.index(), started_at: began, counts });
            }
            _ => {}
        }
    }
}

impl Runs {
    pub fn simulate(scenario: &Json) -> Runs {
        Runs::simulate_seeds(scenario, SEEDS)
    }

    pub fn simulate_seeds(scenario: &Json, seeds: RangeInclusive<u64>) -> Runs {
        let (loaded, mut runs) = (load_text(&scenario.to_string(), &[]), Runs::default());
        for seed in seeds {
            let config = build_run_config(&loaded, 0, seed);
            runs.groups = config.groups.iter().map(|group| group.name.clone()).collect();
            runs.handoffs.push(BTreeMap::new());
            let end = cluster::run(&config, &mut [&mut runs]);
            runs.ends.push(end);
        }
        runs
    }

    fn descends_from_initial(&self, versions: &[Version]) -> bool {
        versions.iter().any(|version| version.is_initial() || self.descendants.contains(&version.write()))
    }

    /// Sums a column over the simulated operations, like [`recorded_sum`] does for the files.
    pub fn count(&self, groups: &[&str], window: &Range<f64>, column: &str) -> f64 {
        let is_in = |op: &&Operation| {
            window.contains(&op.started_at) && groups.iter().any(|name| self.groups[op.group].starts_with(name))
        };
        let counts = self.operations.iter().filter(is_in).flat_map(|op| &op.counts);
        counts.filter(|(name, _)| *name == column).map(|(_, count)| *count as f64).sum()
    }

    /// Returns the time by which `percent` of a run's handoffs have ended, averaged over runs.
    pub fn handoff_time(&self, percent: usize) -> f64 {
        mean(self.handoffs.iter().map(|ends| {
            let mut ends: Vec<f64> = ends.values().copied().collect();
            ends.sort_by(f64::total_cmp);
            ends[(ends.len() * percent).div_ceil(100) - 1]
        }))
    }
}
