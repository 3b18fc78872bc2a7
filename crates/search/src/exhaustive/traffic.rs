//! Observes the details of a run that decide whether it is valid, and which faults within an update can follow it.

use dynamo_sim_core::check::NodeMask;
use dynamo_sim_core::cluster::{FinishedOperation, Header, Interest, Observation, Observer};
use dynamo_sim_core::kernel::{KeyId, NodeId, OpId, SimTime, Span};
use dynamo_sim_core::network::{DropReason, MessageFate};
use dynamo_sim_core::protocol::{NodeEvent, Outcome};
use dynamo_sim_core::version::WriteId;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::narration::parent_op;

use super::quorums::mask_from_indices;

/// The get of an update.
#[derive(Clone, Copy, Debug)]
pub(super) struct UpdateRead {
    pub ended_at: Span,
    pub has_succeeded: bool,
}

#[derive(Default)]
pub(super) struct Traffic {
    /// The participants at the ends of each message that the script dropped, in any operation.
    pub lost: Vec<NodeMask>,
    /// The get of the last operation if that is an update, or else of an update that it overlaps.
    pub update_read: Option<UpdateRead>,
    /// Whether the get of any update failed, waited for a timeout or missed a write since the last operation began.
    pub has_disturbed_read: bool,
    /// Whether a write was coordinated after a later one had begun, as when a paused node resumes.
    pub has_late_coordination: bool,
}

pub(super) struct TrafficObserver<'a> {
    key: KeyId,
    nodes: &'a [NodeId],
    /// A request that takes longer than this has waited for a timeout or a late message.
    prompt_latency: Span,
    operation: Option<(OpId, OpKind)>,
    latest_write: Option<WriteId>,
    pub traffic: Traffic,
}

impl<'a> TrafficObserver<'a> {
    /// `nodes` lists the participants in index order.
    pub(super) fn new(key: KeyId, nodes: &'a [NodeId], prompt_latency: Span) -> TrafficObserver<'a> {
        TrafficObserver { key, nodes, prompt_latency, operation: None, latest_write: None, traffic: Traffic::default() }
    }

    fn on_lost(&mut self, header: Header) {
        let is_end = |node: NodeId| [header.from, header.to].iter().any(|end| end.as_node() == Some(node));
        let ends: Vec<usize> = (0..self.nodes.len()).filter(|index| is_end(self.nodes[*index])).collect();
        self.traffic.lost.push(mask_from_indices(&ends));
    }

    fn on_update_read(&mut self, get: &FinishedOperation<'_>) {
        let has_succeeded = get.outcome == Outcome::Ok;
        let is_prompt = get.ended_at.since(get.sent_at) <= self.prompt_latency;
        let is_stale = get.verdict.is_some_and(|verdict| verdict.is_stale());
        let has_latest = self.latest_write.is_none_or(|write| get.read.iter().any(|version| version.write() == write));
        self.traffic.has_disturbed_read |= !has_succeeded || !is_prompt || is_stale || !has_latest;

        let is_followed_by_update =
            self.operation.is_some_and(|(op, kind)| kind == OpKind::Update && op != parent_op(get.op));
        if !is_followed_by_update {
            self.traffic.update_read = Some(UpdateRead { ended_at: Span(get.ended_at.0), has_succeeded });
        }
    }
}

impl Observer for TrafficObserver<'_> {
    fn interest(&self) -> Interest {
        Interest { operations: true, messages: true, changes: true, ..Interest::default() }
    }

    fn observe(&mut self, _now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Sent { header, fate: MessageFate::Lost(DropReason::Script | DropReason::Chance), .. }
                if header.op.is_scripted() =>
            {
                self.on_lost(header);
            }
            Observation::Started { op, key, kind, part: false, .. } if key == self.key => {
                self.operation = Some((parent_op(op), kind));
                self.traffic.update_read = None;
                self.traffic.has_disturbed_read = false;
            }
            Observation::Node { note: NodeEvent::Coordinated { op, key, version, .. }, .. } if *key == self.key => {
                self.traffic.has_late_coordination |= self.operation.is_some_and(|(last, _)| last != parent_op(*op));
                self.latest_write = Some(version.write());
            }
            Observation::Finished(get) if get.key == self.key && get.part && get.kind == OpKind::Get => {
                self.on_update_read(get);
            }
            _ => {}
        }
    }
}
