//! Tests that verdicts do not depend on other observers or on batching, and match a full-history oracle.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim::version::{Scheme, Version};
use dynamo_sim_core::check::{Checker, CheckerOptions, Property};
use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{Inspector, Interest, Observation, Observer, RunConfig};
use dynamo_sim_core::kernel::{KeyId, NodeId, OpId, SimTime};
use dynamo_sim_core::measure::Recorder;
use dynamo_sim_core::protocol::{NodeEvent, operation_of};
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::generate::{Additions, Swarm};
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;

/// Subscribes to most kinds of observations, and ignores them.
struct NoopObserver;

impl Observer for NoopObserver {
    fn interest(&self) -> Interest {
        Interest {
            operations: true,
            notes: true,
            changes: true,
            faults: true,
            totals: true,
            messages: true,
            ..Interest::default()
        }
    }
    fn observe(&mut self, _: SimTime, _: &Observation<'_>) {}
}

const CHAOS: &str = r#"{ "version": 1, "duration": "4s", "settle": "1s",
  "cluster": { "nodes": 5, "hints": { "scan_every": "300ms" }, "anti_entropy": { "every": "500ms" } },
  "clients": [ { "name": "users", "count": 4, "arrival": { "open": { "rate": "40/s" } }, "keys": { "uniform": { "count": 6 } },
    "mix": { "get": 0.5, "update": 0.2, "put": 0.25, "delete": 0.05 }, "timeout": "300ms" } ],
  "chaos": { "crash": { "every": "1s", "for": "500ms", "disk": { "kept": 1, "lost": 1 } }, "cut": { "every": "1s", "for": "300ms" } } }"#;

#[test]
fn online_checker_neither_changes_run_nor_depends_on_observers() {
    let loaded = load(&Memory::new("x.json", CHAOS), &[]).unwrap_or_else(|errors| panic!("{errors}"));
    let wants = CheckerOptions { messages: true, histories: true, widening: true, answers: true };
    let mut violated = 0;
    for seed in 1..=30 {
        let config = run_config(&loaded.settings[0].spec, seed, &loaded.files).expect("it makes a run").config;
        let alone = cluster::run(&config, &mut []);
        let mut judge = Checker::new(&config, wants);
        let with_checker = cluster::run(&config, &mut [&mut judge]);
        let (mut other, mut recorder, mut noop) =
            (Checker::new(&config, wants).unbatched(), Recorder::new(&config), NoopObserver);
        let with_all = cluster::run(&config, &mut [&mut noop, &mut other, &mut recorder]);
        assert_eq!((alone.digest, alone.digest), (with_checker.digest, with_all.digest), "seed {seed}");
        let ((violations, metrics), (other_violations, other_metrics)) = (judge.finish(), other.finish());
        assert_eq!(violations, other_violations, "seed {seed}");
        assert_eq!(format!("{metrics:?}"), format!("{other_metrics:?}"), "seed {seed}");
        assert_eq!(metrics.lost[dynamo_sim_core::measure::LossCause::Unexplained as usize], 0, "seed {seed}");
        violated += Property::ALL.iter().filter(|property| violations.of(**property).is_some()).count();
    }
    assert!(violated > 30, "crashes that lose disks break something: {violated}");
}

/// Most of the keys are only read, so their initial values matter when a disk is lost.
#[test]
fn restricted_checker_has_the_same_metrics_and_verdicts() {
    let stores = ["null", "cassandra-4.1", "riak-3"];
    let (mut violated, mut lost_initial_values) = (0, 0);
    for seed in 0..Property::ALL.len() {
        let set = [
            ("store", stores[seed % 3]),
            ("clients.users.keys.uniform.count", ["6", "300"][seed % 2]),
            ("chaos.crash.disk.lost", ["0", "1", "1", "9", "9"][seed % 5]),
            ("cluster.replication", [r#"{"n":1,"r":1,"w":1}"#, r#"{"n":3,"r":1,"w":1}"#][usize::from(seed % 4 > 1)]),
            ("cluster.hints", "null"),
            ("cluster.anti_entropy", "null"),
        ];
        let config = crate::common::config(CHAOS, &set, seed as u64);
        let [mut whole, mut without, mut restricted] = [(); 3].map(|()| Checker::new(&config, Default::default()));
        without.restrict_to([]);
        let property = Property::ALL[seed];
        restricted.restrict_to([property, Property::MonotonicReads]);
        cluster::run(&config, &mut [&mut whole, &mut without, &mut restricted]);

        let [whole, without, restricted] = [whole, without, restricted].map(Checker::finish);
        for (violations, metrics) in [&without, &restricted] {
            assert_eq!(format!("{metrics:?}"), format!("{:?}", whole.1), "seed {seed}");
            assert_eq!(violations.opportunities(), whole.0.opportunities(), "seed {seed}");
        }
        for property in [property, Property::MonotonicReads] {
            assert_eq!(restricted.0.of(property), whole.0.of(property), "seed {seed}");
            violated += usize::from(whole.0.of(property).is_some());
        }
        lost_initial_values += whole.1.lost_initial_values.unwrap_or(0);
    }
    assert!(violated > 0 && lost_initial_values > 0, "{violated}, {lost_initial_values}");
}

#[test]
#[ignore = "slow"]
fn restricted_checker_has_the_same_metrics_in_random_clusters() {
    let source = crate::common::profile_source();
    let swarm = Swarm::read(&source, &[], Additions::Chaos).unwrap();
    for seed in 200..260 {
        let config = crate::common::build_run_config(&swarm.loaded(seed).unwrap(), 0, seed);
        let [mut whole, mut restricted] = [(); 2].map(|()| Checker::new(&config, CheckerOptions::default()));
        restricted.restrict_to([]);
        cluster::run(&config, &mut [&mut whole, &mut restricted]);
        assert_eq!(format!("{:?}", restricted.finish().1), format!("{:?}", whole.finish().1), "seed {seed}");
    }
}

/// An independent oracle that keeps every version of a run, and counts the acknowledged writes lost at the end.
#[derive(Default)]
struct FullHistoryOracle {
    last_write_wins: bool,
    /// Every version: its key, its operation, and the operations whose writes it had seen.
    versions: Vec<(KeyId, Version, OpId, BTreeSet<OpId>)>,
    /// For each blind write, the entry of `done` for its key when it began.
    blind: BTreeMap<OpId, BTreeSet<OpId>>,
    acked: BTreeMap<KeyId, BTreeSet<OpId>>,
    /// The acknowledged writes of each key, and the writes that they had seen.
    done: BTreeMap<KeyId, BTreeSet<OpId>>,
    /// All writes, in the order in which they began.
    started: Vec<OpId>,
    /// For each write, the length of `started` when it was acknowledged or first read. `discarded` has that length for
    /// each delete, taken when its tombstone was last discarded.
    settled_at: BTreeMap<OpId, usize>,
    discarded: BTreeMap<(KeyId, OpId), usize>,
    /// For each update, the write whose version it read.
    read_by: BTreeMap<OpId, OpId>,
    /// The tombstones that nodes hold.
    tombstones: BTreeMap<(NodeId, KeyId), OpId>,
    lost: u64,
    /// The number of lost deletes, and how many of them are of keys that end with only tombstones. Another tombstone
    /// may make a lost delete redundant, so the checker may omit all of the former and must omit the latter.
    redundant: [u64; 2],
    overwritten: u64,
}

impl FullHistoryOracle {
    fn new(config: &RunConfig) -> FullHistoryOracle {
        let last_write_wins = config.node.versioning.scheme == Scheme::LastWriteWins;
        FullHistoryOracle { last_write_wins, ..FullHistoryOracle::default() }
    }

    /// Returns the operations that wrote these versions, and those that they had seen.
    fn seen_by<'a>(&self, versions: impl Iterator<Item = &'a Version>) -> BTreeSet<OpId> {
        let mut seen = BTreeSet::new();
        for version in versions {
            let found = self.versions.iter().rev().find(|(_, known, ..)| known.same(version));
            if let Some((_, _, op, past)) = found {
                seen.extend(past);
                seen.insert(*op);
            }
        }
        seen
    }

    /// Returns the writes that do not count as lost under last write wins if a version of `op` survives. For a blind
    /// write, these are all writes that began before it was acknowledged or read, or the first `unsettled` writes if it
    /// was neither. For an update, they are `op` itself and those covered by the write that it read.
    fn covered_writes(&self, op: OpId, unsettled: usize) -> BTreeSet<OpId> {
        if self.blind.contains_key(&op) {
            return self.started[..self.settled_at.get(&op).copied().unwrap_or(unsettled)].iter().copied().collect();
        }
        let read = self.read_by.get(&op).map(|read| self.covered_writes(*read, 0));
        read.into_iter().flatten().chain([op]).collect()
    }

    fn count_losses(&mut self, nodes: Inspector<'_>) {
        for (key, acked) in &self.acked {
            let remaining =
                || nodes.iter().flat_map(|node| node.versions(*key).iter().chain(node.hints().of_key(*key)));
            let mut covered = self.seen_by(remaining());
            if self.last_write_wins {
                let held = remaining().map(|version| (operation_of(version.write()), self.started.len()));
                let discarded = self
                    .discarded
                    .iter()
                    .filter(|((discarded_key, _), _)| discarded_key == key)
                    .map(|((_, op), started)| (*op, *started));
                let tombstones = self.versions.iter().filter(|(_, _, op, _)| self.discarded.contains_key(&(*key, *op)));
                let mut seen = std::mem::take(&mut covered);
                seen.extend(self.seen_by(tombstones.map(|(_, version, ..)| version)));
                covered.extend(held.chain(discarded).flat_map(|(op, unsettled)| self.covered_writes(op, unsettled)));
                self.overwritten += acked.intersection(&covered).filter(|op| !seen.contains(op)).count() as u64;
            }
            self.lost += acked.difference(&covered).count() as u64;
            let is_delete = |op: &&OpId| {
                self.versions.iter().any(|(_, version, writer, _)| writer == *op && version.is_tombstone())
            };
            let deletes = acked.difference(&covered).filter(is_delete).count() as u64;
            self.redundant[0] += deletes;
            self.redundant[1] += if remaining().map(Version::is_tombstone).min() == Some(true) { deletes } else { 0 };
        }
    }
}

impl Observer for FullHistoryOracle {
    fn interest(&self) -> Interest {
        Interest { operations: true, changes: true, faults: true, ..Interest::default() }
    }

    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::Started { op, kind: OpKind::Put | OpKind::Delete, key, part, .. } if self.last_write_wins => {
                self.started.push(*op);
                if !part {
                    self.blind.insert(*op, self.done.get(key).cloned().unwrap_or_default());
                }
            }
            Observation::Node { node, note: NodeEvent::Applied { key, version, .. }, nodes } => {
                let op = operation_of(version.write());
                self.tombstones.remove(&(*node, *key));
                if nodes.get(*node).is_some_and(|node| node.versions(*key).is_empty()) {
                    self.discarded.insert((*key, op), self.started.len());
                } else if version.is_tombstone() {
                    self.tombstones.insert((*node, *key), op);
                }
            }
            Observation::Node { node, note: NodeEvent::Reaped { key }, .. } => {
                let op = self.tombstones.remove(&(*node, *key));
                self.discarded.extend(op.map(|op| ((*key, op), self.started.len())));
            }
            Observation::Node { note: NodeEvent::Coordinated { op, key, version, context }, .. } => {
                let mut past = self.seen_by(context.iter());
                past.extend(self.blind.get(op).into_iter().flatten());
                self.read_by.extend(context.first().map(|read| (*op, operation_of(read.write()))));
                self.versions.push((*key, version.clone(), *op, past));
            }
            Observation::Finished(finished) if finished.kind != OpKind::Update => {
                for version in finished.read.iter().chain(finished.written) {
                    self.settled_at.entry(operation_of(version.write())).or_insert(self.started.len());
                }
                if let Some(version) = finished.written {
                    if self.last_write_wins {
                        let seen = self.seen_by([version].into_iter());
                        self.done.entry(finished.key).or_default().extend(seen);
                    }
                    self.acked.entry(finished.key).or_default().insert(finished.op);
                }
            }
            Observation::Over(ending) => self.count_losses(ending.nodes),
            _ => {}
        }
    }
}

/// Updates and blind puts of twenty keys while nodes fail.
const SHARED_KEYS: &str = r#"{ "version": 1, "duration": "60s", "settle": "40s",
  "cluster": { "nodes": 6, "anti_entropy": { "every": "2s" }, "hints": { "scan_every": "1s" } },
  "clients": [ { "name": "users", "count": 6, "operations": 200, "keys": { "uniform": { "count": 20 } },
    "arrival": { "closed": { "think": { "exponential": { "mean": "300ms" } } } },
    "mix": { "get": 0.4, "update": 0.3, "put": 0.3 } } ],
  "chaos": {} }"#;

/// Asserts that the batched checker, the unbatched checker and `FullHistoryOracle` agree for each seed. Returns the
/// numbers of lost and of overwritten writes.
pub fn check_against_full_history(set: &[(&str, &str)], seeds: std::ops::RangeInclusive<u64>) -> (u64, u64) {
    let changes: Vec<(String, String)> =
        set.iter().map(|(path, value)| (path.to_string(), value.to_string())).collect();
    let loaded = load(&Memory::new("x.json", SHARED_KEYS), &changes).unwrap_or_else(|errors| panic!("{errors}"));
    let (mut lost, mut overwritten) = (0, 0);
    for seed in seeds {
        let config = run_config(&loaded.settings[0].spec, seed, &loaded.files).expect("it makes a run").config;
        let judge = || Checker::new(&config, CheckerOptions::default());
        let (mut batched, mut unbatched, mut oracle) = (judge(), judge().unbatched(), FullHistoryOracle::new(&config));
        cluster::run(&config, &mut [&mut batched]);
        cluster::run(&config, &mut [&mut oracle, &mut unbatched]);
        let ((violations, metrics), (other_violations, other_metrics)) = (batched.finish(), unbatched.finish());
        assert_eq!(violations, other_violations, "{set:?}, seed {seed}");
        assert_eq!(format!("{metrics:?}"), format!("{other_metrics:?}"), "{set:?}, seed {seed}");
        let [least, most] = oracle.redundant.map(|deletes| oracle.lost - deletes);
        assert!((least..=most).contains(&metrics.lost.iter().sum()), "{set:?}, seed {seed}: {:?}", metrics.lost);
        assert_eq!(metrics.overwritten, oracle.overwritten, "{set:?}, seed {seed}");
        assert_eq!(violations.of(Property::LossesAreExplained), None, "{set:?}, seed {seed}");
        lost += oracle.lost;
        overwritten += oracle.overwritten;
    }
    (lost, overwritten)
}

const CRASH_VARIANTS: [&str; 2] = [r#"{}"#, r#"{ "disk": { "kept": 1, "lost": 1 } }"#];

#[test]
#[ignore = "slow"]
fn lost_writes_match_full_history_under_each_versioning() {
    for versioning in [r#""vector_clock""#, r#""dotted""#, r#""last_write_wins""#] {
        for crash in CRASH_VARIANTS {
            let set = [("cluster.versioning", versioning), ("chaos.crash", crash)];
            let (lost, _) = check_against_full_history(&set, 1..=10);
            assert!(lost > 0 || versioning == r#""dotted""#, "{set:?}: nothing was lost");
        }
    }
}

#[test]
#[ignore = "slow"]
fn lost_writes_match_full_history_with_flushes_hints_sets_and_new_keys() {
    for set in [
        ("cluster.storage.flush", r#""200ms""#),
        ("cluster.hints.recovered_node", r#""waits""#),
        ("clients.0.data", r#"{ "set": { "merge": "or_set" } }"#),
        ("clients.0.keys", r#""new""#),
    ] {
        check_against_full_history(&[set], 1..=4);
    }
}

#[test]
#[ignore = "too slow for CI: takes five minutes; see scripts/campaign.sh"]
fn lww_lost_writes_match_full_history_in_5000_seeds() {
    let (lost, _) = check_against_full_history(&[("cluster.versioning", r#""last_write_wins""#)], 1..=5_000);
    assert!(lost > 5_000, "{lost}");
}
