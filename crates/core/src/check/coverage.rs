//! Counts the coverage points that a run reaches.
//!
//! Nodes report some points directly. The rest are derived from operations, node events, faults and totals. The
//! observer never affects the run.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{FinishedOperation, Interest, Observation, Observer};
use crate::cluster::outcome::RunOutcome;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::SimTime;
use crate::network::PartitionSpec;
use crate::protocol::coverage::{Coverage, CoveragePoint};
use crate::protocol::node_event::{AppliedBy, NodeEvent};
use crate::protocol::operation::Outcome;
use crate::version::Version;

/// An observer that records the coverage points reached during a run.
#[derive(Debug)]
pub struct CoverageTracker<'a> {
    config: &'a RunConfig,
    coverage: Coverage,
    down: BTreeSet<NodeId>,
    /// Current false suspicions, as `(observer, peer)`.
    false_suspicions: BTreeSet<(NodeId, NodeId)>,
    /// Nodes that have lost all their data and recovered none yet.
    wiped: BTreeSet<NodeId>,
    /// For each active network partition, by step index: the side that first wrote each key during the partition.
    cuts: BTreeMap<u32, BTreeMap<KeyId, usize>>,
    cut_in_flight: u64,
    duplicated: u64,
}

impl<'a> CoverageTracker<'a> {
    /// Creates an observer for a run of `config`.
    pub fn new(config: &'a RunConfig) -> CoverageTracker<'a> {
        CoverageTracker {
            config,
            coverage: Coverage::default(),
            down: BTreeSet::new(),
            false_suspicions: BTreeSet::new(),
            wiped: BTreeSet::new(),
            cuts: BTreeMap::new(),
            cut_in_flight: 0,
            duplicated: 0,
        }
    }

    /// Returns the coverage of the finished run.
    pub fn finish(mut self, end: &RunOutcome) -> Coverage {
        for stats in &end.nodes {
            let totals = [
                (CoveragePoint::HintReplaced, stats.hints_replaced),
                (CoveragePoint::HintDuplicate, stats.hints_duplicated),
                (CoveragePoint::HintsLost, stats.hints_lost),
                (CoveragePoint::WriteForwarded, stats.forwarded),
                (CoveragePoint::LeaderCrashed, stats.requests_cut_short),
                (CoveragePoint::WriteRefused, stats.refused),
                (CoveragePoint::Misrouted, stats.misrouted),
                (CoveragePoint::ClockTruncated, stats.clock_truncated),
                (CoveragePoint::UnflushedLost, stats.keys_undone),
                (CoveragePoint::ExchangeFoundDifferences, stats.exchange_keys),
                (CoveragePoint::ExchangeSentEqual, stats.exchange_wasted),
                (CoveragePoint::ExchangeCutShort, stats.exchanges_cut_short),
            ];
            for (point, count) in totals {
                self.coverage.add(point, count);
            }
        }
        self.coverage.add(CoveragePoint::RingRefreshed, end.redirects);
        self.coverage.add(CoveragePoint::CutOnTheWay, self.cut_in_flight);
        self.coverage.add(CoveragePoint::ArrivedTwice, self.duplicated);
        self.coverage
    }

    fn record_hit(&mut self, point: CoveragePoint) {
        self.coverage.add(point, 1);
    }

    fn on_finished(&mut self, finished: &FinishedOperation<'_>) {
        match finished.outcome {
            Outcome::TooFewReplicas => self.record_hit(CoveragePoint::TooFewReplicas),
            Outcome::NoCoordinator => self.record_hit(CoveragePoint::NoCoordinator),
            Outcome::Ok if finished.written.is_some() && finished.context.len() > 1 => {
                self.record_hit(CoveragePoint::SiblingsMerged);
            }
            _ => {}
        }
        if finished.read.len() > 1 {
            self.record_hit(CoveragePoint::SiblingsRead);
        }
        if finished.read.len() > 2 {
            self.record_hit(CoveragePoint::ThreeSiblingsRead);
        }
    }

    fn on_node_event(&mut self, node: NodeId, node_event: &NodeEvent, nodes: Inspector<'_>) {
        match node_event {
            NodeEvent::Reached(point) => self.record_hit(*point),
            NodeEvent::HintStored { .. } => self.record_hit(CoveragePoint::HintStored),
            NodeEvent::HintDelivered { .. } => self.record_hit(CoveragePoint::HintDelivered),
            NodeEvent::HintDropped { expired: true, .. } => self.record_hit(CoveragePoint::HintExpired),
            NodeEvent::HintDropped { expired: false, .. } => self.record_hit(CoveragePoint::HintDropped),
            NodeEvent::Suspected { peer } if self.down.contains(peer) => self.record_hit(CoveragePoint::TrueSuspicion),
            NodeEvent::Suspected { peer } => {
                self.record_hit(CoveragePoint::FalseSuspicion);
                self.false_suspicions.insert((node, *peer));
            }
            NodeEvent::Trusted { peer } => {
                if self.false_suspicions.remove(&(node, *peer)) && !self.down.contains(peer) {
                    self.record_hit(CoveragePoint::FalseSuspicionWithdrawn);
                }
            }
            NodeEvent::RangeArrived { .. } => self.record_hit(CoveragePoint::RangeArrived),
            NodeEvent::Answered { attempt, .. } if *attempt > 0 => self.record_hit(CoveragePoint::SecondTryAnswered),
            NodeEvent::Coordinated { key, version, context, .. } => self.on_write(node, *key, version, context),
            NodeEvent::Applied { key, by, .. } => {
                if *by != AppliedBy::Write && self.wiped.remove(&node) {
                    self.record_hit(CoveragePoint::LostDataRepaired);
                }
                let versions = nodes.get(node).map_or(&[][..], |node| node.versions(*key));
                if versions.iter().any(Version::is_tombstone) && !versions.iter().all(Version::is_tombstone) {
                    self.record_hit(CoveragePoint::DeleteBesideWrite);
                }
            }
            NodeEvent::Answered { .. }
            | NodeEvent::Waited { .. }
            | NodeEvent::Removed { .. }
            | NodeEvent::Reaped { .. }
            | NodeEvent::CleanedUp { .. }
            | NodeEvent::Hedged { .. }
            | NodeEvent::Shed { .. }
            | NodeEvent::Admission { .. }
            | NodeEvent::QuietWork(_)
            | NodeEvent::DigestsDiffer { .. }
            | NodeEvent::HintNotNeeded { .. }
            | NodeEvent::HintPastWindow { .. }
            | NodeEvent::HintsSent { .. }
            | NodeEvent::WaitsForHints { .. }
            | NodeEvent::WaitedForHints { .. }
            | NodeEvent::HandingOver { .. }
            | NodeEvent::KeysExchanged { .. }
            | NodeEvent::ExchangeOver { .. }
            | NodeEvent::KeysNamed { .. }
            | NodeEvent::PeersChosen { .. }
            | NodeEvent::RepairOver { .. }
            | NodeEvent::DiskFailed
            | NodeEvent::NotYetHeard { .. }
            | NodeEvent::Replied { .. }
            | NodeEvent::Counted { .. }
            | NodeEvent::CommandAnnounced { .. }
            | NodeEvent::Ready { .. }
            | NodeEvent::Denied { .. }
            | NodeEvent::WrittenOut { .. }
            | NodeEvent::Flushed { .. }
            | NodeEvent::Served { .. }
            | NodeEvent::Gathered { .. }
            | NodeEvent::RepairSent { .. }
            | NodeEvent::ViewChanged
            | NodeEvent::ChangeInPlace { .. } => {}
        }
    }

    /// Records the coverage points reached when coordinator `node` creates `version`.
    fn on_write(&mut self, node: NodeId, key: KeyId, version: &Version, context: &[Version]) {
        if !version.is_tombstone() && context.iter().any(Version::is_tombstone) {
            self.record_hit(CoveragePoint::KeyRecreated);
        }
        let mut conflicts = 0;
        for (&step, sides) in &mut self.cuts {
            let Some(side) = side_of(self.config, step, node) else { continue };
            conflicts += u64::from(*sides.entry(key).or_insert(side) != side);
        }
        self.coverage.add(CoveragePoint::BothSidesWrote, conflicts);
    }
}

/// Returns which side of the partition in `step` contains `node`, or `None` if the node is on no side (so it reaches
/// every side) or the partition has no distinct sides.
fn side_of(config: &RunConfig, step: u32, node: NodeId) -> Option<usize> {
    let Action::Fault(Fault::Cut(cuts)) = &config.steps.get(step as usize)?.action else { return None };
    let [PartitionSpec::Between(groups)] = cuts.as_slice() else { return None };
    groups.iter().position(|group| group.nodes.contains(&node))
}

impl Observer for CoverageTracker<'_> {
    fn interest(&self) -> Interest {
        Interest {
            operations: true,
            notes: true,
            changes: true,
            faults: true,
            totals: true,
            marks: true,
            ..Interest::default()
        }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, _now: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::Finished(finished) => self.on_finished(finished),
            Observation::Node { node, note: node_event, nodes, .. } => self.on_node_event(*node, node_event, *nodes),
            Observation::FaultBegins { step } => {
                if matches!(self.config.steps[*step as usize].action, Action::Fault(Fault::Cut(_))) {
                    self.cuts.insert(*step, BTreeMap::new());
                }
            }
            Observation::FaultEnds { step, .. } => {
                self.cuts.remove(step);
            }
            Observation::Down { node, .. } => {
                self.down.insert(*node);
            }
            Observation::Up { node, .. } => {
                self.down.remove(node);
                self.false_suspicions.retain(|(observer, _)| observer != node);
            }
            Observation::DataLost { node, nodes, .. } => {
                if nodes.get(*node).is_some_and(|node| node.table().is_empty()) {
                    self.record_hit(CoveragePoint::AllDataLost);
                    self.wiped.insert(*node);
                }
            }
            Observation::WindowCloses { totals, .. } => {
                self.cut_in_flight = totals.network.cut_in_flight;
                self.duplicated = totals.network.all().duplicated;
            }
            Observation::FirstValue { .. }
            | Observation::Started { .. }
            | Observation::LevelChosen { .. }
            | Observation::MultiGetEnded(_)
            | Observation::UpdateRestarts { .. }
            | Observation::Resent { .. }
            | Observation::Merged { .. }
            | Observation::Sent { .. }
            | Observation::StepBegins { .. }
            | Observation::Placed { .. }
            | Observation::Handled(_)
            | Observation::RingFetched { .. }
            | Observation::Inspected { .. }
            | Observation::Over(_)
            | Observation::Arrived { .. }
            | Observation::WindowOpens { .. }
            | Observation::Bucket { .. }
            | Observation::Due { .. }
            | Observation::MissedOnlyRemoteWrites
            | Observation::BeforeReaches { .. }
            | Observation::Levels(_)
            | Observation::MembersChanged(_)
            | Observation::SeriesBoundary { .. }
            | Observation::SeriesDrained { .. }
            | Observation::LoadWindow { .. } => {}
        }
    }
}
