//! Checks that the state reconstructed from a recording matches the actual state of the nodes at the same instant.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::check::{Checker, CheckerOptions};
use dynamo_sim_core::cluster::{Observer, Simulation};
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::generate::swarm;
use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Disk;

use super::*;

/// The state of all nodes at one instant: versions by node and key, hints by holder, owner and key, and suspicions.
#[derive(PartialEq, Debug, Default)]
struct Snapshot {
    stored: BTreeMap<(NodeId, KeyId), BTreeSet<u64>>,
    hints: BTreeSet<(NodeId, NodeId, KeyId, u64)>,
    suspicions: BTreeSet<(NodeId, NodeId)>,
}

fn fingerprints(versions: &[Version]) -> BTreeSet<u64> {
    versions.iter().map(|version| version.write().0 ^ version.hash()).collect()
}

impl Snapshot {
    fn from_simulation(simulation: &Simulation<'_>) -> Snapshot {
        let mut snapshot = Snapshot::default();
        for node in simulation.nodes() {
            for key in node.table().keys_sorted() {
                snapshot.stored.insert((node.id(), key), fingerprints(node.versions(key)));
            }
            let fingerprint = |version: &Version| version.write().0 ^ version.hash();
            let hints = node
                .hints()
                .iter()
                .map(|(hint_key, stored)| (node.id(), hint_key.owner, hint_key.key, fingerprint(&stored.version)));
            snapshot.hints.extend(hints);
            snapshot.suspicions.extend(node.suspects().map(|peer| (node.id(), peer)));
        }
        snapshot
    }

    fn from_recording(recording: &Recording, time: SimTime) -> Snapshot {
        let mut snapshot = Snapshot::default();
        for stored in recording.storage_changes.iter().take_while(|stored| stored.at <= time) {
            if stored.versions.is_empty() {
                _ = snapshot.stored.remove(&(stored.node, stored.key))
            } else {
                _ = snapshot.stored.insert((stored.node, stored.key), fingerprints(&stored.versions))
            }
        }
        for hint in
            recording.hints.iter().filter(|hint| hint.at <= time && hint.removal.is_none_or(|(end, _)| end > time))
        {
            snapshot.hints.insert((hint.holder, hint.owner, hint.key, hint.version.write().0 ^ hint.version.hash()));
        }
        for span in
            recording.spans.iter().filter(|span| span.from <= time && (span.to > time || span.to == recording.end))
        {
            if let SpanKind::Suspects(node, peer) = span.kind {
                snapshot.suspicions.insert((node, peer));
            }
        }
        snapshot
    }
}

/// Records a run and takes up to `count` snapshots of the nodes, each after all events of its instant. Also returns the
/// checker's count of lost writes.
fn record_with_snapshots(config: &RunConfig, count: u64) -> (Recording, Vec<(SimTime, Snapshot)>, u64) {
    let events = dynamo_sim_core::cluster::run(config, &mut []).events;
    let mut recorder = Recorder::new(config);
    let mut judge = Checker::new(config, CheckerOptions::default());
    let mut checker = recorder.checker();
    let mut snapshots = Vec::new();
    let end = {
        let mut observers: [&mut dyn Observer; 3] = [&mut recorder, &mut judge, &mut checker];
        let mut simulation = Simulation::new(config, &mut observers);
        let mut pending: Option<(SimTime, Snapshot)> = None;
        while simulation.step() {
            if let Some((time, snapshot)) = pending.take() {
                if time == simulation.now() {
                    pending = Some((time, Snapshot::from_simulation(&simulation)))
                } else {
                    snapshots.push((time, snapshot))
                }
            } else if simulation.events() * count / events > snapshots.len() as u64 {
                pending = Some((simulation.now(), Snapshot::from_simulation(&simulation)));
            }
        }
        simulation.finish()
    };
    let (_, judged) = judge.finish();
    assert_eq!(end.events, events, "who watches changes nothing");
    (recorder.finish(end.ended_at, checker), snapshots, judged.lost.iter().sum())
}

/// Seeds that generate clusters with crashes, joins and siblings. The scenarios and settings below add rare cases:
/// hints that expire or overflow, removed tombstones, lost buffers, and a node that leaves.
const SWARM_SEEDS: [u64; 5] = [3, 4, 28, 33, 45];
const SCENARIOS: [(&str, usize); 5] =
    [("hint-limits", 1), ("hint-limits", 2), ("tombstone-forgotten", 0), ("buffer-lost", 0), ("hints-of-a-leaver", 0)];

fn test_runs() -> impl Iterator<Item = (String, RunConfig)> {
    let generated = SWARM_SEEDS.into_iter().map(|seed| {
        let (loaded, _) = swarm::load(
            &dynamo_sim_scenario::source::Memory::new(
                swarm::BUILT_IN,
                include_str!("../../../../scenarios/check.json"),
            ),
            &[],
            Some(seed),
        )
        .expect("the profile is right");
        (format!("seed {seed}"), loaded, 0, seed)
    });
    let files = SCENARIOS.into_iter().map(|(name, setting)| {
        let file = format!("{}/../../scenarios/{name}.json", env!("CARGO_MANIFEST_DIR"));
        let loaded = load(&Disk::open(&file).expect("the file is there"), &[]).expect("the scenario is right");
        (format!("{name}, setting {setting}"), loaded, setting, 1)
    });
    generated.chain(files).map(|(name, loaded, setting, seed)| {
        let built = run_config(&loaded.settings[setting].spec, seed, &loaded.files);
        (name, built.expect("it makes a run").config)
    })
}

#[test]
#[ignore = "slow"]
fn recorded_state_matches_node_state() {
    let (mut checked, mut with_siblings, mut lost_writes) = (0, 0, 0);
    let mut seen = BTreeSet::new();
    for (name, config) in test_runs() {
        let (recording, snapshots, lost) = record_with_snapshots(&config, 40);
        for (time, actual) in &snapshots {
            let recorded = Snapshot::from_recording(&recording, *time);
            assert!(recorded == *actual, "{name} at {time}: recorded {recorded:#?}, nodes {actual:#?}");
            with_siblings += actual.stored.values().filter(|versions| versions.len() > 1).count();
        }
        checked += snapshots.len();
        seen.extend(recording.hints.iter().filter_map(|hint| hint.removal).map(|(_, reason)| format!("{reason:?}")));
        let fates = recording.spans.iter().filter_map(|span| match span.kind {
            SpanKind::Crashed(_, fate) => fate,
            _ => None,
        });
        seen.extend(fates.map(|fate| format!("disk {fate:?}")));
        let found = recording.highlights.iter().filter(|find| find.kind == HighlightKind::LostWrite).count() as u64;
        assert_eq!(found, lost, "{name}: the judge counts as many lost writes");
        lost_writes += found;
    }
    assert!(checked > 320 && with_siblings > 0 && lost_writes > 0, "{checked} {with_siblings} {lost_writes}");
    for case in ["Delivered", "Replaced", "Expired", "Full", "disk Kept", "disk Lost"] {
        assert!(seen.contains(case), "no run has {case}: {seen:?}");
    }
}
