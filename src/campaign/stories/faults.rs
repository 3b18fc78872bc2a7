//! The faults that stories may have: those kinds that `chaos` has on, at the nodes that it names.

use std::collections::BTreeSet;

use crate::kernel::ids::NodeId;
use crate::scenario::name_table::NameTable;
use crate::scenario::spec::{Chaos, Selector, Spec};
use crate::scenario::swarm::FaultKind;

/// The kinds of fault, each with the nodes that it may hit.
#[derive(Clone, Debug, Default)]
pub(super) struct Faults {
    kinds: Vec<(FaultKind, BTreeSet<usize>)>,
    /// Whether a disk is lost by a running node, and not in a crash.
    pub wipes: bool,
}

impl Faults {
    pub fn of(spec: &Spec, chaos: &Chaos, names: &NameTable) -> Faults {
        use FaultKind::*;
        let mut kinds = Vec::new();
        let mut add = |kind, among: &Selector| {
            let is_ruled_out = chaos.down_at_once == 0 && matches!(kind, Crash | PowerFailure | Pause | LostDisk);
            let nodes = names.nodes_of(among).unwrap_or_else(|| (0..names.nodes.len()).collect());
            kinds.extend((chaos.present.0 > 0.0 && !is_ruled_out).then_some((kind, nodes)));
        };
        if let Some(crash) = chaos.crash.as_on() {
            let weights = [(Crash, crash.disk.kept), (PowerFailure, crash.disk.tail_lost), (LostDisk, crash.disk.lost)];
            weights.into_iter().filter(|(_, weight)| *weight > 0.0).for_each(|(kind, _)| add(kind, &crash.among));
        }
        // A connection that retransmits turns a lost message into a late one.
        let loses = spec.network.connections.as_on().is_none_or(|rules| !rules.recovers_losses);
        let has_spares = names.nodes.iter().any(|node| !node.member);
        let others = [
            (Pause, chaos.pause.as_on().map(|class| &class.among)),
            (Cut, chaos.cut.as_on().map(|class| &class.among)),
            (Link, chaos.link.as_on().filter(|link| loses && link.loss.0 > 0.0).map(|class| &class.among)),
            (LostDisk, chaos.wipe.as_on().map(|class| &class.among)),
            (Skew, chaos.skew.as_on().map(|class| &class.among)),
            (MembershipChange, chaos.join.as_on().filter(|_| has_spares).map(|class| &class.among)),
        ];
        others.into_iter().for_each(|(kind, among)| among.into_iter().for_each(|among| add(kind, among)));
        Faults { kinds, wipes: chaos.wipe.as_on().is_some() }
    }

    pub fn has(&self, kind: FaultKind) -> bool {
        self.kinds.iter().any(|(own, _)| *own == kind)
    }

    pub fn may_hit(&self, kind: FaultKind, node: NodeId) -> bool {
        self.kinds.iter().any(|(own, nodes)| *own == kind && nodes.contains(&node.index()))
    }

    /// A bit for each kind that may hit a node.
    pub fn mask(&self, node: NodeId) -> u64 {
        FaultKind::ALL.into_iter().map(|kind| u64::from(self.may_hit(kind, node)) << kind as u64).sum()
    }
}
