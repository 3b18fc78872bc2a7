//! Derives a freshness threshold from each write-read pair on a new key (Bailis et al., "Probabilistically Bounded
//! Staleness", §5.1). Driven by the recorder.
//!
//! Response delays do not depend on when a read is sent, so one pair determines freshness at every delay after the
//! acknowledgement: a replica that responded a time d before storing the write would have had it if the read had been
//! sent d later. This holds only if message delays alone decide the outcome; otherwise freshness is measured from
//! actual read times.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeMap;

use smallvec::SmallVec;

use super::freshness::Threshold;
use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::observation::FinishedOperation;
use crate::kernel::ids::SessionId;
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::protocol::config::Config;
use crate::protocol::disk::DiskFate;
use crate::protocol::operation::Outcome;
use crate::workload::OpKind;
use crate::workload::config::{GroupConfig, KeyDistribution, OperationKind};

type NodeTimes = SmallVec<(NodeId, SimTime), 4>;

/// A write-read pair in progress.
#[derive(Clone, Debug)]
struct Trial {
    write: OpId,
    group: u16,
    windows: u64,
    /// When the write was acknowledged.
    acked_at: Option<SimTime>,
    /// The delay from acknowledgement to sending the read; set once the read succeeds.
    read_after: Option<Span>,
    /// When each replica stored the write.
    stored_at: NodeTimes,
    /// When each replica served the read.
    served_at: NodeTimes,
    read_quorum: SmallVec<NodeId, 4>,
}

fn time_of(times: &NodeTimes, node: NodeId) -> Option<SimTime> {
    times.iter().find(|(other, _)| *other == node).map(|(_, time)| *time)
}

fn record_first(times: &mut NodeTimes, node: NodeId, time: SimTime) {
    if time_of(times, node).is_none() {
        times.push((node, time));
    }
}

impl Trial {
    /// Returns whether the threshold is final.
    fn is_decided(&self) -> bool {
        let all_stored = || self.read_quorum.iter().all(|node| time_of(&self.stored_at, *node).is_some());
        self.threshold() == Some(Threshold::From(Span::ZERO)) || (self.read_after.is_some() && all_stored())
    }

    /// Returns the minimum delay after the acknowledgement at which the read sees the write, or `None` before the read
    /// completes.
    fn threshold(&self) -> Option<Threshold> {
        let after = self.read_after?;
        let replica_threshold = |node: &NodeId| {
            let stored_at = time_of(&self.stored_at, *node)?;
            let served_at = time_of(&self.served_at, *node)?;
            // Delaying the read delays the replica's response by the same amount.
            Some(if stored_at >= served_at {
                after + stored_at.since(served_at)
            } else {
                Span(after.0.saturating_sub(served_at.since(stored_at).0))
            })
        };
        Some(match self.read_quorum.iter().filter_map(replica_threshold).min() {
            Some(after) => Threshold::From(after),
            None => Threshold::Never,
        })
    }
}

/// Returns whether a read after this step may miss a write that an earlier read saw. No threshold describes that.
fn may_make_reads_stale_again(action: &Action) -> bool {
    match action {
        Action::Fault(Fault::Crash { disk, .. }) => *disk != DiskFate::Kept,
        Action::Fault(fault) => fault.facts().loses_data,
        _ => matches!(action, Action::Admin { .. } | Action::Replicate { .. }),
    }
}

/// A pair whose threshold is known.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct TrialOutcome {
    pub group: usize,
    /// Windows that were open when the read began.
    pub windows: u64,
    pub threshold: Threshold,
    pub session: SessionId,
}

/// Tracks pairs for all groups that write new keys and read them back.
#[derive(Clone, Debug)]
pub(crate) struct FreshnessTrials {
    group_makes_pairs: Vec<bool>,
    pending: BTreeMap<KeyId, Trial>,
    /// Whether a node has stored a hint. A stand-in may then respond from it, which no threshold accounts for.
    pub(super) has_hints: bool,
}

impl FreshnessTrials {
    /// Returns `None` unless some group makes pairs whose thresholds depend on message delays alone. That rules out
    /// read repair (reads propagate writes), queues (requests wait for each other), and steps that take a stored write
    /// away from a replica.
    pub(crate) fn new(config: &RunConfig) -> Option<FreshnessTrials> {
        let Config { read_repair, storage, .. } = &config.node;
        let is_instant = storage.read.compile().is_zero() && storage.write.compile().is_zero();
        if read_repair.is_some()
            || super::models::scene::unsupported_reason(config).is_some()
            || !is_instant
            || storage.throughput.is_some()
            || storage.cache.is_some()
            || storage.buffer.is_some()
            || config.steps.iter().any(|step| may_make_reads_stale_again(&step.action))
        {
            return None;
        }
        let group_makes_pairs: Vec<bool> = config.groups.iter().map(writes_only_in_pairs).collect();
        group_makes_pairs.contains(&true).then(|| FreshnessTrials {
            group_makes_pairs,
            pending: BTreeMap::new(),
            has_hints: false,
        })
    }

    /// Records the start of an operation in the given `windows`.
    pub(crate) fn on_started(&mut self, kind: OpKind, op: OpId, group: usize, key: KeyId, windows: u64) {
        if !self.makes_pairs(group) {
            return;
        }
        match kind {
            OpKind::Put => {
                let trial = Trial {
                    write: op,
                    group: group as u16,
                    windows,
                    acked_at: None,
                    read_after: None,
                    stored_at: NodeTimes::new(),
                    served_at: NodeTimes::new(),
                    read_quorum: SmallVec::new(),
                };
                self.pending.insert(key, trial);
            }
            OpKind::Get => {
                if let Some(trial) = self.trial_for_read(op, key) {
                    trial.windows = windows;
                }
            }
            OpKind::Update | OpKind::Delete => {}
        }
    }

    fn makes_pairs(&self, group: usize) -> bool {
        self.group_makes_pairs.get(group) == Some(&true)
    }

    /// Returns whether this read measures freshness but belongs to no pair: its group makes none, or a hint exists.
    pub(super) fn is_unpaired(&self, finished: &FinishedOperation<'_>) -> bool {
        let follows_a_write = finished.verdict.is_some_and(|verdict| verdict.newest_ack.is_some());
        follows_a_write
            && finished.outcome == Outcome::Ok
            && (self.has_hints || !self.makes_pairs(finished.group.index()))
    }

    /// Returns the trial whose read is `op`.
    fn trial_for_read(&mut self, op: OpId, key: KeyId) -> Option<&mut Trial> {
        self.pending.get_mut(&key).filter(|trial| trial.write.0 + 1 == op.0)
    }

    /// Records that a replica stored a version of `key`.
    pub(crate) fn on_stored(&mut self, now: SimTime, node: NodeId, key: KeyId) -> Option<TrialOutcome> {
        record_first(&mut self.pending.get_mut(&key)?.stored_at, node, now);
        self.close_if_decided(key)
    }

    /// Records that a node lost `key`, or all keys if `None`.
    pub(crate) fn on_data_lost(&mut self, node: NodeId, key: Option<KeyId>) {
        let forget = |trial: &mut Trial| trial.stored_at.retain(|(other, _)| *other != node);
        match key {
            Some(key) => self.pending.get_mut(&key).into_iter().for_each(forget),
            None => self.pending.values_mut().for_each(forget),
        }
    }

    /// Records that a replica served a read.
    pub(crate) fn on_read_served(&mut self, now: SimTime, node: NodeId, op: OpId, key: KeyId) {
        if let Some(trial) = self.trial_for_read(op, key) {
            record_first(&mut trial.served_at, node, now);
        }
    }

    /// Records the replicas whose responses form a read's result.
    pub(crate) fn on_read_quorum(&mut self, op: OpId, key: KeyId, from: &[NodeId]) {
        if let Some(trial) = self.trial_for_read(op, key) {
            trial.read_quorum = from.into();
        }
    }

    /// Records the end of an operation.
    pub(crate) fn on_finished(&mut self, finished: &FinishedOperation<'_>) -> Option<TrialOutcome> {
        let key = finished.key;
        let trial = self.pending.get_mut(&key)?;
        let ok = finished.outcome == Outcome::Ok;
        match finished.kind {
            OpKind::Put if trial.write == finished.op && ok => trial.acked_at = Some(finished.ended_at),
            OpKind::Get if trial.write.0 + 1 == finished.op.0 && ok => {
                trial.read_after = trial.acked_at.map(|acked| finished.sent_at.since(acked));
                return self.close_if_decided(key);
            }
            OpKind::Get if trial.write.0 + 1 != finished.op.0 => {}
            // A pair needs both operations to succeed.
            _ => drop(self.pending.remove(&key)),
        }
        None
    }

    fn close_if_decided(&mut self, key: KeyId) -> Option<TrialOutcome> {
        if !self.pending.get(&key)?.is_decided() {
            return None;
        }
        trial_outcome(&self.pending.remove(&key)?)
    }

    /// Ends the run. Replicas that still lack the write are treated as never receiving it.
    pub(crate) fn finish(self) -> impl Iterator<Item = TrialOutcome> {
        self.pending.into_values().filter_map(|trial| trial_outcome(&trial))
    }
}

fn writes_only_in_pairs(group: &GroupConfig) -> bool {
    let mut kinds = group.mix.iter().filter(|(_, weight)| *weight > 0.0).map(|(kind, _)| *kind);
    let has_no_other_writes =
        kinds.clone().all(|kind| matches!(kind, OperationKind::WriteThenRead | OperationKind::Get));
    has_no_other_writes
        && kinds.any(|kind| kind == OperationKind::WriteThenRead)
        && matches!(group.keys, KeyDistribution::New)
        && group.retries == 0
        && !group.driver.paces_requests()
}

fn trial_outcome(trial: &Trial) -> Option<TrialOutcome> {
    let threshold = trial.threshold()?;
    Some(TrialOutcome {
        group: usize::from(trial.group),
        windows: trial.windows,
        threshold,
        session: trial.write.session(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const WRITE: OpId = OpId(4);
    const READ: OpId = OpId(5);
    const KEY: KeyId = KeyId(9);

    fn ms(ms: u64) -> SimTime {
        SimTime(ms * 1_000_000)
    }

    /// Builds a pair acknowledged at 10 ms, whose read is sent at 12 ms and served by replicas 0 and 1 at 15 and 16 ms.
    fn pair(stored_at: [Option<u64>; 2]) -> Trial {
        let times = stored_at.iter().enumerate().filter_map(|(node, time)| Some((NodeId(node as u32), ms((*time)?))));
        Trial {
            write: WRITE,
            group: 0,
            windows: 1,
            acked_at: Some(ms(10)),
            read_after: Some(Span::from_ms(2)),
            stored_at: times.collect(),
            served_at: [(NodeId(0), ms(15)), (NodeId(1), ms(16))].into_iter().collect(),
            read_quorum: [NodeId(0), NodeId(1)].into_iter().collect(),
        }
    }

    #[test]
    fn threshold_is_minimum_over_quorum_replicas() {
        let after = |ms| Some(Threshold::From(Span::from_ms(ms)));
        // Replica 0 responded at 15 ms but stored the write at 40 ms: a read 25 ms later would be fresh.
        assert_eq!(pair([Some(40), Some(90)]).threshold(), after(27));
        assert_eq!(pair([Some(90), Some(40)]).threshold(), after(26));
        // Stored 1 ms before serving, so the read could have been 1 ms earlier.
        assert_eq!(pair([Some(14), Some(90)]).threshold(), after(1));
        // Stored long before the acknowledgement: fresh immediately.
        assert_eq!(pair([Some(1), None]).threshold(), after(0));
        assert_eq!(pair([None, Some(16)]).threshold(), after(2));
        assert_eq!(pair([None, None]).threshold(), Some(Threshold::Never));
    }

    #[test]
    fn pair_stays_pending_until_whole_quorum_stores_write() {
        let mut trials = FreshnessTrials { group_makes_pairs: vec![true], pending: BTreeMap::new(), has_hints: false };
        trials.pending.insert(KEY, pair([Some(40), None]));
        assert_eq!(trials.on_stored(ms(80), NodeId(2), KEY), None, "node 2 is not in the read quorum");
        let outcome = trials.on_stored(ms(90), NodeId(1), KEY).expect("the whole quorum has the write");
        assert_eq!((outcome.group, outcome.windows, outcome.threshold), (0, 1, Threshold::From(Span::from_ms(27))));
        assert!(trials.pending.is_empty());
        trials.pending.insert(KEY, pair([None, None]));
        assert_eq!(trials.finish().map(|outcome| outcome.threshold).collect::<Vec<_>>(), [Threshold::Never]);
    }

    #[test]
    fn data_loss_clears_stored_write() {
        let mut trials = FreshnessTrials { group_makes_pairs: vec![true], pending: BTreeMap::new(), has_hints: false };
        trials.pending.insert(KEY, pair([Some(14), None]));
        trials.on_data_lost(NodeId(0), Some(KeyId(1)));
        assert_eq!(trials.pending[&KEY].threshold(), Some(Threshold::From(Span::from_ms(1))));
        trials.on_data_lost(NodeId(0), None);
        assert_eq!(trials.pending[&KEY].threshold(), Some(Threshold::Never));
    }

    #[test]
    fn trial_ignores_unrelated_reads() {
        let mut trials =
            FreshnessTrials { group_makes_pairs: vec![true, false], pending: BTreeMap::new(), has_hints: false };
        trials.on_started(OpKind::Put, WRITE, 0, KEY, 1);
        trials.on_started(OpKind::Put, OpId(8), 1, KeyId(10), 1);
        assert_eq!(trials.pending.len(), 1, "the other group makes no pairs");
        trials.on_read_quorum(OpId(7), KEY, &[NodeId(2)]);
        assert!(trials.pending[&KEY].read_quorum.is_empty());
        trials.on_read_quorum(READ, KEY, &[NodeId(2)]);
        assert_eq!(trials.pending[&KEY].read_quorum.as_slice(), [NodeId(2)]);
    }
}
