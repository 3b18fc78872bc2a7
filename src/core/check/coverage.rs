//! The observer that counts which coverage points a run reaches: those that nodes report themselves, and those that
//! follow from operations, node events, faults and totals. It never touches the run.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Finished, Interest, Observation, Observer};
use crate::cluster::outcome::RunEnd;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::SimTime;
use crate::network::CutSpec;
use crate::protocol::coverage::{Coverage, CoveragePoint};
use crate::protocol::node_event::{AppliedBy, NodeEvent};
use crate::protocol::operation::Outcome;
use crate::version::Version;

/// Finds the coverage points that a run reaches, as the run proceeds.
#[derive(Debug)]
pub struct Marker<'a> {
    config: &'a RunConfig,
    marks: Coverage,
    down: BTreeSet<NodeId>,
    /// False suspicions: observer and peer.
    mistaken: BTreeSet<(NodeId, NodeId)>,
    /// Nodes that have lost all their data and recovered none yet.
    emptied: BTreeSet<NodeId>,
    /// Active cuts by step, and the side that first wrote each key meanwhile.
    cuts: BTreeMap<u32, BTreeMap<KeyId, usize>>,
    cut_on_the_way: u64,
    duplicated: u64,
}

impl<'a> Marker<'a> {
    /// For a run of this configuration.
    pub fn new(config: &'a RunConfig) -> Marker<'a> {
        Marker {
            config,
            marks: Coverage::default(),
            down: BTreeSet::new(),
            mistaken: BTreeSet::new(),
            emptied: BTreeSet::new(),
            cuts: BTreeMap::new(),
            cut_on_the_way: 0,
            duplicated: 0,
        }
    }

    /// Returns the coverage points that were reached, once the run is over.
    pub fn finish(mut self, end: &RunEnd) -> Coverage {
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
            for (mark, times) in totals {
                self.marks.add(mark, times);
            }
        }
        self.marks.add(CoveragePoint::RingRefreshed, end.redirects);
        self.marks.add(CoveragePoint::CutOnTheWay, self.cut_on_the_way);
        self.marks.add(CoveragePoint::ArrivedTwice, self.duplicated);
        self.marks
    }

    fn reach(&mut self, mark: CoveragePoint) {
        self.marks.add(mark, 1);
    }

    fn on_finished(&mut self, finished: &Finished<'_>) {
        match finished.outcome {
            Outcome::TooFewReplicas => self.reach(CoveragePoint::TooFewReplicas),
            Outcome::NoCoordinator => self.reach(CoveragePoint::NoCoordinator),
            Outcome::Ok if finished.written.is_some() && finished.context.len() > 1 => {
                self.reach(CoveragePoint::SiblingsMerged);
            }
            _ => {}
        }
        if finished.read.len() > 1 {
            self.reach(CoveragePoint::SiblingsRead);
        }
        if finished.read.len() > 2 {
            self.reach(CoveragePoint::ThreeSiblingsRead);
        }
    }

    fn on_node_event(&mut self, node: NodeId, node_event: &NodeEvent, nodes: Inspector<'_>) {
        match node_event {
            NodeEvent::Reached(mark) => self.reach(*mark),
            NodeEvent::HintStored { .. } => self.reach(CoveragePoint::HintStored),
            NodeEvent::HintDelivered { .. } => self.reach(CoveragePoint::HintDelivered),
            NodeEvent::HintDropped { expired: true, .. } => self.reach(CoveragePoint::HintExpired),
            NodeEvent::HintDropped { expired: false, .. } => self.reach(CoveragePoint::HintDropped),
            NodeEvent::Suspected { peer } if self.down.contains(peer) => self.reach(CoveragePoint::TrueSuspicion),
            NodeEvent::Suspected { peer } => {
                self.reach(CoveragePoint::FalseSuspicion);
                self.mistaken.insert((node, *peer));
            }
            NodeEvent::Trusted { peer } => {
                if self.mistaken.remove(&(node, *peer)) && !self.down.contains(peer) {
                    self.reach(CoveragePoint::FalseSuspicionWithdrawn);
                }
            }
            NodeEvent::RangeArrived { .. } => self.reach(CoveragePoint::RangeArrived),
            NodeEvent::Answered { attempt, .. } if *attempt > 0 => self.reach(CoveragePoint::SecondTryAnswered),
            NodeEvent::Coordinated { key, version, context, .. } => self.on_write(node, *key, version, context),
            NodeEvent::Applied { key, by, .. } => {
                if *by != AppliedBy::Write && self.emptied.remove(&node) {
                    self.reach(CoveragePoint::LostDataRepaired);
                }
                let held = nodes.get(node).map_or(&[][..], |node| node.versions(*key));
                if held.iter().any(Version::is_tombstone) && !held.iter().all(Version::is_tombstone) {
                    self.reach(CoveragePoint::DeleteBesideWrite);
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
            | NodeEvent::HintPastWindow { .. }
            | NodeEvent::HintsSent { .. }
            | NodeEvent::WaitsForHints { .. }
            | NodeEvent::WaitedForHints { .. }
            | NodeEvent::HandingOver { .. }
            | NodeEvent::KeysExchanged { .. }
            | NodeEvent::ExchangeOver { .. }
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

    /// A coordinator has made a version.
    fn on_write(&mut self, node: NodeId, key: KeyId, version: &Version, context: &[Version]) {
        if !version.is_tombstone() && context.iter().any(Version::is_tombstone) {
            self.reach(CoveragePoint::KeyRecreated);
        }
        let mut met = 0;
        for (&step, sides) in &mut self.cuts {
            let Some(side) = side_of(self.config, step, node) else { continue };
            met += u64::from(*sides.entry(key).or_insert(side) != side);
        }
        self.marks.add(CoveragePoint::BothSidesWrote, met);
    }
}

/// The side of a cut that a node is on; `None` if it reaches both, or if the cut has no two sides.
fn side_of(config: &RunConfig, step: u32, node: NodeId) -> Option<usize> {
    let Action::Fault(Fault::Cut(cuts)) = &config.steps.get(step as usize)?.action else { return None };
    let [CutSpec::Between(groups)] = cuts.as_slice() else { return None };
    groups.iter().position(|group| group.nodes.contains(&node))
}

impl Observer for Marker<'_> {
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
                self.mistaken.retain(|(by, _)| by != node);
            }
            Observation::DataLost { node, nodes, .. } => {
                if nodes.get(*node).is_some_and(|node| node.table().is_empty()) {
                    self.reach(CoveragePoint::AllDataLost);
                    self.emptied.insert(*node);
                }
            }
            Observation::WindowCloses { totals, .. } => {
                self.cut_on_the_way = totals.network.cut_in_flight;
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
