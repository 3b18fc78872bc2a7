//! Recomputes metrics from a run's observations, independently of the recorder and the checker.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::{KeyId, OpId, SimTime};
use dynamo_sim_core::node::Message;
use dynamo_sim_core::protocol::{NodeEvent, operation_of};
use dynamo_sim_core::workload::OpKind;

use crate::common::{Folder, config, folder, read, root};

/// Runs a scenario with `observer`, then repeats the run on the command line and returns its metrics.
fn metrics(text: &str, seed: u64, observer: &mut dyn Observer) -> serde_json::Value {
    dynamo_sim_core::cluster::run(&config(text, &[], seed), &mut [observer]);
    let folder: Folder = folder(&[("s.json", text)]);
    folder.run_ok(&format!("run s.json --seed {seed} -o out"));
    folder.json("out/summary.json")["metrics"].clone()
}

/// Counts transfer messages and their bytes.
struct TransferCounter([u64; 2]);

impl Observer for TransferCounter {
    fn interest(&self) -> Interest {
        Interest { messages: true, ..Interest::default() }
    }

    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        if let Observation::Sent { message: message @ Message::Transfer(_), .. } = observation {
            self.0 = [self.0[0] + 1, self.0[1] + message.bytes()];
        }
    }
}

#[test]
fn transfer_metrics_match_observed_messages() {
    for (keys, operations) in [(50, 2), (400, 4)] {
        let text = format!(
            r#"{{ "version": 2, "duration": "20s", "cluster": {{ "nodes": 5 }}, "script": [{{ "at": "1s", "leave": "n2" }}],
              "clients": [{{ "arrival": "closed", "operations": {operations}, "keys": {keys}, "mix": {{ "get": 1 }} }}] }}"#
        );
        let mut transfers = TransferCounter([0; 2]);
        let metrics = metrics(&text, 1, &mut transfers);
        let counted = ["messages.transfer", "bytes.transfer"].map(|name| metrics[name].as_f64().unwrap());
        assert_eq!(counted, transfers.0.map(|total| total as f64 / f64::from(operations)));
        assert!(transfers.0[0] > 0);
    }
}

#[derive(Default)]
struct Write {
    key: Option<KeyId>,
    /// Position of this write in start order.
    index: usize,
    /// For the write of an update: the write that it read, if any.
    read: Option<Option<OpId>>,
    /// Number of writes that had started when this one was acknowledged or first read.
    settled_at: Option<usize>,
    is_acked: bool,
    was_missing: bool,
}

/// Counts acknowledged writes that no node held when another write started. Follows the definition in the reference
/// literally, for last write wins without deletes.
#[derive(Default)]
struct MaskedWriteCounter {
    writes: BTreeMap<OpId, Write>,
    held: BTreeMap<KeyId, Vec<OpId>>,
}

impl MaskedWriteCounter {
    fn covers(&self, version: OpId, op: OpId) -> bool {
        let Some(write) = self.writes.get(&version) else { return false };
        version == op
            || match write.read {
                Some(read) => read.is_some_and(|read| self.covers(read, op)),
                None => write.settled_at.is_none_or(|started| self.writes[&op].index < started),
            }
    }

    fn is_held(&self, op: OpId) -> bool {
        self.held[&self.writes[&op].key.unwrap()].iter().any(|version| self.covers(*version, op))
    }

    fn masked_count(&self) -> usize {
        self.writes.iter().filter(|(op, write)| write.was_missing && self.is_held(**op)).count()
    }
}

impl Observer for MaskedWriteCounter {
    fn interest(&self) -> Interest {
        Interest { operations: true, changes: true, notes: true, ..Interest::default() }
    }

    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        let started = self.writes.len();
        match *observation {
            Observation::Started { op, kind: OpKind::Put, key, part, .. } => {
                let acked = self
                    .writes
                    .iter()
                    .filter(|(_, write)| write.key == Some(key) && write.is_acked && !write.was_missing);
                let gone: Vec<_> = acked.map(|(op, _)| *op).filter(|op| !self.is_held(*op)).collect();
                gone.iter().for_each(|op| self.writes.get_mut(op).unwrap().was_missing = true);
                self.writes.insert(
                    op,
                    Write { key: Some(key), index: started, read: part.then_some(None), ..Write::default() },
                );
            }
            Observation::Node { note: NodeEvent::Coordinated { op, context, .. }, .. } => {
                let read = &mut self.writes.get_mut(op).unwrap().read;
                read.iter_mut().for_each(|read| *read = context.first().map(|version| operation_of(version.write())));
            }
            Observation::Node {
                note:
                    NodeEvent::Applied { key, .. }
                    | NodeEvent::HintStored { key, .. }
                    | NodeEvent::HintDelivered { key, .. },
                nodes,
                ..
            } => {
                let versions =
                    nodes.iter().flat_map(|node| node.versions(*key).iter().chain(node.hints().of_key(*key)));
                self.held.insert(*key, versions.map(|version| operation_of(version.write())).collect());
            }
            Observation::Finished(finished) if finished.kind != OpKind::Update => {
                for version in finished.read.iter().chain(finished.written) {
                    let Some(write) = self.writes.get_mut(&operation_of(version.write())) else { continue };
                    write.settled_at.get_or_insert(started);
                    write.is_acked |= finished.written.is_some();
                }
            }
            _ => {}
        }
    }
}

#[test]
#[ignore = "slow"]
fn masked_writes_match_independent_count() {
    let text = read(root().join("tests/data/numbers/masked.json"));
    let (mut counted, mut recounted) = (Vec::new(), Vec::new());
    for seed in 1..=4 {
        let mut masking = MaskedWriteCounter::default();
        counted.push(metrics(&text, seed, &mut masking)["masked.writes"].as_u64().unwrap());
        recounted.push(masking.masked_count() as u64);
    }
    assert_eq!(counted, recounted);
    assert!(recounted[0] > 100, "{recounted:?}");
}
